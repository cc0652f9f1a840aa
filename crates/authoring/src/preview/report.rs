//! The result of a preview. It contains no arguments.

use serde::Serialize;

/// A draft's effect on the calls of a period.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Preview {
    /// The draft's hash.
    pub bundle: String,
    /// The start of the period.
    pub since: String,
    /// The end of the period; earlier than requested if the limit on calls was reached.
    pub until: String,
    /// The period's calls in the environment. A call that waited for approval counts once.
    pub calls: u64,
    /// Calls with a different result.
    pub changed: u64,
    /// Calls that could not be evaluated; `caveats` has the reasons.
    pub not_judged: u64,
    /// Changed calls that the draft denies.
    pub newly_denied: u64,
    /// Changed calls that the draft allows.
    pub newly_allowed: u64,
    /// Changed calls that would wait for approval.
    pub newly_waiting: u64,
    /// Changed calls that the draft replaces with another call.
    pub newly_replaced: u64,
    /// The changes by kind and cause, the largest first within a kind.
    pub groups: Vec<Group>,
    /// The limitations that apply to this result.
    pub caveats: Vec<Caveat>,
}

/// The result that a changed call has under the draft.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum ChangeKind {
    /// It is denied.
    NewlyDenied,
    /// It is allowed.
    NewlyAllowed,
    /// It waits for approval.
    NewlyWaiting,
    /// It is replaced with another call.
    NewlyReplaced,
}

impl ChangeKind {
    /// The name for people.
    pub const fn label(self) -> &'static str {
        match self {
            ChangeKind::NewlyDenied => "newly denied",
            ChangeKind::NewlyAllowed => "newly allowed",
            ChangeKind::NewlyWaiting => "newly waiting",
            ChangeKind::NewlyReplaced => "newly replaced",
        }
    }
}

/// Calls that change in the same way for the same cause.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Group {
    /// The new result.
    pub kind: ChangeKind,
    /// The recorded verdict.
    pub was: &'static str,
    /// False if only the recorded verdict changes, because observe mode lets the calls run either way.
    pub enforced: bool,
    /// The draft's rules that decide the calls.
    pub rules: Vec<String>,
    /// The draft's reason codes.
    pub reasons: Vec<Reason>,
    /// The number of calls.
    pub calls: u64,
    /// The first tools, in order of appearance.
    pub tools: Vec<String>,
    /// Whether the calls have more tools than `tools` names.
    pub more_tools: bool,
    /// The newest calls, the newest first.
    pub examples: Vec<Example>,
}

/// A reason code.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Reason {
    /// Its name.
    pub code: &'static str,
    /// Its description.
    pub text: &'static str,
}

/// One changed call.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Example {
    /// The position of its decision.
    pub seq: u64,
    /// The time of its decision.
    pub time: String,
    /// Its subject.
    pub subject: Option<String>,
    /// Its run.
    pub run_id: Option<String>,
    /// Its tool.
    pub tool: String,
}

/// A limitation of one preview.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Caveat {
    /// A stable name.
    pub code: &'static str,
    /// The number of calls or requests that it concerns.
    pub count: u64,
    /// A complete sentence or two.
    pub text: String,
}
