//! Folds entries, oldest first, into changes.

use std::collections::{BTreeMap, BTreeSet};

use assent_calls::kind;
use assent_ledger::entry::EntryView;
use assent_ledger::ids::TenantId;
use serde_json::Value;

use super::change::{Change, ChangeKind, Setting, Version};

/// The entry types that make up a policy's history.
pub const KINDS: [&str; 4] =
    [kind::BUNDLE_OFFERED, kind::BUNDLE_ACTIVATED, kind::BUNDLE_RUNTIME, kind::TENANT_CONFIGURED];
/// A tenant's settings, with their defaults.
const SETTINGS: [(&str, &str); 3] = [("mode", "enforce"), ("require_attested", "false"), ("opened_runs", "false")];

/// The state of the policies, as far as the next change needs it.
#[derive(Debug, Clone, Default)]
pub struct PolicyHistory {
    tenants: BTreeMap<String, TenantPolicy>,
}

#[derive(Debug, Clone, Default)]
struct TenantPolicy {
    /// By hash.
    offered: BTreeMap<String, Version>,
    /// The environments and hashes of all activations.
    activated: BTreeSet<(String, String)>,
    /// By environment.
    runtime: BTreeMap<String, Version>,
    settings: BTreeMap<&'static str, String>,
}

impl PolicyHistory {
    /// Applies an entry, and returns the change that it records.
    pub fn apply(&mut self, entry: &EntryView<'_>) -> Option<Change> {
        let body: Value = KINDS.contains(&entry.kind).then(|| serde_json::from_str(entry.body).ok())??;
        let text = |field: &str| body.get(field).and_then(Value::as_str).map(str::to_owned);
        let policy = self.tenants.entry(entry.tenant.to_owned()).or_default();
        let (seq, actor) = (entry.seq.0, entry.actor.as_deref().unwrap_or_default().to_owned());
        let commitment = entry.payloads().next().map(|payload| payload.commitment);
        let uploaded = |hash| Version { hash, seq, uploaded_by: actor.clone(), commitment };
        let mut change = Change {
            seq,
            time: entry.time,
            tenant: entry.tenant.to_owned(),
            actor: actor.clone(),
            kind: ChangeKind::Settings,
            environment: text("environment"),
            before: None,
            after: None,
            is_rollback: false,
            settings: Vec::new(),
        };
        match entry.kind {
            kind::BUNDLE_OFFERED => {
                policy.offered.insert(text("bundle")?, uploaded(text("bundle")?));
                return None;
            }
            kind::BUNDLE_ACTIVATED => {
                let is_baseline = entry.tenant == TenantId::system().as_str();
                change.kind = if is_baseline { ChangeKind::Baseline } else { ChangeKind::Bundle };
                change.is_rollback = !policy.activated.insert((text("environment")?, text("bundle")?));
                change.before = text("previous").map(|hash| policy.version(hash));
                change.after = text("bundle").map(|hash| policy.version(hash));
            }
            kind::BUNDLE_RUNTIME => {
                change.kind = ChangeKind::Runtime;
                change.before = policy.runtime.remove(&text("environment")?);
                change.after = text("runtime").filter(|_| body.get("rules") != Some(&0.into())).map(uploaded);
                policy.runtime.extend(text("environment").zip(change.after.clone()));
            }
            _ => change.settings = policy.configure(&body),
        }
        Some(change)
    }
}

impl TenantPolicy {
    fn version(&self, hash: String) -> Version {
        let known = self.offered.get(&hash).cloned();
        known.unwrap_or(Version { hash, seq: 0, uploaded_by: String::new(), commitment: None })
    }

    fn configure(&mut self, body: &Value) -> Vec<Setting> {
        let changed = SETTINGS.into_iter().filter_map(|(name, default)| {
            let value = body.get(name).map(|value| value.as_str().map_or_else(|| value.to_string(), str::to_owned));
            let after = value.unwrap_or_else(|| default.to_owned());
            let before = self.settings.insert(name, after.clone()).unwrap_or_else(|| default.to_owned());
            (before != after).then_some(Setting { name, before, after })
        });
        changed.collect()
    }
}
