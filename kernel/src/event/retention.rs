//! Bodies of events about legal holds, the end of retention and off-boarding.

use assent_ledger::ids::{Seq, TenantId, Time};

use super::control::TenantDisabled;
use super::plain::Plain;
use crate::codec::json::{self, Clock, List, Rare, body};
use crate::command::{CommandBody, RetentionCommand};
use crate::evolve::offboarding;
use crate::state::keys::{ExpiredRecord, Hold, HoldsRecord, OffboardedRecord, RetentionPolicyRecord};
use crate::state::{Record, StateKey, StateWrite};

body! {
    /// A legal hold was placed. In the system's chain it covers every tenant. The reason is the event's payload.
    "assent.hold.placed" => struct HoldPlaced {
        /// The first position that it covers.
        from: Seq,
        /// Its name.
        name: String,
        /// The last position; without it, the hold also covers future entries.
        through: Option<Seq>,
    }

    /// A legal hold was released. The reason is the event's payload.
    "assent.hold.released" => struct HoldReleased {
        /// Its name.
        name: String,
    }

    /// A tenant's retention opt-ins changed.
    "assent.retention.configured" => struct RetentionConfigured {
        /// The idle time after which a named run is closed; 0 for never.
        close_idle_seconds: u32,
        /// Whether payload keys are destroyed when their class ends.
        destroy_expired: bool,
    }

    /// The class of the tenant's entries in some whole spans has ended: nodes destroy their payload keys.
    "assent.retention.ended" => struct RetentionEnded {
        /// The class.
        days: u32,
        /// The start of the first span.
        from: Seq,
        /// The time of the last span's seal.
        sealed: Time as Clock,
        /// The position of that seal.
        through: Seq,
    }

    /// The tenant was disabled permanently, and its key was destroyed. The reason is the event's payload.
    "assent.tenant.offboarded" => struct TenantOffboarded {
        /// When the tenant was created.
        created: Time as Clock,
    }

    /// Part of an off-boarded tenant's state was removed.
    "assent.tenant.swept" => struct TenantSwept {
        /// Outstanding decisions that were removed.
        decisions: Vec<Seq> as List<json::Plain>,
        /// Whether nothing is left.
        last: bool as Rare,
    }
}

impl Plain for HoldPlaced {
    fn evolve(&self, state: &mut impl StateWrite, tenant: &TenantId, placed: Time) {
        let mut record = HoldsRecord::of(state, tenant).unwrap_or_default();
        record.holds.push(Hold { name: self.name.clone(), from: self.from, through: self.through, placed });
        state.put(StateKey::Holds(tenant.clone()), Record::Holds(record));
    }

    fn command(&self, tenant: TenantId, _: Time, justification: Vec<u8>) -> CommandBody {
        let HoldPlaced { from, name, through } = self.clone();
        RetentionCommand::PlaceHold { tenant, name, from, through, justification }.into()
    }
}

impl Plain for HoldReleased {
    fn evolve(&self, state: &mut impl StateWrite, tenant: &TenantId, _: Time) {
        let mut record = HoldsRecord::of(state, tenant).unwrap_or_default();
        record.holds.retain(|hold| hold.name != self.name);
        let key = StateKey::Holds(tenant.clone());
        if record.holds.is_empty() { state.delete(key) } else { state.put(key, Record::Holds(record)) }
    }

    fn command(&self, tenant: TenantId, _: Time, justification: Vec<u8>) -> CommandBody {
        RetentionCommand::ReleaseHold { tenant, name: self.name.clone(), justification }.into()
    }
}

impl Plain for RetentionConfigured {
    fn evolve(&self, state: &mut impl StateWrite, tenant: &TenantId, _: Time) {
        let RetentionConfigured { close_idle_seconds, destroy_expired } = *self;
        let record = RetentionPolicyRecord { destroy_expired, close_idle_seconds };
        let key = StateKey::RetentionPolicy(tenant.clone());
        if record == RetentionPolicyRecord::default() {
            state.delete(key);
        } else {
            state.put(key, Record::RetentionPolicy(record));
        }
    }

    fn command(&self, tenant: TenantId, _: Time, _: Vec<u8>) -> CommandBody {
        let (destroy_expired, close_idle_seconds) = (Some(self.destroy_expired), Some(self.close_idle_seconds));
        RetentionCommand::Configure { tenant, destroy_expired, close_idle_seconds }.into()
    }
}

impl Plain for RetentionEnded {
    fn evolve(&self, state: &mut impl StateWrite, tenant: &TenantId, recorded: Time) {
        let mut record = ExpiredRecord { recorded, ..ExpiredRecord::of(state, tenant).unwrap_or_default() };
        record.add(self.from.0..self.through.0.saturating_add(1));
        state.put(StateKey::Expired(tenant.clone()), Record::Expired(record));
    }

    fn command(&self, tenant: TenantId, _: Time, _: Vec<u8>) -> CommandBody {
        RetentionCommand::End { tenant, from: self.from, through: self.through, sealed: self.sealed }.into()
    }
}

impl Plain for TenantOffboarded {
    fn evolve(&self, state: &mut impl StateWrite, tenant: &TenantId, time: Time) {
        TenantDisabled { disabled: true }.evolve(state, tenant, time);
        state.delete(StateKey::RetentionPolicy(tenant.clone()));
        // Only if it exists, so that earlier kernel versions change the same keys as before.
        let quotas = StateKey::Quotas(tenant.clone());
        if state.get(&quotas).is_some() {
            state.delete(quotas);
        }
        state.put(StateKey::Offboarded(tenant.clone()), Record::Offboarded(OffboardedRecord { time, swept: false }));
    }

    fn command(&self, tenant: TenantId, _: Time, justification: Vec<u8>) -> CommandBody {
        RetentionCommand::Offboard { tenant, justification }.into()
    }
}

impl Plain for TenantSwept {
    fn evolve(&self, state: &mut impl StateWrite, tenant: &TenantId, _: Time) {
        offboarding::step(state, tenant, &self.decisions);
        if let Some(known) = OffboardedRecord::of(state, tenant).filter(|_| self.last) {
            let record = OffboardedRecord { swept: true, ..known };
            state.put(StateKey::Offboarded(tenant.clone()), Record::Offboarded(record));
        }
    }

    fn command(&self, tenant: TenantId, _: Time, _: Vec<u8>) -> CommandBody {
        RetentionCommand::Sweep { tenant, decisions: self.decisions.clone(), last: self.last }.into()
    }
}
