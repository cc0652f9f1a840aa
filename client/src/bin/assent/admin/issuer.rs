//! `assent issuer` and `assent credential exchange`: trusted token issuers.

use std::path::PathBuf;

use assent_bundles::apply::{PEOPLE_VERSION, issuer_change_effect, mapping_text, newer_issuer_term};
use assent_sdk::settings::Settings;
use assent_sdk::{IdentityToken, v1};
use clap::{Args, Subcommand};
use serde_json::{Value, json};
use zeroize::Zeroizing;

use crate::admin::tenant::Role;
use crate::connection::context::Context;
use crate::files;
use crate::terminal::clock;
use crate::terminal::output::{CliError, table, warn};
use crate::terminal::response::recorded;

/// Issuer commands.
#[derive(Debug, Subcommand)]
pub enum Issuer {
    /// Trust an issuer, or replace all terms of one; needs kernel version 12
    ///
    /// A PATTERN is an exact value, or a prefix followed by *; from kernel version 13, that of --subject can have * anywhere. A CLAIM is a name, or a JSON pointer such as /kubernetes.io/namespace.
    /// A change of trust ends the issuer's credentials, and a removed mapping ends those of its role. Before kernel version 13, every change ends them.
    Set(Box<SetArgs>),
    /// Stop trusting an issuer, and end its credentials
    Remove {
        /// Issuer name
        #[arg(value_name = "NAME")]
        name: String,
        /// Tenant
        #[arg(long)]
        tenant: String,
    },
    /// List a tenant's issuers (operator, tenant admin or auditor)
    List {
        /// Tenant [default: the credential's]
        #[arg(long, default_value = "", hide_default_value = true)]
        tenant: String,
    },
}

/// An issuer's terms.
#[derive(Debug, Args)]
pub struct SetArgs {
    /// Issuer name in policies and entries
    #[arg(value_name = "NAME")]
    name: String,
    /// Tenant
    #[arg(long)]
    tenant: String,
    /// The tokens' iss, or spiffe://TRUST-DOMAIN; the nodes' configuration must list it
    #[arg(long)]
    url: String,
    /// Value that the tokens' aud, or --audience-claim, must contain
    #[arg(long)]
    audience: String,
    /// Accepted subjects; repeatable
    #[arg(long = "subject", value_name = "PATTERN", required = true)]
    subjects: Vec<String>,
    /// Claim that holds the subject
    #[arg(long, value_name = "CLAIM", default_value = "sub")]
    subject_claim: String,
    /// Text to put before the token's subject, to keep the subjects of different issuers apart
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
    subject_prefix: String,
    /// Required claim; repeatable, and patterns for the same claim are alternatives
    #[arg(long, value_name = "CLAIM=PATTERN", value_parser = condition)]
    require: Vec<v1::ClaimCondition>,
    /// Claim that is recorded permanently and that policies can match; repeatable
    #[arg(long, value_name = "NAME[=CLAIM]")]
    record: Vec<String>,
    /// Role for all tokens, or for those with a claim; repeatable, in order of preference [default: agent]
    #[arg(long = "role", value_name = "ROLE[:CLAIM=PATTERN]", value_parser = mapping)]
    roles: Vec<v1::RoleMapping>,
    /// Longest lifetime of a credential, at most 24h [default: 15m]
    #[arg(long, value_name = "DURATION", value_parser = clock::seconds_u32::<1>)]
    lifetime: Option<u32>,
    /// Let credentials stay valid after their token has expired
    #[arg(long)]
    outlive_token: bool,
    /// Most live credentials of one subject [default: 10000]
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u32).range(1..))]
    credentials_max: Option<u32>,
    /// Claim whose e-mail address counts as verified, for a provider that sends no email_verified
    #[arg(long, value_name = "CLAIM")]
    trusted_email_claim: Option<String>,
    /// Role in policies for the people with a claim, such as a group; repeatable. Needs kernel version 13
    #[arg(long = "policy-role", value_name = "ROLE:CLAIM=PATTERN", value_parser = policy_mapping)]
    policy_roles: Vec<v1::RoleMapping>,
    /// Claim that holds the audience, for tokens without aud; needs kernel version 13 [default: aud]
    #[arg(long, value_name = "CLAIM", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    audience_claim: Option<String>,
    /// Also read the claims of role mappings from the provider's UserInfo endpoint; needs kernel version 13
    #[arg(long)]
    userinfo: bool,
    /// Let a verified address link a person to subjects outside this issuer that have the same address; needs kernel version 13
    #[arg(long)]
    link_by_email: bool,
    /// Earlier URL of the same provider, whose people keep their subjects; repeatable. Needs kernel version 13
    #[arg(long = "previous-url", value_name = "URL")]
    previous_urls: Vec<String>,
}

