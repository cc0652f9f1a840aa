//! Rule heads that regorus compiles but evaluates differently from OPA. A new policy that has one is rejected.

use std::collections::BTreeSet;

use regorus::unstable::{Expr, Rule, RuleHead};

use super::RegoError;
use super::survey::Survey;

/// The fixed part of a rule's head, and what is wrong with the head.
pub(super) struct Head {
    /// The path of the rule's document. For `a.b[key] := value` it ends with `b`.
    path: Vec<String>,
    fault: Option<&'static str>,
    place: RegoError,
}

impl Head {
    /// Reads the head of a rule in the package at `package`.
    pub(super) fn of(rule: &Rule, package: &[String]) -> Head {
        let (mut name, mut fault): (&Expr, _) = match rule {
            Rule::Default { refr, args, .. } if !args.is_empty() => {
                (refr, Some("a default value of a function is not supported; end its definition with `else := value`"))
            }
            Rule::Default { refr, value, .. } if has_comprehension(value) => {
                (refr, Some("a comprehension in a default value is not supported; use `else := value`"))
            }
            Rule::Spec { head: RuleHead::Compr { refr, .. }, .. } => match &**refr {
                Expr::RefBrack { refr: object, .. } => (object, None),
                other => (other, None),
            },
            Rule::Default { refr, .. }
            | Rule::Spec { head: RuleHead::Set { refr, .. } | RuleHead::Func { refr, .. }, .. } => (refr, None),
        };
        let mut steps = Vec::new();
        loop {
            match name {
                Expr::RefDot { refr, field, .. } => {
                    steps.push(field.0.text().to_owned());
                    name = refr;
                }
                Expr::RefBrack { refr, index, .. } => {
                    if !matches!(&**index, Expr::String { .. } | Expr::RawString { .. }) {
                        fault = Some(
                            "a variable is supported only as the key in `name[key] := value`; use a comprehension",
                        );
                    }
                    steps.push(index.span().text().to_owned());
                    name = refr;
                }
                root => {
                    steps.push(root.span().text().to_owned());
                    break;
                }
            }
        }
        let span = rule.span();
        let path = package.iter().cloned().chain(steps.into_iter().rev()).collect();
        Head { path, fault, place: RegoError::new(span.source.file(), span.line, span.col, String::new()) }
    }
}

fn has_comprehension(value: &Expr) -> bool {
    let mut open = vec![value];
    while let Some(expr) = open.pop() {
        match expr {
            Expr::ArrayCompr { .. } | Expr::SetCompr { .. } | Expr::ObjectCompr { .. } => return true,
            Expr::Array { items, .. } | Expr::Set { items, .. } => open.extend(items.iter().map(|item| &**item)),
            Expr::Object { fields, .. } => open.extend(fields.iter().flat_map(|(_, key, value)| [&**key, &**value])),
            _ => {}
        }
    }
    false
}

/// The unsupported heads of a compiled policy, in source order. Rules that are never evaluated count only `with_unreached`.
pub(super) fn faults(survey: &Survey, with_unreached: bool) -> impl Iterator<Item = RegoError> {
    let defined: BTreeSet<String> = survey.heads.iter().map(|head| head.path.join(".")).collect();
    let is_reached = |head: &Head| {
        (1..=head.path.len())
            .filter_map(|end| head.path.get(..end))
            .any(|path| survey.reached.contains(&path.join(".")))
    };
    survey.heads.iter().filter(move |head| with_unreached || is_reached(head)).filter_map(move |head| {
        let mut prefixes = (1..head.path.len()).filter_map(|end| Some(head.path.get(..end)?.join(".")));
        let message = if let Some(fault) = head.fault {
            fault.to_owned()
        } else {
            // regorus evaluates such a prefix as if the rest of the head were not there.
            let whole = prefixes.find(|prefix| survey.reached.contains(prefix) || defined.contains(prefix))?;
            format!(
                "`{whole}` is defined in parts and used as a whole, which is not supported; define it as one object"
            )
        };
        Some(RegoError { message, ..head.place.clone() })
    })
}
