//! The nodes that a client knows, their connections, and which of them to ask next.
//!
//! The client prefers the leader, since any other node would only pass the request on. Who leads is asked of whatever
//! node is reachable and is a hint: a wrong hint costs a hop or a retry, never an answer.

use std::sync::Arc;
use std::time::{Duration, Instant};

use assent_ledger::receipt::Receipt;
use assent_proto::v1::cluster_client::ClusterClient;
use assent_proto::v1::{ClusterInfoRequest, ClusterInfoResponse};
use tokio::sync::Mutex;
use tonic::metadata::AsciiMetadataValue;
use tonic::transport::{Certificate, Channel, ClientTlsConfig, Endpoint, Identity};

use crate::batch::{self, Batcher};
use crate::call::authorized;
use crate::certificate::{OwnCertificate, fault};
use crate::config::{ClientConfig, RetryPolicy};
use crate::deadline::{AttemptTimeout, Deadline};
use crate::error::{ClientError, Failure, with_causes};
use crate::exchange::Exchanger;

/// Most addresses that the client keeps, so that no answer can make the list grow for ever.
const TARGETS_MAX: usize = 64;
/// Longest wait for the answer to "who leads?".
const INFO_MAX: Duration = Duration::from_secs(1);
/// While on a node that does not lead, or after a failure: how long until the leader is looked up again.
const RECHECK_AFTER: Duration = Duration::from_secs(2);

/// Gives the channel to a ledger in this process, or `None` once that ledger is closed.
pub(crate) type Connector = Box<dyn Fn() -> Option<Channel> + Send + Sync>;

/// The endpoints with their connections, and the credential with which they are used.
#[derive(Clone)]
pub(crate) struct Endpoints {
    nodes: Arc<Nodes>,
    policy: RetryPolicy,
    token: Option<AsciiMetadataValue>,
    /// Replaces `token`.
    exchanger: Option<Arc<Exchanger>>,
    batches: bool,
    /// The pinned origin.
    origin: Option<Arc<str>>,
}

/// What clients with different credentials can share.
struct Nodes {
    /// A ledger in this process, which replaces all addresses.
    embedded: Option<Connector>,
    tls: ClientTlsConfig,
    certificate: OwnCertificate,
    state: Mutex<State>,
}

struct State {
    targets: Vec<Target>,
    current: usize,
    /// When to ask who leads; `None` while on the leader.
    find_leader_at: Option<Instant>,
    /// The address whose connection failed last: a leader hint that names it is not followed before the next look-up.
    avoid: Option<String>,
    /// The origin that the last look-up reported.
    origin: Option<String>,
}

struct Target {
    address: String,
    connection: Option<Connection>,
}

/// A connection and where it leads.
#[derive(Clone)]
pub(crate) struct Connection {
    pub(crate) address: String,
    pub(crate) channel: Channel,
    /// `None` for an embedded ledger.
    pub(crate) batcher: Option<Arc<Batcher>>,
}

impl Connection {
    fn new(address: String, channel: Channel) -> Self {
        Connection { address, channel, batcher: Some(Arc::default()) }
    }
}

impl Endpoints {
    pub(crate) fn new(config: &ClientConfig) -> Result<Self, ClientError> {
        if config.endpoints.is_empty() {
            return Err(ClientError::Config("no endpoint is given; name at least one node as host:port".to_owned()));
        }
        let mut tls = ClientTlsConfig::new().ca_certificate(Certificate::from_pem(&config.ca_pem));
        if !(config.cert_pem.is_empty() && config.key_pem.is_empty()) {
            tls = tls.identity(Identity::from_pem(&config.cert_pem, config.key_pem.as_slice()));
        }
        if let Some(domain) = &config.domain {
            tls = tls.domain_name(domain.clone());
        }
        let token = config.token.as_ref().map(|token| bearer(token)).transpose()?;
        let mut targets: Vec<Target> = Vec::new();
        for endpoint in &config.endpoints {
            let address = address_of(endpoint)?;
            if targets.len() < TARGETS_MAX && targets.iter().all(|t| t.address != address) {
                targets.push(Target { address, connection: None });
            }
        }
        let state = State { targets, current: 0, find_leader_at: Some(Instant::now()), avoid: None, origin: None };
        let certificate = OwnCertificate::of(&config.cert_pem);
        let nodes = Arc::new(Nodes { embedded: None, tls, certificate, state: Mutex::new(state) });
        Ok(Endpoints {
            nodes,
            policy: config.retry,
            token,
            exchanger: None,
            batches: batch::is_enabled()?,
            origin: None,
        })
    }

