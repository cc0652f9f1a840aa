//! The search of a call's arguments for a case variant. It descends only where the policy uses names.

use std::collections::{BTreeMap, BTreeSet};

use super::{Edge, NodeIndex, ROOT, Spellings, Step, fold, variable};
use crate::bundle::tool::Tool;
use crate::bundle::work::Work;
use crate::refusal::beginning;
use crate::rules::Version;
use crate::value::{Object, Value};

/// Lookups for one value that are not counted: they take time in proportion to the arguments, as parsing does.
const FREE_LOOKUPS: usize = 8;
/// Bytes of a name that one unit of work compares.
const BYTES_PER_UNIT: usize = 64;
/// Most bytes of a path or name in a message.
const SHOWN_BYTES_MAX: usize = 96;

/// Why the spelling of a call's arguments is not accepted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum SpellingError {
    /// An argument is a case variant, or another name of a query parameter. The message is recorded in the decision's payload, so other words need another kernel version.
    Variant { path: String, expected: String, is_case: bool },
    /// The decision's work budget is exhausted.
    Budget,
}

impl SpellingError {
    /// The message for the caller, which names the argument.
    pub(crate) fn message(&self) -> Option<String> {
        let SpellingError::Variant { path, expected, is_case } = self else { return None };
        let cause = if *is_case { "it differs only by letter case from" } else { "services may read it as" };
        let (path, expected) = (beginning(path, SHOWN_BYTES_MAX), beginning(expected, SHOWN_BYTES_MAX));
        Some(format!("rename or remove `{path}`: {cause} `{expected}`"))
    }

    fn variant(path: &str, expected: &str, is_case: bool) -> SpellingError {
        SpellingError::Variant { path: path.to_owned(), expected: expected.to_owned(), is_case }
    }

    fn below(self, step: &str) -> SpellingError {
        match self {
            SpellingError::Variant { path, expected, is_case } => {
                SpellingError::Variant { path: format!("{step}/{path}"), expected, is_case }
            }
            SpellingError::Budget => SpellingError::Budget,
        }
    }
}

/// A place in the graph at a position of [`Search::graphs`].
type Cursor = (usize, NodeIndex);

/// One search through several graphs, each of which exempts its spellings from the others.
pub(super) struct Search<'a> {
    graphs: &'a [&'a Spellings],
    tool: &'a Tool,
    work: &'a Work,
    /// All graphs but the first were searched before, and only exempt their spellings.
    is_repeated: bool,
    /// The first graph is a lease's. A call may meet many leases, so every lookup is counted.
    is_of_lease: bool,
    /// Whether other names of query parameters are searched for too.
    has_parameters: bool,
    /// Whether two spellings of one name, and variants of constants, are errors where the policy computes names.
    denies_pairs: bool,
}

