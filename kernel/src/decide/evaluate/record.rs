//! From what was found about a call to the entry that says so.

use std::borrow::Cow;

use assent_ledger::hash::{Hash, sha256};
use assent_ledger::ids::TenantId;

use super::judgement::Judgement;
use super::obligations;
use crate::codec::Writer;
use crate::command::{CallContext, Evaluate};
use crate::decide::call::CallRequest;
use crate::event::{
    ACCUMULATE_ROLE, CONTEXT_ROLE, END_USER_ROLE, Event, INPUT_ROLE, PayloadIntent, PolicyDecision, REPLACEMENT_ROLE,
    ShownRules,
};
use crate::limits::RULES_SHOWN_MAX;
use crate::stamp::{Purpose, Stamp};
use crate::verdict::Verdict;

/// The decision's event.
pub(super) fn decision(stamp: &Stamp, asked: &CallRequest<'_>, judged: Judgement) -> Event {
    let CallRequest { caller, evaluate, .. } = asked;
    let subject = asked.subject().map(str::to_owned);
    let effective = judged.effective();
    let mut payloads = payloads(evaluate);
    let Judgement {
        run_id, bundle, schema, outcome, mut effects, observe, replacement, counts, accumulate, facts, ..
    } = judged;
    let salt: [u8; 32] = stamp.derive(Purpose::RequestSalt, 0);
    let commit = |evaluate: &Evaluate, schema: Option<&Hash>| {
        sha256(&[&salt, &request_hash(&caller.tenant, subject.as_deref(), evaluate, schema).0])
    };
    if run_id.is_some() {
        effects.counts = counts;
    }
    effects.approved_by = asked.approved_by.map(|given| given.approval.to_owned());
    effects.identity = asked.identity.cloned();
    effects.chain = evaluate.context.on_behalf_of.clone();
    effects.span_id = evaluate.context.span_id.clone();
    effects.cooperative = evaluate.context.cooperative;
    // Where depth is limited, the parent is the one that the kernel knows.
    effects.parent = effects.parent.or_else(|| evaluate.context.parent_decision.clone());
    if let Some(replacement) = replacement {
        effects.replacement = Some(commit(&replacement.evaluate, replacement.schema.as_ref()));
        if replacement.evaluate.tool != evaluate.tool {
            effects.replacement_schema = replacement.schema;
            effects.replacement_tool = Some(replacement.evaluate.tool);
        }
        let content_type = replacement.evaluate.content_type;
        payloads.push(PayloadIntent { role: REPLACEMENT_ROLE, content_type, bytes: replacement.evaluate.inputs });
    }
    if let Some(bytes) = accumulate {
        let content_type = "application/vnd.assent.accumulate".to_owned();
        payloads.push(PayloadIntent { role: ACCUMULATE_ROLE, content_type, bytes });
    }
    payloads.extend(obligations::detail(&effects.obligations, &outcome, judged.cause));
    payloads.extend(facts.map(|facts| facts.to_payload()));
    let total = u32::try_from(outcome.rules.len()).unwrap_or(u32::MAX);
    let shown = outcome.rules.iter().take(RULES_SHOWN_MAX).map(|id| String::from(&**id)).collect();
    let ratio = u64::from(outcome.contract_passed) * 1_000 / u64::from(outcome.contract_total.max(1));
    let body = PolicyDecision {
        agent: evaluate.agent.clone(),
        asked_run_id: evaluate.run_id.as_ref().filter(|_| evaluate.run_id != run_id).cloned(),
        asked_subject: evaluate.subject.as_ref().filter(|_| evaluate.subject != subject).cloned(),
        attested: caller.attested && caller.subject.is_some(),
        bundle,
        codes: outcome.codes,
        effective,
        effects,
        environment: evaluate.environment.clone(),
        observe,
        pass_ratio_milli: u32::try_from(ratio).ok().filter(|_| outcome.contract_total > 0),
        request_commitment: commit(evaluate, schema.as_ref()),
        request_id: asked.request_id,
        rules: (total > 0).then_some(ShownRules { shown, total }),
        subject: subject.clone(),
        tool: evaluate.tool.clone(),
        tool_schema: schema,
        verdict: outcome.verdict,
    };
    Event {
        tenant: caller.tenant.clone(),
        actor: subject.or_else(|| Some(format!("credential:{}", caller.credential))),
        run_id,
        trace_id: evaluate.trace_id.clone(),
        body: body.into(),
        payloads,
    }
}

/// Which counters of the run a decision moves by itself. A call that was asked for before counts once.
pub(super) fn counts(asked: &CallRequest<'_>, judged: &Judgement) -> Vec<&'static str> {
    let mut counts = Vec::with_capacity(4);
    counts.extend(asked.again.is_none().then_some("calls"));
    counts.push(match judged.effective() {
        Verdict::Deny => "denied",
        Verdict::Escalate => "escalated",
        Verdict::Compute => "computed",
        Verdict::Allow => "allowed",
    });
    if judged.is_strike() {
        counts.push("strikes");
    }
    // Writes count where they may happen, attempts to read and to send in any case.
    let may_run = judged.effective() > Verdict::Escalate;
    counts.extend(judged.seen.iter().filter(|name| **name != "writes" || may_run));
    counts
}

/// The arguments, and what else the caller said if it said anything.
fn payloads(evaluate: &Evaluate) -> Vec<PayloadIntent> {
    let content_type = evaluate.content_type.clone();
    let mut payloads = vec![PayloadIntent { role: INPUT_ROLE, content_type, bytes: evaluate.inputs.clone() }];
    let mut context = Cow::Borrowed(&*evaluate.context);
    // The end user has a payload of its own, so that readers need no codec for it and an erasure removes nothing else.
    let end_user = evaluate.context.end_user().and_then(|_| context.to_mut().conversation.end_user.take());
    if *context != CallContext::default() {
        let content_type = "application/vnd.assent.call-context".to_owned();
        payloads.push(PayloadIntent { role: CONTEXT_ROLE, content_type, bytes: context.encode() });
    }
    payloads.extend(end_user.map(|name| PayloadIntent::text(END_USER_ROLE, name)));
    payloads
}

/// Digest of what was asked: tenant, environment, subject, delegation chain, tool, the tool's schema hash (nothing when it is
/// unknown), content type and exact bytes, each after its length in 32 bits; the chain is its subjects in the same way after their
/// number. A subject that is not known counts as empty.
pub fn request_hash(tenant: &TenantId, subject: Option<&str>, evaluate: &Evaluate, schema: Option<&Hash>) -> Hash {
    let chain = &evaluate.context.on_behalf_of;
    let mut asked = Writer::new();
    asked.fixed(b"assent request/2\n");
    asked.text(tenant.as_str());
    asked.text(&evaluate.environment);
    asked.text(subject.unwrap_or_default());
    asked.count(size_of::<u32>() + chain.iter().map(|subject| size_of::<u32>() + subject.len()).sum::<usize>());
    asked.count(chain.len());
    chain.iter().for_each(|subject| asked.text(subject));
    asked.text(&evaluate.tool);
    asked.bytes(schema.map_or(&[], |hash| hash.as_bytes()));
    asked.text(&evaluate.content_type);
    asked.count(evaluate.inputs.len());
    sha256(&[&asked.finish(), &evaluate.inputs])
}
