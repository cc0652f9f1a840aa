//! The fast path over a span's entries: one pass over each bundle against the list of leaf hashes, no allocation per entry.
//!
//! Every entry is at the position that it claims with the hash that is listed there, each position exactly once; every link
//! is checked against the list. When anything does not fit, this only says so: `diagnose` then finds out what happened.

use std::collections::BTreeMap;

use assent_ledger::archive::{SpanMap, SpanObject};
use assent_ledger::base::BaseMarked;
use assent_ledger::chain::{Head, TenantHead};
use assent_ledger::entry::EntryView;
use assent_ledger::hash::{Hash, sha256};
use assent_ledger::ids::{Origin, TenantId, Time};
use assent_ledger::json::Value;
use assent_ledger::limits::SPAN_ENTRIES_MAX;
use assent_ledger::seal::{KeyEndorsed, KeyRetired, SpanAnchored, SpanCosigned, SpanSealed};
use assent_ledger::tree::Frontier;

use crate::VerifyError;
use crate::approvers::Audits;
use crate::finding::{Finding, Kind};
use crate::layout::SpanDir;
use crate::stream::{Bundle, InStep, Measured, StreamError, read_leaves};

/// A tenant's name and the end of its chain.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TenantState {
    /// The name that its entries carry; `None` while all of them have expired.
    pub name: Option<String>,
    /// How many entries, and the last one's hash.
    pub head: TenantHead,
}

/// What has been verified so far: all that is kept from span to span.
#[derive(Debug, Clone)]
pub struct State {
    /// The ledger.
    pub origin: Origin,
    /// Its end.
    pub head: Head,
    /// Its tree.
    pub frontier: Frontier,
    /// The tenants that were seen, by opaque id.
    pub tenants: BTreeMap<Hash, TenantState>,
    /// The opaque id of each tenant name: a name has one id for ever.
    pub names: BTreeMap<String, Hash>,
}

assent_evidence::stored! {
    TenantState { name, head }
    State { origin, head, frontier, tenants, names }
}

impl State {
    /// A tenant's state after entries that were not read.
    pub fn advanced(&self, id: &Hash, head: TenantHead) -> TenantState {
        TenantState { name: self.tenants.get(id).and_then(|tenant| tenant.name.clone()), head }
    }
}

/// What a later entry says about an earlier span.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Reference {
    /// The entry that says it.
    pub seq: u64,
    /// Size of the span's checkpoint.
    pub size: u64,
    /// Digest of the checkpoint's text.
    pub checkpoint: Hash,
    /// Digest of the manifest note.
    pub manifest: Hash,
    /// Digest of the committed cosignature lines, if the entry is about them.
    pub lines: Option<Hash>,
}

/// A span's entries after a clean pass.
#[derive(Debug, Default)]
pub struct Content {
    /// The listed leaf hashes.
    pub leaves: Vec<Hash>,
    /// Every entry fits its listed hash, and every position is covered.
    pub clean: bool,
    /// The first entry whose links or times are wrong although its bytes are the listed ones.
    pub broken: Option<Finding>,
    /// Digests of the objects that were read to their end.
    pub measured: BTreeMap<SpanObject, Measured>,
    /// New ends of the tenants' chains, the seal leaf included.
    pub heads: BTreeMap<Hash, TenantState>,
    /// The system tenant's end before the seal leaf.
    pub system_before_seal: Option<TenantHead>,
    /// The seal leaf, if it is the last entry.
    pub seal: Option<SpanSealed>,
    /// Time of the first entry that was seen.
    pub first_time: Time,
    /// Time of the last entry.
    pub last_time: Time,
    /// What the entries say about earlier spans.
    pub references: Vec<Reference>,
    /// How many entries each tenant has in the span.
    pub counts: BTreeMap<Hash, u64>,
    /// By tenant, the payload objects that hold just what the entries commit to: how many ciphertexts, and the object's digest.
    pub payloads: BTreeMap<Hash, (u64, Measured)>,
    /// The base marker before the seal.
    pub marker: Option<BaseMarked>,
    /// How many entries each tenant has in an expired pack.
    pub expired: BTreeMap<Hash, u64>,
    /// The losses that entries show, with their lineages.
    pub losses: Vec<(u32, Finding)>,
    /// The type and body of each endorsement and retirement.
    pub key_changes: Vec<(String, Value)>,
    times: Vec<u64>,
    bundles: Vec<BundleEnds>,
    /// The predecessor that the span's first entry names, and that entry's object.
    first_prev: Option<(Hash, String)>,
}

