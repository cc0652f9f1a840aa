//! Signing that a ledger is gone on with by other nodes than before.

use std::path::PathBuf;

use assent_ledger::lineage::LineageNote;
use clap::Args;
use serde_json::json;

use super::root::read_root;
use crate::connection::context::Context;
use crate::files;
use crate::terminal::output::{CliError, fields};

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
}

pub fn run(context: &Context, args: &LineageArgs) -> Result<(), CliError> {
    let bad = |what: &dyn core::fmt::Display| CliError::Usage(format!("{}: {what}", args.lineage.display()));
    let lineage = LineageNote::parse(&files::read(&args.lineage)?).map_err(|e| bad(&e))?.lineage;
    if lineage.number == 0 {
        return Err(bad(&"this is the ledger's first lineage, which needs no signature"));
    }
    let root = read_root(context, &args.root_secret, &args.out)?;
    let signed = LineageNote { signature: Some(root.sign(&lineage.to_string())?), lineage: lineage.clone() };
    root.warn(&args.root_secret);
    files::write_public(&args.out, signed.to_string().as_bytes())?;
    let nodes: Vec<String> =
        lineage.founders.iter().map(|founder| format!("{} ({})", founder.name, founder.node)).collect();
    let value = json!({
        "origin": lineage.origin.as_str(), "lineage": lineage.number, "size": lineage.size.to_string(),
        "root": lineage.root.to_string(), "nodes": nodes, "file": args.out,
        "lost_up_to": lineage.lost.map(|lost| lost.size.to_string()),
    });
    context.out().emit(&value, || {
        fields(&[
            ("origin", lineage.origin.to_string()),
            ("lineage", lineage.number.to_string()),
            ("resumes at", format!("{} entries, root {}", lineage.size, lineage.root)),
            (
                "lost",
                lineage.lost.map_or("nothing that was anchored".to_owned(), |lost| {
                    format!("entries {} to {}", lineage.size, lost.size.0.saturating_sub(1))
                }),
            ),
            ("nodes", nodes.join(", ")),
            ("signed", args.out.display().to_string()),
        ])
    })
}
