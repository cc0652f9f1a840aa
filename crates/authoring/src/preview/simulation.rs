//! Replays a tenant's history as if the draft had been activated at the start of the period. It does no I/O.
//!
//! Unlike the kernel's `WhatIf`, the state follows the draft's decisions and not the recorded ones. Otherwise a new budget would never be
//! spent, and a new sequence would never advance. Agents are assumed to make the same calls, and people to vote as they did.

use std::collections::{BTreeMap, BTreeSet};

use assent_kernel::bundle::{CompiledBundle, Tool, compile};
use assent_kernel::command::Command;
use assent_kernel::event::{ACCUMULATE_ROLE, Effects, Event, EventBody, OUTPUT_ROLE, PolicyDecision};
use assent_kernel::reason::ReasonCode;
use assent_kernel::replay::{BaseState, Payloads, Recorded, advance, command_of};
use assent_kernel::rules::version_in_force;
use assent_kernel::state::{Record, StateKey, StateRead};
use assent_kernel::verdict::Verdict;
use assent_ledger::hash::Hash;
use assent_ledger::ids::{TenantId, Time};

use super::PreviewRequest;
use super::draft_state::{DraftCall, DraftState};
use super::findings::{Findings, Limitation};
use super::needs::needs;
use super::report::Preview;
use super::unknowns::Unknowns;
use crate::error::AuthoringError;
use crate::limits::PREVIEW_CALLS_MAX;

/// The draft's result for a call that waited for approval in the record.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Wait {
    /// It waits too, for the recorded votes.
    Waits,
    /// It waited too, and its decision after the approval has been compared.
    Compared,
    /// It ran without waiting.
    Ran,
    /// It was denied.
    Denied,
}

/// A preview in progress. It takes the tenant's and the system's entries in order, from the start of the ledger or from a base.
pub struct Simulation {
    tenant: TenantId,
    environment: String,
    since: Time,
    until: Time,
    draft: CompiledBundle,
    source: Vec<u8>,
    /// The kernel version under which the draft was last activated.
    activated_under: Option<u32>,
    state: DraftState,
    tenant_exists: bool,
    /// The bundle that the record last activated in the environment.
    active: Option<Hash>,
    /// Entries that a decision caused and that precede it. They are dropped if the draft decides that call.
    consequences: Vec<Recorded>,
    /// The period's recorded approvals, by id.
    approvals: BTreeMap<String, Wait>,
    /// The draft's result for the same calls, by the id of their first decision.
    waited: BTreeMap<String, Wait>,
    /// Runs with a call that was not judged.
    gaps: BTreeSet<String>,
    /// Runs with an erased result.
    erased_results: BTreeSet<String>,
    unknowns: Unknowns,
    is_full: bool,
    /// The next position in the tenant's chain and in the system's.
    next_tseq: BTreeMap<TenantId, u64>,
    findings: Findings,
}

impl Simulation {
    /// Checks the request and compiles the draft.
    pub fn new(request: PreviewRequest) -> Result<Simulation, AuthoringError> {
        let PreviewRequest { tenant, environment, since, until, source } = request;
        let tenant = TenantId::new(tenant).map_err(|error| AuthoringError::Request(error.to_string()))?;
        if tenant.is_system() {
            return Err(AuthoringError::Request("a baseline cannot be previewed; specify a tenant".to_owned()));
        }
        if since >= until {
            return Err(AuthoringError::Request("the period must begin before it ends".to_owned()));
        }
        let draft = compile(&source).map_err(|errors| {
            let lines: Vec<String> = errors.iter().map(|error| error.in_file("draft")).collect();
            AuthoringError::Request(format!("the draft does not compile\n{}", lines.join("\n")))
        })?;
        Ok(Simulation {
            state: DraftState::new(tenant.clone()),
            tenant,
            environment,
            since,
            until,
            draft,
            findings: Findings::new(&source),
            source,
            activated_under: None,
            tenant_exists: false,
            active: None,
            consequences: Vec::new(),
            approvals: BTreeMap::new(),
            waited: BTreeMap::new(),
            gaps: BTreeSet::new(),
            erased_results: BTreeSet::new(),
            unknowns: Unknowns::default(),
            is_full: false,
            next_tseq: BTreeMap::new(),
        })
    }

