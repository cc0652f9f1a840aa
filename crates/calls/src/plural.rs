//! Counts in the messages of the command line and the verifier.

use std::fmt::Display;

/// A number with the matching form of a noun whose plural ends in -s, or of "entry".
pub fn counted(count: impl Display, noun: &str) -> String {
    let plural = noun.strip_suffix("entry").map_or_else(|| format!("{noun}s"), |prefix| format!("{prefix}entries"));
    counted_as(count, noun, &plural)
}

/// A number with the matching form of a phrase.
pub fn counted_as(count: impl Display, singular: &str, plural: &str) -> String {
    let count = count.to_string();
    format!("{count} {}", if count == "1" { singular } else { plural })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_noun_agrees_with_its_number() {
        assert_eq!([0, 1, 11].map(|count| counted(count, "node")), ["0 nodes", "1 node", "11 nodes"]);
        assert_eq!([1, 2].map(|count| counted(count, "later entry")), ["1 later entry", "2 later entries"]);
    }
}
