//! `assent payload find`, bulk erasure and its receipt.

use serde_json::{Value, json};

use super::{Desk, text};

fn selected(found: &Value) -> Vec<String> {
    let payloads = found["payloads"].as_array().unwrap().iter();
    let mut all: Vec<String> =
        payloads.map(|found| format!("{} {}", text(&found["role"]), text(&found["reason"]))).collect();
    all.sort();
    all
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_person_is_found_with_the_rest_of_their_calls_and_erased() {
    let desk = Desk::start("question-person").await;
    let payment = r#"{"amount": 900, "to": "Erika Musterm\u0061nn"}"#;
    desk.approve(&desk.call("a", "pay", payment).await).await;
    desk.complete(&desk.call("b", "pay", payment).await, r#"{"iban": "DE02"}"#).await;
    desk.complete(&desk.call("a", "note", r#"{"text": "customer 7"}"#).await, r#""{\"name\": \"MUSTERMANN\"}""#).await;
    desk.call("case-mustermann", "note", r#"{"text": "unnamed"}"#).await;
    desk.call("c", "note", r#"{"text": "Mustermannstr. 1"}"#).await;
    // The switch voids this call, but its reason is not about the person.
    desk.ok("agent", "evaluate --subject agent-1 --run d --tool note --user Mustermann").await;
    desk.ok("admin", "kill-switch engage --tenant acme --tool note --because maintenance").await;

    let find = async |flags: &str| desk.json("auditor", &format!("payload find Mustermann {flags}")).await.remove(0);
    let found = find("").await;
    let matches = ["end_user match", "input match", "input match", "output match"];
    let related =
        ["input same-call", "input same-call", "justification same-call", "output same-call", "salt same-call"];
    let mut expected = [&matches[..], &related].concat();
    expected.sort_unstable();
    assert_eq!(selected(&found), expected);
    let left = &found["search"]["not_selected"];
    assert_eq!((&left["inside_words"], left["policies"].as_array().unwrap().len()), (&json!(1), 1));
    assert_eq!(left["permanent_fields"][0]["field"], "run_id");
    assert_eq!(left["in_same_runs"], 0);
    let one_call = desk.json("auditor", "payload find DE02").await.remove(0);
    assert_eq!(one_call["search"]["not_selected"]["in_same_runs"], 2, "the other call of the run a");
    assert_eq!(selected(&find("--scope payload").await), matches);
    assert_eq!(selected(&find("--scope run --partial").await).len(), expected.len() + 2);

    let erase = "payload erase --tenant acme --matching Mustermann --receipt receipt";
    desk.refused("operator", &format!("{erase} --yes"), "may not search").await;
    desk.refused("admin", &format!("{erase} --yes --because 'Ms Mustermann asked'"), "record it again").await;
    desk.refused(
        "admin",
        &format!("{} --yes", erase.replace("receipt receipt", "receipt policy.yaml")),
        "not an erasure receipt",
    )
    .await;
    assert!(desk.ok("admin", &format!("{erase} --dry-run")).await.out.contains("9 payloads would be erased"));
    assert!(!desk.0.dir().join("receipt").exists() && selected(&find("").await) == expected);
    for count in [9, 0] {
        let done = desk.json("admin", &format!("{erase} --yes --because T-1")).await.remove(0);
        assert_eq!((&done["erased"], &done["total"]), (&json!(count), &json!(9)));
    }
    let after = find("").await;
    assert_eq!((&after["payloads"], &after["search"]["not_opened"]), (&json!([]), &json!({"erased": 9, "missing": 0})));
    assert!(!desk.read("receipt").to_lowercase().contains("musterm"));
    assert_eq!(desk.json("auditor", "calls --where 'has text'").await.len(), 2, "other people's calls remain");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_auditors_plan_is_completed_after_a_crash_and_its_receipt_is_checked() {
    let desk = Desk::start("question-receipt").await;
    desk.fill(40, "about Zoë").await;
    desk.ok("auditor", "payload find zoë --out receipt").await;
    let (plan, erase) = (desk.read("receipt"), "payload erase --tenant acme --receipt receipt --yes");
    desk.refused("auditor", erase, "40 of 40 planned payloads are NOT confirmed").await;
    desk.write("receipt", &plan[..plan.len() / 2]);
    desk.refused("admin", erase, "has no plan").await;

    // A crash after 10 of 20 erasures were recorded, in the middle of a line.
    let lines: Vec<&str> = plan.split_inclusive('\n').collect();
    // The receipt also lists an erasure that the ledger lacks, as it does after a restore.
    let planned: serde_json::Value = serde_json::from_str(lines[1]).unwrap();
    let lost = json!({"type": "erased", "commitment": planned["commitment"], "erasure_seq": "9999"});
    desk.write("receipt", &format!("{}{lost}\n", [&lines[..21], &lines[41..]].concat().concat()));
    assert!(desk.ok("admin", erase).await.out.contains("Erased 20 payloads"));
    let recorded: String = desk.read("receipt").split_inclusive('\n').skip(23).take(11).collect();
    desk.write("receipt", &format!("{plan}{}", &recorded[..recorded.len() - 9]));
    desk.refused("auditor", "payload check-receipt receipt", "INCOMPLETE: 30 of 40").await;
    assert!(desk.ok("operator", erase).await.out.contains("lists 40 erasures"));
    assert_eq!(desk.json("auditor", "entries --type assent.payload.erased").await.len(), 40);

    desk.ok("operator", "seal").await;
    assert!(desk.ok("auditor", "payload check-receipt receipt").await.out.starts_with("VALID: 40 erasures"));
    let receipt = desk.read("receipt");
    let [last, other] = [0, 1].map(|n| receipt.rsplit("\"erasure_seq\"").nth(n).unwrap().split('}').next().unwrap());
    desk.write("receipt", &receipt.replace(&format!("\"erasure_seq\"{last}"), &format!("\"erasure_seq\"{other}")));
    desk.refused("auditor", "payload check-receipt receipt", "NOT VALID").await;
    desk.ok("admin", erase).await;
    desk.ok("auditor", "payload check-receipt receipt").await;
}