    /// Starts from a base's state. Call it before the first entry.
    pub(super) fn start_from(&mut self, base: BaseState) {
        let chains = [self.tenant.clone(), TenantId::system()].into_iter();
        self.next_tseq =
            chains.filter_map(|tenant| base.chain_length(&tenant).map(|length| (tenant, length))).collect();
        self.tenant_exists = self.next_tseq.contains_key(&self.tenant);
        let mut records = base.into_state();
        let mut hidden_baselines = Vec::new();
        for (key, record) in records.records() {
            let (StateKey::ActiveBundle(owner, environment), Record::ActiveBundle(active)) = (key, record.as_ref())
            else {
                continue;
            };
            if owner.is_system() && records.bundle(&active.bundle).is_none() {
                hidden_baselines.push((key.clone(), None));
            } else if *owner == self.tenant && *environment == self.environment {
                self.active = Some(active.bundle);
            }
        }
        records.commit(&hidden_baselines, &[]);
        self.state.records = records;
    }

    /// Notes the next listed entry, and returns whether its chain has no gap before it.
    pub(super) fn continues_with(&mut self, Recorded { entry, .. }: &Recorded) -> bool {
        self.next_tseq.insert(entry.tenant.clone(), entry.tseq.0.saturating_add(1)).unwrap_or(0) == entry.tseq.0
    }

    /// Whether the limit on calls was reached. Further entries are ignored.
    pub const fn is_full(&self) -> bool {
        self.is_full
    }

    /// Whether [`Simulation::apply`] needs an entry's payload with this role.
    pub fn needs(&self, recorded: &Recorded, role: &str) -> bool {
        needs((&self.draft, &self.environment, self.since), recorded, role)
    }

    /// Takes the next entry.
    pub fn apply(&mut self, recorded: Recorded, payloads: &impl Payloads) {
        if self.is_full || recorded.entry.time >= self.until {
            return;
        }
        let is_own = recorded.entry.tenant == self.tenant;
        let in_period = recorded.entry.time >= self.since;
        self.tenant_exists |= is_own;
        // An upgrade within the period can be what makes facts available.
        let version = version_in_force(&self.state.records);
        if in_period && self.activated_under.replace(version) != Some(version) {
            let restarted = self.state.activate(&recorded, &self.environment, (&self.draft, &self.source));
            self.unknowns.facts_since = restarted.unwrap_or(self.unknowns.facts_since);
        }
        self.note_erasures(&recorded, payloads);
        match &recorded.body {
            Some(EventBody::BundleActivated(body)) if is_own && body.environment == self.environment => {
                self.active = Some(body.bundle);
                if in_period {
                    return;
                }
            }
            // Without its source the kernel would deny every call, so the draft is evaluated without the baseline.
            Some(EventBody::BundleActivated(body)) if !is_own && self.state.records.bundle(&body.bundle).is_none() => {
                let key = StateKey::ActiveBundle(TenantId::system(), body.environment.clone());
                return self.state.records.commit(&[(key, None)], &[]);
            }
            _ if !in_period => {}
            Some(EventBody::Decision(decision)) if decision.environment == self.environment => {
                let is_decided = self.decide(&recorded, decision, payloads);
                if is_decided {
                    return self.consequences.clear();
                }
            }
            Some(EventBody::RunModeChanged(body)) if body.decision.is_some() => {
                return self.consequences.push(recorded);
            }
            Some(EventBody::ApprovalRequested(_) | EventBody::OrchestrationAdjusted(_)) => {
                return self.consequences.push(recorded);
            }
            Some(
                EventBody::MemoryAccess(_)
                | EventBody::AgentMessage(_)
                | EventBody::CapabilityGranted(_)
                | EventBody::CapabilityDelegated(_),
            ) => self.findings.note(Limitation::OtherRequests),
            _ => {}
        }
        for entry in self.consequences.drain(..).chain([recorded]) {
            advance(&mut self.state.records, &entry, payloads);
        }
    }

    fn note_erasures(&mut self, recorded: &Recorded, payloads: &impl Payloads) {
        let Some(run) = &recorded.entry.run_id else { return };
        for role in recorded.entry.payloads.iter().map(|payload| payload.role.as_str()) {
            if !self.needs(recorded, role)
                || recorded.payload(role, payloads).is_some_and(|held| held.bytes().is_some())
            {
                continue;
            }
            self.unknowns.runs.insert(run.clone());
            match (&recorded.body, role) {
                (Some(EventBody::Decision(decision)), ACCUMULATE_ROLE) => {
                    self.unknowns.lose_charges(&self.draft, &decision.tool)
                }
                (Some(EventBody::ToolResponse(response)), OUTPUT_ROLE) => {
                    self.erased_results.insert(run.clone());
                    if let Some(tool) = response.tool.as_ref().filter(|tool| self.reads_outcomes(tool)) {
                        self.unknowns.lose_charges(&self.draft, tool);
                    }
                }
                _ => {}
            }
        }
    }

    fn reads_outcomes(&self, tool: &str) -> bool {
        self.draft.tool(tool).is_some_and(Tool::reads_outcomes)
    }

