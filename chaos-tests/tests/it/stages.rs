//! Invariant: deciding ahead of the store changes nothing, and neither does a crash that loses what was not flushed.

mod split;

use std::sync::Arc;
use std::time::{Duration, Instant};

use assent_chaos_tests::support::commands::{Author, ENVIRONMENT, POLICY, SUBJECT, origin, tenant};
use assent_chaos_tests::support::dice::Dice;
use assent_chaos_tests::support::lone_store::{apply, commands_entry, open_store};
use assent_chaos_tests::support::torn_database::tear_database;
use assent_kernel::bundle::bundle_hash;
use assent_kernel::command::{Batch, Command, CommandBody, ControlCommand, ExecutionCommand, OfferedSource};
use assent_kernel::machine::{CommandAnswer, LogPosition, Machine};
use assent_kernel::state::MemoryState;
use assent_ledger::ids::{NodeId, Seq};
use assent_node::store::Store;
use assent_node::store::db::Db;
use assent_node::store::flushing::UNFLUSHED_SECONDS_MAX;
use assent_node::store::load::last_applied;
use assent_node::store::replication::types::Entry;
use assent_node::store::state_machine::StateMachine;
use futures::stream;
use openraft::storage::RaftStateMachine;

/// The kernel by itself, one batch after the other.
struct Oracle {
    machine: Machine,
    state: MemoryState,
    log: Vec<Entry>,
}

impl Oracle {
    fn new() -> Oracle {
        Oracle { machine: Machine::new(origin()), state: MemoryState::new(), log: Vec::new() }
    }

    fn commit(&mut self, commands: Vec<Command>) -> Entry {
        let at = LogPosition { index: self.log.len() as u64 + 1, term: 1, leader: NodeId(1), membership: Vec::new() };
        let entry = commands_entry(at.index, commands.clone());
        let applied = self.machine.apply(&self.state, &Batch { commands }, &at);
        assert_eq!(applied.answers.iter().find(|answer| matches!(answer, CommandAnswer::Refused(_))), None);
        self.state.commit(&applied.state, &applied.dropped_buckets);
        self.log.push(entry.clone());
        entry
    }

    fn assert_same(&mut self, store: &Store, what: &str) {
        assert_eq!(store.root_at(self.machine.size()).unwrap(), self.machine.root(), "{what}");
        assert_eq!(store.state_digest(), self.machine.state_digest(), "{what}");
    }
}

/// Enough for the stages' own threads.
fn calls(author: &mut Author) -> Vec<Command> {
    (0..20).map(|_| author.evaluate()).collect()
}

