//! The destinations of a feed.

mod hec;
mod http;
mod otlp;
mod response;

use std::io;
use std::path::PathBuf;
use std::time::Instant;

use assent_platform::delivery::Outage;
use reqwest::Url;

use super::limits::{ACK_INTERVAL, ACK_TIMEOUT};
use super::ocsf::Event;
use super::{FeedError, lines};
use http::Http;
pub use http::ReceiverFiles;
pub use response::Reply;

/// A destination.
#[non_exhaustive]
pub enum Sink {
    /// A function that writes lines, without the last line end, to standard output and syncs it.
    Stdout(fn(&str) -> io::Result<()>),
    /// A file of JSON lines.
    File(PathBuf),
    /// An OTLP/HTTP receiver, and its URL for logs.
    Otlp(Box<Http>, Url),
    /// A Splunk HTTP Event Collector, and its URLs for events and for acknowledgements.
    Hec(Box<Http>, Url, Url),
}

impl Sink {
    /// An OTLP/HTTP receiver.
    pub fn otlp(url: &str, files: ReceiverFiles) -> Result<Sink, FeedError> {
        let url = otlp::logs_url(http::parse_url("--otlp", url)?);
        Ok(Sink::Otlp(Box::new(Http::new(files, "Bearer", None)?), url))
    }

    /// A Splunk HTTP Event Collector.
    pub fn hec(url: &str, files: ReceiverFiles) -> Result<Sink, FeedError> {
        let (events, acks) = hec::urls(&http::parse_url("--hec", url)?);
        // Splunk requires a channel, which is any UUID, if the token has indexer acknowledgement.
        let channel = (hec::CHANNEL_HEADER, assent_sdk::Client::request_id()?);
        Ok(Sink::Hec(Box::new(Http::new(files, "Splunk", Some(channel))?), events, acks))
    }

    /// Sends events, and returns when the destination has confirmed or refused them.
    pub(super) async fn send(&mut self, events: &[Event]) -> Result<Reply, FeedError> {
        let text = || events.iter().map(Event::line).collect::<Vec<_>>().join("\n");
        match self {
            Sink::Stdout(print) => print(&text()).map_err(FeedError::Output)?,
            Sink::File(path) => lines::append(path, &(text() + "\n"))
                .map_err(|error| Outage::misconfiguration(format!("cannot write {}: {error}", path.display())))?,
            Sink::Otlp(http, url) => return Ok(otlp::reply(&http.post(url, otlp::request(events)).await?)?),
            Sink::Hec(http, url, acks) => {
                let response = http.post(url, hec::request(events)).await?;
                let reply = hec::reply(&response)?;
                if let Some(id) = hec::ack_id(&response).filter(|_| reply == Reply::Accepted) {
                    await_ack(http, acks, id).await?;
                }
                return Ok(reply);
            }
        }
        Ok(Reply::Accepted)
    }
}

async fn await_ack(http: &mut Http, url: &Url, id: u64) -> Result<(), Outage> {
    let (started, mut pause) = (Instant::now(), ACK_INTERVAL);
    while !hec::is_acknowledged(&http.post(url, hec::ack_request(id)).await?, id)? {
        if started.elapsed() > ACK_TIMEOUT {
            let message = format!("the receiver did not acknowledge events within {} s", ACK_TIMEOUT.as_secs());
            return Err(Outage::transient(message));
        }
        tokio::time::sleep(pause).await;
        pause += ACK_INTERVAL;
    }
    Ok(())
}
