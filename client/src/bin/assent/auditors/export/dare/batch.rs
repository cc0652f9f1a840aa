//! The payloads, decisions, bundles and anchors that the DARE records of a batch of entries refer to.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use assent_calls::kind;
use assent_kernel::bundle::{CompiledBundle, compile_named};
use assent_kernel::dare::Evidence;
use assent_kernel::event::{BUNDLE_ROLE, EventBody};
use assent_kernel::replay::{Held, Payloads, Recorded};
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, TenantId};
use assent_ledger::seal::SpanAnchored;
use assent_sdk::{Client, Entries, TenantReader, v1};

use crate::auditors::payload::fetch_many;
use crate::connection::context::Context;
use crate::terminal::output::CliError;

/// The next entry of a listing.
pub async fn next(entries: &mut Entries) -> Result<Option<Recorded>, CliError> {
    let read = |record: v1::EntryRecord| {
        Recorded::read(&record.leaf).map_err(|e| CliError::Failed(format!("entry {}: {e}", record.seq)))
    };
    entries.next().await?.map(read).transpose()
}

/// The evidence for one batch at a time.
pub struct BatchEvidence {
    /// All of the tenant's entries.
    pub tenant: TenantReader,
    payload_reader: TenantReader,
    erased: BTreeSet<Hash>,
    /// The commitment of each bundle's source.
    sources: BTreeMap<Hash, Hash>,
    /// Positions of the escalated decisions by id, listed when a vote first needs one.
    escalated: Option<BTreeMap<String, u64>>,
    anchors: Option<Entries>,
    /// Anchored spans by their end.
    spans: BTreeMap<u64, SpanAnchored>,
    bundles: BTreeMap<Hash, Option<Arc<CompiledBundle>>>,
    decisions: BTreeMap<String, Recorded>,
    payloads: BTreeMap<Hash, Vec<u8>>,
    /// Whether a payload that was not erased could not be read.
    pub lacks_payloads: bool,
}

impl BatchEvidence {
    /// Reads what a tenant's entries from `from_seq` on have in common.
    pub async fn open(context: &Context, client: &Client, name: &str, from_seq: u64) -> Result<Self, CliError> {
        let [tenant, system] = [name, "-"].map(|name| client.reader(name, context.deadline()));
        let (mut erased, mut sources) = (BTreeSet::new(), BTreeMap::new());
        for kind in [kind::PAYLOAD_ERASED, kind::BUNDLE_OFFERED] {
            let mut entries = tenant.of_kind(kind).entries().await?;
            while let Some(recorded) = next(&mut entries).await? {
                match &recorded.body {
                    Some(EventBody::PayloadErased(body)) => erased.extend([body.commitment]),
                    Some(EventBody::BundleOffered(body)) => {
                        sources.extend(recorded.commitment(BUNDLE_ROLE).map(|source| (body.bundle, *source)));
                    }
                    _ => {}
                }
            }
        }
        Ok(BatchEvidence {
            anchors: Some(system.of_kind(SpanAnchored::KIND).starting_at(from_seq).entries().await?),
            payload_reader: context.reader(name)?.reader(name, context.deadline()),
            tenant,
            erased,
            sources,
            escalated: None,
            spans: BTreeMap::new(),
            bundles: BTreeMap::new(),
            decisions: BTreeMap::new(),
            payloads: BTreeMap::new(),
            lacks_payloads: false,
        })
    }

    /// Replaces the previous batch's evidence.
    pub async fn load(&mut self, batch: &[Recorded]) -> Result<(), CliError> {
        self.load_anchors(batch).await?;
        self.load_decisions(batch).await?;
        let (mut wanted, mut bundles) = (BTreeSet::new(), BTreeSet::new());
        for recorded in batch.iter().chain(self.decisions.values()) {
            wanted.extend(recorded.entry.payloads.iter().map(|payload| payload.commitment));
            match &recorded.body {
                Some(EventBody::Decision(body)) => bundles.extend(body.bundle),
                Some(EventBody::MemoryAccess(body)) => wanted.extend(body.value.iter().map(|value| value.commitment)),
                _ => {}
            }
        }
        self.bundles.retain(|hash, _| bundles.remove(hash));
        wanted.extend(bundles.iter().filter_map(|hash| self.sources.get(hash)));
        let wanted: Vec<Hash> = wanted.into_iter().filter(|hash| !self.erased.contains(hash)).collect();
        let found = fetch_many(&self.payload_reader, &wanted, false).await?;
        self.lacks_payloads |= found.iter().any(Option::is_none);
        self.payloads =
            wanted.into_iter().zip(found).filter_map(|(hash, found)| Some((hash, found?.content.to_vec()))).collect();
        for hash in bundles {
            let source = self.sources.get(&hash).and_then(|source| self.payloads.get(source));
            self.bundles.insert(hash, source.and_then(|source| compile_named(&hash, source).ok()).map(Arc::new));
        }
        Ok(())
    }

