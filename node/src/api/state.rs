//! The service `State`: what holds now, listed from the state that this node has applied.

use std::sync::Arc;

use assent_kernel::command::{Caller, Role};
use assent_kernel::decide::people::Person;
use assent_kernel::decide::{default_limits, effective_limits, is_void};
use assent_kernel::state::keys::{IssuerOptionsRecord, IssuersRecord};
use assent_kernel::state::{Record, StateKey, StateRead};
use assent_ledger::ids::{Seq, TenantId};
use assent_proto::v1;
use assent_proto::v1::ListRequest;
use assent_proto::v1::state_server::State;
use assent_requests::{field, issuer_message_with, quota_infos};
use prost::Message;
use tonic::{Request, Response, Status};

use super::convert::state as write;
use super::limits::{EXAMINED_MAX, PAGE_BYTES_MAX, PAGE_DEFAULT, PAGE_MAX};
use super::scans::{SLICE_ROWS, Scan};
use super::{Api, convert, errors, sees_everything};
use crate::consensus::outcome::ApiError;
use crate::lifecycle::last_use;

/// Serves `State`.
pub struct StateService {
    api: Arc<Api>,
}

impl StateService {
    /// Over what all services share.
    pub fn new(api: Arc<Api>) -> Self {
        StateService { api }
    }

    /// A page of records, written one by one; those that `item` gives nothing for are left out. Says where the next page begins.
    async fn list<T: Message + 'static>(
        &self,
        request: Request<ListRequest>,
        key: fn(TenantId, String) -> StateKey,
        item: impl Fn(&ListRequest, String, Record) -> Option<T> + Copy + Send + 'static,
    ) -> Result<(Vec<T>, String), Status> {
        let (scan, request) = self.scan(request).await?;
        list(&scan, request, key, item).await.map_err(|e| self.api.failed(e))
    }

    /// Authenticates the caller and starts a read.
    async fn scan(&self, request: Request<ListRequest>) -> Result<(Scan, ListRequest), Status> {
        let (metadata, _, request) = request.into_parts();
        Ok((Scan::current(&self.api, &metadata).await.map_err(|e| self.api.failed(e))?, request))
    }
}

/// A page that is being filled, slice by slice.
pub(super) struct Page<T> {
    pub(super) request: ListRequest,
    limit: usize,
    items: Vec<T>,
    bytes: usize,
    looked_at: usize,
    /// Where the next slice, or the next page, begins; empty when the page is complete and the last one.
    pub(super) after: String,
    is_complete: bool,
}

impl<T: Message + 'static> Page<T> {
    /// Runs `step` in one slice after another until it completes the page.
    pub(super) async fn fill(
        scan: &Scan,
        request: ListRequest,
        step: impl Fn(&Api, &mut Self) -> Result<(), ApiError> + Clone + Send + 'static,
    ) -> Result<(Vec<T>, String), ApiError> {
        let (limit, after) = (page_size(request.limit.into())?, request.after.clone());
        let mut page = Page { request, limit, items: Vec::new(), bytes: 0, looked_at: 0, after, is_complete: false };
        while !page.is_complete {
            let step = step.clone();
            page = scan.state_slice(move |api| step(api, &mut page).map(|()| page)).await?;
        }
        Ok((page.items, page.after))
    }

    /// How many rows the next slice reads.
    pub(super) fn rows_wanted(&self) -> usize {
        SLICE_ROWS.min(EXAMINED_MAX - self.looked_at)
    }

    /// Adds the rows of a slice, each with its name.
    pub(super) fn add<R>(&mut self, rows: Vec<(String, R)>, item: impl Fn(&ListRequest, String, R) -> Option<T>) {
        let is_last = rows.len() < self.rows_wanted();
        for (name, row) in rows {
            if self.items.len() == self.limit || self.bytes > PAGE_BYTES_MAX {
                self.is_complete = true;
                return;
            }
            self.looked_at += 1;
            self.after.clone_from(&name);
            let listed = item(&self.request, name, row);
            self.bytes += listed.as_ref().map_or(0, Message::encoded_len);
            self.items.extend(listed);
        }
        if is_last {
            self.after.clear();
        }
        self.is_complete = is_last || self.looked_at == EXAMINED_MAX;
    }
}

