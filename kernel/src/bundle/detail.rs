//! What a policy tells an agent about a denied call, so that the agent can fix it: the argument and its bound, or the rule and its `reason`. Never a
//! value of the call.

use std::borrow::Cow;

use super::call::{Call, Seen, at};
use super::cause::ErrorCause;
use super::compiled::CompiledBundle;
use super::condition::{Check, Condition, Scratch};
use super::contract::{Contract, Test};
use super::facts::Situation;
use super::inputs::ArgumentError;
use super::layers::RuntimeRules;
use super::parts::Undecided;
use super::rules::{Parameter, Rule};
use super::tool::Tool;
use super::words;
use super::work::Work;
use crate::command::CallContext;
use crate::reason::ReasonCode;
use crate::refusal::beginning;
use crate::value::{Object, parse_object};
use crate::verdict::Verdict;

/// Longest detail, in bytes: a model reads it between other things.
const DETAIL_BYTES_MAX: usize = 1_024;
/// Most rules that are named which would have allowed the call with other arguments.
const NEAR_RULES_MAX: usize = 3;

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
    DeniedCall { bundle, runtime: None, baseline: None, subject: None, tool, inputs, context, codes, rules }.detail()
}

/// A denied call with the layers of policy that decided it.
pub(crate) struct DeniedCall<'a> {
    pub(crate) bundle: Option<&'a CompiledBundle>,
    pub(crate) runtime: Option<&'a RuntimeRules>,
    pub(crate) baseline: Option<&'a CompiledBundle>,
    pub(crate) subject: Option<&'a str>,
    pub(crate) tool: &'a str,
    pub(crate) inputs: &'a [u8],
    pub(crate) context: &'a CallContext,
    pub(crate) codes: &'a [ReasonCode],
    /// The ids that its decision names.
    pub(crate) rules: &'a [String],
}

