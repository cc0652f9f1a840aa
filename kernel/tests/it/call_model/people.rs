//! The reference model of who may vote, as docs/operating/people.md describes it. Each of three people has two identities.

use super::history::Change;

pub const IDENTITIES: usize = 6;

/// The subject of an identity.
pub fn subject(identity: usize) -> String {
    format!("staff:{}-{}", super::history::APPROVERS[identity / 2], identity % 2)
}

#[derive(Debug, Clone, Copy, Default)]
struct Identity {
    has_joined: bool,
    is_in_group: bool,
    is_disabled: bool,
    is_separate: bool,
    disabled_at: u64,
}

/// An unlinking, with the moment before which the person's votes were void then.
#[derive(Debug, Clone, Copy)]
struct Unlinking {
    person: usize,
    at: u64,
    void_before: u64,
}

#[derive(Debug, Default)]
pub struct People {
    identities: [Identity; IDENTITIES],
    linked: [bool; IDENTITIES / 2],
    unlinkings: Vec<Unlinking>,
    owner: Option<usize>,
    /// Former owners of the agent, each with the moment of the change.
    former_owners: Vec<(usize, u64)>,
    moment: u64,
}

impl People {
    pub fn tick(&mut self) -> u64 {
        self.moment += 1;
        self.moment
    }

    pub fn has_joined(&self, identity: usize) -> bool {
        self.identities[identity].has_joined
    }

    pub fn is_in_group(&self, identity: usize) -> bool {
        self.identities[identity].is_in_group
    }

    fn group(&self, identity: usize) -> Vec<usize> {
        [identity].into_iter().chain(self.linked[identity / 2].then_some(identity ^ 1)).collect()
    }

    /// Applies a change, and returns whether the ledger accepts it.
    pub fn apply(&mut self, identity: usize, change: Change) -> bool {
        let (now, person, own, twin) =
            (self.tick(), identity / 2, self.identities[identity], self.identities[identity ^ 1]);
        match change {
            Change::SignIn { .. } if own.is_disabled => return false,
            Change::SignIn { is_in_group } => {
                // Both identities show the same verified claim.
                let links = twin.has_joined && !own.is_separate && !twin.is_separate;
                if links && twin.is_disabled {
                    return false;
                }
                self.linked[person] |= links;
                self.identities[identity] = Identity { has_joined: true, is_in_group, ..own };
            }
            Change::Leave | Change::Return if own.is_disabled == (change == Change::Leave) => return false,
            Change::Leave | Change::Return => {
                for known in self.group(identity) {
                    let known = &mut self.identities[known];
                    known.is_disabled = change == Change::Leave;
                    known.disabled_at = if known.is_disabled { now } else { known.disabled_at };
                }
            }
            Change::Link if self.linked[person] || own.is_disabled || twin.is_disabled => return false,
            Change::Link => self.linked[person] = true,
            Change::Unlink if own.is_separate && !self.linked[person] => return false,
            Change::Unlink => {
                let void_before = if own.is_disabled { u64::MAX } else { own.disabled_at.max(twin.disabled_at) };
                self.unlinkings.extend(self.linked[person].then_some(Unlinking { person, at: now, void_before }));
                (self.linked[person], self.identities[identity].is_separate) = (false, true);
            }
            Change::Own if self.owner == Some(identity) => return false,
            Change::Own => self.former_owners.extend(self.owner.replace(identity).map(|former| (former, now))),
        }
        true
    }

    fn unlinkings(&self, identity: usize, began: u64) -> impl Iterator<Item = &Unlinking> {
        self.unlinkings.iter().filter(move |known| known.person == identity / 2 && known.at > began)
    }

    /// Whether two identities are one voter for a call that began at some moment.
    pub fn are_one(&self, one: usize, other: usize, began: u64) -> bool {
        one == other || (one == other ^ 1 && (self.linked[one / 2] || self.unlinkings(one, began).next().is_some()))
    }

    /// Whether a vote that is cast at some moment counts now.
    pub fn counts(&self, (identity, cast): (usize, u64), began: u64) -> bool {
        let former = self.former_owners.iter().filter(|(_, ended)| *ended > began).map(|(owner, _)| *owner);
        let disabled = self.group(identity).into_iter().map(|known| self.identities[known].disabled_at);
        self.is_in_group(identity)
            && !self.identities[identity].is_disabled
            && !former.chain(self.owner).any(|owner| self.are_one(identity, owner, began))
            && disabled.chain(self.unlinkings(identity, began).map(|known| known.void_before)).all(|void| void < cast)
    }
}
