//! What outsiders attest about checkpoints: the names of their objects in the archive, and both sides of c2sp.org/tlog-witness.

use core::fmt;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use crate::checkpoint::Checkpoint;
use crate::hash::{Hash, sha256};
use crate::ids::{TreeSize, parse_decimal};
use crate::keys::Algorithm;
use crate::note::{Note, NoteKey, NoteSignature};
use crate::proof::verify_consistency;

/// The folder of attestations, beside those of the spans.
pub const FOLDER: &str = "witness";
/// Most hashes of a request's proof.
const PROOF_LINES_MAX: usize = 63;

/// What an attestation is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum AttestationKind {
    /// The signed checkpoint with a witness's cosignature.
    Cosigned,
    /// An RFC 3161 response over the checkpoint's text.
    Timestamp,
}

/// The name of an attestation: `<size>-<digest>.cosigned` or `.tsr`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct AttestationName {
    /// Size of the checkpoint.
    pub size: TreeSize,
    /// What it is.
    pub kind: AttestationKind,
    /// SHA-256 of the object.
    pub digest: Hash,
}

impl AttestationName {
    /// The name of these bytes.
    pub fn of(size: TreeSize, kind: AttestationKind, bytes: &[u8]) -> Self {
        AttestationName { size, kind, digest: sha256(&[bytes]) }
    }

    /// Reads a name; each has one spelling.
    pub fn parse(text: &str) -> Option<Self> {
        let (size, rest) = text.split_once('-')?;
        let (digest, extension) = rest.split_once('.')?;
        let kind = if extension == "tsr" { AttestationKind::Timestamp } else { AttestationKind::Cosigned };
        let name = AttestationName { size: TreeSize(size.parse().ok()?), kind, digest: digest.parse().ok()? };
        (name.to_string() == text).then_some(name)
    }
}

impl fmt::Display for AttestationName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let extension = match self.kind {
            AttestationKind::Cosigned => "cosigned",
            AttestationKind::Timestamp => "tsr",
        };
        write!(f, "{:020}-{}.{extension}", self.size.0, self.digest)
    }
}

/// A witness's verifier key. Some witnesses publish theirs as a plain Ed25519 key; they cosign with it all the same.
pub fn witness_key(text: &str) -> Option<NoteKey> {
    let key: NoteKey = text.trim().parse().ok()?;
    NoteKey::new(key.name(), Algorithm::CosignatureV1, *key.public()).ok()
}

/// The line of a witness's answer that cosigns `text` with its key, and its time in seconds. Lines by other keys are passed over.
pub fn cosignature_in(answer: &str, text: &str, key: &NoteKey) -> Option<(NoteSignature, u64)> {
    let mut lines = answer.lines().filter_map(NoteSignature::parse);
    lines.find_map(|line| key.verify(text, &line).ok()?.map(|seconds| (line, seconds)))
}

/// The request `add-checkpoint`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AddCheckpoint {
    /// The size that the witness cosigned last, as far as the log knows.
    pub old: TreeSize,
    /// The consistency proof from there.
    pub proof: Vec<Hash>,
    /// The signed checkpoint.
    pub note: Note,
}

/// Why a witness does not cosign.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum WitnessRefusal {
    /// 400.
    #[error("the request is malformed")]
    Malformed,
    /// 404.
    #[error("the witness does not know this log")]
    UnknownLog,
    /// 403.
    #[error("no key that the witness knows for this log signed the checkpoint")]
    NotSigned,
    /// 409.
    #[error("the witness last cosigned size {0}")]
    OtherSize(TreeSize),
    /// 422.
    #[error("the witness cosigned a different root at size {0}")]
    OtherRoot(TreeSize),
    /// 422.
    #[error("the checkpoint does not extend the one that the witness last cosigned")]
    Inconsistent,
}

impl AddCheckpoint {
    /// The request's body.
    pub fn to_bytes(&self) -> Vec<u8> {
        let proof: String = self.proof.iter().map(|hash| STANDARD.encode(hash.0) + "\n").collect();
        [format!("old {}\n{proof}\n", self.old).into_bytes(), self.note.to_bytes()].concat()
    }

    /// Reads a body strictly.
    pub fn parse(body: &[u8]) -> Option<Self> {
        let (head, note) = core::str::from_utf8(body).ok()?.split_once("\n\n")?;
        let mut lines = head.split('\n');
        let old = TreeSize(parse_decimal(lines.next()?.strip_prefix("old ")?.as_bytes())?);
        let hash = |line| STANDARD.decode(line).ok()?.try_into().ok().map(Hash);
        let proof = lines.map(hash).collect::<Option<Vec<_>>>().filter(|proof| proof.len() <= PROOF_LINES_MAX)?;
        Some(AddCheckpoint { old, proof, note: Note::parse(note.as_bytes()).ok()? })
    }

