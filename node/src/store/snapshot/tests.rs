//! Snapshots on one disk: what is kept, what is read, and what an offer is answered.
#![allow(clippy::unwrap_used, clippy::indexing_slicing, reason = "tests")]

use super::*;
use crate::store::replication::wire::{SnapshotFile, SnapshotHeader};

fn offered(files: &[(&str, u64)]) -> SnapshotHeader {
    let file =
        |(name, length): &(&str, u64)| SnapshotFile { name: (*name).to_owned(), length: *length, digest: [7; 32] };
    SnapshotHeader {
        meta: Default::default(),
        size: 0,
        root: [0; 32],
        state_digest: [0; 32],
        files: files.iter().map(file).collect(),
    }
}

#[test]
fn what_does_not_fit_on_the_disk_is_refused_before_anything_is_sent() {
    let folder = tempfile::tempdir().unwrap();
    let store = SnapshotStore::open(folder.path()).unwrap();
    assert_eq!(store.offsets(&offered(&[("000007.sst", 4096)])).unwrap(), [0]);
    for files in [&[("000007.sst", 1 << 60)][..], &[("000007.sst", u64::MAX), ("000008.sst", u64::MAX)]] {
        let refused = store.offsets(&offered(files));
        assert!(matches!(refused, Err(SnapshotError::NoRoom { .. })), "{refused:?}");
    }
}

#[test]
fn names_that_would_hide_each_other_are_refused() {
    let folder = tempfile::tempdir().unwrap();
    let store = SnapshotStore::open(folder.path()).unwrap();
    for files in [&[("a.sst", 1), ("a.sst", 2)][..], &[("header", 1)]] {
        assert!(matches!(store.offsets(&offered(files)), Err(SnapshotError::Malformed(_))));
        assert!(matches!(store.finish(offered(files)), Err(SnapshotError::Malformed(_))));
    }
}
