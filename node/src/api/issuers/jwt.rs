//! Parsing a JSON Web Token in compact form (RFC 7519). Nothing here is verified yet.

use assent_requests::field::shown;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
use serde_json::{Map, Value};

use super::errors::TokenError;
use super::limits::TOKEN_BYTES_MAX;

/// The accepted algorithms. All are asymmetric, so that a public key can never serve as a shared secret.
pub const ALGORITHMS: [&str; 10] =
    ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "EdDSA"];

/// A token's parts. Keys and key addresses in the header (`jwk`, `jku`, `x5c`, `x5u`) are never trusted.
#[derive(Clone)]
pub struct Jwt<'a> {
    pub algorithm: &'static str,
    pub key_id: Option<String>,
    pub header: Map<String, Value>,
    pub claims: Map<String, Value>,
    /// The header and the claims as they were signed.
    pub signed: &'a str,
    pub signature: Vec<u8>,
}

impl<'a> Jwt<'a> {
    /// Parses a token. An error never repeats it.
    pub fn parse(token: &'a str) -> Result<Jwt<'a>, TokenError> {
        if token.len() > TOKEN_BYTES_MAX {
            return Err(TokenError::TooLong(token.len()));
        }
        let token = token.trim_start_matches('\u{feff}').trim();
        let (signed, signature) = token.rsplit_once('.').ok_or(TokenError::Malformed)?;
        let (header, claims) = signed.split_once('.').ok_or(TokenError::Malformed)?;
        let decode = |part: &str| BASE64.decode(part).map_err(|_| TokenError::Malformed);
        // A repeated member is refused, because parsers disagree on which one counts.
        let object = |part: &str, name: &'static str| {
            let object = assent_requests::arguments(&decode(part)?);
            object.ok_or(TokenError::NotAnObject(name))
        };
        let (header, claims) = (object(header, "header")?, object(claims, "payload")?);
        let named = header.get("alg").and_then(Value::as_str).unwrap_or_default();
        let Some(algorithm) = ALGORITHMS.into_iter().find(|known| *known == named) else {
            return Err(TokenError::Algorithm(shown(named)));
        };
        if header.contains_key("crit") {
            return Err(TokenError::Critical);
        }
        let key_id = match header.get("kid") {
            None => None,
            Some(Value::String(id)) => Some(id.clone()),
            Some(_) => return Err(TokenError::KeyIdType),
        };
        Ok(Jwt { algorithm, key_id, header, claims, signed, signature: decode(signature)? })
    }
}
