//! Evidence of a period that is too long for one file per entry, and the amounts and approvers in its summary.

use std::fs;

use assent_evidence::{Files, Proven};
use assent_ledger::evidence::{CONTENTS, Contents};
use assent_testkit::commands::Program;

use super::{Desk, text};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_long_period_is_packed_and_its_summary_covers_all_of_it() {
    let desk = Desk::start("question-evidence").await;
    desk.ok("operator", "keys log --out clerk.key").await;
    desk.call("a", "pay", r#"{"amount": 7}"#).await;
    desk.fill(7_100, "note").await;
    let waiting = desk.call("b", "pay", r#"{"amount": 900}"#).await;
    let approval = text(&waiting["terms"]["approval_id"]);
    desk.ok("ann", &format!(r#"approval resolve {approval} modify --inputs '{{"amount": 600}}' --because less"#)).await;
    desk.call("b", "pay", r#"{"amount": 900}"#).await;
    desk.call("b", "pay", r#"{"amount": 5000}"#).await;
    desk.ok("operator", "seal").await;

    let evidence = "evidence --tenant acme --because test --sign-with clerk.key";
    desk.ok("auditor", &format!("{evidence} --run b run")).await;
    let row = ["<code>amount</code> 600 (requested: <code>amount</code> 900)", "Approvers: <code>ann</code>"];
    assert!(row.iter().all(|part| desk.read("run/index.html").contains(part)));
    desk.ok("auditor", &format!("{evidence} period")).await;
    let page = desk.read("period/index.html");
    for part in [
        "<td><strong>5907</strong><br>3 calls</td><td><strong>607</strong><br>2 calls</td><td><strong>607</strong><br>2 calls</td>",
        "<td><code>ann</code></td><td>1</td><td>1</td>",
        "Only the first 7000 of ",
    ] {
        assert!(page.contains(part), "{part}");
    }
    let arguments = ["period", "--root-key", "keys/root.pub"];
    let verified = desk.0.cluster.commands().output(Program::AssentVerify, &arguments).await.unwrap();
    assert!(verified.out.starts_with("VALID: ") && verified.out.contains(" 0 withheld"), "{}", verified.out);
    forgeries_fail(&desk);
    later_erasures_leave_it_possible(&desk).await;
}

/// There are more erasures after the period than a directory has files.
async fn later_erasures_leave_it_possible(desk: &Desk) {
    desk.ok("agent", "run open last --subject agent-1").await;
    desk.ok("agent", "run step last --subject agent-1 --kind user-input --user kim --content end").await;
    let last = desk.json("auditor", "payload export --user kim").await.remove(0);
    let until = text(&last["entries"][0]["time"]);
    desk.ok("admin", "payload erase --tenant acme --matching note --scope payload --receipt receipt --yes").await;
    desk.ok("operator", "seal").await;
    let line = format!("evidence --tenant acme --because test --sign-with clerk.key --until {until} erased");
    let made = desk.ok("auditor", &line).await;
    assert!(made.err.contains("later erasures do not fit"), "{}", made.err);
    let page = desk.read("erased/index.html");
    assert!(page.contains("withheld by the preparer") && page.contains("erased from the ledger"));
    let arguments = ["erased", "--root-key", "keys/root.pub"];
    let verified = desk.0.cluster.commands().output(Program::AssentVerify, &arguments).await.unwrap();
    assert!(verified.out.starts_with("VALID: "), "{}", verified.out);
}

/// Anyone can sign the list of files again, so the proofs alone must reject these.
fn forgeries_fail(desk: &Desk) {
    let read = |path: &str| fs::read(desk.0.dir().join("period").join(path)).unwrap();
    let (contents, key) =
        (Contents::verify(&read(CONTENTS)).unwrap(), desk.read("keys/root.pub").trim().parse().unwrap());
    let genuine: Files = contents.files.iter().map(|listed| (listed.path.clone(), read(&listed.path))).collect();
    let error = |path: &str, forge: fn(&str) -> String| {
        let mut files = genuine.clone();
        files.insert(path.to_owned(), forge(&String::from_utf8_lossy(&genuine[path])).into_bytes());
        Proven::verify(&contents.origin, &key, &files).map(drop).unwrap_err().to_string()
    };
    let last = genuine.keys().rfind(|path| path.starts_with("chain/")).unwrap();
    assert!(error("chain/0000.jsonl", |text| text.replacen("\"allow\"", "\"deny\"", 1)).contains("does not follow"));
    assert!(error(last, |text| text.trim_end().rsplit_once('\n').unwrap().0.to_owned() + "\n").contains("no proof"));
    assert!(error("packs/0000.txt", |text| text.replacen('\n', "00\n", 1)).contains("no entry commits"));
}
