//! `assent-load`: three real nodes on this machine, driven by clients that ask for decisions, and what that costs.
//!
//! Every client has a connection of its own. The nodes run with their production defaults: TLS, fsync, receipts, seals, anchoring.
//! Nodes and load generator share the machine.

mod activation;
mod beside;
mod drive;
mod grow;
mod http;
mod machine;
mod options;
mod overload;
mod pace;
mod probe;
mod report;
mod restore;
mod spread;
mod subject;
mod tenants;
mod usage;

use std::io::Write;

use clap::Parser;

use assent_testkit::binaries::Binaries;
use assent_testkit::error::{HarnessError, Result};

use options::Options;
use pace::Phase;
use report::Report;

#[tokio::main]
async fn main() -> std::process::ExitCode {
    match run(&Options::parse()).await {
        Ok(()) => std::process::ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("assent-load: {error}");
            std::process::ExitCode::FAILURE
        }
    }
}

async fn run(options: &Options) -> Result<()> {
    let wrap = |e: std::io::Error| HarnessError::new(format!("a folder for the cluster: {e}"));
    let mut folder = match &options.dir {
        Some(dir) => tempfile::tempdir_in(dir).map_err(wrap)?,
        None => tempfile::tempdir().map_err(wrap)?,
    };
    if options.keep {
        folder.disable_cleanup(true);
        println!("the cluster stays in {}", folder.path().display());
    }
    let binaries = match &options.binaries {
        // The programs run in the cluster's folder.
        Some(dir) => Binaries::in_folder(&dir.canonicalize().map_err(|e| HarnessError::at(dir, e))?)?,
        None => Binaries::find()?,
    };
    if options.activation {
        let text = activation::run(folder.path(), binaries, options).await?;
        return write(options, &text);
    }
    if let Some(entries) = options.restore {
        let text = restore::run(folder.path(), binaries, options, entries).await?;
        return write(options, &text);
    }
    let mut report = Report::new(machine::describe(folder.path()));
    if !options.beside.is_empty() {
        return write(options, &(report.head(options) + &beside::run(folder.path(), binaries, options).await?));
    }
    if options.overload {
        return write(options, &(report.head(options) + &overload::run(folder.path(), binaries, options).await?));
    }
    if let Some(count) = options.tenants {
        let tables = tenants::run(folder.path(), binaries, options, count.get()).await?;
        return write(options, &(report.head(options) + &tables));
    }
    if let Some(entries) = options.grow {
        return write(options, &(report.head(options) + &grow::run(folder.path(), binaries, options, entries).await?));
    }
    let fsync_before = probe::run(folder.path(), options)?;
    let mut cluster = drive::cluster(&folder.path().join("cluster"), binaries, options).await?;
    for batch in &options.batch {
        for clients in &options.clients {
            let phase = Phase { clients: *clients, batch: *batch, rate: options.rate };
            let result = drive::run(&mut cluster, phase, options).await?;
            println!("{}", report.add(result));
        }
    }
    cluster.wait_converged(1).await?;
    cluster.stop_all().await?;
    report.fsync(fsync_before, probe::run(folder.path(), options)?);
    write(options, &report.text(options))
}

/// Writes a report where it is asked for.
fn write(options: &Options, text: &str) -> Result<()> {
    match &options.out {
        Some(file) => std::fs::write(file, text).map_err(|e| HarnessError::at(file, e)),
        None => writeln!(std::io::stdout(), "{text}").map_err(|e| HarnessError::new(format!("the report: {e}"))),
    }
}