impl DeniedCall<'_> {
    /// What the policy has against the call; `None` when the codes say it all.
    pub(crate) fn detail(&self) -> Option<String> {
        let sent = match parse_object(self.inputs) {
            Ok(args) => args,
            Err(error) => return self.codes.contains(&ReasonCode::InputsNotJson).then(|| short(&error.to_string())),
        };
        let bundle = self.bundle?;
        let tool = bundle.tool(self.tool)?;
        let written = tool.without_nulls(&sent).map_or(Cow::Borrowed(&sent), Cow::Owned);
        if self.codes.contains(&ReasonCode::ArgumentsInvalid) && !self.codes.contains(&ReasonCode::ComputeRejected) {
            // Before kernel version 12 the null itself is the error.
            let error = tool.check_arguments(&written).and_then(|()| tool.check_arguments(&sent)).err()?;
            return Some(short(&invalid(tool, &error)));
        }
        let (args, work) = (bundle.compared(&written), Work::with_path_roots(self.context.path_roots()));
        let memo = Scratch::new(&work);
        let seen =
            Seen::by(bundle.meaning, &Call { subject: self.subject.unwrap_or_default(), tool, args: &written }, None);
        let by_rules = self
            .rules
            .iter()
            .enumerate()
            .filter_map(|(index, id)| self.said_by((bundle, &seen), (index, id.as_str()), &args, &memo));
        let by_codes = self.codes.iter().filter_map(|code| self.lacking((bundle, tool), *code, &args, &memo));
        let said: Vec<String> = by_rules.chain(by_codes).collect();
        (!said.is_empty()).then(|| short(&said.join("; ")))
    }

    /// What the rule or contract rule with this id has against the call.
    fn said_by<'a>(
        &self,
        (bundle, seen): (&CompiledBundle, &Seen<'_>),
        (index, id): (usize, &str),
        args: &'a Object,
        memo: &Scratch<'a>,
    ) -> Option<String> {
        let has = |code| self.codes.contains(&code);
        // The baseline and the tenant can use the same id, which the decision then lists once for each.
        let is_repeated = self.rules.iter().take(index).any(|earlier| earlier == id);
        if let Some(baseline) = self.baseline.filter(|_| has(ReasonCode::BaselineDenied) && !is_repeated)
            && let Some(said) = baseline.said_as_baseline(id)
        {
            return Some(said);
        }
        if let Some(contract) = bundle.contracts.iter().find(|contract| *contract.id == *id) {
            let is_violated = has(ReasonCode::ContractViolated) || has(ReasonCode::ContractRatioLow);
            let is_first = self.rules.first().is_some_and(|first| first == id);
            return broken(contract, is_first, args, memo).filter(|_| is_violated);
        }
        let runtime = self.runtime.map_or(&[][..], |runtime| &runtime.rules);
        let rule = runtime.iter().chain(&bundle.rules).find(|rule| *rule.id == *id)?;
        if has(ReasonCode::PolicyError) && rule.condition.is_some() {
            return Some(ErrorCause::Condition(id).text());
        }
        let said = (rule.verdict == Verdict::Deny).then(|| denying(rule, args, memo))?;
        let said = match rule.part.as_ref().and_then(|_| matched_parts(rule, seen)) {
            Some(parts) if parts.matched_only_unparsed() => {
                format!(
                    "{id} denies it because the command cannot be fully parsed; use simpler commands with literal names"
                )
            }
            Some(parts) => format!("{said} ({})", parts.positions()),
            None => said,
        };
        // A decision does not record whether the budget ran out before this rule or after it.
        let mut conditions = rule.parameters.iter().flat_map(|parameter| &parameter.conditions);
        if has(ReasonCode::PolicyBudget)
            && (rule.condition.is_some() || conditions.any(|it| matches!(it, Condition::Matches(_))))
        {
            return Some(format!("the policy's work budget ran out, so this rule may apply without a match: {said}"));
        }
        Some(said)
    }

    /// What the call lacks, for a code that comes without a rule's id.
    fn lacking<'a>(
        &self,
        (bundle, tool): (&CompiledBundle, &Tool),
        code: ReasonCode,
        args: &'a Object,
        memo: &Scratch<'a>,
    ) -> Option<String> {
        let (name, subject) = (tool.name(), self.subject.unwrap_or_default());
        match code {
            ReasonCode::NoMatchingRule => Some(self.unmatched(bundle, tool, args, memo)),
            ReasonCode::RequestMismatch => {
                let id = self.context.approval_id.as_ref()?;
                Some(format!("approval {id} is for another call: its tool, arguments or environment differ"))
            }
            ReasonCode::EnvelopeMismatch => {
                let claimed = &self.context.claimed;
                let claims = [
                    ("category", &claimed.category, tool.category()),
                    ("risk_tier", &claimed.risk_tier, tool.risk_tier()),
                ];
                let wrong = claims.into_iter().find_map(|(field, claim, known)| {
                    let claim = claim.as_deref().filter(|claim| known != Some(*claim))?;
                    Some(format!("the claimed {field} is {claim}, but the policy declares {}", known.unwrap_or("none")))
                });
                wrong.or_else(|| {
                    Some(format!("the claimed policy_bundle_hash is not the active one, {}", bundle.hash()))
                })
            }
            ReasonCode::CapabilityMissing => {
                let actions = words::list(tool.actions().map(str::to_owned));
                Some(format!("`{name}` needs a capability for class {} with the actions {actions}", tool.class()))
            }
            ReasonCode::CapabilityConstraint => {
                let covering = bundle.capabilities(subject).filter(|capability| capability.covers(tool));
                let unmet: Vec<_> = covering.filter_map(|of| of.constraints().unmet(args, memo)).collect();
                (!unmet.is_empty()).then(|| format!("the capability does not cover it: {}", unmet.join(", or ")))
            }
            ReasonCode::RateExceeded => {
                let rates = bundle.rates_of(tool).filter(|rate| rate.charges(subject));
                let rates = words::list(rates.map(|rate| {
                    format!("{} ({} calls in {} seconds)", rate.id, rate.terms.calls, rate.terms.per_seconds)
                }));
                (!rates.is_empty()).then(|| format!("{}; the rates of `{name}`: {rates}", code.description()))
            }
            ReasonCode::BudgetExceeded => {
                let budgets = bundle.budgets_of(tool).filter(|budget| budget.charges(subject));
                let budgets = words::list(budgets.map(|budget| format!("{} (limit {})", budget.id, budget.limit)));
                Some(format!("{}; the budgets of `{name}`: {budgets}", code.description()))
            }
            _ => None,
        }
    }

    /// Why the rules that could have let the call pass do not match it.
    fn unmatched<'a>(&self, bundle: &CompiledBundle, tool: &Tool, args: &'a Object, memo: &Scratch<'a>) -> String {
        let is_about =
            |rule: &Rule| self.subject.is_none_or(|subject| rule.is_about(subject, &self.context.on_behalf_of));
        let rules = tool.rules.iter().filter_map(|position| at(&bundle.rules, *position));
        let near = rules.filter(|rule| rule.verdict != Verdict::Deny && !rule.shadow && is_about(rule));
        let mut near: Vec<&Rule> = near.collect();
        // A rule that only escalates is not what the agent should aim for.
        near.sort_by_key(|rule| rule.verdict == Verdict::Escalate);
        let needs = near.into_iter().take(NEAR_RULES_MAX).map(|rule| {
            let fails = |parameter: &&Parameter| {
                let value = parameter.selector.find(args);
                parameter.conditions.iter().any(|condition| condition.check(value, memo) != Check::Holds)
            };
            let failing: Vec<String> = rule.parameters.iter().filter(fails).map(parameter).collect();
            match (failing.is_empty(), &rule.condition) {
                (false, _) => format!("{} applies only if {}", rule.id, failing.join(" and ")),
                (true, _) if rule.is_about_parts => format!("{} does not cover every part of it", rule.id),
                (true, _) if rule.identity.is_some() => {
                    format!("{} applies only to callers with certain verified claims", rule.id)
                }
                (true, _) if rule.end_users.is_some() => {
                    format!("{} applies only to calls for certain end users", rule.id)
                }
                (true, Some(_)) => format!("the condition of {} is false", rule.id),
                (true, None) => format!("{} applies only to tainted calls", rule.id),
            }
        });
        let needs: Vec<String> = needs.collect();
        match needs.as_slice() {
            [] => format!("no rule allows `{}`", tool.name()),
            some => format!("no rule allows this call: {}", some.join("; ")),
        }
    }
}

