//! The `map` of a span in the second layout: what the span changes in the tenant map, and where its tenants' parts lie in the packs.

use std::collections::BTreeMap;
use std::fmt;
use std::io::{BufRead, Read};
use std::str::FromStr;

use super::ArchiveError;
use crate::chain::TenantHead;
use crate::hash::{Hash, sha256};
use crate::ids::parse_decimal;
use crate::map::{TenantMap, TenantMapLeaf};

const VERSION: &str = "assent/span-map/1";
/// More than the longest line has, in bytes: two numbers and a hash three times, an id, a class.
const LINE_BYTES_MAX: u64 = 400;
const A_TENANT: &str = "a tenant as <id> <count> <last>, then - or its class and parts";
const BUNDLE: &str = "bundle";
const PAYLOADS: &str = "payloads";

/// A range of a pack.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Part {
    /// Its first byte.
    pub offset: u64,
    /// Its length, in bytes, at least one.
    pub length: u64,
    /// SHA-256 of its bytes.
    pub digest: Hash,
}

/// Where one tenant's entries and payloads lie.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TenantParts {
    /// The pack's retention class, in days.
    pub days: u32,
    /// The tenant's leaves.
    pub bundle: Part,
    /// Its payload ciphertexts, if there are any.
    pub payloads: Option<Part>,
}

/// One tenant's line.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TenantLine {
    /// The opaque tenant id.
    pub id: Hash,
    /// The tenant's chain just before the seal's leaf, as the tenant map has it; `None` when the seal's leaf is its first entry.
    pub head: Option<TenantHead>,
    /// `None` when the tenant has no entry in the span. Only the first map of a ledger that began in the first layout has such lines.
    pub parts: Option<TenantParts>,
}

/// The tenants of a span in ascending order of id. The parts of each pack lie side by side from its first byte on: all bundles, then all
/// payloads, both in the order of the ids.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SpanMap {
    tenants: Vec<TenantLine>,
    packs: BTreeMap<u32, u64>,
}

/// What a span holds of one tenant, before it is packed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unpacked {
    /// The opaque tenant id.
    pub id: Hash,
    /// As in [`TenantLine`].
    pub head: Option<TenantHead>,
    /// The retention class, in days.
    pub days: u32,
    /// Its leaves as a bundle; empty when there are none.
    pub bundle: Vec<u8>,
    /// Its payloads; empty when there are none.
    pub payloads: Vec<u8>,
}

impl SpanMap {
    /// Packs what a span holds, given in ascending order of id; the packs come with their classes.
    pub fn pack(tenants: Vec<Unpacked>) -> Result<(SpanMap, BTreeMap<u32, Vec<u8>>), ArchiveError> {
        let mut packs: BTreeMap<u32, Vec<u8>> = BTreeMap::new();
        let mut place = |days: u32, bytes: Vec<u8>| {
            let pack = packs.entry(days).or_default();
            let part = Part { offset: pack.len() as u64, length: bytes.len() as u64, digest: sha256(&[&bytes]) };
            // The first part becomes the pack, and is not copied.
            if pack.is_empty() {
                *pack = bytes;
            } else {
                pack.extend_from_slice(&bytes);
            }
            part
        };
        let mut lines = Vec::with_capacity(tenants.len());
        let mut later = Vec::new();
        for Unpacked { id, head, days, bundle, payloads } in tenants {
            // A bundle is let go of as soon as it is in its pack: spans can be large.
            let parts = (!bundle.is_empty()).then(|| TenantParts { days, bundle: place(days, bundle), payloads: None });
            if !payloads.is_empty() {
                later.push((lines.len(), payloads));
            }
            lines.push(TenantLine { id, head, parts });
        }
        for (index, payloads) in later {
            let id = lines.get(index).map_or(Hash([0; 32]), |line: &TenantLine| line.id);
            let parts = lines.get_mut(index).and_then(|line| line.parts.as_mut());
            let parts = parts.ok_or(ArchiveError::Part { what: PAYLOADS, id })?;
            parts.payloads = Some(place(parts.days, payloads));
        }
        Ok((SpanMap::new(lines)?, packs))
    }

    /// The map of these lines; refused when they do not fit together.
    pub fn new(tenants: Vec<TenantLine>) -> Result<SpanMap, ArchiveError> {
        let mut ends = BTreeMap::new();
        let mut place = |what, id, days: u32, part: &Part| {
            let end: &mut u64 = ends.entry(days).or_default();
            let next = end.checked_add(part.length).filter(|_| *end == part.offset && part.length > 0);
            *end = next.ok_or(ArchiveError::Part { what, id })?;
            Ok::<(), ArchiveError>(())
        };
        for line in &tenants {
            if let Some(parts) = &line.parts {
                place(BUNDLE, line.id, parts.days, &parts.bundle)?;
            }
        }
        for line in &tenants {
            if let Some((parts, payloads)) = line.parts.as_ref().and_then(|parts| Some((parts, parts.payloads?))) {
                place(PAYLOADS, line.id, parts.days, &payloads)?;
            }
        }
        let empty = |line: &TenantLine| line.head.map_or(line.parts.is_none(), |head| head.count == 0);
        let out_of_order = tenants.iter().zip(tenants.iter().skip(1)).position(|(a, b)| a.id >= b.id);
        if let Some(index) = out_of_order.map(|index| index + 1).or_else(|| tenants.iter().position(empty)) {
            return Err(malformed(index as u64, "of a tenant with entries, in ascending order of id"));
        }
        Ok(SpanMap { tenants, packs: ends })
    }

