//! `assent-gateway check`: opens everything that a configuration names, and reports every problem. It runs no tool and records nothing.

use std::time::Duration;

use assent_client::{Deadline, v1};

use crate::callers::Callers;
use crate::certificate;
use crate::config::Config;
use crate::error::GatewayError;
use crate::gateway::{at, open_ledger};
use crate::mcp::server::Server;
use crate::run::tool::Tool;
use crate::secrets::Secrets;

/// How long the ledger may take to answer.
const LEDGER_TIMEOUT: Duration = Duration::from_secs(5);

/// Prints the tools that pass. `is_offline` leaves out the ledger's nodes and PostgreSQL servers.
pub async fn run(config: &Config, secrets: &Secrets, is_offline: bool) -> Result<(), GatewayError> {
    let mut results = vec![
        at("ledger", ledger(config, secrets, is_offline).await),
        at("callers", Callers::new(config, secrets).map(drop)),
        at("tls", certificate::acceptor(config, secrets).map(drop)),
        at(
            "telemetry",
            config.telemetry.ca.as_deref().map(crate::tls::certificates).transpose().map(drop).map_err(GatewayError),
        ),
    ];
    for (name, settings) in &config.tools {
        let checked = async {
            let tool = Tool::new(config, secrets, settings)?;
            tool.check(is_offline).await.map(|()| println!("{name}  {}", tool.summary()))
        };
        results.push(at(&format!("tools.{name}"), checked.await));
    }
    for (name, settings) in &config.mcp {
        let checked = Server::new(config, secrets, name, settings).and_then(|server| {
            server.check().map(|()| println!("/mcp/{name}  mcp  by the policy of {}", server.environment))
        });
        results.push(at(&format!("mcp.{name}"), checked));
    }
    let problems: Vec<String> = results.into_iter().filter_map(Result::err).map(|problem| problem.0).collect();
    match problems.as_slice() {
        [] => Ok(()),
        [problem] => Err(GatewayError(problem.clone())),
        _ => Err(GatewayError(format!("{} problems:\n  {}", problems.len(), problems.join("\n  ")))),
    }
}

async fn ledger(config: &Config, secrets: &Secrets, is_offline: bool) -> Result<(), GatewayError> {
    let (ledger, _) = open_ledger(config, secrets)?;
    if is_offline {
        return Ok(());
    }
    let active = ledger.client().active_bundles(v1::ListRequest::default(), Deadline::after(LEDGER_TIMEOUT)).await;
    let active = active.map_err(|error| GatewayError(format!("{error} (--offline checks without the ledger)")))?;
    let of_servers = config.mcp.iter().map(|(name, server)| server.environment.as_ref().unwrap_or(name));
    let own = Some(&config.environment).filter(|_| !config.tools.is_empty() || config.mcp.is_empty());
    for environment in
        of_servers.chain(own).filter(|name| !active.bundles.iter().any(|bundle| bundle.environment == **name))
    {
        eprintln!(
            "assent-gateway: warning: no policy is active in the environment {environment}, so every call is denied"
        );
    }
    Ok(())
}
