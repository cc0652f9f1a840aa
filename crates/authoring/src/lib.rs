//! Tools for policy authors, shared by `assent policy` and the console: [`explain`] a call, [`suggest`] a policy from recorded calls, and
//! [`preview`] a draft's effect on recorded calls. Nothing here writes to the ledger.

mod error;
mod explain;
pub mod limits;
pub mod outline;
pub mod preview;
mod reader;
mod suggest;

pub use error::AuthoringError;
pub use explain::{ExplainContext, ExplainError, FactsError, explain, explain_in, read_facts};
pub use reader::Reader;
pub use suggest::{Suggestion, SuggestionRequest, suggest};
