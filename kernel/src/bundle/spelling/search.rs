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
    /// Whether two spellings of one name are an error where the policy computes names.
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
                return Err(SpellingError::Variant {
                    path: name.to_owned(),
                    expected: expected.to_owned(),
                    is_case: true,
                });
            }
            if let Some(other) = seen.as_mut().and_then(|seen| seen.insert(folded.clone(), name))
                && self.first_used(alike())?.is_none()
                && self.first_used(cursors.iter().filter_map(|at| Some((at.0, "", self.computed(*at)?))))?.is_some()
            {
                return Err(SpellingError::Variant {
                    path: name.to_owned(),
                    expected: other.to_owned(),
                    is_case: true,
                });
            }
            if self.has_parameters
                && let Some(expected) = self.replaced_parameter(cursors, &folded, members)?
                && self.first_used(alike())?.is_none()
            {
                return Err(SpellingError::Variant {
                    path: name.to_owned(),
                    expected: expected.to_owned(),
                    is_case: false,
                });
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
        let first = Step::Parameter { variable: wanted.as_str().into(), name: "".into() };
        let mut found = Vec::new();
        for &(graph, place) in cursors {
            let edges = self.edges((graph, place));
            found.extend(edges.iter().skip(edges.partition_point(|edge| edge.step < first)).map_while(|edge| {
                match &edge.step {
                    Step::Parameter { variable, name } if **variable == *wanted => Some((graph, &**name, edge)),
                    _ => None,
                }
            }));
        }
        self.pay(found.iter().map(|(_, name, _)| 1 + name.len() / BYTES_PER_UNIT).sum())?;
        let is_given = |name: &str| members.get(name).is_some_and(|value| *value != Value::Null);
        match self.first_used(found.iter().copied().filter(|(_, name, _)| is_given(name)))? {
            Some(_) => Ok(None),
            None => self.first_used(found.into_iter()),
        }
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
        cursors.retain(|cursor| self.edges(*cursor).last().is_some_and(|edge| !matches!(edge.step, Step::Alias(_))));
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

const fn is_container(value: &Value) -> bool {
    matches!(value, Value::Object(_) | Value::Array(_))
}
