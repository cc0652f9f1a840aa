//! The entries and payloads of a span by tenant, framed as the archive has them.

use std::collections::BTreeMap;

use assent_kernel::machine::AppliedEntry;
use assent_ledger::archive::{append_leaf, append_payload};
use assent_ledger::chain::TenantHead;
use assent_ledger::entry::EntryView;
use assent_ledger::hash::{Hash, leaf_hash};
use assent_ledger::ids::{Seq, TenantId, TenantSeq, TreeSize};

use super::Fault;
use crate::store::Store;

/// Entries that are read from the store at once: bounds what is in memory beside the objects themselves.
const READ_AT_ONCE: usize = 256;

/// A span, or its beginning.
#[derive(Default)]
pub(crate) struct Collected {
    pub(crate) hashes: Vec<Hash>,
    pub(crate) tenants: BTreeMap<TenantId, Share>,
    bytes: usize,
    /// Bytes of each tenant's bundle and payloads in the span before.
    expected: BTreeMap<TenantId, [usize; 2]>,
}

/// What one tenant has in it.
#[derive(Default)]
pub(crate) struct Share {
    pub(crate) bundle: Vec<u8>,
    pub(crate) payloads: Vec<u8>,
    /// The end of its chain after these entries.
    pub(crate) head: Option<TenantHead>,
}

impl Collected {
    /// The entries from `start` to `end` as the store has them.
    pub(crate) fn read(store: &Store, start: Seq, end: TreeSize) -> Result<Collected, Fault> {
        let (mut collected, mut next) = (Collected::default(), start);
        while next.0 < end.0 {
            next = collected.read_some(store, next, end)?;
        }
        Ok(collected)
    }

    /// The empty span behind this one. It expects as much of each tenant: a buffer that grows is copied again and again.
    pub(crate) fn next(&self) -> Collected {
        let lengths = |share: &Share| [share.bundle.len(), share.payloads.len()];
        let expected = self.tenants.iter().map(|(tenant, share)| (tenant.clone(), lengths(share))).collect();
        Collected { expected, ..Collected::default() }
    }

    /// Of leaves and ciphertexts.
    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Adds the next entry as it was applied.
    pub(crate) fn add(&mut self, entry: &AppliedEntry) -> Result<(), Fault> {
        self.add_leaf(&entry.tenant, entry.tseq, &entry.leaf, entry.hash)?;
        entry.payloads.iter().try_for_each(|one| self.add_payload(&entry.tenant, &one.commitment, &one.ciphertext))
    }

    /// Adds entries from `from` on, some of those before `end`; gives the position after them.
    fn read_some(&mut self, store: &Store, from: Seq, end: TreeSize) -> Result<Seq, Fault> {
        let left = usize::try_from(end.0.saturating_sub(from.0)).unwrap_or(usize::MAX);
        let entries = store.entries(from, left.min(READ_AT_ONCE))?;
        let mut payloads: (Vec<TenantId>, Vec<Hash>) = Default::default();
        let mut next = from;
        for (seq, leaf) in &entries {
            if *seq != next {
                break;
            }
            let view = EntryView::parse(leaf).map_err(|e| Fault::Entry(*seq, e))?;
            let tenant = TenantId::new(view.tenant)?;
            self.add_leaf(&tenant, view.tseq, leaf, leaf_hash(leaf))?;
            payloads.extend(view.payloads().map(|payload| (tenant.clone(), payload.commitment)));
            next = Seq(seq.0 + 1);
        }
        if next == from {
            return Err(Fault::Missing(from));
        }
        let (tenants, commitments) = payloads;
        let ciphertexts = store.ciphertexts(&commitments)?;
        for ((tenant, commitment), ciphertext) in tenants.iter().zip(&commitments).zip(ciphertexts) {
            if let Some(ciphertext) = ciphertext {
                self.add_payload(tenant, commitment, &ciphertext)?;
            }
        }
        Ok(next)
    }

    fn add_leaf(&mut self, tenant: &TenantId, tseq: TenantSeq, leaf: &[u8], hash: Hash) -> Result<(), Fault> {
        self.hashes.push(hash);
        self.bytes += leaf.len();
        let share = self.share(tenant);
        share.head = Some(TenantHead { count: tseq.0.saturating_add(1), last: hash });
        Ok(append_leaf(&mut share.bundle, leaf)?)
    }

    fn add_payload(&mut self, tenant: &TenantId, commitment: &Hash, ciphertext: &[u8]) -> Result<(), Fault> {
        self.bytes += ciphertext.len();
        Ok(append_payload(&mut self.share(tenant).payloads, commitment, ciphertext)?)
    }

    fn share(&mut self, tenant: &TenantId) -> &mut Share {
        self.tenants.entry(tenant.clone()).or_insert_with(|| {
            let [bundle, payloads] = self.expected.get(tenant).copied().unwrap_or_default().map(|bytes| bytes * 5 / 4);
            // The payloads follow the bundle into its pack.
            Share { bundle: Vec::with_capacity(bundle + payloads), payloads: Vec::with_capacity(payloads), head: None }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_span_as_large_as_the_one_before_it_fits_its_first_buffers() {
        let tenant = TenantId::new("acme").unwrap();
        let fill = |span: &mut Collected| {
            for _ in 0..100 {
                span.add_leaf(&tenant, TenantSeq(0), &[b'l'; 1_000], Hash::default()).unwrap();
                span.add_payload(&tenant, &Hash::default(), &[0; 500]).unwrap();
            }
        };
        let room =
            |span: &mut Collected| [span.share(&tenant).bundle.capacity(), span.share(&tenant).payloads.capacity()];
        let mut first = Collected::default();
        fill(&mut first);
        let mut second = first.next();
        assert!(second.tenants.is_empty() && second.hashes.is_empty() && second.bytes() == 0);
        let reserved = room(&mut second);
        fill(&mut second);
        assert_eq!(room(&mut second), reserved);
        let Share { bundle, payloads, .. } = second.share(&tenant);
        assert!(bundle.len() + payloads.len() <= bundle.capacity());
    }
}
