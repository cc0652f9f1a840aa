//! What signs a span: its two notes, the keys that they are held against, and whether they are about this span at all.

use std::io;

use assent_ledger::archive::SpanObject;
use assent_ledger::checkpoint::{Checkpoint, VerifiedCheckpoint};
use assent_ledger::cosignature::Cosigner;
use assent_ledger::hash::Hash;
use assent_ledger::limits;
use assent_ledger::manifest::{Manifest, ManifestObject, VerifiedManifest};
use assent_ledger::note::Note;

use crate::VerifyError;
use crate::diagnose::Target;
use crate::finding::{Finding, Kind};
use crate::layout::{SpanDir, open_span, read_capped};
use crate::walk::Walker;
use crate::{keys, trust};

/// Manifest and checkpoint, where they are there.
pub(crate) type Notes = (Option<Vec<u8>>, Option<Vec<u8>>);

/// A span's manifest and checkpoint as bytes; one longer than any note is given as empty.
pub(crate) fn notes(span: &SpanDir) -> Result<Notes, VerifyError> {
    let read = |object: SpanObject| {
        let path = span.path(&object);
        match read_capped(&path, limits::NOTE_BYTES_MAX) {
            Ok(bytes) => Ok(Some(bytes.unwrap_or_default())),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(source) => Err(VerifyError::Io { path, source }),
        }
    };
    Ok((read(SpanObject::Manifest)?, read(SpanObject::Checkpoint)?))
}

/// What the notes come to.
pub(crate) struct Signed {
    pub(crate) manifest: Result<VerifiedManifest, Finding>,
    pub(crate) checkpoint: Result<VerifiedCheckpoint, Finding>,
    pub(crate) cosigners: Result<Vec<Cosigner>, Finding>,
    key_error: Option<Finding>,
    /// The objects that the manifest lists, and those that a packed span's map adds.
    pub(crate) listed: Vec<ManifestObject>,
    pub(crate) targets: Vec<Target>,
}

impl Walker<'_> {
    /// Folds the keys and verifies the notes. The keyring is folded even if the span fails: endorsements stand for themselves.
    pub(crate) fn signed(&mut self, span: &SpanDir, manifest: &[u8], checkpoint: &[u8]) -> Signed {
        let seq = span.start();
        let is_known = span.end() <= self.keys_until;
        let key_error = if is_known { None } else { keys::fold(&mut self.keyring, span, &self.system) };
        let (m_path, c_path) = (span.shown(&SpanObject::Manifest), span.shown(&SpanObject::Checkpoint));
        let verified = trust::manifest(manifest, &self.keyring, seq, &m_path);
        let approved = trust::checkpoint(checkpoint, &self.keyring, seq, &c_path);
        let approved = approved.and_then(|c| {
            let other = format!("a checkpoint of size {} in the span that ends at {}", c.size(), span.end());
            let fits = c.size() == span.name.end;
            if fits { Ok(c) } else { Err(Finding::new(Kind::SpanSwapped, seq, other).at(c_path.clone())) }
        });
        let cosigners = match &approved {
            Ok(c) => trust::cosigners(&self.keyring, c, seq, &c_path).or_else(|finding| {
                if self.take_next_keys() { trust::cosigners(&self.keyring, c, seq, &c_path) } else { Err(finding) }
            }),
            Err(finding) => Err(finding.clone()),
        };
        let mut targets = Vec::new();
        if let (Ok(c), Ok(_)) = (&approved, &cosigners) {
            targets.push(Target::Tree(*c.root()));
        }
        targets.extend(verified.as_ref().ok().map(|m| Target::Span(m.manifest().span_root)));
        let text = |bytes: &[u8]| Note::parse(bytes).ok().map(|n| n.text().to_owned());
        let root = text(checkpoint).and_then(|t| Checkpoint::parse(&t).ok()).map(|c| Target::Tree(c.root));
        let span_root = text(manifest).and_then(|t| Manifest::parse(&t).ok()).map(|m| Target::Span(m.span_root));
        targets.extend(root);
        targets.extend(span_root);
        let mut listed = verified.as_ref().map(|m| m.manifest().objects.clone()).unwrap_or_default();
        listed.extend(span.packs.listed());
        Signed { manifest: verified, checkpoint: approved, cosigners, key_error, listed, targets }
    }

    /// Takes the keys of the next span before its turn. Nodes that go on with a restored ledger sign what was sealed before them, and their keys are
    /// endorsed behind it.
    fn take_next_keys(&mut self) -> bool {
        let Some(next) = self.next.take().and_then(|next| open_span(self.ledger, next).ok()) else { return false };
        let mut keyring = self.keyring.clone();
        // What is wrong there is found when its turn comes.
        let is_good = keys::fold(&mut keyring, &next, &self.system).is_none();
        if is_good {
            self.keyring_before_next = Some(core::mem::replace(&mut self.keyring, keyring));
            self.keys_until = next.end();
        }
        is_good
    }

    /// Whether the span is this ledger's, at this position.
    pub(crate) fn identity(span: &SpanDir, signed: &Signed) -> Option<Finding> {
        let swapped = |f: &&Finding| f.kind == Kind::SpanSwapped;
        if let Some(finding) = signed.manifest.as_ref().err().filter(swapped) {
            return Some(finding.clone());
        }
        if let Some(finding) = signed.checkpoint.as_ref().err().filter(swapped) {
            return Some(finding.clone());
        }
        let manifest = signed.manifest.as_ref().ok()?.manifest();
        let path = span.shown(&SpanObject::Manifest);
        if manifest.start != span.name.start || manifest.end != span.name.end {
            let detail = format!("the manifest is signed for the span from {} to {}", manifest.start, manifest.end);
            return Some(Finding::new(Kind::SpanSwapped, span.start(), detail).at(path));
        }
        if manifest.layout != span.layout {
            let detail = format!("the manifest belongs to a span under {}", manifest.layout.folder());
            return Some(Finding::new(Kind::SpanSwapped, span.start(), detail).at(path));
        }
        None
    }

    /// Whether the span goes on from another checkpoint than that of the one before it.
    pub(crate) fn forked(span: &SpanDir, signed: &Signed, previous: Option<Hash>) -> Option<Finding> {
        let manifest = signed.manifest.as_ref().ok()?.manifest();
        let detail = "a signed and cosigned span does not continue from the previous checkpoint";
        let forked = manifest.prev_checkpoint != previous && signed.cosigners.is_ok();
        let path = span.shown(&SpanObject::Manifest);
        forked.then(|| Finding::new(Kind::ConsistencyBroken, span.start(), detail).at(path))
    }
}

/// Why the notes are not to be trusted, the most telling first.
pub(crate) fn untrusted(signed: &Signed) -> Option<Vec<Finding>> {
    let mut findings: Vec<Finding> = signed.key_error.iter().cloned().collect();
    for error in [signed.manifest.as_ref().err(), signed.checkpoint.as_ref().err(), signed.cosigners.as_ref().err()] {
        if let Some(error) = error.filter(|e| !findings.contains(e)) {
            findings.push(error.clone());
        }
    }
    (!findings.is_empty()).then_some(findings)
}
