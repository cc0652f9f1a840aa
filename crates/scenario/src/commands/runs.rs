//! What is done to the runs of a scenario.

use assent_sdk::v1;

use super::{JUSTIFICATION, TEXT, labels};
use crate::model::{END_USER, ModeStep, RecordStepStep, ReleaseStep, RunStep, SignalStep, TaintStep};
use crate::request::StepRequest;

/// The request of an `open_run` step.
pub(super) fn open(step: &RunStep) -> Box<dyn StepRequest> {
    let (run_id, parent_run_id) = (step.run.clone(), step.parent.clone().unwrap_or_default());
    Box::new(v1::OpenRunRequest { run_id, parent_run_id, ..Default::default() })
}

/// The request of a `close_run` step.
pub(super) fn close(step: &RunStep) -> Box<dyn StepRequest> {
    Box::new(v1::CloseRunRequest { run_id: step.run.clone(), ..Default::default() })
}

/// The request of an `attach_taint` step.
pub(super) fn attach_taint(step: &TaintStep) -> Box<dyn StepRequest> {
    let (run_id, labels) = (step.run.clone(), labels(&step.taint));
    Box::new(v1::AttachTaintRequest { run_id, labels, ..Default::default() })
}

/// The request of a `set_run_mode` step. A mode that nobody can set is none on the wire, and the request is refused for it.
pub(super) fn set_mode(tenant: String, step: &ModeStep) -> Box<dyn StepRequest> {
    let mode = v1::RunMode::from_str_name(&format!("RUN_MODE_{}", step.mode.to_uppercase())).unwrap_or_default();
    let (run_id, justification) = (step.run.clone(), JUSTIFICATION.into());
    Box::new(v1::SetRunModeRequest { tenant, run_id, mode: mode.into(), justification, ..Default::default() })
}

/// The request of a `release` step.
pub(super) fn release(tenant: String, step: &ReleaseStep) -> Box<dyn StepRequest> {
    let justification = step.justification.clone().map_or(JUSTIFICATION.into(), Into::into);
    let run_id = step.run.clone();
    Box::new(v1::ReleaseQuarantineRequest { tenant, run_id, justification, ..Default::default() })
}

/// The request of a `record_step` step.
pub(super) fn record_step(step: &RecordStepStep) -> Box<dyn StepRequest> {
    let (kind, end_user) = step.kind.split_once(END_USER).unwrap_or((&step.kind, ""));
    let kind = format!("STEP_KIND_{}", kind.replace('-', "_").to_uppercase());
    Box::new(v1::RecordStepRequest {
        run_id: step.run.clone(),
        subject: step.subject.clone().unwrap_or_default(),
        kind: v1::StepKind::from_str_name(&kind).unwrap_or_default().into(),
        labels: labels(&step.taint),
        content_type: TEXT.to_owned(),
        content: step.content.clone().into(),
        end_user: end_user.to_owned(),
        ..Default::default()
    })
}

/// The request of a `signal` step.
pub(super) fn signal(step: &SignalStep) -> Box<dyn StepRequest> {
    let (scope, name) = match (&step.run, &step.subject) {
        (Some(run), _) => ("run", run.clone()),
        (None, Some(subject)) => ("subject", subject.clone()),
        (None, None) => ("tenant", String::new()),
    };
    Box::new(v1::ReportSignalRequest {
        scope: scope.to_owned(),
        name,
        risk_milli: step.risk_milli,
        queue_depth: step.queue_depth,
        budget_use_milli: step.budget_use_milli,
        valid_seconds: step.valid_seconds.unwrap_or(600),
        ..Default::default()
    })
}
