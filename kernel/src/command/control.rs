//! Control: what operators and tenants' admins do besides registering: switches, settings, erasure, versions.

use assent_ledger::hash::Hash;
use assent_ledger::ids::{NodeId, Seq, TenantId, Time};

use super::field::{Days, Name, Payload, Subject};
use super::payload_reads::PayloadReadCount;
use super::rows::commands;
use crate::codec::{List, Plain};
use crate::limits::MEMBERS_MAX;
use crate::terms::ByName;
use crate::terms::archive::WriteOnce;
use crate::terms::target::KillTarget;
use crate::terms::tenant::TenantSettings;

commands! {
    /// A control command.
    #[derive(Clone, PartialEq, Eq)]
    pub enum ControlCommand {
        /// Makes a payload unreadable for good.
        33 "erase-payload" [Operator, TenantAdmin] ErasePayload {
            /// The tenant.
            tenant: TenantId,
            /// The entry that commits to the payload.
            seq: Seq,
            /// The commitment in that entry.
            commitment: Hash,
            /// Why, in words; a payload of the entry.
            justification: Vec<u8> as Payload,
        };
        /// Sets how a tenant is decided for.
        34 "configure-tenant" [Operator, TenantAdmin] ConfigureTenant {
            /// The tenant.
            tenant: TenantId,
            /// All settings; what was set before is gone.
            settings: TenantSettings,
        };
        /// Switches a tenant off or on.
        35 "disable-tenant" [Operator] SetTenantDisabled {
            /// The tenant.
            tenant: TenantId,
            /// Whether everything of it is denied.
            disabled: bool,
        };
        /// Stops an agent, a tool or the whole tenant at once, or lets it go on.
        38 "kill-switch" [Operator, TenantAdmin] KillSwitch {
            /// The tenant.
            tenant: TenantId,
            /// What is stopped.
            target: KillTarget,
            /// Whether it is stopped.
            engaged: bool,
            /// Why, in words; a payload of the entry.
            justification: Vec<u8> as Payload,
        };
        /// Makes another version of the kernel decide.
        40 "activate-kernel-version" [Operator] ActivateKernelVersion {
            /// The version.
            version: u32,
            /// The nodes that said that they know it.
            supports: Vec<NodeId> as List<Plain, MEMBERS_MAX>,
        };
        /// Sets the rules that are asked before those of the active bundle.
        41 "set-runtime-rules" [Operator, TenantAdmin] SetRuntimeRules {
            /// The tenant.
            tenant: TenantId,
            /// The environment.
            environment: String as Name,
            /// The YAML source; one without rules takes the layer away.
            source: Vec<u8> as Payload,
        };
        /// Lets a disabled subject act again.
        42 "enable-principal" [Operator, TenantAdmin] EnablePrincipal {
            /// The tenant.
            tenant: TenantId,
            /// The subject.
            subject: String as Subject,
        };
        /// Sets how long storage locks a tenant's part of the open span and of later ones.
        47 "set-retention" since 8 [Operator] SetRetention {
            /// The tenant.
            tenant: TenantId,
            /// The retention class; 0 is the nodes' default.
            days: u32 as Days,
        };
        /// Sets the class of tenants without one, as the leader is configured.
        61 "set-default-retention" since 12 [Node] SetDefaultRetention {
            /// The retention class; 0 never expires.
            days: u32 as Days,
        };
        /// Records what a trial of the archive's storage came to.
        48 "record-storage-check" since 8 [Operator] RecordStorageCheck {
            /// The storage, without credentials.
            storage: String as Subject,
            /// The result.
            write_once: WriteOnce as ByName,
            /// Why, in a word.
            reason: String as Name,
        };
        /// Registers an operator on the root key's authority. A node proposes it for a caller without a credential.
        49 "recover-operator" since 12 [Node] RecoverOperator {
            /// The new credential's name.
            name: String as Name,
            /// SHA-256 of its token.
            token_hash: Hash,
            /// The time from which the statement is refused.
            expires: Time,
            /// The root key's signature.
            signature: [u8; 64],
        };
        /// Records a restore, which voids all decisions, votes and leases before it.
        50 "record-restore" since 12 [Node] RecordRestore {
            /// The number of the lineage that begins.
            lineage: u32,
            /// The root of the restored ledger.
            root: Hash,
        };
        /// Records how many payloads a node disclosed to a credential.
        51 "record-payload-reads" since 12 [Node] RecordPayloadReads(PayloadReadCount);
        /// Records in one chain that the last restore lost entries.
        72 "record-loss" since 13 [Node] RecordLoss {
            /// The tenant, or the system.
            tenant: TenantId,
            /// The number of the lineage that the restore began.
            lineage: u32,
            /// The time of the last restored entry.
            since: Time,
        };
    }
}

impl core::fmt::Debug for ControlCommand {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        // Justifications are free text: they never get into a log.
        let tenant = self.target().map_or("-", TenantId::as_str);
        write!(f, "{}({tenant})", self.name())
    }
}
