//! Invariant: replay, what-if and previews work from a base's checked state after earlier entries have expired, and name the cause when
//! that state is missing, damaged or erased.

mod ledger;

use std::fs;
use std::path::{Path, PathBuf};

use assent_kernel::command::{CommandBody, ControlCommand, RetentionCommand};
use assent_kernel::decide::expired_ranges;
use assent_kernel::replay::{BaseError, BaseState, Recorded, record_item};
use assent_kernel::verdict::Verdict;
use assent_ledger::archive::SpanName;
use assent_ledger::base_state::{BASELINE_PART, directory, object_path};
use assent_ledger::ids::{Seq, TreeSize};
use assent_testkit::commands::Program;

use ledger::{AgedLedger, POLICY, tenant, until};

const ARCHIVE: &str = "anchors --root-key root.pub --payload-keys all/payload-keys";
const PREVIEW: &str = "policy activate draft.yaml --preview --tenant acme --environment prod --json";

fn children(directory: &Path) -> Vec<PathBuf> {
    fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path()).collect()
}

fn entry(ledger: &AgedLedger, seq: Seq) -> Recorded {
    Recorded::read(&ledger.node.store().entry(seq).unwrap().unwrap()).unwrap()
}

fn part(ledger: &AgedLedger, export: &str, base: TreeSize, of: &str) -> PathBuf {
    ledger
        .path(export)
        .join(directory(base))
        .join(ledger.node.store().view().opaque_id(&tenant(of)).unwrap().to_string())
}

fn contains(path: &Path, text: &str) -> bool {
    String::from_utf8_lossy(&fs::read(path).unwrap()).contains(text)
}

async fn erase(ledger: &AgedLedger, seq: Seq) {
    let commitment = entry(ledger, seq).entry.payloads[0].commitment;
    let erase =
        ControlCommand::ErasePayload { tenant: tenant("acme"), seq, commitment, justification: b"asked".into() };
    ledger.administer(CommandBody::Control(Box::new(erase))).await;
}

/// The run `long` makes two calls ten days ago, and two after the returned base of two days ago.
async fn history(ledger: &AgedLedger) -> TreeSize {
    fs::write(ledger.path("draft.yaml"), POLICY.replace("limit: 3", "limit: 4")).unwrap();
    ledger.call("acme", "long").await;
    ledger.call("acme", "long").await;
    ledger.base(215).await;
    let base = ledger.base(48).await;
    assert_eq!(ledger.call("acme", "long").await.1, Verdict::Allow);
    assert_eq!(ledger.call("acme", "long").await.1, Verdict::Deny);
    ledger.call("acme", "recent").await;
    ledger.seal().await;
    base
}

