//! Where the parts of an encoded command lie, found without reading the rest of it.

use super::batch::{Framed, walk};
use super::{COMMAND_VERSION, Command, Role};
use crate::codec::{CodecError, Coded, Reader};
use crate::limits::{BATCH_BYTES_MAX, BUNDLE_BYTES_MAX, TEXT_BYTES_MAX};

/// The version in one byte, the request id in 16, the stamp's time in 8 and its seed in 32.
pub(super) const HEAD_BYTES: usize = 1 + 16 + 8 + 32;
/// The numbers of some kinds of commands.
const OFFER_BUNDLE: u8 = 7;
const ACTIVATE_BUNDLE: u8 = 8;
const EVALUATE: u8 = 11;
const SET_RUNTIME_RULES: u8 = 41;

/// The commands of an encoded batch that offer or activate a bundle or set runtime rules, in their order. The others are not decoded. Bytes
/// that are no batch have none.
pub fn policy_commands(batch: &[u8]) -> Vec<Command> {
    let mut found = Vec::new();
    let walked = walk(batch, |framed| {
        if let Framed::Whole(command) = framed
            && matches!(up_to_body(command)?.1, OFFER_BUNDLE | ACTIVATE_BUNDLE | SET_RUNTIME_RULES)
        {
            found.push(Command::decode(command)?);
        }
        Ok(())
    });
    walked.map(|()| found).unwrap_or_default()
}

/// The sources of the bundles that an encoded batch offers, in their order, but not of callers whose role may offer none. A node compiles them
/// beside apply. Bytes that are no batch offer nothing: whether they are one is for [`super::Batch::decode`] to say.
pub fn offered_sources(batch: &[u8]) -> Vec<&[u8]> {
    let mut found = Vec::new();
    let walked = walk(batch, |framed| {
        if let Framed::Whole(command) = framed {
            found.extend(source_of(command)?);
        }
        Ok(())
    });
    walked.map(|()| found).unwrap_or_default()
}

fn source_of(command: &[u8]) -> Result<Option<&[u8]>, CodecError> {
    let (role, kind, mut reader) = up_to_body(command)?;
    if kind != OFFER_BUNDLE || ![Role::Operator, Role::TenantAdmin].contains(&role) {
        return Ok(None);
    }
    skip_text(&mut reader)?;
    reader.bytes("the bundle's source", BUNDLE_BYTES_MAX).map(Some)
}

/// The bytes of a command that asks for a call.
#[derive(Clone, Copy, Default)]
pub(super) struct CallBytes<'a> {
    pub(super) head: &'a [u8],
    /// From the caller to the content type.
    pub(super) envelope: &'a [u8],
    /// Without their length.
    pub(super) inputs: &'a [u8],
    pub(super) context: &'a [u8],
}

impl<'a> CallBytes<'a> {
    /// Nothing for any other command.
    pub(super) fn of(command: &'a [u8]) -> Option<Self> {
        let (_, EVALUATE, mut reader) = up_to_body(command).ok()? else { return None };
        // Environment; run, trace, the agent's three, subject; tool and content type.
        for is_optional in [false, true, true, true, true, true, true, false, false] {
            if !is_optional || reader.bool("a string").ok()? {
                skip_text(&mut reader).ok()?;
            }
        }
        let (head, envelope) = command.get(..command.len() - reader.left().len())?.split_at_checked(HEAD_BYTES)?;
        let inputs = reader.bytes("the inputs", BATCH_BYTES_MAX).ok()?;
        Some(CallBytes { head, envelope, inputs, context: reader.left() })
    }

    /// Replaces `out` by the command.
    pub(super) fn write_over(&self, out: &mut Vec<u8>) {
        let length = u32::try_from(self.inputs.len()).unwrap_or(u32::MAX).to_be_bytes();
        out.clear();
        for part in [self.head, self.envelope, &length, self.inputs, self.context] {
            out.extend_from_slice(part);
        }
    }
}

/// Passes over the head and the caller, whose texts are not checked. Gives the caller's role and the command's kind.
fn up_to_body(command: &[u8]) -> Result<(Role, u8, Reader<'_>), CodecError> {
    let mut reader = Reader::versioned(command, "a command", COMMAND_VERSION)?;
    reader.take(HEAD_BYTES - 1, "the request id and the stamp")?;
    skip_text(&mut reader)?;
    reader.option("the caller's subject", skip_text)?;
    reader.take(1, "the caller's attestation")?;
    let role = Role::read(&mut reader, "the caller's role")?;
    skip_text(&mut reader)?;
    Ok((role, reader.u8("a command's kind")?, reader))
}

fn skip_text(reader: &mut Reader<'_>) -> Result<(), CodecError> {
    reader.bytes("a string", TEXT_BYTES_MAX).map(drop)
}
