//! One evaluation: the virtual machine, instruction by instruction, against the meter.

use regorus::Value as Rego;
use regorus::rvm::RegoVM;
use regorus::rvm::vm::{ExecutionMode, ExecutionState, SuspendReason, VmError};

use super::RegoPolicy;
use super::conflicts::{Produced, repeats_key};
use super::executable::Executable;
use super::fuel::{Exhausted, Fuel};
use super::limits::CALL_DEPTH_MAX;
use super::operands::{Operands, Type};

/// How an evaluation ended.
#[derive(Debug)]
pub(super) enum End {
    /// With the entry point's value.
    Value(Rego),
    /// With an error.
    Failed(String),
    /// The meter ran out.
    Exhausted,
}

/// Evaluates the entry point of an instrumented program.
///
/// The machine runs in its suspendable mode, in which rules do not recurse on this thread's stack, and stops before each
/// instruction that looks into values. `is_strict` is [`Facts::has_strict_rego`](crate::bundle::Facts).
pub(super) fn run(
    (policy, executable, is_strict): (&RegoPolicy, &Executable, bool),
    input: Rego,
    fuel: &mut Fuel,
    operands: &mut Operands,
) -> End {
    let mut vm = RegoVM::new();
    vm.load_program(executable.program.clone());
    if let Err(error) = vm.set_data(policy.data.clone()) {
        return End::Failed(error.to_string());
    }
    vm.set_input(input);
    vm.set_execution_mode(ExecutionMode::Suspendable);
    vm.set_max_instructions(fuel.instructions());
    let mut produced = Produced::default();
    let mut result = vm.execute_entry_point_by_name(&policy.entry);
    loop {
        let value = match result {
            Ok(value) => value,
            Err(error) if is_limit(&error) => return End::Exhausted,
            Err(error) => return End::Failed(error.to_string()),
        };
        match vm.execution_state() {
            ExecutionState::Suspended { reason: SuspendReason::HostAwait { argument, identifier, .. }, pc, .. } => {
                if vm.get_call_stack().len() > CALL_DEPTH_MAX {
                    return End::Exhausted;
                }
                fuel.stopped(&executable.stops, *pc);
                if is_strict {
                    operands.advance(*pc, vm.get_call_stack().len());
                }
                let answer = if executable.stops.is_match(*pc) {
                    operands.needs(argument, Type::String);
                    policy.programs.patterns.matches(identifier, argument, is_strict, fuel)
                } else if executable.stops.is_glob(*pc) {
                    let text = argument.as_array().ok().and_then(|arguments| arguments.last());
                    text.into_iter().for_each(|text| operands.needs(text, Type::String));
                    super::glob::matches(argument, fuel)
                } else if let Some(pattern) = executable.stops.pattern(*pc) {
                    Ok(Ok(if pattern.fits(identifier) { argument.clone() } else { Rego::Undefined }))
                } else {
                    match prepare(&vm, (policy, executable, is_strict), *pc, fuel, (&mut produced, operands)) {
                        Ok(()) => Ok(Ok(argument.clone())),
                        Err(end) => return end,
                    }
                };
                let answer = match answer {
                    Ok(Err(cause)) if is_strict => return End::Failed(format!("invalid pattern: {cause}")),
                    Ok(answer) => answer.unwrap_or(Rego::Undefined),
                    Err(Exhausted) => return End::Exhausted,
                };
                vm.set_max_instructions(fuel.instructions());
                result = vm.resume(Some(answer));
            }
            ExecutionState::Completed { .. } => {
                return if fuel.finish(&value).is_ok() { End::Value(value) } else { End::Exhausted };
            }
            _ => return End::Failed("the evaluation stopped without a result".to_owned()),
        }
    }
}

const fn is_limit(error: &VmError) -> bool {
    matches!(error, VmError::InstructionLimitExceeded { .. } | VmError::MemoryLimitExceeded { .. })
}

/// Pays for the instruction after the stop at `pc`, and fails where regorus would silently differ from OPA.
fn prepare(
    vm: &RegoVM,
    (policy, executable, is_strict): (&RegoPolicy, &Executable, bool),
    pc: usize,
    fuel: &mut Fuel,
    (produced, operands): (&mut Produced, &mut Operands),
) -> Result<(), End> {
    let (program, rule) = (&*executable.program, executable.stops.producer(pc));
    let next = pc.checked_add(1).and_then(|next| program.instructions.get(next)).ok_or(End::Exhausted)?;
    fuel.pay(program, &executable.stops, next, vm.get_registers()).map_err(|Exhausted| End::Exhausted)?;
    if is_strict {
        operands.record(program, next, vm.get_registers());
    }
    if produced.conflicts(program, (next, rule), vm.get_registers(), fuel).map_err(|Exhausted| End::Exhausted)? {
        let name = rule.and_then(|rule| program.rule_infos.get(usize::from(rule))).map_or("", |rule| &rule.name);
        return Err(End::Failed(format!(
            "{name} has two conflicting values; make its conditions exclusive, or use `else`"
        )));
    }
    let result = executable.stops.result(pc).filter(|_| is_strict);
    if repeats_key((next, result), vm.get_registers(), fuel).map_err(|Exhausted| End::Exhausted)? {
        return Err(End::Failed("an object comprehension has two values for one key".to_owned()));
    }
    if is_strict && super::lenient::is_inexact_remainder(next, vm.get_registers()) {
        return Err(End::Failed("`%` was given a decimal that is too large to be exact".to_owned()));
    }
    let Some((name, arguments)) = super::builtins::called(program, next, vm.get_registers()) else { return Ok(()) };
    fuel.needs_cross_check |= match (name, arguments.as_slice()) {
        ("count", [Rego::String(text)]) => text.chars().any(|c| c.len_utf16() > 1),
        ("sprintf", [_, Rego::Array(values)]) => {
            values.iter().any(|value| matches!(value, Rego::Array(_) | Rego::Set(_) | Rego::Object(_)))
        }
        _ => false,
    };
    let fault = super::lenient::fault(policy, is_strict, name, &arguments);
    fault.map_or(Ok(()), |cause| Err(End::Failed(cause)))
}
