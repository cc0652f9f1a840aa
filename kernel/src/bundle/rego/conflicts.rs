//! Fails an evaluation in which a rule produces two values, as OPA does.
//!
//! regorus makes such a rule undefined, or keeps one of the values. A deny rule that reads it would then not fire, and the call would be allowed.

use std::collections::BTreeMap;

use regorus::Value as Rego;
use regorus::rvm::Program;
use regorus::rvm::instructions::Instruction;
use regorus::rvm::program::RuleType;

use super::fuel::{Exhausted, Fuel};

/// The addresses of the instructions that produce a value of a rule or function that could have two, with the rule's index.
pub(super) fn producers(program: &Program) -> BTreeMap<usize, u16> {
    let mut found = BTreeMap::new();
    let mut current = None;
    for (pc, instruction) in program.instructions.iter().enumerate() {
        let (target, rule_type) = match *instruction {
            Instruction::RuleInit { rule_index, result_reg } => {
                current = Some((rule_index, result_reg));
                continue;
            }
            Instruction::RuleReturn {} => {
                current = None;
                continue;
            }
            Instruction::Move { dest, .. } => (dest, RuleType::Complete),
            Instruction::ObjectSet { obj, .. } => (obj, RuleType::PartialObject),
            _ => continue,
        };
        let Some((index, _)) = current.filter(|(_, result)| *result == target) else { continue };
        let rule = program.rule_infos.get(usize::from(index));
        if rule.is_some_and(|rule| rule.rule_type == rule_type && !rule.early_exit_on_first_success) {
            found.insert(pc, index);
        }
    }
    found
}

/// The value that each rule has produced, or each function since it was last called. Functions are not recursive, so one value each is enough.
#[derive(Default)]
pub(super) struct Produced(BTreeMap<u16, Rego>);

impl Produced {
    /// Looks at `instruction` before it runs, and returns whether it conflicts. `rule` is set if it is one of the [`producers`].
    pub(super) fn conflicts(
        &mut self,
        program: &Program,
        (instruction, rule): (&Instruction, Option<u16>),
        registers: &[Rego],
        fuel: &mut Fuel,
    ) -> Result<bool, Exhausted> {
        let register = |index: u8| registers.get(usize::from(index)).unwrap_or(&Rego::Undefined);
        let (earlier, value) = match (*instruction, rule) {
            (Instruction::FunctionCall { params_index }, _) => {
                if let Some(call) = program.instruction_data.function_call_params.get(usize::from(params_index)) {
                    self.0.remove(&call.func_rule_index);
                }
                return Ok(false);
            }
            (Instruction::Move { src, .. }, Some(rule)) if *register(src) != Rego::Undefined => {
                (self.0.insert(rule, register(src).clone()), register(src))
            }
            (Instruction::ObjectSet { obj, key, value }, Some(_)) if *register(value) != Rego::Undefined => {
                let members = register(obj).as_object().ok();
                (members.and_then(|members| members.get(register(key))).cloned(), register(value))
            }
            _ => return Ok(false),
        };
        let Some(earlier) = earlier else { return Ok(false) };
        fuel.compare(&earlier, value)?;
        Ok(earlier != *value)
    }
}

/// Whether `instruction` gives a key of the object comprehension in the register `result` a second value. regorus would keep only that one.
pub(super) fn repeats_key(
    (instruction, result): (&Instruction, Option<u8>),
    registers: &[Rego],
    fuel: &mut Fuel,
) -> Result<bool, Exhausted> {
    let register = |index: u8| registers.get(usize::from(index)).filter(|value| **value != Rego::Undefined);
    let Instruction::ComprehensionYield { value_reg, key_reg: Some(key) } = *instruction else { return Ok(false) };
    let earlier = result.and_then(|result| register(result)?.as_object().ok()?.get(register(key)?));
    let earlier = earlier.filter(|value| **value != Rego::Undefined);
    let Some((earlier, value)) = earlier.zip(register(value_reg)) else { return Ok(false) };
    fuel.compare(earlier, value)?;
    Ok(earlier != value)
}
