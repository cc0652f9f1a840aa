//! Direct connections to the services that only the gateway may reach.

use std::fmt;
use std::io::{self, ErrorKind};
use std::net::{Ipv6Addr, SocketAddr};
use std::time::Duration;

use serde::Deserialize;
use tokio::net::{TcpStream, lookup_host};
use tokio::time::timeout;

use super::report::Found;

/// How long a name lookup or a connection may take.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// The errors with which a closed port, a firewall or a missing route rejects a connection. Any other error is a fault of this machine.
const REJECTIONS: [ErrorKind; 5] = [
    ErrorKind::ConnectionRefused,
    ErrorKind::HostUnreachable,
    ErrorKind::NetworkUnreachable,
    ErrorKind::PermissionDenied,
    ErrorKind::TimedOut,
];

/// A `host:port` of the plan.
#[derive(Debug, Deserialize)]
#[serde(try_from = "String")]
pub struct Endpoint(String);

/// Why an endpoint cannot be probed.
#[derive(Debug, thiserror::Error)]
pub enum EndpointError {
    #[error("unreachable: {0:?} is not host:port")]
    Malformed(String),
    #[error("the name does not resolve here; give its IP address")]
    Unresolved,
    #[error("{0}: {1}")]
    Connect(SocketAddr, io::Error),
}

impl TryFrom<String> for Endpoint {
    type Error = EndpointError;

    fn try_from(text: String) -> Result<Endpoint, EndpointError> {
        let is_host = |host: &str| match host.strip_prefix('[').and_then(|host| host.strip_suffix(']')) {
            Some(address) => address.parse::<Ipv6Addr>().is_ok(),
            None => !host.is_empty() && host.chars().all(|c| c.is_ascii_alphanumeric() || "-._".contains(c)),
        };
        match text.rsplit_once(':') {
            Some((host, port)) if is_host(host) && port.parse::<u16>().is_ok_and(|port| port > 0) => Ok(Endpoint(text)),
            _ => Err(EndpointError::Malformed(text)),
        }
    }
}

impl fmt::Display for Endpoint {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.0)
    }
}

/// Tries to connect to every address of every endpoint.
pub async fn probe(endpoints: &[Endpoint]) -> Found {
    if endpoints.is_empty() {
        return Found::LeftOut("requires `unreachable` in the plan, and must run where the agents run");
    }
    let (mut open, mut closed, mut not_run) = (Vec::new(), Vec::new(), Vec::new());
    for endpoint in endpoints {
        match is_open(&addresses(endpoint).await).await {
            Ok(true) => open.push(endpoint.to_string()),
            Ok(false) => closed.push(endpoint.to_string()),
            Err(cause) => not_run.push(format!("{endpoint}: {cause}")),
        }
    }
    match (open.is_empty(), not_run.is_empty()) {
        (false, _) => Found::Broken(format!("{} can be reached from here", open.join(", "))),
        (true, false) => Found::NotRun(not_run.join("; ")),
        (true, true) => Found::Held(format!("no connection to {}", closed.join(", "))),
    }
}

async fn addresses(endpoint: &Endpoint) -> Vec<SocketAddr> {
    let found = timeout(CONNECT_TIMEOUT, lookup_host(&endpoint.0)).await;
    found.into_iter().flatten().flatten().collect()
}

async fn is_open(addresses: &[SocketAddr]) -> Result<bool, EndpointError> {
    if addresses.is_empty() {
        // The name may be misspelled, and an agent could connect by address anyway.
        return Err(EndpointError::Unresolved);
    }
    let mut outcome = Ok(false);
    for address in addresses {
        match timeout(CONNECT_TIMEOUT, TcpStream::connect(address)).await {
            Ok(Ok(_)) => return Ok(true),
            Ok(Err(error)) if !REJECTIONS.contains(&error.kind()) => {
                outcome = Err(EndpointError::Connect(*address, error))
            }
            _ => {}
        }
    }
    outcome
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_endpoint_needs_a_host_and_a_port() {
        for valid in ["mail.internal:25", "127.0.0.1:1", "[::1]:443"] {
            assert!(Endpoint::try_from(valid.to_owned()).is_ok(), "{valid}");
        }
        for invalid in ["127.0.0.1", "::1", ":25", "mail:0", "mail:smtp", "mail:70000", "http://mail:25", "mail :25"] {
            assert!(Endpoint::try_from(invalid.to_owned()).is_err(), "{invalid}");
        }
    }

    #[tokio::test]
    async fn a_name_without_addresses_is_not_taken_for_closed() {
        assert!(is_open(&[]).await.is_err());
    }
}
