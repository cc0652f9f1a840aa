//! The result document of a policy, and the vote it stands for.

use regorus::Value as Rego;

use super::limits::{OBLIGATIONS_MAX, REASON_BYTES_MAX, REASONS_MAX, REMOVALS_MAX};
use super::{convert, mapping, shape};
use crate::bundle::error::nearest_hint;
use crate::value::{Object, Value};
use crate::verdict::Verdict;

/// How a policy votes on a call.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RegoVote {
    /// The bundle has no policy: it abstains.
    Absent,
    /// The entry point is undefined for this input: a deny.
    Undefined,
    /// The policy failed, or its result is not of the schema: a deny.
    Error,
    /// The policy spent its budget: a deny.
    BudgetExhausted,
    /// The policy's vote.
    Vote(RegoDecision),
}

/// A policy's vote with what comes with it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RegoDecision {
    /// The verdict.
    pub verdict: Verdict,
    /// The policy's own words, at most 16 texts of at most 256 bytes. They may repeat arguments: they are recorded in a payload, never
    /// in a leaf.
    pub reasons: Vec<String>,
    /// What has to be done with the call, at most 16.
    pub obligations: Vec<RegoObligation>,
    /// The call to make in its place; there exactly when the verdict is compute.
    pub compute: Option<RegoCompute>,
}

/// One obligation as the policy wrote it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RegoObligation {
    /// The obligation's type.
    pub kind: String,
    /// Whether an enforcement point that cannot fulfil it must not run the call; true unless the policy says otherwise.
    pub required: bool,
    /// Its parameters.
    pub params: Object,
}

/// The replacement of a call.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct RegoCompute {
    /// Another tool, when it is another.
    pub tool: Option<String>,
    /// Arguments to set, by name.
    pub set: Object,
    /// Arguments to take out, by name.
    pub remove: Vec<String>,
}

/// Reads the value of the entry point. Before kernel version 13, `reason` was an unknown member.
pub(super) fn read(value: &Rego, is_strict: bool) -> RegoVote {
    match value {
        Rego::Undefined => RegoVote::Undefined,
        Rego::Bool(allow) => RegoVote::Vote(RegoDecision {
            verdict: if *allow { Verdict::Allow } else { Verdict::Deny },
            reasons: Vec::new(),
            obligations: Vec::new(),
            compute: None,
        }),
        value => {
            let reason = mapping::member(value, "reason");
            let is_known = is_strict || *reason == Rego::Undefined;
            let Some(mut decision) = convert::from_rego(value).filter(|_| is_known).as_ref().and_then(decision) else {
                return RegoVote::Error;
            };
            decision.reasons.extend(shape::messages(reason));
            decision.reasons.truncate(REASONS_MAX);
            RegoVote::Vote(decision)
        }
    }
}

/// Whether a call can run under this vote, possibly changed or after an approval.
pub(super) fn permits(vote: &RegoVote) -> bool {
    matches!(vote, RegoVote::Vote(decision) if decision.verdict != Verdict::Deny)
}

/// The vote that satisfies both `first`, which [`permits`] the call, and `second`. It is an error if no vote does.
pub(super) fn stricter(first: RegoVote, second: RegoVote) -> RegoVote {
    match (first, second) {
        (RegoVote::Vote(first), RegoVote::Vote(second)) if second.verdict != Verdict::Deny => {
            let (mut kept, other) = if second.verdict == Verdict::Allow { (first, second) } else { (second, first) };
            if other.verdict != Verdict::Allow && (other.verdict, &other.compute) != (kept.verdict, &kept.compute) {
                return RegoVote::Error;
            }
            for obligation in other.obligations {
                if !kept.obligations.contains(&obligation) {
                    kept.obligations.push(obligation);
                }
            }
            if kept.obligations.len() > OBLIGATIONS_MAX { RegoVote::Error } else { RegoVote::Vote(kept) }
        }
        (_, second) => second,
    }
}

const MEMBERS: [&str; 5] = ["decision", "reason", "reasons", "obligations", "compute"];

/// A value as one line of JSON, cut to a readable length.
pub(super) fn shown(value: &Rego) -> String {
    let text = serde_json::to_string(value).unwrap_or_default();
    match text.char_indices().nth(REASON_BYTES_MAX) {
        Some((end, _)) => format!("{}…", text.get(..end).unwrap_or_default()),
        None => text,
    }
}

