//! Signed approvals, against nodes that sign whatever they like and a preparer who omits entries. `testdata/evidence/make-signed.sh` made
//! the genuine entries.

use assent_evidence::{Record, SignatureAudit, kind, render};
use assent_ledger::ids::TenantId;
use assent_ledger::json::Value;
use assent_ledger::signing::{ApproverKey, Authority, SignersChanged};
use assent_verifier::{Kind, Report, Verdict, args, verify};
use tempfile::TempDir;

use crate::saved_state::Auditor;
use crate::support::aged::PAST;
use crate::support::evidence::Sample;
use crate::support::ledger_builder::{Ledger, created, root_key};
use crate::support::report::expect;

fn sample(name: &str) -> Sample {
    Sample::load("evidence-3", name)
}

/// The place of the `nth` entry of a type, or with an action.
fn find(records: &[Record], name: &str, nth: usize) -> usize {
    (0..records.len()).filter(|at| records[*at].kind == name || records[*at].text("action") == name).nth(nth).unwrap()
}

fn set(records: &mut [Record], (name, nth): (&str, usize), field: &str, value: impl Into<Value>) {
    let record = &mut records[find(records, name, nth)];
    record.body = record.body.clone().with(field, value);
}

fn pin(records: &[Record], action: &str) -> String {
    let key = ApproverKey::from_value(records[find(records, action, 0)].body.get("key").unwrap()).unwrap();
    format!("--approver-key=bank={}", key.fingerprint())
}

/// Verifies an archive in which a quorum has sealed these entries, at the same distances.
fn verify_sealed(records: &[Record], options: &[&str]) -> Report {
    verify_after_expiry(None, records, options)
}

/// The same after an earlier entry of the tenant, of this type, has expired.
fn verify_after_expiry(expired: Option<&str>, records: &[Record], options: &[&str]) -> Report {
    let dir = TempDir::new().unwrap();
    seal(&dir, expired, records, None);
    let key = root_key().public().to_string();
    let words = [&[dir.path().to_str().unwrap(), "--root-key", &key], options].concat();
    let Ok(args::Command::Verify { options, .. }) = args::parse(words.into_iter().map(str::to_owned)) else { panic!() };
    verify(&options).unwrap()
}

/// Writes the archive. With an auditor, it seals as often as the distances allow, and the auditor verifies each new span.
fn seal(dir: &TempDir, expired: Option<&str>, records: &[Record], auditor: Option<&Auditor>) {
    let tenant = TenantId::new("bank").unwrap();
    let genesis = created(records[0].origin.parse().unwrap());
    let mut ledger = Ledger::begun_at(genesis.origin.clone(), genesis.to_value(), PAST);
    if let Some(kind) = expired {
        (ledger.kernel_version, ledger.classes) = (12, [(ledger.opaque(&tenant), 1)].into());
        ledger.append(&tenant, kind, Value::empty_map(), &[]);
        std::fs::remove_file(ledger.seal(dir.path()).join("pack-1")).unwrap();
    }
    let shift = 100;
    for record in records {
        if let Some(auditor) = auditor.filter(|_| ledger.head.size.0 + 2 <= record.seq + shift) {
            ledger.seal(dir.path());
            auditor.verify(dir, &[]);
        }
        while ledger.head.size.0 < record.seq + shift {
            ledger.time -= 1_000;
            ledger.tenant_entry("other", None);
        }
        let mut body = record.body.clone();
        if let Some(seq) = body.get("decision").and_then(Value::as_decimal) {
            body = body.with("decision", Value::decimal(seq + shift));
        }
        // This archive has another root key.
        if let Ok(change @ SignersChanged { authority: Authority::Root(_), .. }) = SignersChanged::from_value(&body) {
            let statement = change.change.statement(&ledger.origin, &tenant, &change.previous);
            body = body.with("root_signature", Value::hex(&root_key().sign(statement.as_bytes())));
        }
        ledger.time = ledger.time.max(record.time.0) - 1_000;
        ledger.append(&tenant, &record.kind, body, &[]);
    }
    ledger.seal(dir.path());
}

#[test]
fn a_recovery_is_reported_and_breaks_a_pin() {
    let (period, records) = (sample("period"), sample("period").proven().records);
    let (first, recovered) = (pin(&records, "enrol"), pin(&records, "recover"));
    let elsewhere = first.replace("bank", "other");
    let cases: [(&[&str], _); 5] = [
        (&[], Verdict::Valid),
        (&[&first, &recovered], Verdict::Valid),
        (&[&first], Verdict::Untrusted),
        (&[&recovered], Verdict::Untrusted),
        (&[&elsewhere], Verdict::Untrusted),
    ];
    for (options, verdict) in cases {
        let (report, (found, text)) = (verify_sealed(&records, options), period.verify(options));
        assert_eq!((report.verdict, found), (verdict, Some(verdict)), "{}{text}", report.to_text());
        assert!(report.findings.iter().any(|finding| finding.kind == Kind::ApproverKeysRecovered));
        assert_eq!(report.coverage.signatures["bank"].signed_votes, 4);
    }
    period.expect(Verdict::Valid, "the root key replaced all approvers' keys");
    assert_eq!(sample("run").verify(&[&first]).0, Some(Verdict::Valid));
    assert_eq!(Sample::current("run").verify(&[&first]).0, Some(Verdict::Untrusted));
}

