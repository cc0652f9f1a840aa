//! What the root key signs for a new ledger, and `assent cluster sign`, which does so on an offline machine.

use std::path::{Path, PathBuf};

use assent_ledger::endorse::{GenesisParameters, Grant, Keyring, KeyringError};
use assent_ledger::ids::{NodeId, TreeSize};
use assent_ledger::json::{self, JsonError, Value};
use assent_ledger::keys::{PublicKey, Role};
use assent_ledger::seal::{BodyError, KeyEndorsed, LedgerCreated};
use clap::Args;
use serde::{Deserialize, Serialize};

use super::layout::SIGNED;
use super::spec::Manifest;
use crate::connection::context::Context;
use crate::files;
use crate::operators::identity::NodeIdentity;
use crate::operators::keys;
use crate::operators::keys::RootKey;
use crate::terminal::output::{CliError, counted, fields, table};

/// A request to sign.
#[derive(Debug, Args)]
pub struct SignArgs {
    /// The request.json from `assent cluster init`
    #[arg(value_name = "REQUEST")]
    request: PathBuf,
    /// File with the SECRET root key, or with a reference to it from `assent keys root --kms KEY`
    #[arg(long, value_name = "FILE")]
    root_secret: PathBuf,
    /// Output file
    #[arg(short, long, value_name = "FILE", default_value = SIGNED)]
    out: PathBuf,
}

/// A new ledger's parameters and public keys.
pub struct Request {
    pub manifest: Manifest,
    pub nodes: Vec<NodeIdentity>,
}

/// A [`Request`] as its file has it.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct RequestDocument {
    cluster: Manifest,
    nodes: Vec<serde_json::Value>,
}

/// The root key's response to a [`Request`].
pub struct Signatures {
    pub genesis: LedgerCreated,
    pub endorsements: Vec<KeyEndorsed>,
}