/// Why a value that [`read`] rejects is not a decision.
pub(super) fn fault(value: &Rego) -> String {
    const DECLARE: &str = "declare other shapes in `rego.result`";
    let object = match convert::from_rego(value) {
        Some(Value::Object(object)) => object,
        Some(other) => {
            let kind = if matches!(value, Rego::Set(_)) { "set" } else { other.type_name() };
            return format!(
                "its type is {kind}; return true, false or an object such as {{\"decision\": \"allow\"}}, or {DECLARE}"
            );
        }
        None => return "it is not JSON".to_owned(),
    };
    if let Some((name, _)) = object.iter().find(|(name, _)| !MEMBERS.contains(name)) {
        let hint = nearest_hint(name, MEMBERS).unwrap_or_else(|| DECLARE.to_owned());
        return format!("the member `{}` is unknown ({hint})", name.escape_debug());
    }
    let are_obligations = |value: &Value| matches!(value, Value::Array(items) if items.len() <= OBLIGATIONS_MAX && items.iter().all(|item| obligation(item).is_some()));
    if object.get("decision").and_then(Value::as_str).and_then(Verdict::from_name).is_none() {
        "`decision` must be allow, deny, escalate or compute".to_owned()
    } else if texts(object.get("reasons"), REASONS_MAX).is_none() {
        format!("`reasons` must be at most {REASONS_MAX} strings of at most {REASON_BYTES_MAX} bytes")
    } else if !object.get("obligations").is_none_or(are_obligations) {
        format!(
            "`obligations` must be at most {OBLIGATIONS_MAX} objects with `type`, and optionally `required` and `params`"
        )
    } else if object.get("reason").is_some() && decision(&Value::Object(object)).is_some() {
        "`reason` needs kernel version 13".to_owned()
    } else {
        "`compute` must have `tool`, `set` or `remove`, and be present exactly if the decision is compute".to_owned()
    }
}

fn known(object: &Object, keys: &[&str]) -> Option<()> {
    object.iter().all(|(name, _)| keys.contains(&name)).then_some(())
}

fn decision(value: &Value) -> Option<RegoDecision> {
    let Value::Object(object) = value else { return None };
    known(object, &MEMBERS)?;
    let verdict = Verdict::from_name(object.get("decision")?.as_str()?)?;
    let reasons = texts(object.get("reasons"), REASONS_MAX)?;
    let obligations = match object.get("obligations") {
        None => Vec::new(),
        Some(Value::Array(items)) if items.len() <= OBLIGATIONS_MAX => {
            items.iter().map(obligation).collect::<Option<Vec<_>>>()?
        }
        Some(_) => return None,
    };
    let compute = match object.get("compute") {
        None => None,
        Some(value) => Some(compute(value)?),
    };
    let consistent = compute.is_some() == (verdict == Verdict::Compute);
    consistent.then_some(RegoDecision { verdict, reasons, obligations, compute })
}

fn texts(value: Option<&Value>, max: usize) -> Option<Vec<String>> {
    match value {
        None => Some(Vec::new()),
        Some(Value::Array(items)) if items.len() <= max => items.iter().map(text).collect(),
        Some(_) => None,
    }
}

fn text(value: &Value) -> Option<String> {
    value.as_str().filter(|text| text.len() <= REASON_BYTES_MAX).map(str::to_owned)
}

fn obligation(value: &Value) -> Option<RegoObligation> {
    let Value::Object(object) = value else { return None };
    known(object, &["type", "required", "params"])?;
    let required = match object.get("required") {
        None => true,
        Some(Value::Bool(required)) => *required,
        Some(_) => return None,
    };
    let params = match object.get("params") {
        None => Object::default(),
        Some(Value::Object(params)) => params.clone(),
        Some(_) => return None,
    };
    Some(RegoObligation { kind: text(object.get("type")?)?, required, params })
}

fn compute(value: &Value) -> Option<RegoCompute> {
    let Value::Object(object) = value else { return None };
    known(object, &["tool", "set", "remove"])?;
    let tool = match object.get("tool") {
        None => None,
        Some(tool) => Some(text(tool)?),
    };
    let set = match object.get("set") {
        None => Object::default(),
        Some(Value::Object(set)) => set.clone(),
        Some(_) => return None,
    };
    let remove = texts(object.get("remove"), REMOVALS_MAX)?;
    let compute = RegoCompute { tool, set, remove };
    (compute != RegoCompute::default()).then_some(compute)
}
