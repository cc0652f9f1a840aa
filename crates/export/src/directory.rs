//! The parts that evidence directories and reports share: the statement, the proofs and the signed list.

use std::collections::BTreeMap;

use assent_evidence::{Files, PageFormat, REASON_BYTES_MAX, Record, Selector, Statement, Subject, kind};
use assent_ledger::evidence::{Contents, ENTRIES, KEYS, Listed};
use assent_ledger::ids::{Origin, Time};
use assent_ledger::keys::SecretKey;
use assent_ledger::witness;
use assent_sdk::TenantReader;

use crate::attested;
use crate::entries::parse;
use crate::error::ExportError;
use crate::source::Source;

pub fn statement(
    format: PageFormat,
    selector: Selector,
    reason: &str,
    program: &str,
) -> Result<Statement, ExportError> {
    if selector.since.zip(selector.until).is_some_and(|(since, until)| since >= until) {
        return Err(ExportError::Request("--until must be later than --since".to_owned()));
    }
    if reason.len() > REASON_BYTES_MAX {
        return Err(ExportError::Request(format!("--because is longer than {REASON_BYTES_MAX} bytes")));
    }
    Ok(Statement {
        format,
        selector,
        made: Time(assent_time::now().unix_seconds() * 1_000_000),
        // The signed list has one line per value.
        reason: reason.replace(char::is_control, " "),
        program: program.to_owned(),
        attestations: BTreeMap::new(),
    })
}

/// Starts a period without a start at the earliest time that can still be proven, if entries of the tenant have expired. `lead_in_micros` is
/// how long before the period the format needs entries. Returns a warning if it does.
pub async fn skip_expired(
    source: &Source,
    selector: &mut Selector,
    lead_in_micros: u64,
) -> Result<Option<String>, ExportError> {
    let (entries, until) = (source.entries(&selector.tenant), selector.until);
    if selector.since.is_some()
        || selector.subject != Subject::Period
        || !has_expired(&entries.during(None, until)).await?
    {
        return Ok(None);
    }
    // Some entries outlast later ones, so the period starts after the last gap. The first entry after the period also has to exist.
    let (mut listing, mut next, mut start, mut is_bounded) = (entries.entries().await?, (0, 0), None, false);
    while !is_bounded && let Some(record) = parse(listing.next().await?)? {
        start = if record.tseq == next.0 { start } else { Some(record.time) };
        (next, is_bounded) = ((record.tseq + 1, record.seq + 1), until.is_some_and(|until| record.time >= until));
    }
    let since = start.map(|start| Time(start.0.saturating_add(lead_in_micros + 1)));
    let ends_expired = !is_bounded && has_expired(&entries.starting_at(next.1)).await?;
    if ends_expired || since.zip(until).is_some_and(|(since, until)| since >= until) {
        return Err(ExportError::Failed(format!(
            "the period cannot be proven, because the entries of tenant {} at its end have expired; a period can start only \
             after a later entry of the tenant",
            selector.tenant
        )));
    }
    selector.since = since;
    Ok(since.map(|since| format!("the period starts at {since}, because earlier entries have expired")))
}

/// A listing of any type that can expire reports all expired entries, so a rare type finds out without transferring the entries.
async fn has_expired(entries: &TenantReader) -> Result<bool, ExportError> {
    let mut probe = entries.of_kind(kind::APPROVAL_VOID).entries().await?;
    while probe.next().await?.is_some() {}
    Ok(probe.first_expired().is_some())
}

/// Adds the entries' proofs, their checkpoint's attestations and the ledger's keys. Returns a warning if attestations are missing.
pub async fn add_proofs(
    source: &Source,
    records: &[&Record],
    statement: &mut Statement,
    files: &mut Files,
) -> Result<Option<String>, ExportError> {
    let last = records.iter().map(|record| record.seq).max().unwrap_or_default();
    let coverage = attested::covering(source, last).await?;
    for record in records {
        files.insert(format!("{ENTRIES}/{}.tlog-proof", record.seq), source.prove(&coverage.checkpoint, record).await?);
    }
    for attestation in coverage.attestations {
        statement.attestations.insert(attestation.name, attestation.time);
        files.insert(format!("{}/{}", witness::FOLDER, attestation.name), attestation.bytes);
    }
    files.insert(KEYS.to_owned(), source.keys().await?);
    Ok(coverage.warning)
}

/// The content of the `contents` file.
pub fn sign(
    origin: Origin,
    about: Vec<(String, String)>,
    mut files: Vec<Listed>,
    key: &SecretKey,
) -> Result<Vec<u8>, ExportError> {
    files.sort();
    let signed = Contents { origin, signer: key.public(), about, files }.sign(key);
    signed.map_err(|error| ExportError::Failed(format!("cannot sign the directory: {error}")))
}
