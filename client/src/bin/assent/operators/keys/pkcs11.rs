//! An Ed25519 key in a PKCS#11 token, named by an RFC 7512 URI. Only the command line loads a token's module.

use std::fmt;
use std::path::Path;
use std::str::FromStr;

use assent_ledger::keys::{PublicKey, SIGNATURE_BYTES};
use assent_ledger::saved;
use assent_sdk::settings;
use cryptoki::context::{CInitializeArgs, CInitializeFlags, Pkcs11};
use cryptoki::error::{Error, RvError};
use cryptoki::mechanism::Mechanism;
use cryptoki::mechanism::eddsa::{EddsaParams, EddsaSignatureScheme};
use cryptoki::object::{Attribute, AttributeType, KeyType, ObjectClass, ObjectHandle};
use cryptoki::session::{Session, UserType};
use cryptoki::slot::{Slot, TokenInfo};
use cryptoki::types::AuthPin;
use percent_encoding::percent_decode_str;
use zeroize::Zeroizing;

use crate::terminal::output::CliError;

const PIN: &str = "ASSENT_PKCS11_PIN";
const PIN_FILE: &str = "ASSENT_PKCS11_PIN_FILE";
const FORM: &str = "expected pkcs11:token=LABEL;object=LABEL?module-path=/PATH, with spaces written as %20";

/// A key pair in a token.
#[derive(Debug, Clone, Default)]
pub struct TokenKey {
    uri: String,
    module: String,
    token: Option<String>,
    serial: Option<String>,
    manufacturer: Option<String>,
    model: Option<String>,
    object: Option<Vec<u8>>,
    id: Option<Vec<u8>>,
}

/// Why a URI does not name a [`TokenKey`].
#[derive(Debug, thiserror::Error)]
pub enum UriError {
    #[error("{FORM}")]
    Malformed,
    #[error("the URI is stored in a file; give the PIN in {PIN} or {PIN_FILE}")]
    HasPin,
    #[error("the attribute {0} is not supported; {FORM}")]
    Unsupported(String),
}

impl FromStr for TokenKey {
    type Err = UriError;

    fn from_str(uri: &str) -> Result<TokenKey, UriError> {
        let rest = uri.strip_prefix("pkcs11:").filter(|rest| !rest.contains(char::is_whitespace));
        let (path, query) = rest.and_then(|rest| rest.split_once('?')).ok_or(UriError::Malformed)?;
        let mut key = TokenKey { uri: uri.to_owned(), ..TokenKey::default() };
        for attribute in path.split(';').chain(query.split('&')).filter(|attribute| !attribute.is_empty()) {
            let (name, value) = attribute.split_once('=').ok_or(UriError::Malformed)?;
            let bytes: Vec<u8> = percent_decode_str(value).collect();
            let text = String::from_utf8_lossy(&bytes).into_owned();
            match name {
                "token" => key.token = Some(text),
                "serial" => key.serial = Some(text),
                "manufacturer" => key.manufacturer = Some(text),
                "model" => key.model = Some(text),
                "object" => key.object = Some(bytes),
                "id" => key.id = Some(bytes),
                "module-path" => key.module = text,
                // Both halves of the pair are used.
                "type" => {}
                "pin-value" | "pin-source" => return Err(UriError::HasPin),
                other => return Err(UriError::Unsupported(other.to_owned())),
            }
        }
        // A relative path would load a library from wherever the command runs.
        if !Path::new(&key.module).is_absolute() || (key.object.is_none() && key.id.is_none()) {
            return Err(UriError::Malformed);
        }
        Ok(key)
    }
}

impl fmt::Display for TokenKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.uri)
    }
}

impl TokenKey {
    /// The public half of the pair.
    pub fn public_key(&self) -> Result<PublicKey, CliError> {
        let attributes = self
            .with_key(ObjectClass::PUBLIC_KEY, |session, key| session.get_attributes(key, &[AttributeType::EcPoint]))?;
        let point = match attributes.as_slice() {
            [Attribute::EcPoint(point)] => ed25519_point(point),
            _ => None,
        };
        let point = point.ok_or_else(|| self.failed("the key is not an Ed25519 key"))?;
        PublicKey::from_bytes(&point).map_err(|error| self.failed(error))
    }

    /// Signs with pure Ed25519. The caller verifies the signature.
    pub fn sign(&self, message: &[u8]) -> Result<[u8; SIGNATURE_BYTES], CliError> {
        let mechanism = Mechanism::Eddsa(EddsaParams::new(EddsaSignatureScheme::Pure));
        let signature =
            self.with_key(ObjectClass::PRIVATE_KEY, |session, key| session.sign(&mechanism, key, message))?;
        signature.try_into().map_err(|_| self.failed("the token did not return an Ed25519 signature"))
    }

    fn failed(&self, cause: impl fmt::Display) -> CliError {
        CliError::Failed(format!("{self}: {cause}"))
    }

    /// Loads the module, logs in, runs `action` on the only matching key of `class`, and unloads the module.
    fn with_key<T>(
        &self,
        class: ObjectClass,
        action: impl FnOnce(&Session, ObjectHandle) -> Result<T, Error>,
    ) -> Result<T, CliError> {
        let module =
            Pkcs11::new(&self.module).map_err(|error| self.failed(format!("cannot load the module: {error}")))?;
        module.initialize(CInitializeArgs::new(CInitializeFlags::OS_LOCKING_OK)).map_err(|error| self.failed(error))?;
        let result = self.log_in(&module).and_then(|session| {
            let key = self.find_key(&session, class)?;
            action(&session, key).map_err(|error| self.failed(error))
        });
        // The result does not depend on a clean shutdown.
        let _ = module.finalize();
        result
    }

