//! One span: signatures, entries, roots, objects, seal and references, in the order in which the first true statement is the
//! most specific one.

use std::collections::BTreeSet;

use assent_ledger::archive::{Layout, SpanObject};
use assent_ledger::checkpoint::VerifiedCheckpoint;
use assent_ledger::cosignature::Cosigner;
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Time, TreeSize};
use assent_ledger::keys::{Role, log_key_name};
use assent_ledger::limits;
use assent_ledger::manifest::{Manifest, ManifestObject, VerifiedManifest};
use assent_ledger::proof::verify_consistency;
use assent_ledger::tree::Frontier;

use crate::VerifyError;
use crate::content::{self, Content, lines_digest};
use crate::diagnose::diagnose;
use crate::finding::{Finding, Kind};
use crate::layout::SpanDir;
use crate::signed::{Signed, notes, untrusted};
use crate::stream::{Measured, measure};
use crate::walk::{Previous, RECENT_SPANS_MAX, SpanRecord, Walker, concerns, only};
use crate::{payloads, seals, trust};

/// So many notices are kept; more say nothing more.
pub(crate) const NOTICES_MAX: usize = 100;

/// Roots that the entries make.
struct Roots {
    before_seal: Hash,
    tree: Hash,
    span: Hash,
    frontier: Frontier,
    wanted: Vec<(u64, Hash)>,
}