const UNSEEN: u64 = u64::MAX;

/// Whose bundles are to be read: `None` for all.
pub type Only<'a> = Option<&'a [Hash]>;

/// The ends of one tenant's entries in a span.
#[derive(Debug)]
struct BundleEnds {
    id: Hash,
    /// The position and tenant of the first entry, and the end of the chain that it claims to continue.
    first: Option<(u64, TenantId, TenantHead)>,
    /// The number of entries, and the last one's hash.
    added: TenantHead,
    /// The same before the seal.
    before_seal: Option<TenantHead>,
    /// Whether an entry starts an audit of signatures or changes its voters.
    starts_audit: bool,
}

/// Reads a span without regard to the spans before it, so that several can be read concurrently. `buffer` is reused.
pub fn read(
    span: &SpanDir,
    (origin, system): (&Origin, &Hash),
    only: Only<'_>,
    buffer: &mut Vec<u8>,
) -> Result<Content, VerifyError> {
    let mut content = Content::default();
    content.measured.extend(span.packs.measured.map(|measured| (SpanObject::Map, measured)));
    let Ok(count) = usize::try_from(span.end() - span.start()) else { return Ok(content) };
    if !span.has(&SpanObject::Leaves) || count as u64 > SPAN_ENTRIES_MAX {
        return Ok(content);
    }
    let place = span.place(&SpanObject::Leaves);
    let failed = |source| VerifyError::Io { path: place.path.clone(), source };
    let (leaves, rest, measured, used) = read_leaves(&place, count, core::mem::take(buffer)).map_err(failed)?;
    *buffer = used;
    content.leaves = leaves;
    content.measured.insert(SpanObject::Leaves, measured);
    if content.leaves.len() != count || rest != 0 {
        return Ok(content);
    }
    content.times = vec![UNSEEN; count];
    for id in crate::layout::tenant_bundles(span).into_keys() {
        if only.is_none_or(|ids| ids.contains(&id)) && !content.bundle(span, origin, id, id == *system, buffer)? {
            return Ok(content);
        }
    }
    content.clean = true;
    Ok(content)
}

impl Content {
    /// Links the span to the verified ones before it, and audits its signed approvals.
    pub fn join(
        &mut self,
        span: &SpanDir,
        state: &State,
        only: Only<'_>,
        audits: &mut Audits,
    ) -> Result<(), VerifyError> {
        for ends in core::mem::take(&mut self.bundles) {
            self.clean = self.clean && self.continue_chain(span, state, &ends) && self.audit(span, &ends, audits)?;
        }
        if !self.clean {
            return Ok(());
        }
        if let Some((_, path)) = self.first_prev.take().filter(|(prev, _)| *prev != state.head.last) {
            self.broke(chain_broken(span.start(), &path));
        }
        self.skip_expired(span, state, only);
        let expired = self.expired.values().fold(0u64, |sum, count| sum.saturating_add(*count));
        self.clean = only.is_some() || self.times.iter().filter(|t| **t == UNSEEN).count() as u64 == expired;
        self.check_times(span.start(), state.head.time);
        Ok(())
    }

    /// False if the bundle's name is known under another opaque id, or its id under another name.
    fn continue_chain(&mut self, span: &SpanDir, state: &State, ends: &BundleEnds) -> bool {
        let (id, known) = (ends.id, state.tenants.get(&ends.id));
        let Some((seq, name, claimed)) = &ends.first else {
            self.heads.extend(known.filter(|known| known.name.is_some()).map(|known| (id, known.clone())));
            return true;
        };
        if known.and_then(|known| known.name.as_ref()).is_some_and(|known| known != name.as_str())
            || state.names.get(name.as_str()).is_some_and(|known| *known != id)
        {
            return false;
        }
        let start = known.map_or_else(|| TenantHead::genesis(&state.origin, name), |known| known.head);
        if *claimed != start {
            let path = span.shown(&SpanObject::TenantBundle(id));
            self.broke(tenant_chain_broken(*seq, claimed.count, start.count, &path));
        }
        let after = |added: TenantHead| match added.count {
            0 => start,
            count => TenantHead { count: start.count.saturating_add(count), last: added.last },
        };
        self.system_before_seal = self.system_before_seal.or(ends.before_seal.map(after));
        self.heads.insert(id, TenantState { name: Some(name.as_str().to_owned()), head: after(ends.added) });
        true
    }

