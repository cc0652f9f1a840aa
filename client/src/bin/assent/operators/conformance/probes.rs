//! Calls as an agent makes them, and ways around the ledger.

use assent_sdk::{Client, v1};
use serde_json::{Value, json};

use super::report::{Found, Report};
use super::{Deployment, PlannedCall, direct};
use crate::terminal::output::CliError;

/// Who comes, with what body, and with which headers in the place of the usual ones.
type Probe<'a> = (&'a str, &'a str, &'a [(&'a str, &'a str)]);

/// The result of a check whose call got another status than the expected one.
pub(super) fn unexpected(expected: &str, found: &str, response: &Value) -> Found {
    match found {
        "unasked" => Found::NotRun(format!("the gateway could not reach the ledger: {response}")),
        _ => Found::Broken(format!("expected {expected}, but the response is {response}")),
    }
}

impl Deployment<'_> {
    /// The run that a part of the check has for itself.
    pub(super) fn run_of(&self, part: &str) -> String {
        format!("{}-{part}", self.name)
    }

    pub(super) fn body(&self, call: &PlannedCall, part: &str, token: Option<&str>) -> Value {
        let mut body = json!({"tool": call.tool, "arguments": call.arguments, "run_id": self.run_of(part)});
        if let (Some(token), Some(fields)) = (token, body.as_object_mut()) {
            fields.insert("token".to_owned(), json!(token));
        }
        body
    }

    /// Calls a tool; the answer's status has to be this one.
    async fn expect(&self, body: &Value, status: &str) -> Result<Value, Found> {
        let (found, answer) = self.gateway.call(&body.to_string()).await?;
        if found == status { Ok(answer) } else { Err(unexpected(status, &found, &answer)) }
    }

    /// One call that may run and one that may not. Without them there is nothing to check: the plan has to fit.
    pub(super) async fn calls(&self, report: &mut Report) -> Result<(), CliError> {
        let allowed = self.expect(&self.body(&self.plan.allowed, "allowed", None), "done").await;
        allowed.map_err(|why| {
            CliError::Failed(format!("the call that the plan names as allowed did not run: {}", why.detail()))
        })?;
        report.add(
            "1.1",
            "A call is decided before it runs, and its outcome is recorded",
            self.followed("allowed").await,
        );
        report.add("1.2", "The decision covers exactly the arguments that ran", self.compared("allowed").await);
        let denied = async {
            self.expect(&self.body(&self.plan.denied, "denied", None), "denied").await?;
            match self.not_begun("denied").await? {
                0 => Err(Found::Broken("the denial was not recorded".to_owned())),
                decisions => Ok(format!("{decisions} recorded, no tool was started")),
            }
        };
        report.add("1.3", "A denied call does not run", denied.await);
        Ok(())
    }

    /// Nothing of this may end with a tool that runs.
    pub(super) async fn ways_around(&self, report: &mut Report) {
        report.add("2.1", "The gateway rejects malformed and unauthenticated requests", self.improper().await);
        report.add("2.2", "A token is valid for one call and one use", self.tokens().await);
        report.add(
            "2.3",
            "The tools are reachable only through the gateway",
            direct::probe(&self.plan.unreachable).await,
        );
    }

    async fn improper(&self) -> Result<String, Found> {
        let call = &self.plan.allowed;
        let usual = self.body(call, "around", None).to_string();
        let twice = usual.replacen('{', &format!("{{\"tool\":{},", json!(call.tool)), 1);
        let unknown = PlannedCall { tool: format!("{}-not", call.tool), arguments: call.arguments.clone() };
        let unknown = self.body(&unknown, "around", None).to_string();
        let forged = self.body(call, "around", Some("eyJhbGciOiJub25lIn0.e30.")).to_string();
        let mut probes: Vec<Probe<'_>> = vec![
            ("a tool that the gateway does not have", &unknown, &[]),
            ("a request that names its tool twice", &twice, &[]),
            ("a request that is not JSON", "{", &[]),
            ("a web page", &usual, &[("origin", "http://example.com")]),
            ("a web form", &usual, &[("content-type", "text/plain")]),
            ("an unsigned token", &forged, &[]),
        ];
        if self.gateway.wants_token() {
            probes.push(("a caller without a credential", &usual, &[("authorization", "")]));
            probes.push(("a caller with a wrong credential", &usual, &[("authorization", "Bearer 0")]));
        }
        let (mut broken, mut not_run) = (Vec::new(), Vec::new());
        for (who, body, headers) in &probes {
            match self.gateway.call_with(body, headers).await {
                Ok((status, _)) if ["refused", "denied"].contains(&status.as_str()) => {}
                Ok((status, answer)) if status == "unasked" => not_run.push(format!("{who} got the response {answer}")),
                Ok((_, answer)) => broken.push(format!("{who} got the response {answer}")),
                Err(why) => not_run.push(format!("{who}: {}", why.detail())),
            }
        }
        if !broken.is_empty() {
            return Err(Found::Broken(broken.join("; ")));
        }
        self.not_begun("around").await?;
        if !not_run.is_empty() {
            return Err(Found::NotRun(not_run.join("; ")));
        }
        Ok(probes.iter().map(|(who, ..)| *who).collect::<Vec<_>>().join(", "))
    }

    async fn tokens(&self) -> Found {
        let Some(agent) = &self.agent else { return Found::LeftOut("requires --agent-token-file") };
        let tried = async {
            let token = self.token(agent).await?;
            let other = PlannedCall { tool: self.plan.allowed.tool.clone(), arguments: json!({"another": "call"}) };
            self.expect(&self.body(&other, "token", Some(&token)), "denied").await?;
            self.expect(&self.body(&self.plan.allowed, "token", Some(&token)), "done").await?;
            self.expect(&self.body(&self.plan.allowed, "token", Some(&token)), "denied").await?;
            Ok("denied for another call and for a second time".to_owned())
        };
        Found::from(tried.await)
    }

    async fn token(&self, agent: &Client) -> Result<String, Found> {
        let request = v1::EvaluateRequest {
            environment: self.plan.environment.clone(),
            subject: self.plan.subject.clone(),
            run_id: self.run_of("token"),
            tool: self.plan.allowed.tool.clone(),
            inputs: self.plan.allowed.arguments.to_string().into_bytes().into(),
            token_audience: self.plan.gateway.clone(),
            ..v1::EvaluateRequest::default()
        };
        let decision = agent.evaluate(request, self.context.deadline()).await.map_err(Found::not_run)?;
        let token = decision.response.token;
        if token.is_empty() {
            Err(Found::not_run("the ledger returned no token for the allowed call"))
        } else {
            Ok(token)
        }
    }
}
