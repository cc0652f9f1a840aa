//! A directory has the entries that give its voters their names, and no others.

use assent_evidence::{Record, VoterNames, kind};
use assent_ledger::ids::Time;
use assent_ledger::json::Value;

/// An entry from words such as `link ada ben`.
fn record((seq, line): (usize, &str)) -> Record {
    let words: Vec<&str> = line.split(' ').collect();
    let subject = Value::map([("subject", Value::str(words[1]))]);
    let (kind, body) = match words[0] {
        "name" => (kind::PERSON_NAMED, subject),
        "link" => (kind::PERSON_LINKED, subject.with("other", words[2])),
        "unlink" => (kind::PERSON_UNLINKED, subject),
        "sign-in" => (kind::CREDENTIAL_EXCHANGED, subject.with("linked", Value::list(words[2..].iter().copied()))),
        _ => (kind::VOTE, Value::map([("approver", Value::str(words[1]))])),
    };
    let (origin, tenant, event_id, run, actor, payloads, leaf) = Default::default();
    let (seq, time, kind) = (seq as u64, Time(0), kind.to_owned());
    Record { seq, tseq: seq, time, origin, tenant, kind, event_id, run, actor, body, payloads, leaf }
}

#[test]
fn a_voter_has_the_last_name_of_any_linked_subject() {
    let cases: [(&str, &[u64]); 7] = [
        ("name a, name a, name b, vote a, name a", &[1]),
        ("name a, sign-in b, sign-in b a, sign-in c d, vote b", &[0, 2]),
        ("name b, name a, link a b, vote b", &[1, 2]),
        ("name a, link a b, name b, vote b", &[2]),
        ("name a, link a b, link b c, unlink b, vote c", &[0, 1, 2, 3]),
        ("name a, link a b, vote b, unlink b, name a, vote b", &[0, 1, 3]),
        ("name a, link a b, unlink a, vote b", &[]),
    ];
    for (history, expected) in cases {
        let all: Vec<Record> = history.split(", ").enumerate().map(record).collect();
        let needed: Vec<Record> = VoterNames::new(&all, &all).entries().cloned().collect();
        // The renderer sees only what the maker selected, and must need all of it.
        for known in [&all, &needed] {
            let positions: Vec<u64> = VoterNames::new(known, &all).entries().map(|record| record.seq).collect();
            assert_eq!(positions, expected, "{history}");
        }
    }
}
