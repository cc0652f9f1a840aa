//! File handles: the process takes as many as the system lets it have, and connections get a share that leaves enough for the Raft log, the
//! database and snapshots. A Raft log that cannot open its next segment ends the process.

use rustix::process::{Resource, getrlimit};

/// Handles that no connection of a listener takes: two databases of 512 tables each (one while a snapshot is installed), the Raft log's
/// segments, snapshots on their way, connections to other nodes.
const KEPT: usize = 1280;
/// Listeners that share the rest: clients, nodes, HTTP/JSON, health.
const LISTENERS: usize = 4;
/// More connections than that need a reason, which is given in the configuration.
const DEFAULT_MAX: usize = 4096;

/// The configuration asks for more connections than there are handles for.
#[derive(Debug, thiserror::Error)]
#[error(
    "limits.connections_max is {wanted}, but the limit of {limit} open files allows only {possible} per listener; lower it or raise the limit (ulimit -n)"
)]
pub struct TooFewHandles {
    wanted: usize,
    possible: usize,
    limit: usize,
}

/// Raises the soft limit of open files to the hard one; returns the limit that then holds.
pub fn raise_limit() -> usize {
    if let Err(error) = assent_platform::raise_open_files_limit() {
        tracing::warn!(%error, "could not raise the limit on open files");
    }
    // No limit at all is said by leaving it out.
    getrlimit(Resource::Nofile).current.map_or(usize::MAX, |limit| usize::try_from(limit).unwrap_or(usize::MAX))
}

/// How many connections each listener may have at once when the process may open `limit` files.
pub fn connections_max(limit: usize, wanted: Option<usize>) -> Result<usize, TooFewHandles> {
    // With a low limit, connections still get a quarter: a node that serves nobody is of no use.
    let kept = KEPT.min(limit / 4 * 3);
    let possible = (limit - kept) / LISTENERS;
    match wanted {
        None => Ok(possible.clamp(1, DEFAULT_MAX)),
        Some(wanted) if wanted <= possible => Ok(wanted),
        Some(wanted) => Err(TooFewHandles { wanted, possible, limit }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn connections_never_take_what_the_node_itself_needs() {
        for limit in [64, 256, 1024, 4096, 65_536, usize::MAX] {
            let each = connections_max(limit, None).unwrap();
            assert!(each >= 1 && each * LISTENERS <= limit / 4 || each * LISTENERS + KEPT <= limit, "{limit}: {each}");
        }
        assert_eq!((connections_max(1024, None).unwrap(), connections_max(1 << 20, None).unwrap()), (64, 4096));
        assert_eq!(connections_max(1024, Some(64)).unwrap(), 64);
        let message = connections_max(1024, Some(65)).unwrap_err().to_string();
        assert!(message.contains("limits.connections_max") && message.contains("allows only 64"), "{message}");
    }

    #[test]
    fn the_limit_is_raised_to_what_the_system_allows() {
        let limit = raise_limit();
        let rustix::process::Rlimit { current, maximum } = getrlimit(Resource::Nofile);
        assert_eq!(current, maximum);
        assert!(limit > 0);
    }
}
