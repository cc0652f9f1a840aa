//! Queues commands with the batcher, waits for their results, and builds responses from committed data only.

use std::sync::Arc;
use std::time::Instant;

use assent_kernel::command::{Command, RequestId};
use assent_kernel::decide::{denial_after_vote, successor_of_answered};
use assent_kernel::denial::Denial;
use assent_kernel::event::{EventBody, REPLACEMENT_ROLE};
use assent_kernel::machine::{AppliedEntry, CommandAnswer, DecidedBatch, Machine};
use assent_kernel::reason::ReasonCode;
use assent_kernel::state::keys::DecisionTerms;
use assent_kernel::verdict::Verdict;
use assent_ledger::entry::EntryView;
use assent_ledger::ids::{Seq, TenantId};
use assent_ledger::payload::portable;
use assent_proto::v1::{CommandResponse, EvaluateResponse, RulingResponse};
use assent_telemetry::call;
use tokio::time;

use super::errors::ResponseError;
use super::in_flight::RequestKey;
use super::quotas::Admission;
use super::{Api, convert, errors, traced};
use crate::consensus::batcher::{CommandResult, PendingResult};
use crate::consensus::outcome::ApiError;

/// A command in the batcher's queue.
pub struct QueuedCommand {
    id: RequestId,
    since: Instant,
    settled: Settlement,
}

/// The source of a command's result.
enum Settlement {
    Pending(PendingResult),
    /// Admission found it in the state.
    Known(Box<CommandAnswer>),
}

impl QueuedCommand {
    fn new(command: &Command, settled: Settlement) -> Self {
        QueuedCommand { id: command.request_id, since: Instant::now(), settled }
    }
}

/// Former name of [`QueuedCommand`].
pub type Queued = QueuedCommand;

impl Api {
    /// Queues a command immediately, so that a tenant's commands are proposed in the order of the calls.
    ///
    /// A queued command proceeds even if its caller disconnects, and stays marked as in flight until it has a result.
    pub(super) fn queue(&self, command: &Command) -> Result<QueuedCommand, ApiError> {
        self.queue_admitted(command, self.admit([command])?)
    }

    /// The same for a caller that had work to do after admission.
    pub(super) fn queue_admitted(&self, command: &Command, admission: Admission<1>) -> Result<QueuedCommand, ApiError> {
        self.node.admits_as_endorsed(&command.body)?;
        let settled = match admission {
            Admission::Granted(reservation) => {
                let held = (self.under_way.enter(RequestKey::of(command)), reservation);
                Settlement::Pending(self.node.batcher().queue(command, held)?)
            }
            Admission::Answered([answer]) => Settlement::Known(answer),
        };
        Ok(QueuedCommand::new(command, settled))
    }

    /// Queues two commands that are committed together, the second directly after the first.
    pub(super) fn queue_both(&self, first: &Command, second: &Command) -> Result<[QueuedCommand; 2], ApiError> {
        self.node.admits_as_endorsed(&second.body)?;
        let [one, other] = match self.admit([first, second])? {
            Admission::Granted(reservation) => {
                let held = [(first, None), (second, Some(reservation))]
                    .map(|(command, reservation)| (self.under_way.enter(RequestKey::of(command)), reservation));
                self.node.batcher().queue_both([first, second], held)?.map(Settlement::Pending)
            }
            Admission::Answered(answers) => answers.map(Settlement::Known),
        };
        Ok([QueuedCommand::new(first, one), QueuedCommand::new(second, other)])
    }

    /// Waits for a queued command's result.
    pub(super) async fn settled(&self, queued: QueuedCommand) -> Result<(RequestId, CommandResult), ApiError> {
        let left = self.request_timeout().saturating_sub(queued.since.elapsed());
        let pending = match queued.settled {
            Settlement::Pending(pending) => pending,
            Settlement::Known(answer) => return Ok((queued.id, self.without_batch(*answer))),
        };
        let settled = match time::timeout(left, pending).await {
            // Once a command was with the batcher, a fence says nothing against its having been committed.
            Ok(Err(error)) if error.code == "FENCED" => return Err(errors::after_commit(error)),
            Ok(settled) => settled?,
            Err(_) => return Err(errors::timed_out()),
        };
        self.metrics.committed(&settled, queued.since.elapsed());
        call::stage("answer");
        // A node that was fenced off in the meantime does not vouch for what it applied.
        match self.node.fence().reason() {
            Some(reason) => Err(errors::after_commit(ApiError::fenced(&reason))),
            None => Ok((queued.id, settled)),
        }
    }

