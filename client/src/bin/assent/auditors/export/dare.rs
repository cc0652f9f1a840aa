//! `assent export --format dare`: writes a tenant's entries as DARE records (`docs/formats/dare-views.md`).

mod batch;
mod call;
mod records;
mod yaml;

use std::collections::BTreeMap;

use std::io::{BufWriter, Write};

use std::path::Path;

use assent_platform::files::{AtomicFile, PRIVATE};
use serde_json::json;

pub use self::records::Records;
use super::ExportArgs;
use super::errors::failed;
use crate::connection::context::Context;
use crate::connection::tenant_scope;
use crate::files;
use crate::terminal::output::{CliError, counted, warn};

pub async fn run(context: &Context, args: &ExportArgs) -> Result<(), CliError> {
    if args.payloads || args.payload_keys {
        return Err(CliError::Usage("DARE records include their payloads; omit --payloads and --payload-keys".into()));
    }
    if args.run.as_deref() == Some("") {
        return Err(CliError::Usage("--run is empty".to_owned()));
    }
    if args.since.zip(args.until).is_some_and(|(since, until)| since >= until) {
        return Err(CliError::Usage("--since must be before --until".to_owned()));
    }
    let client = context.client()?;
    let tenant = tenant_scope::resolve(context, &client, args.tenant.clone().unwrap_or_default()).await?;
    let run = client.reader(&tenant, context.deadline()).in_run(args.run.as_deref().unwrap_or_default());
    let mut records = Records::open(context, run.during(args.since, args.until)).await?;
    let is_yaml = args.yaml
        || args.out.extension().is_some_and(|end| ["yaml", "yml"].iter().any(|known| end.eq_ignore_ascii_case(known)));
    if args.out == Path::new("-") {
        let closed = |error: std::io::Error| match error.kind() {
            std::io::ErrorKind::BrokenPipe => CliError::OutputClosed,
            _ => failed(Path::new("standard output"), &error),
        };
        return write(&mut records, is_yaml, std::io::stdout(), closed).await.map(drop);
    }
    let counts = write_file(&mut records, is_yaml, &args.out).await?;
    context.out().emit(&json!({"file": args.out, "records": counts}), || {
        let kinds: Vec<String> = counts.iter().map(|(kind, count)| format!("{count} {kind}")).collect();
        format!("{} in {}: {}", counted(counts.values().sum::<u64>(), "record"), args.out.display(), kinds.join(", "))
    })
}

/// The number of records of each kind.
type Counts = BTreeMap<&'static str, u64>;

/// The file gets its name only when it is complete. Only its owner can read it, because it contains payloads.
async fn write_file(records: &mut Records, is_yaml: bool, path: &Path) -> Result<Counts, CliError> {
    files::refuse_existing([path])?;
    let mut file = AtomicFile::new(path, PRIVATE).map_err(|e| failed(path, &e))?;
    let counts = write(records, is_yaml, &mut file, |e| failed(path, &e)).await?;
    file.commit_new().map(|()| counts).map_err(|e| failed(path, &e))
}

async fn write(
    records: &mut Records,
    is_yaml: bool,
    out: impl Write,
    failed: impl Fn(std::io::Error) -> CliError,
) -> Result<Counts, CliError> {
    let (mut out, mut counts) = (BufWriter::new(out), Counts::new());
    while let Some(batch) = records.next().await? {
        for (kind, record) in batch {
            *counts.entry(kind).or_default() += 1;
            let text = record.to_text();
            // A line break in JSON is white space between the tokens of a verbatim payload.
            let text = if is_yaml { yaml::document(kind, &text) } else { text.replace(['\n', '\r'], " ") + "\n" };
            out.write_all(text.as_bytes()).map_err(&failed)?;
        }
    }
    out.flush().map_err(&failed)?;
    records.notes().iter().for_each(|note| warn(note));
    Ok(counts)
}
