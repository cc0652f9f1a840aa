//! Whom the root key vouches for. A node without that may vote, for its vote only helps; but clients would not believe what it signs, so
//! that it leads only until an endorsed one can.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use assent_kernel::command::{CommandBody, ControlCommand};
use assent_kernel::state::keys::KeyEvent;
use assent_kernel::state::{Record, StateKey, StateRead};
use assent_ledger::ids::{NodeId, TreeSize};
use assent_ledger::keys::Role;

use super::leadership::Leadership;
use crate::consensus::outcome::{ApiError, with_message};

/// How often a node checks whether it leads without being endorsed.
pub(crate) const LOOK_EVERY: Duration = Duration::from_millis(500);

/// The nodes whose receipt and cosigner keys hold at a size. The record has only what the root key signed: it was checked when it was applied.
fn endorsed(events: &[KeyEvent], size: TreeSize) -> BTreeSet<NodeId> {
    let mut until = BTreeMap::new();
    for event in events {
        // Only a key's latest interval matters: an earlier one may be added afterwards, for a seal that waits.
        match event {
            KeyEvent::Endorsed(key) => {
                let interval = (key.node, key.from_size, key.to_size);
                let latest = until.entry((key.role, &key.public_key)).or_insert(interval);
                if latest.1 < key.from_size {
                    *latest = interval;
                }
            }
            KeyEvent::Retired(key) => {
                let latest = until.get_mut(&(key.role, &key.public_key));
                if let Some((_, _, to)) = latest.filter(|(_, from, _)| *from <= key.to_size) {
                    *to = Some(key.to_size);
                }
            }
        }
    }
    let holding = |role: Role| {
        let of_role = until.iter().filter(move |((of, _), _)| *of == role);
        let holds = of_role.filter(|(_, (_, _, to))| to.is_none_or(|to| size <= to));
        holds.filter_map(|(_, (node, ..))| *node).collect::<BTreeSet<_>>()
    };
    holding(Role::Receipt).intersection(&holding(Role::Cosigner)).copied().collect()
}

impl Leadership {
    /// The nodes whose keys are endorsed; `None` before there is a ledger.
    pub fn endorsed_nodes(&self) -> Option<BTreeSet<NodeId>> {
        let view = self.store.view();
        view.ledger()?;
        let record = view.get(&StateKey::Keyring);
        let events = match record.as_deref() {
            Some(Record::Keyring(record)) => record.events.as_slice(),
            _ => &[],
        };
        Some(endorsed(events, self.store.progress().borrow().size))
    }

    /// The nodes that had a key endorsed at any time, including those whose keys are retired.
    pub fn ever_endorsed_nodes(&self) -> BTreeSet<NodeId> {
        let node = |event: &KeyEvent| match event {
            KeyEvent::Endorsed(key) => key.node,
            KeyEvent::Retired(_) => None,
        };
        match self.store.view().get(&StateKey::Keyring).as_deref() {
            Some(Record::Keyring(record)) => record.events.iter().filter_map(node).collect(),
            _ => BTreeSet::new(),
        }
    }

    /// Whether clients believe what this node signs. Before there is a ledger there is nothing to sign.
    pub fn is_endorsed(&self) -> bool {
        // Asked for each command: a positive answer is cached for `LOOK_EVERY`.
        let known = self.endorsed.load(Ordering::Acquire);
        known
            || self.endorsed_nodes().is_none_or(|nodes| {
                let found = nodes.contains(&self.id);
                self.endorsed.store(found, Ordering::Release);
                found
            })
    }

    /// The voters whose keys are not endorsed.
    pub fn unendorsed_voters(&self) -> Vec<NodeId> {
        let Some(endorsed) = self.endorsed_nodes() else { return Vec::new() };
        self.voters().into_keys().map(NodeId).filter(|voter| !endorsed.contains(voter)).collect()
    }

    /// How many voters can co-sign.
    pub fn signers(&self) -> usize {
        self.voters().len().saturating_sub(self.unendorsed_voters().len())
    }

