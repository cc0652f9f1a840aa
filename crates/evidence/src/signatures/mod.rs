//! The offline check of a tenant's signed approvals, for archives and evidence directories.
//!
//! It does not evaluate policy, so it takes the ledger's word on which calls needed signatures. A replay checks that too.

mod approvals;
pub(crate) mod content;
mod voters;

use assent_ledger::entry::EntryView;
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Origin, Seq, TenantId};
use assent_ledger::keys::PublicKey;
use assent_ledger::signing::{Change, PolicyChange, Signers, SignersChanged, SigningError, VoteSigned};

use self::approvals::Approvals;
use crate::record::{Record, kind};

/// An entry that the kernel would have refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("entry {seq}: {reason}")]
pub struct SignatureFault {
    /// Its position.
    pub seq: u64,
    /// The rule that it breaks.
    pub reason: String,
}

/// A key that no approver confirmed: a tenant's first key, or that of a recovery. Only a reader can vouch for it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TrustAnchor {
    /// The entry that enrolled it.
    pub seq: u64,
    /// Its fingerprint.
    pub fingerprint: Hash,
    /// Its holder.
    pub subject: String,
    /// Whether the root key enrolled it instead of all earlier keys.
    pub is_recovery: bool,
}

/// The result of an audit.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SignatureSummary {
    /// In ledger order.
    pub anchors: Vec<TrustAnchor>,
    /// The number of votes with a valid signature.
    pub signed_votes: u64,
    /// The number of votes that counted in favour without one.
    pub unsigned_votes: u64,
}

/// The audit of one tenant's entries, which it takes in ledger order.
#[derive(Debug, Clone)]
pub struct SignatureAudit {
    origin: Origin,
    root_key: PublicKey,
    tenant: TenantId,
    /// Whether it sees all of the tenant's entries. An excerpt must have every change of signers up to its end.
    is_whole: bool,
    signers: Signers,
    approvals: Approvals,
    /// The position and environment of the last activation.
    activation: Option<(u64, String)>,
    /// The result so far.
    pub summary: SignatureSummary,
}

crate::stored! {
    SignatureAudit { origin, root_key, tenant, is_whole, signers, approvals, activation, summary }
    SignatureSummary { anchors, signed_votes, unsigned_votes }
    TrustAnchor { seq, fingerprint, subject, is_recovery }
}

impl SignatureAudit {
    /// An audit that sees all entries from the first for which [`SignatureAudit::begins_with`] holds.
    pub fn new(origin: Origin, root_key: PublicKey, tenant: TenantId) -> SignatureAudit {
        let (signers, approvals, summary) = Default::default();
        SignatureAudit { origin, root_key, tenant, is_whole: true, signers, approvals, activation: None, summary }
    }

    pub(crate) fn of_excerpt(origin: Origin, root_key: PublicKey, tenant: TenantId) -> SignatureAudit {
        SignatureAudit { is_whole: false, ..SignatureAudit::new(origin, root_key, tenant) }
    }

    /// Whether an entry type shows that a tenant uses signed approvals.
    pub fn begins_with(kind: &str) -> bool {
        matches!(kind, kind::SIGNERS_DEMAND | SignersChanged::KIND | VoteSigned::KIND)
    }

    /// Whether an entry links, unlinks, disables or enables subjects. An audit also takes those from before its beginning.
    pub fn changes_voters(view: &EntryView<'_>) -> bool {
        match view.kind {
            kind::CREDENTIAL_EXCHANGED => view.body.contains("\"linked\""),
            kind::PERSON_LINKED | kind::PERSON_UNLINKED | kind::PRINCIPAL_DISABLED | kind::PRINCIPAL_ENABLED => true,
            _ => false,
        }
    }

    /// Continues as the audit of an excerpt, because the tenant's next entries have expired. Only the keys remain known.
    pub fn skip_entries(&mut self) {
        (self.is_whole, self.approvals) = (false, Approvals::default());
        self.signers.environments.clear();
    }

    /// Whether an entry follows a change of signers that this audit has not seen.
    pub fn lacks_keys_for(&self, view: &EntryView<'_>) -> bool {
        let head = || match view.kind {
            SignersChanged::KIND => Some(SignersChanged::from_value(&view.body_value().ok()?).ok()?.previous),
            VoteSigned::KIND => Some(VoteSigned::from_value(&view.body_value().ok()?).ok()?.signers),
            _ => None,
        };
        head().is_some_and(|head| head != self.signers.head)
    }

    pub(crate) const fn signers(&self) -> &Signers {
        &self.signers
    }

    /// Checks the tenant's next entry. Most entries are skipped without parsing their bodies.
    pub fn add_leaf(&mut self, view: &EntryView<'_>, leaf: &[u8]) -> Result<(), SignatureFault> {
        let is_relevant = match view.kind {
            kind::DECISION => str::from_utf8(leaf).is_ok_and(|text| text.contains("\"approv")),
            kind::REDEMPTION => self.approvals.has_decisions(),
            kind::VOTE
            | kind::ACTIVATED
            | kind::APPROVAL_REQUESTED
            | kind::BUNDLE_RUNTIME
            | kind::TENANT_CONFIGURED => true,
            other => SignatureAudit::begins_with(other) || SignatureAudit::changes_voters(view),
        };
        if !is_relevant {
            return self.settle();
        }
        self.add(&Record::of(view, leaf).map_err(|e| SignatureFault { seq: view.seq.0, reason: e.to_string() })?)
    }

