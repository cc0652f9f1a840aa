//! Evaluates a policy again with the arguments converted to the types that it expects.
//!
//! To Rego, `["closed"]` is not `"closed"`, so a deny rule does not fire; to many servers it is. A *reading* is the arguments with such values
//! converted. The strictest vote of all readings applies. A conversion is dropped if the evidence for the value's own type is as strong.

use std::collections::BTreeMap;
use std::sync::Arc;

use regorus::Value as Rego;

use super::coercion::coerced;
use super::fuel::{Exhausted, Fuel};
use super::operands::{Operands, Type, Use};
use super::{RegoInput, RegoPolicy, RegoVote, vote};
use crate::bundle::facts::Facts;
use crate::bundle::tool::Tool;

/// Most readings that build on each other.
const DEPTH_MAX: usize = 16;
/// Most converted arguments that are reported.
const REPORTED_MAX: usize = 8;
/// Bytes of a path's keys that one unit compares.
const KEY_BYTES_PER_UNIT: usize = 128;
/// Values of a reading, or uses of one value, that one unit visits.
const VISITS_PER_UNIT: usize = 8;

/// The strength of the evidence that the policy expects a value.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Evidence {
    /// An instruction needs the type.
    Type,
    /// It compares the argument with this very value.
    Value,
}

/// The way to a value in the arguments.
#[derive(Clone, Default)]
struct Path {
    /// The keys and indexes.
    steps: Vec<Rego>,
    /// The position of each among its siblings, which is cheap to compare.
    positions: Vec<usize>,
}

impl Path {
    fn place(&self) -> Place {
        self.steps.iter().map(|step| step.as_string().ok().cloned()).collect()
    }

    /// The units for following it once.
    fn cost(&self) -> u64 {
        let bytes: usize = self.steps.iter().map(|step| step.as_string().map_or(0, |name| name.len())).sum();
        (self.steps.len() / 2 + bytes / KEY_BYTES_PER_UNIT) as u64
    }

    fn follow<'a>(&self, args: &'a mut Rego) -> Option<&'a mut Rego> {
        self.steps.iter().zip(&self.positions).try_fold(args, |parent, (step, position)| match step {
            Rego::Number(_) => parent.as_array_mut().ok()?.get_mut(*position),
            _ => parent.as_object_mut().ok()?.get_mut(step),
        })
    }

    fn pointer(&self) -> String {
        let text = |step: &Rego| step.as_string().map_or_else(|_| step.to_string(), |name| name.as_ref().to_owned());
        self.steps.iter().map(text).collect::<Vec<_>>().join("/")
    }
}

/// A path with `None` for any element.
type Place = Vec<Option<Arc<str>>>;
/// The converted values of a reading, by their positions.
type Changes<'a> = BTreeMap<&'a [usize], Change<'a>>;

#[derive(Clone)]
struct Change<'a> {
    path: &'a Path,
    original: Rego,
    value: &'a Rego,
    evidence: Evidence,
}

/// The result of a walk through one evaluation's arguments.
#[derive(Default)]
struct Findings {
    /// The values to try next.
    conversions: Vec<(Path, Vec<(Rego, Evidence)>)>,
    /// Conversions of values whose own type the policy expects too.
    contradicted: Vec<(Place, Evidence)>,
}

/// The reason why a search ends early.
enum Stop {
    Denied,
    Exhausted,
    /// These conversions must not count, so the search starts again.
    Dropped(Vec<(Place, Evidence)>),
}

impl From<Exhausted> for Stop {
    fn from(Exhausted: Exhausted) -> Stop {
        Stop::Exhausted
    }
}

/// A policy's vote on all readings of a call.
pub(super) struct Evaluation {
    pub(super) vote: RegoVote,
    /// The units of the call as it was written.
    pub(super) spent: u64,
    /// The units of its cross-check and of all other readings.
    pub(super) checked: u64,
    /// The converted arguments that changed the vote last.
    pub(super) converted: Vec<(String, Rego)>,
}

