//! The client-facing services: gRPC for deciding, administering, reading and proving, plain HTTP for health and metrics.
//!
//! Commands are decided on the leader only; every other node passes them on. Reads that do not ask "is it committed" are served by
//! any node from what it has applied; payloads and lists only while it is in contact with the leader.

mod access;
pub mod admin;
mod approval_policy;
mod approvals;
mod archive;
pub mod auth;
mod authors;
mod batch;
pub mod bootstrap;
mod budgets;
pub mod check;
pub mod cluster;
pub mod commands;
pub mod control;
pub mod convert;
pub mod decide;
mod detail;
pub mod entries;
mod erasure;
pub mod errors;
mod events;
mod examine;
mod exchange;
pub mod execution;
pub mod forward;
pub mod grants;
mod history_metrics;
pub mod http;
pub mod http_json;
pub mod in_flight;
pub(crate) mod in_process;
mod issuers;
mod keyring;
pub mod ledger;
mod limits;
mod listen;
pub mod membership;
pub mod memory;
pub mod messages;
pub mod metrics;
mod observed;
mod offboarding;
mod payloads;
pub mod peer_service;
mod people;
mod process;
pub mod proofs;
mod query;
mod quotas;
mod recipients;
mod recovery;
mod refused;
pub mod resume;
mod retention;
pub mod route;
pub mod runs;
mod scans;
pub mod server;
pub mod settle;
pub mod signals;
mod signers;
pub mod state;
pub mod status;
mod tenant_metrics;
mod tokens;
mod traced;
mod turns;
mod usage;

#[doc(hidden)]
pub use crate::compat::in_api::*;

use std::sync::Arc;
use std::time::Duration;

use assent_kernel::command::{Caller, Role};
use assent_ledger::hash::Hash;
use tonic::Status;
use tonic::metadata::MetadataMap;

use crate::api::issuers::Issuers;
use crate::config::tls::TlsMaterial;
use crate::consensus::outcome::ApiError;
use crate::node::Node;
use errors::CallError;
use forward::Forwarder;
use in_flight::InFlightRequests;
use metrics::Metrics;
use scans::Slots;

/// How long a node that may be behind waits for a credential or an entry that it does not know yet: a few heartbeats.
const CATCH_UP: Duration = Duration::from_millis(300);

/// What all services share.
pub struct Api {
    node: Arc<Node>,
    forwarder: Forwarder,
    metrics: Arc<Metrics>,
    under_way: InFlightRequests,
    quotas: quotas::Quotas,
    turns: turns::Turns,
    scan_slots: Slots,
    archive_slots: Slots,
    issuers: Issuers,
    bucket_checks: offboarding::PendingChecks,
}

impl Api {
    /// For one node; `tls` is for calls that are passed on to the leader.
    pub fn new(node: Arc<Node>, tls: TlsMaterial) -> Arc<Self> {
        let forwarder = Forwarder::new(tls, node.config().limits.request_timeout());
        let metrics = Arc::new(
            Metrics::new(node.raft_log().sync_seconds().clone()).of(node.store()).of_reads(node.payload_reads()),
        );
        let (scan_slots, archive_slots) = (Slots::default(), Slots::default());
        let (under_way, issuers) = (InFlightRequests::default(), Issuers::new(&node.config().issuer));
        let (quotas, turns, bucket_checks) = Default::default();
        Arc::new(Api {
            node,
            forwarder,
            metrics,
            under_way,
            quotas,
            turns,
            scan_slots,
            archive_slots,
            issuers,
            bucket_checks,
        })
    }

    /// The node behind the services.
    pub fn node(&self) -> &Arc<Node> {
        &self.node
    }

    /// What is counted.
    pub fn metrics(&self) -> &Arc<Metrics> {
        &self.metrics
    }

    fn request_timeout(&self) -> Duration {
        self.node.config().limits.request_timeout()
    }

