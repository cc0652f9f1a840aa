//! The witnesses and time authorities that the reader trusts, and what one attestation says to them.

use std::path::Path;

use assent_ledger::checkpoint::Checkpoint;
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Time, TreeSize};
use assent_ledger::limits::NOTE_BYTES_MAX;
use assent_ledger::note::{Note, NoteError, NoteKey};
use assent_ledger::saved;
use assent_ledger::witness::{AttestationKind, AttestationName, witness_key};
#[cfg(feature = "timestamps")]
use assent_timestamp::{Authority, Timestamp, TimestampError};

use crate::args::UsageError;
use crate::layout::read_capped;
use crate::words::Words;

/// Outsiders whose word counts.
#[derive(Debug, Clone, Default)]
pub struct Attesters {
    /// Witnesses' keys.
    pub witnesses: Vec<NoteKey>,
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

impl Attesters {
    /// Those of `--witness` and `--time-authority`.
    pub(crate) fn of(words: &Words) -> Result<Attesters, UsageError> {
        let mut attesters = Attesters::default();
        for given in words.files("--witness") {
            let in_file = || witness_key(&saved::text(&read_capped(&given, NOTE_BYTES_MAX).ok()??)?);
            let reason = format!("{} is neither a verifier key, NAME+ID+KEY, nor a file with one", given.display());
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

    /// What an object attests; `None` when it is by nobody whom the reader trusts. An error says how it is damaged.
    pub(crate) fn read(&self, name: &AttestationName, bytes: &[u8]) -> Result<Option<Attestation>, String> {
        if AttestationName::of(name.size, name.kind, bytes) != *name {
            return Err("its bytes are not those that its name says".to_owned());
        }
        match name.kind {
            AttestationKind::Cosigned => self.cosigned(name.size, bytes),
            AttestationKind::Timestamp => self.stamped(bytes),
        }
    }

    fn cosigned(&self, size: TreeSize, bytes: &[u8]) -> Result<Option<Attestation>, String> {
        let note = Note::parse(bytes).map_err(|error| error.to_string())?;
        let signed = match note.verify(&self.witnesses) {
            Ok(signed) => signed,
            Err(error @ (NoteError::BadSignature { .. } | NoteError::DuplicateSignature { .. })) => {
                return Err(error.to_string());
            }
            Err(_) => return Ok(None),
        };
        let checkpoint = Checkpoint::parse(note.text()).ok().filter(|checkpoint| checkpoint.size == size);
        let checkpoint = checkpoint.ok_or("it is not about the size that its name says")?;
        let time = |seconds: Option<u64>| Time(seconds.unwrap_or_default().saturating_mul(1_000_000)).min(Time::MAX);
        let by = signed.iter().map(|signed| (signed.key.name().to_owned(), time(signed.time))).collect();
        Ok(Some(Attestation { by, about: checkpoint.digest(), checkpoint: Some(checkpoint) }))
    }
}

#[cfg(feature = "timestamps")]
impl Attesters {
    fn trust(&mut self, file: &Path) -> Result<(), String> {
        let bytes = read_capped(file, NOTE_BYTES_MAX).map_err(|error| error.to_string())?;
        let authority = Authority::parse(&bytes.ok_or("it is longer than 1 MiB")?).ok_or("it holds no certificate")?;
        self.authorities.push((file.display().to_string(), authority));
        Ok(())
    }

    fn stamped(&self, bytes: &[u8]) -> Result<Option<Attestation>, String> {
        let (stamp, mut by) = (Timestamp::parse(bytes).map_err(|error| error.to_string())?, Vec::new());
        for (name, authority) in &self.authorities {
            match stamp.verify(authority) {
                Ok(()) => by.push((name.clone(), stamp.time)),
                Err(TimestampError::Untrusted(_)) => {}
                Err(error) => return Err(error.to_string()),
            }
        }
        Ok((!by.is_empty()).then_some(Attestation { by, about: stamp.digest, checkpoint: None }))
    }
}

#[cfg(not(feature = "timestamps"))]
impl Attesters {
    fn trust(&mut self, _: &Path) -> Result<(), String> {
        Err("this build lacks the feature `timestamps`".to_owned())
    }

    fn stamped(&self, _: &[u8]) -> Result<Option<Attestation>, String> {
        Ok(None)
    }
}
