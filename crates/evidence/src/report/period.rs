//! Calendar periods in UTC: `2026`, `2026-Q4`, `2026-12` and `2026-12-24`.

use assent_ledger::ids::Time;

const DAY_MICROS: u64 = 86_400_000_000;

/// The start of a calendar period and the start of the next.
pub fn calendar_period(name: &str) -> Option<(Time, Time)> {
    let midnight = |date: &str| Time::parse(format!("{date}T00:00:00.000000Z").as_bytes());
    let month = |months: u64| midnight(&format!("{:04}-{:02}-01", months / 12, months % 12 + 1));
    let (year, rest) = name.split_at_checked(4)?;
    let january = midnight(&format!("{year}-01-01"))?.months();
    let (first, length) = match rest.as_bytes() {
        [] => (january, 12),
        [b'-', b'Q' | b'q', quarter @ b'1'..=b'4'] => (january + 3 * u64::from(quarter - b'1'), 3),
        [_, _, _] => (midnight(&format!("{name}-01"))?.months(), 1),
        _ => return midnight(name).map(|day| (day, Time(day.0 + DAY_MICROS))).filter(|(_, end)| *end <= Time::MAX),
    };
    month(first).zip(month(first + length))
}

/// The name of the calendar period with exactly these bounds.
pub fn calendar_name(since: Time, until: Time) -> Option<String> {
    let text = since.to_string();
    let start = |length: usize| text.get(..length).unwrap_or_default().to_owned();
    let quarter = format!("{}-Q{}", start(4), since.months() % 12 / 3 + 1);
    [start(4), quarter, start(7), start(10)].into_iter().find(|name| calendar_period(name) == Some((since, until)))
}
