//! The second stage: waits for the nodes, creates the ledger, and waits until its first checkpoint is in the archive.

use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

use assent_ledger::hash::sha256;
use assent_sdk::settings::Settings;
use assent_sdk::{Client, ClientError, Deadline, v1};
use serde_json::json;

use super::layout::{CLIENT_CONFIG, REQUEST, ROOT_SECRET, SIGNED};
use super::signing::{self, Request, Signatures};
use super::spec::Manifest;
use crate::connection::context::Context;
use crate::operators::identity::NodeIdentity;
use crate::operators::keys::{self, Statement};
use crate::terminal::output::{CliError, counted, warn};

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The deadline of one look at the nodes.
const POLL_TIMEOUT: Duration = Duration::from_secs(3);

/// The result of one look at the nodes.
enum Progress<T> {
    Done(T),
    /// What is missing.
    Waiting(String),
}

/// The connection to the new cluster.
struct Founder<'a> {
    context: &'a Context,
    manifest: &'a Manifest,
    settings: Settings,
    client: Client,
}

pub async fn run(
    context: &Context,
    manifest: &Manifest,
    root_secret: Option<&Path>,
    (wait, start_instructions): (Duration, &str),
) -> Result<(), CliError> {
    // Not the configuration that the environment names, which may be another cluster's.
    let mut settings = Settings::read(Path::new(CLIENT_CONFIG))?;
    context.apply_flags(&mut settings);
    let founder = Founder { context, manifest, client: crate::connection::client(&settings)?, settings };
    let root_secret = root_secret.or_else(|| Some(Path::new(ROOT_SECRET)).filter(|path| path.exists()));
    let open = |path| signing::open_root(context, path, Some(manifest.root_key));
    let root = root_secret.map(open).transpose()?;
    let hint = format!("Each node's log and /health/ready name its problem. {start_instructions}");
    let nodes = poll(wait, &hint, async || founder.founders().await).await?;
    let is_new = nodes.is_some();
    if let Some(nodes) = nodes {
        let request = Request { manifest: manifest.clone(), nodes };
        request.check_nodes().map_err(|error| CliError::Failed(error.to_string()))?;
        let signatures = match &root {
            Some(root) => request.sign(root)?,
            None if Path::new(SIGNED).exists() => request.read_signatures(Path::new(SIGNED))?,
            None => return ask_for_signatures(context, &request),
        };
        founder.bootstrap(&request, signatures).await?;
    }
    let hint = "The ledger exists; `assent doctor` checks its nodes and its archive.";
    let info = poll(wait, hint, async || founder.readiness().await).await?;
    if Path::new(ROOT_SECRET).exists() {
        warn(&format!("warning: move {ROOT_SECRET} to an offline place; the cluster runs without it"));
    }
    if !info.unendorsed_voters.is_empty() {
        warn("warning: a node was replaced; endorse it with `assent cluster endorse`");
    }
    let value = json!({"status": "ready", "origin": info.origin, "created": is_new, "nodes": info.members.len()});
    context.out().emit(&value, || {
        let (origin, nodes) = (&info.origin, counted(info.members.len() as u64, "node"));
        let state = if is_new { "is ready" } else { "already exists and is ready" };
        format!("ledger {origin} {state} on {nodes}\nNext: assent apply -f tenants.yaml")
    })
}

