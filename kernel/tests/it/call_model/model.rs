//! The reference model: the states of one agent's calls, as docs/concepts.md describes them. It uses nothing of the kernel.

use std::collections::{BTreeMap, BTreeSet};

use super::history::{Action, CAP, CONVERSATIONS, Conduct, Policy, Switch, Vote};

/// The minute of the day at which a history starts.
const START_MINUTE: u64 = crate::support::START_MICROS / 60_000_000 % 1_440;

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
enum Scope {
    User(&'static str),
    Run(String),
    Shared,
}

#[derive(Debug, Clone)]
struct Request {
    origin: Origin,
    scope: Scope,
    revision: usize,
    required: usize,
    votes: BTreeSet<usize>,
    modified: Option<i64>,
    deadline: u64,
}

#[derive(Debug, Clone)]
pub struct Call {
    /// Of its first request.
    pub first: Origin,
    /// Of its latest decision.
    origin: Origin,
    pub requested: i64,
    pub state: State,
    /// The amount that it was allowed with.
    pub amount: i64,
    pub has_started: bool,
    pub has_token: bool,
    pub has_waited: bool,
    created: u64,
    /// The approval that it waits for or rests on, until it starts.
    request: Option<Request>,
    /// The day that its amount is charged to.
    pub charged: Option<u64>,
    /// When a suspension or a refusal ends.
    until: u64,
    /// Orders the suspended calls: the earliest is resumed first.
    suspension: usize,
}

/// An action with the calls and runs that it means.
#[derive(Debug, Clone)]
pub enum Step {
    Call { origin: Origin, amount: i64, conduct: Conduct },
    Resend { call: usize, conduct: Conduct },
    Redeem { call: usize },
    Settle { call: usize },
    Vote { call: usize, approver: usize, vote: Vote },
    Erase { call: usize },
    Activate { policy: Policy, revision: usize },
    Switch { switch: Switch, engaged: bool },
    CloseRun { run: String },
}

pub struct Model {
    pub calls: Vec<Call>,
    policy: Policy,
    revision: usize,
    engaged: Vec<Switch>,
    open: BTreeSet<String>,
    closed: BTreeMap<&'static str, usize>,
    now: u64,
}

impl Model {
    pub fn new() -> Model {
        let (open, closed) = Default::default();
        Model { calls: Vec::new(), policy: Policy::FIRST, revision: 0, engaged: Vec::new(), open, closed, now: 0 }
    }

    /// The step that an action stands for; `None` if it applies to nothing.
    pub fn resolve(&self, action: Action) -> Option<Step> {
        let pick = |back: usize, fits: &dyn Fn(&Call) -> bool| {
            (0..self.calls.len()).rev().filter(|at| fits(&self.calls[*at])).nth(back)
        };
        Some(match action {
            Action::Call { conversation, amount, conduct } => {
                Step::Call { origin: self.origin(conversation), amount, conduct }
            }
            Action::Repeat { back, conversation, conduct } => {
                let call = &self.calls[pick(back, &|call| call.has_waited || call.state == State::Suspended)?];
                Step::Call {
                    origin: self.origin(conversation.unwrap_or(call.first.conversation)),
                    amount: call.requested,
                    conduct,
                }
            }
            // The ledger remembers a request id for a day, and an approval serves the conversation that last asked for it.
            Action::Resend { back, conduct } => {
                let fits = |call: &Call| {
                    call.has_waited
                        && self.now < call.created + 1_400
                        && !self.is_closed(&call.first)
                        && call.request.as_ref().is_none_or(|request| request.origin == call.first)
                };
                Step::Resend { call: pick(back, &fits)?, conduct }
            }
            Action::Redeem { back } => Step::Redeem { call: pick(back, &|call| call.has_token)? },
            Action::Settle { back } => {
                Step::Settle { call: pick(back, &|call| matches!(call.state, State::Running | State::Unknown))? }
            }
            Action::Vote { back, approver, vote } => {
                let fits = |call: &Call| call.has_waited && (call.state != State::Expired || call.request.is_none());
                Step::Vote { call: pick(back, &fits)?, approver, vote }
            }
            Action::Erase { back } => {
                let is_open = |call: &Call| matches!(call.state, State::Waiting | State::Approved | State::Allowed);
                Step::Erase { call: pick(back, &|call| is_open(call) && call.request.is_some())? }
            }
            Action::Activate(policy) => Step::Activate { policy, revision: self.revision + 1 },
            Action::Toggle(switch) => Step::Switch { switch, engaged: !self.engaged.contains(&switch) },
            Action::CloseRun { conversation } => {
                Step::CloseRun { run: self.origin(conversation).run.filter(|run| self.open.contains(run))? }
            }
            Action::Wait { .. } | Action::Restart => return None,
        })
    }

