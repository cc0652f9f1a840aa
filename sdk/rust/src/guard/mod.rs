//! The guard: decides a call, redeems the decision, and records the outcome before anybody sees it. The gateway and `assent mcp` both enforce
//! through it.
//!
//! A crash before the redemption leaves nothing, or a decision that nobody redeemed. A crash after it leaves an open intent, which the ledger lists;
//! the call does not run again, because the redemption's request id is lost with the process.

mod call;
mod connection;
mod conversation;
mod handover;
mod messages;
mod names;
mod preparation;
mod steps;

use std::sync::Arc;
use std::time::Instant;

use assent_ledger::entry::EntryView;
use assent_ledger::receipt::Receipt;
use assent_ledger::token::Token;
use assent_proto::v1;
use prost::bytes::Bytes;

pub use call::RecordError as Unrecorded;
pub use call::{ARGUMENTS_BYTES_MAX, CallRequest, Outcome, Permit, Reader, RecordError, Rejection, Scope};
pub use connection::{Connection, Ledger};
pub use handover::{Attempt, Ticket};
pub use names::{descriptive_name, is_name, label, policy_name, tool_name};

use crate::client::{Client, Decision};
use crate::deadline::Deadline;
use crate::error::ClientError;
use crate::redaction::{REDACT, Redaction};
use crate::told;
use connection::send_to;
use conversation::Conversation;
use handover::CONFIRM;
use messages::{envelope, payload, redeemed, replacement, ruled};

/// Enforces the ledger's decisions. Clones share their connections.
#[derive(Clone)]
pub struct Guard {
    ledger: Arc<dyn Ledger>,
    executor: String,
    /// The source of the clients that redeem and report, if they have another credential.
    reporter: Option<Arc<dyn Ledger>>,
    conversation: Conversation,
    /// The expected usage of each call.
    estimate: Option<v1::Usage>,
    has_keyboard: bool,
    /// The request ids of its one call, if the caller has chosen them.
    attempt: Option<Attempt>,
}

impl Guard {
    /// A guard that redeems as `executor`, the name by which policies and tokens know it; it may be empty.
    pub fn new(ledger: Arc<dyn Ledger>, executor: String) -> Guard {
        Guard {
            ledger,
            executor,
            reporter: None,
            conversation: Conversation::default(),
            estimate: None,
            has_keyboard: false,
            attempt: None,
        }
    }

    /// A guard that redeems and reports outcomes with a separate, tenant-wide credential. An agent that holds the deciding credential then cannot
    /// report its own call as failed or suspended. Each call takes one more request.
    #[must_use]
    pub fn with_reporter(self, reporter: Arc<dyn Ledger>) -> Guard {
        Guard { reporter: Some(reporter), ..self }
    }

    /// A guard whose calls each reserve this usage in the policy's budgets. If the estimate is an upper bound, concurrent calls cannot exceed a
    /// budget together. The reservation counts as used unless [`Guard::complete_with_usage`] replaces it.
    #[must_use]
    pub fn with_estimate(&self, estimate: v1::Usage) -> Guard {
        Guard { estimate: Some(estimate), ..self.clone() }
    }

    fn reporter(&self) -> &dyn Ledger {
        self.reporter.as_deref().unwrap_or(&*self.ledger)
    }

    /// Sends a request to the ledger. A write must already have its request id, because it may be sent twice.
    pub async fn request<Q: Clone, A, F>(
        &self,
        request: &Q,
        send: impl Fn(Client, Q, Deadline) -> F,
    ) -> Result<A, ClientError>
    where
        F: Future<Output = Result<A, ClientError>>,
    {
        send_to(&*self.ledger, request, send).await
    }

    /// Decides a call and redeems the decision.
    pub async fn permit(&self, scope: &Scope, call: &CallRequest) -> Result<Permit, Rejection> {
        // Boxed, because callers nest this future deeply, and a debug build has a copy on the stack at each level.
        Box::pin(async {
            let decision = self.decide(scope, call, &v1::EvaluateRequest::default()).await?;
            self.permit_decided(scope, call, decision).await
        })
        .await
    }

    /// The first half of [`Guard::permit`], with the trace id and context that an agent claims. The decision may already be redeemed, so pass it
    /// to [`Guard::permit_decided`]. The claims cannot set a tool's pin, path roots, obligations or end user.
    pub async fn decide(
        &self,
        scope: &Scope,
        call: &CallRequest,
        claims: &v1::EvaluateRequest,
    ) -> Result<Decision, Rejection> {
        call.check()?;
        let decision = self.evaluate(scope, call, claims).await?;
        self.conversation.decided();
        Ok(decision)
    }

