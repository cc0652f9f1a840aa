//! Runs a call of a configured tool under the guard: normalized, decided and redeemed, run, and recorded before anybody sees the result.

use std::collections::BTreeMap;

use assent_ledger::token::{Token, TokenError};
use assent_requests::{NamedCall, call_hash};
use assent_sdk::guard::{CallRequest, Outcome, Permit, Reader, RecordError, Rejection, Scope, policy_name};
use assent_sdk::{json, told, v1};
use assent_telemetry::call;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use tokio_util::sync::CancellationToken;

use crate::answer::{CallResult, Remarks};
use crate::arguments::{Argument, Arguments};
use crate::error::Failure;
use crate::ledger::TracedLedger;
use crate::oauth::requester::Requester;
use crate::run::invocation::{Firewall, RunResult, raw};
use crate::run::tool::Tool;
use crate::secrets::Secrets;
use crate::tokens::{TokenCheckError, TokenKeys};

/// Runs the configured tools when the ledger allows it.
pub struct Enforcer {
    tools: BTreeMap<String, Tool>,
    keys: TokenKeys,
    secrets: Secrets,
}

/// What a caller sends in addition to its call.
pub enum Basis {
    /// The token of an earlier decision.
    Token(String),
    /// Claims for a new decision, which may be empty.
    Claims(Box<v1::EvaluateRequest>),
}

/// The ledger's responses about one call.
#[derive(Default)]
pub struct Trail {
    /// The decision, unless a token replaced it.
    pub decision: Option<v1::EvaluateResponse>,
    /// The recorded outcome.
    pub outcome: Option<v1::RulingResponse>,
    /// What the decision tells the model.
    pub remarks: Remarks,
}

/// The record of a failure that has output.
#[derive(Serialize, Deserialize)]
struct FailureRecord {
    message: String,
    output: Box<RawValue>,
}

/// The reason why a call with a token is rejected before it is redeemed.
#[derive(Debug, thiserror::Error)]
enum TokenCallError {
    #[error("a call with a token is never rewritten, and its argument {name} must be written as {normal:?}")]
    NotNormalized { name: String, normal: String },
    #[error(
        "idempotency_key has no effect with a token; send the key when you request the token, because the ledger checks it in the decision"
    )]
    IdempotencyKey,
    #[error("an end user has no effect with a token; name the end user when you request the token")]
    EndUser,
    #[error(transparent)]
    Invalid(TokenError),
    #[error("the token is for another call")]
    OtherCall,
}

impl From<TokenCallError> for Rejection {
    fn from(error: TokenCallError) -> Rejection {
        match error {
            TokenCallError::NotNormalized { .. } | TokenCallError::IdempotencyKey | TokenCallError::EndUser => {
                Rejection::refused(&error.to_string())
            }
            TokenCallError::Invalid(_) | TokenCallError::OtherCall => {
                Rejection::Denied(format!("This call did not run: {error}."))
            }
        }
    }
}

impl Enforcer {
    /// An enforcer of these tools.
    pub fn new(tools: BTreeMap<String, Tool>, secrets: Secrets) -> Enforcer {
        Enforcer { tools, keys: TokenKeys::default(), secrets }
    }

    /// Runs a call if it may run. With a token it was decided before.
    pub async fn call(
        &self,
        ledger: &TracedLedger,
        scope: &Scope,
        request: CallRequest,
        (basis, trail): (&Basis, &mut Trail),
        aborted: &CancellationToken,
    ) -> CallResult {
        let permit = match self.permit(ledger, scope, request, basis, trail).await {
            Ok(permit) => permit,
            Err(result) => return result,
        };
        trail.remarks.notice = permit.notice().map(|notice| self.secrets.scrub(notice));
        call::stage("run");
        let scope = &Scope { run: permit.run.clone(), ..scope.clone() };
        let (result, labels) = match Box::pin(self.dispatch(ledger, scope, &permit.tool, &permit.arguments)).await {
            Ok((tool, arguments)) => {
                let invocation = tool.invocation(arguments, Self::firewall(ledger, scope, &permit));
                (tool.run(&invocation, &permit, aborted.cancelled()).await, invocation.labels())
            }
            Err(cause) => (Err(Failure::not_done(cause)), Vec::new()),
        };
        call::stage("record");
        let known = Box::pin(Requester::new(&scope.subject, ledger).learn_tokens()).await;
        self.complete(ledger, &permit, (result, known), labels, trail).await
    }

