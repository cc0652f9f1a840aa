//! `assent-gateway check`: opens everything that a configuration names, and reports every problem. It runs no tool and records nothing.

use std::collections::BTreeSet;
use std::time::Duration;

use assent_sdk::guard::policy_name;
use assent_sdk::{ClientError, Deadline, v1};

use crate::callers::Callers;
use crate::certificate;
use crate::config::Config;
use crate::error::GatewayError;
use crate::gateway::{at, open_ledger};
use crate::mcp::combined::endpoint::Endpoint;
use crate::mcp::server::Server;
use crate::oauth::resource::ProtectedResource;
use crate::run::tool::Tool;
use crate::secrets::Secrets;
use crate::template::is_identifier;
use crate::web::origins::Origins;

/// How long the ledger may take to answer.
const LEDGER_TIMEOUT: Duration = Duration::from_secs(5);

/// Prints the tools that pass. `is_offline` leaves out the ledger's nodes and PostgreSQL servers.
pub async fn run(config: &Config, secrets: &Secrets, is_offline: bool) -> Result<(), GatewayError> {
    let mut results = vec![
        at("ledger", ledger(config, secrets, is_offline).await),
        at("callers", Callers::new(config, secrets).map(drop)),
        at(
            "session_key_file",
            config.session_key_file.iter().try_for_each(|file| secrets.open(config.path(file)).map(drop)),
        ),
        at("origins", Origins::parse(&config.origins).map(drop).map_err(GatewayError)),
        at("policy_file", Endpoint::new(config).map(drop)),
        at("sign_in", ProtectedResource::of(config).map(drop)),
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
        for (header, value) in settings.http.iter().flat_map(|http| &http.headers) {
            if value.strip_prefix('{').and_then(|rest| rest.strip_suffix('}')).is_some_and(is_identifier) {
                eprintln!("assent-gateway: warning: tools.{name}: the header {header} is literal; see `arguments`");
            }
        }
    }
    for (name, settings) in &config.mcp {
        let checked = Server::new(config, secrets, name, settings).and_then(|server| {
            let affinity = server.upstream.affinity().map(|notice| format!("; {notice}")).unwrap_or_default();
            server.check().map(|()| println!("/mcp/{name}  mcp  by the policy of {}{affinity}", server.environment))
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

fn unreachable(error: ClientError) -> GatewayError {
    GatewayError(format!("{error} (--offline checks without the ledger)"))
}

/// Has the ledger decide a call of each tool as a dry run. A policy can change at any time, so what it denies is only a warning.
async fn ledger(config: &Config, secrets: &Secrets, is_offline: bool) -> Result<(), GatewayError> {
    let client = open_ledger(config, secrets)?.0.client();
    if is_offline {
        return Ok(());
    }
    if config.subject.is_none() && config.callers.is_empty() {
        // A dry run needs a credential, and only the workloads have one.
        return client.cluster_info(Deadline::after(LEDGER_TIMEOUT)).await.map(drop).map_err(unreachable);
    }
    // An MCP server's tools and those of OPA's clients are not known here.
    let others = config
        .mcp
        .iter()
        .map(|(name, server)| server.environment.as_ref().unwrap_or(name))
        .chain(config.mcp.is_empty().then_some(&config.environment));
    let calls = config
        .tools
        .keys()
        .map(|tool| (&config.environment, Some(tool)))
        .chain(others.map(|environment| (environment, None)));
    let subjects: Vec<&String> =
        config.subject.iter().chain(config.callers.iter().map(|caller| &caller.subject)).collect();
    let mut warnings = BTreeSet::new();
    for (position, (environment, tool)) in calls.enumerate() {
        // Each subject once, and each tool once.
        for subject in subjects.iter().take(if position == 0 { subjects.len() } else { 1 }) {
            let request = v1::EvaluateRequest {
                environment: environment.clone(),
                subject: (*subject).clone(),
                tool: policy_name(tool.map_or("-", String::as_str)).into_owned(),
                inputs: b"{}".as_slice().into(),
                ..v1::EvaluateRequest::default()
            };
            let checked = client.check(request, Deadline::after(LEDGER_TIMEOUT)).await;
            let checked = checked.map_err(unreachable)?;
            warnings.extend(checked.codes.iter().filter_map(|code| match (code.name.as_str(), tool) {
                ("NO_ACTIVE_BUNDLE", _) => Some(format!("no policy is active in the environment {environment}")),
                ("PRINCIPAL_UNKNOWN", _) => Some(format!("the subject {subject} is not registered")),
                ("SUBJECT_MISMATCH", _) => Some(format!("the credential cannot act as {subject}")),
                ("UNKNOWN_TOOL", Some(tool)) if checked.closed => {
                    Some(format!("the policy does not declare the tool {}", policy_name(tool)))
                }
                _ => None,
            }));
        }
    }
    warnings.iter().for_each(|warning| eprintln!("assent-gateway: warning: {warning}, so those calls are denied"));
    Ok(())
}
