//! Administrative entries of the period, by topic: all are counted, and the first are listed.

use std::collections::BTreeMap;

use assent_ledger::ids::Time;

use super::limits::LISTED_ROWS_MAX;
use crate::record::{Record, kind};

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
    pub fn add(&mut self, record: &Record) {
        let Changes { policy, access, switches, runs, erasures, retention } = self;
        let settings = ["require_attested", "opened_runs"];
        let (log, title, fields): (_, _, &[&'static str]) = match record.kind.as_str() {
            kind::OFFERED => (policy, "Policy submitted", &["bundle"]),
            kind::ACTIVATED => (policy, "Policy activated", &["bundle", "previous", "environment"]),
            "assent.bundle.runtime" => (policy, "Runtime rules set", &["rules", "environment"]),
            "assent.tenant.configured" if record.text("mode") == "observe" => (policy, OBSERVING, &settings),
            "assent.tenant.configured" => (policy, "Tenant set to enforce mode", &settings),
            "assent.tenant.created" => (access, "Tenant created", &[]),
            "assent.credential.registered" => (access, "Credential issued", &["name", "role", "subject"]),
            "assent.credential.revoked" => (access, "Credential revoked", &["name"]),
            "assent.credential.expiry-set" => (access, "Credential expiry set", &["name", "expires"]),
            "assent.issuer.set" => (access, "Issuer trusted", &["name", "url", "subjects", "roles"]),
            "assent.issuer.removed" => (access, "Issuer removed", &["name"]),
            "assent.signers.demand" if record.flag("demanded") => (policy, "Signed votes demanded", &["environment"]),
            "assent.signers.demand" => (policy, "Signed votes no longer demanded", &["environment"]),
            kind::SIGNERS => match record.text("action") {
                "enrol" => (access, "Approver key enrolled", &["holder"]),
                "revoke" => (access, "Approver key revoked", &["fingerprint"]),
                "recover" => (access, KEYS_RECOVERED, &["holder"]),
                _ => (policy, "Policy change authorized", &["policy"]),
            },
            "assent.principal.registered" => (access, "Principal registered", &["subject", "owner"]),
            "assent.principal.disabled" => (access, "Principal disabled", &["subject"]),
            "assent.principal.enabled" => (access, "Principal enabled", &["subject"]),
            "assent.agent-key.registered" => (access, "Signing key registered", &["subject"]),
            "assent.agent-key.rotated" => (access, "Signing key replaced", &["subject"]),
            "assent.capability.revoked" => (access, "Temporary permission revoked", &["subject"]),
            "assent.kill-switch.set" if record.flag("engaged") => (switches, SWITCH_ENGAGED, &["target", "name"]),
            "assent.kill-switch.set" => (switches, "Kill switch released", &["target", "name"]),
            "assent.tenant.disabled" if record.flag("disabled") => (switches, "Tenant disabled", &[]),
            "assent.tenant.disabled" => (switches, "Tenant enabled", &[]),
            "assent.run.mode" => (runs, mode_title(record), &["run", "subject", "trigger", "rule"]),
            kind::ERASED => (erasures, "Payload erased", &["entry"]),
            kind::RETENTION => (retention, "Retention set", &["days"]),
            "assent.retention.configured" => {
                (retention, "Retention configured", &["destroy_expired", "close_idle_seconds"])
            }
            "assent.retention.ended" => (retention, "Retention ended", &["from", "through", "days"]),
            "assent.hold.placed" => (retention, "Legal hold placed", &["name", "from", "through"]),
            "assent.hold.released" => (retention, "Legal hold released", &["name"]),
            "assent.tenant.offboarded" => (retention, "Tenant off-boarded", &[]),
            _ => return,
        };
        log.add(record, title, fields);
    }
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