    /// Records the denial of a call whose tool the enforcement point lacks, whatever the policy says about it.
    /// Before kernel version 13 it records nothing and fails.
    pub async fn deny_unavailable(
        &self,
        scope: &Scope,
        call: &CallRequest,
        trace_id: &str,
    ) -> Result<Decision, Rejection> {
        // A node of an earlier release would ignore the flag, and might charge a budget or ask for an approval.
        let info = self.request(&(), |client: Client, (), deadline| async move { client.cluster_info(deadline).await });
        if info.await?.kernel_version < 13 {
            return Err(Rejection::refused("recording it needs kernel version 13"));
        }
        // Arguments that cannot be decided must not hide the attempt.
        let arguments = if call.check().is_ok() { &call.arguments } else { "{}" };
        let request = v1::EvaluateRequest {
            request_id: Client::request_id()?,
            run_id: scope.run.clone(),
            trace_id: trace_id.to_owned(),
            agent: scope.agent.clone(),
            context: Some(v1::CallContext { tool_unavailable: true, ..self.conversation.context() }),
            ..envelope(scope, &call.tool, arguments)
        };
        let send = |client: Client, request, deadline| async move { client.evaluate(request, deadline).await };
        let decision = self.request(&request, send).await?;
        self.conversation.decided();
        self.ledger.decided(&policy_name(&call.tool), &decision.response);
        Ok(decision)
    }

    /// The second half of [`Guard::permit`].
    pub async fn permit_decided(
        &self,
        scope: &Scope,
        call: &CallRequest,
        decision: Decision,
    ) -> Result<Permit, Rejection> {
        self.ledger.decided(&policy_name(&call.tool), &decision.response);
        let terms = decision.response.terms.clone().unwrap_or_default();
        let is_replaced = decision.enforced() == v1::Verdict::Compute;
        let (tool, arguments) = match decision.enforced() {
            v1::Verdict::Allow => (call.tool.clone(), call.arguments.clone()),
            v1::Verdict::Compute => replacement(call, &terms),
            v1::Verdict::Escalate => {
                return Err(Rejection::Waits {
                    message: told::waits_with_question(&terms.approval_id, &decision.response.question),
                    approval_id: terms.approval_id,
                });
            }
            _ => return Err(Rejection::Denied(told::denied(&decision))),
        };
        let (response, redaction) = (decision.response, Redaction::of(&terms));
        let notice = is_replaced.then(|| told::changed(&call.arguments, &tool, &arguments, &redaction));
        let mut permit = Permit {
            decision_id: response.decision_id,
            seq: response.seq,
            since: Instant::now(),
            receipt: response.receipt.to_vec(),
            redemption: Bytes::new(),
            is_resumed: response.codes.iter().any(|code| code.name == "RESUMED"),
            needs_confirmation: terms.obligations.iter().any(|obligation| obligation.kind == CONFIRM),
            notice,
            run: response.run_id,
            tool,
            arguments,
            is_replaced,
            redaction,
        };
        permit.redemption = match response.redemption {
            Some(ruling) => redeemed(&ruling).map(|()| ruling.receipt)?,
            None => self.redeem(scope, &permit, &response.request_salt, Vec::new()).await?,
        };
        if self.conversation.is_ignored_by(&permit) {
            return Err(self.abandon(&permit, "it names an end user, which needs kernel version 13").await);
        }
        if permit.arguments.is_empty() {
            return Err(self
                .abandon(&permit, "the policy replaces it, but the decision contains no replacement")
                .await);
        }
        Ok(permit)
    }

