//! `assent signer`: approvers' keys, from their request to their revocation.

mod authorize;
mod key;
mod list;
pub mod recovery;
pub mod vote;

use std::path::{Path, PathBuf};

use assent_ledger::hash::Hash;
use assent_ledger::signing::{ApproverKey, Authority, Change, parse_fingerprint};
use assent_sdk::signing::{SignerList, key_request};
use clap::{Args, Subcommand};
use serde_json::json;

use self::key::Target;
use crate::connection::context::Context;
use crate::connection::credentials::LocalRole;
use crate::files;
use crate::terminal::output::{CliError, fields, warn};

/// Commands for approvers' keys.
#[derive(Debug, Subcommand)]
pub enum Signer {
    /// Request the enrolment of your key, and print its fingerprint
    Request {
        /// File with your SECRET Ed25519 key; generated if it does not exist
        #[arg(value_name = "FILE")]
        file: PathBuf,
    },
    /// Enrol a requested key. Get the fingerprint from its holder, not from the ledger
    Confirm {
        #[command(flatten)]
        target: KeyArgs,
        /// File with your own enrolled key. A tenant admin confirms the tenant's first key without one
        #[arg(long, value_name = "FILE")]
        sign_with: Option<PathBuf>,
    },
    /// Revoke a key. Its votes on calls that have not run stop counting
    Revoke {
        #[command(flatten)]
        target: KeyArgs,
        /// File with an enrolled key
        #[arg(long, value_name = "FILE")]
        sign_with: PathBuf,
        /// Revoke it even if it is the tenant's last key, after which only the root key can enrol another
        #[arg(long)]
        last: bool,
    },
    /// Permit one change to a policy that demands signed votes
    Authorize(authorize::AuthorizeArgs),
    /// Replace all keys with a requested one, using the root key. Every verifier reports it
    Recover(recovery::RecoverArgs),
    /// List keys, requests, authorizations and the environments that demand signed votes
    List {
        /// Tenant [default: the credential's]
        #[arg(long, default_value = "", hide_default_value = true)]
        tenant: String,
    },
}

/// A key of a tenant.
#[derive(Debug, Args)]
pub struct KeyArgs {
    /// The key's whole fingerprint
    #[arg(value_parser = parse_fingerprint)]
    fingerprint: Hash,
    /// Tenant [default: the credential's]
    #[arg(long, default_value = "", hide_default_value = true)]
    tenant: String,
}

pub async fn run(context: &Context, command: Signer) -> Result<(), CliError> {
    context.must_be_fresh("a signed statement is usable once")?;
    match command {
        Signer::Request { file } => request(context, &file).await,
        Signer::Confirm { target, sign_with } => confirm(context, &target, sign_with.as_deref()).await,
        Signer::Revoke { target, sign_with, last } => revoke(context, &target, &sign_with, last).await,
        Signer::Authorize(args) => authorize::run(context, args).await,
        Signer::Recover(args) => recovery::run(context, args).await,
        Signer::List { tenant } => list::show(context, &Target::open(context, &tenant).await?).await,
    }
}

async fn request(context: &Context, file: &Path) -> Result<(), CliError> {
    let client = context.client_as(LocalRole::Approver, "")?;
    let caller = client.whoami(context.deadline()).await?;
    if caller.subject.is_empty() || !["approver", "tenant-admin"].contains(&caller.role.as_str()) {
        let text = "a key belongs to a person: use the credential of an approver or tenant admin that has a subject";
        return Err(CliError::Usage(text.to_owned()));
    }
    let signers = SignerList::read(&client, "", context.deadline()).await?;
    let is_reused = file.exists();
    if !is_reused {
        crate::files::key_files::refuse_public(file)?;
        files::create_secret(file)?;
    }
    let key = ApproverKey::ed25519(&caller.subject, &files::read_signing_key(file)?.public());
    let fingerprint = key.fingerprint();
    let is_enrolled = signers.enrolled().any(|listed| listed.fingerprint == fingerprint);
    if is_reused && signers.find(&fingerprint).is_none() {
        warn(&format!("warning: {} already has a key; if that key was revoked, name a new file", file.display()));
    }
    if !is_enrolled {
        client.request_approver_key(key_request(&key), context.deadline()).await?;
    }
    let next = match (is_enrolled, signers.has_started(), signers.enrolled().next()) {
        (true, ..) => "nothing; the key is already enrolled".to_owned(),
        (_, false, _) => format!("a tenant admin runs `assent signer confirm {fingerprint}`"),
        (_, _, None) => {
            format!("no key is left to confirm it; the operator runs `assent signer recover {fingerprint}`")
        }
        _ => format!("an enrolled approver runs `assent signer confirm {fingerprint} --sign-with FILE`"),
    };
    let value =
        json!({"fingerprint": fingerprint.to_string(), "subject": key.subject, "file": file, "enrolled": is_enrolled});
    context.out().emit(&value, || {
        let file = file.display().to_string();
        fields(&[
            ("subject", key.subject),
            ("secret key", file),
            ("fingerprint", fingerprint.to_string()),
            ("next", next),
        ])
    })
}

async fn confirm(context: &Context, args: &KeyArgs, sign_with: Option<&Path>) -> Result<(), CliError> {
    let target = Target::open(context, &args.tenant).await?;
    let key = target.requested(&args.fingerprint)?;
    let (text, change) = (format!("{} of {} enrolled", key.kind(), key.subject), Change::Enrol(key));
    if target.signers.has_started() {
        if target.signers.enrolled().next().is_none() {
            return Err(CliError::Failed(
                "no key is left to confirm this one; see `assent signer recover --help`".to_owned(),
            ));
        }
        let needed =
            || CliError::Usage("an enrolled key must confirm this one; give its file as --sign-with".to_owned());
        return target.sign(context, sign_with.ok_or_else(needed)?, change, &text).await;
    }
    target.submit(context, change, Authority::FirstKey, &text).await?;
    warn(&format!(
        "This is the tenant's first key. Its holder should give auditors this option of assent-verify directly: --approver-key {}={}",
        target.signers.response.tenant, args.fingerprint
    ));
    Ok(())
}

async fn revoke(context: &Context, args: &KeyArgs, sign_with: &Path, may_be_last: bool) -> Result<(), CliError> {
    let target = Target::open(context, &args.tenant).await?;
    let found = target.signers.enrolled().find(|listed| listed.fingerprint == args.fingerprint);
    let unknown =
        "no enrolled key has this fingerprint; see `assent signer list`. An unconfirmed request expires by itself";
    let key = &found.ok_or_else(|| CliError::Failed(unknown.to_owned()))?.key;
    if target.signers.enrolled().count() == 1 && !may_be_last {
        let text =
            "this is the tenant's last key; enrol another one first, or add --last and recover with the root key";
        return Err(CliError::Failed(text.to_owned()));
    }
    let text = format!("{} of {} revoked", key.kind(), key.subject);
    target.sign(context, sign_with, Change::Revoke(args.fingerprint), &text).await
}
