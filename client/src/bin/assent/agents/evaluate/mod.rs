//! `assent evaluate` and `assent status`: decisions, one or many, with their receipts.

mod call_state;

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use assent_sdk::{Client, ClientError, Decision, v1};
use clap::Args;
use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Value, json};

use crate::agents::envelope::EnvelopeArgs;
use crate::agents::scope::ScopeArgs;
use crate::connection::context::Context;
use crate::connection::credentials::LocalRole;
use crate::files;
use crate::terminal::decision::{human, one_line, pairs, to_json, verdict_name};
use crate::terminal::output::{CliError, NOT_ALLOWED, fields, warn};

/// Requests in one call.
const CHUNK: usize = 256;

/// One action, or a file of them.
#[derive(Debug, Args)]
pub struct Evaluate {
    /// Tool name
    #[arg(long, required_unless_present = "many")]
    tool: Option<String>,
    /// Arguments as JSON, or @FILE; sent as UTF-8 without a byte order mark, otherwise unchanged
    #[arg(long, value_name = "JSON|@FILE", default_value = "{}")]
    inputs: String,
    #[command(flatten)]
    scope: ScopeArgs,
    /// Agent name
    #[arg(long, value_name = "NAME", default_value = "", hide_default_value = true)]
    agent_name: String,
    /// Agent version
    #[arg(long, value_name = "VERSION", default_value = "", hide_default_value = true)]
    agent_version: String,
    /// Agent instance ID
    #[arg(long, value_name = "ID", default_value = "", hide_default_value = true)]
    agent_instance: String,
    /// Media type of the inputs [default: application/json]
    #[arg(long, value_name = "TYPE", default_value = "", hide_default_value = true)]
    content_type: String,
    /// File with one JSON request per line: tool, inputs, environment, run_id, trace_id, subject, agent, request_id, end_user. Options for the scope, agent and envelope apply to every line
    #[arg(long, value_name = "FILE", conflicts_with_all = ["tool", "inputs", "receipt_out", "user", "approval", "idempotency_key"])]
    many: Option<PathBuf>,
    /// Redeem the decision in the same request if the call is allowed
    #[arg(long, conflicts_with = "many")]
    redeem: bool,
    /// Executor that redeems, if the decision names one
    #[arg(long, value_name = "EXECUTOR", requires = "redeem", default_value = "", hide_default_value = true)]
    audience: String,
    /// Request a signed token that lets this executor run the call
    #[arg(long, value_name = "EXECUTOR", conflicts_with = "many", default_value = "", hide_default_value = true)]
    token_for: String,
    /// Write the receipt to a new file
    #[arg(long, value_name = "FILE")]
    receipt_out: Option<PathBuf>,
    #[command(flatten)]
    envelope: EnvelopeArgs,
}

/// A request id.
#[derive(Debug, Args)]
pub struct StatusArgs {
    /// Request ID
    #[arg(value_name = "ID")]
    id: String,
    /// Subject that the request asserted, if any
    #[arg(long, default_value = "", hide_default_value = true)]
    subject: String,
}

/// One line of a file of requests; fields that are not known here are left alone.
#[derive(Debug, Deserialize)]
struct Line<'a> {
    tool: String,
    #[serde(borrow)]
    inputs: &'a RawValue,
    #[serde(default)]
    environment: String,
    #[serde(default)]
    run_id: String,
    #[serde(default)]
    trace_id: String,
    #[serde(default)]
    subject: String,
    #[serde(default)]
    request_id: String,
    #[serde(default)]
    content_type: String,
    #[serde(default)]
    end_user: String,
    #[serde(default)]
    agent: LineAgent,
}

#[derive(Debug, Default, Deserialize)]
struct LineAgent {
    #[serde(default, alias = "agent_instance_id")]
    instance_id: String,
    #[serde(default)]
    name: String,
    #[serde(default)]
    version: String,
}

