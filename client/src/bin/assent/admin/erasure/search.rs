//! The flags of a search.

use assent_calls::TextSearch;
use assent_export::erasure::{self, Findings};
use assent_ledger::ids::Time;
use assent_sdk::TenantReader;
use clap::{Args, ValueEnum};

use crate::terminal::clock;
use crate::terminal::output::CliError;

/// The extent of a search.
#[derive(Debug, Args)]
pub struct SearchOptions {
    /// Which payloads to select with one that contains the text [default: call]
    #[arg(long, value_enum)]
    scope: Option<Scope>,
    /// Also match the text inside longer words and numbers
    #[arg(long)]
    partial: bool,
    /// Search only the entries at or after this time
    #[arg(long, value_name = "TIME", value_parser = clock::time)]
    since: Option<Time>,
}

impl SearchOptions {
    /// Whether any option is given.
    pub fn is_given(&self) -> bool {
        self.scope.is_some() || self.partial || self.since.is_some()
    }

    pub async fn search(&self, tenant: &TenantReader, texts: &TextSearch) -> Result<Findings, CliError> {
        let scope = match self.scope {
            Some(Scope::Payload) => erasure::Scope::Payload,
            Some(Scope::Call) | None => erasure::Scope::Call,
            Some(Scope::Run) => erasure::Scope::Run,
        };
        Ok(erasure::search(tenant, texts, scope, self.partial, self.since).await?)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Scope {
    /// No others
    Payload,
    /// All of the same call: arguments, results, votes and retries
    Call,
    /// All of the same run, and of runs whose ID contains the text
    Run,
}

/// Checks the texts of a search.
pub fn texts(texts: &[String]) -> Result<TextSearch, CliError> {
    TextSearch::new(texts).map_err(|error| CliError::Usage(error.to_string()))
}