    /// The result.
    pub fn finish(self) -> Result<Preview, AuthoringError> {
        if !self.tenant_exists {
            return Err(AuthoringError::Request(format!("tenant {} does not exist in this period", self.tenant)));
        }
        Ok(self.findings.into_preview(self.draft.hash(), (self.since, self.until), self.active))
    }

    /// Replaces a recorded decision with the draft's. Returns false if the recorded one has to be applied instead.
    fn decide(&mut self, recorded: &Recorded, was: &PolicyDecision, payloads: &impl Payloads) -> bool {
        let command = command_of(recorded, was, &self.state.records, payloads).ok().map(|mut command| {
            // The ids that the kernel derives must differ between calls.
            command.stamp.seed = recorded.hash.0;
            command
        });
        if let Some(approval) = &was.effects.approved_by {
            return self.decide_approved(recorded, was, approval, command);
        }
        if was.effects.resumes.is_some() {
            return command.is_some_and(|command| self.resume(recorded, &command));
        }
        if was.effects.approval.is_some() && self.recorded_expiry().is_none() {
            // The agent repeated a call that is still waiting.
            return true;
        }
        // Another policy decided a waiting call again. That call is counted at its first decision.
        match was.effects.replaces.as_ref().and_then(|first| self.waited.get(first)).copied() {
            Some(Wait::Waits) => {
                // Its first decision showed no difference, but the draft would still hold it.
                let has_ended = matches!(was.effective, Verdict::Allow | Verdict::Deny);
                if let Some(Ok(call)) = command.filter(|_| has_ended).map(|command| self.judge(recorded, was, &command))
                {
                    self.findings.compare(recorded, was, &call);
                }
                return false;
            }
            Some(wait) => return self.skip_decision(recorded, was, wait),
            None => {}
        }
        if self.findings.calls == PREVIEW_CALLS_MAX {
            (self.is_full, self.until) = (true, recorded.entry.time);
            self.findings.note(Limitation::CallLimit);
            return true;
        }
        self.findings.calls += 1;
        match command.ok_or(Limitation::Erased).and_then(|command| Ok((self.judge(recorded, was, &command)?, command)))
        {
            Ok((call, command)) => {
                self.findings.compare(recorded, was, &call);
                self.note_uncertainty(recorded, was, &call.decision);
                self.follow(recorded, was, call, &command);
                true
            }
            Err(limitation) => {
                self.findings.not_judged += 1;
                self.findings.note(limitation);
                self.gaps.extend(recorded.entry.run_id.clone());
                self.unknowns.runs.extend(recorded.entry.run_id.clone());
                false
            }
        }
    }

    /// The draft's decision of a call, or the reason why it would be unreliable.
    fn judge(&self, recorded: &Recorded, was: &PolicyDecision, command: &Command) -> Result<DraftCall, Limitation> {
        let call = self.state.decide(command).ok_or(Limitation::Unsupported)?;
        let now = &call.decision;
        let by_baseline = [ReasonCode::BaselineDenied, ReasonCode::ApprovalRequiredByBaseline];
        let may_be_replaced = was.effective == Verdict::Compute && now.effective == Verdict::Allow;
        if self.lacks_baseline(was) && (may_be_replaced || was.codes.iter().any(|code| by_baseline.contains(code))) {
            return Err(Limitation::BaselineDecided);
        }
        if self.state.lacks_runtime_rules(&self.environment, was, now) {
            return Err(Limitation::LayerErased);
        }
        let is_loop = |decision: &PolicyDecision| decision.codes.contains(&ReasonCode::BehaviourLoop);
        let lacks_result = recorded
            .entry
            .run_id
            .as_ref()
            .is_some_and(|run| self.erased_results.contains(run) || self.gaps.contains(run));
        if lacks_result && is_loop(was) && !is_loop(now) {
            return Err(Limitation::Erased);
        }
        let run = (recorded.entry.run_id.as_deref().unwrap_or_default(), self.state.opened(recorded));
        self.unknowns.check(&self.draft, run, (was, now))?;
        Ok(call)
    }

    fn lacks_baseline(&self, was: &PolicyDecision) -> bool {
        was.effects.baseline.is_some_and(|baseline| self.state.records.bundle(&baseline).is_none())
    }

    fn note_uncertainty(&mut self, recorded: &Recorded, was: &PolicyDecision, now: &PolicyDecision) {
        if now.effective > was.effective && self.lacks_baseline(was) {
            self.findings.note(Limitation::BaselineHidden);
        }
        let Some(run) = &recorded.entry.run_id else { return };
        if self.gaps.contains(run) {
            self.findings.note(Limitation::AfterGap);
        }
        if self.state.opened(recorded) < self.since {
            self.findings.note(Limitation::EarlierRun);
        }
    }

