//! Invariant: evidence and reports never count a reviewer or a void vote as a person's approval, and show a voter's name only while it can be read.

use std::fs;
use std::time::Instant;

use assent_chaos_tests::support::real_cluster::TENANT;
use assent_sdk::v1;
use assent_testkit::commands::Program;
use serde_json::{Value, json};

use super::bank::{Bank, deadline, expect};

const POLICY: &str = "name: payments
version: '1'
tools:
  - {name: pay, class: payment, action: send, schema: {type: object}}
  - {name: refund, class: payment, action: send, schema: {type: object}}
principals: [{subject: bot, capabilities: [{class: payment, actions: [send]}]}]
rules:
  - {id: both, match: {tool: pay}, decision: escalate, approval: {reviewer: screen, required: 1}}
  - {id: screened, match: {tool: refund}, decision: escalate, approval: {reviewer: screen, required: 0}}
";

const APPROVE: v1::ApprovalAction = v1::ApprovalAction::Approve;

impl Bank {
    async fn with_reviewer(name: &str) -> Bank {
        let bank = Bank::create(name, None, POLICY, &["ada", "ada-2"]).await;
        bank.issue("screen", "reviewer").await;
        bank.issue("mo", "monitor").await;
        bank
    }

    async fn vote(&self, waiting: &v1::EvaluateResponse, voter: &str, action: v1::ApprovalAction) {
        let approval_id = waiting.terms.as_ref().unwrap().approval_id.clone();
        let vote = v1::ResolveApprovalRequest { approval_id, action: action.into(), ..Default::default() };
        self.client(voter).resolve_approval(vote, deadline()).await.unwrap();
    }

    /// Makes a call, has each voter vote on it, and repeats it. Returns the position of its first decision.
    async fn call(&self, run: &str, tool: &str, votes: &[(&str, v1::ApprovalAction)]) -> u64 {
        // Equal arguments would continue an earlier call.
        let reference = format!("{:?}", Instant::now());
        let first = self.ask(run, tool, &reference).await;
        for (voter, action) in votes {
            self.vote(&first, voter, *action).await;
        }
        if votes.iter().all(|(_, action)| *action == APPROVE) {
            assert_eq!(self.ask(run, tool, &reference).await.verdict(), v1::Verdict::Allow);
        }
        first.seq
    }

    async fn shown(&self, seq: u64) -> Value {
        serde_json::from_str(&self.run(&format!("--json calls show {seq} --tenant {TENANT}")).await).unwrap()
    }

