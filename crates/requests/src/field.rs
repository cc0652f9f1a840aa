//! Fields of the wire as the kernel's types.

use assent_kernel::command::RequestId;
use assent_ledger::hash::Hash;
use assent_ledger::ids::TenantId;

use crate::Malformed;

/// A field that is not what it must be.
pub fn wrong(field: &str, what: impl core::fmt::Display, right: impl core::fmt::Display) -> Malformed {
    Malformed(format!("{field} {what}; it must be {right}"))
}

/// A request's id.
pub fn request_id(text: &str) -> Result<RequestId, Malformed> {
    let right = "a version 7 UUID in 36 lower-case characters";
    if text.is_empty() {
        return Err(wrong("request_id", "is missing", right));
    }
    text.parse().map_err(|_| wrong("request_id", format_args!("is {}", shown(text)), right))
}

/// A tenant's name.
pub fn tenant(field: &str, text: &str) -> Result<TenantId, Malformed> {
    let right = "1 to 64 lower-case letters, digits and . _ -";
    if text.is_empty() {
        return Err(wrong(field, "is missing", right));
    }
    TenantId::new(text).map_err(|_| wrong(field, format_args!("is {}", shown(text)), right))
}

/// A hash of 32 bytes.
pub fn hash(field: &str, bytes: &[u8]) -> Result<Hash, Malformed> {
    bytes32(field, bytes).map(Hash)
}

/// 32 bytes.
pub fn bytes32(field: &str, bytes: &[u8]) -> Result<[u8; 32], Malformed> {
    bytes.try_into().map_err(|_| wrong(field, format_args!("has {} bytes", bytes.len()), "exactly 32 bytes"))
}

/// A hash, or nothing when the field is empty.
pub(crate) fn hash_opt(field: &str, bytes: &[u8]) -> Result<Option<Hash>, Malformed> {
    if bytes.is_empty() { Ok(None) } else { hash(field, bytes).map(Some) }
}

/// A text, or nothing when the field is empty.
pub fn text_opt(text: String) -> Option<String> {
    (!text.is_empty()).then_some(text)
}

/// The media type of some bytes: JSON when the field is empty.
pub(crate) fn media_type(text: String) -> String {
    text_opt(text).unwrap_or_else(|| "application/json".to_owned())
}

/// A wrong value as it is repeated to its sender: quoted, escaped and short.
pub fn shown(text: &str) -> String {
    const SHOWN_MAX: usize = 40;
    let cut: String = text.chars().take(SHOWN_MAX).collect();
    let more = if cut.len() < text.len() { "…" } else { "" };
    format!("{cut:?}{more}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn request_ids_are_version_7_uuids() {
        let id = RequestId::new(1_700_000_000_000, [9; 10]);
        assert_eq!(request_id(&id.to_string()).unwrap(), id);
        for text in ["", "x", "018f3c2e-0000-4000-8000-000000000000", &id.to_string().to_uppercase()] {
            let Malformed(message) = request_id(text).unwrap_err();
            assert!(message.starts_with("request_id ") && message.contains("version 7"), "{message}");
        }
    }

    #[test]
    fn tenants_and_hashes_say_what_would_be_right() {
        let table: Vec<(Result<(), Malformed>, &str, &str)> = vec![
            (tenant("tenant", "Acme").map(drop), "tenant is \"Acme\"", "lower-case"),
            (tenant("tenant", "").map(drop), "tenant is missing", "lower-case"),
            (hash("token_hash", &[0; 31]).map(drop), "token_hash has 31 bytes", "exactly 32"),
        ];
        for (result, what, right) in table {
            let Malformed(message) = result.unwrap_err();
            assert!(message.starts_with(what) && message.contains(right), "{message}");
        }
    }

    #[test]
    fn what_is_repeated_is_short_and_escaped() {
        let text = shown(&format!("line\n{}", "x".repeat(200)));
        assert!(text.starts_with("\"line\\nxx") && text.len() < 60, "{text}");
    }
}
