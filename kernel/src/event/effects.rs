//! What a decided call changes: in its run, its budgets, its leases. `evolve` reads this and not the bundle.

use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, Time};

use super::parts::{CounterName, Labels, Latches, Named};
use crate::codec::json::{List, Nested, One, Plain, Rare, object};
use crate::taint::TaintLabel;
use crate::terms::execution::{Obligation, Reservation};
use crate::terms::issuer::VerifiedIdentity;
use crate::terms::run::RunMode;
use crate::verdict::Verdict;

/// The effects of one decided call. What is empty or usual is left out of the leaf.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Effects {
    /// Whether the call may run and its tool is not declared to only read, from kernel version 12 on.
    pub acts: bool,
    /// Event id of the entry about what reported signals make stricter for this call.
    pub adjusted: Option<String>,
    /// The approval that this decision asks for.
    pub approval: Option<String>,
    /// The approval that this decision rests on.
    pub approved_by: Option<String>,
    /// Hash of the operator's baseline that was asked too.
    pub baseline: Option<Hash>,
    /// The only executor that can redeem the decision.
    pub audience: Option<String>,
    /// The call's id, from kernel version 13 on, if this is not its first decision.
    pub call: Option<String>,
    /// On whose behalf, from the nearest to the origin.
    pub chain: Vec<String>,
    /// What an approver tied the decision to: names and values, such as `max_amount` and `5000`. From kernel version 12 on they are in the
    /// payload `conditions` instead.
    pub constraints: Vec<(String, String)>,
    /// Whether the agent enforces in its own process.
    pub cooperative: bool,
    /// Names of the run's counters that advance by one.
    pub counts: Vec<&'static str>,
    /// How many calls this one is nested in.
    pub depth: u32,
    /// The caller's key of the effect, which must not happen twice.
    pub effect_key: Option<String>,
    /// The issuer and claims that a node verified, if the caller exchanged a token. Everything else about the caller is asserted.
    pub identity: Option<VerifiedIdentity>,
    /// Whether the denial belongs to the burst of the last strike, and is no strike itself.
    pub in_burst: bool,
    /// Rules of behaviour that come to a step.
    pub latches: Vec<(String, u8)>,
    /// The lease that one call is taken from.
    pub lease: Option<String>,
    /// The run's mode when it was decided.
    pub mode: RunMode,
    /// Whether a new process made the implicit run forget its strikes and repetitions.
    pub new_process: bool,
    /// What the enforcement point has to do besides.
    pub obligations: Vec<Obligation>,
    /// Labels of what the tool returns; the run takes them on when the decision is redeemed.
    pub output_labels: Vec<TaintLabel>,
    /// The decision in whose execution this call was made.
    pub parent: Option<String>,
    /// Keys of the rate buckets that one call is taken from.
    pub rates: Vec<String>,
    /// The refusal of the same call that denies this one.
    pub refusal: Option<StandingRefusal>,
    /// Units of work that Rego took, of the tenant's bucket for it.
    pub rego_units: u64,
    /// `SHA-256(salt ‖ request hash)` of what is to run in the call's place; its bytes are the payload `replacement`.
    pub replacement: Option<Hash>,
    /// Hash of the declaration of the tool that is to run in the call's place, when it is another one.
    pub replacement_schema: Option<Hash>,
    /// The tool that is to run in the call's place, when it is another one.
    pub replacement_tool: Option<String>,
    /// The decision that this one replaces: it waited for people.
    pub replaces: Option<String>,
    /// What is set aside until the outcome is known.
    pub reserved: Vec<Reservation>,
    /// Position of the decision of the suspended call that this one resumes.
    pub resumes: Option<Seq>,
    /// Hash of the runtime layer that was asked too.
    pub runtime: Option<Hash>,
    /// Rules that are tried without being enforced.
    pub shadow: Vec<ShadowVote>,
    /// The caller's span.
    pub span_id: Option<String>,
    /// Labels that the run takes on.
    pub taint: Vec<TaintLabel>,
    /// Until when the decision can be redeemed; absent when it cannot.
    pub token_expires: Option<Time>,
}

/// What a rule that is only tried would have decided.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ShadowVote {
    /// The rule.
    pub rule: String,
    /// Its decision.
    pub verdict: Verdict,
}

/// A person's refusal that still applies.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StandingRefusal {
    /// The approval that was refused.
    pub approval: String,
    /// Position of the refusal's entry.
    pub entry: Seq,
    /// When it ends.
    pub expires: Time,
}

object! {
    "the effects" Effects {
        acts: bool as Rare,
        adjusted: Option<String>,
        approval: Option<String>,
        approved_by: Option<String>,
        baseline: Option<Hash>,
        audience: Option<String>,
        call: Option<String>,
        chain: Vec<String> as List<Plain>,
        constraints: Vec<(String, String)> as List<Named>,
        cooperative: bool as Rare,
        counts: Vec<&'static str> as List<CounterName>,
        depth: u32 as Rare,
        effect_key: Option<String>,
        identity: Option<VerifiedIdentity> as One<Nested>,
        in_burst: bool as Rare,
        latches: Vec<(String, u8)> as Latches,
        lease: Option<String>,
        mode: RunMode as Rare,
        new_process: bool as Rare,
        obligations: Vec<Obligation> as List<Nested>,
        output_labels: Vec<TaintLabel> as Labels,
        parent: Option<String>,
        rates: Vec<String> as List<Plain>,
        refusal: Option<StandingRefusal> as One<Nested>,
        rego_units: u64 as Rare,
        replacement: Option<Hash>,
        replacement_schema: Option<Hash>,
        replacement_tool: Option<String>,
        replaces: Option<String>,
        reserved: Vec<Reservation> as List<Nested>,
        resumes: Option<Seq>,
        runtime: Option<Hash>,
        shadow: Vec<ShadowVote> as List<Nested>,
        span_id: Option<String>,
        taint: Vec<TaintLabel> as Labels,
        token_expires: Option<Time>,
    }
    "a shadow vote" ShadowVote { rule: String, verdict: Verdict }
    "a refusal" StandingRefusal { approval: String, entry: Seq, expires: Time }
}

/// Effects with at most so many parts, counted over their lists, always fit an entry.
const SMALL_PARTS_MAX: usize = 48;
/// So many fit even if each of their texts is as long as the state could hold it.
pub(super) const FEW_PARTS_MAX: usize = 8;

impl Effects {
    /// Whether there are so few effects that they always fit an entry.
    pub(super) fn is_small(&self) -> bool {
        self.has_at_most(SMALL_PARTS_MAX)
    }

    /// Whether its lists have at most so many parts together, and nothing has parameters.
    pub(super) fn has_at_most(&self, most: usize) -> bool {
        let params: usize = self.obligations.iter().map(|known| known.params.len()).sum();
        let parts = [
            self.chain.len(),
            // At its limits, an identity is as long as so many other parts.
            self.identity.as_ref().map_or(0, |_| SMALL_PARTS_MAX / 2),
            self.latches.len(),
            self.output_labels.len(),
            self.rates.len(),
            self.reserved.len(),
            self.shadow.len(),
            self.taint.len(),
        ];
        params == 0 && self.constraints.is_empty() && parts.iter().sum::<usize>() <= most
    }
}
