//! Name patterns, in which `*` matches any text.

/// Whether the whole name matches.
pub fn matches(pattern: &str, name: &str) -> bool {
    let mut parts = pattern.split('*');
    let Some(rest) = parts.next().and_then(|start| name.strip_prefix(start)) else { return false };
    let Some(end) = parts.next_back() else { return rest.is_empty() };
    let rest = parts.try_fold(rest, |rest, part| rest.split_once(part).map(|(_, after)| after));
    rest.is_some_and(|rest| rest.ends_with(end))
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
