//! `assentd --dev`: one voter on a laptop, with keys and certificates of its own, ready in a second. The same code as in production,
//! with one member; only the ceremony is done by the machine itself.

pub(crate) mod files;
mod pki;

use std::collections::BTreeMap;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use assent_kernel::command::{Caller, Command, CommandBody, Genesis, RequestId, Role as CallerRole};
use assent_kernel::limits::KERNEL_VERSION;
use assent_kernel::machine::CommandAnswer;
use assent_ledger::endorse::{GenesisParameters, Grant, endorse, sign_genesis};
use assent_ledger::hash::sha256;
use assent_ledger::ids::{Origin, TenantId, TreeSize};
use assent_ledger::keys::{Role, SecretKey};
use assent_ledger::seal::KeyEndorsed;

use crate::config::identity::{IdentityError, NodeIdentity};
use crate::config::{Config, Listen};
use crate::host::serve;
use crate::membership::own_member;
use crate::node::{Node, StartError};
use crate::store;
use crate::support::clock::{Clock, SystemClock};
use crate::support::random;
use files::{DevFiles, Ports};

const ORIGIN: &str = "assent.local/dev";
/// How often a starting node is checked for a hold or a fence.
const GATE_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Four in a row: for clients, the other nodes, health and HTTP/JSON.
fn ports_from(first: u16) -> Ports {
    [0, 1, 2, 3].map(|offset| first.saturating_add(offset))
}

fn failed(error: impl core::fmt::Display) -> StartError {
    StartError(error.to_string())
}

/// Makes what is missing below `data`, runs the node, and says how to talk to it. With `idle_max` it ends when nobody has asked it for anything
/// for that long.
pub async fn run(data: PathBuf, port: u16, idle_max: Option<Duration>) -> Result<(), StartError> {
    let node = start(&data, port, Arc::new(SystemClock)).await?;
    node.is_local.store(true, Ordering::Relaxed);
    let files = DevFiles::prepare(&data).map_err(failed)?;
    serve::serve_announced(node.clone(), idle_max, move || announce(&files, &node.config().listen)).await
}

/// Makes what is missing below `data` (among it `client.toml`, an operator's configuration of a client) and starts the node with a ledger;
/// serves nothing yet. Port 0 stands for free ones.
pub async fn start(data: &Path, port: u16, clock: Arc<dyn Clock>) -> Result<Arc<Node>, StartError> {
    start_with(data, port, clock, |_| {}).await
}

/// Like [`start`], with changes to the node's configuration.
pub async fn start_with(
    data: &Path,
    port: u16,
    clock: Arc<dyn Clock>,
    configure: impl FnOnce(&mut Config),
) -> Result<Arc<Node>, StartError> {
    let files = DevFiles::prepare(data).map_err(failed)?;
    files.require_data().map_err(failed)?;
    let ports = if port == 0 { files.free_ports().map_err(failed)? } else { ports_from(port) };
    let mut config = files.config(ORIGIN, ports).map_err(failed)?;
    configure(&mut config);
    match NodeIdentity::create(&config.data_dir) {
        Ok(_) | Err(IdentityError::Exists(_)) => {}
        Err(error) => return Err(failed(error)),
    }
    let node = Node::start_with_clock(config, clock).await?;
    files.write_client_config(ORIGIN, ports).map_err(failed)?;
    bootstrap(&node, &files).await?;
    Ok(node)
}

/// Creates the ledger when there is none yet.
///
/// A crash between the initialisation of Raft and the genesis leaves a cluster without a ledger; the next start goes on with the genesis.
async fn bootstrap(node: &Arc<Node>, files: &DevFiles) -> Result<(), StartError> {
    if store::is_created(&node.store().view()) {
        return Ok(());
    }
    if !node.raft().is_initialized().await.map_err(failed)? {
        let member = own_member(node.config());
        node.raft().initialize(BTreeMap::from([(node.id().0, member)])).await.map_err(failed)?;
    }
    let wait = node.raft().wait(Some(Duration::from_secs(10)));
    wait.current_leader(node.id().0, "the only voter is the leader").await.map_err(failed)?;
    writable(node).await?;
    let stamp = node.stamp();
    let command = Command {
        request_id: RequestId::new(stamp.time.0 / 1000, random::bytes()),
        stamp,
        caller: Caller {
            tenant: TenantId::system(),
            subject: None,
            attested: false,
            role: CallerRole::Operator,
            credential: "bootstrap".to_owned(),
        },
        body: CommandBody::Genesis(Box::new(genesis(node, files)?)),
    };
    match node.batcher().submit(command).await.map_err(failed)?.answer {
        CommandAnswer::Refused(refusal) => Err(failed(refusal)),
        _ => Ok(()),
    }
}

