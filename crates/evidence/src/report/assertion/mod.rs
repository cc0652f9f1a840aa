//! Assertions that something did not happen, and their evaluation over a tenant's entries.

mod checker;
mod finding;
mod inquiry;
mod pattern;
mod result;
mod syntax;
mod tally;
mod topic;

pub(super) use checker::Checker;
pub use checker::{Arguments, WantedPayload};
pub use result::{AssertionResult, Cause, EntryList, Status};
pub use syntax::{Assertion, AssertionError, Quote, Stage, parse_assertions};
