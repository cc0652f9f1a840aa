//! What the reference model knows about calls, and the steps that change it.

use super::history::{CONVERSATIONS, Change, Conduct, Policy, Switch, Vote};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum State {
    Waiting,
    Approved,
    Allowed,
    Running,
    Suspended,
    Success,
    Failure,
    Unknown,
    Denied,
    Refused,
    Expired,
}

/// What the one who acts observes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Effect {
    /// The tool starts or continues with this amount.
    Runs(i64),
    Held,
    Waits,
    /// The call is denied or cannot be redeemed.
    Stops,
    Counted(bool),
    Nothing,
}

/// Who makes a call. `run` changes when the conversation's run is closed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Origin {
    pub conversation: usize,
    pub run: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Scope {
    User(&'static str),
    Run(String),
    Shared,
}

#[derive(Debug, Clone)]
pub struct Request {
    pub origin: Origin,
    pub scope: Scope,
    pub revision: usize,
    pub required: usize,
    /// Each approver with the moment of the vote.
    pub votes: Vec<(usize, u64)>,
    pub modified: Option<i64>,
    /// Whether its own approver has modified the call, and not one of an earlier request.
    pub is_modified: bool,
    /// What was known about the account when it was made.
    pub is_frozen: Option<bool>,
    pub deadline: u64,
}

#[derive(Debug, Clone)]
pub struct Call {
    /// Of its first request.
    pub first: Origin,
    /// Of its latest decision.
    pub origin: Origin,
    pub requested: i64,
    pub state: State,
    /// The amount that it was allowed with.
    pub amount: i64,
    pub has_started: bool,
    pub has_token: bool,
    /// Whether a look-up has changed what its latest decision relied on.
    pub is_outdated: bool,
    pub has_waited: bool,
    /// The moment, among the changes of people, at which it began to wait.
    pub began: u64,
    pub created: u64,
    /// The approval that it waits for or rests on, until it starts.
    pub request: Option<Request>,
    /// The day that its amount is charged to.
    pub charged: Option<u64>,
    /// When a suspension or a refusal ends.
    pub until: u64,
    /// Orders the suspended calls: the earliest is resumed first.
    pub suspension: usize,
}

/// An action with the calls and runs that it means.
#[derive(Debug, Clone)]
pub enum Step {
    Call { origin: Origin, amount: i64, conduct: Conduct },
    Resend { call: usize, conduct: Conduct },
    Redeem { call: usize },
    Settle { call: usize },
    Vote { call: usize, approver: usize, vote: Vote, is_in_group: bool },
    Person { identity: usize, change: Change },
    Erase { call: usize },
    LookUp { origin: Origin, is_frozen: bool },
    Activate { policy: Policy, revision: usize },
    Switch { switch: Switch, engaged: bool },
    CloseRun { run: String },
}

impl Origin {
    pub fn user(&self) -> Option<&'static str> {
        CONVERSATIONS[self.conversation].user
    }

    /// Whose facts it reads.
    pub fn account(&self) -> (Option<String>, Option<&'static str>) {
        (self.run.clone(), self.user())
    }
}

impl Call {
    /// Its token or its suspension ends. An approval that it rests on stays.
    pub fn void(&mut self) {
        self.state = match self.state {
            State::Allowed if self.request.is_some() => State::Approved,
            State::Allowed | State::Suspended => State::Expired,
            other => other,
        };
    }
}
