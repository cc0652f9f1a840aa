//! Compares the reader of calls, on which every listing and report rests, with the model and the tool's own record.

use std::collections::BTreeMap;

use assent_calls::{CallRecord, CallTracker};
use assent_ledger::entry::EntryView;
use assent_ledger::ids::Time;

use super::driver::Driver;
use super::model::Model;
use crate::support::World;

/// The calls of all tenants, as an auditor reads them.
#[derive(Default)]
pub struct Reader {
    tracker: CallTracker,
    calls: BTreeMap<u64, CallRecord>,
    read: usize,
}

impl Reader {
    pub fn catch_up(&mut self, world: &World) {
        for leaf in &world.leaves[self.read..] {
            let changed = self.tracker.apply(&EntryView::parse(leaf).unwrap()).unwrap();
            self.calls.extend(changed.into_iter().map(|call| (call.id, call)));
        }
        self.read = world.leaves.len();
    }

    /// The difference in number, state or amount between a tenant's calls here, in the model and in the tool's record.
    pub fn difference(&self, now: Time, model: &Model, driver: &Driver) -> Option<String> {
        let own = self
            .calls
            .values()
            .filter(|call| call.tenant == driver.tenant && call.decision.tool == "refund")
            .map(|call| call.clone().at(now));
        let read: Vec<_> = own
            .map(|call| {
                let ran =
                    call.arguments().filter(|_| call.has_started()).map(|payload| driver.amounts[&payload.commitment]);
                (call.state.name().to_owned(), ran)
            })
            .collect();
        let ran = |at| driver.executions.get(&at).map(|execution| execution.amount);
        let states =
            model.calls.iter().enumerate().map(|(at, call)| (format!("{:?}", call.state).to_lowercase(), ran(at)));
        let expected: Vec<_> = states.collect();
        (read != expected).then(|| format!("read {read:?}, expected {expected:?}"))
    }
}
