//! Administrative entries of the period, by topic: all are counted, and the first are listed.

use std::collections::BTreeMap;

use assent_ledger::ids::Time;

use super::limits::LISTED_ROWS_MAX;
use crate::record::{Record, items, kind};

pub const SWITCH_ENGAGED: &str = "Kill switch engaged";
pub const QUARANTINED: &str = "Run quarantined";
pub const KEYS_RECOVERED: &str = "All approver keys replaced with the root key";
pub const OBSERVING: &str = "Tenant set to observe mode";

/// A listed entry.
#[derive(Debug)]
pub struct Change {
    pub seq: u64,
    pub time: Time,
    pub title: &'static str,
    /// Labels with recorded values.
    pub details: Vec<(&'static str, String)>,
    pub actor: String,
}

/// The entries of one topic.
#[derive(Debug, Default)]
pub struct ChangeLog {
    pub listed: Vec<Change>,
    /// Numbers of all entries, by title.
    pub counts: BTreeMap<&'static str, u64>,
}

impl ChangeLog {
    pub fn total(&self) -> u64 {
        self.counts.values().sum()
    }

    pub fn count(&self, title: &str) -> u64 {
        self.counts.get(title).copied().unwrap_or_default()
    }

    fn add(&mut self, record: &Record, title: &'static str, fields: &[&'static str]) {
        *self.counts.entry(title).or_default() += 1;
        if self.listed.len() < LISTED_ROWS_MAX {
            let details = fields.iter().filter_map(|field| detail(record, field)).collect();
            let actor = record.actor.clone().unwrap_or_default();
            self.listed.push(Change { seq: record.seq, time: record.time, title, details, actor });
        }
    }
}

/// The logs of all topics.
#[derive(Debug, Default)]
pub struct Changes {
    pub policy: ChangeLog,
    pub access: ChangeLog,
    pub switches: ChangeLog,
    pub runs: ChangeLog,
    pub erasures: ChangeLog,
    pub retention: ChangeLog,
}

