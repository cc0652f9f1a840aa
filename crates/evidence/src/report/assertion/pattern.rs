//! Name patterns, in which `*` matches any text.

use assent_calls::normalized;

/// Whether the whole name matches.
pub fn matches(pattern: &str, name: &str) -> bool {
    let mut parts = pattern.split('*');
    let Some(rest) = parts.next().and_then(|start| name.strip_prefix(start)) else { return false };
    let Some(end) = parts.next_back() else { return rest.is_empty() };
    let rest = parts.try_fold(rest, |rest, part| rest.split_once(part).map(|(_, after)| after));
    rest.is_some_and(|rest| rest.ends_with(end))
}

/// Whether free text matches, such as an end user or an event's target. It is compared as a policy compares text.
pub fn matches_text(pattern: &str, text: &str) -> bool {
    matches(&normalized(pattern), &normalized(text))
}

/// Whether a tool's recorded name matches, as it is or with its `#XX` escapes decoded.
pub fn matches_tool(pattern: &str, name: &str) -> bool {
    matches(pattern, name) || (name.contains('#') && matches(pattern, &String::from_utf8_lossy(&decoded(name))))
}

/// Whether a name would match if case and punctuation were ignored, or might if it had not been shortened.
pub fn resembles(pattern: &str, name: &str) -> bool {
    // Next to a star, punctuation delimits: `shell.*` resembles `shell_run`, but not `shellcheck`.
    let separator = if pattern.contains('*') { "-" } else { "" };
    let fold = |text: &str| {
        let words = text.split(|c: char| !c.is_alphanumeric() && c != '*').filter(|word| !word.is_empty());
        words.collect::<Vec<_>>().join(separator).to_uppercase()
    };
    let (folded, whole) = (fold(pattern), decoded(name));
    matches(&folded, &fold(name))
        || matches(&folded, &fold(&String::from_utf8_lossy(&whole)))
        || name.split_once("#00").is_some_and(|(start, _)| may_continue(pattern, start))
}

/// Whether a tool whose long name was cut after `start` may match.
fn may_continue(pattern: &str, start: &str) -> bool {
    let cut_escape = start.rsplit_once('#').filter(|(_, digits)| digits.len() < 2);
    let start = decoded(cut_escape.map_or(start, |(before, _)| before));
    pattern.as_bytes().starts_with(&start)
        || pattern.split_once('*').is_some_and(|(literal, _)| start.starts_with(literal.as_bytes()))
}

/// The inverse of the SDK's `policy_name`, which escapes `#` and the bytes outside the ledger's alphabet.
fn decoded(name: &str) -> Vec<u8> {
    let digit = |byte: u8| char::from(byte).to_digit(16).filter(|_| !byte.is_ascii_lowercase());
    let escape = |text: &[u8]| {
        let [b'#', high, low, ..] = text else { return None };
        let byte = u8::try_from(digit(*high)? * 16 + digit(*low)?).ok()?;
        (!byte.is_ascii_alphanumeric() && !b"._:/@-".contains(&byte)).then_some(byte)
    };
    let (mut bytes, mut rest) = (Vec::new(), name.as_bytes());
    while let Some(first) = rest.first() {
        let escaped = escape(rest);
        bytes.push(escaped.unwrap_or(*first));
        rest = rest.get(if escaped.is_some() { 3 } else { 1 }..).unwrap_or_default();
    }
    bytes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_star_matches_more_than_itself() {
        for (pattern, name) in [("pay", "pay"), ("*", ""), ("pay*", "pay.send"), ("a*b*c", "abbc"), ("*.rm", "fs.rm")] {
            assert!(matches(pattern, name), "{pattern} {name}");
        }
        for (pattern, name) in [("pay", "payout"), ("pay", "repay"), ("a*a", "a"), ("a*b*b", "ab"), ("p.y", "pay")] {
            assert!(!matches(pattern, name), "{pattern} {name}");
        }
    }
}
