//! An OpenID provider: discovery, and its authorization, token and revocation endpoints.

use std::path::PathBuf;

use assent_sdk::settings::read_secret;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use url::{Url, form_urlencoded};

use crate::attempt::Attempt;
use crate::error::{LoginError, require};
use crate::http::{self, text};
use crate::id_token;
use crate::limits::DISCOVERY_MAX;
use crate::secret::Secret;

/// Parameters on which the flow's protections depend.
const RESERVED: &str = "client_id code_challenge code_challenge_method nonce redirect_uri request request_uri response_mode response_type scope state";

/// The optional default scopes of each attempt. A provider may list a scope that it refuses to this client or person, as Keycloak does.
const OPTIONAL_SCOPES: [&[&str]; 4] = [&["groups", "offline_access"], &["offline_access"], &["groups"], &[]];

/// Assent's registration as a client of a provider.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Registration {
    /// The provider's exact `iss`.
    pub issuer: String,
    /// The client id, which is the audience of ID tokens.
    pub client_id: String,
    /// A file with the client secret; `None` for a public client.
    pub client_secret_file: Option<PathBuf>,
    /// The provider's CA certificates, instead of the system's.
    pub ca: Option<PathBuf>,
    /// The scopes besides `openid`. If there are none: `email` and `profile`, and `groups` and `offline_access` if the provider lists and accepts them.
    pub scopes: Vec<String>,
    /// More parameters of the authorization request.
    pub parameters: Vec<(String, String)>,
}

/// Parses `NAME=VALUE` as a parameter of the authorization request.
pub fn parameter(text: &str) -> Result<(String, String), &'static str> {
    let (name, value) = text.split_once('=').filter(|(name, _)| !name.is_empty()).ok_or("write NAME=VALUE")?;
    if RESERVED.split(' ').any(|reserved| reserved == name) {
        return Err("this parameter is part of the flow and cannot be set");
    }
    Ok((name.to_owned(), value.to_owned()))
}

impl Registration {
    /// Checks the address and the files without contacting the provider.
    pub fn check(&self) -> Result<(), LoginError> {
        self.client().and(self.secret()).map(drop)
    }

    fn client(&self) -> Result<reqwest::Client, LoginError> {
        let wrong =
            || LoginError::Settings(format!("the issuer {:?} must be an https URL, or http on loopback", self.issuer));
        http::secure_url(&self.issuer).ok_or_else(wrong)?;
        http::client(self.ca.as_deref())
    }

    fn secret(&self) -> Result<Option<Secret>, LoginError> {
        let Some(file) = &self.client_secret_file else { return Ok(None) };
        let bytes = read_secret(file).map_err(|error| LoginError::Settings(error.to_string()))?;
        match str::from_utf8(&bytes).unwrap_or_default().trim_start_matches('\u{feff}').trim() {
            "" => Err(LoginError::Settings(format!("{} contains no client secret in UTF-8", file.display()))),
            secret => Ok(Some(Secret(secret.to_owned()))),
        }
    }
}

/// The tokens of a person who has signed in at the provider.
pub struct Tokens {
    pub(crate) id: Secret,
    /// For the ledger's request to the UserInfo endpoint. It is never stored.
    pub(crate) access: Option<Secret>,
    pub(crate) refresh: Option<Secret>,
}

/// A provider whose discovery document was read.
pub struct Provider<'a> {
    pub(crate) registration: &'a Registration,
    secret: Option<Secret>,
    http: reqwest::Client,
    pub(crate) document: Value,
    /// How many sets of default scopes the provider has refused.
    refusals: u8,
}