    /// Whether this node serves at all: it is neither stopping nor fenced off, and applies what is committed.
    fn open(&self) -> Result<(), ApiError> {
        if self.node.stopping() {
            return Err(ApiError::stopping());
        }
        if let Some(reason) = self.node.store().outdated().reason() {
            return Err(ApiError::outdated(&reason));
        }
        match self.node.fence().reason() {
            Some(reason) => Err(ApiError::fenced(&reason)),
            None => Ok(()),
        }
    }

    /// Who calls, for a call that is served here.
    async fn caller(&self, metadata: &MetadataMap) -> Result<Caller, ApiError> {
        let token = auth::token_hash_of(metadata)?;
        if !self.is_created() {
            return Err(ApiError::not_bootstrapped());
        }
        let found = self.node.store().view().credential(&token);
        let found = match found {
            Some(found) => Some(found),
            None => self.credential_after_catching_up(&token).await,
        };
        self.valid_caller(&token, found.as_ref())
    }

    /// Who calls, for a call that any node serves.
    async fn reader(&self, metadata: &MetadataMap) -> Result<Caller, ApiError> {
        self.identify(metadata, false).await.and_then(access::may_read)
    }

    /// A credential that was registered a moment ago, through another node, becomes known here with the next Raft entry.
    async fn credential_after_catching_up(&self, token: &Hash) -> Option<assent_kernel::state::keys::CredentialRecord> {
        let mut progress = self.node.store().progress();
        let look = async {
            loop {
                if let Some(found) = self.node.store().view().credential(token) {
                    return Some(found);
                }
                if progress.changed().await.is_err() {
                    return None;
                }
            }
        };
        tokio::time::timeout(CATCH_UP, look).await.unwrap_or(None)
    }

    /// Waits briefly until this node has applied `size_min` entries, and returns its size.
    async fn reach(&self, size_min: u64) -> Result<u64, ApiError> {
        let mut progress = self.node.store().progress();
        let _ = tokio::time::timeout(CATCH_UP, progress.wait_for(|now| now.size.0 >= size_min)).await;
        let size = progress.borrow().size.0;
        if size < size_min { Err(ApiError::behind(size, size_min)) } else { Ok(size) }
    }

    /// Whether the genesis was applied here.
    fn is_created(&self) -> bool {
        self.node.store().view().ledger().is_some()
    }

    /// Counts a failed call and makes it ready for the wire.
    fn failed(&self, error: impl Into<CallError>) -> Status {
        let error = error.into();
        self.metrics.refused(error.code());
        refused::status_of(error)
    }
}

/// Whether a caller may see every tenant's entries and state: auditors, operators and monitors of the ledger itself.
fn sees_everything(caller: &Caller) -> bool {
    caller.tenant.is_system() && matches!(caller.role, Role::Auditor | Role::Operator | Role::Monitor)
}

/// Whether a caller may change who belongs to the cluster.
fn must_be_operator(caller: &Caller) -> Result<(), ApiError> {
    if caller.tenant.is_system() && caller.role == Role::Operator {
        return Ok(());
    }
    Err(ApiError::forbidden(format!("role {} may not change the cluster; use an operator's credential", caller.role)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use assent_ledger::ids::TenantId;

    fn caller(tenant: &str, role: Role) -> Caller {
        let tenant = TenantId::new(tenant).unwrap();
        Caller { tenant, subject: None, attested: false, role, credential: "c".to_owned() }
    }

    #[test]
    fn only_the_ledgers_own_auditors_operators_and_monitors_see_everything() {
        for role in Role::ALL {
            assert!(!sees_everything(&caller("acme", role)), "{role}");
            assert_eq!(
                sees_everything(&caller("-", role)),
                matches!(role, Role::Auditor | Role::Operator | Role::Monitor),
                "{role}"
            );
        }
    }

    #[test]
    fn only_operators_of_the_ledger_change_the_cluster() {
        for role in Role::ALL {
            assert!(must_be_operator(&caller("acme", role)).is_err(), "{role}");
            assert_eq!(must_be_operator(&caller("-", role)).is_ok(), role == Role::Operator, "{role}");
        }
    }
}
