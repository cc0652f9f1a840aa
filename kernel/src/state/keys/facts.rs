//! What a run knows: facts from the results of its calls, and the user's words. From kernel version 13 on.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, TenantId, Time};

use super::expiry::KeyBytes;
use super::recovery::RestoredRecord;
use crate::codec::{CodecError, Coded, List, Map, Plain, Reader, Text, Writer, choice, record};
use crate::limits::{
    BUDGETS_PER_CALL_MAX, END_USER_BYTES_MAX, FACT_BYTES_MAX, FACT_KEY_BYTES_MAX, FACT_TABLES_MAX, NAME_BYTES_MAX,
    RUN_FACT_TABLES_MAX, RUNNING_FACT_CALLS_MAX, USER_INPUT_BYTES_MAX,
};
use crate::state::{Record, StateKey, StateRead};
use crate::value::{Value, parse};

/// The bytes that a row or a message counts for besides its text.
pub(crate) const ITEM_BYTES: usize = 48;

record! {
    /// The facts and the user input of an open run.
    #[derive(Clone, PartialEq, Eq, Default)]
    pub struct FactsRecord {
        pub(crate) tables: Vec<FactTable> as List<Plain, RUN_FACT_TABLES_MAX>,
        /// Whether there was no space for a table, so that a table's absence proves nothing.
        pub(crate) lacks_tables: bool,
        /// The oldest first.
        pub(crate) messages: Vec<UserMessage> as List<Plain, { USER_INPUT_BYTES_MAX / ITEM_BYTES }>,
        pub(crate) lacks_messages: bool,
        /// While an expiry row refers to the record: the time at which its newest content expires.
        pub(crate) watched_until: Option<Time>,
        /// See [`StateWrite::salt`](crate::state::StateWrite::salt).
        pub(crate) salt: Hash,
    }

    /// One fact of a run in one environment.
    #[derive(Clone, PartialEq, Eq, Default)]
    pub(crate) struct FactTable {
        pub(crate) environment: String as Text<NAME_BYTES_MAX>,
        pub(crate) name: String as Text<NAME_BYTES_MAX>,
        /// The `since` of the definition under which it was filled.
        pub(crate) since: Seq,
        /// Sorted by key and end user.
        pub(crate) rows: Vec<FactRow> as List<Plain, { FACT_BYTES_MAX / ITEM_BYTES }>,
        pub(crate) running: Vec<RunningCall> as List<Plain, RUNNING_FACT_CALLS_MAX>,
        /// Whether rows may be missing.
        pub(crate) is_incomplete: bool,
        /// The last entry that changed a row or `is_incomplete`.
        pub(crate) changed: Seq,
        /// The last entry whose effect on a row is not in `rows`, such as a `forget`. A result that was requested before it may be outdated.
        pub(crate) forgotten: Seq,
        /// For a list: the look-up that returned all of it, as a row without key and value. Only its end user knows which keys are absent.
        pub(crate) listing: Option<FactRow>,
    }

    /// What a fact says about one key.
    #[derive(Clone, PartialEq, Eq)]
    pub(crate) struct FactRow {
        /// Empty for a fact without keys.
        pub(crate) key: String as Text<FACT_KEY_BYTES_MAX>,
        /// The end user of the call that produced it; empty if it had none.
        pub(crate) end_user: String as Text<END_USER_BYTES_MAX>,
        /// `None` if the call's result is unknown.
        pub(crate) value: Option<FactValue>,
        /// Whether a result has excluded the key. The row has no value, and stays only while a running call may return the key.
        pub(crate) is_excluded: bool,
        /// The call's decision.
        pub(crate) decision: Seq,
        /// The call's outcome.
        pub(crate) entry: Seq,
        /// The entry since which it has had this value.
        pub(crate) changed: Seq,
        pub(crate) time: Time,
        /// The end of its `max_age`.
        pub(crate) until: Time,
    }

    /// A redeemed call without a known outcome that will change a table.
    #[derive(Clone, PartialEq, Eq)]
    pub(crate) struct RunningCall {
        /// The call's id.
        pub(crate) call: String as Text<NAME_BYTES_MAX>,
        pub(crate) decision: Seq,
        /// The time of its redemption. Its result may be that old.
        pub(crate) started: Time,
        /// The key that it changes; `None` if that may be any.
        pub(crate) key: Option<String> as Text<FACT_KEY_BYTES_MAX>,
        pub(crate) change: Change,
    }

    /// The content of a step of kind `user-input`.
    #[derive(Clone, PartialEq, Eq)]
    pub(crate) struct UserMessage {
        pub(crate) entry: Seq,
        pub(crate) time: Time,
        /// The name of the credential that recorded it, if that is valid for the whole tenant.
        pub(crate) credential: Option<String> as Text<NAME_BYTES_MAX>,
        /// Empty if the step names none.
        pub(crate) end_user: String as Text<END_USER_BYTES_MAX>,
        pub(crate) text: String as Text<USER_INPUT_BYTES_MAX>,
    }

