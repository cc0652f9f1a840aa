//! The point at which an operator stops a restore. A Raft entry is applied whole or not at all, so that the result is a state that the ledger had.

use assent_ledger::ids::{Seq, Time, TreeSize};

/// The first entry or time that a restore leaves out, whichever comes first. The default leaves out nothing.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Stop {
    entry: Option<Seq>,
    time: Option<Time>,
}

/// The reason why a source was not read to its end.
#[derive(Debug, Clone, Copy)]
pub enum Halt {
    /// The next Raft entry is at or after the stop.
    Reached,
    /// The store has passed the stop, which shows only afterwards. The restore must start over with this earlier one.
    Passed(Stop),
}

impl Stop {
    /// Stops before the entry with this `seq`, and before the first command at or after this time.
    pub fn before(entry: Option<Seq>, time: Option<Time>) -> Self {
        Stop { entry, time }
    }

    /// The same time, with at most `size` entries.
    pub(super) fn at_size(self, size: u64) -> Self {
        Stop { entry: Some(Seq(size)), ..self }
    }

    /// Whether a ledger of this size, whose last entry has this time, contains an entry to leave out.
    pub(super) fn is_passed(self, size: TreeSize, last: Time) -> bool {
        self.entry.is_some_and(|entry| size.0 > entry.0) || self.time.is_some_and(|time| last >= time)
    }

    /// Whether a ledger of this size must not apply the next Raft entry, whose commands have these times.
    pub(super) fn is_reached(self, size: TreeSize, times: impl FnOnce() -> Vec<Time>) -> bool {
        self.entry.is_some_and(|entry| size.0 >= entry.0)
            || self.time.is_some_and(|time| times().into_iter().any(|command| command >= time))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_named_entry_and_time_are_left_out() {
        let entry = Stop::before(Some(Seq(7)), None);
        assert_eq!([6, 7].map(|size| entry.is_reached(TreeSize(size), Vec::new)), [false, true]);
        assert_eq!([7, 8].map(|size| entry.is_passed(TreeSize(size), Time(0))), [false, true]);
        let time = Stop::before(None, Some(Time(50))).at_size(9);
        assert_eq!([49, 50].map(|last| time.is_reached(TreeSize(1), || vec![Time(1), Time(last)])), [false, true]);
        assert_eq!([49, 50].map(|last| time.is_passed(TreeSize(1), Time(last))), [false, true]);
        assert!(!Stop::default().is_passed(TreeSize(u64::MAX), Time(u64::MAX)));
    }
}
