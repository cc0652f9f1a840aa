//! A base: what a verifier needs to begin at a span without reading the spans before it.
//!
//! A base is not signed. The root key has signed its keys, and the span's seal and checkpoint commit to everything else.

use core::fmt;
use core::str::{FromStr, SplitInclusive};

use crate::endorse::{Keyring, KeyringError};
use crate::hash::Hash;
use crate::ids::{TreeSize, parse_decimal};
use crate::json::{self, Value};
use crate::keys::PublicKey;
use crate::map::TenantMapLeaf;
use crate::seal::{KeyEndorsed, KeyRetired, LedgerCreated};
use crate::tree::Frontier;

const VERSION: &str = "assent/base/1";

/// The ledger at the start of a span.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Base {
    /// The tree of all earlier entries. Its size is the span's first position.
    pub frontier: Frontier,
    /// The leaf hash of the previous span's seal.
    pub last: Hash,
    /// The end of every tenant's chain, including that seal, in ascending order of id.
    pub tenants: Vec<TenantMapLeaf>,
    /// The body of entry 0.
    pub genesis: LedgerCreated,
    /// The endorsements and retirements before the span, in ledger order.
    pub keys: Vec<KeyChange>,
}

/// The body of an entry that changes the keyring.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum KeyChange {
    /// An endorsement.
    Endorsed(KeyEndorsed),
    /// A retirement.
    Retired(KeyRetired),
}

/// A missing or malformed line of a base.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("line {line} of the base must be {expected}")]
pub struct BaseError {
    line: usize,
    expected: &'static str,
}

impl Base {
    /// The directory of all bases, next to those of the spans.
    pub const FOLDER: &'static str = "bases";

    /// The directory of the base of the span that ends at `size`, below the archive's prefix.
    pub fn folder(size: TreeSize) -> String {
        format!("{}/{:020}", Base::FOLDER, size.0)
    }

    /// The path of that base, below the archive's prefix.
    pub fn path(size: TreeSize) -> String {
        format!("{}/base", Base::folder(size))
    }

    /// The checkpoint size that a directory in [`Base::FOLDER`] is named after.
    pub fn size_of(name: &str) -> Option<TreeSize> {
        super::names::padded(name).ok().map(TreeSize)
    }

    /// The keys at the start of the span, if `root_key` has signed them all.
    pub fn keyring(&self, root_key: PublicKey) -> Result<Keyring, KeyringError> {
        let mut keyring = Keyring::new(self.genesis.origin.clone(), root_key);
        keyring.create(self.genesis.clone())?;
        self.keys.iter().try_for_each(|change| match change {
            KeyChange::Endorsed(body) => keyring.endorse(body),
            KeyChange::Retired(body) => keyring.retire(body),
        })?;
        Ok(keyring)
    }

    /// The end of one tenant's chain.
    pub fn tenant(&self, id: &Hash) -> Option<&TenantMapLeaf> {
        self.tenants.get(self.tenants.binary_search_by_key(id, |leaf| leaf.id).ok()?)
    }
}

impl fmt::Display for Base {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // These bodies are flat and have fixed keys, so writing them cannot fail.
        let text = |body: Value| String::from_utf8(body.to_bytes().unwrap_or_default()).unwrap_or_default();
        let (start, roots) = self.frontier.to_parts();
        writeln!(f, "{VERSION}\nstart {start}\nlast {}\nfrontier {}", self.last, roots.len())?;
        roots.iter().try_for_each(|root| writeln!(f, "{root}"))?;
        writeln!(f, "tenants {}", self.tenants.len())?;
        self.tenants.iter().try_for_each(|TenantMapLeaf { id, count, last }| writeln!(f, "{id} {count} {last}"))?;
        writeln!(f, "genesis {}\nkeys {}", text(self.genesis.to_value()), self.keys.len())?;
        self.keys.iter().try_for_each(|change| match change {
            KeyChange::Endorsed(body) => writeln!(f, "{} {}", KeyEndorsed::KIND, text(body.to_value())),
            KeyChange::Retired(body) => writeln!(f, "{} {}", KeyRetired::KIND, text(body.to_value())),
        })
    }
}

impl FromStr for Base {
    type Err = BaseError;

    fn from_str(text: &str) -> Result<Base, BaseError> {
        let mut lines = Lines { lines: text.split_inclusive('\n'), number: 0 };
        lines.next(VERSION, |line| (line == VERSION).then_some(()))?;
        let start = lines.decimal("start <decimal>")?;
        let last = lines.next("last <hash>", |line| line.strip_prefix("last ")?.parse().ok())?;
        let roots = lines.list("frontier <decimal>", "a hash", |line| line.parse().ok())?;
        let frontier = Frontier::from_parts(TreeSize(start), roots)
            .map_err(|_| BaseError { line: 4, expected: "frontier <the number of bits set in start>" })?;
        let mut previous = None;
        let tenants = lines.list("tenants <decimal>", "<id> <count> <last>, in ascending order of id", |line| {
            tenant(line).filter(|leaf| previous.replace(leaf.id) < Some(leaf.id))
        })?;
        let genesis = lines.next("genesis <body>", |line| {
            LedgerCreated::from_value(&json::parse(line.strip_prefix("genesis ")?.as_bytes()).ok()?).ok()
        })?;
        let keys = lines.list("keys <decimal>", "the type and body of an endorsement or retirement", key_change)?;
        match lines.lines.next() {
            Some(_) => Err(BaseError { line: lines.number + 1, expected: "absent" }),
            None => Ok(Base { frontier, last, tenants, genesis, keys }),
        }
    }
}

fn tenant(line: &str) -> Option<TenantMapLeaf> {
    let (id, rest) = line.split_once(' ')?;
    let (count, last) = rest.split_once(' ')?;
    let count = parse_decimal(count.as_bytes()).filter(|count| *count > 0)?;
    Some(TenantMapLeaf { id: id.parse().ok()?, count, last: last.parse().ok()? })
}

fn key_change(line: &str) -> Option<KeyChange> {
    let (kind, body) = line.split_once(' ')?;
    let body = json::parse(body.as_bytes()).ok()?;
    match kind {
        KeyEndorsed::KIND => KeyEndorsed::from_value(&body).ok().map(KeyChange::Endorsed),
        KeyRetired::KIND => KeyRetired::from_value(&body).ok().map(KeyChange::Retired),
        _ => None,
    }
}

struct Lines<'a> {
    lines: SplitInclusive<'a, char>,
    number: usize,
}

impl Lines<'_> {
    fn next<T>(&mut self, expected: &'static str, read: impl FnOnce(&str) -> Option<T>) -> Result<T, BaseError> {
        self.number += 1;
        let line = self.lines.next().and_then(|line| line.strip_suffix('\n'));
        line.and_then(read).ok_or(BaseError { line: self.number, expected })
    }

    fn decimal(&mut self, pattern: &'static str) -> Result<u64, BaseError> {
        self.next(pattern, |line| parse_decimal(line.strip_prefix(pattern.strip_suffix("<decimal>")?)?.as_bytes()))
    }

    fn list<T>(
        &mut self,
        heading: &'static str,
        item: &'static str,
        mut read: impl FnMut(&str) -> Option<T>,
    ) -> Result<Vec<T>, BaseError> {
        (0..self.decimal(heading)?).map(|_| self.next(item, &mut read)).collect()
    }
}
