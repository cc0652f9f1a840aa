//! Follows each approval from its request through its signed votes to its one execution.

use std::collections::{BTreeMap, BTreeSet};

use assent_ledger::hash::Hash;
use assent_ledger::ids::Time;
use assent_ledger::signing::{Signers, VoteSigned, VoteStatement};

use super::voters::Voters;
use crate::record::{Record, items};

/// The reason code `SIGNATURES_REQUIRED`.
const SIGNATURES_REQUIRED: u64 = 803;
/// How long an approval is remembered after its expiry. Its last decision can be redeemed for five minutes.
const KEPT_MICROS: u64 = 3_600 * 1_000_000;

/// The approvals that can still be used.
#[derive(Debug, Clone, Default)]
pub(super) struct Approvals {
    open: BTreeMap<String, Approval>,
    expiries: BTreeSet<(Time, String)>,
    /// The approval of each allowed decision that needed signatures, by the decision's position.
    decisions: BTreeMap<u64, String>,
    vote: Option<CountedVote>,
    pub voters: Voters,
}

/// The last entry, if it is a vote that counted.
#[derive(Debug, Clone)]
pub(super) struct CountedVote {
    pub seq: u64,
    pub is_in_favour: bool,
    pub needs_signature: bool,
    /// Approval, approver and action.
    terms: [String; 3],
}

#[derive(Debug, Clone, Default)]
struct Approval {
    /// Subject, environment and tool.
    call: [String; 3],
    request_commitment: Option<Hash>,
    expires: Time,
    required: u64,
    /// Known once the decision that opens the approval was seen.
    bundle: Option<Hash>,
    is_demanded: bool,
    is_denied: bool,
    statements: Vec<VoteStatement>,
    /// The position and key of each signed vote in favour of the current arguments.
    in_favour: Vec<(u64, Hash)>,
    decisions: Vec<u64>,
    redeemed: Option<u64>,
}

crate::stored! {
    Approvals { open, expiries, decisions, vote, voters }
    CountedVote { seq, is_in_favour, needs_signature, terms }
    Approval {
        call, request_commitment, expires, required, bundle, is_demanded, is_denied, statements, in_favour, decisions, redeemed
    }
}

fn call_of(record: &Record) -> [String; 3] {
    ["subject", "environment", "tool"].map(|field| record.text(field).to_owned())
}