impl<'a> Search<'a> {
    pub(super) fn of_policy(
        graphs: &'a [&'a Spellings],
        tool: &'a Tool,
        (version, work): (Version, &'a Work),
    ) -> Search<'a> {
        let has_parameters = version.denies_parameter_aliases() && graphs.iter().any(|graph| graph.has_parameters);
        let denies_pairs = version.denies_variants_of_all_names();
        Search { graphs, tool, work, is_repeated: false, is_of_lease: false, has_parameters, denies_pairs }
    }

    pub(super) fn of_rego(graphs: &'a [&'a Spellings], tool: &'a Tool, terms: (Version, &'a Work)) -> Search<'a> {
        Search { is_repeated: true, ..Search::of_policy(graphs, tool, terms) }
    }

    pub(super) fn of_lease(graphs: &'a [&'a Spellings], tool: &'a Tool, terms: (Version, &'a Work)) -> Search<'a> {
        Search { is_repeated: true, is_of_lease: true, ..Search::of_policy(graphs, tool, terms) }
    }

    /// The error is the first variant in the order of names, depth first.
    pub(super) fn run(&self, args: &Object) -> Result<(), SpellingError> {
        let cursors = self.resolve((0..self.graphs.len()).map(|graph| (graph, ROOT)).collect())?;
        if cursors.is_empty() { Ok(()) } else { self.members(&cursors, args) }
    }

    fn members(&self, cursors: &[Cursor], members: &Object) -> Result<(), SpellingError> {
        let mut seen = (self.denies_pairs && cursors.iter().any(|at| self.computed(*at).is_some())).then(BTreeMap::new);
        for (name, value) in members.iter() {
            let folded = fold(name);
            let alike = || cursors.iter().flat_map(|cursor| self.alike(*cursor, &folded));
            let (count, differs) =
                alike().fold((0, false), |(count, differs), (_, spelling, _)| (count + 1, differs || spelling != name));
            self.pay_lookups(cursors.len().max(count), name)?;
            if differs
                && self.first_used(alike().filter(|(_, spelling, _)| *spelling == name))?.is_none()
                && let Some(expected) = self.first_used(alike())?
            {
                return Err(SpellingError::variant(name, expected, true));
            }
            if let Some(other) = seen.as_mut().and_then(|seen| seen.insert(folded.clone(), name))
                && self.first_used(alike())?.is_none()
                && self.first_used(cursors.iter().filter_map(|at| Some((at.0, "", self.computed(*at)?))))?.is_some()
            {
                return Err(SpellingError::variant(name, other, true));
            }
            let constants = || cursors.iter().flat_map(|cursor| self.constants(*cursor, &folded));
            self.pay_lookups(if self.denies_pairs { constants().count() } else { 0 }, name)?;
            if self.denies_pairs
                && let Some(expected) = self.first_used(constants().filter(|(_, spelling, _)| *spelling != name))?
                && self.first_used(alike().chain(constants()).filter(|(_, spelling, _)| *spelling == name))?.is_none()
            {
                return Err(SpellingError::variant(name, expected, true));
            }
            if self.has_parameters {
                if let Some(expected) = self.replaced_parameter(cursors, &folded, members)?
                    && self.first_used(alike().chain(constants()))?.is_none()
                {
                    return Err(SpellingError::variant(name, expected, false));
                }
                self.check_nested_parameters(cursors, (name, &folded), value)?;
            }
            self.descend(cursors, (name, &folded), &Step::AnyMember, value)?;
        }
        Ok(())
    }

    /// A parameter that the policy uses and `members` lacks, and whose variable a member with this name fills. If the call has both, the
    /// gateway refuses to send it, and its dry runs add such names on purpose.
    fn replaced_parameter(
        &self,
        cursors: &[Cursor],
        folded: &str,
        members: &Object,
    ) -> Result<Option<&'a str>, SpellingError> {
        let wanted = variable(folded).unwrap_or_else(|| folded.to_owned());
        let mut found = Vec::new();
        for cursor in cursors {
            found.extend(self.parameters(*cursor, &wanted, |variable| variable == wanted)?);
        }
        let is_given = |name: &str| members.get(name).is_some_and(|value| *value != Value::Null);
        match self.first_used(found.iter().copied().filter(|(_, name, _)| is_given(name)))? {
            Some(_) => Ok(None),
            None => self.first_used(found.into_iter()),
        }
    }

    /// The parameters at a place whose variables are wanted, from the variable `start` on.
    fn parameters(
        &self,
        cursor: Cursor,
        start: &str,
        is_wanted: impl Fn(&str) -> bool,
    ) -> Result<Vec<(usize, &'a str, &'a Edge)>, SpellingError> {
        let (edges, first) = (self.edges(cursor), Step::Parameter { variable: start.into(), name: "".into() });
        let found = edges.iter().skip(edges.partition_point(|edge| edge.step < first));
        let found: Vec<_> = found
            .map_while(|edge| match &edge.step {
                Step::Parameter { variable, name } if is_wanted(variable) => Some((cursor.0, &**name, edge)),
                _ => None,
            })
            .collect();
        self.pay(found.iter().map(|(_, name, _)| 1 + name.len() / BYTES_PER_UNIT).sum())?;
        Ok(found)
    }

    /// Denies an object `filter` with the member `owner` if a policy uses the parameter `filter[owner]`, but not that member.
    fn check_nested_parameters(
        &self,
        cursors: &[Cursor],
        (name, folded): (&str, &str),
        value: &Value,
    ) -> Result<(), SpellingError> {
        if !is_container(value) {
            return Ok(());
        }
        let start = variable(folded).unwrap_or_else(|| folded.to_owned()) + "_";
        for &cursor in cursors {
            for found @ (_, parameter, _) in self.parameters(cursor, &start, |it| it.starts_with(&start))? {
                let steps: Vec<_> = parameter.split('[').map(|step| step.trim_end_matches(']')).collect();
                let Some((_, below)) = steps.split_first().filter(|(first, _)| fold(first) == folded) else { continue };
                let mut names = steps.iter().filter(|step| !is_index(step));
                let member = names.try_fold(cursor, |at, step| {
                    let (graph, _, edge) = self.alike(at, &fold(step)).find(|(_, name, _)| name == step)?;
                    let element = self.edge((graph, edge.to), &Step::AnyElement);
                    Some((graph, element.unwrap_or(edge).to))
                });
                if member.is_none() && self.first_used([found].into_iter())?.is_some() && self.has(value, below)? {
                    return Err(SpellingError::variant(name, parameter, false));
                }
            }
        }
        Ok(())
    }

    /// Whether a value has something at these steps, in any letter case and at any index.
    fn has(&self, value: &Value, steps: &[&str]) -> Result<bool, SpellingError> {
        let Some((step, below)) = steps.split_first().filter(|(step, _)| is_container(value) || !is_index(step)) else {
            return Ok(*value != Value::Null);
        };
        let inner: Vec<&Value> = match value {
            Value::Array(items) if is_index(step) => items.iter().collect(),
            Value::Object(members) => {
                self.pay(members.iter().map(|(name, _)| 1 + name.len() / BYTES_PER_UNIT).sum())?;
                let is_wanted = |name| fold(name) == fold(step) || (is_index(name) && is_index(step));
                members.iter().filter(|(name, _)| is_wanted(name)).map(|(_, value)| value).collect()
            }
            _ => Vec::new(),
        };
        self.pay(inner.len())?;
        inner.into_iter().try_fold(false, |has, value| Ok(has || self.has(value, below)?))
    }

    /// Searches the value of a member or element. `any` is the step that leads to all its siblings too.
    fn descend(
        &self,
        cursors: &[Cursor],
        (name, folded): (&str, &str),
        any: &Step,
        value: &Value,
    ) -> Result<(), SpellingError> {
        if !is_container(value) {
            return Ok(());
        }
        let mut next = Vec::new();
        for &(graph, place) in cursors {
            let any = self.edge((graph, place), any);
            let named = self.alike((graph, place), folded).find(|(_, spelling, _)| *spelling == name);
            next.extend(any.into_iter().chain(named.map(|(_, _, edge)| edge)).map(|edge| (graph, edge.to)));
        }
        let next = self.resolve(next)?;
        let searched = match value {
            _ if next.is_empty() => Ok(()),
            Value::Object(members) => self.members(&next, members),
            Value::Array(elements) => self.elements(&next, elements),
            _ => Ok(()),
        };
        searched.map_err(|error| error.below(name))
    }

    fn elements(&self, cursors: &[Cursor], elements: &[Value]) -> Result<(), SpellingError> {
        self.pay_lookups(usize::from(self.is_of_lease) * elements.len(), "")?;
        for (index, element) in elements.iter().enumerate().filter(|(_, element)| is_container(element)) {
            let index = index.to_string();
            self.pay_lookups(cursors.len(), &index)?;
            self.descend(cursors, (&index, &index), &Step::AnyElement, element)?;
        }
        Ok(())
    }

    /// Adds the aliases of these places, and drops the places below which there is nothing to find.
    fn resolve(&self, mut cursors: Vec<Cursor>) -> Result<Vec<Cursor>, SpellingError> {
        let (mut aliased, mut at, mut lookups) = (BTreeSet::new(), 0, 0);
        while let Some(&(graph, place)) = cursors.get(at) {
            for edge in self.edges((graph, place)).iter().take_while(|edge| matches!(edge.step, Step::Alias(_))) {
                lookups += 1;
                if aliased.insert((graph, edge.to)) {
                    cursors.push((graph, edge.to));
                }
            }
            at += 1;
        }
        self.pay_lookups(lookups, "")?;
        cursors.retain(|cursor| match self.edges(*cursor).last().map(|edge| &edge.step) {
            None | Some(Step::Alias(_)) => false,
            Some(Step::Constant { .. } | Step::Parameter { .. }) => self.denies_pairs,
            Some(_) => true,
        });
        if self.is_repeated && cursors.iter().all(|(graph, _)| *graph != 0) {
            cursors.clear();
        }
        Ok(cursors)
    }

    fn edges(&self, (graph, place): Cursor) -> &'a [Edge] {
        self.graphs.get(graph).and_then(|graph| graph.places.get(place)).map_or(&[], |edges| edges)
    }

    fn edge(&self, cursor: Cursor, step: &Step) -> Option<&'a Edge> {
        let edges = self.edges(cursor);
        edges.binary_search_by(|edge| edge.step.cmp(step)).ok().and_then(|at| edges.get(at))
    }

    fn computed(&self, cursor: Cursor) -> Option<&'a Edge> {
        self.edge(cursor, &Step::Computed)
    }

    /// The names at a place that fold to `wanted`: each with its graph, its spelling and its edge.
    fn alike(&self, cursor: Cursor, wanted: &str) -> impl Iterator<Item = (usize, &'a str, &'a Edge)> {
        let edges = self.edges(cursor);
        let first =
            edges.partition_point(|edge| !matches!(&edge.step, Step::Member { folded, .. } if **folded >= *wanted));
        edges.iter().skip(first).map_while(move |edge| match &edge.step {
            Step::Member { folded, name } if **folded == *wanted => Some((cursor.0, &**name, edge)),
            _ => None,
        })
    }

    /// The same for constants.
    fn constants(&self, cursor: Cursor, wanted: &str) -> impl Iterator<Item = (usize, &'a str, &'a Edge)> {
        let edges = self.edges(cursor);
        let first = edges.partition_point(|edge| match &edge.step {
            Step::Constant { folded, .. } => **folded < *wanted,
            other => matches!(other, Step::Alias(_)),
        });
        edges.iter().skip(first).map_while(move |edge| match &edge.step {
            Step::Constant { folded, name } if **folded == *wanted => Some((cursor.0, &**name, edge)),
            _ => None,
        })
    }

    /// The first of these spellings that the policy uses for the tool.
    fn first_used(
        &self,
        names: impl Iterator<Item = (usize, &'a str, &'a Edge)>,
    ) -> Result<Option<&'a str>, SpellingError> {
        for (graph, spelling, edge) in names {
            for scope in edge.scopes.iter().filter_map(|scope| self.graphs.get(graph)?.scopes.get(*scope)) {
                self.pay(self.tool.actions.len().max(1))?;
                if scope.includes(self.tool) {
                    return Ok(Some(spelling));
                }
            }
        }
        Ok(None)
    }

    fn pay_lookups(&self, lookups: usize, name: &str) -> Result<(), SpellingError> {
        let counted = lookups.saturating_sub(if self.is_of_lease { 0 } else { FREE_LOOKUPS });
        self.pay(counted.saturating_mul(1 + name.len() / BYTES_PER_UNIT))
    }

    fn pay(&self, units: usize) -> Result<(), SpellingError> {
        if units == 0 || self.work.spend_pattern(units) { Ok(()) } else { Err(SpellingError::Budget) }
    }
}

/// Whether a step of a parameter is empty or a number.
fn is_index(step: &str) -> bool {
    step.bytes().all(|byte| byte.is_ascii_digit())
}

const fn is_container(value: &Value) -> bool {
    matches!(value, Value::Object(_) | Value::Array(_))
}
