//! Compares what approvers signed with the arguments and conditions that a directory discloses.

use std::collections::BTreeMap;

use assent_ledger::hash::Hash;
use assent_ledger::signing::{VOTE_SALT_ROLE, VoteSigned, arguments_commitment, conditions_commitment};

use super::SignatureFault;
use crate::record::{Record, kind};

/// The relation of an entry's payloads to the signatures.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Agreement {
    /// They are the bytes that were signed.
    Exact,
    /// A payload or a salt is withheld or erased.
    Unchecked,
    /// A decision allows other bytes, as when a policy replaces arguments or an agent repeats its call in another layout.
    Different,
}

/// The comparison of one directory's entries, in ledger order. The audit must have accepted each first.
pub struct SignedContent<'a> {
    payloads: &'a BTreeMap<Hash, Vec<u8>>,
    /// By approval: the current arguments, if disclosed.
    arguments: BTreeMap<&'a str, Option<&'a [u8]>>,
    /// By approval: the signatures in favour of them.
    signatures: BTreeMap<&'a str, Vec<&'a Record>>,
    /// The approval that was requested last, until the decision that opens it.
    requested: Option<&'a str>,
    /// The last vote's conditions, if disclosed.
    conditions: Option<&'a [u8]>,
}

impl<'a> SignedContent<'a> {
    pub const fn new(payloads: &'a BTreeMap<Hash, Vec<u8>>) -> Self {
        SignedContent {
            payloads,
            arguments: BTreeMap::new(),
            signatures: BTreeMap::new(),
            requested: None,
            conditions: None,
        }
    }

    /// The payload of the first of these roles that an entry has.
    fn payload(&self, record: &Record, roles: &[&str]) -> Option<&'a [u8]> {
        let committed = roles.iter().find_map(|role| record.payloads.iter().find(|payload| payload.role == *role))?;
        self.payloads.get(&committed.commitment).map(Vec::as_slice)
    }

    fn compare(&self, signature: &Record, field: &str, bytes: Option<&[u8]>) -> Agreement {
        let Some((salt, bytes)) = self.payload(signature, &[VOTE_SALT_ROLE]).zip(bytes) else {
            return Agreement::Unchecked;
        };
        let commit = if field == "arguments" { arguments_commitment } else { conditions_commitment };
        let is_same = salt.try_into().is_ok_and(|salt| signature.hash(field) == Some(commit(salt, bytes)));
        if is_same { Agreement::Exact } else { Agreement::Different }
    }

    /// The agreement of a signature, or of a decision that rests on signatures.
    pub fn add(&mut self, record: &'a Record) -> Result<Option<Agreement>, SignatureFault> {
        let fault = |reason: &str| Err(SignatureFault { seq: record.seq, reason: reason.to_owned() });
        let (approval, action) = (record.text("approval"), record.text("action"));
        match record.kind.as_str() {
            kind::APPROVAL_REQUESTED => self.requested = Some(approval),
            kind::VOTE if record.flag("counted") => {
                self.conditions =
                    if record.has_payload("conditions") { self.payload(record, &["conditions"]) } else { Some(&[]) };
                if action == "modify" {
                    self.arguments.insert(approval, self.payload(record, &["modified"]));
                    self.signatures.remove(approval);
                }
            }
            VoteSigned::KIND => {
                let arguments = self.compare(record, "arguments", self.arguments.get(approval).copied().flatten());
                let agreement = arguments.max(self.compare(record, "conditions", self.conditions));
                if agreement == Agreement::Different {
                    return fault("the approver signed other arguments or conditions than the directory shows");
                }
                self.signatures
                    .entry(approval)
                    .or_default()
                    .extend(matches!(action, "approve" | "modify").then_some(record));
                return Ok(Some(agreement));
            }
            kind::DECISION if matches!(record.text("effective"), "allow" | "compute") => {
                let signatures = self.signatures.get(record.effect_text("approved_by")).map_or(&[][..], Vec::as_slice);
                let allowed = self.payload(record, &["replacement", "input"]);
                let agreement = signatures.iter().map(|signature| self.compare(signature, "arguments", allowed)).max();
                // Before kernel version 13, the last vote causes a decision about the stored bytes.
                let is_direct =
                    record.effect("call").is_none() && signatures.last().is_some_and(|last| last.seq + 1 == record.seq);
                if agreement == Some(Agreement::Different) && is_direct && !record.has_payload("replacement") {
                    return fault("the decision allows other arguments than approvers signed");
                }
                let is_other_tool = record.effect("replacement_tool").is_some();
                return Ok(agreement.map(|agreement| if is_other_tool { Agreement::Different } else { agreement }));
            }
            kind::DECISION => {
                if let Some(id) = self.requested.take_if(|id| *id == record.effect_text("approval")) {
                    self.arguments.insert(id, self.payload(record, &["modified", "input"]));
                }
            }
            _ => {}
        }
        Ok(None)
    }
}
