//! `assent mcp install` and `uninstall`: wrap and unwrap the servers in the configuration files of MCP clients.

mod diff;
mod document;
mod location;
mod registry;
mod wrapper;

use std::io::{self, IsTerminal, Write};
use std::path::{Path, PathBuf};

use assent_bundles::text;
use clap::{Args, Subcommand};
use serde_json::json;

use crate::connection::context::Context;
use crate::terminal::output::{CliError, plain, warn};
use document::{Document, Launch};
use wrapper::{Server, Wrapper};

/// Changes to a client's configuration.
#[derive(Debug, Subcommand)]
pub enum Setup {
    /// Wrap the servers in an MCP client's configuration; shows a diff first and keeps a backup
    Install(SetupArgs),
    /// Unwrap the servers; their policies and records are kept
    Uninstall(SetupArgs),
}

/// The servers to change.
#[derive(Debug, Args)]
pub struct SetupArgs {
    /// claude-desktop, cursor, vscode, or a configuration file [default: each of the three that is configured]
    #[arg(value_name = "CLIENT|FILE")]
    target: Option<PathBuf>,
    /// Only the server with this key; repeatable
    #[arg(long = "server", value_name = "KEY")]
    servers: Vec<String>,
    /// Write without confirmation
    #[arg(long, short)]
    yes: bool,
    /// Only show the diff
    #[arg(long, conflicts_with = "yes")]
    dry_run: bool,
}

/// The planned change of one file.
struct Change {
    path: PathBuf,
    before: Vec<u8>,
    after: Vec<u8>,
    diff: String,
    /// The key of each server, and what happens to it.
    servers: Vec<(String, String)>,
}

/// Plans all changes, shows them, and writes them once the user agrees.
pub async fn run(context: &Context, setup: Setup) -> Result<(), CliError> {
    let (installs, mut wrapper) = (matches!(setup, Setup::Install(_)), Wrapper::new(context)?);
    let (Setup::Install(args) | Setup::Uninstall(args)) = setup;
    let paths = location::find(args.target)?;
    // The other clients' servers count too. A file that cannot be read is reported if it is to be changed.
    for path in location::find(None).unwrap_or_default().iter().chain(&paths) {
        survey(path, &mut wrapper);
    }
    let planned = paths.into_iter().map(|path| plan(path, &args.servers, &mut wrapper, installs));
    let mut changes = planned.collect::<Result<Vec<_>, _>>()?;
    let is_found = |key: &&String| changes.iter().flat_map(|change| &change.servers).any(|(found, _)| found == *key);
    if let Some(key) = args.servers.iter().find(|key| !is_found(key)) {
        return Err(CliError::Usage(format!("there is no server with the key {key:?}")));
    }
    changes.iter().try_for_each(|change| show(context, change))?;
    changes.retain(|change| change.before != change.after);
    if changes.is_empty() || args.dry_run {
        warn("nothing was changed");
        return Ok(());
    }
    if !args.yes {
        confirm()?;
    }
    wrapper.save().await?;
    for Change { path, before, after, .. } in changes {
        let copy = location::replace(&path, &before, &after)?;
        let (path, copy) = (path.to_string_lossy(), copy.to_string_lossy());
        let text = || format!("wrote {}; the previous version is in {}", plain(&path), plain(&copy));
        context.out().emit(&json!({"file": path, "backup": copy}), text)?;
    }
    warn("Restart the client to apply the change.");
    Ok(())
}

fn survey(path: &Path, wrapper: &mut Wrapper) -> Option<()> {
    let (text, _) = text::decode(&location::read(path).ok()?).ok()?;
    let document = &Document::parse(&text).ok()?;
    for entry in &document.servers().ok()? {
        if let Ok(launch) = Launch::of(entry) {
            wrapper.survey(&Server { path, document, entry, launch });
        }
    }
    Some(())
}

fn plan(path: PathBuf, only: &[String], wrapper: &mut Wrapper, installs: bool) -> Result<Change, CliError> {
    let invalid = |cause: String| CliError::Failed(format!("nothing was changed: {}: {cause}", path.display()));
    let before = location::read(&path)?;
    let (text, encoding) = text::decode(&before).map_err(|e| invalid(e.to_string()))?;
    let document = Document::parse(&text).map_err(|cause| invalid(cause + &text::paste_hint(&text)))?;
    let (mut edits, mut servers) = (Vec::new(), Vec::new());
    for entry in &document.servers().map_err(invalid)? {
        let key = entry.key;
        if !only.is_empty() && !only.iter().any(|wanted| wanted == key) {
            continue;
        }
        let (status, more) =
            match Launch::of(entry).map(|launch| Server { path: &path, document: &document, entry, launch }) {
                Ok(server) if installs => wrapper.wrap(&server)?,
                Ok(server) => Wrapper::restore(&server),
                Err(cause) => (format!("not wrapped: {cause}"), Vec::new()),
            };
        edits.extend(more);
        servers.push((key.to_owned(), status));
    }
    let edited = document.edited(edits);
    let diff = diff::masked(&text, &edited);
    Ok(Change { after: encoding.encode(&edited), path, before, diff, servers })
}

fn show(context: &Context, change: &Change) -> Result<(), CliError> {
    let Change { path, diff, servers, .. } = change;
    let path = path.to_string_lossy();
    let listed: Vec<_> = servers.iter().map(|(key, status)| json!({"key": key, "status": status})).collect();
    context.out().emit(&json!({"file": path, "servers": listed, "diff": diff}), || {
        let lines: String = servers.iter().map(|(key, status)| format!("  {}: {status}\n", plain(key))).collect();
        let lines = if lines.is_empty() { "  no servers under `mcpServers` or `servers`\n" } else { &lines };
        format!("{}\n{lines}{diff}", plain(&path))
    })
}

fn confirm() -> Result<(), CliError> {
    if !io::stdin().is_terminal() {
        return Err(CliError::Failed("there is no terminal to confirm the change; add --yes to write it".to_owned()));
    }
    let mut answer = String::new();
    let asked = write!(io::stderr(), "Write this change? [y/N] ").and_then(|()| io::stdin().read_line(&mut answer));
    match asked.is_ok() && ["y", "yes"].contains(&answer.trim().to_ascii_lowercase().as_str()) {
        true => Ok(()),
        false => Err(CliError::Failed("not confirmed; nothing was changed".to_owned())),
    }
}
