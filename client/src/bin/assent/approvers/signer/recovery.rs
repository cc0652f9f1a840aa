//! Recovery from the loss of all of a tenant's keys: `assent signer recover`, and its offline step `assent keys signers`.

use std::path::PathBuf;

use assent_ledger::hash::hex_fixed;
use assent_ledger::signing::{Authority, Change};
use clap::{ArgGroup, Args};
use serde_json::json;

use super::KeyArgs;
use super::key::Target;
use crate::connection::context::Context;
use crate::files;
use crate::operators::keys::read_root;
use crate::terminal::output::{CliError, plain_lines, warn};

/// A recovery.
#[derive(Debug, Args)]
#[command(group = ArgGroup::new("step").required(true))]
pub struct RecoverArgs {
    #[command(flatten)]
    target: KeyArgs,
    /// File with the SECRET root key, or with a reference to it
    #[arg(long, value_name = "FILE", group = "step")]
    root_secret: Option<PathBuf>,
    /// For an offline root key: only write the statement, for `assent keys signers`
    #[arg(short, long, value_name = "FILE", group = "step")]
    out: Option<PathBuf>,
    /// For an offline root key: the file that `assent keys signers` wrote
    #[arg(long, value_name = "FILE", group = "step")]
    signature: Option<PathBuf>,
}

/// A recovery's statement.
#[derive(Debug, Args)]
pub struct SignArgs {
    /// File from `assent signer recover --out`
    #[arg(value_name = "FILE")]
    statement: PathBuf,
    /// File with the SECRET root key, or with a reference to it
    #[arg(long, value_name = "FILE")]
    root_secret: PathBuf,
    /// Output file for the signature
    #[arg(short, long, value_name = "FILE")]
    out: PathBuf,
}

pub(super) async fn run(context: &Context, args: RecoverArgs) -> Result<(), CliError> {
    let target = Target::open(context, &args.target.tenant).await?;
    let key = target.requested(&args.target.fingerprint)?;
    let (text, change) =
        (format!("all keys replaced with the {} of {}", key.kind(), key.subject), Change::Recover(key));
    let statement = target.signers.statement(&change);
    let signature = match (args.root_secret, args.signature) {
        (Some(path), _) => read_root(context, &path, &path)?.sign(&statement)?,
        (_, Some(path)) => hex_fixed(files::read_text(&path)?.trim()).ok_or_else(|| {
            CliError::Usage(format!("{} is not a signature from `assent keys signers`", path.display()))
        })?,
        (None, None) => {
            let out = args.out.unwrap_or_default();
            files::write_public(&out, statement.as_bytes())?;
            let next = format!("assent keys signers {} --root-secret FILE --out FILE", out.display());
            return context
                .out()
                .emit(&json!({"statement": out}), || format!("statement written; sign it with `{next}`"));
        }
    };
    target.submit(context, change, Authority::Root(signature), &text).await?;
    warn(&format!(
        "Every verifier reports this recovery. Auditors who pin the first key must add: --approver-key {}={}",
        target.signers.response.tenant, args.target.fingerprint
    ));
    Ok(())
}

/// Signs a statement offline. Any other text is refused, because the root key also endorses nodes and registers operators.
pub fn sign(context: &Context, args: &SignArgs) -> Result<(), CliError> {
    let text = files::read_text(&args.statement)?;
    let lines: Vec<&str> = text.trim().lines().collect();
    if !matches!(*lines, ["assent/signers/1", _, _, _, change] if change.starts_with("recover ")) {
        let file = args.statement.display();
        return Err(CliError::Usage(format!("{file} is not a statement from `assent signer recover --out`")));
    }
    let (statement, root) = (lines.join("\n") + "\n", read_root(context, &args.root_secret, &args.out)?);
    files::write_public(&args.out, format!("{}\n", hex::encode(root.sign(&statement)?)).as_bytes())?;
    root.warn(&args.root_secret);
    context.out().emit(&json!({"statement": statement, "signature": args.out}), || {
        format!(
            "{}\nsigned; give {} to `assent signer recover` as --signature",
            plain_lines(&statement),
            args.out.display()
        )
    })
}
