//! The members' identities as they say them themselves, and their endorsement by the root key.

use std::fs;
use std::path::PathBuf;

use assent_ledger::ids::TreeSize;
use assent_sdk::v1;
use clap::Args;
use serde_json::json;

use super::{retirement, waiting_seal};
use crate::connection::context::Context;
use crate::files;
use crate::operators::identity::NodeIdentity;
use crate::operators::keys;
use crate::terminal::output::{CliError, cannot, table, warn};

/// Where identities go.
#[derive(Debug, Args)]
pub struct IdentitiesArgs {
    /// Output directory for one NAME.json per node; created if necessary
    #[arg(short, long, value_name = "DIR")]
    out: PathBuf,
}

/// The root key at hand.
#[derive(Debug, Args)]
pub struct EndorseArgs {
    /// File with the SECRET root key, or with a reference to it. To keep it offline, use `assent cluster identities`, `assent keys endorse` and `assent keys submit` instead
    #[arg(long, alias = "root", value_name = "FILE")]
    root_secret: PathBuf,
    /// Do not retire the keys of non-members, such as a node that was endorsed in advance and has not joined yet
    #[arg(long)]
    no_retire: bool,
    /// Also endorse members whose keys were retired, such as a node that was removed and added again
    #[arg(long)]
    reinstate: bool,
}

pub async fn write(context: &Context, args: &IdentitiesArgs) -> Result<(), CliError> {
    let identities = told(&context.client()?.identities(context.deadline()).await?)?;
    if identities.is_empty() {
        return Err(CliError::Failed("the node does not belong to a cluster yet".to_owned()));
    }
    let paths: Vec<PathBuf> = identities.iter().map(|identity| args.out.join(file_name(identity))).collect();
    files::refuse_existing(paths.iter().map(PathBuf::as_path))?;
    fs::create_dir_all(&args.out).map_err(cannot("create", &args.out))?;
    for (path, identity) in paths.iter().zip(&identities) {
        files::write_public(path, &identity.document()?)?;
    }
    let row = |(path, identity): (&PathBuf, &NodeIdentity)| {
        let NodeIdentity { node, cosigner, receipt, .. } = identity;
        vec![path.display().to_string(), node.to_string(), cosigner.to_string(), receipt.to_string()]
    };
    let rows: Vec<Vec<String>> = paths.iter().zip(&identities).map(row).collect();
    context.out().emit(&json!({"files": paths}), || table(&["FILE", "NODE", "COSIGNER KEY", "RECEIPT KEY"], &rows))
}

pub async fn endorse(context: &Context, args: &EndorseArgs) -> Result<(), CliError> {
    let (origin, pinned) = context.pinned()?;
    let root = keys::RootKey::open(&args.root_secret)?;
    if root.public() != pinned {
        let text = format!("{} is not the root key of {origin}, which is {pinned}", args.root_secret.display());
        return Err(CliError::Usage(text));
    }
    let (client, trust) = context.verifying_client()?;
    let info = client.cluster_info(context.deadline()).await?;
    if info.size == 0 {
        let text = "there is no ledger yet on this node: select a member with --endpoint, or create a new ledger with assent cluster bootstrap";
        return Err(CliError::Failed(text.to_owned()));
    }
    let mut nodes = client.identities(context.deadline()).await?;
    nodes.retain(|node| !node.endorsed);
    // They sign what is sealed and not co-signed yet, too: after the loss of a majority nobody else can.
    let from = TreeSize(info.last_cosigned_size);
    let keyring = trust.extend(&client).await?;
    let mut statements = Vec::new();
    let mut skipped = false;
    for identity in told(&nodes)? {
        if !args.reinstate && retirement::was_retired(&keyring, &identity) {
            let NodeIdentity { node, name, .. } = &identity;
            warn(&format!(
                "warning: the keys of {name} ({node}) were retired and remain retired; replace the node, or repeat with --reinstate if they are safe"
            ));
            skipped = true;
            continue;
        }
        for statement in keys::endorse_node(&origin, &root, &identity, (from, None))? {
            statements.extend(retirement::after_earlier(&keyring, &root, statement)?);
        }
    }
    if info.last_sealed_size > info.last_cosigned_size {
        statements.extend(waiting_seal::endorsements(context, &client, &info, (&keyring, &root)).await?);
    }
    if !args.no_retire {
        statements.extend(retirement::of_non_members(context, &client, &keyring, &root).await?);
    }
    if statements.is_empty() {
        let text = if skipped { "nothing was endorsed" } else { "the keys of all reachable members are endorsed" };
        return context.out().emit(&json!([]), || text.to_owned());
    }
    root.warn(&args.root_secret);
    keys::submit_all(context, &statements).await
}

/// The identities of the members that have answered; says who has not.
fn told(nodes: &[v1::NodeIdentity]) -> Result<Vec<NodeIdentity>, CliError> {
    let (told, silent): (Vec<_>, Vec<_>) = nodes.iter().partition(|node| node.trouble.is_empty());
    for node in silent {
        warn(&format!("node {} ({}) does not respond: {}", node.node_id, node.name, node.trouble));
    }
    told.into_iter().map(NodeIdentity::told).collect()
}

/// Its name, or its id where the name could lead out of the folder.
fn file_name(identity: &NodeIdentity) -> String {
    let plain = |b: u8| b.is_ascii_alphanumeric() || matches!(b, b'-' | b'_' | b'.');
    let NodeIdentity { node, name, .. } = identity;
    let is_plain = !name.is_empty() && !name.starts_with('.') && name.len() <= 200 && name.bytes().all(plain);
    if is_plain { format!("{name}.json") } else { format!("{node}.json") }
}

#[cfg(test)]
mod tests {
    use super::*;
    use assent_ledger::keys::SecretKey;

    fn node(name: &str) -> v1::NodeIdentity {
        let key = |seed| SecretKey::from_seed(&[seed; 32]).public().as_bytes().to_vec().into();
        v1::NodeIdentity {
            node_id: "000000000000000a".to_owned(),
            name: name.to_owned(),
            cosigner_key: key(1),
            receipt_key: key(2),
            ..Default::default()
        }
    }

    #[test]
    fn what_a_node_tells_is_written_as_its_own_file_and_stays_in_the_folder() {
        let folder = tempfile::tempdir().unwrap();
        for (name, file) in
            [("assent-0", "assent-0.json"), ("../x", "000000000000000a.json"), ("", "000000000000000a.json")]
        {
            let identity = NodeIdentity::told(&node(name)).unwrap();
            assert_eq!(file_name(&identity), file);
            let path = folder.path().join("one.json");
            fs::write(&path, identity.document().unwrap()).unwrap();
            let read = NodeIdentity::read(&path).unwrap();
            assert_eq!((read.cosigner, read.receipt, read.name), (identity.cosigner, identity.receipt, identity.name));
        }
    }

    #[test]
    fn who_does_not_answer_is_left_out_and_a_broken_key_is_named() {
        let silent = v1::NodeIdentity { trouble: "no answer".to_owned(), ..Default::default() };
        assert_eq!(told(&[silent, node("n1")]).unwrap().len(), 1);
        let error = told(&[v1::NodeIdentity { receipt_key: vec![1].into(), ..node("n1") }]).unwrap_err();
        assert!(error.to_string().contains("receipt key"), "{error}");
    }
}