impl<'a> Provider<'a> {
    /// Reads the registration's files and the discovery document.
    pub async fn discover(registration: &'a Registration) -> Result<Provider<'a>, LoginError> {
        let (http, secret, issuer) = (registration.client()?, registration.secret()?, &registration.issuer);
        let address = format!("{}/.well-known/openid-configuration", issuer.trim_end_matches('/'));
        let document = http::send(http.get(&address).timeout(DISCOVERY_MAX)).await?;
        let missing = || LoginError::Unavailable(format!("{address} is not a discovery document"));
        let named = text(&document, "issuer").ok_or_else(missing)?;
        require(named == issuer, &format!("the provider names its issuer {named:?}, and not {issuer:?}"))?;
        let provider = Provider { registration, secret, http, document, refusals: 0 };
        // Entra ID supports PKCE without announcing it.
        let lacks_pkce = provider.lists("code_challenge_methods_supported", "S256") == Some(false);
        require(!lacks_pkce, "the provider does not support PKCE with S256").map(|()| provider)
    }

    /// Whether a list of the document has a value; `None` without the list.
    fn lists(&self, name: &str, value: &str) -> Option<bool> {
        Some(self.document.get(name)?.as_array()?.iter().any(|listed| listed == value))
    }

    fn endpoint(&self, name: &str) -> Result<Url, LoginError> {
        let url = text(&self.document, name).and_then(http::secure_url);
        let url = url.filter(|url| url.scheme() == "https" || self.registration.issuer.starts_with("http:"));
        url.ok_or_else(|| LoginError::Invalid(format!("the provider has no {name} with an https URL")))
    }

    /// The optional scopes of this attempt; `None` if the registration names its scopes, or all attempts were made.
    fn optional_scopes(&self, refusals: u8) -> Option<&'static [&'static str]> {
        let is_listed = |scope: &&str| self.lists("scopes_supported", scope) == Some(true);
        let mut sets = OPTIONAL_SCOPES.into_iter().filter(|set| set.iter().all(is_listed));
        sets.nth(refusals.into()).filter(|_| self.registration.scopes.is_empty())
    }

    /// Continues a sign-in with the number that [`fall_back`](Self::fall_back) has returned.
    #[must_use]
    pub fn after_refusals(self, refusals: u8) -> Self {
        Provider { refusals, ..self }
    }

    /// Changes to the next default scopes that may avoid this error, if there are any. Returns how many sets of scopes are now ruled out.
    pub fn fall_back(&mut self, error: &LoginError) -> Option<u8> {
        let refused = match error.code()? {
            "invalid_scope" => "",
            // Keycloak's code for a person who may not have offline tokens.
            "not_allowed" if self.optional_scopes(self.refusals)?.contains(&"offline_access") => "offline_access",
            _ => return None,
        };
        let mut later =
            (self.refusals.checked_add(1)?..=u8::MAX).map_while(|count| Some((count, self.optional_scopes(count)?)));
        (self.refusals, _) = later.find(|(_, scopes)| !scopes.contains(&refused))?;
        Some(self.refusals)
    }

    pub(crate) fn scope(&self) -> String {
        let mut scopes: Vec<&str> = self.registration.scopes.iter().map(String::as_str).collect();
        if scopes.is_empty() {
            scopes.extend(["email", "profile"].iter().chain(self.optional_scopes(self.refusals).unwrap_or_default()));
        }
        scopes.retain(|scope| *scope != "openid");
        scopes.insert(0, "openid");
        scopes.join(" ")
    }

    /// The address at which the person signs in.
    pub fn authorization_url(&self, attempt: &Attempt) -> Result<String, LoginError> {
        let mut url = self.endpoint("authorization_endpoint")?;
        url.query_pairs_mut()
            .append_pair("response_type", "code")
            .append_pair("client_id", &self.registration.client_id)
            .append_pair("redirect_uri", &attempt.redirect_uri)
            .append_pair("scope", &self.scope())
            .append_pair("state", attempt.state.expose())
            .append_pair("nonce", attempt.nonce.expose())
            .append_pair("code_challenge", &attempt.challenge())
            .append_pair("code_challenge_method", "S256")
            .extend_pairs(&self.registration.parameters);
        Ok(url.into())
    }

