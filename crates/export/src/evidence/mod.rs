//! Builds an evidence directory in memory: entries, their payloads and proofs, and the page.

mod limits;
mod selection;

use std::collections::BTreeMap;

use assent_evidence::{
    FILES_MAX, Files, Loss, PAGE, Page, PageFormat, Proven, Selector, Statement, Subject, file_bytes_max, packed,
    render_across, salts_file,
};
use assent_ledger::evidence::{CONTENTS, Listed, PAYLOADS, SALTS};
use assent_ledger::hash::Hash;
use assent_ledger::keys::SecretKey;
use assent_sdk::{ClientError, VerifiedPayload};

use self::limits::{BATCH_PAYLOADS_MAX, PAYLOADS_MIB_MAX};
use self::selection::Selection;
use crate::directory;
use crate::entries::check_size;
use crate::error::ExportError;
use crate::losses;
use crate::source::Source;

/// The content of an evidence directory to build.
#[derive(Debug, Clone)]
pub struct EvidenceRequest {
    /// The entries. A decision is given by its event id or its entry number.
    pub selector: Selector,
    /// Whether to include the original of each redacted tool result.
    pub unredacted: bool,
    /// Whether to include the source of each policy that made a decision.
    pub with_policy: bool,
    /// Who is preparing the evidence and why.
    pub reason: String,
    /// Name and version of the calling program.
    pub program: String,
}

/// A verified and signed evidence directory.
#[derive(Debug, Clone)]
pub struct Evidence {
    /// All files, including the page and the signed list.
    pub files: Files,
    /// The page's totals. Its HTML has moved to `files`.
    pub page: Page,
    /// Number of included payloads.
    pub payloads: usize,
    /// Size of the checkpoint that proves the entries.
    pub size: u64,
    /// Optional parts that are absent and why, and losses in the period.
    pub warnings: Vec<String>,
}

/// Builds an evidence directory and signs it with `key`.
pub async fn evidence(source: &Source, request: EvidenceRequest, key: &SecretKey) -> Result<Evidence, ExportError> {
    let mut statement = statement(&request)?;
    let entries = source.entries(&request.selector.tenant);
    if let Subject::Decision(id) = &mut statement.selector.subject {
        *id = selection::decision_id(&entries, id).await?;
    }
    let start = directory::skip_expired(source, &mut statement.selector, 0).await?;
    let selection = selection::select(&entries, &statement.selector, request.with_policy).await?;
    let expired = selection.has_expired.then(|| "some entries of the run have expired and are omitted".to_owned());
    let omitted = Some(selection.omitted_erasures).filter(|count| *count > 0).map(|count| {
        format!(
            "the proofs of later erasures do not fit ({count} omitted), so the page marks those payloads as withheld; to prove the erasures, \
             select fewer entries or a period that includes the erasures"
        )
    });
    let payloads = payloads(source, &request, &selection).await?;
    let (mut files, warning) = files(source, selection, payloads, &mut statement).await?;

    // These are the verifier's own checks, so a directory that would not verify is never returned.
    let (origin, root_key) = source.pinned().await?;
    let proven = Proven::verify(&origin, &root_key, &files)?;
    let losses = losses::affecting(source, &statement.selector).await?;
    Loss::declare(&losses, &mut files);
    let mut page = render_across(&proven, &statement, &losses)?;
    files.insert(PAGE.to_owned(), std::mem::take(&mut page.html).into_bytes());
    if let Some((path, _)) = files.iter().find(|(path, bytes)| bytes.len() > file_bytes_max(path)) {
        return Err(ExportError::Request(format!("{path} would be too large to verify; select fewer entries")));
    }
    let listed = files.iter().map(|(path, bytes)| Listed::new(path.clone(), bytes)).collect();
    files.insert(CONTENTS.to_owned(), directory::sign(origin, statement.to_lines(), listed, key)?);
    let (payloads, size) = (proven.payloads.len(), proven.checkpoint.size.0);
    let warnings =
        [warning, start, expired, omitted].into_iter().flatten().chain(losses.iter().map(Loss::to_string)).collect();
    Ok(Evidence { files, page, payloads, size, warnings })
}

