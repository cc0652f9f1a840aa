//! `assent kill-switch` and `kernel`: switches and versions.

use assent_sdk::v1;
use clap::{Args, Subcommand};

use crate::connection::context::Context;
use crate::terminal::lists::{self, ListArgs};
use crate::terminal::output::{CliError, fields};
use crate::terminal::response::recorded;

/// Kill switch commands.
#[derive(Debug, Subcommand)]
pub enum KillSwitch {
    /// Stop an agent, a tool or the whole tenant immediately
    Engage(SwitchArgs),
    /// Release a kill switch
    Release(SwitchArgs),
    /// List engaged and released kill switches
    List(ListArgs),
}

/// What is stopped, and why.
#[derive(Debug, Args)]
pub struct SwitchArgs {
    /// Tenant [default on the local node: local]
    #[arg(long, default_value = "", hide_default_value = true)]
    tenant: String,
    /// Only the agent with this subject
    #[arg(long, conflicts_with = "tool", value_name = "SUBJECT")]
    agent: Option<String>,
    /// Only this tool
    #[arg(long, value_name = "TOOL")]
    tool: Option<String>,
    /// Reason, recorded as a payload of the entry
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
    because: String,
}

/// Kernel commands.
#[derive(Debug, Subcommand)]
pub enum Kernel {
    /// Activate a kernel version; every node must support it
    Activate {
        /// Kernel version
        #[arg(value_name = "VERSION")]
        version: u32,
    },
}

pub async fn run_kill_switch(context: &Context, command: KillSwitch) -> Result<(), CliError> {
    let (engaged, args) = match command {
        KillSwitch::Engage(args) => (true, args),
        KillSwitch::Release(args) => (false, args),
        KillSwitch::List(args) => return lists::kill_switches(context, args).await,
    };
    let (target, name) = match (args.agent, args.tool) {
        (Some(agent), _) => ("agent", agent),
        (None, Some(tool)) => ("tool", tool),
        (None, None) => ("tenant", String::new()),
    };
    let tenant = if engaged {
        context.tenant(args.tenant)?
    } else {
        let facts = fields(&[("kill switch of", format!("{target} {name}"))]);
        context.confirmed_tenant(args.tenant, &facts, "Release this kill switch?")?
    };
    let what = if name.is_empty() { format!("tenant {tenant}") } else { format!("{target} {name}") };
    let text = format!("kill switch of {what} {}", if engaged { "engaged" } else { "released" });
    let request = v1::SetKillSwitchRequest {
        request_id: context.request_id(),
        tenant,
        target: target.to_owned(),
        name,
        engaged,
        justification: args.because.into_bytes().into(),
    };
    recorded(context, &context.client()?.set_kill_switch(request, context.deadline()).await?, &text)
}

pub async fn run_kernel(context: &Context, command: Kernel) -> Result<(), CliError> {
    let Kernel::Activate { version } = command;
    let request = v1::ActivateKernelVersionRequest { request_id: context.request_id(), version };
    let answer = context.client()?.activate_kernel_version(request, context.deadline()).await?;
    recorded(context, &answer, &format!("kernel version {version} activated"))
}
