//! Arguments that the built-ins here do not handle as OPA's do.
//!
//! A built-in that rejects its argument is undefined, so a deny rule that fires in OPA would not fire.

use base64::Engine as _;
use base64::alphabet;
use base64::engine::general_purpose::{GeneralPurpose, PAD, STANDARD};
use regorus::Value as Rego;
use regorus::rvm::instructions::Instruction;
use serde::de::IgnoredAny;

use super::{RegoPolicy, builtins, convert};
use crate::value::{self, ValueError};

/// Converts text as OPA's `to_number` does, which also accepts `+5`, `05`, `5.` and `.5`.
pub(super) fn number(text: &str) -> Option<Rego> {
    let sign = if text.starts_with('-') { "-" } else { "" };
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    let (digits, exponent) = unsigned.split_once(['e', 'E']).unwrap_or((unsigned, "0"));
    let (whole, fraction) = digits.split_once('.').unwrap_or((digits, ""));
    let is_digits = |part: &str| part.bytes().all(|byte| byte.is_ascii_digit());
    if !is_digits(whole) || !is_digits(fraction) || (whole.is_empty() && fraction.is_empty()) {
        return None;
    }
    let whole = Some(whole.trim_start_matches('0')).filter(|whole| !whole.is_empty()).unwrap_or("0");
    convert::number_text(&format!("{sign}{whole}.{fraction}0e{exponent}"))
}

/// Why the evaluation must fail, if the built-in `name` gets such an argument. Unless `is_strict`, only policies with a
/// declared result fail.
pub(super) fn fault(policy: &RegoPolicy, is_strict: bool, name: &str, arguments: &[&Rego]) -> Option<String> {
    let to_number = match policy.shape {
        Some(_) => number,
        None if is_strict => convert::number_text,
        None => return None,
    };
    if is_strict && let Some(cause) = mishandled(name, arguments) {
        return Some(format!("{name} was given {cause}"));
    }
    let mut texts = arguments.iter().filter_map(|value| value.as_string().ok());
    let cause = texts.find_map(|text| match name {
        "sprintf" if is_strict && builtins::has_unformattable_value(text, arguments.get(1)?) => {
            Some("a value that does not fit `%d` or `%x` (use `%v`)")
        }
        "json.unmarshal" if is_strict && is_followed_by_null(text) => Some("JSON that is followed by `null`"),
        _ if is_strict && is_rejected_by_opa(name, text) => None,
        "to_number" if to_number(text).is_none() && is_float(text) => Some(match number(text) {
            Some(_) => "a number that is not in JSON's syntax",
            None => "a number that cannot be represented exactly",
        }),
        "base64.decode" | "base64.is_valid" if text.contains(['\r', '\n']) => Some("a line break"),
        "base64.decode" | "base64.is_valid" if is_strict && STANDARD.decode(text.as_bytes()).is_err() => {
            Some("trailing bits that are not zero")
        }
        "semver.compare" | "semver.is_valid" if is_prefixed_version(text) => Some("a version that starts with `v`"),
        "semver.compare" | "semver.is_valid" if is_strict && is_irregular_version(text) => {
            Some("a version with a leading zero, or an empty or oversized part")
        }
        "json.unmarshal" => match value::parse(text.as_bytes()) {
            Err(ValueError::Syntax { .. }) => None,
            Ok(value) if convert::to_rego(&value).is_some() => None,
            _ => Some("JSON with a duplicate key, an inexact number, an invalid escape or too many values"),
        },
        _ => None,
    })?;
    Some(format!("{name} was given {cause}, which only OPA accepts"))
}

/// Describes an argument for which the built-in would return a wrong value.
fn mishandled(name: &str, arguments: &[&Rego]) -> Option<&'static str> {
    const BINARY: &str = "bytes that are not UTF-8";
    let is_not_i64 = |value: &&Rego| matches!(value, Rego::Number(number) if number.as_i64().is_none());
    match (name, arguments) {
        ("substring" | "numbers.range", _) => {
            arguments.iter().any(is_not_i64).then_some("a number that is not a 64-bit integer")
        }
        ("bits.and" | "bits.or" | "bits.xor" | "bits.negate", _) => {
            arguments.iter().copied().any(is_inexact_integer).then_some("a decimal that is too large to be exact")
        }
        ("base64.decode" | "base64.is_valid", [Rego::String(text)]) if text.trim_end_matches('=').contains('=') => {
            text.as_bytes().chunks(4).all(|group| STANDARD.decode(group).is_ok()).then_some("padding before the end")
        }
        ("base64.decode", [Rego::String(text)]) => {
            String::from_utf8(STANDARD.decode(text.as_bytes()).ok()?).is_err().then_some(BINARY)
        }
        ("hex.decode", [Rego::String(text)]) if !text.contains('+') => {
            let byte = |at: usize| u8::from_str_radix(text.get(at..at.saturating_add(2))?, 16).ok();
            String::from_utf8((0..text.len()).step_by(2).map(byte).collect::<Option<_>>()?).is_err().then_some(BINARY)
        }
        ("base64.is_valid", [Rego::String(_) | Rego::Undefined]) => None,
        ("base64.is_valid", _) => Some("a value that is not a string"),
        _ => None,
    }
}

