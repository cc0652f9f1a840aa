//! The witnesses and time authorities that the reader trusts, and what one attestation says to them.

use std::path::Path;

use assent_evidence::cosignature_claim;
use assent_ledger::checkpoint::Checkpoint;
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Time, TreeSize};
use assent_ledger::limits::NOTE_BYTES_MAX;
use assent_ledger::note::{Note, NoteError, NoteKey};
use assent_ledger::saved;
use assent_ledger::witness::{AttestationKind, AttestationName, witness_key};
#[cfg(feature = "timestamps")]
use assent_timestamp::{Authority, Timestamp, TimestampError};

use crate::approvers::{self, ApproverPins};
use crate::args::UsageError;
use crate::layout::read_capped;
use crate::words::Words;

/// Outsiders whose word counts.
#[derive(Debug, Clone, Default)]
pub struct Attesters {
    /// Witnesses' keys.
    pub witnesses: Vec<NoteKey>,
    /// By tenant, the fingerprints of its approvers' first key and of accepted recoveries.
    pub approvers: ApproverPins,
    /// Time authorities' certificates, each under a name for the report.
    #[cfg(feature = "timestamps")]
    pub authorities: Vec<(String, Authority)>,
}

/// What trusted outsiders have signed.
pub(crate) struct Attestation {
    /// Who, and when; never empty.
    pub by: Vec<(String, Time)>,
    /// Digest of the checkpoint's text.
    pub about: Hash,
    /// The checkpoint, which only a witness sees.
    pub checkpoint: Option<Checkpoint>,
}

/// Why an attestation cannot be used.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Defect {
    /// It is malformed or its signature is wrong.
    #[error("{0}")]
    Damaged(String),
    /// It may be valid, but this build cannot check it.
    #[error("{0}")]
    Unsupported(String),
}

fn damaged(reason: impl ToString) -> Defect {
    Defect::Damaged(reason.to_string())
}

/// The checkpoint digest and the time that an attestation claims, without checking who signed it.
pub(crate) fn claim(kind: AttestationKind, bytes: &[u8]) -> Result<(Hash, Time), Defect> {
    match kind {
        AttestationKind::Cosigned => cosignature_claim(bytes).ok_or_else(|| damaged("it is not a cosigned note")),
        #[cfg(feature = "timestamps")]
        AttestationKind::Timestamp => Ok(Timestamp::parse(bytes).map(|stamp| (stamp.digest, stamp.time))?),
        #[cfg(not(feature = "timestamps"))]
        AttestationKind::Timestamp => Err(Defect::Unsupported(NO_TIMESTAMPS.to_owned())),
    }
}

impl Attesters {
    /// Those of `--witness`, `--time-authority` and `--approver-key`.
    pub(crate) fn of(words: &Words) -> Result<Attesters, UsageError> {
        let mut attesters = Attesters { approvers: approvers::pins(words)?, ..Attesters::default() };
        for given in words.files("--witness") {
            let in_file = || witness_key(&saved::text(&read_capped(&given, NOTE_BYTES_MAX).ok()??)?);
            let reason =
                format!("{} is neither a verifier key (NAME+ID+KEY) nor a file that contains one", given.display());
            let key = witness_key(&given.to_string_lossy()).or_else(in_file);
            let key = key.ok_or(UsageError::Invalid { option: "--witness", reason })?;
            if !attesters.witnesses.contains(&key) {
                attesters.witnesses.push(key);
            }
        }
        for file in words.files("--time-authority") {
            let wrong =
                |why| UsageError::Invalid { option: "--time-authority", reason: format!("{}: {why}", file.display()) };
            attesters.trust(&file).map_err(wrong)?;
        }
        Ok(attesters)
    }

    /// Their names in reports.
    pub(crate) fn names(&self) -> Vec<String> {
        let names = self.witnesses.iter().map(|key| key.name().to_owned());
        #[cfg(feature = "timestamps")]
        let names = names.chain(self.authorities.iter().map(|(name, _)| name.clone()));
        names.collect()
    }

