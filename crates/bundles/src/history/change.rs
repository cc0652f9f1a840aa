//! One change of a policy.

use assent_ledger::hash::Hash;
use assent_ledger::ids::Time;
use serde::Serialize;

/// One change of a policy, as one entry records it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Change {
    /// The entry's position.
    pub seq: u64,
    /// The entry's time.
    #[serde(serialize_with = "assent_calls::as_text::serialize")]
    pub time: Time,
    /// The entry's tenant; `-` for a baseline.
    pub tenant: String,
    /// The subject that made the change, or `credential:NAME`.
    pub actor: String,
    /// The part of the policy.
    pub kind: ChangeKind,
    /// The environment; `*` for a baseline of all environments, and `None` for settings.
    pub environment: Option<String>,
    /// The version that was in force; `None` if there was none.
    pub before: Option<Version>,
    /// The new version; `None` for settings, and when runtime rules are removed.
    pub after: Option<Version>,
    /// Whether the new bundle had been active in this environment before.
    pub is_rollback: bool,
    /// The settings that changed.
    pub settings: Vec<Setting>,
}

/// The part of a policy that changed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum ChangeKind {
    /// The tenant's bundle.
    Bundle,
    /// The operator's baseline.
    Baseline,
    /// The runtime rules.
    Runtime,
    /// The tenant's settings, such as observe mode.
    Settings,
}

/// A version of a bundle or of runtime rules.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Version {
    /// Its hexadecimal hash.
    pub hash: String,
    /// The position of the entry that uploaded it; 0 if that entry was not read.
    pub seq: u64,
    /// That entry's actor.
    pub uploaded_by: String,
    /// The commitment of its source.
    #[serde(skip)]
    pub commitment: Option<Hash>,
}

/// A changed setting of a tenant.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Setting {
    /// `mode`, `require_attested` or `opened_runs`.
    pub name: &'static str,
    /// The old value.
    pub before: String,
    /// The new value.
    pub after: String,
}

impl Change {
    /// Whether the change affects calls in an environment.
    pub fn applies_to(&self, environment: &str) -> bool {
        self.environment.as_deref().is_none_or(|own| own == environment || own == "*")
    }
}
