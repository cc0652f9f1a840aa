//! A run, and the implicit run of a subject. Bounded: whatever happens in a run, its record is of a bounded size, and so is all that is kept for it
//! (`RUN_BYTES_MAX`).

use std::collections::BTreeMap;

use assent_ledger::ids::Time;

use super::recent_calls::RecentCalls;
use super::tally::{Restriction, Tally};
use crate::codec::{Appended, Map, Plain, Short, Text, record};
use crate::limits::{LATCHES_MAX, NAME_BYTES_MAX, TEXT_BYTES_MAX};
use crate::taint::TaintSet;
use crate::terms::counters::RunCounters;
use crate::terms::run::RunMode;

record! {
    /// A run.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct RunRecord {
        /// Whose it is; nobody else may act in it.
        pub subject: String as Text<TEXT_BYTES_MAX>,
        /// Whether it was opened because a call named none.
        pub implicit: bool,
        /// When it was opened.
        pub opened: Time,
        /// How much it may still do.
        pub mode: RunMode,
        /// What happened in it.
        pub counters: RunCounters,
        /// What has touched it.
        pub taint: TaintSet,
        /// How far each behaviour rule has come, by rule id; rules at their start are left out.
        pub latches: BTreeMap<String, u8> as Map<Short<NAME_BYTES_MAX>, Plain, LATCHES_MAX>,
        /// What observe mode would have enforced.
        pub shadow: ShadowState,
        /// The calls that came last, and how often; those whose arguments were erased are left out. From version 12 on `tally` has them.
        pub recent: RecentCalls,
        /// How many runs, messages or delegations lie between a person and this run.
        pub generation: u32,
        /// Executions that were started and not completed.
        pub open_intents: u32,
        /// Whether it was quarantined and not released since; closing it is no release.
        pub quarantined: bool,
        /// Repetitions and bursts, from kernel version 12 on.
        pub tally: Tally as Appended,
    }

    /// Denials and modes as they would be if observe mode enforced.
    #[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
    pub struct ShadowState {
        /// Denials that were not enforced.
        pub strikes: u32,
        /// The mode that the run would be in.
        pub mode: RunMode,
    }

    /// The run that calls without a run id belong to.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct ImplicitRunRecord {
        /// The run.
        pub run_id: String as Text<TEXT_BYTES_MAX>,
        /// Time of its last decision.
        pub last: Time,
    }
}

impl RunRecord {
    /// A run in which nothing has happened yet.
    pub fn new(subject: String, implicit: bool, opened: Time) -> RunRecord {
        RunRecord {
            subject,
            implicit,
            opened,
            mode: RunMode::Normal,
            counters: RunCounters::default(),
            taint: TaintSet::default(),
            latches: BTreeMap::new(),
            shadow: ShadowState::default(),
            recent: RecentCalls::default(),
            generation: 0,
            open_intents: 0,
            quarantined: false,
            tally: Tally::default(),
        }
    }

    /// Whether it is restricted for nothing but its strikes.
    pub fn is_restricted_by_strikes(&self) -> bool {
        self.mode == RunMode::Restricted && self.tally.restriction == Restriction::Strikes
    }

    /// Whether it remembers strikes or repetitions, which [`forget_strikes`](Self::forget_strikes) would remove.
    pub(crate) const fn has_strikes_or_repeats(&self) -> bool {
        self.counters.strikes > 0 || self.shadow.strikes > 0 || !self.tally.repeats.is_empty()
    }

    /// Forgets strikes, the restriction that they caused, and repetitions. Taint, budgets and other restrictions stay.
    pub(crate) fn forget_strikes(&mut self) {
        if self.is_restricted_by_strikes() {
            (self.mode, self.tally.restriction) = (RunMode::Normal, Restriction::Unknown);
        }
        (self.counters.strikes, self.shadow.strikes) = (0, 0);
        self.tally = Tally { restriction: self.tally.restriction, ..Tally::default() };
    }

    /// Whether restricting it for another cause changes something: a restriction for strikes does not bind calls that are only observed.
    pub fn is_tightened_by(&self, to: RunMode) -> bool {
        to == RunMode::Restricted && self.is_restricted_by_strikes()
    }

    /// Whether it is over.
    pub fn is_closed(&self) -> bool {
        self.mode == RunMode::Closed
    }
}
