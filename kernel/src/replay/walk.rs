//! The walk over the record: entries come in, commands are found in them, and the state goes on from what was recorded.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use assent_ledger::entry::Entry;
use assent_ledger::ids::{Seq, TenantId};

use super::base::BaseState;
use super::finding::Why;
use super::rebuild::is_expired;
use super::rebuild::{Rebuilt, rebuild};
use super::recorded::{Held, Payloads, Recorded};
use crate::bundle::Tool;
use crate::command::Command;
use crate::decide::active_bundle;
use crate::event::{
    ACCUMULATE_ROLE, CONDITIONS_ROLE, CONSTRAINTS_ROLE, CONTEXT_ROLE, DETAIL_ROLE, END_USER_ROLE, EventBody,
    INPUT_ROLE, KEY_ROLE, MODIFIED_ROLE, MemoryOp, OUTPUT_ROLE, REPLACEMENT_ROLE, SALT_ROLE,
};
use crate::event::{FACTS_ROLE, StepKind};
use crate::evolve::{EntryFacts, end_unredeemed, evolve};
use crate::limits::{ENTRIES_PER_COMMAND_MAX, KERNEL_VERSIONS};
use crate::reason::ReasonCode;
use crate::rules::{Rules, Version, version_in_force};
use crate::state::{MemoryState, Overlay, Record, StateKey, StateRead};

/// The entries at hand, and what stood before them.
pub(super) struct Step<'a, P> {
    /// The state before the first of the entries.
    pub state: &'a MemoryState,
    /// At least one entry; as many as one command can make, if there are that many.
    pub window: &'a [Recorded],
    /// Where payloads come from.
    pub payloads: &'a P,
    /// What the state lacks.
    pub lost: &'a Lost,
    /// Whether the command before could not be decided again.
    pub after_lost: bool,
    /// Whether no entry was left out so far.
    pub whole: bool,
}

