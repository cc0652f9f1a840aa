//! Lineages: which nodes began a ledger, and which ones went on with a copy of it after the others were lost.
//!
//! A note lies beside the anchors, where nobody can replace it. So exactly one cluster comes of several nodes that would each begin one, and
//! nodes of an earlier lineage that come back learn that the ledger went on without them.

use core::fmt;

use crate::hash::Hash;
use crate::ids::{NodeId, Origin, TreeSize};
use crate::keys::{PublicKey, SIGNATURE_BYTES, SecretKey, SignatureInvalid};
use crate::limits::{LINEAGE_BYTES_MAX, LINEAGE_FOUNDERS_MAX};

const VERSION: &str = "assent/lineage/1";
/// Begins the line about lost entries.
const WITHOUT: &str = "without ";

/// The folder of the notes below a ledger's prefix. Each has its number as a name.
pub const NOTES: &str = "lineage";

/// The folder below a ledger's prefix where the spans lie from this lineage on, if it lost entries that had been anchored.
pub fn archive_folder(number: u32) -> String {
    format!("from-{number}")
}

/// A node that began a lineage.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Founder {
    /// Its id.
    pub node: NodeId,
    /// The operator's name for it.
    pub name: String,
    /// Where clients reach it, `host:port`.
    pub client_address: String,
    /// Where other nodes reach it, `host:port`.
    pub peer_address: String,
}

/// The last known checkpoint of entries that a lineage goes on without.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Lost {
    /// Its size.
    pub size: TreeSize,
    /// Its root.
    pub root: Hash,
}

/// The beginning of a lineage.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Lineage {
    /// The ledger.
    pub origin: Origin,
    /// 0 for the ledger's beginning; each copy that is gone on with has the next number.
    pub number: u32,
    /// Size of the ledger when the lineage began.
    pub size: TreeSize,
    /// Root of the tree at that size.
    pub root: Hash,
    /// What a quorum had signed and the archive holds, but not the copy that is gone on with. The spans of the lineage lie in an archive of
    /// their own then, so that the older one stays evidence of what was lost.
    pub lost: Option<Lost>,
    /// The first voters, in the order of their ids.
    pub founders: Vec<Founder>,
}

/// A lineage as it lies in storage. From number 1 on the root key signs it: it takes a ledger from the nodes that had it before.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LineageNote {
    /// What it says.
    pub lineage: Lineage,
    /// By the root key, over the text; `None` for number 0.
    pub signature: Option<[u8; SIGNATURE_BYTES]>,
}

/// Why bytes are no lineage note.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("the lineage note is malformed: {0}")]
pub struct LineageError(&'static str);

impl fmt::Display for Lineage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{VERSION}\n{}\n{}\n{}\n{}", self.origin, self.number, self.size, self.root)?;
        if let Some(Lost { size, root }) = &self.lost {
            writeln!(f, "{WITHOUT}{size} {root}")?;
        }
        for Founder { node, name, client_address, peer_address } in &self.founders {
            writeln!(f, "{node} {name} {client_address} {peer_address}")?;
        }
        Ok(())
    }
}

impl fmt::Display for LineageNote {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.lineage.fmt(f)?;
        self.signature.iter().try_for_each(|signature| writeln!(f, "\n{}", hex::encode(signature)))
    }
}

impl Lineage {
    /// The note of a lineage that takes over from an earlier one.
    pub fn signed(self, root_key: &SecretKey) -> LineageNote {
        let signature = Some(root_key.sign(self.to_string().as_bytes()));
        LineageNote { lineage: self, signature }
    }

    /// Whether a node is among the founders.
    pub fn was_begun_by(&self, node: NodeId) -> bool {
        self.founders.iter().any(|founder| founder.node == node)
    }
}

impl LineageNote {
    /// The note of a ledger's beginning.
    pub const fn unsigned(lineage: Lineage) -> Self {
        LineageNote { lineage, signature: None }
    }