    /// The warning for health while fewer voters can co-sign than the genesis requires.
    pub fn too_few_signers(&self) -> Option<String> {
        let (signers, quorum) = (self.signers(), self.store.view().ledger()?.quorum);
        let voters = Some(self.voters()).filter(|voters| voters.contains_key(&self.id.0))?;
        if signers < quorum as usize {
            return Some(format!(
                "nothing is sealed or anchored: a seal needs {quorum} cosignatures, but the endorsed voters can provide {signers}; add or endorse nodes"
            ));
        }
        let progress = self.store.progress().borrow().clone();
        let sealed = Some(progress.sealed).filter(|sealed| progress.cosigned < *sealed)?;
        let keyring = self.store.keyring()?.ok()?;
        let cosigners = keyring.keys().filter(|key| key.role == Role::Cosigner && key.valid_at(sealed));
        let signers = cosigners.filter(|key| key.node.is_some_and(|node| voters.contains_key(&node.0))).count();
        (signers < quorum as usize).then(|| {
            format!(
                "nothing is sealed or anchored: the seal of size {sealed} needs {quorum} cosignatures, but the voters that are endorsed \
                 for that size can provide {signers}; run assent cluster endorse"
            )
        })
    }

    /// Refuses what an unendorsed leader would have to sign receipts for; the endorsement itself passes, and so does the recovery of the
    /// operator who submits it.
    pub fn admits_as_endorsed(&self, command: &CommandBody) -> Result<(), ApiError> {
        let recovers =
            matches!(command, CommandBody::Control(asked) if matches!(**asked, ControlCommand::RecoverOperator { .. }));
        if recovers || matches!(command, CommandBody::EndorseKey(_) | CommandBody::RetireKey(_)) || self.is_endorsed() {
            return Ok(());
        }
        let why = format!("the keys of the leader, node {}, are not endorsed: assent cluster endorse", self.id);
        Err(if self.signers() > 0 { with_message(ApiError::no_leader(), why) } else { ApiError::held(&why) })
    }
}

/// Hands leadership on whenever this node's keys are not endorsed. It may have to lead for a moment: when it alone has the newest
/// entries, the others get them from it.
pub(crate) async fn hand_over_while_unendorsed(leadership: Arc<Leadership>) {
    loop {
        // The keys may have been retired since.
        leadership.endorsed.store(false, Ordering::Release);
        if !leadership.is_endorsed() && leadership.is_leader() && leadership.signers() > 0 {
            leadership.hand_over().await;
        }
        if !leadership.shutdown.sleep(LOOK_EVERY).await {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use assent_ledger::endorse::{Grant, endorse, retire};
    use assent_ledger::ids::Origin;
    use assent_ledger::keys::SecretKey;

    #[test]
    fn both_keys_have_to_hold() {
        let (origin, root) = (Origin::new("assent.test/one").unwrap(), SecretKey::from_seed(&[1; 32]));
        let key = |seed: u8| SecretKey::from_seed(&[seed; 32]).public();
        let endorse = |seed, role, node| {
            let grant = Grant { role, node: Some(NodeId(node)), from_size: TreeSize(0), to_size: None };
            KeyEvent::Endorsed(endorse(&origin, &root, key(seed), grant).unwrap())
        };
        let name = Role::Cosigner.key_name(&origin, Some(NodeId(2))).unwrap();
        let events = [
            endorse(2, Role::Receipt, 1),
            endorse(3, Role::Cosigner, 1),
            endorse(4, Role::Receipt, 2),
            endorse(5, Role::Cosigner, 2),
            endorse(6, Role::Receipt, 3),
            KeyEvent::Retired(retire(&origin, &root, Role::Cosigner, &name, key(5), TreeSize(9))),
        ];
        assert_eq!(endorsed(&events, TreeSize(9)), [NodeId(1), NodeId(2)].into());
        assert_eq!(endorsed(&events, TreeSize(10)), [NodeId(1)].into(), "node 2 has been retired, 3 has one key only");
    }
}