    /// Reads an audited tenant's bundle again; false if it has changed meanwhile.
    fn audit(&mut self, span: &SpanDir, ends: &BundleEnds, audits: &mut Audits) -> Result<bool, VerifyError> {
        if !ends.starts_audit && !audits.has_begun(&ends.id) {
            return Ok(true);
        }
        let (id, object) = (ends.id, SpanObject::TenantBundle(ends.id));
        let place = span.place(&object);
        let failed = |source| VerifyError::Io { path: place.path.clone(), source };
        let mut bundle = Bundle::open(&place, Vec::new()).map_err(failed)?;
        loop {
            let leaf = match bundle.next_leaf() {
                Ok(Some(leaf)) => leaf,
                Ok(None) => break,
                Err(StreamError::Io(source)) => return Err(failed(source)),
                Err(_) => return Ok(false),
            };
            let Ok(view) = EntryView::parse(leaf) else { return Ok(false) };
            audits.add(id, &view, leaf).into_iter().for_each(|finding| self.broke(finding.of(id)));
        }
        audits.settle(&id).into_iter().for_each(|finding| self.broke(finding.of(id)));
        Ok(self.measured.get(&object) == Some(&bundle.finish().map_err(failed)?.0))
    }

    /// Continues the chains of expired packs from the span's map, which the seal's tenant map root authenticates.
    fn skip_expired(&mut self, span: &SpanDir, state: &State, only: Only<'_>) {
        let lines = span.packs.map().map(SpanMap::tenants).unwrap_or_default().iter();
        for line in lines.filter(|line| span.packs.has_expired(line) && only.is_none_or(|ids| ids.contains(&line.id))) {
            let known = state.tenants.get(&line.id).map_or(0, |tenant| tenant.head.count);
            let Some(head) = line.head.filter(|head| head.count > known) else { continue };
            self.expired.insert(line.id, head.count - known);
            self.heads.insert(line.id, state.advanced(&line.id, head));
        }
    }

    /// Reads one bundle to its end; false when something does not fit.
    fn bundle(
        &mut self,
        span: &SpanDir,
        origin: &Origin,
        id: Hash,
        is_system: bool,
        buffer: &mut Vec<u8>,
    ) -> Result<bool, VerifyError> {
        let object = SpanObject::TenantBundle(id);
        let (place, path) = (span.place(&object), span.shown(&object));
        let failed = |source| VerifyError::Io { path: place.path.clone(), source };
        let mut bundle = Bundle::open(&place, core::mem::take(buffer)).map_err(failed)?;
        let added = TenantHead { count: 0, last: Hash::default() };
        let (mut ends, mut next) = (BundleEnds { id, first: None, added, before_seal: None, starts_audit: false }, 0);
        let payloads = Some(SpanObject::TenantPayloads(id)).filter(|object| span.has(object));
        let mut payloads = payloads.map(|object| InStep::open(&span.place(&object))).unwrap_or_default();
        loop {
            let (leaf, hash) = match bundle.next_hashed(&mut payloads) {
                Ok(Some(leaf)) => leaf,
                Ok(None) => break,
                Err(StreamError::Io(source)) => return Err(failed(source)),
                Err(_) => return Ok(false),
            };
            let Ok(view) = EntryView::parse(leaf) else { return Ok(false) };
            let Some(index) = self.place(&view, &hash, span.start(), next) else { return Ok(false) };
            let claimed = TenantHead { count: view.tseq.0, last: view.tprev };
            if ends.first.is_none() {
                ends.first = TenantId::new(view.tenant).ok().map(|name| (view.seq.0, name, claimed));
            }
            let Some((_, name, start)) = &ends.first else { return Ok(false) };
            if view.origin != origin.as_str() || view.tenant != name.as_str() || (view.tenant == "-") != is_system {
                return Ok(false);
            }
            let due = TenantHead { count: start.count.saturating_add(ends.added.count), last: ends.added.last };
            if ends.added.count > 0 && claimed != due {
                self.broke(tenant_chain_broken(view.seq.0, claimed.count, due.count, &path));
            }
            match index.checked_sub(1) {
                None => self.first_prev = Some((view.prev, path.clone())),
                Some(before) if self.leaves.get(before) == Some(&view.prev) => {}
                Some(_) => self.broke(chain_broken(view.seq.0, &path)),
            }
            ends.starts_audit |= Audits::starts_with(&view);
            payloads.pass(view.payloads());
            if is_system {
                self.system(&view, index, span);
                ends.before_seal = self.seal.is_some().then_some(ends.added);
                self.losses.extend(crate::losses::recorded(&view, leaf));
            }
            (ends.added, next) = (ends.added.after(hash), index + 1);
        }
        let (measured, used) = bundle.finish().map_err(failed)?;
        *buffer = used;
        self.measured.insert(object, measured);
        self.counts.insert(id, ends.added.count);
        self.payloads.extend(payloads.finish().map(|found| (id, found)));
        self.bundles.push(ends);
        Ok(true)
    }

