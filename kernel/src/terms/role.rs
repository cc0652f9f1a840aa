//! Roles of credentials.

use super::{numbered, words};

words! {
    /// What a credential may do. The numbers are stored.
    pub enum Role {
        /// Runs the ledger: tenants and keys. Belongs to the system tenant.
        Operator = 1, "operator";
        /// Runs one tenant: its principals, credentials and bundles.
        TenantAdmin = 2, "tenant-admin";
        /// Asks for decisions and opens runs.
        Agent = 3, "agent";
        /// Reads.
        Auditor = 4, "auditor";
        /// A node of the cluster: seals, cosignatures, anchors. Belongs to the system tenant.
        Node = 5, "node";
        /// Answers for people to whom calls were escalated.
        Approver = 6, "approver";
        /// Reports signals about agents: risk, queues, budgets. Not an agent, and never about itself.
        Reporter = 7, "reporter";
        /// Follows the record: reads entries and state, never payloads. From kernel version 12.
        Monitor = 8, "monitor";
        /// An automated reviewer: votes only where a rule names it, and never as a person. From kernel version 13.
        Reviewer = 9, "reviewer";
        /// Records application events, and can do nothing else. From kernel version 13.
        Recorder = 10, "recorder";
    }
}

numbered! { Role }

impl Role {
    /// Whether kernel versions before 13 lack this role.
    pub(crate) const fn needs_version_13(self) -> bool {
        matches!(self, Role::Reviewer | Role::Recorder)
    }
}
