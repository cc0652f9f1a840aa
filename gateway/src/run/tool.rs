//! A configured tool: one executor and its limits.

use std::time::Duration;

use assent_sdk::guard::Permit;
use futures::FutureExt;
use tokio::time::{Instant, timeout_at};

use super::file::File;
use super::http::Http;
use super::invocation::{Firewall, Invocation, RunResult};
use super::placement::aliases::Aliases;
use super::search::Search;
use super::shell::Shell;
use super::sql::Sql;
use crate::arguments::Arguments;
use crate::config::Config;
use crate::config::tools::ToolSettings;
use crate::error::{Failure, GatewayError};
use crate::oauth::requester::Requester;
use crate::secrets::Secrets;
use crate::setup::Setup;

/// How long an executor may take after its deadline to stop its work upstream.
const GRACE: Duration = Duration::from_secs(5);

/// A tool, ready to run.
pub struct Tool {
    executor: Executor,
    time: Duration,
    output_bytes: usize,
    only_reads: bool,
    /// Whether `only_reads` follows from the HTTP method alone. Nothing keeps a service from acting on a `GET`.
    is_effect_guessed: bool,
}

enum Executor {
    Http(Box<Http>),
    File(File),
    Shell(Shell),
    Sql(Box<Sql>),
    Search(Box<Search>),
}

impl Tool {
    /// Sets up a tool, without using the network.
    pub fn new(config: &Config, secrets: &Secrets, settings: &ToolSettings) -> Result<Tool, GatewayError> {
        let ToolSettings { http, file, shell, sql, search, seconds, output_bytes, only_reads, private_networks } =
            settings;
        let time = Duration::from_secs(*seconds);
        let oauth = http.as_ref().and_then(|http| http.oauth.as_ref());
        let oauth = oauth.map(|name| config.token_source(name, secrets)).transpose()?;
        let setup =
            Setup { directory: &config.directory, secrets, time, only_reads: *only_reads, oauth: oauth.as_ref() };
        let networks = private_networks.as_ref().unwrap_or(&config.private_networks);
        let executor = match (http, file, shell, sql, search) {
            (Some(http), None, None, None, None) => {
                Executor::Http(Box::new(Http::new(&setup, http, networks, config.lenient_paths)?))
            }
            (None, Some(file), None, None, None) => Executor::File(File::new(&setup, file)?),
            (None, None, Some(shell), None, None) => Executor::Shell(Shell::new(&setup, shell)?),
            (None, None, None, Some(sql), None) => Executor::Sql(Box::new(Sql::new(&setup, sql)?)),
            (None, None, None, None, Some(search)) => Executor::Search(Box::new(Search::new(&setup, search)?)),
            _ => return Err(GatewayError("set exactly one of http, file, shell, sql and search".to_owned())),
        };
        if private_networks.is_some() && http.is_none() {
            return Err(GatewayError("private_networks has no effect here: it applies to http tools".to_owned()));
        }
        let is_effect_guessed = http.is_some() && only_reads.is_none();
        let only_reads = only_reads.unwrap_or(match &executor {
            Executor::Http(http) => http.only_reads(),
            Executor::File(file) => file.only_reads(),
            Executor::Shell(_) => false,
            Executor::Sql(sql) => sql.only_reads(),
            Executor::Search(search) => search.only_reads(),
        });
        Ok(Tool { executor, time, output_bytes: *output_bytes, only_reads, is_effect_guessed })
    }

    /// The tool's line in the output of `check`.
    pub fn summary(&self) -> String {
        let effect = match (self.only_reads, self.is_effect_guessed) {
            (true, true) => "only reads, judging by its method",
            (true, false) => "only reads",
            (false, _) => "may change something",
        };
        let (kind, placeholders) = match &self.executor {
            Executor::Http(_) => ("http", Vec::new()),
            Executor::File(_) => ("file", Vec::new()),
            // Showing them reveals a brace that was meant literally, such as awk's `{print}`.
            Executor::Shell(shell) => ("shell", shell.placeholders().map(|name| format!("  {{{name}}}")).collect()),
            Executor::Sql(_) => ("sql", Vec::new()),
            Executor::Search(_) => ("search", Vec::new()),
        };
        format!("{kind}  {effect}{}", placeholders.concat())
    }

