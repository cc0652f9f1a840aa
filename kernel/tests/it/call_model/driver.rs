//! An agent, its tool, its approvers and its admin, who act on the kernel through commands.

use std::collections::BTreeMap;

use assent_kernel::bundle::bundle_hash;
use assent_kernel::command::{
    ApprovalAction, ApprovalCommand, Caller, Command, CommandBody, Complete, Completion, ControlCommand, Evaluate,
    ExecutionCommand, KillTarget, OfferedSource, QuestionAnswer, Redeem, Role, RunRequest, TokenGrants,
};
use assent_kernel::decide::request_hash;
use assent_kernel::event::{END_USER_ROLE, EventBody, INPUT_ROLE, REPLACEMENT_ROLE};
use assent_kernel::machine::CommandAnswer;
use assent_kernel::reason::ReasonCode;
use assent_kernel::replay::Recorded;
use assent_kernel::stamp::Stamp;
use assent_kernel::verdict::Verdict;
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, Time};

use super::history::{APPROVERS, CONVERSATIONS, Change, Conduct, Policy, Switch, Terms, Vote};
use super::people::{IDENTITIES, subject};
use super::state::{Effect, Origin, Step};
use crate::issuers::persons::{link, own, provider, signing_in, switch, trust, unlink};
use crate::support::*;

pub const AGENT: &str = "agent-1";

/// The tool's own record of a call that it ran.
#[derive(Debug, Clone, Copy)]
pub struct Execution {
    pub amount: i64,
    pub day: u64,
    pub user: Option<&'static str>,
    pub may_have_paid: bool,
}

/// What is kept about one of the model's calls.
#[derive(Default)]
struct Handle {
    first: Option<Command>,
    user: Option<&'static str>,
    approval: String,
    /// The payload whose erasure ends the approval.
    erasable: (Seq, Hash),
    token: Option<(Redeem, i64)>,
}

pub struct Driver {
    pub tenant: &'static str,
    version: u32,
    terms: Terms,
    handles: BTreeMap<usize, Handle>,
    /// The latest credential of each identity that has signed in.
    sign_ins: BTreeMap<usize, Caller>,
    /// The amounts that decisions have put in the place of the agent's.
    replacements: BTreeMap<Seq, Vec<u8>>,
    /// The amount in each payload of arguments.
    pub amounts: BTreeMap<Hash, i64>,
    pub executions: BTreeMap<usize, Execution>,
}

