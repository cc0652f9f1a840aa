//! `assent tenant` and `credential`: the administrative commands, each one an entry on the ledger.

use std::path::PathBuf;

use assent_ledger::hash::sha256;
use assent_ledger::ids::Time;
use assent_sdk::v1;
use clap::{Args, Subcommand};

use crate::connection::context::Context;
use crate::files;
use crate::terminal::clock;
use crate::terminal::lists::{self, ListArgs};
use crate::terminal::output::{CliError, warn};
use crate::terminal::response::recorded;

/// Tenant commands.
#[derive(Debug, Subcommand)]
pub enum Tenant {
    /// Create a tenant
    Create {
        /// Tenant name: lower-case letters, digits and . _ -
        #[arg(value_name = "TENANT")]
        tenant: String,
    },
    /// Replace a tenant's settings; an omitted flag turns its setting off
    Configure {
        /// Tenant name
        #[arg(value_name = "TENANT")]
        tenant: String,
        /// Record the policy's decisions without enforcing them
        #[arg(long)]
        observe: bool,
        /// Deny subjects that a tenant-wide credential merely asserts
        #[arg(long)]
        require_attested: bool,
        /// Require runs to be opened explicitly, so that a mistyped run ID does not start a new run
        #[arg(long)]
        opened_runs: bool,
    },
    /// Set how long S3 locks a tenant's entries, starting with the open span; a compliance lock cannot be shortened
    Retain {
        /// Tenant name
        #[arg(value_name = "TENANT")]
        tenant: String,
        /// Retention in days, or a duration such as 52w; 0 uses the nodes' anchor.lock.days
        #[arg(long, value_parser = clock::days)]
        days: u32,
    },
    /// Show a tenant's retention, or change whether expired payloads are destroyed and idle runs are closed; needs kernel version 12
    Retention(crate::admin::retention::RetentionArgs),
    /// Show calls, stored bytes, refusals and the used share of each quota, for one tenant or all
    Usage(crate::admin::usage::UsageArgs),
    /// Show, set or clear a tenant's quotas, or the default quotas; changes need an operator and kernel version 13
    Quota(crate::admin::quota::QuotaArgs),
    /// Disable a tenant permanently and destroy all its payloads; every proof stays valid. Needs kernel version 12
    Offboard(crate::admin::offboard::OffboardArgs),
    /// Disable a tenant: all its calls are denied
    Disable {
        /// Tenant name
        #[arg(value_name = "TENANT")]
        tenant: String,
    },
    /// Enable a disabled tenant
    Enable {
        /// Tenant name
        #[arg(value_name = "TENANT")]
        tenant: String,
    },
    /// List tenants: all of them for the ledger's operators and auditors, otherwise the credential's own
    List {
        /// Only tenants in this state
        #[arg(long, value_name = "STATE", value_parser = ["enabled", "disabled"], ignore_case = true)]
        status: Option<String>,
    },
}

/// Credential commands.
#[derive(Debug, Subcommand)]
pub enum Credential {
    /// Generate a token and register its hash; the token is written only to a local file
    Issue(IssueArgs),
    /// Revoke a credential
    Revoke {
        /// Tenant; - is the system tenant
        #[arg(long)]
        tenant: String,
        /// Credential name
        #[arg(long)]
        name: String,
    },
    /// Give a credential an expiry, or an earlier one; needs kernel version 12
    Expire {
        /// Tenant; - is the system tenant
        #[arg(long)]
        tenant: String,
        /// Credential name
        #[arg(long)]
        name: String,
        /// Remaining lifetime
        #[arg(long = "in", value_name = "DURATION", value_parser = clock::seconds_u32::<1>)]
        seconds: u32,
    },
    /// Exchange a trusted issuer's token for a short-lived token; needs kernel version 12 but no token
    Exchange(crate::admin::issuer::ExchangeArgs),
    /// Register an operator with a statement signed by the root key; needs kernel version 12 but no token
    Recover {
        /// Statement file from `assent keys operator`
        #[arg(value_name = "STATEMENT")]
        statement: PathBuf,
    },
    /// List a tenant's credentials, without tokens (operator, tenant admin or auditor); states: active, expired, revoked
    List(ListArgs),
}

