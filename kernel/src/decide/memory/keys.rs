//! Resolves a memory key to its records, and determines whether the leaf contains the key or an alias.

use assent_ledger::ids::TenantId;

use crate::command::MemoryAct;
use crate::decide::context::Context;
use crate::event::{KEY_ROLE, PayloadIntent};
use crate::rules::{Rules, version_in_force};
use crate::stamp::Purpose;
use crate::state::keys::{MemoryKey, MemoryRecord, SaltedKey};
use crate::state::{Record, StateKey, StateRead};

/// The keys of one namespace.
pub(super) struct Keys<'c, 'a, S: StateRead> {
    ctx: &'c Context<'a, S>,
    tenant: &'c TenantId,
    environment: &'c str,
    namespace: &'c str,
}

impl<'c, 'a, S: StateRead> Keys<'c, 'a, S> {
    pub(super) fn of(ctx: &'c Context<'a, S>, tenant: &'c TenantId, act: &'c MemoryAct) -> Self {
        Keys { ctx, tenant, environment: &act.environment, namespace: &act.namespace }
    }

    /// The name for the leaf, and the payload that holds the key if that name is an alias.
    pub(super) fn recorded(&self, key: &str) -> (String, Option<PayloadIntent>) {
        let fresh =
            || format!("{}{}", SaltedKey::ALIAS_PREFIX, self.ctx.command.stamp.derive_uuid(Purpose::MemoryAlias, 0));
        match self.alias(key).or_else(|| self.are_salted().then(fresh)) {
            Some(alias) => (alias, Some(PayloadIntent::text(KEY_ROLE, key))),
            None => (key.to_owned(), None),
        }
    }

    /// The key's value, expired or not.
    pub(super) fn entry(&self, key: &str) -> Option<MemoryRecord> {
        self.find(key, |name| self.get(MemoryKey::Entry(self.environment, self.namespace, name)))
    }

    /// The key's value that is kept aside, expired or not.
    pub(super) fn aside(&self, key: &str) -> Option<MemoryRecord> {
        self.find(key, |name| self.get(MemoryKey::Aside(self.environment, self.namespace, name)))
    }

    /// Whether an admin has quarantined the key.
    pub(super) fn is_quarantined(&self, key: &str) -> bool {
        self.find(key, |name| self.get(MemoryKey::Quarantine(self.environment, self.namespace, name))).is_some()
    }

    /// The record under a state key.
    pub(super) fn get(&self, key: MemoryKey<'_>) -> Option<MemoryRecord> {
        match self.ctx.state.get(&StateKey::Memory(self.tenant.clone(), key.text())).as_deref() {
            Some(Record::Memory(record)) => Some(record.clone()),
            _ => None,
        }
    }

    /// Records from before the namespace opted in remain under the key itself.
    fn find(&self, key: &str, get: impl Fn(&str) -> Option<MemoryRecord>) -> Option<MemoryRecord> {
        self.alias(key).and_then(|alias| get(&alias)).or_else(|| get(key))
    }

    /// A key keeps its alias while it has records, even if its namespace opts out.
    fn alias(&self, key: &str) -> Option<String> {
        match self.get(MemoryKey::AliasByDigest(&SaltedKey::digest_of(self.environment, self.namespace, key)))? {
            MemoryRecord::Alias(alias) => Some(alias),
            _ => None,
        }
    }

    /// Keys of an undeclared namespace are salted, so that a mistyped namespace or environment does not record a key permanently.
    fn are_salted(&self) -> bool {
        let state = self.ctx.state;
        let active = state.get(&StateKey::ActiveBundle(self.tenant.clone(), self.environment.to_owned()));
        let declared = || match active.as_deref() {
            Some(Record::ActiveBundle(active)) => {
                Some(state.bundle(&active.bundle)?.memory(self.namespace)?.salted_keys.unwrap_or_default())
            }
            _ => None,
        };
        Rules::of(version_in_force(state)).memory_keys_can_be_salted && declared().unwrap_or(true)
    }
}
