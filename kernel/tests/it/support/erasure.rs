//! Erases payloads by role, and searches a ledger for what an erasure should have removed.

use assent_kernel::command::ControlCommand;
use assent_kernel::event::EventBody;
use assent_kernel::replay::{Finding, Recorded};
use assent_ledger::hash::Hash;
use assent_ledger::ids::Seq;

use super::{World, admin, control, tenant};
use crate::replay::{record, run};

/// The payloads of a role, oldest first.
pub fn payloads(world: &World, role: &str) -> Vec<(Seq, Hash)> {
    let entries = world.leaves.iter().map(|leaf| Recorded::read(leaf).unwrap());
    entries.filter_map(|recorded| Some((recorded.entry.seq, *recorded.commitment(role)?))).collect()
}

pub fn erase(world: &mut World, (seq, commitment): (Seq, Hash)) {
    let (tenant, justification) = (tenant("acme"), Vec::new());
    world.must(admin("acme"), control(ControlCommand::ErasePayload { tenant, seq, commitment, justification }));
}

pub fn erase_all(world: &mut World, role: &str) {
    payloads(world, role).into_iter().for_each(|payload| erase(world, payload));
}

fn contains(bytes: &[u8], text: &str) -> bool {
    bytes.windows(text.len()).any(|part| part == text.as_bytes())
}

/// Whether a leaf from position `from` on contains the text.
pub fn in_leaves(world: &World, from: usize, text: &str) -> bool {
    world.leaves[from..].iter().any(|leaf| contains(leaf, text))
}

/// Whether a state key or record contains the text.
pub fn in_state(world: &World, text: &str) -> bool {
    world.state.export().iter().any(|(key, record)| contains(key, text) || contains(record, text))
}

/// Requires that a replay without the erased payloads skips something and finds no contradiction.
pub fn replays_without_erased(world: &World) {
    let (entries, mut book) = record(world);
    for recorded in &entries {
        if let Some(EventBody::PayloadErased(body)) = &recorded.body {
            book.erased.insert(body.commitment);
        }
    }
    let (summary, found) = run(&entries, &book);
    let contradictions: Vec<&Finding> = found.iter().filter(|finding| finding.what.contradicts()).collect();
    assert!(contradictions.is_empty() && summary.not_replayable > 0, "{contradictions:?}");
}