    /// The result of a command that recorded nothing. Its response is built from the store, like that of any retry.
    fn without_batch(&self, answer: CommandAnswer) -> CommandResult {
        let batch = Machine::new(self.node.origin().clone()).record(DecidedBatch::default(), portable);
        CommandResult { answer, receipts: Arc::new(self.node.receipts().batch(&batch)), batch: Arc::new(batch) }
    }

    /// Queues a command and waits for it.
    pub(super) async fn submit(&self, command: Command) -> Result<(RequestId, CommandResult), ApiError> {
        let queued = self.queue(&command)?;
        drop(command);
        self.settled(queued).await
    }

    /// The answer to an evaluation.
    pub(super) fn decision(&self, id: RequestId, settled: &CommandResult) -> Result<EvaluateResponse, ApiError> {
        match &settled.answer {
            CommandAnswer::Decided { seq, verdict, codes, terms, replayed, .. } => {
                let receipt = self.receipt(*seq, settled, *replayed).map_err(errors::after_commit)?;
                let replacement = match made_now(settled, *seq, *replayed) {
                    Some((entry, _)) => payload_of(entry, REPLACEMENT_ROLE).unwrap_or_default(),
                    None => self.replacement(*seq, terms).map_err(errors::after_commit)?,
                };
                self.metrics.decided(*verdict, *replayed);
                traced::decided(settled);
                let response = convert::answers::response(id, &settled.answer, receipt, replacement)?;
                let detail = match (verdict, made_now(settled, *seq, *replayed)) {
                    (Verdict::Deny, Some((entry, EventBody::Decision(decision)))) => {
                        let (tenant, run_id) = (&entry.tenant, entry.run_id.as_deref());
                        self.detail_for(&Denial { tenant, run_id, decision, payload: &|role| payload_of(entry, role) })
                    }
                    (Verdict::Deny, _) => {
                        self.detail_of_stored(*seq).or_else(|| Some(codes.first()?.description().to_owned()))
                    }
                    _ => None,
                };
                let pass_ratio_milli = match made_now(settled, *seq, *replayed) {
                    Some((_, EventBody::Decision(decision))) => decision.pass_ratio_milli,
                    _ => self.pass_ratio_of_stored(*seq).map_err(errors::after_commit)?,
                };
                Ok(EvaluateResponse { detail: detail.unwrap_or_default(), pass_ratio_milli, ..response })
            }
            CommandAnswer::Refused(refusal) => Err(errors::refused(refusal)),
            CommandAnswer::Recorded { .. } | CommandAnswer::Ruled { .. } => {
                Err(errors::after_commit(ResponseError::MissingDecision.into()))
            }
        }
    }

    /// The answer to what an agent or a person asks for besides calls.
    pub(super) fn ruling(&self, request_id: &str, settled: &CommandResult) -> Result<RulingResponse, ApiError> {
        let request_id = request_id.to_owned();
        match &settled.answer {
            CommandAnswer::Ruled { seq, event_id, verdict, codes, details, replayed } => Ok(RulingResponse {
                request_id,
                event_id: event_id.clone(),
                verdict: convert::answers::verdict(*verdict).into(),
                codes: codes.iter().map(convert::answers::reason).collect(),
                seq: seq.0,
                details: convert::terms::details(&self.details(*seq, codes, details)),
                replayed: *replayed,
                receipt: self.receipt(*seq, settled, *replayed).map_err(errors::after_commit)?.into(),
                value: Vec::new().into(),
            }),
            CommandAnswer::Decided { seq, decision_id, verdict, codes, replayed, .. } => Ok(RulingResponse {
                request_id,
                event_id: decision_id.clone(),
                verdict: convert::answers::verdict(*verdict).into(),
                codes: codes.iter().map(convert::answers::reason).collect(),
                seq: seq.0,
                details: Vec::new(),
                replayed: *replayed,
                receipt: self.receipt(*seq, settled, *replayed).map_err(errors::after_commit)?.into(),
                value: Vec::new().into(),
            }),
            CommandAnswer::Recorded { first_seq, count, replayed } => {
                let seq = first_seq.0.saturating_add(u64::from(*count).saturating_sub(1));
                Ok(RulingResponse { request_id, seq, replayed: *replayed, ..RulingResponse::default() })
            }
            CommandAnswer::Refused(refusal) => Err(errors::refused(refusal)),
        }
    }