    /// Reads a map of at most `tenants_max` tenants strictly, line by line: what is in memory grows with the lines that are there.
    pub fn read(source: impl Read, tenants_max: u64) -> Result<SpanMap, ArchiveError> {
        let mut lines = Lines { source: std::io::BufReader::new(source), line: Vec::new(), number: 0 };
        lines.next(VERSION, |text| (text == VERSION).then_some(()))?;
        let expected = "tenants <decimal>, no more than the span can have";
        let count = lines.next(expected, |text| {
            parse_decimal(text.strip_prefix("tenants ")?.as_bytes()).filter(|count| *count <= tenants_max)
        })?;
        let mut tenants = Vec::new();
        for _ in 0..count {
            tenants.push(lines.next(A_TENANT, tenant)?);
        }
        if !lines.source.fill_buf()?.is_empty() {
            return Err(ArchiveError::SpanMap { line: lines.number + 1, expected: "absent" });
        }
        SpanMap::new(tenants)
    }

    /// The tenants in ascending order of id.
    pub fn tenants(&self) -> &[TenantLine] {
        &self.tenants
    }

    /// One tenant's line.
    pub fn tenant(&self, id: &Hash) -> Option<&TenantLine> {
        let index = self.tenants.binary_search_by(|line| line.id.cmp(id)).ok()?;
        self.tenants.get(index)
    }

    /// The length of each pack by its retention class, in bytes and days.
    pub const fn packs(&self) -> &BTreeMap<u32, u64> {
        &self.packs
    }

    /// Brings the tenant map of the span before to that of this span's seal.
    pub fn fold_into(&self, map: &mut TenantMap) {
        for line in &self.tenants {
            if let Some(TenantHead { count, last }) = line.head {
                map.set(TenantMapLeaf { id: line.id, count, last });
            }
        }
    }
}

impl fmt::Display for SpanMap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{VERSION}\ntenants {}\n", self.tenants.len())?;
        self.tenants.iter().try_for_each(|TenantLine { id, head, parts }| {
            match head {
                Some(TenantHead { count, last }) => write!(f, "{id} {count} {last}")?,
                None => write!(f, "{id} 0 -")?,
            }
            let Some(TenantParts { days, bundle, payloads }) = parts else { return f.write_str(" -\n") };
            write!(f, " {days} {} {} {}", bundle.offset, bundle.length, bundle.digest)?;
            match payloads {
                Some(Part { offset, length, digest }) => writeln!(f, " {offset} {length} {digest}"),
                None => f.write_str(" -\n"),
            }
        })
    }
}

fn malformed(index: u64, expected: &'static str) -> ArchiveError {
    // Two lines stand before the tenants', and lines are counted from 1.
    ArchiveError::SpanMap { line: index + 3, expected }
}

fn tenant(text: &str) -> Option<TenantLine> {
    let mut words = text.split(' ');
    let id = words.next()?.parse().ok()?;
    let head = match (parse_decimal(words.next()?.as_bytes())?, words.next()?) {
        (0, "-") => None,
        (0, _) => return None,
        (count, last) => Some(TenantHead { count, last: last.parse().ok()? }),
    };
    let parts = match words.next()? {
        "-" => None,
        days => {
            let days = u32::try_from(parse_decimal(days.as_bytes())?).ok()?;
            let bundle = part(words.next()?, &mut words)?;
            let payloads = match words.next()? {
                "-" => None,
                offset => Some(part(offset, &mut words)?),
            };
            Some(TenantParts { days, bundle, payloads })
        }
    };
    words.next().is_none().then_some(TenantLine { id, head, parts })
}

fn part<'a>(offset: &str, words: &mut impl Iterator<Item = &'a str>) -> Option<Part> {
    let (offset, length) = (parse_decimal(offset.as_bytes())?, parse_decimal(words.next()?.as_bytes())?);
    Some(Part { offset, length, digest: Hash::from_str(words.next()?).ok()? })
}

struct Lines<R> {
    source: std::io::BufReader<R>,
    line: Vec<u8>,
    number: u64,
}

impl<R: Read> Lines<R> {
    fn next<T>(&mut self, expected: &'static str, read: impl FnOnce(&str) -> Option<T>) -> Result<T, ArchiveError> {
        self.number += 1;
        self.line.clear();
        (&mut self.source).take(LINE_BYTES_MAX).read_until(b'\n', &mut self.line)?;
        let text = self.line.strip_suffix(b"\n").and_then(|line| core::str::from_utf8(line).ok());
        text.and_then(read).ok_or(ArchiveError::SpanMap { line: self.number, expected })
    }
}

#[cfg(test)]
mod tests;
