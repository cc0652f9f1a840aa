//! Receiving the provider's redirect: on a loopback port (RFC 8252), or pasted from a browser on another machine.

use std::io::BufRead;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::sync::Arc;

use assent_login::Attempt;
use axum::Router;
use axum::http::{StatusCode, Uri};
use axum::routing::get;
use reqwest::Url;
use tokio::net::TcpListener;
use tokio::sync::mpsc;

use crate::terminal::output::{CliError, warn};

const DEFAULT_URL: &str = "http://127.0.0.1/callback";
const RECEIVED: &str = "Assent has received the response. Close this tab; the terminal shows the result.";

/// Listens at a redirect URL, on a free port if it names none. Returns the URL with the port.
pub async fn listen(url: Option<&str>) -> Result<(TcpListener, String), CliError> {
    let wrong = || {
        CliError::Usage("--redirect-url must begin with http://127.0.0.1, http://localhost or http://[::1]".to_owned())
    };
    let mut url = Url::parse(url.unwrap_or(DEFAULT_URL)).map_err(|_| wrong())?;
    let address: IpAddr = match (url.scheme(), url.host_str()) {
        ("http", Some("127.0.0.1" | "localhost")) => Ipv4Addr::LOCALHOST.into(),
        ("http", Some("[::1]")) => Ipv6Addr::LOCALHOST.into(),
        _ => return Err(wrong()),
    };
    let failed = |error| CliError::Failed(format!("cannot listen at {url}: {error}"));
    let listener = TcpListener::bind((address, url.port().unwrap_or(0))).await.map_err(failed)?;
    let port = listener.local_addr().map_err(failed)?.port();
    url.set_port(Some(port)).map_err(|()| wrong())?;
    Ok((listener, url.into()))
}

/// The query of the first response to this attempt. Other requests do not end the wait, because any web page can send one.
pub async fn response(listener: TcpListener, attempt: Arc<Attempt>, reads_input: bool) -> Option<String> {
    let (sender, mut responses) = mpsc::channel(1);
    let offer = move |query: &str| attempt.check_state(query).map(|()| drop(sender.try_send(query.to_owned())));
    if reads_input {
        let offer = offer.clone();
        // Not a task: the runtime would wait for the blocked read when the command exits.
        std::thread::spawn(move || {
            for line in std::io::stdin().lock().lines().map_while(Result::ok).filter(|line| !line.trim().is_empty()) {
                match offer(Url::parse(line.trim()).ok().as_ref().and_then(Url::query).unwrap_or_default()) {
                    Ok(()) => return,
                    Err(error) => warn(&format!("{error}; paste the whole address")),
                }
            }
        });
    }
    let page = move |uri: Uri| {
        std::future::ready(match offer(uri.query().unwrap_or_default()) {
            Ok(()) => (StatusCode::OK, RECEIVED.to_owned()),
            Err(error) => (StatusCode::BAD_REQUEST, error.to_string()),
        })
    };
    tokio::spawn(axum::serve(listener, Router::new().fallback(get(page))).into_future());
    responses.recv().await
}