/// Applies three entries. The recorder hangs behind the first, so that the third comes to be decided while the second is not written.
fn apply_held_up(store: &Arc<Store>, entries: [Entry; 3]) {
    let (progress, runtime) = (store.progress(), tokio::runtime::Handle::current());
    let (reached, third) = std::sync::mpsc::channel();
    std::thread::scope(|scope| {
        // The recorder cannot announce an entry while somebody reads the last announcement.
        let _held = progress.borrow();
        let entries = entries.into_iter().map(|entry| Ok((entry, None))).inspect(|_| reached.send(()).unwrap());
        scope.spawn(move || runtime.block_on(StateMachine::new(store.clone()).apply(stream::iter(entries))).unwrap());
        (0..3).for_each(|_| third.recv_timeout(Duration::from_secs(30)).expect("deciding waits for recording"));
        std::thread::sleep(Duration::from_millis(100));
    });
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_batch_sees_what_the_one_before_it_changed_and_is_not_written_yet() {
    let (folder, mut author, mut oracle) = (tempfile::tempdir().unwrap(), Author::new(1), Oracle::new());
    let store = open_store(folder.path());
    apply(&store, oracle.commit(author.founding(&[1, 2, 3]))).await;
    let source = POLICY.replace("readers-may-read", "renamed").into_bytes();
    let (environment, bundle_hash) = (ENVIRONMENT.to_owned(), bundle_hash(&source));
    let bundle = [
        CommandBody::OfferBundle(OfferedSource { tenant: tenant(), source }),
        CommandBody::ActivateBundle { tenant: tenant(), environment: environment.clone(), bundle_hash },
    ];
    let source = b"rules: [{id: stop, match: {tool: crm.read}, decision: deny}]".to_vec();
    let rules = ControlCommand::SetRuntimeRules { tenant: tenant(), environment, source };
    let call = author.evaluate();
    let cases = [
        ("a repeated request", vec![call.clone()], Some(author.retry(&call))),
        ("a seal within a batch", vec![author.evaluate(), author.seal(0), author.evaluate()], None),
        ("a new bundle", bundle.map(|body| author.operator_command(body)).to_vec(), None),
        ("runtime rules", vec![author.operator_command(CommandBody::Control(rules.into()))], None),
        ("a disabled subject", vec![author.disable(SUBJECT)], None),
    ];
    for (what, second, third) in cases {
        let batches = [calls(&mut author), second, vec![third.unwrap_or_else(|| author.evaluate())]];
        apply_held_up(&store, batches.map(|batch| oracle.commit(batch)));
        oracle.assert_same(&store, what);
    }

    // After a start, a minute's earlier requests are in the database only.
    drop(store);
    let store = open_store(folder.path());
    for command in [author.evaluate(), author.retry(&call)] {
        apply(&store, oracle.commit(vec![command])).await;
    }
    oracle.assert_same(&store, "a request that is repeated after a start");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tick_finds_each_decision_once_whether_it_is_written_or_not() {
    let (folder, mut author, mut oracle) = (tempfile::tempdir().unwrap(), Author::new(3), Oracle::new());
    let store = open_store(folder.path());
    let is_allowed =
        |command: &Command| matches!(&command.body, CommandBody::Evaluate(call) if call.tool == "crm.read");
    let allowed: Vec<_> = std::iter::repeat_with(|| author.evaluate()).filter(is_allowed).take(150).collect();
    let (written, unwritten) = allowed.split_at(140);
    apply(&store, oracle.commit([&author.founding(&[1, 2, 3]), written].concat())).await;
    // The database says that nobody has redeemed these, at the start of a walk and within a stretch.
    let redemptions = [2, 40].map(|number| {
        let (evaluated, subject) = (written[number].request_id, Some(SUBJECT.to_owned()));
        let redeem = ExecutionCommand::RedeemEvaluated { evaluated, subject, audience: None };
        Command { body: CommandBody::Execution(redeem.into()), ..author.evaluate() }
    });
    let mut tick = author.node_command(CommandBody::Tick);
    tick.stamp.time.0 += 3_600_000_000;
    // Without the fingerprints of their requests, the redemptions do not wait for the recorder.
    drop(store);
    let store = open_store(folder.path());
    let batches = [calls(&mut author), [&redemptions, unwritten].concat(), vec![tick]];
    apply_held_up(&store, batches.map(|batch| oracle.commit(batch)));
    oracle.assert_same(&store, "a tick");
    assert_eq!(store.outstanding(Seq(0), usize::MAX).unwrap().len(), 2);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_lone_call_that_waits_for_the_store_lets_other_tasks_go_on() {
    let (folder, mut author, mut oracle) = (tempfile::tempdir().unwrap(), Author::new(4), Oracle::new());
    let store = open_store(folder.path());
    apply(&store, oracle.commit(author.founding(&[1, 2, 3]))).await;
    let [first, second] = [(); 2].map(|()| oracle.commit(vec![author.evaluate()]));
    let (progress, runtime) = (store.progress(), tokio::runtime::Handle::current());
    let ((tell, told), waiting) = (std::sync::mpsc::channel(), store.clone());
    let (went_on, applying) = std::thread::scope(|scope| {
        // The first call keeps the store to itself, as a snapshot does, until it can be announced.
        let held = progress.borrow();
        scope.spawn(|| runtime.block_on(apply(&store, first)));
        while store.entry(Seq(held.size.0)).unwrap().is_none() {
            std::thread::sleep(Duration::from_millis(1));
        }
        let applying = tokio::spawn(async move {
            tokio::spawn(async move { tell.send(()) });
            apply(&waiting, second).await;
        });
        (told.recv_timeout(Duration::from_secs(30)), applying)
    });
    applying.await.unwrap();
    assert_eq!(went_on, Ok(()));
    oracle.assert_same(&store, "two calls");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_torn_flush_leaves_all_columns_at_one_entry() {
    let (folder, mut author, mut oracle) = (tempfile::tempdir().unwrap(), Author::new(2), Oracle::new());
    let (mut store, mut dice, mut lost) = (open_store(folder.path()), Dice::new(2), 0);
    apply(&store, oracle.commit(author.founding(&[1, 2, 3]))).await;
    for round in 0..8 {
        apply(&store, oracle.commit(calls(&mut author))).await;
        tear_database(store, folder.path(), &mut dice, round == 0);
        store = open_store(folder.path());
        let left = store.progress().borrow().clone();
        assert_eq!(store.entries(Seq(0), usize::MAX).unwrap().len() as u64, left.size.0);
        for entry in &oracle.log[left.applied_index as usize..] {
            apply(&store, entry.clone()).await;
            lost += 1;
        }
        oracle.assert_same(&store, "applied again");
    }
    assert!(lost >= 2, "a loss of power that loses nothing tests nothing");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_took_long_to_apply_is_flushed_however_few_its_bytes() {
    let (folder, mut author) = (tempfile::tempdir().unwrap(), Author::new(4));
    let store = open_store(folder.path());
    let database = folder.path().join("db").join(&store.view().name);
    // A flush that ends meanwhile may make the opening fail.
    let flushed = || Db::open_read_only(&database).ok().and_then(|db| last_applied(&db).unwrap()).map(|id| id.index);
    apply(&store, commands_entry(1, author.founding(&[1]))).await;
    assert_eq!(flushed(), None);
    store.deciding.0.inc_by(UNFLUSHED_SECONDS_MAX);
    apply(&store, commands_entry(2, vec![author.evaluate()])).await;
    let until = Instant::now() + Duration::from_secs(30);
    while flushed().is_none() && Instant::now() < until {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    apply(&store, commands_entry(3, vec![author.evaluate()])).await;
    assert_eq!(flushed(), Some(2));
}
