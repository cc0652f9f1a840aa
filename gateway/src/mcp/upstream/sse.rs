//! The HTTP+SSE transport of protocol version 2024-11-05: one stream carries all messages of the server, and each message to it is a POST.

use std::sync::Arc;

use bytes::Bytes;
use hyper::header::HeaderMap;
use reqwest::{Method, StatusCode};
use tokio_util::sync::CancellationToken;
use url::Url;

use super::remote::Remote;
use super::session::Session;
use crate::error::Failure;
use crate::mcp::reply::Reply;
use crate::oauth::requester::Requester;

/// The URL that takes the messages of one session.
pub struct Endpoint(pub Arc<Remote>, pub Url);

impl Endpoint {
    /// Sends a message. A server that no longer knows the session ends it.
    pub async fn post(&self, message: Bytes, caller: &Requester, session: &CancellationToken) -> Result<(), Failure> {
        let Endpoint(remote, url) = self;
        let (reply, _) = remote.request(Method::POST, url.clone(), HeaderMap::new(), Some(message), caller).await?;
        match reply.status {
            status if status.is_success() => Ok(()),
            StatusCode::NOT_FOUND => {
                session.cancel();
                Err(reply.failure(format!("{} no longer knows this session; start a new one", remote.name)))
            }
            status => Err(reply.failure(format!("{} did not accept the message ({status})", remote.name))),
        }
    }
}

/// Passes the server's messages to the session until the stream or the session ends.
pub async fn serve(mut stream: Reply, session: &Session) {
    let read = async {
        while let Some(event) = stream.next().await? {
            session.receive(event.data, stream.take_ticket()).await;
        }
        Ok::<_, Failure>(())
    };
    tokio::select! {
        () = session.ended() => {}
        read = read => session.fail(&read.map_or_else(|failure| failure.message, |()| "the server closed its stream".to_owned())),
    }
}