fn statement(request: &EvidenceRequest) -> Result<Statement, ExportError> {
    let Selector { tenant, subject, .. } = &request.selector;
    // The node reads an empty filter as no filter, which would disclose more than was asked for.
    if tenant.is_empty() || matches!(subject, Subject::Run(id) | Subject::Decision(id) if id.is_empty()) {
        return Err(ExportError::Request("--tenant, --run and --decision must not be empty".to_owned()));
    }
    directory::statement(PageFormat::EvidenceV4, request.selector.clone(), &request.reason, &request.program)
}

/// The selection's payloads. Erased payloads and those that the credential cannot read are left out.
async fn payloads(
    source: &Source,
    request: &EvidenceRequest,
    selection: &Selection,
) -> Result<BTreeMap<Hash, VerifiedPayload>, ExportError> {
    let (mut wanted, mut bytes) = (Vec::new(), 0);
    for record in selection.selected.iter().chain(selection.related.values()) {
        let withholds_output = !request.unredacted && record.has_payload("output_redacted");
        for payload in record.payloads.iter().filter(|payload| !(withholds_output && payload.role == "output")) {
            wanted.push(payload.commitment);
            bytes += payload.length;
        }
    }
    check_size(usize::try_from(bytes >> 20).unwrap_or(usize::MAX), PAYLOADS_MIB_MAX, "MiB of payloads")?;
    let (reader, mut payloads) = (source.payloads(&request.selector.tenant), BTreeMap::new());
    for batch in wanted.chunks(BATCH_PAYLOADS_MAX) {
        let found = match reader.payloads(batch).await {
            // Other roles than admins and auditors read only their own payloads, one at a time.
            Err(ClientError::Refused { .. }) => {
                let mut found = Vec::new();
                for commitment in batch {
                    found.push(reader.payload(0, commitment).await?);
                }
                found
            }
            found => found?,
        };
        payloads.extend(batch.iter().zip(found).filter_map(|(commitment, payload)| Some((*commitment, payload?))));
    }
    Ok(payloads)
}

/// The files with the entries, their proofs and their payloads, and a warning if attestations are missing.
async fn files(
    source: &Source,
    Selection { selected, mut related, bounds, .. }: Selection,
    payloads: BTreeMap<Hash, VerifiedPayload>,
    statement: &mut Statement,
) -> Result<(Files, Option<String>), ExportError> {
    let (mut files, mut salts) = (Files::new(), BTreeMap::new());
    // A bound can also be a related entry, such as an activation.
    related.extend(bounds.into_iter().map(|record| (record.seq, record)));
    let is_packed = packed::is_packed(selected.len() + related.len() + payloads.len());
    if is_packed {
        packed::add_packs(&mut files, payloads.into_values().map(|payload| (payload.salt, payload.content)));
    } else {
        for (commitment, payload) in payloads {
            salts.insert(commitment, payload.salt);
            files.insert(format!("{PAYLOADS}/{commitment}"), payload.content);
        }
    }
    // Only a period's entries are consecutive, so that the last one proves the others.
    let mut chained = 0;
    if is_packed && statement.selector.subject == Subject::Period {
        packed::add_chain(&mut files, &selected);
        chained = selected.len().saturating_sub(1);
    }
    let proved: Vec<_> = selected.iter().skip(chained).chain(related.values()).collect();
    check_size(files.len() + proved.len(), FILES_MAX, "files")?;
    files.insert(SALTS.to_owned(), salts_file(&salts));
    let warning = directory::add_proofs(source, &proved, statement, &mut files).await?;
    Ok((files, warning))
}

// The console awaits the export in a request handler, which requires `Send`.
const _: fn(&Source, EvidenceRequest, &SecretKey) = |source, request, key| {
    let _: &dyn Send = &evidence(source, request, key);
};
