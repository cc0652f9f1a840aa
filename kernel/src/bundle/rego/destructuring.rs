//! Makes an object pattern match only objects with exactly its keys, as in OPA. regorus ignores additional keys.

use std::collections::{BTreeMap, BTreeSet};

use regorus::Value as Rego;
use regorus::rvm::Program;
use regorus::rvm::instructions::{GuardMode, Instruction};

/// A stop that receives a pattern's member and the matched object, and the number of the pattern's keys.
pub(super) type SizeCheck = (Instruction, usize);

/// One check for each pattern, by the address of the guard that it precedes.
pub(super) fn size_checks(program: &Program) -> BTreeMap<usize, SizeCheck> {
    let span = |pc: usize| {
        let span = program.instruction_spans.get(pc)?.as_ref()?;
        Some((span.source_index, span.line, span.column, span.length))
    };
    let mut patterns: BTreeMap<_, (usize, u8, BTreeSet<u8>)> = BTreeMap::new();
    for (pc, pair) in program.instructions.windows(2).enumerate() {
        let guard = pc.saturating_add(1);
        // `_ = x.a` has the same instructions, but with different spans.
        if let [
            Instruction::IndexLiteral { dest, container, .. } | Instruction::Index { dest, container, .. },
            Instruction::Guard { register, mode: GuardMode::NotUndefined },
        ] = *pair
            && dest == register
            && span(pc) == span(guard)
        {
            patterns.entry((span(pc), container)).or_insert((guard, dest, BTreeSet::new())).2.insert(dest);
        }
    }
    patterns
        .into_iter()
        .map(|((_, id), (pc, dest, members))| (pc, (Instruction::HostAwait { dest, arg: dest, id }, members.len())))
        .collect()
}

/// The result of a check: `member`, or undefined if `matched` is an object with more than `keys` keys.
pub(super) fn member(member: &Rego, matched: &Rego, keys: usize) -> Rego {
    if matched.as_object().is_ok_and(|object| object.len() > keys) { Rego::Undefined } else { member.clone() }
}
