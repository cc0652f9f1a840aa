//! Applies a filter to calls, and counts those that it cannot judge.

use std::collections::BTreeMap;

use assent_calls::{CallRecord, Cause, Truth};

use super::filter::Filter;
use super::history::History;
use super::limits::EXAMPLES_MAX;
use super::payloads::Content;
use crate::terminal::output::{CliError, counted, warn};

/// Why a filter cannot judge a call.
#[derive(Debug, thiserror::Error)]
enum Unjudged {
    #[error("the arguments were erased, or this credential may not read them")]
    Arguments,
    #[error("the end user was erased, or this credential may not read it")]
    EndUser,
    #[error("the entry names only the first of the rules that decided")]
    Rules,
    #[error(transparent)]
    Condition(Cause),
}

/// A filter with its tally.
pub struct Judge<'a> {
    filter: &'a Filter,
    /// By cause: the number of calls, and the first IDs.
    unjudged: BTreeMap<String, (u64, Vec<u64>)>,
    /// Calls whose arguments were read.
    read: u64,
    /// The condition's paths that none of them has.
    unseen_paths: Vec<String>,
}

impl<'a> Judge<'a> {
    pub fn new(filter: &'a Filter) -> Self {
        let unseen_paths = filter.condition.as_ref().map(|condition| condition.paths()).unwrap_or_default();
        Judge { filter, unjudged: BTreeMap::new(), read: 0, unseen_paths }
    }

    /// The calls that pass the filter.
    pub async fn select(
        &mut self,
        history: &History<'_>,
        mut calls: Vec<CallRecord>,
    ) -> Result<Vec<CallRecord>, CliError> {
        let filter = self.filter;
        calls.retain(|call| filter.admits(call) && filter.admits_rule(call) != Some(false));
        let arguments = history.of_each(&calls, |call| call.arguments().filter(|_| filter.condition.is_some())).await?;
        let users = history.of_each(&calls, |call| call.end_user().filter(|_| filter.user.is_some())).await?;
        let mut selected = Vec::new();
        for ((call, arguments), user) in calls.into_iter().zip(arguments).zip(users) {
            if matches!((&user, &filter.user), (Content::Bytes(own), Some(wanted)) if own != wanted.as_bytes()) {
                continue;
            }
            let result = self.satisfies(&arguments).and_then(|holds| match filter.admits_rule(&call) {
                _ if holds && matches!(user, Content::Unreadable) => Err(Unjudged::EndUser),
                None if holds => Err(Unjudged::Rules),
                _ => Ok(holds),
            });
            if result.unwrap_or_else(|cause| self.count(&cause, &call)) {
                selected.push(call);
            }
        }
        Ok(selected)
    }

    /// Whether arguments satisfy the condition, or why that is unknown.
    fn satisfies(&mut self, arguments: &Content) -> Result<bool, Unjudged> {
        let Some(condition) = &self.filter.condition else { return Ok(true) };
        let Content::Bytes(bytes) = arguments else { return Err(Unjudged::Arguments) };
        self.read += 1;
        if !self.unseen_paths.is_empty() {
            let absent = condition.absent(bytes);
            self.unseen_paths.retain(|path| absent.contains(path));
        }
        match condition.evaluate(bytes) {
            Truth::Unknown(cause) => Err(Unjudged::Condition(cause)),
            truth => Ok(truth == Truth::True),
        }
    }

    /// Counts an unjudged call, and returns whether to list it.
    fn count(&mut self, cause: &Unjudged, call: &CallRecord) -> bool {
        let (count, examples) = self.unjudged.entry(cause.to_string()).or_default();
        *count += 1;
        examples.extend((examples.len() < EXAMPLES_MAX).then_some(call.id));
        self.filter.include_unjudged
    }

    /// Reports the paths that no call has. They are an error if they explain an empty list.
    pub fn check_paths(&self, is_empty: bool) -> Result<(), CliError> {
        if self.read == 0 || self.unseen_paths.is_empty() {
            return Ok(());
        }
        let (paths, calls) = (self.unseen_paths.join("`, `"), counted(self.read, "call"));
        let text = format!("--where: the argument `{paths}` does not occur in the {calls} examined");
        if is_empty && self.unjudged.is_empty() {
            return Err(CliError::Failed(format!("{text}; check its spelling")));
        }
        warn(&format!("note: {text}"));
        Ok(())
    }

    /// Reports the calls that could not be judged since the last report.
    pub fn report(&mut self) {
        let unjudged = std::mem::take(&mut self.unjudged);
        let total: u64 = unjudged.values().map(|(count, _)| count).sum();
        if total == 0 {
            return;
        }
        let listed = if self.filter.include_unjudged { "listed" } else { "not listed; see --include-unjudged" };
        warn(&format!("warning: {} could not be judged ({listed}):", counted(total, "call")));
        for (cause, (count, examples)) in unjudged {
            let more = if count > examples.len() as u64 { ", …" } else { "" };
            let ids: Vec<String> = examples.iter().map(u64::to_string).collect();
            warn(&format!("  {count}: {cause} (ID {}{more})", ids.join(", ")));
        }
    }
}
