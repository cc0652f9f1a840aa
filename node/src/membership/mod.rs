//! How nodes become one cluster without a person: they find each other by their addresses, begin a cluster or join the one that is there, and
//! replace a node that lost its data.

mod admission;
mod formation;
mod identities;
mod introduction;
pub(crate) mod relocation;
pub(crate) mod storage_key;

pub(crate) use admission::{admit, check_candidates, check_voters};
pub use formation::Formation;
pub(crate) use formation::run;
pub(crate) use identities::identities;
pub(crate) use introduction::introduction;
pub use storage_key::fingerprint;

use std::sync::Arc;

use crate::config::Config;
use crate::config::storage_key::StorageKey;
use crate::consensus::RaftHandle;
use crate::consensus::leadership::Leadership;
use crate::consensus::network::PeerNetwork;
use crate::consensus::receipts::ReceiptSigner;
use crate::seal::cosigner::Cosigner;
use crate::store::anchor::AnchorTarget;
use crate::store::fence::Fence;
use crate::store::replication::types::Member;
use crate::support::shutdown::Shutdown;

/// The handles with which a node finds the others, and answers them.
pub(crate) struct Discovery {
    pub config: Arc<Config>,
    pub raft: RaftHandle,
    pub network: PeerNetwork,
    pub leadership: Arc<Leadership>,
    pub fence: Arc<Fence>,
    pub cosigner: Arc<Cosigner>,
    pub receipts: ReceiptSigner,
    pub storage_key: StorageKey,
    pub anchor: AnchorTarget,
    pub formation: Arc<Formation>,
    pub shutdown: Shutdown,
}

/// A node as its configuration tells others of it.
pub fn own_member(config: &Config) -> Member {
    Member {
        name: config.name.clone(),
        peer_address: config.peer_address().to_owned(),
        client_address: config.client_address().to_owned(),
    }
}
