//! What a node finds out about its machine and its surroundings, for `assent doctor`: the causes of most trouble lie there.

use std::fs::OpenOptions;
use std::io::{self, Write};
use std::path::Path;
use std::time::{Duration, Instant};

use assent_ledger::ids::NodeId;
use assent_proto::v1::{ExamineResponse, Finding};
use rustix::process::{Resource, getrlimit};
use tonic::metadata::MetadataMap;

use super::errors::CallError;
use super::{Api, must_be_operator};
use crate::config::tls::date;
use crate::consensus::outcome::ApiError;
use crate::consensus::reach::Dialing;
use crate::lifecycle::pruning;
use crate::lifecycle::retention::flags;

/// How often the disk is tried.
const TRIES: usize = 32;
/// A slow disk is tried less often, for about this long.
const TRIES_FOR: Duration = Duration::from_secs(1);
/// How long the tries may take before the disk is reported as hanging.
const DISK_WAIT: Duration = Duration::from_secs(3);
/// Bytes of each try: about one decision.
const TRY_BYTES: usize = 4096;
/// A disk that takes longer to make a decision durable makes every agent wait.
const SYNC_MAX: Duration = Duration::from_millis(5);
/// Open files with which neither connections nor tables are short.
const FILES_WANTED: u64 = 18_000;
/// How long storage may take to tell its policy.
const BUCKET_WAIT: Duration = Duration::from_secs(2);

fn finding(subject: &str, good: bool, found: String) -> Finding {
    Finding { subject: subject.to_owned(), found, good }
}

impl Api {
    /// Everything that was looked at, good or not. Before there is a ledger whoever has a certificate may ask; then it takes an operator.
    pub(super) async fn examine(&self, metadata: &MetadataMap) -> Result<ExamineResponse, CallError> {
        if self.is_created() {
            must_be_operator(&self.caller(metadata).await?)?;
        }
        let mut findings = vec![self.disk_speed().await?, self.room(), self.disk_forecast(), files()];
        findings.push(self.certificate());
        let (bucket, holds) = futures::future::join(self.bucket(), self.legal_holds()).await;
        findings.extend(bucket);
        findings.extend(holds);
        findings.extend(self.backup());
        findings.extend(self.history());
        findings.extend(self.others());
        findings.push(self.erasure());
        let (reasons, warnings) = (self.condition().reasons(), self.warnings());
        if reasons.is_empty() && warnings.is_empty() {
            findings.push(finding("service", true, "ready, with no warnings".to_owned()));
        }
        findings.extend(reasons.into_iter().map(|reason| finding("service", false, format!("not ready: {reason}"))));
        findings.extend(warnings.into_iter().map(|warning| finding("service", false, warning)));
        Ok(ExamineResponse { findings })
    }

    async fn disk_speed(&self) -> Result<Finding, ApiError> {
        let data_dir = self.node.config().data_dir.clone();
        let hangs = format!("a write to {} is stalled: check the disk or its volume", data_dir.display());
        // Each attempt on a disk that hangs would block one more thread.
        if !self.node.sickness().is_disk_suspect()
            && let Ok(found) =
                tokio::time::timeout(DISK_WAIT, tokio::task::spawn_blocking(move || disk(&data_dir))).await
        {
            return found.map_err(|error| ApiError::internal(error.to_string()));
        }
        Ok(finding("disk speed", false, hangs))
    }

    fn room(&self) -> Finding {
        let room = self.node.room();
        let free = format!("{} MiB free", room.free_bytes() >> 20);
        match room.is_enough() {
            true => finding("disk room", true, free),
            false => {
                finding("disk room", false, format!("{free}, less than limits.disk_reserve_bytes: free up disk space"))
            }
        }
    }

    fn disk_forecast(&self) -> Finding {
        let forecast = self.node.room().forecast();
        let advice = if forecast.is_short() { ": enlarge the volume, or set or shorten history.keep" } else { "" };
        finding("disk forecast", !forecast.is_short(), format!("{forecast}{advice}"))
    }

    /// The floor is in the database, so it is not reported while the disk hangs.
    fn history(&self) -> Option<Finding> {
        if let Some(trouble) = pruning::trouble(&self.node.pruner()) {
            return Some(finding("history", false, format!("old data is not being removed: {trouble}")));
        }
        let floor = (!self.node.sickness().is_disk_suspect()).then(|| self.node.store().floor().0)?;
        let pruned = match floor {
            0 => "nothing is pruned".to_owned(),
            _ => format!("entries before seq {floor} are pruned and read from the archive"),
        };
        let off = if self.node.config().history.keep.is_none() { "; history.keep is not set" } else { "" };
        Some(finding("history", true, format!("{pruned}{off}")))
    }

    /// An overdue erasure is among the warnings.
    fn erasure(&self) -> Finding {
        let found = match self.node.is_erasure_pending() {
            true => "erased data is being purged from the files",
            false => "no purge is pending",
        };
        finding("erasure", true, found.to_owned())
    }

