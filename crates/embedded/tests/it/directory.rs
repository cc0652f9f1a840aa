//! A ledger's directory has one owner at a time, is never silently started over, and can be served by `assentd`.

use std::fs;
use std::path::Path;
use std::time::Duration;

use assent_embedded::EmbeddedLedger;
use assent_embedded::sdk::settings::Settings;
use assent_embedded::sdk::{Client, v1};
use assent_testkit::binaries::Binaries;
use assent_testkit::dev_node;
use assent_testkit::process::Process;
use futures::FutureExt;

use crate::{deadline, decide, eventually, open, verified_size};

async fn refusal(directory: &Path) -> String {
    EmbeddedLedger::open(directory).await.unwrap_err().to_string()
}

async fn closed_ledger(directory: &Path) -> u64 {
    let ledger = open(directory).await;
    let seq = decide(&ledger, 1).await;
    ledger.close().await.unwrap();
    seq
}

async fn serve(directory: &Path) -> (Process, Client) {
    let node = dev_node::start(&Binaries::find().unwrap(), directory).await.unwrap();
    (node, Settings::read(&directory.join("client.toml")).unwrap().client().unwrap())
}

#[tokio::test]
async fn assentd_serves_the_directory_and_gives_it_back() {
    let directory = tempfile::tempdir().unwrap();
    let seq = closed_ledger(directory.path()).await;
    let (mut node, operator) = serve(directory.path()).await;
    operator.prove(seq, deadline()).await.unwrap();
    assert!(refusal(directory.path()).await.contains("another assentd"));
    node.terminate(Duration::from_secs(60)).await.unwrap();
    let later = closed_ledger(directory.path()).await;
    assert!(later > seq && verified_size(directory.path()) > later);
}

#[tokio::test]
async fn a_directory_is_open_once_and_free_after_a_drop_or_a_cancelled_open() {
    let directory = tempfile::tempdir().unwrap();
    assert!(EmbeddedLedger::open(directory.path()).now_or_never().is_none());
    let ledger = open(directory.path()).await;
    assert!(refusal(directory.path()).await.contains("is already open"));
    let seq = decide(&ledger, 1).await;
    drop(ledger);
    assert!(closed_ledger(directory.path()).await > seq);
}

#[tokio::test]
async fn a_first_open_that_was_killed_between_two_files_is_completed() {
    let complete = tempfile::tempdir().unwrap();
    closed_ledger(complete.path()).await;
    let written = "root.key log.key storage.key operator.token root.pub ca.pem node.pem client.pem node.key client.key";
    for count in 1..=written.split(' ').count() {
        let directory = tempfile::tempdir().unwrap();
        for name in written.split(' ').take(count) {
            fs::copy(complete.path().join(name), directory.path().join(name)).unwrap();
        }
        assert!(closed_ledger(directory.path()).await < verified_size(directory.path()));
    }
}

#[tokio::test]
async fn a_directory_with_other_files_is_left_alone() {
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("notes.txt");
    fs::write(&file, "").unwrap();
    assert!(refusal(directory.path()).await.contains("contains other files and no ledger"));
    assert!(refusal(&file).await.contains("cannot use the directory"));
    assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 1);
}

#[tokio::test]
async fn lost_data_does_not_start_a_second_history() {
    let directory = tempfile::tempdir().unwrap();
    closed_ledger(directory.path()).await;
    fs::remove_dir_all(directory.path().join("data")).unwrap();
    assert!(refusal(directory.path()).await.contains("contains the archive of a ledger"));
}

#[tokio::test]
async fn a_lost_archive_holds_the_ledger_until_an_operator_resumes_it() {
    let directory = tempfile::tempdir().unwrap();
    let seq = closed_ledger(directory.path()).await;
    fs::remove_dir_all(directory.path().join("anchors")).unwrap();
    assert!(refusal(directory.path()).await.contains("the ledger is held"));

    let (mut node, operator) = serve(directory.path()).await;
    let request = v1::ResumeRequest { justification: "the archive was deleted".into(), ..Default::default() };
    eventually(async || operator.resume_ledger(request.clone(), deadline()).await.ok()).await;
    let seal = eventually(async || operator.seal_now(Default::default(), deadline()).await.ok()).await.first_seq;
    eventually(async || (operator.archive_status(deadline()).await.unwrap().anchored_size > seal).then_some(())).await;
    node.terminate(Duration::from_secs(60)).await.unwrap();
    let ledger = open(directory.path()).await;
    assert!(decide(&ledger, 2).await > seq);
}
