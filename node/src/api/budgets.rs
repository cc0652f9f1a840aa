//! What is left of budgets. Limits come from the bundle and keys from arguments, so only callers who read all payloads may ask.

use assent_kernel::command::Caller;
use assent_kernel::counters::{BudgetQuery, BudgetStatus, budget_status};
use assent_proto::v1::{BudgetInfo, BudgetsRequest, BudgetsResponse};
use assent_requests::field;

use super::{Api, convert, payloads};
use crate::consensus::outcome::ApiError;

/// The budgets of the active bundle. No error may quote the key, which is personal data.
pub(super) fn read(api: &Api, caller: &Caller, request: BudgetsRequest) -> Result<BudgetsResponse, ApiError> {
    let BudgetsRequest { tenant, environment, subject, run_id, key } = request;
    let tenant = payloads::tenant_of(&tenant, caller)?;
    if !payloads::reads_all(caller) {
        return Err(ApiError::forbidden("only a tenant's admins and auditors may read its budgets"));
    }
    if environment.is_empty() {
        return Err(convert::wrong("environment", "is missing", "the name of an environment"));
    }
    let mut query = BudgetQuery::default();
    [query.subject, query.run_id, query.key] = [subject, run_id, key].map(field::text_opt);
    let found = budget_status(api.node.store().view().as_ref(), (&tenant, &environment), &query, api.node.now());
    let found = found.ok_or_else(|| {
        let environment = field::shown(&environment);
        ApiError::not_found(format!("tenant {tenant} has no active policy in environment {environment}"))
    })?;
    Ok(BudgetsResponse { budgets: found.into_iter().map(info).collect() })
}

fn info(status: BudgetStatus) -> BudgetInfo {
    BudgetInfo {
        id: status.id,
        scope: status.scope.name().to_owned(),
        key_expression: status.key.unwrap_or_default(),
        measure: status.measure,
        window: status.window,
        limit: status.limit,
        used: status.used.unwrap_or_default(),
        left: status.left.unwrap_or_default(),
        next_release: status.next_release.map(|time| time.to_string()).unwrap_or_default(),
    }
}
