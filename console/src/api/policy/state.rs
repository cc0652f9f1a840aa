//! The state that the policy routes share, and the limits on their work.

use std::sync::Arc;

use assent_authoring::AuthoringError;
use axum::Extension;
use axum::http::StatusCode;
use tokio::sync::{Mutex, Semaphore};

use super::history::Histories;
use crate::api::error::ApiError;
use crate::limits::{ANALYSES_MAX, ANALYSIS_TIMEOUT, COMPILATIONS_MAX, LEDGER_TIMEOUT};
use crate::session::Person;

/// The extractor of [`PolicyState`].
pub type Shared = Extension<Arc<PolicyState>>;

/// Caches and permits.
pub struct PolicyState {
    pub histories: Arc<Histories>,
    /// Held from the check of the active bundle until the activation, so that this console's activations cannot interleave.
    pub activating: Mutex<()>,
    compilations: Arc<Semaphore>,
    analyses: Semaphore,
}

impl PolicyState {
    pub fn new(histories: Arc<Histories>) -> PolicyState {
        PolicyState {
            histories,
            activating: Mutex::new(()),
            compilations: Arc::new(Semaphore::new(COMPILATIONS_MAX)),
            analyses: Semaphore::new(ANALYSES_MAX),
        }
    }

    /// Compiles or compares bundles off the async threads. The work keeps its permit even if the browser leaves.
    pub async fn compute<T: Send + 'static>(&self, work: impl FnOnce() -> T + Send + 'static) -> Result<T, ApiError> {
        let permit = tokio::time::timeout(LEDGER_TIMEOUT, self.compilations.clone().acquire_owned()).await;
        let permit = permit.map_err(|_| busy("the console is compiling other policies; try again"))?;
        let task = tokio::task::spawn_blocking(move || (work(), permit).0);
        task.await.map_err(|error| ApiError::internal(error.to_string()))
    }

    /// Runs a preview or a suggestion until it ends, times out, or the person's session ends.
    pub async fn analyse<T>(
        &self,
        person: &Person,
        work: impl Future<Output = Result<T, AuthoringError>>,
    ) -> Result<T, ApiError> {
        let permit = self.analyses.try_acquire();
        let _permit = permit.map_err(|_| busy("other previews or suggestions are running; try again in a minute"))?;
        let result = tokio::select! {
            result = tokio::time::timeout(ANALYSIS_TIMEOUT, work) => result,
            () = person.ended() => return Err(ApiError::signed_out()),
        };
        let too_long = |_| ApiError::unavailable("this took too long; choose a shorter period, or use `assent policy`");
        result.map_err(too_long)?.map_err(|error| match error {
            AuthoringError::Client(error) => error.into(),
            AuthoringError::Forbidden => ApiError::forbidden(error.to_string()),
            AuthoringError::Request(message) => ApiError::bad_request(message),
            AuthoringError::Failed(message) => ApiError::conflict(message),
        })
    }
}

fn busy(message: &str) -> ApiError {
    ApiError::new(StatusCode::TOO_MANY_REQUESTS, "busy", message)
}
