//! The console's Prometheus metrics.

use std::fmt::Write;

use axum::extract::State;
use axum::http::header::CONTENT_TYPE;
use axum::response::IntoResponse;

use crate::api::error::ApiError;
use crate::app::App;
use crate::index::Phase;
use crate::index::query::Scope;
use crate::notify::EndpointStatus;

/// The text of a scrape.
#[derive(Default)]
struct Exposition(String);

impl Exposition {
    /// Adds a metric with a sample for each set of labels.
    fn add(&mut self, name: &str, help: &str, samples: impl IntoIterator<Item = (String, u64)>) {
        let kind = if name.ends_with("_total") { "counter" } else { "gauge" };
        let _ = writeln!(self.0, "# HELP assent_console_{name} {help}\n# TYPE assent_console_{name} {kind}");
        for (labels, value) in samples {
            let _ = writeln!(self.0, "assent_console_{name}{labels} {value}");
        }
    }

    fn gauge(&mut self, name: &str, help: &str, value: u64) {
        self.add(name, help, [(String::new(), value)]);
    }
}

pub(crate) async fn serve(State(app): State<App>) -> Result<impl IntoResponse, ApiError> {
    let (followers, mut text) = (app.followers(), Exposition::default());
    text.gauge("event_streams", "Open event streams.", followers.streams.count() as u64);
    if let Some(status) = followers.index.as_ref().map(|index| index.status(&Scope::All)) {
        text.gauge("index_live", "Whether the index follows new entries.", (status.state == Phase::Live).into());
        text.gauge("index_position", "Position after the last indexed entry.", status.position);
        text.gauge("index_lag_seconds", "Time by which the index is behind the ledger.", status.lag_seconds);
    }
    if let Some(notifier) = &followers.notifier {
        text.gauge("notifier_live", "Whether the notifier follows new entries.", notifier.is_live().into());
        let endpoints = notifier.status(None).await.map_err(|error| ApiError::internal(error.to_string()))?;
        // An endpoint's name has no character that needs escaping.
        let each = |value: fn(&EndpointStatus) -> u64| {
            endpoints.iter().map(move |endpoint| (format!("{{endpoint=\"{}\"}}", endpoint.name), value(endpoint)))
        };
        text.add("notifications_pending", "Queued messages.", each(|endpoint| endpoint.pending));
        text.add("notifications_failing", "Whether the last attempt failed.", each(|endpoint| endpoint.failing.into()));
        text.add("notifications_delivered_total", "Accepted messages.", each(|endpoint| endpoint.delivered));
        text.add(
            "notifications_dropped_total",
            "Messages that overflowed or expired.",
            each(|endpoint| endpoint.dropped),
        );
    }
    Ok(([(CONTENT_TYPE, "text/plain; version=0.0.4")], text.0))
}
