//! The paths and signatures of release 1c39dfa9 whose items have moved. Each `in_*` module is re-exported by the module that it names.

mod log_targets;

use std::sync::Arc;

use crate::node::Node;

/// Former top-level modules.
pub mod at_root {
    pub use super::log_targets::with_current_log_targets;
    use super::{Arc, Node};
    pub use crate::config::{identity, key_files, log_keys, tls};
    pub use crate::consensus::{batcher, outcome, raft_log as rlog, receipts};
    pub use crate::host::{dev, embedded, serve};
    pub use crate::store::fence;
    pub use crate::store::replication::traces;
    pub use crate::support::{cipher, clock, files, open_files as handles, random, runtime};

    /// Former path of `membership`.
    pub mod cluster {
        use super::{Arc, Node};
        use crate::consensus::endorsement;
        use crate::membership;
        pub use crate::membership::{Formation, fingerprint, own_member};
        use assent_proto::v1::{IntroduceResponse, JoinResponse, NodeAddress, NodeIdentity};

        /// Runs until the node is a voter.
        pub async fn run(node: Arc<Node>) {
            membership::run(node.discovery()).await;
        }

        /// Takes the next step for a node that asks for a place.
        pub async fn admit(node: &Node, asked: NodeAddress) -> JoinResponse {
            membership::admit(&node.discovery(), asked).await
        }

        /// Every member with its keys.
        pub async fn identities(node: &Node) -> Vec<NodeIdentity> {
            membership::identities(&node.discovery()).await
        }

        /// What this node says of itself.
        pub fn introduction(node: &Node) -> IntroduceResponse {
            membership::introduction(&node.discovery())
        }

        /// Hands leadership on whenever this node's keys are not endorsed.
        pub async fn hand_over_while_unendorsed(node: Arc<Node>) {
            endorsement::hand_over_while_unendorsed(node.leadership.clone()).await;
        }

        /// The same, but returns once this node's keys are endorsed, and so misses their later retirement.
        pub async fn hand_over_until_endorsed(node: Arc<Node>) {
            let endorsed = async {
                while !node.endorsed_nodes().is_some_and(|nodes| nodes.contains(&node.id())) {
                    tokio::time::sleep(endorsement::LOOK_EVERY).await;
                }
            };
            tokio::select! {
                () = endorsed => {}
                () = hand_over_while_unendorsed(node.clone()) => {}
            }
        }

        /// Former path of `seal::lineage`.
        pub mod lineage {
            use super::{Arc, Node};
            use crate::seal::lineage;
            use crate::store::anchor::{AnchorError, AnchorTarget};
            pub use crate::store::anchor::{archive_of, signed};

            /// Fences this node when the ledger went on without it.
            pub async fn watch(node: Arc<Node>) {
                lineage::watch(
                    node.lineages.clone(),
                    node.leadership.clone(),
                    node.fence.clone(),
                    node.shutdown.clone(),
                )
                .await;
            }

            /// Why this node must neither lead nor sign, if the ledger went on without it.
            pub async fn taken_over(node: &Node) -> Result<Option<String>, AnchorError> {
                lineage::taken_over(&node.lineages, &node.leadership).await
            }

            /// Where this ledger's spans lie.
            pub async fn archive(node: &Node) -> Result<AnchorTarget, AnchorError> {
                node.lineages.archive().await
            }

            /// The number of this node's lineage.
            pub async fn number(node: &Node) -> Result<u32, AnchorError> {
                node.lineages.number().await
            }
        }
    }

    /// Former path of `lifecycle::erasure`.
    pub mod erasure {
        use super::{Arc, Node};
        pub use crate::lifecycle::erasure::ErasureStatus;

        /// Runs the task until the node stops.
        pub async fn run(node: Arc<Node>) {
            crate::lifecycle::erasure::run(node.eraser()).await;
        }
    }

    /// Former path of `lifecycle::pruning`.
    pub mod history {
        use super::{Arc, Node};
        pub use crate::lifecycle::pruning::HistoryStatus;