    /// The request that decides a call.
    fn evaluation(
        &self,
        scope: &Scope,
        call: &CallRequest,
        claims: &v1::EvaluateRequest,
    ) -> Result<v1::EvaluateRequest, ClientError> {
        let fulfils = call.can_redact.then_some(REDACT).into_iter().chain(self.has_keyboard.then_some(CONFIRM));
        let stated = claims.context.clone().unwrap_or_default();
        let digest = call.declaration_digest.clone().into();
        let context = v1::CallContext {
            tool_idempotency_key: call.idempotency_key.clone(),
            claimed: Some(v1::ClaimedTool { tool_schema_hash: digest, ..stated.claimed.unwrap_or_default() }),
            // The policy denies a call that requires any other obligation.
            fulfils: Some(v1::Obligations { types: fulfils.map(str::to_owned).collect() }),
            path_roots: call.path_roots.clone(),
            span_id: stated.span_id,
            source_labels: stated.source_labels,
            orm_risk_score_milli: stated.orm_risk_score_milli,
            budgets: stated.budgets,
            approval_id: stated.approval_id,
            claims: stated.claims,
            usage: self.estimate,
            ..self.conversation.context()
        };
        let attempt = self.attempt.clone().map_or_else(Attempt::new, Ok)?;
        let redeem = v1::Redemption { request_id: attempt.redemption, audience: self.executor.clone() };
        Ok(v1::EvaluateRequest {
            request_id: attempt.evaluation,
            run_id: scope.run.clone(),
            trace_id: claims.trace_id.clone(),
            agent: scope.agent.clone(),
            context: Some(context),
            redeem: self.reporter.is_none().then_some(redeem),
            ..envelope(scope, &call.tool, &call.arguments)
        })
    }

    async fn evaluate(
        &self,
        scope: &Scope,
        call: &CallRequest,
        claims: &v1::EvaluateRequest,
    ) -> Result<Decision, ClientError> {
        let mut request = self.evaluation(scope, call, claims)?;
        loop {
            let send = |client: Client, request, deadline| async move {
                client.endpoints.prepare_for(&self.executor, deadline).await;
                client.evaluate(request, deadline).await
            };
            let decision = self.request(&request, send).await;
            let is_too_new = matches!(&decision, Err(ClientError::Refused { code, .. }) if code == "NEEDS_KERNEL");
            // An older kernel cannot resolve relative paths, so its directory rules fail closed. A still older one redeems in a second step.
            match request.context.as_mut() {
                Some(context) if is_too_new && !context.path_roots.is_empty() => context.path_roots.clear(),
                _ if is_too_new && request.redeem.is_some() => request.redeem = None,
                _ => return decision,
            }
        }
    }

    /// Redeems a token that the caller has verified and matched with the call. If several executors try, at most one succeeds.
    pub async fn permit_by_token(&self, scope: &Scope, call: &CallRequest, token: Token) -> Result<Permit, Rejection> {
        call.check()?;
        if !token.obligations.is_empty() {
            let obligations = token.obligations.join(", ");
            let message = format!(
                "This call did not run: a token cannot carry its obligations ({obligations}). Call without a token. If the token was requested \
                 with an idempotency key, that key is free again once the unused decision has expired."
            );
            return Err(Rejection::Denied(message));
        }
        let mut permit = Permit {
            decision_id: token.decision_id,
            seq: token.seq,
            since: Instant::now(),
            receipt: Vec::new(),
            redemption: Bytes::new(),
            is_resumed: false,
            needs_confirmation: false,
            notice: None,
            run: scope.run.clone(),
            tool: call.tool.clone(),
            arguments: call.arguments.clone(),
            is_replaced: false,
            redaction: Redaction::default(),
        };
        permit.redemption = self.redeem(scope, &permit, &token.salt, token.on_behalf_of).await?;
        // A token does not name its run; the entry of the redemption does.
        let receipt = Receipt::parse(&permit.redemption).ok();
        let run = receipt.and_then(|receipt| Some(EntryView::parse(receipt.leaf.as_bytes()).ok()?.run_id?.to_string()));
        permit.run = run.unwrap_or(permit.run);
        if !scope.run.is_empty() && scope.run != permit.run {
            let cause = format!(
                "its token was issued in the run {}, not in {}. The token is spent; request a new one",
                permit.run, scope.run
            );
            return Err(self.abandon(&permit, &cause).await);
        }
        Ok(permit)
    }

    /// Redeems a decision, and returns the redemption's receipt.
    async fn redeem(
        &self,
        scope: &Scope,
        permit: &Permit,
        salt: &[u8],
        on_behalf_of: Vec<String>,
    ) -> Result<Bytes, Rejection> {
        let context = Some(v1::CallContext { on_behalf_of, ..v1::CallContext::default() });
        let request = v1::RedeemRequest {
            request_id: Client::request_id()?,
            decision_id: permit.decision_id.clone(),
            seq: permit.seq,
            call: Some(v1::EvaluateRequest { context, ..envelope(scope, &permit.tool, &permit.arguments) }),
            request_salt: salt.to_vec().into(),
            audience: self.executor.clone(),
            ..v1::RedeemRequest::default()
        };
        let send = |client: Client, request, deadline| async move {
            client.endpoints.prepare_for(&self.executor, deadline).await;
            client.redeem(request, deadline).await
        };
        let ruling = send_to(self.reporter(), &request, send).await?;
        redeemed(&ruling).map(|()| ruling.receipt)
    }

