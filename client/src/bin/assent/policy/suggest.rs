//! `assent policy suggest`: from what was recorded while observing to a policy that can be enforced.

use assent_kernel::bundle::{CompiledBundle, compile_named};
use assent_kernel::event::{EventBody, PolicyDecision};
use assent_kernel::reason::ReasonCode;
use assent_kernel::replay::Recorded;
use assent_kernel::value::parse_object;
use assent_kernel::verdict::Verdict;
use assent_ledger::hash::Hash;
use assent_sdk::{Client, v1};
use clap::Args;
use futures::{StreamExt, stream};

use super::bounds::UNBOUNDED;
use super::tightened::document;
use super::written::Seen;
use crate::bundle::active_source;
use crate::clock;
use crate::context::Context;
use crate::output::{CliError, warn};
use crate::payload::payload;

/// Payloads that are asked for at once.
const AT_ONCE: usize = 16;

/// What to suggest a policy for.
#[derive(Debug, Args)]
pub struct SuggestArgs {
    /// Tenant [default: the credential's]
    #[arg(long, default_value = "", hide_default_value = true)]
    tenant: String,
    /// Environment
    #[arg(long)]
    environment: String,
    /// Use the calls at or after this time
    #[arg(long, value_name = "TIME", default_value = "7d", value_parser = clock::timestamp)]
    since: String,
}

/// Prints a bundle that allows what was called and no rule was against.
pub async fn suggest(context: &Context, args: SuggestArgs) -> Result<(), CliError> {
    let SuggestArgs { tenant, environment, since } = args;
    let client = context.reader(&tenant)?;
    let (hash, source) = active_source(context, &client, &tenant, &environment).await?;
    let active: CompiledBundle = compile_named(&hash, &source)
        .map_err(|_| CliError::Failed("this release is too old to read the active bundle".to_owned()))?;
    let request = v1::EntriesRequest {
        tenant: tenant.clone(),
        r#type: "dare.policy.decision".to_owned(),
        from_time: since.clone(),
        ..Default::default()
    };
    let (mut seen, mut wanted) = (Seen::default(), Vec::new());
    let mut entries = client.entries(request, context.deadline()).await?;
    while let Some(record) = entries.next().await? {
        let recorded = Recorded::read(&record.leaf).map_err(|e| CliError::Failed(e.to_string()))?;
        if let Some(EventBody::Decision(decision)) = &recorded.body
            && decision.environment == environment
        {
            wanted.extend(take(&mut seen, &recorded, decision));
        }
    }
    let found = stream::iter(wanted).map(|wanted| read(context, &client, &tenant, wanted));
    let mut found = found.buffered(AT_ONCE);
    while let Some(call) = found.next().await {
        if let (Wanted { subject, tool, .. }, Some(inputs)) = call?
            && let (Some(calls), Ok(args)) = (seen.tools.get_mut(&tool), parse_object(&inputs))
        {
            calls.read(&tool, subject, args);
        }
    }
    let text = match document(&source) {
        Some(document) => seen.tightened(&document, &active, (&environment, &since))?,
        None => seen.written(&environment, &since, &active)?,
    };
    context.out().line(text.trim_end())?;
    let unbounded = text.lines().filter(|line| line.starts_with(UNBOUNDED)).count();
    if unbounded > 0 {
        warn(&format!("arguments that are not bounded: {unbounded}; the comments at the top name them"));
    }
    if seen.tools.values().any(|calls| calls.read < calls.calls()) {
        warn(
            "some arguments could not be read: they were erased, or this credential may not read them. Use a tenant admin's or auditor's credential",
        );
    }
    Ok(())
}

/// A call whose arguments are to be read.
struct Wanted {
    subject: String,
    tool: String,
    inputs: Hash,
}

/// Counts a call; gives it back when it is one that may go on.
fn take(seen: &mut Seen, recorded: &Recorded, decision: &PolicyDecision) -> Option<Wanted> {
    let effects = &decision.effects;
    let (subject, tool) = (decision.subject.clone()?, decision.tool.clone());
    // That nobody has declared a tool yet is no rule against it.
    let only_unknown = decision.codes.iter().all(|code| code.is_allow() || *code == ReasonCode::UnknownTool);
    let is_open = decision.verdict == Verdict::Allow || (decision.effective == Verdict::Allow && only_unknown);
    if !is_open || !effects.shadow.is_empty() || effects.approved_by.is_some() {
        if effects.approved_by.is_some() && matches!(decision.effective, Verdict::Allow | Verdict::Compute) {
            seen.approved.insert(tool.clone());
        }
        *seen.left_out.entry(tool).or_default() += 1;
        return None;
    }
    seen.tools.entry(tool.clone()).or_default().count(&subject);
    Some(Wanted { subject, tool, inputs: *recorded.commitment("input")? })
}

async fn read(
    context: &Context,
    client: &Client,
    tenant: &str,
    wanted: Wanted,
) -> Result<(Wanted, Option<Vec<u8>>), CliError> {
    let found = payload(context, client, tenant, &wanted.inputs).await?;
    Ok((wanted, found))
}
