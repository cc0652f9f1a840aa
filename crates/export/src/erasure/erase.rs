//! Erases the payloads of a receipt, and checks a receipt against the ledger.

use std::collections::BTreeSet;

use assent_calls::kind;
use assent_ledger::entry::EntryView;
use assent_ledger::hash::Hash;
use assent_ledger::ids::Origin;
use assent_sdk::{Client, ClientError, Deadline, TenantReader, v1};
use futures::future::join_all;
use futures::{StreamExt, TryStreamExt, stream};

use super::limits::REQUESTS_MAX;
use super::reader::parse;
use super::{Contents, ErasureError, Planned, Reason, Receipt};

impl Receipt {
    /// Makes the erasures that the ledger does not record pending again, such as those that a restore has lost. The file is not changed.
    pub async fn reconcile(&mut self, client: &Client, deadline: Deadline) -> Result<(), ErasureError> {
        let mut unconfirmed: BTreeSet<(Hash, u64)> = self.contents.erased.clone().into_iter().collect();
        if unconfirmed.is_empty() {
            return Ok(());
        }
        let mut entries =
            client.reader(&self.contents.tenant, deadline).of_kind(kind::PAYLOAD_ERASED).entries().await?;
        while !unconfirmed.is_empty()
            && let Some(record) = entries.next().await?
        {
            if let Some((_, commitment)) = erased_payload(&parse(&record)?) {
                unconfirmed.remove(&(commitment, record.seq));
            }
        }
        self.contents.erased.retain(|commitment, seq| !unconfirmed.contains(&(*commitment, *seq)));
        Ok(())
    }

    /// Erases the receipt's pending payloads. A crash loses at most the record of erasures, which the next run finds in the ledger.
    /// Each request may take as long as the deadline allows the first.
    pub async fn complete(&mut self, client: &Client, because: &str, deadline: Deadline) -> Result<(), ErasureError> {
        let mut pending: Vec<Planned> = self.contents.pending().cloned().collect();
        // Matches last, so that even without the receipt a new search finds what is left.
        pending.sort_by_key(|payload| (payload.reason == Reason::Match, payload.seq));
        let tenant = client.reader(&self.contents.tenant, deadline);
        let mut skipped = None;
        for chunk in pending.chunks(REQUESTS_MAX) {
            let requests = chunk.iter().map(|payload| v1::ErasePayloadRequest {
                tenant: self.contents.tenant.clone(),
                seq: payload.seq,
                commitment: payload.commitment.as_bytes().to_vec().into(),
                justification: because.as_bytes().to_vec().into(),
                ..Default::default()
            });
            let responses = join_all(requests.map(|request| client.erase_payload(request, tenant.deadline()))).await;
            let (mut erasures, mut failure) = (Vec::new(), None);
            for (payload, response) in chunk.iter().zip(responses) {
                match response {
                    Ok(response) => erasures.push((payload.commitment, response.first_seq)),
                    Err(ClientError::Refused { code, .. }) if code == "UNCHANGED" => {}
                    // An entry that is held, or that a restore has lost, must not keep the other payloads from being erased.
                    Err(ClientError::Refused { code, message }) if code == "LEGAL_HOLD" || code == "MALFORMED" => {
                        skipped = Some(ClientError::Refused { code, message })
                    }
                    Err(error) => failure = failure.or(Some(error)),
                }
            }
            self.record(&erasures)?;
            failure.map_or(Ok(()), Err)?;
        }
        // Skipped payloads have no erasure to find, so their refusal is the cause to report.
        let recorded = self.record_earlier_erasures(&tenant).await;
        skipped.map_or(recorded, |refusal| Err(refusal.into()))
    }

    /// Looks up the entries of the payloads that were already erased.
    async fn record_earlier_erasures(&mut self, tenant: &TenantReader) -> Result<(), ErasureError> {
        let Some(from_seq) = self.contents.pending().map(|payload| payload.seq).min() else { return Ok(()) };
        let mut wanted: BTreeSet<Hash> = self.contents.pending().map(|payload| payload.commitment).collect();
        let (mut entries, mut erasures) =
            (tenant.of_kind(kind::PAYLOAD_ERASED).starting_at(from_seq).entries().await?, Vec::new());
        while !wanted.is_empty()
            && let Some(record) = entries.next().await?
        {
            let commitment = erased_payload(&parse(&record)?).map(|(_, commitment)| commitment);
            erasures.extend(commitment.filter(|commitment| wanted.remove(commitment)).zip(Some(record.seq)));
        }
        self.record(&erasures)?;
        wanted.is_empty().then_some(()).ok_or(ErasureError::NotListed)
    }
}

impl Contents {
    /// Proves each erasure's entry under a cosigned checkpoint. The client must have the pinned root key of `origin`.
    pub async fn check(&self, client: &Client, origin: &Origin, deadline: Deadline) -> Result<(), ErasureError> {
        match self.pending().count() {
            _ if !self.has_plan => return Err(ErasureError::NoPlan),
            _ if origin.as_str() != self.origin => return Err(ErasureError::OtherLedger(self.origin.clone())),
            0 => {}
            pending => return Err(ErasureError::Pending(pending, self.planned.len())),
        }
        let tenant = client.reader(&self.tenant, deadline);
        let erasures =
            self.planned.values().filter_map(|payload| Some((payload, *self.erased.get(&payload.commitment)?)));
        stream::iter(erasures)
            .map(|(payload, seq)| prove(&tenant, payload, seq))
            .buffered(REQUESTS_MAX)
            .try_collect()
            .await
    }
}

async fn prove(tenant: &TenantReader, payload: &Planned, seq: u64) -> Result<(), ErasureError> {
    let leaf = match tenant.client.prove(seq, tenant.deadline()).await {
        Err(ClientError::Refused { code, .. }) if code == "NOT_SEALED" => return Err(ErasureError::NotSealed(seq)),
        proven => proven?.leaf.ok_or(ErasureError::Unreadable(seq))?,
    };
    let entry = EntryView::parse(&leaf).ok().filter(|entry| entry.tenant == tenant.filter.tenant);
    let is_erasure = entry.and_then(|entry| erased_payload(&entry)) == Some((payload.seq, payload.commitment));
    is_erasure.then_some(()).ok_or(ErasureError::NotErased(seq, payload.seq, payload.commitment))
}

/// The position and commitment of the payload whose erasure an entry records.
fn erased_payload(entry: &EntryView<'_>) -> Option<(u64, Hash)> {
    let body = entry.body_value().ok().filter(|_| entry.kind == kind::PAYLOAD_ERASED)?;
    body.get("entry")?.as_decimal().zip(body.get("commitment")?.as_hash())
}
