//! The destinations of a feed.

mod hec;
mod http;
mod otlp;
mod response;

use std::io::{self, Write};
use std::path::PathBuf;
use std::time::Instant;

use reqwest::Url;
use rustix::io::Errno;

use super::failure::{Failure, Outage, Peer};
use super::limits::{ACK_TIMEOUT, BACKOFF_FIRST, BACKOFF_MAX};
use super::lines;
use super::ocsf::Event;
use crate::terminal::output::{CliError, Out};
use http::Http;
pub use http::ReceiverFiles;
pub use response::Reply;

/// A destination.
pub enum Sink {
    Stdout,
    File(PathBuf),
    Otlp { http: Box<Http>, url: Url },
    Hec { http: Box<Http>, events: Url, acks: Url },
}

impl Sink {
    /// An OTLP/HTTP receiver.
    pub fn otlp(url: &str, files: ReceiverFiles) -> Result<Sink, CliError> {
        let url = otlp::logs_url(http::parse_url("--otlp", url)?);
        Ok(Sink::Otlp { http: Box::new(Http::new(files, "Bearer", None)?), url })
    }

    /// A Splunk HTTP Event Collector.
    pub fn hec(url: &str, files: ReceiverFiles) -> Result<Sink, CliError> {
        let (events, acks) = hec::urls(&http::parse_url("--hec", url)?);
        // Splunk requires a channel, which is any UUID, if the token has indexer acknowledgement.
        let channel = (hec::CHANNEL_HEADER, assent_sdk::Client::request_id()?);
        Ok(Sink::Hec { http: Box::new(Http::new(files, "Splunk", Some(channel))?), events, acks })
    }

    /// Sends events, and returns when the destination has confirmed or refused them.
    pub async fn send(&mut self, events: &[Event]) -> Result<Reply, Failure> {
        match self {
            Sink::Stdout => print(events)?,
            Sink::File(path) => {
                let text: String = events.iter().flat_map(|event| [event.line(), "\n"]).collect();
                lines::append(path, &text).map_err(|error| {
                    Outage::misconfiguration(Peer::Receiver, format!("cannot write {}: {error}", path.display()))
                })?;
            }
            Sink::Otlp { http, url } => return Ok(otlp::reply(&http.post(url, otlp::request(events)).await?)?),
            Sink::Hec { http, events: url, acks } => {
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

fn print(events: &[Event]) -> Result<(), CliError> {
    events.iter().try_for_each(|event| Out::new(true).line(event.line()))?;
    let failed = |error: io::Error| CliError::Failed(format!("cannot write the output: {error}"));
    io::stdout().flush().map_err(failed)?;
    // Standard output may be a file. Pipes and terminals cannot be synced, and report that with various errors.
    match rustix::fs::fsync(io::stdout()) {
        Err(error @ (Errno::IO | Errno::NOSPC | Errno::DQUOT)) => Err(failed(error.into())),
        _ => Ok(()),
    }
}

async fn await_ack(http: &mut Http, url: &Url, id: u64) -> Result<(), Outage> {
    let (started, mut pause) = (Instant::now(), BACKOFF_FIRST);
    while !hec::is_acknowledged(&http.post(url, hec::ack_request(id)).await?, id)? {
        if started.elapsed() > ACK_TIMEOUT {
            let message = format!("the receiver did not acknowledge events within {} s", ACK_TIMEOUT.as_secs());
            return Err(Outage::transient(Peer::Receiver, message));
        }
        tokio::time::sleep(pause).await;
        pause = (pause + BACKOFF_FIRST).min(BACKOFF_MAX);
    }
    Ok(())
}
