//! Instructions that the cross-check inserts, so that a body fails where it does in OPA.

use std::collections::{BTreeMap, BTreeSet};

use regorus::Value as Rego;
use regorus::rvm::Program;
use regorus::rvm::instructions::{GuardMode, Instruction};
use regorus::rvm::program::RuleType;

/// The shape of a destructuring pattern. regorus ignores an object's additional keys, and takes any collection for an array.
#[derive(Debug, Clone, Copy)]
pub(super) enum Pattern {
    Array,
    Object { keys: usize },
}

impl Pattern {
    pub(super) fn fits(self, value: &Rego) -> bool {
        match self {
            Pattern::Array => matches!(value, Rego::Array(_)),
            Pattern::Object { keys } => !value.as_object().is_ok_and(|object| object.len() > keys),
        }
    }
}

/// The insertions, by the address of the instruction that they precede.
#[derive(Default)]
pub(super) struct Corrections {
    /// Stops that make their argument undefined unless their identifier fits the pattern.
    pub(super) patterns: BTreeMap<usize, (Instruction, Pattern)>,
    /// Registers that must be defined.
    pub(super) defined: BTreeMap<usize, Vec<u8>>,
    /// Whether they can change the result of a program whose source already has its guards.
    pub(super) are_needed: bool,
}

impl Corrections {
    pub(super) fn of(program: &Program) -> Corrections {
        let mut found = Corrections { patterns: object_patterns(program), ..Corrections::default() };
        let (mut rule, mut has_loop) = (None, false);
        for (pc, instruction) in program.instructions.iter().enumerate() {
            let next = pc.saturating_add(1);
            let (registers, is_needed) = match (*instruction, rule) {
                (Instruction::RuleInit { rule_index, result_reg }, _) => {
                    let info = program.rule_infos.get(usize::from(rule_index));
                    rule = info.filter(|info| info.rule_type == RuleType::Complete).map(|_| result_reg);
                    has_loop = false;
                    continue;
                }
                (Instruction::LoopStart { .. }, _) => {
                    has_loop = true;
                    continue;
                }
                (Instruction::Count { dest, collection: id }, _) => {
                    found.patterns.insert(next, (Instruction::HostAwait { dest, arg: dest, id }, Pattern::Array));
                    continue;
                }
                // A body without a value, such as a loop without a match, must fall through to its `else`.
                (Instruction::RuleReturn {}, Some(result)) => (vec![result], false),
                // A later iteration must not replace the value with an undefined one.
                (Instruction::Move { dest, src }, Some(result)) if dest == result => {
                    let before = program.instructions.get(pc.saturating_sub(1));
                    let is_true = matches!(before, Some(Instruction::LoadBool { dest, .. }) if *dest == src);
                    (vec![src], has_loop && !is_true)
                }
                (Instruction::ObjectSet { key, value, .. }, _) => (vec![key, value], true),
                (Instruction::ComprehensionYield { value_reg, key_reg }, _) => {
                    (key_reg.into_iter().chain([value_reg]).collect(), false)
                }
                (Instruction::Contains { collection, value, .. }, _) => {
                    let user = program.instructions.get(next);
                    (vec![collection, value], !matches!(user, Some(Instruction::Guard { .. })))
                }
                (Instruction::FunctionCall { params_index }, _) => {
                    let call = program.instruction_data.function_call_params.get(usize::from(params_index));
                    (call.map(|call| call.arg_registers().to_vec()).unwrap_or_default(), false)
                }
                _ => continue,
            };
            found.defined.insert(pc, registers);
            found.are_needed |= is_needed;
        }
        let has_else = program.rule_infos.iter().flat_map(|rule| rule.definitions.iter()).any(|it| it.len() > 1);
        found.are_needed |= has_else || !found.patterns.is_empty();
        found
    }
}

/// One check for each object pattern, before the guard of its first member.
fn object_patterns(program: &Program) -> BTreeMap<usize, (Instruction, Pattern)> {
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
    let check = |dest, id, keys| (Instruction::HostAwait { dest, arg: dest, id }, Pattern::Object { keys });
    patterns.into_iter().map(|((_, id), (pc, dest, members))| (pc, check(dest, id, members.len()))).collect()
}
