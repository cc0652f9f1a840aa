//! The parts of the console that follow the ledger with its own credential: the index, the notifier, and their metrics.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use axum::Router;
use axum::routing::get;
use futures::future::{OptionFuture, join};
use tokio::net::TcpListener;
use tokio::task::JoinHandle;

use crate::api::streams::Streams;
use crate::app::App;
use crate::config::Config;
use crate::error::StartError;
use crate::index::Index;
use crate::notify::Notifier;
use crate::{listen, metrics};

/// The flags of the index and the notifier.
#[derive(Debug, clap::Args)]
pub struct Options {
    /// Days of activity that the index keeps, 1 to 3650; an increase rebuilds the index
    #[arg(long, value_name = "DAYS", default_value = "30", value_parser = clap::value_parser!(u32).range(1..=3650))]
    pub index_days: u32,
    /// Send notifications to the webhooks, chat channels and e-mail addresses that this TOML file lists
    #[arg(long, value_name = "FILE", requires_all = ["monitor_token_file", "data_dir"])]
    pub notify: Option<PathBuf>,
    /// Serve Prometheus metrics at /metrics on this address, without authentication
    #[arg(long, value_name = "IP:PORT")]
    pub metrics_listen: Option<SocketAddr>,
}

/// The index, the notifier and the open event streams.
pub(crate) struct Followers {
    /// `None` without a credential.
    pub(crate) index: Option<Index>,
    /// `None` without `--notify`.
    pub(crate) notifier: Option<Arc<Notifier>>,
    pub(crate) streams: Streams,
}

impl Followers {
    /// Reads the configured files. Nothing is followed or sent before [`start`].
    pub(crate) fn new(config: &Config, public_url: &str) -> Result<Followers, StartError> {
        let (options, directory) = (&config.followers, config.data_dir.as_deref());
        let index = config.monitor_token_file.as_ref().map(|_| Index::new(directory, options.index_days)).transpose();
        let index = index.map_err(|error| StartError(format!("cannot create the index: {error}; check --data-dir")))?;
        let shared = config.oidc.shared_dir.as_deref();
        let open =
            |(file, directory)| Notifier::open(file, directory, shared, public_url).map(Arc::new).map_err(StartError);
        let notifier = options.notify.as_deref().zip(directory).map(open).transpose()?;
        Ok(Followers { index, notifier, streams: Streams::default() })
    }
}

/// Starts the background tasks. They end when the console shuts down.
pub(crate) async fn start(app: &App) -> Result<JoinHandle<()>, StartError> {
    if let Some(address) = app.config().followers.metrics_listen {
        let failed = |error| StartError(format!("cannot listen on {address} for --metrics-listen: {error}"));
        let socket = TcpListener::bind(address).await.map_err(failed)?;
        let router = Router::new().route("/metrics", get(metrics::serve)).with_state(app.clone());
        tokio::spawn(listen::serve(socket, None, router, app.stopping().clone()));
    }
    let app = app.clone();
    Ok(tokio::spawn(async move {
        let Followers { index, notifier, .. } = app.followers();
        let index = OptionFuture::from(index.as_ref().map(|index| index.run(|| app.monitor())));
        let notifier = OptionFuture::from(notifier.as_ref().map(|notifier| notifier.run(|| app.monitor())));
        app.stopping().run_until_cancelled(join(index, notifier)).await;
    }))
}