/// Roles of credentials.
#[derive(Debug, Clone, Copy, clap::ValueEnum)]
pub enum Role {
    /// Requests decisions
    Agent,
    /// Administers one tenant
    TenantAdmin,
    /// Votes on approvals
    Approver,
    /// Reads everything
    Auditor,
    /// Reads entries and state, never payloads
    Monitor,
    /// Records application events, and reads nothing; needs kernel version 13
    Recorder,
    /// Reports signals about agents: risk, queues, budgets
    Reporter,
    /// Votes as an automated reviewer where a rule admits its subject; needs kernel version 13
    Reviewer,
    /// Administers the ledger
    Operator,
}

impl Role {
    pub const fn as_str(self) -> &'static str {
        match self {
            Role::Agent => "agent",
            Role::TenantAdmin => "tenant-admin",
            Role::Approver => "approver",
            Role::Auditor => "auditor",
            Role::Monitor => "monitor",
            Role::Recorder => "recorder",
            Role::Reporter => "reporter",
            Role::Reviewer => "reviewer",
            Role::Operator => "operator",
        }
    }
}

/// A new credential.
#[derive(Debug, Args)]
pub struct IssueArgs {
    /// Tenant; - for operators, auditors and monitors of the whole ledger
    #[arg(long)]
    tenant: String,
    /// Credential name
    #[arg(long)]
    name: String,
    /// Role of the credential
    #[arg(long, value_enum)]
    role: Role,
    /// Principal that the credential authenticates [default: tenant-wide; each request asserts a subject]
    #[arg(long, default_value = "", hide_default_value = true)]
    subject: String,
    /// Lifetime; needs kernel version 12 [default: unlimited]
    #[arg(long, value_name = "DURATION", value_parser = clock::seconds_u32::<1>)]
    expires_in: Option<u32>,
    /// Output file for the token (mode 0600)
    #[arg(short, long, value_name = "FILE")]
    out: PathBuf,
}

pub async fn run_tenant(context: &Context, command: Tenant) -> Result<(), CliError> {
    let request_id = context.request_id();
    let (answer, text) = match command {
        Tenant::List { status } => {
            return lists::tenants(context, status.unwrap_or_default().to_ascii_lowercase()).await;
        }
        Tenant::Retention(args) => return crate::admin::retention::run(context, args).await,
        Tenant::Usage(args) => return crate::admin::usage::run(context, args).await,
        Tenant::Quota(args) => return crate::admin::quota::run(context, args).await,
        Tenant::Offboard(args) => return crate::admin::offboard::run(context, args).await,
        Tenant::Create { tenant } => {
            let text = format!("tenant {tenant} created");
            let request = v1::CreateTenantRequest { request_id, tenant };
            (context.client()?.create_tenant(request, context.deadline()).await?, text)
        }
        Tenant::Configure { tenant, observe, require_attested, opened_runs } => {
            let mode = if observe { "only observed" } else { "enforced" };
            let text = format!("tenant {tenant} configured: policy is {mode}");
            let request = v1::ConfigureTenantRequest { request_id, tenant, observe, require_attested, opened_runs };
            (context.client()?.configure_tenant(request, context.deadline()).await?, text)
        }
        Tenant::Retain { tenant, days } => {
            let client = context.client()?;
            let status = client.archive_status(context.deadline()).await?;
            if status.lock_mode.is_empty() {
                warn(&format!(
                    "{} does not lock individual objects: the retention class only selects the pack",
                    status.storage
                ));
            }
            let text = format!("tenant {tenant} has retention class {days}");
            (
                client.set_retention(v1::SetRetentionRequest { request_id, tenant, days }, context.deadline()).await?,
                text,
            )
        }
        Tenant::Disable { tenant } => {
            let text = format!("tenant {tenant} disabled");
            let request = v1::SetTenantDisabledRequest { request_id, tenant, disabled: true };
            (context.client()?.set_tenant_disabled(request, context.deadline()).await?, text)
        }
        Tenant::Enable { tenant } => {
            let text = format!("tenant {tenant} enabled");
            let request = v1::SetTenantDisabledRequest { request_id, tenant, disabled: false };
            (context.client()?.set_tenant_disabled(request, context.deadline()).await?, text)
        }
    };
    recorded(context, &answer, &text)
}

