//! `assent memory`: what agents keep for later; each access is decided and recorded.

use std::process::ExitCode;

use assent_sdk::v1;
use clap::{Args, Subcommand};
use serde::Deserialize;

use crate::agents::label::{LabelArgs, label};
use crate::agents::scope::ScopeArgs;
use crate::connection::context::Context;
use crate::files::{content_of, json_of};
use crate::terminal::clock;
use crate::terminal::output::CliError;
use crate::terminal::response::ruling;

/// Memory commands.
#[derive(Debug, Subcommand)]
pub enum Memory {
    /// Store a value, or a reference to an external value
    Write(WriteArgs),
    /// Read a value
    Read(ReadArgs),
    /// Authorize a query to an external store; the results need `assent memory release` before use
    Query(QueryArgs),
    /// Decide which results of a query may be used
    Release(ReleaseArgs),
    /// Delete a value
    Forget(KeyArgs),
    /// Block or unblock reads of an entry or an external item (tenant admin)
    Quarantine(QuarantineArgs),
}

/// Who acts on which namespace.
#[derive(Debug, Args)]
pub struct ActArgs {
    /// Namespace
    #[arg(value_name = "NAMESPACE")]
    namespace: String,
    #[command(flatten)]
    scope: ScopeArgs,
}

/// An entry of a namespace.
#[derive(Debug, Args)]
pub struct KeyArgs {
    #[command(flatten)]
    act: ActArgs,
    /// Key
    #[arg(value_name = "KEY")]
    name: String,
}

/// A value to keep.
#[derive(Debug, Args)]
pub struct WriteArgs {
    #[command(flatten)]
    entry: KeyArgs,
    /// Value as JSON, or @FILE; stored as UTF-8 without a byte order mark, otherwise unchanged
    #[arg(long, value_name = "JSON|@FILE")]
    value: String,
    /// Media type of the value [default: application/json]
    #[arg(long, value_name = "TYPE", default_value = "", hide_default_value = true)]
    content_type: String,
    /// Treat --value as a reference to an external value
    #[arg(long)]
    external: bool,
    /// How long to keep the value [default: the namespace's maximum]
    #[arg(long, value_name = "DURATION", value_parser = clock::seconds)]
    ttl: Option<u64>,
    #[command(flatten)]
    labels: LabelArgs,
    /// Classification: none, internal, confidential or secret
    #[arg(long, default_value = "", hide_default_value = true)]
    classification: String,
}

/// A value to read.
#[derive(Debug, Args)]
pub struct ReadArgs {
    #[command(flatten)]
    entry: KeyArgs,
    /// Highest classification to return [default: the namespace's]
    #[arg(long, value_name = "LEVEL", default_value = "", hide_default_value = true)]
    clearance: String,
}

/// A query to an external store.
#[derive(Debug, Args)]
pub struct QueryArgs {
    #[command(flatten)]
    act: ActArgs,
    /// Query as JSON, or @FILE; recorded as UTF-8 without a byte order mark, otherwise unchanged
    #[arg(value_name = "JSON|@FILE")]
    query: String,
    /// Media type of the query [default: application/json]
    #[arg(long, value_name = "TYPE", default_value = "", hide_default_value = true)]
    content_type: String,
    /// Highest classification to return [default: the namespace's]
    #[arg(long, value_name = "LEVEL", default_value = "", hide_default_value = true)]
    clearance: String,
}

/// What a query has found.
#[derive(Debug, Args)]
pub struct ReleaseArgs {
    #[command(flatten)]
    act: ActArgs,
    /// Event ID that `assent memory query` printed
    #[arg(long, value_name = "ID")]
    query: String,
    /// Results as a JSON list, or @FILE; each has an id, and optionally labels ("web:example.com") and a classification
    #[arg(long, value_name = "JSON|@FILE")]
    items: String,
}

/// An item of a query's result, as the command line takes it.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Item {
    id: String,
    #[serde(default)]
    labels: Vec<String>,
    #[serde(default)]
    classification: String,
}

