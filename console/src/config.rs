//! The program's flags.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Parser, ValueEnum};

use crate::limits::SESSION_LIFETIME_MAX;
use crate::site::PublicUrl;

/// Serves the web console of a ledger. On a laptop, `assent console` starts it for you.
#[derive(Debug, Parser)]
#[command(name = "assent-console", version = assent_platform::version!(), args_override_self = true)]
pub struct Config {
    /// The client.toml with the ledger's endpoints, certificates and root key; its token is not used
    #[arg(long, value_name = "FILE")]
    pub config: PathBuf,
    /// Address to listen on [default: 127.0.0.1:7480, or a free port if that one is taken]
    #[arg(long, value_name = "IP:PORT")]
    pub listen: Option<SocketAddr>,
    /// Address at which people reach the console, such as https://assent.example.com or https://example.com/assent; required unless it listens on loopback
    #[arg(long, value_name = "URL")]
    pub public_url: Option<PublicUrl>,
    /// Serve HTTPS with this PEM certificate chain, which is reloaded when it changes
    #[arg(long, value_name = "FILE", requires = "tls_key")]
    pub tls_cert: Option<PathBuf>,
    /// The certificate's PEM private key
    #[arg(long, value_name = "FILE", requires = "tls_cert")]
    pub tls_key: Option<PathBuf>,
    /// Token of the console's own credential, with the role monitor; activity, run timelines and notifications need it
    #[arg(long, value_name = "FILE")]
    pub monitor_token_file: Option<PathBuf>,
    /// Directory for the index, encrypted sign-ins and the state of notifications
    #[arg(long, value_name = "DIR")]
    pub data_dir: Option<PathBuf>,
    /// The index, notifications and metrics.
    #[command(flatten)]
    pub followers: crate::followers::Options,
    /// Single sign-on.
    #[command(flatten)]
    pub oidc: crate::oidc::OidcOptions,
    /// Print a one-time link that signs in with this token; repeat it to combine one person's credentials
    #[arg(long, value_name = "TOKEN_FILE")]
    pub sign_in: Vec<PathBuf>,
    /// Open the console in the default browser
    #[arg(long)]
    pub open: bool,
    /// Time after which a person must sign in again, at most 30d
    #[arg(long, value_name = "DURATION", default_value = "12h", value_parser = session_lifetime)]
    pub session_lifetime: Duration,
    /// Format of the log on standard error
    #[arg(long, value_enum, default_value_t)]
    pub log_format: LogFormat,
    /// The directory of the cluster that `make up` started; enables the Demo page
    #[arg(long, value_name = "DIR", hide = true, conflicts_with = "public_url")]
    pub demo: Option<PathBuf>,
}

/// The format of log lines.
#[derive(Debug, Clone, Copy, Default, ValueEnum)]
pub enum LogFormat {
    /// Human-readable text
    #[default]
    Text,
    /// One JSON object per line, for log collectors
    Json,
}

fn session_lifetime(text: &str) -> Result<Duration, String> {
    let lifetime = assent_time::parse_duration(text).map_err(|error| error.to_string())?;
    let is_valid = (Duration::from_secs(1)..=SESSION_LIFETIME_MAX).contains(&lifetime);
    is_valid.then_some(lifetime).ok_or_else(|| "give a time from 1s to 30d".to_owned())
}
