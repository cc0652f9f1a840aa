//! Invariant: each tenant's usage equals a recount of its entries and records, whatever happened to the store.

mod history;
mod query;

use std::path::Path;
use std::sync::Arc;

use assent_chaos_tests::support::dice::Dice;
use assent_chaos_tests::support::lone_store::{apply, open_store};
use assent_chaos_tests::support::torn_database::tear_database;
use assent_chaos_tests::support::transfer::transfer;
use assent_kernel::limits::KERNEL_VERSION;
use assent_node::store::Store;
use assent_node::store::columns::{Column, meta, prefix_range};
use assent_node::store::db::Row;
use assent_node::store::usage::{Day, HISTORY_DAYS};

use history::{HOUR, History, tenants};

fn usage_rows(store: &Store) -> Vec<Row> {
    store.view().db.range(Column::Meta, prefix_range(b"usage/")).unwrap().map(Result::unwrap).collect()
}

/// Puts earlier rows back, as if an older release had applied the entries since then.
fn rewind(store: &Store, earlier: &[Row]) {
    let view = store.view();
    let mut batch = view.db.batch();
    usage_rows(store).iter().for_each(|(key, _)| batch.delete(Column::Meta, key).unwrap());
    earlier.iter().for_each(|(key, value)| batch.put(Column::Meta, key, value).unwrap());
    batch.write().unwrap();
}

fn restart(store: Arc<Store>, folder: &Path) -> Arc<Store> {
    store.sync().unwrap();
    drop(store);
    open_store(folder)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn usage_equals_a_recount_after_restarts_and_crashes() {
    let (folder, mut dice) = (tempfile::tempdir().unwrap(), Dice::new(1));
    let mut store = open_store(folder.path());
    let (mut history, mut reapplied) = (History::begin(&store, KERNEL_VERSION).await, 0);
    for round in 0..4 {
        history.work(&store).await;
        history.assert_recount(&store, "after work");
        tear_database(store, folder.path(), &mut dice, round % 2 == 0);
        store = open_store(folder.path());
        let applied = store.progress().borrow().applied_index as usize;
        for entry in &history.log[applied..] {
            apply(&store, entry.clone()).await;
            reapplied += 1;
        }
        history.assert_recount(&store, "after a crash");
        history.wait(&store, 13 * HOUR).await;
        history.assert_recount(&store, "after expirations");
    }
    assert!(reapplied > 0);
    history.assert_recount(&restart(store, folder.path()), "after a restart");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn usage_catches_up_with_what_an_older_release_applied() {
    let folders = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let mut store = open_store(folders[0].path());
    let mut history = History::begin(&store, 12).await;
    for (what, is_upgrade) in [("an upgrade", true), ("a rollback", false)] {
        let earlier = if is_upgrade { Vec::new() } else { usage_rows(&store) };
        history.work(&store).await;
        history.wait(&store, 25 * HOUR).await;
        history.work(&store).await;
        let counted = usage_rows(&store);
        rewind(&store, &earlier);
        store = restart(store, folders[0].path());
        history.assert_recount(&store, what);
        assert_eq!(usage_rows(&store), counted, "{what}");
    }

    let receiver = open_store(folders[1].path());
    for has_rows in [true, false] {
        history.work(&store).await;
        if !has_rows {
            rewind(&store, &[]);
        }
        let snapshot = store.build_snapshot().unwrap();
        receiver.install_snapshot(&transfer(&receiver, &snapshot).await.unwrap()).unwrap();
        history.assert_recount(&receiver, "a snapshot");
    }
    history.work(&receiver).await;
    history.assert_recount(&receiver, "work after a snapshot");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn usage_of_pruned_days_is_marked_as_incomplete() {
    let folder = tempfile::tempdir().unwrap();
    let store = open_store(folder.path());
    let mut history = History::begin(&store, 12).await;
    history.work(&store).await;
    history.wait(&store, 24 * HOUR).await;
    let (floor, pruned_day) = (store.progress().borrow().size, Day::of(history.now));
    history.work(&store).await;
    history.wait(&store, 24 * HOUR).await;
    history.work(&store).await;
    let [tenant, _] = tenants();
    let today = Day::of(history.now);
    let counted = store.view().daily_usage(&tenant, today, today).unwrap();
    rewind(&store, &[]);
    let view = store.view();
    let mut batch = view.db.batch();
    batch.put(Column::Meta, meta::FLOOR, &floor.0.to_be_bytes()).unwrap();
    batch.write().unwrap();
    drop(view);

    let store = restart(restart(store, folder.path()), folder.path());
    assert_eq!(store.view().usage_incomplete_through(), Some(pruned_day));
    assert_eq!(store.view().daily_usage(&tenant, today, today).unwrap(), counted);
    history.assert_records(&store, "records need no entries");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn usage_history_is_bounded_and_ends_with_off_boarding() {
    let folder = tempfile::tempdir().unwrap();
    let mut store = open_store(folder.path());
    let mut history = History::begin(&store, KERNEL_VERSION).await;
    for _ in 0..HISTORY_DAYS + 10 {
        history.now.0 += 24 * HOUR;
        history.refuse(&store).await;
    }
    // Each tenant has its past days and its current row; one more row states what they cover.
    let rows_per_tenant = HISTORY_DAYS as usize + 1;
    assert_eq!(usage_rows(&store).len(), 2 * rows_per_tenant + 1);
    history.assert_recount(&store, "the kept days");

    let [first, second] = tenants();
    history.offboard(&store, &first).await;
    let earlier = usage_rows(&store);
    assert_eq!(earlier.len(), rows_per_tenant + 1);
    history.offboard(&store, &second).await;
    rewind(&store, &earlier);
    store = restart(store, folder.path());
    assert_eq!(usage_rows(&store).len(), 1);
    assert_eq!(store.view().daily_usage(&second, Day::default(), Day::of(history.now)).unwrap(), []);
}
