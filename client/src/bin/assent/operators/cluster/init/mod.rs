//! `assent cluster init`: takes a cluster from an empty directory to a ready ledger.
//!
//! The command has two stages, and finds out from the directory and the nodes which is due. The first writes keys and configuration once
//! (`generate`, `staging`). The second creates the ledger (`founding`), and keeps no state other than the ledger itself.

mod bootstrap;
mod generate;
mod hosts;
mod kubernetes;
mod layout;
pub mod signing;
mod spec;
mod staging;

use std::path::{Path, PathBuf};
use std::time::Duration;

use assent_kms::{KeyFile, Kms};
use clap::Args;
use serde_json::json;
use zeroize::Zeroizing;

use crate::connection::context::Context;
use crate::terminal::clock;
use crate::terminal::output::{CliError, warn};
use crate::terminal::shell::word;
use layout::{CLIENT_CONFIG, MANIFEST, ROOT_SECRET, STORAGE_KEY};
use spec::{Manifest, SpecArgs};
use staging::Workspace;

const WAIT_SECONDS: u64 = 300;

/// A new cluster.
#[derive(Debug, Args)]
#[command(
    after_help = "The first run writes keys and configuration into the current directory. Start the nodes, and run the command again, without
flags, to create the ledger. It is safe to repeat at any time. To keep the root key offline, give the first run --root-key."
)]
pub struct InitArgs {
    #[command(flatten)]
    spec: SpecArgs,
    /// File with the SECRET root key, or with a reference to it [default: keys/root.key, which is generated unless --root-key is given]
    #[arg(long, value_name = "FILE")]
    root_secret: Option<PathBuf>,
    /// Wrap the new log key and storage key with this key of a KMS: vault:MOUNT/NAME, or an AWS KMS ARN
    #[arg(long, value_name = "KEY")]
    kms: Option<Kms>,
    /// How long to wait for the nodes and the first seal [default: 5m; the first run does not wait]
    #[arg(long, value_name = "DURATION", value_parser = clock::seconds_u32::<0>)]
    wait: Option<u32>,
}

pub async fn run(context: &Context, args: InitArgs) -> Result<(), CliError> {
    context.must_be_fresh("the command is safe to repeat as it is")?;
    let wanted = args.spec.into_spec()?;
    let root_secret = args.root_secret.as_deref();
    let workspace = Workspace::open(Path::new("."))?;
    let is_new = !Path::new(MANIFEST).exists();
    if is_new {
        let spec = wanted.clone().ok_or_else(|| {
            CliError::Usage(format!(
                "this directory has no {MANIFEST}; for a new cluster, give --origin, --archive, and --nodes or --kubernetes"
            ))
        })?;
        workspace.publish(&generate::files(context, spec, root_secret, args.kms.as_ref())?)?;
    } else if args.kms.is_some() && !has_wrapped_keys() {
        let text = "--kms applies only to the first run; wrap existing keys with `assent keys wrap`";
        return Err(CliError::Usage(text.to_owned()));
    }
    let manifest = Manifest::read(Path::new(MANIFEST))?;
    let pinned = context.configured_root_key().filter(|_| context.names_a_root_key());
    if wanted.is_some_and(|spec| spec != manifest.spec) || pinned.is_some_and(|key| key != manifest.root_key) {
        return Err(CliError::Usage(format!(
            "the flags differ from {MANIFEST}; omit them to continue with that cluster, or use an empty directory for another"
        )));
    }
    if std::env::var_os("ASSENT_CONFIG").is_some() {
        warn(&format!("warning: ASSENT_CONFIG is set, so other commands do not use {CLIENT_CONFIG}"));
    }
    if is_new {
        announce(context, &manifest, root_secret)?;
        if let Some(kms) = &args.kms {
            warn(&format!(
                "the nodes need access to {kms} to start; set its address and credentials in their environment"
            ));
        }
        if args.wait.is_none() {
            return Ok(());
        }
    }
    let wait = Duration::from_secs(args.wait.map_or(WAIT_SECONDS, u64::from));
    bootstrap::run(context, &manifest, root_secret, (wait, &start_instructions(&manifest))).await
}

fn has_wrapped_keys() -> bool {
    let file = std::fs::read(STORAGE_KEY).ok().and_then(|bytes| KeyFile::parse(&Zeroizing::new(bytes)).ok());
    file.is_some_and(|file| file.active.wrapped().is_some())
}

/// Reports the first stage, and what to do next.
fn announce(context: &Context, manifest: &Manifest, root_secret: Option<&Path>) -> Result<(), CliError> {
    if Path::new(ROOT_SECRET).exists() {
        crate::operators::keys::warn_root(Path::new(ROOT_SECRET));
    }
    let spec = &manifest.spec;
    let value = json!({"status": "prepared", "origin": spec.origin, "root_key": manifest.root_key.to_string()});
    context.out().emit(&value, || {
        let flag = root_secret.map(|path| format!(" --root-secret {}", word(&path.to_string_lossy())));
        format!(
            "prepared {}; keep a copy of keys/ elsewhere, because the data is unreadable without it\n{}\nThen run: assent cluster init{}",
            spec.origin,
            start_instructions(manifest),
            flag.unwrap_or_default()
        )
    })
}

fn start_instructions(manifest: &Manifest) -> String {
    match &manifest.spec.platform {
        spec::Platform::Hosts(nodes) => hosts::instructions(nodes),
        spec::Platform::Kubernetes(_) => kubernetes::INSTRUCTIONS.to_owned(),
    }
}
