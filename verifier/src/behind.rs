//! The spans behind one that does not hold. What their entries follow from is not known any more, so that each is held against its own signed
//! notes: its place, who signed it, and every object's digest. That names each damaged span, not only the first.

use assent_ledger::archive::{SpanFolder, SpanObject};
use assent_ledger::hash::Hash;
use assent_ledger::manifest::Manifest;
use assent_ledger::note::Note;

use crate::VerifyError;
use crate::content::Content;
use crate::finding::{Finding, Kind, Verdict};
use crate::layout::{LedgerDir, SpanDir, open_span};
use crate::signed::{notes, untrusted};
use crate::trust;
use crate::walk::{Walker, misplaced};

impl Walker<'_> {
    /// The first that is wrong with each of `rest`. `found` is why the archive does not hold, in `span` or before the first of `rest`.
    pub(crate) fn behind(
        &mut self,
        ledger: &LedgerDir,
        found: &[Finding],
        span: Option<&SpanDir>,
        rest: &[SpanFolder],
    ) -> Result<Vec<Finding>, VerifyError> {
        if rest.is_empty() {
            return Ok(Vec::new());
        }
        if found.iter().any(|f| matches!(f.kind, Kind::RootKeyMismatch | Kind::GenesisNotSigned)) {
            self.coverage.not_checked.push("everything after the first finding".to_owned());
            return Ok(Vec::new());
        }
        let note = "the chain after the first finding: later spans were checked only against their own signatures";
        self.coverage.not_checked.push(note.to_owned());
        let has_keys = span.is_some() && found.iter().all(|f| f.tenant != Some(self.system));
        if !has_keys {
            self.coverage
                .not_checked
                .push("the signers after the first finding: key endorsements are missing".to_owned());
        }
        let mut findings = Vec::new();
        let mut previous = span.and_then(|span| self.digest(span));
        let mut due = span.map_or_else(|| rest.first().map_or(0, |first| first.span.start.0), SpanDir::end);
        let payloads = self.coverage.payloads;
        for (number, folder) in rest.iter().enumerate() {
            let next = rest.get(number + 1);
            if let Some(finding) = misplaced(*folder, next, due) {
                previous = None;
                findings.push(finding.at(format!("{}/{folder}", ledger.at(folder.span.end).prefix)));
            }
            due = due.max(folder.span.end.0);
            let mut span = open_span(ledger, *folder)?;
            self.excuse_packs(&mut span);
            self.pass_over(&span);
            let mut found = self.by_itself(&span, next.is_none(), previous, has_keys)?;
            self.date_findings(&span, found.as_mut_slice());
            findings.extend(found);
            previous = self.digest(&span);
        }
        self.coverage.payloads = payloads;
        Ok(findings)
    }

    /// The digest of a span's checkpoint, if the ledger's own keys signed it.
    fn digest(&self, span: &SpanDir) -> Option<Hash> {
        let bytes = notes(span).ok()?.1?;
        let checkpoint = trust::checkpoint(&bytes, &self.keyring, span.start(), "").ok()?;
        trust::cosigners(&self.keyring, &checkpoint, span.start(), "").ok()?;
        Some(checkpoint.checkpoint().digest())
    }

    fn by_itself(
        &mut self,
        span: &SpanDir,
        last: bool,
        previous: Option<Hash>,
        has_keys: bool,
    ) -> Result<Option<Finding>, VerifyError> {
        let (manifest, checkpoint) = notes(span)?;
        let (Some(manifest), Some(checkpoint)) = (&manifest, &checkpoint) else {
            return Ok(Some(self.unfinished(span, last, manifest.is_some())));
        };
        let mut signed = self.signed(span, manifest, checkpoint);
        let forked = previous.and_then(|previous| Self::forked(span, &signed, Some(previous)));
        if let Some(finding) = Self::identity(span, &signed).or(forked).or_else(|| self.unmapped(span)) {
            return Ok(Some(finding));
        }
        // Without the keys a signature by a stranger looks like one by the ledger: only damage is reported then.
        let reported = |finding: &Finding| has_keys || finding.kind.verdict() != Verdict::Untrusted;
        if let Some(finding) = untrusted(&signed).into_iter().flatten().find(reported) {
            return Ok(Some(finding));
        }
        if signed.manifest.is_err() {
            let Some(stated) = Note::parse(manifest).ok().and_then(|note| Manifest::parse(note.text()).ok()) else {
                let detail = "the manifest cannot be read";
                let path = span.shown(&SpanObject::Manifest);
                return Ok(Some(Finding::new(Kind::ManifestAltered, span.start(), detail).at(path)));
            };
            signed.listed.splice(0..0, stated.objects);
            signed.listed.sort_by_key(|listed| listed.object);
        }
        self.objects(span, &Content::default(), &signed.listed)
    }
}
