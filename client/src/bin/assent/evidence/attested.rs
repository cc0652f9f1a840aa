//! Fetches the earliest timestamps and witness cosignatures that cover all entries of a directory.

use assent_evidence::cosignature_claim;
use assent_ledger::ids::Time;
use assent_ledger::witness::{AttestationKind, AttestationName};
use assent_sdk::{CheckedCheckpoint, Client, Trust};
use assent_timestamp::Timestamp;

use crate::context::Context;
use crate::output::{CliError, warn};

/// An attestation. The directory's reader decides whether to trust its signer.
pub struct Attestation {
    pub name: AttestationName,
    pub bytes: Vec<u8>,
    /// The time that it claims.
    pub time: Time,
}

/// The first attested checkpoint that covers an entry. Attestations are optional, so a failure is only a warning.
pub async fn covering(
    context: &Context,
    client: &Client,
    trust: &Trust,
    seq: u64,
) -> Option<(CheckedCheckpoint, Vec<Attestation>)> {
    let found = find(context, client, trust, seq).await;
    found.inspect_err(|error| warn(&format!("the directory will contain no timestamps: {error}"))).ok().flatten()
}

async fn find(
    context: &Context,
    client: &Client,
    trust: &Trust,
    seq: u64,
) -> Result<Option<(CheckedCheckpoint, Vec<Attestation>)>, CliError> {
    let found = client.attestations(seq + 1, context.deadline()).await?;
    if found.attestations.is_empty() {
        let early = CliError::Failed("no third party has attested these entries yet; retry later".to_owned());
        return if found.configured { Err(early) } else { Ok(None) };
    }
    // A request for a single seal would make the node rebuild its manifest.
    let seal = client.seals(found.size, 2, context.deadline()).await?.into_iter().next().unwrap_or_default();
    let checkpoint = trust.checkpoint(client, &seal.checkpoint).await?;
    let attested = found.attestations.iter().filter_map(|one| read(&one.name, &one.content, &checkpoint)).collect();
    Ok(Some((checkpoint, attested)))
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
