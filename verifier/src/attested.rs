//! Holds the archive against what outsiders have attested: the same checkpoints, at about the times of their seals.
//!
//! Whoever can write to the storage can put anything into this folder, for good. So only what a trusted outsider has signed decides a verdict.

use std::collections::VecDeque;

use assent_ledger::ids::{Time, TreeSize};
use assent_ledger::limits::ATTESTATION_BYTES_MAX;
use assent_ledger::witness::{AttestationName, FOLDER};

use crate::VerifyError;
use crate::attesters::Attestation;
use crate::finding::{Finding, Kind};
use crate::layout::{LedgerDir, read_capped};
use crate::span::NOTICES_MAX;
use crate::terminal::counted;
use crate::walk::Walker;

/// How far an outsider's clock may be behind the ledger's.
const EARLY_SECONDS_MAX: u64 = 60;

/// How far one outsider has attested the archive.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Attested {
    /// Its attestations that agree with the archive.
    pub count: u64,
    /// The size of the last.
    pub size: u64,
    /// Its time, by the outsider's clock.
    pub time: Time,
    /// The longest that a seal went without its attestation: by so much an entry could have been dated back.
    pub delay_seconds_max: u64,
    /// The time of the oldest seal that it has not attested yet.
    waiting_since: Option<Time>,
}

assent_evidence::stored! { Attested { count, size, time, delay_seconds_max, waiting_since } }

/// The attestations of an archive.
#[derive(Default)]
pub(crate) struct Attestations {
    /// Those that were not looked at yet, by size.
    left: VecDeque<AttestationName>,
    /// How many are by nobody whom the reader named.
    unknown: usize,
    contradictions: Vec<Finding>,
}

impl Attestations {
    pub fn list(ledger: &LedgerDir) -> Result<Attestations, VerifyError> {
        let entries = ledger.entries(FOLDER, |name| Some(AttestationName::parse(name)?.size))?;
        let files = entries.iter().filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_file()));
        let mut names: Vec<_> = files.filter_map(|file| AttestationName::parse(file.file_name().to_str()?)).collect();
        names.sort_unstable();
        Ok(Attestations { left: names.into(), ..Attestations::default() })
    }
}

