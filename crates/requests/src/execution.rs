//! Redemptions and completions.

use assent_kernel::command::{CommandBody, Complete, Completion, ExecutionCommand, Fulfilled, Redeem};
use assent_ledger::ids::Seq;
use assent_ledger::payload::digest_of_long;
use assent_proto::v1;

use crate::call::{labels, usage};
use crate::field::{bytes32, hash, media_type, request_id, text_opt, wrong};
use crate::{Ask, CommandParts, Malformed};

/// The digest of the call has to be there already: whoever lets callers send the call itself computes it.
impl Ask for v1::RedeemRequest {
    fn ask(self) -> CommandParts {
        decisions_seq(self.seq)?;
        let redeem = Redeem {
            decision_id: self.decision_id,
            seq: Seq(self.seq),
            request_hash: hash("request_hash", &self.request_hash)?,
            request_salt: bytes32("request_salt", &self.request_salt)?,
            audience: text_opt(self.audience),
        };
        let body = CommandBody::Execution(Box::new(ExecutionCommand::Redeem(redeem)));
        Ok((request_id(&self.request_id)?, body))
    }
}

/// A redemption that comes with its evaluation.
pub struct RedeemEvaluated {
    /// The request id of the evaluation.
    pub evaluated: String,
    /// The subject that the evaluation states.
    pub subject: String,
    /// What is asked for.
    pub redeem: v1::Redemption,
}

impl Ask for RedeemEvaluated {
    fn ask(self) -> CommandParts {
        let asked = ExecutionCommand::RedeemEvaluated {
            evaluated: request_id(&self.evaluated)?,
            subject: text_opt(self.subject),
            audience: text_opt(self.redeem.audience),
        };
        if self.evaluated == self.redeem.request_id {
            return Err(wrong("redeem.request_id", "equals the evaluation's request id", "a different id"));
        }
        Ok((request_id(&self.redeem.request_id)?, CommandBody::Execution(Box::new(asked))))
    }
}

/// The position of a decision: the first entry creates the ledger, so that zero is a field that was left out.
pub fn decisions_seq(seq: u64) -> Result<(), Malformed> {
    if seq > 0 { Ok(()) } else { Err(wrong("seq", "is missing", "the sequence number returned with the decision")) }
}

impl Ask for v1::CompleteRequest {
    fn ask(self) -> CommandParts {
        decisions_seq(self.seq)?;
        let status = completion(self.status())?;
        let long = digest_of_long(&self.output);
        let redacted =
            self.redacted.map(|redacted| digest_of_long(&redacted).map_or(redacted.to_vec(), String::into_bytes));
        let complete = Complete {
            status,
            decision_id: self.decision_id,
            seq: Seq(self.seq),
            duration_ms: self.duration_ms,
            content_type: media_type(self.content_type),
            output: long.map_or_else(|| self.output.to_vec(), String::into_bytes),
            redacted,
            taint: labels("taint", self.taint)?,
            fulfilled: self.fulfilled.into_iter().map(fulfilled).collect::<Result<_, _>>()?,
            usage: self.usage.map(|used| usage(Some(used))),
        };
        let body = CommandBody::Execution(Box::new(ExecutionCommand::Complete(complete)));
        Ok((request_id(&self.request_id)?, body))
    }
}

impl Ask for v1::SettleRequest {
    fn ask(self) -> CommandParts {
        decisions_seq(self.seq)?;
        let status = match completion(self.status())? {
            // That nobody knows is said already.
            Completion::Unknown | Completion::NotObserved | Completion::Suspended | Completion::PresumedFailure => {
                return Err(wrong("status", "is not known", "success or failure"));
            }
            known => known,
        };
        let settle = ExecutionCommand::Settle {
            decision_id: self.decision_id,
            seq: Seq(self.seq),
            status,
            justification: self.justification.to_vec(),
        };
        Ok((request_id(&self.request_id)?, CommandBody::Execution(Box::new(settle))))
    }
}

fn fulfilled(item: v1::FulfilledObligation) -> Result<Fulfilled, Malformed> {
    Ok(Fulfilled { proof: hash("fulfilled.proof", &item.proof)?, kind: item.kind })
}

fn completion(status: v1::Completion) -> Result<Completion, Malformed> {
    match status {
        v1::Completion::Success => Ok(Completion::Success),
        v1::Completion::Failure => Ok(Completion::Failure),
        v1::Completion::Unknown => Ok(Completion::Unknown),
        v1::Completion::NotObserved => Ok(Completion::NotObserved),
        v1::Completion::Suspended => Ok(Completion::Suspended),
        v1::Completion::PresumedFailure => Ok(Completion::PresumedFailure),
        v1::Completion::Unspecified => Err(wrong("status", "is missing", "success, failure or unknown")),
    }
}

#[cfg(test)]
mod tests {
    use assent_ledger::limits::PAYLOAD_BYTES_MAX;

    use super::*;

    const ID: &str = "018bcfe5-6800-7909-8909-090909090909";

    #[test]
    fn a_completion_says_how_it_ended() {
        let asked = |status: v1::Completion| {
            let status = status.into();
            v1::CompleteRequest { request_id: ID.to_owned(), seq: 7, status, ..Default::default() }.ask()
        };
        assert!(asked(v1::Completion::Success).is_ok());
        let error = asked(v1::Completion::Unspecified).unwrap_err();
        assert!(error.0.starts_with("status is missing"), "{}", error.0);
    }

    #[test]
    fn an_outcome_is_not_refused_for_its_length() {
        let output = vec![b'x'; PAYLOAD_BYTES_MAX + 1];
        let status = v1::Completion::Success.into();
        let request = v1::CompleteRequest {
            request_id: ID.to_owned(),
            seq: 7,
            status,
            output: output.clone().into(),
            redacted: Some(output.into()),
            ..Default::default()
        };
        let CommandBody::Execution(asked) = request.ask().unwrap().1 else { panic!("another command") };
        let ExecutionCommand::Complete(complete) = *asked else { panic!("another command") };
        let text = String::from_utf8(complete.output.clone()).unwrap();
        assert!(text.starts_with(r#"{"sha256":""#) && text.ends_with(r#""bytes":1048577}"#), "{text}");
        assert_eq!(complete.redacted, Some(complete.output));
    }

    #[test]
    fn what_is_settled_is_known() {
        let asked = |status: v1::Completion| {
            let status = status.into();
            v1::SettleRequest { request_id: ID.to_owned(), seq: 7, status, ..Default::default() }.ask()
        };
        assert!(asked(v1::Completion::Failure).is_ok());
        assert!(asked(v1::Completion::Unknown).unwrap_err().0.starts_with("status is not known"));
    }

    #[test]
    fn a_decision_without_its_position_is_malformed_and_not_unknown() {
        let request = v1::CompleteRequest { request_id: ID.to_owned(), ..Default::default() };
        assert!(request.ask().unwrap_err().0.starts_with("seq is missing"));
        assert!(decisions_seq(1).is_ok());
    }

    #[test]
    fn a_redemption_needs_its_salt() {
        let request_hash = vec![1; 32].into();
        let request = v1::RedeemRequest { request_id: ID.to_owned(), seq: 1, request_hash, ..Default::default() };
        assert!(request.ask().unwrap_err().0.starts_with("request_salt has 0 bytes"));
    }
}
