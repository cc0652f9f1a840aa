//! A batch and its bytes, in two versions. Both begin with the version and the number of commands.
//!
//! In version 1 each command follows after its length. In version 2, which needs kernel version 10, each has a tag:
//!
//! ```text
//! 0  the command after its length
//! 1  a call: version, request id and stamp; its envelope; its inputs and its context, each after its length
//! 2  the same without the context, which is that of the call before it
//! ```
//!
//! The envelope is all from the caller to the content type. Of it stand how many of its first and of its last bytes are those of the call before it,
//! in one byte each, and the bytes in between after their length. Inputs share nothing: the length of a Raft entry must not tell what they hold.

use super::Command;
use super::layout::{CallBytes, HEAD_BYTES};
use crate::codec::{CodecError, Reader, Writer};
use crate::limits::{BATCH_BYTES_MAX, COMMANDS_PER_BATCH_MAX};

const PLAIN_VERSION: u8 = 1;
const COMPACT_VERSION: u8 = 2;
const WHOLE: u8 = 0;
const CALL: u8 = 1;
const CALL_IN_SAME_CONTEXT: u8 = 2;
/// Bytes of a length or a count.
const COUNT_BYTES: usize = 4;

/// The commands that one Raft entry carries; they are applied in their order, each on its own merits.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Batch {
    /// The commands.
    pub commands: Vec<Command>,
}

impl Batch {
    /// Bytes that a batch has besides its commands: its version and their count.
    pub const FRAME_BYTES: usize = 1 + COUNT_BYTES;
    /// Bytes that a batch has before each command: its length.
    pub const COMMAND_FRAME_BYTES: usize = COUNT_BYTES;

    /// The batch's bytes.
    pub fn encode(&self) -> Vec<u8> {
        let commands: Vec<Vec<u8>> = self.commands.iter().map(Command::encode).collect();
        Batch::frame(&commands)
    }

    /// The bytes of the batch that has these commands, each of them encoded already.
    pub fn frame(commands: &[impl AsRef<[u8]>]) -> Vec<u8> {
        let mut writer = begin(PLAIN_VERSION, commands);
        for command in commands {
            writer.bytes(command.as_ref());
        }
        writer.finish()
    }

    /// The same without what a call repeats of the one before it; never longer. Programs without kernel version 10 cannot read it.
    pub fn frame_compact(commands: &[impl AsRef<[u8]>]) -> Vec<u8> {
        let (mut writer, mut before) = (begin(COMPACT_VERSION, commands), CallBytes::default());
        for command in commands {
            match CallBytes::of(command.as_ref()) {
                Some(call) => write_call(&mut writer, &call, &std::mem::replace(&mut before, call)),
                None => {
                    writer.u8(WHOLE);
                    writer.bytes(command.as_ref());
                }
            }
        }
        Some(writer.finish())
            .filter(|compact| compact.len() < plain_bytes(commands))
            .unwrap_or_else(|| Batch::frame(commands))
    }

    /// How many commands an encoded batch says that it has.
    pub fn count(bytes: &[u8]) -> usize {
        bytes.get(1..).and_then(<[u8]>::first_chunk).map_or(0, |count| u32::from_be_bytes(*count) as usize)
    }

    /// In what a batch is too large for every replica; such a batch is never applied, not even in part.
    ///
    /// This decides what a committed batch comes to, so it never changes: all releases must agree, whatever longer batches a later version
    /// of the format may allow.
    pub fn excess(bytes: &[u8]) -> Option<CodecError> {
        let (got, max) = (bytes.len(), BATCH_BYTES_MAX);
        if got > max {
            return Some(CodecError::TooLong { what: "a batch", got, max });
        }
        let mut reader = Reader::versioned(bytes, "a batch", PLAIN_VERSION).ok()?;
        let counted = reader.count("a batch's commands", COMMANDS_PER_BATCH_MAX);
        counted.err().filter(|error| matches!(error, CodecError::TooLong { .. }))
    }

    /// Reads a batch of either version; any bytes are safe.
    pub fn decode(bytes: &[u8]) -> Result<Batch, CodecError> {
        if let Some(excess) = Batch::excess(bytes) {
            return Err(excess);
        }
        let (mut commands, mut expanded) = (Vec::new(), Expanded::default());
        walk(bytes, |framed| {
            commands.push(Command::decode(match framed {
                Framed::Whole(command) => command,
                Framed::Call(call) => expanded.call(&call)?,
            })?);
            Ok(())
        })?;
        Ok(Batch { commands })
    }
}

