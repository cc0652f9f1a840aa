//! Reports: a tenant's period in figures, with assertions. The format is in `docs/formats/report.md`.
//!
//! `assent report` and `assent-verify report` both pass the chain files through a [`Reporter`].
//!
//! Formats `report/1` and `report/2` are frozen: any change to the page or the findings invalidates existing reports, including a change in what
//! `assent-calls` derives from the same entries. `testdata/evidence` pins them.

mod assertion;
mod calls;
mod chain;
mod changes;
mod discards;
mod figures;
pub mod limits;
mod page;
mod period;
mod ranking;
mod reporter;
mod statement;
mod supporting;
mod wording;

pub use assertion::{
    Arguments, Assertion, AssertionError, AssertionResult, Cause, EntryList, Quote, Stage, Status, WantedPayload,
    parse_assertions,
};
pub(crate) use figures::Column;
pub use period::{calendar_name, calendar_period};
pub use reporter::{Report, Reporter};
pub use statement::ReportStatement;
pub(crate) use wording::counted;

/// The path of the chain file with this index, from 0.
pub fn chain_path(index: usize) -> String {
    format!("chain/{index:04}.jsonl")
}

/// The path of that file's findings. It exists only if there are any.
pub fn findings_path(index: usize) -> String {
    format!("findings/{index:04}.txt")
}
