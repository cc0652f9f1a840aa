//! `assent console`: starts `assent-console` on the local or configured ledger, signed in as the user.

use std::ffi::OsString;
use std::fs::{self, DirBuilder};
use std::io::ErrorKind;
use std::net::SocketAddr;
use std::os::unix::fs::DirBuilderExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use assent_ledger::hash::sha256;
use assent_sdk::settings::Settings;
use assent_sdk::{Client, ClientError, v1};
use clap::Args;
use serde_json::json;

use crate::connection::context::Context;
use crate::connection::credentials::LocalRole;
use crate::connection::local_node::LocalNode;
use crate::files;
use crate::terminal::output::{CliError, cannot, warn};

const PROGRAM: &str = "assent-console";

/// Options of the console.
#[derive(Debug, Args)]
#[command(after_help = "The console runs until you press Ctrl-C. Run the command again for another one-time link.")]
pub struct ConsoleArgs {
    /// Print the one-time link without opening the browser
    #[arg(long)]
    no_open: bool,
    /// Address to listen on [default: 127.0.0.1:7480, or a free port if that one is taken]
    #[arg(long, value_name = "IP:PORT")]
    listen: Option<SocketAddr>,
    /// Token for the index and for notifications [default: a new monitor credential if you may issue one, or else your own]
    #[arg(long, value_name = "FILE")]
    monitor_token_file: Option<PathBuf>,
    /// More flags for assent-console, such as --notify FILE
    #[arg(last = true, value_name = "FLAG")]
    flags: Vec<OsString>,
}

/// Replaces this process with the console; returns only on failure.
pub async fn run(context: &Context, args: ConsoleArgs) -> Result<(), CliError> {
    // First, so that no node is started and no credential is issued in vain.
    let program = files::find_program(PROGRAM)?;
    if context.is_local() {
        LocalNode::of_user()?.client().await?;
    }
    let settings = context.settings()?;
    let own = settings.token_file.clone().ok_or_else(|| {
        CliError::Usage("no token_file is configured; give --token-file, to sign in with that credential".to_owned())
    })?;
    let client = context.client()?;
    // Also without a quorum, when the Cluster page is needed most.
    let me = client.whoami_stale(context.deadline()).await?;
    let local = context.picking_node("");
    let mut tokens = Vec::from_iter(
        local.iter().flat_map(|node| [LocalRole::Admin, LocalRole::Approver].map(|role| node.path(role.file()))),
    );
    tokens.push(own.clone());
    let directory = state_directory(context, local.is_some())?;
    let monitor = match args.monitor_token_file {
        Some(file) => file,
        // A sign-in must not leave a credential that outlasts it.
        None if context.sign_in(&settings).is_some() => own,
        None => monitor_token(context, &client, &me, &directory).await?.unwrap_or(own),
    };
    // The console follows the local node's own file, which changes when the node restarts on another port.
    let config =
        context.own_node().map_or_else(|| write_config(&settings, &directory), |node| Ok(node.client_config()))?;

    let mut command = Command::new(&program);
    command.arg("--config").arg(config).arg("--data-dir").arg(&directory).arg("--monitor-token-file").arg(monitor);
    command.args(tokens.into_iter().flat_map(|token| ["--sign-in".into(), token]));
    command.args(args.listen.map(|address| format!("--listen={address}"))).args((!args.no_open).then_some("--open"));
    if std::env::var_os("ASSENT_LOG").is_none() {
        command.env("ASSENT_LOG", "warn");
    }
    let error = command.args(args.flags).exec();
    Err(CliError::Failed(format!("cannot start {}: {error}", program.display())))
}

/// One directory for each credential, so that a second start finds the console that signs in as the same person.
fn state_directory(context: &Context, has_all_local_roles: bool) -> Result<PathBuf, CliError> {
    let data = files::data_folder()
        .ok_or_else(|| CliError::Usage("there is no home directory; set XDG_DATA_HOME".to_owned()))?;
    let id =
        sha256(&[b"assent console/1\n", context.token()?.as_bytes(), &[u8::from(has_all_local_roles)]]).to_string();
    let directory = data.join("console").join(id.get(..16).unwrap_or_default());
    DirBuilder::new().recursive(true).mode(0o700).create(&directory).map_err(cannot("write", &directory))?;
    Ok(directory)
}

/// Writes the settings after the flags were applied. JSON's strings and arrays of strings are valid TOML.
fn write_config(settings: &Settings, directory: &Path) -> Result<PathBuf, CliError> {
    let absolute = |path: &Option<PathBuf>| {
        json!(path.as_ref().and_then(|path| Some(std::path::absolute(path).ok()?.to_str()?.to_owned())))
    };
    let values = [
        ("endpoints", json!(settings.endpoints)),
        ("ca", absolute(&settings.ca)),
        ("cert", absolute(&settings.cert)),
        ("key", absolute(&settings.key)),
        ("root_key", json!(settings.pinned()?.map(|(_, key)| key.to_string()))),
        ("origin", json!(settings.origin)),
        ("domain", json!(settings.domain)),
    ];
    let text: String =
        values.iter().filter(|(_, value)| !value.is_null()).map(|(key, value)| format!("{key} = {value}\n")).collect();
    let file = directory.join("client.toml");
    if fs::read_to_string(&file).ok().as_ref() != Some(&text) {
        fs::write(&file, text).map_err(cannot("write", &file))?;
    }
    Ok(file)
}

/// The token of this console's monitor credential, which is issued if the user may do so. `None` if there is none.
async fn monitor_token(
    context: &Context,
    client: &Client,
    me: &v1::WhoamiResponse,
    directory: &Path,
) -> Result<Option<PathBuf>, CliError> {
    let file = directory.join("monitor.token");
    if file.exists() {
        match context.client_with(file.clone())?.whoami_stale(context.deadline()).await {
            Err(ClientError::Refused { code, .. }) if code == "UNAUTHENTICATED" => {}
            _ => return Ok(Some(file)),
        }
    }
    if !matches!(me.role.as_str(), "operator" | "tenant-admin") {
        return Ok(None);
    }
    // Written before it is registered, so that a crash leaves no credential whose token is lost.
    let line = files::hex_line(&*files::random()?);
    fs::remove_file(&file).or_else(|error| {
        if error.kind() == ErrorKind::NotFound { Ok(()) } else { Err(cannot("write", &file)(error)) }
    })?;
    files::write_secret(&file, &line)?;
    let name = format!("console-{}", hex::encode(files::random()?.get(..4).unwrap_or_default()));
    let request = v1::RegisterCredentialRequest {
        tenant: me.tenant.clone(),
        name: name.clone(),
        token_hash: sha256(&[line.trim_ascii_end()]).as_bytes().to_vec().into(),
        role: "monitor".to_owned(),
        ..Default::default()
    };
    match client.register_credential(request, context.deadline()).await {
        Ok(_) if context.is_local() => {}
        Ok(_) => warn(&format!(
            "Issued the credential {name} in tenant {} for the console's index. It reads entries, never payloads, and is valid until revoked.",
            me.tenant
        )),
        Err(error) => {
            warn(&format!("warning: no monitor credential was issued, so the index uses your own: {error}"));
            return Ok(None);
        }
    }
    Ok(Some(file))
}
