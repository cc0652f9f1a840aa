//! A real gateway in front of the trivial tool, and the issuer of its callers' identities.

use std::fs;
use std::process::Command;
use std::time::{SystemTime, UNIX_EPOCH};

use assent_benches::policy::acme_call;
use assent_sdk::{Deadline, v1};
use assent_testkit::cluster::Cluster;
use assent_testkit::commands::Program;
use assent_testkit::error::{HarnessError, Result};
use assent_testkit::fleet::token_file;
use assent_testkit::ports;
use assent_testkit::process::Process;
use aws_lc_rs::signature::{Ed25519KeyPair, KeyPair};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;

use super::wire;
use crate::beside::failed;
use crate::drive::{CREDENTIAL, ENVIRONMENT, REQUEST_MAX, TENANT};
use crate::http;
use crate::options::Options;
use crate::subject::Subject;

/// Only a name: the nodes read the issuer's keys from a file.
const ISSUER: &str = "https://issuer.example";
/// The start of the subjects that the example policy lets send mail.
const AGENTS: &str = "spiffe://acme/agent/support-triage-";

/// Starts the gateway of a subject, and returns it with its port.
pub async fn start(cluster: &Cluster, subject: Subject, options: &Options) -> Result<(Process, u16)> {
    let at = |error| HarnessError::at(cluster.dir(), error);
    let operator = fs::read_to_string(cluster.client_config()).map_err(at)?;
    let shared: Vec<&str> = operator.lines().filter(|line| !line.starts_with("token_file")).collect();
    fs::write(cluster.dir().join("ledger.toml"), format!("tenant = '{TENANT}'\n{}", shared.join("\n"))).map_err(at)?;
    let (call, tool) = (acme_call(), wire::start_tool().await.map_err(failed)?);
    let callers = match subject {
        Subject::Identities => "workload_identity = true".to_owned(),
        _ => format!("subject = '{}'\ntoken_file = {:?}", call.subject, token_file(cluster, CREDENTIAL)),
    };
    let port = ports::free(1)?.pop().ok_or_else(|| failed("no port is free"))?;
    let settings = format!(
        "listen = '127.0.0.1:{port}'\nname = 'load'\nenvironment = '{ENVIRONMENT}'\nledger = 'ledger.toml'\n{callers}\n\
         idle_seconds = 86400\nprivate_networks = ['127.0.0.1']\n\
         tools.'{}'.http = {{method = 'POST', url = 'http://127.0.0.1:{tool}/'}}\n",
        call.tool
    );
    let config = cluster.dir().join(subject.name() + ".toml");
    fs::write(&config, settings).map_err(at)?;
    let is_unbatched = matches!(subject, Subject::Unbatched | Subject::LoneUnbatched);
    let mut command = Command::new(cluster.commands().binaries().assentd.with_file_name("assent-gateway"));
    command.arg("run").arg("--config").arg(&config).envs(options.gateway_env.iter().cloned());
    command.env("ASSENT_BATCHING", if is_unbatched { "off" } else { "on" });
    let process = Process::start(command, "assent-gateway", &config.with_extension("log"), false)?;
    let live = http::wait("the gateway", async || http::get(port, "/health/live").await).await;
    live.map_err(|error| failed(format!("{error}; {}", process.log_tail())))?;
    Ok((process, port))
}

/// Restarts the cluster with a trusted issuer, registers `count` agents, and returns their identity tokens.
pub async fn identities(cluster: &mut Cluster, count: usize) -> Result<Vec<String>> {
    let (key, file) = (Ed25519KeyPair::generate().map_err(failed)?, cluster.dir().join("issuer.json"));
    let keys = format!(r#"{{"keys":[{{"kty":"OKP","crv":"Ed25519","x":"{}"}}]}}"#, BASE64.encode(key.public_key()));
    fs::write(&file, keys).map_err(|e| HarnessError::at(&file, e))?;
    cluster.stop_all().await?;
    for node in 0..cluster.nodes().len() {
        cluster.edit_config(node, |text| format!("{text}\n[[issuer]]\nurl = '{ISSUER}'\nkeys_file = {file:?}\n"))?;
    }
    cluster.start_all()?;
    cluster.wait_ready().await?;
    let trust = format!(
        "--config client.toml issuer set load --url {ISSUER} --audience assent --subject {AGENTS}* --tenant {TENANT}"
    );
    cluster.commands().run(Program::Assent, &trust.split(' ').collect::<Vec<_>>()).await?;
    let expires = SystemTime::now().duration_since(UNIX_EPOCH).map_err(failed)?.as_secs() + 86_000;
    let (operator, mut tokens) = (cluster.client()?, Vec::new());
    for subject in (0..count).map(|number| format!("{AGENTS}{number}")) {
        let claims = format!(r#"{{"iss":"{ISSUER}","sub":"{subject}","aud":"assent","exp":{expires}}}"#);
        let signed = [r#"{"alg":"EdDSA"}"#, &claims].map(|part| BASE64.encode(part)).join(".");
        tokens.push(format!("{signed}.{}", BASE64.encode(key.sign(signed.as_bytes()))));
        let request = v1::RegisterPrincipalRequest { tenant: TENANT.to_owned(), subject, ..Default::default() };
        operator.register_principal(request, Deadline::after(REQUEST_MAX)).await?;
    }
    Ok(tokens)
}
