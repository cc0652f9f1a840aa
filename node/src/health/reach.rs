//! The probes that detect a one-way partition. `consensus::reach` keeps their results and reports them to the dialed node.

use std::sync::Arc;
use std::time::Duration;

use assent_proto::v1::StandingRequest;
use assent_proto::v1::peer_client::PeerClient;
use assent_telemetry::TRACEPARENT;
use tonic::metadata::MetadataValue;
use tonic::{Code, Request};

use crate::config::tls::TlsMaterial;
use crate::consensus::client_channels::ClientChannels;
use crate::consensus::leadership::Leadership;
use crate::consensus::network::PeerNetwork;

/// Pause between two rounds of probes.
const PROBE_EVERY: Duration = Duration::from_secs(1);
/// A trace context that is not sampled, so that probes make no spans.
const UNSAMPLED: &str = "00-00000000000000000000000000000001-0000000000000001-00";

/// Probes the nodes that this node exchanges heartbeats with. A node that is silent altogether is down or cut off, not unreachable.
pub(crate) async fn probe(leadership: Arc<Leadership>, network: PeerNetwork, tls: TlsMaterial, lately: Duration) {
    let peers = network.peers();
    // Its own connections: a probe must not queue behind forwarded calls.
    let dialer = &ClientChannels::new(tls);
    loop {
        tokio::time::sleep(PROBE_EVERY).await;
        let targets: Vec<_> = match leadership.is_leader() {
            true => leadership.members().into_iter().filter(|(id, _)| peers.answered_within(*id, lately)).collect(),
            false => leadership
                .leader()
                .filter(|_| peers.led_within(lately))
                .map(|(id, at)| (id.0, at))
                .into_iter()
                .collect(),
        };
        let probes = targets.into_iter().filter(|(id, _)| *id != leadership.id().0).map(|(id, member)| async move {
            (id, tokio::time::timeout(lately.max(PROBE_EVERY), dial(dialer, &member.client_address)).await == Ok(true))
        });
        network.reach().record(futures::future::join_all(probes).await);
    }
}

/// Calls a method that the client port does not serve: every release answers it, without a credential and without counting a refusal.
async fn dial(dialer: &ClientChannels, address: &str) -> bool {
    let Ok(channel) = dialer.get(address) else { return false };
    let mut request = Request::new(StandingRequest::default());
    request.metadata_mut().insert(TRACEPARENT, MetadataValue::from_static(UNSAMPLED));
    PeerClient::new(channel).standing(request).await.err().is_none_or(|status| status.code() == Code::Unimplemented)
}
