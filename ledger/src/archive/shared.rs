//! The spans that a lineage's archive shares with earlier archives. They stay where they are, so a restore copies nothing.
//!
//! The list is not signed. It only says where to look: readers verify the spans that they find there.

use core::fmt;

use crate::ids::TreeSize;

const VERSION: &str = "assent/shared-spans/1";

/// Which earlier archive has the spans, bases and attestations up to which checkpoint size.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SharedSpans {
    /// The last size and the lineage of each archive, both ascending. Lineage 0 is the ledger's own directory.
    parts: Vec<(TreeSize, u32)>,
}

impl SharedSpans {
    /// The object's name in a lineage's archive. An archive without it shares nothing.
    pub const FILE: &'static str = "shared";

    /// The list of an archive that continues this list's archive, which is that of `lineage`, after `until` entries.
    pub fn continued(&self, lineage: u32, until: TreeSize) -> SharedSpans {
        let mut parts: Vec<_> = self.parts.iter().copied().take_while(|(size, _)| *size < until).collect();
        parts.push((until, self.lineage_at(until).unwrap_or(lineage)));
        SharedSpans { parts }
    }

    /// The lineage whose archive has the objects of this checkpoint size; `None` if they are not shared.
    pub fn lineage_at(&self, size: TreeSize) -> Option<u32> {
        self.parts.iter().find(|(last, _)| size <= *last).map(|(_, lineage)| *lineage)
    }

    /// The lineages whose archives have objects of this checkpoint size or a later one, oldest first.
    pub fn lineages_from(&self, size: TreeSize) -> Vec<u32> {
        self.parts.iter().filter(|(last, _)| size <= *last).map(|(_, lineage)| *lineage).collect()
    }

    /// Parses the canonical form. `size_max` is the signed size of the lineage, so that a list cannot bring back lost spans.
    pub fn parse(bytes: &[u8], size_max: TreeSize) -> Option<SharedSpans> {
        let part = |line: &str| {
            let (size, lineage) = line.split_once(' ')?;
            Some((size.parse().ok().filter(|size| *size <= size_max)?, lineage.parse().ok()?))
        };
        let lines = core::str::from_utf8(bytes).ok()?.lines().skip(1);
        let shared = SharedSpans { parts: lines.map(part).collect::<Option<_>>()? };
        let is_ascending = shared.parts.is_sorted_by(|one, next| one.0 < next.0 && one.1 < next.1);
        (is_ascending && shared.to_string().as_bytes() == bytes).then_some(shared)
    }
}

impl fmt::Display for SharedSpans {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{VERSION}")?;
        self.parts.iter().try_for_each(|(size, lineage)| writeln!(f, "{size} {lineage}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_later_restore_extends_the_list_and_an_earlier_one_cuts_it() {
        let second = SharedSpans::default().continued(0, TreeSize(10)).continued(1, TreeSize(30));
        assert_eq!(second.to_string(), "assent/shared-spans/1\n10 0\n30 1\n");
        assert_eq!([10, 11, 30, 31].map(|size| second.lineage_at(TreeSize(size))), [Some(0), Some(1), Some(1), None]);
        assert_eq!(second.lineages_from(TreeSize(11)), [1]);
        assert_eq!(second.continued(2, TreeSize(30)), second);
        assert_eq!(second.continued(2, TreeSize(5)).to_string(), "assent/shared-spans/1\n5 0\n");
        assert_eq!(SharedSpans::parse(second.to_string().as_bytes(), TreeSize(29)), None);
        assert_eq!(SharedSpans::parse(second.to_string().as_bytes(), TreeSize(30)), Some(second));
    }

    #[test]
    fn only_the_canonical_form_is_read() {
        for lines in ["10 0", "010 0\n", "10 0\r\n", "10 1\n30 1\n", "30 0\n10 1\n", "10 ../1\n"] {
            assert_eq!(SharedSpans::parse(format!("{VERSION}\n{lines}").as_bytes(), TreeSize(99)), None, "{lines}");
        }
        assert_eq!(SharedSpans::parse(b"assent/shared-spans/2\n10 0\n", TreeSize(99)), None);
    }
}