    /// A ruling's details. The vote that ends an approval also gets the approval that replaces it, or the reason why the call was denied after all.
    fn details(&self, seq: Seq, codes: &[ReasonCode], ruled: &[(String, String)]) -> Vec<(String, String)> {
        let mut details = ruled.to_vec();
        let is_approved = codes.contains(&ReasonCode::Approved);
        if (is_approved || codes.contains(&ReasonCode::ApprovalVoid))
            && let Ok(Some(leaf)) = self.node.store().entry(seq)
        {
            let view = self.node.store().view();
            details.extend(successor_of_answered(view.as_ref(), &leaf).map(|id| ("successor".to_owned(), id)));
            if let Some(codes) = denial_after_vote(view.as_ref(), &leaf).filter(|_| is_approved) {
                let names: Vec<_> = codes.iter().map(|code| code.name()).collect();
                details.push(("denied".to_owned(), names.join(" ")));
            }
        }
        details
    }

    /// The answer to any other command.
    pub(super) fn recorded(&self, settled: &CommandResult) -> Result<CommandResponse, ApiError> {
        match &settled.answer {
            CommandAnswer::Recorded { first_seq, count, replayed } => {
                Ok(CommandResponse { first_seq: first_seq.0, entries: *count, replayed: *replayed })
            }
            CommandAnswer::Refused(refusal) => Err(errors::refused(refusal)),
            CommandAnswer::Decided { .. } | CommandAnswer::Ruled { .. } => {
                Err(errors::after_commit(ResponseError::UnexpectedDecision.into()))
            }
        }
    }

    /// The receipt of an entry: of its batch when it was committed with it, of its own when it was committed earlier.
    pub(super) fn receipt(&self, seq: Seq, settled: &CommandResult, replayed: bool) -> Result<Vec<u8>, ApiError> {
        if replayed {
            return self.receipt_of_stored(seq);
        }
        let entry = settled.batch.entry(seq);
        let (entry, _) = entry.ok_or(ResponseError::NotInBatch(seq))?;
        settled.receipts.receipt(seq, &entry.leaf)
    }

    /// The arguments that run in place of a call that was decided earlier. Empty when the call runs as it is, and when they were erased.
    pub(super) fn replacement(&self, seq: Seq, terms: &DecisionTerms) -> Result<Vec<u8>, ApiError> {
        if terms.replacement.is_none() {
            return Ok(Vec::new());
        }
        let leaf = self.node.store().entry(seq).map_err(errors::storage)?.unwrap_or_default();
        let entry = EntryView::parse(&leaf).map_err(|error| ResponseError::MalformedEntry(seq, error))?;
        let tenant = TenantId::new(entry.tenant).map_err(ResponseError::MalformedTenant)?;
        let Some(payload) = entry.payloads().find(|payload| payload.role == REPLACEMENT_ROLE) else {
            return Ok(Vec::new());
        };
        let opened = self.node.store().payload(&tenant, &payload.commitment).map_err(errors::storage)?;
        Ok(opened.map(|opened| opened.bytes.to_vec()).unwrap_or_default())
    }

    /// The contract's pass ratio in an entry that was committed earlier.
    pub(super) fn pass_ratio_of_stored(&self, seq: Seq) -> Result<Option<u32>, ApiError> {
        let leaf = self.node.store().entry(seq).map_err(errors::storage)?.ok_or(ResponseError::MissingEntry(seq))?;
        let entry = EntryView::parse(&leaf).map_err(|error| ResponseError::MalformedEntry(seq, error))?;
        let ratio = entry.body_value().ok().and_then(|body| body.get("pass_ratio_milli")?.as_int());
        Ok(ratio.and_then(|milli| u32::try_from(milli).ok()))
    }

    /// The receipt of an entry that was committed earlier.
    pub(super) fn receipt_of_stored(&self, seq: Seq) -> Result<Vec<u8>, ApiError> {
        let leaf = self.node.store().entry(seq).map_err(errors::storage)?;
        let leaf = leaf.ok_or(ResponseError::MissingEntry(seq))?;
        self.node.receipts().single(seq, &leaf)
    }
}

/// The entry that an answer is about, when the command made it: a repeated answer is about an earlier one, which the store has.
fn made_now(settled: &CommandResult, seq: Seq, replayed: bool) -> Option<(&AppliedEntry, &EventBody)> {
    settled.batch.entry(seq).filter(|_| !replayed)
}

fn payload_of(entry: &AppliedEntry, role: &str) -> Option<Vec<u8>> {
    let payload = entry.payloads.iter().find(|payload| payload.role == role)?;
    payload.open().ok().map(|opened| opened.bytes.to_vec())
}
