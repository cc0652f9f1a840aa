//! Finds out whether a policy checks a parameter under another name than the caller's: servers read `amount[]` as `amount`, PHP reads
//! `a.b` as `a_b`, and Spring clears `a` if it gets `_a`.
//!
//! An agent's credential cannot read the policy, so two dry runs probe it. One adds the other names to the call, also in other letter cases,
//! which the kernel denies if the policy uses the name. The other adds as many meaningless names. The call passes only if the results
//! show that the names do not matter; two equal failures do not show that.

use std::collections::BTreeSet;

use assent_sdk::guard::{ARGUMENTS_BYTES_MAX, Guard, Scope, policy_name};
use assent_sdk::json::fold;
use assent_sdk::{Client, v1};

use super::names;
use super::styles::present;
use crate::arguments::{Argument, Arguments};

/// The characters of a text that a dry run repeats under each other name.
const SAMPLE_CHARS: usize = 200;
/// The same for the items of a list.
const SAMPLE_ITEMS: usize = 8;

/// The kernel reports reason codes from this number on only after it has checked the spelling of the arguments.
const FIRST_POLICY_CODE: u32 = 200;
/// The end of a denial's detail if a closed schema lacks an argument.
const UNDECLARED: &str = "`: the tool declares no such argument";
/// The start of a denial's detail for a case variant. Beside a closed schema, it is about a name of the operator's baseline.
const VARIANT: &str = "rename or remove `";

const REMEDY: &str = "list the parameters in the tool's `arguments`, or in an object's `members` or `fields`";

/// The arguments of the two dry runs for one object.
pub struct Aliases {
    /// The names that have others.
    names: Vec<String>,
    probe: Arguments,
    control: Arguments,
    /// The number of added names, and the bytes of all names tried and values added.
    added: (usize, usize),
    /// Whether one of the other names has no letter case, so that no dry run reveals its use.
    is_caseless: bool,
}

/// The other parameters that a name may change: some frameworks read `a.b` as `a[b]`, and Spring clears `a` if it gets `_a`.
fn affected<'a>(name: &'a str, cleared: Option<&'a str>) -> impl Iterator<Item = String> {
    let parents = [name].into_iter().chain(cleared).flat_map(|name| {
        let first = name.split('[').next().unwrap_or_default();
        first.match_indices('.').filter_map(|(at, _)| first.get(..at)).filter(|start| !start.is_empty())
    });
    parents.chain(cleared).map(str::to_owned).chain(cleared.into_iter().flat_map(other_names))
}

/// Spring ignores `_a` beside an `a`.
fn cleared<'a>(object: &Arguments, name: &'a str) -> Option<&'a str> {
    names::cleared(name).filter(|cleared| !has(object, cleared))
}

/// The arguments that are objects, with their names, and then the arguments themselves.
pub(super) fn objects(arguments: &Arguments) -> impl Iterator<Item = (Option<&str>, &Arguments)> {
    let inner = present(arguments).filter_map(|(name, value)| match value {
        Argument::Object(members) => Some((Some(name.as_str()), members)),
        _ => None,
    });
    inner.chain([(None, arguments)])
}

fn has(arguments: &Arguments, name: &str) -> bool {
    arguments.get(name).is_some_and(|value| *value != Argument::Null)
}

/// The names that may be the same variable as this one, or contain it.
fn other_names(name: &str) -> impl Iterator<Item = String> {
    let (first, steps) = name.split_at(name.find('[').unwrap_or(name.len()));
    let starts = steps.match_indices('[').filter_map(|(at, _)| steps.get(..at)).chain([steps]);
    let unnumbered = steps.split_inclusive(']').map(|step| match step.trim_matches(['[', ']']).parse::<u64>() {
        Ok(_) => "[]",
        Err(_) => step,
    });
    let listed = |start: &str| if steps.is_empty() || start.ends_with("[]") { "" } else { "[]" };
    let ends = starts.flat_map(move |start| [start.to_owned(), format!("{start}{}", listed(start))]);
    let firsts = BTreeSet::from([first.to_owned(), first.replace([' ', '.'], "_")]);
    let all = ends.chain([unnumbered.collect()]);
    let all = all.flat_map(move |end| firsts.clone().into_iter().map(move |first| format!("{first}{end}")));
    all.filter(move |other| other != name)
}

/// A value of the same type and of bounded size.
fn sample(value: &Argument) -> Argument {
    match value {
        Argument::Text(text) => Argument::Text(text.chars().take(SAMPLE_CHARS).collect()),
        Argument::List(items) => Argument::List(items.iter().take(SAMPLE_ITEMS).map(sample).collect()),
        other => other.clone(),
    }
}

/// The arguments, or the members of one of them.
fn members<'a>(arguments: &'a mut Arguments, parent: Option<&str>) -> Option<&'a mut Arguments> {
    let Some(parent) = parent else { return Some(arguments) };
    if let Argument::Object(members) = arguments.0.get_mut(parent)? { Some(members) } else { None }
}

/// Whether the kernel has accepted the spelling of a dry run's arguments, and has then evaluated the policy to its end.
fn is_evaluated(checked: &v1::CheckResponse) -> bool {
    let is_of_policy = |code: &v1::ReasonCode| code.number >= FIRST_POLICY_CODE && code.name != "POLICY_ERROR";
    let runs = checked.effective() == v1::Verdict::Allow;
    (runs || !checked.rules.is_empty() || checked.codes.iter().any(is_of_policy))
        && checked.codes.iter().all(|code| code.name != "POLICY_BUDGET")
}

