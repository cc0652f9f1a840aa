//! What outsiders have attested about the entries of a folder: the earliest timestamps and witnesses' cosignatures that cover them all.

use assent_ledger::ids::Time;
use assent_ledger::note::Note;
use assent_ledger::witness::{AttestationKind, AttestationName};
use assent_sdk::{CheckedCheckpoint, Client, Trust};
use assent_timestamp::Timestamp;

use crate::context::Context;
use crate::output::{CliError, warn};

/// An attestation. Whether its signer deserves trust is for the folder's reader to say.
pub struct Attested {
    pub name: AttestationName,
    pub bytes: Vec<u8>,
    /// Who it says it is by.
    pub by: String,
    /// The time that it states.
    pub time: Time,
}

/// The first attested checkpoint that covers an entry. A folder is evidence without one, too.
pub async fn covering(
    context: &Context,
    client: &Client,
    trust: &Trust,
    seq: u64,
) -> Option<(CheckedCheckpoint, Vec<Attested>)> {
    let found = find(context, client, trust, seq).await;
    found.inspect_err(|error| warn(&format!("the folder gets no timestamps: {error}"))).ok().flatten()
}

async fn find(
    context: &Context,
    client: &Client,
    trust: &Trust,
    seq: u64,
) -> Result<Option<(CheckedCheckpoint, Vec<Attested>)>, CliError> {
    let found = client.attestations(seq + 1, context.deadline()).await?;
    if found.attestations.is_empty() {
        let early = CliError::Failed("no outsider has attested these entries yet; make it again later".to_owned());
        return if found.configured { Err(early) } else { Ok(None) };
    }
    // For a single seal the node would make the manifest anew.
    let seal = client.seals(found.size, 2, context.deadline()).await?.into_iter().next().unwrap_or_default();
    let checkpoint = trust.checkpoint(client, &seal.checkpoint).await?;
    let attested = found.attestations.iter().filter_map(|one| read(&one.name, &one.content, &checkpoint)).collect();
    Ok(Some((checkpoint, attested)))
}

fn read(name: &str, bytes: &[u8], checkpoint: &CheckedCheckpoint) -> Option<Attested> {
    let (kind, checkpoint) = (AttestationName::parse(name)?.kind, checkpoint.verified.checkpoint());
    let (about, by, time) = match kind {
        AttestationKind::Timestamp => {
            let stamp = Timestamp::parse(bytes).ok()?;
            (stamp.digest, "a time-stamping authority".to_owned(), stamp.time)
        }
        AttestationKind::Cosigned => {
            let note = Note::parse(bytes).ok()?;
            let line = note.signatures().last()?;
            let time = Time(u64::from_be_bytes(*line.payload().first_chunk()?).saturating_mul(1_000_000));
            (note.text_digest(), format!("the witness {}", line.name()), time.min(Time::MAX))
        }
    };
    let name = AttestationName::of(checkpoint.size, kind, bytes);
    (about == checkpoint.digest()).then(|| Attested { name, bytes: bytes.to_vec(), by, time })
}
