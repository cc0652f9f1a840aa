//! The keys of a budget from kernel version 13 on: an amount and a key from the call, a window of its own, and approval instead of denial.

use assent_ledger::hash::sha256;
use assent_ledger::ids::Time;

use super::call::Call;
use super::cel::{Cel, Reading, Type, key_text};
use super::error::{BundleErrorKind, Diagnostics};
use super::facts::Situation;
use super::fields::{Fields, one_of, text};
use super::outcome::ApprovalNeed;
use super::pattern::Patterns;
use super::remember::read_duration;
use super::settings::ApprovalSettings;
use super::work::Work;
use crate::calendar::{CalendarUnit, Zone};
use crate::charge::{Period, Unit};
use crate::limits::{COUNTER_KEY_BYTES_MAX, COUNTER_SLOTS_MAX, DAY_MICROS};
use crate::reason::ReasonCode;
use crate::state::keys::counters::Amount;
use crate::value::Value;

/// The keys that only these budgets have.
pub(super) const KEYS: [&str; 6] = ["amount", "key", "rolling", "time_zone", "exceeded", "approval"];
/// A rolling window is counted in this many parts, and a charge counts until the end of its last part.
const ROLLING_PARTS: u64 = 24;
const ROLLING_MICROS: core::ops::RangeInclusive<u64> = 60_000_000..=366 * DAY_MICROS;

const _: () = assert!(ROLLING_PARTS + 2 <= COUNTER_SLOTS_MAX as u64);

/// The terms of a budget that is checked after the rules.
#[derive(Debug, Clone)]
pub(crate) struct CounterTerms {
    pub(super) amount: Option<Cel>,
    pub(super) key: Option<Cel>,
    window: Window,
    /// Whether it needs more than the counter of a budget without these keys.
    pub(super) has_counters: bool,
    pub(crate) window_text: String,
    /// Who can approve a call that exceeds it; `None` denies such a call.
    pub(crate) approval: Option<ApprovalNeed>,
    /// Identifies the unit and the window. The expressions are no part of it, or rewriting one would free what is spent.
    pub(crate) digest: String,
}

#[derive(Debug, Clone)]
enum Window {
    /// The whole life of the run or the ledger.
    Unlimited,
    Calendar(CalendarUnit, Zone),
    /// In microseconds.
    Rolling(u64),
}

/// The calendar period of a budget's `per`.
pub(super) const fn calendar_unit(period: Period) -> Option<CalendarUnit> {
    match period {
        Period::Hour => Some(CalendarUnit::Hour),
        Period::Day => Some(CalendarUnit::Day),
        Period::Month => Some(CalendarUnit::Month),
        Period::Run | Period::Ever => None,
    }
}

/// Whether a budget has `per: week`, which [`Period`] cannot express.
pub(super) fn is_weekly(fields: &Fields<'_>) -> bool {
    fields.get("per").and_then(|node| node.scalar_value()).is_some_and(|per| per.as_str() == Some("week"))
}

impl CounterTerms {
    /// `None` for a budget without any of these keys, or after an error.
    pub(super) fn read(
        fields: &Fields<'_>,
        (unit, period): (Unit, Period),
        (patterns, approvals): (&mut Patterns, &ApprovalSettings),
        d: &mut Diagnostics,
    ) -> Option<CounterTerms> {
        let exceeded =
            fields.since(13, "exceeded", d).and_then(|node| one_of(node, "exceeded", &["deny", "escalate"], d));
        let escalates = exceeded == Some("escalate");
        if !escalates && !is_weekly(fields) && KEYS.iter().all(|key| *key == "exceeded" || fields.get(key).is_none()) {
            return None;
        }
        d.needs_version(13);
        let conflicts = [
            ("amount", fields.get("unit").is_some(), "a budget has either `amount` or `unit`"),
            ("rolling", fields.get("per").is_some(), "a budget has either `rolling` or `per`"),
            ("approval", !escalates, "`approval` needs `exceeded: escalate`"),
        ];
        for (node, message) in
            conflicts.into_iter().filter_map(|(key, has, message)| Some((fields.get(key).filter(|_| has)?, message)))
        {
            d.error(node.at, BundleErrorKind::InvalidValue, message);
        }
        let mut expression = |key: &str, wanted: Type, d: &mut Diagnostics| {
            Cel::read_expression(fields.get(key)?, (key, Reading::Call, wanted), patterns, d)
        };
        let (amount, key) = (expression("amount", Type::Number, d), expression("key", Type::Any, d));
        let (window, window_text) = read_window(fields, period, d)?;
        if let (Some(node), Window::Unlimited) = (fields.get("key"), &window) {
            let message = "a budget with a key needs a window, after which its keys are deleted";
            d.error_hint(node.at, BundleErrorKind::InvalidValue, message, "add `per: day` or `rolling: 24h`");
        }
        let written = fields.get("approval");
        let approval = written.map_or(Some(ApprovalNeed::default()), |node| ApprovalNeed::read(node, d))?;
        let approval = escalates.then(|| approvals.with_default_expiry(written, approval));
        let has_own_window = match &window {
            Window::Unlimited => false,
            Window::Calendar(_, zone) => is_weekly(fields) || zone.name() != Zone::default().name(),
            Window::Rolling(_) => true,
        };
        let has_counters = has_own_window || amount.is_some() || key.is_some();
        let mut terms =
            CounterTerms { amount, key, window, has_counters, window_text, approval, digest: String::new() };
        let window = match terms.window {
            Window::Rolling(micros) => micros.to_string(),
            _ => terms.window_text.clone(),
        };
        let amount = if terms.amount.is_some() { "amount" } else { unit.name() };
        let parts = [amount, if terms.key.is_some() { "key" } else { "" }, &window];
        let digest = sha256(&[b"assent counter/1\n", parts.join("\0").as_bytes()]);
        terms.digest = digest.0.iter().take(8).map(|byte| format!("{byte:02x}")).collect();
        Some(terms)
    }

