//! Decisions on the wire.

use assent_kernel::command::RequestId;
use assent_kernel::machine::CommandAnswer;
use assent_kernel::reason::ReasonCode as KernelCode;
use assent_kernel::state::keys::{DecidedRecord, RequestRecord};
use assent_kernel::verdict::Verdict as KernelVerdict;
use assent_proto::v1::{EvaluateResponse, ReasonCode, Verdict};

use crate::api::errors::ResponseError;
use crate::consensus::outcome::ApiError;

/// A committed decision as it is answered.
pub fn response(
    id: RequestId,
    answer: &CommandAnswer,
    receipt: Vec<u8>,
    replacement: Vec<u8>,
) -> Result<EvaluateResponse, ApiError> {
    let CommandAnswer::Decided { seq, decision_id, run_id, verdict: decided, codes, request_salt, terms, replayed } =
        answer
    else {
        return Err(ResponseError::MissingDecision.into());
    };
    Ok(EvaluateResponse {
        request_id: id.to_string(),
        decision_id: decision_id.clone(),
        verdict: verdict(*decided).into(),
        codes: codes.iter().map(reason).collect(),
        seq: seq.0,
        run_id: run_id.clone().unwrap_or_default(),
        request_salt: request_salt.to_vec().into(),
        replayed: *replayed,
        receipt: receipt.into(),
        terms: Some(super::terms::terms(terms, replacement)),
        ..EvaluateResponse::default()
    })
}

/// A decision that was committed earlier, from what is remembered of its request.
pub fn remembered(
    id: RequestId,
    row: &RequestRecord,
    decided: &DecidedRecord,
    receipt: Vec<u8>,
    replacement: Vec<u8>,
) -> EvaluateResponse {
    EvaluateResponse {
        request_id: id.to_string(),
        decision_id: decided.decision_id.clone(),
        verdict: verdict(decided.verdict).into(),
        codes: decided.codes.iter().map(reason).collect(),
        seq: row.last_seq().0,
        run_id: decided.run_id.clone().unwrap_or_default(),
        request_salt: decided.request_salt.to_vec().into(),
        replayed: true,
        receipt: receipt.into(),
        terms: Some(super::terms::terms(&decided.terms, replacement)),
        ..EvaluateResponse::default()
    }
}

/// A reason on the wire.
pub fn reason(code: &KernelCode) -> ReasonCode {
    ReasonCode { number: u32::from(code.number()), name: code.name().to_owned() }
}

/// A verdict on the wire.
pub const fn verdict(verdict: KernelVerdict) -> Verdict {
    match verdict {
        KernelVerdict::Deny => Verdict::Deny,
        KernelVerdict::Escalate => Verdict::Escalate,
        KernelVerdict::Compute => Verdict::Compute,
        KernelVerdict::Allow => Verdict::Allow,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use assent_ledger::ids::Seq;

    const ID: &str = "018bcfe5-6800-7909-8909-090909090909";

    #[test]
    fn a_decision_keeps_its_codes_in_their_order() {
        let answer = CommandAnswer::Decided {
            seq: Seq(9),
            decision_id: "d".to_owned(),
            run_id: None,
            verdict: KernelVerdict::Deny,
            codes: vec![KernelCode::UnknownTool, KernelCode::NoMatchingRule],
            request_salt: [3; 32],
            terms: Box::new(assent_kernel::state::keys::DecisionTerms::nothing(KernelVerdict::Deny)),
            replayed: true,
        };
        let wire = response(ID.parse().unwrap(), &answer, b"{}".to_vec(), Vec::new()).unwrap();
        assert_eq!((wire.verdict(), wire.seq, wire.replayed), (Verdict::Deny, 9, true));
        let numbers: Vec<u32> = wire.codes.iter().map(|c| c.number).collect();
        assert_eq!(numbers, [150, 320]);
        assert_eq!(wire.request_salt.len(), 32);
    }
}
