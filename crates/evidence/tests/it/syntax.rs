//! The texts that an auditor writes: periods and assertions.

use assent_evidence::report::{Assertion, calendar_name, calendar_period, parse_assertions};

#[test]
fn calendar_periods_are_half_open_and_in_utc() {
    for (name, since, until) in [
        ("2026", "2026-01-01", "2027-01-01"),
        ("2026-Q1", "2026-01-01", "2026-04-01"),
        ("2026-Q4", "2026-10-01", "2027-01-01"),
        ("2028-02", "2028-02-01", "2028-03-01"),
        ("2026-12-31", "2026-12-31", "2027-01-01"),
    ] {
        let (start, end) = calendar_period(name).unwrap();
        assert_eq!(
            [start, end].map(|time| time.to_string()),
            [since, until].map(|day| format!("{day}T00:00:00.000000Z"))
        );
        assert_eq!(calendar_name(start, end).as_deref(), Some(name));
    }
    for name in ["", "26", "2026-Q5", "2026-13", "2026-02-30", "2026-1", "2026Q4", "1969", "9999", "9999-12-31", "202é"]
    {
        assert_eq!(calendar_period(name), None, "{name}");
    }
}

#[test]
fn the_sentence_states_every_clause() {
    let text = r#"never ran  except by agent "ops bot" despite verdict deny in environment prod by agent a* tool pay with fewer than 2 approvers where n > 1"#;
    assert_eq!(
        text.parse::<Assertion>().unwrap().sentence(|name| format!("[{name}]")),
        "No call to tool [pay] by any agent matching [a*] in environment [prod] where [n > 1] ran with fewer than 2 approvers \
         despite the policy verdict [deny], except by agent [ops bot]."
    );
}

#[test]
fn the_sentence_names_memory_events_and_end_users() {
    for (text, sentence) in [
        ("never ran despite verdict deny", "No call or memory access ran despite the policy verdict [deny]."),
        ("never ran for end user a", "No call for end user [a] ran."),
        ("never ran except for end user a*", "No call ran, except for any end user matching [a*]."),
        ("never allowed memory write in namespace n", "No memory write in namespace [n] was allowed."),
        (
            "never recorded event deploy on target db with outcome success except by actor ci",
            "No application event of type [deploy] on target [db] was recorded with the outcome [success], except by actor [ci].",
        ),
    ] {
        assert_eq!(text.parse::<Assertion>().unwrap().sentence(|name| format!("[{name}]")), sentence);
    }
}

#[test]
fn a_malformed_assertion_is_refused_with_its_line() {
    for (text, reason) in [
        ("no payout ran", "starts with `never requested`"),
        ("never ran tool", "expected a name after `tool`"),
        ("never ran tool a,b", "takes one name"),
        ("never ran tool “a”", "typographic"),
        ("never ran tool ‘a’", "typographic"),
        ("never ran by agent a–b", "typographic"),
        ("never ran tool 'a'", "takes one name"),
        ("never ran tool \"a", "is not closed"),
        ("never ran tool a tool b", "specified twice"),
        ("never ran tool a or b", "found `or`"),
        ("never ran with fewer than 0 approvers", "from 1 to 16"),
        ("never ran despite verdict denied", "expected `deny` or `escalate`"),
        ("never requested with fewer than 2 approvers", "require `never allowed`"),
        ("never ran where amount > 1 by agent x", "in the condition"),
        ("never ran where", "in the condition"),
        ("never ran memory", "after `memory`"),
        ("never ran memory write tool a", "expected `in namespace`"),
        ("never ran memory write for end user a", "found `for`"),
        ("never ran memory write with fewer than 2 approvers", "found `with`"),
        ("never ran memory read where a = 1", "`memory write`"),
        ("never ran memory write despite verdict escalate", "never escalated"),
        ("never recorded event", "expected a name after `event`"),
        ("never recorded event where", "or `*` for any"),
        ("never recorded event * with outcome ok", "after `with outcome`"),
        ("never recorded event * by agent a", "expected `by actor`"),
        ("never ran tool pay\u{200b}", "U+200B"),
    ] {
        let error = parse_assertions(&format!("# comment\r\n\r\n{text}\r\n")).unwrap_err().to_string();
        assert!(error.starts_with("line 3: ") && error.contains(reason), "{text}: {error}");
    }
    assert!(parse_assertions("# only a comment").is_err() && parse_assertions(&"never ran\n".repeat(21)).is_err());
}

#[test]
fn every_kind_of_line_end_ends_a_comment() {
    for end in ["\r", "\u{85}", "\u{2028}", "\u{2029}"] {
        let text = format!("never ran tool a\n# comment{end}never ran despite verdict DENY");
        assert_eq!(parse_assertions(&text).unwrap().len(), 2, "{end:?}");
    }
}
