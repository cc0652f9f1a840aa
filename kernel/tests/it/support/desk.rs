//! Calls with their results, one step at a time, for the tests of facts and budgets.

use assent_kernel::command::{
    Caller, CommandBody, Complete, Completion, Evaluate, ExecutionCommand, RequestId, RunCommand,
};
use assent_kernel::denial::Denial;
use assent_kernel::event::{PolicyDecision, StepKind};
use assent_kernel::machine::CommandAnswer;
use assent_kernel::reason::ReasonCode;
use assent_kernel::replay::Payloads;
use assent_kernel::verdict::Verdict;
use assent_ledger::ids::Seq;

use super::calls::{in_run, last_decision};
use super::runs::run;
use super::spending::{complete, me, ruled};
use super::{SECOND, World, evaluate, node, tenant};
use crate::replay::record;

pub const DAY: u64 = 86_400 * SECOND;

/// A decided call.
pub struct Ticket {
    pub decision: PolicyDecision,
    pub seq: Seq,
    id: String,
    request: RequestId,
    caller: Caller,
    subject: Option<String>,
}

/// A call in `run-1`.
pub fn call(tool: &str, inputs: &str) -> Evaluate {
    in_run(tool, inputs, "run-1")
}

pub fn request(world: &mut World, call: Evaluate) -> Ticket {
    request_as(world, me(), call)
}

pub fn request_as(world: &mut World, caller: Caller, call: Evaluate) -> Ticket {
    let subject = call.subject.clone();
    let command = world.command(caller.clone(), evaluate(call));
    let request = command.request_id;
    let answer = world.send_command(command);
    let CommandAnswer::Decided { decision_id, seq, .. } = answer else { panic!("{answer:?}") };
    Ticket { decision: last_decision(world), seq, id: decision_id, request, caller, subject }
}

impl Ticket {
    pub fn redeem(&self, world: &mut World) -> Vec<ReasonCode> {
        assert!(self.decision.effective >= Verdict::Compute, "{:?}", self.decision);
        let (evaluated, subject) = (self.request, self.subject.clone());
        let redeem = ExecutionCommand::RedeemEvaluated { evaluated, subject, audience: None };
        ruled(world.send(self.caller.clone(), CommandBody::Execution(Box::new(redeem)))).1
    }

    pub fn outcome(&self, status: Completion, output: &str) -> Complete {
        Complete {
            decision_id: self.id.clone(),
            seq: self.seq,
            status,
            duration_ms: 1,
            content_type: "application/json".into(),
            output: output.into(),
            redacted: None,
            taint: Vec::new(),
            fulfilled: Vec::new(),
            usage: None,
        }
    }

    pub fn report(&self, world: &mut World, outcome: Complete) {
        assert_eq!(ruled(world.send(self.caller.clone(), complete(outcome))).0, Verdict::Allow);
    }

    pub fn finish(&self, world: &mut World, status: Completion, output: &str) {
        self.report(world, self.outcome(status, output));
    }
}

/// Requests and redeems a call that must be allowed.
pub fn start(world: &mut World, call: Evaluate) -> Ticket {
    let ticket = request(world, call);
    assert_eq!(ticket.redeem(world), [ReasonCode::Redeemed]);
    ticket
}

/// Runs a call that must be allowed, with this result.
pub fn perform(world: &mut World, call: Evaluate, output: &str) {
    start(world, call).finish(world, Completion::Success, output);
}

pub fn verdict(world: &mut World, call: Evaluate) -> Verdict {
    request(world, call).decision.verdict
}

pub fn codes(world: &mut World, call: Evaluate) -> Vec<ReasonCode> {
    request(world, call).decision.codes
}

pub fn user_input(run_id: &str, text: &str) -> CommandBody {
    run(RunCommand::RecordStep {
        run_id: run_id.into(),
        subject: Some("agent-1".into()),
        kind: StepKind::UserInput,
        source: None,
        labels: Vec::new(),
        content_type: "text/plain".into(),
        content: text.into(),
    })
}

pub fn user_input_of(end_user: &str, run_id: &str, text: &str) -> CommandBody {
    let CommandBody::Run(step) = user_input(run_id, text) else { unreachable!() };
    run(step.written_by(end_user.into()).unwrap())
}

/// A payload of the last entry.
pub fn last_payload(world: &World, role: &str) -> Option<Vec<u8>> {
    let (entries, book) = record(world);
    let commitment = entries.last()?.commitment(role)?;
    book.payload(&tenant("acme"), commitment).bytes().map(<[u8]>::to_vec)
}

/// What the agent is told about a call that is denied.
pub fn detail(world: &mut World, call: Evaluate) -> String {
    let decision = request(world, call).decision;
    let payload = |role: &str| last_payload(world, role);
    Denial { tenant: &tenant("acme"), run_id: None, decision: &decision, payload: &payload }
        .detail(&world.state)
        .unwrap()
}

/// Lets time pass, and ticks until nothing is left to expire.
pub fn wait(world: &mut World, micros: u64) {
    world.clock += micros;
    while matches!(world.send(node(), CommandBody::Tick), CommandAnswer::Recorded { count: 1.., .. }) {}
}
