//! Invariant: a slow receiver comes to its end however many snapshots are made meanwhile and however often the transfer breaks off,
//! and a table that is there already is never sent again.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};

use assent_chaos_tests::support::lone_store::STORAGE_KEY;
use assent_kernel::state::StateKey;
use assent_node::config::storage_key::StorageKey;
use assent_node::store::columns::Column;
use assent_node::store::db::Db;
use assent_node::store::snapshot::check;

use super::*;

/// Applies some more calls; returns the index of the next entry.
async fn go_on(store: &Arc<Store>, author: &mut Author, next: u64, entries: u64) -> u64 {
    for index in next..next + entries {
        apply(store, commands_entry(index, (0..10).map(|_| author.evaluate()).collect())).await;
    }
    next + entries
}

fn tables(folder: &SnapshotFolder) -> BTreeSet<[u8; 32]> {
    let tables = folder.header.files.iter().filter(|file| file.name.ends_with(".sst"));
    tables.map(|file| file.digest).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_snapshot_that_is_being_sent_stays_until_it_has_arrived() {
    let (from, to) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let mut author = Author::new(11);
    let (sender, mut next) = filled(from.path(), &mut author).await;
    sender.build_snapshot().unwrap();
    let current = sender.snapshots().current().unwrap().unwrap();
    let path = current.path.clone();
    let receiver = open_store(to.path());
    let offsets = receiver.snapshots().offsets(&current.header).unwrap();
    let header = current.header.clone();
    // Nobody has the snapshot but the transfer.
    let mut pieces = current.chunks(Vec::new(), offsets, PIECE_BYTES);
    pieces.recv().await;
    for _ in 0..3 {
        next = go_on(&sender, &mut author, next, 3).await;
        sender.build_snapshot().unwrap();
    }
    assert!(path.exists());
    while let Some(piece) = pieces.recv().await {
        receiver.snapshots().receive(&header, &piece).unwrap();
    }
    let arrived = receiver.snapshots().finish(header).unwrap();
    install(&receiver, arrived).await;
    assert!(receiver.progress().borrow().size.0 > 300);
    // Then it has no more reason to stay.
    go_on(&sender, &mut author, next, 3).await;
    sender.build_snapshot().unwrap();
    assert!(!path.exists());
}

#[tokio::test(flavor = "multi_thread")]
async fn snapshots_that_nobody_takes_to_the_end_do_not_pile_up() {
    let from = tempfile::tempdir().unwrap();
    let mut author = Author::new(12);
    let (sender, mut next) = filled(from.path(), &mut author).await;
    let mut held = Vec::new();
    for _ in 0..8 {
        next = go_on(&sender, &mut author, next, 1).await;
        held.push(sender.build_snapshot().unwrap());
    }
    let there: Vec<bool> = held.iter().map(|snapshot| snapshot.path.exists()).collect();
    assert_eq!(there, [false, false, false, true, true, true, true, true]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_transfer_that_always_breaks_off_finishes_while_new_snapshots_are_made() {
    let (from, to) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let mut author = Author::new(13);
    let (sender, mut next) = filled(from.path(), &mut author).await;
    // The sender holds on to it from try to try.
    let snapshot = sender.build_snapshot().unwrap();
    let total = snapshot.missing(&vec![0; snapshot.header.files.len()]);
    let pieces = usize::try_from(total).unwrap() / PIECE_BYTES / 4;
    let receiver = open_store(to.path());
    let mut tries = 1;
    loop {
        next = go_on(&sender, &mut author, next, 1).await;
        sender.build_snapshot().unwrap();
        send(&receiver, &snapshot, pieces).await.unwrap();
        match receiver.snapshots().finish(snapshot.header.clone()) {
            Ok(arrived) => break install(&receiver, arrived).await,
            Err(SnapshotError::Incomplete { .. }) => tries += 1,
            Err(other) => panic!("{other}"),
        }
        assert!(tries < 20, "it never comes to an end");
    }
    assert!(tries > 3, "{tries} tries");
    assert_eq!(receiver.progress().borrow().size.0, snapshot.header.size);
}

#[tokio::test(flavor = "multi_thread")]
async fn tables_that_the_receiver_has_are_not_sent_again() {
    let (from, to) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let mut author = Author::new(14);
    let (sender, mut next) = filled(from.path(), &mut author).await;
    let receiver = open_store(to.path());
    let snapshot = sender.build_snapshot().unwrap();
    let arrived = transfer(&receiver, &snapshot).await.unwrap();
    install(&receiver, arrived).await;
    let had = tables(&snapshot);
    // The receiver goes on by itself for a while: what it has of the sender's is in its own snapshot now.
    let more = commands_entry(next, (0..10).map(|_| author.evaluate()).collect());
    apply(&receiver, more.clone()).await;
    apply(&sender, more).await;
    receiver.build_snapshot().unwrap();
    next = go_on(&sender, &mut author, next + 1, 1).await;
    let newer = sender.build_snapshot().unwrap();
    let offsets = receiver.snapshots().offsets(&newer.header).unwrap();
    let mut shared = 0;
    for (file, offset) in newer.header.files.iter().zip(offsets).filter(|(file, _)| had.contains(&file.digest)) {
        assert_eq!(offset, file.length, "{} is here", file.name);
        shared += 1;
    }
    assert!(shared > 3, "{shared} tables in common");
    let arrived = transfer(&receiver, &newer).await.unwrap();
    install(&receiver, arrived).await;
    assert_same(&sender, &receiver);
    go_on(&receiver, &mut author, next, 1).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_damaged_table_of_the_receivers_own_is_sent_instead_of_taken() {
    let (from, to) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let mut author = Author::new(15);
    let (sender, next) = filled(from.path(), &mut author).await;
    let receiver = open_store(to.path());
    let snapshot = sender.build_snapshot().unwrap();
    let arrived = transfer(&receiver, &snapshot).await.unwrap();
    let table = arrived.header.files.iter().filter(|file| file.name.ends_with(".sst")).max_by_key(|file| file.length);
    let table = table.unwrap().clone();
    let path = arrived.path.join(&table.name);
    let mut bytes = std::fs::read(&path).unwrap();
    bytes[100] ^= 1;
    std::fs::write(&path, bytes).unwrap();
    go_on(&sender, &mut author, next, 1).await;
    let newer = sender.build_snapshot().unwrap();
    assert!(tables(&newer).contains(&table.digest));
    match transfer(&receiver, &newer).await {
        Err(SnapshotError::Damaged { name }) => assert_eq!(name, table.name),
        other => panic!("{other:?}"),
    }
    let arrived = transfer(&receiver, &newer).await.unwrap();
    install(&receiver, arrived).await;
    assert_same(&sender, &receiver);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_table_is_read_for_its_checksum_once() {
    let from = tempfile::tempdir().unwrap();
    let mut author = Author::new(16);
    let (sender, next) = filled(from.path(), &mut author).await;
    let mut first = sender.build_snapshot().unwrap();
    // The first snapshot is made to say something else about its tables: who reads them anew finds out.
    for file in first.header.files.iter_mut().filter(|file| file.name.ends_with(".sst")) {
        file.digest[0] ^= 1;
    }
    std::fs::write(first.path.join("header"), encode_snapshot_header(&Vote::new(0, 0), &first.header)).unwrap();
    go_on(&sender, &mut author, next, 1).await;
    let second = sender.build_snapshot().unwrap();
    let (known, now) = (tables(&first), tables(&second));
    assert!(known.is_subset(&now), "{} of {} are remembered", known.intersection(&now).count(), known.len());
    assert!(now.len() > known.len(), "what is new is read");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_snapshot_made_under_load_is_what_its_header_says() {
    let from = tempfile::tempdir().unwrap();
    let mut author = Author::new(17);
    let (sender, next) = filled(from.path(), &mut author).await;
    let stop = Arc::new(AtomicBool::new(false));
    let load = tokio::spawn({
        let (sender, stop) = (sender.clone(), stop.clone());
        async move {
            let mut next = next;
            while !stop.load(Ordering::Acquire) {
                next = go_on(&sender, &mut author, next, 1).await;
            }
        }
    });
    let mut sizes = BTreeSet::new();
    for _ in 0..15 {
        let store = sender.clone();
        let snapshot = tokio::task::spawn_blocking(move || store.build_snapshot()).await.unwrap().unwrap();
        check(
            &snapshot.header,
            &Db::open_read_only(&snapshot.path).unwrap().with_key(&StorageKey::new(STORAGE_KEY.into())),
        )
        .unwrap();
        sizes.insert(snapshot.header.size);
    }
    stop.store(true, Ordering::Release);
    load.await.unwrap();
    assert!(sizes.len() > 5, "the load went on: {sizes:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_snapshot_that_forgot_a_request_is_refused() {
    let (from, to) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let (sender, _) = filled(from.path(), &mut Author::new(18)).await;
    {
        let view = sender.view();
        let requests = StateKey::request_prefix(0)[..1].to_vec();
        let (key, _) = view.db.scan(Column::State, &requests, &requests).unwrap().next().unwrap().unwrap();
        let mut batch = view.db.batch();
        batch.delete(Column::State, &key).unwrap();
        batch.write().unwrap();
    }
    let snapshot = sender.build_snapshot().unwrap();
    let receiver = open_store(to.path());
    let arrived = transfer(&receiver, &snapshot).await.unwrap();
    let refused = receiver.install_snapshot(&arrived);
    assert!(matches!(refused, Err(SnapshotError::Contradiction { .. })), "{refused:?}");
    assert_eq!(receiver.progress().borrow().size.0, 0, "nothing was installed");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_start_does_not_read_the_remembered_requests() {
    let folder = tempfile::tempdir().unwrap();
    let (store, _) = filled(folder.path(), &mut Author::new(19)).await;
    let (digest, progress) = (store.state_digest(), store.progress().borrow().clone());
    // Nobody asks for this one; who read it would not understand it.
    let unreadable = [StateKey::request_prefix(7), vec![0xff]].concat();
    let view = store.view();
    let mut batch = view.db.batch();
    batch.put(Column::State, &unreadable, b"?").unwrap();
    batch.write().unwrap();
    drop((view, store));
    let store = open_store(folder.path());
    assert_eq!((store.state_digest(), store.progress().borrow().clone()), (digest, progress));
}