    /// The effect of a step, and the call that it is about.
    pub fn apply(&mut self, step: &Step) -> (Effect, Option<usize>) {
        match *step {
            Step::Call { ref origin, amount, conduct } => return self.call(origin, amount, conduct),
            Step::Resend { call, conduct } => return (self.resend(call, conduct), Some(call)),
            Step::Redeem { call } if self.calls[call].state == State::Allowed => {
                return (self.run(call, Conduct::Succeed), Some(call));
            }
            Step::Redeem { call } => return (Effect::Stops, Some(call)),
            Step::Vote { call, approver, vote } => {
                return (Effect::Counted(self.vote(call, approver, vote)), Some(call));
            }
            Step::Settle { call } => (self.calls[call].state, self.calls[call].charged) = (State::Failure, None),
            Step::Erase { call } => {
                self.end(call, State::Expired);
                self.calls[call].charged = None;
            }
            Step::Activate { policy, revision } => (self.policy, self.revision) = (policy, revision),
            Step::Switch { switch, engaged: false } => self.engaged.retain(|known| *known != switch),
            Step::Switch { switch, engaged: true } => {
                self.engaged.push(switch);
                for call in &mut self.calls {
                    if switch == Switch::Agent
                        && matches!(call.state, State::Waiting | State::Approved | State::Allowed)
                    {
                        (call.state, call.request) = (State::Expired, None);
                    }
                    call.void();
                }
            }
            Step::CloseRun { ref run } => self.close(run),
        }
        (Effect::Nothing, None)
    }

    pub fn wait(&mut self, minutes: u64) {
        self.now += minutes;
        for call in &mut self.calls {
            if call.state == State::Allowed || (call.state == State::Suspended && call.until <= self.now) {
                call.void();
            }
            if !call.has_started {
                call.charged = None;
            }
            if matches!(call.state, State::Waiting | State::Approved)
                && call.request.as_ref().unwrap().deadline <= self.now
            {
                (call.state, call.request) = (State::Expired, None);
            }
        }
    }

    pub fn day(&self) -> u64 {
        (START_MINUTE + self.now) / 1_440
    }

    fn origin(&self, conversation: usize) -> Origin {
        let run = CONVERSATIONS[conversation].run.map(|run| format!("{run}-{}", self.closed.get(run).unwrap_or(&0)));
        Origin { conversation, run }
    }

    fn is_closed(&self, origin: &Origin) -> bool {
        origin.run != self.origin(origin.conversation).run
    }

    fn close(&mut self, run: &str) {
        let name = CONVERSATIONS.iter().filter_map(|known| known.run).find(|name| run.starts_with(name)).unwrap();
        *self.closed.entry(name).or_default() += 1;
        for call in &mut self.calls {
            if call.origin.run.as_deref() == Some(run) {
                call.void();
            }
            let is_bound = call.request.as_ref().is_some_and(|request| request.scope == Scope::Run(run.to_owned()));
            if is_bound && matches!(call.state, State::Waiting | State::Approved) {
                call.state = State::Expired;
            }
        }
    }

    fn scope(&self, origin: &Origin) -> Scope {
        let conversation = CONVERSATIONS[origin.conversation];
        match (conversation.user, &origin.run) {
            (Some(user), _) => Scope::User(user),
            (None, Some(run)) if conversation.hides_parameters || self.policy.binds_to_run => Scope::Run(run.clone()),
            _ => Scope::Shared,
        }
    }

    /// The latest call in one of these states whose approval serves an identical call from `origin`.
    fn find(&self, origin: &Origin, amount: i64, is_live: impl Fn(&Call) -> bool) -> Option<usize> {
        let own = self.scope(origin);
        let rank = |call: &Call| {
            let request = call.request.as_ref().filter(|_| call.requested == amount && is_live(call))?;
            match (&request.scope, &own) {
                (Scope::User(_), _) | (_, Scope::User(_)) => (request.scope == own).then_some(2),
                (Scope::Run(run), _) => (origin.run.as_ref() == Some(run)).then_some(2),
                (Scope::Shared, _) => (own == Scope::Shared || request.origin.run == origin.run).then_some(1),
            }
        };
        (0..self.calls.len()).filter_map(|at| Some((rank(&self.calls[at])?, at))).max().map(|(_, at)| at)
    }

    fn is_stopped(&self, origin: &Origin) -> bool {
        !self.engaged.is_empty() || self.is_closed(origin)
    }

