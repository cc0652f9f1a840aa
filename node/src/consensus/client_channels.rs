//! Connections to other nodes' client addresses, for forwarded calls and for the probes that imitate them.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use tonic::transport::{Channel, Endpoint};

use crate::config::tls::TlsMaterial;

/// Addresses whose connections are kept; a cluster has far fewer nodes.
const ADDRESSES_MAX: usize = 32;

/// The connections to one address, by number.
type Connections = BTreeMap<usize, Channel>;

/// Connections that are made anew after the certificates are renewed.
pub(crate) struct ClientChannels {
    tls: TlsMaterial,
    /// By address, and how often the certificates were renewed before these were made.
    kept: Mutex<(u64, BTreeMap<String, Connections>)>,
}

impl ClientChannels {
    pub fn new(tls: TlsMaterial) -> Self {
        ClientChannels { tls, kept: Mutex::default() }
    }

    /// The connection to an address; an error means that the address is invalid.
    pub fn get(&self, address: &str) -> Result<Channel, tonic::transport::Error> {
        self.numbered(address, 0)
    }

    /// One of several connections to an address.
    pub fn numbered(&self, address: &str, number: usize) -> Result<Channel, tonic::transport::Error> {
        let mut kept = self.kept.lock().unwrap_or_else(PoisonError::into_inner);
        let renewals = self.tls.renewals();
        if kept.0 != renewals {
            *kept = (renewals, BTreeMap::new());
        }
        let channels = &mut kept.1;
        if let Some(channel) = channels.get(address).and_then(|connections| connections.get(&number)) {
            return Ok(channel.clone());
        }
        let channel = connect(address, &self.tls)?;
        if channels.len() >= ADDRESSES_MAX {
            channels.clear();
        }
        channels.entry(address.to_owned()).or_default().insert(number, channel.clone());
        Ok(channel)
    }
}

/// A connection that is made with the first call and made anew when it breaks.
fn connect(address: &str, tls: &TlsMaterial) -> Result<Channel, tonic::transport::Error> {
    let endpoint = Endpoint::from_shared(format!("https://{address}"))?
        .tls_config(tls.client())?
        .connect_timeout(Duration::from_millis(500))
        .tcp_nodelay(true)
        .http2_keep_alive_interval(Duration::from_secs(5))
        .keep_alive_timeout(Duration::from_secs(5));
    Ok(endpoint.connect_lazy())
}
