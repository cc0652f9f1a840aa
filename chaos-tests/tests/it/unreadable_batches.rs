//! Invariant: a committed batch that nodes cannot read never stops them. One that is too large for everybody is passed over by everybody,
//! for good; one of a newer release waits for that release, while the node goes on to replicate, to vote and to start.

use std::time::{Duration, Instant};

use assent_chaos_tests::support::commands::Author;
use assent_chaos_tests::support::dice::Dice;
use assent_chaos_tests::support::lone_store::{apply, commands_entry, membership_entry, open_store};
use assent_chaos_tests::support::power_loss::found_ledger;
use assent_chaos_tests::support::sim_cluster::{Acknowledge, SimCluster, SimNode};
use assent_kernel::command::{Batch, Command, CommandBody, ControlCommand};
use assent_kernel::limits::{BATCH_BYTES_MAX, INPUTS_BYTES_MAX, KERNEL_VERSION};
use assent_kernel::machine::CommandAnswer;
use assent_kernel::state::{Record, StateKey};
use assent_ledger::ids::NodeId;
use assent_node::store::columns::Column;
use assent_node::store::load::{LoadError, load};
use assent_node::store::replication::types::{BatchAnswer, CommandBatch};
use openraft::async_runtime::watch::WatchReceiver;

const SEED: u64 = 12;

fn cluster() -> SimCluster {
    let mut cluster = SimCluster::new(Acknowledge::AfterFsync);
    cluster.start().unwrap();
    cluster.initialize();
    cluster.settle().unwrap();
    // An oversized batch can delay heartbeats past the simulated cluster's short election timeout.
    cluster.nodes().iter().for_each(|node| node.raft.runtime_config().elect(false));
    found_ledger(&cluster, SEED);
    cluster
}

/// Commits a batch as it is, past the queue that keeps such batches out.
fn commit(cluster: &SimCluster, batch: Vec<u8>) -> BatchAnswer {
    let leader = cluster.leader().expect("a settled cluster has a leader");
    let written = cluster.runtime().block_on(leader.raft.client_write(CommandBatch::from(batch)));
    written.unwrap().data
}

fn decide(cluster: &SimCluster, command: Command) {
    let leader = cluster.leader().expect("a settled cluster has a leader");
    let settled = cluster.runtime().block_on(leader.submit(command)).unwrap();
    assert!(matches!(settled.answer, CommandAnswer::Decided { .. }), "{:?}", settled.answer);
}

fn wait_until(what: &str, mut is_so: impl FnMut() -> bool) {
    let until = Instant::now() + Duration::from_secs(30);
    while !is_so() {
        assert!(Instant::now() < until, "not within 30 s: {what}");
        std::thread::sleep(Duration::from_millis(5));
    }
}

/// Readable commands, too many bytes of them: what a burst of large steps once became.
fn too_large(author: &mut Author) -> Vec<u8> {
    let mut call = author.evaluate();
    if let CommandBody::Evaluate(evaluate) = &mut call.body {
        evaluate.inputs = vec![b' '; INPUTS_BYTES_MAX];
    }
    let commands = vec![call.encode(); BATCH_BYTES_MAX / INPUTS_BYTES_MAX + 1];
    let batch = Batch::frame(&commands);
    assert!(batch.len() > BATCH_BYTES_MAX);
    batch
}

#[test]
fn a_batch_that_is_too_large_is_passed_over_by_every_node_now_and_after_a_restart() {
    let mut author = Author::new(SEED);
    let mut cluster = cluster();
    decide(&cluster, author.evaluate());
    cluster.settle().unwrap();
    let ledger = |node: &SimNode| (node.store.progress().borrow().size, node.store.progress().borrow().root);
    let before = ledger(&cluster.nodes()[0]);
    let answer = commit(&cluster, too_large(&mut author));
    assert!(matches!(answer, BatchAnswer::TooLarge), "{answer}");
    cluster.settle().unwrap();
    cluster.nodes().iter().for_each(|node| assert_eq!(ledger(node), before, "nothing of it is recorded"));
    decide(&cluster, author.evaluate());
    cluster.lose_power(&mut Dice::new(SEED));
    cluster.start().unwrap();
    cluster.settle().unwrap();
    decide(&cluster, author.evaluate());
    cluster.settle().unwrap();
    let after = ledger(&cluster.nodes()[0]);
    assert!(after.0 > before.0);
    cluster.nodes().iter().for_each(|node| assert_eq!(ledger(node), after));
}

