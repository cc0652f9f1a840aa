//! The actions of a history, and their seeded generator.

use crate::support::Dice;

/// The conversations of one agent. The first two customers name themselves, the next two are known only to the tool.
pub const CONVERSATIONS: [Conversation; 7] = [
    Conversation { run: Some("a"), user: Some("customer-ann"), hides_parameters: false },
    Conversation { run: Some("a"), user: Some("customer-ben"), hides_parameters: false },
    Conversation { run: Some("b"), user: None, hides_parameters: true },
    Conversation { run: Some("c"), user: None, hides_parameters: true },
    Conversation { run: Some("d"), user: None, hides_parameters: false },
    Conversation { run: None, user: None, hides_parameters: false },
    Conversation { run: Some("e"), user: Some("customer-ann"), hides_parameters: false },
];
pub const APPROVERS: [&str; 3] = ["ada", "bob", "cyd"];
/// The most that the agent may pay in a day.
pub const CAP: i64 = 1_000;
/// The most for one end user, or for all calls without one, under [`Terms::Facts`].
pub const CUSTOMER_CAP: i64 = 800;

/// What the policies of a history are written with.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Terms {
    /// The cap is a contract's sum.
    Contract,
    /// The cap is a budget. Each end user has another, and gets no refund after a look-up has found their account frozen.
    Facts,
    /// As `Contract`, but approvers sign in, need a role from a group, and come and go.
    People,
}

/// What happens to one of a person's two identities.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Change {
    /// It joins, or moves into or out of the group. Its token links it to the other identity.
    SignIn {
        is_in_group: bool,
    },
    Leave,
    Return,
    Link,
    Unlink,
    /// It becomes the agent's owner.
    Own,
}

#[derive(Debug, Clone, Copy)]
pub struct Conversation {
    pub run: Option<&'static str>,
    pub user: Option<&'static str>,
    pub hides_parameters: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Policy {
    /// Amounts from this one on need approval.
    pub threshold: i64,
    pub approvers: usize,
    /// Amounts from this one on are denied.
    pub limit: i64,
    pub binds_to_run: bool,
}

impl Policy {
    pub const FIRST: Policy = Policy { threshold: 300, approvers: 1, limit: 900, binds_to_run: false };