pub async fn run(context: &Context, args: Evaluate) -> Result<ExitCode, CliError> {
    if let Some(file) = args.many.clone() {
        context.must_be_fresh("each line of the file is a separate request with an optional request_id")?;
        let defaults = request(context, Evaluate { tool: Some(String::new()), ..args })?;
        return many(context, &file, &defaults).await;
    }
    if let Some(path) = &args.receipt_out {
        files::refuse_existing([path.as_path()])?;
    }
    let (receipt_out, redeems) = (args.receipt_out.clone(), args.redeem);
    let request = request(context, args)?;
    let client = context.client_as(LocalRole::Agent, "")?;
    let decision = client.evaluate(request, context.deadline()).await?;
    if let Some(path) = receipt_out {
        files::write_public(&path, &decision.response.receipt)?;
    }
    context.out().emit(&to_json(&decision), || human(&decision))?;
    Ok(if may_run(&decision, redeems) { ExitCode::SUCCESS } else { ExitCode::from(NOT_ALLOWED) })
}

/// Whether the call may be made as it was asked for. Who redeems it as well must have got that, too: an allowed call may run already.
fn may_run(decision: &Decision, redeems: bool) -> bool {
    let redeemed = decision.response.redemption.as_ref().is_some_and(|ruling| ruling.verdict() == v1::Verdict::Allow);
    decision.is_allowed() && (redeemed || !redeems)
}

/// What it would come to; exit codes as of `evaluate`.
pub async fn check(context: &Context, args: Evaluate) -> Result<ExitCode, CliError> {
    if args.many.is_some() || args.receipt_out.is_some() {
        return Err(CliError::Usage(
            "a check covers one call and has no receipt; omit --many and --receipt-out".to_owned(),
        ));
    }
    let answer = context.client_as(LocalRole::Agent, "")?.check(request(context, args)?, context.deadline()).await?;
    let (verdict, effective) = (verdict_name(answer.verdict()), verdict_name(answer.effective()));
    let codes: Vec<Value> = answer.codes.iter().map(|c| json!({"number": c.number, "name": c.name})).collect();
    let value = json!({
        "verdict": verdict, "effective": effective, "codes": codes, "bundle": hex::encode(&answer.bundle_hash),
        "rules": answer.rules, "rules_total": answer.rules_total, "size": answer.size.to_string(),
        "detail": answer.detail, "closed": answer.closed, "pass_ratio_milli": answer.pass_ratio_milli,
    });
    let codes: Vec<String> = answer.codes.iter().map(|c| format!("{} {}", c.number, c.name)).collect();
    context.out().emit(&value, || {
        let observed = if effective == verdict { String::new() } else { format!(", {effective} is enforced") };
        let mut pairs = vec![
            ("verdict", format!("{} (not recorded{observed})", verdict.to_ascii_uppercase())),
            ("codes", codes.join(", ")),
        ];
        pairs.extend(answer.pass_ratio_milli.map(|milli| ("pass ratio", assent_sdk::told::pass_ratio(milli))));
        pairs.extend((!answer.detail.is_empty()).then(|| ("detail", answer.detail.clone())));
        pairs.extend(answer.closed.then(|| ("closed", "no call of this tool would be allowed".to_owned())));
        pairs.extend([
            ("rules", answer.rules.join(", ")),
            ("bundle", hex::encode(&answer.bundle_hash)),
            ("as of", format!("size {}", answer.size)),
        ]);
        fields(&pairs)
    })?;
    Ok(if answer.effective() == v1::Verdict::Allow { ExitCode::SUCCESS } else { ExitCode::from(NOT_ALLOWED) })
}

fn request(context: &Context, args: Evaluate) -> Result<v1::EvaluateRequest, CliError> {
    let inputs = files::content_of(args.inputs, &args.content_type)?;
    let redeem = match args.redeem {
        true => Some(v1::Redemption { request_id: Client::request_id()?, audience: args.audience }),
        false => None,
    };
    let Some(tool) = args.tool else { return Err(CliError::Usage("--tool is required".to_owned())) };
    Ok(v1::EvaluateRequest {
        request_id: context.request_id(),
        environment: args.scope.environment,
        run_id: args.scope.run,
        trace_id: args.scope.trace,
        agent: agent(args.agent_instance, args.agent_name, args.agent_version),
        subject: args.scope.subject,
        tool,
        content_type: args.content_type,
        inputs: inputs.into(),
        context: args.envelope.read()?,
        redeem,
        token_audience: args.token_for,
    })
}

