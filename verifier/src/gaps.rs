//! Spans that are partly or wholly deleted: verification resumes at the next base, if its marker shows that they have expired.
//!
//! The base and the marker are read ahead. Verifying their span, which follows immediately, authenticates both.

use std::collections::BTreeSet;
use std::ops::Range;

use assent_ledger::archive::{Base, KeyChange, Layout, SpanFolder, SpanObject};
use assent_ledger::base::BaseMarked;
use assent_ledger::chain::TenantHead;
use assent_ledger::checkpoint::Checkpoint;
use assent_ledger::endorse::{Keyring, KeyringError};
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, Time};
use assent_ledger::limits::SPAN_ENTRIES_MAX;
use assent_ledger::manifest::Manifest;
use assent_ledger::map::TenantMap;
use assent_ledger::note::Note;
use assent_ledger::seal::{KeyEndorsed, KeyRetired};

use crate::expiry::{NEVER, SpanTail};
use crate::finding::{Finding, Kind};
use crate::layout::{SpanDir, open_span};
use crate::signed::notes;
use crate::stream::read_leaves;
use crate::walk::{Previous, Walker, concerns};
use crate::{VerifyError, bases, keys};

/// The outcome of looking for a base after missing objects.
pub(crate) enum Resumption {
    /// Verification continues after this many directories.
    After(usize),
    /// The objects must exist; with the reason, if a marker gives one.
    Refused(Option<String>),
    /// The base contradicts its span or the verified history.
    Failed(Finding),
}

/// Skipped entries whose leaf hashes are unknown.
#[derive(Debug, Clone)]
pub(crate) struct Gap {
    pub positions: Range<u64>,
    /// The time of the first seal after them.
    pub sealed: Time,
}