/// Whether `instruction` takes the remainder of an inexact integer, which would silently fail its rule.
pub(super) fn is_inexact_remainder(instruction: &Instruction, registers: &[Rego]) -> bool {
    let Instruction::Mod { left, right, .. } = *instruction else { return false };
    [left, right].into_iter().filter_map(|index| registers.get(usize::from(index))).any(is_inexact_integer)
}

/// Whether `value` is a whole number that regorus regards as a decimal.
fn is_inexact_integer(value: &Rego) -> bool {
    matches!(value, Rego::Number(number) if number.is_integer() && number.clone().modulo(&1u64.into()).is_err())
}

/// Whether Go reads the text as a finite number, in decimal or hexadecimal notation.
fn is_float(text: &str) -> bool {
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    let is_hexadecimal = unsigned.strip_prefix('0').is_some_and(|rest| rest.starts_with(['x', 'X']));
    let is_decimal = unsigned.starts_with(|c: char| c.is_ascii_digit() || c == '.')
        && unsigned.contains(|c: char| c.is_ascii_digit())
        && unsigned.bytes().all(|byte| byte.is_ascii_digit() || b".eE+-_".contains(&byte))
        && unsigned.split(['e', 'E']).next().is_some_and(|digits| !digits.contains(['+', '-']))
        && unsigned.matches('.').count() <= 1;
    is_decimal || (is_hexadecimal && unsigned.contains(['p', 'P']))
}

/// Whether a text is certainly invalid in OPA too. The call is then undefined in both.
fn is_rejected_by_opa(name: &str, text: &str) -> bool {
    const AS_GO: GeneralPurpose = GeneralPurpose::new(&alphabet::STANDARD, PAD.with_decode_allow_trailing_bits(true));
    let has_binary_exponent = || text.contains(['p', 'P']) && text.ends_with(|c: char| c.is_ascii_digit());
    match name {
        "to_number" => text.replace('_', "").parse::<f64>().is_err() && !has_binary_exponent(),
        "base64.decode" | "base64.is_valid" => AS_GO.decode(text.replace(['\r', '\n'], "")).is_err(),
        "semver.compare" | "semver.is_valid" => text.contains(' ') || !text.contains('.'),
        // Skipping values checks only their syntax, without limits and without recursion.
        "json.unmarshal" => serde_json::from_str::<IgnoredAny>(text).is_err(),
        _ => false,
    }
}

/// OPA takes a `null` after the first value for the end of the text.
fn is_followed_by_null(text: &str) -> bool {
    let mut values = serde_json::Deserializer::from_str(text).into_iter::<Option<IgnoredAny>>();
    matches!((values.next(), values.next()), (Some(Ok(_)), Some(Ok(None))))
}

/// Whether a version has three numbers, but also a leading zero, an empty identifier or a number beyond 64 bits.
fn is_irregular_version(text: &str) -> bool {
    let (rest, build) = text.split_once('+').unwrap_or((text, "0"));
    let (core, prerelease) = rest.split_once('-').unwrap_or((rest, "0"));
    let is_number = |part: &str| !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit());
    let is_irregular = |part: &str| part.is_empty() || (is_number(part) && part.len() > 1 && part.starts_with('0'));
    core.split('.').map(is_number).eq([true; 3])
        && (core.split('.').chain(prerelease.split('.')).any(is_irregular)
            || core.split('.').any(|part| part.parse::<i64>().is_err())
            || build.split('.').any(str::is_empty))
}

fn is_prefixed_version(text: &str) -> bool {
    text.strip_prefix('v').is_some_and(|rest| rest.starts_with(|c: char| c.is_ascii_digit()))
}