/// Repeats `look` until it is done, reporting each new reason to wait. Only a refusal or `wait` ends it earlier.
async fn poll<T>(
    wait: Duration,
    hint: &str,
    look: impl AsyncFn() -> Result<Progress<T>, CliError>,
) -> Result<T, CliError> {
    let (start, mut reported) = (Instant::now(), Vec::new());
    loop {
        let reason = match look().await {
            Ok(Progress::Done(value)) => return Ok(value),
            Ok(Progress::Waiting(reason)) => reason,
            Err(CliError::Client(
                ClientError::Unavailable { message, .. }
                | ClientError::NotAccepted { message, .. }
                | ClientError::OutcomeUnknown { message, .. },
            )) => message,
            Err(error) => return Err(error),
        };
        if start.elapsed() >= wait {
            return Err(CliError::Failed(format!(
                "gave up waiting: {reason}\n{hint}\nRepeat the command to continue."
            )));
        }
        if !reported.contains(&reason) {
            warn(&format!("waiting: {reason}"));
            reported.push(reason);
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

fn silence(node: &str, trouble: &str) -> Option<String> {
    (!trouble.is_empty()).then(|| format!("node {node} does not respond: {trouble}"))
}

fn ask_for_signatures(context: &Context, request: &Request) -> Result<(), CliError> {
    fs::write(REQUEST, request.to_text()?).map_err(|e| CliError::Failed(format!("cannot write {REQUEST}: {e}")))?;
    context.out().emit(&json!({"status": "unsigned", "request": REQUEST}), || {
        format!(
            "{}The ledger is not created yet. Copy {REQUEST} to the machine with the root key, and run there:\n  \
             assent cluster sign {REQUEST} --root-secret root.key\nCopy {SIGNED} back, and run: assent cluster init",
            request.summary()
        )
    })
}

impl Founder<'_> {
    async fn info(&self) -> Result<v1::ClusterInfoResponse, CliError> {
        let info = self.client.cluster_info(Deadline::after(POLL_TIMEOUT)).await?;
        let origin = &self.manifest.spec.origin;
        if info.origin != origin.as_str() {
            return Err(CliError::Failed(format!("the nodes are configured for {}, not {origin}", info.origin)));
        }
        Ok(info)
    }

    /// The identities of all founders; `None` if the ledger exists.
    async fn founders(&self) -> Result<Progress<Option<Vec<NodeIdentity>>>, CliError> {
        let info = self.info().await?;
        if info.size > 0 {
            return Ok(Progress::Done(None));
        }
        let nodes = self.client.identities(Deadline::after(POLL_TIMEOUT)).await?;
        if let Some(reason) = nodes.iter().find_map(|node| silence(&node.name, &node.trouble)) {
            return Ok(Progress::Waiting(reason));
        }
        if nodes.is_empty() {
            let reason =
                "the nodes have not formed a cluster; all of them must run, and reach each other and the archive";
            return Ok(Progress::Waiting(reason.to_owned()));
        }
        let mut identities = nodes.iter().map(NodeIdentity::told).collect::<Result<Vec<_>, _>>()?;
        identities.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(Progress::Done(Some(identities)))
    }

    async fn bootstrap(&self, request: &Request, signatures: Signatures) -> Result<(), CliError> {
        let token = self.settings.token()?.ok_or_else(|| CliError::Usage("no token_file is configured".to_owned()))?;
        let canonical = |body| Statement::Endorsed(body).canonical().map(Into::into);
        let request = v1::BootstrapRequest {
            request_id: String::new(),
            origin: self.manifest.spec.origin.to_string(),
            members: request.nodes.iter().map(|node| node.member(true)).collect(),
            genesis: keys::canonical_genesis(&signatures.genesis)?.into(),
            endorsements: signatures.endorsements.into_iter().map(canonical).collect::<Result<_, _>>()?,
            operator_name: "operator".to_owned(),
            operator_token_hash: sha256(&[token.as_bytes()]).as_bytes().to_vec().into(),
        };
        match self.client.bootstrap(request, self.context.deadline()).await {
            // An interrupted run got this far; the next step verifies whose ledger it is.
            Err(ClientError::Refused { code, .. }) if code == "ALREADY_CREATED" => Ok(()),
            Err(error) if error.may_be_recorded() => {
                Err(CliError::Failed("the nodes did not confirm the new ledger; repeat the command".to_owned()))
            }
            response => Ok(response.map(drop)?),
        }
    }

    /// An anchored checkpoint shows that the log key, a quorum of cosigners and the archive all work.
    async fn readiness(&self) -> Result<Progress<v1::ClusterInfoResponse>, CliError> {
        let (info, deadline) = (self.info().await?, || Deadline::after(POLL_TIMEOUT));
        let problems = [&info.fence_reason, &info.held_reason, &info.archive_trouble];
        if let Some(problem) = problems.into_iter().find(|problem| !problem.is_empty()) {
            return Ok(Progress::Waiting(problem.clone()));
        }
        if info.size == 0 || info.leader_id.is_empty() {
            return Ok(Progress::Waiting("the cluster has no leader".to_owned()));
        }
        if info.last_sealed_size == 0 {
            match self.client.seal_now(v1::SealNowRequest::default(), deadline()).await {
                Err(ClientError::Refused { code, .. }) if code == "SEAL_PENDING" || code == "STALE_SEAL" => {}
                response => drop(response?),
            }
        }
        if info.last_anchored_size == 0 {
            return Ok(Progress::Waiting("the first checkpoint is not in the archive yet".to_owned()));
        }
        // The first call verifies the ledger against the pinned root key, and the second needs a valid token.
        let trust = self.client.trust().ok_or_else(|| CliError::Usage(format!("{CLIENT_CONFIG} has no root_key")))?;
        trust.extend(&self.client).await?;
        self.client.tenants(v1::ListRequest { limit: 1, ..Default::default() }, deadline()).await?;
        let nodes = self.client.identities(deadline()).await?;
        let reason = nodes.iter().find_map(|node| silence(&node.name, &node.trouble));
        Ok(reason.map_or(Progress::Done(info), Progress::Waiting))
    }
}
