//! The kernel's answers in the scenario's words.

use assent_kernel::event::Obligation;
use assent_kernel::machine::CommandAnswer;
use assent_kernel::reason::ReasonCode;

use crate::answer::{Answer, obligation_in_words};

/// The kernel's answer in the scenario's words.
pub(crate) fn answer(answer: &CommandAnswer) -> Answer {
    let names = |codes: &[ReasonCode]| codes.iter().map(|code| code.name().to_owned()).collect();
    match answer {
        CommandAnswer::Decided { seq, decision_id, run_id, verdict, codes, request_salt, terms, replayed } => Answer {
            verdict: Some(verdict.name().to_owned()),
            effective: Some(terms.effective.name().to_owned()),
            codes: names(codes),
            seq: Some(seq.0),
            id: Some(decision_id.clone()),
            run_id: run_id.clone(),
            approval: terms.approval.clone(),
            request_salt: request_salt.to_vec(),
            tool_schema: terms.tool_schema.map(|hash| hash.0.to_vec()).unwrap_or_default(),
            observe: terms.observe,
            token_expires: terms.token_expires.map(|time| time.to_string()),
            audience: terms.audience.clone(),
            obligations: terms.obligations.iter().map(in_words).collect(),
            replayed: *replayed,
            details: terms.constraints.iter().cloned().collect(),
            ..Answer::default()
        },
        CommandAnswer::Ruled { seq, event_id, verdict, codes, details, replayed } => Answer {
            verdict: Some(verdict.name().to_owned()),
            effective: Some(verdict.name().to_owned()),
            codes: names(codes),
            seq: Some(seq.0),
            id: Some(event_id.clone()),
            replayed: *replayed,
            details: details.iter().cloned().collect(),
            ..Answer::default()
        },
        CommandAnswer::Recorded { first_seq, replayed, .. } => {
            Answer { seq: Some(first_seq.0), replayed: *replayed, ..Answer::default() }
        }
        CommandAnswer::Refused(refusal) => Answer::refused(refusal.name(), &refusal.to_string()),
    }
}

fn in_words(obligation: &Obligation) -> String {
    let params = obligation.params.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    obligation_in_words(&obligation.kind, obligation.required, params)
}