fn plain_bytes(commands: &[impl AsRef<[u8]>]) -> usize {
    Batch::FRAME_BYTES + commands.iter().map(|command| COUNT_BYTES + command.as_ref().len()).sum::<usize>()
}

fn begin(version: u8, commands: &[impl AsRef<[u8]>]) -> Writer {
    let mut writer = Writer::with_capacity(plain_bytes(commands));
    writer.u8(version);
    writer.count(commands.len());
    writer
}

fn write_call(writer: &mut Writer, call: &CallBytes<'_>, before: &CallBytes<'_>) {
    let first = shared(call.envelope.iter(), before.envelope.iter());
    let rest = call.envelope.split_at(first).1;
    let last = shared(rest.iter().rev(), before.envelope.iter().rev());
    let is_same_context = call.context == before.context;
    writer.u8(if is_same_context { CALL_IN_SAME_CONTEXT } else { CALL });
    writer.fixed(call.head);
    writer.short_count(first);
    writer.short_count(last);
    writer.bytes(rest.split_at(rest.len() - last).0);
    writer.bytes(call.inputs);
    if !is_same_context {
        writer.bytes(call.context);
    }
}

/// How many bytes are the same, as far as one byte can count.
fn shared<'a>(one: impl Iterator<Item = &'a u8>, other: impl Iterator<Item = &'a u8>) -> usize {
    one.zip(other).take(usize::from(u8::MAX)).take_while(|(one, other)| one == other).count()
}

/// A command as a batch has it.
pub(super) enum Framed<'a> {
    Whole(&'a [u8]),
    Call(CompactCall<'a>),
}

/// A call without what it shares with the one before it.
pub(super) struct CompactCall<'a> {
    head: &'a [u8],
    first: usize,
    last: usize,
    between: &'a [u8],
    inputs: &'a [u8],
    context: &'a [u8],
}

/// Goes through the commands of a batch without reading them.
pub(super) fn walk<'a>(
    batch: &'a [u8],
    mut take: impl FnMut(Framed<'a>) -> Result<(), CodecError>,
) -> Result<(), CodecError> {
    let (what, is_compact) = ("a command", batch.first() == Some(&COMPACT_VERSION));
    let mut reader = Reader::versioned(batch, "a batch", if is_compact { COMPACT_VERSION } else { PLAIN_VERSION })?;
    let mut context: &[u8] = &[];
    for _ in 0..reader.count("a batch's commands", COMMANDS_PER_BATCH_MAX)? {
        take(match if is_compact { reader.u8(what)? } else { WHOLE } {
            WHOLE => Framed::Whole(reader.bytes(what, BATCH_BYTES_MAX)?),
            tag @ (CALL | CALL_IN_SAME_CONTEXT) => {
                let head = reader.take(HEAD_BYTES, what)?;
                let [first, last] = reader.fixed(what)?.map(usize::from);
                let (between, inputs) = (reader.bytes(what, BATCH_BYTES_MAX)?, reader.bytes(what, BATCH_BYTES_MAX)?);
                if tag == CALL {
                    context = reader.bytes(what, BATCH_BYTES_MAX)?;
                }
                Framed::Call(CompactCall { head, first, last, between, inputs, context })
            }
            got => return Err(CodecError::Choice { what, got: u64::from(got) }),
        })?;
    }
    reader.finish()
}

/// Makes calls whole again, one after the other.
#[derive(Default)]
struct Expanded {
    envelope: Vec<u8>,
    /// Where the next envelope is put together.
    spare: Vec<u8>,
    command: Vec<u8>,
    /// Of all calls so far. A short batch must not stand for more than a long one may hold.
    bytes: usize,
}

impl Expanded {
    fn call(&mut self, call: &CompactCall<'_>) -> Result<&[u8], CodecError> {
        let before = &self.envelope;
        let last = before.len().checked_sub(call.last).and_then(|from| before.get(from..));
        let (first, last) =
            before.get(..call.first).zip(last).ok_or(CodecError::Invalid { what: "a call's envelope" })?;
        self.spare.clear();
        [first, call.between, last].into_iter().for_each(|part| self.spare.extend_from_slice(part));
        core::mem::swap(&mut self.envelope, &mut self.spare);
        let whole = CallBytes { head: call.head, envelope: &self.envelope, inputs: call.inputs, context: call.context };
        whole.write_over(&mut self.command);
        self.bytes += self.command.len();
        if self.bytes > BATCH_BYTES_MAX {
            return Err(CodecError::TooLong { what: "a batch's calls", got: self.bytes, max: BATCH_BYTES_MAX });
        }
        Ok(&self.command)
    }
}
