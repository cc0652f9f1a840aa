//! Invariant: every decision that an embedded ledger returned is in it after SIGKILL, under the same root.

use std::process::Command;

use assent_embedded::Role;
use assent_ledger::hash::Hash;
use assent_ledger::tree::Frontier;
use assent_testkit::process::Process;

use crate::{deadline, eventually, open, refund, verified_size};

const DIRECTORY: &str = "ASSENT_EMBEDDED_TEST_DIRECTORY";

/// The process that is killed. After each decision it prints the size and root of its tree.
#[tokio::test]
#[ignore = "started by `sigkill_loses_no_returned_decision`"]
async fn decide_until_killed() {
    let Some(directory) = std::env::var_os(DIRECTORY) else { return };
    let ledger = open(directory.as_ref()).await;
    let agent = ledger.client(Role::Agent, "bot").await.unwrap();
    for cents in 0..100_000 {
        let seq = agent.evaluate(refund(cents), deadline()).await.unwrap().response.seq;
        let tree = ledger.operator().cluster_info(deadline()).await.unwrap();
        assert!(tree.size > seq);
        println!("tree {} {}.", tree.size, Hash(tree.root.as_ref().try_into().unwrap()));
    }
}

fn printed_trees(process: &Process) -> Vec<(u64, String)> {
    let log = std::fs::read_to_string(process.log()).unwrap();
    let trees = log.lines().filter_map(|line| line.strip_prefix("tree ")?.strip_suffix('.')?.split_once(' '));
    trees.map(|(size, root)| (size.parse().unwrap(), root.to_owned())).collect()
}

#[tokio::test]
async fn sigkill_loses_no_returned_decision() {
    let temporary = tempfile::tempdir().unwrap();
    let directory = temporary.path().join("ledger");
    let mut trees = Vec::new();
    for (life, decisions) in [1, 20, 70].into_iter().enumerate() {
        let mut command = Command::new(std::env::current_exe().unwrap());
        command.args(["crash::decide_until_killed", "--exact", "--ignored", "--nocapture"]).env(DIRECTORY, &directory);
        let mut process =
            Process::start(command, "agent", &temporary.path().join(format!("{life}.log")), false).unwrap();
        eventually(async || {
            assert!(process.ended().is_none(), "{}", process.log_tail());
            (printed_trees(&process).len() >= decisions).then_some(())
        })
        .await;
        #[cfg(target_os = "linux")]
        assert_eq!(network_sockets(process.pid()), 0);
        process.kill();
        trees.extend(printed_trees(&process));
    }

    let ledger = open(&directory).await;
    let last = trees.last().unwrap().0;
    let (mut frontier, mut roots) = (Frontier::new(), Vec::new());
    for leaf in ledger.operator().leaf_hashes(0, last, deadline()).await.unwrap() {
        frontier.append(leaf);
        roots.push(frontier.root().to_string());
    }
    for (size, root) in &trees {
        assert_eq!(&roots[usize::try_from(*size).unwrap() - 1], root, "at size {size}");
    }
    ledger.close().await.unwrap();
    assert!(verified_size(&directory) >= last);
}

/// How many TCP and UDP sockets a process has open.
#[cfg(target_os = "linux")]
fn network_sockets(pid: u32) -> usize {
    let table = |name| std::fs::read_to_string(format!("/proc/{pid}/net/{name}")).unwrap_or_default();
    let tables = ["tcp", "tcp6", "udp", "udp6"].map(table).concat();
    let sockets: Vec<String> =
        tables.lines().filter_map(|row| Some(format!("socket:[{}]", row.split_whitespace().nth(9)?))).collect();
    let files = std::fs::read_dir(format!("/proc/{pid}/fd")).unwrap().flatten();
    let files = files.filter_map(|file| std::fs::read_link(file.path()).ok());
    files.filter(|file| sockets.iter().any(|socket| file.as_os_str() == socket.as_str())).count()
}
