//! The flags that say who acts, and in which environment, run and trace.

use clap::Args;

/// The scope of a call or a memory access.
#[derive(Debug, Args)]
pub struct ScopeArgs {
    /// Environment
    #[arg(long, default_value = "prod")]
    pub environment: String,
    /// Run ID [default: the principal's implicit run]
    #[arg(long, value_name = "ID", default_value = "", hide_default_value = true)]
    pub run: String,
    /// Trace ID
    #[arg(long, value_name = "ID", default_value = "", hide_default_value = true)]
    pub trace: String,
    /// Subject to act as; requires a tenant-wide credential
    #[arg(long, default_value = "", hide_default_value = true)]
    pub subject: String,
}