    /// Opens what the tool needs, without running it.
    pub async fn check(&self, is_offline: bool) -> Result<(), GatewayError> {
        match &self.executor {
            Executor::Http(http) => http.check(),
            Executor::Shell(shell) => shell.check(),
            Executor::Sql(sql) if !(is_offline && sql.needs_network()) => sql.check().await,
            Executor::Search(search) if !(is_offline && search.needs_network()) => search.check().await,
            Executor::File(_) | Executor::Sql(_) | Executor::Search(_) => Ok(()),
        }
    }

    /// An argument that the executor would read differently from how it is written, and the spelling that says what it would read.
    pub async fn normalized(&self, arguments: &Arguments) -> Option<(String, String)> {
        match &self.executor {
            Executor::Http(http) => http.normalized(arguments),
            Executor::File(file) => file.normalized(arguments, Instant::now() + self.time).await,
            Executor::Shell(_) | Executor::Sql(_) | Executor::Search(_) => None,
        }
    }

    /// The names of the directory against which the tool resolves relative paths.
    pub fn path_roots(&self) -> Vec<String> {
        if let Executor::File(file) = &self.executor { file.path_roots() } else { Vec::new() }
    }

    /// Whether [`Tool::prepare`] would succeed immediately. It contacts no host, so any caller may cause it.
    pub fn is_ready(&self, arguments: &Arguments, caller: &Requester) -> bool {
        match &self.executor {
            Executor::Http(http) => http.is_ready(arguments, caller),
            _ => self.prepare(arguments, caller).now_or_never() == Some(Ok(())),
        }
    }

    /// Finds what would keep a call from starting, and obtains its access token.
    pub async fn prepare(&self, arguments: &Arguments, caller: &Requester) -> Result<(), String> {
        match &self.executor {
            Executor::Http(http) => http.prepare(arguments, caller).await,
            Executor::File(file) => file.path_of(arguments).map(drop),
            Executor::Shell(shell) => shell.check_call(arguments),
            Executor::Sql(sql) => sql.check_call(arguments),
            Executor::Search(search) => search.check_call(arguments),
        }
    }

    /// The other names under which the tool may read a call's arguments.
    pub fn aliases(&self, arguments: &Arguments) -> Result<Vec<Aliases>, String> {
        if let Executor::Http(http) = &self.executor { http.aliases(arguments) } else { Ok(Vec::new()) }
    }

    /// One run, whose time starts now.
    pub fn invocation(&self, arguments: Arguments, firewall: Firewall) -> Invocation {
        Invocation::new(arguments, Instant::now() + self.time, self.output_bytes, Some(firewall))
    }

    /// Runs a call until it ends or `aborted` completes.
    pub async fn run(&self, invocation: &Invocation, permit: &Permit, aborted: impl Future<Output = ()>) -> RunResult {
        let running = async {
            match &self.executor {
                Executor::Http(http) => http.run(invocation, self.has_effects(permit)).await,
                Executor::File(file) => file.run(invocation).await,
                Executor::Shell(shell) => shell.run(invocation).await,
                Executor::Sql(sql) => sql.run(invocation).await,
                Executor::Search(search) => search.run(invocation).await,
            }
        };
        let result = tokio::select! {
            result = timeout_at(invocation.deadline + GRACE, running) => {
                result.unwrap_or_else(|_| Err(Failure::unknown(format!("no response within {} s", self.time.as_secs()))))
            }
            () = aborted => Err(Failure::unknown("the gateway was stopped")),
        };
        result.map_err(|failure| match self.is_harmless(permit) {
            true => {
                let is_presumed = self.is_effect_guessed && (failure.is_presumed || failure.may_have_run);
                Failure { may_have_run: false, is_presumed, ..failure }
            }
            false => failure,
        })
    }

    /// Whether the configuration says that the tool changes something, or the call may count towards a limit and only its method suggests a read.
    fn has_effects(&self, permit: &Permit) -> bool {
        !self.is_harmless(permit) && !(self.only_reads && permit.is_declared_as_read())
    }

    /// Whether any error counts as a failure, and not as an unknown outcome. A guess must not return an amount to its cap.
    fn is_harmless(&self, permit: &Permit) -> bool {
        self.only_reads && !(self.is_effect_guessed && permit.may_have_amount())
    }
}