    /// The facts that the active bundle of an environment defines; absent if there are none.
    #[derive(Debug, Clone, PartialEq, Eq, Default)]
    pub struct FactDefinitionsRecord {
        pub(crate) facts: BTreeMap<String, FactDefinition> as Map<Text<NAME_BYTES_MAX>, Plain, FACT_TABLES_MAX>,
    }

    /// Since when a fact has been collected in its present way.
    #[derive(Debug, Clone, Copy, PartialEq, Eq)]
    pub(crate) struct FactDefinition {
        /// Digest of the clauses that remember and forget it.
        pub(crate) digest: Hash,
        pub(crate) has_keys: bool,
        /// Whether a look-up replaces all its rows.
        pub(crate) is_list: bool,
        pub(crate) since: Seq,
        pub(crate) time: Time,
    }

    /// The records that hold text from the payloads of an entry, so that an erasure finds them.
    #[derive(Debug, Clone, PartialEq, Eq, Default)]
    pub struct DerivedRecord {
        pub(crate) keys: Vec<StateKey> as List<KeyBytes, { BUDGETS_PER_CALL_MAX + 1 }>,
    }
}

choice! {
    /// What a running call does to a row.
    #[derive(Clone, Copy, PartialEq, Eq)]
    pub(crate) enum Change {
        /// It may add it. A row that exists stays known meanwhile.
        1 => Adds,
        /// It is a write that remembers the new value, so the present one may be untrue already.
        2 => Overwrites,
        3 => Forgets,
    }
}

/// A fact's value with its JSON. Copies share both, because every change of a run's facts copies its record.
#[derive(Clone)]
pub(crate) struct FactValue(Arc<(Vec<u8>, Value)>);

impl FactValue {
    /// `None` if the JSON exceeds the limits of arguments, so that it could not be read back.
    pub(crate) fn of_json(json: Vec<u8>) -> Option<FactValue> {
        let value = parse(&json).ok()?;
        Some(FactValue(Arc::new((json, value))))
    }

    pub(crate) fn get(&self) -> &Value {
        &self.0.1
    }

    pub(crate) fn bytes(&self) -> usize {
        self.0.0.len()
    }
}

impl PartialEq for FactValue {
    fn eq(&self, other: &FactValue) -> bool {
        self.0.0 == other.0.0
    }
}

impl Eq for FactValue {}

impl Coded for FactValue {
    fn write(&self, w: &mut Writer) {
        w.bytes(&self.0.0);
    }

    fn read(r: &mut Reader<'_>, what: &'static str) -> Result<FactValue, CodecError> {
        FactValue::of_json(r.bytes(what, FACT_BYTES_MAX)?.to_vec()).ok_or(CodecError::Invalid { what })
    }
}

impl FactRow {
    /// The last entry that has set the row or made it unknown.
    pub(crate) fn updated(&self) -> Seq {
        self.entry.max(self.changed)
    }

    pub(crate) fn bytes(&self) -> usize {
        ITEM_BYTES + self.key.len() + self.end_user.len() + self.value.as_ref().map_or(0, FactValue::bytes)
    }
}

impl UserMessage {
    pub(crate) const fn bytes(&self) -> usize {
        ITEM_BYTES + self.end_user.len() + self.text.len()
    }
}

impl FactsRecord {
    /// The entries whose payloads it has text from.
    pub(crate) fn sources(&self) -> BTreeSet<Seq> {
        let rows = self.tables.iter().flat_map(|table| table.rows.iter().chain(&table.listing));
        let rows = rows.flat_map(|row| [row.decision, row.entry]);
        let running = self.tables.iter().flat_map(|table| &table.running);
        let running =
            running.filter(|call| call.key.is_some() || call.change != Change::Forgets).map(|call| call.decision);
        rows.chain(running).chain(self.messages.iter().map(|message| message.entry)).collect()
    }
}

impl FactDefinitionsRecord {
    /// The definitions in force. A restore restarts them all, because the entries that it lost may have changed any fact.
    pub(crate) fn of(state: &impl StateRead, tenant: &TenantId, environment: &str) -> FactDefinitionsRecord {
        let stored = state.named(StateKey::FactDefinitions, tenant, &[environment]);
        let Some(Record::FactDefinitions(mut known)) = stored.as_deref().cloned() else { return Self::default() };
        if let Some(restore) = RestoredRecord::of(state) {
            for fact in known.facts.values_mut().filter(|fact| fact.since < restore.seq) {
                (fact.since, fact.time) = (restore.seq, Time(restore.time.0.saturating_add(1)));
            }
        }
        known
    }
}

// Payload text must not reach a log.
impl core::fmt::Debug for FactsRecord {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        write!(f, "FactsRecord({} tables, {} messages)", self.tables.len(), self.messages.len())
    }
}
