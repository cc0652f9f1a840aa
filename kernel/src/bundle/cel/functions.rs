//! The functions that kernel version 13 adds to conditions: time, lists, types and the user's words.

use core::ops::RangeInclusive;
use std::borrow::Cow;

use super::eval::{Evaluated, Evaluation, ODD};
use super::values::{Items, Val};
use super::{Expr, Fault, Kind};
use crate::bundle::error::Diagnostics;
use crate::calendar::{self, Zone};
use crate::value::Number;

/// A function whose receiver, if it has one, is its first argument.
#[derive(Debug, Clone)]
pub(super) enum Function {
    Said,
    Timestamp(Zone),
    Duration,
    /// A part of the wall-clock time in a zone.
    Clock(&'static ClockField, Zone),
    Sum,
    Split,
    Type,
    /// A string itself, or a whole number in digits.
    Text,
}

/// One part of a wall-clock time.
#[derive(Debug)]
pub(super) struct ClockField {
    name: &'static str,
    read: fn(&tz::UtcDateTime) -> i64,
    /// The values that it makes sense to compare it with.
    pub(super) range: RangeInclusive<i64>,
    /// The same in words.
    values: &'static str,
}

/// CEL's accessors. As there, months and weekdays count from 0, and the week starts on Sunday.
static CLOCK_FIELDS: [ClockField; 6] = [
    ClockField { name: "getFullYear", read: |time| time.year().into(), range: 1000..=9999, values: "with four digits" },
    ClockField {
        name: "getMonth",
        read: |time| i64::from(time.month()) - 1,
        range: 0..=11,
        values: "from 0 (January) to 11 (December)",
    },
    ClockField { name: "getDate", read: |time| time.month_day().into(), range: 1..=31, values: "from 1 to 31" },
    ClockField {
        name: "getDayOfWeek",
        read: |time| time.week_day().into(),
        range: 0..=6,
        values: "from 0 (Sunday) to 6 (Saturday)",
    },
    ClockField { name: "getHours", read: |time| time.hour().into(), range: 0..=23, values: "from 0 to 23" },
    ClockField { name: "getMinutes", read: |time| time.minute().into(), range: 0..=59, values: "from 0 to 59" },
];

impl Expr {
    pub(super) const fn clock_field(&self) -> Option<&'static ClockField> {
        if let Kind::Call(Function::Clock(field, _), _) = &self.kind { Some(*field) } else { None }
    }
}

impl ClockField {
    pub(super) fn describe(&self) -> String {
        format!("`{}` returns a whole number {}", self.name, self.values)
    }
}

impl Function {
    /// The names that are written as `name(x)`.
    pub(super) const GLOBAL: [&str; 6] = ["said", "timestamp", "duration", "sum", "type", "string"];

    /// Whether `x.name(…)` is one of these functions.
    pub(super) fn is_method(name: &str) -> bool {
        matches!(name, "sum" | "split") || CLOCK_FIELDS.iter().any(|field| field.name == name)
    }

