//! The attester: on the leader, has witnesses cosign the newest anchored checkpoint and authorities stamp it, and keeps their answers in the archive.
//!
//! Nothing waits for it, and a crash loses nothing: an attestation covers all entries before its checkpoint, so the next one makes up for a missed one.

use std::error::Error;
use std::sync::Arc;
use std::time::Duration;

use assent_ledger::archive::SpanName;
use assent_ledger::checkpoint::Checkpoint;
use assent_ledger::ids::TreeSize;
use assent_ledger::limits::ATTESTATION_BYTES_MAX;
use assent_ledger::tree::consistency_path;
use assent_ledger::witness::{AddCheckpoint, AttestationKind, cosignature_in};
use assent_platform::http::{ClientBuilder, read_body, root_cause};
use assent_timestamp::Timestamp;
use reqwest::{StatusCode, Url};

use super::compare::last_anchored;
use crate::config::Config;
use crate::config::log_keys::LogKeys;
use crate::config::{TimeAuthority, Witness};
use crate::consensus::leadership::Leadership;
use crate::seal::lineage::Lineages;
use crate::seal::uploader::ArchiveAccess;
use crate::store::Store;
use crate::store::seals::SealRow;
use crate::support::shutdown::Shutdown;

#[doc(hidden)]
pub use crate::compat::in_attester::*;

/// How often a node looks whether there is a new checkpoint.
const LOOK_EVERY: Duration = Duration::from_millis(250);
/// How long an outsider may take.
const ANSWERS_WITHIN: Duration = Duration::from_secs(10);

type Attempt<T> = Result<T, Box<dyn Error + Send + Sync>>;

enum Party<'a> {
    Witness(&'a Witness),
    Authority(&'a TimeAuthority),
}

struct Outsider<'a> {
    party: Party<'a>,
    /// The size of its last attestation that this node has kept.
    attested: TreeSize,
}

/// The handles of the attester.
pub(crate) struct Attester {
    pub config: Arc<Config>,
    pub store: Arc<Store>,
    pub leadership: Arc<Leadership>,
    pub log_keys: Arc<LogKeys>,
    pub lineages: Lineages,
    pub archive: Arc<ArchiveAccess>,
    pub shutdown: Shutdown,
}

/// Runs until the node stops.
pub(crate) async fn attest_checkpoints(task: Attester) {
    if task.config.anchor.is_attested() {
        task.shutdown.cancels(rounds(&task)).await;
    }
}

async fn rounds(task: &Attester) {
    let settings = &task.config.anchor;
    let client = match ClientBuilder::new(ANSWERS_WITHIN).build() {
        Ok(client) => client,
        Err(error) => {
            return task.archive.set_unattested(vec![format!("cannot request attestations: {error}")]);
        }
    };
    let mut outsiders: Vec<Outsider<'_>> = (settings.witness.iter().map(Party::Witness))
        .chain(settings.time_authority.iter().map(Party::Authority))
        .map(|party| Outsider { party, attested: TreeSize(0) })
        .collect();
    loop {
        let newest = last_anchored(&task.store).ok().flatten().filter(|_| task.leadership.may_write());
        let Some(row) = newest.filter(|row| outsiders.iter().any(|outsider| outsider.attested < row.size)) else {
            task.archive.set_unattested(Vec::new());
            tokio::time::sleep(LOOK_EVERY).await;
            continue;
        };
        let asked: Vec<_> = outsiders.iter_mut().map(|outsider| outsider.catch_up(task, &client, &row)).collect();
        task.archive.set_unattested(futures::future::join_all(asked).await.into_iter().flatten().collect());
        tokio::time::sleep(Duration::from_secs(settings.attest_seconds.into())).await;
    }
}

