//! The event before a call: decides it, and waits for an approver if necessary.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Instant;

use assent_sdk::guard::{Attempt, CallRequest, Guard, Permit, Reader, Rejection};
use assent_sdk::v1;
use serde_json::{Map, Value, json};

use super::Turn;
use crate::agent::Agent;
use crate::limits::{APPROVAL_POLL, SECOND_REPORT_AGE_MAX, START_RESERVE};
use crate::open_calls::{OpenCall, Part, State, key};
use crate::reply::Reply;
use crate::survey::{conversation_start, survey};
use crate::tools::Tool;
use crate::workspace::Workspace;
use crate::{install, keyboard, wrapped};

/// Longest replacement that the model is shown, in characters.
const REPLACEMENT_CHARS_MAX: usize = 2_000;

impl Turn<'_> {
    pub(super) async fn before_call(&self, end: Instant) -> Result<Reply, String> {
        let (tool, requests, workspace) = match self.requests() {
            Ok(call) => call,
            Err(cause) => return Ok(Reply::Refuse(Rejection::refused(&cause).to_string())),
        };
        let has_keyboard = self.hook.may_ask_keyboard && keyboard::is_attended(self.payload);
        let guard = &if has_keyboard { self.hook.guard.with_keyboard() } else { self.hook.guard.clone() };
        self.record_taint().await?;
        if let (Tool::Mcp { server, .. }, [request]) = (&tool, requests.as_slice())
            && wrapped::is_wrapped(self.payload, server, &workspace, self.hook)
            && guard.preview(&self.scope, request).await.is_ok_and(|preview| is_plain_allow(&preview))
        {
            // This policy has no objection, and `assent mcp` decides and records the call next.
            return Ok(Reply::Pass);
        }
        let key = self.key(&tool);
        let registered = self.payload.registered.name().to_owned();
        let state = State {
            registered,
            subagent: self.payload.subagent(),
            tool: self.tool_key()?,
            web_origins: tool.web_origins(),
            ..State::default()
        };
        // These agents run both their own hook and the one in Claude Code's settings.
        let has_two_hooks = matches!(self.payload.agent, Agent::Copilot | Agent::Cursor);
        let mut exclusive = None;
        if has_two_hooks {
            let lock = self.calls.lock().await?;
            match self.first_report(&key) {
                None => exclusive = Some(lock),
                Some(path) => {
                    drop(lock);
                    if let Some(reply) = self.repeat(guard, path, &requests).await {
                        return Ok(reply);
                    }
                }
            }
        }
        let mut call = self.calls.add(&format!("{key}-{}", self.payload.registered), state).await?;
        drop(exclusive);
        let reply = self.decide(guard, &mut call, &requests, end).await;
        call.state.was_passed = matches!(reply, Ok(Reply::Pass | Reply::Ask(_)));
        call.state.was_asked = matches!(reply, Ok(Reply::Ask(_)));
        if !has_two_hooks && call.state.parts.iter().all(|part| part.is_closed) {
            call.remove();
        } else {
            call.save()?;
        }
        reply
    }

    pub(super) fn tool_key(&self) -> Result<String, String> {
        Ok(key(&[&self.payload.tool()?]))
    }

    /// The calls that the ledger decides for the agent's call.
    fn requests(&self) -> Result<(Tool, Vec<CallRequest>, Workspace), String> {
        let start = conversation_start(&self.hook.data_directory, &self.scope.run);
        let (tool, mut workspace) = (Tool::of(self.payload)?, Workspace::of(self.payload)?);
        let calls = match &tool {
            Tool::Shell { command, directory } => {
                if let Some(directory) = directory {
                    workspace = Workspace::new(&workspace.absolute(directory), &workspace.project, &workspace.home)?;
                }
                vec![json!({"command": command})]
            }
            Tool::Read { paths } => vec![json!({"paths": workspace.paths(paths)?})],
            Tool::Write { paths, change } => vec![json!({"paths": workspace.paths(paths)?, "change": change})],
            Tool::Fetch { urls } => urls.iter().map(|url| json!({"url": url})).collect(),
            Tool::Mcp { server, tool, arguments, paths } => {
                // They may not be paths at all, so past a limit the policy decides without them.
                vec![match workspace.paths(paths) {
                    Ok(paths) => json!({"server": server, "tool": tool, "arguments": arguments, "paths": paths}),
                    Err(_) => json!({"server": server, "tool": tool, "arguments": arguments}),
                }]
            }
            Tool::Other { name, input } => vec![json!({"name": name, "input": input})],
        };
        let mut place = workspace.to_json(&self.protected(&workspace));
        if let Tool::Shell { command, .. } = &tool {
            survey(&mut place, (command, &workspace.project), self.hook.parser, start)?;
        }
        let request = |mut call: Value| {
            call.as_object_mut().map(|members| members.insert("workspace".to_owned(), place.clone()));
            let reader = if matches!(tool, Tool::Mcp { .. }) { Reader::Foreign } else { Reader::Exact };
            CallRequest { tool: tool.name().to_owned(), arguments: call.to_string(), reader, ..CallRequest::default() }
        };
        let requests = calls.into_iter().map(request).collect();
        Ok((tool, requests, workspace))
    }

    fn protected(&self, workspace: &Workspace) -> Vec<PathBuf> {
        let hook = self.hook;
        let mut paths = hook.protected.clone();
        paths.extend([hook.data_directory.clone(), workspace.project.join(".assent")]);
        paths.extend(install::settings_files(&workspace.project));
        paths.extend(hook.config.iter().cloned().chain(std::env::current_exe()));
        paths
    }

    /// Decides a call, and again when an approval is resolved in time.
    async fn decide(
        &self,
        guard: &Guard,
        call: &mut OpenCall,
        requests: &[CallRequest],
        end: Instant,
    ) -> Result<Reply, String> {
        let last_start = end - START_RESERVE.min(end.saturating_duration_since(Instant::now()) / 2);
        'decision: loop {
            call.state.parts.clear();
            let mut permits: Vec<Permit> = Vec::new();
            for (index, request) in self.strictest_first(guard, requests).await {
                let rejection = match self.permit(guard, call, index, request).await? {
                    Ok(permit) if permit.is_replaced => guard.abandon(&permit, &replaced(&permit)).await,
                    Ok(permit) => {
                        permits.push(permit);
                        continue;
                    }
                    Err(rejection) => rejection,
                };
                if matches!(rejection, Rejection::Waits { .. }) && permits.is_empty() {
                    call.save()?;
                    if tokio::time::timeout_at(last_start.into(), self.resolution(guard, request)).await.is_ok() {
                        continue 'decision;
                    }
                }
                for permit in &permits {
                    guard.abandon(permit, "another part of the same call was refused").await;
                }
                call.state.parts.iter_mut().for_each(|part| part.is_closed |= part.ticket.is_some());
                return Ok(self.refusal(&rejection));
            }
            return Ok(match permits.iter().find(|permit| permit.needs_confirmation()) {
                Some(permit) => Reply::Ask(format!(
                    "Assent's policy asks you to confirm this call ({}).",
                    permit.rules().join(", ")
                )),
                None => Reply::Pass,
            });
        }
    }

    /// The parts with their indexes. A permit consumes its approval, so those that cannot run now come first, and approved ones last.
    async fn strictest_first<'r>(&self, guard: &Guard, requests: &'r [CallRequest]) -> Vec<(usize, &'r CallRequest)> {
        let mut parts = Vec::new();
        for (index, request) in requests.iter().enumerate() {
            let preview = if requests.len() > 1 { guard.preview(&self.scope, request).await.ok() } else { None };
            let rank = preview.map_or(0, |preview| match preview.effective() {
                v1::Verdict::Escalate => 1,
                v1::Verdict::Allow if is_plain_allow(&preview) => 2,
                v1::Verdict::Allow => 3,
                _ => 0,
            });
            parts.push((rank, (index, request)));
        }
        parts.sort_by_key(|(rank, _)| *rank);
        parts.into_iter().map(|(_, part)| part).collect()
    }

    /// Decides one part.
    async fn permit(
        &self,
        guard: &Guard,
        call: &mut OpenCall,
        index: usize,
        request: &CallRequest,
    ) -> Result<Result<Permit, Rejection>, String> {
        let attempt = Attempt::new().map_err(|error| error.to_string())?;
        call.state.parts.push(Part { index, attempt: attempt.clone(), ticket: None, is_closed: false });
        call.save()?;
        let result = guard.with_attempt(&attempt).permit(&self.scope, request).await;
        if let Some(part) = call.state.parts.last_mut() {
            part.ticket = result.as_ref().ok().map(Permit::ticket);
            part.is_closed = !matches!(result, Ok(_) | Err(Rejection::Undecided(_)));
        }
        Ok(result)
    }

    /// Returns when the call no longer waits: after a vote, a kill switch or a change of policy. Previews add no entries.
    async fn resolution(&self, guard: &Guard, request: &CallRequest) {
        loop {
            tokio::time::sleep(APPROVAL_POLL).await;
            let preview = guard.preview(&self.scope, request).await;
            if preview.is_ok_and(|preview| preview.effective() != v1::Verdict::Escalate) {
                return;
            }
        }
    }

    /// The newest call with this key, if the agent's other hook added it.
    fn first_report(&self, key: &str) -> Option<PathBuf> {
        let other = if self.payload.registered == Agent::ClaudeCode { self.payload.agent } else { Agent::ClaudeCode };
        self.calls.with_key(&format!("{key}-{other}")).into_iter().next()
    }

    /// Repeats the other hook's requests. The ledger returns its decision if the call is the same, and records nothing again.
    /// The file proves nothing, because it may be a restored copy.
    async fn repeat(&self, guard: &Guard, path: PathBuf, requests: &[CallRequest]) -> Option<Reply> {
        let mut first = OpenCall::wait_for(&path).await?;
        let is_fresh = |part: &Part| part.attempt.age().is_some_and(|age| age <= SECOND_REPORT_AGE_MAX);
        if first.state.is_shared || !first.state.parts.iter().all(is_fresh) {
            return None;
        }
        first.state.is_shared = true;
        first.save().ok()?;
        let mut running = BTreeSet::new();
        for part in &first.state.parts {
            let request = requests.get(part.index)?;
            match guard.with_attempt(&part.attempt).permit(&self.scope, request).await {
                Ok(permit) if permit.is_replaced => return Some(self.refusal(&Rejection::refused(&replaced(&permit)))),
                Ok(permit) => running.extend(self.may_run(guard, &permit, request).await.then_some(part.index)),
                Err(rejection @ (Rejection::Denied(_) | Rejection::Waits { .. })) => {
                    return Some(self.refusal(&rejection));
                }
                Err(_) => return None,
            }
        }
        (first.state.was_passed && running.len() == requests.len()).then_some(Reply::Pass)
    }

    /// Whether a permitted call has no outcome, and its agent has not been stopped since. Other objections may stem from the call itself, which
    /// has used its budget and its approval.
    async fn may_run(&self, guard: &Guard, permit: &Permit, request: &CallRequest) -> bool {
        guard.is_open(permit).await
            && guard.preview(&self.scope, request).await.is_ok_and(|preview| stop_in(&preview).is_none())
    }

    fn refusal(&self, rejection: &Rejection) -> Reply {
        let mut text = rejection.to_string();
        if text.contains(" NO_ACTIVE_BUNDLE") {
            text += &format!(" `assent connect` activates a policy for the environment `{}`.", self.scope.environment);
        }
        Reply::Refuse(text)
    }
}

/// The reason code, if a preview shows that the agent or its run is stopped, whatever it calls.
pub fn stop_in(preview: &v1::CheckResponse) -> Option<&str> {
    let stops = ["KILL_SWITCH", "TENANT_DISABLED", "PRINCIPAL_DISABLED", "RUN_CLOSED", "RUN_QUARANTINED"];
    preview.codes.iter().map(|code| code.name.as_str()).find(|name| stops.iter().any(|stop| name.starts_with(stop)))
}

fn is_plain_allow(preview: &v1::CheckResponse) -> bool {
    preview.effective() == v1::Verdict::Allow
        && !preview.codes.iter().any(|code| ["APPROVED", "CONFIRM_AT_KEYBOARD"].contains(&code.name.as_str()))
}

/// The cause for a call that an approver or a rule has changed.
fn replaced(permit: &Permit) -> String {
    let mut arguments: Map<String, Value> = serde_json::from_str(&permit.arguments).unwrap_or_default();
    arguments.remove("workspace");
    format!(
        "an approver or the policy replaces it with `{}` {:.REPLACEMENT_CHARS_MAX$}, which a hook cannot do. Make that call instead, or tell the user",
        permit.tool,
        Value::from(arguments).to_string(),
    )
}