    /// The checkpoint, if its own log signed it. A log's key has its origin as its name.
    pub fn signed(&self, logs: &[NoteKey]) -> Result<Checkpoint, WitnessRefusal> {
        let checkpoint = Checkpoint::parse(self.note.text()).map_err(|_| WitnessRefusal::Malformed)?;
        let keys: Vec<NoteKey> = logs.iter().filter(|key| key.name() == checkpoint.origin.as_str()).cloned().collect();
        if keys.is_empty() {
            return Err(WitnessRefusal::UnknownLog);
        }
        self.note.verify(&keys).map_err(|_| WitnessRefusal::NotSigned)?;
        Ok(checkpoint)
    }

    /// Whether a witness that cosigned `last` may cosign `new`.
    pub fn continues(&self, last: Option<&Checkpoint>, new: &Checkpoint) -> Result<(), WitnessRefusal> {
        if self.old > new.size {
            return Err(WitnessRefusal::Malformed);
        }
        let size = last.map_or(TreeSize(0), |last| last.size);
        if self.old != size {
            return Err(WitnessRefusal::OtherSize(size));
        }
        let is_proven = match last {
            Some(last) if size == new.size && last.root != new.root => return Err(WitnessRefusal::OtherRoot(size)),
            Some(last) if size.0 > 0 && size < new.size => {
                verify_consistency(size, &last.root, new.size, &new.root, &self.proof).is_ok()
            }
            _ => self.proof.is_empty(),
        };
        if is_proven { Ok(()) } else { Err(WitnessRefusal::Inconsistent) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::hash::leaf_hash;
    use crate::ids::Origin;
    use crate::keys::SecretKey;
    use crate::tree::merkle_root;

    fn checkpoint(leaves: &[u8]) -> Checkpoint {
        let root = merkle_root(leaves.iter().map(|leaf| leaf_hash(&[*leaf])));
        Checkpoint { origin: Origin::new("a/b").unwrap(), size: TreeSize(leaves.len() as u64), root }
    }

    fn request(old: u64, proof: &[u8], new: &[u8]) -> AddCheckpoint {
        let note = checkpoint(new).sign(&SecretKey::from_seed(&[1; 32])).unwrap();
        let proof = proof.iter().map(|leaf| leaf_hash(&[*leaf])).collect();
        AddCheckpoint::parse(&AddCheckpoint { old: TreeSize(old), proof, note }.to_bytes()).unwrap()
    }

    #[test]
    fn a_witness_cosigns_only_what_continues_its_last_checkpoint() {
        let last = checkpoint(b"ab");
        let ask = |old, proof: &[u8], new: &[u8]| request(old, proof, new).continues(Some(&last), &checkpoint(new));
        assert_eq!(ask(2, b"c", b"abc"), Ok(()));
        assert_eq!(ask(2, b"", b"ab"), Ok(()));
        assert_eq!(ask(2, b"c", b"axc"), Err(WitnessRefusal::Inconsistent));
        assert_eq!(ask(2, b"", b"abc"), Err(WitnessRefusal::Inconsistent));
        assert_eq!(ask(2, b"", b"ax"), Err(WitnessRefusal::OtherRoot(TreeSize(2))));
        assert_eq!(ask(0, b"", b"axc"), Err(WitnessRefusal::OtherSize(TreeSize(2))));
        assert_eq!(ask(2, b"", b"a"), Err(WitnessRefusal::Malformed));
        assert_eq!(request(0, b"", b"ab").continues(None, &last), Ok(()));
        assert_eq!(request(0, b"a", b"ab").continues(None, &last), Err(WitnessRefusal::Inconsistent));
    }

    #[test]
    fn a_key_speaks_for_its_own_log_only() {
        let signed = |name, seed| {
            let key = NoteKey::new(name, Algorithm::Ed25519, SecretKey::from_seed(&[seed; 32]).public()).unwrap();
            request(0, b"", b"a").signed(&[key])
        };
        assert_eq!(signed("a/b", 1), Ok(checkpoint(b"a")));
        assert_eq!(signed("a/b", 2), Err(WitnessRefusal::NotSigned));
        assert_eq!(signed("a/c", 1), Err(WitnessRefusal::UnknownLog));
    }

    #[test]
    fn a_name_has_one_spelling() {
        let name = AttestationName::of(TreeSize(7), AttestationKind::Timestamp, b"x");
        let text = name.to_string();
        assert_eq!(AttestationName::parse(&text), Some(name));
        assert_eq!(AttestationName::parse(&text[1..]), None);
        assert_eq!(AttestationName::parse(&format!("{text}#1")), None);
    }
}
