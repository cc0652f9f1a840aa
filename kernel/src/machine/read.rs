//! The first stage of applying: what follows from a command alone. It needs no state, and so runs ahead of deciding.

use assent_ledger::hash::Hash;
use assent_ledger::payload::commit;

use crate::codec::Writer;
use crate::command::{Batch, Command, CommandBody, Evaluate};
use crate::event::{Event, EventBody, INPUT_ROLE};
use crate::evolve::digest_of_inputs;
use crate::refusal::Refusal;
use crate::stamp::Purpose;
use crate::state::keys::CallDigest;
use crate::value::{Object, parse_object};

/// Longer arguments are parsed again when they are decided: their values can take thirty times their bytes, and whole batches wait.
const KEPT_INPUTS_BYTES_MAX: usize = 4 << 10;

/// A batch that is ready to be decided.
pub struct ReadBatch {
    pub(super) batch: Batch,
    pub(super) readings: Vec<Result<Reading, Refusal>>,
}

impl ReadBatch {
    /// Checks, parses and hashes each command.
    pub fn new(batch: Batch) -> Self {
        ReadBatch { readings: read(&batch), batch }
    }

    /// Its commands, in their order.
    pub fn commands(&self) -> &[Command] {
        &self.batch.commands
    }
}

/// What is known of a command whose shape is right.
pub(super) struct Reading {
    /// As of [`Command::content_hash`].
    pub(super) content: Hash,
    pub(super) call: Option<CallReading>,
}

/// What is known of a call's arguments.
pub(super) struct CallReading {
    pub(super) arguments: Option<Object>,
    pub(super) digest: CallDigest,
    /// Holds when the arguments are the first payload of their command.
    pub(super) commitment: Hash,
}

/// One reading for each command, or why its shape is refused.
pub(super) fn read(batch: &Batch) -> Vec<Result<Reading, Refusal>> {
    let mut scratch = Writer::new();
    batch.commands.iter().map(|command| Reading::of(command, &mut scratch)).collect()
}

impl Reading {
    fn of(command: &Command, scratch: &mut Writer) -> Result<Reading, Refusal> {
        command.check()?;
        let call = evaluate(command).map(|Evaluate { tool, inputs, .. }| {
            let arguments = parse_object(inputs).ok();
            CallReading {
                digest: digest_of_inputs(tool, inputs, arguments.as_ref()),
                arguments: arguments.filter(|_| inputs.len() <= KEPT_INPUTS_BYTES_MAX),
                commitment: commit(&command.stamp.derive(Purpose::Salt, 0), inputs),
            }
        });
        Ok(Reading { content: command.content_hash_in(scratch), call })
    }

    /// The reading of the command's call, if the event decides that very call. An approver may have changed the arguments.
    pub(super) fn call_of(&self, command: &Command, event: &Event) -> Option<&CallReading> {
        let (EventBody::Decision(body), asked) = (&event.body, evaluate(command)?) else { return None };
        let input = event.payloads.first().filter(|payload| payload.role == INPUT_ROLE)?;
        self.call.as_ref().filter(|_| body.tool == asked.tool && input.bytes == asked.inputs)
    }
}

fn evaluate(command: &Command) -> Option<&Evaluate> {
    match &command.body {
        CommandBody::Evaluate(evaluate) => Some(evaluate),
        _ => None,
    }
}