    /// The index of an entry whose hash is listed where it claims to be, after its bundle's earlier ones.
    fn place(&mut self, view: &EntryView<'_>, hash: &Hash, start: u64, next: usize) -> Option<usize> {
        let index = usize::try_from(view.seq.0.checked_sub(start)?).ok()?;
        let time = self.times.get_mut(index)?;
        if index < next || *time != UNSEEN || self.leaves.get(index) != Some(hash) {
            return None;
        }
        *time = view.time.0;
        Some(index)
    }

    fn broke(&mut self, finding: Finding) {
        if self.broken.as_ref().is_none_or(|f| (finding.seq, finding.kind) < (f.seq, f.kind)) {
            self.broken = Some(finding);
        }
    }

    /// Entries of the system that speak about spans. The keyring is folded elsewhere.
    fn system(&mut self, view: &EntryView<'_>, index: usize, span: &SpanDir) {
        let seq = view.seq.0;
        let bad = |detail: String| Finding::new(Kind::SealMismatch, seq, detail).at(span.shown.clone());
        let Ok(body) = view.body_value() else { return };
        match view.kind {
            SpanSealed::KIND if index + 1 == self.leaves.len() => match SpanSealed::from_value(&body) {
                Ok(seal) => self.seal = Some(seal),
                Err(error) => self.broke(bad(format!("the seal is malformed: {error}"))),
            },
            SpanSealed::KIND => self.broke(bad("the seal is not the last entry of its span".to_owned())),
            BaseMarked::KIND if index + 2 == self.leaves.len() => match BaseMarked::from_value(&body) {
                Ok(marker) => self.marker = Some(marker),
                Err(error) => self.broke(bad(format!("the base marker is malformed: {error}"))),
            },
            BaseMarked::KIND => self.broke(bad("the base marker is not directly before the seal".to_owned())),
            SpanCosigned::KIND => match SpanCosigned::from_value(&body) {
                Ok(SpanCosigned { checkpoint, cosignatures, manifest, size }) => {
                    let lines = Some(lines_digest(cosignatures.iter().map(ToString::to_string)));
                    self.references.push(Reference { seq, size: size.0, checkpoint, manifest, lines });
                }
                Err(error) => self.broke(bad(format!("the entry that commits cosignatures is malformed: {error}"))),
            },
            SpanAnchored::KIND => match SpanAnchored::from_value(&body) {
                Ok(SpanAnchored { checkpoint, manifest, size, .. }) => {
                    self.references.push(Reference { seq, size: size.0, checkpoint, manifest, lines: None });
                }
                Err(error) => self.broke(bad(format!("the entry that records the anchoring is malformed: {error}"))),
            },
            KeyEndorsed::KIND | KeyRetired::KIND => self.key_changes.push((view.kind.to_owned(), body)),
            _ => {}
        }
    }

    fn check_times(&mut self, start: u64, before: Time) {
        let mut last = before.0;
        let mut first = None;
        let mut reversed = None;
        for (seq, time) in (start..).zip(&self.times) {
            if *time == UNSEEN {
                continue;
            }
            first = first.or(Some(*time));
            if *time < last && reversed.is_none() {
                reversed =
                    Some(Finding::new(Kind::TimeReversed, seq, "its time is earlier than that of a preceding entry"));
            }
            last = last.max(*time);
        }
        if let Some(finding) = reversed {
            self.broke(finding);
        }
        (self.first_time, self.last_time) = (Time(first.unwrap_or(last)), Time(last));
        self.times = Vec::new();
    }
}

fn chain_broken(seq: u64, path: &str) -> Finding {
    Finding::new(Kind::ChainBroken, seq, "prev is not the hash of the previous entry").at(path)
}

fn tenant_chain_broken(seq: u64, claimed: u64, due: u64, path: &str) -> Finding {
    let detail = format!("claims position {claimed} of its tenant, but {due} is expected");
    Finding::new(Kind::TenantChainBroken, seq, detail).at(path)
}

/// One digest for a set of signature lines, whatever their order.
pub fn lines_digest(lines: impl Iterator<Item = String>) -> Hash {
    let mut lines: Vec<String> = lines.collect();
    lines.sort_unstable();
    sha256(&[lines.join("\n").as_bytes()])
}
