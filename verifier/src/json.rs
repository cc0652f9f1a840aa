//! The report for machines: canonical JSON in one line. 64-bit numbers are decimal strings, as everywhere in Assent.
//!
//! Keys: `@v`, `verdict`, `exit_code`, `headline`, `coverage` {`origin`, `size`, `spans`, `first_time`, `seal_time`, `tenant`,
//! `tenant_proven`, `tenants` [{`id`, `name`, `entries`}], `attested` [{`name`, `count`, `size`, `time`, `delay_seconds_max`}],
//! `signatures` [{`tenant`, `signed_votes`, `unsigned_votes`, `keys` [{`seq`, `fingerprint`, `subject`, `recovery`}]}],
//! `expired` {`entries`, `gaps` [{`start`, `end`}], `tenants` [{`id`, `before`}]},
//! `log_keys` and `cosigners` [{`name`, `spans`}], `references`, `payloads`
//! {`ciphertexts`, `opened`, `absent_objects`}, `anchors`, `receipts` {`given`, `confirmed`}, `as_of`, `resumed_at`, `not_checked`} and
//! `findings` [{`kind`, `verdict`, `seq`, `before`, `path`, `tenant`, `detail`, `next`}]; what does not apply is left out.

use std::collections::BTreeMap;

use assent_evidence::SignatureSummary;
use assent_ledger::json::Value;

use crate::attested::Attested;
use crate::expiry::Expired;
use crate::finding::{Finding, Verdict};
use crate::report::{Coverage, Extent, Report};

impl Report {
    /// The report as canonical JSON, without a newline.
    pub fn to_json(&self) -> String {
        self.json_within(&Extent::default())
    }

    pub(crate) fn json_within(&self, extent: &Extent) -> String {
        let not_checked = self.coverage.not_checked.iter().cloned().chain(extent.not_checked());
        let coverage = coverage(&self.coverage).with("not_checked", Value::list(not_checked));
        let value = Value::map([
            ("@v", Value::str("assent/verification/1")),
            ("coverage", coverage.with("resumed_at", Value::decimal(extent.resumed_at))),
            ("exit_code", Value::Int(u64::from(self.verdict.exit_code()))),
            ("findings", Value::List(self.findings.iter().map(finding).collect())),
            ("headline", Value::str(self.headline_within(extent))),
            ("verdict", Value::str(self.verdict.name())),
        ]);
        // The keys above are narrow and the nesting is shallow: writing cannot fail.
        String::from_utf8(value.to_bytes().unwrap_or_default()).unwrap_or_default()
    }
}

fn coverage(c: &Coverage) -> Value {
    let named = |map: &BTreeMap<String, u64>| {
        let one = |(name, spans): (&String, &u64)| {
            Value::map([("name", Value::str(name.as_str())), ("spans", Value::decimal(*spans))])
        };
        Value::List(map.iter().map(one).collect())
    };
    let tenant = |(id, count): (&assent_ledger::hash::Hash, &u64)| {
        let name = Value::str(c.names.get(id).map_or("", String::as_str));
        Value::map([("id", Value::from(*id)), ("name", name), ("entries", Value::decimal(*count))])
    };
    let payloads = Value::map([
        ("ciphertexts", Value::decimal(c.payloads.ciphertexts)),
        ("opened", Value::decimal(c.payloads.opened)),
        ("absent_objects", Value::decimal(c.payloads.absent_objects)),
    ]);
    let receipts = [("given", c.receipts.given), ("confirmed", c.receipts.confirmed)];
    let mut value = Value::map([
        ("size", Value::decimal(c.size)),
        ("spans", Value::decimal(c.spans)),
        ("tenants", Value::List(c.tenants.iter().map(tenant).collect())),
        ("log_keys", named(&c.log_keys)),
        ("cosigners", named(&c.cosigners)),
        ("references", Value::decimal(c.references)),
        ("payloads", payloads),
        ("receipts", Value::map(receipts.map(|(k, n)| (k, Value::decimal(n))))),
        ("anchors", Value::List(c.anchors.iter().map(|s| Value::decimal(*s)).collect())),
    ]);
    if let Some(origin) = &c.origin {
        value = value.with("origin", origin.as_str());
    }
    if c.spans > 0 {
        value = value.with("first_time", c.first_time.to_string()).with("seal_time", c.seal_time.to_string());
    }
    if let Some(tenant) = c.tenant {
        value = value.with("tenant", tenant).with("tenant_proven", Value::decimal(c.tenant_proven));
    }
    if !c.attested.is_empty() {
        value = value.with("attested", Value::List(c.attested.iter().map(attested).collect()));
    }
    if !c.signatures.is_empty() {
        value = value.with("signatures", Value::list(c.signatures.iter().map(signatures)));
    }
    if c.expired != Expired::default() {
        value = value.with("expired", expired(&c.expired));
    }
    match c.as_of {
        Some(time) => value.with("as_of", time.to_string()),
        None => value,
    }
}

fn expired(Expired { gaps, tenants, entries }: &Expired) -> Value {
    let gaps =
        gaps.iter().map(|gap| Value::map([("start", Value::decimal(gap.start)), ("end", Value::decimal(gap.end))]));
    let tenants =
        tenants.iter().map(|(id, end)| Value::map([("id", Value::from(*id)), ("before", Value::decimal(*end))]));
    Value::map([("entries", Value::decimal(*entries)), ("gaps", Value::list(gaps)), ("tenants", Value::list(tenants))])
}

fn signatures((tenant, summary): (&String, &SignatureSummary)) -> Value {
    let keys = summary.anchors.iter().map(|anchor| {
        let key = Value::map([("seq", Value::decimal(anchor.seq)), ("subject", Value::str(&anchor.subject))]);
        key.with("fingerprint", anchor.fingerprint).with("recovery", anchor.is_recovery)
    });
    let counts = [("signed_votes", summary.signed_votes), ("unsigned_votes", summary.unsigned_votes)];
    let value = Value::map(counts.map(|(name, count)| (name, Value::decimal(count))));
    value.with("tenant", tenant.as_str()).with("keys", Value::list(keys))
}

fn attested((name, a): (&String, &Attested)) -> Value {
    let numbers = [("count", a.count), ("size", a.size), ("delay_seconds_max", a.delay_seconds_max)];
    let value = Value::map(numbers.map(|(key, number)| (key, Value::decimal(number)))).with("name", name.as_str());
    if a.count > 0 { value.with("time", a.time.to_string()) } else { value }
}

fn finding(f: &Finding) -> Value {
    let verdict = f.kind.verdict();
    let mut value = Value::map([
        ("kind", Value::str(f.kind.name())),
        ("verdict", Value::str(if verdict == Verdict::Valid { "NOTICE" } else { verdict.name() })),
        ("seq", Value::decimal(f.seq)),
        ("detail", Value::str(f.detail.as_str())),
        ("next", Value::str(f.kind.next_step())),
    ]);
    if let Some(before) = f.before {
        value = value.with("before", Value::decimal(before));
    }
    if let Some(path) = &f.path {
        value = value.with("path", path.as_str());
    }
    if let Some(tenant) = f.tenant {
        value = value.with("tenant", tenant);
    }
    value
}