    /// Checks the query of the provider's redirect, and redeems its code.
    pub async fn redeem(&self, attempt: &Attempt, query: &str) -> Result<Tokens, LoginError> {
        let announces_iss =
            self.document.get("authorization_response_iss_parameter_supported") == Some(&Value::Bool(true));
        let code = attempt.code(query, &self.registration.issuer, announces_iss)?;
        let form = [
            ("grant_type", "authorization_code"),
            ("code", &code),
            ("redirect_uri", &attempt.redirect_uri),
            ("code_verifier", attempt.verifier.expose()),
        ];
        self.tokens(&form, Some(attempt.nonce.expose())).await
    }

    pub(crate) async fn refresh(&self, token: &Secret) -> Result<Tokens, LoginError> {
        self.tokens(&[("grant_type", "refresh_token"), ("refresh_token", token.expose())], None).await
    }

    /// Revokes a refresh token, if the provider supports that (RFC 7009).
    pub(crate) async fn revoke(&self, token: &Secret) -> Result<(), LoginError> {
        if self.document.get("revocation_endpoint").is_some() {
            self.post("revocation_endpoint", &[("token", token.expose()), ("token_type_hint", "refresh_token")])
                .await?;
        }
        Ok(())
    }

    pub(crate) async fn tokens(&self, form: &[(&str, &str)], nonce: Option<&str>) -> Result<Tokens, LoginError> {
        let response = self.post("token_endpoint", form).await?;
        let token = |name| text(&response, name).map(|token| Secret(token.to_owned()));
        let id = token("id_token").ok_or_else(|| LoginError::Invalid("the provider sent no ID token".to_owned()))?;
        id_token::check(id.expose(), &self.registration.issuer, &self.registration.client_id, nonce)?;
        Ok(Tokens { id, access: token("access_token"), refresh: token("refresh_token") })
    }

    pub(crate) async fn post(&self, endpoint: &str, form: &[(&str, &str)]) -> Result<Value, LoginError> {
        let (mut request, mut form) = (self.http.post(self.endpoint(endpoint)?), form.to_vec());
        let client = self.registration.client_id.as_str();
        let takes_basic = self.lists("token_endpoint_auth_methods_supported", "client_secret_basic") != Some(false);
        // RFC 6749, section 2.3.1.
        let encoded = |text: &str| form_urlencoded::byte_serialize(text.as_bytes()).collect::<String>();
        match &self.secret {
            Some(secret) if takes_basic => {
                request = request.basic_auth(encoded(client), Some(encoded(secret.expose())))
            }
            Some(secret) => form.extend([("client_id", client), ("client_secret", secret.expose())]),
            None => form.push(("client_id", client)),
        }
        let body = form_urlencoded::Serializer::new(String::new()).extend_pairs(form).finish();
        http::send(request.header("content-type", "application/x-www-form-urlencoded").body(body)).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The scopes of each attempt, if the provider refuses all of them with this code.
    fn attempts(configured: &[&str], listed: &[&str], code: &str) -> Vec<String> {
        let scopes = configured.iter().map(|scope| (*scope).to_owned()).collect();
        let registration = &Registration { scopes, ..Registration::default() };
        let (http, document) = (http::client(None).unwrap(), serde_json::json!({"scopes_supported": listed}));
        let mut provider = Provider { registration, secret: None, http, document, refusals: 0 };
        let mut all = vec![provider.scope()];
        while provider.fall_back(&LoginError::refused(code, Some("no"))).is_some() {
            all.push(provider.scope());
        }
        all.iter().map(|scope| scope.replace("openid email profile", "").trim().to_owned()).collect()
    }

    #[test]
    fn only_optional_default_scopes_are_given_up() {
        let both = ["groups", "offline_access"];
        assert_eq!(attempts(&[], &both, "invalid_scope"), ["groups offline_access", "offline_access", "groups", ""]);
        assert_eq!(attempts(&[], &both, "not_allowed"), ["groups offline_access", "groups"]);
        assert_eq!(attempts(&[], &[], "invalid_scope"), [""]);
        assert_eq!(attempts(&[], &both, "access_denied"), ["groups offline_access"]);
        assert_eq!(attempts(&["groups"], &both, "invalid_scope"), ["openid groups"]);
    }
}
