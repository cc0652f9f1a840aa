//! `assent-console`: the web console of a ledger.

use std::io::{self, IsTerminal};
use std::process::ExitCode;
use std::time::Duration;

use assent_console::config::{Config, LogFormat};
use assent_console::{StartError, serve};
use clap::Parser;
use tracing_subscriber::EnvFilter;

fn main() -> ExitCode {
    let config = Config::parse();
    start_log(config.log_format);
    match run(config) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("assent-console: {error}");
            ExitCode::from(2)
        }
    }
}

fn start_log(format: LogFormat) {
    let filter = EnvFilter::try_from_env("ASSENT_LOG").unwrap_or_else(|_| EnvFilter::new("info"));
    let log = tracing_subscriber::fmt().with_env_filter(filter).with_writer(io::stderr);
    match format {
        LogFormat::Text => log.with_ansi(io::stderr().is_terminal()).init(),
        LogFormat::Json => log.json().init(),
    }
}

fn run(config: Config) -> Result<(), StartError> {
    let runtime = tokio::runtime::Runtime::new().map_err(|e| StartError(format!("cannot start the runtime: {e}")))?;
    let result = runtime.block_on(serve::run(config));
    // A thread that is stuck in a file system must not keep the process alive.
    runtime.shutdown_timeout(Duration::from_secs(1));
    result
}