impl Walker<'_> {
    /// Verifies one span and takes it over; what is returned is why it was not.
    pub(crate) fn span(
        &mut self,
        span: &SpanDir,
        prefetched: Option<Content>,
        last: bool,
    ) -> Result<Vec<Finding>, VerifyError> {
        let start = span.start();
        if span.end() - start > limits::SPAN_ENTRIES_MAX {
            let detail = format!("the span exceeds the limit of {} entries", limits::SPAN_ENTRIES_MAX);
            return Ok(vec![Finding::new(Kind::SpanSwapped, start, detail).at(span.shown.clone())]);
        }
        let (manifest, checkpoint) = notes(span)?;
        let (Some(manifest), Some(checkpoint)) = (&manifest, &checkpoint) else {
            return Ok(vec![self.unfinished(span, last, manifest.is_some())]);
        };
        let wrong_base = self.compare_base(span)?;
        let signed = self.signed(span, manifest, checkpoint);
        let previous = self.previous.as_ref().map(|previous| previous.digest);
        if let Some(finding) = Self::identity(span, &signed).or_else(|| Self::forked(span, &signed, previous)) {
            return Ok(vec![finding]);
        }
        if let Some(finding) = self.unmapped(span) {
            return Ok(vec![finding]);
        }
        let ids = only(self);
        let read = || content::read(span, (&self.state.origin, &self.system), ids.as_deref(), &mut self.buffer);
        let mut content = prefetched.map_or_else(read, Ok)?;
        content.join(span, &self.state, ids.as_deref(), &mut self.audits)?;
        let roots = self.roots(span, &content);
        let stated = signed.manifest.as_ref().ok().map(VerifiedManifest::manifest);
        if !self.fits(span, &content, &roots, stated, &signed) {
            let (hashes, listed) = (&content.leaves, &signed.listed);
            let found = diagnose(span, &self.state, hashes, ids.as_deref(), listed, &signed.targets)?;
            if !found.is_empty() {
                return Ok(found);
            }
            if let Some(finding) = stated.and_then(|manifest| altered_map(span, manifest)) {
                return Ok(vec![finding]);
            }
            if !content.clean {
                let detail = "an entry is stored under the wrong ledger, tenant or opaque id";
                return Ok(vec![Finding::new(Kind::SpanSwapped, span.start(), detail).at(span.shown.clone())]);
            }
        }
        if let Some(findings) = untrusted(&signed) {
            return Ok(findings);
        }
        let Signed { manifest: Ok(manifest), checkpoint: Ok(checkpoint), cosigners: Ok(cosigners), listed, .. } =
            signed
        else {
            return Ok(Vec::new());
        };
        let checked = self.checked(span, &content, &roots, (&manifest, &listed), &checkpoint)?;
        if let Some(finding) = checked.or_else(|| content.broken.take()).or_else(|| self.references(&content)) {
            return Ok(vec![finding]);
        }
        // A base without a marker is never used, and anyone who can write to the storage could have added it.
        let marker = content.marker.as_ref();
        if let Some(finding) = marker.and_then(|marker| self.retention.check_marker(span, marker).or(wrong_base)) {
            return Ok(vec![finding]);
        }
        let losses = content.losses.drain(..).filter(|(lineage, _)| self.noticed_losses.insert(*lineage));
        self.notices.extend(losses.map(|(_, notice)| notice));
        self.take_over(span, content, roots, &manifest, &checkpoint, &cosigners);
        Ok(Vec::new())
    }

    pub(crate) fn unfinished(&self, span: &SpanDir, last: bool, has_manifest: bool) -> Finding {
        let missing = if has_manifest { SpanObject::Checkpoint } else { SpanObject::Manifest };
        let proven = self.anchors.largest() > span.start();
        let (kind, detail) = if last && !proven {
            (Kind::SpanUnfinished, "the last span lacks this object: its entries are not anchored")
        } else {
            (Kind::ObjectMissing, "the span lacks this object")
        };
        Finding::new(kind, span.start(), detail).at(span.shown(&missing))
    }

    /// Without a map nothing of a packed span can be found.
    pub(crate) fn unmapped(&self, span: &SpanDir) -> Option<Finding> {
        let found = |kind, detail: String| {
            let path = span.shown(&SpanObject::Map);
            (span.layout == Layout::Packed).then(|| Finding::new(kind, span.start(), detail).at(path))
        };
        match (span.packs.map(), span.packs.malformed()) {
            (Some(map), _) if map.tenant(&self.system).is_some() => None,
            (Some(_), _) => found(Kind::ObjectAltered, "the span's map omits the system's entries".to_owned()),
            (None, Some(reason)) => found(Kind::ObjectAltered, reason.to_owned()),
            (None, None) => found(Kind::ObjectMissing, "the manifest lists this object, but it is missing".to_owned()),
        }
    }

    fn roots(&self, span: &SpanDir, content: &Content) -> Roots {
        let mut frontier = self.state.frontier.clone();
        let mut own = Frontier::new();
        let mut before_seal = frontier.root();
        own.append_all(&content.leaves);
        let sizes = self.anchors.wanted(frontier.size().0);
        let (mut rest, mut wanted) = (content.leaves.as_slice(), Vec::new());
        // The tree grows from one size whose root is needed to the next.
        let stops: BTreeSet<u64> = sizes.iter().copied().chain(span.end().checked_sub(1)).collect();
        for size in stops.range(frontier.size().0 + 1..) {
            let count = usize::try_from(size - frontier.size().0).ok();
            let Some((leaves, behind)) = count.and_then(|count| rest.split_at_checked(count)) else { break };
            frontier.append_all(leaves);
            rest = behind;
            if size + 1 == span.end() {
                before_seal = frontier.root();
            }
            if sizes.contains(size) {
                wanted.push((*size, frontier.root()));
            }
        }
        frontier.append_all(rest);
        Roots { before_seal, tree: frontier.root(), span: own.root(), frontier, wanted }
    }

    /// Entries, list and signed roots agree; nothing that concerns the entries was altered or left out.
    fn fits(
        &self,
        span: &SpanDir,
        content: &Content,
        roots: &Roots,
        stated: Option<&Manifest>,
        signed: &Signed,
    ) -> bool {
        let root = signed.checkpoint.as_ref().ok().map(VerifiedCheckpoint::root);
        let same = |o: &ManifestObject| match o.object {
            SpanObject::TenantBundle(id) if !concerns(self, &id) => true,
            SpanObject::Leaves | SpanObject::Map | SpanObject::TenantBundle(_) => {
                span.has(&o.object)
                    && content.measured.get(&o.object).is_none_or(|m| m.digest == o.digest && m.length == o.length)
            }
            _ => true,
        };
        content.clean
            && root.is_none_or(|r| *r == roots.tree)
            && stated.is_none_or(|m| m.span_root == roots.span)
            && signed.listed.iter().all(same)
    }

    /// Everything that the signed notes say about the span.
    fn checked(
        &mut self,
        span: &SpanDir,
        content: &Content,
        roots: &Roots,
        (manifest, listed): (&VerifiedManifest, &[ManifestObject]),
        checkpoint: &VerifiedCheckpoint,
    ) -> Result<Option<Finding>, VerifyError> {
        let seq = span.start();
        let finding = |kind, object, detail: &str| Ok(Some(Finding::new(kind, seq, detail).at(span.shown(&object))));
        let stated = manifest.manifest();
        if *checkpoint.root() != roots.tree {
            return finding(Kind::RootMismatch, SpanObject::Checkpoint, "the entries do not match the signed root");
        }
        if stated.span_root != roots.span {
            let detail = "the entries do not match the manifest's span root";
            return finding(Kind::SpanRootMismatch, SpanObject::Manifest, detail);
        }
        if !stated.is_about(checkpoint.checkpoint()) {
            let detail = "the manifest does not match the span's checkpoint";
            return finding(Kind::ManifestAltered, SpanObject::Manifest, detail);
        }
        if let Some(previous) = &self.previous {
            let (old, new) = (TreeSize(seq), span.name.end);
            if let Err(error) = verify_consistency(old, &previous.root, new, checkpoint.root(), &stated.consistency) {
                return finding(Kind::ConsistencyBroken, SpanObject::Manifest, &error.to_string());
            }
        }
        if let Some(found) = self.objects(span, content, listed)? {
            return Ok(Some(found));
        }
        let partial = self.options.tenant.is_some();
        let (state, system) = (&self.state, &self.system);
        if let Some(found) = seals::check(span, content, state, system, &roots.before_seal, stated, partial) {
            return Ok(Some(found));
        }
        if span.layout == Layout::Packed {
            let ids = only(self);
            let concerned = |id: &Hash| ids.as_ref().is_none_or(|ids| ids.contains(id));
            return Ok(seals::fold(span, content, state, system, &mut self.folded, concerned));
        }
        for object in &span.present {
            let SpanObject::TenantMap(id) = object else { continue };
            if concerns(self, id)
                && let Some(found) = seals::check_map(span, content, &self.state, &self.system, id)
            {
                return Ok(Some(found));
            }
        }
        Ok(None)
    }

    /// Exactly the listed objects are there, with their lengths and digests.
    pub(crate) fn objects(
        &mut self,
        span: &SpanDir,
        content: &Content,
        listed: &[ManifestObject],
    ) -> Result<Option<Finding>, VerifyError> {
        let seq = span.start();
        let known = |object: &SpanObject| listed.binary_search_by(|o| o.object.cmp(object)).is_ok();
        let own = |o: &&SpanObject| !matches!(o, SpanObject::Manifest | SpanObject::Checkpoint | SpanObject::Pack(_));
        let stray = span.present.iter().filter(own).find(|o| !known(o)).map(ToString::to_string);
        if let Some(path) = stray.or_else(|| span.unknown.first().cloned()) {
            let detail = "the manifest does not list this object";
            return Ok(Some(Finding::new(Kind::ObjectUnlisted, seq, detail).at(format!("{}/{path}", span.shown))));
        }
        for object in listed {
            let tenant = match object.object {
                SpanObject::TenantBundle(id) | SpanObject::TenantMap(id) | SpanObject::TenantPayloads(id) => Some(id),
                _ => None,
            };
            if tenant.is_some_and(|id| !concerns(self, &id)) {
                continue;
            }
            let finding = |kind, detail: &str| {
                let found = Finding::new(kind, seq, detail).at(span.shown(&object.object));
                Ok(Some(Finding { tenant, ..found }))
            };
            if !span.has(&object.object) {
                let payloads = matches!(object.object, SpanObject::TenantPayloads(_));
                if payloads && self.options.tenant.is_some() {
                    self.coverage.payloads.absent_objects += 1;
                    continue;
                }
                return finding(Kind::ObjectMissing, "this object is listed but missing");
            }
            let (measured, found) = self.measure(span, content, &object.object)?;
            if measured.digest != object.digest || measured.length != object.length {
                return finding(Kind::ObjectAltered, "its content does not match the signed digest");
            }
            if found.is_some() {
                return Ok(found);
            }
        }
        let detail = "the span's map lists no part of this pack, or the pack has data after its last part";
        let surplus = |pack| Finding::new(Kind::ObjectUnlisted, seq, detail).at(span.shown(&pack));
        Ok(span.packs.surplus().map(surplus))
    }

    fn measure(
        &mut self,
        span: &SpanDir,
        content: &Content,
        object: &SpanObject,
    ) -> Result<(Measured, Option<Finding>), VerifyError> {
        if let SpanObject::TenantPayloads(id) = object {
            let in_step = content.payloads.get(id).copied();
            let checked = payloads::check(span, *id, in_step, &self.options.payload_keys, &mut self.coverage.payloads)?;
            return Ok((checked.1, checked.0));
        }
        if let Some(measured) = content.measured.get(object) {
            return Ok((*measured, None));
        }
        let place = span.place(object);
        let buffer = core::mem::take(&mut self.buffer);
        let failed = |source| VerifyError::Io { path: place.path.clone(), source };
        let (measured, used) = measure(&place, buffer).map_err(failed)?;
        self.buffer = used;
        Ok((measured, None))
    }

    /// What the entries say about earlier spans must be what was found there.
    fn references(&mut self, content: &Content) -> Option<Finding> {
        for reference in &content.references {
            let Some(record) = self.recent.get(&reference.size) else {
                let oldest = self.recent.keys().next().copied().unwrap_or(0);
                let dropped = self.recent.len() >= RECENT_SPANS_MAX && reference.size < oldest;
                if dropped || (1..=self.base_at).contains(&reference.size) {
                    continue;
                }
                let detail =
                    format!("the entry refers to a span that ends at {}, which does not exist", reference.size);
                return Some(Finding::new(Kind::SealMismatch, reference.seq, detail));
            };
            let by = reference.seq;
            let found = |kind, what: &str| {
                Some(Finding::new(
                    kind,
                    record.start,
                    format!("entry {by}, which is proven, commits to another {what}"),
                ))
            };
            if record.checkpoint != reference.checkpoint {
                return found(Kind::ConsistencyBroken, "checkpoint of this span");
            }
            if record.manifest != reference.manifest {
                return found(Kind::ManifestAltered, "manifest of this span");
            }
            if reference.lines.is_some_and(|l| l != record.lines) {
                return found(Kind::CheckpointAltered, "choice of cosignatures of this span");
            }
            self.coverage.references += 1;
            self.retention.unconfirmed.remove(&reference.size);
        }
        None
    }

    fn take_over(
        &mut self,
        span: &SpanDir,
        content: Content,
        roots: Roots,
        manifest: &VerifiedManifest,
        checkpoint: &VerifiedCheckpoint,
        cosigners: &[Cosigner],
    ) {
        self.interval(span, &content);
        self.record_retention(span, &content);
        self.note_missing_base(span, &content);
        self.receipts.compare(span.start(), &content.leaves);
        roots.wanted.iter().for_each(|(size, root)| self.anchors.reached(*size, *root));
        let digest = checkpoint.checkpoint().digest();
        self.previous = Some(Previous { digest, root: roots.tree });
        let lines = trust::committed_lines(&self.keyring, checkpoint);
        let lines = lines_digest(lines.iter().map(ToString::to_string));
        let record = SpanRecord {
            start: span.start(),
            root: roots.tree,
            checkpoint: digest,
            manifest: manifest.digest(),
            lines,
        };
        self.recent.insert(span.end(), record);
        if self.recent.len() > RECENT_SPANS_MAX {
            self.recent.pop_first();
        }
        self.state.frontier = roots.frontier;
        self.newest = Some(checkpoint.clone());
        self.key_changes.extend(content.key_changes);
        let last = content.leaves.last().copied().unwrap_or(self.state.head.last);
        self.state.head.size = span.name.end;
        (self.state.head.last, self.state.head.time) = (last, content.last_time);
        for (id, tenant) in content.heads {
            if let Some(name) = &tenant.name {
                self.coverage.names.entry(id).or_insert_with(|| name.clone());
                self.state.names.insert(name.clone(), id);
            }
            self.state.tenants.insert(id, tenant);
        }
        if self.anchors.probes.contains_key(&span.end()) {
            self.probed_heads = self.last_entries();
        }
        self.cover(span, &content.counts, content.last_time, cosigners);
    }

    fn cover(
        &mut self,
        span: &SpanDir,
        counts: &std::collections::BTreeMap<Hash, u64>,
        seal_time: Time,
        cosigners: &[Cosigner],
    ) {
        let coverage = &mut self.coverage;
        coverage.size = span.end();
        coverage.spans += 1;
        coverage.seal_time = seal_time;
        for (id, count) in counts {
            *coverage.tenants.entry(*id).or_default() += count;
        }
        let proven = |id| span.has(&SpanObject::TenantMap(id)) || self.folded.get(&id).is_some();
        if self.options.tenant.is_some_and(proven) {
            coverage.tenant_proven = span.end();
        }
        let name = log_key_name(self.keyring.origin());
        if let Ok(key) = self.keyring.key_at(Role::Log, &name, span.name.end) {
            *coverage.log_keys.entry(key.to_string()).or_default() += 1;
        }
        for cosigner in cosigners {
            *coverage.cosigners.entry(cosigner.key_name.clone()).or_default() += 1;
        }
        self.far_off(span, cosigners, seal_time);
    }

    /// Cosigners sign soon after the seal. A time that is further away than the next seal tells of a wrong clock or an outage.
    fn far_off(&mut self, span: &SpanDir, cosigners: &[Cosigner], seal_time: Time) {
        let sealed = seal_time.0 / 1_000_000;
        let interval = self.keyring.created().map_or(u64::MAX, |c| u64::from(c.interval_max_seconds));
        let Some(cosigner) = cosigners.iter().find(|cosigner| cosigner.time_seconds.abs_diff(sealed) > interval) else {
            return;
        };
        if self.notices.len() < NOTICES_MAX {
            let side = if cosigner.time_seconds < sealed { "before" } else { "after" };
            let seconds = cosigner.time_seconds.abs_diff(sealed);
            let detail = format!("{} cosigned {seconds} s {side} the seal of {seal_time}", cosigner.key_name);
            let path = span.shown(&SpanObject::Checkpoint);
            self.notices.push(Finding::new(Kind::CosignedFarOff, span.start(), detail).at(path));
        }
    }

    /// The ledger promised to attest silence at least once an interval.
    fn interval(&mut self, span: &SpanDir, content: &Content) {
        if self.coverage.spans == 0 {
            self.coverage.first_time = content.first_time;
        }
        let since = if span.start() == self.base_at { content.first_time } else { self.coverage.seal_time };
        let took = content.last_time.0.saturating_sub(since.0) / 1_000_000;
        let interval = self.keyring.created().map_or(u64::MAX, |c| u64::from(c.interval_max_seconds));
        if took > interval && self.notices.len() < NOTICES_MAX {
            let detail = format!("{took} s passed between two seals, but the ledger's maximum is {interval} s");
            self.notices.push(Finding::new(Kind::SealIntervalExceeded, span.start(), detail).at(span.shown.clone()));
        }
    }
}

/// The map is what leads to everything else: when it is not the signed one, that explains the rest.
fn altered_map(span: &SpanDir, manifest: &Manifest) -> Option<Finding> {
    let signed = manifest.objects.iter().find(|listed| listed.object == SpanObject::Map)?.digest;
    let altered = span.packs.measured.is_some_and(|measured| measured.digest != signed);
    let detail = "its content does not match the signed digest";
    altered.then(|| Finding::new(Kind::ObjectAltered, span.start(), detail).at(span.shown(&SpanObject::Map)))
}
