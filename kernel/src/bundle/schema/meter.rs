//! The cost of validating one call's arguments.

use core::cell::Cell;

use super::way::Way;
use super::{DEPTH_MAX, Subschema};
use crate::bundle::work::Work;
use crate::value::{Object, Value};

/// Units of one look at a value that other schemas look at, too.
const LOOK_UNITS: usize = 2;
/// Bytes of a text that are counted in the time of a unit.
const BYTES_PER_UNIT: usize = 16;
/// Steps of one validation, from kernel version 13 on. Units count only repeated looks at a value; steps count everything that a look iterates
/// over. The largest call needs about a quarter of them under a plain schema.
const STEPS_MAX: usize = 1 << 20;

pub(super) struct Meter<'a> {
    pub(super) work: &'a Work,
    depth: Cell<u32>,
    /// How many schemas around the present one share their value with others.
    shared: Cell<u32>,
    steps: Cell<usize>,
    is_negated: Cell<bool>,
}

impl<'a> Meter<'a> {
    pub(super) const fn new(work: &'a Work) -> Self {
        Meter { work, depth: Cell::new(0), shared: Cell::new(0), steps: Cell::new(0), is_negated: Cell::new(false) }
    }

    /// Whether the validation must stop. Before version 13 its free parts continue.
    pub(super) fn is_stopped(&self) -> bool {
        self.work.is_strict && self.work.is_exhausted()
    }

    /// Whether one more subschema can be looked at. The first look at each value costs no units.
    pub(super) fn begin(&self, schema: &Subschema, value: &Value) -> bool {
        self.depth.set(self.depth.get().saturating_add(1));
        if self.depth.get() > DEPTH_MAX {
            // This denies the call.
            return self.work.spend_pattern(usize::MAX);
        }
        self.spend(|| steps(schema, value));
        !self.is_stopped()
            && (self.shared.get() == 0 || (!self.work.is_exhausted() && self.work.spend_pattern(units(schema, value))))
    }

    /// Ends a look. One that failed pays for its error's path.
    pub(super) fn end(&self, failed_at: Option<Way<'_>>) {
        self.depth.set(self.depth.get().saturating_sub(1));
        self.spend(|| failed_at.map_or(0, path_steps));
    }

    pub(super) fn shared<T>(&self, check: impl FnOnce() -> T) -> T {
        self.shared.set(self.shared.get().saturating_add(1));
        let outcome = check();
        self.shared.set(self.shared.get().saturating_sub(1));
        outcome
    }

    /// Runs a check in which a mismatch can accept the call, as under `not`.
    pub(super) fn negated<T>(&self, check: impl FnOnce() -> T) -> T {
        let before = self.is_negated.replace(true);
        let outcome = check();
        self.is_negated.set(before);
        outcome
    }

    /// A keyword cannot be checked. That counts as a mismatch, so the validation stops where one could accept the call.
    pub(super) fn give_up(&self) {
        self.spend(|| if self.is_negated.get() { usize::MAX } else { 0 });
    }

    /// Whether a keyword holds; `None` gives up.
    pub(super) fn holds(&self, result: Option<bool>) -> bool {
        if result.is_none() {
            self.give_up();
        }
        result == Some(true)
    }

    /// Pays for one pass over an object's names; false if steps are not counted or are used up.
    pub(super) fn may_scan(&self, members: &Object) -> bool {
        self.spend(|| members.iter().map(|(name, _)| name_steps(name)).fold(1, usize::saturating_add));
        self.work.is_strict && !self.work.is_exhausted()
    }

    fn spend(&self, steps: impl FnOnce() -> usize) {
        if self.work.is_strict && !self.work.is_exhausted() {
            self.steps.set(self.steps.get().saturating_add(steps()));
            if self.steps.get() > STEPS_MAX {
                self.work.spend_pattern(usize::MAX);
            }
        }
    }
}

/// What one look at a value costs besides its members, which are looked at themselves.
fn units(schema: &Subschema, value: &Value) -> usize {
    let more = schema.more.as_ref().map_or(0, |more| more.dependent.len().saturating_add(more.with.len()));
    let size = match value {
        Value::String(text) => text.len() / BYTES_PER_UNIT,
        Value::Array(_) | Value::Object(_) if schema.allowed.is_some() => value.weight(),
        _ => 0,
    };
    [schema.required.len(), more, size].into_iter().fold(LOOK_UNITS, usize::saturating_add)
}

fn steps(schema: &Subschema, value: &Value) -> usize {
    let own = match value {
        Value::String(text) => text.len() / BYTES_PER_UNIT,
        Value::Array(elements) => elements.len(),
        Value::Object(members) => {
            let dependent = schema.more.iter().flat_map(|more| {
                more.dependent.keys().chain(more.dependent.values().flatten()).chain(more.with.keys())
            });
            let listed = schema.required.iter().chain(dependent).map(|name| &**name);
            members.iter().map(|(name, _)| name).chain(listed).map(name_steps).fold(0, usize::saturating_add)
        }
        _ => 0,
    };
    let compared = if schema.allowed.is_some() { value.weight() / BYTES_PER_UNIT } else { 0 };
    own.saturating_add(compared).saturating_add(1)
}

const fn name_steps(name: &str) -> usize {
    (name.len() / BYTES_PER_UNIT).saturating_add(1)
}

fn path_steps(at: Way<'_>) -> usize {
    match at {
        Way::Root => 0,
        Way::Member(above, name) => path_steps(*above).saturating_add(name_steps(name)),
        Way::Element(above, _) => path_steps(*above).saturating_add(1),
    }
}
