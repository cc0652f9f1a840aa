//! A compiled bundle, and what others ask of it.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use assent_ledger::hash::Hash;

use super::behaviour::{Behaviour, Limits};
use super::budgets::{self, Budget, Rate};
use super::call::{Call, at};
use super::capability::{CapabilityView, Principals};
use super::constraint::Constraints;
use super::contract::Contract;
use super::error::{Lint, Position};
use super::facts::Situation;
use super::meaning::Meaning;
use super::memory::{MemorySpace, MemorySpaces};
use super::orchestration::{Adjustment, OrchestrationRule};
use super::rego::RegoPolicy;
use super::remember::BundleFacts;
use super::rules::Rule;
use super::settings::{ApprovalSettings, LeaseSettings};
use super::sieve::{Answers, Sieve};
use super::spelling::Spellings;
use super::tool::Tool;
use super::undeclared::Undeclared;
use super::work::Work;
use crate::reason::ReasonCode;
use crate::terms::signal::Signals;
use crate::value::Object;
use crate::verdict::Verdict;

/// A bundle that was read, checked and indexed. Immutable; shared between threads freely.
#[derive(Debug)]
pub struct CompiledBundle {
    pub(super) name: String,
    pub(super) version: String,
    pub(super) hash: Hash,
    pub(super) meaning: Meaning,
    pub(super) pattern_bytes: usize,
    pub(super) observe: bool,
    pub(super) observe_unknown: bool,
    pub(super) tools: BTreeMap<Arc<str>, Tool>,
    pub(super) principals: Principals,
    pub(super) contracts: Vec<Contract>,
    /// In the order they are asked: by layer, then by priority, then by position in the source.
    pub(super) rules: Vec<Rule>,
    pub(super) sieve: Sieve,
    /// The argument names that its rules, contract and capabilities use.
    pub(super) spellings: Spellings,
    pub(super) budgets: Vec<Budget>,
    pub(super) rates: Vec<Rate>,
    pub(super) rego: Option<RegoPolicy>,
    pub(super) facts: BundleFacts,
    pub(super) memory: MemorySpaces,
    pub(super) behaviour: Vec<Behaviour>,
    pub(super) limits: Limits,
    /// Whether a new process starts its implicit run without strikes.
    pub(crate) strikes_per_process: bool,
    /// The kernel version that its newest key needs, if that is 13 or later.
    pub(crate) since: u32,
    pub(super) orchestration: Vec<OrchestrationRule>,
    pub(super) leases: LeaseSettings,
    pub(super) approvals: ApprovalSettings,
    pub(super) lints: Vec<Lint>,
    pub(super) undeclared: Undeclared,
    /// Sections that say nothing in an operator's baseline, and where they are.
    pub(super) idle_in_baseline: Vec<(Position, &'static str)>,
}

impl CompiledBundle {
    /// The hash that names the source this bundle was compiled from, with its meaning; see [`Meaning::hash`].
    pub const fn hash(&self) -> Hash {
        self.hash
    }

    /// How many bytes its patterns take, which may be many more than the source has.
    pub const fn pattern_bytes(&self) -> usize {
        self.pattern_bytes
    }

    /// The bundle's name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The bundle's version, as written.
    pub fn version(&self) -> &str {
        &self.version
    }

    /// Whether a memory namespace specifies `salted_keys`, which needs kernel version 12.
    pub(crate) fn specifies_salted_keys(&self) -> bool {
        self.memory.values().any(|space| space.salted_keys.is_some())
    }

    /// The declared namespace of memory of this name.
    pub fn memory(&self, namespace: &str) -> Option<&MemorySpace> {
        self.memory.get(namespace)
    }

    /// The declared tool of this name.
    pub fn tool(&self, name: &str) -> Option<&Tool> {
        self.tools.get(name)
    }

    /// The declared tools in order of their names.
    pub fn tools(&self) -> impl Iterator<Item = &Tool> {
        self.tools.values()
    }

    /// Whether the bundle asks for its policy to be recorded without being enforced (`mode: observe`).
    pub const fn observes(&self) -> bool {
        self.observe
    }

    /// Whether calls of tools that the bundle does not declare are recorded without being enforced (`unknown_tools: observe`).
    pub const fn observes_unknown_tools(&self) -> bool {
        self.observe_unknown
    }

    /// The behaviour rules, in the order written.
    pub fn behaviour(&self) -> &[Behaviour] {
        &self.behaviour
    }

    /// How often, deep and wide calls may come.
    pub const fn limits(&self) -> Limits {
        self.limits
    }

    /// On which terms capabilities are lent and passed on.
    pub const fn leases(&self) -> &LeaseSettings {
        &self.leases
    }

    /// On which terms people are asked.
    pub const fn approvals(&self) -> &ApprovalSettings {
        &self.approvals
    }

    /// Whether every approval needs signed votes.
    pub(crate) fn demands_signatures_for_all(&self) -> bool {
        self.approvals.signed == Some(true)
    }

    /// The capabilities of a subject: of its own name first, then of its prefixes, the longest first.
    pub fn capabilities<'a>(&'a self, subject: &'a str) -> impl Iterator<Item = CapabilityView<'a>> {
        self.principals.capabilities(subject)
    }

    /// The capability that covers a whole call: one that stands before one that needs a lease.
    ///
    /// # Errors
    /// `CAPABILITY_MISSING` when none is about the tool, `CAPABILITY_CONSTRAINT` when none admits the arguments.
    pub fn covering<'a>(&'a self, call: &Call<'a>, work: &Work) -> Result<CapabilityView<'a>, ReasonCode> {
        self.principals.covering(call.subject, call.tool, call.args, work)
    }

