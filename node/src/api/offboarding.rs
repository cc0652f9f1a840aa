//! Off-boarding a tenant, and its dry run. Reading the bucket's legal holds can outlast a request, so a repeated request continues it.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use assent_kernel::command::{Command, RequestId};
use assent_kernel::decide::{Decision, decide};
use assent_kernel::refusal::Refusal;
use assent_kernel::state::keys::{ApprovalStatus, MemoryRecord};
use assent_kernel::state::{NamedKey, Record, StateKey, StateRead};
use assent_ledger::ids::TenantId;
use assent_proto::v1::{OffboardTenantRequest, OffboardTenantResponse};
use assent_requests::{Ask, field};
use tonic::metadata::MetadataMap;

use super::errors::{self, CallError};
use super::limits::EXAMINED_MAX;
use super::route::Route;
use super::{Api, auth, convert, forward};
use crate::consensus::outcome::ApiError;
use crate::lifecycle::retention::bucket::BucketCheck;
use crate::store::Store;

/// How long one request reads the bucket before it reports its progress.
const SLICE: Duration = Duration::from_secs(1);
/// An unfinished check starts again if no request continues it within this time.
const RESUME_WITHIN: Duration = Duration::from_secs(60);

type ChecksByRequest = BTreeMap<(TenantId, RequestId), (Instant, BucketCheck)>;

/// Unfinished checks of the bucket. Only operators can start one.
#[derive(Default)]
pub(super) struct PendingChecks(Mutex<ChecksByRequest>);

impl PendingChecks {
    fn recent(&self) -> MutexGuard<'_, ChecksByRequest> {
        let mut checks = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        checks.retain(|_, (paused, _)| paused.elapsed() < RESUME_WITHIN);
        checks
    }
}

impl Api {
    pub(super) async fn offboard(
        &self,
        metadata: &MetadataMap,
        request: OffboardTenantRequest,
    ) -> Result<OffboardTenantResponse, CallError> {
        match self.route().await? {
            Route::Here => Ok(self.offboard_here(metadata, request).await?),
            Route::Leader(address) => {
                auth::token_hash_of(metadata)?;
                let mut leader = forward::control(self.forwarder.channel(&address)?);
                Ok(self
                    .forwarder
                    .answer(leader.offboard_tenant(forward::onward(request, metadata)?))
                    .await?
                    .into_inner())
            }
        }
    }

    async fn offboard_here(
        &self,
        metadata: &MetadataMap,
        request: OffboardTenantRequest,
    ) -> Result<OffboardTenantResponse, ApiError> {
        let caller = self.caller(metadata).await?;
        let (tenant, is_dry_run) = (field::tenant("tenant", &request.tenant)?, request.confirm.is_empty());
        if !is_dry_run && request.confirm != request.tenant {
            return Err(convert::wrong(
                "confirm",
                "differs from tenant",
                "the tenant's name, or nothing for a dry run",
            ));
        }
        let (request_id, body) = request.ask()?;
        let command = convert::admitted(Command { request_id, stamp: self.node.stamp(), caller, body })?;
        let decision = decide(self.node.store().view().as_ref(), &command).map_err(|e| errors::refused(&e))?;
        let mut response = OffboardTenantResponse::default();
        if !matches!(decision, Decision::Repeat(_)) {
            let (check, is_complete) = self.check_bucket(&tenant, request_id).await?;
            response.checked_spans = check.spans;
            if !is_complete {
                return Ok(response);
            }
            if let Some(held) = check.held.first() {
                if !is_dry_run {
                    check
                        .record(&self.node.retention())
                        .await
                        .map_err(|error| ApiError::conflict(error.to_string()))?;
                }
                let (from, through) = (held.start, held.end - 1);
                let error = errors::refused(&Refusal::LegalHold { name: String::new() });
                let text =
                    format!("the bucket has a legal hold on the tenant's objects of entries {from} to {through}");
                return Err(errors::with_message(error, text));
            }
        }
        response.complete = true;
        if is_dry_run {
            let store = self.node.store().clone();
            return tokio::task::spawn_blocking(move || count(&store, &tenant, response))
                .await
                .map_err(errors::storage)?;
        }
        let result = self.submit(Command { stamp: self.node.stamp(), ..command }).await?.1;
        Ok(OffboardTenantResponse { recorded: Some(self.recorded(&result)?), ..response })
    }

    /// Continues the request's check, and returns it with whether it is complete.
    async fn check_bucket(&self, tenant: &TenantId, id: RequestId) -> Result<(BucketCheck, bool), ApiError> {
        if self.node.config().anchor.lock.as_ref().is_some_and(|lock| lock.legal_hold) {
            return Err(ApiError::conflict("anchor.lock.legal_hold puts every new object under a legal hold"));
        }
        let (key, started) = ((tenant.clone(), id), Instant::now());
        let paused = self.bucket_checks.recent().remove(&key);
        let mut check = paused.map_or_else(|| BucketCheck::new(tenant.clone(), 0), |(_, check)| check);
        let retention = self.node.retention();
        while check.advance(&retention, u64::MAX).await.map_err(|error| ApiError::conflict(error.to_string()))? {
            if started.elapsed() >= SLICE {
                self.bucket_checks.recent().insert(key, (Instant::now(), check.clone()));
                return Ok((check, false));
            }
        }
        Ok((check, true))
    }
}

/// Counts what the tenant would lose.
fn count(
    store: &Store,
    tenant: &TenantId,
    mut response: OffboardTenantResponse,
) -> Result<OffboardTenantResponse, ApiError> {
    response.entries = store.tenant_entry_count(tenant).map_err(errors::storage)?;
    let kinds: [NamedKey; 3] = [StateKey::Run, StateKey::PendingCall, StateKey::Memory];
    for kind in kinds {
        let mut examined = 0;
        let view = store.view();
        let is_refused = |key: &StateKey| {
            let StateKey::PendingCall(_, id) = key else { return false };
            matches!(view.named(StateKey::Approval, tenant, &[id]).as_deref(), Some(Record::Approval(known)) if known.status == ApprovalStatus::Denied)
        };
        view.scan(&kind(tenant.clone(), String::new()).encode(), &mut |key, record| {
            match &**record {
                Record::Run(run) => {
                    response.open_runs += u64::from(!run.is_closed());
                    response.open_intents += u64::from(run.open_intents);
                }
                Record::PendingCall(_) => response.waiting_calls += u64::from(!is_refused(key)),
                Record::Memory(MemoryRecord::Entry(_)) => response.memory_values += 1,
                _ => {}
            }
            examined += 1;
            examined < EXAMINED_MAX
        });
    }
    Ok(response)
}