impl Aliases {
    /// `is_parameter` selects the arguments, and their members, that are sent under their own names. Each object in which such a name has
    /// another is probed separately, because a closed schema of one would hide the others.
    pub fn of(
        arguments: &Arguments,
        is_parameter: impl Fn(Option<&str>, &str) -> bool,
    ) -> Result<Vec<Aliases>, String> {
        let mut all = Vec::new();
        for (parent, object) in objects(arguments) {
            let has_others = |name: &str| name.contains(['[', '.', ' ']) || cleared(object, name).is_some();
            let chosen: Vec<_> =
                present(object).filter(|(name, _)| has_others(name) && is_parameter(parent, name)).collect();
            if chosen.is_empty() {
                continue;
            }
            let names = chosen.iter().map(|(name, _)| (*name).clone()).collect();
            let mut found = Aliases {
                names,
                probe: arguments.clone(),
                control: arguments.clone(),
                added: (0, 0),
                is_caseless: false,
            };
            for (name, value) in &chosen {
                found.add(parent, other_names(name), &sample(value))?;
            }
            // These come last, because a name keeps its first value.
            for (name, value) in &chosen {
                found.add(parent, affected(name, cleared(object, name)), &sample(value))?;
            }
            all.push(found);
        }
        Ok(all)
    }

    fn add(
        &mut self,
        parent: Option<&str>,
        others: impl Iterator<Item = String>,
        value: &Argument,
    ) -> Result<(), String> {
        let Some((probe, control)) = members(&mut self.probe, parent).zip(members(&mut self.control, parent)) else {
            return Ok(());
        };
        let value_bytes = value.to_json().len();
        let spellings = |other: String| {
            let cases = [other.to_uppercase(), other.to_lowercase()];
            self.is_caseless |= cases.iter().all(|case| *case == other || fold(case) != fold(&other));
            cases.into_iter().chain([other])
        };
        for other in others.flat_map(spellings) {
            let is_new = !has(probe, &other);
            self.added.1 += other.len() + if is_new { value_bytes } else { 0 };
            if self.added.1 > ARGUMENTS_BYTES_MAX {
                return Err(format!("too many names have brackets, dots, spaces or a leading _; {REMEDY}"));
            }
            if is_new {
                self.added.0 += 1;
                probe.0.insert(other, value.clone());
                control.0.insert(format!("assentprobe{}", self.added.0), value.clone());
            }
        }
        Ok(())
    }

    /// Checks that the policy uses none of the other names.
    pub async fn check(&self, guard: &Guard, scope: &Scope, tool: &str) -> Result<(), String> {
        let dry_run = async |arguments: &Arguments| {
            let request = v1::EvaluateRequest {
                environment: scope.environment.clone(),
                subject: scope.subject.clone(),
                run_id: scope.run.clone(),
                tool: policy_name(tool).into_owned(),
                inputs: arguments.to_json().into(),
                ..v1::EvaluateRequest::default()
            };
            let send = |client: Client, request, deadline| async move { client.check(request, deadline).await };
            let checked = guard.request(&request, send).await;
            checked.map_err(|error| format!("the names of the parameters could not be checked: {error}"))
        };
        let (probe, control) = tokio::try_join!(dry_run(&self.probe), dry_run(&self.control))?;
        let is_closed = matches!(control.codes.as_slice(), [code] if code.name == "ARGUMENTS_INVALID")
            && control.detail.ends_with(UNDECLARED);
        let is_conclusive = is_evaluated(&control);
        let ruling = |it: &v1::CheckResponse| (it.verdict, it.codes.clone(), it.rules.clone(), it.bundle_hash.clone());
        let is_cleared = if is_closed { !probe.detail.starts_with(VARIANT) } else { is_conclusive };
        if is_cleared && !self.is_caseless && ruling(&probe) == ruling(&control) {
            return Ok(());
        }
        let names: String = self.names.join(" or ").chars().take(SAMPLE_CHARS).collect();
        if !is_conclusive && !is_closed {
            let code = control.codes.first().map_or("", |code| &code.name);
            return Err(format!("the policy could not be checked for other names of {names}: a dry run got {code}"));
        }
        if self.is_caseless {
            return Err(format!("other names of {names} have no letter case, so they cannot be checked; {REMEDY}"));
        }
        Err(format!(
            "the service may read {names} under another name, and the policy checks that name or computes the names that it checks; {REMEDY}"
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_has_the_others_that_frameworks_give_it() {
        for (name, others) in [
            ("a[]", "a"),
            ("a.b c", "a a_b_c"),
            ("a.0", "a a_0"),
            ("_a.b", "_a _a_b a a.b a_b"),
            ("a[b]", "a a[] a[b][]"),
            ("a.b[]", "a a.b a_b a_b[]"),
            ("a[0][b]", "a a[0] a[0][] a[0][b][] a[] a[][b]"),
        ] {
            let found: BTreeSet<_> = other_names(name).chain(affected(name, names::cleared(name))).collect();
            assert_eq!(Vec::from_iter(found).join(" "), others);
        }
        let deep = Arguments([(format!("a{}", "[b]".repeat(80_000)), Argument::Bool(true))].into());
        assert!(Aliases::of(&deep, |_, _| true).is_err());
    }
}