    /// The expiry of the approval that the current recorded decision requested.
    fn recorded_expiry(&self) -> Option<Time> {
        self.consequences.iter().find_map(|entry| match &entry.body {
            Some(EventBody::ApprovalRequested(request)) => Some(request.expires),
            _ => None,
        })
    }

    /// Advances the state by the draft's decision, and by what would have followed it where the record cannot tell.
    fn follow(&mut self, recorded: &Recorded, was: &PolicyDecision, mut call: DraftCall, command: &Command) {
        let (ran, now) = (was.effective >= Verdict::Compute, call.decision.effective);
        if let (Some(approval), Some(expires)) = (&was.effects.approval, self.recorded_expiry()) {
            let wait = match now {
                Verdict::Deny => Wait::Denied,
                Verdict::Escalate => Wait::Waits,
                Verdict::Compute | Verdict::Allow => Wait::Ran,
            };
            self.approvals.insert(approval.clone(), wait);
            self.waited.insert(recorded.entry.event_id.clone(), wait);
            // The recorded votes name the recorded approval.
            for event in &mut call.before {
                if let EventBody::ApprovalRequested(request) = &mut event.body {
                    (request.approval, request.expires) = (approval.clone(), expires);
                    call.decision.effects.approval = Some(approval.clone());
                }
            }
        } else if now == Verdict::Escalate && !ran {
            // A call that was denied is not assumed to be approved. An approval that never ends would fill the agent's quota.
            call.before.retain(|event| !matches!(event.body, EventBody::ApprovalRequested(_)));
            call.decision.effects.approval = None;
        }
        self.state.apply(recorded, &call);
        if now >= Verdict::Compute && !ran {
            self.state.assume_executed(recorded);
            if self.reads_outcomes(call.decision.effects.replacement_tool.as_ref().unwrap_or(&was.tool)) {
                self.unknowns.runs.extend(recorded.entry.run_id.clone());
            }
        } else if let Some(approval) = call.decision.effects.approval.as_ref().filter(|_| ran) {
            // The call did run, so it is assumed to be approved immediately.
            self.state.assume_approved(approval, recorded.entry.seq);
            if let Some(approved) =
                self.state.decide(command).filter(|call| call.decision.effective != Verdict::Escalate)
            {
                self.state.apply(recorded, &approved);
            }
        }
    }

    /// Resumes a call that was already counted, if the draft let it start.
    fn resume(&mut self, recorded: &Recorded, command: &Command) -> bool {
        if let Some(call) = self.state.decide(command).filter(|call| call.decision.effects.resumes.is_some()) {
            self.state.apply(recorded, &call);
        }
        true
    }

    /// Handles the decision that follows an approval. It belongs to a call that was already counted.
    fn decide_approved(
        &mut self,
        recorded: &Recorded,
        was: &PolicyDecision,
        approval: &str,
        command: Option<Command>,
    ) -> bool {
        let Some(wait) = self.approvals.get(approval).copied() else { return false };
        if matches!(wait, Wait::Ran | Wait::Denied) {
            return self.skip_decision(recorded, was, wait);
        }
        if was.effects.approval.is_some() {
            // More approvers are needed by now.
            return false;
        }
        self.state.assume_approved(approval, recorded.entry.seq);
        let call = command.and_then(|command| self.state.decide(&command));
        let Some(call) = call.filter(|call| call.decision.effects.replaces.is_some()) else { return false };
        let run = (recorded.entry.run_id.as_deref().unwrap_or_default(), self.state.opened(recorded));
        if let Err(limitation) = self.unknowns.check(&self.draft, run, (was, &call.decision)) {
            self.findings.not_judged += 1;
            self.findings.note(limitation);
            return false;
        }
        if wait == Wait::Waits {
            self.findings.compare(recorded, was, &call);
            self.approvals.insert(approval.to_owned(), Wait::Compared);
        }
        self.state.apply(recorded, &call);
        true
    }

    /// Handles a later decision of a call that does not wait under the draft.
    fn skip_decision(&mut self, recorded: &Recorded, was: &PolicyDecision, wait: Wait) -> bool {
        if let Some(further) = &was.effects.approval {
            self.approvals.insert(further.clone(), wait);
        } else if wait == Wait::Ran {
            // The call is already charged. Its recorded outcome still brings taint, and nested calls name this decision.
            let effects =
                Effects { token_expires: was.effects.token_expires, depth: was.effects.depth, ..Effects::default() };
            let event = Event::new(self.tenant.clone(), None, PolicyDecision { effects, ..was.clone() });
            self.state.evolve(recorded, &Event { run_id: recorded.entry.run_id.clone(), ..event }, None);
        }
        true
    }
}
