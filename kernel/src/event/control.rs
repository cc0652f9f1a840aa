//! Bodies of control events: kill switches, settings, erasure, versions.

use assent_ledger::hash::Hash;
use assent_ledger::ids::{NodeId, Seq, TenantId, Time};
use assent_ledger::json::{Borrowed, Value};
use assent_ledger::seal::BodyError;

use super::plain::Plain;
use crate::codec::json::{Ascending, Flat, Rare, Shown, always, body, object};
use crate::command::{CommandBody, ControlCommand};
use crate::evolve::payload_erased;
use crate::limits::MEMBERS_MAX;
use crate::state::keys::{ErasedPayloadRecord, LedgerRecord, PrincipalRecord, TenantRecord, TenantSettingsRecord};
use crate::state::{Record, StateKey, StateWrite};
use crate::terms::target::KillTarget;
use crate::terms::tenant::TenantSettings;

body! {
    /// A kill switch was engaged or released; why is the event's payload.
    "assent.kill-switch.set" => struct KillSwitchSet {
        /// Whether the target is stopped from now on.
        engaged: bool,
        /// What.
        target: KillTarget as Flat,
    }

    /// A tenant's settings are these from now on.
    "assent.tenant.configured" => struct TenantConfigured {
        /// All of them.
        settings: TenantSettings as Flat,
    }

    /// A tenant was switched off or on.
    "assent.tenant.disabled" => struct TenantDisabled {
        /// Whether everything of it is denied from now on.
        disabled: bool,
    }

    /// A disabled subject may act again.
    "assent.principal.enabled" => struct PrincipalEnabled {
        /// The subject.
        subject: String,
    }

    /// A payload's key was destroyed; leaf, proofs and ciphertext stay. Why is the event's payload.
    "assent.payload.erased" => struct PayloadErased {
        /// The commitment, which was made under a random salt.
        commitment: Hash,
        /// The entry that commits to it.
        entry: Seq,
    }

    /// These rules are asked before those of the active bundle from now on; their source is the event's payload.
    "assent.bundle.runtime" => struct RuntimeRulesSet {
        /// The bundle that they were compiled for.
        bundle: Hash,
        /// The environment.
        environment: String,
        /// How many rules there are; with none, the layer is gone.
        rules: u32,
        /// The source's hash.
        runtime: Hash,
    }

    /// Another version of the kernel decides from now on.
    "assent.kernel.activated" => struct KernelActivated {
        /// The version before.
        previous: u32,
        /// The nodes that said that they know the version, ascending, each once.
        supports: Vec<NodeId> as Ascending<0, MEMBERS_MAX>,
        /// The version.
        version: u32,
    }
}

object! {
    "the settings" TenantSettings {
        observe: bool as Mode = "mode",
        require_attested: bool,
        opened_runs: bool as Rare,
    }
}

impl Plain for TenantConfigured {
    fn evolve(&self, state: &mut impl StateWrite, tenant: &TenantId, _: Time) {
        let record = TenantSettingsRecord { settings: self.settings };
        state.put(StateKey::TenantSettings(tenant.clone()), Record::TenantSettings(record));
    }

    fn command(&self, tenant: TenantId, _: Time, _: Vec<u8>) -> CommandBody {
        CommandBody::Control(Box::new(ControlCommand::ConfigureTenant { tenant, settings: self.settings }))
    }
}

impl Plain for TenantDisabled {
    fn evolve(&self, state: &mut impl StateWrite, tenant: &TenantId, _: Time) {
        let key = StateKey::Tenant(tenant.clone());
        if let Some(Record::Tenant(known)) = state.get(&key).as_deref() {
            let record = TenantRecord { disabled: self.disabled, ..known.clone() };
            state.put(key, Record::Tenant(record));
        }
    }

    fn command(&self, tenant: TenantId, _: Time, _: Vec<u8>) -> CommandBody {
        CommandBody::Control(Box::new(ControlCommand::SetTenantDisabled { tenant, disabled: self.disabled }))
    }
}

impl Plain for PrincipalEnabled {
    fn evolve(&self, state: &mut impl StateWrite, tenant: &TenantId, _: Time) {
        let key = StateKey::Principal(tenant.clone(), self.subject.clone());
        if let Some(Record::Principal(known)) = state.get(&key).as_deref() {
            let record = PrincipalRecord { disabled: false, ..known.clone() };
            state.put(key, Record::Principal(record));
        }
    }

    fn command(&self, tenant: TenantId, _: Time, _: Vec<u8>) -> CommandBody {
        CommandBody::Control(Box::new(ControlCommand::EnablePrincipal { tenant, subject: self.subject.clone() }))
    }
}

impl Plain for PayloadErased {
    fn evolve(&self, state: &mut impl StateWrite, tenant: &TenantId, at: Time) {
        let record = ErasedPayloadRecord { entry: self.entry, erased: at };
        state.put(StateKey::ErasedPayload(tenant.clone(), self.commitment), Record::ErasedPayload(record));
        payload_erased(state, tenant, self);
    }

    fn command(&self, tenant: TenantId, _: Time, justification: Vec<u8>) -> CommandBody {
        let (seq, commitment) = (self.entry, self.commitment);
        CommandBody::Control(Box::new(ControlCommand::ErasePayload { tenant, seq, commitment, justification }))
    }
}

impl Plain for KernelActivated {
    fn evolve(&self, state: &mut impl StateWrite, _: &TenantId, _: Time) {
        if let Some(Record::Ledger(known)) = state.get(&StateKey::Ledger).as_deref() {
            let record = LedgerRecord { kernel_version: self.version, ..known.clone() };
            state.put(StateKey::Ledger, Record::Ledger(record));
        }
    }

    fn command(&self, _: TenantId, _: Time, _: Vec<u8>) -> CommandBody {
        let supports = self.supports.clone();
        CommandBody::Control(Box::new(ControlCommand::ActivateKernelVersion { version: self.version, supports }))
    }
}

/// Whether policy is only observed, in a word.
struct Mode;

impl Shown<bool> for Mode {
    fn show(observe: &bool) -> Borrowed<'_> {
        Borrowed::Text(if *observe { "observe" } else { "enforce" })
    }

    fn read(value: &Value, field: &'static str) -> Result<bool, BodyError> {
        match value.as_str() {
            Some("observe") => Ok(true),
            Some("enforce") => Ok(false),
            _ => Err(BodyError::Invalid { field, expected: "enforce or observe" }),
        }
    }
}

always! { [] Mode: bool; }
