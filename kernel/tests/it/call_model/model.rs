//! The reference model: the states of one agent's calls, as docs/concepts.md describes them. It uses nothing of the kernel.

use std::collections::{BTreeMap, BTreeSet};

use super::history::{Action, CAP, CONVERSATIONS, CUSTOMER_CAP, Change, Conduct, Policy, Switch, Terms, Vote};
use super::people::People;
use super::state::{Call, Effect, Origin, Request, Scope, State, Step};

/// The minute of the day at which a history starts.
const START_MINUTE: u64 = crate::support::START_MICROS / 60_000_000 % 1_440;

pub struct Model {
    pub calls: Vec<Call>,
    pub terms: Terms,
    /// The latest look-up of each run and end user.
    frozen: BTreeMap<(Option<String>, Option<&'static str>), bool>,
    people: People,
    policy: Policy,
    revision: usize,
    engaged: Vec<Switch>,
    open: BTreeSet<String>,
    closed: BTreeMap<&'static str, usize>,
    now: u64,
}

impl Model {
    pub fn new(terms: Terms) -> Model {
        let (calls, people, frozen, engaged, open, closed) = Default::default();
        Model { calls, terms, people, frozen, policy: Policy::FIRST, revision: 0, engaged, open, closed, now: 0 }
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
                let call =
                    pick(back, &fits).filter(|_| self.terms != Terms::People || self.people.has_joined(approver))?;
                Step::Vote { call, approver, vote, is_in_group: self.people.is_in_group(approver) }
            }
            Action::Person { identity, change } => Step::Person { identity, change },
            Action::Erase { back } => {
                let is_open = |call: &Call| matches!(call.state, State::Waiting | State::Approved | State::Allowed);
                Step::Erase { call: pick(back, &|call| is_open(call) && call.request.is_some())? }
            }
            Action::LookUp { conversation, is_frozen } => {
                self.engaged.is_empty().then(|| Step::LookUp { origin: self.origin(conversation), is_frozen })?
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
            Step::Redeem { call } if self.calls[call].state == State::Allowed && !self.calls[call].is_outdated => {
                return (self.run(call, Conduct::Succeed), Some(call));
            }
            Step::Redeem { call } => return (Effect::Stops, Some(call)),
            Step::Person { identity, change } => return (Effect::Counted(self.people.apply(identity, change)), None),
            Step::Vote { call, approver, vote, is_in_group } => {
                if self.terms == Terms::People {
                    self.people.apply(approver, Change::SignIn { is_in_group });
                }
                return (Effect::Counted(self.vote(call, approver, vote)), Some(call));
            }
            Step::Settle { call } => (self.calls[call].state, self.calls[call].charged) = (State::Failure, None),
            Step::Erase { call } => {
                self.end(call, State::Expired);
                self.calls[call].charged = None;
            }
            Step::LookUp { ref origin, is_frozen } => {
                self.open.extend(origin.run.clone());
                let has_changed = self.frozen.insert(origin.account(), is_frozen) != Some(is_frozen);
                let concerned = self.calls.iter_mut().filter(|call| call.origin.account() == origin.account());
                concerned.for_each(|call| call.is_outdated |= has_changed);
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

    fn fits(&self, origin: &Origin, amount: i64) -> bool {
        let total = |counts: &dyn Fn(&Call) -> bool| {
            let charged = self.calls.iter().filter(|call| call.charged == Some(self.day()) && counts(call));
            charged.map(|call| call.amount.max(0)).sum::<i64>() + amount.max(0)
        };
        total(&|_| true) <= CAP
            && (self.terms != Terms::Facts || total(&|call| call.origin.user() == origin.user()) <= CUSTOMER_CAP)
    }

    fn is_frozen(&self, origin: &Origin) -> Option<bool> {
        self.frozen.get(&origin.account()).copied()
    }

    /// Whether a rule denies the call.
    fn forbids(&self, origin: &Origin, amount: i64) -> bool {
        amount >= self.policy.limit || self.is_frozen(origin) == Some(true)
    }

    /// What the policy decides about an amount that has so many votes.
    fn verdict(&self, origin: &Origin, amount: i64, votes: usize) -> State {
        match amount {
            _ if self.is_stopped(origin) || self.forbids(origin, amount) || !self.fits(origin, amount) => State::Denied,
            _ if amount >= self.policy.threshold && votes < self.policy.approvers => State::Waiting,
            _ => State::Allowed,
        }
    }

    /// Whether a newer policy forbids the call or asks more approvers for it, or it would rely on other facts than its approvers saw.
    fn is_superseded(&self, at: usize, origin: &Origin) -> bool {
        let (call, request) = (&self.calls[at], self.calls[at].request.as_ref().unwrap());
        let has_other_facts = request.is_frozen != self.is_frozen(origin)
            && (request.is_modified
                || self.verdict(origin, request.modified.unwrap_or(call.requested), 0) != State::Denied);
        let is_stricter = request.revision != self.revision
            && (self.forbids(origin, call.requested)
                || self.verdict(origin, call.requested, request.required) == State::Waiting);
        !self.is_stopped(origin) && (has_other_facts || is_stricter)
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
        let is_same = |call: &Call| call.origin.account() == origin.account() && call.requested == amount;
        let suspended =
            (0..self.calls.len()).filter(|at| self.calls[*at].state == State::Suspended && is_same(&self.calls[*at]));
        let may_resume = |call: &Call| {
            !self.forbids(origin, call.amount) && (!call.is_outdated || call.amount < self.policy.threshold)
        };
        let permitted = suspended.filter(|at| may_resume(&self.calls[*at]));
        if let Some(at) = permitted.min_by_key(|at| self.calls[*at].suspension) {
            self.calls[at].is_outdated = false;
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
            is_outdated: false,
            has_waited: false,
            began: 0,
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
            State::Allowed if is_current && !call.is_outdated => self.run(at, conduct),
            State::Allowed | State::Approved if call.request.is_some() => self.start(at, &call.first, conduct),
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
        let request = self.calls[at].request.clone().unwrap();
        let votes = self.voters(at, &request.votes).len();
        if self.is_superseded(at, origin) || votes < request.required {
            return self.decide(at, origin, conduct);
        }
        let amount = request.modified.unwrap_or(self.calls[at].requested);
        match self.verdict(origin, amount, votes) {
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
            votes: Vec::new(),
            modified,
            is_modified: false,
            is_frozen: self.is_frozen(origin),
            deadline: self.now + 60,
        };
        let call = &mut self.calls[at];
        call.began = if call.has_waited { call.began } else { self.people.tick() };
        (call.state, call.request, call.has_waited) = (State::Waiting, Some(request), true);
        Effect::Waits
    }

    fn allow(&mut self, at: usize, origin: &Origin, amount: i64, conduct: Conduct) -> Effect {
        let day = self.day();
        let call = &mut self.calls[at];
        (call.state, call.origin, call.amount, call.charged) = (State::Allowed, origin.clone(), amount, Some(day));
        call.is_outdated = false;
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

    /// The approvers whose votes on a call count, one for each person.
    fn voters(&self, at: usize, votes: &[(usize, u64)]) -> Vec<usize> {
        let (began, mut voters) = (self.calls[at].began, Vec::new());
        for vote in votes.iter().filter(|vote| self.terms != Terms::People || self.people.counts(**vote, began)) {
            if !voters.iter().any(|known| self.people.are_one(*known, vote.0, began)) {
                voters.push(vote.0);
            }
        }
        voters
    }

    /// Whether a vote counts.
    fn vote(&mut self, at: usize, approver: usize, vote: Vote) -> bool {
        let call = self.calls[at].clone();
        let cast = (approver, self.people.tick());
        let Some(mut request) = call.request.filter(|_| !self.voters(at, &[cast]).is_empty()) else { return false };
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
                // The approver gets that response, and not the agent.
                self.calls[at].has_token = false;
            }
            (State::Waiting, _) => {
                if let Vote::Modify(amount) = vote {
                    (request.votes, request.modified, request.is_modified) = (Vec::new(), Some(amount), true);
                }
                let before = self.voters(at, &request.votes);
                let is_new = !before.iter().any(|known| self.people.are_one(*known, approver, call.began));
                if is_new {
                    request.votes.retain(|(known, _)| before.contains(known));
                    request.votes.push(cast);
                }
                self.calls[at].request = Some(request.clone());
                if is_new && before.len() + 1 >= request.required {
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
        // A budget may have room again when the call starts.
        let is_final = |amount: &i64| {
            self.terms != Terms::Facts || self.forbids(&request.origin, *amount) || self.fits(&request.origin, *amount)
        };
        let tried = request.modified.filter(|amount| !self.is_closed(&request.origin) && is_final(amount));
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
