//! Signed approvals: one audit for each tenant that uses them, and the keys that the reader pins.

use std::collections::{BTreeMap, BTreeSet};

use assent_evidence::{SignatureAudit, SignatureFault, SignatureSummary, TrustAnchor};
use assent_ledger::entry::EntryView;
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Origin, TenantId};
use assent_ledger::keys::PublicKey;
use assent_ledger::signing::parse_fingerprint;

use crate::args::UsageError;
use crate::finding::{Finding, Kind};
use crate::terminal::counted;
use crate::words::Words;

/// By tenant, the fingerprints of its first key and of the keys of recoveries that the reader accepts.
pub type ApproverPins = BTreeMap<String, BTreeSet<Hash>>;

/// Reads `--approver-key`. It names the tenant, because an operator can enrol anyone's public key as the first of another tenant.
pub fn pins(words: &Words) -> Result<ApproverPins, UsageError> {
    let invalid = |reason: &str| UsageError::Invalid { option: "--approver-key", reason: reason.to_owned() };
    let mut pins = ApproverPins::new();
    for given in words.files("--approver-key") {
        let given = given.to_string_lossy();
        let (tenant, fingerprint) = given.split_once('=').ok_or_else(|| invalid("write TENANT=FINGERPRINT"))?;
        let tenant = TenantId::new(tenant).map_err(|e| invalid(&e.to_string()))?;
        pins.entry(tenant.to_string()).or_default().insert(parse_fingerprint(fingerprint).map_err(invalid)?);
    }
    Ok(pins)
}

/// The position and description of the first key that a tenant's pins do not cover.
pub fn unpinned(tenant: &str, pinned: &BTreeSet<Hash>, summary: Option<&SignatureSummary>) -> Option<(u64, String)> {
    let Some(summary) = summary.filter(|summary| !summary.anchors.is_empty()) else {
        return Some((
            0,
            format!("--approver-key names tenant {tenant}, but no approver's key of it is recorded here"),
        ));
    };
    let anchor = summary.anchors.iter().find(|anchor| !pinned.contains(&anchor.fingerprint))?;
    Some((anchor.seq, format!("{}, which --approver-key does not name", describe(tenant, anchor))))
}

pub fn describe(tenant: &str, TrustAnchor { fingerprint, subject, is_recovery, .. }: &TrustAnchor) -> String {
    if *is_recovery {
        format!("the root key replaced all approvers' keys of {tenant} with key {fingerprint} of {subject}")
    } else {
        format!("the first key of {tenant} is {fingerprint} of {subject}")
    }
}

pub fn totals(summary: &SignatureSummary) -> String {
    format!(
        "{} verified, {} in favour unsigned",
        counted(summary.signed_votes, "signed vote"),
        counted(summary.unsigned_votes, "vote")
    )
}

/// The note for a tenant without pins.
pub fn not_pinned(tenant: &str) -> String {
    format!("whether the first approver's key of {tenant} is that person's and not the operator's (--approver-key)")
}

#[derive(Clone)]
struct TenantAudit {
    name: String,
    audit: SignatureAudit,
    /// The first entry that depends on an expired change of keys. The audit ends there.
    ended_at: Option<u64>,
    /// Whether the tenant uses signed approvals. Until then the audit takes only the entries about its voters.
    has_begun: bool,
}

/// The audits of an archive's tenants, by opaque id.
#[derive(Clone)]
pub struct Audits {
    origin: Origin,
    root_key: PublicKey,
    tenants: BTreeMap<Hash, TenantAudit>,
    /// The tenants with expired entries.
    interrupted: BTreeSet<Hash>,
}

assent_evidence::stored! {
    TenantAudit { name, audit, ended_at, has_begun }
    Audits { origin, root_key, tenants, interrupted }
}

fn forged(fault: SignatureFault) -> Finding {
    Finding::new(Kind::ApprovalForged, fault.seq, crate::terminal::printable(&fault.reason))
}

impl Audits {
    pub const fn new(origin: Origin, root_key: PublicKey) -> Audits {
        Audits { origin, root_key, tenants: BTreeMap::new(), interrupted: BTreeSet::new() }
    }

