//! Finds a person's payloads by their text, erases them, and checks the receipt. [`end_user_data`] reads them for the person.
//!
//! [`search`] selects the payloads, [`Receipt::plan`] stores that selection, and [`Receipt::complete`] erases it. An interrupted erasure
//! continues from the receipt alone, after [`Receipt::reconcile`] has compared it with the ledger.

mod end_user;
mod erase;
mod error;
mod findings;
mod limits;
mod permanent;
mod reader;
mod receipt;
mod search;

pub use end_user::{Content, EndUserData, EndUserOptions, Item};
pub use error::ErasureError;
pub use findings::{Finding, Findings, Reason};
pub use receipt::{Contents, Planned, Receipt};
pub use search::{Scope, end_user_data, search};
