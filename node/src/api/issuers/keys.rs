//! An issuer's public keys (RFC 7517), and the check of a token's signature.

use assent_requests::field::shown;
use aws_lc_rs::signature::{self, RsaPublicKeyComponents, UnparsedPublicKey, VerificationAlgorithm};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
use serde_json::Value;

use super::authorities::Authorities;
use super::errors::{FetchError, TokenError};
use super::jwt::Jwt;
use super::limits::KEYS_MAX;

/// The signing keys of a key set, and the X.509 authorities of a SPIFFE bundle.
pub struct KeySet {
    keys: Vec<Key>,
    pub authorities: Authorities,
}

struct Key {
    id: Option<String>,
    /// The only algorithm that the key may be used with, if the issuer names one.
    algorithm: Option<String>,
    material: Material,
}

enum Material {
    Rsa(RsaPublicKeyComponents<Vec<u8>>),
    /// A point, with the one algorithm of its curve.
    Curve {
        name: &'static str,
        algorithm: &'static dyn VerificationAlgorithm,
        point: Vec<u8>,
    },
}

impl KeySet {
    /// Reads a key set or a SPIFFE bundle. Keys of other types or for other uses are skipped.
    pub fn of(document: &Value) -> Result<KeySet, FetchError> {
        let listed = document.get("keys").and_then(Value::as_array).ok_or(FetchError::NoKeys)?;
        let keys: Vec<Key> = listed.iter().filter_map(Key::of).collect();
        if keys.len() > KEYS_MAX {
            return Err(FetchError::TooManyKeys(keys.len()));
        }
        Ok(KeySet { keys, authorities: Authorities::of_keys(listed)? })
    }

    /// Reads a bundle in PEM, which has no keys for JWTs.
    pub fn of_pem(pem: &[u8]) -> Result<KeySet, FetchError> {
        Ok(KeySet { keys: Vec::new(), authorities: Authorities::of_pem(pem)? })
    }

    fn candidates<'a>(&'a self, jwt: &'a Jwt<'_>) -> impl Iterator<Item = &'a Key> {
        self.keys.iter().filter(move |key| jwt.key_id.is_none() || key.id == jwt.key_id)
    }

    /// Whether the set has the token's key, so that fetching it again would not help.
    pub fn knows(&self, jwt: &Jwt<'_>) -> bool {
        // A known id is not enough, because some issuers reuse it for a new key.
        self.candidates(jwt).any(|key| key.verify(jwt).unwrap_or(jwt.key_id.is_some()))
    }

    /// Checks a token's signature.
    pub fn verify(&self, jwt: &Jwt<'_>) -> Result<(), TokenError> {
        let results: Vec<Option<bool>> = self.candidates(jwt).map(|key| key.verify(jwt)).collect();
        if results.contains(&Some(true)) {
            Ok(())
        } else if results.contains(&Some(false)) {
            Err(TokenError::Signature)
        } else if let (Some(id), true) = (&jwt.key_id, results.is_empty()) {
            Err(TokenError::UnknownKey(shown(id)))
        } else {
            Err(TokenError::KeyType(jwt.algorithm))
        }
    }
}

impl Key {
    fn of(jwk: &Value) -> Option<Key> {
        let text = |name: &str| jwk.get(name).and_then(Value::as_str);
        // Some issuers pad their values.
        let bytes = |name: &str| BASE64.decode(text(name)?.trim_end_matches('=')).ok();
        let verifies = |operations: &Vec<Value>| operations.iter().any(|operation| operation == "verify");
        if !matches!(text("use"), None | Some("sig" | "jwt-svid"))
            || !jwk.get("key_ops").and_then(Value::as_array).is_none_or(verifies)
        {
            return None;
        }
        let ecdsa = |name: &'static str, algorithm: &'static dyn VerificationAlgorithm| {
            Some(Material::Curve { name, algorithm, point: [vec![4], bytes("x")?, bytes("y")?].concat() })
        };
        let number = |name: &str| Some(bytes(name)?.into_iter().skip_while(|byte| *byte == 0).collect::<Vec<u8>>());
        let material = match (text("kty")?, text("crv")) {
            ("RSA", _) => Material::Rsa(RsaPublicKeyComponents { n: number("n")?, e: number("e")? }),
            ("EC", Some("P-256")) => ecdsa("ES256", &signature::ECDSA_P256_SHA256_FIXED)?,
            ("EC", Some("P-384")) => ecdsa("ES384", &signature::ECDSA_P384_SHA384_FIXED)?,
            ("EC", Some("P-521")) => ecdsa("ES512", &signature::ECDSA_P521_SHA512_FIXED)?,
            ("OKP", Some("Ed25519")) => {
                Material::Curve { name: "EdDSA", algorithm: &signature::ED25519, point: bytes("x")? }
            }
            _ => return None,
        };
        Some(Key { id: text("kid").map(str::to_owned), algorithm: text("alg").map(str::to_owned), material })
    }

    /// Whether the signature is valid; `None` if the token's algorithm is not one of this key.
    fn verify(&self, jwt: &Jwt<'_>) -> Option<bool> {
        if self.algorithm.as_deref().is_some_and(|only| only != jwt.algorithm) {
            return None;
        }
        let (message, signed) = (jwt.signed.as_bytes(), jwt.signature.as_slice());
        match &self.material {
            Material::Curve { name, algorithm, point } => (*name == jwt.algorithm)
                .then(|| UnparsedPublicKey::new(*algorithm, point).verify(message, signed).is_ok()),
            Material::Rsa(key) => {
                let parameters = match jwt.algorithm {
                    "RS256" => &signature::RSA_PKCS1_2048_8192_SHA256,
                    "RS384" => &signature::RSA_PKCS1_2048_8192_SHA384,
                    "RS512" => &signature::RSA_PKCS1_2048_8192_SHA512,
                    "PS256" => &signature::RSA_PSS_2048_8192_SHA256,
                    "PS384" => &signature::RSA_PSS_2048_8192_SHA384,
                    "PS512" => &signature::RSA_PSS_2048_8192_SHA512,
                    _ => return None,
                };
                Some(key.verify(parameters, message, signed).is_ok())
            }
        }
    }
}