    fn fits(&self, amount: i64) -> bool {
        let charged = self.calls.iter().filter(|call| call.charged == Some(self.day()));
        charged.map(|call| call.amount.max(0)).sum::<i64>() + amount.max(0) <= CAP
    }

    /// What the policy decides about an amount that has so many votes.
    fn verdict(&self, origin: &Origin, amount: i64, votes: usize) -> State {
        match amount {
            _ if self.is_stopped(origin) || amount >= self.policy.limit || !self.fits(amount) => State::Denied,
            _ if amount >= self.policy.threshold && votes < self.policy.approvers => State::Waiting,
            _ => State::Allowed,
        }
    }

    /// Whether a newer policy forbids the call or asks more approvers for it.
    fn is_superseded(&self, at: usize, origin: &Origin) -> bool {
        let (call, request) = (&self.calls[at], self.calls[at].request.as_ref().unwrap());
        request.revision != self.revision
            && !self.is_stopped(origin)
            && (call.requested >= self.policy.limit
                || self.verdict(origin, call.requested, request.required) == State::Waiting)
    }

    fn call(&mut self, origin: &Origin, amount: i64, conduct: Conduct) -> (Effect, Option<usize>) {
        if self.engaged.is_empty() {
            self.open.extend(origin.run.clone());
        }
        let open =
            self.find(origin, amount, |call| matches!(call.state, State::Waiting | State::Approved | State::Allowed));
        if let Some(at) = open.filter(|at| self.calls[*at].state != State::Waiting) {
            return (self.start(at, origin, conduct), open);
        }
        let user = |origin: &Origin| CONVERSATIONS[origin.conversation].user;
        let is_same = |call: &Call| {
            call.origin.run == origin.run && user(&call.origin) == user(origin) && call.requested == amount
        };
        let suspended =
            (0..self.calls.len()).filter(|at| self.calls[*at].state == State::Suspended && is_same(&self.calls[*at]));
        let permitted = suspended.filter(|at| self.calls[*at].amount < self.policy.limit);
        if let Some(at) = permitted.min_by_key(|at| self.calls[*at].suspension) {
            return (self.run(at, conduct), Some(at));
        }
        if let Some(at) = open {
            let verdict = self.verdict(origin, amount, 0);
            // A modified call waits whatever the policy says of the original amount.
            let request = self.calls[at].request.as_ref().unwrap();
            let is_modified = request.modified.is_some() && !self.is_stopped(origin);
            let is_released = verdict == State::Allowed && !(is_modified && request.revision == self.revision);
            if self.is_superseded(at, origin) || is_released {
                return (self.decide(at, origin, conduct), open);
            } else if verdict == State::Waiting || is_modified {
                return (Effect::Waits, open);
            }
        }
        self.calls.push(Call {
            first: origin.clone(),
            origin: origin.clone(),
            requested: amount,
            state: State::Denied,
            amount,
            has_started: false,
            has_token: false,
            has_waited: false,
            created: self.now,
            request: None,
            charged: None,
            until: 0,
            suspension: 0,
        });
        let at = self.calls.len() - 1;
        (self.decide(at, origin, conduct), Some(at))
    }

    fn resend(&mut self, at: usize, conduct: Conduct) -> Effect {
        let call = self.calls[at].clone();
        let is_current = call.request.as_ref().is_none_or(|request| request.revision == self.revision);
        match call.state {
            State::Waiting => Effect::Waits,
            State::Allowed if is_current => self.run(at, conduct),
            State::Allowed | State::Approved => self.start(at, &call.first, conduct),
            _ => Effect::Stops,
        }
    }

    /// Decides a call that has no votes. An approver's modification outlasts them.
    fn decide(&mut self, at: usize, origin: &Origin, conduct: Conduct) -> Effect {
        let modified = self.calls[at].request.as_ref().and_then(|request| request.modified);
        self.end(at, State::Denied);
        let amount = modified.unwrap_or(self.calls[at].requested);
        let is_refused =
            self.find(origin, amount, |call| call.state == State::Refused && call.until > self.now).is_some();
        match self.verdict(origin, amount, 0) {
            State::Waiting if !is_refused => self.open_request(at, origin, modified),
            State::Allowed if !is_refused => self.allow(at, origin, amount, conduct),
            _ => Effect::Stops,
        }
    }

    /// Decides an approved call.
    fn start(&mut self, at: usize, origin: &Origin, conduct: Conduct) -> Effect {
        (self.calls[at].state, self.calls[at].charged) = (State::Approved, None);
        if self.is_superseded(at, origin) {
            return self.decide(at, origin, conduct);
        }
        let request = self.calls[at].request.clone().unwrap();
        let amount = request.modified.unwrap_or(self.calls[at].requested);
        match self.verdict(origin, amount, request.votes.len()) {
            State::Allowed => self.allow(at, origin, amount, conduct),
            State::Waiting => self.open_request(at, origin, request.modified),
            _ => Effect::Stops,
        }
    }