/// A token to exchange.
#[derive(Debug, Args)]
pub struct ExchangeArgs {
    /// File with the issuer's JWT
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// Tenant that trusts the issuer
    #[arg(long)]
    tenant: String,
    /// Role to request [default: the first that the issuer gives the token]
    #[arg(long, value_enum)]
    role: Option<Role>,
    /// Output file for the token (mode 0600)
    #[arg(short, long, value_name = "FILE")]
    out: PathBuf,
}

fn condition(text: &str) -> Result<v1::ClaimCondition, &'static str> {
    let (claim, value) = text.split_once('=').ok_or("write CLAIM=PATTERN")?;
    if claim.trim() != claim || value.trim() != value {
        return Err("write CLAIM=PATTERN without spaces around either");
    }
    Ok(v1::ClaimCondition { claim: claim.to_owned(), value: value.to_owned() })
}

fn mapping(text: &str) -> Result<v1::RoleMapping, &'static str> {
    policy_mapping(text).map(|mapping| v1::RoleMapping { role: mapping.role.to_ascii_lowercase(), ..mapping })
}

/// The roles of policies are case-sensitive.
fn policy_mapping(text: &str) -> Result<v1::RoleMapping, &'static str> {
    let (role, v1::ClaimCondition { claim, value }) = match text.split_once(':') {
        // An empty claim would give the role to every token.
        Some((role, rest)) => (
            role,
            condition(rest)
                .ok()
                .filter(|it| !it.claim.is_empty())
                .ok_or("write ROLE:CLAIM=PATTERN without spaces around the parts")?,
        ),
        None => (text, v1::ClaimCondition::default()),
    };
    Ok(v1::RoleMapping { role: role.to_owned(), claim, value })
}

pub async fn run(context: &Context, command: Issuer) -> Result<(), CliError> {
    let request_id = context.request_id();
    match command {
        Issuer::Set(args) => {
            let (tenant, text) = (args.tenant.clone(), format!("issuer {} of {} trusted", args.name, args.tenant));
            let (client, terms) = (context.client()?, terms(*args));
            let list = v1::ListRequest { tenant: tenant.clone(), ..Default::default() };
            let before = client.issuers(list, context.deadline()).await.unwrap_or_default().issuers;
            let kernel_version = client.cluster_info(context.deadline()).await?.kernel_version;
            if let Some(term) = newer_issuer_term(&terms).filter(|_| kernel_version < PEOPLE_VERSION) {
                return Err(CliError::Failed(format!(
                    "the term {term} needs kernel version {PEOPLE_VERSION}, and the ledger has {kernel_version}; nothing was recorded"
                )));
            }
            let request = v1::SetIssuerRequest { request_id, tenant, issuer: Some(terms.clone()) };
            let response = client.set_issuer(request, context.deadline()).await?;
            warn_of_effects(&terms, &before, kernel_version);
            recorded(context, &response, &text)
        }
        Issuer::Remove { name, tenant } => {
            let text = format!("issuer {name} of {tenant} removed");
            let request = v1::RemoveIssuerRequest { request_id, tenant, name };
            recorded(context, &context.client()?.remove_issuer(request, context.deadline()).await?, &text)
        }
        Issuer::List { tenant } => list(context, tenant).await,
    }
}

fn warn_of_effects(terms: &v1::Issuer, before: &[v1::Issuer], kernel_version: u32) {
    if let Some(before) = before.iter().find(|known| known.name == terms.name) {
        let effect = issuer_change_effect(before, terms, kernel_version);
        warn(&format!("Replacing the issuer {effect}. Votes on waiting calls end with their credentials."));
    }
    let accepts_all = terms.subjects.iter().any(|pattern| pattern == "*") && terms.required_claims.is_empty();
    for mapping in terms
        .roles
        .iter()
        .chain(&terms.policy_roles)
        .filter(|it| accepts_all && it.claim.is_empty() && it.role != "agent")
    {
        warn(&format!("warning: every account of this issuer gets the role {}", mapping.role));
    }
}

fn terms(args: SetArgs) -> v1::Issuer {
    let recorded = |text: &String| {
        let (name, claim) = text.split_once('=').unwrap_or((text, text));
        v1::RecordedClaim { name: name.to_owned(), claim: claim.to_owned() }
    };
    v1::Issuer {
        name: args.name,
        url: args.url,
        audience: args.audience,
        subjects: args.subjects,
        subject_claim: args.subject_claim,
        subject_prefix: args.subject_prefix,
        required_claims: args.require,
        recorded_claims: args.record.iter().map(recorded).collect(),
        roles: args.roles,
        lifetime_seconds: args.lifetime.unwrap_or_default(),
        outlive_token: args.outlive_token,
        credentials_max: args.credentials_max.unwrap_or_default(),
        trusted_email_claim: args.trusted_email_claim.unwrap_or_default(),
        policy_roles: args.policy_roles,
        audience_claim: args.audience_claim.unwrap_or_default(),
        userinfo: args.userinfo,
        link_by_email: args.link_by_email,
        previous_urls: args.previous_urls,
    }
}