/// A page of a tenant's records under one kind of key.
pub(super) async fn list<T: Message + 'static>(
    scan: &Scan,
    request: ListRequest,
    key: fn(TenantId, String) -> StateKey,
    item: impl Fn(&ListRequest, String, Record) -> Option<T> + Copy + Send + 'static,
) -> Result<(Vec<T>, String), ApiError> {
    let tenant = tenant_of(&request.tenant, &scan.caller)?;
    let step = move |api: &Api, page: &mut Page<T>| {
        let rows = api.node.store().records(|name| key(tenant.clone(), name), &page.after, page.rows_wanted());
        page.add(rows.map_err(errors::storage)?, item);
        Ok(())
    };
    Page::fill(scan, request, step).await
}

async fn active_bundles(scan: &Scan, request: ListRequest) -> Result<v1::ActiveBundlesResponse, ApiError> {
    let tenant = tenant_of(&request.tenant, &scan.caller)?;
    let (mut bundles, next_after) = list(scan, request, StateKey::ActiveBundle, write::active_bundle).await?;
    let with_runtime_rules = move |api: &Api| {
        let view = api.node.store().view();
        for info in &mut bundles {
            let key = StateKey::RuntimeRules(tenant.clone(), info.environment.clone());
            if let Some(Record::RuntimeRules(rules)) = view.get(&key).as_deref() {
                info.runtime_hash = rules.hash.0.to_vec().into();
            }
        }
        Ok(v1::ActiveBundlesResponse { bundles, next_after })
    };
    scan.state_slice(with_runtime_rules).await
}

/// Outstanding decisions lie in the order of their positions, of all tenants together.
async fn intents(scan: &Scan, request: ListRequest) -> Result<v1::IntentsResponse, ApiError> {
    let tenant = tenant_of(&request.tenant, &scan.caller)?;
    let step = move |api: &Api, page: &mut Page<v1::IntentInfo>| {
        let from = match page.after.as_str() {
            "" => 0,
            text => {
                let wrong = |_| convert::wrong("after", "is not a position", "the last page's next_after");
                text.parse::<u64>().map_err(wrong)?.saturating_add(1)
            }
        };
        let rows = api.node.store().outstanding(Seq(from), page.rows_wanted()).map_err(errors::storage)?;
        let rows: Vec<_> = rows.into_iter().map(|(seq, record)| (seq.to_string(), (seq, record))).collect();
        let view = api.node.store().view();
        page.add(rows, |request, _, (seq, record)| {
            let is_void = (record.tenant == tenant).then(|| is_void(view.as_ref(), seq, &record))?;
            write::intent(request, seq, record, is_void)
        });
        Ok(())
    };
    let (intents, next_after) = Page::fill(scan, request, step).await?;
    Ok(v1::IntentsResponse { intents, next_after })
}

async fn tenants(scan: &Scan, request: ListRequest) -> Result<v1::TenantsResponse, ApiError> {
    let is_all = request.tenant.is_empty() && sees_everything(&scan.caller);
    let only = tenant_of(&request.tenant, &scan.caller)?;
    let step = move |api: &Api, page: &mut Page<v1::TenantInfo>| {
        let tenants = match is_all {
            true => api.node.store().tenants(&page.after, page.rows_wanted()).map_err(errors::storage)?,
            false => Vec::from_iter((only.as_str() > page.after.as_str()).then(|| only.clone())),
        };
        let view = api.node.store().view();
        let rows = tenants.into_iter().map(|tenant| (tenant.to_string(), tenant)).collect();
        page.add(rows, |request, _, tenant| write::tenant(request, view.as_ref(), tenant));
        Ok(())
    };
    let (tenants, next_after) = Page::fill(scan, request, step).await?;
    Ok(v1::TenantsResponse { tenants, next_after })
}

async fn credentials(scan: &Scan, request: ListRequest) -> Result<v1::CredentialsResponse, ApiError> {
    if !matches!(scan.caller.role, Role::Operator | Role::TenantAdmin | Role::Auditor) {
        return Err(ApiError::forbidden("only operators, tenant admins and auditors may list credentials"));
    }
    let tenant = tenant_of(&request.tenant, &scan.caller)?;
    last_use::poll(&scan.api.node.last_use_poller(), last_use::LISTING_WAIT_MAX).await;
    let step = move |api: &Api, page: &mut Page<v1::CredentialInfo>| {
        let key = |name| StateKey::CredentialName(tenant.clone(), name);
        let rows = api.node.store().records(key, &page.after, page.rows_wanted()).map_err(errors::storage)?;
        let view = api.node.store().view();
        page.add(rows, |request, _, record| {
            let Record::CredentialName(name) = &record else { return None };
            let last_used = api.node.last_uses.of(&name.token_hash).map(|time| time.to_string()).unwrap_or_default();
            Some(v1::CredentialInfo {
                last_used,
                ..write::credential_at(api.node.now(), request, view.as_ref(), record)?
            })
        });
        Ok(())
    };
    let (credentials, next_after) = Page::fill(scan, request, step).await?;
    Ok(v1::CredentialsResponse { credentials, next_after })
}

