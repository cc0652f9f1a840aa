//! The settings `oauth` and `sign_in`.

use std::path::PathBuf;

use serde::Deserialize;

use crate::address::Networks;

/// The gateway as a client of an authorization server.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OAuthSettings {
    /// The token endpoint.
    pub token_url: String,
    /// The gateway's client id.
    pub client_id: String,
    /// The file with the client secret.
    pub client_secret_file: PathBuf,
    /// Where the id and the secret are sent.
    #[serde(default)]
    pub client_authentication: ClientAuthentication,
    /// Whom the tokens identify.
    #[serde(default)]
    pub grant: Grant,
    /// The requested scopes.
    #[serde(default)]
    pub scopes: Vec<String>,
    /// The parameter `audience`.
    pub audience: Option<String>,
    /// The parameter `resource` (RFC 8707).
    pub resource: Option<String>,
    /// The type of the callers' tokens in an exchange. Default: an access token.
    pub subject_token_type: Option<String>,
    /// A certificate authority that is trusted in addition to the system's.
    pub ca: Option<PathBuf>,
    /// The private networks in which the token endpoint may be, instead of the gateway's.
    pub private_networks: Option<Networks>,
}

/// The way in which a client secret is sent.
#[derive(Debug, Clone, Copy, Default, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ClientAuthentication {
    /// In the `authorization` header.
    #[default]
    Basic,
    /// In the form.
    Post,
}

/// A grant type.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Grant {
    /// One token identifies the gateway.
    #[default]
    ClientCredentials,
    /// Each caller's token is exchanged for one that identifies the same user (RFC 8693).
    TokenExchange,
}

/// The gateway as a protected resource (RFC 9728).
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SignInSettings {
    /// The origin at which clients reach the gateway.
    pub url: String,
    /// The URL of the trusted issuer at which clients sign in.
    pub issuer: String,
    /// The scopes that clients are told to request.
    #[serde(default)]
    pub scopes: Vec<String>,
    /// Accepted audiences other than the gateway's URLs.
    #[serde(default)]
    pub audiences: Vec<String>,
}

/// Checks the syntax of RFC 6749, section 3.3, which also makes scopes safe to quote in a header.
pub fn check_scopes(scopes: &[String]) -> Result<(), String> {
    let is_valid = |scope: &str| {
        !scope.is_empty() && scope.bytes().all(|byte| byte.is_ascii_graphic() && !b"\"\\".contains(&byte))
    };
    match scopes.iter().find(|scope| !is_valid(scope)) {
        Some(scope) => Err(format!("scopes: {scope:?} is not one scope; write a list, such as [\"read\", \"write\"]")),
        None => Ok(()),
    }
}
