//! Invariant: indexes and proofs say what the leaves say, whether entries have rows of their own or share them. Until kernel version 9 is
//! active, a store keeps the rows that older programs read.

use std::sync::Arc;

use assent_chaos_tests::support::commands::{Author, tenant};
use assent_chaos_tests::support::lone_store::{apply, commands_entry, open_store};
use assent_kernel::command::{Command, CommandBody, ControlCommand};
use assent_ledger::entry::Entry;
use assent_ledger::hash::leaf_hash;
use assent_ledger::ids::{NodeId, Seq, TenantId};
use assent_ledger::tree::{MemoryNodes, NodeAddress, NodeRead};
use assent_node::store::Store;
use assent_node::store::columns::{Column, tenant_prefix};

const RUNS: [&str; 2] = ["r1", "r10"];

async fn commit(store: &Arc<Store>, commands: Vec<Command>) {
    let index = store.progress().borrow().applied_index + 1;
    apply(store, commands_entry(index, commands)).await;
}

/// Calls of two runs by turns.
fn calls(author: &mut Author, count: usize) -> Vec<Command> {
    let call = |run: &&str| {
        let mut command = author.evaluate();
        let CommandBody::Evaluate(call) = &mut command.body else { unreachable!() };
        call.run_id = Some((*run).to_owned());
        command
    };
    RUNS.iter().cycle().take(count).map(call).collect()
}

/// The rows that one batch of 32 calls adds to both indexes, and to the four lowest levels of the tree.
async fn rows_added(store: &Arc<Store>, author: &mut Author) -> [usize; 3] {
    let rows = |column, prefix: &[u8]| store.view().db.scan(column, prefix, prefix).unwrap().count();
    let nodes = || (0..4).map(|level| rows(Column::Nodes, &[level])).sum();
    let all = || [rows(Column::TenantIndex, &[]), rows(Column::RunIndex, &[]), nodes()];
    let before = all();
    commit(store, calls(author, 32)).await;
    std::array::from_fn(|column| all()[column] - before[column])
}

/// A store with rows of both kinds.
async fn upgraded(folder: &std::path::Path) -> Arc<Store> {
    let (store, mut author) = (open_store(folder), Author::new(9));
    commit(&store, [author.founding_under(8, &[1]), calls(&mut author, 2)].concat()).await;
    assert_eq!(rows_added(&store, &mut author).await, [32, 32, 60]);
    let activate = ControlCommand::ActivateKernelVersion { version: 9, supports: vec![NodeId(1)] };
    commit(&store, vec![author.operator_command(CommandBody::Control(activate.into()))]).await;
    assert_eq!(rows_added(&store, &mut author).await, [1, 2, 0]);
    for count in [1, 2, 5] {
        let neighbour = vec![author.create_tenant(&format!("{}{count}", tenant()))];
        commit(&store, [calls(&mut author, count), neighbour, calls(&mut author, count - 1)].concat()).await;
    }
    store
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_page_and_every_node_is_what_the_leaves_give() {
    let folder = tempfile::tempdir().unwrap();
    let store = upgraded(folder.path()).await;
    let leaves = store.entries(Seq(0), usize::MAX).unwrap();
    let entries: Vec<Entry> = leaves.iter().map(|(_, leaf)| Entry::parse(leaf).unwrap()).collect();
    let tree = MemoryNodes::from_leaves(leaves.iter().map(|(_, leaf)| leaf_hash(leaf)));
    for from in (0..=entries.len() as u64).chain([u64::MAX]).map(Seq) {
        for limit in [0, 1, 7, usize::MAX] {
            let page = |is_in: &dyn Fn(&&Entry) -> bool| -> Vec<Seq> {
                entries.iter().filter(is_in).map(|entry| entry.seq).filter(|seq| *seq >= from).take(limit).collect()
            };
            for of in [tenant(), TenantId::system()] {
                assert_eq!(store.tenant_entries(&of, from, limit).unwrap(), page(&|entry| entry.tenant == of));
            }
            for run in RUNS {
                let expected = page(&|entry| entry.run_id.as_deref() == Some(run));
                assert_eq!(store.run_entries(&tenant(), run, from, limit).unwrap(), expected);
            }
        }
        for address in (0..8).map(|level| NodeAddress { level, index: from.0 }) {
            assert_eq!(store.nodes().node(address).unwrap(), tree.node(address).unwrap(), "{address:?}");
        }
    }
    let all = store.tenant_entries(&tenant(), Seq(0), usize::MAX).unwrap();
    assert_eq!(store.newest_tenant_entries(&tenant(), 3).unwrap(), all[all.len() - 3..]);
    assert_eq!(store.newest_tenant_entries(&tenant(), u64::MAX).unwrap(), all);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_missing_row_of_a_tenant_is_an_error_and_no_gap() {
    let folder = tempfile::tempdir().unwrap();
    let store = upgraded(folder.path()).await;
    let (view, prefix) = (store.view(), tenant_prefix(&tenant()));
    let mut rows = view.db.scan(Column::TenantIndex, &prefix, &prefix).unwrap().map(Result::unwrap);
    let (shared, _) = rows.find(|(_, seqs)| seqs.len() > size_of::<u64>()).unwrap();
    let mut batch = view.db.batch();
    batch.delete(Column::TenantIndex, &shared).unwrap();
    batch.write().unwrap();
    let error = store.tenant_entries(&tenant(), Seq(0), usize::MAX).unwrap_err();
    assert_eq!(error.to_string(), "stored tenant index is malformed");
}
