//! Receiving the provider's redirect: on a loopback port (RFC 8252), or pasted from a browser on another machine.

use std::io::BufRead;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::sync::Arc;

use assent_login::{Attempt, LoginError, Provider, Secret, Tokens, open_browser};
use axum::Router;
use axum::http::{StatusCode, Uri};
use axum::routing::get;
use reqwest::Url;
use tokio::net::TcpListener;
use tokio::sync::{mpsc, watch};

use crate::terminal::output::{CliError, warn};

const DEFAULT_URL: &str = "http://127.0.0.1/callback";
const RECEIVED: &str = "Assent has received the response. Close this tab; the terminal shows the result.";

/// The receiver of the provider's responses to one or more attempts.
pub struct Redirect {
    uri: String,
    is_pasted: bool,
    current: watch::Sender<Arc<Attempt>>,
    responses: mpsc::Receiver<String>,
}

impl Redirect {
    /// Accepts responses at a loopback URL and, if `is_pasted`, on standard input.
    pub async fn listen(url: Option<&str>, is_pasted: bool) -> Result<Redirect, CliError> {
        let (listener, uri) = bind(url).await?;
        let (current, attempts) = watch::channel(new_attempt(&uri)?);
        Ok(Redirect { uri, is_pasted, current, responses: receive(listener, attempts, is_pasted) })
    }

    /// Makes one attempt.
    pub async fn sign_in(&mut self, provider: &Provider<'_>) -> Result<Tokens, LoginError> {
        let attempt = new_attempt(&self.uri)?;
        self.current.send_replace(attempt.clone());
        // A browser may have repeated the response to the previous attempt.
        while self.responses.try_recv().is_ok() {}
        let url = provider.authorization_url(&attempt)?;
        warn(&format!("Sign in at: {url}"));
        if self.is_pasted {
            warn("A browser on another machine ends at a page that does not load. Paste that page's address here.");
        } else {
            warn("If your browser is on another machine, start again with --device or --no-open.");
            open_browser(&url);
        }
        provider.redeem(&attempt, &self.responses.recv().await.unwrap_or_default()).await
    }
}

fn new_attempt(uri: &str) -> Result<Arc<Attempt>, LoginError> {
    Ok(Arc::new(Attempt::new(&Secret::random()?, "", uri.to_owned())))
}

/// Listens at a redirect URL, on a free port if it names none. Returns the URL with the port.
async fn bind(url: Option<&str>) -> Result<(TcpListener, String), CliError> {
    let wrong = || {
        CliError::Usage("--redirect-url must begin with http://127.0.0.1, http://localhost or http://[::1]".to_owned())
    };
    let mut url = Url::parse(url.unwrap_or(DEFAULT_URL)).map_err(|_| wrong())?;
    let address: IpAddr = match (url.scheme(), url.host_str()) {
        ("http", Some("127.0.0.1" | "localhost")) => Ipv4Addr::LOCALHOST.into(),
        ("http", Some("[::1]")) => Ipv6Addr::LOCALHOST.into(),
        _ => return Err(wrong()),
    };
    let failed = |error| CliError::Failed(format!("cannot listen at {url}: {error}"));
    let listener = TcpListener::bind((address, url.port().unwrap_or(0))).await.map_err(failed)?;
    let port = listener.local_addr().map_err(failed)?.port();
    url.set_port(Some(port)).map_err(|()| wrong())?;
    Ok((listener, url.into()))
}

/// The queries of the responses to the current attempt. Other requests are refused, because any web page can send one.
fn receive(listener: TcpListener, attempt: watch::Receiver<Arc<Attempt>>, reads_input: bool) -> mpsc::Receiver<String> {
    let (sender, responses) = mpsc::channel(1);
    let offer =
        move |query: &str| attempt.borrow().check_state(query).map(|()| drop(sender.try_send(query.to_owned())));
    if reads_input {
        let offer = offer.clone();
        // Not a task: the runtime would wait for the blocked read when the command exits.
        std::thread::spawn(move || {
            for line in std::io::stdin().lock().lines().map_while(Result::ok).filter(|line| !line.trim().is_empty()) {
                if let Err(error) =
                    offer(Url::parse(line.trim()).ok().as_ref().and_then(Url::query).unwrap_or_default())
                {
                    warn(&format!("{error}; paste the whole address"));
                }
            }
        });
    }
    let page = move |uri: Uri| {
        std::future::ready(match offer(uri.query().unwrap_or_default()) {
            Ok(()) => (StatusCode::OK, RECEIVED.to_owned()),
            Err(error) => (StatusCode::BAD_REQUEST, error.to_string()),
        })
    };
    tokio::spawn(axum::serve(listener, Router::new().fallback(get(page))).into_future());
    responses
}