    /// Decides a call that another program runs. Finish it with [`Guard::release`].
    pub async fn permit_elsewhere(&self, scope: &Scope, call: &CallRequest) -> Result<Permit, Rejection> {
        let permit = self.permit(scope, call).await?;
        if permit.is_replaced {
            let rejection =
                self.abandon(&permit, "the policy replaces it with another call, which cannot be done here").await;
            return Err(Rejection::Denied(rejection.to_string()));
        }
        Ok(permit)
    }

    /// Records that the outcome of a call will not be observed.
    pub async fn release(&self, permit: &Permit) -> Result<(), RecordError> {
        self.complete(permit, Outcome { status: v1::Completion::NotObserved, ..Outcome::default() }).await.map(drop)
    }

    /// Records that a permitted call does not start after all. A resumed call is suspended again.
    pub async fn abandon(&self, permit: &Permit, cause: &str) -> Rejection {
        let rejection = Rejection::refused(cause);
        let outcome = Outcome::not_started(&rejection.to_string());
        // If this fails the intent stays open, and the ledger lists it.
        let _ = match permit.is_resumed {
            true => self.suspend(permit, Outcome { status: v1::Completion::Unknown, ..outcome }).await,
            false => self.complete(permit, outcome).await,
        };
        rejection
    }

    /// Records an outcome, and returns the output as the agent may read it.
    pub async fn complete(&self, permit: &Permit, outcome: Outcome) -> Result<String, RecordError> {
        self.complete_with_ruling(permit, outcome).await.map(|(shown, _)| shown)
    }

    /// [`Guard::complete`] that also returns the ledger's response, with the receipt of the outcome's entry.
    pub async fn complete_with_ruling(
        &self,
        permit: &Permit,
        outcome: Outcome,
    ) -> Result<(String, v1::RulingResponse), RecordError> {
        ruled(self.report(permit, outcome, None).await)
    }

    /// [`Guard::complete`] that charges the call's actual usage instead of its reservation. Both of its units are replaced.
    pub async fn complete_with_usage(
        &self,
        permit: &Permit,
        outcome: Outcome,
        usage: v1::Usage,
    ) -> Result<String, RecordError> {
        ruled(self.report(permit, outcome, Some(usage)).await).map(|(shown, _)| shown)
    }

    /// Sends an outcome, which the ruling may reject.
    async fn report(
        &self,
        permit: &Permit,
        outcome: Outcome,
        usage: Option<v1::Usage>,
    ) -> Result<(String, v1::RulingResponse), ClientError> {
        let Outcome { status, output, labels } = outcome;
        let (shown, fulfilled) = permit.redaction.shown(&output).map(|shown| (shown.text, shown.fulfilled)).unzip();
        let (content_type, recorded) = payload(&output);
        let mut request = v1::CompleteRequest {
            request_id: Client::request_id()?,
            decision_id: permit.decision_id.clone(),
            seq: permit.seq,
            status: status.into(),
            duration_ms: u64::try_from(permit.since.elapsed().as_millis()).unwrap_or(u64::MAX),
            content_type,
            output: recorded.into(),
            redacted: shown.as_deref().map(|shown| payload(shown).1.into()),
            fulfilled: fulfilled.into_iter().chain(permit.confirmation(status)).collect(),
            taint: labels,
            usage,
        };
        let send = |client: Client, request, deadline| async move {
            client.complete_as_redeemer(request, &permit.redemption, deadline).await
        };
        let ruling = loop {
            match send_to(self.reporter(), &request, send).await {
                // Before kernel version 13, no failure returns an amount.
                Err(error) if request.status() == v1::Completion::PresumedFailure && is_unsupported(&error) => {
                    request.set_status(v1::Completion::Failure);
                    request.request_id = Client::request_id()?;
                }
                ruling => break ruling?,
            }
        };
        Ok((shown.unwrap_or(output), ruling))
    }
}

/// Whether the active kernel version, or the node itself, does not know the status of a report.
fn is_unsupported(error: &ClientError) -> bool {
    matches!(error, ClientError::Refused { code, .. } if ["NEEDS_KERNEL", "MALFORMED"].contains(&code.as_str()))
}
