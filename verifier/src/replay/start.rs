//! Chooses where a replay starts: the newest usable base before the period, else entry 0, else the oldest usable base within the period.

use assent_kernel::dare::Json;
use assent_kernel::replay::BaseState;
use assent_ledger::base_state::BASELINE_PART;
use assent_ledger::ids::{Seq, TenantId};

use super::base_parts::{BaseParts, UnusableBase};
use super::survey::{Base, Chain, Survey};
use super::{ReplayError, Task};
use crate::layout::LedgerDir;
use crate::terminal::counted_as;

/// The most unusable bases that the output names.
const NOTES_MAX: usize = 3;

/// The start of a replay.
#[derive(Default)]
pub struct Start {
    /// The state before the first replayed entry.
    pub state: BaseState,
    /// The only tenant whose entries are replayed, with the system's.
    pub tenant: Option<TenantId>,
    /// The description for the output.
    pub coverage: Coverage,
}

/// The part of the record that a replay covers.
#[derive(Default)]
pub struct Coverage {
    /// The first replayed entry.
    pub start: Seq,
    /// Selected decisions before it. They count as not replayable.
    pub skipped: u64,
    notes: Vec<String>,
}

impl Coverage {
    /// The notes as lines.
    pub fn text(&self) -> String {
        self.notes.iter().flat_map(|note| ["note: ", note, "\n"]).collect()
    }

    /// The `start` member of the summary.
    pub fn json(&self) -> Json {
        let notes = Json::List(self.notes.iter().cloned().map(Json::Text).collect());
        Json::object([("seq", Json::Text(self.start.to_string())), ("notes", notes)])
    }
}

/// Finds the start. A run of one tenant is replayed without the other tenants if that covers more of it.
pub fn choose(task: &Task, root: &LedgerDir, survey: &Survey) -> Result<Start, ReplayError> {
    let search = Search { task, root, survey, only: task.selection.tenant.as_ref() };
    let found = search.run();
    let selected: Vec<_> = survey.chains.iter().filter(|(_, chain)| chain.is_selected).collect();
    match (selected.as_slice(), &task.selection.run, search.only) {
        ([(tenant, _)], Some(_), None)
            if !found.as_ref().is_ok_and(|start| Some(start.coverage.start) <= survey.period_start) =>
        {
            Search { only: Some(tenant), ..search }.run()
        }
        _ => found,
    }
}

struct Search<'a> {
    task: &'a Task,
    root: &'a LedgerDir,
    survey: &'a Survey,
    only: Option<&'a TenantId>,
}

impl Search<'_> {
    fn chains(&self) -> impl Iterator<Item = (&TenantId, &Chain)> {
        self.survey
            .chains
            .iter()
            .filter(|(tenant, _)| tenant.is_system() || self.only.is_none_or(|only| only == *tenant))
    }

    fn run(&self) -> Result<Start, ReplayError> {
        let Survey { bases, period_start, .. } = self.survey;
        let (earlier, later) =
            bases.split_at(bases.partition_point(|base| period_start.is_none_or(|start| base.seal.entry.seq <= start)));
        let gap = self.chains().find(|(_, chain)| chain.contiguous_from > 0).map(|(tenant, _)| tenant);
        let (mut start, mut unusable) = (Start { tenant: self.only.cloned(), ..Start::default() }, Vec::new());
        let mut candidates = earlier.iter().rev().chain(later.iter().filter(|_| gap.is_some()));
        let found = candidates.find_map(|base| match self.load(base) {
            Ok(state) => Some((base, state)),
            Err(cause) => {
                unusable.push((base.seal.entry.seq.size_after(), cause));
                None
            }
        });
        // Damage is the most important cause, and expiry the least surprising.
        unusable.sort_by_key(|(_, cause)| match cause {
            UnusableBase::Damaged(_) | UnusableBase::Rejected(_) => 0,
            UnusableBase::Gap(_) => 2,
            _ => 1,
        });
        let notes = &mut start.coverage.notes;
        notes
            .extend(unusable.iter().take(NOTES_MAX).map(|(size, cause)| format!("base {size} is not usable: {cause}")));
        match (found, gap) {
            (Some((Base { seal, decisions_before }, state)), _) => {
                let (size, time) = (seal.entry.seq.size_after(), seal.entry.time);
                notes.push(format!("started from base {size} of {time}, whose state matches its seal; earlier entries were not replayed"));
                if *decisions_before > 0 {
                    notes.push(counted_as(
                        *decisions_before,
                        "selected decision precedes that base and is not replayable",
                        "selected decisions precede that base and are not replayable",
                    ));
                }
                (start.coverage.start, start.coverage.skipped, start.state) = (state.start(), *decisions_before, state);
            }
            (None, Some(tenant)) => {
                let causes = start.coverage.text();
                let reason = format!(
                    "entries of tenant {tenant} have expired or are missing, and no later base provides the state to replay from\n{causes}"
                );
                return Err(ReplayError::Malformed {
                    path: self.task.dir.clone(),
                    reason: reason.trim_end().to_owned(),
                });
            }
            (None, None) => notes.extend((!unusable.is_empty()).then(|| "started from entry 0".to_owned())),
        }
        Ok(start)
    }

    /// The checked state of a base, if every chain continues from it without a gap.
    fn load(&self, Base { seal, .. }: &Base) -> Result<BaseState, UnusableBase> {
        let at = seal.entry.seq;
        let erasure = |chain: &Chain| chain.erasures.iter().find(|range| range.contains(&at)).map(|range| range.end);
        let continued = || self.chains().filter(|(_, chain)| chain.last >= at);
        let mut baseline = Some(BASELINE_PART);
        for (tenant, chain) in continued() {
            match erasure(chain) {
                _ if chain.gap_after >= at => return Err(UnusableBase::Gap(tenant.clone())),
                Some(_) if tenant.is_system() => baseline = None,
                Some(entry) => return Err(UnusableBase::Erased(tenant.clone(), entry)),
                None => {}
            }
        }
        let (parts, system) = (BaseParts::open(self.task, self.root, seal)?, BaseState::system_part(seal));
        let (mut state, mut damage) = (BaseState::new(seal, &parts.read(&system)?)?, None);
        for id in state.owners().filter(|id| *id != system).chain(baseline).collect::<Vec<_>>() {
            let added = parts.read(&id).and_then(|part| Ok(state.add(&part, self.only)?));
            if let Err(cause @ (UnusableBase::Damaged(_) | UnusableBase::Rejected(_))) = added {
                damage = Some(cause);
            }
        }
        for (tenant, chain) in continued().filter(|(_, chain)| chain.created.is_none_or(|created| created < at)) {
            match state.chain_length(tenant) {
                Some(length) if chain.contiguous_from <= length => {}
                Some(_) => return Err(UnusableBase::Gap(tenant.clone())),
                None => return Err(damage.unwrap_or_else(|| UnusableBase::NoTenant(tenant.clone()))),
            }
        }
        // Damage to another tenant's part does not concern the replay of one tenant.
        damage.filter(|_| self.only.is_none()).map_or(Ok(state), Err)
    }
}