impl Outsider<'_> {
    /// Says what went wrong, if anything did.
    async fn catch_up(&mut self, task: &Attester, client: &reqwest::Client, row: &SealRow) -> Option<String> {
        if self.attested >= row.size {
            return None;
        }
        let error = self.attest(task, client, row).await.err()?;
        // A URL may hold a password.
        let who = match self.party {
            Party::Witness(witness) => format!("witness {}", witness.key.name()),
            Party::Authority(authority) => {
                let same = |other: &TimeAuthority| other.url == authority.url;
                let number = task.config.anchor.time_authority.iter().position(same).unwrap_or_default() + 1;
                format!("timestamp authority {number} ({})", authority.url.host_str().unwrap_or_default())
            }
        };
        let trouble = format!("{who} has not attested size {}: {error}", row.size);
        tracing::warn!(trouble, "attestation failed; retrying");
        Some(trouble)
    }

    async fn attest(&mut self, task: &Attester, client: &reqwest::Client, row: &SealRow) -> Attempt<()> {
        let checkpoint = Checkpoint { origin: task.config.origin.clone(), size: row.size, root: row.root };
        let (kind, bytes) = match self.party {
            Party::Witness(witness) => {
                (AttestationKind::Cosigned, cosigned(task, client, witness, self.attested, &checkpoint).await?)
            }
            Party::Authority(authority) => (AttestationKind::Timestamp, stamped(client, authority, &checkpoint).await?),
        };
        task.lineages
            .archive()
            .await?
            .attest(SpanName { start: row.start, end: row.size }, row.time, kind, bytes)
            .await?;
        self.attested = row.size;
        Ok(())
    }
}

async fn cosigned(
    task: &Attester,
    client: &reqwest::Client,
    witness: &Witness,
    mut old: TreeSize,
    checkpoint: &Checkpoint,
) -> Attempt<Vec<u8>> {
    let key = task.log_keys.at(task.store.view().as_ref(), &checkpoint.origin, checkpoint.size)?;
    let mut note = checkpoint.sign(&key)?;
    let mut url = witness.url.clone();
    url.set_path(&format!("{}/add-checkpoint", witness.url.path().trim_end_matches('/')));
    // Another leader may have been there since: then the witness says which size it has.
    for _ in 0..2 {
        if old > checkpoint.size {
            return Err(format!("it has already cosigned size {old}").into());
        }
        let proof = consistency_path(task.store.nodes().as_ref(), old, checkpoint.size).map_err(|e| e.to_string())?;
        let request = AddCheckpoint { old, proof, note: note.clone() }.to_bytes();
        let (status, answer) = post(client, url.clone(), "text/plain; charset=utf-8", request).await?;
        let answer = String::from_utf8_lossy(&answer);
        match status {
            StatusCode::OK => {
                let found = cosignature_in(&answer, note.text(), &witness.key);
                note.append(found.ok_or("its response has no cosignature by the configured key")?.0)?;
                return Ok(note.to_bytes());
            }
            StatusCode::CONFLICT => old = answer.trim().parse().map_or(old, TreeSize),
            StatusCode::UNPROCESSABLE_ENTITY => break,
            StatusCode::FORBIDDEN | StatusCode::NOT_FOUND => {
                return Err(
                    format!("it returned {status}; configure it with the output of `assent witness log-key`").into()
                );
            }
            _ => return Err(format!("it returned {status}").into()),
        }
    }
    Err(format!("it has cosigned a different history of this ledger, of size {old}").into())
}

async fn stamped(client: &reqwest::Client, authority: &TimeAuthority, checkpoint: &Checkpoint) -> Attempt<Vec<u8>> {
    let (trusted, request) = (authority.trusted()?, assent_timestamp::request(&checkpoint.digest()));
    let (status, answer) = post(client, authority.url.clone(), "application/timestamp-query", request).await?;
    if !status.is_success() {
        return Err(format!("it returned {status}").into());
    }
    let stamp = Timestamp::parse(&answer)?;
    stamp.verify(&trusted)?;
    if stamp.digest == checkpoint.digest() { Ok(answer) } else { Err("it timestamped different data".into()) }
}

async fn post(client: &reqwest::Client, url: Url, media_type: &str, body: Vec<u8>) -> Attempt<(StatusCode, Vec<u8>)> {
    let request = client.post(url).header("content-type", media_type).body(body);
    let mut response = request.send().await.map_err(|error| root_cause(&error))?;
    Ok((response.status(), read_body(&mut response, ATTESTATION_BYTES_MAX).await?))
}