#[test]
fn a_batch_of_a_newer_release_halts_what_is_applied_and_nothing_else() {
    let mut author = Author::new(SEED);
    let mut cluster = cluster();
    let applied = cluster.nodes()[0].store.progress().borrow().applied_index;
    for _ in 0..2 {
        let answer = commit(&cluster, vec![9, 0, 0]);
        assert!(matches!(answer, BatchAnswer::NotApplied), "{answer}");
    }
    let refused = cluster.runtime().block_on(cluster.leader().unwrap().submit(author.evaluate()));
    assert_eq!(refused.err().unwrap().code, "OUTCOME_UNKNOWN");
    let reason = |node: &SimNode| node.store.outdated().reason();
    let last_index = |node: &SimNode| node.raft.metrics().borrow_watched().last_log_index;
    let committed = last_index(cluster.leader().unwrap());
    wait_until("all nodes have the log and say what they need", || {
        cluster.nodes().iter().all(|node| last_index(node) == committed && reason(node).is_some())
    });
    let text = reason(&cluster.nodes()[0]).unwrap();
    assert!(text.contains("newer release") && text.contains("version 9"), "{text}");

    // Votes go on, and so does the start on the same disks.
    let other = cluster.nodes().iter().find(|node| node.id != cluster.leader().unwrap().id).unwrap().clone();
    let mut next_try = Instant::now();
    wait_until("another leader is elected", || {
        let leads = cluster.leader().is_some_and(|leader| leader.id == other.id);
        // The others refuse while they have heard from their leader a moment ago.
        if !leads && Instant::now() >= next_try {
            cluster.runtime().block_on(other.raft.trigger().elect(false)).unwrap();
            next_try = Instant::now() + Duration::from_secs(1);
        }
        leads
    });
    drop(other);
    cluster.lose_power(&mut Dice::new(SEED));
    cluster.start().unwrap();
    wait_until("there is a leader again", || cluster.leader().is_some());
    for node in cluster.nodes() {
        wait_until("the batch is found again", || reason(node).is_some());
        assert!(node.store.progress().borrow().applied_index <= applied + 1, "nothing behind the batch is applied");
    }
    let stopped = cluster.nodes().iter().map(|node| node.raft.shutdown());
    cluster.runtime().block_on(futures::future::join_all(stopped)).into_iter().for_each(|result| result.unwrap());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_release_that_reads_the_batch_goes_on_from_it() {
    let folder = tempfile::tempdir().unwrap();
    let mut author = Author::new(SEED);
    let founding = author.founding(&[1, 2, 3]);
    let calls = [author.evaluate(), author.evaluate()];
    let store = open_store(folder.path());
    apply(&store, membership_entry(1)).await;
    apply(&store, commands_entry(2, founding)).await;
    let size = store.progress().borrow().size;
    let mut newer = commands_entry(3, Vec::new());
    newer.payload = openraft::EntryPayload::Normal(CommandBatch::from(&[9, 9][..]));
    apply(&store, newer).await;
    apply(&store, commands_entry(4, vec![calls[1].clone()])).await;
    assert_eq!((store.progress().borrow().applied_index, store.progress().borrow().size), (2, size));
    drop(store);

    // The same log as a program reads it that knows the batch's version.
    let store = open_store(folder.path());
    assert!(!store.outdated().is_up());
    assert_eq!(store.progress().borrow().applied_index, 2, "Raft hands everything behind this to the new program");
    apply(&store, commands_entry(3, vec![calls[0].clone()])).await;
    apply(&store, commands_entry(4, vec![calls[1].clone()])).await;
    assert_eq!((store.progress().borrow().applied_index, store.progress().borrow().size.0 > size.0), (4, true));
}

#[test]
fn a_leader_proposes_compact_batches_only_when_every_member_reads_them() {
    let (mut author, mut cluster) = (Author::new(SEED), SimCluster::new(Acknowledge::AfterFsync));
    cluster.start().unwrap();
    cluster.initialize();
    cluster.settle().unwrap();
    commit(&cluster, Batch { commands: author.founding_under(9, &[1, 2, 3]) }.encode());
    let leader = cluster.leader().unwrap();
    let bytes_saved = |author: &mut Author| {
        let (calls, before) = ([author.evaluate(), author.evaluate()], leader.store.bytes_since_snapshot());
        for waiting in leader.batcher.queue_both(calls.each_ref(), [(), ()]).unwrap() {
            assert!(matches!(cluster.runtime().block_on(waiting).unwrap().answer, CommandAnswer::Decided { .. }));
        }
        Batch { commands: calls.to_vec() }.encode().len() as u64 - (leader.store.bytes_since_snapshot() - before)
    };
    assert_eq!(bytes_saved(&mut author), 0);
    let activate = ControlCommand::ActivateKernelVersion { version: 10, supports: [1, 2, 3].map(NodeId).to_vec() };
    commit(&cluster, Batch { commands: vec![author.operator_command(CommandBody::Control(activate.into()))] }.encode());
    assert!(bytes_saved(&mut author) > 50);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_database_under_an_unknown_kernel_version_is_not_opened() {
    let folder = tempfile::tempdir().unwrap();
    let store = open_store(folder.path());
    apply(&store, commands_entry(1, Author::new(SEED).founding(&[1]))).await;
    let (view, unknown) = (store.view(), KERNEL_VERSION + 1);
    let mut ledger = view.ledger().unwrap();
    ledger.kernel_version = unknown;
    let mut batch = view.db.batch();
    batch.put(Column::State, &StateKey::Ledger.encode(), &Record::Ledger(ledger).encode()).unwrap();
    batch.write().unwrap();
    assert!(matches!(load(&view.db), Err(LoadError::NewerKernel(version)) if version == unknown));
}