/// What is suspected, or cleared.
#[derive(Debug, Args)]
pub struct QuarantineArgs {
    /// Namespace
    #[arg(value_name = "NAMESPACE")]
    namespace: String,
    /// Key, or ID of the external item
    #[arg(value_name = "KEY")]
    name: String,
    /// Tenant
    #[arg(long)]
    tenant: String,
    /// Environment
    #[arg(long, default_value = "prod")]
    environment: String,
    /// Release it from quarantine
    #[arg(long, alias = "lift")]
    release: bool,
    /// Reason, recorded as a payload of the entry
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
    because: String,
}

fn act(args: ActArgs) -> Option<v1::MemoryAct> {
    Some(v1::MemoryAct {
        environment: args.scope.environment,
        namespace: args.namespace,
        subject: args.scope.subject,
        run_id: args.scope.run,
        trace_id: args.scope.trace,
    })
}

pub async fn run(context: &Context, command: Memory) -> Result<ExitCode, CliError> {
    let (client, deadline, request_id) = (context.client()?, context.deadline(), context.request_id());
    let answer = match command {
        Memory::Write(args) => client.memory_write(written(request_id, args)?, deadline).await?,
        Memory::Read(ReadArgs { entry, clearance }) => {
            let request = v1::MemoryReadRequest {
                request_id,
                act: act(entry.act),
                key: entry.name,
                clearance,
                ..v1::MemoryReadRequest::default()
            };
            client.memory_read(request, deadline).await?
        }
        Memory::Query(args) => {
            let request = v1::MemoryReadRequest {
                request_id,
                act: act(args.act),
                key: String::new(),
                query: content_of(args.query, &args.content_type)?.into(),
                content_type: args.content_type,
                clearance: args.clearance,
            };
            client.memory_read(request, deadline).await?
        }
        Memory::Release(args) => {
            let items = items(&json_of(args.items)?)?;
            let (act, query_decision) = (act(args.act), args.query);
            let request = v1::MemoryReleaseRequest { request_id, act, query_decision, items };
            client.memory_release(request, deadline).await?
        }
        Memory::Forget(KeyArgs { act: who, name: key }) => {
            client.memory_forget(v1::MemoryForgetRequest { request_id, act: act(who), key }, deadline).await?
        }
        Memory::Quarantine(args) => {
            let request = v1::MemoryQuarantineRequest {
                request_id,
                tenant: args.tenant,
                environment: args.environment,
                namespace: args.namespace,
                key: args.name,
                quarantined: !args.release,
                justification: args.because.into_bytes().into(),
            };
            client.memory_quarantine(request, deadline).await?
        }
    };
    ruling(context, &answer)
}

fn written(request_id: String, args: WriteArgs) -> Result<v1::MemoryWriteRequest, CliError> {
    Ok(v1::MemoryWriteRequest {
        request_id,
        act: act(args.entry.act),
        key: args.entry.name,
        value: content_of(args.value, &args.content_type)?.into(),
        content_type: args.content_type,
        external: args.external,
        ttl_seconds: args.ttl,
        labels: args.labels.read()?,
        classification: args.classification,
    })
}

fn items(json: &[u8]) -> Result<Vec<v1::RetrievedItem>, CliError> {
    let items: Vec<Item> = serde_json::from_slice(json)
        .map_err(|e| CliError::Usage(format!("--items: {e}; give a list such as [{{\"id\": \"doc-1\"}}]")))?;
    let item = |item: Item| {
        let labels = item.labels.iter().map(|text| label(text)).collect::<Result<_, _>>()?;
        Ok(v1::RetrievedItem { id: item.id, labels, classification: item.classification })
    };
    items.into_iter().map(item).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn items_are_a_list_of_ids_with_labels() {
        let text = br#"[{"id":"doc-1"},{"id":"doc-2","labels":["rag:handbook"],"classification":"internal"}]"#;
        let read = items(text).unwrap();
        assert_eq!((read[0].id.as_str(), read[0].labels.len()), ("doc-1", 0));
        assert_eq!((read[1].labels[0].source.as_str(), read[1].classification.as_str()), ("rag", "internal"));
        for wrong in [&b"{}"[..], b"[{}]", br#"[{"id":"x","score":1}]"#, br#"[{"id":"x","labels":["x"]}]"#] {
            assert!(matches!(items(wrong), Err(CliError::Usage(_))));
        }
    }
}
