//! The steps of a `ReplayTrace` other than tool calls, and the model that a run declares.

use assent_ledger::hash::sha256;
use serde_json::Value;

use super::Json;
use super::evidence::{Evidence, Gone};
use crate::codec::{Form, Reader};
use crate::command::{Items, RetrievedItem};
use crate::event::{ITEMS_ROLE, MemoryAccess, MemoryOp, RunStep, STEP_ROLE};
use crate::replay::{Held, Recorded};
use crate::terms::run::StepKind;
use crate::verdict::Verdict;

/// Content type of a run step that declares the model instead of recording its output.
pub const MODEL_TYPE: &str = "application/vnd.assent.model+json";
const HASHES: &str = "retrieved_context_hashes";

/// A step's members, without its index and event id.
pub(super) type Members = Vec<(&'static str, Json)>;

/// DARE's `model`. The agent wrote `declared`, so a member of the wrong type counts as unknown.
pub(super) fn model(declared: Option<&[u8]>, source: Option<&str>) -> Json {
    let declared: Value = declared.and_then(|bytes| serde_json::from_slice(bytes).ok()).unwrap_or_default();
    let text = |name: &str| declared.get(name).and_then(Value::as_str).filter(|text| !text.is_empty());
    let temperature = declared.get("temperature").filter(|value| value.is_number()).map(Value::to_string);
    let seed = declared.get("seed").filter(|value| value.is_u64() || value.is_i64()).map(Value::to_string);
    Json::object([
        ("model_id", Json::text(text("model_id").or(source))),
        ("model_version", Json::text(text("model_version"))),
        ("temperature", temperature.filter(|text| !text.starts_with('-')).map_or(Json::Null, Json::Number)),
        ("seed", seed.map_or(Json::Null, Json::Number)),
        ("decoding", Json::text(text("decoding"))),
    ])
}

/// A step that the agent recorded itself.
pub(super) fn of_step(recorded: &Recorded, step: &RunStep, gone: &mut Gone, evidence: &impl Evidence) -> Members {
    // DARE has no step for the user's input, which is context that the model received.
    if matches!(step.kind, StepKind::Retrieval | StepKind::UserInput) {
        let hash = Json::digest(gone.digest(recorded, STEP_ROLE, HASHES, evidence));
        return retrieval(vec![hash], step.source.iter().map(|source| format!("step://{source}")).collect());
    }
    let kind = if step.kind == StepKind::FinalOutput { "final_output" } else { "model_output" };
    let hash = gone.digest(recorded, STEP_ROLE, "output_hash", evidence);
    vec![("step_type", Json::text(Some(kind))), ("output_hash", Json::digest(hash))]
}

/// A memory access that let content into the run; `None` for any other.
pub(super) fn of_memory(
    recorded: &Recorded,
    access: &MemoryAccess,
    gone: &mut Gone,
    evidence: &impl Evidence,
) -> Option<Members> {
    let reference = |key: &str| format!("memory://{}/{key}", access.namespace);
    match access.op {
        _ if access.effective != Verdict::Allow => None,
        MemoryOp::Read => {
            let held = evidence.payload(&recorded.entry.tenant, &access.value.as_ref()?.commitment);
            let hash = gone.take(held, HASHES).map(|bytes| sha256(&[&bytes]));
            Some(retrieval(vec![Json::digest(hash)], access.key.as_deref().map(reference).into_iter().collect()))
        }
        MemoryOp::Release => {
            let held = recorded.payload(ITEMS_ROLE, evidence).unwrap_or(Held::Missing);
            let items = gone
                .take(held, "provenance_refs")
                .and_then(|bytes| Items::read(&mut Reader::versioned(&bytes, "the items", 1).ok()?, "the items").ok());
            let items: Vec<RetrievedItem> = items.unwrap_or_default();
            let released = access.released.iter().filter_map(|place| items.get(usize::try_from(*place).ok()?));
            // The ledger sees the ids of external documents, never their content.
            Some(retrieval(vec![Json::Null; access.released.len()], released.map(|item| reference(&item.id)).collect()))
        }
        _ => None,
    }
}

fn retrieval(hashes: Vec<Json>, references: Vec<String>) -> Members {
    vec![
        ("step_type", Json::text(Some("retrieve_context"))),
        (HASHES, Json::List(hashes)),
        ("provenance_refs", Json::List(references.into_iter().map(Json::Text).collect())),
    ]
}
