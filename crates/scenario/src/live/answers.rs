//! The wire's answers in the scenario's words.

use assent_sdk::v1;

use crate::answer::{Answer, EvaluatedCall, obligation_in_words};

fn verdict(verdict: v1::Verdict) -> Option<String> {
    let name = match verdict {
        v1::Verdict::Unspecified => return None,
        v1::Verdict::Deny => "deny",
        v1::Verdict::Escalate => "escalate",
        v1::Verdict::Compute => "compute",
        v1::Verdict::Allow => "allow",
    };
    Some(name.to_owned())
}

fn codes(codes: Vec<v1::ReasonCode>) -> Vec<String> {
    codes.into_iter().map(|code| code.name).collect()
}

fn some(text: String) -> Option<String> {
    (!text.is_empty()).then_some(text)
}

impl From<v1::CommandResponse> for Answer {
    fn from(response: v1::CommandResponse) -> Answer {
        Answer { seq: Some(response.first_seq), replayed: response.replayed, ..Answer::default() }
    }
}

impl From<v1::OfferBundleResponse> for Answer {
    fn from(response: v1::OfferBundleResponse) -> Answer {
        response.command.unwrap_or_default().into()
    }
}

impl From<v1::RulingResponse> for Answer {
    fn from(response: v1::RulingResponse) -> Answer {
        let allowed = response.verdict() == v1::Verdict::Allow;
        let answer = Answer {
            verdict: verdict(response.verdict()),
            effective: verdict(response.verdict()),
            codes: codes(response.codes),
            seq: Some(response.seq),
            id: some(response.event_id),
            replayed: response.replayed,
            details: response.details.into_iter().map(|detail| (detail.name, detail.value)).collect(),
            ..Answer::default()
        };
        // A query is allowed without a value: what it finds needs a release.
        let value = allowed && answer.details.contains_key("value_commitment");
        Answer { value: value.then(|| response.value.to_vec()), ..answer }
    }
}

impl From<v1::CheckResponse> for Answer {
    fn from(response: v1::CheckResponse) -> Answer {
        Answer {
            verdict: verdict(response.verdict()),
            effective: verdict(response.effective()),
            codes: codes(response.codes),
            ..Answer::default()
        }
    }
}

impl From<v1::EvaluateResponse> for Answer {
    fn from(response: v1::EvaluateResponse) -> Answer {
        let decided = verdict(response.verdict());
        let terms = response.terms.unwrap_or_default();
        let obligation = |one: &v1::Obligation| {
            let params = one.params.iter().map(|param| (param.name.as_str(), param.value.as_str()));
            obligation_in_words(&one.kind, one.required, params)
        };
        let replacement = (!terms.replacement_inputs.is_empty()).then(|| EvaluatedCall {
            tool: terms.replacement_tool.clone(),
            inputs: terms.replacement_inputs.to_vec(),
            ..EvaluatedCall::default()
        });
        Answer {
            verdict: decided,
            effective: verdict(terms.effective()),
            codes: codes(response.codes),
            seq: Some(response.seq),
            id: some(response.decision_id),
            run_id: some(response.run_id),
            approval: some(terms.approval_id),
            request_salt: response.request_salt.to_vec(),
            tool_schema: terms.tool_schema_hash.to_vec(),
            observe: terms.observe,
            token_expires: some(terms.token_expires),
            audience: some(terms.audience),
            obligations: terms.obligations.iter().map(obligation).collect(),
            replayed: response.replayed,
            details: terms.constraints.into_iter().map(|detail| (detail.name, detail.value)).collect(),
            call: replacement.map(Box::new),
            ..Answer::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_read_gives_a_value_out_even_an_empty_one_and_a_query_gives_none() {
        let ruling = |verdict: v1::Verdict, detail: &str| v1::RulingResponse {
            verdict: verdict.into(),
            details: vec![v1::Detail { name: detail.to_owned(), value: "00".to_owned() }],
            ..Default::default()
        };
        assert_eq!(Answer::from(ruling(v1::Verdict::Allow, "value_commitment")).value, Some(Vec::new()));
        assert_eq!(Answer::from(ruling(v1::Verdict::Allow, "classification")).value, None);
        assert_eq!(Answer::from(ruling(v1::Verdict::Deny, "value_commitment")).value, None);
    }
}
