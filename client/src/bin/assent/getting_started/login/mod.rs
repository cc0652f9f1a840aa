//! `assent login`, `assent logout` and `assent whoami`.

mod redirect;
pub mod store;

use std::path::PathBuf;
use std::time::Duration;

use assent_login::{Credential, Login, LoginError, Provider, Tokens};
use assent_sdk::v1;
use clap::Args;
use serde_json::json;

use crate::admin::tenant::Role;
use crate::connection::context::Context;
use crate::terminal::clock;
use crate::terminal::output::{CliError, counted, fields, warn};
use redirect::Redirect;
use store::{Profile, Store};

/// Options of a sign-in.
#[derive(Debug, Args)]
#[command(
    after_help = "The provider's options and the tenant are remembered for this configuration, until you give --issuer again.\n\
Later commands use the sign-in instead of the configured token, except `assent mcp` and commands with --token-file."
)]
pub struct LoginArgs {
    /// The provider's issuer URL
    #[arg(long, value_name = "URL")]
    issuer: Option<String>,
    /// Assent's client ID at the provider
    #[arg(long, value_name = "ID")]
    client_id: Option<String>,
    /// Tenant that trusts the provider, or - for the whole ledger [default: the configured one]
    #[arg(long)]
    tenant: Option<String>,
    /// Role to sign in with [default: the first that the issuer gives you]
    #[arg(long, value_enum)]
    role: Option<Role>,
    /// Print the address for a browser on any machine, and accept the address that it ends at on standard input
    #[arg(long)]
    no_open: bool,
    /// Print a code to confirm in a browser on any machine (the OAuth device flow)
    #[arg(long, conflicts_with_all = ["no_open", "redirect_url"])]
    device: bool,
    /// File with the client secret (mode 0600), if the provider requires one
    #[arg(long, value_name = "FILE")]
    client_secret_file: Option<PathBuf>,
    /// CA certificate of the provider (PEM) [default: the system's]
    #[arg(long, value_name = "FILE")]
    issuer_ca: Option<PathBuf>,
    /// Scope besides openid; repeatable [default: email and profile, and groups and offline_access if the provider accepts them]
    #[arg(long = "scope", value_name = "SCOPE")]
    scopes: Vec<String>,
    /// Additional parameter of the authorization request, such as prompt=consent; repeatable
    #[arg(long = "parameter", value_name = "NAME=VALUE", value_parser = assent_login::parameter)]
    parameters: Vec<(String, String)>,
    /// Registered loopback redirect; without a port, a free one is used [default: http://127.0.0.1/callback]
    #[arg(long, value_name = "URL")]
    redirect_url: Option<String>,
    /// How long to wait for the browser
    #[arg(long, value_name = "DURATION", default_value = "10m", value_parser = clock::seconds)]
    wait: u64,
}

impl From<LoginError> for CliError {
    fn from(error: LoginError) -> CliError {
        match error {
            LoginError::Ledger(error) => CliError::Client(error),
            LoginError::Settings(message) => CliError::Usage(message),
            other => CliError::Failed(other.to_string()),
        }
    }
}

impl LoginArgs {
    /// The flags, completed by the remembered options. Another provider inherits none, least of all the client secret.
    fn profile(self, store: &Store, configured_tenant: Option<String>) -> Result<Profile, CliError> {
        let known = store.read().ok().filter(|_| self.issuer.is_none()).unwrap_or_default();
        let required = |given: Option<String>, known: String, flag: &str| {
            let value = given.or(Some(known)).filter(|value| !value.is_empty());
            value.ok_or_else(|| {
                CliError::Usage(format!("{flag} is required for a first sign-in; ask your admin for it"))
            })
        };
        let absolute = |file: PathBuf| std::path::absolute(&file).unwrap_or(file);
        let mut registration = known.registration;
        registration.issuer = required(self.issuer, registration.issuer, "--issuer")?;
        registration.client_id = required(self.client_id, registration.client_id, "--client-id")?;
        registration.client_secret_file = self.client_secret_file.map(absolute).or(registration.client_secret_file);
        registration.ca = self.issuer_ca.map(absolute).or(registration.ca);
        if !self.scopes.is_empty() {
            registration.scopes = self.scopes;
        }
        if !self.parameters.is_empty() {
            registration.parameters = self.parameters;
        }
        let tenant = self.tenant.or(configured_tenant.filter(|_| known.tenant.is_empty()));
        let tenant = required(tenant, known.tenant, "--tenant")?;
        Ok(Profile { registration, tenant, redirect_url: self.redirect_url.or(known.redirect_url), login: None })
    }
}