impl RegoPolicy {
    /// Votes on a call and, from kernel version 13, on its other readings. Those that `declared` rules out are skipped.
    pub(super) fn eval_readings<F: Facts>(
        &self,
        (input, declared): (&RegoInput<'_>, Option<&Tool>),
        facts: &F,
        (budget, check_budget): (u64, u64),
    ) -> Evaluation {
        let mut operands = Operands::default();
        let (first, spent, checked) = self.eval_as(input, facts, (budget, check_budget), &mut operands);
        if !facts.has_strict_rego() || !vote::permits(&first) {
            return Evaluation { vote: first, spent, checked, converted: Vec::new() };
        }
        let fuel = Fuel::new(check_budget.saturating_sub(checked), 0, true);
        let (dropped, converted) = (BTreeMap::new(), Vec::new());
        let mut search = Search { policy: self, input, declared, facts, budget, fuel, dropped, vote: None, converted };
        let vote = loop {
            let found = search.findings(&operands, &Changes::new()).map_err(Stop::from);
            match found.and_then(|found| search.try_all(&operands, (&first, &Changes::new(), 0), &found)) {
                Ok(()) | Err(Stop::Denied) => break search.vote.unwrap_or(first),
                Err(Stop::Exhausted) => break RegoVote::BudgetExhausted,
                Err(Stop::Dropped(places)) => {
                    for (place, evidence) in places {
                        let known = search.dropped.entry(place).or_insert(evidence);
                        *known = evidence.max(*known);
                    }
                    (search.vote, search.converted) = (None, Vec::new());
                }
            }
        };
        Evaluation { vote, spent, checked: checked.saturating_add(search.fuel.spent()), converted: search.converted }
    }
}

struct Search<'a, F> {
    policy: &'a RegoPolicy,
    input: &'a RegoInput<'a>,
    declared: Option<&'a Tool>,
    facts: &'a F,
    /// The budget of one evaluation.
    budget: u64,
    fuel: Fuel,
    /// The places whose conversions need stronger evidence than this.
    dropped: BTreeMap<Place, Evidence>,
    /// The strictest vote so far, if a reading has changed it.
    vote: Option<RegoVote>,
    converted: Vec<(String, Rego)>,
}