impl Changes {
    pub fn add(&mut self, record: &Record, is_v2: bool) {
        if let Some((title, fields)) = people_change(record).filter(|_| is_v2) {
            return self.access.add(record, title, fields);
        }
        let Changes { policy, access, switches, runs, erasures, retention } = self;
        let settings = ["require_attested", "opened_runs"];
        let (log, title, fields): (_, _, &[&'static str]) = match record.kind.as_str() {
            kind::OFFERED => (policy, "Policy submitted", &["bundle"]),
            kind::ACTIVATED => (policy, "Policy activated", &["bundle", "previous", "environment"]),
            kind::BUNDLE_RUNTIME => (policy, "Runtime rules set", &["rules", "environment"]),
            kind::TENANT_CONFIGURED if record.text("mode") == "observe" => (policy, OBSERVING, &settings),
            kind::TENANT_CONFIGURED => (policy, "Tenant set to enforce mode", &settings),
            kind::TENANT_CREATED => (access, "Tenant created", &[]),
            kind::CREDENTIAL_REGISTERED => (access, "Credential issued", &["name", "role", "subject"]),
            kind::CREDENTIAL_REVOKED => (access, "Credential revoked", &["name"]),
            kind::CREDENTIAL_EXPIRY_SET => (access, "Credential expiry set", &["name", "expires"]),
            kind::ISSUER_SET => (access, "Issuer trusted", &["name", "url", "subjects", "roles"]),
            kind::ISSUER_REMOVED => (access, "Issuer removed", &["name"]),
            kind::SIGNERS_DEMAND if record.flag("demanded") => (policy, "Signed votes demanded", &["environment"]),
            kind::SIGNERS_DEMAND => (policy, "Signed votes no longer demanded", &["environment"]),
            kind::SIGNERS => match record.text("action") {
                "enrol" => (access, "Approver key enrolled", &["holder"]),
                "revoke" => (access, "Approver key revoked", &["fingerprint"]),
                "recover" => (access, KEYS_RECOVERED, &["holder"]),
                _ => (policy, "Policy change authorized", &["policy"]),
            },
            kind::PRINCIPAL_REGISTERED => (access, "Principal registered", &["subject", "owner"]),
            kind::PRINCIPAL_DISABLED => (access, "Principal disabled", &["subject"]),
            kind::PRINCIPAL_ENABLED => (access, "Principal enabled", &["subject"]),
            kind::AGENT_KEY_REGISTERED => (access, "Signing key registered", &["subject"]),
            kind::AGENT_KEY_ROTATED => (access, "Signing key replaced", &["subject"]),
            kind::CAPABILITY_REVOKED => (access, "Temporary permission revoked", &["subject"]),
            kind::KILL_SWITCH_SET if record.flag("engaged") => (switches, SWITCH_ENGAGED, &["target", "name"]),
            kind::KILL_SWITCH_SET => (switches, "Kill switch released", &["target", "name"]),
            kind::TENANT_DISABLED if record.flag("disabled") => (switches, "Tenant disabled", &[]),
            kind::TENANT_DISABLED => (switches, "Tenant enabled", &[]),
            kind::RUN_MODE => (runs, mode_title(record), &["run", "subject", "trigger", "rule"]),
            kind::ERASED => (erasures, "Payload erased", &["entry"]),
            kind::RETENTION => (retention, "Retention set", &["days"]),
            kind::RETENTION_CONFIGURED => {
                (retention, "Retention configured", &["destroy_expired", "close_idle_seconds"])
            }
            kind::RETENTION_ENDED => (retention, "Retention ended", &["from", "through", "days"]),
            kind::HOLD_PLACED => (retention, "Legal hold placed", &["name", "from", "through"]),
            kind::HOLD_RELEASED => (retention, "Legal hold released", &["name"]),
            kind::TENANT_OFFBOARDED => (retention, "Tenant off-boarded", &[]),
            _ => return,
        };
        log.add(record, title, fields);
    }
}

/// The changes to people, owners and issuers that `report/2` adds.
fn people_change(record: &Record) -> Option<(&'static str, &'static [&'static str])> {
    Some(match record.kind.as_str() {
        kind::PERSON_LINKED => ("Subjects linked", &["subject", "other"]),
        kind::PERSON_UNLINKED => ("Subject unlinked", &["subject"]),
        kind::PERSON_ROLES_ENDED => ("Roles ended by the issuer", &["subject", "issuer", "roles"]),
        kind::PERSON_NAMED => ("Display name set", &["subject"]),
        kind::CREDENTIAL_EXCHANGED if !items(record.body.get("linked")).is_empty() => {
            ("Subjects linked by a sign-in", &["subject", "linked"])
        }
        kind::PRINCIPAL_OWNER_SET if record.text("owner").is_empty() => ("Owner removed", &["subject"]),
        kind::PRINCIPAL_OWNER_SET => ("Owner changed", &["subject", "owner"]),
        kind::ISSUER_SET => {
            ("Issuer trusted", &["name", "url", "subjects", "roles", "policy_roles", "link_by_email", "previous_urls"])
        }
        _ => return None,
    })
}

fn mode_title(record: &Record) -> &'static str {
    match (record.flag("shadow"), record.text("trigger"), record.text("to")) {
        (true, ..) => "Run restriction observed, not enforced",
        (_, "release", _) => "Run released",
        (_, _, "quarantined") => QUARANTINED,
        (_, _, "restricted") => "Run restricted",
        _ => "Run mode changed",
    }
}

fn detail(record: &Record, field: &'static str) -> Option<(&'static str, String)> {
    if field == "run" {
        return Some((field, record.run.clone()?));
    }
    let value = if field == "holder" { record.body.get("key")?.get("subject") } else { record.body.get(field) }?;
    let text = value.as_str().map(str::to_owned).or_else(|| String::from_utf8(value.to_bytes().ok()?).ok())?;
    Some(match field {
        "bundle" => ("version", short_version(&text).to_owned()),
        "previous" => ("replacing", short_version(&text).to_owned()),
        "entry" => ("of entry", text),
        "require_attested" => ("proven identity required", text),
        "opened_runs" => ("opened runs required", text),
        _ => (field, text),
    })
}

/// The abbreviation under which the page refers to a policy version.
pub fn short_version(bundle: &str) -> &str {
    bundle.get(..12).unwrap_or(bundle)
}
