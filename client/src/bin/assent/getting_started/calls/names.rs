//! Explains an empty list: a name in a filter that no call has may be mistyped.

use std::collections::BTreeSet;

use assent_calls::CallRecord;
use assent_sdk::guard::policy_name;
use assent_sdk::v1;

use super::display::code_name;
use super::filter::Filter;
use super::history::History;
use super::limits::{EXAMPLES_MAX, NAMES_MAX};
use crate::terminal::output::{CliError, warn};

/// A filter that takes a name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Field {
    Agent,
    Subject,
    OnBehalfOf,
    Approver,
    Tool,
    Rule,
}

impl Field {
    const fn flag(self) -> &'static str {
        match self {
            Field::Agent => "--agent",
            Field::Subject => "--subject",
            Field::OnBehalfOf => "--on-behalf-of",
            Field::Approver => "--approver",
            Field::Tool => "--tool",
            Field::Rule => "--rule",
        }
    }

    fn values(self, call: &CallRecord) -> Vec<String> {
        let decision = &call.decision;
        match self {
            Field::Agent => vec![decision.subject.clone(), decision.agent.name.clone()],
            Field::Subject => vec![decision.subject.clone()],
            Field::OnBehalfOf => decision.effects.chain.clone(),
            Field::Approver => call.votes().map(|vote| vote.approver.clone()).collect(),
            Field::Tool => vec![decision.tool.clone(), call.effective_tool().to_owned()],
            Field::Rule => {
                decision.rules.shown.iter().cloned().chain(decision.codes.iter().copied().map(code_name)).collect()
            }
        }
    }
}

/// The names of a filter that no call has had so far, each with the names that did occur.
pub struct Names<'a>(Vec<(Field, &'a str, BTreeSet<String>)>);

impl<'a> Names<'a> {
    pub fn new(filter: &'a Filter) -> Self {
        let all = [
            (Field::Agent, &filter.selection.agent),
            (Field::Subject, &filter.subject),
            (Field::OnBehalfOf, &filter.on_behalf_of),
            (Field::Approver, &filter.approver),
            (Field::Tool, &filter.selection.tool),
            (Field::Rule, &filter.rule),
        ];
        Names(all.into_iter().filter_map(|(field, name)| Some((field, name.as_deref()?, BTreeSet::new()))).collect())
    }

    pub fn observe(&mut self, call: &CallRecord) {
        self.0.retain_mut(|(field, name, others)| {
            let values = field.values(call);
            let is_named = |value: &String| value == name || (*field == Field::Tool && policy_name(name) == *value);
            let is_unseen = !values.iter().any(is_named);
            others.extend(values.into_iter().filter(|value| !value.is_empty()).take(NAMES_MAX - others.len()));
            is_unseen
        });
    }

    /// Forgets all names, because they may be in calls that were skipped.
    pub fn clear(&mut self) {
        self.0.clear();
    }

    /// Refuses a name that the tenant does not have, or that resembles one that occurs. Other names that no call has get a note.
    pub async fn check(&self, history: &History<'_>) -> Result<(), CliError> {
        for (field, name, others) in &self.0 {
            let is_known = is_known(history, *field, name).await;
            if is_known == Some(true) || (is_known.is_none() && others.is_empty() && !name.is_empty()) {
                continue;
            }
            let similar: Vec<&String> = others.iter().filter(|other| resembles(name, other)).collect();
            let list = |names: Vec<&String>| {
                let more = if names.len() > EXAMPLES_MAX { ", …" } else { "" };
                names.into_iter().take(EXAMPLES_MAX).cloned().collect::<Vec<_>>().join(", ") + more
            };
            let hint = match (similar.is_empty(), others.is_empty()) {
                (false, _) => format!("; did you mean {}?", list(similar.clone())),
                (true, false) => format!("; these occur: {}", list(others.iter().collect())),
                (true, true) => String::new(),
            };
            let unknown = if is_known.is_some() { ", and the tenant has no such subject" } else { "" };
            let text = format!("{} {name:?}: no call in the period has this name{unknown}{hint}", field.flag());
            if is_known.is_some() || !similar.is_empty() || name.is_empty() {
                return Err(CliError::Failed(text));
            }
            warn(&format!("note: {text}"));
        }
        Ok(())
    }
}

/// Whether the tenant has a principal or an approver with this subject; `None` if the credential cannot tell.
async fn is_known(history: &History<'_>, field: Field, name: &str) -> Option<bool> {
    if !matches!(field, Field::Agent | Field::Subject | Field::Approver) {
        return None;
    }
    let History { client, context, tenant } = history;
    let tenant = crate::connection::tenant_scope::resolve(context, client, tenant.clone()).await.ok()?;
    let mut request = v1::ListRequest { tenant, limit: 1_000, ..Default::default() };
    loop {
        let (is_listed, next) = if field != Field::Approver {
            let page = client.principals(request.clone(), context.deadline()).await.ok()?;
            (page.principals.iter().any(|principal| principal.subject == name), page.next_after)
        } else {
            let page = client.credentials(request.clone(), context.deadline()).await.ok()?;
            (page.credentials.iter().any(|credential| credential.subject == name), page.next_after)
        };
        if is_listed || next.is_empty() {
            return Some(is_listed);
        }
        request.after = next;
    }
}

/// Whether a name is another one in a different case or punctuation, a part of it, or one typing error away. Names that differ in their
/// digits are different names.
fn resembles(name: &str, other: &str) -> bool {
    let letters = |text: &str| text.to_lowercase().chars().filter(|c| c.is_alphanumeric()).collect::<Vec<_>>();
    let digits = |text: &str| text.chars().filter(char::is_ascii_digit).collect::<String>();
    let (a, b) = (letters(name), letters(other));
    let prefix = a.iter().zip(&b).take_while(|(a, b)| a == b).count();
    let suffix = a.iter().skip(prefix).rev().zip(b.iter().skip(prefix).rev()).take_while(|(a, b)| a == b).count();
    let is_slip = match (a.get(prefix..a.len() - suffix), b.get(prefix..b.len() - suffix)) {
        (Some([]), Some([])) => true,
        (Some([] | [_]), Some([] | [_])) => a.len() > 3,
        (Some([a, b]), Some([c, d])) => (a, b) == (d, c),
        _ => false,
    };
    (is_slip && digits(name) == digits(other)) || other.split(['/', '@']).any(|part| part == name)
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_slip_resembles_its_name_and_a_sibling_does_not() {
        for name in ["payout.send", "payouts_send", "Payouts.Send", "payuots.send", "payouts.sent"] {
            assert!(super::resembles(name, "payouts.send"), "{name}");
        }
        assert!(super::resembles("ada", "ada@example.com") && super::resembles("a-1", "spiffe://t/agent/a-1"));
        for (name, other) in [("rule-1", "rule-2"), ("get", "set"), ("payouts.list", "payouts.send")] {
            assert!(!super::resembles(name, other), "{name}");
        }
    }
}
