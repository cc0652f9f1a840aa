//! How nodes become one cluster without a person: they find each other by their addresses, begin a cluster or join the one that is there, and
//! replace a node that lost its data.

mod admission;
mod endorsed;
mod formation;
mod identities;
mod introduction;
mod storage_key;

pub use admission::admit;
pub use endorsed::{hand_over_until_endorsed, hand_over_while_unendorsed};
pub use formation::{Formation, run};
pub use identities::identities;
pub use introduction::introduction;
pub use storage_key::fingerprint;

use assent_ledger::ids::NodeId;

use crate::config::Config;
use crate::store::replication::types::Member;

/// A node as its configuration tells others of it.
pub fn own_member(config: &Config) -> Member {
    Member {
        name: config.name.clone(),
        peer_address: config.peer_address().to_owned(),
        client_address: config.client_address().to_owned(),
    }
}

/// Nodes for people.
pub(crate) fn named(nodes: impl IntoIterator<Item = (NodeId, String)>) -> String {
    let shown: Vec<String> = nodes.into_iter().map(|(id, name)| format!("{name} ({id})")).collect();
    shown.join(", ")
}
