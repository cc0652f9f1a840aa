//! An interrupted listing resumes at the next entry, or fails; it never looks complete.

use std::time::Duration;

use assent_ledger::hash::leaf_hash;
use assent_ledger::ids::Time;
use assent_sdk::{Client, ClientError, Deadline, Mark, ResumeError, v1};
use tonic::{Code, Status};

use crate::double::{Double, Pki, failure};
use crate::retrying::{one, request, soon};

fn stopping() -> Status {
    failure(Code::Unavailable, Some("not-accepted"), "STOPPING")
}

/// A double with at least eight entries, whose next listings are cut as given.
async fn cutting(cuts: impl IntoIterator<Item = (usize, Option<Status>)>) -> (Pki, Double, Client) {
    let (pki, double) = one([]).await;
    for _ in 0..8 {
        double.state.lock().unwrap().ledger().decide(&request("mail"));
    }
    double.state.lock().unwrap().cuts.extend(cuts);
    let client = pki.client(&[&double.address]);
    (pki, double, client)
}

async fn list(client: &Client, request: v1::EntriesRequest, deadline: Deadline) -> Result<Vec<u64>, ClientError> {
    let (mut entries, mut seqs) = (client.entries(request, deadline).await?, Vec::new());
    while let Some(record) = entries.next().await? {
        seqs.push(record.seq);
    }
    Ok(seqs)
}

#[tokio::test]
async fn a_listing_resumes_without_gaps_or_repeats_and_keeps_its_limit() {
    let cuts = [(2, Some(stopping())), (0, Some(Status::unavailable("reset"))), (4, Some(stopping()))];
    let (_pki, double, client) = cutting(cuts).await;
    let request = v1::EntriesRequest { from_seq: 1, limit: 5, ..Default::default() };
    assert_eq!(list(&client, request, soon()).await.unwrap(), [1, 2, 3, 4, 5]);
    assert_eq!(double.state.lock().unwrap().entries_calls, 3);
}

#[tokio::test]
async fn following_resumes_when_an_older_node_ends_the_stream_without_an_error() {
    let (_pki, _double, client) = cutting([(2, None)]).await;
    let request = v1::EntriesRequest { follow: true, limit: 4, ..Default::default() };
    assert_eq!(list(&client, request, soon()).await.unwrap(), [0, 1, 2, 3]);
}

#[tokio::test]
async fn a_listing_does_not_resume_on_a_node_that_is_behind() {
    let (_pki, double, client) = cutting([(2, Some(stopping())), (1, None)]).await;
    let size = u64::try_from(double.state.lock().unwrap().ledger().leaves.len()).unwrap();
    double.state.lock().unwrap().sizes.extend([size, 3, size]);
    assert_eq!(list(&client, v1::EntriesRequest::default(), soon()).await.unwrap(), Vec::from_iter(0..size));
}

#[tokio::test]
async fn a_listing_never_continues_in_another_history() {
    for (follow, is_missing) in [(true, false), (false, false), (true, true), (false, true)] {
        let (_pki, double, client) = cutting([(3, Some(stopping()))]).await;
        let mut entries = client.entries(v1::EntriesRequest { follow, ..Default::default() }, soon()).await.unwrap();
        for seq in 0..3 {
            assert_eq!(entries.next().await.unwrap().unwrap().seq, seq);
        }
        match is_missing {
            true => double.state.lock().unwrap().withhold = Some(2),
            false => double.state.lock().unwrap().ledger().leaves[2].push(b' '),
        }
        let error = entries.next().await.unwrap_err();
        assert!(matches!(&error, ClientError::Refused { code, .. } if code == "HISTORY_CHANGED"), "{error}");
    }
}

#[tokio::test]
async fn a_stored_position_resumes_only_in_the_same_history() {
    let (_pki, double, client) = cutting([]).await;
    let hash = leaf_hash(&double.state.lock().unwrap().ledger().leaves[2]).to_string();
    let mark = Mark::new(2, Time(0), hash);
    let resume = || client.entries_after(Some(&mark), v1::EntriesRequest { limit: 3, ..Default::default() }, soon());
    let entries = resume().await.unwrap();
    assert_eq!(Vec::from_iter(entries.collect().await.unwrap().iter().map(|record| record.seq)), [3, 4]);
    double.state.lock().unwrap().ledger().leaves[2].push(b' ');
    assert!(matches!(resume().await, Err(ResumeError::HistoryChanged(_))));
}

#[tokio::test]
async fn a_complete_listing_is_followed_only_in_the_same_history() {
    for is_changed in [false, true] {
        let (_pki, double, client) = cutting([]).await;
        let mut entries = client.entries(v1::EntriesRequest { limit: 3, ..Default::default() }, soon()).await.unwrap();
        while entries.next().await.unwrap().is_some() {}
        double.state.lock().unwrap().ledger().leaves[2].extend(is_changed.then_some(b' '));
        entries.follow().await.unwrap();
        match entries.next().await {
            Ok(next) => assert_eq!((is_changed, next.unwrap().seq), (false, 3)),
            Err(error) => assert!(is_changed && error.to_string().contains("HISTORY_CHANGED"), "{error}"),
        }
    }
}

#[tokio::test]
async fn a_refusal_is_final() {
    let revoked = failure(Code::Unauthenticated, Some("refused"), "UNAUTHENTICATED");
    let (_pki, double, client) = cutting([(2, Some(revoked))]).await;
    let error = list(&client, v1::EntriesRequest::default(), soon()).await.unwrap_err();
    assert!(matches!(&error, ClientError::Refused { code, .. } if code == "UNAUTHENTICATED"), "{error}");
    assert_eq!(double.state.lock().unwrap().entries_calls, 1);
}

#[tokio::test]
async fn a_listing_that_makes_no_progress_fails() {
    let (_pki, _double, client) = cutting(vec![(0, Some(stopping())); 10_000]).await;
    let deadline = Deadline::after(Duration::from_secs(3));
    let error = list(&client, v1::EntriesRequest::default(), deadline).await.unwrap_err();
    assert!(matches!(error, ClientError::Unavailable { .. }), "{error}");
}