fn issuers(scan: &Scan, request: &ListRequest) -> Result<v1::IssuersResponse, ApiError> {
    if !matches!(scan.caller.role, Role::Operator | Role::TenantAdmin | Role::Auditor) {
        return Err(ApiError::forbidden("only operators, tenant admins and auditors may list issuers"));
    }
    let (tenant, limit) = (tenant_of(&request.tenant, &scan.caller)?, page_size(request.limit.into())?);
    let view = scan.api.node.store().view();
    let all = IssuersRecord::of(view.as_ref(), &tenant).issuers.into_iter().map(|known| {
        let options = IssuerOptionsRecord::of(view.as_ref(), &tenant, &known.issuer.name).options;
        issuer_message_with(known.issuer, options)
    });
    let mut rest = all.filter(|issuer| issuer.name > request.after);
    let issuers: Vec<_> = rest.by_ref().take(limit).collect();
    let next_after = rest.next().and(issuers.last()).map(|last| last.name.clone()).unwrap_or_default();
    Ok(v1::IssuersResponse { issuers, next_after })
}

async fn quotas(scan: &Scan, request: &v1::QuotasRequest) -> Result<v1::QuotasResponse, ApiError> {
    // The default is no secret: its entries are in the system's chain, which every tenant reads.
    let system = TenantId::system();
    let tenant = if request.tenant == system.as_str() { system } else { tenant_of(&request.tenant, &scan.caller)? };
    scan.api.reach(request.size_min).await?;
    let view = scan.api.node.store().view();
    let limits = if tenant.is_system() {
        default_limits(view.as_ref())
    } else if view.tenant(&tenant).is_some() {
        effective_limits(view.as_ref(), &tenant)
    } else {
        return Err(ApiError::not_found(format!("tenant {tenant} does not exist")));
    };
    Ok(v1::QuotasResponse { tenant: tenant.to_string(), quotas: quota_infos(&limits) })
}

/// Whether a caller's tenant or person is disabled.
pub(super) fn is_disabled(state: &impl StateRead, caller: &Caller) -> bool {
    let tenant = &caller.tenant;
    let is_stopped = |subject: &str| Person::of(state, tenant, subject).disabled_by(state, tenant).is_some();
    matches!(state.get(&StateKey::Tenant(tenant.clone())).as_deref(), Some(Record::Tenant(known)) if known.disabled)
        || caller.subject.as_deref().is_some_and(is_stopped)
}

/// The number of rows that a request's `limit` stands for.
pub(super) fn page_size(limit: u64) -> Result<usize, ApiError> {
    match limit {
        0 => Ok(PAGE_DEFAULT as usize),
        limit if limit > PAGE_MAX => {
            Err(convert::wrong("limit", format_args!("is {limit}"), format_args!("at most {PAGE_MAX}")))
        }
        limit => Ok(limit as usize),
    }
}

/// Whose state a caller may list.
pub(super) fn tenant_of(asked: &str, caller: &Caller) -> Result<TenantId, ApiError> {
    if asked.is_empty() || asked == caller.tenant.as_str() {
        return Ok(caller.tenant.clone());
    }
    let tenant = field::tenant("tenant", asked)?;
    if sees_everything(caller) {
        return Ok(tenant);
    }
    Err(ApiError::forbidden(format!("only callers of tenant {tenant} may read its state; omit the tenant")))
}

#[tonic::async_trait]
impl State for StateService {
    async fn runs(&self, request: Request<ListRequest>) -> Result<Response<v1::RunsResponse>, Status> {
        let (runs, next_after) = self.list(request, StateKey::Run, write::run).await?;
        Ok(Response::new(v1::RunsResponse { runs, next_after }))
    }

    async fn active_bundles(
        &self,
        request: Request<ListRequest>,
    ) -> Result<Response<v1::ActiveBundlesResponse>, Status> {
        let (scan, request) = self.scan(request).await?;
        active_bundles(&scan, request).await.map(Response::new).map_err(|e| self.api.failed(e))
    }

    async fn approvals(&self, request: Request<ListRequest>) -> Result<Response<v1::ApprovalsResponse>, Status> {
        let (scan, request) = self.scan(request).await?;
        super::approvals::list(&scan, request).await.map(Response::new).map_err(|e| self.api.failed(e))
    }

