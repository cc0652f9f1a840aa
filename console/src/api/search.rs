//! The query parameters of the index's routes, and the scope in which a person may search.

use std::collections::BTreeMap;

use assent_ledger::ids::Time;
use axum::extract::FromRequestParts;
use axum::http::StatusCode;
use axum::http::request::Parts;
use serde::de::DeserializeOwned;
use serde::de::value::{Error, StrDeserializer};

use super::error::ApiError;
use super::extract::Query;
use crate::app::App;
use crate::feed::{database, now};
use crate::index::limits::{FILTER_BYTES_MAX, MINUTE};
use crate::index::query::{Filter, Scope, Snapshot};
use crate::session::{Person, Role};

/// A signed-in person's request to the index.
pub(super) struct Search {
    pub(super) app: App,
    pub(super) person: Person,
    pub(super) scope: Scope,
    parameters: BTreeMap<String, String>,
}

impl FromRequestParts<App> for Search {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, app: &App) -> Result<Search, ApiError> {
        let person = Person::from_request_parts(parts, app).await?;
        let Query(mut parameters) = Query::<BTreeMap<String, String>>::from_request_parts(parts, app).await?;
        parameters.retain(|_, value| !value.is_empty());
        if parameters.values().any(|value| value.len() > FILTER_BYTES_MAX) {
            return Err(ApiError::bad_request(format!("a filter is too long; use at most {FILTER_BYTES_MAX} bytes")));
        }
        // The node's rule for entries: every role reads its own tenant's, and these roles of the system tenant read all.
        if person.tenant.is_none() {
            person.require(&[Role::Operator, Role::Auditor, Role::Monitor])?;
        }
        let scope = match parameters.get("tenant") {
            None if person.tenant.is_none() => Scope::All,
            named => Scope::Tenant(person.tenant_for(named.map(String::as_str))?),
        };
        Ok(Search { app: app.clone(), person, scope, parameters })
    }
}

impl Search {
    /// Runs a query of the index in the person's scope.
    pub(super) async fn run<T: Send + 'static>(
        &self,
        query: impl FnOnce(&Snapshot<'_>) -> database::Result<T> + Send + 'static,
    ) -> Result<T, ApiError> {
        let off = "this console has no index; start it with --monitor-token-file";
        let index = self.app.followers().index.as_ref();
        let index = index.ok_or_else(|| ApiError::new(StatusCode::SERVICE_UNAVAILABLE, "index_off", off))?;
        index.query(self.scope.clone(), query).await.map_err(|error| ApiError::unavailable(error.to_string()))
    }

    pub(super) fn text(&self, name: &str) -> Option<String> {
        self.parameters.get(name).cloned()
    }

    fn parse<T, E: ToString>(&self, name: &str, parse: impl Fn(&str) -> Result<T, E>) -> Result<Option<T>, ApiError> {
        let parsed = self.parameters.get(name).map(|text| parse(text)).transpose();
        parsed.map_err(|error| ApiError::bad_request(format!("invalid {name}: {}", error.to_string())))
    }

    /// A parameter that names a variant of `T`.
    pub(super) fn choice<T: DeserializeOwned>(&self, name: &str) -> Result<Option<T>, ApiError> {
        self.parse(name, |text| T::deserialize(StrDeserializer::<Error>::new(text)))
    }

    pub(super) fn position(&self, name: &str) -> Result<Option<u64>, ApiError> {
        self.parse(name, |text| text.parse().map_err(|_| "give the position of an entry"))
    }

    pub(super) fn limit(&self, (default, max): (usize, usize)) -> Result<usize, ApiError> {
        let parse =
            |text: &str| text.parse().ok().filter(|limit| (1..=max).contains(limit)).ok_or(format!("give 1 to {max}"));
        Ok(self.parse("limit", parse)?.unwrap_or(default))
    }

    /// The filter. Without a start, it covers the `default_span` before its end, or else all retained calls.
    pub(super) fn filter(&self, default_span: Option<u64>) -> Result<Filter, ApiError> {
        let time = |name| self.parse(name, |text| assent_time::parse_time(text, now()));
        let (from, until) = (time("from")?, time("until")?);
        if from.zip(until).is_some_and(|(from, until)| from >= until) {
            return Err(ApiError::bad_request("from is not before until; choose an earlier start"));
        }
        let last = self.parse("last", assent_time::parse_duration)?;
        let span = last.map(|last| u64::try_from(last.as_micros()).unwrap_or(u64::MAX)).or(default_span);
        // On a whole minute, so that lists and charts agree and charts need only rollups.
        let start = span.map(|span| Time(until.unwrap_or_else(now).0.saturating_sub(span) / MINUTE * MINUTE));
        Ok(Filter {
            environment: self.text("environment"),
            agent: self.text("agent"),
            tool: self.text("tool"),
            rule: self.text("rule"),
            verdict: self.choice("verdict")?,
            outcome: self.choice("outcome")?,
            run: self.text("run"),
            text: self.text("q").map(|text| text.trim().to_owned()).filter(|text| !text.is_empty()),
            from: from.or(start),
            until,
        })
    }
}
