//! Suggests a policy that can be enforced, from the calls that were recorded in observe mode.

mod bounds;
mod observed;
mod spliced;
mod tightened;
mod written;

use assent_kernel::bundle::compile_named;
use assent_kernel::event::{EventBody, INPUT_ROLE, PolicyDecision};
use assent_kernel::reason::ReasonCode;
use assent_kernel::replay::Recorded;
use assent_kernel::value::parse_object;
use assent_kernel::verdict::Verdict;
use assent_ledger::hash::Hash;
use assent_ledger::ids::Time;

use crate::error::{AuthoringError, blocking};
use crate::limits::BATCH_ENTRIES;
use crate::reader::{Reader, parse};
use bounds::UNBOUNDED;
use observed::ToolCalls;
use tightened::document;
use written::Seen;

/// The calls and the policy that a suggestion starts from.
#[derive(Debug, Clone)]
pub struct SuggestionRequest {
    /// The tenant; empty for the credential's.
    pub tenant: String,
    /// The environment.
    pub environment: String,
    /// The start of the period.
    pub since: Time,
    /// The hash and source of the active bundle.
    pub active: (Hash, Vec<u8>),
    /// Whether the local file system may be asked if a recorded path is a directory. A server must not allow that.
    pub probes_files: bool,
}

/// A suggested policy.
#[derive(Debug, Clone)]
pub struct Suggestion {
    /// Its source.
    pub source: String,
    /// The number of calls that it is based on.
    pub calls: u64,
    /// The number of those whose arguments were erased or may not be read.
    pub unread: u64,
    /// The number of arguments without a bound, which its first comments name.
    pub unbounded: usize,
}

/// A bundle that allows the recorded calls, except those that a rule objected to.
pub async fn suggest(reader: &Reader, request: SuggestionRequest) -> Result<Suggestion, AuthoringError> {
    let seen = observe(reader, &request).await?;
    blocking(move || {
        let SuggestionRequest { environment, since, active: (hash, source), .. } = request;
        let active = compile_named(&hash, &source)
            .map_err(|_| AuthoringError::Failed("this release is too old to read the active bundle".to_owned()))?;
        let since = since.to_string();
        let source = match document(&source) {
            Some(document) => seen.tightened((&source, &document), &active, (&environment, &since))?,
            None => seen.written(&environment, &since, &active)?,
        };
        Ok(Suggestion {
            calls: seen.tools.values().map(ToolCalls::calls).sum(),
            unread: seen.tools.values().map(|calls| calls.calls() - calls.read).sum(),
            unbounded: source.lines().filter(|line| line.starts_with(UNBOUNDED)).count(),
            source,
        })
    })
    .await
}

/// Reads the period's calls and their arguments, one batch at a time.
async fn observe(reader: &Reader, request: &SuggestionRequest) -> Result<Seen, AuthoringError> {
    let decisions = reader.of(&request.tenant).of_kind(PolicyDecision::KIND).during(Some(request.since), None);
    let (mut entries, mut seen) = (decisions.entries().await?, Seen::default());
    loop {
        let mut batch = Vec::new();
        while batch.len() < BATCH_ENTRIES
            && let Some(record) = entries.next().await?
        {
            batch.push(record);
        }
        if batch.is_empty() {
            return Ok(seen);
        }
        let calls: Vec<OpenCall> =
            parse(batch).await?.iter().filter_map(|recorded| count(&mut seen, recorded, request)).collect();
        let commitments: Vec<Hash> = calls.iter().map(|call| call.inputs).collect();
        let inputs = match reader.payloads(&request.tenant, &commitments).await {
            Err(AuthoringError::Forbidden) => continue,
            inputs => inputs?,
        };
        seen = blocking(move || {
            for (OpenCall { subject, tool, .. }, inputs) in calls.into_iter().zip(inputs) {
                let args = inputs.and_then(|inputs| parse_object(&inputs).ok());
                if let (Some(calls), Some(args)) = (seen.tools.get_mut(&tool), args) {
                    calls.read(&tool, subject, args);
                }
            }
            Ok(seen)
        })
        .await?;
    }
}

/// A call that no rule objected to.
struct OpenCall {
    subject: String,
    tool: String,
    inputs: Hash,
}

/// Counts a call of the environment, and returns it if the suggestion is to allow it.
fn count(seen: &mut Seen, recorded: &Recorded, request: &SuggestionRequest) -> Option<OpenCall> {
    let Some(EventBody::Decision(decision)) = &recorded.body else { return None };
    // A resumption continues a call that was counted.
    if decision.environment != request.environment || decision.effects.resumes.is_some() {
        return None;
    }
    let effects = &decision.effects;
    let (subject, tool) = (decision.subject.clone()?, decision.tool.clone());
    // That a tool is not declared yet is no objection.
    let only_unknown = decision.codes.iter().all(|code| code.is_allow() || *code == ReasonCode::UnknownTool);
    let is_open = decision.verdict == Verdict::Allow || (decision.effective == Verdict::Allow && only_unknown);
    if !is_open || !effects.shadow.is_empty() || effects.approved_by.is_some() {
        if effects.approved_by.is_some() && matches!(decision.effective, Verdict::Allow | Verdict::Compute) {
            seen.approved.insert(tool.clone());
        }
        *seen.left_out.entry(tool).or_default() += 1;
        return None;
    }
    let calls = seen.tools.entry(tool.clone()).or_default();
    calls.probes_files = request.probes_files;
    calls.count(&subject);
    Some(OpenCall { subject, tool, inputs: *recorded.commitment(INPUT_ROLE)? })
}