    pub(crate) fn add(&mut self, record: &Record) -> Result<(), SignatureFault> {
        if record.kind != VoteSigned::KIND {
            self.settle()?;
        }
        self.check(record).map_err(|reason| SignatureFault { seq: record.seq, reason })
    }

    /// Notes that no signature follows the last entry. Call it at the end of the entries, or of a span.
    pub fn settle(&mut self) -> Result<(), SignatureFault> {
        let Some(vote) = self.approvals.take_vote().filter(|vote| vote.is_in_favour) else { return Ok(()) };
        self.summary.unsigned_votes += 1;
        let reason = "the vote counted although its approval demands a signature, and none follows".to_owned();
        if vote.needs_signature { Err(SignatureFault { seq: vote.seq, reason }) } else { Ok(()) }
    }

    fn check(&mut self, record: &Record) -> Result<(), String> {
        let environment = record.text("environment");
        let hash = |field| record.hash(field).unwrap_or_default();
        self.approvals.voters.add(record);
        match record.kind.as_str() {
            SignersChanged::KIND => self.changed(record)?,
            // The vote before an invalid signature is not also reported as unsigned.
            VoteSigned::KIND => self.signed(record).inspect_err(|_| drop(self.approvals.take_vote()))?,
            kind::APPROVAL_REQUESTED => self.approvals.requested(record)?,
            kind::VOTE => self.approvals.voted(record),
            kind::DECISION => {
                let must_be_known = self.signers.environments.iter().any(|name| name == environment);
                self.approvals.decided(record, &self.signers, must_be_known)?;
            }
            kind::REDEMPTION => self.approvals.redeemed(record)?,
            _ if !self.is_whole => {}
            kind::SIGNERS_DEMAND => self.demanded(record)?,
            kind::ACTIVATED => {
                self.policy_changed(record, &PolicyChange::Bundle(environment.to_owned(), hash("bundle")))?;
                self.activation = Some((record.seq, environment.to_owned()));
            }
            kind::BUNDLE_RUNTIME => {
                self.policy_changed(record, &PolicyChange::RuntimeRules(environment.to_owned(), hash("runtime")))?
            }
            kind::TENANT_CONFIGURED if record.text("mode") == "observe" => {
                self.policy_changed(record, &PolicyChange::Observe)?
            }
            _ => {}
        }
        Ok(())
    }

    fn changed(&mut self, record: &Record) -> Result<(), String> {
        let body = SignersChanged::from_value(&record.body).map_err(|e| e.to_string())?;
        match self.signers.check((&self.origin, &self.root_key), &self.tenant, &body, record.time) {
            // An excerpt does not show which environments demand signatures. This check comes after the signature's.
            Err(SigningError::NotGuarded) if !self.is_whole => {}
            Err(SigningError::Stale) => {
                return Err("the change of signers does not follow the one before it".to_owned());
            }
            result => result.map_err(|e| e.to_string())?,
        }
        self.signers.apply(&self.origin, &self.tenant, &body, Seq(record.seq));
        if let (Some(key), None) = (body.change.new_key(), body.signer()) {
            let (fingerprint, subject) = (key.fingerprint(), key.subject.clone());
            let is_recovery = matches!(body.change, Change::Recover(_));
            self.summary.anchors.push(TrustAnchor { seq: record.seq, fingerprint, subject, is_recovery });
        }
        Ok(())
    }

    fn signed(&mut self, record: &Record) -> Result<(), String> {
        let body = VoteSigned::from_value(&record.body).map_err(|e| e.to_string())?;
        if body.signers != self.signers.head {
            return Err("a change of signers before this vote is missing".to_owned());
        }
        self.signers.check_vote(&self.origin, &self.tenant, &body).map_err(|e| e.to_string())?;
        self.approvals.signed(record, body, self.is_whole)?;
        self.summary.signed_votes += 1;
        Ok(())
    }

    fn demanded(&mut self, record: &Record) -> Result<(), String> {
        let (environment, is_demanded) = (record.text("environment"), record.flag("demanded"));
        let follows = self.activation.take().is_some_and(|(seq, name)| seq + 1 == record.seq && name == environment);
        if !is_demanded && !follows {
            return Err("the demand for signed votes ends without the activation of another policy".to_owned());
        }
        self.signers.set_demand(environment, is_demanded);
        Ok(())
    }

    fn policy_changed(&mut self, record: &Record, policy: &PolicyChange) -> Result<(), String> {
        if !self.signers.permits(policy, record.time) {
            return Err(format!(
                "no enrolled key authorized this change to a policy that demands signed votes: {policy}"
            ));
        }
        self.signers.consume(policy);
        Ok(())
    }
}
