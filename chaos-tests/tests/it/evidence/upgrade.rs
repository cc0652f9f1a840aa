//! Invariant: the approvers, owners and signing keys of kernel version 12 keep working under version 13, and its signed votes still verify.

use assent_chaos_tests::support::real_cluster::TENANT;
use assent_sdk::v1::Verdict;
use serde_json::Value;

use super::bank::{Bank, expect};

const POLICY: &str = "name: payments
version: '1'
tools: [{name: pay, class: payment, action: send, schema: {type: object}}]
principals:
  - {subject: bot, capabilities: [{class: payment, actions: [send]}]}
  - {subject: ada, roles: [treasury]}
  - {subject: ben, roles: [treasury]}
  - {subject: cy, roles: [treasury]}
  - {subject: olga, roles: [treasury]}
rules: [{id: review, match: {tool: pay}, decision: escalate, approval: {role: treasury, required: 2, signed: true}}]
";

/// Requests a key for a person, and returns its fingerprint.
async fn request_key(bank: &Bank, person: &str) -> String {
    let printed = bank.run(&format!("--json --token-file {person} signer request {person}.key")).await;
    serde_json::from_str::<Value>(&printed).unwrap()["fingerprint"].as_str().unwrap().to_owned()
}

async fn enrol(bank: &Bank, person: &str, confirmer: &str) {
    let key = request_key(bank, person).await;
    bank.run(&format!("--token-file {confirmer} signer confirm {key} --sign-with {confirmer}.key")).await;
}

/// The command line of a signed approval of the call in a run.
async fn approval(bank: &Bank, run: &str, person: &str) -> String {
    let id = bank.ask(run, "pay", run).await.terms.unwrap().approval_id;
    format!("--json --token-file {person} approval resolve {id} approve --sign-with {person}.key --yes")
}

/// Has people approve the call in a run, which only the last vote allows.
async fn approve(bank: &Bank, run: &str, people: &[&str]) {
    for person in people {
        assert_eq!(bank.ask(run, "pay", run).await.verdict(), Verdict::Escalate, "{run}");
        bank.run(&approval(bank, run, person).await).await;
    }
    assert_eq!(bank.ask(run, "pay", run).await.verdict(), Verdict::Allow, "{run}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn approvers_owners_and_keys_of_version_12_keep_working_and_its_signed_votes_verify() {
    let mut bank = Bank::create("evidence-upgrade", Some(12), POLICY, &["ada", "ben", "cy", "olga"]).await;
    let first = request_key(&bank, "ada").await;
    bank.run(&format!("signer confirm {first} --tenant {TENANT}")).await;
    enrol(&bank, "ben", "ada").await;
    enrol(&bank, "olga", "ada").await;
    approve(&bank, "before", &["ada", "ben"]).await;
    bank.run(&approval(&bank, "across", "ada").await).await;
    let signed = "votes on this page have a verified signature";
    expect(&bank.page("evidence --run before", "before").await, &[&format!("2 {signed}")], &[]);

    bank.run("kernel activate 13").await;
    let unsigned = approval(&bank, "across", "ben").await.replace(" --sign-with ben.key --yes", "");
    for (line, code) in [
        (approval(&bank, "across", "olga").await, "SEPARATION_OF_DUTIES"),
        (approval(&bank, "after", "olga").await, "SEPARATION_OF_DUTIES"),
        (approval(&bank, "across", "ada").await, "APPROVER_NOT_PERMITTED"),
        (unsigned, "SIGNATURE_MISSING"),
    ] {
        expect(&bank.output(&line).await.out, &[code], &[]);
    }
    approve(&bank, "across", &["ben"]).await;
    enrol(&bank, "cy", "ben").await;
    approve(&bank, "after", &["cy", "ada"]).await;

    let page = bank.page("evidence --since 1h", "period").await;
    expect(&page, &[&format!("6 {signed}"), "3 allowed after approval"], &["Not compared", "became void"]);
    bank.0.cluster.wait_anchored(bank.0.cluster.info(0).await.unwrap().size).await.unwrap();
    bank.0.cluster.stop_all().await.unwrap();
    for (what, votes) in [("evidence before", 2), ("evidence period", 6), ("worm", 6)] {
        let verified = bank.verify(&format!("{what} --approver-key {TENANT}={first}")).await;
        expect(&verified, &[&format!("{votes} signed votes verified, 0 votes in favour unsigned")], &[]);
    }
}
