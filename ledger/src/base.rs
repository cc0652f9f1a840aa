//! The entry that marks a span as a base. It states how long all earlier spans are retained, so that a verifier can tell expiry from deletion.

use crate::ids::{Seq, Time, TreeSize};
use crate::json::Value;
use crate::seal::BodyError;
use crate::seal::fields::{Fields, object, string};

/// Most steps in a marker. Only shortening the longest retention class adds one.
pub const RETENTION_STEPS_MAX: usize = 32;

/// The body of the system entry directly before the seal of a base span.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct BaseMarked {
    /// By ascending `before` and descending `until`. The last step ends where the base span starts.
    pub retention: Vec<RetentionStep>,
}

/// An upper bound on the retention of tenants' entries, from the end of the previous step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RetentionStep {
    /// Where the step ends.
    pub before: TreeSize,
    /// When the last of their classes ends; `None` if some have no signed duration.
    pub until: Option<Time>,
}

impl RetentionStep {
    fn outlasts(&self, other: &RetentionStep) -> bool {
        other.until.is_some_and(|other| self.until.is_none_or(|own| own > other))
    }
}

impl BaseMarked {
    /// The entry type.
    pub const KIND: &'static str = "assent.base.marked";

    /// When every tenant entry from `from` up to the base span has expired. `None` if that never happens, or `from` is not before the span.
    pub fn retained_until(&self, from: Seq) -> Option<Time> {
        self.retention.iter().find(|step| step.before.0 > from.0)?.until
    }

    /// Adds the next span. Merging steps only ever raises a bound.
    pub fn push(&mut self, span: RetentionStep) {
        self.retention.retain(|step| step.outlasts(&span));
        if let [.., earlier, last] = self.retention.as_slice()
            && self.retention.len() >= RETENTION_STEPS_MAX
        {
            let merged = RetentionStep { before: last.before, until: earlier.until };
            self.retention.splice(RETENTION_STEPS_MAX - 2.., [merged]);
        }
        self.retention.push(span);
    }

    /// The body as JSON.
    pub fn to_value(&self) -> Value {
        let step = |step: &RetentionStep| {
            let mut map = object([("before", string(step.before))]);
            map.extend(step.until.map(|until| ("until".to_owned(), string(until))));
            Value::Map(map)
        };
        Value::Map(object([("retention", Value::List(self.retention.iter().map(step).collect()))]))
    }

    /// Reads the body strictly.
    pub fn from_value(value: &Value) -> Result<Self, BodyError> {
        let step = |value| {
            let mut fields = Fields::of(value, "a retention step")?;
            let before = TreeSize(fields.decimal("before")?);
            let until = fields.parse_opt("until", "a time with microseconds")?;
            fields.finish().map(|()| RetentionStep { before, until })
        };
        let mut fields = Fields::of(value, "the base marker")?;
        let retention = fields.list("retention")?.iter().map(step).collect::<Result<Vec<_>, _>>()?;
        fields.finish()?;
        if retention.len() > RETENTION_STEPS_MAX || !retention.is_sorted_by(|a, b| a.before < b.before && a.outlasts(b))
        {
            let expected = "at most 32 steps, by ascending position and descending time";
            return Err(BodyError::Invalid { field: "retention", expected });
        }
        Ok(BaseMarked { retention })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn no_span_outlasts_its_bound(mut ends in prop::collection::vec(prop::option::weighted(0.97, 0..1000u64), 1..80), falls: bool) {
            if falls {
                ends.sort_by(|a, b| b.cmp(a));
            }
            let mut marker = BaseMarked::default();
            (1..).zip(&ends).for_each(|(size, end)| marker.push(RetentionStep { before: TreeSize(size), until: end.map(Time) }));
            prop_assert_eq!(BaseMarked::from_value(&marker.to_value()), Ok(marker.clone()));
            for from in 0..ends.len() {
                let latest = ends[from..].iter().map(|end| end.unwrap_or(u64::MAX)).max();
                let bound = Some(marker.retained_until(Seq(from as u64)).map_or(u64::MAX, |time| time.0));
                prop_assert!(bound == latest || (bound > latest && ends.len() > RETENTION_STEPS_MAX));
            }
        }
    }
}