    /// Reads a note; only bytes that this crate would write are one.
    pub fn parse(bytes: &[u8]) -> Result<Self, LineageError> {
        let malformed = LineageError;
        if bytes.len() > LINEAGE_BYTES_MAX {
            return Err(malformed("it is too long"));
        }
        let text = core::str::from_utf8(bytes).map_err(|_| malformed("it is not text"))?;
        let (body, signature) = match text.split_once("\n\n") {
            Some((body, signature)) => (body, Some(signature.trim_end_matches('\n'))),
            None => (text.trim_end_matches('\n'), None),
        };
        let mut lines = body.split('\n').peekable();
        if lines.next() != Some(VERSION) {
            return Err(malformed("it has an unsupported version"));
        }
        let mut next = |what| lines.next().ok_or(malformed(what));
        let lineage = Lineage {
            origin: next("no origin")?.parse().map_err(|_| malformed("no origin"))?,
            number: next("no number")?.parse().map_err(|_| malformed("no number"))?,
            size: next("no size")?.parse().map_err(|_| malformed("no size"))?,
            root: next("no root")?.parse().map_err(|_| malformed("no root"))?,
            lost: match lines.next_if(|line| line.starts_with(WITHOUT)) {
                Some(line) => Some(lost(line).ok_or(malformed("the range of lost entries cannot be read"))?),
                None => None,
            },
            founders: lines.map(founder).collect::<Option<_>>().ok_or(malformed("a founder cannot be read"))?,
        };
        if lineage.founders.is_empty() || lineage.founders.len() > LINEAGE_FOUNDERS_MAX {
            return Err(malformed("it has no founders, or too many"));
        }
        let signature = match signature {
            None => None,
            Some(digits) => {
                let bytes = hex::decode(digits).ok().and_then(|bytes| bytes.try_into().ok());
                Some(bytes.ok_or(malformed("the signature cannot be read"))?)
            }
        };
        let note = LineageNote { lineage, signature };
        if note.to_string().as_bytes() == bytes { Ok(note) } else { Err(malformed("it is not in canonical form")) }
    }

    /// Checks the root key's signature.
    pub fn verify(&self, root_key: &PublicKey) -> Result<(), SignatureInvalid> {
        let signature = self.signature.as_ref().ok_or(SignatureInvalid)?;
        root_key.verify(self.lineage.to_string().as_bytes(), signature)
    }
}

fn lost(line: &str) -> Option<Lost> {
    let (size, root) = line.strip_prefix(WITHOUT)?.split_once(' ')?;
    Some(Lost { size: size.parse().ok()?, root: root.parse().ok()? })
}

fn founder(line: &str) -> Option<Founder> {
    let mut words = line.split(' ').map(str::to_owned);
    let node = words.next()?.parse().ok()?;
    let founder = Founder { node, name: words.next()?, client_address: words.next()?, peer_address: words.next()? };
    words.next().is_none().then_some(founder)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::hash::sha256;

    fn lineage(number: u32) -> Lineage {
        let founder = |id: u64| Founder {
            node: NodeId(id),
            name: format!("n{id}"),
            client_address: format!("n{id}.test:7410"),
            peer_address: format!("n{id}.test:7411"),
        };
        let founders = [1, 2, 3].map(founder).to_vec();
        Lineage {
            origin: "assent.test/one".parse().unwrap(),
            number,
            size: TreeSize(9),
            root: sha256(&[b"r"]),
            lost: None,
            founders,
        }
    }

    #[test]
    fn a_note_reads_back_and_only_the_root_keys_is_believed() {
        let (root, other) = (SecretKey::from_seed(&[1; 32]), SecretKey::from_seed(&[2; 32]));
        let note = lineage(1).signed(&root);
        let read = LineageNote::parse(note.to_string().as_bytes()).unwrap();
        assert_eq!(read, note);
        assert!(read.verify(&root.public()).is_ok() && read.verify(&other.public()).is_err());
        let altered = note.to_string().replace("n2.test:7411", "n9.test:7411");
        assert!(LineageNote::parse(altered.as_bytes()).unwrap().verify(&root.public()).is_err());
        let lost = Some(Lost { size: TreeSize(12), root: sha256(&[b"later"]) });
        let without = Lineage { lost, ..lineage(2) }.signed(&root);
        assert_eq!(LineageNote::parse(without.to_string().as_bytes()).unwrap(), without);
        let first = LineageNote::unsigned(lineage(0));
        assert_eq!(LineageNote::parse(first.to_string().as_bytes()).unwrap(), first);
        assert!(first.verify(&root.public()).is_err());
    }

    #[test]
    fn only_what_was_written_is_read() {
        let good = lineage(1).signed(&SecretKey::from_seed(&[1; 32])).to_string();
        for (from, to) in [
            ("assent/lineage/1", "assent/lineage/2"),
            ("\n9\n", "\n09\n"),
            ("\n1\n", "\n-1\n"),
            (" n2 ", "  n2 "),
            (":7411\n\n", ":7411 more\n\n"),
            ("\n\n", "\n\n\n"),
        ] {
            let bad = good.replacen(from, to, 1);
            assert_ne!(bad, good, "{from:?}");
            assert!(LineageNote::parse(bad.as_bytes()).is_err(), "{bad}");
        }
        for bad in [&b""[..], b"\xff", good.trim_end().as_bytes(), good.to_uppercase().as_bytes()] {
            assert!(LineageNote::parse(bad).is_err());
        }
    }
}