    /// Only the leader writes the backup. A problem with it is among the warnings.
    fn backup(&self) -> Option<Finding> {
        let status = self.node.backup();
        let found = match (&self.node.config().backup, status.behind().as_secs()) {
            (None, _) => {
                "not configured; set backup.url or backup.directory to survive the loss of most nodes".to_owned()
            }
            (Some(_), 0) => "up to date".to_owned(),
            (Some(_), seconds) => format!("{seconds} s behind the ledger"),
        };
        (self.node.is_leader() && status.trouble().is_none()).then(|| finding("backup", true, found))
    }

    fn certificate(&self) -> Finding {
        let tls = self.node.tls();
        match tls.trouble() {
            Some(trouble) => finding("certificate", false, trouble),
            None => finding("certificate", true, format!("expires on {}", tls.ends().map(date).unwrap_or_default())),
        }
    }

    /// What a bucket says of itself to this node.
    async fn bucket(&self) -> Option<Finding> {
        match tokio::time::timeout(BUCKET_WAIT, self.node.anchor().policy()).await {
            Ok(Ok(policy)) => Some(finding("storage", true, policy?)),
            Ok(Err(error)) => Some(finding("storage", false, error.to_string())),
            Err(_) => Some(finding("storage", false, self.node.anchor().silent().to_owned())),
        }
    }

    /// The holds are in the database, so they are not reported while the disk hangs.
    async fn legal_holds(&self) -> Option<Finding> {
        if self.node.sickness().is_disk_suspect() {
            return None;
        }
        Some(match flags::report(&self.node.retention(), BUCKET_WAIT).await? {
            Ok(found) => finding("legal holds", true, found),
            Err(found) => finding("legal holds", false, found),
        })
    }

    /// Whether this node hears from the others. A follower hears from its leader only, which the service's readiness covers.
    fn others(&self) -> Vec<Finding> {
        // A former leader whose disk hangs still takes itself for the leader, and would blame the others.
        if !self.node.is_leader() || self.node.sickness().is_disk_suspect() {
            return Vec::new();
        }
        let (peers, lately) = (self.node.network().peers(), self.node.config().raft.lately());
        let others = self.node.members().into_iter().filter(|(id, _)| *id != self.node.id().0);
        let look = |(id, member): (u64, crate::store::replication::types::Member)| {
            let (name, at) = (format!("{} ({})", member.name, NodeId(id)), member.peer_address);
            match peers.answered_within(id, lately) {
                true if self.node.network().reach().dialing(id) == Dialing::Fails => {
                    let found =
                        format!("{name} is unreachable at {}: check the firewall and DNS", member.client_address);
                    finding("other nodes", false, found)
                }
                true => finding("other nodes", true, format!("{name} responds")),
                false => finding(
                    "other nodes",
                    false,
                    format!("{name} does not respond at {at}: start it, or check the network"),
                ),
            }
        };
        others.map(look).collect()
    }
}

/// Each decision waits for such a write on a majority of the nodes.
fn disk(data_dir: &Path) -> Finding {
    match sync_time(data_dir) {
        Ok(median) => {
            let found = format!("{:.1} ms per durable write", median.as_secs_f64() * 1000.0);
            match median <= SYNC_MAX {
                true => finding("disk speed", true, found),
                false => finding(
                    "disk speed",
                    false,
                    format!("{found}, which delays every decision: put data_dir on a local or faster disk"),
                ),
            }
        }
        Err(error) => finding("disk speed", false, format!("{}: {error}", data_dir.display())),
    }
}

/// The median of some small synced writes.
fn sync_time(data_dir: &Path) -> io::Result<Duration> {
    let path = data_dir.join("examined.tmp");
    let mut file = OpenOptions::new().write(true).create(true).truncate(true).open(&path)?;
    let mut times = Vec::with_capacity(TRIES);
    while times.len() < TRIES && times.iter().sum::<Duration>() < TRIES_FOR {
        let begun = Instant::now();
        file.write_all(&[0; TRY_BYTES])?;
        file.sync_data()?;
        times.push(begun.elapsed());
    }
    std::fs::remove_file(&path)?;
    times.sort_unstable();
    Ok(times.get(times.len() / 2).copied().unwrap_or_default())
}

fn files() -> Finding {
    let limit = getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX);
    match limit >= FILES_WANTED {
        true => finding("open files", true, format!("up to {limit}")),
        false => finding(
            "open files",
            false,
            format!(
                "up to {limit}, which leaves too few for connections: raise the limit to 65536 (ulimit -n, LimitNOFILE)"
            ),
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_disk_is_measured_and_nothing_stays_behind() {
        let folder = tempfile::tempdir().unwrap();
        assert!(sync_time(folder.path()).unwrap() > Duration::ZERO);
        assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 0);
        let missing = disk(&folder.path().join("missing"));
        assert!(!missing.good && missing.found.contains("missing"), "{missing:?}");
    }
}