    /// The PIN goes to one token only: a wrong attempt counts towards locking it.
    fn find_token(&self, module: &Pkcs11) -> Result<(Slot, TokenInfo), CliError> {
        let matches = |info: &TokenInfo| {
            let wanted = [&self.token, &self.serial, &self.manufacturer, &self.model];
            let found = [info.label(), info.serial_number(), info.manufacturer_id(), info.model()];
            wanted.into_iter().zip(found).all(|(wanted, found)| wanted.as_deref().is_none_or(|wanted| wanted == found))
        };
        let slots = module.get_slots_with_initialized_token().map_err(|error| self.failed(error))?;
        let tokens = slots.into_iter().filter_map(|slot| Some((slot, module.get_token_info(slot).ok()?)));
        let mut tokens = tokens.filter(|(_, info)| matches(info));
        match (tokens.next(), tokens.next()) {
            (Some(only), None) => Ok(only),
            (None, _) => Err(self.failed("no such token is present")),
            (Some(_), Some(_)) => Err(self.failed("several tokens match; add token= or serial= to the URI")),
        }
    }

    fn log_in(&self, module: &Pkcs11) -> Result<Session, CliError> {
        let (slot, info) = self.find_token(module)?;
        let session = module.open_ro_session(slot).map_err(|error| self.failed(error))?;
        if !info.login_required() {
            return Ok(session);
        }
        let pin = pin()?;
        // Such a token has its own keypad.
        if pin.is_none() && !info.protected_authentication_path() {
            return Err(self.failed(format!("the token needs its PIN; set {PIN} or {PIN_FILE}")));
        }
        match session.login(UserType::User, pin.as_ref()) {
            Ok(()) => Ok(session),
            Err(Error::Pkcs11(RvError::PinIncorrect, _)) => {
                Err(self.failed("the PIN is wrong; further attempts may lock the token"))
            }
            Err(error) => Err(self.failed(error)),
        }
    }

    fn find_key(&self, session: &Session, class: ObjectClass) -> Result<ObjectHandle, CliError> {
        let mut template = vec![Attribute::Class(class), Attribute::KeyType(KeyType::EC_EDWARDS)];
        template
            .extend(self.object.clone().map(Attribute::Label).into_iter().chain(self.id.clone().map(Attribute::Id)));
        let half = if class == ObjectClass::PUBLIC_KEY { "public" } else { "private" };
        match session.find_objects(&template).map_err(|error| self.failed(error))?.as_slice() {
            [only] => Ok(*only),
            [] => Err(self.failed(format!("the token has no such Ed25519 {half} key"))),
            _ => Err(self.failed(format!("several {half} keys match; add id= to the URI"))),
        }
    }
}

fn pin() -> Result<Option<AuthPin>, CliError> {
    let text = match std::env::var_os(PIN_FILE).filter(|path| !path.is_empty()) {
        Some(path) => saved::text(&settings::read_secret(Path::new(&path))?),
        None => std::env::var(PIN).ok(),
    };
    let text = Zeroizing::new(text.unwrap_or_default());
    Ok(Some(text.trim_end_matches(['\r', '\n'])).filter(|pin| !pin.is_empty()).map(|pin| AuthPin::new(pin.into())))
}

/// Tokens return the point either bare or as a DER octet string.
fn ed25519_point(value: &[u8]) -> Option<[u8; 32]> {
    value.try_into().ok().or_else(|| value.strip_prefix(&[0x04, 0x20])?.try_into().ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_uri_names_one_key_and_one_module_and_no_pin() {
        let key: TokenKey = "pkcs11:token=root%20keys;id=%01%ff;type=private?module-path=/lib/p11.so".parse().unwrap();
        assert_eq!(
            (key.token.as_deref(), key.id, key.module.as_str()),
            (Some("root keys"), Some(vec![1, 255]), "/lib/p11.so")
        );
        for (uri, cause) in [
            ("pkcs11:object=root", "module-path"),
            ("pkcs11:object=root?module-path=p11.so", "/PATH"),
            ("pkcs11:token=a?module-path=/p11.so", "object=LABEL"),
            ("pkcs11:object=a b?module-path=/p11.so", "%20"),
            ("pkcs11:object=a;slot-id=1?module-path=/p11.so", "slot-id is not supported"),
            ("pkcs11:object=a?module-path=/p11.so&pin-value=1234", PIN_FILE),
        ] {
            assert!(uri.parse::<TokenKey>().unwrap_err().to_string().contains(cause), "{uri}");
        }
    }

    #[test]
    fn a_bare_point_may_begin_like_an_encoded_one() {
        let point: [u8; 32] = [&[0x04, 0x20][..], &[7; 30]].concat().try_into().unwrap();
        assert_eq!(ed25519_point(&point), Some(point));
        assert_eq!(ed25519_point(&[&[0x04, 0x20][..], &point].concat()), Some(point));
        assert_eq!(ed25519_point(&[4; 57]), None);
    }
}
