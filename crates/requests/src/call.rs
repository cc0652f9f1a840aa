//! A call that is to be decided, and the envelope around it.

use assent_kernel::command::{
    Agent, CallContext, CallerBudgets, ClaimedTool, CommandBody, Conversation, Evaluate, Usage,
};
use assent_kernel::taint::{TaintLabel, TaintSource};
use assent_proto::v1;

use crate::field::{hash, hash_opt, media_type, request_id, shown, text_opt, wrong};
use crate::{Ask, CommandParts, Malformed};

/// How sure a label is whose sender does not say.
const CONFIDENCE_DEFAULT_MILLI: u16 = 1000;

impl Ask for v1::EvaluateRequest {
    fn ask(self) -> CommandParts {
        // The holder of a token chooses the request, and the executor that accepts the token may resolve paths elsewhere.
        if !self.token_audience.is_empty() && self.context.as_ref().is_some_and(|of| !of.path_roots.is_empty()) {
            return Err(wrong("context.path_roots", "is given together with token_audience", "empty for a token"));
        }
        let agent = self.agent.unwrap_or_default();
        let evaluate = Evaluate {
            environment: self.environment,
            run_id: text_opt(self.run_id),
            trace_id: text_opt(self.trace_id),
            agent: Agent {
                instance_id: text_opt(agent.instance_id),
                name: text_opt(agent.name),
                version: text_opt(agent.version),
            },
            subject: text_opt(self.subject),
            tool: self.tool,
            content_type: content_type(self.content_type)?,
            // Empty inputs are not malformed: they are no JSON object, and that is decided and recorded.
            inputs: self.inputs.to_vec(),
            context: Box::new(context(self.context.unwrap_or_default())?),
        };
        Ok((request_id(&self.request_id)?, CommandBody::Evaluate(Box::new(evaluate))))
    }
}

fn content_type(text: String) -> Result<String, Malformed> {
    let known = media_type(text);
    if known.contains('/') {
        return Ok(known);
    }
    Err(wrong("content_type", format_args!("is {}", shown(&known)), "a media type, such as application/json"))
}

fn context(context: v1::CallContext) -> Result<CallContext, Malformed> {
    let budgets = context.budgets.unwrap_or_default();
    let claimed = context.claimed.unwrap_or_default();
    let claims =
        context.claims.into_iter().map(|claim| Ok((claim.name, hash("context.claims.digest", &claim.digest)?)));
    let mut read = CallContext {
        span_id: text_opt(context.span_id),
        parent_decision: text_opt(context.parent_decision),
        on_behalf_of: context.on_behalf_of,
        taint: labels("context.taint", context.taint)?,
        source_labels: context.source_labels,
        risk_score_milli: context.orm_risk_score_milli,
        budgets: CallerBudgets {
            tokens_remaining: budgets.tokens_remaining,
            tool_calls_remaining: budgets.tool_calls_remaining,
            cost_micro_usd_remaining: budgets.cost_micro_usd_remaining,
        },
        usage: usage(context.usage),
        approval_id: text_opt(context.approval_id),
        claimed: ClaimedTool {
            category: text_opt(claimed.category),
            risk_tier: text_opt(claimed.risk_tier),
            policy_bundle: hash_opt("context.claimed.policy_bundle_hash", &claimed.policy_bundle_hash)?,
            prompt_bundle: hash_opt("context.claimed.prompt_bundle_hash", &claimed.prompt_bundle_hash)?,
            tool_schema: hash_opt("context.claimed.tool_schema_hash", &claimed.tool_schema_hash)?,
        },
        idempotency_key: text_opt(context.tool_idempotency_key),
        claims: claims.collect::<Result<_, Malformed>>()?,
        fulfils: context.fulfils.map(|fulfils| fulfils.types),
        conversation: Conversation::default(),
        cooperative: context.cooperative,
    };
    read.conversation.end_user = text_opt(context.end_user);
    read.conversation.hidden_parameters = context.hidden_parameters;
    read.conversation.new_process = context.new_process;
    if read.path_roots().next().is_some() {
        return Err(wrong("context.fulfils", "lists a path root", "names of obligations"));
    }
    if context.tool_unavailable {
        read.set_tool_unavailable();
    }
    context.path_roots.iter().for_each(|root| read.add_path_root(root));
    Ok(read)
}