    /// A ledger in this process, without a credential.
    pub(crate) fn embedded(connector: Connector) -> Self {
        let state =
            Mutex::new(State { targets: Vec::new(), current: 0, find_leader_at: None, avoid: None, origin: None });
        let (tls, certificate) = (ClientTlsConfig::new(), OwnCertificate::of(&[]));
        let nodes = Arc::new(Nodes { embedded: Some(connector), tls, certificate, state });
        Endpoints { nodes, policy: RetryPolicy::default(), token: None, exchanger: None, batches: false, origin: None }
    }

    fn embedded_connection(&self) -> Option<Result<Connection, Failure>> {
        let channel = self.nodes.embedded.as_ref()?();
        Some(
            channel
                .map(|channel| Connection { address: String::new(), channel, batcher: None })
                .ok_or_else(Failure::closed),
        )
    }

    /// The same nodes over the same connections with another credential.
    pub(crate) fn with_token(&self, token: &str) -> Result<Self, ClientError> {
        Ok(Endpoints { token: Some(bearer(token)?), exchanger: None, ..self.clone() })
    }

    /// The same nodes over the same connections with credentials from an identity token.
    pub(crate) fn with_exchanger(&self, exchanger: Arc<Exchanger>) -> Self {
        Endpoints { token: None, exchanger: Some(exchanger), ..self.clone() }
    }

    /// The same nodes with the exchanged credential that a receipt names, if it has been renewed since.
    pub(crate) fn before_renewal(&self, receipt: &[u8]) -> Option<Self> {
        let token = Some(self.exchanger.as_ref()?.replaced_in(&Receipt::parse(receipt).ok()?.leaf)?);
        Some(Endpoints { token, exchanger: None, ..self.clone() })
    }

    /// Prepares the credential for redeeming as `executor`. Without a name, a later credential can report any outcome.
    pub(crate) async fn prepare_for(&self, executor: &str, deadline: Deadline) {
        if let Some(exchanger) = self.exchanger.as_ref().filter(|_| !executor.is_empty()) {
            exchanger.renew_first(self, deadline).await;
        }
    }

    pub(crate) fn with_batching(&self, batches: bool) -> Self {
        Endpoints { batches, ..self.clone() }
    }

    /// Refuses nodes of any other ledger.
    pub(crate) fn with_origin(&self, origin: &str) -> Self {
        Endpoints { origin: Some(origin.into()), ..self.clone() }
    }

    pub(crate) const fn batches(&self) -> bool {
        self.batches
    }

    /// Whether a refused credential can be replaced by an exchange.
    pub(crate) const fn exchanges(&self) -> bool {
        self.exchanger.is_some()
    }

    /// The `authorization` value for a call, after an exchange if one is needed.
    pub(crate) async fn authorization(&self, deadline: Deadline) -> Result<Option<AsciiMetadataValue>, Failure> {
        self.authorization_within(deadline, &mut AttemptTimeout::new(self.policy())).await
    }

    /// The same for a call that retries: a token exchange shares its growing timeout.
    pub(crate) async fn authorization_within(
        &self,
        deadline: Deadline,
        limit: &mut AttemptTimeout,
    ) -> Result<Option<AsciiMetadataValue>, Failure> {
        match &self.exchanger {
            // Boxed, so that the futures of all calls stay small.
            Some(exchanger) => Box::pin(exchanger.header(self, deadline, limit)).await.map(Some),
            None => Ok(self.token.clone()),
        }
    }

    /// Drops an exchanged credential that the ledger has refused.
    pub(crate) fn discard(&self, header: &AsciiMetadataValue) {
        self.exchanger.iter().for_each(|exchanger| exchanger.discard(header));
    }

    pub(crate) fn policy(&self) -> &RetryPolicy {
        &self.policy
    }

    fn token(&self) -> Option<&AsciiMetadataValue> {
        self.token.as_ref()
    }

