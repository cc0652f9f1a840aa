//! Every accepted spelling of a time or a duration has the right value, and no other text is accepted.
#![allow(clippy::unwrap_used, reason = "tests")]

use std::time::Duration;

use assent_ledger::ids::Time;
use assent_time::{ParseError, Unit, parse_duration, parse_in, parse_time, with_readable_times};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

const NOW: Time = Time(1_800_000_000_000_000);
const DAY: u64 = 86_400_000_000;

fn time(text: &str) -> String {
    parse_time(text, NOW).unwrap().to_string()
}

#[test]
fn timestamps_dates_and_ages_are_parsed() {
    for (text, expected) in [
        // The examples of RFC 3339, section 5.8.
        ("1985-04-12T23:20:50.52Z", "1985-04-12T23:20:50.520000Z"),
        ("1996-12-19T16:39:57-08:00", "1996-12-20T00:39:57.000000Z"),
        ("1990-12-31T15:59:60-08:00", "1991-01-01T00:00:00.000000Z"),
        ("1937-01-01T12:00:27.87+00:20", "1970-01-01T00:00:00.000000Z"),
        ("1969-12-31T23:30:00-01:00", "1970-01-01T00:30:00.000000Z"),
        ("9999-12-31T23:59:59-01:00", "9999-12-31T23:59:59.999999Z"),
        ("2024-02-29", "2024-02-29T00:00:00.000000Z"),
        ("2026-01-02Z", "2026-01-02T00:00:00.000000Z"),
        ("2026-01-02T03:04", "2026-01-02T03:04:00.000000Z"),
        ("2026-01-02t03:04:05z", "2026-01-02T03:04:05.000000Z"),
        ("2026-01-02 03:04:05+0530", "2026-01-01T21:34:05.000000Z"),
        ("2026-01-02 03:04:05+01", "2026-01-02T02:04:05.000000Z"),
        ("2026-01-02T03:04:05.000006000Z", "2026-01-02T03:04:05.000006Z"),
        ("2026-01-02T03:04:05.999999001Z", "2026-01-02T03:04:06.000000Z"),
        ("1h30m", "2027-01-15T06:30:00.000000Z"),
        ("18446744073709551615d", "1970-01-01T00:00:00.000000Z"),
    ] {
        assert_eq!(time(text), expected, "{text}");
    }
}

#[test]
fn other_text_is_not_a_time() {
    let dates = ["", "7", "h", "-1h", "+1h", "1é", "yesterday", "2026-02-30", "2100-02-29", "2026-1-2", "+026-01-02"];
    let clocks = ["T", "T03", "T24:00", "T03:60", "T03:04:61", "T3:04", "T03:04.5", "T03:04:05.", "T03:04:05.é", "x"];
    let offsets = ["+", "+1", "+24:00", "+01:60", "+01:", "+01:00Z", "ZZ", " UTC"];
    let clocks = clocks.map(|clock| format!("2026-01-02{clock}"));
    let offsets = offsets.map(|offset| format!("2026-01-02T03:04:05{offset}"));
    for text in dates.map(str::to_owned).iter().chain(&clocks).chain(&offsets) {
        assert_eq!(parse_time(text, NOW), Err(ParseError::Time), "{text}");
    }
}

#[test]
fn durations_need_units_in_descending_order() {
    for (text, seconds) in [("90m", 5_400), ("12H", 43_200), (" 7 d", 604_800), ("1w 1s", 604_801), ("2000ms", 2)] {
        assert_eq!(parse_duration(text), Ok(Duration::from_secs(seconds)), "{text}");
    }
    for text in ["", "7", "d", "7ä", "1h30", "30m1h", "1h1h", "1.5h", "1y", "1M", "1 2h"] {
        assert_eq!(parse_duration(text), Err(ParseError::Duration), "{text}");
    }
}

#[test]
fn a_count_is_never_rounded_or_wrapped() {
    assert_eq!(parse_in("2d", Unit::Hours, 1..=48), Ok(48));
    let error = |text, unit| parse_in(text, unit, 1..=48).unwrap_err().to_string();
    assert_eq!(error("36h", Unit::Days), "expected a whole number of days, or a duration such as 30d or 52w");
    for text in ["0", "49s", "18446744073709551617", "18446744073709551615w"] {
        assert_eq!(error(text, Unit::Seconds), "expected 1 to 48 seconds", "{text}");
    }
}

#[test]
fn decimal_times_in_a_body_become_timestamps() {
    let others = r#""expires":"never","note":"\"expires\":\"5\"","seq":"5""#;
    let body = format!(r#"{{"effects":{{"expires":"5","token_expires":"1800000000000000"}},{others}}}"#);
    let times = r#""expires":"1970-01-01T00:00:00.000005Z","token_expires":"2027-01-15T08:00:00.000000Z""#;
    assert_eq!(with_readable_times(&body), format!(r#"{{"effects":{{{times}}},{others}}}"#));
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn every_offset_names_the_same_instant(micros in DAY..Time::MAX.0 - DAY, minutes in -1_439i64..=1_439) {
        let local = Time(micros.checked_add_signed(minutes * 60_000_000).unwrap()).to_string();
        let offset = format!("{}{:02}:{:02}", if minutes < 0 { '-' } else { '+' }, minutes.abs() / 60, minutes.abs() % 60);
        prop_assert_eq!(parse_time(&local.replace('Z', &offset), NOW), Ok(Time(micros)));
    }

    #[test]
    fn a_date_is_its_midnight(micros in 0..=Time::MAX.0) {
        let text = Time(micros).to_string();
        prop_assert_eq!(parse_time(text.split('T').next().unwrap(), NOW), Ok(Time(micros - micros % DAY)));
    }

    #[test]
    fn the_parts_of_a_duration_add_up(parts in any::<[u16; 4]>()) {
        let [d, h, m, s] = parts.map(u64::from);
        let (text, seconds) = (format!("{d}d{h}h{m}m{s}s"), ((d * 24 + h) * 60 + m) * 60 + s);
        prop_assert_eq!(parse_in(&text, Unit::Seconds, 0..=u64::MAX), Ok(seconds));
        prop_assert_eq!(parse_time(&text, NOW), Ok(Time(NOW.0.saturating_sub(seconds * 1_000_000))));
    }

    #[test]
    fn a_bare_number_is_in_the_unit_of_its_flag(number: u64) {
        for unit in [Unit::Milliseconds, Unit::Seconds, Unit::Hours, Unit::Days] {
            prop_assert_eq!(parse_in(&number.to_string(), unit, 0..=u64::MAX), Ok(number));
        }
    }

    #[test]
    fn any_text_gives_an_error_or_a_printable_time(text in "(2026-01-02)?[-+:. 0-9TZdhmsé]{0,24}") {
        if let Ok(time) = parse_time(&text, NOW) {
            prop_assert_eq!(time.to_string().parse::<Time>().ok(), Some(time));
        }
    }
}
