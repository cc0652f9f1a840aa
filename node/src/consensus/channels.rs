//! The connections to the other nodes: one each for the log, for short calls and for snapshots, so that a large transfer never delays a
//! heartbeat. They are kept from leader to leader and follow a node whose address is corrected.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use assent_proto::v1::peer_client::PeerClient;
use tonic::transport::{Channel, Endpoint};

use super::network::MESSAGE_BYTES_MAX;
use crate::config::tls::TlsMaterial;
use crate::store::replication::types::Member;

/// How often a connection with calls under way is checked, and how long that check may take.
const KEEPALIVE: Duration = Duration::from_secs(2);

/// What a connection is for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Purpose {
    /// The stream of log entries.
    Log,
    /// Votes, heartbeats, cosignatures and other short calls.
    Calls,
    /// Snapshots.
    Snapshots,
}

/// Every connection; clones share them.
#[derive(Clone)]
pub struct Channels {
    tls: TlsMaterial,
    connect_max: Duration,
    nodes: Arc<Mutex<BTreeMap<u64, Connections>>>,
}

#[derive(Default)]
struct Connections {
    /// The address in the membership.
    recorded: String,
    /// The address that is dialed.
    address: String,
    /// How often the certificates were renewed before these were made.
    renewals: u64,
    open: BTreeMap<Purpose, PeerClient<Channel>>,
}

impl Connections {
    fn set_addresses(&mut self, recorded: &Member, address: &str) {
        self.recorded.clone_from(&recorded.peer_address);
        if self.address != address {
            (self.address, self.open) = (address.to_owned(), BTreeMap::new());
        }
    }
}

impl Channels {
    /// None yet; a connection may take `connect_max` to be made.
    pub fn new(tls: TlsMaterial, connect_max: Duration) -> Self {
        Channels { tls, connect_max, nodes: Arc::default() }
    }

    /// Says where a node is. Connections to another address are not used for new calls any more.
    pub fn locate(&self, node: u64, member: &Member) {
        let mut nodes = self.nodes.lock().unwrap_or_else(PoisonError::into_inner);
        let known = nodes.entry(node).or_default();
        if known.recorded != member.peer_address {
            known.set_addresses(member, &member.peer_address);
        }
    }

    /// Dials a node at `address` for as long as the membership has the peer address of `recorded`.
    pub(crate) fn redirect(&self, node: u64, recorded: &Member, address: &str) {
        let mut nodes = self.nodes.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(known) = nodes.get_mut(&node).filter(|known| known.recorded == recorded.peer_address) {
            known.set_addresses(recorded, address);
        }
    }

    /// A connection, which is made when it is first used.
    pub fn get(&self, node: u64, purpose: Purpose) -> Result<PeerClient<Channel>, String> {
        let mut nodes = self.nodes.lock().unwrap_or_else(PoisonError::into_inner);
        let known = nodes.get_mut(&node).ok_or_else(|| format!("the address of node {node:016x} is unknown"))?;
        let renewals = self.tls.renewals();
        if known.renewals != renewals {
            (known.renewals, known.open) = (renewals, BTreeMap::new());
        }
        if let Some(client) = known.open.get(&purpose) {
            return Ok(client.clone());
        }
        let client = PeerClient::new(self.connect(&known.address).map_err(|e| e.to_string())?)
            .max_decoding_message_size(MESSAGE_BYTES_MAX)
            .max_encoding_message_size(MESSAGE_BYTES_MAX);
        known.open.insert(purpose, client.clone());
        Ok(client)
    }

    /// A new, unshared connection to an address.
    pub fn at(&self, address: &str) -> Result<PeerClient<Channel>, String> {
        self.connect(address).map(PeerClient::new).map_err(|e| e.to_string())
    }

    fn connect(&self, address: &str) -> Result<Channel, tonic::transport::Error> {
        let endpoint = Endpoint::from_shared(format!("https://{address}"))?
            .tls_config(self.tls.client())?
            .connect_timeout(self.connect_max)
            .tcp_nodelay(true)
            .http2_keep_alive_interval(KEEPALIVE)
            .keep_alive_timeout(KEEPALIVE)
            .initial_stream_window_size(4 << 20)
            .initial_connection_window_size(16 << 20);
        Ok(endpoint.connect_lazy())
    }
}