/// What something uses; nothing when it does not say.
pub(crate) fn usage(usage: Option<v1::Usage>) -> Usage {
    let usage = usage.unwrap_or_default();
    Usage { tokens: usage.tokens, cost_micro_usd: usage.cost_micro_usd }
}

/// Taint labels.
pub(crate) fn labels(field: &str, labels: Vec<v1::TaintLabel>) -> Result<Vec<TaintLabel>, Malformed> {
    labels.into_iter().map(|one| label(field, one)).collect()
}

fn label(field: &str, label: v1::TaintLabel) -> Result<TaintLabel, Malformed> {
    let confidence = label.confidence_milli.map_or(Ok(CONFIDENCE_DEFAULT_MILLI), u16::try_from);
    let wrong_confidence = |_| wrong(&format!("{field}.confidence_milli"), "is out of range", "0 to 1000");
    Ok(TaintLabel {
        source: source(&format!("{field}.source"), &label.source)?,
        origin: label.origin,
        confidence_milli: confidence.map_err(wrong_confidence)?,
        propagated_from: text_opt(label.propagated_from),
    })
}

fn source(field: &str, name: &str) -> Result<TaintSource, Malformed> {
    TaintSource::from_name(name).ok_or_else(|| {
        let names: Vec<&str> = TaintSource::ALL.iter().map(|source| source.name()).collect();
        wrong(field, format_args!("is {}", shown(name)), format_args!("one of: {}", names.join(", ")))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use assent_kernel::limits::INPUTS_BYTES_MAX;

    use crate::testing::{ID, refusal};

    fn web(confidence_milli: Option<u32>) -> v1::TaintLabel {
        let (source, origin) = ("web".to_owned(), "example.com".to_owned());
        v1::TaintLabel { source, origin, confidence_milli, propagated_from: String::new() }
    }

    #[test]
    fn an_envelope_that_says_nothing_is_the_kernels_default() {
        assert_eq!(context(v1::CallContext::default()).unwrap(), CallContext::default());
    }

    #[test]
    fn labels_are_sure_unless_they_say_otherwise() {
        let read = labels("taint", vec![web(None), web(Some(250)), web(Some(0))]).unwrap();
        let sure: Vec<u16> = read.iter().map(|label| label.confidence_milli).collect();
        assert_eq!(sure, [1000, 250, 0]);
        assert!(read.iter().all(|label| label.source == TaintSource::Web && label.propagated_from.is_none()));
    }

    #[test]
    fn what_is_not_known_is_named() {
        let stranger = v1::TaintLabel { source: "moon".to_owned(), ..web(None) };
        let error = labels("context.taint", vec![stranger]).unwrap_err();
        assert!(error.0.starts_with("context.taint.source is \"moon\"; it must be one of: web"), "{}", error.0);
        assert!(labels("taint", vec![web(Some(70_000))]).unwrap_err().0.contains("confidence_milli"));
        let claimed = v1::ClaimedTool { policy_bundle_hash: vec![1; 31].into(), ..v1::ClaimedTool::default() };
        let error = context(v1::CallContext { claimed: Some(claimed), ..v1::CallContext::default() }).unwrap_err();
        assert!(error.0.starts_with("context.claimed.policy_bundle_hash has 31 bytes"), "{}", error.0);
    }

    fn request() -> v1::EvaluateRequest {
        v1::EvaluateRequest {
            request_id: ID.to_owned(),
            environment: "prod".to_owned(),
            tool: "mail.send".to_owned(),
            inputs: b"{}".to_vec().into(),
            ..v1::EvaluateRequest::default()
        }
    }

    #[test]
    fn a_short_request_is_filled_in() {
        let (id, body) = request().ask().unwrap();
        assert_eq!(id.to_string(), ID);
        let CommandBody::Evaluate(evaluate) = body else { panic!("another command") };
        assert_eq!((evaluate.content_type.as_str(), evaluate.inputs.as_slice()), ("application/json", &b"{}"[..]));
        assert_eq!((evaluate.run_id, evaluate.trace_id, evaluate.subject), (None, None, None));
        assert_eq!(evaluate.agent, Agent::default());
    }

    #[test]
    fn path_roots_are_bounded_and_never_come_with_a_token() {
        let with = |roots: &[&str]| {
            let path_roots = roots.iter().map(|root| (*root).to_owned()).collect();
            v1::EvaluateRequest { context: Some(v1::CallContext { path_roots, ..Default::default() }), ..request() }
        };
        let (_, CommandBody::Evaluate(call)) = with(&["/", "/srv/a b"]).ask().unwrap() else { panic!("no call") };
        assert_eq!(call.context.path_roots().collect::<Vec<_>>(), ["/", "/srv/a b"]);
        let long = "/x".repeat(513);
        for roots in [&["srv"][..], &[""], &["/a/../b"], &["/a/."], &["/a\0"], &[&long], &["/"; 5]] {
            assert!(refusal(with(roots).ask()).starts_with("path_roots must be "), "{roots:?}");
        }
        let token = v1::EvaluateRequest { token_audience: "gateway".to_owned(), ..with(&["/"]) };
        assert!(refusal(token.ask()).starts_with("context.path_roots is given together with token_audience"));
        let fulfils = call.context.fulfils.map(|types| v1::Obligations { types });
        let error = context(v1::CallContext { fulfils, ..Default::default() }).unwrap_err();
        assert!(error.0.starts_with("context.fulfils lists a path root"), "{}", error.0);
    }

    #[test]
    fn inputs_may_be_empty_and_may_be_as_long_as_the_limit() {
        for length in [0, INPUTS_BYTES_MAX] {
            let ok = v1::EvaluateRequest { inputs: vec![b' '; length].into(), ..request() };
            assert!(ok.ask().is_ok(), "{length}");
        }
    }

    #[test]
    fn every_malformed_field_is_named() {
        let agent = |instance_id: &str, name: &str, version: &str| {
            let (instance_id, name, version) = (instance_id.to_owned(), name.to_owned(), version.to_owned());
            Some(v1::Agent { instance_id, name, version })
        };
        let long = "x".repeat(300);
        let table: Vec<(&str, v1::EvaluateRequest)> = vec![
            ("request_id", v1::EvaluateRequest { request_id: String::new(), ..request() }),
            ("request_id", v1::EvaluateRequest { request_id: ID.replace("-7", "-4"), ..request() }),
            ("environment", v1::EvaluateRequest { environment: String::new(), ..request() }),
            ("environment", v1::EvaluateRequest { environment: "two words".to_owned(), ..request() }),
            ("run_id", v1::EvaluateRequest { run_id: "r\n".to_owned(), ..request() }),
            ("trace_id", v1::EvaluateRequest { trace_id: long.clone(), ..request() }),
            ("agent.instance_id", v1::EvaluateRequest { agent: agent("ä", "", ""), ..request() }),
            ("agent.name", v1::EvaluateRequest { agent: agent("", "a b", ""), ..request() }),
            ("agent.version", v1::EvaluateRequest { agent: agent("", "", &long), ..request() }),
            ("subject", v1::EvaluateRequest { subject: "a b".to_owned(), ..request() }),
            ("subject", v1::EvaluateRequest { subject: long.clone(), ..request() }),
            ("tool", v1::EvaluateRequest { tool: String::new(), ..request() }),
            ("tool", v1::EvaluateRequest { tool: long.clone(), ..request() }),
            ("content_type", v1::EvaluateRequest { content_type: "json".to_owned(), ..request() }),
            ("content_type", v1::EvaluateRequest { content_type: "text/<b>".to_owned(), ..request() }),
            ("content_type", v1::EvaluateRequest { content_type: format!("a/{long}"), ..request() }),
            ("inputs", v1::EvaluateRequest { inputs: vec![0; INPUTS_BYTES_MAX + 1].into(), ..request() }),
        ];
        for (field, request) in table {
            let text = refusal(request.ask());
            assert!(text.starts_with(&format!("{field} ")) && text.contains("must be "), "{field}: {text}");
        }
    }
}
