//! Invariant: the state has the kernel's rows on both sides of its split. Until kernel version 11 is active, older programs can open the database.

use std::path::Path;

use assent_chaos_tests::support::lone_store::STORAGE_KEY;
use assent_kernel::command::RequestId;
use assent_kernel::state::{Record, StateKey};
use assent_node::config::storage_key::StorageKey;
use assent_node::store::columns::Column;
use assent_node::store::snapshot::check;

use super::*;

const MINUTE: u64 = 60_000_000;

/// The command as it is written so many minutes later.
fn later(mut command: Command, minutes: u64) -> Command {
    command.stamp.time.0 += minutes * MINUTE;
    let chance = *command.stamp.seed.first_chunk().unwrap();
    Command { request_id: RequestId::new(command.stamp.time.0 / 1_000, chance), ..command }
}

fn allowed(author: &mut Author, minutes: u64) -> Command {
    let reads = |command: &Command| matches!(&command.body, CommandBody::Evaluate(call) if call.tool == "crm.read");
    later(std::iter::repeat_with(|| author.evaluate()).find(reads).unwrap(), minutes)
}

fn redemption(author: &mut Author, call: &Command) -> Command {
    let subject = Some(SUBJECT.to_owned());
    let redeem = ExecutionCommand::RedeemEvaluated { evaluated: call.request_id, subject, audience: None };
    Command { body: CommandBody::Execution(redeem.into()), ..author.evaluate() }
}

fn activation(author: &mut Author) -> Command {
    let activate = ControlCommand::ActivateKernelVersion { version: 11, supports: vec![NodeId(1)] };
    author.operator_command(CommandBody::Control(activate.into()))
}

fn assert_same_rows(oracle: &mut Oracle, store: &Store, what: &str) {
    oracle.assert_same(store, what);
    let (view, mut expected) = (store.view(), oracle.state.export());
    expected.sort();
    let rows = view.db.scan(Column::State, &[], &[]).unwrap().map(Result::unwrap);
    assert_eq!(rows.map(|(key, value)| (key.into_vec(), value.into_vec())).collect::<Vec<_>>(), expected, "{what}");
}

/// Whether RocksDB's list of tables names the family of requests.
fn has_new_families(store: &Store, data_dir: &Path) -> bool {
    let folder = data_dir.join("db").join(&store.view().name);
    let current = std::fs::read_to_string(folder.join("CURRENT")).unwrap();
    std::fs::read(folder.join(current.trim_end())).unwrap().windows(8).any(|name| name == b"requests")
}

/// Whether a family has rows on disk. RocksDB writes the family's name into each table.
fn has_table_of(family: &str, store: &Store, data_dir: &Path) -> bool {
    store.sync().unwrap();
    let files = std::fs::read_dir(data_dir.join("db").join(&store.view().name)).unwrap();
    let tables = files.map(|file| file.unwrap().path()).filter(|path| path.extension().is_some_and(|e| e == "sst"));
    // A compaction may have removed a table since it was listed.
    let mut tables = tables.filter_map(|path| std::fs::read(path).ok());
    tables.any(|bytes| bytes.windows(family.len()).any(|name| name == family.as_bytes()))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_next_decision_and_the_requests_of_the_next_minute_lie_in_the_new_families() {
    let (folder, mut author, mut oracle) = (tempfile::tempdir().unwrap(), Author::new(12), Oracle::new());
    let store = open_store(folder.path());
    let filled = || ["outstanding", "requests"].map(|family| has_table_of(family, &store, folder.path()));
    let founding = author.founding_under(10, &[1, 2, 3]);
    apply(&store, oracle.commit([founding, vec![allowed(&mut author, 0)]].concat())).await;
    apply(&store, oracle.commit(vec![activation(&mut author)])).await;
    assert_eq!(filled(), [false, false]);
    apply(&store, oracle.commit(vec![allowed(&mut author, 1)])).await;
    assert_eq!(filled(), [true, true]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn requests_and_decisions_of_both_sides_are_found_and_forgotten() {
    let (folder, mut author, mut oracle) = (tempfile::tempdir().unwrap(), Author::new(11), Oracle::new());
    let store = open_store(folder.path());
    let founding = author.founding_under(10, &[1, 2, 3]);
    let before = allowed(&mut author, 0);
    // A caller whose clock is ahead has a request in a minute that has not begun.
    let early = Command { request_id: allowed(&mut author, 3).request_id, ..allowed(&mut author, 0) };
    apply(&store, oracle.commit([founding, vec![before.clone(), early.clone()]].concat())).await;
    drop(store);
    let store = open_store(folder.path());
    assert!(!has_new_families(&store, folder.path()));

    let (beside, after) = (allowed(&mut author, 0), allowed(&mut author, 0));
    let next = Command { request_id: allowed(&mut author, 4).request_id, ..allowed(&mut author, 0) };
    let first = (0..20).map(|_| allowed(&mut author, 0)).collect();
    let batches = [first, vec![beside.clone(), activation(&mut author)], vec![after, next.clone()]];
    apply_held_up(&store, batches.map(|batch| oracle.commit(batch)));
    assert!(has_new_families(&store, folder.path()));
    assert_same_rows(&mut oracle, &store, "activated");

    // The rest goes on in a store that has only a snapshot of this.
    let (snapshot, elsewhere) = (store.build_snapshot().unwrap(), tempfile::tempdir().unwrap());
    check(
        &snapshot.header,
        &Db::open_read_only(&snapshot.path).unwrap().with_key(&StorageKey::new(STORAGE_KEY.into())),
    )
    .unwrap();
    let store = open_store(elsewhere.path());
    store.install_snapshot(&snapshot).unwrap();
    let known = [early, before, beside, next];
    let steps = [
        ("repeated", known.iter().map(|call| author.retry(call)).collect()),
        ("redeemed", known.iter().skip(1).map(|call| redemption(&mut author, call)).collect()),
        ("expired", vec![later(author.node_command(CommandBody::Tick), 10)]),
        ("forgotten", vec![allowed(&mut author, 25 * 60)]),
    ];
    for (what, commands) in steps {
        apply(&store, oracle.commit(commands)).await;
        assert_same_rows(&mut oracle, &store, what);
    }
    let kept = |(key, _): &(&StateKey, &Arc<Record>)| matches!(key, StateKey::Request(..));
    assert_eq!(oracle.state.records().filter(kept).count(), 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_activation_that_a_crash_tears_is_applied_again() {
    let mut lost = 0;
    for seed in 0..6 {
        let (folder, mut author, mut oracle) = (tempfile::tempdir().unwrap(), Author::new(seed), Oracle::new());
        let store = open_store(folder.path());
        apply(&store, oracle.commit([author.founding_under(10, &[1, 2, 3]), calls(&mut author)].concat())).await;
        store.sync().unwrap();
        apply(&store, oracle.commit(vec![activation(&mut author), allowed(&mut author, 1)])).await;
        tear_database(store, folder.path(), &mut Dice::new(seed), seed == 0);
        let store = open_store(folder.path());
        let left = store.progress().borrow().applied_index as usize;
        for entry in &oracle.log[left..] {
            apply(&store, entry.clone()).await;
            lost += 1;
        }
        assert_same_rows(&mut oracle, &store, "applied again");
    }
    assert!(lost >= 1, "a loss of power that loses nothing tests nothing");
}