    /// The tool and arguments of an allowed call, which differ from the request's if the policy replaced the call. `scope` has the decision's run.
    async fn dispatch(
        &self,
        ledger: &TracedLedger,
        scope: &Scope,
        name: &str,
        arguments: &str,
    ) -> Result<(&Tool, Arguments), String> {
        let tool = self.tools.get(name).ok_or_else(|| format!("this gateway has no tool {name}"))?;
        let arguments = Arguments::parse(arguments).map_err(|error| error.to_string())?;
        for aliases in tool.aliases(&arguments)? {
            aliases.check(&ledger.guard(), scope, name).await?;
        }
        Ok((tool, arguments))
    }

    /// Finds what would keep an allowed call from starting.
    async fn prepare(
        &self,
        ledger: &TracedLedger,
        scope: Scope,
        name: String,
        arguments: String,
    ) -> Result<(), String> {
        let (tool, arguments) = self.dispatch(ledger, &scope, &name, &arguments).await?;
        tool.prepare(&arguments, &Requester::new(&scope.subject, ledger)).await
    }

    /// The result of an approved call that was not redeemed.
    fn unsent(&self, message: &str) -> CallResult {
        CallResult::Failed(Failure::not_done(self.secrets.scrub(message)))
    }

    async fn permit(
        &self,
        ledger: &TracedLedger,
        scope: &Scope,
        mut request: CallRequest,
        basis: &Basis,
        trail: &mut Trail,
    ) -> Result<Permit, CallResult> {
        let Some(tool) = self.tools.get(&request.tool) else {
            return Err(Box::pin(deny_unknown(ledger, scope, &request, basis, trail)).await.into());
        };
        // The kernel denies arguments that cannot be parsed, and that leaves a record.
        let mut arguments = Arguments::parse(&request.arguments).unwrap_or_default();
        if let Some((name, normal)) = tool.normalized(&arguments).await {
            if matches!(basis, Basis::Token(_)) {
                return Err(Rejection::from(TokenCallError::NotNormalized { name, normal }).into());
            }
            request.arguments = with_argument(&request.arguments, &name, &normal);
            arguments.0.insert(name, Argument::Text(normal));
        }
        let caller = Requester::new(&scope.subject, ledger);
        Box::pin(caller.catch_up()).await?;
        // This only selects how the call is redeemed, so a denied caller learns nothing from it.
        let is_ready =
            tool.is_ready(&arguments, &caller) && tool.aliases(&arguments).is_ok_and(|aliases| aliases.is_empty());
        call::stage("decide");
        let prepare =
            |run, name, arguments| Box::pin(self.prepare(ledger, Scope { run, ..scope.clone() }, name, arguments));
        match basis {
            Basis::Token(token) => {
                let (guard, token) = (ledger.guard(), self.verified(ledger, scope, &request, token).await?);
                if !is_ready {
                    let prepared = guard
                        .prepare_token(&token, |run| prepare(run, request.tool.clone(), request.arguments.clone()));
                    prepared.await.map_err(|message| self.unsent(&message))?;
                }
                // The token's hash reads numbers as floats, so the request keeps the default reader, which refuses any other.
                Ok(guard.permit_by_token(scope, &request, token).await?)
            }
            Basis::Claims(claims) => {
                let request =
                    CallRequest { reader: Reader::Exact, can_redact: true, path_roots: tool.path_roots(), ..request };
                let guard = if is_ready { ledger.guard() } else { ledger.in_two_steps(ledger.guard()) };
                let decision = guard.decide(scope, &request, claims).await?;
                trail.decision = Some(decision.response.clone());
                trail.remarks.question = Some(decision.response.question.clone()).filter(|text| !text.is_empty());
                let prepare = |name, arguments| prepare(decision.response.run_id.clone(), name, arguments);
                guard.prepare_approved(&request, &decision, prepare).await.map_err(|message| self.unsent(&message))?;
                Ok(guard.permit_decided(scope, &request, decision).await?)
            }
        }
    }