fn require(holds: bool, fault: &'static str) -> Result<(), &'static str> {
    if holds { Ok(()) } else { Err(fault) }
}

impl Approvals {
    pub fn has_decisions(&self) -> bool {
        !self.decisions.is_empty()
    }

    pub fn take_vote(&mut self) -> Option<CountedVote> {
        self.vote.take()
    }

    fn forget_before(&mut self, now: Time) {
        while self.expiries.first().is_some_and(|(expires, _)| expires.0.saturating_add(KEPT_MICROS) < now.0) {
            let ended = self.expiries.pop_first().and_then(|(_, id)| self.open.remove(&id));
            for seq in ended.iter().flat_map(|approval| &approval.decisions) {
                self.decisions.remove(seq);
            }
        }
    }

    pub fn requested(&mut self, record: &Record) -> Result<(), &'static str> {
        self.forget_before(record.time);
        let (id, expires) = (record.text("approval"), Time(record.text("expires").parse().unwrap_or_default()));
        let (request_commitment, required) = (record.hash("request_commitment"), record.number("required").max(1));
        let approval = Approval { call: call_of(record), request_commitment, expires, required, ..Approval::default() };
        self.expiries.insert((expires, id.to_owned()));
        require(self.open.insert(id.to_owned(), approval).is_none(), "the approval's id was used before")
    }

    pub fn voted(&mut self, record: &Record) {
        if !record.flag("counted") {
            return;
        }
        let (action, approval) = (record.text("action"), self.open.get_mut(record.text("approval")));
        self.vote = Some(CountedVote {
            seq: record.seq,
            is_in_favour: matches!(action, "approve" | "modify"),
            needs_signature: approval.as_ref().is_some_and(|approval| approval.is_demanded),
            terms: ["approval", "approver", "action"].map(|field| record.text(field).to_owned()),
        });
        match (approval, action) {
            (Some(approval), "modify") => approval.in_favour.clear(),
            (Some(approval), "deny") => approval.is_denied = true,
            _ => {}
        }
    }

    /// Checks that a valid signature is about the vote before it, and about that vote's approval.
    pub fn signed(&mut self, record: &Record, body: VoteSigned, must_be_known: bool) -> Result<(), &'static str> {
        let VoteSigned { statement, signature, .. } = body;
        let terms = [&statement.approval, &statement.approver, &statement.action];
        let vote = self.vote.take().filter(|vote| vote.seq + 1 == record.seq && vote.terms.each_ref() == terms);
        let vote = vote.ok_or("the signature is not for the vote in the entry before it")?;
        require(record.time < statement.expires, "the signature was used after its expiry")?;
        let Some(approval) = self.open.get_mut(&statement.approval) else {
            return require(!must_be_known, "the signature is for an approval that was not requested");
        };
        let is_same = approval.call.each_ref() == [&statement.subject, &statement.environment, &statement.tool]
            && approval.request_commitment == Some(statement.request_commitment)
            && approval.bundle.is_none_or(|bundle| bundle == statement.bundle)
            && approval.expires == statement.expires;
        require(is_same, "the signature is for another call, policy or expiry than the approval's")?;
        require(!approval.statements.contains(&statement), "the signature was used before")?;
        approval.statements.push(statement);
        approval.in_favour.extend(vote.is_in_favour.then_some((vote.seq, signature.key)));
        Ok(())
    }

    pub fn decided(&mut self, record: &Record, signers: &Signers, must_be_known: bool) -> Result<(), &'static str> {
        self.forget_before(record.time);
        if let Some(opened) = self.open.get_mut(record.effect_text("approval")).filter(|it| it.bundle.is_none()) {
            let is_same =
                opened.call == call_of(record) && opened.request_commitment == record.hash("request_commitment");
            require(is_same, "the decision is about another call than the approval that it opens")?;
            opened.bundle = record.hash("bundle");
            opened.is_demanded =
                items(record.body.get("codes")).iter().any(|code| code.as_int() == Some(SIGNATURES_REQUIRED));
        }
        let id = record.effect_text("approved_by");
        if id.is_empty() || !matches!(record.text("effective"), "allow" | "compute") {
            return Ok(());
        }
        let Some(approval) = self.open.get_mut(id) else {
            return require(!must_be_known, "the call is allowed by an approval that was not requested or has expired");
        };
        if !approval.is_demanded {
            return Ok(());
        }
        let is_same = approval.call == call_of(record) && approval.bundle == record.hash("bundle");
        require(is_same, "the call or its policy is not the one that approvers signed")?;
        let votes = approval.in_favour.iter().filter_map(|(seq, key)| {
            Some((*seq, signers.key(key).ok().filter(|it| it.entry.0 < *seq)?.key.subject.as_str()))
        });
        let is_enough = self.voters.count(votes) >= approval.required;
        require(is_enough, "the call is allowed with fewer signed votes than required")?;
        approval.decisions.push(record.seq);
        self.decisions.insert(record.seq, id.to_owned());
        Ok(())
    }

    pub fn redeemed(&mut self, record: &Record) -> Result<(), &'static str> {
        self.forget_before(record.time);
        let Some(seq) = record.accepted_decision() else { return Ok(()) };
        let Some(approval) = self.decisions.get(&seq).and_then(|id| self.open.get_mut(id)) else { return Ok(()) };
        require(!approval.is_denied, "a signed approval is used after it was denied or withdrawn")?;
        require(*approval.redeemed.get_or_insert(seq) == seq, "a signed approval is used for a second execution")
    }
}
