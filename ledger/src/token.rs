//! Tokens: leave to run one call, for an executor that was not there when it was decided. A compact JWS that any JOSE library verifies, signed
//! with a node's receipt key.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;

use crate::hash::Hash;
use crate::json::{JsonError, Value, parse};
use crate::keys::{PublicKey, SIGNATURE_BYTES, SignatureInvalid};
use crate::receipt::BatchSigner;

/// Longest token, in bytes.
pub const TOKEN_BYTES_MAX: usize = 16 << 10;
/// How long a token holds at most, in seconds.
pub const LIFE_SECONDS_MAX: u64 = 60;
/// How an audience begins that verifies tokens without asking the ledger. It cannot know whether a token was used before: the decision is redeemed
/// when the token is made.
pub const OFFLINE: &str = "offline:";

const ALGORITHM: &str = "EdDSA";
const TYPE: &str = "cap+jwt";

/// Why a token is not accepted.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TokenError {
    /// Not a compact JWS of this kind.
    #[error("the token is malformed: {0}")]
    Malformed(&'static str),
    /// A part is not canonical JSON.
    #[error("the token is malformed: {0}")]
    Json(#[from] JsonError),
    /// No key of this name signs tokens.
    #[error("the token was signed with {0}, which is not a key of this ledger")]
    Key(String),
    /// The signature does not verify.
    #[error("the token was altered or belongs to another ledger")]
    Signature,
    /// The token is another ledger's.
    #[error("the token belongs to ledger {0}")]
    Issuer(String),
    /// The token is for another executor.
    #[error("the token is for {0}")]
    Audience(String),
    /// The token's time is over.
    #[error("the token has expired; request a new decision for the same call")]
    Expired,
}

impl From<SignatureInvalid> for TokenError {
    fn from(SignatureInvalid: SignatureInvalid) -> Self {
        TokenError::Signature
    }
}

/// What a token says.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Token {
    /// The ledger.
    pub issuer: String,
    /// The only executor that may use it.
    pub audience: String,
    /// The tenant.
    pub tenant: String,
    /// The environment whose policy decided.
    pub environment: String,
    /// Who acts.
    pub subject: String,
    /// On whose behalf, from the nearest to the origin.
    pub on_behalf_of: Vec<String>,
    /// The tool that may run.
    pub tool: String,
    /// Salted hash of the call, as `call_hash` in `assent-requests` makes it.
    pub call: Hash,
    /// The salt, which redeeming needs, too.
    pub salt: [u8; 32],
    /// The decision.
    pub decision_id: String,
    /// Its position.
    pub seq: u64,
    /// Hash of the bundle that decided, if one did.
    pub policy: Option<Hash>,
    /// What an approver tied the call to: names and values.
    pub constraints: Vec<(String, String)>,
    /// What has to be done besides.
    pub obligations: Vec<String>,
    /// When it was made, in seconds since 1970.
    pub issued: u64,
    /// Until when it holds, in seconds since 1970.
    pub expires: u64,
}

impl Token {
    /// The token as a text.
    pub fn sign(&self, signer: &BatchSigner) -> Result<String, TokenError> {
        let header = [("alg", ALGORITHM), ("kid", signer.key_name()), ("typ", TYPE)];
        let header = Value::map(header.map(|(name, value)| (name, Value::str(value))));
        let text = format!("{}.{}", BASE64.encode(header.to_bytes()?), BASE64.encode(self.claims().to_bytes()?));
        let signature = BASE64.encode(signer.sign_text(&text));
        Ok(format!("{text}.{signature}"))
    }

    /// Reads a token of `issuer` for `audience`; `key` finds a key by its name, `now` is in seconds since 1970.
    pub fn verify(
        text: &str,
        key: impl FnOnce(&str) -> Option<PublicKey>,
        (issuer, audience): (&str, &str),
        now: u64,
    ) -> Result<Token, TokenError> {
        if text.len() > TOKEN_BYTES_MAX {
            return Err(TokenError::Malformed("it is too long"));
        }
        let (signed, signature) = text.rsplit_once('.').ok_or(TokenError::Malformed("it has no signature"))?;
        let (header, claims) = signed.split_once('.').ok_or(TokenError::Malformed("it has no claims"))?;
        let header = decoded(header)?;
        let stated = |name| header.get(name).and_then(Value::as_str).unwrap_or_default();
        // No other algorithm is looked at, whatever the token says.
        if (stated("alg"), stated("typ")) != (ALGORITHM, TYPE) {
            return Err(TokenError::Malformed("it has the wrong type"));
        }
        let key = key(stated("kid")).ok_or_else(|| TokenError::Key(stated("kid").to_owned()))?;
        let signature: [u8; SIGNATURE_BYTES] =
            bytes(signature)?.try_into().map_err(|_| TokenError::Malformed("its signature is truncated"))?;
        key.verify(signed.as_bytes(), &signature)?;
        let token = Token::of(&decoded(claims)?).ok_or(TokenError::Malformed("a claim is missing"))?;
        if token.issuer != issuer {
            return Err(TokenError::Issuer(token.issuer));
        }
        if token.audience != audience {
            return Err(TokenError::Audience(token.audience));
        }
        if token.expires <= now {
            return Err(TokenError::Expired);
        }
        Ok(token)
    }