    pub(crate) fn amount_source(&self) -> Option<&str> {
        self.amount.as_ref().map(Cel::source)
    }

    pub(crate) fn key_source(&self) -> Option<&str> {
        self.key.as_ref().map(Cel::source)
    }

    /// When a charge that is made now stops counting.
    pub(crate) fn end(&self, now: Time) -> Time {
        match &self.window {
            Window::Unlimited => Time::MAX,
            Window::Calendar(unit, zone) => zone.end_of(*unit, now).unwrap_or(Time::MAX),
            Window::Rolling(micros) => {
                let end = now.0.saturating_add(*micros).checked_next_multiple_of(micros / ROLLING_PARTS);
                end.map_or(Time::MAX, Time)
            }
        }
    }

    /// A call's key, which is empty for a budget without keys, and its amount if that comes from the call.
    ///
    /// # Errors
    /// The code that denies the call, and what the budget needs.
    pub(crate) fn claim(
        &self,
        call: &Call<'_>,
        situation: &Situation<'_>,
        work: &Work,
    ) -> Result<(String, Option<Amount>), (ReasonCode, String)> {
        let needs = |what: &str, expression: &Cel, fault: &str| {
            format!("needs its {what} `{}`, which {fault}", expression.source())
        };
        let value = |what, expression: &Cel| {
            expression.value_of_call(call, situation, work).map_err(|code| {
                // Only a missing look-up and an exhausted meter have codes of their own.
                let is_own = matches!(code, ReasonCode::FactMissing | ReasonCode::PolicyBudget);
                let code = if is_own { code } else { ReasonCode::BudgetExceeded };
                (code, needs(what, expression, "is missing or cannot be evaluated"))
            })
        };
        let key = self.key.as_ref().map(|key| {
            let value = value("key", key)?;
            let fault = match key_text(&value).map(|text| super::compared_text(&text).into_owned()) {
                Some(text) if (1..=COUNTER_KEY_BYTES_MAX).contains(&text.len()) => return Ok(text),
                _ if value == Value::Null || value.as_str() == Some("") => "this call lacks",
                _ => &format!("must be an integer or a string of 1 to {COUNTER_KEY_BYTES_MAX} bytes"),
            };
            Err((ReasonCode::BudgetExceeded, needs("key", key, fault)))
        });
        let amount = self.amount.as_ref().map(|amount| match value("amount", amount)? {
            Value::Number(amount) => Ok(Amount::of(&amount)),
            _ => Err((ReasonCode::BudgetExceeded, needs("amount", amount, "is missing or not a number"))),
        });
        Ok((key.transpose()?.unwrap_or_default(), amount.transpose()?))
    }
}

fn read_window(fields: &Fields<'_>, period: Period, d: &mut Diagnostics) -> Option<(Window, String)> {
    let (unit, name) =
        if is_weekly(fields) { (Some(CalendarUnit::Week), "week") } else { (calendar_unit(period), period.name()) };
    let zone = match fields.get("time_zone") {
        Some(node) if unit.is_none() => {
            let hint = "write `per: hour`, `day`, `week` or `month`";
            d.error_hint(node.at, BundleErrorKind::InvalidValue, "`time_zone` needs a calendar period", hint);
            return None;
        }
        Some(node) => {
            let name = text(node, "time_zone", d)?;
            let zone = d.zone(name);
            if zone.is_none() {
                d.error_hint(
                    node.at,
                    BundleErrorKind::InvalidValue,
                    format!("`{name}` is not a time zone"),
                    Diagnostics::ZONE_HINT,
                );
            }
            zone?
        }
        None => Zone::default(),
    };
    Some(match (fields.get("rolling"), unit) {
        (Some(node), _) => {
            let micros = read_duration(node, "rolling", ROLLING_MICROS, d)?;
            (Window::Rolling(micros), format!("rolling {}", text(node, "rolling", d)?))
        }
        (None, Some(unit)) => (Window::Calendar(unit, zone.clone()), format!("{name} ({})", zone.name())),
        (None, None) => (Window::Unlimited, name.to_owned()),
    })
}