impl<F: Facts> Search<'_, F> {
    /// Tries the conversions of all places together, once for each alternative, and then those that each result reveals.
    fn try_all(
        &mut self,
        base: &Operands,
        (first, changes, depth): (&RegoVote, &Changes<'_>, usize),
        found: &Findings,
    ) -> Result<(), Stop> {
        for alternative in 0..found.conversions.iter().map(|(_, values)| values.len()).max().unwrap_or(0) {
            let (mut operands, mut changes) = (Operands::default(), changes.clone());
            operands.args.clone_from(&base.args);
            self.fuel.spend((changes.len() / VISITS_PER_UNIT) as u64)?;
            for (path, values) in &found.conversions {
                let (value, evidence) = values.get(alternative).or(values.last()).ok_or(Exhausted)?;
                let slot = operands.args.as_mut().and_then(|args| path.follow(args)).ok_or(Exhausted)?;
                self.fuel.spend(path.cost()).and_then(|()| self.fuel.build(value))?;
                let original = core::mem::replace(slot, value.clone());
                changes.insert(&path.positions, Change { path, original, value, evidence: *evidence });
            }
            let left = self.fuel.left();
            let budgets = (self.budget.min(left), left.saturating_sub(self.budget));
            let (vote, spent, checked) = self.policy.eval_as(self.input, self.facts, budgets, &mut operands);
            self.fuel.spend(spent.saturating_add(checked))?;
            let next = self.findings(&operands, &changes)?;
            if next.contradicted.is_empty() {
                let before = self.vote.as_ref().unwrap_or(first);
                let vote = vote::stricter(before.clone(), vote);
                if vote != *before {
                    let reported = changes.values().take(REPORTED_MAX);
                    self.converted = reported.map(|it| (it.path.pointer(), it.value.clone())).collect();
                    if !vote::permits(self.vote.insert(vote)) {
                        return Err(Stop::Denied);
                    }
                }
            } else if next.conversions.is_empty() {
                // Until then, an argument that is not yet converted may be the cause.
                return Err(Stop::Dropped(next.contradicted));
            }
            if depth == DEPTH_MAX {
                return Err(Stop::Exhausted);
            }
            self.try_all(&operands, (first, &changes, depth + 1), &next)?;
        }
        Ok(())
    }

    fn findings(&mut self, operands: &Operands, changes: &Changes<'_>) -> Result<Findings, Exhausted> {
        let mut found = Findings::default();
        if let Some(args) = &operands.args {
            self.walk((operands, changes), args, &mut Path::default(), &mut found)?;
        }
        Ok(found)
    }

    /// Examines the members or elements of a value.
    fn walk(
        &mut self,
        (operands, changes): (&Operands, &Changes<'_>),
        parent: &Rego,
        path: &mut Path,
        found: &mut Findings,
    ) -> Result<(), Exhausted> {
        let children: Vec<(Rego, &Rego)> = match parent {
            Rego::Object(members) => members.iter_sorted().map(|(key, value)| (key.clone(), value)).collect(),
            Rego::Array(items) => items.iter().enumerate().map(|(index, item)| (Rego::from(index), item)).collect(),
            _ => return Ok(()),
        };
        // The first evaluation has paid for the size of the arguments, but conversions may have enlarged them.
        self.fuel.spend(if changes.is_empty() { 0 } else { children.len().div_ceil(VISITS_PER_UNIT) as u64 })?;
        // `x in list` compares each element.
        let sought = operands.uses(parent).iter().filter(|(usage, _)| *usage == Use::Collection);
        let inherited: Vec<_> = sought.map(|(_, other)| (Use::Equality, other.clone())).collect();
        for (position, (step, value)) in children.into_iter().enumerate() {
            path.steps.push(step);
            path.positions.push(position);
            let uses: Vec<_> = operands.uses(value).iter().chain(&inherited).collect();
            self.fuel.spend((uses.len() / VISITS_PER_UNIT) as u64)?;
            let mut values = Vec::new();
            if let Some(Change { original, evidence, .. }) = changes.get(path.positions.as_slice()) {
                if self.evidence(&uses, original)? >= Some(*evidence) {
                    found.contradicted.push((path.place(), *evidence));
                }
            } else if !uses.is_empty() {
                values = self.conversions((path, value), &uses)?;
            }
            if values.is_empty() {
                self.walk((operands, changes), value, path, found)?;
            } else {
                found.conversions.push((path.clone(), values));
            }
            path.steps.pop();
            path.positions.pop();
        }
        Ok(())
    }

    /// The values that a server may read for an argument, and that the policy expects.
    fn conversions(
        &mut self,
        (path, value): (&Path, &Rego),
        uses: &[&(Use, Rego)],
    ) -> Result<Vec<(Rego, Evidence)>, Exhausted> {
        let mut values = Vec::new();
        for to in Type::ALL.into_iter().filter(|to| Type::of(value) != Some(*to)) {
            if !uses.iter().any(|(usage, other)| may_expect(*usage, other, to)) {
                continue;
            }
            self.fuel.spend(path.cost())?;
            let place = path.place();
            let dropped = self.dropped.get(&place).copied();
            // Only a loop over all members can reach an argument that the policy does not name.
            let is_named = place.iter().flatten().next_back().is_some_and(|name| self.policy.names.contains(&**name));
            if !is_named || self.declared.is_some_and(|tool| !to.names().iter().any(|name| tool.admits(&place, name))) {
                continue;
            }
            // Converting reads the whole value.
            self.fuel.read(value)?;
            for other in coerced(value, to) {
                let least = dropped.max((to == Type::Array).then_some(Evidence::Type));
                let evidence = self.evidence(uses, &other)?.filter(|it| Some(*it) > least);
                values.extend(evidence.map(|evidence| (other, evidence)));
            }
        }
        Ok(values)
    }

    /// The strongest evidence that these uses expect `value`.
    fn evidence(&mut self, uses: &[&(Use, Rego)], value: &Rego) -> Result<Option<Evidence>, Exhausted> {
        let mut strongest = None;
        for (usage, other) in uses.iter().copied() {
            self.fuel.spend(1)?;
            let is_match = match (usage, other, value) {
                (Use::Needs(expected), ..) => {
                    strongest = strongest.max((Type::of(value) == Some(*expected)).then_some(Evidence::Type));
                    false
                }
                (Use::Equality, ..) => self.fuel.compare(value, other).map(|()| value == other)?,
                (Use::Lookup, Rego::Array(items), _) => self.fuel.read(other).map(|()| items.contains(value))?,
                (Use::Lookup, Rego::Set(items), _) => self.fuel.read(value).map(|()| items.contains(value))?,
                (Use::Lookup, Rego::Object(keys), _) => self.fuel.read(value).map(|()| keys.contains_key(value))?,
                (Use::Collection, _, Rego::Array(_)) => {
                    self.fuel.build(value)?;
                    Type::of(other).is_some_and(|to| coerced(value, to).contains(other))
                }
                _ => false,
            };
            strongest = strongest.max(is_match.then_some(Evidence::Value));
        }
        Ok(strongest)
    }
}

/// Whether some value of this type may be evidence for the use.
fn may_expect(usage: Use, other: &Rego, of_type: Type) -> bool {
    match usage {
        Use::Equality => Type::of(other) == Some(of_type),
        Use::Lookup => of_type < Type::Array,
        Use::Collection => of_type == Type::Array,
        // A loop over a string is the usual way to skip it, as in a message whose content is a string or a list of parts.
        Use::Needs(expected) => expected == of_type && of_type != Type::Array,
    }
}