    fn claims(&self) -> Value {
        let pair = |(name, value): &(String, String)| Value::list([name.as_str(), value.as_str()]);
        let mut claims = Value::map([
            ("aud", Value::str(&self.audience)),
            ("call", Value::from(self.call)),
            ("environment", Value::str(&self.environment)),
            ("exp", Value::Int(self.expires)),
            ("iat", Value::Int(self.issued)),
            ("iss", Value::str(&self.issuer)),
            ("jti", Value::str(&self.decision_id)),
            ("salt", Value::hex(&self.salt)),
            ("seq", Value::decimal(self.seq)),
            ("sub", Value::str(&self.subject)),
            ("tenant", Value::str(&self.tenant)),
            ("tool", Value::str(&self.tool)),
        ]);
        if let Some(policy) = self.policy {
            claims = claims.with("policy", policy);
        }
        let lists = [
            ("constraints", Value::list(self.constraints.iter().map(pair)), self.constraints.is_empty()),
            ("obligations", Value::list(self.obligations.iter().map(String::as_str)), self.obligations.is_empty()),
            ("on_behalf_of", Value::list(self.on_behalf_of.iter().map(String::as_str)), self.on_behalf_of.is_empty()),
        ];
        for (name, list, _) in lists.into_iter().filter(|(.., is_empty)| !is_empty) {
            claims = claims.with(name, list);
        }
        claims
    }

    /// What claims say, if all are there. Further ones are for others.
    fn of(claims: &Value) -> Option<Token> {
        let text = |name: &str| Some(claims.get(name)?.as_str()?.to_owned());
        let list = |name: &str| claims.get(name).and_then(Value::as_list).unwrap_or_default().iter();
        let texts = |name: &str| list(name).map(|item| Some(item.as_str()?.to_owned())).collect::<Option<Vec<_>>>();
        let pair = |item: &Value| match item.as_list()? {
            [name, value] => Some((name.as_str()?.to_owned(), value.as_str()?.to_owned())),
            _ => None,
        };
        Some(Token {
            issuer: text("iss")?,
            audience: text("aud")?,
            tenant: text("tenant")?,
            environment: text("environment")?,
            subject: text("sub")?,
            on_behalf_of: texts("on_behalf_of")?,
            tool: text("tool")?,
            call: claims.get("call")?.as_hash()?,
            salt: claims.get("salt")?.as_hash()?.0,
            decision_id: text("jti")?,
            seq: claims.get("seq")?.as_decimal()?,
            policy: claims.get("policy").and_then(Value::as_hash),
            constraints: list("constraints").map(pair).collect::<Option<_>>()?,
            obligations: texts("obligations")?,
            issued: claims.get("iat")?.as_int()?,
            expires: claims.get("exp")?.as_int()?,
        })
    }
}

fn bytes(part: &str) -> Result<Vec<u8>, TokenError> {
    BASE64.decode(part).map_err(|_| TokenError::Malformed("it is not base64url"))
}

fn decoded(part: &str) -> Result<Value, TokenError> {
    Ok(parse(&bytes(part)?)?)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::hash::sha256;
    use crate::ids::{NodeId, Origin};
    use crate::keys::SecretKey;

    const NOW: u64 = 1_800_000_000;

    fn token() -> Token {
        Token {
            issuer: "ledger.example/fleet".into(),
            audience: "gateway-1".into(),
            tenant: "acme".into(),
            environment: "prod".into(),
            subject: "spiffe://acme/agent-1".into(),
            on_behalf_of: vec!["planner".into()],
            tool: "mail.send".into(),
            call: sha256(&[b"call"]),
            salt: [7; 32],
            decision_id: "decision".into(),
            seq: 12,
            policy: Some(sha256(&[b"bundle"])),
            constraints: vec![("amount".into(), "<= 7 \u{20ac}".into())],
            obligations: vec!["redact".into()],
            issued: NOW,
            expires: NOW + 60,
        }
    }

    fn signer() -> BatchSigner {
        BatchSigner::new(Origin::new("ledger.example/fleet").unwrap(), NodeId(1), SecretKey::from_seed(&[1; 32]))
    }

    fn read(text: &str, audience: &str, now: u64) -> Result<Token, TokenError> {
        let key = |name: &str| (name == signer().key_name()).then(|| SecretKey::from_seed(&[1; 32]).public());
        Token::verify(text, key, ("ledger.example/fleet", audience), now)
    }

    #[test]
    fn what_was_signed_is_what_is_read() {
        let least = Token { on_behalf_of: vec![], constraints: vec![], obligations: vec![], policy: None, ..token() };
        for token in [token(), least] {
            let text = token.sign(&signer()).unwrap();
            assert_eq!(read(&text, "gateway-1", NOW), Ok(token));
        }
    }

    #[test]
    fn a_token_is_good_for_one_executor_and_one_minute() {
        let text = token().sign(&signer()).unwrap();
        assert_eq!(read(&text, "gateway-2", NOW), Err(TokenError::Audience("gateway-1".into())));
        assert_eq!(read(&text, "gateway-1", NOW + 60), Err(TokenError::Expired));
        let elsewhere = Token { issuer: "other".into(), ..token() }.sign(&signer()).unwrap();
        assert_eq!(read(&elsewhere, "gateway-1", NOW), Err(TokenError::Issuer("other".into())));
    }

    #[test]
    fn no_changed_character_is_accepted() {
        let text = token().sign(&signer()).unwrap();
        for at in 0..text.len() {
            let mut bytes = text.clone().into_bytes();
            bytes[at] = if bytes[at] == b'A' { b'B' } else { b'A' };
            assert!(read(&String::from_utf8(bytes).unwrap(), "gateway-1", NOW).is_err(), "at {at}");
        }
        for broken in ["", ".", "..", "a.b.c", &text[..text.len() - 1], &format!("{text}.")] {
            assert!(read(broken, "gateway-1", NOW).is_err(), "{broken}");
        }
        let unsigned = BASE64.encode(br#"{"alg":"none","kid":"x","typ":"cap+jwt"}"#);
        let claims = text.split('.').nth(1).unwrap();
        assert!(read(&format!("{unsigned}.{claims}."), "gateway-1", NOW).is_err());
    }
}
