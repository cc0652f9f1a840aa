//! What a token says of its call, so that any executor can compare it with what it is about to run, in whatever language it is written.

use assent_ledger::hash::{Hash, sha256};
use serde_json::{Map, Value, json};

/// The largest integer that all JSON libraries read alike.
const EXACT_MAX: u64 = (1 << 53) - 1;

/// A call by its parts.
#[derive(Debug, Clone, Copy)]
pub struct NamedCall<'a> {
    /// The tenant.
    pub tenant: &'a str,
    /// The environment.
    pub environment: &'a str,
    /// Who acts.
    pub subject: &'a str,
    /// The tool.
    pub tool: &'a str,
    /// The arguments, a JSON object.
    pub arguments: &'a [u8],
}

/// `SHA-256(salt ‖ call)`, the call as an object in the form of RFC 8785. Nothing when the arguments are no JSON, or hold a number that some
/// libraries would round: it could stand for two calls.
pub fn call_hash(call: &NamedCall<'_>, salt: &[u8; 32]) -> Option<Hash> {
    let arguments: Value = serde_json::from_slice(call.arguments).ok().filter(is_exact)?;
    let value = json!({
        "arguments": arguments, "environment": call.environment, "subject": call.subject, "tenant": call.tenant, "tool": call.tool,
    });
    let text = serde_json_canonicalizer::to_vec(&value).ok()?;
    Some(sha256(&[salt, &text]))
}

/// The arguments of a call as the kernel reads them: one object, in which no member stands twice.
pub fn arguments(text: &[u8]) -> Option<Map<String, Value>> {
    assent_kernel::value::parse_object(text).ok()?;
    serde_json::from_slice(text).ok()
}

fn is_exact(value: &Value) -> bool {
    match value {
        Value::Number(number) if number.is_f64() => {
            number.as_f64().is_some_and(|number| number.abs() <= EXACT_MAX as f64)
        }
        Value::Number(number) => {
            number.as_u64().or_else(|| Some(number.as_i64()?.unsigned_abs())).is_some_and(|n| n <= EXACT_MAX)
        }
        Value::Array(items) => items.iter().all(is_exact),
        Value::Object(members) => members.values().all(is_exact),
        Value::Null | Value::Bool(_) | Value::String(_) => true,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hash(arguments: &str) -> Option<Hash> {
        let arguments = arguments.as_bytes();
        let call = NamedCall { tenant: "acme", environment: "prod", subject: "agent-1", tool: "pay", arguments };
        call_hash(&call, &[7; 32])
    }

    #[test]
    fn a_call_has_one_hash_however_it_is_written() {
        let one = hash(r#"{"a": 1.50, "b": "\u00e4"}"#);
        assert_eq!(one, hash(r#"{"b":"ä","a":15e-1}"#));
        assert_ne!(one, hash(r#"{"b":"ä","a":1.51}"#));
        // As any other implementation of the two standards has it.
        let text =
            r#"{"arguments":{"a":1.5,"b":"ä"},"environment":"prod","subject":"agent-1","tenant":"acme","tool":"pay"}"#;
        assert_eq!(one, Some(sha256(&[&[7; 32], text.as_bytes()])));
    }

    #[test]
    fn numbers_that_are_rounded_elsewhere_have_none() {
        assert!(hash("{\"a\": 9007199254740991}").is_some());
        for number in ["9007199254740993", "-9007199254740993", "1e300", "18446744073709551615"] {
            assert_eq!(hash(&format!("{{\"a\": [{number}]}}")), None, "{number}");
        }
        assert_eq!(hash("no json"), None);
    }
}