/// Waits until the node has compared its ledger with the archive. A ledger that is held or fenced needs an operator, so that is an error.
pub(crate) async fn writable(node: &Node) -> Result<(), StartError> {
    loop {
        if node.fence().is_up() {
            return Err(failed("the node is fenced; serve the directory with `assentd --dev` and run `assent doctor`"));
        }
        if let Some(reason) = node.gate().held() {
            return Err(failed(format!("the ledger is held: {reason}")));
        }
        if tokio::time::timeout(GATE_POLL_INTERVAL, node.gate().opened()).await.is_ok() {
            return Ok(());
        }
    }
}

fn genesis(node: &Node, files: &DevFiles) -> Result<Genesis, StartError> {
    let origin = Origin::new(ORIGIN).map_err(failed)?;
    let root = SecretKey::from_seed(&*files.root_key().map_err(failed)?);
    let identity = NodeIdentity::load(&node.config().data_dir).map_err(failed)?;
    let grant = |role, node| Grant { role, node, from_size: TreeSize(0), to_size: None };
    let sign = |key: &SecretKey, grant| endorse(&origin, &root, key.public(), grant).map_err(failed);
    let endorsements: Vec<KeyEndorsed> = vec![
        sign(&node.log_key(), grant(Role::Log, None))?,
        sign(&identity.cosigner, grant(Role::Cosigner, Some(node.id())))?,
        sign(&identity.receipt, grant(Role::Receipt, Some(node.id())))?,
    ];
    let token = files.operator_token().map_err(failed)?;
    let parameters = GenesisParameters {
        origin: origin.clone(),
        kernel_version: KERNEL_VERSION,
        quorum: 1,
        seal_entries: 1000,
        seal_seconds: 10,
        interval_max_seconds: 600,
    };
    Ok(Genesis {
        created: sign_genesis(&root, parameters),
        endorsements,
        operator: "operator".to_owned(),
        operator_token_hash: sha256(&[token.as_bytes()]),
    })
}

fn announce(files: &DevFiles, listen: &Listen) {
    let client = files.client_config();
    let lines = [
        format!("assent development node: one voter, ledger {ORIGIN}"),
        format!("  clients   https://{}", listen.client),
        format!("  HTTP/JSON https://{}/v1/openapi.json", listen.http_api.as_deref().unwrap_or_default()),
        format!("  health    http://{}/health/ready", listen.http),
        format!("  anchors   {}", shown(&files.anchors())),
        "Talk to it:".to_owned(),
        format!("  export ASSENT_CONFIG={}", quoted(&shown(&client))),
        "  assent cluster info".to_owned(),
        "Stop it with Ctrl-C. The data is kept for the next start.".to_owned(),
    ];
    // A closed output must not stop the node.
    let _ = writeln!(std::io::stdout(), "{}", lines.join("\n"));
}

fn shown(path: &Path) -> String {
    path.display().to_string()
}

/// A word of a shell command.
fn quoted(word: &str) -> String {
    let is_plain = |c: char| c.is_alphanumeric() || "/._-+:@%,=".contains(c);
    if word.chars().all(is_plain) { word.to_owned() } else { format!("'{}'", word.replace('\'', "'\\''")) }
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_a_node_that_runs_changes_where_its_clients_go() {
        let folder = tempfile::tempdir().unwrap();
        let files = super::DevFiles::prepare(folder.path()).unwrap();
        let endpoint = |port| {
            files.config(super::ORIGIN, super::ports_from(port)).unwrap();
            std::fs::read_to_string(files.client_config()).unwrap()
        };
        assert!(endpoint(7400).contains("127.0.0.1:7400"));
        assert!(endpoint(7404).contains("127.0.0.1:7400"));
        files.write_client_config(super::ORIGIN, [7404, 7405, 7406, 7407]).unwrap();
        assert!(endpoint(7408).contains("127.0.0.1:7404"));
    }

    #[test]
    fn free_ports_differ_and_the_first_stays_as_long_as_it_is_free() {
        let folder = tempfile::tempdir().unwrap();
        let files = super::DevFiles::prepare(folder.path()).unwrap();
        let ports = files.free_ports().unwrap();
        assert_eq!(std::collections::BTreeSet::from(ports).len(), 4, "{ports:?}");
        files.write_client_config(super::ORIGIN, ports).unwrap();
        let taken = std::net::TcpListener::bind(("127.0.0.1", ports[0])).unwrap();
        assert_ne!(files.free_ports().unwrap()[0], ports[0]);
        drop(taken);
        assert_eq!(files.free_ports().unwrap()[0], ports[0]);
    }

    #[test]
    fn a_path_can_be_pasted_into_a_shell() {
        for path in ["/srv/a", "/srv/my data", "/srv/it's $HOME `x`", "/srv/Löhne;x"] {
            let script = format!("printf %s {}", super::quoted(path));
            let output = std::process::Command::new("sh").args(["-c", &script]).output().unwrap();
            assert_eq!(String::from_utf8(output.stdout).unwrap(), path);
        }
    }
}