    async fn leases(&self, request: Request<ListRequest>) -> Result<Response<v1::LeasesResponse>, Status> {
        let (leases, next_after) = self.list(request, StateKey::Lease, write::lease).await?;
        Ok(Response::new(v1::LeasesResponse { leases, next_after }))
    }

    async fn intents(&self, request: Request<ListRequest>) -> Result<Response<v1::IntentsResponse>, Status> {
        let (scan, request) = self.scan(request).await?;
        intents(&scan, request).await.map(Response::new).map_err(|e| self.api.failed(e))
    }

    async fn tenants(&self, request: Request<ListRequest>) -> Result<Response<v1::TenantsResponse>, Status> {
        let (scan, request) = self.scan(request).await?;
        tenants(&scan, request).await.map(Response::new).map_err(|e| self.api.failed(e))
    }

    async fn credentials(&self, request: Request<ListRequest>) -> Result<Response<v1::CredentialsResponse>, Status> {
        let (scan, request) = self.scan(request).await?;
        credentials(&scan, request).await.map(Response::new).map_err(|e| self.api.failed(e))
    }

    async fn issuers(&self, request: Request<ListRequest>) -> Result<Response<v1::IssuersResponse>, Status> {
        let (scan, request) = self.scan(request).await?;
        issuers(&scan, &request).map(Response::new).map_err(|e| self.api.failed(e))
    }

    async fn quotas(&self, request: Request<v1::QuotasRequest>) -> Result<Response<v1::QuotasResponse>, Status> {
        let scan = Scan::current(&self.api, request.metadata()).await.map_err(|e| self.api.failed(e))?;
        quotas(&scan, request.get_ref()).await.map(Response::new).map_err(|e| self.api.failed(e))
    }

    async fn usage(&self, request: Request<v1::UsageRequest>) -> Result<Response<v1::UsageResponse>, Status> {
        let (metadata, _, request) = request.into_parts();
        let scan = Scan::current(&self.api, &metadata).await.map_err(|e| self.api.failed(e))?;
        let (caller, query) = (scan.caller.clone(), request.clone());
        let page = scan.slice(move |api| super::usage::read(api, &caller, &query)).await;
        let mut page = page.map_err(|e| self.api.failed(e))?;
        super::usage::add_leader_rates(&self.api, &metadata, request, &mut page).await;
        Ok(Response::new(page))
    }

    async fn principals(&self, request: Request<ListRequest>) -> Result<Response<v1::PrincipalsResponse>, Status> {
        let (principals, next_after) = self.list(request, StateKey::Principal, write::principal).await?;
        Ok(Response::new(v1::PrincipalsResponse { principals, next_after }))
    }

    async fn people(&self, request: Request<ListRequest>) -> Result<Response<v1::PeopleResponse>, Status> {
        let (scan, request) = self.scan(request).await?;
        super::people::list(&scan, request).await.map(Response::new).map_err(|e| self.api.failed(e))
    }

    async fn kill_switches(&self, request: Request<ListRequest>) -> Result<Response<v1::KillSwitchesResponse>, Status> {
        let (switches, next_after) = self.list(request, StateKey::KillSwitch, write::kill_switch).await?;
        Ok(Response::new(v1::KillSwitchesResponse { switches, next_after }))
    }

    async fn signals(&self, request: Request<ListRequest>) -> Result<Response<v1::SignalsResponse>, Status> {
        let now = self.api.node.stamp().time;
        let held = move |_: &ListRequest, key: String, record: Record| write::signal(now, &key, record);
        let (signals, next_after) = self.list(request, StateKey::Signal, held).await?;
        Ok(Response::new(v1::SignalsResponse { signals, next_after }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tenants_state_is_for_its_own_callers_and_the_ledgers_auditors_operators_and_monitors() {
        let caller = |tenant: &str, role| {
            let tenant = TenantId::new(tenant).unwrap();
            Caller { tenant, subject: None, attested: false, role, credential: "c".to_owned() }
        };
        for role in Role::ALL {
            assert_eq!(tenant_of("", &caller("acme", role)).unwrap().as_str(), "acme");
            assert_eq!(tenant_of("other", &caller("acme", role)).unwrap_err().code, "FORBIDDEN");
            let all = matches!(role, Role::Auditor | Role::Operator | Role::Monitor);
            assert_eq!(tenant_of("acme", &caller("-", role)).is_ok(), all, "{role}");
        }
    }
}
