//! `assent-gateway`: holds the credentials of tools, and runs a call only when the ledger allows it.

mod address;
mod answer;
mod arguments;
mod call;
mod callers;
mod capacity;
mod certificate;
mod check;
mod config;
mod dare;
mod enforce;
mod envoy;
mod error;
mod gateway;
mod idle;
mod import;
mod jwt;
mod large;
mod ledger;
mod limited;
mod listen;
mod log;
mod mcp;
mod metrics;
mod oauth;
mod opa;
mod pages;
mod request;
mod routes;
mod run;
mod secrets;
mod serve;
mod setup;
mod template;
mod tls;
mod token_index;
mod tokens;
mod traced;
mod url_syntax;
mod url_template;
mod web;
mod workloads;

use std::path::PathBuf;
use std::process::ExitCode;

use clap::{Parser, Subcommand};

use config::Config;
use error::GatewayError;
use log::LogFormat;
use secrets::Secrets;

/// The system allocator would take a fifth of the gateway's CPU time.
#[cfg(all(feature = "jemalloc", target_os = "linux", target_env = "gnu"))]
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

/// Holds the credentials of tools and runs only the calls that the ledger authorizes.
#[derive(Debug, Parser)]
#[command(name = "assent-gateway", version = assent_platform::version!())]
struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run the gateway until SIGTERM or SIGINT
    Run {
        /// The configuration file
        #[arg(long, value_name = "FILE")]
        config: PathBuf,
        /// Format of the log on standard error
        #[arg(long, value_enum, default_value_t)]
        log_format: LogFormat,
    },
    /// Validate a configuration, open every resource that it refers to, and list its tools
    Check {
        /// The configuration file
        #[arg(long, value_name = "FILE")]
        config: PathBuf,
        /// Do not connect to the ledger or to PostgreSQL
        #[arg(long)]
        offline: bool,
    },
    /// Generate tools and a starter policy from an API description
    #[command(subcommand)]
    Import(import::Format),
    /// Run a program with resource limits; the gateway starts shell tools this way
    #[command(hide = true)]
    Limited(limited::Limits),
}

fn main() -> ExitCode {
    let secrets = Secrets::default();
    let done = match Arguments::parse().command {
        Command::Limited(limits) => Err(limits.run()),
        Command::Import(format) => format.run(),
        Command::Check { config, offline } => {
            Config::read(&config).and_then(|config| block_on(check::run(&config, &secrets, offline)))
        }
        Command::Run { config, log_format } => {
            log::start(log_format, secrets.clone());
            Config::read(&config).and_then(|config| block_on(serve::run(config, &secrets)))
        }
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("assent-gateway: {}", secrets.scrub_text(&error.0));
            ExitCode::from(2)
        }
    }
}

fn block_on(work: impl Future<Output = Result<(), GatewayError>>) -> Result<(), GatewayError> {
    let runtime = tokio::runtime::Runtime::new().map_err(|e| GatewayError(format!("cannot start the runtime: {e}")))?;
    let done = runtime.block_on(work);
    // A thread that is stuck in a file system must not keep the process alive.
    runtime.shutdown_timeout(std::time::Duration::from_millis(200));
    done
}
