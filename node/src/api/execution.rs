//! The service `Execution`: redeeming decisions, and completing what was redeemed.

use assent_kernel::command::{Caller, CommandBody, Ended, ExecutionCommand, Redeem, RequestId};
use assent_kernel::decide::request_hash;
use assent_kernel::event::{EventBody, INPUT_ROLE, REPLACEMENT_ROLE};
use assent_kernel::replay::Recorded;
use assent_kernel::rules;
use assent_kernel::state::{StateKey, StateRead};
use assent_kernel::value;
use assent_kernel::verdict::Verdict;
use assent_ledger::hash::Hash;
use assent_ledger::ids::Seq;
use assent_proto::v1::execution_server::Execution;
use assent_proto::{plain_commands_of, v1};
use assent_requests::{Ask, decisions_seq};
use tonic::{Request, Response};

use super::commands::{CommandParts, ServiceResult, command_service};
use super::{Api, convert, errors};
use crate::consensus::outcome::ApiError;

plain_commands_of!(Execution, command_service, {
    /// Serves `Execution`.
    ExecutionService: Execution by execution, ruled -> RulingResponse {
        async fn redeem(&self, request: Request<v1::RedeemRequest>) -> ServiceResult<v1::RulingResponse> {
            let id = request.get_ref().request_id.clone();
            let make = |api: &Api, asked: v1::RedeemRequest, caller: &Caller| api.redeem(asked, caller);
            let at_leader = |channel, asked| async move { super::forward::execution(channel).redeem(asked).await };
            let done = self.api.command_as(request, make, |api, settled| api.ruling(&id, settled), at_leader).await;
            done.map(Response::new).map_err(|e| self.api.failed(e))
        }
    }
});

/// So many entries of a run are looked through for what became of a decision.
const LOOKED_AT_MAX: usize = 4_096;

impl Api {
    /// The command that redeems a decision: of a digest that the executor computed, or of the call that it is about to make.
    fn redeem(&self, mut asked: v1::RedeemRequest, caller: &Caller) -> CommandParts {
        decisions_seq(asked.seq)?;
        match (asked.request_hash.is_empty(), asked.call.take()) {
            (false, None) => {}
            (true, Some(call)) => {
                asked.request_hash = self.hash_of_call(Seq(asked.seq), call, caller)?.0.to_vec().into();
            }
            _ => {
                return Err(convert::wrong(
                    "request_hash",
                    "and call are both set or both missing",
                    "set if and only if call is missing",
                ));
            }
        }
        let (request_id, body) = asked.ask()?;
        Ok((request_id, self.with_what_became(body, caller)?))
    }

    /// A redemption of what does not wait any more says what became of it, as far as the record tells.
    fn with_what_became(&self, body: CommandBody, caller: &Caller) -> Result<CommandBody, ApiError> {
        let CommandBody::Execution(asked) = &body else { return Ok(body) };
        let ExecutionCommand::Redeem(redeem) = &**asked else { return Ok(body) };
        let ended = match self.ended(redeem, caller)? {
            Some(ended) => ExecutionCommand::RedeemEnded { redeem: redeem.clone(), ended },
            None => return Ok(body),
        };
        let body = CommandBody::Execution(Box::new(ended));
        // Before the version that knows it is in force, nothing is said.
        let known = rules::admits(self.node.store().view().as_ref(), &body).is_ok();
        Ok(if known { body } else { CommandBody::Execution(Box::new(ExecutionCommand::Redeem(redeem.clone()))) })
    }

    fn ended(&self, redeem: &Redeem, caller: &Caller) -> Result<Option<Ended>, ApiError> {
        let (store, seq) = (self.node.store(), redeem.seq);
        if store.view().get(&StateKey::Outstanding(seq.0)).is_some() {
            return Ok(None);
        }
        let found = self.decision_at(seq, caller)?.filter(|found| found.entry.event_id == redeem.decision_id);
        let Some(found) = found else { return Ok(None) };
        let Some(run) = &found.entry.run_id else { return Ok(None) };
        let later = store.run_entries(&caller.tenant, run, Seq(seq.0 + 1), LOOKED_AT_MAX).map_err(errors::storage)?;
        let leaves = later.into_iter().filter_map(|later| store.local_entry(later).transpose());
        found.ended(leaves, self.node.stamp().time).map_err(errors::storage)
    }

    /// The digest of a call as the decision at `seq` would have it. Whether it is what was decided, the kernel says.
    fn hash_of_call(&self, seq: Seq, mut call: v1::EvaluateRequest, caller: &Caller) -> Result<Hash, ApiError> {
        let stamp = self.node.stamp();
        call.request_id = RequestId::new(stamp.time.0 / 1000, [0; 10]).to_string();
        let command = convert::command(call, caller.clone(), stamp)?;
        let subject = command.subject().map(str::to_owned);
        let CommandBody::Evaluate(mut evaluate) = command.body else {
            return Err(ApiError::internal("the call is not an evaluation"));
        };
        // Where no decision of the tenant stands there is nothing to redeem, which the kernel says, on the record.
        let mut schema = None;
        if let Some(found) = self.decision_at(seq, caller)? {
            let Some(EventBody::Decision(decision)) = &found.body else {
                return Err(ApiError::internal("no decision"));
            };
            let bundles = self.node.store().bundles();
            let _turn = bundles.try_turn(&caller.tenant, &[decision.bundle]).map_err(|_| ApiError::overloaded())?;
            let bundle = decision.bundle.and_then(|hash| self.node.store().view().bundle(&hash));
            schema = bundle.and_then(|bundle| bundle.tool(&evaluate.tool).map(|tool| tool.schema_hash()));
            let replaced = decision.effective == Verdict::Compute;
            let role = if replaced { REPLACEMENT_ROLE } else { INPUT_ROLE };
            if let Some(recorded) = self.as_recorded(&found, role, &evaluate.inputs)? {
                evaluate.inputs = recorded;
            }
        }
        Ok(request_hash(&caller.tenant, subject.as_deref(), &evaluate, schema.as_ref()))
    }

    /// The recorded inputs that may run, if they say the same as these. Whoever parses a call and writes it again changes its spaces, the order of its members and
    /// how its numbers are written, and the digest is one of bytes. Nothing where they were erased.
    fn as_recorded(&self, found: &Recorded, role: &str, inputs: &[u8]) -> Result<Option<Vec<u8>>, ApiError> {
        let (Ok(asked), Some(commitment)) = (value::parse_object(inputs), found.commitment(role)) else {
            return Ok(None);
        };
        let recorded = self.node.store().payload(&found.entry.tenant, commitment).map_err(errors::storage)?;
        let says_the_same = |bytes: &[u8]| value::parse_object(bytes).is_ok_and(|recorded| recorded == asked);
        Ok(recorded.filter(|recorded| says_the_same(&recorded.bytes)).map(|recorded| recorded.bytes.to_vec()))
    }

    /// The decision of the caller's tenant at a position. One that can still be redeemed is never pruned.
    fn decision_at(&self, seq: Seq, caller: &Caller) -> Result<Option<Recorded>, ApiError> {
        let Some(leaf) = self.node.store().local_entry(seq).map_err(errors::storage)? else { return Ok(None) };
        let recorded = Recorded::read(&leaf).map_err(|e| ApiError::internal(e.to_string()))?;
        let is_decision = matches!(recorded.body, Some(EventBody::Decision(_)));
        Ok(Some(recorded).filter(|found| is_decision && found.entry.tenant == caller.tenant))
    }
}
