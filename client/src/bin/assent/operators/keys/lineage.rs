//! Signing that a ledger is gone on with by other nodes than before.

use std::path::{Path, PathBuf};

use assent_ledger::ids::TreeSize;
use assent_ledger::keys::Role;
use assent_ledger::lineage::{Lineage, LineageNote};
use clap::Args;
use serde::Deserialize;
use serde_json::json;

use super::endorse::{self, Statement, endorse_node};
use super::root::{RootKey, read_root};
use crate::connection::context::Context;
use crate::files;
use crate::operators::identity::NodeIdentity;
use crate::terminal::output::{CliError, counted, fields};

/// A lineage to sign.
#[derive(Debug, Args)]
pub struct LineageArgs {
    /// File with the SECRET root key, or with a reference to it from `assent keys root --kms KEY`
    #[arg(long, alias = "root", value_name = "FILE")]
    root_secret: PathBuf,
    /// Output file
    #[arg(short, long, value_name = "FILE")]
    out: PathBuf,
    /// File from `assentd restore`. Once the signed lineage is in the archive, the previous nodes are fenced
    #[arg(value_name = "LINEAGE")]
    lineage: PathBuf,
    /// keys.json from `assentd restore`: also endorse the restored node and retire the lost nodes' keys, in OUT.keys for `assent keys submit`
    #[arg(long, value_name = "FILE")]
    keys: Option<PathBuf>,
    /// Identity files (from `assentd init`) of the other new nodes to endorse
    #[arg(long, value_name = "FILE", num_args = 1.., requires = "keys")]
    identities: Vec<PathBuf>,
}

/// The content of keys.json.
#[derive(Deserialize)]
struct KeyChanges {
    identity: serde_json::Value,
    endorse_from: u64,
    retire: Vec<LostKey>,
}

#[derive(Deserialize)]
struct LostKey {
    role: String,
    node: String,
    public_key: String,
}

/// Endorses the new nodes, and retires the lost nodes' keys at the restored size.
fn sign_keys(path: &Path, others: &[PathBuf], lineage: &Lineage, root: &RootKey) -> Result<Vec<Statement>, CliError> {
    let bad = |what: &dyn core::fmt::Display| CliError::Usage(format!("{}: {what}", path.display()));
    let changes: KeyChanges = serde_json::from_slice(&files::read(path)?).map_err(|e| bad(&e))?;
    let restored = NodeIdentity::parse(path, changes.identity.to_string().as_bytes())?;
    if !lineage.was_begun_by(restored.node) || changes.endorse_from > lineage.size.0 {
        return Err(bad(&"it is from another restore than the lineage"));
    }
    let mut nodes = vec![restored];
    for file in others {
        let identity = NodeIdentity::read(file)?;
        if changes.retire.iter().any(|key| key.node == identity.node.to_string()) {
            let text =
                format!("{} is the identity of a lost node; create a new one with `assentd init`", file.display());
            return Err(CliError::Usage(text));
        }
        if nodes.iter().all(|known| known.node != identity.node) {
            nodes.push(identity);
        }
    }
    let (origin, mut statements) = (&lineage.origin, Vec::new());
    for node in &nodes {
        statements.extend(endorse_node(origin, root, node, (TreeSize(changes.endorse_from), None))?);
    }
    for key in &changes.retire {
        let role: Role = key.role.parse().map_err(|e| bad(&e))?;
        let name = role.key_name(origin, Some(key.node.parse().map_err(|e| bad(&e))?));
        let name = name.ok_or_else(|| bad(&"only the keys of nodes can be retired here"))?;
        let public_key = key.public_key.parse().map_err(|e| bad(&e))?;
        statements.push(Statement::Retired(root.retire(origin, role, &name, public_key, lineage.size)?));
    }
    Ok(statements)
}

pub fn run(context: &Context, args: &LineageArgs) -> Result<(), CliError> {
    let bad = |what: &dyn core::fmt::Display| CliError::Usage(format!("{}: {what}", args.lineage.display()));
    let lineage = LineageNote::parse(&files::read(&args.lineage)?).map_err(|e| bad(&e))?.lineage;
    if lineage.number == 0 {
        return Err(bad(&"this is the ledger's first lineage, which needs no signature"));
    }
    let root = read_root(context, &args.root_secret, &args.out)?;
    let signed = LineageNote { signature: Some(root.sign(&lineage.to_string())?), lineage: lineage.clone() };
    let keys = args.keys.as_ref().map(|path| sign_keys(path, &args.identities, &lineage, &root)).transpose()?;
    let mut keys_file = args.out.clone();
    keys_file.as_mut_os_string().push(".keys");
    root.warn(&args.root_secret);
    if let Some(statements) = &keys {
        files::refuse_existing([args.out.as_path(), keys_file.as_path()])?;
        endorse::save(&keys_file, statements)?;
    }
    files::write_public(&args.out, signed.to_string().as_bytes())?;
    let nodes: Vec<String> =
        lineage.founders.iter().map(|founder| format!("{} ({})", founder.name, founder.node)).collect();
    let value = json!({
        "origin": lineage.origin.as_str(), "lineage": lineage.number, "size": lineage.size.to_string(),
        "root": lineage.root.to_string(), "nodes": nodes, "file": args.out, "keys_file": keys.as_ref().map(|_| &keys_file),
        "lost_up_to": lineage.lost.map(|lost| lost.size.to_string()),
    });
    context.out().emit(&value, || {
        let keys = keys.map(|keys| format!("\n\n{} has:\n{}", keys_file.display(), endorse::as_table(&keys)));
        fields(&[
            ("origin", lineage.origin.to_string()),
            ("lineage", lineage.number.to_string()),
            ("resumes at", format!("{}, root {}", counted(lineage.size, "entry"), lineage.root)),
            (
                "lost",
                lineage.lost.map_or("nothing that was anchored".to_owned(), |lost| {
                    format!("entries {} to {}", lineage.size, lost.size.0.saturating_sub(1))
                }),
            ),
            ("nodes", nodes.join(", ")),
            ("signed", args.out.display().to_string()),
        ]) + &keys.unwrap_or_default()
    })
}