/// What is done with each command.
pub(super) trait Visitor<P: Payloads> {
    /// A command was rebuilt from the entry at `root`; says how many entries are its, at least one.
    fn command(&mut self, step: &Step<'_, P>, root: usize, command: &Command) -> usize;

    /// The command of the entry at `root` can no longer be known.
    fn lost(&mut self, step: &Step<'_, P>, root: usize, why: Why);

    /// The first entry's command is in a chain that is not walked.
    fn elsewhere(&mut self);

    /// The first entry only ever follows another one.
    fn follows(&mut self, step: &Step<'_, P>);
}

/// Walks over entries in the order of their sequence numbers; says how many there were.
pub(super) fn walk<E, P: Payloads>(
    base: BaseState,
    entries: impl IntoIterator<Item = Result<Recorded, E>>,
    payloads: &P,
    visitor: &mut impl Visitor<P>,
) -> Result<u64, E> {
    let mut entries = entries.into_iter();
    let mut window: VecDeque<Recorded> = VecDeque::new();
    let (start, mut whole) = (base.start().0, base.is_whole());
    let mut state = base.into_state();
    let mut lost = Lost::at_start(&state);
    let (mut count, mut after_lost, mut ended) = (0u64, false, false);
    loop {
        while !ended && window.len() < ENTRIES_PER_COMMAND_MAX {
            match entries.next() {
                Some(recorded) => window.push_back(recorded?),
                None => ended = true,
            }
        }
        let Some(first) = window.front() else { return Ok(count) };
        whole &= first.entry.seq.0 == start + count;
        let step = Step { state: &state, window: window.make_contiguous(), payloads, lost: &lost, after_lost, whole };
        let taken = take(&step, visitor, &mut after_lost);
        for recorded in window.drain(..taken.clamp(1, window.len())) {
            whole &= recorded.entry.seq.0 == start + count;
            lost.note(&recorded, payloads, &state);
            lost.note_approval(&recorded);
            if let Some(earlier) = lost.superseded_by(&recorded, &state) {
                change(&mut state, |overlay| end_unredeemed(overlay, &recorded.entry.tenant, earlier));
            }
            advance(&mut state, &recorded, payloads);
            count += 1;
        }
    }
}

/// Shows the visitor what the entries at the front are; says how many of them it was about.
fn take<P: Payloads>(step: &Step<'_, P>, visitor: &mut impl Visitor<P>, after_lost: &mut bool) -> usize {
    match rebuild(step.window, step.whole, step.state, step.payloads) {
        Rebuilt::Command { root, command } => match undecidable(step, root) {
            Some(why) => {
                visitor.lost(step, root, why);
                *after_lost = true;
                root + 1
            }
            None => {
                *after_lost = false;
                visitor.command(step, root, &command)
            }
        },
        Rebuilt::Lost { root, why } => {
            visitor.lost(step, root, why);
            *after_lost = true;
            root + 1
        }
        Rebuilt::Elsewhere => {
            visitor.elsewhere();
            1
        }
        Rebuilt::Follows => {
            visitor.follows(step);
            1
        }
    }
}

/// Why a command that is known cannot be decided again all the same.
fn undecidable<P: Payloads>(step: &Step<'_, P>, root: usize) -> Option<Why> {
    if let Some(Record::Ledger(ledger)) = step.state.get(&StateKey::Ledger).as_deref()
        && !KERNEL_VERSIONS.contains(&ledger.kernel_version)
    {
        return Some(Why::OtherKernel { version: ledger.kernel_version });
    }
    let recorded = step.window.get(root)?;
    let bundle = match recorded.body.as_ref()? {
        EventBody::Decision(decision) => decision.bundle,
        // Even where no bundle decided the access, the active one determines whether its key is salted.
        EventBody::MemoryAccess(access) if Rules::of(version_in_force(step.state)).memory_keys_can_be_salted => {
            let key = StateKey::ActiveBundle(recorded.entry.tenant.clone(), access.environment.clone());
            match step.state.get(&key).as_deref() {
                Some(Record::ActiveBundle(active)) => Some(active.bundle),
                _ => None,
            }
        }
        EventBody::MemoryAccess(access) => access.bundle,
        EventBody::CapabilityGranted(body) => body.ruled.bundle,
        EventBody::CapabilityDelegated(body) => body.ruled.bundle,
        EventBody::RuntimeRulesSet(body) => Some(body.bundle),
        // Only the bundle shows whether it demands signed votes.
        EventBody::BundleActivated(body) => {
            let next = step.window.get(root + 1).and_then(|next| next.body.as_ref());
            matches!(next, Some(EventBody::SignatureDemandSet(_))).then_some(body.bundle)
        }
        _ => None,
    }?;
    (step.lost.bundles.contains(&bundle) && step.state.bundle(&bundle).is_none()).then_some(Why::BundleMissing)
}

/// Takes an entry into the state.
pub fn advance<P: Payloads>(state: &mut MemoryState, recorded: &Recorded, payloads: &P) {
    let Some(event) = recorded.event(payloads) else { return };
    let Entry { seq, time, event_id, .. } = &recorded.entry;
    let payloads = recorded.commitments().collect();
    let facts = EntryFacts { seq: *seq, time: *time, event_id: event_id.clone(), payloads };
    change(state, |overlay| evolve(overlay, &facts, &event));
}

fn change(state: &mut MemoryState, write: impl FnOnce(&mut Overlay<'_, MemoryState>)) {
    let mut overlay = Overlay::new(&*state);
    write(&mut overlay);
    let (changes, dropped) = overlay.into_changes();
    state.commit(&changes, &dropped);
}

/// Whose state rests on payloads that are gone: later decisions there may come out differently without anybody's fault.
#[derive(Default)]
pub(super) struct Lost {
    runs: BTreeSet<(TenantId, String)>,
    /// Runs with a result that is gone. It counts as changed, so that only a loop can be missed.
    results: BTreeSet<(TenantId, String)>,
    /// Runs with a decision whose terms are gone, so that a decision that resumes its call cannot repeat them.
    terms: BTreeSet<(TenantId, String)>,
    /// Approvals whose call or conditions are gone, which affects the same call in any run.
    approvals: BTreeSet<String>,
    /// The latest decision of each of these approvals.
    approved: BTreeMap<String, Seq>,
    /// Tenant, subject and tool of approvals whose conditions are gone. A condition may have ended the approval early, so that its call waits again.
    conditioned: BTreeSet<(TenantId, String, String)>,
    /// Memory namespaces in which the salted key of a change is gone: later accesses may not find its records.
    namespaces: BTreeSet<(TenantId, String)>,
    tenants: BTreeSet<TenantId>,
    bundles: BTreeSet<assent_ledger::hash::Hash>,
    /// A bundle of the system's, which has a say in every tenant.
    baseline: bool,
    /// Whether expiry rows may be missing, so that ticks count them differently.
    expiries: bool,
}

impl Lost {
    /// A base can lack bundle sources: erased ones, and the baseline's for a tenant.
    fn at_start(state: &MemoryState) -> Lost {
        let mut lost = Lost::default();
        for (key, record) in state.records() {
            match (key, record.as_ref()) {
                (StateKey::OfferedBundle(tenant, bundle), _) if state.bundle(bundle).is_none() => {
                    lost.bundles.insert(*bundle);
                    lost.baseline |= tenant.is_system();
                }
                (StateKey::RuntimeRules(tenant, _), Record::RuntimeRules(rules))
                    if state.bundle(&rules.bundle).is_none() =>
                {
                    lost.tenants.insert(tenant.clone());
                }
                _ => {}
            }
        }
        lost
    }

    /// Whether an entry's decision may rest on what is gone.
    pub(super) fn concerns(&self, recorded: &Recorded) -> bool {
        let entry = &recorded.entry;
        let run = entry.run_id.as_ref().map(|run| (entry.tenant.clone(), run.clone()));
        self.baseline
            || (self.expiries && is_expired(recorded))
            || self.tenants.contains(&entry.tenant)
            || run.is_some_and(|run| self.runs.contains(&run))
            || self.explains(recorded)
    }

    /// Whether a decision may have paid for checking a waiting or suspended call that is gone. Its entry need not name that call.
    pub(super) fn may_hide_evaluations(&self, state: &MemoryState, tenant: &TenantId) -> bool {
        let has_tenant = |runs: &BTreeSet<(TenantId, String)>| {
            runs.range((tenant.clone(), String::new())..).next().is_some_and(|(first, _)| first == tenant)
        };
        Version::in_force(state).bounds_command_cost()
            && (has_tenant(&self.terms) || (has_tenant(&self.runs) && !self.approvals.is_empty()))
    }

    /// Whether an entry states that it rests on a result, a waiting call or a memory key that is gone.
    pub(super) fn explains(&self, recorded: &Recorded) -> bool {
        let is_conditioned = |subject: &String, tool: &String| {
            self.conditioned.contains(&(recorded.entry.tenant.clone(), subject.clone(), tool.clone()))
        };
        // A call that a kill switch stops has no run, but can name its approval.
        let run = (recorded.entry.tenant.clone(), recorded.entry.run_id.clone().unwrap_or_default());
        let decision = match &recorded.body {
            Some(EventBody::Decision(decision)) => decision,
            Some(EventBody::ApprovalRequested(asked)) => return is_conditioned(&asked.subject, &asked.tool),
            Some(EventBody::ApprovalVoid(void)) => return self.approvals.contains(&void.approval),
            Some(EventBody::HitlDecision(vote)) => return self.approvals.contains(&vote.approval),
            Some(EventBody::MemoryAccess(access)) => {
                return self.namespaces.contains(&(recorded.entry.tenant.clone(), access.namespace.clone()));
            }
            _ => return false,
        };
        let effects = &decision.effects;
        let refused = effects.refusal.iter().map(|refusal| &refusal.approval);
        let mut approvals = effects.approval.iter().chain(&effects.approved_by).chain(refused);
        let is_loop = decision.codes.contains(&ReasonCode::BehaviourLoop);
        approvals.any(|approval| self.approvals.contains(approval))
            || (effects.approval.is_some()
                && decision.subject.as_ref().is_some_and(|subject| is_conditioned(subject, &decision.tool)))
            || (effects.resumes.is_some() && self.terms.contains(&run))
            || (is_loop && self.results.contains(&run))
    }

    /// The earlier decision that an approved decision or the end of its approval invalidates. The state finds it through the approval's call, which may be gone.
    fn superseded_by(&mut self, recorded: &Recorded, state: &MemoryState) -> Option<Seq> {
        let decision = match recorded.body.as_ref()? {
            EventBody::Decision(decision) => decision,
            EventBody::HitlDecision(vote) if vote.counted => return self.approved.remove(&vote.approval),
            EventBody::ApprovalVoid(void) => return self.approved.remove(&void.approval),
            EventBody::PayloadErased(erased) if Version::in_force(state).has_call_lifecycle() => {
                let indexed = state.get(&StateKey::PendingPayload(recorded.entry.tenant.clone(), erased.commitment))?;
                let Record::PendingPayload(indexed) = &*indexed else { return None };
                return self.approved.remove(&indexed.approval);
            }
            _ => return None,
        };
        let approval = decision.effects.approved_by.as_ref().filter(|approval| self.approvals.contains(*approval))?;
        self.approved.insert(approval.clone(), recorded.entry.seq)
    }

    /// An approval keeps a digest of its call's facts, and the call can be repeated in any run.
    fn note_approval(&mut self, recorded: &Recorded) {
        if let Some(EventBody::Decision(decision)) = &recorded.body
            && recorded.commitment(FACTS_ROLE).is_some()
            && self.concerns(recorded)
        {
            self.approvals.extend(decision.effects.approval.clone());
        }
    }

    /// Notes an entry that lacks a payload from which facts or usage may derive.
    fn note_facts(&mut self, recorded: &Recorded, state: &MemoryState) {
        let (tenant, Some(run)) = (&recorded.entry.tenant, &recorded.entry.run_id) else { return };
        let reads_usage = |environment: &str, tool: &str| {
            active_bundle(state, tenant, environment)
                .is_some_and(|bundle| bundle.tool(tool).is_some_and(Tool::reads_usage))
        };
        let has_usage = match &recorded.body {
            Some(EventBody::RunStep(step)) if step.kind == StepKind::UserInput => false,
            Some(EventBody::Decision(decision)) if recorded.commitment(FACTS_ROLE).is_some() => {
                reads_usage(&decision.environment, decision.effects.replacement_tool.as_ref().unwrap_or(&decision.tool))
            }
            Some(EventBody::ToolResponse(response)) => {
                match state.get(&StateKey::Outstanding(response.decision.0)).as_deref() {
                    Some(Record::Outstanding(call)) if call.progress.uses_facts => {
                        reads_usage(&call.environment, &call.tool)
                    }
                    _ => return,
                }
            }
            _ => return,
        };
        self.expiries = true;
        self.runs.insert((tenant.clone(), run.clone()));
        self.tenants.extend(has_usage.then(|| tenant.clone()));
    }

    fn note(&mut self, recorded: &Recorded, payloads: &impl Payloads, state: &MemoryState) {
        let entry = &recorded.entry;
        for payload in &entry.payloads {
            if matches!(payloads.payload(&entry.tenant, &payload.commitment), Held::Bytes(_)) {
                continue;
            }
            self.note_facts(recorded, state);
            match (payload.role.as_str(), &recorded.body, &entry.run_id) {
                (_, Some(EventBody::BundleOffered(body)), _) => {
                    self.bundles.insert(body.bundle);
                    self.baseline |= entry.tenant.is_system();
                }
                // The layer that it would have set is not asked.
                (_, Some(EventBody::RuntimeRulesSet(_)), _) => {
                    self.tenants.insert(entry.tenant.clone());
                }
                // Contracts across steps add up what their calls said; leases hold in all runs.
                (ACCUMULATE_ROLE | CONSTRAINTS_ROLE, ..) => {
                    self.expiries |= payload.role == ACCUMULATE_ROLE;
                    self.tenants.insert(entry.tenant.clone());
                }
                // A run remembers its last call, to find loops; a call that waits for people is kept whole.
                (INPUT_ROLE | CONTEXT_ROLE | END_USER_ROLE | MODIFIED_ROLE | SALT_ROLE, body, Some(run)) => {
                    self.runs.insert((entry.tenant.clone(), run.clone()));
                    self.approvals.extend(match body {
                        Some(EventBody::Decision(decision)) => decision.effects.approval.clone(),
                        Some(EventBody::HitlDecision(vote)) if vote.counted => Some(vote.approval.clone()),
                        _ => None,
                    });
                }
                (CONDITIONS_ROLE, Some(EventBody::HitlDecision(vote)), _) if vote.counted => {
                    self.approvals.insert(vote.approval.clone());
                    self.conditioned.insert((entry.tenant.clone(), vote.subject.clone(), vote.tool.clone()));
                }
                (KEY_ROLE, Some(EventBody::MemoryAccess(access)), _) if access.op != MemoryOp::Read => {
                    self.namespaces.insert((entry.tenant.clone(), access.namespace.clone()));
                }
                (REPLACEMENT_ROLE | DETAIL_ROLE | CONDITIONS_ROLE, Some(EventBody::Decision(_)), Some(run)) => {
                    self.terms.insert((entry.tenant.clone(), run.clone()));
                }
                (OUTPUT_ROLE, _, Some(run)) => {
                    self.results.insert((entry.tenant.clone(), run.clone()));
                }
                _ => {}
            }
        }
    }
}
