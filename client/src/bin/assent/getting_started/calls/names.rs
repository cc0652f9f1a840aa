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

/// A filter that takes a name: its flag, and the names that it compares in a call.
type Field = (&'static str, fn(&CallRecord) -> Vec<String>);

const AGENT: Field = ("--agent", |call| vec![call.decision.subject.clone(), call.decision.agent.name.clone()]);
const SUBJECT: Field = ("--subject", |call| vec![call.decision.subject.clone()]);
const ON_BEHALF_OF: Field = ("--on-behalf-of", |call| call.decision.effects.chain.clone());
const APPROVER: Field = ("--approver", |call| call.votes().map(|vote| vote.approver.clone()).collect());
const TOOL: Field = ("--tool", |call| vec![call.decision.tool.clone(), call.effective_tool().to_owned()]);
const RULE: Field = ("--rule", |call| {
    call.decision.rules.shown.iter().cloned().chain(call.decision.codes.iter().copied().map(code_name)).collect()
});

/// The names of a filter that no call has had so far, each with the names that did occur.
pub struct Names<'a>(Vec<(Field, &'a str, BTreeSet<String>)>);

impl<'a> Names<'a> {
    pub fn new(filter: &'a Filter) -> Self {
        let all = [
            (AGENT, &filter.selection.agent),
            (SUBJECT, &filter.subject),
            (ON_BEHALF_OF, &filter.on_behalf_of),
            (APPROVER, &filter.approver),
            (TOOL, &filter.selection.tool),
            (RULE, &filter.rule),
        ];
        Names(all.into_iter().filter_map(|(field, name)| Some((field, name.as_deref()?, BTreeSet::new()))).collect())
    }

    pub fn observe(&mut self, call: &CallRecord) {
        self.0.retain_mut(|((flag, names_in), name, others)| {
            let values = names_in(call);
            let is_named = |value: &String| value == name || (*flag == TOOL.0 && policy_name(name) == *value);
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
        for ((flag, _), name, others) in &self.0 {
            let is_known = is_known(history, flag, name).await;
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
            let text = format!("{flag} {name:?}: no call in the period has this name{unknown}{hint}");
            if is_known.is_some() || !similar.is_empty() || name.is_empty() {
                return Err(CliError::Failed(text));
            }
            warn(&format!("note: {text}"));
        }
        Ok(())
    }
}

/// Whether the tenant has a principal or an approver with this subject; `None` if the credential cannot tell.
async fn is_known(history: &History<'_>, flag: &str, name: &str) -> Option<bool> {
    if ![AGENT.0, SUBJECT.0, APPROVER.0].contains(&flag) {
        return None;
    }
    let History { client, context, tenant, .. } = history;
    let tenant = crate::connection::tenant_scope::resolve(context, client, tenant.clone()).await.ok()?;
    let mut request = v1::ListRequest { tenant, limit: 1_000, ..Default::default() };
    loop {
        let (is_listed, next) = if flag != APPROVER.0 {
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