impl Walker<'_> {
    /// Whether a span lacks an object that every view needs, and that can expire.
    pub(crate) fn lacks_shared(&self, span: &SpanDir) -> bool {
        let system = span.packs.part(&SpanObject::TenantBundle(self.system)).map(|(pack, _)| pack);
        let shared = [SpanObject::Manifest, SpanObject::Checkpoint, SpanObject::Leaves, SpanObject::Map];
        span.layout == Layout::Packed && shared.iter().chain(&system).any(|object| !span.has(object))
    }

    /// Moves the state to the first of the `rest` that has a base, a marker and its shared objects.
    pub(crate) fn resume(&mut self, rest: &[SpanFolder]) -> Result<Resumption, VerifyError> {
        let from = Seq(self.state.head.size.0);
        if let Some(first) = rest.first().filter(|first| first.span.start == from)
            && open_span(self.ledger, *first)?.packs.map().is_some_and(|map| map.packs().contains_key(&0))
        {
            return Ok(Resumption::Refused(None));
        }
        for (number, folder) in rest.iter().enumerate() {
            if folder.span.start <= from || !self.bases.contains(&folder.span.end) {
                continue;
            }
            let span = open_span(self.ledger, *folder)?;
            let tail = SpanTail::read(&span, &self.system).filter(|_| !self.lacks_shared(&span));
            let Some(SpanTail { sealed, marker: Some(marker) }) = tail else { continue };
            let until = marker.retained_until(from).unwrap_or(NEVER);
            if !self.retention.horizon.has_passed(until) {
                let (start, until) = (span.start(), self.retention.horizon.describe(until));
                let reason = format!("the entries up to the next base, at {start}, must be retained {until}");
                return Ok(Resumption::Refused(Some(reason)));
            }
            let (base, keyring) = match self.checked_base(&span)? {
                Ok(checked) => checked,
                Err(finding) => return Ok(Resumption::Failed(finding)),
            };
            let linked = self.link(rest.get(..number).unwrap_or_default(), &base)?;
            if linked == Some(false) {
                let detail = "the leaf hashes of the expired spans do not lead from the verified entries to this base";
                let finding = Finding { seq: from.0, ..self.base_finding(&span, Kind::RootMismatch, detail) };
                return Ok(Resumption::Failed(finding.until(span.start())));
            }
            self.report_gap(Gap { positions: from.0..span.start(), sealed }, linked.is_some(), until);
            self.adopt(base, keyring, &marker);
            return Ok(Resumption::After(number));
        }
        Ok(Resumption::Refused(None))
    }

    fn checkpoint_before(&self, base: &Base) -> Previous {
        let (origin, size, root) = (self.state.origin.clone(), base.frontier.size(), base.frontier.root());
        Previous { digest: Checkpoint { origin, size, root }.digest(), root }
    }

    /// A span's base and its keys, after the checks that verifying the span does not make.
    fn checked_base(&self, span: &SpanDir) -> Result<Result<(Base, Keyring), Finding>, VerifyError> {
        let failed = |kind, detail: &str| Ok(Err(self.base_finding(span, kind, detail)));
        let base = match bases::read(self.ledger, span.name.end)? {
            Ok(base) => base,
            Err(reason) => return failed(Kind::BaseMismatch, &reason),
        };
        let keyring = match base.keyring(self.options.root_key) {
            Ok(keyring) => keyring,
            Err(error @ KeyringError::RootKey { .. }) => {
                return failed(Kind::RootKeyMismatch, &keys::explained(&error));
            }
            Err(error @ KeyringError::GenesisNotSigned) => return failed(Kind::GenesisNotSigned, &error.to_string()),
            Err(error) => return failed(Kind::EndorsementInvalid, &error.to_string()),
        };
        if !bases::extends_keys(&self.keyring, &keyring) {
            return failed(Kind::BaseMismatch, "the base changes the genesis, or omits a known key or retirement");
        }
        let manifest = notes(span)?.0.and_then(|bytes| Manifest::parse(Note::parse(&bytes).ok()?.text()).ok());
        if base.frontier.size().0 != span.start()
            || base.tenant(&self.system).is_none_or(|system| system.last != base.last)
            || manifest.is_some_and(|it| it.prev_checkpoint != Some(self.checkpoint_before(&base).digest))
        {
            return failed(Kind::BaseMismatch, "the base's tree is not the one that its span continues");
        }
        // A chain that starts too late would hide the tenant's first entries in the span.
        let heads: BTreeSet<Hash> = base.tenants.iter().map(|tenant| tenant.last).collect();
        if leaves(span)?.iter().any(|leaf| heads.contains(leaf)) {
            return failed(Kind::BaseMismatch, "the base counts entries of its own span");
        }
        if !self.can_lead_to(&base) {
            return failed(Kind::ConsistencyBroken, "the base does not continue the entries that were verified");
        }
        Ok(Ok((base, keyring)))
    }

    /// Whether the skipped spans' leaf hashes lead to the base; `None` if some are missing. Compares kept checkpoints and receipts on the way.
    fn link(&mut self, skipped: &[SpanFolder], base: &Base) -> Result<Option<bool>, VerifyError> {
        let mut due = self.state.head.size.0;
        for folder in skipped {
            if folder.span.start.0 != due || !open_span(self.ledger, *folder)?.has(&SpanObject::Leaves) {
                return Ok(None);
            }
            due = folder.span.end.0;
        }
        if due != base.frontier.size().0 {
            return Ok(None);
        }
        let mut tree = self.state.frontier.clone();
        let wanted = self.anchors.wanted(tree.size().0);
        for folder in skipped {
            let leaves = leaves(&open_span(self.ledger, *folder)?)?;
            self.receipts.compare(tree.size().0, &leaves);
            for leaf in leaves {
                tree.append(leaf);
                if wanted.binary_search(&tree.size().0).is_ok() {
                    self.anchors.reached(tree.size().0, tree.root());
                }
            }
        }
        Ok(Some(tree == base.frontier))
    }

    fn report_gap(&mut self, gap: Gap, is_linked: bool, until: Time) {
        let Range { start, end } = gap.positions;
        let detail = format!("the spans up to entry {end} expired by {until}; verification resumed at a base");
        self.notices.push(Finding::new(Kind::SpansExpired, start, detail).until(end));
        self.coverage.expired.gaps.push(start..end);
        let remains = if is_linked { "only their leaf hashes were checked" } else { "they were skipped" };
        self.coverage.not_checked.push(format!("entries {start} to {end} exclusive, which have expired: {remains}"));
        if is_linked {
            return;
        }
        if start > 0 {
            self.coverage.not_checked.push(format!(
                "whether the entries from {end} on continue those before {start}: a quorum signed both, but earlier checkpoints and \
                 receipts do not confirm the later entries"
            ));
        }
        self.gaps.push(gap);
    }

    fn adopt(&mut self, base: Base, keyring: Keyring, marker: &BaseMarked) {
        let (size, previous) = (base.frontier.size(), self.checkpoint_before(&base));
        self.anchors.reached(size.0, previous.root);
        self.skip_attestations(size);
        let horizon = self.retention.horizon;
        let has_expired = |start| marker.retained_until(Seq(start)).is_some_and(|until| horizon.has_passed(until));
        self.retention.unconfirmed.retain(|_, span| !has_expired(span.start));
        self.folded = TenantMap::new();
        for leaf in base.tenants {
            self.folded.set(leaf);
            let head = TenantHead { count: leaf.count, last: leaf.last };
            if concerns(self, &leaf.id) && self.state.tenants.get(&leaf.id).is_none_or(|known| known.head != head) {
                self.state.tenants.insert(leaf.id, self.state.advanced(&leaf.id, head));
                self.audits.interrupt(leaf.id);
            }
        }
        (self.state.head.size, self.state.head.last, self.state.frontier) = (size, base.last, base.frontier);
        (self.keyring, self.keys_until, self.keyring_before_next) = (keyring, size.0, None);
        self.previous = Some(previous);
        let body = |change: &KeyChange| match change {
            KeyChange::Endorsed(body) => (KeyEndorsed::KIND.to_owned(), body.to_value()),
            KeyChange::Retired(body) => (KeyRetired::KIND.to_owned(), body.to_value()),
        };
        (self.key_changes, self.base_at) = (base.keys.iter().map(body).collect(), size.0);
    }
}

fn leaves(span: &SpanDir) -> Result<Vec<Hash>, VerifyError> {
    let place = span.place(&SpanObject::Leaves);
    let read = read_leaves(&place, SPAN_ENTRIES_MAX as usize, Vec::new());
    Ok(read.map_err(|source| VerifyError::Io { path: place.path, source })?.0)
}