pub async fn login(context: &Context, args: LoginArgs) -> Result<(), CliError> {
    context.must_be_fresh("each sign-in generates a new token")?;
    let settings = context.settings()?;
    let store = context.login_store(&settings).ok_or_else(|| {
        CliError::Usage("signing in needs a home directory and a ledger's configuration; give --config".to_owned())
    })?;
    let (role, no_open, device, wait) = (args.role.map_or("", Role::as_str), args.no_open, args.device, args.wait);
    let mut profile = args.profile(&store, settings.tenant.clone())?;
    let ledger = store.ledger(settings, &profile.tenant)?;
    let redirect = if device { None } else { Some(Redirect::listen(profile.redirect_url.as_deref(), no_open).await?) };
    let provider = Provider::discover(&profile.registration).await?;
    let tokens = tokio::time::timeout(Duration::from_secs(wait), authenticate(provider, redirect)).await;
    let tokens = tokens
        .map_err(|_| CliError::Failed(format!("the sign-in was not completed within {}", counted(wait, "second"))))??;
    profile.login = Some(Login::begin(&ledger, tokens, &profile.tenant, role).await?);
    let _lock = store.lock()?;
    store.write(&profile)?;
    profile.login.iter().try_for_each(|login| announce(context, login, &profile.tenant))
}

/// Signs in at the provider: through the redirect if there is one, and otherwise with the device flow.
async fn authenticate(mut provider: Provider<'_>, mut redirect: Option<Redirect>) -> Result<Tokens, CliError> {
    loop {
        let result = match &mut redirect {
            Some(redirect) => redirect.sign_in(&provider).await,
            None => confirm_code(&provider).await,
        };
        match result {
            Err(error) if provider.fall_back(&error).is_some() => {
                warn(&format!("{error}; trying again with other scopes"))
            }
            Err(LoginError::Refused(cause)) if cause.starts_with("invalid_scope") => {
                let error = LoginError::Refused(cause);
                return Err(CliError::Failed(format!("{error}; name the client's scopes with --scope")));
            }
            result => return Ok(result?),
        }
    }
}

async fn confirm_code(provider: &Provider<'_>) -> Result<Tokens, LoginError> {
    let mut device = provider.device_code().await?;
    warn(&format!("Sign in at: {}", device.url));
    warn(&format!("Enter or confirm this code there: {}", device.user_code));
    loop {
        tokio::time::sleep(device.interval()).await;
        if let Some(tokens) = provider.poll(&mut device).await? {
            return Ok(tokens);
        }
    }
}

fn announce(context: &Context, login: &Login, tenant: &str) -> Result<(), CliError> {
    let Credential { subject, role, roles, expires, lacks_verified_email, .. } = &login.credential;
    if *lacks_verified_email {
        warn("warning: the provider sent no verified e-mail address, so separation of duties may refuse your votes");
    }
    let renews = login.can_renew();
    let value = json!({"subject": subject, "tenant": tenant, "role": role, "roles": roles, "expires": expires, "renews": renews});
    context.out().emit(&value, || {
        let until = if renews { "renews automatically".to_owned() } else { format!("expires at {expires:.19}Z") };
        let choice = (roles.len() > 1).then(|| format!("\nyour roles: {}; choose one with --role", roles.join(", ")));
        format!("signed in to {tenant} as {subject} ({role}); the sign-in {until}{}", choice.unwrap_or_default())
    })
}

pub async fn logout(context: &Context) -> Result<(), CliError> {
    let Some(store) = context.login_store(&context.settings()?).filter(Store::is_signed_in) else {
        return context.out().emit(&json!({"signed_out": false}), || "not signed in".to_owned());
    };
    let _lock = store.lock()?;
    let mut profile = store.read().unwrap_or_default();
    let login = profile.login.take();
    store.write(&profile)?;
    if let Some(mut login) = login
        && let Err(error) = login.end(&profile.registration).await
    {
        warn(&format!("warning: the refresh token was deleted, but not revoked: {error}"));
    }
    context.out().emit(&json!({"signed_out": true}), || "signed out".to_owned())
}

pub async fn whoami(context: &Context) -> Result<(), CliError> {
    let client = context.client()?;
    let v1::WhoamiResponse { tenant, name, role, subject, expires, issuer, claims, disabled } =
        client.whoami(context.deadline()).await?;
    let mut pairs = vec![
        ("subject", subject),
        ("tenant", tenant),
        ("role", role),
        ("name", name),
        ("issuer", issuer),
        ("expires", expires),
        ("origin", client.cluster_info(context.deadline()).await?.origin),
    ];
    let others = [("claims", crate::admin::issuer::claims_json(&claims)), ("disabled", disabled.into())];
    let value = pairs.iter().map(|(key, text)| (*key, text.as_str().into())).chain(others).collect();
    pairs.extend(claims.iter().map(|claim| ("claim", format!("{} = {}", claim.name, claim.value))));
    pairs.extend(disabled.then(|| ("status", "the principal or the tenant is disabled".to_owned())));
    pairs.retain(|(_, text)| !text.is_empty());
    context.out().emit(&value, || fields(&pairs).trim_end().to_owned())
}
