//! Which Raft entries hold commands of traces that are kept: a call's spans go on in the log and the state machine of every node.
//!
//! Nothing of this is stored or decides anything. The leader knows it from the batch, and tells the others beside the entries.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use assent_proto::v1::TracedEntry;
use assent_telemetry::{Settings, SettingsError, Span, TraceContext, Tracer};
use openraft::EntryPayload;

use crate::store::replication::types::{Entry, LogId};

/// Entries that are known at once; the oldest are forgotten. A follower that is further behind has no spans.
const ENTRIES_MAX: usize = 1024;

/// The spans that an entry was proposed in.
pub type Parents = Arc<[TraceContext]>;

/// What a node knows of them; clones share it.
#[derive(Clone, Default)]
pub struct Traces {
    tracer: Tracer,
    entries: Arc<Mutex<BTreeMap<LogId, Parents>>>,
}

impl Traces {
    /// None yet. `node` is the node's name.
    ///
    /// # Errors
    /// When a setting cannot be used.
    pub fn start(settings: &Settings, node: &str) -> Result<Traces, SettingsError> {
        Ok(Traces { tracer: Tracer::start(settings, "assentd", node)?, entries: Arc::default() })
    }

    /// What begins spans.
    pub const fn tracer(&self) -> &Tracer {
        &self.tracer
    }

    fn entries(&self) -> MutexGuard<'_, BTreeMap<LogId, Parents>> {
        self.entries.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn note(&self, id: LogId, parents: Parents) {
        let mut entries = self.entries();
        entries.insert(id, parents);
        while entries.len() > ENTRIES_MAX {
            entries.pop_first();
        }
    }

    /// An entry goes into this node's log; on the node that proposed it, it says itself where it comes from.
    pub fn appended(&self, entry: &Entry) -> Vec<Span> {
        if let (EntryPayload::Normal(batch), true) = (&entry.payload, self.tracer.is_on())
            && let Some(parents) = &batch.parents
        {
            self.note(entry.log_id, parents.clone());
        }
        self.begin("fsync", &entry.log_id)
    }

    /// A span of this node in each trace that the entry belongs to.
    pub fn begin(&self, name: &str, id: &LogId) -> Vec<Span> {
        if !self.tracer.is_on() {
            return Vec::new();
        }
        let parents = self.entries().get(id).cloned();
        parents.iter().flat_map(|parents| parents.iter()).filter_map(|parent| self.tracer.below(name, parent)).collect()
    }

    /// What a follower is told with these entries.
    pub fn told_of(&self, entries: &[Entry]) -> Vec<TracedEntry> {
        if !self.tracer.is_on() || entries.is_empty() {
            return Vec::new();
        }
        let known = self.entries();
        let told = |entry: &Entry| {
            let parents = known.get(&entry.log_id)?;
            let spans: Vec<u8> = parents.iter().flat_map(TraceContext::to_bytes).collect();
            Some(TracedEntry { index: entry.log_id.index, spans: spans.into() })
        };
        entries.iter().filter_map(told).collect()
    }

    /// Hears what the leader tells with these entries.
    pub fn hear(&self, entries: &[Entry], told: &[TracedEntry]) {
        if !self.tracer.is_on() {
            return;
        }
        for TracedEntry { index, spans } in told {
            let Some(entry) = entries.iter().find(|entry| entry.log_id.index == *index) else { continue };
            let parents = spans.chunks(TraceContext::BYTES).filter_map(TraceContext::from_bytes).collect();
            self.note(entry.log_id, parents);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::replication::types::CommandBatch;
    use openraft::impls::leader_id_adv::LeaderId;

    fn entry(index: u64, parents: Option<Parents>) -> Entry {
        let batch = CommandBatch { parents, ..CommandBatch::from(vec![7]) };
        let log_id = LogId::new(LeaderId { term: 1, node_id: 1 }, index);
        Entry { log_id, payload: EntryPayload::Normal(batch) }
    }

    /// With a collector that is not there.
    fn on() -> Traces {
        let settings = Settings { otlp: Some("http://127.0.0.1:1".to_owned()), ..Settings::default() };
        Traces::start(&settings, "n1").unwrap()
    }

    #[tokio::test]
    async fn a_follower_hears_which_entries_belong_to_traces() {
        let parent = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
        let parents: Parents = [TraceContext::parse(parent).unwrap()].into();
        let (leader, follower) = (on(), on());
        assert_eq!(leader.appended(&entry(1, Some(parents.clone()))).len(), 1);
        assert!(leader.appended(&entry(2, None)).is_empty());

        // As they come over the network: without what the batch knew.
        let sent = [entry(1, None), entry(2, None)];
        follower.hear(&sent, &leader.told_of(&sent));
        let spans = follower.appended(&sent[0]);
        assert_eq!(spans.iter().map(|span| span.context().trace_id()).collect::<Vec<_>>(), [parents[0].trace_id()]);
        assert!(follower.appended(&sent[1]).is_empty());
        assert_eq!(follower.begin("apply", &sent[0].log_id).len(), 1);

        let off = Traces::default();
        off.hear(&sent, &leader.told_of(&sent));
        assert!(off.appended(&entry(1, Some(parents))).is_empty() && off.told_of(&sent).is_empty());
    }

    #[tokio::test]
    async fn only_the_newest_entries_are_known() {
        let (traces, parents) = (on(), Parents::from([TraceContext::from_bytes(&[1; 24]).unwrap()]));
        let last = ENTRIES_MAX as u64 + 1;
        (1..=last).for_each(|index| drop(traces.appended(&entry(index, Some(parents.clone())))));
        let known = [1, 2, last].map(|index| traces.begin("apply", &entry(index, None).log_id).len());
        assert_eq!(known, [0, 1, 1]);
    }
}