fn agent(instance_id: String, name: String, version: String) -> Option<v1::Agent> {
    let empty = instance_id.is_empty() && name.is_empty() && version.is_empty();
    (!empty).then_some(v1::Agent { instance_id, name, version })
}

async fn many(context: &Context, file: &Path, defaults: &v1::EvaluateRequest) -> Result<ExitCode, CliError> {
    let text = files::read_text(file)?;
    let requests = parse_lines(&text, defaults)?;
    let client = context.client_as(LocalRole::Agent, "")?;
    let (mut allowed, mut other, mut failed) = (0usize, 0usize, 0usize);
    for chunk in requests.chunks(CHUNK) {
        let results = client.evaluate_many(chunk.to_vec(), context.deadline()).await?;
        for (request, result) in chunk.iter().zip(results) {
            match result {
                Ok(decision) => {
                    if decision.is_allowed() {
                        allowed += 1
                    } else {
                        other += 1
                    }
                    let value = to_json(&decision);
                    context.out().emit(&value, || one_line(request, &decision))?;
                }
                Err(error) => {
                    failed += 1;
                    let recorded = if error.may_be_recorded() { "maybe" } else { "no" };
                    let id = request.request_id.as_str();
                    let value = json!({"request_id": id, "error": error.to_string(), "recorded": recorded});
                    context.out().emit(&value, || format!("error     {id}  {}  {error}", request.tool))?;
                }
            }
        }
    }
    warn(&format!("{allowed} allowed, {other} not allowed, {failed} failed"));
    Ok(match (failed, other) {
        (0, 0) => ExitCode::SUCCESS,
        (0, _) => ExitCode::from(NOT_ALLOWED),
        _ => ExitCode::from(1),
    })
}

/// Reads the lines of a file of requests; inputs keep their exact bytes.
fn parse_lines(text: &str, defaults: &v1::EvaluateRequest) -> Result<Vec<v1::EvaluateRequest>, CliError> {
    let or = |own: String, default: &String| if own.is_empty() { default.clone() } else { own };
    let known = defaults.agent.clone().unwrap_or_default();
    let mut requests = Vec::new();
    for (number, line) in text.lines().enumerate().filter(|(_, line)| !line.trim().is_empty()) {
        let line: Line<'_> =
            serde_json::from_str(line).map_err(|e| CliError::Usage(format!("line {}: {e}", number + 1)))?;
        requests.push(v1::EvaluateRequest {
            request_id: if line.request_id.is_empty() { Client::request_id()? } else { line.request_id },
            environment: or(line.environment, &defaults.environment),
            run_id: or(line.run_id, &defaults.run_id),
            trace_id: or(line.trace_id, &defaults.trace_id),
            agent: agent(
                or(line.agent.instance_id, &known.instance_id),
                or(line.agent.name, &known.name),
                or(line.agent.version, &known.version),
            ),
            subject: or(line.subject, &defaults.subject),
            tool: line.tool,
            content_type: or(line.content_type, &defaults.content_type),
            inputs: line.inputs.get().as_bytes().to_vec().into(),
            context: match line.end_user.is_empty() {
                true => defaults.context.clone(),
                false => {
                    Some(v1::CallContext { end_user: line.end_user, ..defaults.context.clone().unwrap_or_default() })
                }
            },
            ..v1::EvaluateRequest::default()
        });
    }
    Ok(requests)
}