fn inputs(amount: i64) -> Vec<u8> {
    format!(r#"{{"amount":{amount}}}"#).into_bytes()
}

fn amount(inputs: &[u8]) -> Option<i64> {
    serde_json::from_slice::<serde_json::Value>(inputs).ok()?["amount"].as_i64()
}

impl Driver {
    pub fn new(world: &mut World, of: &'static str, (version, terms): (u32, Terms)) -> Driver {
        let mut driver = Driver {
            tenant: of,
            version,
            terms,
            handles: BTreeMap::new(),
            sign_ins: BTreeMap::new(),
            replacements: BTreeMap::new(),
            amounts: BTreeMap::new(),
            executions: BTreeMap::new(),
        };
        world.must(operator(), new_tenant(of));
        world.must(operator(), credential_of(&admin(of)));
        world.must(admin(of), register(of, AGENT));
        for caller in (0..APPROVERS.len()).map(|at| driver.approver(at)).chain([driver.agent()]) {
            world.must(admin(of), credential_of(&caller));
        }
        if terms == Terms::People {
            world.must(admin(of), trust(of, provider("staff"), |_| {}));
            (0..IDENTITIES).for_each(|identity| _ = world.must(admin(of), register(of, &subject(identity))));
        }
        driver.perform(world, &Step::Activate { policy: Policy::FIRST, revision: 0 }, 0);
        driver
    }

    fn agent(&self) -> Caller {
        agent(self.tenant, Some(AGENT))
    }

    fn approver(&self, at: usize) -> Caller {
        let fixed = || Caller { role: Role::Approver, ..agent(self.tenant, Some(APPROVERS[at])) };
        self.sign_ins.get(&at).cloned().unwrap_or_else(fixed)
    }

    /// Returns whether the ledger has accepted the change.
    fn change(&mut self, world: &mut World, identity: usize, change: Change) -> bool {
        let (of, own_subject) = (self.tenant, subject(identity));
        let body = match change {
            Change::SignIn { is_in_group } => {
                let roles = Vec::from_iter(is_in_group.then(|| "treasury".to_owned()));
                let grants = TokenGrants::new(vec![token(APPROVERS[identity / 2])], roles);
                let (body, caller) = signing_in(world, (of, &own_subject, Role::Approver), None, grants);
                let is_accepted = !matches!(world.send(node(), body), CommandAnswer::Refused(_));
                self.sign_ins.extend(is_accepted.then_some((identity, caller)));
                return is_accepted;
            }
            Change::Leave | Change::Return => switch(of, &own_subject, change == Change::Leave),
            Change::Link => link(of, &own_subject, &subject(identity ^ 1)),
            Change::Unlink => unlink(of, &own_subject),
            Change::Own => own(of, AGENT, Some(&own_subject)),
        };
        !matches!(world.send(admin(of), body), CommandAnswer::Refused(_))
    }

    /// Performs a step. `at` is only the name under which the call's ids are kept.
    pub fn perform(&mut self, world: &mut World, step: &Step, at: usize) -> Effect {
        let (tenant, justification) = (tenant(self.tenant), b"because".to_vec());
        let body = match step {
            Step::Call { origin, amount, conduct } => {
                let command = world.command(self.agent(), evaluate(self.request("refund", origin, *amount)));
                let handle = self.handles.entry(at).or_default();
                handle.first.get_or_insert_with(|| command.clone());
                handle.user = origin.user();
                return self.call(world, command, at, *conduct);
            }
            Step::LookUp { origin, is_frozen } => return self.look_up(world, origin, *is_frozen),
            Step::Resend { conduct, .. } => {
                let first = self.handles[&at].first.clone().unwrap();
                let stamp = Stamp { time: Time(world.clock), seed: world.dice.bytes() };
                return self.call(world, Command { stamp, ..first }, at, *conduct);
            }
            Step::Redeem { .. } => return self.run(world, at, Conduct::Succeed),
            Step::Person { identity, change } => return Effect::Counted(self.change(world, *identity, *change)),
            Step::Vote { approver, vote, is_in_group, .. } => {
                // Somebody whose renewal is refused tries the credential that they have.
                if self.terms == Terms::People {
                    self.change(world, *approver, Change::SignIn { is_in_group: *is_in_group });
                }
                return self.vote(world, at, *approver, *vote);
            }
            Step::Settle { call } => {
                let Redeem { decision_id, seq, .. } = self.handles[call].token.clone().unwrap().0;
                self.executions.get_mut(call).unwrap().may_have_paid = false;
                CommandBody::Execution(Box::new(ExecutionCommand::Settle {
                    decision_id,
                    seq,
                    status: Completion::Failure,
                    justification,
                }))
            }
            Step::Erase { call } => {
                let (seq, commitment) = self.handles[call].erasable;
                control(ControlCommand::ErasePayload { tenant, seq, commitment, justification })
            }
            Step::Activate { policy, revision } => {
                let source = policy.source(self.terms, *revision).into_bytes();
                let bundle_hash = bundle_hash(&source);
                world.must(
                    admin(self.tenant),
                    CommandBody::OfferBundle(OfferedSource { tenant: tenant.clone(), source }),
                );
                CommandBody::ActivateBundle { tenant, environment: "prod".into(), bundle_hash }
            }
            Step::Switch { switch, engaged } => {
                let target = match switch {
                    Switch::Agent => KillTarget::Agent(AGENT.into()),
                    Switch::Tool => KillTarget::Tool("refund".into()),
                    Switch::Tenant => KillTarget::Tenant,
                };
                control(ControlCommand::KillSwitch { tenant, target, engaged: *engaged, justification })
            }
            Step::CloseRun { run } => {
                world.must(
                    self.agent(),
                    CommandBody::CloseRun(RunRequest { run_id: run.clone(), subject: None, parent_run_id: None }),
                );
                return Effect::Nothing;
            }
        };
        let answer = world.send(admin(self.tenant), body);
        assert!(!matches!(answer, CommandAnswer::Refused(_)), "{answer:?}");
        Effect::Nothing
    }

    fn request(&self, tool: &str, origin: &Origin, amount: i64) -> Evaluate {
        let mut asked = Evaluate { run_id: origin.run.clone(), inputs: inputs(amount), ..call(tool, "") };
        if self.version >= 13 {
            let (claimed, known) = (&mut asked.context.conversation, CONVERSATIONS[origin.conversation]);
            (claimed.end_user, claimed.hidden_parameters) = (known.user.map(str::to_owned), known.hides_parameters);
        }
        asked
    }

    fn look_up(&self, world: &mut World, origin: &Origin, is_frozen: bool) -> Effect {
        let asked = self.request("check", origin, 0);
        let answer = world.send(self.agent(), evaluate(asked.clone()));
        let CommandAnswer::Decided { seq, decision_id, request_salt, terms, verdict: Verdict::Allow, .. } = answer
        else {
            panic!("{answer:?}")
        };
        let request_hash = request_hash(&tenant(self.tenant), Some(AGENT), &asked, terms.tool_schema.as_ref());
        let redeem = Redeem { decision_id, seq, request_hash, request_salt, audience: None };
        world.send(self.agent(), spending::redeem(redeem.clone()));
        self.complete(world, redeem, Completion::Success, format!(r#"{{"frozen":{is_frozen}}}"#));
        Effect::Nothing
    }

    /// Sends a command, and notes the approval and the replacement that it leads to.
    fn send(&mut self, world: &mut World, command: Command, at: usize) -> CommandAnswer {
        let mut applied = world.apply(vec![command]);
        let mut opened = None;
        for entry in &applied.entries {
            let recorded = Recorded::read(&entry.leaf).unwrap();
            self.amounts.extend(
                entry
                    .payloads
                    .iter()
                    .filter_map(|payload| Some((payload.commitment, amount(&payload.open().ok()?.bytes)?))),
            );
            match &recorded.body {
                Some(EventBody::ApprovalRequested(body)) => opened = Some(body.approval.clone()),
                Some(EventBody::Decision(_)) => {
                    let (seq, handle) = (recorded.entry.seq, self.handles.entry(at).or_default());
                    if let Some(approval) = opened.take() {
                        let payload = recorded.commitment(END_USER_ROLE).or(recorded.commitment(INPUT_ROLE));
                        (handle.approval, handle.erasable) = (approval, (seq, *payload.unwrap()));
                    }
                    let replacement = entry.payloads.iter().find(|payload| payload.role == REPLACEMENT_ROLE);
                    self.replacements.extend(replacement.map(|payload| (seq, payload.open().unwrap().bytes.to_vec())));
                }
                _ => {}
            }
        }
        applied.answers.remove(0)
    }

    fn call(&mut self, world: &mut World, command: Command, at: usize, conduct: Conduct) -> Effect {
        let CommandBody::Evaluate(mut asked) = command.body.clone() else { unreachable!() };
        let answer = self.send(world, command, at);
        let CommandAnswer::Decided { seq, decision_id, request_salt, terms, codes, .. } = answer else {
            panic!("{answer:?}")
        };
        match terms.effective {
            Verdict::Deny => return Effect::Stops,
            Verdict::Escalate => return Effect::Waits,
            Verdict::Compute => asked.inputs.clone_from(&self.replacements[&seq]),
            Verdict::Allow => {}
        }
        let request_hash = request_hash(&tenant(self.tenant), Some(AGENT), &asked, terms.tool_schema.as_ref());
        let amount = amount(&asked.inputs).unwrap();
        let token = Some((Redeem { decision_id, seq, request_hash, request_salt, audience: None }, amount));
        let earlier = core::mem::replace(&mut self.handles.get_mut(&at).unwrap().token, token);
        if conduct == Conduct::Hold && !codes.contains(&ReasonCode::Resumed) {
            return Effect::Held;
        }
        let effect = self.run(world, at, conduct);
        if effect == Effect::Stops {
            self.handles.get_mut(&at).unwrap().token = earlier;
        }
        effect
    }

    fn run(&mut self, world: &mut World, at: usize, conduct: Conduct) -> Effect {
        let (redeem, amount) = self.handles[&at].token.clone().unwrap();
        let answer = world.send(self.agent(), spending::redeem(redeem.clone()));
        if !matches!(answer, CommandAnswer::Ruled { verdict: Verdict::Allow, .. }) {
            return Effect::Stops;
        }
        let (day, user) = (world.clock / (86_400 * SECOND), self.handles[&at].user);
        self.executions.entry(at).or_insert(Execution { amount, day, user, may_have_paid: true }).may_have_paid =
            conduct != Conduct::Fail;
        let status = match conduct {
            Conduct::Succeed | Conduct::Hold => Completion::Success,
            Conduct::Fail => Completion::Failure,
            Conduct::Doubt => Completion::Unknown,
            Conduct::Suspend => Completion::Suspended,
            Conduct::Crash => return Effect::Runs(amount),
        };
        self.complete(world, redeem, status, String::new());
        Effect::Runs(amount)
    }

    fn complete(&self, world: &mut World, Redeem { decision_id, seq, .. }: Redeem, status: Completion, output: String) {
        let (content_type, (taint, fulfilled)) = ("application/json".into(), Default::default());
        let complete = Complete {
            decision_id,
            seq,
            status,
            duration_ms: 1,
            content_type,
            output: output.into_bytes(),
            redacted: None,
            taint,
            fulfilled,
            usage: None,
        };
        let answer = world.send(self.agent(), CommandBody::Execution(Box::new(ExecutionCommand::Complete(complete))));
        assert!(matches!(answer, CommandAnswer::Ruled { verdict: Verdict::Allow, .. }), "{answer:?}");
    }

    fn vote(&mut self, world: &mut World, at: usize, approver: usize, vote: Vote) -> Effect {
        let action = match vote {
            Vote::Approve => ApprovalAction::Approve,
            Vote::Deny => ApprovalAction::DenyWithMessage(b"not this one".to_vec()),
            Vote::Modify(amount) => ApprovalAction::Modify(inputs(amount)),
            Vote::Ask => ApprovalAction::RequestMoreInfo,
        };
        let approval = self.handles[&at].approval.clone();
        let body = ApprovalCommand {
            approval: approval.clone(),
            action,
            conditions: Vec::new(),
            justification: b"why?".to_vec(),
        };
        let command = world.command(self.approver(approver), CommandBody::Approval(Box::new(body)));
        let counted = ("counted".to_owned(), "true".to_owned());
        let is_counted =
            matches!(self.send(world, command, at), CommandAnswer::Ruled { details, .. } if details.contains(&counted));
        if is_counted && vote == Vote::Ask && self.version >= 13 {
            world.must(
                self.agent(),
                CommandBody::AnswerQuestion(Box::new(QuestionAnswer::new(approval, None, b"so".to_vec()))),
            );
        }
        Effect::Counted(is_counted)
    }
}
