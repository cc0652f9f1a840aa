//! Between the wire and the kernel: commands as they are admitted, answers as they are sent.

pub mod answers;
pub mod cluster;
pub mod state;
pub mod terms;

use assent_kernel::command::{Caller, Command};
use assent_kernel::stamp::Stamp;
use assent_requests::{Ask, Malformed, field};

use super::errors;
use crate::consensus::outcome::ApiError;

impl From<Malformed> for ApiError {
    fn from(Malformed(message): Malformed) -> ApiError {
        ApiError::malformed(message)
    }
}

/// A field that is not what it must be.
pub fn wrong(field: &str, what: impl std::fmt::Display, right: impl std::fmt::Display) -> ApiError {
    field::wrong(field, what, right).into()
}

/// The command that a caller asks for. Its fields are checked here, before anything is done for it.
pub fn command(request: impl Ask, caller: Caller, stamp: Stamp) -> Result<Command, ApiError> {
    let (request_id, body) = request.ask()?;
    admitted(Command { request_id, stamp, caller, body })
}

/// The kernel's own check of a command's fields.
pub fn admitted(command: Command) -> Result<Command, ApiError> {
    match command.check() {
        Ok(()) => Ok(command),
        Err(refusal) => Err(errors::refused(&refusal)),
    }
}
