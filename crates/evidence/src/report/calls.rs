//! The calls of a report, by the reading rules of its format.

use assent_calls::{Call, CallRecord, CallTracker, MalformedEntry, Tracker};
use assent_ledger::entry::EntryView;
use assent_ledger::ids::Time;

use super::figures::Column;
use crate::statement::PageFormat;

/// A call and where it is counted.
pub struct Counted {
    pub call: Call,
    pub column: Column,
    /// The time that determines its period; `None` if it began before the entries.
    pub time: Option<Time>,
    /// The label of its tool.
    pub tool: String,
}

impl From<Call> for Counted {
    fn from(call: Call) -> Counted {
        Counted { column: Column::of(&call), time: Some(call.time), tool: call.decision.tool.clone(), call }
    }
}

impl From<CallRecord> for Counted {
    fn from(record: CallRecord) -> Counted {
        let column = Column::of_record(&record);
        let tool = match (record.decision.tool.as_str(), record.effective_tool()) {
            (requested, ran) if requested == ran => ran.to_owned(),
            (requested, ran) => format!("{requested} -> {ran}"),
        };
        Counted { column, time: (!record.is_partial).then_some(record.requested_at), tool, call: Call::clone(&record) }
    }
}

/// The tracker of a format.
pub enum Calls {
    V1(Tracker),
    V2(CallTracker),
}

impl Calls {
    pub fn new(format: PageFormat) -> Calls {
        if format == PageFormat::ReportV1 { Calls::V1(Tracker::default()) } else { Calls::V2(CallTracker::default()) }
    }

    pub fn apply(&mut self, entry: &EntryView<'_>) -> Result<Vec<Counted>, MalformedEntry> {
        Ok(match self {
            Calls::V1(tracker) => tracker.apply(entry)?.into_iter().map(Counted::from).collect(),
            Calls::V2(tracker) => tracker.apply(entry)?.into_iter().map(Counted::from).collect(),
        })
    }

    /// Removes the calls that are not closed.
    pub fn take_open(&mut self) -> Vec<Counted> {
        match self {
            Calls::V1(tracker) => std::mem::take(tracker).into_open().map(Counted::from).collect(),
            Calls::V2(tracker) => std::mem::take(tracker).into_open().map(Counted::from).collect(),
        }
    }
}