/// Has the payloads of `acme` before a base destroyed.
async fn end_retention(ledger: &AgedLedger, base: TreeSize) {
    let opt_in =
        RetentionCommand::Configure { tenant: tenant("acme"), destroy_expired: Some(true), close_idle_seconds: None };
    ledger.administer(opt_in.into()).await;
    let end = ledger.node.store().seal(base).unwrap().unwrap().start.0;
    let ranges = || expired_ranges(ledger.node.store().view().as_ref(), &tenant("acme"));
    until("retention ends", || ranges().last().is_some_and(|range| range.end >= end)).await;
    until("the keys are destroyed", || !ledger.node.store().is_sweep_due(ledger.node.now()).unwrap()).await;
    ledger.seal().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_recent_run_replays_after_the_first_span_has_expired() {
    let ledger = AgedLedger::start().await;
    // These make the state longer than one object and than the capture's buffer.
    for n in 0..3 {
        ledger.offer("borealis", &format!("# {n}{}\n", "x".repeat(100)).repeat(7000)).await;
    }
    // A node keeps the hashes near permanent entries and open intents, and caches four spans. Denied calls lose theirs.
    for _ in 0..6 {
        futures::future::join_all((0..40).map(|_| ledger.call("borealis", "over-budget"))).await;
        ledger.seal().await;
    }
    let base = history(&ledger).await;
    let end = ledger.node.store().seal(base).unwrap().unwrap().start.0;
    until("old spans are pruned", || ledger.node.store().floor().0 + 16 > end).await;
    let old = |path: &PathBuf| {
        let span: SpanName = path.file_name().unwrap().to_str().unwrap().parse().unwrap();
        span.end < base
    };
    let expired: Vec<_> = children(&ledger.archived("spans.2")).into_iter().filter(old).collect();
    let from_base = format!("started from base {base} ");
    // A lifecycle rule removes the tenants' packs first, and later whole spans.
    assert!(expired.iter().filter(|span| fs::remove_file(span.join("pack-3")).is_ok()).count() > 0);
    ledger.assent("ledger", "export all --payload-keys", &["have expired"]).await;
    ledger.verify(&format!("replay {ARCHIVE} --run recent"), 0, &[&from_base, "1 decision on"]).await;
    expired.iter().for_each(|span| fs::remove_dir_all(span).unwrap());
    ledger.run(Program::Assent, "--config client.toml --token-file acme.token export own", 1, &["--since"]).await;
    for _ in ["new", "resumed"] {
        ledger.assent("acme", "export late --payloads --since 1d", &["begins at entry"]).await;
    }
    ledger.verify("replay late --run long", 0, &[&from_base, "2 decisions"]).await;
    ledger.assent("acme", &format!("{PREVIEW} --since 30d"), &["earlier entries have expired"]).await;
    ledger.verify(&format!("replay {ARCHIVE} --run long"), 0, &[&from_base, "2 decisions", "BUDGET"]).await;
    ledger
        .verify(&format!("what-if {ARCHIVE} --bundle draft.yaml --tenant acme"), 22, &["3 calls", "1 has a different"])
        .await;
    ledger.verify("replay anchors --root-key root.pub", 2, &["have expired", "key was not provided"]).await;

    let object = ledger.archived(&object_path(base, 3, 1));
    let bytes = fs::read(&object).unwrap();
    fs::remove_file(&object).unwrap();
    ledger.verify(&format!("replay {ARCHIVE} --tenant borealis"), 2, &["state of tenant borealis has expired"]).await;
    fs::write(&object, [&[!bytes[0]], &bytes[1..]].concat()).unwrap();
    ledger.verify(&format!("replay {ARCHIVE} --tenant borealis"), 2, &["its state is damaged"]).await;
    ledger.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tenant_gets_only_its_own_state_until_it_is_erased() {
    let ledger = AgedLedger::start().await;
    ledger.offer("-", "# the operator's secret\n").await;
    let offer = ledger.offer("acme", "# a person's name\n").await;
    let base = history(&ledger).await;
    let from_base = format!("started from base {base} ");
    ledger.assent("acme", "export own --payloads", &[]).await;
    ledger.assent("ledger", "export all --payloads --payload-keys", &[]).await;
    let permissions = std::fs::metadata(ledger.path("own/payloads")).unwrap().permissions();
    assert_eq!(std::os::unix::fs::PermissionsExt::mode(&permissions) & 0o777, 0o600);
    let own = children(&ledger.path("own").join(directory(base)));
    assert!(own.len() == 2 && own.iter().all(|part| !contains(part, "borealis") && !contains(part, "secret")));
    assert!(contains(&ledger.path("all").join(directory(base)).join(BASELINE_PART.to_string()), "secret"));
    assert!(contains(&part(&ledger, "own", base, "acme"), "person's name"));
    assert!(children(&ledger.archived(&directory(base))).iter().all(|object| !contains(object, "person's name")));
    ledger.verify("replay own --run recent", 0, &[&from_base]).await;
    ledger.verify("replay all --since 8d", 0, &["started from base"]).await;
    every_record_is_covered(&ledger, base);

    erase(&ledger, offer).await;
    let next = ledger.base(20).await;
    // The verifier honours the erasure although the keys were exported before it.
    ledger
        .verify(
            &format!("replay {ARCHIVE} --run recent"),
            0,
            &["destroyed the state of tenant acme", "started from entry 0"],
        )
        .await;
    ledger.assent("ledger", "export all --payloads", &[]).await;
    assert!(!part(&ledger, "all", base, "acme").exists() && part(&ledger, "all", base, "borealis").exists());
    assert!(!contains(&part(&ledger, "all", next, "acme"), "person's name"));
    ledger
        .assent("acme", &format!("{PREVIEW} --since 3d"), &["base_unusable", "destroyed its key", "newly_allowed"])
        .await;
    ledger.stop().await;
}

/// Removing, repeating or changing any record fails the check.
fn every_record_is_covered(ledger: &AgedLedger, base: TreeSize) {
    let seal = entry(ledger, Seq(base.0 - 1));
    let parts = ["-", "acme"].map(|of| fs::read(part(ledger, "own", base, of)).unwrap());
    let check = |[system, own]: &[Vec<u8>; 2]| -> Result<BaseState, BaseError> {
        let mut state = BaseState::new(&seal, system)?;
        state.add(own, None).map(|()| state)
    };
    for (key, record) in check(&parts).unwrap().into_state().records() {
        let item = record_item(key, &record.encode());
        let find = |n: usize| parts[n].windows(item.len()).position(|bytes| bytes == item).map(|at| (n, at));
        let (n, at) = find(0).or_else(|| find(1)).unwrap();
        let mut changed = item.clone();
        *changed.last_mut().unwrap() ^= 1;
        for replacement in [Vec::new(), item.repeat(2), changed] {
            let is_optional = replacement.is_empty() && matches!(key, assent_kernel::state::StateKey::Bundle(_));
            let mut forged = parts.clone();
            forged[n].splice(at..at + item.len(), replacement);
            assert_eq!(check(&forged).is_ok(), is_optional, "{key:?}");
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn previews_and_exports_start_from_a_base_after_retention_has_ended() {
    let ledger = AgedLedger::start().await;
    let base = history(&ledger).await;
    let preview = async |since: &str| {
        let text = ledger.assent("acme", &format!("{PREVIEW} --since {since}"), &[]).await;
        serde_json::from_str::<serde_json::Value>(&text).unwrap()
    };
    let before = preview("3d").await;
    assert!(
        before["calls"] == 3 && before["newly_allowed"] == 1 && !before.to_string().contains("base_unusable"),
        "{before}"
    );

    end_retention(&ledger, base).await;
    let after = preview("30d").await;
    assert!(after["groups"] == before["groups"] && after["caveats"][0]["code"] == "expired", "{after}");
    ledger.assent("acme", "export own --payloads", &["have expired"]).await;
    assert_eq!(children(&ledger.path("own/bases")).len(), 1, "the expired base has lost its key");
    ledger.verify("replay own", 0, &[&format!("started from base {base} "), "including 3 calls"]).await;
    ledger.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_feed_continues_across_expiry_and_says_what_it_skips() {
    const FEED: &str = "feed --tenant acme --once --state feed";
    let ledger = AgedLedger::start().await;
    ledger.call("acme", "delivered-run").await;
    ledger.assent("acme", FEED, &["delivered-run"]).await;
    ledger.call("acme", "missed-run").await;
    end_retention(&ledger, history(&ledger).await).await;
    ledger.call("acme", "newest-run").await;
    for feed in [FEED, "feed --tenant acme --once"] {
        let text = ledger.assent("acme", feed, &["have expired, and are not sent", "newest-run"]).await;
        assert!(!text.contains("delivered-run") && !text.contains("missed-run"), "{text}");
    }
    ledger.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn listings_and_exports_say_when_entries_have_expired() {
    const NOTE: &str = "have expired and are omitted";
    let ledger = AgedLedger::start().await;
    ledger.call("acme", "gone").await;
    end_retention(&ledger, history(&ledger).await).await;
    let early = "--config client.toml --token-file acme.token report --tenant acme --until 5d early";
    ledger.run(Program::Assent, early, 1, &["at its end have expired"]).await;
    for command in ["entries", "entries --newest-first", "calls", "export --format dare -"] {
        for selection in ["--run long", "--since 30d"] {
            ledger.assent("acme", &format!("{command} {selection}"), &[NOTE]).await;
        }
        assert!(
            !ledger.assent("acme", &format!("{command} --since 3d --run recent"), &[]).await.contains("expired"),
            "{command}"
        );
        assert!(!ledger.assent("borealis", command, &[]).await.contains(NOTE), "{command}");
    }
    for route in ["/v1/entries", "/v1/entries/newest"] {
        for (run, omits, is_empty) in [("gone", true, true), ("long", true, false), ("recent", false, false)] {
            let page = ledger.get("acme", &format!("{route}?run_id={run}")).await;
            let entries = page["entries"].as_array().cloned().unwrap_or_default();
            assert_eq!((page["omits_expired"] == true, entries.is_empty()), (omits, is_empty), "{route}: {page}");
            assert!(entries.iter().all(|entry| entry["leaf"].is_string()), "{page}");
        }
    }
    let first = ledger.assent("acme", "entries --run long --limit 1", &[NOTE]).await;
    assert_eq!(first.matches("dare.").count(), 1, "{first}");
    for period in ["", " --since 3d"] {
        let text = ledger.assent("acme", &format!("export --format dare -{period}"), &[]).await;
        let records = text.lines().filter_map(|line| serde_json::from_str::<serde_json::Value>(line).ok());
        let partial: Vec<_> = records.filter_map(|record| record["assent"]["partial"].as_bool()).collect();
        assert_eq!(partial, [true, false], "the runs are long and recent");
    }
    let gone = "--config client.toml --token-file acme.token export --format dare - --run gone";
    ledger.run(Program::Assent, gone, 1, &["its entries have expired"]).await;
    ledger.assent("acme", "keys log --out other.key", &[]).await;
    ledger.assent("acme", "evidence --tenant acme --run long --because test --sign-with other.key case", &[NOTE]).await;
    for (command, directory) in [("evidence --because test --sign-with other.key", "period"), ("report", "whole")] {
        ledger.assent("acme", &format!("{command} --tenant acme {directory}"), &["the period starts at"]).await;
        ledger.verify(&format!("{directory} --root-key root.pub"), 0, &["VALID"]).await;
    }
    ledger.stop().await;
}
