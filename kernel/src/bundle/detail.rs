//! What an agent is told of a denied call, so that it can mend it: the argument, the rule, and the words that the rule's author gave for it. Never a
//! value.

use super::Tool;
use super::compiled::CompiledBundle;
use super::condition::Scratch;
use super::contract::Contract;
use super::facts::NoFacts;
use super::rules::Rule;
use super::work::Work;
use crate::command::CallContext;
use crate::reason::ReasonCode;
use crate::refusal::beginning;
use crate::value::{Object, parse_object};
use crate::verdict::Verdict;

/// Longest detail, in bytes: a model reads it between other things.
const DETAIL_BYTES_MAX: usize = 1_024;

/// In few words why a call was denied; `None` when the codes say it all. `rules` are the ids that its decision names.
pub fn detail(
    bundle: Option<&CompiledBundle>,
    tool: &str,
    inputs: &[u8],
    codes: &[ReasonCode],
    rules: &[String],
) -> Option<String> {
    detail_in_context(bundle, (tool, inputs, &CallContext::default()), codes, rules)
}

/// [`detail`] for a call whose context is known, so that its path roots apply.
pub fn detail_in_context(
    bundle: Option<&CompiledBundle>,
    (tool, inputs, context): (&str, &[u8], &CallContext),
    codes: &[ReasonCode],
    rules: &[String],
) -> Option<String> {
    let args = match parse_object(inputs) {
        Ok(args) => args,
        Err(error) => return codes.contains(&ReasonCode::InputsNotJson).then(|| short(error.to_string())),
    };
    let bundle = bundle?;
    let tool = bundle.tool(tool)?;
    if codes.contains(&ReasonCode::ArgumentsInvalid) {
        return tool.check_arguments(&args).err().map(|error| short(error.to_string()));
    }
    let said: Vec<String> = rules.iter().filter_map(|id| bundle.said_by(id, tool, &args, context)).collect();
    if said.is_empty() && codes.contains(&ReasonCode::ContractViolated) {
        // What does not hold is about earlier calls, too.
        return rules.first().map(|id| short(format!("{id} does not hold after what was done before")));
    }
    (!said.is_empty()).then(|| short(said.join("; ")))
}

impl CompiledBundle {
    /// What a rule or contract of this id says against the call by itself.
    fn said_by(&self, id: &str, tool: &Tool, args: &Object, context: &CallContext) -> Option<String> {
        let args = &self.meaning.arguments(args);
        let contract = self.contracts.iter().find(|contract| *contract.id == *id);
        if let Some(contract) = contract {
            return broken(contract, args, context);
        }
        let denies = |rule: &&Rule| *rule.id == *id && rule.verdict == Verdict::Deny && rule.concerns(tool);
        self.rules.iter().find(denies).map(said)
    }
}

fn broken(contract: &Contract, args: &Object, context: &CallContext) -> Option<String> {
    let holds = |args| {
        move |predicate: &&super::contract::Predicate| {
            let work = Work::with_path_roots(context.path_roots());
            !predicate.holds(args, &NoFacts, &Scratch::new(&work), &mut Vec::new())
        }
    };
    let failing = contract.predicates.iter().filter(holds(args)).filter_map(|predicate| predicate.selector());
    let mut arguments: Vec<String> = failing.map(|selector| format!("`{selector}`")).collect();
    arguments.dedup();
    (!arguments.is_empty()).then(|| format!("{} does not admit this {}", contract.id, arguments.join(", ")))
}

fn said(rule: &Rule) -> String {
    if let Some(reason) = &rule.reason {
        return format!("{}: {reason}", rule.id);
    }
    let arguments: Vec<String> = rule.parameters.iter().map(|parameter| format!("`{}`", parameter.selector)).collect();
    match arguments.as_slice() {
        [] => format!("{} denies it", rule.id),
        some => format!("{} denies it because of {}", rule.id, some.join(", ")),
    }
}

fn short(text: String) -> String {
    beginning(&text, DETAIL_BYTES_MAX).into_owned()
}
