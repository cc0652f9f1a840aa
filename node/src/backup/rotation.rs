//! Key rotation in the backup: a pure amendment of the retention plan. New copies displace the files under a previous storage key, so the
//! backup stays restorable throughout and no file is rewritten in place.

use std::collections::BTreeSet;

use super::plan::{Plan, Reason};
use super::vault::WrittenUnder;

/// The files that may be under a previous key.
pub struct OldFiles {
    /// The index and key of each readable copy, oldest first.
    pub copies: Vec<(u64, WrittenUnder)>,
    /// The keys of the log pieces that earlier leaders may have written; `None` for a piece that has not been read yet.
    pub pieces: BTreeSet<Option<WrittenUnder>>,
    /// Whether there are parts that no copy uses.
    pub has_unused_parts: bool,
}

impl OldFiles {
    /// Whether the newest copy is sound and nothing waits to be deleted.
    fn is_settled(&self, plan: &Plan) -> bool {
        !self.has_unused_parts && plan.is_idle()
    }

    fn has_other_key(&self) -> bool {
        self.copies.iter().any(|(_, key)| *key == WrittenUnder::OtherKey)
            || self.pieces.contains(&Some(WrittenUnder::OtherKey))
    }

    /// Whether every file is known to be under the active key.
    pub fn are_gone(&self, plan: &Plan) -> bool {
        self.is_settled(plan) && !self.has_other_key() && !self.pieces.contains(&None)
    }

    /// Asks for another copy while old files remain. `applied` is the index of the leader's last applied entry.
    pub fn amend(&self, plan: Plan, applied: u64) -> Plan {
        // A copy of the same entries would only replace the newest one.
        let helps = self.copies.last().is_some_and(|(index, key)| *key == WrittenUnder::OtherKey || applied > *index);
        if self.is_settled(&plan) && self.has_other_key() && helps { Plan::Copy(Reason::Rotation) } else { plan }
    }
}

#[cfg(test)]
mod tests {
    use super::WrittenUnder::{ActiveKey, OtherKey};
    use super::*;

    #[test]
    fn copies_are_written_until_every_file_is_known_to_be_under_the_active_key() {
        let idle = || Plan::Delete { copies: Vec::new(), pieces: Vec::new() };
        for (keys, piece, applied, copies, are_gone) in [
            ([OtherKey, OtherKey], Some(OtherKey), 20, true, false),
            ([OtherKey, ActiveKey], Some(ActiveKey), 21, true, false),
            ([OtherKey, ActiveKey], Some(ActiveKey), 20, false, false),
            ([ActiveKey, ActiveKey], Some(OtherKey), 21, true, false),
            ([ActiveKey, ActiveKey], None, 21, false, false),
            ([ActiveKey, ActiveKey], Some(ActiveKey), 21, false, true),
        ] {
            let old = OldFiles {
                copies: [10, 20].into_iter().zip(keys).collect(),
                pieces: [piece].into(),
                has_unused_parts: false,
            };
            let expected = if copies { Plan::Copy(Reason::Rotation) } else { idle() };
            assert_eq!((old.amend(idle(), applied), old.are_gone(&idle())), (expected, are_gone), "{keys:?} {piece:?}");
            for first in [Plan::Delete { copies: vec![1], pieces: Vec::new() }, Plan::Copy(Reason::Repair)] {
                assert!(!old.are_gone(&first));
                assert_eq!(old.amend(first.clone(), applied), first);
            }
        }
    }
}