        /// Runs the task until the node stops.
        pub async fn run(node: Arc<Node>) {
            crate::lifecycle::pruning::run(node.pruner()).await;
        }
    }

    /// Former path of `lifecycle::key_rotation`.
    pub mod key_rotation {
        use super::{Arc, Node};
        pub use crate::lifecycle::key_rotation::RotationStatus;

        /// Runs the task until the node stops.
        pub async fn run(node: Arc<Node>) {
            crate::lifecycle::key_rotation::run(node.key_rotation()).await;
        }
    }

    /// Former path of `store::outdated`.
    pub mod outdated {
        use super::{Arc, Node};
        pub use crate::store::outdated::Outdated;

        /// Runs the task until the node stops.
        pub async fn keep_from_leading(node: Arc<Node>) {
            crate::consensus::leader_transfer::keep_outdated_node_from_leading(node.leadership.clone()).await;
        }
    }

    /// Former path of `lifecycle::payload_reads`.
    pub mod payload_reads {
        use super::{Arc, Node};
        use crate::consensus::outcome::ApiError;
        use crate::lifecycle::payload_reads;
        pub use crate::lifecycle::payload_reads::{Disclosure, PayloadReads};
        use assent_kernel::command::Caller;
        use assent_ledger::ids::TenantId;

        /// Runs the task until the node stops.
        pub async fn run(node: Arc<Node>) {
            payload_reads::run(node.read_recorder()).await;
        }

        /// Counts a response that discloses a tenant's payload text to a caller.
        pub fn count(node: &Node, tenant: &TenantId, caller: &Caller, disclosure: Disclosure) {
            node.count_payload_reads(tenant, caller, disclosure);
        }

        /// Records all counts, due or not.
        pub async fn flush(node: &Node) {
            payload_reads::flush(&node.read_recorder()).await;
        }

        /// Commits the encoded count of another node.
        pub async fn commit_for_peer(node: &Node, command: &[u8]) -> Result<(), ApiError> {
            payload_reads::commit_for_peer(&node.read_recorder(), command).await
        }

        // The released type had this auto trait.
        impl std::panic::UnwindSafe for PayloadReads {}
    }

    /// Former path of `consensus`.
    pub mod raft {
        pub use crate::api::peer_service;
        pub use crate::consensus::{
            RaftHandle, channels, log_store, network, open, peers, raft_config, reconcile, vote,
        };
        pub use crate::store::replication::{codec, types, wire};
    }

    /// Former path of `config::renewal`.
    pub mod renewal {
        use super::{Arc, Node};

        /// Runs the task until the node stops.
        pub async fn watch(node: Arc<Node>) {
            crate::config::renewal::watch(node.tls().clone(), node.shutdown.clone()).await;
        }
    }

    /// Former path of `store::disk_space`.
    pub mod room {
        use super::{Arc, Node};
        use crate::health::disk_space;
        pub use crate::store::disk_space::{Forecast, Room};

        /// Runs the task until the node stops.
        pub async fn watch(node: Arc<Node>) {
            disk_space::watch(node.room().clone(), node.leadership.clone(), node.shutdown.clone()).await;
        }

        /// Runs the task until the node stops.
        pub async fn sample_usage(node: Arc<Node>) {
            disk_space::sample_usage(node.room().clone(), node.shutdown.clone()).await;
        }
    }

    /// Former path of `health`.
    pub mod sickness {
        use super::{Arc, Node};
        pub use crate::consensus::reach;
        pub use crate::support::diagnosis::{Cause, Sickness};
        pub use crate::support::pending_writes as disk;

        /// Starts the tasks that diagnose a node.
        pub fn watch(node: &Arc<Node>) {
            node.start_diagnosis();
        }
    }

    /// Former path of `consensus::leader_transfer`.
    pub mod succession {
        use super::{Arc, Node};
        pub use crate::consensus::leader_transfer::{NoSuccessor, known_leader};