    /// A connection to the node to ask now: the leader if it is known, else any node that can be reached.
    pub(crate) async fn connection(&self, deadline: Deadline) -> Result<Connection, Failure> {
        if let Some(connection) = self.embedded_connection() {
            return connection;
        }
        let mut state = self.nodes.state.lock().await;
        let mut found = self.any(&mut state, deadline).await?;
        if state.find_leader_at.is_some_and(|at| at <= Instant::now()) {
            state.find_leader_at = Some(Instant::now() + RECHECK_AFTER);
            if let Some(leader) = self.leader(&mut state, &found, deadline).await {
                if leader == found.address {
                    state.find_leader_at = None;
                } else if state.avoid.as_ref() != Some(&leader) {
                    found = self.move_to(&mut state, leader, found, deadline).await;
                }
            }
            state.avoid = None;
        }
        if let Some((pinned, other)) = self.origin.as_deref().zip(state.origin.as_deref()).filter(|(a, b)| a != b) {
            let failure =
                Failure::other_origin(format!("{} serves the ledger {other}, not the pinned {pinned}", found.address));
            drop(state);
            // The address may have been reassigned, so the next call asks another node.
            self.lost(&found.address).await;
            return Err(failure);
        }
        Ok(found)
    }

    /// Connections to every node that the client knows, by address; unreachable ones are left out.
    pub(crate) async fn connect_to(&self, endpoint: &str, deadline: Deadline) -> Result<Connection, Failure> {
        if let Some(connection) = self.embedded_connection() {
            return connection;
        }
        let address = address_of(endpoint).map_err(|e| Failure::unreachable(e.to_string()))?;
        let channel = self.connect(&address, deadline).await?;
        Ok(Connection::new(address, channel))
    }

    /// The connection broke or went silent: drop it, ask another node next, and look for the leader again.
    pub(crate) async fn lost(&self, address: &str) {
        let mut state = self.nodes.state.lock().await;
        let Some(position) = state.targets.iter().position(|t| t.address == address) else { return };
        if let Some(target) = state.targets.get_mut(position) {
            target.connection = None;
        }
        if state.current == position {
            state.current = (position + 1) % state.targets.len().max(1);
        }
        state.find_leader_at = Some(Instant::now());
        state.avoid = Some(address.to_owned());
    }

    /// The node answered that it cannot take the request now: it may have stopped leading.
    pub(crate) async fn not_accepted(&self) {
        let mut state = self.nodes.state.lock().await;
        state.find_leader_at = Some(Instant::now());
    }

    /// The current target, or the next that can be reached.
    async fn any(&self, state: &mut State, deadline: Deadline) -> Result<Connection, Failure> {
        let mut last = Failure::unreachable("no endpoint is known".to_owned());
        for _ in 0..state.targets.len() {
            let current = state.current;
            let Some(target) = state.targets.get_mut(current) else { break };
            if let Some(connection) = &target.connection {
                return Ok(connection.clone());
            }
            let address = target.address.clone();
            match self.connect(&address, deadline).await {
                Ok(channel) => return Ok(target.connection.insert(Connection::new(address, channel)).clone()),
                Err(failure) => last = failure,
            }
            state.current = (current + 1) % state.targets.len();
            state.find_leader_at = Some(Instant::now());
            if deadline.has_passed() {
                break;
            }
        }
        Err(last)
    }

    /// Names the file that the client's certificate was read from, for errors.
    pub(crate) fn name_certificate(&self, file: String) {
        self.nodes.certificate.name(file);
    }

    /// Whether the node at the other end says anything.
    async fn answers(&self, channel: &Channel, deadline: Deadline) -> bool {
        let time = deadline.attempt(INFO_MAX);
        let request = authorized(ClusterInfoRequest {}, self.token(), time);
        let answer = tokio::time::timeout(time, ClusterClient::new(channel.clone()).info(request)).await;
        answer.is_ok_and(|answer| answer.map_or_else(|status| Failure::from_status(&status).answered, |_| true))
    }

    async fn info(&self, channel: Channel, deadline: Deadline) -> Option<ClusterInfoResponse> {
        let time = deadline.attempt(INFO_MAX);
        let request = authorized(ClusterInfoRequest {}, self.token(), time);
        let answer = tokio::time::timeout(time, ClusterClient::new(channel).info(request)).await;
        Some(answer.ok()?.ok()?.into_inner())
    }

    /// Asks one node who leads; gives the leader's client address when it is known. A node that belongs to no cluster may have lost its data,
    /// so the other endpoints are asked then.
    async fn leader(&self, state: &mut State, connection: &Connection, deadline: Deadline) -> Option<String> {
        state.origin = None;
        let mut info = self.info(connection.channel.clone(), deadline).await?;
        state.origin = Some(info.origin.clone()).filter(|origin| !origin.is_empty());
        let mut others = state.targets.iter().filter(|other| other.address != connection.address);
        let probe = Deadline::after(deadline.attempt(INFO_MAX));
        while info.members.is_empty() && !probe.has_passed() {
            if let Ok(channel) = self.connect(&others.next()?.address, probe).await {
                info = self.info(channel, probe).await.unwrap_or_default();
            }
        }
        let leader = info.members.iter().find(|m| !info.leader_id.is_empty() && m.node_id == info.leader_id)?;
        address_of(&leader.client_address).ok()
    }