    /// The bundle. Each revision has another hash.
    pub fn source(self, terms: Terms, revision: usize) -> String {
        let Policy { threshold, approvers, limit, binds_to_run } = self;
        let binding = if binds_to_run { ", bind_to_run: true" } else { "" };
        let role = if terms == Terms::People { ", role: treasury" } else { "" };
        let (tool, caps, rules) = match terms {
            Terms::Contract | Terms::People => (
                "",
                format!(
                    "contract: [{{id: daily, tools: [refund], require: [{{sum: amount, per: day, op: '<=', value: {CAP}}}]}}]"
                ),
                "",
            ),
            Terms::Facts => (
                ", {name: check, class: shop, action: send, inputs: {amount: {type: number}}, remember: [{fact: frozen, value: result.frozen}]}",
                format!(
                    r#"budgets:
  - {{id: daily, match: {{tool: refund}}, amount: args.amount, limit: {CAP}, per: day}}
  - {{id: each, match: {{tool: refund}}, amount: args.amount, key: 'end_user == "" ? "-" : end_user', limit: {CUSTOMER_CAP}, per: day}}"#
                ),
                "
  - {id: check, match: {tool: check}, decision: allow}
  - {id: frozen, match: {tool: refund}, condition: has(facts.frozen) && facts.frozen, decision: deny}",
            ),
        };
        format!(
            "name: desk
version: '{revision}'
tools: [{{name: refund, class: shop, action: send, inputs: {{amount: {{type: number, required: true}}}}}}{tool}]
principals: [{{subject: '*', capabilities: [{{class: shop, actions: [send]}}]}}]
limits: {{strikes: 1000, repeats: 1000}}
approvals: {{expires_seconds: 3600{binding}}}
{caps}
rules:{rules}
  - {{id: limit, match: {{parameters: {{amount: {{min: {limit}}}}}}}, decision: deny}}
  - {{id: large, match: {{parameters: {{amount: {{min: {threshold}}}}}}}, decision: escalate, approval: {{required: {approvers}{role}}}}}
  - {{id: rest, match: {{}}, decision: allow}}
"
        )
    }
}

/// What the executor and the tool do with a call that is allowed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Conduct {
    Succeed,
    /// Reports that it had no effect.
    Fail,
    /// Reports that its outcome is unknown.
    Doubt,
    Suspend,
    /// Starts it and never reports.
    Crash,
    /// Keeps the token without starting it.
    Hold,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Vote {
    Approve,
    Deny,
    Modify(i64),
    Ask,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Switch {
    Agent,
    Tool,
    Tenant,
}

/// `back` selects an earlier call that the action applies to, counted from the latest, so that a history stays valid without any of its steps.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Action {
    Call {
        conversation: usize,
        amount: i64,
        conduct: Conduct,
    },
    /// Makes an earlier call again, in its own conversation or another.
    Repeat {
        back: usize,
        conversation: Option<usize>,
        conduct: Conduct,
    },
    /// Sends the first request of a call that waited again, with its request id.
    Resend {
        back: usize,
        conduct: Conduct,
    },
    /// Presents a token that was held.
    Redeem {
        back: usize,
    },
    /// An admin finds that a call without an outcome had no effect.
    Settle {
        back: usize,
    },
    Vote {
        back: usize,
        approver: usize,
        vote: Vote,
    },
    Erase {
        back: usize,
    },
    /// A tool reports whether the conversation's account is frozen.
    LookUp {
        conversation: usize,
        is_frozen: bool,
    },
    Person {
        identity: usize,
        change: Change,
    },
    Activate(Policy),
    /// Engages a switch; the next such action releases it.
    Toggle(Switch),
    CloseRun {
        conversation: usize,
    },
    /// Multiples of seven minutes never end within a minute of a deadline, and outlast every token.
    Wait {
        minutes: u64,
    },
    Restart,
}

/// Actions, each with the number of its tenant.
pub type History = Vec<(usize, Action)>;

pub fn generate(seed: u64, terms: Terms, steps: usize) -> History {
    let mut dice = Dice(seed);
    // Few conversations and amounts in one history make their calls collide.
    let conversations = [0; 3].map(|_| dice.below(CONVERSATIONS.len() as u64) as usize);
    // The model does not know when an implicit run ends, and its facts with it.
    let is_left_out = |at: usize| terms == Terms::Facts && CONVERSATIONS[at].run.is_none();
    let conversations = conversations.map(|at| at + usize::from(is_left_out(at)));
    let amounts = [dice.pick(&[400, 600]), dice.pick(&[200, 400, 600, 700]), dice.pick(&[-500, 100, 200, 250, 950])];
    if terms == Terms::People {
        return with_people(&mut dice, steps, conversations[0]);
    }
    let mut history = History::new();
    while history.len() < steps {
        let tenant = usize::from(dice.below(8) == 0);
        let action = action(&mut dice, &conversations, &amounts);
        if terms == Terms::Facts && dice.below(6) == 0 {
            history.push((
                tenant,
                Action::LookUp { conversation: dice.pick(&conversations), is_frozen: dice.below(3) == 0 },
            ));
        }
        history.push((tenant, action));
        if let Action::Toggle(_) = action {
            history.extend((0..dice.below(3)).map(|_| (tenant, self::action(&mut dice, &conversations, &amounts))));
            history.push((tenant, action));
        }
    }
    history
}

/// A history about few calls, so that people change while the calls wait.
fn with_people(dice: &mut Dice, steps: usize, conversation: usize) -> History {
    use Change::*;
    let [joins, moves] = [true, false].map(|is_in_group| SignIn { is_in_group });
    let two = Action::Activate(Policy { approvers: 2, ..Policy::FIRST });
    let first = [0, 2, 4, 1].map(|identity| Action::Person { identity, change: joins });
    let mut history: History = first.into_iter().chain([two]).map(|action| (0, action)).collect();
    while history.len() < 2 * steps {
        let identity = dice.pick(&[0, 0, 1, 1, 2, 2, 3, 4, 5]);
        let action = match (dice.below(3), action(dice, &[conversation], &[300, 310])) {
            (0, _) => {
                let change = dice.pick(&[joins, joins, moves, Leave, Return, Return, Link, Unlink, Own]);
                Action::Person { identity, change }
            }
            (_, Action::Vote { back, vote: Vote::Modify(_) | Vote::Approve, .. }) => {
                Action::Vote { back, approver: identity, vote: Vote::Approve }
            }
            (_, Action::Vote { back, vote, .. }) => Action::Vote { back, approver: identity, vote },
            (_, Action::Toggle(_)) => Action::Restart,
            (_, other) => other,
        };
        history.push((usize::from(dice.below(8) == 0), action));
    }
    history
}

fn action(dice: &mut Dice, conversations: &[usize], amounts: &[i64]) -> Action {
    use Conduct::*;
    let conduct = dice.pick(&[Succeed, Succeed, Succeed, Fail, Fail, Doubt, Suspend, Suspend, Crash, Hold, Hold]);
    let (conversation, back) = (dice.pick(conversations), dice.pick(&[0, 0, 0, 1, 1, 2]));
    match dice.below(100) {
        0..24 => Action::Call { conversation, amount: dice.pick(amounts), conduct },
        24..42 => Action::Repeat { back, conversation: (dice.below(3) == 0).then_some(conversation), conduct },
        42..48 => Action::Resend { back, conduct: if conduct == Hold { Succeed } else { conduct } },
        48..52 => Action::Redeem { back },
        52..54 => Action::Settle { back },
        54..81 => {
            let (yes, modify) = (Vote::Approve, Vote::Modify(dice.pick(&[50, 450, 920])));
            Action::Vote {
                back,
                approver: dice.below(3) as usize,
                vote: dice.pick(&[yes, yes, yes, yes, modify, Vote::Deny, Vote::Deny, Vote::Ask]),
            }
        }
        81..83 => Action::Erase { back },
        83..89 => Action::Activate(Policy {
            threshold: dice.pick(&[300, 300, 500]),
            approvers: dice.pick(&[1, 1, 2]),
            limit: dice.pick(&[900, 900, 900, 600]),
            binds_to_run: dice.below(5) == 0,
        }),
        89..92 => Action::Toggle(dice.pick(&[Switch::Agent, Switch::Tool, Switch::Tenant])),
        92..94 => Action::CloseRun { conversation },
        94..99 => Action::Wait { minutes: dice.pick(&[7, 7, 14, 63, 1_442]) },
        _ => Action::Restart,
    }
}
