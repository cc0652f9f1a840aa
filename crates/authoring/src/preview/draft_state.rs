//! The kernel state that the ledger would have had under the draft, and the steps that the record lacks for it.

use std::sync::Arc;

use assent_kernel::bundle::CompiledBundle;
use assent_kernel::command::{Command, Completion};
use assent_kernel::decide::{Decision, decide_new};
use assent_kernel::event::{BundleActivated, Event, EventBody, OUTPUT_ROLE, PolicyDecision, ToolRequest, ToolResponse};
use assent_kernel::evolve::{EntryFacts, evolve};
use assent_kernel::replay::Recorded;
use assent_kernel::state::keys::{ApprovalDetailsRecord, ApprovalStatus, BundleRecord, Vote};
use assent_kernel::state::{MemoryState, Overlay, Record, StateKey, StateRead, Visitor};
use assent_kernel::verdict::Verdict;
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, TenantId, Time};
use assent_ledger::subject::reviewer_of;

/// The name of the assumed approver and executor. No real credential has it, because names contain no spaces.
const ASSUMED: &str = "assumed by the preview";

/// The events of one call under the draft.
pub(super) struct DraftCall {
    /// The events before the decision, such as a request for approval or a change of the run's mode.
    pub(super) before: Vec<Event>,
    /// The decision's body.
    pub(super) decision: PolicyDecision,
    /// The decision's event, for its envelope and payloads.
    event: Event,
}

impl DraftCall {
    /// The rules that decide the call. A sequence rule is named by the change of mode that it causes, and overrides the others.
    pub(super) fn rules(&self) -> Vec<String> {
        let sequence = self.before.iter().find_map(|event| match &event.body {
            EventBody::RunModeChanged(change) => change.rule.clone(),
            _ => None,
        });
        let shown = || self.decision.rules.as_ref().map(|rules| rules.shown.clone()).unwrap_or_default();
        sequence.map_or_else(shown, |rule| vec![rule])
    }
}

/// A tenant's state under the draft.
pub(super) struct DraftState {
    /// The records.
    pub(super) records: MemoryState,
    tenant: TenantId,
}

impl StateRead for DraftState {
    fn get(&self, key: &StateKey) -> Option<Arc<Record>> {
        self.records.get(key)
    }

    fn scan(&self, prefix: &[u8], visit: &mut Visitor<'_>) {
        self.records.scan(prefix, visit);
    }

    fn bundle(&self, hash: &Hash) -> Option<Arc<CompiledBundle>> {
        self.records.bundle(hash)
    }

    fn assumes(&self, vote: &Vote) -> bool {
        vote.approver == ASSUMED
    }
}

impl DraftState {
    /// The state before the first entry.
    pub(super) fn new(tenant: TenantId) -> DraftState {
        DraftState { records: MemoryState::new(), tenant }
    }

    fn put(&mut self, key: StateKey, record: Record) {
        self.records.commit(&[(key, Some(Arc::new(record)))], &[]);
    }

    /// Makes the draft the environment's bundle before an entry. Returns the time from which it collects facts, unless they continue.
    pub(super) fn activate(
        &mut self,
        at: &Recorded,
        environment: &str,
        (draft, source): (&CompiledBundle, &[u8]),
    ) -> Option<Time> {
        let (bundle, key) = (draft.hash(), StateKey::FactDefinitions(self.tenant.clone(), environment.to_owned()));
        self.put(StateKey::Bundle(bundle), Record::Bundle(BundleRecord { source: source.to_vec() }));
        let before = self.records.get(&key);
        let activated = BundleActivated { environment: environment.to_owned(), bundle, previous: None };
        self.evolve(at, &Event::new(self.tenant.clone(), None, activated), None);
        match self.records.get(&key) {
            // The kernel version in force has no facts.
            None => draft.fact_names().next().map(|_| Time::MAX),
            after => (after != before).then_some(at.entry.time),
        }
    }

    /// Decides a call without changing the state; `None` if the kernel refuses it.
    pub(super) fn decide(&self, command: &Command) -> Option<DraftCall> {
        let Ok(Decision::Events(mut before)) = decide_new(self, command) else { return None };
        let event = before.pop()?;
        let EventBody::Decision(decision) = &event.body else { return None };
        Some(DraftCall { before, decision: PolicyDecision::clone(decision), event })
    }

