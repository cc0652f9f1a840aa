//! The paths and signatures of release 1c39dfa9 whose items have moved. Each `in_*` module is re-exported by the module that it names.

/// Former top-level modules.
pub mod at_root {
    pub use crate::config::{identity, key_files, log_keys, renewal, tls};
    pub use crate::consensus::{batcher, leader_transfer as succession, outcome, raft_log as rlog, receipts, watchers};
    pub use crate::health as sickness;
    pub use crate::host::{dev, embedded, serve};
    pub use crate::lifecycle::{erasure, key_rotation, payload_reads, pruning as history, ticker};
    pub use crate::store::replication::traces;
    pub use crate::store::{disk_space as room, fence, outdated};
    pub use crate::support::{cipher, clock, files, open_files as handles, random, runtime};

    /// Former path of `membership`.
    pub mod cluster {
        pub use crate::membership::*;
        pub use crate::seal::lineage;
    }

    /// Former path of `consensus`.
    pub mod raft {
        pub use crate::api::peer_service;
        pub use crate::consensus::*;
        pub use crate::store::replication::{codec, types, wire};
    }
}

/// Former modules of `api`.
pub mod in_api {
    pub use crate::api::in_flight as under_way;

    /// Former path of `route`.
    pub mod place {
        pub use crate::api::route::Route as Place;
    }
}

/// Former modules of `seal`.
pub mod in_seal {
    pub use crate::consensus::write_gate as gate;
    pub use crate::store::span::recent;
    pub use crate::store::{anchor, span};
}

/// Former modules of `store`.
pub mod in_store {
    pub use crate::config::storage_key as secrets;
}