    /// Whether no call of a tool by a subject can get leave, whatever its arguments are. `listed` is the declaration that the caller knows.
    pub fn is_closed(&self, subject: &str, tool: &str, listed: Option<Hash>) -> bool {
        let Some(tool) = self.tool(tool) else { return !self.observe && !self.observe_unknown };
        let is_another = tool.pin().is_some_and(|pin| listed != Some(pin));
        let args = Object::default();
        let covering = self.covering(&Call { subject, tool, args: &args }, &Work::default());
        !self.observe && (is_another || matches!(covering, Err(ReasonCode::CapabilityMissing)))
    }

    /// Arguments in the form in which the bundle compares them.
    pub fn compared<'a>(&self, args: &'a Object) -> Cow<'a, Object> {
        self.meaning.arguments(args)
    }

    /// Whether arguments lie within a lease's constraints, as [`Constraints::read_json`] reads them.
    pub fn meets(&self, constraints: &[u8], args: &Object, work: &Work) -> bool {
        let read = Constraints::read_json_as(constraints, self.meaning, work);
        read.is_ok_and(|constraints| constraints.hold(&self.meaning.arguments(args), work))
    }

    /// Whether it has a policy in Rego.
    pub const fn has_rego(&self) -> bool {
        self.rego.is_some()
    }

    /// The owner of a subject, when the bundle names one.
    pub fn owner<'a>(&'a self, subject: &'a str) -> Option<&'a str> {
        self.principals.owner(subject)
    }

    /// The roles of a subject, by its own name and by all its prefixes; may repeat.
    pub fn roles<'a>(&'a self, subject: &'a str) -> impl Iterator<Item = &'a str> {
        self.principals.roles(subject)
    }

    /// Whether it expects an issuer's groups to give a subject a role.
    pub(crate) fn has_group_role(&self, subject: &str, role: &str) -> bool {
        self.principals.has_group_role(subject, role)
    }

    /// The subject patterns for which it names an owner.
    pub(crate) fn owned_patterns(&self) -> impl Iterator<Item = String> {
        self.principals.owned_patterns()
    }

    /// The budgets, in the order written.
    pub fn budgets(&self) -> &[Budget] {
        &self.budgets
    }

    /// The rates, in the order written.
    pub fn rates(&self) -> &[Rate] {
        &self.rates
    }

    /// A tool that this bundle does not declare, with the budgets and rates that name no class, action or other tool.
    pub fn undeclared(&self, name: &str) -> Tool {
        let mut tool = Tool::undeclared(name, self.meaning);
        tool.charged = budgets::positions(&self.budgets, &self.rates, &tool);
        tool
    }

    /// The budgets that calls of a tool of this bundle may be charged to, in the order written.
    pub fn budgets_of<'a>(&'a self, tool: &'a Tool) -> impl Iterator<Item = &'a Budget> {
        tool.charged.0.iter().filter_map(|position| self.budgets.get(usize::try_from(*position).ok()?))
    }

    /// The rates that calls of a tool of this bundle may be charged to, in the order written.
    pub fn rates_of<'a>(&'a self, tool: &'a Tool) -> impl Iterator<Item = &'a Rate> {
        tool.charged.1.iter().filter_map(|position| self.rates.get(usize::try_from(*position).ok()?))
    }

    /// The issuers in each `match.issuer`, with whether the rule only restricts or only allows, and those in each test of an expression, with `None`.
    /// An expression that uses the issuer in any other way gives an empty list.
    pub fn issuer_references(&self) -> impl Iterator<Item = (Vec<&str>, Option<bool>)> {
        let matched = self.rules.iter().filter_map(|rule| {
            let restricts = match rule.verdict {
                Verdict::Deny => Some(true),
                Verdict::Allow if rule.obligations.is_empty() => Some(false),
                _ => None,
            };
            Some((rule.identity.as_ref()?.issuers.iter().map(|name| &**name).collect(), restricts))
        });
        let conditions = self.rules.iter().filter_map(|rule| rule.condition.as_ref());
        let expressions = conditions.chain(self.budgets.iter().flat_map(Budget::expressions));
        matched.chain(expressions.flat_map(super::cel::Cel::issuers).map(|names| (names, None)))
    }

    /// Whether a rule for the tool with this name reads a fact or the user's words.
    pub(crate) fn reads_facts_for(&self, tool: &str) -> bool {
        let positions = self.tool(tool).into_iter().flat_map(|tool| tool.rules.iter());
        let mut conditions = positions.filter_map(|position| at(&self.rules, *position)?.condition.as_ref());
        conditions.any(super::cel::Cel::reads_knowledge)
    }

    /// The rules to be asked about a call of a tool of this bundle, in their order; none is left out that could match.
    pub(super) fn candidates<'a>(
        &'a self,
        tool: &'a Tool,
        call: &Call<'_>,
        situation: &Situation<'_>,
    ) -> impl Iterator<Item = &'a Rule> {
        let mut answers = Answers::default();
        let asked = move |position: &&u32| self.sieve.lets_pass(**position, call, situation, &mut answers);
        tool.rules.iter().filter(asked).filter_map(|position| at(&self.rules, *position))
    }

    /// What the orchestration rules make of reported signals. A signal that nobody reports reaches no level.
    pub fn adjustment(&self, signals: &Signals) -> Adjustment {
        Adjustment::of(&self.orchestration, signals)
    }

    /// What loads but probably does not mean what it says, in order of lines.
    pub fn lint(&self) -> Vec<Lint> {
        self.lints.clone()
    }
}

const _: () = {
    const fn shared<T: Send + Sync>() {}
    shared::<CompiledBundle>();
};