/// Why a [`Request`] or its [`Signatures`] are not accepted.
#[derive(Debug, thiserror::Error)]
pub enum SigningError {
    #[error("the nodes are {}, but the cluster has {}", found.join(", "), expected.join(", "))]
    OtherNodes { found: Vec<String>, expected: Vec<String> },
    #[error("expected the output of `assent cluster sign`")]
    NotSignatures,
    #[error("the genesis has other parameters than this cluster")]
    OtherParameters,
    #[error("it endorses other keys than those of the running nodes")]
    OtherKeys,
    #[error(transparent)]
    Json(#[from] JsonError),
    #[error(transparent)]
    Body(#[from] BodyError),
    #[error(transparent)]
    Keyring(#[from] KeyringError),
}

pub fn run(context: &Context, args: &SignArgs) -> Result<(), CliError> {
    let request = Request::read(&args.request)?;
    let root = open_root(context, &args.root_secret, Some(request.manifest.root_key))?;
    let signatures = request.sign(&root)?;
    root.warn(&args.root_secret);
    files::write_public(&args.out, &signatures.to_bytes()?)?;
    let value = serde_json::json!({"origin": request.manifest.spec.origin, "file": args.out});
    context.out().emit(&value, || {
        let out = args.out.display();
        format!(
            "{}Copy {out} into the cluster's directory as {SIGNED}, and run: assent cluster init",
            request.summary()
        )
    })
}

/// Opens the root key, which must be `expected` if that is given.
pub fn open_root(context: &Context, path: &Path, expected: Option<PublicKey>) -> Result<RootKey, CliError> {
    let root = keys::read_root(context, path, path)?;
    match expected.filter(|expected| *expected != root.public()) {
        Some(key) => Err(CliError::Usage(format!("{} is not this cluster's root key, which is {key}", path.display()))),
        None => Ok(root),
    }
}

fn parameters(manifest: &Manifest) -> GenesisParameters {
    let spec = &manifest.spec;
    GenesisParameters {
        origin: spec.origin.clone(),
        kernel_version: keys::KERNEL_VERSION,
        quorum: u32::try_from(spec.node_names().len() / 2 + 1).unwrap_or(u32::MAX),
        seal_entries: spec.seal_entries,
        seal_seconds: spec.seal_seconds,
        interval_max_seconds: spec.seal_seconds.saturating_mul(keys::INTERVALS_MAX),
    }
}

/// A value as a JSON file for people.
pub fn pretty(value: &impl Serialize) -> Result<String, CliError> {
    serde_json::to_string_pretty(value).map(|text| text + "\n").map_err(|error| CliError::Failed(error.to_string()))
}

impl Request {
    fn read(path: &Path) -> Result<Request, CliError> {
        let invalid = |error: serde_json::Error| CliError::Usage(format!("{}: {error}", path.display()));
        let document: RequestDocument = serde_json::from_slice(&files::read(path)?).map_err(invalid)?;
        let nodes = document.nodes.iter().map(|node| NodeIdentity::parse(path, node.to_string().as_bytes()));
        let request = Request { manifest: document.cluster, nodes: nodes.collect::<Result<_, _>>()? };
        request.check_nodes().map_err(|cause| CliError::Usage(format!("{}: {cause}", path.display())))?;
        Ok(request)
    }

    pub fn to_text(&self) -> Result<String, CliError> {
        let node = |node: &NodeIdentity| {
            serde_json::from_slice(&node.document()?).map_err(|error| CliError::Failed(error.to_string()))
        };
        let nodes = self.nodes.iter().map(node).collect::<Result<_, CliError>>()?;
        pretty(&RequestDocument { cluster: self.manifest.clone(), nodes })
    }

    /// The nodes must be exactly the cluster's founders.
    pub fn check_nodes(&self) -> Result<(), SigningError> {
        let (mut expected, mut found) =
            (self.manifest.spec.node_names(), self.nodes.iter().map(|node| node.name.clone()).collect::<Vec<_>>());
        expected.sort();
        found.sort();
        if found == expected { Ok(()) } else { Err(SigningError::OtherNodes { found, expected }) }
    }

    /// Everything that is signed, for a person to compare on both machines.
    pub fn summary(&self) -> String {
        let GenesisParameters { origin, quorum, seal_entries, seal_seconds, .. } = parameters(&self.manifest);
        let ledger = fields(&[
            ("origin", origin.to_string()),
            ("quorum", format!("{quorum} of {}", counted(self.nodes.len(), "node"))),
            ("seals", format!("after {} or {seal_seconds} s", counted(seal_entries, "entry"))),
            ("log key", self.manifest.log_key.to_string()),
        ]);
        let row = |node: &NodeIdentity| vec![node.name.clone(), node.cosigner.to_string(), node.receipt.to_string()];
        let rows: Vec<_> = self.nodes.iter().map(row).collect();
        ledger + &table(&["NODE", "COSIGNER KEY", "RECEIPT KEY"], &rows)
    }

    /// The keys to endorse.
    fn grants(&self) -> Vec<(Role, Option<NodeId>, PublicKey)> {
        let of_nodes = self.nodes.iter().flat_map(|node| {
            [(Role::Cosigner, Some(node.node), node.cosigner), (Role::Receipt, Some(node.node), node.receipt)]
        });
        [(Role::Log, None, self.manifest.log_key)].into_iter().chain(of_nodes).collect()
    }

    pub fn sign(&self, root: &RootKey) -> Result<Signatures, CliError> {
        let endorsement = |(role, node, key)| {
            let grant = Grant { role, node, from_size: TreeSize(0), to_size: None };
            root.endorse(&self.manifest.spec.origin, key, grant)
        };
        let endorsements = self.grants().into_iter().map(endorsement).collect::<Result<_, _>>()?;
        Ok(Signatures { genesis: root.genesis(parameters(&self.manifest))?, endorsements })
    }

    /// Reads the response, which must be signed by the root key and cover this request and nothing else.
    pub fn read_signatures(&self, path: &Path) -> Result<Signatures, CliError> {
        let signatures = Signatures::parse(&files::read(path)?).and_then(|signatures| self.verified(signatures));
        signatures.map_err(|cause| {
            CliError::Usage(format!("{}: {cause}; delete it and repeat the command for a new request", path.display()))
        })
    }

    fn verified(&self, signatures: Signatures) -> Result<Signatures, SigningError> {
        let Signatures { genesis, endorsements } = &signatures;
        let wanted = parameters(&self.manifest);
        let mut keyring = Keyring::new(wanted.origin, self.manifest.root_key);
        keyring.create(genesis.clone())?;
        endorsements.iter().try_for_each(|body| keyring.endorse(body))?;
        let signed = (genesis.quorum, genesis.seal_entries, genesis.seal_seconds, genesis.interval_max_seconds);
        if signed != (wanted.quorum, wanted.seal_entries, wanted.seal_seconds, wanted.interval_max_seconds) {
            return Err(SigningError::OtherParameters);
        }
        let is_unlimited = |body: &&KeyEndorsed| body.from_size == TreeSize(0) && body.to_size.is_none();
        let endorsed = endorsements.iter().filter(is_unlimited).map(|body| (body.role, body.node, body.public_key));
        if endorsements.len() != self.grants().len() || !endorsed.eq(self.grants()) {
            return Err(SigningError::OtherKeys);
        }
        Ok(signatures)
    }
}

impl Signatures {
    fn parse(bytes: &[u8]) -> Result<Signatures, SigningError> {
        let value = json::parse(bytes.trim_ascii_end())?;
        let parts = value.get("genesis").zip(value.get("endorsements").and_then(Value::as_list));
        let (genesis, endorsements) = parts.ok_or(SigningError::NotSignatures)?;
        let endorsements = endorsements.iter().map(KeyEndorsed::from_value).collect::<Result<_, _>>();
        Ok(Signatures { genesis: LedgerCreated::from_value(genesis)?, endorsements: endorsements? })
    }

    fn to_bytes(&self) -> Result<Vec<u8>, CliError> {
        let endorsements = Value::List(self.endorsements.iter().map(KeyEndorsed::to_value).collect());
        let value = Value::map([("endorsements", endorsements), ("genesis", self.genesis.to_value())]);
        let mut bytes = value.to_bytes().map_err(|error| CliError::Failed(error.to_string()))?;
        bytes.push(b'\n');
        Ok(bytes)
    }
}