impl CompiledBundle {
    /// The id and `reason` of one of its rules. The bounds of a baseline are the operator's to disclose.
    fn said_as_baseline(&self, id: &str) -> Option<String> {
        let rule = self.rules.iter().find(|rule| *rule.id == *id && rule.verdict == Verdict::Deny);
        let contract = || self.contracts.iter().find(|contract| *contract.id == *id).map(|contract| &contract.reason);
        let reason = rule.map(|rule| &rule.reason).or_else(contract)?;
        Some(with_reason(format!("{id} of the operator's baseline"), reason.as_deref()))
    }
}

/// The parts that fit a rule's `part`. The rest of the rule depends on surroundings that are not known here.
fn matched_parts<'t>(rule: &Rule, seen: &'t Seen<'t>) -> Option<Undecided<'t>> {
    let (call, work) = (seen.compared(), Work::default());
    let mut parts = Undecided::of(call.tool);
    let rule = Rule { condition: None, ..rule.clone() };
    parts.match_parts(&rule, (&call, seen), &Situation::default(), &work).ok()?.then_some(parts)
}

fn invalid(tool: &Tool, error: &ArgumentError) -> String {
    let bounds = match error {
        ArgumentError::Range { argument } | ArgumentError::Enum { argument } | ArgumentError::Pattern { argument } => {
            tool.bounds(argument)
        }
        _ => Vec::new(),
    };
    if bounds.is_empty() { error.to_string() } else { format!("{error}: {}", bounds.join(" and ")) }
}

/// The predicates of a contract rule that do not hold. Those across steps cannot be evaluated again here: they are named if the rule is the first
/// that its decision names and no other predicate fails.
fn broken<'a>(contract: &Contract, is_first: bool, args: &'a Object, memo: &Scratch<'a>) -> Option<String> {
    let (mut arguments, mut bounds, mut across) = (Vec::new(), Vec::new(), Vec::new());
    for predicate in &contract.predicates {
        match &predicate.test {
            Test::On(selector, condition) if condition.check(selector.find(args), memo) != Check::Holds => {
                arguments.push(format!("`{selector}`"));
                bounds.push(format!("`{selector}` must be {}", words::condition(condition)));
            }
            Test::On(..) => {}
            Test::Across(predicate) => across.push(predicate.words()),
        }
    }
    arguments.dedup();
    let said = if !bounds.is_empty() {
        format!("{} does not allow this {} ({})", contract.id, arguments.join(", "), bounds.join(" and "))
    } else if is_first && !across.is_empty() {
        format!("{} would be violated, counting earlier calls ({})", contract.id, across.join(" and "))
    } else {
        return None;
    };
    Some(with_reason(said, contract.reason.as_deref()))
}

fn denying<'a>(rule: &Rule, args: &'a Object, memo: &Scratch<'a>) -> String {
    // An argument that cannot be compared matches every deny rule, whose `reason` alone would then be untrue.
    let odd = rule.parameters.iter().filter_map(|Parameter { selector, conditions, .. }| {
        let value = selector.find(args);
        let odd = conditions.iter().find(|condition| condition.check(value, memo) == Check::Odd)?;
        Some(match value {
            Some(_) => format!("`{selector}` is not {}", words::comparable(odd)),
            None => format!("`{selector}` is missing"),
        })
    });
    let odd = words::list(odd);
    if !odd.is_empty() && !memo.work.is_exhausted() {
        let reason = rule.reason.as_deref().map(|reason| format!(" (the rule's reason: {reason})")).unwrap_or_default();
        return format!("{} denies it because it cannot check the call: {odd}{reason}", rule.id);
    }
    if rule.reason.is_some() {
        return with_reason(rule.id.to_string(), rule.reason.as_deref());
    }
    if rule.parameters.is_empty() {
        return format!("{} denies it", rule.id);
    }
    let arguments = words::list(rule.parameters.iter().map(|parameter| format!("`{}`", parameter.selector)));
    let conditions: Vec<String> = rule.parameters.iter().map(parameter).collect();
    let conditions = conditions.join(" and ");
    format!("{} denies it because of {arguments} (it applies if {conditions})", rule.id)
}

fn parameter(parameter: &Parameter) -> String {
    let conditions: Vec<String> = parameter.conditions.iter().map(words::condition).collect();
    format!("`{}` is {}", parameter.selector, conditions.join(" and "))
}

fn with_reason(said: String, reason: Option<&str>) -> String {
    match reason {
        Some(reason) => format!("{said}: {reason}"),
        None => said,
    }
}

fn short(text: &str) -> String {
    beginning(text, DETAIL_BYTES_MAX).into_owned()
}
