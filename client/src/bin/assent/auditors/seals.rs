//! `assent seals`, `seal` and `checkpoint`.

use std::path::PathBuf;
use std::time::Duration;

use assent_sdk::{ClientError, Deadline, v1};
use clap::Args;
use serde_json::json;

use crate::connection::context::Context;
use crate::files;
use crate::terminal::output::{CliError, fields, table, warn};
use crate::terminal::response::recorded;

/// Interval between polls for a seal's progress.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Which seals.
#[derive(Debug, Args)]
pub struct SealsArgs {
    /// Only seals of at least this size
    #[arg(long, value_name = "SIZE", default_value_t = 0)]
    from: u64,
    /// Maximum number of seals [default: 256]
    #[arg(long, short = 'n', value_name = "N", default_value_t = 0, hide_default_value = true)]
    limit: u32,
}

/// Arguments of `assent seal`.
#[derive(Debug, Args)]
pub struct SealArgs {}

/// The newest checkpoint.
#[derive(Debug, Args)]
pub struct CheckpointArgs {
    /// Write the signed checkpoint to a new file, for `assent-verify --known-checkpoint`
    #[arg(short, long, value_name = "FILE")]
    out: Option<PathBuf>,
}

/// Reads pages up to the limit, or one page without a limit. Says where to continue if that leaves seals out.
async fn read(context: &Context, args: &SealsArgs) -> Result<Vec<v1::SealInfo>, CliError> {
    let (client, limit) = (context.client()?, args.limit as usize);
    let mut seals = client.seals(args.from, args.limit, context.deadline()).await?;
    while let Some(last) = seals.last().filter(|_| seals.len() != limit) {
        let page = client.seals(last.size.saturating_add(1), 0, context.deadline()).await?;
        let Some(next) = page.first() else { break };
        if seals.len() > limit {
            warn(&format!("there are newer seals; pass --from {} or a larger --limit", next.size));
            break;
        }
        seals.extend(page);
        seals.truncate(limit);
    }
    Ok(seals)
}

pub async fn list(context: &Context, args: SealsArgs) -> Result<(), CliError> {
    let seals = read(context, &args).await?;
    let yes = |b: bool| if b { "yes" } else { "no" }.to_owned();
    let rows: Vec<Vec<String>> = seals
        .iter()
        .map(|s| {
            let root = hex::encode(&s.root);
            let span = format!("{}-{}", s.start, s.size);
            vec![span, s.size.to_string(), s.reason.clone(), yes(s.cosigned), yes(s.anchored), root, s.sink_uri.clone()]
        })
        .collect();
    let value: Vec<serde_json::Value> = seals
        .iter()
        .map(|s| {
            json!({
                "start": s.start.to_string(), "size": s.size.to_string(), "root": hex::encode(&s.root),
                "reason": s.reason, "cosigned": s.cosigned, "anchored": s.anchored, "sink_uri": s.sink_uri,
                "checkpoint": String::from_utf8_lossy(&s.checkpoint), "manifest": String::from_utf8_lossy(&s.manifest),
            })
        })
        .collect();
    context
        .out()
        .emit(&value.into(), || table(&["SPAN", "SIZE", "REASON", "COSIGNED", "ANCHORED", "ROOT", "WHERE"], &rows))
}

pub async fn seal(context: &Context, _: SealArgs) -> Result<(), CliError> {
    let request = v1::SealNowRequest { request_id: context.request_id() };
    let (client, deadline) = (context.client()?, context.deadline());
    let answer = loop {
        match client.seal_now(request.clone(), deadline).await {
            // The leader's own seal came first, and an older node does not retry by itself.
            Err(ClientError::Refused { code, .. }) if code == "STALE_SEAL" && !deadline.has_passed() => {}
            answer => break answer?,
        }
    };
    if let Some(warning) =
        await_anchor(answer.first_seq, context.deadline(), |until| client.archive_status(until)).await
    {
        warn(&warning);
    }
    recorded(context, &answer, "sealed")
}

/// Polls until the archive contains the seal at position `seal`. Returns a warning if the deadline passes first.
async fn await_anchor<F>(seal: u64, until: Deadline, status: impl Fn(Deadline) -> F) -> Option<String>
where
    F: Future<Output = Result<v1::ArchiveStatusResponse, ClientError>>,
{
    let mut pending = "the seal's progress is unknown";
    while !until.has_passed() {
        match status(until).await {
            Ok(status) if status.anchored_size > seal => return None,
            Ok(status) if status.cosigned_size > seal => pending = "the seal is cosigned, but not in the archive yet",
            Ok(_) => pending = "no quorum has cosigned the seal yet",
            // The seal is recorded, so a failed poll must not fail the command.
            Err(_) => break,
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Some(format!("{pending}; `assent anchor status` shows when the archive reaches size {}", seal + 1))
}

pub async fn checkpoint(context: &Context, args: CheckpointArgs) -> Result<(), CliError> {
    if let Some(path) = &args.out {
        files::refuse_existing([path.as_path()])?;
    }
    let (client, trust) = context.verifying_client()?;
    let answer = client.checkpoint(context.deadline()).await?;
    let checked = trust.checkpoint(&client, &answer.note).await?;
    if let Some(path) = &args.out {
        files::write_public(path, &answer.note)?;
    }
    let checkpoint = checked.verified.checkpoint();
    let cosigners: Vec<String> = checked.cosigned.valid.iter().map(|c| c.node.to_string()).collect();
    let value = json!({
        "origin": checkpoint.origin.as_str(), "size": checkpoint.size.to_string(), "root": checkpoint.root.to_string(),
        "cosigners": cosigners, "note": String::from_utf8_lossy(&answer.note),
    });
    context.out().emit(&value, || {
        fields(&[
            ("checkpoint", "verified".to_owned()),
            ("ledger", checkpoint.origin.to_string()),
            ("size", checkpoint.size.to_string()),
            ("root", checkpoint.root.to_string()),
            ("cosigned by", cosigners.join(", ")),
        ])
    })
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::future::ready;

    use super::*;

    #[tokio::test]
    async fn a_seal_waits_for_the_archive_until_the_deadline() {
        let status = |cosigned_size, anchored_size| {
            ready(Ok(v1::ArchiveStatusResponse { cosigned_size, anchored_size, ..Default::default() }))
        };
        let size = Cell::new(6);
        let growing = |_| status(8, size.replace(size.get() + 1));
        assert_eq!(await_anchor(7, Deadline::after(Duration::from_secs(60)), growing).await, None);
        assert_eq!(size.get(), 9);
        for (cosigned, expected) in [(7, "no quorum has cosigned"), (8, "not in the archive yet")] {
            let until = Deadline::after(Duration::from_millis(500));
            let warning = await_anchor(7, until, |_| status(cosigned, 7)).await.unwrap();
            assert!(warning.contains(expected) && warning.ends_with("size 8"), "{warning}");
        }
    }
}
