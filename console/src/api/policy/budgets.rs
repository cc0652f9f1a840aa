//! What is left of the active policy's budgets. The key is personal data, so it arrives in a body and never in an address.

use assent_sdk::v1;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::api::extract::{ApiResult, Json, Query, TenantQuery};
use crate::app::deadline;
use crate::session::{Person, Role};

#[derive(Default, Deserialize)]
#[serde(default)]
pub struct BudgetsBody {
    environment: String,
    subject: String,
    run: String,
    key: String,
}

pub async fn list(person: Person, Query(query): Query<TenantQuery>, Json(body): Json<BudgetsBody>) -> ApiResult<Value> {
    person.require(&[Role::TenantAdmin, Role::Auditor])?;
    let tenant = person.tenant_for(query.tenant.as_deref())?;
    let BudgetsBody { environment, subject, run, key } = body;
    let request = v1::BudgetsRequest { tenant, environment, subject, run_id: run, key };
    let budgets = person.client.budgets(request, deadline()).await?.budgets.into_iter().map(|budget| {
        json!({
            "id": budget.id, "scope": budget.scope, "key_expression": budget.key_expression, "measure": budget.measure,
            "window": budget.window, "limit": budget.limit, "used": budget.used, "left": budget.left,
            "next_release": budget.next_release,
        })
    });
    Ok(Json(json!({"budgets": Vec::from_iter(budgets)})))
}
