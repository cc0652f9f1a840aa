//! `assent keys operator`: signs, offline, the statement that registers a new operator.

use std::path::PathBuf;

use assent_ledger::hash::sha256;
use assent_ledger::ids::Time;
use assent_ledger::json::Value;
use assent_ledger::recovery::operator_text;
use assent_time::{Unit, parse_in};
use clap::Args;
use serde_json::json;

use super::endorse;
use super::root::read_root;
use crate::connection::context::Context;
use crate::files;
use crate::terminal::clock;
use crate::terminal::output::{CliError, fields};

/// Ten years.
const TTL_HOURS_MAX: u64 = 87_600;

/// A new operator.
#[derive(Debug, Args)]
pub struct OperatorArgs {
    /// File with the SECRET root key, or with a reference to it from `assent keys root --kms KEY`
    #[arg(long, alias = "root", value_name = "FILE")]
    root_secret: PathBuf,
    /// Origin (name) of the ledger
    #[arg(long, value_name = "ORIGIN")]
    origin: String,
    /// Name of the new credential; it must never have been used in the system tenant
    #[arg(long)]
    name: String,
    /// How long the statement can be submitted; the credential itself does not expire
    #[arg(long, value_name = "DURATION", default_value = "24h")]
    #[arg(value_parser = |text: &str| parse_in(text, Unit::Seconds, 1..=TTL_HOURS_MAX * 3_600))]
    ttl: u64,
    /// The former spelling of --ttl, in hours
    #[arg(long, hide = true, conflicts_with = "ttl")]
    #[arg(value_parser = |text: &str| parse_in(text, Unit::Hours, 1..=TTL_HOURS_MAX))]
    valid_hours: Option<u64>,
    /// Output file for the new token, which is secret
    #[arg(long, value_name = "FILE")]
    token_out: PathBuf,
    /// Output file for the statement
    #[arg(short, long, value_name = "FILE")]
    out: PathBuf,
}

pub fn run(context: &Context, args: &OperatorArgs) -> Result<(), CliError> {
    let origin = endorse::origin(&args.origin)?;
    let root = read_root(context, &args.root_secret, &args.out)?;
    if args.out == args.token_out {
        return Err(CliError::Usage("--out and --token-out must be different files".to_owned()));
    }
    files::refuse_existing([args.out.as_path(), args.token_out.as_path()])?;
    let ttl = args.valid_hours.map_or(args.ttl, |hours| hours * 3_600);
    let expires = Time((clock::now().unix_seconds() + ttl) * 1_000_000);
    let token = files::hex_line(&*files::random()?);
    let token_hash = sha256(&[token.trim_ascii_end()]);
    let signature = root.sign(&operator_text(&origin, &args.name, &token_hash, expires))?;
    let statement = Value::map([
        ("expires", Value::decimal(expires.0)),
        ("name", Value::str(args.name.as_str())),
        ("signature", Value::hex(&signature)),
        ("token_hash", Value::from(token_hash)),
    ]);
    let mut bytes = statement.to_bytes().map_err(|e| CliError::Usage(e.to_string()))?;
    bytes.push(b'\n');
    root.warn(&args.root_secret);
    files::write_secret(&args.token_out, &token)?;
    files::write_public(&args.out, &bytes)?;
    let value = json!({"name": args.name, "statement": args.out, "token_file": args.token_out});
    context.out().emit(&value, || {
        fields(&[
            ("operator", args.name.clone()),
            ("token", args.token_out.display().to_string()),
            ("submit", format!("assent credential recover {}, before {expires}", args.out.display())),
        ])
    })
}
