//! Founding a cluster with the real commands: keys, identities, endorsements by the root key, and the genesis.

use std::fs;
use std::path::Path;

use assent_ledger::endorse::{GenesisParameters, sign_genesis};
use assent_ledger::hash::hex32;
use assent_ledger::ids::{NodeId, Origin};
use assent_ledger::json;
use assent_ledger::keys::SecretKey;
use assent_ledger::seal::LedgerCreated;
use serde::Deserialize;

use super::config::{NodeConfig, client_text};
use super::{Cluster, ClusterSpec, NodeHandle, Ports, SavedCluster, SavedNode, absolute, handle};
use crate::binaries::Binaries;
use crate::commands::Program;
use crate::error::{HarnessError, Result};
use crate::ports;

/// Ports of one node.
const PORTS_PER_NODE: usize = 4;

/// What of `assentd init`'s output is needed here.
#[derive(Deserialize)]
struct Identity {
    node: String,
}

impl Cluster {
    /// Keys, configurations and identities; nothing is started yet.
    pub async fn prepare(spec: &ClusterSpec, binaries: Binaries) -> Result<Self> {
        let dir = absolute(&spec.dir)?;
        let origin = Origin::new(spec.origin.as_str()).map_err(|e| HarnessError::new(e.to_string()))?;
        let names: Vec<String> = (1..=spec.nodes + spec.spare_nodes).map(|n| format!("n{n}")).collect();
        let spares = names.get(spec.nodes..).unwrap_or_default().to_vec();
        let mut cluster = Self::assemble(spec, dir, origin, Vec::new(), spares, binaries);
        let list = names.join(",");
        let args = ["keys", "dev", "--out", "keys", "--origin", &spec.origin, "--nodes", &list];
        cluster.commands.run(Program::Assent, &args).await?;
        for name in names.iter().take(spec.nodes) {
            cluster.place_node(name)?;
        }
        if spec.forms_itself {
            cluster.founders = cluster.nodes.iter().map(|node| format!("127.0.0.1:{}", node.ports.peer)).collect();
        }
        for index in 0..spec.nodes {
            cluster.write_config(index)?;
        }
        if !spec.forms_itself {
            for index in 0..spec.nodes {
                cluster.new_identity(index).await?;
            }
            cluster.endorse_founders().await?;
        }
        cluster.save()?;
        Ok(cluster)
    }

    /// Has the root key endorse the log key and the keys of all nodes.
    async fn endorse_founders(&self) -> Result<()> {
        let origin = self.origin.to_string();
        // The former spellings of the flags, here and below: tests also create clusters with older releases.
        let mut args = vec!["keys", "endorse", "--root", "keys/root.key", "--origin", &origin];
        args.extend(["--log", "keys/log.pub", "--from", "0", "--out", "keys/endorsements.json"]);
        let files = self.identity_files();
        for file in &files {
            args.extend(["--node", file]);
        }
        self.commands.run(Program::Assent, &args).await.map(drop)
    }

    /// Creates the ledger on the started nodes and waits until every one has it.
    pub async fn found(&mut self, spec: &ClusterSpec) -> Result<()> {
        self.wait_answering().await?;
        if spec.forms_itself {
            self.take_identities().await?;
            self.endorse_founders().await?;
        }
        let numbers = [spec.seal_entries, spec.seal_seconds, spec.interval_max_seconds].map(|n| n.to_string());
        let [entries, seconds, longest] = &numbers;
        let majority = (spec.nodes / 2 + 1).to_string();
        let mut args = vec!["keys", "genesis", "--root", "keys/root.key", "--origin", &spec.origin];
        args.extend(["--seal-entries", entries, "--seal-seconds", seconds, "--interval-max", longest]);
        args.extend(["--quorum", &majority, "--out", "keys/genesis.json"]);
        self.commands.run(Program::Assent, &args).await?;
        if let Some(version) = spec.kernel_version {
            sign_older_genesis(&self.dir.join("keys"), version)?;
        }
        let mut args = vec!["--config", "client.toml", "cluster", "bootstrap", "--identities"];
        let files = self.identity_files();
        args.extend(files.iter().map(String::as_str));
        args.extend(["--endorsements", "keys/endorsements.json", "--genesis", "keys/genesis.json"]);
        self.commands.run(Program::Assent, &args).await?;
        self.wait_ready().await
    }

