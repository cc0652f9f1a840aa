//! Searches: a statement finds texts, and the memory firewall says which of them may be used.

use assent_client::guard::label;
use assent_client::{Deadline, v1};
use serde_json::{Value, json};

use super::invocation::{Invocation, RunResult, raw};
use super::setup::Setup;
use super::sql;
use crate::config::sql::SearchSettings;
use crate::error::{Failure, GatewayError};

/// Most results of one search: as many as the firewall judges at once.
const RESULTS_MAX: usize = 64;

/// Runs the searches.
pub struct Search {
    find: sql::Sql,
    namespace: String,
}

impl Search {
    pub fn new(config: &Setup<'_>, settings: &SearchSettings) -> Result<Search, GatewayError> {
        let find = sql::Sql::new(config, &settings.find)?;
        if !find.only_reads() {
            return Err(GatewayError("find: a search must not change data".to_owned()));
        }
        Ok(Search { find, namespace: settings.namespace.clone() })
    }

    pub fn only_reads(&self) -> bool {
        self.find.only_reads()
    }

    pub const fn needs_network(&self) -> bool {
        self.find.needs_network()
    }

    pub async fn check(&self) -> Result<(), GatewayError> {
        self.find.check().await
    }

    pub async fn run(&self, invocation: &Invocation) -> RunResult {
        let firewall = invocation.firewall.as_ref().ok_or_else(|| "there is no memory firewall".to_owned())?;
        let deadline = Deadline::after(std::time::Duration::from_secs(10));
        invocation.label("rag", &self.namespace);
        let act = v1::MemoryAct { namespace: self.namespace.clone(), ..firewall.act.clone() };
        let query = invocation.arguments.to_json().into_bytes().into();
        let request = v1::MemoryReadRequest { act: Some(act.clone()), query, ..Default::default() };
        let asked = firewall.client.memory_read(request, deadline).await.map_err(|e| e.to_string())?;
        allowed(&asked)?;
        let found = self.find.run(invocation).await?;
        let mut rows = match serde_json::from_str(found.get()).unwrap_or_default() {
            Value::Object(mut found) => match found.remove("rows") {
                Some(Value::Array(rows)) => rows,
                _ => Vec::new(),
            },
            _ => Vec::new(),
        };
        rows.truncate(RESULTS_MAX);
        if rows.is_empty() {
            return Ok(raw(&json!({"results": [], "withheld": 0})));
        }
        let items = rows.iter().map(item).collect::<Result<Vec<_>, _>>()?;
        let request =
            v1::MemoryReleaseRequest { act: Some(act), query_decision: asked.event_id, items, ..Default::default() };
        let ruled = firewall.client.memory_release(request, deadline).await.map_err(|e| e.to_string())?;
        allowed(&ruled)?;
        // `released` has the places of the items that may be used.
        let released =
            ruled.details.iter().find(|detail| detail.name == "released").map(|detail| detail.value.as_str());
        let places: Vec<usize> =
            released.unwrap_or_default().split(',').filter_map(|place| place.trim().parse().ok()).collect();
        let results: Vec<Value> = places.iter().filter_map(|place| rows.get(*place).cloned()).collect();
        let withheld = rows.len() - results.len();
        Ok(raw(&json!({"results": results, "withheld": withheld})))
    }
}

fn allowed(ruling: &v1::RulingResponse) -> Result<(), Failure> {
    if ruling.verdict() == v1::Verdict::Allow {
        return Ok(());
    }
    Err(format!("the memory firewall denies it: {}", assent_client::told::codes(&ruling.codes)).into())
}

fn item(row: &Value) -> Result<v1::RetrievedItem, Failure> {
    let text = |name: &str| row.get(name).map(|value| value.as_str().map_or_else(|| value.to_string(), str::to_owned));
    let id = text("id").ok_or_else(|| "the statement gives no column id".to_owned())?;
    let labels = text("source").map(|source| label("retrieved-doc", &source)).into_iter().collect();
    Ok(v1::RetrievedItem { id, labels, classification: text("classification").unwrap_or_default() })
}
