//! `assent budget`: what is left of a policy's budgets.

use assent_sdk::v1;
use clap::{Args, Subcommand};
use serde_json::{Value, json};

use crate::connection::context::Context;
use crate::terminal::output::{CliError, table};

/// Budgets.
#[derive(Debug, Subcommand)]
pub enum Budget {
    /// List the budgets of the active policy and what is left of each; for tenant admins and auditors
    List(ListArgs),
}

/// Whose use is listed.
#[derive(Debug, Args)]
pub struct ListArgs {
    /// Tenant [default: the credential's]
    #[arg(long, default_value = "", hide_default_value = true)]
    tenant: String,
    /// Environment whose policy defines the budgets
    #[arg(long)]
    environment: String,
    /// Subject, for budgets with scope `principal`
    #[arg(long, default_value = "", hide_default_value = true)]
    subject: String,
    /// Run ID, for budgets with scope `run`
    #[arg(long, default_value = "", hide_default_value = true)]
    run: String,
    /// Key, such as a customer's ID, for budgets that have one
    // `--key` is the global flag for the TLS key.
    #[arg(long, value_name = "KEY", default_value = "", hide_default_value = true)]
    budget_key: String,
}

pub async fn run(context: &Context, command: Budget) -> Result<(), CliError> {
    let Budget::List(ListArgs { tenant, environment, subject, run, budget_key }) = command;
    let client = context.reader(&tenant)?;
    let request = v1::BudgetsRequest { tenant, environment, subject, run_id: run, key: budget_key };
    let budgets = client.budgets(request.clone(), context.deadline()).await?.budgets;
    context.out().emit(&json!({"budgets": Vec::from_iter(budgets.iter().map(to_json))}), || {
        if budgets.is_empty() {
            return "The policy has no budgets.".to_owned();
        }
        let rows = Vec::from_iter(budgets.iter().map(|budget| row(budget, &request)));
        table(&["BUDGET", "PER", "COUNTS", "WINDOW", "LIMIT", "USED", "LEFT", "NEXT RELEASE"], &rows)
    })
}

fn to_json(budget: &v1::BudgetInfo) -> Value {
    let present = |text: &String| (!text.is_empty()).then(|| text.clone());
    json!({
        "id": budget.id, "scope": budget.scope, "key_expression": present(&budget.key_expression), "measure": budget.measure,
        "window": budget.window, "limit": budget.limit, "used": present(&budget.used), "left": present(&budget.left),
        "next_release": present(&budget.next_release),
    })
}

fn row(budget: &v1::BudgetInfo, request: &v1::BudgetsRequest) -> Vec<String> {
    let v1::BudgetInfo { id, scope, key_expression, measure, window, limit, used, left, next_release } = budget.clone();
    let missing = [
        ("--subject", scope == "principal" && request.subject.is_empty()),
        ("--run", scope == "run" && request.run_id.is_empty()),
        ("--budget-key", !key_expression.is_empty() && request.key.is_empty()),
    ];
    let flags = Vec::from_iter(missing.into_iter().filter_map(|(flag, is_missing)| is_missing.then_some(flag)));
    let left = if left.is_empty() { format!("(needs {})", flags.join(", ")) } else { left };
    let per = if key_expression.is_empty() { scope } else { format!("{scope}, {key_expression}") };
    vec![id, per, measure, window, limit, used, left, next_release]
}
