//! The third stage of applying: short decisions' leaves, links, hashes, encryption, the tree and the state's digest. It reads no state, and refuses nothing.

use assent_ledger::chain::{TenantHead, link};
use assent_ledger::entry::DraftLeaf;
use assent_ledger::hash::{Hash, leaf_hash, sha256};
use assent_ledger::ids::TenantId;
use assent_ledger::payload::{Encrypt, encrypt_committed};
use assent_ledger::seal::SpanSealed;
use assent_ledger::trie::StateTrie;

use super::draft::Draft;
use super::place::place;
use super::{AppliedBatch, AppliedEntry, DecidedBatch, Machine, SealFacts, SealedPayload, Tenant};
use crate::codec::Writer;
use crate::event::{EventBody, PayloadIntent};
use crate::rules::Rules;
use crate::stamp::{Purpose, Stamp};
use crate::state::{Changes, Record};

impl Machine {
    /// Records the next batch that this machine's decider has decided. The caller stores what this returns, in one write, before it
    /// answers anybody.
    pub fn record(&mut self, decided: DecidedBatch, cipher: Encrypt) -> AppliedBatch {
        let DecidedBatch { state, dropped_buckets, drafts, tenants, tenant_keys, answers } = decided;
        let mut batch = AppliedBatch {
            entries: Vec::with_capacity(drafts.len()),
            bodies: Vec::with_capacity(drafts.len()),
            nodes: Vec::with_capacity(2 * drafts.len()),
            state,
            dropped_buckets,
            head: self.head(),
            tenant_heads: Vec::new(),
            tenant_keys,
            answers,
            sealed: Vec::new(),
            erased: Vec::new(),
        };
        for draft in drafts {
            self.append(draft, cipher, &mut batch);
        }
        self.hash_changes(&batch.state);
        batch.head = self.head();
        let head_of = |name: TenantId| self.tenants.get(&name).map(|tenant| (name, tenant.head));
        batch.tenant_heads = tenants.into_keys().filter_map(head_of).collect();
        batch
    }

    fn append(&mut self, mut draft: Draft, cipher: Encrypt, batch: &mut AppliedBatch) {
        #[expect(clippy::expect_used, reason = "the decider writes every leaf that could be refused")]
        let mut leaf =
            draft.leaf.take().unwrap_or_else(|| draft.write(&self.origin).expect("a short decision fits a leaf"));
        let Draft { mut event, facts, verdict, chain, stamp, first_payload, sealed_state, .. } = draft;
        let time = facts.time;
        if let EventBody::SpanSealed(seal) = &mut event.body {
            self.hash_changes(&sealed_state);
            self.complete(seal, &mut leaf);
        }
        let first = || Tenant { head: TenantHead::genesis(&self.origin, &event.tenant), opaque: chain.opaque };
        let tenant = self.tenants.entry(event.tenant.clone()).or_insert_with(first);
        let link = link(&self.head, &tenant.head);
        let leaf = leaf.link(&link.prev, &link.tprev);
        let hash = leaf_hash(&leaf);
        (self.head, tenant.head) = (self.head.after(hash, time), tenant.head.after(hash));
        self.frontier.push_with(hash, |address, hash| batch.nodes.push((address, hash)));
        let mut tool = None;
        match &event.body {
            EventBody::Decision(body) => tool = Some(body.tool.clone()),
            EventBody::SpanSealed(body) => batch.sealed.push(SealFacts {
                seq: link.seq,
                size_after: link.seq.size_after(),
                root_after: self.frontier.root(),
                span_start: body.span_start,
                body: body.as_ref().clone(),
            }),
            EventBody::PayloadErased(body) => batch.erased.push((event.tenant.clone(), body.commitment)),
            _ => {}
        }
        let numbered = event.payloads.into_iter().zip(facts.payloads).zip(first_payload..);
        let payloads = numbered.map(|((payload, (_, made)), n)| encrypt(cipher, &stamp, n, made, payload)).collect();
        batch.entries.push(AppliedEntry {
            seq: link.seq,
            tenant: event.tenant,
            tseq: link.tseq,
            leaf,
            hash,
            kind: event.body.kind(),
            run_id: event.run_id,
            time,
            verdict,
            tool,
            payloads,
        });
        batch.bodies.push(event.body);
    }

    /// Gives a seal the digests of all that lies before it.
    fn complete(&mut self, seal: &mut SpanSealed, leaf: &mut DraftLeaf) {
        seal.root = self.frontier.root();
        seal.state_digest = self.state_digest();
        seal.tenant_map_root = self.tenant_map().root();
        leaf.fill("root", &seal.root);
        leaf.fill("state_digest", &seal.state_digest);
        leaf.fill("tenant_map_root", &seal.tenant_map_root);
    }

    /// Takes changes into the state trie.
    fn hash_changes(&mut self, changes: &Changes) {
        let mut scratch = Writer::new();
        let mut is_partitioned = Rules::of(self.version).state_is_partitioned;
        for (key, record) in changes.iter().filter(|(key, _)| key.in_trie()) {
            if is_partitioned && !key.is_resident() {
                continue;
            }
            let place = place(key, self.in_order_from);
            let Some(record) = record else {
                self.trie.remove_digest(&place);
                continue;
            };
            match record.as_ref() {
                Record::Ledger(ledger) => {
                    self.version = ledger.kernel_version;
                    if !is_partitioned && Rules::of(self.version).state_is_partitioned {
                        // This record sorts first, and all other resident ones follow.
                        (self.trie, is_partitioned) = (StateTrie::new(), true);
                    }
                }
                Record::InOrder(order) => self.in_order_from = Some(order.from),
                _ => {}
            }
            self.trie.insert_digests(place, sha256(&[scratch.anew(|writer| record.write(writer))]));
        }
    }
}

fn encrypt(cipher: Encrypt, stamp: &Stamp, number: u32, commitment: Hash, payload: PayloadIntent) -> SealedPayload {
    let PayloadIntent { role, content_type, bytes } = payload;
    let data_key = stamp.derive(Purpose::PayloadKey, number);
    let ciphertext = encrypt_committed(cipher, &data_key, &stamp.derive(Purpose::Salt, number), &bytes, &commitment);
    SealedPayload { commitment, content_type, role: role.to_owned(), length: bytes.len() as u64, ciphertext, data_key }
}