    /// Gives a node ports, a configuration and an identity; its certificate is there already.
    pub(super) async fn new_node(&mut self, name: &str) -> Result<usize> {
        let index = self.place_node(name)?;
        self.write_config(index)?;
        self.new_identity(index).await?;
        Ok(index)
    }

    /// Gives a node a folder and ports, and tells clients of it.
    fn place_node(&mut self, name: &str) -> Result<usize> {
        let found = ports::free(PORTS_PER_NODE)?;
        let [client, peer, http, http_api] = found.as_slice() else {
            return Err(HarnessError::new("no ports were found"));
        };
        let ports = Ports { client: *client, peer: *peer, http: *http, http_api: *http_api };
        let node = handle(&self.dir, name, NodeId(0), ports);
        fs::create_dir_all(&node.folder).map_err(|e| HarnessError::at(&node.folder, e))?;
        self.nodes.push(node);
        let endpoints: Vec<String> = self.nodes.iter().map(NodeHandle::endpoint).collect();
        write(&self.client_config(), &client_text(&self.origin, &endpoints))?;
        Ok(self.nodes.len() - 1)
    }

    fn write_config(&self, index: usize) -> Result<()> {
        let node = self.node(index)?;
        let config = NodeConfig {
            name: &node.name,
            origin: &self.origin,
            ports: node.ports,
            founders: &self.founders,
            snapshot_entries: self.snapshot_entries,
            keep_entries: self.keep_entries,
            otlp: self.otlp.as_deref(),
        };
        write(&node.config, &config.text())
    }

    /// Makes a node's identity; it must not have one.
    pub(super) async fn new_identity(&mut self, index: usize) -> Result<()> {
        let name = self.node(index)?.name.clone();
        let (config, out) = (format!("{name}/assentd.toml"), format!("{name}/identity.json"));
        let printed = self.commands.run(Program::Assentd, &["init", "--config", &config, "--out", &out]).await?;
        self.node_mut(index)?.id =
            read_id(&printed).map_err(|e| HarnessError::new(format!("assentd init of {name}: {e}")))?;
        Ok(())
    }

    fn identity_files(&self) -> Vec<String> {
        self.nodes.iter().map(|node| format!("{}/identity.json", node.name)).collect()
    }

    /// Keeps what [`Cluster::open`] needs.
    pub(super) fn save(&self) -> Result<()> {
        let node = |n: &NodeHandle| SavedNode { name: n.name.clone(), id: n.id.to_string(), ports: n.ports };
        let saved = SavedCluster {
            origin: self.origin.to_string(),
            nodes: self.nodes.iter().map(node).collect(),
            spares: self.spares.clone(),
        };
        let text = serde_json::to_string_pretty(&saved).map_err(|e| HarnessError::new(e.to_string()))?;
        write(&self.dir.join("cluster.json"), &text)
    }
}

/// The node's id in an identity document.
pub(super) fn read_id(document: &str) -> std::result::Result<NodeId, String> {
    let identity: Identity = serde_json::from_str(document).map_err(|e| e.to_string())?;
    identity.node.parse().map_err(|e| format!("{e}"))
}

/// Signs the genesis again with another kernel version.
fn sign_older_genesis(keys: &Path, kernel_version: u32) -> Result<()> {
    let (genesis, root) = (keys.join("genesis.json"), keys.join("root.key"));
    let read = |path: &Path| fs::read_to_string(path).map_err(|e| HarnessError::at(path, e));
    let value = json::parse(read(&genesis)?.trim_end().as_bytes()).map_err(|e| HarnessError::at(&genesis, e))?;
    let created = LedgerCreated::from_value(&value).map_err(|e| HarnessError::at(&genesis, e))?;
    let seed = hex32(read(&root)?.trim_end()).ok_or_else(|| HarnessError::at(&root, "no key"))?;
    let parameters = GenesisParameters {
        origin: created.origin,
        kernel_version,
        quorum: created.quorum,
        seal_entries: created.seal_entries,
        seal_seconds: created.seal_seconds,
        interval_max_seconds: created.interval_max_seconds,
    };
    let signed = sign_genesis(&SecretKey::from_seed(&seed), parameters).to_value().to_bytes();
    fs::write(&genesis, signed.map_err(|e| HarnessError::at(&genesis, e))?).map_err(|e| HarnessError::at(&genesis, e))
}

fn write(path: &Path, text: &str) -> Result<()> {
    fs::write(path, text).map_err(|e| HarnessError::at(path, e))
}