    async fn name(&self, subject: &str, name: &str) {
        let [tenant, subject, display_name] = [TENANT, subject, name].map(str::to_owned);
        let request = v1::NamePersonRequest { tenant, subject, display_name, ..Default::default() };
        self.0.cluster.client().unwrap().name_person(request, deadline()).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_reviewer_is_never_counted_as_a_person() {
    let bank = Bank::with_reviewer("evidence-reviewer").await;
    let [tenant, subject, owner] = [TENANT, "bot", "noor"].map(str::to_owned);
    let request = v1::SetOwnerRequest { tenant, subject, owner, ..Default::default() };
    bank.0.cluster.client().unwrap().set_owner(request, deadline()).await.unwrap();
    let both = bank.call("both", "pay", &[("screen", APPROVE), ("ada", APPROVE)]).await;
    bank.call("alone", "refund", &[("screen", APPROVE)]).await;
    bank.call("refused", "refund", &[("screen", v1::ApprovalAction::Deny)]).await;
    bank.run("seal").await;

    let present = [
        "<code>noor</code> became the owner of <code>bot</code>.",
        "required automated review by <code>screen</code>, and approval by one person.",
        "required automated review by <code>screen</code>, and approval by no person.",
        "The automated reviewer <code>screen</code> approved.",
        "The automated reviewer <code>screen</code> refused approval.",
        "1 allowed after approval, 1 approved by an automated reviewer only, 1 held for approval",
        "<td>refused by an automated reviewer</td>",
        "<dt>Approvers&#39; votes</dt><dd>1</dd>\n<dt>Automated reviewers&#39; votes</dt><dd>3</dd>",
    ];
    expect(&bank.page("evidence --since 1h", "period").await, &present, &[]);
    expect(&bank.page("evidence --run alone", "run").await, &["required an automated review"], &["required a person"]);

    let present = [
        "<b>1</b>Calls approved by people",
        "Calls approved by an automated reviewer only</a> <b>1</b>",
        "<th class=\"n\">Automated</th>",
        "<b>Owner changed</b> <span class=\"details\">subject <code>bot</code>, owner <code>noor</code>",
    ];
    let report = bank.page("report", "report").await;
    expect(&report, &present, &["discarded at a later vote"]);
    let oversight = report.split("<h2 id=\"oversight\">").nth(1).unwrap();
    let (people, reviewers) = oversight.split_once("<h3>Automated reviewers</h3>").unwrap();
    expect(people, &["<code>ada</code>"], &["screen"]);
    expect(reviewers, &["<td><code>screen</code></td><td class=\"n\"><b>3</b>"], &[]);

    for (assertion, violations) in [("with fewer than 1 approver", "1"), ("with fewer than 2 approvers", "2")] {
        let assertion = format!("never allowed {assertion}");
        let args = ["report", "report", "--root-key", "keys/root.pub", "--json", "--assert", &assertion];
        let verified = bank.0.cluster.commands().output(Program::AssentVerify, &args).await.unwrap();
        let result: Value = serde_json::from_str(&verified.out).unwrap();
        assert_eq!(result["assertions"][0]["violations"]["count"], violations, "{result}");
    }

    let call = bank.shown(both).await;
    let votes = &call["votes"];
    assert_eq!(
        json!([call["approved_by"], votes[0]["automated"], votes[1]["automated"]]),
        json!([["ada"], true, false])
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_vote_has_the_name_of_its_time_until_that_is_erased() {
    let bank = Bank::with_reviewer("evidence-names").await;
    let operator = bank.0.cluster.client().unwrap();
    let vote = async |run: &str, voter: &str| bank.call(run, "pay", &[("screen", APPROVE), (voter, APPROVE)]).await;
    bank.name("ada", "Ada Byron").await;
    bank.name("ada", "Ada <b>Lovelace").await;
    bank.name("mo", "Mo Unrelated").await;
    vote("own", "ada").await;
    let [tenant, subject, other] = [TENANT, "ada", "ada-2"].map(str::to_owned);
    let link = v1::LinkSubjectsRequest { tenant: tenant.clone(), subject, other: other.clone(), ..Default::default() };
    operator.link_subjects(link, deadline()).await.unwrap();
    vote("linked", "ada-2").await;
    let unlink = v1::UnlinkSubjectRequest { tenant, subject: other, ..Default::default() };
    operator.unlink_subject(unlink, deadline()).await.unwrap();
    vote("linked", "ada-2").await;
    bank.name("ada", "Ada King").await;

    let named = |subject: &str| format!("<code>{subject}</code> (<code>Ada &lt;b&gt;Lovelace</code>) approved.");
    let others = ["Byron", "King", "Unrelated", "<b>"];
    expect(&bank.page("evidence --run own", "own").await, &[&named("ada")], &others);
    let disclosed = super::files(&bank.0.dir().join("own/payloads")).into_iter().map(|file| fs::read(file).unwrap());
    assert_eq!(disclosed.filter(|bytes| bytes.starts_with(b"Ada ") || bytes.starts_with(b"Mo ")).count(), 1);
    let page = bank.page("evidence --run linked", "linked").await;
    expect(
        &page,
        &[&named("ada-2"), "for <code>ada</code>, which was linked", "<code>ada-2</code> approved."],
        &others,
    );

    let alone = ["<code>ada</code> approved."];
    expect(&bank.page("--token-file mo evidence --run own", "withheld").await, &alone, &["Lovelace"]);
    bank.issue("alan", "tenant-admin").await;
    let erase = format!("payload erase --tenant {TENANT} --matching Lovelace --receipt receipt --because asked --yes");
    bank.run(&format!("--token-file alan {erase}")).await;
    expect(&bank.page("evidence --run own", "erased").await, &alone, &["Lovelace", "Byron"]);
    let present =
        [alone[0], "<h4>Display name</h4>\n<p class=\"absent\"><strong>Erased later", "were linked as one person."];
    expect(&bank.page("evidence --since 1h", "period").await, &present, &["Lovelace"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_vote_of_a_person_who_leaves_or_moves_is_shown_as_void() {
    let policy = |treasury: &[&str]| {
        let people: String = treasury.iter().map(|name| format!(", {{subject: {name}, roles: [treasury]}}")).collect();
        let policy = POLICY.replace("[send]}]}", &format!("[send]}}]}}{people}"));
        policy.replace("reviewer: screen, required: 1", "role: treasury, required: 2")
    };
    let people = ["leaver", "mover", "late", "ada", "ben"];
    let bank = Bank::create("evidence-void", None, &policy(&people), &people).await;
    let mut calls = Vec::new();
    for person in ["leaver", "mover", "late"] {
        let waiting = bank.ask(person, "pay", person).await;
        bank.vote(&waiting, person, APPROVE).await;
        calls.push(waiting);
    }
    bank.vote(&calls[2], "ada", APPROVE).await;
    for person in ["leaver", "late"] {
        bank.run(&format!("principal disable {person} --tenant {TENANT}")).await;
    }
    bank.activate(&policy(&["leaver", "late", "ada", "ben"])).await;

    for (person, waiting) in people.iter().zip(&calls[..2]) {
        bank.vote(waiting, "ada", APPROVE).await;
        bank.vote(waiting, "ben", APPROVE).await;
        assert_eq!(bank.ask(person, "pay", person).await.verdict(), v1::Verdict::Allow);
        let call = bank.shown(waiting.seq).await;
        assert_eq!(json!([call["approved_by"], call["votes"][0]["validity"]]), json!([["ada", "ben"], "void"]));
        let present = [
            &format!("<code>{person}</code> approved. <strong>This vote was void by"),
            "<code>ada</code> approved.</h3>",
            "<dt>Votes that became void</dt><dd><strong>1</strong>",
        ];
        expect(&bank.page(&format!("evidence --run {person}"), &format!("{person}-run")).await, &present, &[]);
    }
    // This approval was granted before its voter left.
    assert_eq!(bank.ask("late", "pay", "late").await.verdict(), v1::Verdict::Escalate);
    assert_eq!(bank.shown(calls[2].seq).await["approved_by"], json!([]));
    let present = ["<code>late</code> approved. <strong>This vote was void by", "still counted did not suffice"];
    expect(&bank.page("evidence --since 1h", "period").await, &present, &[]);
    let csv = bank.run(&format!("calls --tenant {TENANT} --format csv")).await;
    expect(&csv, &[",\"ada, ben\",\"leaver (void) approve", ",\"ada, ben\",\"mover (void) approve"], &[]);
    bank.run("seal").await;
    let present = ["<b>2</b>Calls approved by people", "Approvals discarded at a later vote</a> <b>2</b>"];
    expect(&bank.page("report", "report").await, &present, &[]);
}