pub async fn run_credential(context: &Context, command: Credential) -> Result<(), CliError> {
    match command {
        Credential::Issue(args) => issue(context, args).await,
        Credential::List(args) => lists::credentials(context, args).await,
        Credential::Exchange(args) => crate::admin::issuer::exchange(context, args).await,
        Credential::Expire { tenant, name, seconds } => {
            context.must_be_fresh("each attempt computes a new expiry")?;
            let expires = from_now(seconds);
            let text = format!("credential {name} expires at {expires}");
            let request = v1::ExpireCredentialRequest { request_id: context.request_id(), tenant, name, expires };
            recorded(context, &context.client()?.expire_credential(request, context.deadline()).await?, &text)
        }
        Credential::Recover { statement } => {
            let statement = files::read(&statement)?.into();
            let request = v1::RecoverOperatorRequest { request_id: context.request_id(), statement };
            let answer = context.client_without_token()?.recover_operator(request, context.deadline()).await?;
            recorded(context, &answer, "operator registered")
        }
        Credential::Revoke { tenant, name } => {
            let owner = if tenant == "-" { "the system tenant" } else { tenant.as_str() };
            let text = format!("credential {name} of {owner} revoked");
            let request = v1::RevokeCredentialRequest { request_id: context.request_id(), tenant, name };
            let answer = context.client()?.revoke_credential(request, context.deadline()).await?;
            recorded(context, &answer, &text)
        }
    }
}

fn from_now(seconds: u32) -> String {
    Time(clock::now().0.saturating_add(u64::from(seconds) * 1_000_000)).to_string()
}

/// The file is written before the hash is registered: a crash in between leaves a token that nobody accepts, never a
/// credential whose token is lost.
async fn issue(context: &Context, args: IssueArgs) -> Result<(), CliError> {
    context.must_be_fresh("each attempt generates a new token")?;
    let client = context.client()?;
    let line = files::hex_line(&*files::random()?);
    files::write_secret(&args.out, &line)?;
    let token_hash = sha256(&[line.trim_ascii_end()]);
    let IssueArgs { tenant, name, role, subject, expires_in, out } = args;
    let text = format!("credential {name} of {tenant} issued for {}, token in {}", role.as_str(), out.display());
    let request = v1::RegisterCredentialRequest {
        request_id: context.request_id(),
        tenant,
        name,
        token_hash: token_hash.as_bytes().to_vec().into(),
        role: role.as_str().to_owned(),
        subject,
    };
    let answer = match expires_in.map(from_now) {
        None => client.register_credential(request, context.deadline()).await,
        Some(expires) => {
            let v1::RegisterCredentialRequest { request_id, tenant, name, token_hash, role, subject } = request;
            let request =
                v1::RegisterExpiringCredentialRequest { request_id, tenant, name, token_hash, role, subject, expires };
            client.register_expiring_credential(request, context.deadline()).await
        }
    };
    match answer {
        Ok(answer) => recorded(context, &answer, &text),
        Err(error) => {
            if !error.may_be_recorded() {
                // Nobody will ever accept this token.
                let _ = std::fs::remove_file(&out);
            }
            Err(error.into())
        }
    }
}
