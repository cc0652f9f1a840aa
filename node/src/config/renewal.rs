//! Certificate renewal without a restart: the issuer replaces the files, and new connections use them.

use std::time::Duration;

use crate::config::tls::{TlsMaterial, date};
use crate::support::shutdown::Shutdown;

/// How often the files are looked at; certificates that are issued automatically hold for an hour or longer.
const LOOK_EVERY: Duration = Duration::from_secs(10);

/// Looks at the files until the node stops. What is wrong is said once, until it changes.
pub(crate) async fn watch(tls: TlsMaterial, shutdown: Shutdown) {
    let mut said = None;
    loop {
        let files = tls.clone();
        let renewed = tokio::task::spawn_blocking(move || files.renew()).await;
        let wrong = match renewed {
            Ok(Ok(renewed)) => {
                if renewed {
                    let until = tls.ends().map(date).unwrap_or_default();
                    tracing::info!(until, "the certificates were renewed; new connections use them");
                }
                tls.trouble()
            }
            Ok(Err(error)) => Some(format!("cannot use the new certificates, so the old ones stay in use: {error}")),
            Err(error) => Some(error.to_string()),
        };
        if wrong != said {
            if let Some(wrong) = &wrong {
                tracing::warn!("{wrong}");
            }
            said = wrong;
        }
        if !shutdown.sleep(LOOK_EVERY).await {
            return;
        }
    }
}
