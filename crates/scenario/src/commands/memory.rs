//! Memory of a scenario.

use std::collections::BTreeMap;

use assent_sdk::v1;

use super::{JUSTIFICATION, StepError, TEXT, labels};
use crate::answer::Answer;
use crate::model::{
    ItemSpec, MemoryKeyStep, MemoryMarkStep, MemoryQueryStep, MemoryReleaseStep, MemoryWriteStep, Scenario,
};
use crate::request::StepRequest;

fn act(scenario: &Scenario, namespace: &str, run: Option<&String>) -> Option<v1::MemoryAct> {
    Some(v1::MemoryAct {
        environment: scenario.environment.clone(),
        namespace: namespace.to_owned(),
        run_id: run.cloned().unwrap_or_default(),
        ..Default::default()
    })
}

/// The request of a `memory_write` step.
pub(super) fn write(scenario: &Scenario, step: &MemoryWriteStep) -> Box<dyn StepRequest> {
    Box::new(v1::MemoryWriteRequest {
        act: act(scenario, &step.namespace, step.run.as_ref()),
        key: step.key.clone(),
        content_type: TEXT.to_owned(),
        value: step.value.clone().into(),
        external: step.external,
        ttl_seconds: step.ttl_seconds,
        labels: labels(&step.taint),
        classification: step.classification.clone().unwrap_or_default(),
        ..Default::default()
    })
}

/// The request of a `memory_read` step.
pub(super) fn read(scenario: &Scenario, step: &MemoryKeyStep) -> Box<dyn StepRequest> {
    Box::new(v1::MemoryReadRequest {
        act: act(scenario, &step.namespace, step.run.as_ref()),
        key: step.key.clone(),
        clearance: step.clearance.clone().unwrap_or_default(),
        ..Default::default()
    })
}

/// The request of a `memory_query` step.
pub(super) fn query(scenario: &Scenario, step: &MemoryQueryStep) -> Box<dyn StepRequest> {
    Box::new(v1::MemoryReadRequest {
        act: act(scenario, &step.namespace, step.run.as_ref()),
        query: step.query.clone().into(),
        content_type: TEXT.to_owned(),
        clearance: step.clearance.clone().unwrap_or_default(),
        ..Default::default()
    })
}

/// The request of a `memory_release` step.
pub(super) fn release(
    scenario: &Scenario,
    step: &MemoryReleaseStep,
    saved: &BTreeMap<String, Answer>,
) -> Result<Box<dyn StepRequest>, StepError> {
    let item = |item: &ItemSpec| v1::RetrievedItem {
        id: item.id.clone(),
        labels: labels(&item.taint),
        classification: item.classification.clone().unwrap_or_default(),
    };
    let query = saved.get(&step.query).and_then(|answer| answer.id.clone());
    Ok(Box::new(v1::MemoryReleaseRequest {
        act: act(scenario, &step.namespace, step.run.as_ref()),
        query_decision: query.ok_or_else(|| StepError::NoSavedQuery(step.query.clone()))?,
        items: step.items.iter().map(item).collect(),
        ..Default::default()
    }))
}

/// The request of a `memory_quarantine` step.
pub(super) fn quarantine(scenario: &Scenario, tenant: String, step: &MemoryMarkStep) -> Box<dyn StepRequest> {
    Box::new(v1::MemoryQuarantineRequest {
        tenant,
        environment: scenario.environment.clone(),
        namespace: step.namespace.clone(),
        key: step.key.clone(),
        quarantined: step.quarantined,
        justification: JUSTIFICATION.into(),
        ..Default::default()
    })
}

/// The request of a `memory_forget` step.
pub(super) fn forget(scenario: &Scenario, step: &MemoryKeyStep) -> Box<dyn StepRequest> {
    let act = act(scenario, &step.namespace, step.run.as_ref());
    Box::new(v1::MemoryForgetRequest { act, key: step.key.clone(), ..Default::default() })
}