    /// The same with their keys, so that a saved state is not used with other parties of the same names.
    pub(crate) fn identities(&self) -> impl Iterator<Item = String> {
        let identities = self.witnesses.iter().map(NoteKey::to_string);
        #[cfg(feature = "timestamps")]
        let identities = identities.chain(self.authorities.iter().map(|authority| format!("{authority:?}")));
        identities
    }

    /// What an object attests; `None` when it is by nobody whom the reader trusts. An error says how it is damaged.
    pub(crate) fn read(&self, name: &AttestationName, bytes: &[u8]) -> Result<Option<Attestation>, Defect> {
        if AttestationName::of(name.size, name.kind, bytes) != *name {
            return Err(damaged("its content does not match its file name"));
        }
        match name.kind {
            AttestationKind::Cosigned => self.cosigned(name.size, bytes),
            AttestationKind::Timestamp => self.stamped(bytes),
        }
    }

    fn cosigned(&self, size: TreeSize, bytes: &[u8]) -> Result<Option<Attestation>, Defect> {
        let note = Note::parse(bytes).map_err(damaged)?;
        let signed = match note.verify(&self.witnesses) {
            Ok(signed) => signed,
            Err(error @ (NoteError::BadSignature { .. } | NoteError::DuplicateSignature { .. })) => {
                return Err(damaged(error));
            }
            Err(_) => return Ok(None),
        };
        let checkpoint = Checkpoint::parse(note.text()).ok().filter(|checkpoint| checkpoint.size == size);
        let checkpoint = checkpoint.ok_or_else(|| damaged("its checkpoint size does not match its file name"))?;
        let time = |seconds: Option<u64>| Time(seconds.unwrap_or_default().saturating_mul(1_000_000)).min(Time::MAX);
        let by = signed.iter().map(|signed| (signed.key.name().to_owned(), time(signed.time))).collect();
        Ok(Some(Attestation { by, about: checkpoint.digest(), checkpoint: Some(checkpoint) }))
    }
}

#[cfg(feature = "timestamps")]
impl From<TimestampError> for Defect {
    fn from(error: TimestampError) -> Self {
        match error {
            TimestampError::Unsupported(_) => Defect::Unsupported(error.to_string()),
            _ => damaged(error),
        }
    }
}

#[cfg(feature = "timestamps")]
impl Attesters {
    fn trust(&mut self, file: &Path) -> Result<(), String> {
        let bytes = read_capped(file, NOTE_BYTES_MAX).map_err(|error| error.to_string())?;
        let authority =
            Authority::parse(&bytes.ok_or("it is longer than 1 MiB")?).ok_or("it contains no certificate")?;
        self.authorities.push((file.display().to_string(), authority));
        Ok(())
    }

    fn stamped(&self, bytes: &[u8]) -> Result<Option<Attestation>, Defect> {
        let (stamp, mut by, mut unsupported) = (Timestamp::parse(bytes)?, Vec::new(), None);
        for (name, authority) in &self.authorities {
            let verified = stamp.verify(authority);
            #[cfg(target_family = "wasm")]
            if verified.is_err() && stamp.involves_ml_dsa(authority) {
                crate::browser::SKIPPED_ML_DSA.set(true);
            }
            match verified {
                Ok(()) => by.push((name.clone(), stamp.time)),
                Err(TimestampError::Untrusted(_)) => {}
                Err(error @ TimestampError::Unsupported(_)) => unsupported = Some(error),
                Err(error) => return Err(error.into()),
            }
        }
        if let Some(error) = unsupported.filter(|_| by.is_empty()) {
            return Err(error.into());
        }
        Ok((!by.is_empty()).then_some(Attestation { by, about: stamp.digest, checkpoint: None }))
    }
}

#[cfg(not(feature = "timestamps"))]
const NO_TIMESTAMPS: &str = "this build lacks the feature `timestamps`";

#[cfg(not(feature = "timestamps"))]
impl Attesters {
    fn trust(&mut self, _: &Path) -> Result<(), String> {
        Err(NO_TIMESTAMPS.to_owned())
    }

    fn stamped(&self, _: &[u8]) -> Result<Option<Attestation>, Defect> {
        Ok(None)
    }
}