    /// The call of a function. Zones and literal times are checked now, so that a typo denies no call.
    pub(super) fn call(at: usize, name: &str, mut arguments: Vec<Expr>, d: &mut Diagnostics) -> Result<Kind, Fault> {
        d.needs_version(13);
        let field = CLOCK_FIELDS.iter().find(|field| field.name == name);
        let takes_zone = field.is_some() || name == "timestamp";
        let zone = match arguments.len() {
            2 if takes_zone => arguments.pop().map(|zone| read_zone(&zone, d)).transpose()?,
            _ => None,
        };
        let zone = zone.unwrap_or_default();
        let function = match (name, field, arguments.len()) {
            (_, Some(field), 1) => Function::Clock(field, zone),
            ("timestamp", _, 1) => Function::Timestamp(zone),
            ("duration", _, 1) => Function::Duration,
            ("said", _, 1) => Function::Said,
            ("sum", _, 1) => Function::Sum,
            ("type", _, 1) => Function::Type,
            ("string", _, 1) => Function::Text,
            ("split", _, 2) => Function::Split,
            _ => {
                let message = format!("`{name}` has the wrong number of arguments");
                return Err(Fault::new(at, message, "see the functions in docs/policy/conditions.md"));
            }
        };
        match (&function, arguments.first().map(|first| (first.at, &first.kind))) {
            (Function::Timestamp(zone), Some((at, Kind::Text(text)))) if zone.timestamp(text).is_none() => {
                Err(Fault::new(at, "this is not a timestamp", "write it as 2026-01-02T15:04:05Z or 2026-01-02"))
            }
            (Function::Duration, Some((at, Kind::Text(text)))) if calendar::duration(text).is_none() => {
                Err(Fault::new(at, "this is not a duration", "write it as 90s, 1h30m or 7d"))
            }
            _ => Ok(Kind::Call(function, arguments)),
        }
    }
}

fn read_zone(expr: &Expr, d: &mut Diagnostics) -> Result<Zone, Fault> {
    let Kind::Text(name) = &expr.kind else {
        return Err(Fault::new(expr.at, "a time zone must be a quoted name", "write it as \"Europe/Berlin\""));
    };
    d.zone(name).ok_or_else(|| Fault::new(expr.at, format!("`{name}` is not a time zone"), Diagnostics::ZONE_HINT))
}

impl<'a> Evaluation<'a> {
    pub(super) fn function(&mut self, function: &Function, arguments: &'a [Expr]) -> Evaluated<Val<'a>> {
        let first = arguments.first().ok_or(ODD)?;
        let whole = |number: Option<i64>| {
            let magnitude = Number::from_u64(number.ok_or(ODD)?.unsigned_abs());
            Ok(Val::Number(Cow::Owned(if number < Some(0) { magnitude.negated() } else { magnitude })))
        };
        match function {
            Function::Said => {
                let value = self.value(first)?;
                let text = match &value {
                    Val::Number(number) if !number.is_whole() => number.text(),
                    value => self.key(value)?,
                };
                self.said(&text).map(Val::Bool)
            }
            Function::Timestamp(zone) => whole(zone.timestamp(&self.text(first)?)),
            Function::Duration => whole(calendar::duration(&self.text(first)?)),
            Function::Clock(field, zone) => {
                let clock = self.number(first)?.whole().and_then(|micros| zone.wall_clock(micros));
                whole(clock.as_ref().map(field.read))
            }
            Function::Sum => {
                let list = self.value(first)?;
                let items = Items::of(&list).ok_or(ODD)?;
                self.spend(items.len())?;
                let sum = items.iter().try_fold(Number::default(), |sum, item| match &*item {
                    Val::Number(number) => sum.checked_add(number),
                    _ => None,
                });
                Ok(Val::Number(Cow::Owned(sum.ok_or(ODD)?)))
            }
            Function::Split => {
                let (text, separator) = (self.text(first)?, self.text(arguments.get(1).ok_or(ODD)?)?);
                let part = |part: &str| self.spend(1).map(|()| Val::Text(Cow::Owned(part.to_owned())));
                let parts = text.split(Some(&*separator).filter(|separator| !separator.is_empty()).ok_or(ODD)?);
                parts.map(part).collect::<Evaluated<_>>().map(Val::List)
            }
            Function::Text => {
                let value = self.value(first)?;
                Ok(Val::Text(Cow::Owned(self.key(&value)?.into_owned())))
            }
            Function::Type => Ok(Val::Text(Cow::Borrowed(match self.value(first)? {
                Val::Null => "null",
                Val::Bool(_) => "boolean",
                Val::Number(_) => "number",
                Val::Text(_) => "string",
                Val::List(_) | Val::Array(_) => "list",
                Val::Map(_) | Val::Table(_) => "object",
            }))),
        }
    }
}