#[test]
fn signatures_are_checked_after_expiry_while_their_keys_remain() {
    let mut records = sample("period").proven().records;
    let (first, recovered) = (pin(&records, "enrol"), pin(&records, "recover"));
    let report = verify_after_expiry(Some(kind::DECISION), &records, &[&first, &recovered]);
    assert_eq!((report.verdict, report.coverage.signatures["bank"].signed_votes), (Verdict::Valid, 4));
    let mut forged = records.clone();
    set(&mut forged, (kind::SIGNATURE, 0), "tool", "other");
    assert_eq!(verify_after_expiry(Some(kind::DECISION), &forged, &[]).verdict, Verdict::Invalid);

    records.remove(find(&records, "enrol", 1));
    for (options, verdict) in [(&[][..], Verdict::Valid), (&[first.as_str()], Verdict::Untrusted)] {
        let report = verify_after_expiry(Some(kind::SIGNERS), &records, options);
        let text = report.to_text();
        assert!(report.verdict == verdict && text.contains("a change of their keys has expired"), "{text}");
    }
}

/// Appends copies of entries.
fn repeat(records: &mut Vec<Record>, places: std::ops::RangeInclusive<usize>) {
    for at in places {
        records.push(Record { seq: records.last().unwrap().seq + 1, ..records[at].clone() });
    }
}

#[test]
fn a_quorum_cannot_forge_an_approval() {
    type Forgery = fn(&mut Vec<Record>);
    const REQUESTED: (&str, usize) = ("assent.approval.requested", 0);
    let cases: [(Forgery, &str); 13] = [
        (|all| drop(all.remove(find(all, kind::SIGNATURE, 0))), "none follows"),
        (|all| set(all, (kind::SIGNATURE, 0), "tool", "other"), "does not match"),
        (|all| set(all, (kind::VOTE, 1), "approver", "cy"), "not for the vote"),
        (|all| set(all, REQUESTED, "expires", "9999999999999999"), "another call, policy or expiry"),
        (|all| set(all, REQUESTED, "required", 3_u32), "fewer signed votes"),
        (|all| set(all, (kind::DECISION, 1), "tool", "other"), "not the one that approvers signed"),
        (|all| drop(all.remove(find(all, "revoke", 0))), "is missing"),
        (
            |all| set(all, ("enrol", 1), "key", ApproverKey::ed25519("ben", &root_key().public()).to_value()),
            "does not match",
        ),
        (|all| drop(all.remove(find(all, "authorize", 0))), "no enrolled key authorized"),
        (|all| set(all, ("assent.bundle.runtime", 0), "runtime", "1".repeat(64)), "no enrolled key authorized"),
        (
            |all| {
                let at = find(all, "assent.signers.demand", 0);
                repeat(all, at..=at);
                set(all, ("assent.signers.demand", 1), "demanded", false);
            },
            "without the activation",
        ),
        (
            |all| {
                let at = find(all, kind::SIGNATURE, 3);
                repeat(all, at - 1..=at);
            },
            "used before",
        ),
        (
            |all| {
                let (at, earlier) = (find(all, kind::REDEMPTION, 0), all[find(all, kind::DECISION, 3)].seq);
                repeat(all, at..=at);
                set(all, (kind::REDEMPTION, 1), "decision", Value::decimal(earlier));
            },
            "second execution",
        ),
    ];
    let genuine = sample("period").proven().records;
    for (forge, cause) in cases {
        let mut records = genuine.clone();
        forge(&mut records);
        let report = verify_sealed(&records, &[]);
        let is_found = report.decisive().is_some_and(|it| it.kind == Kind::ApprovalForged && it.detail.contains(cause));
        assert!(is_found, "{cause}: {}", report.to_text());
        expect(verify_continuously(&records), 10, &[cause]);
    }
    expect(verify_continuously(&genuine), 0, &["were not reread", "bank: 4 signed votes"]);
}

/// Leaves space for a seal before each entry, unless it has to follow its predecessor directly.
fn verify_continuously(records: &[Record]) -> (u8, String) {
    let (dir, auditor, mut spread) = (TempDir::new().unwrap(), Auditor::new(), records.to_vec());
    let follows = |record: &&Record| [kind::SIGNATURE, kind::SIGNERS_DEMAND].contains(&&*record.kind);
    let moved = |seq: u64| seq + 2 * records.iter().filter(|it| it.seq <= seq && !follows(it)).count() as u64;
    for record in &mut spread {
        record.seq = moved(record.seq);
        if let Some(seq) = record.body.get("decision").and_then(Value::as_decimal) {
            record.body = record.body.clone().with("decision", Value::decimal(moved(seq)));
        }
    }
    seal(&dir, None, &spread, Some(&auditor));
    auditor.verify(&dir, &[])
}