/// A tenant's issuers always fit the default page.
async fn list(context: &Context, tenant: String) -> Result<(), CliError> {
    let (client, out) = (context.reader(&tenant)?, context.out());
    let issuers = client.issuers(v1::ListRequest { tenant, ..Default::default() }, context.deadline()).await?.issuers;
    if out.is_json() {
        return issuers.iter().try_for_each(|issuer| out.line(&value(issuer).to_string()));
    }
    let row = |issuer: v1::Issuer| {
        let [roles, policy_roles] =
            [&issuer.roles, &issuer.policy_roles].map(|list| Vec::from_iter(list.iter().map(mapping_text)).join(","));
        let flags = [(issuer.userinfo, "userinfo"), (issuer.link_by_email, "link-by-email")];
        let mut options =
            Vec::from_iter(flags.into_iter().filter(|(is_set, _)| *is_set).map(|(_, name)| name.to_owned()));
        options
            .extend((!issuer.audience_claim.is_empty()).then(|| format!("audience-claim={}", issuer.audience_claim)));
        options.extend(issuer.previous_urls.iter().map(|url| format!("previous-url={url}")));
        let recorded: Vec<String> = issuer.recorded_claims.into_iter().map(|claim| claim.name).collect();
        let (subjects, recorded) = (issuer.subjects.join(","), recorded.join(","));
        vec![issuer.name, issuer.url, issuer.audience, roles, subjects, recorded, policy_roles, options.join(" ")]
    };
    let rows: Vec<_> = issuers.into_iter().map(row).collect();
    let text = table(&["NAME", "URL", "AUDIENCE", "ROLES", "SUBJECTS", "RECORDS", "POLICY ROLES", "OPTIONS"], &rows);
    out.line(if rows.is_empty() { "none" } else { text.trim_end() })
}

/// Verified claims, in the form that entries have.
pub fn claims_json(claims: &[v1::Detail]) -> Value {
    claims.iter().map(|claim| json!({"name": claim.name, "value": claim.value})).collect()
}

fn value(issuer: &v1::Issuer) -> Value {
    let required = issuer.required_claims.iter().map(|it| json!({"claim": it.claim, "value": it.value}));
    let recorded = issuer.recorded_claims.iter().map(|it| json!({"name": it.name, "claim": it.claim}));
    let mappings = |list: &[v1::RoleMapping]| -> Value {
        list.iter().map(|it| json!({"role": it.role, "claim": it.claim, "value": it.value})).collect()
    };
    json!({
        "name": issuer.name, "url": issuer.url, "audience": issuer.audience, "subjects": issuer.subjects,
        "subject_claim": issuer.subject_claim, "subject_prefix": issuer.subject_prefix,
        "required_claims": Value::from_iter(required), "recorded_claims": Value::from_iter(recorded),
        "roles": mappings(&issuer.roles), "lifetime_seconds": issuer.lifetime_seconds,
        "outlive_token": issuer.outlive_token, "credentials_max": issuer.credentials_max,
        "trusted_email_claim": issuer.trusted_email_claim, "policy_roles": mappings(&issuer.policy_roles),
        "audience_claim": issuer.audience_claim, "userinfo": issuer.userinfo, "link_by_email": issuer.link_by_email,
        "previous_urls": issuer.previous_urls,
    })
}

/// The file is written first, so that an existing file is refused before anything is recorded.
pub async fn exchange(context: &Context, args: ExchangeArgs) -> Result<(), CliError> {
    context.must_be_fresh("each attempt generates a new token")?;
    let ExchangeArgs { file, tenant, role, out } = args;
    let (identity_token_file, own) = (Some(file.clone()), Some(tenant.clone()));
    let settings = Settings { token_file: None, identity_token_file, tenant: own, ..context.settings()? };
    let (request, token) = IdentityToken { file, tenant, role: role.map(|role| role.as_str().to_owned()) }.request()?;
    // The exchange ignores the bearer token; with one, the client does not start an exchange of its own.
    let client = settings.client()?.with_token(&token, None)?;
    files::write_secret(&out, &Zeroizing::new([token.as_bytes(), b"\n"].concat()))?;
    let answer = client.exchange_token(request, context.deadline()).await.inspect_err(|_| {
        let _ = std::fs::remove_file(&out);
    })?;
    let v1::ExchangeTokenResponse { name, subject, role, issuer, expires, .. } = answer;
    if context.out().is_json() {
        let value = json!({"name": name, "subject": subject, "role": role, "issuer": issuer, "expires": expires});
        return context.out().line(&value.to_string());
    }
    context.out().line(&format!("{subject} is {role} by issuer {issuer} until {expires}, token in {}", out.display()))
}
