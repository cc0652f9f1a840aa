//! Tool calls assembled from ledger entries, conditions on their arguments, and text search in payloads.
//!
//! The crate is pure: the command line, the console's index, reports and the offline verifier get the same calls from the same entries. Give the
//! entries to a [`CallTracker`], and read each call's [`CallState`] from the [`CallRecord`]s that it returns.

mod amounts;
mod approval;
pub mod as_text;
pub mod body;
mod call;
mod condition;
mod decision;
mod frozen;
mod hidden;
pub mod kind;
pub mod limits;
mod outcome;
mod plural;
mod record;
mod reference;
mod search;
mod state;
mod tracker;
mod void;
mod votes;

pub use amounts::{Amount, Amounts};
pub use approval::{Approval, Vote};
pub use body::Body;
pub use call::{CONFIRM_AT_KEYBOARD, Call, KEYBOARD_VERDICT, verdict_text};
pub use condition::{ArgumentPath, Cause, Condition, ConditionError, Truth, normalized};
pub use decision::{Agent, Claim, Decision, Effects, Identity, Rules};
pub use frozen::{MalformedEntry, Tracker};
pub use hidden::is_hidden;
pub use outcome::Outcome;
pub use plural::{counted, counted_as};
pub use record::CallRecord;
pub use reference::{PayloadRef, Position};
pub use search::{Occurrence, SearchError, TextSearch};
pub use state::{CallState, Expiry};
pub use tracker::CallTracker;
pub use votes::Validity;