    /// A token, if it is valid and for this call.
    async fn verified(
        &self,
        ledger: &TracedLedger,
        scope: &Scope,
        request: &CallRequest,
        token: &str,
    ) -> Result<Token, Rejection> {
        if !request.idempotency_key.is_empty() {
            return Err(TokenCallError::IdempotencyKey.into());
        }
        if ledger.end_user().is_some() {
            return Err(TokenCallError::EndUser.into());
        }
        let token = match self.keys.verify(&ledger.client(), token, &ledger.executor).await {
            Ok(token) => token,
            Err(TokenCheckError::Ledger(error)) => return Err(error.into()),
            Err(TokenCheckError::Token(error)) => return Err(TokenCallError::Invalid(error).into()),
        };
        let named = NamedCall {
            tenant: &token.tenant,
            environment: &scope.environment,
            subject: &scope.subject,
            tool: &policy_name(&request.tool),
            arguments: request.arguments.as_bytes(),
        };
        if call_hash(&named, &token.salt) != Some(token.call) {
            return Err(TokenCallError::OtherCall.into());
        }
        Ok(token)
    }

    fn firewall(ledger: &TracedLedger, scope: &Scope, permit: &Permit) -> Firewall {
        let act = v1::MemoryAct {
            environment: scope.environment.clone(),
            subject: scope.subject.clone(),
            run_id: permit.run.clone(),
            trace_id: call::context().map(|context| context.trace_id()).unwrap_or_default(),
            ..v1::MemoryAct::default()
        };
        Firewall { ledger: ledger.clone(), act }
    }

    /// Removes secrets from a result and records it. The agent gets only what comes back from the guard, and nothing unless all access
    /// tokens are `known`.
    async fn complete(
        &self,
        ledger: &TracedLedger,
        permit: &Permit,
        (result, known): (RunResult, Result<(), String>),
        labels: Vec<v1::TaintLabel>,
        trail: &mut Trail,
    ) -> CallResult {
        let (status, has_output, text) = match result {
            Ok(output) => (v1::Completion::Success, true, output.get().to_owned()),
            Err(Failure { may_have_run, is_presumed, message, output }) => {
                let status = match (may_have_run, is_presumed) {
                    (true, _) => v1::Completion::Unknown,
                    (false, true) => v1::Completion::PresumedFailure,
                    (false, false) => v1::Completion::Failure,
                };
                match output {
                    Some(output) => (status, true, raw(&FailureRecord { message, output }).get().to_owned()),
                    None => (status, false, message),
                }
            }
        };
        let text = known.as_ref().map_or_else(|cause| format!("The output is withheld: {cause}."), |()| text);
        let shown = match ledger
            .guard()
            .complete_with_ruling(permit, Outcome { status, output: self.secrets.scrub(&text), labels })
            .await
        {
            Ok((shown, ruling)) => {
                trail.outcome = Some(ruling);
                shown
            }
            Err(error) => {
                tracing::warn!(tool = permit.tool, cause = error.0, "could not record an outcome");
                return CallResult::Unrecorded(error.to_string());
            }
        };
        if let Err(cause) = known {
            return CallResult::Unrecorded(RecordError(cause).to_string());
        }
        if status == v1::Completion::Success {
            return CallResult::Done(RawValue::from_string(shown).unwrap_or_default());
        }
        let record = has_output.then_some(&shown).and_then(|shown| serde_json::from_str::<FailureRecord>(shown).ok());
        let (message, output) = record.map_or((shown, None), |record| (record.message, Some(record.output)));
        CallResult::Failed(Failure {
            may_have_run: status == v1::Completion::Unknown,
            output,
            ..Failure::not_done(message)
        })
    }
}

/// Valid arguments with another string for one of them. The others keep their text.
fn with_argument(arguments: &str, name: &str, value: &str) -> String {
    let members = json::members(arguments).unwrap_or_default().into_iter().map(|(member, text)| {
        let text = if member == name { json::quoted(value) } else { text.get().to_owned() };
        format!("{}:{text}", json::quoted(&member))
    });
    format!("{{{}}}", members.collect::<Vec<_>>().join(","))
}

/// Records the call of a tool that the gateway lacks as a denial.
async fn deny_unknown(
    ledger: &TracedLedger,
    scope: &Scope,
    request: &CallRequest,
    basis: &Basis,
    trail: &mut Trail,
) -> Rejection {
    let name: String = request.tool.chars().take(200).collect();
    let trace_id = if let Basis::Claims(claims) = basis { claims.trace_id.as_str() } else { "" };
    match ledger.guard().deny_unavailable(scope, request, trace_id).await {
        Ok(decision) if decision.enforced() == v1::Verdict::Deny => {
            let message = format!("This gateway has no tool {name}. {}", told::denied(&decision));
            trail.decision = Some(decision.response);
            Rejection::Denied(message)
        }
        // A retry cannot help, so the ledger's failure is not the agent's concern.
        _ => Rejection::Refused(format!("This gateway has no tool {name}. Nothing ran.")),
    }
}
