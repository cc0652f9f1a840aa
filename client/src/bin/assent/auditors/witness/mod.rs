//! `assent witness`: a witness of c2sp.org/tlog-witness. It sees sizes and roots only, and never cosigns two histories of one ledger.

mod state;

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use assent_ledger::keys::{Algorithm, PublicKey};
use assent_ledger::limits::ATTESTATION_BYTES_MAX;
use assent_ledger::note::NoteKey;
use assent_ledger::saved;
use assent_ledger::witness::WitnessRefusal;
use axum::body::Bytes;
use axum::extract::{DefaultBodyLimit, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use clap::Subcommand;
use hyper_util::rt::TokioIo;
use hyper_util::service::TowerToHyperService;
use serde_json::json;

use crate::connection::context::Context;
use crate::files;
use crate::terminal::output::{CliError, warn};
use state::{NotCosigned, WitnessState};

/// Connections at once; more wait.
const CONNECTIONS_MAX: usize = 512;
/// How long a connection may take for its one request.
const CONNECTION_LIFE: Duration = Duration::from_secs(10);

/// Commands of and about witnesses.
#[derive(Debug, Subcommand)]
pub enum Witness {
    /// Print this ledger's verifier key, which a witness needs
    LogKey {
        /// File with the public log key
        #[arg(value_name = "PUB")]
        file: PathBuf,
    },
    /// Run a witness and print its verifier key; needs no node or credential
    Run {
        /// Name of the witness, such as witness.example.org
        #[arg(long)]
        name: String,
        /// Verifier key of a ledger to witness; repeatable
        #[arg(long = "log", value_name = "KEY", required = true)]
        logs: Vec<NoteKey>,
        /// Listen address (plain HTTP)
        #[arg(long, value_name = "HOST:PORT", default_value = "127.0.0.1:7380")]
        listen: String,
        /// Directory for the witness's key, generated on first start, and each ledger's latest checkpoint
        #[arg(value_name = "DIR")]
        folder: PathBuf,
    },
}

pub async fn run(context: &Context, command: Witness) -> Result<(), CliError> {
    match command {
        Witness::LogKey { file } => log_key(context, &file),
        Witness::Run { name, logs, listen, folder } => {
            serve(context, WitnessState::open(folder, &name, logs)?, &listen).await
        }
    }
}

fn log_key(context: &Context, file: &Path) -> Result<(), CliError> {
    // A secret key looks like a public one, and what is printed here goes to others.
    let text = saved::text(&files::read(file)?)
        .filter(|_| file.extension().is_some_and(|end| end.eq_ignore_ascii_case("pub")));
    let public = text.and_then(|text| text.trim().to_ascii_lowercase().parse::<PublicKey>().ok());
    let public =
        public.ok_or_else(|| CliError::Usage(format!("{} is not a public key; give log.pub", file.display())))?;
    let key = NoteKey::new(context.pinned()?.0.as_str(), Algorithm::Ed25519, public);
    let key = key.map_err(|error| CliError::Usage(error.to_string()))?.to_string();
    context.out().emit(&json!({"key": key}), || key.clone())
}

async fn serve(context: &Context, state: WitnessState, listen: &str) -> Result<(), CliError> {
    let failed = |error| CliError::Failed(format!("cannot listen on {listen}: {error}"));
    let listener = tokio::net::TcpListener::bind(listen).await.map_err(failed)?;
    let (url, key) = (format!("http://{}", listener.local_addr().map_err(failed)?), state.public.to_string());
    context
        .out()
        .emit(&json!({"url": url, "key": key}), || format!("[[anchor.witness]]\nurl = {url:?}\nkey = {key:?}"))?;
    let routes = axum::Router::new().route("/add-checkpoint", axum::routing::post(add_checkpoint));
    let routes = routes.layer(DefaultBodyLimit::max(ATTESTATION_BYTES_MAX)).with_state(Arc::new(Mutex::new(state)));
    let room = Arc::new(tokio::sync::Semaphore::new(CONNECTIONS_MAX));
    while let Ok(place) = room.clone().acquire_owned().await {
        let Ok((stream, _)) = listener.accept().await else {
            // No file is left, or the caller has gone.
            tokio::time::sleep(CONNECTION_LIFE / 100).await;
            continue;
        };
        let (stream, service) = (TokioIo::new(stream), TowerToHyperService::new(routes.clone()));
        let served = hyper::server::conn::http1::Builder::new().keep_alive(false).serve_connection(stream, service);
        tokio::spawn(async move {
            let _ = tokio::time::timeout(CONNECTION_LIFE, served).await;
            drop(place);
        });
    }
    Ok(())
}

async fn add_checkpoint(State(state): State<Arc<Mutex<WitnessState>>>, body: Bytes) -> Response {
    // One at a time: of two requests that both fit the last checkpoint, only one may pass.
    let added = tokio::task::spawn_blocking(move || Some(state.lock().ok()?.add(&body))).await;
    let refusal = match added.ok().flatten() {
        Some(Ok(line)) => return line.into_response(),
        Some(Err(NotCosigned::Refused(refusal))) => refusal,
        Some(Err(NotCosigned::Disk(error))) => {
            warn(&format!("the checkpoint was not cosigned: {error}"));
            return StatusCode::INTERNAL_SERVER_ERROR.into_response();
        }
        None => return StatusCode::INTERNAL_SERVER_ERROR.into_response(),
    };
    refusal_response(refusal)
}

fn refusal_response(refusal: WitnessRefusal) -> Response {
    let status = match refusal {
        WitnessRefusal::OtherSize(size) => {
            return (StatusCode::CONFLICT, [("content-type", "text/x.tlog.size")], format!("{size}\n")).into_response();
        }
        WitnessRefusal::Malformed => StatusCode::BAD_REQUEST,
        WitnessRefusal::NotSigned => StatusCode::FORBIDDEN,
        WitnessRefusal::UnknownLog => StatusCode::NOT_FOUND,
        WitnessRefusal::OtherRoot(_) | WitnessRefusal::Inconsistent => StatusCode::UNPROCESSABLE_ENTITY,
    };
    (status, format!("{refusal}\n")).into_response()
}

#[cfg(test)]
mod tests {
    use assent_ledger::ids::TreeSize;

    use super::*;

    #[test]
    fn only_a_wrong_old_size_is_a_conflict_that_the_log_can_retry() {
        assert_eq!(refusal_response(WitnessRefusal::OtherSize(TreeSize(2))).status(), 409);
        assert_eq!(refusal_response(WitnessRefusal::OtherRoot(TreeSize(2))).status(), 422);
        assert_eq!(refusal_response(WitnessRefusal::Inconsistent).status(), 422);
    }
}