impl Walker<'_> {
    /// After each span that holds.
    pub(crate) fn attest_span(&mut self, start: u64) -> Result<(), VerifyError> {
        for name in self.options.attesters.names() {
            self.coverage.attested.entry(name).or_default().waiting_since.get_or_insert(self.coverage.seal_time);
        }
        self.attest_until(start, self.coverage.size)
    }

    /// Drops the attestations of expired spans, whose seals' times are unknown.
    pub(crate) fn skip_attestations(&mut self, size: TreeSize) {
        let count = self.attestations.left.partition_point(|name| name.size <= size);
        self.attestations.left.drain(..count);
        if count > 0 {
            self.coverage
                .not_checked
                .push(format!("{} of expired spans up to size {size}", counted(count, "attestation")));
        }
        self.coverage.attested.values_mut().for_each(|attested| attested.waiting_since = None);
    }

    /// Skips the attestations before the saved state. One of its own checkpoint may have arrived since.
    pub(crate) fn attest_saved(&mut self) -> Result<(), VerifyError> {
        let (size, saved) = (self.coverage.size, self.coverage.attested.clone());
        self.attestations.left.retain(|name| name.size.0 >= size);
        self.attest_until(self.recent.get(&size).map_or(0, |span| span.start), size)?;
        self.coverage.attested.extend(saved.into_iter().filter(|(_, attested)| attested.size == size));
        Ok(())
    }

    /// After the last span: what speaks against the archive.
    pub(crate) fn attest_end(&mut self) -> Result<Vec<Finding>, VerifyError> {
        self.attest_until(self.coverage.size, u64::MAX)?;
        let Attestations { unknown, mut contradictions, .. } = core::mem::take(&mut self.attestations);
        if unknown > 0 {
            let note = format!(
                "{} by third parties whose keys were not given (--witness, --time-authority)",
                counted(unknown, "attestation")
            );
            self.coverage.not_checked.push(note);
        }
        let silent = self.coverage.attested.iter().filter(|(_, attested)| attested.count == 0);
        contradictions.extend(silent.map(|(name, _)| {
            Finding::new(Kind::NotAttested, 0, format!("{name} has attested no checkpoint of this archive"))
        }));
        Ok(contradictions)
    }

    fn attest_until(&mut self, start: u64, size: u64) -> Result<(), VerifyError> {
        while let Some(name) = self.attestations.left.front().copied().filter(|name| name.size.0 <= size) {
            self.attestations.left.pop_front();
            let archive = self.ledger.at(name.size);
            let path = archive.dir.join(FOLDER).join(name.to_string());
            let bytes = read_capped(&path, ATTESTATION_BYTES_MAX).map_err(|source| VerifyError::Io { path, source })?;
            let found = match self.options.attesters.read(&name, &bytes.unwrap_or_default()) {
                Ok(Some(attestation)) => self.compare(start, attestation),
                Ok(None) => {
                    self.attestations.unknown += 1;
                    None
                }
                Err(defect) => Some(Finding::new(Kind::AttestationVoid, start, defect.to_string())),
            };
            let Some(found) = found else { continue };
            let is_notice = found.kind.verdict() == crate::Verdict::Valid;
            let list = if is_notice { &mut self.notices } else { &mut self.attestations.contradictions };
            if list.len() < NOTICES_MAX {
                list.push(found.at(format!("{}/{FOLDER}/{name}", archive.prefix)));
            }
        }
        Ok(())
    }

    fn compare(&mut self, start: u64, attestation: Attestation) -> Option<Finding> {
        let (size, sealed) = (self.coverage.size, self.coverage.seal_time);
        if self.previous.is_none_or(|newest| newest.digest != attestation.about) {
            let (name, _) = attestation.by.first()?;
            // An authority stamps whatever anybody sends it. A witness has checked the log key's signature.
            return Some(match attestation.checkpoint.filter(|seen| seen.origin == self.state.origin) {
                None => Finding::new(Kind::AttestationVoid, start, "it does not attest a checkpoint of this archive"),
                Some(seen) if seen.size.0 > size => Finding::new(
                    Kind::TailCut,
                    size,
                    format!("{name} has cosigned size {}; the archive ends at {size}", seen.size),
                ),
                Some(seen) => {
                    let agreed = self.coverage.attested.get(name).map_or(0, |attested| attested.size.min(start));
                    let detail = format!(
                        "{name} has cosigned a checkpoint of size {} that the archive does not have",
                        seen.size
                    );
                    Finding::new(Kind::CheckpointContradicts, agreed, detail).until(seen.size.0)
                }
            });
        }
        let interval = self.keyring.created().map_or(u64::MAX, |created| u64::from(created.interval_max_seconds));
        let mut found = None;
        for (name, time) in attestation.by {
            let known = self.coverage.attested.entry(name.clone()).or_default();
            // A second attestation of one checkpoint, as a new leader asks for, is not late.
            let oldest = known.waiting_since.take().unwrap_or(time);
            let late = time.unix_seconds().saturating_sub(oldest.unix_seconds());
            let early = sealed.unix_seconds().saturating_sub(time.unix_seconds());
            if early > EARLY_SECONDS_MAX {
                found = Some(Finding::new(
                    Kind::AttestedFarOff,
                    start,
                    format!("{name} saw the seal of {sealed} {early} s before that time"),
                ));
            } else if late > interval {
                found = Some(Finding::new(
                    Kind::AttestedFarOff,
                    known.size,
                    format!("{name} attested the seal of {oldest} only {late} s later"),
                ));
            }
            *known = Attested {
                count: known.count + 1,
                size,
                time,
                delay_seconds_max: known.delay_seconds_max.max(late),
                waiting_since: None,
            };
        }
        found
    }
}
