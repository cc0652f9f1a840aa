//! The amounts in a call's arguments, read and added without rounding. Pages of `evidence/4` depend on these rules.

use std::collections::BTreeMap;
use std::fmt;

use serde_json::value::RawValue;

use crate::ArgumentPath;
use crate::limits::{AMOUNT_DECIMALS_MAX, AMOUNT_DIGITS_MAX, AMOUNTS_PER_CALL_MAX};

/// An exact decimal number.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Amount(i128);

impl Amount {
    /// Parses digits with an optional minus sign and decimal point.
    fn parse(text: &str) -> Option<Amount> {
        let (whole, fraction) = text.split_once('.').unwrap_or((text, "0"));
        let is_digits = |part: &str, max| (1..=max).contains(&part.len()) && part.bytes().all(|b| b.is_ascii_digit());
        let is_plain = is_digits(whole.strip_prefix('-').unwrap_or(whole), AMOUNT_DIGITS_MAX)
            && is_digits(fraction, AMOUNT_DECIMALS_MAX);
        format!("{whole}{fraction:0<AMOUNT_DECIMALS_MAX$}").parse().ok().filter(|_| is_plain).map(Amount)
    }

    /// The sum. The limits leave room for more than a billion amounts.
    #[must_use]
    pub const fn plus(self, other: Amount) -> Amount {
        Amount(self.0.saturating_add(other.0))
    }
}

impl fmt::Display for Amount {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let digits = format!("{:0width$}", self.0.unsigned_abs(), width = AMOUNT_DECIMALS_MAX + 1);
        let (whole, fraction) = digits.split_at(digits.len() - AMOUNT_DECIMALS_MAX);
        let (sign, fraction) = (if self.0 < 0 { "-" } else { "" }, fraction.trim_end_matches('0'));
        write!(f, "{sign}{whole}{}{fraction}", if fraction.is_empty() { "" } else { "." })
    }
}

/// The top-level arguments with `amount` in their name.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Amounts {
    /// Those that are a number, or a string of one, by name.
    pub values: Vec<(String, Amount)>,
    /// The argument `currency`; empty if there is none.
    pub currency: String,
    /// False if the arguments are not a JSON object, or an amount has another form or an ambiguous key.
    pub is_complete: bool,
}

impl Amounts {
    /// Reads a call's arguments.
    pub fn of(arguments: &[u8]) -> Amounts {
        let Ok(members) = serde_json::from_slice::<BTreeMap<String, &RawValue>>(arguments) else {
            return Amounts::default();
        };
        // The map hides a key that occurs twice, which a path reports.
        let text = |key: &str| {
            let json = ArgumentPath::of_key(key).select(arguments).ok()?.unwrap_or_default();
            Some(serde_json::from_str(json).unwrap_or_else(|_| json.to_owned()))
        };
        let currency = members.keys().find(|name| name.eq_ignore_ascii_case("currency"));
        let Some(currency) = currency.map_or(Some(String::new()), |key| text(key)) else { return Amounts::default() };
        let names: Vec<String> =
            members.into_keys().filter(|name| name.to_ascii_lowercase().contains("amount")).collect();
        let mut amounts = Amounts { values: Vec::new(), currency, is_complete: names.len() <= AMOUNTS_PER_CALL_MAX };
        for name in names.into_iter().take(AMOUNTS_PER_CALL_MAX) {
            match text(&name).map(|text: String| (text.is_empty(), Amount::parse(&text))) {
                Some((true, _)) => {}
                Some((_, Some(amount))) => amounts.values.push((name, amount)),
                _ => amounts.is_complete = false,
            }
        }
        amounts
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_are_added_exactly() {
        let amounts =
            Amounts::of(br#"{"amount": 0.1, "feeAmount": "-12.20", "amount_tax": null, "id": 7, "currency": "EUR"}"#);
        let [(_, first), (_, second)] = amounts.values[..] else { panic!("{amounts:?}") };
        assert_eq!(
            (first.plus(second).to_string(), first.plus(first).plus(first).to_string()),
            ("-12.1".into(), "0.3".into())
        );
        assert_eq!((amounts.currency.as_str(), amounts.is_complete), ("EUR", true));
        assert_eq!(Amount::parse("900").unwrap().to_string(), "900");
    }

    #[test]
    fn an_amount_that_cannot_be_added_is_reported() {
        let long = format!(r#"{{"amount": {}}}"#, "9".repeat(30));
        for arguments in
            [r#"{"amount": 1, "amount": 9}"#, r#"{"amount": "9,000"}"#, r#"{"amount": 1e9}"#, "amount=1", &long]
        {
            assert_eq!(Amounts::of(arguments.as_bytes()), Amounts::default(), "{arguments}");
        }
    }
}
