//! Page format `evidence/1` is exact, and frozen.

use assent_evidence::{PAGE, Proven, Record, Statement, Subject, is_hidden, render};
use assent_ledger::entry::PayloadCommitment;
use assent_ledger::hash::sha256;
use assent_ledger::ids::Time;
use assent_ledger::json::{Value, parse};
use assent_ledger::witness::{AttestationKind, AttestationName};

use crate::support::evidence::Sample;

const ROLES: &str = "input context replacement modified salt accumulate policy_detail output output_redacted justification \
                     refusal constraints message envelope value query items step bundle future";

/// A ledger that has only the given entries, in one run. Nothing is signed: these tests call only the renderer.
struct Draft(Proven, Statement);

impl Draft {
    fn new() -> Draft {
        let sample = Sample::current("run");
        let (mut proven, statement) = (sample.proven(), sample.statement());
        proven.records.truncate(2);
        proven.records.remove(0);
        proven.payloads.clear();
        assert_eq!(proven.records[0].run.clone().map(Subject::Run), Some(statement.selector.subject.clone()));
        Draft(proven, statement)
    }

    fn add(&mut self, kind: &str, body: Value, payloads: &[(&str, &[u8])]) -> &mut Self {
        let seq = self.0.records.last().unwrap().seq + 1;
        let payloads = payloads.iter().map(|(role, bytes)| {
            let commitment = sha256(&[role.as_bytes(), bytes]);
            self.0.payloads.insert(commitment, bytes.to_vec());
            PayloadCommitment {
                commitment,
                content_type: String::new(),
                length: bytes.len() as u64,
                role: (*role).to_owned(),
            }
        });
        let (payloads, leaf) = (payloads.collect(), body.to_bytes().unwrap());
        let (kind, event_id) = (kind.to_owned(), format!("event-{seq}"));
        self.0.records.push(Record { seq, kind, event_id, body, payloads, leaf, ..self.0.records[0].clone() });
        self
    }

    fn html(&self) -> String {
        render(&self.0, &self.1).unwrap().html
    }
}

#[test]
fn the_page_states_votes_conditions_policy_and_redaction() {
    let page = Sample::current("run").page();
    for text in [
        "<code>owner@dunmore.example</code> tried to approve, but this vote did not count.",
        "<code>ada@dunmore.example</code> approved, with conditions.",
        "<dt>Conditions</dt><dd><code>max_amount:700</code>",
        "<dt>Deciding rule</dt><dd><code>payout-limit</code></dd>\n<dt>Policy version</dt>",
        "before redaction</h4>\n<p class=\"absent\"><strong>Withheld.",
        "What the agent was shown, after redaction",
        "3 on this page: 1 allowed, 1 allowed after approval, 1 denied",
    ] {
        assert!(page.contains(text), "{text}");
    }
    assert!(Sample::current("run").files.values().all(|bytes| !String::from_utf8_lossy(bytes).contains("41111111")));
}

#[test]
fn conditions_in_a_payload_are_stated() {
    let page = |counted: bool| {
        let vote = Value::map([("action", Value::str("approve")), ("counted", Value::from(counted))]);
        Draft::new().add("dare.hitl.decision", vote, &[("conditions", b"max_amount:700")]).html()
    };
    assert!(page(true).contains("approved, with conditions."));
    assert!(page(true).contains("<h4>Conditions</h4>\n<pre>\nmax_amount:700</pre>"));
    assert!(page(false).contains("<h4>Conditions (no effect)</h4>"));
}

#[test]
fn format_4_describes_application_events_and_refusals() {
    let mut draft = Draft::new();
    draft.1.format = assent_evidence::PageFormat::EvidenceV4;
    let refused = Value::map([("credential", Value::str("bot")), ("count", Value::Int(3))]);
    draft.add("assent.application.event", Value::map([("type", Value::str("<b>"))]), &[("data", b"v7")]);
    let page = draft.add("assent.request.refused", refused, &[]).html();
    for text in [
        "<dt>Application events</dt><dd>1</dd>",
        "recorded an event of type <code>&lt;b&gt;</code>.",
        "<h4>The event&#39;s data</h4>\n<pre>\nv7</pre>",
        "refused 3 requests of credential <code>bot</code>.",
    ] {
        assert!(page.contains(text), "{text}");
    }
}

#[test]
fn format_4_warns_even_if_no_amount_is_readable() {
    let sample = Sample::load("lifecycle", "run");
    let mut proven = sample.proven();
    proven.payloads.clear();
    assert!(render(&proven, &sample.statement()).unwrap().html.contains("The sums may be incomplete"));
}

