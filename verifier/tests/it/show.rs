//! `assent-verify show`: finds entries in a verified archive, and shows nothing of another one.

use assent_ledger::hash::Hash;
use assent_ledger::json::{Value, parse};
use assent_verifier::show::{self, Task, Wanted};
use tempfile::TempDir;

use crate::support::ledger_builder::*;
use crate::support::world::{World, world};

fn show(world: &World, keys: bool, json: bool, wanted: Wanted) -> (u8, String) {
    let mut options = world.options();
    if keys {
        options.payload_keys = world.ledger.keys.clone();
    }
    let mut out = Vec::new();
    let code = show::run(&Task { options: Box::new(options), wanted, json }, &mut out).unwrap();
    (code, String::from_utf8(out).unwrap())
}

fn numbers(text: &str) -> Vec<u64> {
    text.lines().skip(1).map(|line| line.split_whitespace().next().unwrap().parse().unwrap()).collect()
}

#[test]
fn entries_are_found_in_both_layouts() {
    for version in [1, 5] {
        let world = world(version);
        // What follows the last seal is not in the archive yet.
        let end = world.end(2);
        let (code, all) = show(&world, false, false, Wanted::default());
        assert_eq!((code, numbers(&all)), (0, (0..end).collect()));

        let of = |tenant: &str| Wanted { tenant: Some(tenant.into()), ..Wanted::default() };
        assert_eq!(numbers(&show(&world, false, false, of("acme")).1), world.ledger.seqs("acme", 0, end));
        assert!(numbers(&show(&world, false, false, of("nobody")).1).is_empty());
        let decisions = Wanted { kind: Some("dare.policy.decision".into()), ..of("acme") };
        assert_eq!(numbers(&show(&world, false, false, decisions).1), world.ledger.seqs("acme", 0, end));
        let denied = Wanted { verdict: Some("deny".into()), ..Wanted::default() };
        assert!(numbers(&show(&world, false, false, denied).1).is_empty());
    }
}

#[test]
fn payloads_are_searched_and_shown_with_their_keys_only() {
    let world = world(5);
    let said = || Wanted { text: Some("\"n\":4}".into()), ..Wanted::default() };
    assert!(numbers(&show(&world, false, false, said()).1).is_empty());
    let found = numbers(&show(&world, true, false, said()).1);
    assert!(!found.is_empty());

    let one = || Wanted { seq: Some(found[0]), ..Wanted::default() };
    let (_, text) = show(&world, true, false, one());
    assert!(text.contains("{\"n\":4}") && text.contains("leaf hash"), "{text}");
    assert!(!show(&world, false, false, one()).1.contains("{\"n\":4}"));
    let (_, line) = show(&world, true, true, one());
    let value = parse(line.trim_end().as_bytes()).unwrap();
    assert_eq!(value.get("seq").and_then(Value::as_decimal), Some(found[0]));
    let payload = &value.get("payloads").unwrap().as_list().unwrap()[0];
    assert_eq!(payload.get("text").unwrap().as_str(), Some("{\"n\":4}"));
    let hash: Hash = world.ledger.leaves[found[0] as usize].hash;
    assert_eq!(value.get("leaf_hash").unwrap().as_hash(), Some(hash));
}

#[test]
fn a_search_decodes_payloads_and_counts_those_that_it_cannot_open() {
    let dir = TempDir::new().unwrap();
    let mut ledger = Ledger::new(origin());
    ledger.tenant_entry("acme", Some(br#"{"text": "J\u00fcrgen M\u00fcller is ill"}"#));
    ledger.seal(dir.path());
    let search = |keys| {
        let mut options = assent_verifier::Options::new(dir.path(), root_key().public());
        options.payload_keys = keys;
        let wanted = Wanted { text: Some("MÜLLER".into()), ..Wanted::default() };
        let (mut out, mut notices) = (Vec::new(), Vec::new());
        show::run_with_notices(&Task { options: Box::new(options), wanted, json: false }, &mut out, &mut notices)
            .unwrap();
        (numbers(core::str::from_utf8(&out).unwrap()).len(), String::from_utf8(notices).unwrap())
    };
    assert_eq!(search(ledger.keys.clone()), (1, String::new()));
    let (found, notice) = search(Default::default());
    assert!(found == 0 && notice.contains("not searched: 1; no keys"), "{notice}");
}

#[test]
fn what_agents_wrote_stays_text() {
    let dir = TempDir::new().unwrap();
    let mut ledger = Ledger::new(origin());
    ledger.tenant_entry("acme", Some(b"\x1b[2Jgone\n     7  forged"));
    ledger.seal(dir.path());
    let mut options = assent_verifier::Options::new(dir.path(), root_key().public());
    options.payload_keys = ledger.keys.clone();
    let wanted = Wanted { text: Some("gone".into()), ..Wanted::default() };
    let mut out = Vec::new();
    show::run(&Task { options: Box::new(options.clone()), wanted, json: false }, &mut out).unwrap();
    let seq = numbers(core::str::from_utf8(&out).unwrap())[0];
    out.clear();
    let wanted = Wanted { seq: Some(seq), ..Wanted::default() };
    show::run(&Task { options: Box::new(options), wanted, json: false }, &mut out).unwrap();
    let text = String::from_utf8(out).unwrap();
    assert!(text.contains(r"\u{1b}[2Jgone\n     7  forged") && !text.contains('\u{1b}'), "{text}");
}

#[test]
fn of_a_forged_archive_only_the_report_is_shown() {
    let world = world(1);
    crate::support::files::flip(&world.bundle(1, "acme"), 900);
    let (code, text) = show(&world, false, false, Wanted::default());
    assert_eq!(code, 10);
    assert!(text.starts_with("INVALID") && !text.contains("TOOL OR ACTOR"), "{text}");
}