    /// Applies a call at the position and with the id of its recorded decision, so that its recorded redemption and outcome find it.
    pub(super) fn apply(&mut self, recorded: &Recorded, call: &DraftCall) {
        for mut event in call.before.iter().cloned() {
            if let (EventBody::ApprovalRequested(request), None) = (&mut event.body, &call.decision.effects.replaces) {
                request.decision = None;
            }
            self.evolve(recorded, &event, None);
        }
        self.evolve(recorded, &Event { body: call.decision.clone().into(), ..call.event.clone() }, None);
    }

    /// Applies an event in place of an entry. `unknown` is the role of a payload that exists but is not available.
    pub(super) fn evolve(&mut self, at: &Recorded, event: &Event, unknown: Option<&'static str>) {
        let roles = event.payloads.iter().map(|payload| payload.role).chain(unknown);
        let payloads = roles.map(|role| (role, at.commitment(role).copied().unwrap_or_default())).collect();
        let entry = &at.entry;
        let facts = EntryFacts { seq: entry.seq, time: entry.time, event_id: entry.event_id.clone(), payloads };
        let mut overlay = Overlay::new(&*self);
        evolve(&mut overlay, &facts, event);
        let (changes, dropped) = overlay.into_changes();
        self.records.commit(&changes, &dropped);
    }

    /// Assumes that as many approvers agreed as the draft requires, so that the kernel decides the same call as approved.
    pub(super) fn assume_approved(&mut self, approval: &str, seq: Seq) {
        let key = StateKey::Approval(self.tenant.clone(), approval.to_owned());
        let Some(Record::Approval(mut record)) = self.records.get(&key).as_deref().cloned() else { return };
        let vote = |roles| Vote { approver: ASSUMED.to_owned(), roles, credential: ASSUMED.to_owned(), seq };
        let (automated, personal): (Vec<_>, _) =
            record.roles.iter().cloned().partition(|role| reviewer_of(role).is_some());
        record.votes = vec![vote(personal); record.votes.len().max(record.required as usize)];
        record.votes.extend((!automated.is_empty()).then(|| vote(automated)));
        record.status = ApprovalStatus::Used;
        self.put(key, Record::Approval(record));
        let mut details = ApprovalDetailsRecord::of(&self.records, &self.tenant, approval);
        details.is_grant = true;
        self.put(StateKey::ApprovalDetails(self.tenant.clone(), approval.to_owned()), Record::ApprovalDetails(details));
    }

    /// Assumes that a call which the record did not let run was redeemed and succeeded, so that its run gets the tool's taint.
    pub(super) fn assume_executed(&mut self, recorded: &Recorded) {
        let (decision, decision_id) = (recorded.entry.seq, recorded.entry.event_id.clone());
        let request = ToolRequest {
            call: None,
            audience: None,
            codes: Vec::new(),
            decision,
            decision_id: decision_id.clone(),
            redeemer: ASSUMED.to_owned(),
            tool: None,
            verdict: Verdict::Allow,
        };
        let response = ToolResponse {
            call: None,
            codes: Vec::new(),
            decision,
            decision_id,
            duration_ms: 0,
            fulfilled: Vec::new(),
            missing: Vec::new(),
            redeemer: ASSUMED.to_owned(),
            status: Completion::Success,
            taint: Vec::new(),
            tool: None,
            usage: None,
            verdict: Verdict::Allow,
        };
        self.evolve(recorded, &Event::new(self.tenant.clone(), None, request), None);
        self.evolve(recorded, &Event::new(self.tenant.clone(), None, response), Some(OUTPUT_ROLE));
    }

    /// Whether the environment has runtime rules that cannot be compiled, because a source is missing.
    pub(super) fn lacks_runtime_rules(
        &self,
        environment: &str,
        recorded: &PolicyDecision,
        draft: &PolicyDecision,
    ) -> bool {
        recorded.effects.runtime.is_some()
            && draft.effects.runtime != recorded.effects.runtime
            && self.records.runtime(&self.tenant, environment).is_none()
    }

    /// The time at which the run of an entry was opened.
    pub(super) fn opened(&self, Recorded { entry, .. }: &Recorded) -> Time {
        let run = entry.run_id.clone().and_then(|run_id| self.records.get(&StateKey::Run(self.tenant.clone(), run_id)));
        if let Some(Record::Run(run)) = run.as_deref() { run.opened } else { entry.time }
    }
}