#[test]
fn values_are_shown_as_recorded() {
    let deep = "[".repeat(4_000) + &"]".repeat(4_000);
    for (recorded, shown) in [
        (
            r#"{"a":20000000000000000001,"a":1.10}"#,
            "{\n  &quot;a&quot;: 20000000000000000001,\n  &quot;a&quot;: 1.10\n}",
        ),
        (r#"[ {},[ ],"a, \" b"]"#, "[\n  {},\n  [],\n  &quot;a, \\&quot; b&quot;\n]"),
        (r#"["\ud83d\ude00\\u00e4\ud83d\u0022"]"#, "[\n  <bdi>&quot;😀\\\\u00e4\\ud83d\\u0022&quot;</bdi>\n]"),
        ("[1 2]", "[1 2]"),
        ("{} {}", "{} {}"),
        ("\n</pre>\r\u{202e}\u{e0048}", "\n&lt;/pre&gt;<mark>U+000D</mark><mark>U+202E</mark><mark>U+E0048</mark>"),
        (&deep, &deep),
    ] {
        let page = Draft::new().add("a.b", Value::empty_map(), &[("input", recorded.as_bytes())]).html();
        assert!(page.contains(&format!("<pre>\n{shown}</pre>")), "{recorded}");
    }
}

/// Every event type of the vectors, and variants that reach the remaining sentences.
fn events() -> Vec<(String, Value)> {
    let lines =
        include_str!("../../../testdata/evidence/events.jsonl").lines().map(|line| parse(line.as_bytes()).unwrap());
    let event =
        |line: Value| (line.get("type").unwrap().as_str().unwrap().to_owned(), line.get("body").unwrap().clone());
    lines.map(event).collect()
}

#[test]
fn recorded_text_stays_text_in_every_field() {
    fn poison(value: &Value) -> Value {
        match value {
            Value::Map(fields) => Value::map(fields.iter().map(|(key, value)| (key.clone(), poison(value)))),
            Value::List(items) => Value::list(items.iter().map(poison)),
            _ if value.as_str().is_some() => Value::str("<img>\u{202e}"),
            _ => value.clone(),
        }
    }
    let mut draft = Draft::new();
    "<img>\u{202e}".clone_into(&mut draft.1.reason);
    for (kind, body) in events() {
        draft.add(&kind, poison(&body), &[("<img>", "<img>\u{202e}".as_bytes())]);
    }
    let page = draft.html();
    assert!(page.contains("&lt;img&gt;") && !page.contains("<img") && !page.contains('\u{202e}'));
}

/// The pages of a period without an end, and of a period without entries.
fn partial_periods() -> String {
    let sample = Sample::current("period");
    let (mut open, mut empty) =
        (Draft(sample.proven(), sample.statement()), Draft(sample.proven(), sample.statement()));
    let until = open.1.selector.until.take().unwrap();
    open.0.records.retain(|record| record.time < until);
    let last = open.0.records.last().unwrap();
    empty.0.records.retain(|record| (last.tseq..=last.tseq + 1).contains(&record.tseq));
    empty.1.selector.since = Some(Time(last.time.0 + 1));
    open.0.payloads.clear();
    empty.0.payloads.clear();
    open.html() + &empty.html()
}

/// A difference means that existing directories no longer verify. Add a page format instead of changing the digest.
#[test]
fn the_format_is_frozen() {
    let mut draft = Draft::new();
    for (kind, body) in events() {
        draft.add(&kind, body, &[]);
    }
    let roles: Vec<(&str, &[u8])> = ROLES.split(' ').map(|role| (role, role.as_bytes())).collect();
    let long = "ä".repeat(5_001);
    draft.add("a.b", Value::map([("codes", Value::list((0..1_000).map(Value::Int)))]), &roles);
    draft.add("a.b", Value::empty_map(), &[("output", b"\xff"), ("input", b""), ("step", long.as_bytes())]);
    for kind in [AttestationKind::Cosigned, AttestationKind::Timestamp] {
        let name = AttestationName::of(draft.0.checkpoint.size, kind, b"");
        draft.0.attestations.insert(name);
        draft.1.attestations.insert(name, Time(1_800_000_000_000_000));
    }
    let page = draft.html() + &partial_periods();
    assert!(page.contains("-CAfile CERTIFICATE -attime 1800000000 -digest "));
    let hidden: String = ('\0'..=char::MAX).filter(|c| is_hidden(*c)).collect();
    let dir = std::path::Path::new(env!("CARGO_TARGET_TMPDIR"));
    std::fs::write(dir.join(PAGE), &page).unwrap();
    let digest = sha256(&[page.as_bytes(), hidden.as_bytes()]).to_string();
    assert_eq!(
        digest,
        "6f216191c6cacc8f417a59a0e74337954d39f86897ecf9621c0b4703ea1d993a",
        "the page is in {}",
        dir.display()
    );
}
