//! An HTTP client that connects only to permitted addresses. Each tool has its own, so tools with different address rules share no connection.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::path::Path;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use assent_platform::http::{ClientBuilder, Proxy, SetupError, root_cause};
use assent_telemetry::{TRACEPARENT, call};
use bytes::Bytes;
use hyper::header::{self, HeaderMap, HeaderValue};
use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use reqwest::{Client, Method, Request, Response};
use tokio_rustls::rustls::ClientConfig;
use url::{Host, Url};

use crate::address::Networks;
use crate::error::Failure;
use crate::tls;

/// Longest time for name resolution, connection and TLS handshake together.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// How long an unused connection is kept. A request that meets a closing connection is never resent, so this is below the keep-alive time of common
/// servers: gunicorn's is 2 seconds.
const POOL_IDLE: Duration = Duration::from_millis(1_500);
/// Unused connections that are kept for one origin. The calls of one batch start together, and each needs a connection.
const POOL_IDLE_MAX: usize = 64;
/// Origins after which the pools are emptied, since an argument may choose any number of hosts.
const POOL_ORIGINS_MAX: usize = 16;

/// Sends the requests of one tool or MCP server.
pub struct WebClient {
    networks: Networks,
    tls: ClientConfig,
    connect_timeout: Duration,
    pools: Mutex<Pools>,
}

#[derive(Default)]
struct Pools {
    /// A resolver is not told the port, so each port that a rule names has its own client.
    by_port: BTreeMap<Option<u16>, Client>,
    origins: BTreeSet<String>,
}

/// Hands reqwest only the addresses that were checked, so a name cannot change its address between check and connection.
struct Resolver {
    networks: Networks,
    port: Option<u16>,
}

impl Resolve for Resolver {
    fn resolve(&self, name: Name) -> Resolving {
        let (networks, port) = (self.networks.clone(), self.port);
        Box::pin(async move {
            let found = tokio::net::lookup_host((name.as_str(), 0)).await?;
            let permitted: Vec<SocketAddr> = found.filter(|address| networks.admit(address.ip(), port)).collect();
            if permitted.is_empty() { Err(PRIVATE.into()) } else { Ok(Box::new(permitted.into_iter()) as Addrs) }
        })
    }
}

const PRIVATE: &str = "it is in a private network that `private_networks` does not allow for this tool and port";

/// Host and port of a URL. Errors name no more, since path and query may contain a key.
pub fn authority(url: &Url) -> &str {
    &url[url::Position::BeforeHost..url::Position::AfterPort]
}

impl WebClient {
    /// A client for calls that may take `time`. It trusts the system's certificate authorities and those in `ca`.
    pub fn new(networks: Networks, ca: Option<&Path>, time: Duration) -> Result<WebClient, String> {
        // The connection times out before the call does, because only then is it known that nothing was sent.
        let connect_timeout = CONNECT_TIMEOUT.min(time.mul_f32(0.8));
        Ok(WebClient { networks, tls: tls::client_config(ca)?, connect_timeout, pools: Mutex::default() })
    }

    /// Checks the host of a URL if it is an IP address, for which reqwest does not call the resolver.
    pub fn check_address(&self, url: &Url) -> Result<(), String> {
        let address = match url.host() {
            Some(Host::Ipv4(address)) => IpAddr::from(address),
            Some(Host::Ipv6(address)) => IpAddr::from(address),
            Some(Host::Domain(_)) | None => return Ok(()),
        };
        let is_permitted = self.networks.admit(address, url.port_or_known_default());
        if is_permitted { Ok(()) } else { Err(format!("cannot reach {}: {PRIVATE}", authority(url))) }
    }

    fn pool(&self, url: &Url) -> Result<Client, SetupError> {
        let mut pools = self.pools.lock().unwrap_or_else(PoisonError::into_inner);
        if pools.origins.insert(url.origin().ascii_serialization()) && pools.origins.len() > POOL_ORIGINS_MAX {
            *pools = Pools::default();
        }
        let port = url.port_or_known_default().filter(|port| self.networks.names_port(*port));
        if let Some(client) = pools.by_port.get(&port) {
            return Ok(client.clone());
        }
        // A proxy would connect to addresses that were not checked. The pool itself resends only a request of which no byte was written.
        let client = ClientBuilder::without_timeout().proxy(Proxy::none()).build_with(|builder| {
            builder
                .dns_resolver(Resolver { networks: self.networks.clone(), port })
                .tls_backend_preconfigured(self.tls.clone())
                .http1_only()
                .tcp_nodelay(true)
                .connect_timeout(self.connect_timeout)
                .pool_idle_timeout(POOL_IDLE)
                .pool_max_idle_per_host(POOL_IDLE_MAX)
        })?;
        Ok(pools.by_port.entry(port).or_insert(client).clone())
    }

    /// Sends one request. Dropping the future or the response closes the connection.
    pub async fn send(
        &self,
        method: Method,
        url: &Url,
        mut headers: HeaderMap,
        body: Option<Bytes>,
    ) -> Result<Response, Failure> {
        self.check_address(url)?;
        if let Some(context) = call::context().and_then(|context| context.to_string().parse().ok()) {
            headers.entry(TRACEPARENT).or_insert(context);
        }
        headers.entry(header::USER_AGENT).or_insert(HeaderValue::from_static("assent-gateway"));
        let mut request = Request::new(method, url.clone());
        (*request.headers_mut(), *request.body_mut()) = (headers, body.map(Into::into));
        let client = self.pool(url).map_err(|error| format!("cannot set up the HTTP client: {error}"))?;
        client.execute(request).await.map_err(|error| {
            let was_sent = !error.is_connect() && !error.is_builder();
            let (host, cause) = (authority(url), root_cause(&error));
            match was_sent {
                true => Failure::unknown(format!("the connection to {host} was interrupted: {cause}")),
                false => Failure::not_done(format!("cannot reach {host}: {cause}")),
            }
        })
    }
}
