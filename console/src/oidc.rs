//! The flags for sign-ins: where replicas share them, and the OpenID Connect provider.

use std::path::PathBuf;

use assent_login::Registration;
use clap::Args;

/// The console's registration at a provider, and the directory of its replicas.
#[derive(Debug, Args)]
pub struct OidcOptions {
    /// Directory that all replicas share, for sign-ins and the record of sent notifications; it must support file locks
    #[arg(long, value_name = "DIR")]
    pub(crate) shared_dir: Option<PathBuf>,
    /// Let people sign in with this OpenID Connect provider; register the console's address and /sign-in as the redirect
    #[arg(long = "oidc-issuer", value_name = "URL", requires_all = ["client_id", "tenants"])]
    issuer: Option<String>,
    /// The console's client ID at the provider
    #[arg(long = "oidc-client-id", value_name = "ID", requires = "issuer")]
    client_id: Option<String>,
    /// Tenant that trusts the provider, or - for the whole ledger; repeatable
    #[arg(long = "oidc-tenant", value_name = "TENANT", requires = "issuer")]
    pub(crate) tenants: Vec<String>,
    /// File with the client secret (mode 0600) [default: a public client]
    #[arg(long = "oidc-client-secret-file", value_name = "FILE", requires = "issuer")]
    client_secret_file: Option<PathBuf>,
    /// CA certificate of the provider (PEM) [default: the system's]
    #[arg(long = "oidc-ca", value_name = "FILE", requires = "issuer")]
    ca: Option<PathBuf>,
    /// Scope besides openid; repeatable [default: email and profile, and groups and offline_access if the provider accepts them]
    #[arg(long = "oidc-scope", value_name = "SCOPE", requires = "issuer")]
    scopes: Vec<String>,
    /// Additional parameter of the authorization request, such as prompt=consent; repeatable
    #[arg(long = "oidc-parameter", value_name = "NAME=VALUE", requires = "issuer")]
    #[arg(value_parser = assent_login::parameter)]
    parameters: Vec<(String, String)>,
}

impl OidcOptions {
    /// The registration, if a provider is configured.
    pub(crate) fn registration(&self) -> Option<Registration> {
        Some(Registration {
            issuer: self.issuer.clone()?,
            client_id: self.client_id.clone()?,
            client_secret_file: self.client_secret_file.clone(),
            ca: self.ca.clone(),
            scopes: self.scopes.clone(),
            parameters: self.parameters.clone(),
        })
    }
}
