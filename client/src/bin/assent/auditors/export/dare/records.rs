//! The DARE records of a selection of entries, assembled batch by batch. The runs' traces come last.

use std::collections::BTreeMap;

use assent_kernel::dare::{self, Json, ReplayTrace};
use assent_kernel::replay::Recorded;
use assent_sdk::{Entries, TenantReader, v1};

use super::batch::{BatchEvidence, next};
use super::call;
use crate::connection::context::Context;
use crate::terminal::output::{CliError, EXPIRED_NOTE};

/// A batch ends at this many entries, or this many bytes of payloads.
const BATCH_ENTRIES: usize = 512;
const BATCH_BYTES: u64 = 16 << 20;

/// A record with DARE's name for its kind.
pub type Record = (&'static str, Json);

/// A stream of records.
pub struct Records {
    selection: TenantReader,
    entries: Entries,
    upcoming: Option<Recorded>,
    evidence: BatchEvidence,
    traces: BTreeMap<String, ReplayTrace>,
    partial_traces: u64,
}

impl Records {
    /// Fails if the selection has no entry.
    pub async fn open(context: &Context, selection: TenantReader) -> Result<Self, CliError> {
        let mut entries = selection.entries().await?;
        let Some(first) = next(&mut entries).await? else {
            let v1::EntriesRequest { tenant, run_id, from_time, until_time, .. } = &selection.filter;
            let what = if run_id.is_empty() { "entry".to_owned() } else { format!("run {run_id:?}") };
            let period = if from_time.is_empty() && until_time.is_empty() { "" } else { " in this period" };
            let cause = if entries.first_expired().is_some() { ", because its entries have expired" } else { "" };
            return Err(CliError::Failed(format!("tenant {tenant} has no {what}{period}{cause}; nothing was written")));
        };
        let evidence =
            BatchEvidence::open(context, &selection.client, &selection.filter.tenant, first.entry.seq.0).await?;
        Ok(Records { selection, entries, upcoming: Some(first), evidence, traces: BTreeMap::new(), partial_traces: 0 })
    }

    /// The next records; `None` after the last.
    pub async fn next(&mut self) -> Result<Option<Vec<Record>>, CliError> {
        let (mut batch, mut bytes) = (Vec::new(), 0);
        while let Some(recorded) = self.upcoming.take_if(|_| batch.len() < BATCH_ENTRIES && bytes < BATCH_BYTES) {
            bytes += recorded.entry.payloads.iter().map(|payload| payload.length).sum::<u64>();
            batch.push(recorded);
            self.upcoming = next(&mut self.entries).await?;
        }
        if batch.is_empty() {
            return self.next_trace().await;
        }
        self.evidence.load(&batch).await?;
        let (evidence, mut records) = (&self.evidence, Vec::new());
        for recorded in &batch {
            let request = dare::tool_request_envelope(recorded, evidence);
            let views = [
                ("ToolRequestEnvelope", request.map(|envelope| call::extend(envelope, recorded, evidence))),
                ("PolicyDecisionRecord", dare::policy_decision_record(recorded, evidence)),
                (
                    "ToolResponseEnvelope",
                    dare::tool_response_envelope(recorded, evidence)
                        .map(|envelope| call::mark_suspension(envelope, recorded)),
                ),
                ("HITLDecisionRecord", dare::hitl_decision_record(recorded, evidence)),
                ("AgentMessageEnvelope", dare::agent_message_envelope(recorded, evidence)),
                ("LedgerEvent", Some(dare::ledger_event(recorded, evidence))),
            ];
            records.extend(views.into_iter().filter_map(|(kind, view)| Some((kind, view?))));
            if let Some(run) = &recorded.entry.run_id {
                let new = || ReplayTrace::new(recorded.entry.tenant.clone(), run.clone());
                self.traces.entry(run.clone()).or_insert_with(new).add(recorded, evidence);
            }
        }
        Ok(Some(records))
    }

    async fn next_trace(&mut self) -> Result<Option<Vec<Record>>, CliError> {
        let Some((run_id, mut trace)) = self.traces.pop_first() else { return Ok(None) };
        if self.is_cut_by_period(&run_id).await? {
            trace.mark_partial();
            self.partial_traces += 1;
        } else if self.entries.first_expired().is_some() && self.has_expired_entries(&run_id).await? {
            trace.mark_partial();
        }
        Ok(Some(trace.finish().map(|trace| ("ReplayTrace", trace)).into_iter().collect()))
    }

    async fn has_expired_entries(&self, run_id: &str) -> Result<bool, CliError> {
        let mut entries = self.evidence.tenant.in_run(run_id).entries().await?;
        while entries.first_expired().is_none() && entries.next().await?.is_some() {}
        Ok(entries.first_expired().is_some())
    }

    async fn is_cut_by_period(&self, run_id: &str) -> Result<bool, CliError> {
        let (run, period) = (self.evidence.tenant.in_run(run_id).limit(1), &self.selection.filter);
        let before = run.with(|filter| filter.until_time.clone_from(&period.from_time));
        let after = run.with(|filter| filter.from_time.clone_from(&period.until_time));
        for outside in [before, after].into_iter().filter(|outside| outside.filter != run.filter) {
            let mut entries = outside.entries().await?;
            if entries.next().await?.is_some() || entries.first_expired().is_some() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// What the records so far lack.
    pub fn notes(&self) -> Vec<String> {
        let payloads = "note: some payloads could not be read (see `assent.missing`); unless they were erased or have expired, use an auditor's credential";
        let count = self.partial_traces;
        let partial = format!(
            "note: the period cuts through {count} of the runs (see `assent.partial`); --run exports a whole run"
        );
        let notes = [
            (self.evidence.lacks_payloads, payloads),
            (count > 0, &partial),
            (self.entries.first_expired().is_some(), EXPIRED_NOTE),
        ];
        notes.into_iter().filter(|(applies, _)| *applies).map(|(_, note)| note.to_owned()).collect()
    }
}