    /// Whether an entry matters even before its tenant's audit has begun.
    pub fn starts_with(view: &EntryView<'_>) -> bool {
        SignatureAudit::begins_with(view.kind) || SignatureAudit::changes_voters(view)
    }

    /// Whether all entries of a tenant matter.
    pub fn has_begun(&self, id: &Hash) -> bool {
        self.tenants.get(id).is_some_and(|tenant| tenant.has_begun)
    }

    /// Checks a tenant's next entry.
    pub fn add(&mut self, id: Hash, view: &EntryView<'_>, leaf: &[u8]) -> Option<Finding> {
        let (begins, changes_voters) = (SignatureAudit::begins_with(view.kind), SignatureAudit::changes_voters(view));
        if (begins || changes_voters) && !self.tenants.contains_key(&id) {
            let mut audit = SignatureAudit::new(self.origin.clone(), self.root_key, TenantId::new(view.tenant).ok()?);
            if self.interrupted.contains(&id) {
                audit.skip_entries();
            }
            self.tenants
                .insert(id, TenantAudit { name: view.tenant.to_owned(), audit, ended_at: None, has_begun: false });
        }
        let tenant = self.tenants.get_mut(&id).filter(|tenant| tenant.ended_at.is_none())?;
        tenant.has_begun |= begins;
        if !tenant.has_begun && !changes_voters {
            return None;
        }
        if self.interrupted.contains(&id) && tenant.audit.lacks_keys_for(view) {
            tenant.ended_at = Some(view.seq.0);
            tenant.audit.skip_entries();
            return None;
        }
        tenant.audit.add_leaf(view, leaf).err().map(forged)
    }

    /// Ends a tenant's part of a span. No seal separates a vote from its signature.
    pub fn settle(&mut self, id: &Hash) -> Option<Finding> {
        self.tenants.get_mut(id)?.audit.settle().err().map(forged)
    }

    /// Notes that a tenant's next entries have expired.
    pub fn interrupt(&mut self, id: Hash) {
        self.interrupted.insert(id);
        if let Some(tenant) = self.tenants.get_mut(&id) {
            tenant.audit.skip_entries();
        }
    }

    /// Reports what expiry kept from being checked. Unchecked signatures of a pinned tenant are a failure.
    pub fn report_expiry(&self, pins: &ApproverPins, not_checked: &mut Vec<String>) -> Vec<Finding> {
        let mut findings = Vec::new();
        let interrupted = self.interrupted.iter().filter_map(|id| self.tenants.get(id));
        for TenantAudit { name, ended_at, .. } in interrupted.filter(|tenant| tenant.has_begun) {
            not_checked
                .push(format!("whether approvers authorized the policy changes of {name} after its expired entries"));
            let Some(seq) = ended_at else { continue };
            let note =
                format!("the approvers' signatures of {name} from entry {seq} on: a change of their keys has expired");
            if pins.contains_key(name) {
                findings.push(Finding::new(Kind::ApproverKeyNotPinned, *seq, format!("cannot check {note}")));
            }
            not_checked.push(note);
        }
        findings
    }

    /// The results of the tenants that have had a key.
    pub fn summaries(&self) -> BTreeMap<String, SignatureSummary> {
        let started = self.tenants.values().filter(|tenant| !tenant.audit.summary.anchors.is_empty());
        started.map(|tenant| (tenant.name.clone(), tenant.audit.summary.clone())).collect()
    }
}

/// The keys that contradict the pins, and a notice for every recovery.
pub fn findings(summaries: &BTreeMap<String, SignatureSummary>, pins: &ApproverPins) -> Vec<Finding> {
    let unpinned = pins.iter().filter_map(|(tenant, pinned)| unpinned(tenant, pinned, summaries.get(tenant)));
    let mut findings: Vec<_> =
        unpinned.map(|(seq, detail)| Finding::new(Kind::ApproverKeyNotPinned, seq, detail)).collect();
    for (tenant, summary) in summaries {
        let recoveries = summary.anchors.iter().filter(|anchor| anchor.is_recovery);
        findings.extend(recoveries.map(|it| Finding::new(Kind::ApproverKeysRecovered, it.seq, describe(tenant, it))));
    }
    findings
}
