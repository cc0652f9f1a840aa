//! Fetches the earliest timestamps and witness cosignatures that cover all entries of a directory.

use assent_evidence::cosignature_claim;
use assent_ledger::ids::Time;
use assent_ledger::witness::{AttestationKind, AttestationName};
use assent_sdk::CheckedCheckpoint;
use assent_timestamp::Timestamp;

use crate::error::ExportError;
use crate::source::Source;

/// An attestation. The directory's reader decides whether to trust its signer.
pub struct Attestation {
    pub name: AttestationName,
    pub bytes: Vec<u8>,
    /// The time that it claims.
    pub time: Time,
}

/// A checkpoint that covers a directory's entries.
pub struct Coverage {
    pub checkpoint: CheckedCheckpoint,
    pub attestations: Vec<Attestation>,
    /// Why there are no attestations although the ledger collects them.
    pub warning: Option<String>,
}

/// The first attested checkpoint that covers an entry, or else the newest. Attestations are optional, so their absence is only a warning.
pub async fn covering(source: &Source, seq: u64) -> Result<Coverage, ExportError> {
    let checkpoint = source.await_checkpoint(seq).await?;
    if checkpoint.verified.size().0 <= seq {
        let text = format!("no cosigned checkpoint covers entry {seq} yet; run `assent seal` or retry later");
        return Err(ExportError::Failed(text));
    }
    let newest = Coverage { checkpoint, attestations: Vec::new(), warning: None };
    Ok(match find(source, seq).await {
        Ok(attested) => attested.unwrap_or(newest),
        Err(error) => {
            Coverage { warning: Some(format!("the directory will contain no timestamps: {error}")), ..newest }
        }
    })
}

async fn find(source: &Source, seq: u64) -> Result<Option<Coverage>, ExportError> {
    let client = &source.client;
    let found = client.attestations(seq + 1, source.deadline()).await?;
    if found.attestations.is_empty() {
        let early = ExportError::Failed("no third party has attested these entries yet; retry later".to_owned());
        return if found.configured { Err(early) } else { Ok(None) };
    }
    // A request for a single seal would make the node rebuild its manifest.
    let seal = client.seals(found.size, 2, source.deadline()).await?.into_iter().next().unwrap_or_default();
    let checkpoint = source.trust()?.checkpoint(client, &seal.checkpoint).await?;
    let attestations = found.attestations.iter().filter_map(|one| read(&one.name, &one.content, &checkpoint)).collect();
    Ok(Some(Coverage { checkpoint, attestations, warning: None }))
}

fn read(name: &str, bytes: &[u8], checkpoint: &CheckedCheckpoint) -> Option<Attestation> {
    let (kind, checkpoint) = (AttestationName::parse(name)?.kind, checkpoint.verified.checkpoint());
    let (about, time) = match kind {
        AttestationKind::Timestamp => Timestamp::parse(bytes).ok().map(|stamp| (stamp.digest, stamp.time))?,
        AttestationKind::Cosigned => cosignature_claim(bytes)?,
    };
    let name = AttestationName::of(checkpoint.size, kind, bytes);
    (about == checkpoint.digest()).then(|| Attestation { name, bytes: bytes.to_vec(), time })
}
