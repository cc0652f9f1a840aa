//! The console's life as a process: start, signals and shutdown.

use axum::extract::{Request, State};
use axum::routing::get;
use axum::{Router, middleware};
use tokio::signal::unix::{SignalKind, signal};

use crate::app::App;
use crate::config::Config;
use crate::error::StartError;
use crate::limits::DRAIN_TIMEOUT;
use crate::site::Site;
use crate::{api, assets, followers, guard, launch, listen, tls};

/// Serves until SIGTERM or SIGINT.
pub async fn run(config: Config) -> Result<(), StartError> {
    let listen_for = |kind| signal(kind).map_err(|error| StartError(format!("cannot listen for signals: {error}")));
    let (mut terminate, mut interrupt) = (listen_for(SignalKind::terminate())?, listen_for(SignalKind::interrupt())?);
    // The default limit of some systems is lower than the number of connections.
    let _ = assent_platform::raise_open_files_limit();
    let _lock = match launch::claim(&config).await? {
        launch::Claim::Own(lock) => lock,
        launch::Claim::AlreadyRunning => return Ok(()),
    };
    let files = config.tls_cert.as_deref().zip(config.tls_key.as_deref());
    let tls = files.map(|(chain, key)| tls::acceptor(chain, key)).transpose()?;
    let (socket, address) = listen::bind(config.listen).await?;
    let site = Site::new(address, config.public_url.as_ref(), tls.is_some())?;
    let app = App::new(config, site)?;
    let followers = followers::start(&app).await?;
    let server = tokio::spawn(listen::serve(socket, tls, router(&app)?, app.stopping().clone()));
    let links = launch::announce(&app)?;
    tokio::select! {
        _ = terminate.recv() => {}
        _ = interrupt.recv() => {}
    }
    app.stopping().cancel();
    let _ = tokio::join!(server, followers, links);
    let _ = tokio::time::timeout(DRAIN_TIMEOUT, app.sessions().renewals.write()).await;
    Ok(())
}

fn router(app: &App) -> Result<Router, StartError> {
    let demo = app.config().demo.as_deref().map(api::demo::routes).transpose()?.unwrap_or_default();
    let routes = api::routes(app).merge(demo).fallback(assets::serve);
    let guarded = routes.layer(middleware::from_fn_with_state(app.clone(), guard::guard));
    // Outside the guard, because probes address a pod by its IP. It does not depend on the ledger, whose outage the console must show.
    let routes = guarded.route("/healthz", get(async || "ok\n")).with_state(app.clone());
    // A layer runs after its own router has chosen a route, so the routes are in an inner one.
    Ok(Router::new().fallback_service(routes).layer(middleware::map_request_with_state(app.clone(), strip_base)))
}

/// Removes the path of `--public-url`, unless the proxy has done that.
async fn strip_base(State(app): State<App>, mut request: Request) -> Request {
    let rest = request.uri().path_and_query().and_then(|target| target.as_str().strip_prefix(app.site().base()));
    let rest = rest.filter(|rest| rest.is_empty() || rest.starts_with(['/', '?']));
    if let Some(Ok(uri)) = rest.map(|rest| format!("/{}", rest.strip_prefix('/').unwrap_or(rest)).parse()) {
        *request.uri_mut() = uri;
    }
    request
}
