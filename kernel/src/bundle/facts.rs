//! What an evaluation knows besides the call: taint, the run so far, time, signals, and what earlier calls added up to.

use assent_ledger::hash::Hash;
use assent_ledger::ids::Time;

use super::orchestration::Adjustment;
use super::outcome::{Granted, Per};
use super::taint_sources::TaintSources;
use crate::terms::issuer::VerifiedIdentity;
use crate::value::{Number, Object};

/// What happened in the run before this call, counted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct RunFacts {
    /// Decided calls.
    pub calls: u64,
    /// Denied calls.
    pub denied: u64,
    /// Attempts to send something out.
    pub egress: u64,
    /// Attempts to read something sensitive.
    pub sensitive_reads: u64,
}

/// What is known about a call's surroundings. The default knows nothing: no taint, nothing before, no signal, no approval.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Situation<'a> {
    /// Taint sources of the call's own arguments.
    pub call_taint: TaintSources,
    /// Taint sources of the run before this call.
    pub run_taint: TaintSources,
    /// The run so far.
    pub run: RunFacts,
    /// The command's stamped time.
    pub now: Time,
    /// The environment.
    pub environment: &'a str,
    /// The run's mode, such as `normal`.
    pub mode: &'a str,
    /// The highest risk that an authorised reporter has reported, in thousandths.
    pub risk_milli: u64,
    /// Labels of the call's sources, as the caller states them.
    pub labels: &'a [String],
    /// What people have agreed to for this very call: what asks for no more than that then agrees.
    pub granted: Option<Granted<'a>>,
    /// Whether the call is to run in the place of another one: compute is then off.
    pub replacing: bool,
    /// Whose capability has to cover the call, when it is made on somebody's behalf; `None` is the subject's own.
    pub authority: Option<&'a str>,
    /// On whose behalf the call is made, from the nearest to the origin.
    pub chain: &'a [String],
    /// Whether a valid lease covers this call: a capability that needs a lease then counts.
    pub leased: bool,
    /// What reported signals make stricter.
    pub adjusted: Option<&'a Adjustment>,
    /// The caller's issuer and claims, if it exchanged a token.
    pub identity: Option<&'a VerifiedIdentity>,
    /// The end user that the caller claims to serve.
    pub end_user: Option<&'a str>,
}

/// What the calls before this one added up to under one key.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Accumulated {
    /// How many calls were counted.
    pub count: u64,
    /// The sum of the argument's values.
    pub sum: Number,
    /// How many distinct values the argument had.
    pub distinct: u64,
    /// Whether the value that was asked about is one of those.
    pub seen: bool,
}

/// What an evaluation may ask.
pub trait Facts {
    /// The call's surroundings.
    fn situation(&self) -> Situation<'_>;

    /// What was accumulated under a key of [`super::Accumulate`] before this call. `value` is the digest of the argument's value
    /// when distinct values are counted; it decides [`Accumulated::seen`].
    fn accumulated(&self, key: &str, per: Per, value: Option<&Hash>) -> Accumulated;

    /// The pending amounts under a key of [`super::Accumulate`]: those that make room in a sum, of calls that have not succeeded. The default
    /// suits an implementation that does not follow outcomes.
    fn pending(&self, _key: &str, _per: Per) -> Number {
        Number::default()
    }

    /// The arguments as the caller wrote them, when those of the [`super::Call`] are in the normal form in which they are compared. What
    /// replaces the call keeps them where nothing changes them.
    fn written(&self) -> Option<&Object> {
        None
    }

    /// Whether [`Rules::disjoint_fields_lock`](crate::rules::Rules::disjoint_fields_lock) applies.
    fn disjoint_fields_lock(&self) -> bool {
        true
    }

    /// Whether a negative amount leaves a capped sum as it is, and only a call's success makes room in a net sum, as from kernel version 13 on.
    fn ignores_negative_amounts(&self) -> bool {
        true
    }

    /// Whether Rego fails on unsupported arguments and is cross-checked with OPA's semantics, as it is from kernel version 13 on.
    fn has_strict_rego(&self) -> bool {
        true
    }

    /// Whether the baseline denies a call that would run without one of its required obligations, as it does from kernel version 13 on.
    fn enforces_baseline_obligations(&self) -> bool {
        true
    }

    /// Whether the cause of an error is added to the outcome's reasons, as a ledger does from kernel version 13 on.
    fn records_error_causes(&self) -> bool {
        false
    }

    /// Whether the ledger or the call's enforcement point fulfils obligations of this kind.
    fn can_fulfil(&self, _kind: &str) -> bool {
        true
    }

    /// Rego's `input.facts`, if the call's tool lists any.
    fn tables(&self) -> Option<&Object> {
        None
    }

    /// Whether the votes of [`Situation::granted`] had to be signed.
    fn votes_are_signed(&self) -> bool {
        false
    }

    /// Whether the person at the keyboard can be asked instead of an approver, where the policy permits that.
    fn has_keyboard(&self) -> bool {
        false
    }
}

/// Facts of a call about whose surroundings nothing is known: a first call without taint.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct NoFacts;

impl Facts for NoFacts {
    fn situation(&self) -> Situation<'_> {
        Situation::default()
    }

    fn accumulated(&self, _: &str, _: Per, _: Option<&Hash>) -> Accumulated {
        Accumulated::default()
    }
}

impl Facts for Situation<'_> {
    fn situation(&self) -> Situation<'_> {
        *self
    }

    fn accumulated(&self, _: &str, _: Per, _: Option<&Hash>) -> Accumulated {
        Accumulated::default()
    }
}