pub async fn status(context: &Context, args: StatusArgs) -> Result<(), CliError> {
    let client = context.sender_of(&args.id, &args.subject).await?;
    let (answer, decision) = client.status(&args.id, &args.subject, context.deadline()).await?;
    let state = match answer.state() {
        v1::status_response::State::Unknown => "unknown",
        v1::status_response::State::Pending => "pending",
        v1::status_response::State::Committed => "committed",
        v1::status_response::State::Refused => "refused",
        v1::status_response::State::Unspecified => {
            return Err(ClientError::Protocol("the status has no state".to_owned()).into());
        }
    };
    if state == "unknown" && !context.out().is_json() {
        warn(
            "note: only the credential or subject that sent a request can ask for its status, for up to 24 hours. With a tenant-wide \
             credential, add --subject; `assent calls` shows the state of every call.",
        );
    }
    let now = match &decision {
        Some(decision) => Some(call_state::of(context, &client, decision).await),
        None => None,
    };
    let now_json = now.as_ref().and_then(|now| now.as_ref().ok()).map(call_state::Standing::to_json);
    let value = json!({
        "state": state, "seq": answer.seq.to_string(), "decision": decision.as_ref().map(to_json), "now": now_json,
    });
    context.out().emit(&value, || match (&decision, &now) {
        (Some(decision), Some(now)) => {
            let now = match now {
                Ok(now) => now.human(&decision.response.decision_id),
                Err(error) => format!("not known: {error}"),
            };
            let mut shown = vec![("now", now), ("state", state.to_owned())];
            shown.extend(pairs(decision, " (the original decision)"));
            fields(&shown)
        }
        _ if state == "committed" => format!("state  {state}\nseq    {}", answer.seq),
        _ => format!("state  {state}"),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_allowed_call_that_somebody_else_runs_may_not_run_again() {
        let ruling = |verdict: v1::Verdict| v1::RulingResponse { verdict: verdict.into(), ..Default::default() };
        for (redemption, redeems, may) in [
            (None, false, true),
            (None, true, false),
            (Some(ruling(v1::Verdict::Deny)), true, false),
            (Some(ruling(v1::Verdict::Allow)), true, true),
        ] {
            let response =
                v1::EvaluateResponse { verdict: v1::Verdict::Allow.into(), redemption, ..Default::default() };
            assert_eq!(may_run(&Decision { response, receipt: None }, redeems), may);
        }
    }

    #[test]
    fn many_refuses_inputs() {
        let error =
            |line: &str| <crate::Cli as clap::Parser>::try_parse_from(line.split(' ')).err().map(|error| error.kind());
        assert_eq!(error("assent evaluate --many f"), None);
        assert_eq!(error("assent evaluate --many f --inputs {}"), Some(clap::error::ErrorKind::ArgumentConflict));
    }

    #[test]
    fn inputs_keep_their_bytes() {
        let line = r#"{"tool":"t","inputs":{"b": 1.50, "a":"é"},"agent":{"agent_instance_id":"x"},"expect":"allow"}"#;
        let defaults = v1::EvaluateRequest { environment: "prod".into(), ..Default::default() };
        let requests = parse_lines(&format!("{line}\n\n"), &defaults).unwrap();
        assert_eq!(requests.len(), 1);
        assert_eq!(requests[0].inputs.as_ref(), r#"{"b": 1.50, "a":"é"}"#.as_bytes());
        assert_eq!(requests[0].environment, "prod");
        assert_eq!(requests[0].agent.as_ref().unwrap().instance_id, "x");
        assert!(parse_lines("{\"tool\":1}", &defaults).is_err());
    }

    #[test]
    fn options_apply_to_lines_that_do_not_override_them() {
        let context = v1::CallContext { orm_risk_score_milli: Some(900), ..Default::default() };
        let defaults = v1::EvaluateRequest { run_id: "all".into(), context: Some(context), ..Default::default() };
        let lines =
            "{\"tool\":\"t\",\"inputs\":{}}\n{\"tool\":\"t\",\"inputs\":{},\"run_id\":\"own\",\"end_user\":\"ann\"}";
        let requests = parse_lines(lines, &defaults).unwrap();
        for (request, expected) in requests.iter().zip([("all", ""), ("own", "ann")]) {
            let context = request.context.as_ref().unwrap();
            assert_eq!((request.run_id.as_str(), context.end_user.as_str()), expected);
            assert_eq!(context.orm_risk_score_milli, Some(900));
        }
    }
}
