//! The first stage: a new cluster's keys, certificates, client configuration and starter files, in memory.

use std::path::Path;

use assent_kms::{KeyFile, Kms, Purpose, Secret, StoredKey};
use assent_ledger::keys::{PublicKey, SecretKey};
use serde_json::Value;
use zeroize::Zeroizing;

use super::layout::{CLIENT_CONFIG, MANIFEST, ROOT_SECRET, STORAGE_KEY};
use super::spec::{Manifest, Platform, Spec};
use super::staging::OutputFile;
use super::{hosts, kubernetes, signing};
use crate::connection::context::Context;
use crate::files;
use crate::operators::keys::Authority;
use crate::terminal::output::CliError;

/// The CA outlives the certificates, so that they can be renewed one at a time.
const AUTHORITY_DAYS: u64 = 3_650;

/// Keeps a directory of secrets out of git, without touching the user's own `.gitignore`.
pub const IGNORE_ALL: &str = "# This directory contains secret keys.\n*\n";

const STARTER_POLICY: &str = r#"# A policy that allows one harmless tool and denies every other. `assent init` writes a fuller one.
name: starter
version: "1"
tools:
  - {name: ping, class: diagnostics, action: read, category: read}
principals:
  - {subject: "*", capabilities: [{class: diagnostics, actions: [read]}]}
rules:
  - {id: ping, match: {tool: ping}, decision: allow}
"#;

/// What every node needs.
pub struct Material {
    pub manifest: Manifest,
    pub authority: Authority,
    /// The content of `log.key`.
    pub log: Zeroizing<Vec<u8>>,
    /// The content of `storage.key`.
    pub storage: Zeroizing<Vec<u8>>,
}

/// A string as TOML and YAML read it.
pub fn quoted(text: &str) -> String {
    Value::from(text).to_string()
}

/// A list of strings as TOML and YAML read it.
pub fn quoted_list(texts: impl Iterator<Item = String>) -> String {
    format!("[{}]", texts.map(|text| quoted(&text)).collect::<Vec<_>>().join(", "))
}

/// All files of a new cluster.
pub fn files(
    context: &Context,
    spec: Spec,
    root_secret: Option<&Path>,
    kms: Option<&Kms>,
) -> Result<Vec<OutputFile>, CliError> {
    let mut set = Vec::new();
    let root_key = root_key(context, root_secret, &mut set)?;
    let log_seed = files::random()?;
    let log_key = SecretKey::from_seed(&log_seed).public();
    let name: String = format!("Assent {}", spec.origin).chars().take(64).collect();
    let material = Material {
        manifest: Manifest { spec, root_key, log_key },
        authority: Authority::lasting(&name, AUTHORITY_DAYS)?,
        log: key_file(log_seed, Purpose::Log, kms)?,
        storage: key_file(files::random()?, Purpose::Storage, kms)?,
    };
    let Material { manifest, authority, .. } = &material;
    let (ca, client) = (authority.pair(), authority.leaf("operator", &[], "spiffe://assent/client/operator")?);
    set.extend([
        OutputFile::public(MANIFEST, signing::pretty(manifest)?),
        OutputFile::public("keys/.gitignore", IGNORE_ALL),
        OutputFile::public("keys/root.pub", format!("{root_key}\n")),
        OutputFile::public("keys/log.pub", format!("{log_key}\n")),
        OutputFile::secret("keys/log.key", &material.log),
        OutputFile::secret(STORAGE_KEY, &material.storage),
        OutputFile::public("keys/ca.pem", &ca.cert),
        OutputFile::secret("keys/ca.key", &ca.key),
        OutputFile::public("keys/client.pem", &client.cert),
        OutputFile::secret("keys/client.key", &client.key),
        OutputFile::secret("keys/operator.token", files::hex_line(&*files::random()?)),
        OutputFile::public(CLIENT_CONFIG, client_config(&manifest.spec)),
    ]);
    // The user may have brought their own.
    if !Path::new("tenants.yaml").exists() {
        set.push(OutputFile::public(
            "tenants.yaml",
            starter_tenants(manifest.spec.origin.as_str(), &manifest.spec.tenant),
        ));
        set.push(OutputFile::public("policies/starter.yaml", STARTER_POLICY));
    }
    set.extend(match &manifest.spec.platform {
        Platform::Hosts(nodes) => hosts::files(&material, nodes)?,
        Platform::Kubernetes(release) => kubernetes::files(&material, release)?,
    });
    Ok(set)
}

fn key_file(key: Secret, purpose: Purpose, kms: Option<&Kms>) -> Result<Zeroizing<Vec<u8>>, CliError> {
    Ok(KeyFile::from(StoredKey::new(key, purpose, kms)?).to_text().as_bytes().to_vec().into())
}

/// The public root key: the given one, or that of a new key, whose file is added to `set`.
fn root_key(context: &Context, secret: Option<&Path>, set: &mut Vec<OutputFile>) -> Result<PublicKey, CliError> {
    let pinned = context.configured_root_key().filter(|_| context.names_a_root_key());
    match (secret, pinned) {
        (Some(path), _) => Ok(signing::open_root(context, path, pinned)?.public()),
        (None, Some(key)) => Ok(key),
        (None, None) => {
            let seed = files::random()?;
            set.push(OutputFile::secret(ROOT_SECRET, files::hex_line(&seed)));
            Ok(SecretKey::from_seed(&seed).public())
        }
    }
}

fn client_config(spec: &Spec) -> String {
    let addresses = match &spec.platform {
        Platform::Hosts(nodes) => hosts::client_addresses(nodes),
        Platform::Kubernetes(_) => kubernetes::CLIENT_ADDRESSES.to_owned(),
    };
    format!(
        r#"{addresses}
ca = "../keys/ca.pem"
cert = "../keys/client.pem"
key = "../keys/client.key"
token_file = "../keys/operator.token"
root_key = "../keys/root.pub"
origin = {}
"#,
        quoted(spec.origin.as_str())
    )
}

fn starter_tenants(origin: &str, tenant: &str) -> String {
    format!(
        r#"# Apply this file with `assent apply -f tenants.yaml`.
origin: {origin:?}
tenants:
  "{tenant}":
    observe: false
    policies:
      prod: policies/starter.yaml
    principals:
      - subject: spiffe://{tenant}/agent/first
    credentials:
      - name: first
        role: agent
        subject: spiffe://{tenant}/agent/first
        token_file: keys/agent.token
"#
    )
}