    /// Connects to the leader; stays where it is when that fails.
    async fn move_to(&self, state: &mut State, leader: String, from: Connection, deadline: Deadline) -> Connection {
        let position = match state.targets.iter().position(|t| t.address == leader) {
            Some(position) => position,
            None if state.targets.len() < TARGETS_MAX => {
                state.targets.push(Target { address: leader.clone(), connection: None });
                state.targets.len() - 1
            }
            None => return from,
        };
        let existing = state.targets.get(position).and_then(|t| t.connection.clone());
        let connection = match existing {
            Some(connection) => connection,
            None => match self.connect(&leader, deadline).await {
                Ok(channel) => Connection::new(leader, channel),
                Err(_) => return from,
            },
        };
        if let Some(target) = state.targets.get_mut(position) {
            target.connection = Some(connection.clone());
        }
        state.current = position;
        state.find_leader_at = None;
        connection
    }

    async fn connect(&self, address: &str, deadline: Deadline) -> Result<Channel, Failure> {
        let time = deadline.attempt(self.policy.connect_max);
        let own = &self.nodes.certificate;
        let wrap = |error: &(dyn std::error::Error + 'static)| match fault(own, error) {
            Some(fault) => Failure::certificate(format!("{address}: {fault}")),
            None => Failure::unreachable(format!("{address}: {}", with_causes(error.to_string(), error))),
        };
        let endpoint = Endpoint::from_shared(address.to_owned())
            .and_then(|e| e.tls_config(self.nodes.tls.clone()))
            .map_err(|e| wrap(&e))?
            .connect_timeout(time)
            .tcp_nodelay(true)
            .http2_keep_alive_interval(Duration::from_secs(10))
            .keep_alive_timeout(Duration::from_secs(5));
        match tokio::time::timeout(time, endpoint.connect()).await {
            // Over TLS 1.3 a client hears only with the first answer that the node does not accept it.
            Ok(Ok(channel)) => match own.fault() {
                Some(fault) if !self.answers(&channel, deadline).await => {
                    // A node that accepts clients without a certificate may just be slow.
                    Err(if own.is_absent { Failure::unreachable(fault) } else { Failure::certificate(fault) })
                }
                _ => Ok(channel),
            },
            Ok(Err(error)) => Err(wrap(&error)),
            Err(_) => Err(Failure::unreachable(format!("{address}: connection timed out"))),
        }
    }
}

pub(crate) fn bearer(token: &str) -> Result<AsciiMetadataValue, ClientError> {
    let text = zeroize::Zeroizing::new(format!("Bearer {token}"));
    let mut value: AsciiMetadataValue =
        text.parse().map_err(|_| ClientError::Config("the token is not one line of printable ASCII".to_owned()))?;
    value.set_sensitive(true);
    Ok(value)
}

/// Brings an endpoint into the form `https://host:port`.
pub(crate) fn address_of(endpoint: &str) -> Result<String, ClientError> {
    let host = endpoint.strip_prefix("https://").unwrap_or(endpoint).trim_end_matches('/');
    let port = host.rsplit_once(':').and_then(|(name, port)| (!name.is_empty()).then(|| port.parse::<u16>().ok())?);
    if port.is_none() || host.contains("://") || host.contains('/') || host.contains('@') {
        return Err(ClientError::Config(format!("{endpoint:?} is not a valid endpoint; write host:port")));
    }
    Ok(format!("https://{host}"))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests")]
    use super::*;

    #[test]
    fn endpoints_have_one_form() {
        assert_eq!(address_of("127.0.0.1:7401").unwrap(), "https://127.0.0.1:7401");
        assert_eq!(address_of("https://n1.example:7401/").unwrap(), "https://n1.example:7401");
        assert_eq!(address_of("[::1]:7401").unwrap(), "https://[::1]:7401");
        for bad in ["", "n1.example", ":7401", "http://n1:7401", "n1:port", "n1:70000", "a@n1:1", "n1:1/x"] {
            assert!(address_of(bad).is_err(), "{bad}");
        }
    }
}