        /// Runs the task until the node stops.
        pub async fn keep_fenced_node_from_leading(node: Arc<Node>) {
            crate::consensus::leader_transfer::keep_fenced_node_from_leading(node.leadership.clone()).await;
        }
    }

    /// Former path of `lifecycle::ticker`.
    pub mod ticker {
        use super::{Arc, Node};
        use crate::lifecycle::ticker;

        /// Runs the task until the node stops.
        pub async fn run(node: Arc<Node>) {
            ticker::run(node.ticker()).await;
        }

        /// Proposes a tick if it would record something now, and says whether it did.
        pub async fn tick(node: &Node) -> bool {
            ticker::tick(&node.ticker()).await
        }
    }

    /// Former path of `consensus::watchers`.
    pub mod watchers {
        use super::{Arc, Node};
        use crate::consensus::watchers;

        /// Runs the task until the node stops.
        pub async fn bound_log(node: Arc<Node>) {
            watchers::bound_log(node.store().clone(), node.raft().clone(), node.shutdown.clone()).await;
        }

        /// Runs the task until the node stops.
        pub async fn follow_members(node: Arc<Node>) {
            let (raft, network, clock) = (node.raft().clone(), node.network().clone(), node.clock().clone());
            watchers::follow_members(node.id(), raft, network, clock, node.shutdown.clone()).await;
        }

        /// Runs the task until the node stops.
        pub async fn stop_when_raft_stops(node: Arc<Node>) {
            watchers::stop_when_raft_stops(node.raft().clone(), node.shutdown.clone()).await;
        }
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

/// Former functions of `backup`.
pub mod in_backup {
    use super::{Arc, Node};
    use crate::backup::{ship, upkeep};

    /// Runs the task until the node stops.
    pub async fn keep_log(node: Arc<Node>) {
        ship::keep_log(node.log_shipping()).await;
    }

    /// Runs the task until the node stops.
    pub async fn keep_copies(node: Arc<Node>) {
        upkeep::keep_copies(node.copier()).await;
    }

    /// Runs the task until the node stops.
    pub async fn watch(node: Arc<Node>) {
        ship::watch(node.backup.clone(), node.store().clone(), node.leadership.clone(), node.shutdown.clone()).await;
    }

    /// Brings the backup's status up to date.
    pub fn sample(node: &Node) {
        ship::sample(node.backup(), node.store(), &node.leadership);
    }
}

/// Former functions of `seal::attester`.
pub mod in_attester {
    use super::{Arc, Node};

    /// Runs the task until the node stops.
    pub async fn run(node: Arc<Node>) {
        crate::seal::attester::attest_checkpoints(node.attester()).await;
    }
}

/// Former functions of `seal::sealer`.
pub mod in_sealer {
    use super::{Arc, Node};

    /// Runs the task until the node stops.
    pub async fn run(node: Arc<Node>) {
        crate::seal::sealer::seal_spans(node.sealer()).await;
    }
}

/// Former functions of `seal::start`.
pub mod in_start {
    use super::{Arc, Node};
    use crate::seal::start;

    /// Runs until the gate is open or the node stops.
    pub async fn run(node: Arc<Node>) {
        start::open_gate(node.gate_opener()).await;
    }

    /// The answer to another node's question whether the ledger was compared.
    pub async fn standing(node: &Node) -> assent_proto::v1::StandingResponse {
        start::answer_standing(&node.gate_opener()).await
    }
}

/// Former functions of `seal::state_uploader`.
pub mod in_state_uploader {
    use super::{Arc, Node};

    /// Runs the task until the node stops.
    pub async fn run(node: Arc<Node>) {
        crate::seal::state_uploader::upload_states(node.state_uploader()).await;
    }
}

/// Former functions of `seal::uploader`.
pub mod in_uploader {
    use super::{Arc, Node};

    /// Runs the task until the node stops.
    pub async fn run(node: Arc<Node>) {
        crate::seal::uploader::upload_spans(node.uploader()).await;
    }
}