#[test]
fn a_quorum_counts_linked_subjects_once_and_no_disabled_voter() {
    let subject = |name: &str| Value::map([("subject", Value::str(name))]);
    let link = |one, other: &str| (kind::PERSON_LINKED, subject(one).with("other", other));
    let sign_in = (kind::CREDENTIAL_EXCHANGED, subject("ada").with("linked", Value::list([Value::str("ben")])));
    let unlink = |name| (kind::PERSON_UNLINKED, subject(name));
    let (disable, enable) = ((kind::PRINCIPAL_DISABLED, subject("ada")), (kind::PRINCIPAL_ENABLED, subject("ada")));
    let genuine = sample("period").proven().records;
    // Before the tenant's first key, and between the signed votes of `ada` and `ben`.
    let (first, between) = (0, find(&genuine, kind::SIGNATURE, 0) + 1);
    for (at, changes, verdict) in [
        (first, vec![link("ada", "ben")], Verdict::Invalid),
        (first, vec![sign_in], Verdict::Invalid),
        (between, vec![link("ada", "x"), link("x", "ben"), unlink("x")], Verdict::Invalid),
        (first, vec![link("ada", "ben"), unlink("ben"), link("ada", "x")], Verdict::Valid),
        (first, vec![disable.clone()], Verdict::Invalid),
        (first, vec![disable.clone(), enable.clone()], Verdict::Valid),
        (between, vec![disable.clone(), enable], Verdict::Invalid),
        (genuine.len() - 1, vec![disable], Verdict::Valid),
    ] {
        let (mut records, described) = (genuine.clone(), format!("{changes:?}"));
        records[at..].iter_mut().for_each(|record| record.seq += changes.len() as u64);
        for (offset, (kind, body)) in changes.into_iter().enumerate() {
            let seq = genuine[at].seq + offset as u64;
            records.insert(at + offset, Record { seq, kind: kind.to_owned(), body, ..genuine[at].clone() });
        }
        let report = verify_sealed(&records, &[]);
        let found = (report.verdict, report.to_text().contains("fewer signed votes"));
        assert_eq!(found, (verdict, verdict == Verdict::Invalid), "{described}: {}", report.to_text());
    }
}

#[test]
fn a_signed_approval_cannot_be_used_after_its_withdrawal() {
    let mut records = Sample::load("lifecycle", "period").proven().records;
    assert_eq!(verify_sealed(&records, &[]).verdict, Verdict::Valid);
    let (at, approval) = (find(&records, kind::REDEMPTION, 0), records[find(&records, kind::VOTE, 0)].text("approval"));
    let denial = &records[find(&records, "deny", 0)];
    let denial =
        Record { time: records[at].time, body: denial.body.clone().with("approval", approval), ..denial.clone() };
    let redemption = records[at].clone();
    records.truncate(at);
    records.extend([Record { seq: redemption.seq, ..denial }, Record { seq: redemption.seq + 1, ..redemption }]);
    assert!(verify_sealed(&records, &[]).to_text().contains("after it was denied or withdrawn"));
}

#[test]
fn a_preparer_cannot_omit_a_key_change_or_a_signature() {
    let genuine = sample("run");
    assert!(genuine.page().contains("exactly those that were signed") && !genuine.page().contains("Not compared"));
    for record in genuine.proven().records.iter().filter(|record| SignatureAudit::begins_with(&record.kind)) {
        let mut forged = genuine.clone();
        forged.remove_entry(record.seq);
        forged.render().sign(9).expect(Verdict::Invalid, "entry ");
    }
}

#[test]
fn content_is_compared_with_the_signatures_or_marked() {
    let period = sample("period");
    let (genuine, statement) = (period.proven(), period.statement());
    let rendered = |(name, nth), role: &str, bytes: Option<&[u8]>| {
        let mut proven = genuine.clone();
        let payload = genuine.records[find(&genuine.records, name, nth)].payloads.iter().find(|it| it.role == role);
        proven.payloads.remove(&payload.unwrap().commitment);
        proven.payloads.extend(bytes.map(|bytes| (payload.unwrap().commitment, bytes.to_vec())));
        render(&proven, &statement)
    };
    let (decision, vote) = (kind::DECISION, kind::VOTE);
    for (entry, role) in
        [((vote, 1), "modified"), ((vote, 2), "conditions"), ((decision, 2), "input"), ((decision, 3), "input")]
    {
        assert!(rendered(entry, role, Some(b"{}")).unwrap_err().to_string().contains("other arguments"), "{entry:?}");
        assert!(rendered(entry, role, None).unwrap().html.contains("Not compared"), "{entry:?}");
    }
    assert_eq!(rendered((decision, 1), "replacement", Some(b"{}")).unwrap().altered.len(), 1);
}