    fn open_request(&mut self, at: usize, origin: &Origin, modified: Option<i64>) -> Effect {
        let (scope, revision, required) = (self.scope(origin), self.revision, self.policy.approvers);
        let request = Request {
            origin: origin.clone(),
            scope,
            revision,
            required,
            votes: BTreeSet::new(),
            modified,
            deadline: self.now + 60,
        };
        let call = &mut self.calls[at];
        (call.state, call.request, call.has_waited) = (State::Waiting, Some(request), true);
        Effect::Waits
    }

    fn allow(&mut self, at: usize, origin: &Origin, amount: i64, conduct: Conduct) -> Effect {
        let day = self.day();
        let call = &mut self.calls[at];
        (call.state, call.origin, call.amount, call.charged) = (State::Allowed, origin.clone(), amount, Some(day));
        self.run(at, conduct)
    }

    fn run(&mut self, at: usize, conduct: Conduct) -> Effect {
        self.calls[at].suspension = 1 + self.calls.iter().map(|call| call.suspension).max().unwrap_or_default();
        let call = &mut self.calls[at];
        call.state = match conduct {
            Conduct::Hold if !call.has_started => {
                call.has_token = true;
                return Effect::Held;
            }
            Conduct::Succeed | Conduct::Hold => State::Success,
            Conduct::Fail => State::Failure,
            Conduct::Doubt => State::Unknown,
            Conduct::Suspend => State::Suspended,
            Conduct::Crash => State::Running,
        };
        (call.has_started, call.request, call.until) = (true, None, self.now + 1_440);
        call.charged = call.charged.filter(|_| conduct != Conduct::Fail);
        Effect::Runs(call.amount)
    }

    /// Whether a vote counts.
    fn vote(&mut self, at: usize, approver: usize, vote: Vote) -> bool {
        let call = self.calls[at].clone();
        let Some(mut request) = call.request else { return false };
        match (call.state, vote) {
            (State::Waiting, _) if self.engaged.contains(&Switch::Tenant) && vote != Vote::Deny => {}
            (State::Waiting, _) if !self.engaged.is_empty() => self.end(at, State::Expired),
            (State::Waiting | State::Approved | State::Allowed, Vote::Deny) => {
                (self.calls[at].state, self.calls[at].charged, self.calls[at].until) =
                    (State::Refused, None, self.now + 10);
                return true;
            }
            (State::Waiting, Vote::Ask) => return true,
            (State::Waiting, _) if self.is_superseded(at, &request.origin) && !self.allows_modified(&request) => {
                _ = self.decide(at, &request.origin, Conduct::Hold);
            }
            (State::Waiting, _) => {
                if let Vote::Modify(amount) = vote {
                    (request.votes, request.modified) = (BTreeSet::new(), Some(amount));
                }
                let is_new = request.votes.insert(approver);
                self.calls[at].request = Some(request.clone());
                if is_new && request.votes.len() >= request.required {
                    self.grant(at, request);
                }
                return is_new;
            }
            _ => {}
        }
        false
    }

    fn allows_modified(&self, request: &Request) -> bool {
        request.modified.is_some_and(|amount| {
            let is_refused = |call: &Call| call.state == State::Refused && call.until > self.now;
            self.verdict(&request.origin, amount, 0) == State::Allowed
                && self.find(&request.origin, amount, is_refused).is_none()
        })
    }

    fn grant(&mut self, at: usize, request: Request) {
        let tried = request.modified.filter(|_| !self.is_closed(&request.origin));
        match tried.map(|amount| self.verdict(&request.origin, amount, request.votes.len())) {
            Some(State::Denied) => self.end(at, State::Denied),
            Some(State::Waiting) => _ = self.open_request(at, &request.origin, request.modified),
            _ => {
                let request = Request { deadline: request.deadline.max(self.now + 5), ..request };
                (self.calls[at].state, self.calls[at].request) = (State::Approved, Some(request));
            }
        }
    }

    fn end(&mut self, at: usize, state: State) {
        (self.calls[at].state, self.calls[at].request) = (state, None);
    }
}

impl Call {
    /// Its token or its suspension ends. An approval that it rests on stays.
    fn void(&mut self) {
        self.state = match self.state {
            State::Allowed if self.request.is_some() => State::Approved,
            State::Allowed | State::Suspended => State::Expired,
            other => other,
        };
    }
}