    async fn load_anchors(&mut self, batch: &[Recorded]) -> Result<(), CliError> {
        let seqs: BTreeSet<u64> = batch.iter().map(|recorded| recorded.entry.seq.0).collect();
        let (Some(first), Some(last)) = (seqs.first(), seqs.last()) else { return Ok(()) };
        self.spans.retain(|end, _| end > first);
        let mut covered = self.spans.keys().next_back().copied().unwrap_or_default();
        while let Some(anchors) = self.anchors.as_mut().filter(|_| covered <= *last) {
            let Some(recorded) = next(anchors).await? else {
                self.anchors = None;
                break;
            };
            let span = SpanAnchored::from_value(&recorded.entry.body).map_err(|e| CliError::Failed(e.to_string()))?;
            let start = std::mem::replace(&mut covered, span.size.0);
            if seqs.range(start..).next().is_some_and(|seq| *seq < covered) {
                self.spans.insert(covered, span);
            }
        }
        Ok(())
    }

    /// The batch's decisions, and the earlier ones that its outcomes and votes refer to, even outside the period.
    async fn load_decisions(&mut self, batch: &[Recorded]) -> Result<(), CliError> {
        self.decisions.clear();
        for recorded in batch {
            let (id, seq) = match &recorded.body {
                Some(EventBody::Decision(_)) => {
                    self.decisions.insert(recorded.entry.event_id.clone(), recorded.clone());
                    continue;
                }
                Some(EventBody::ToolRequest(body)) => (&body.decision_id, Some(body.decision.0)),
                Some(EventBody::ToolResponse(body)) => (&body.decision_id, Some(body.decision.0)),
                Some(EventBody::HitlDecision(body)) if !self.decisions.contains_key(&body.decision) => {
                    (&body.decision, self.escalated_at(&body.decision).await?)
                }
                _ => continue,
            };
            if let Some(from_seq) = seq.filter(|_| !self.decisions.contains_key(id)) {
                let mut entries = self.tenant.starting_at(from_seq).limit(1).entries().await?;
                let found = next(&mut entries).await?.filter(|found| found.entry.event_id == *id);
                self.decisions.extend(found.map(|found| (id.clone(), found)));
            }
        }
        Ok(())
    }

    async fn escalated_at(&mut self, id: &str) -> Result<Option<u64>, CliError> {
        if self.escalated.is_none() {
            let escalated = self.tenant.with(|filter| filter.verdict = v1::Verdict::Escalate.into());
            let (mut entries, mut positions) = (escalated.entries().await?, BTreeMap::new());
            while let Some(Recorded { entry, .. }) = next(&mut entries).await? {
                positions.insert(entry.event_id, entry.seq.0);
            }
            self.escalated = Some(positions);
        }
        Ok(self.escalated.as_ref().and_then(|positions| positions.get(id).copied()))
    }
}

impl Payloads for BatchEvidence {
    fn payload(&self, _tenant: &TenantId, commitment: &Hash) -> Held {
        match self.payloads.get(commitment) {
            Some(bytes) => Held::Bytes(bytes.clone()),
            None if self.erased.contains(commitment) => Held::Erased,
            None => Held::Missing,
        }
    }
}

impl Evidence for BatchEvidence {
    fn bundle(&self, hash: &Hash) -> Option<Arc<CompiledBundle>> {
        self.bundles.get(hash)?.clone()
    }

    fn anchored(&self, seq: Seq) -> Option<SpanAnchored> {
        self.spans.range(seq.0.saturating_add(1)..).next().map(|(_, span)| span.clone())
    }

    fn entry(&self, _tenant: &TenantId, event_id: &str) -> Option<Recorded> {
        self.decisions.get(event_id).cloned()
    }
}
