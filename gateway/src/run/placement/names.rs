//! Names of parameters and headers, compared as web frameworks read them.

use std::collections::BTreeMap;

use assent_sdk::json::fold;
use hyper::header::HeaderName;

use crate::url_syntax::OVERRIDES;

/// Headers that identify the caller, or that route, frame or decode the request.
const RESERVED_HEADERS: &str = "authorization proxy-authorization cookie host forwarded x-host x-real-ip x-client-ip true-client-ip content-length content-type \
                                content-encoding accept-encoding transfer-encoding connection keep-alive upgrade expect te trailer";

/// How many starts of a dotted name are compared. This bounds the cost of a long name.
const PARENTS_MAX: usize = 16;

/// A header's name as CGI and its successors compare it.
pub fn header_key(name: &str) -> String {
    name.to_ascii_lowercase().replace(|c: char| !c.is_ascii_alphanumeric(), "-")
}

/// Parses the name of a header that an argument sets.
pub fn argument_header(name: &str) -> Result<HeaderName, String> {
    let key = header_key(name);
    if RESERVED_HEADERS.split(' ').chain(OVERRIDES).any(|reserved| reserved == key)
        || ["x-forwarded-", "x-original-"].iter().any(|start| key.starts_with(start))
    {
        return Err(format!("no argument may set the header {name}"));
    }
    name.parse().map_err(|_| format!("{name:?} is not a valid header name"))
}

/// The variable that a parameter sets, and the members below it. Frameworks ignore case and read `a[]` and `a.0` as `a`, and PHP reads `a.b` as `a_b`.
fn variable(name: &str) -> Vec<String> {
    let name = fold(name);
    let mut steps = name.split(['[', ']']).filter(|step| !step.is_empty());
    let first = steps.next().unwrap_or_default().trim_start();
    let is_index = |at: &usize| first.get(at + 1..).is_some_and(|rest| rest.starts_with(|c: char| c.is_ascii_digit()));
    let (list, items) =
        first.split_at(first.match_indices('.').map(|(at, _)| at).find(is_index).unwrap_or(first.len()));
    let below = items.split('.').skip(1).chain(steps).map(str::to_owned);
    std::iter::once(list.replace([' ', '.'], "_")).chain(below).collect()
}

/// The same as one name, because some frameworks read `a.b` as `a[b]`. `a` and `a.b` can still be separate parameters.
fn flat(steps: &[String]) -> Vec<String> {
    vec![String::new(), steps.join("_")]
}

/// Checks that a name in a query or form is `a`, `a[]`, `a[b][c]` or the like. Frameworks repair other names, each in its own way.
pub fn check_parameter(name: &str) -> Result<(), String> {
    let mut steps = name.split('[');
    let first = steps.next().unwrap_or_default();
    // Spring reads `!a` in place of a missing `a`.
    let is_plain = !first.is_empty() && !first.starts_with('!') && first.trim() == first && !first.contains(']');
    let is_closed = |step: &str| step.strip_suffix(']').is_some_and(|step| !step.contains(']'));
    if !is_plain || !steps.all(is_closed) || name.contains(char::is_control) {
        return Err(format!(
            "servers read the parameter name {name:?} in different ways; use a name such as a, a[] or a[b]"
        ));
    }
    Variables::default().check(name)
}

/// The same for a name that the caller chooses. Only the tool can say that its service does not read `.a` as `a`.
pub fn check_chosen_name(name: &str) -> Result<(), String> {
    if name.starts_with('.') {
        return Err(format!(
            "servers may ignore the leading dot of the parameter name {name:?}; remove it, or list the name in `arguments`, `members` or `fields`"
        ));
    }
    check_parameter(name)
}

/// The parameter that Spring clears if it gets this one instead.
pub fn cleared(name: &str) -> Option<&str> {
    name.strip_prefix('_').filter(|rest| !rest.is_empty())
}

/// The variables that a request sets, each with its origin. Frameworks merge the query and the body.
#[derive(Default, Clone)]
pub struct Variables(BTreeMap<Vec<String>, String>);

impl Variables {
    /// Adds a parameter. `origin` completes "is already set by".
    pub fn reserve(&mut self, name: &str, origin: String) {
        let steps = variable(name);
        self.0.extend([(flat(&steps), origin.clone()), (steps, origin)]);
    }

    /// Checks that a parameter would not replace, extend or be part of another, and would not replace the method.
    pub fn check(&self, name: &str) -> Result<(), String> {
        let steps = variable(name);
        if steps.first().is_some_and(|first| first == "_method") {
            return Err(format!("the parameter {name} would change the request's method"));
        }
        let above = (1..steps.len()).find_map(|length| self.0.get(steps.get(..length)?));
        let below = self.0.range(steps.clone()..).next().filter(|(other, _)| other.starts_with(&steps));
        match above.or(below.map(|(_, origin)| origin)).or(self.0.get(&flat(&steps))) {
            Some(origin) => Err(format!("the parameter {name} is already set by {origin}")),
            None => Ok(()),
        }
    }

    /// Checks that no start of a dotted name is a parameter, because some frameworks read `a.b` as a member of `a`.
    pub fn check_parents(&self, name: &str) -> Result<(), String> {
        let mut parents = name.match_indices('.').take(PARENTS_MAX).filter_map(|(at, _)| name.get(..at));
        match parents.find_map(|parent| self.0.get(&flat(&variable(parent)))) {
            Some(origin) => Err(format!("the service may read the parameter {name} as a part of {origin}")),
            None => Ok(()),
        }
    }

    /// Checks that the name would make Spring clear none of the parameters.
    pub fn check_marker(&self, name: &str) -> Result<(), String> {
        let Some(cleared) = cleared(name) else { return Ok(()) };
        let checked = self.check(cleared).and_then(|()| self.check_parents(cleared));
        checked.map_err(|_| format!("the service may read the parameter {name} as a request to clear {cleared}"))
    }

    /// Checks a parameter of a query or form, and adds it.
    pub fn claim(&mut self, name: &str) -> Result<(), String> {
        check_parameter(name).and_then(|()| self.check(name))?;
        self.reserve(name, format!("{name}, which servers may read as the same parameter"));
        Ok(())
    }
}
