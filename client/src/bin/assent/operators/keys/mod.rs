//! `assent keys`: single keys, a development set, and what the root key signs: the genesis, endorsements and retirements.

mod certificates;
mod dev;
mod endorse;
mod genesis;
mod lineage;
mod operator;
mod pair;
mod pkcs11;
mod remote;
mod root;
mod rotate;
mod wrap;

pub use certificates::{Authority, Pair};
pub use endorse::{Statement, endorse_node, read_endorsements, submit_all};
pub use genesis::{INTERVALS_MAX, KERNEL_VERSION, canonical as canonical_genesis, read_genesis};
pub use root::{RootKey, read_root, warn_root};

use std::path::Path;

use assent_ledger::ids::Origin;
use assent_ledger::keys::{PublicKey, Role};
use clap::Subcommand;

use crate::connection::context::Context;
use crate::operators::identity::NodeIdentity;
use crate::terminal::output::CliError;

/// Key commands.
#[derive(Debug, Subcommand)]
pub enum Keys {
    /// Generate keys, certificates and an operator token for development
    Dev(dev::DevArgs),
    /// Generate a root key on an offline machine, or refer to one in Vault or a PKCS#11 token
    Root(root::RootArgs),
    /// Generate the log key that all nodes share
    Log(wrap::LogArgs),
    /// Generate the storage key that all nodes share
    Storage(wrap::StorageArgs),
    /// Wrap an existing log key or storage key with a key management service (KMS)
    Wrap(wrap::WrapArgs),
    /// Replace the storage key of a running cluster, in three steps
    #[command(subcommand)]
    Rotate(rotate::Rotate),
    /// Sign the parameters of a new ledger with the root key
    Genesis(genesis::GenesisArgs),
    /// Sign endorsements with the root key
    Endorse(endorse::EndorseArgs),
    /// Sign the retirement of a key with the root key
    Retire(endorse::RetireArgs),
    /// Sign a lineage with the root key, so that a restored ledger can resume
    Lineage(lineage::LineageArgs),
    /// Sign a statement that registers a new operator, for `assent credential recover`
    Operator(operator::OperatorArgs),
    /// Sign the recovery of a tenant's approver keys with the root key
    Signers(crate::approvers::signer::recovery::SignArgs),
    /// Show a key file, identity file, genesis or endorsement list; never prints a secret
    Show(endorse::ShowArgs),
    /// Record endorsements and retirements on the ledger
    Submit(endorse::SubmitArgs),
}

pub async fn run(context: &Context, command: Keys) -> Result<(), CliError> {
    match command {
        Keys::Dev(args) => dev::run(context, &args),
        Keys::Root(args) => root::create(context, &args),
        Keys::Log(args) => pair::generate(context, &args.out, args.kms.as_ref()),
        Keys::Storage(args) => wrap::storage(context, &args),
        Keys::Wrap(args) => wrap::wrap(context, &args),
        Keys::Rotate(step) => rotate::run(context, &step),
        Keys::Genesis(args) => genesis::genesis(context, &args),
        Keys::Endorse(args) => endorse::endorse(context, &args),
        Keys::Retire(args) => endorse::retire(context, &args),
        Keys::Lineage(args) => lineage::run(context, &args),
        Keys::Signers(args) => crate::approvers::signer::recovery::sign(context, &args),
        Keys::Operator(args) => operator::run(context, &args),
        Keys::Show(args) => endorse::show(context, &args),
        Keys::Submit(args) => endorse::submit(context, &args).await,
    }
}

/// The endorsements for founding a ledger: each signed by the root key, the log key and every node's two keys among
/// them, all from size 0. Canonical bodies, in the order of the file.
pub fn endorsements_for(
    path: &Path,
    origin: &Origin,
    root: &PublicKey,
    nodes: &[NodeIdentity],
) -> Result<Vec<Vec<u8>>, CliError> {
    let endorsed = endorse::read_endorsements(path, origin, root)?;
    let has = |role, key: Option<PublicKey>| {
        endorsed.iter().any(|e| e.role == role && e.from_size.0 == 0 && key.is_none_or(|key| e.public_key == key))
    };
    let missing = |what: String| CliError::Usage(format!("{}: no endorsement from size 0 for {what}", path.display()));
    if !has(Role::Log, None) {
        return Err(missing("a log key".to_owned()));
    }
    for node in nodes {
        if !has(Role::Cosigner, Some(node.cosigner)) || !has(Role::Receipt, Some(node.receipt)) {
            return Err(missing(format!("the keys of node {} ({})", node.node, node.name)));
        }
    }
    endorsed.into_iter().map(|body| endorse::Statement::Endorsed(body).canonical()).collect()
}
