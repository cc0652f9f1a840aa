//! Reads objects with large buffers and hashes them on the way: bundles record by record, lists of leaf hashes whole.

use std::io::{self, Read, Seek, SeekFrom, Take};
use std::ops::Range;
use std::path::PathBuf;

use assent_ledger::entry::Payloads;
use assent_ledger::hash::{Hash, Running, leaf_hash_beside};
use assent_ledger::payload::OVERHEAD_BYTES;

use crate::system::fs::File;

/// Large enough for the longest record and for few system calls, in bytes.
const BUFFER_BYTES: usize = 1 << 17;

/// Where an object's bytes lie: in a file of their own, or in a part of one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Place {
    /// The file.
    pub path: PathBuf,
    /// Offset and length of the part, in bytes.
    pub part: Option<(u64, u64)>,
}

impl Place {
    /// A file of its own.
    pub const fn whole(path: PathBuf) -> Place {
        Place { path, part: None }
    }

    /// The bytes, to be read in order.
    pub fn open(&self) -> io::Result<Take<File>> {
        let mut file = File::open(&self.path)?;
        let Some((offset, length)) = self.part else { return Ok(file.take(u64::MAX)) };
        file.seek(SeekFrom::Start(offset))?;
        Ok(file.take(length))
    }
}

/// Hashes and counts what is read through it.
pub struct Hashing<R> {
    source: R,
    hasher: Running,
    length: u64,
}

impl<R: Read> Hashing<R> {
    /// Begins with the next byte of `source`.
    pub fn new(source: R) -> Self {
        Hashing { source, hasher: Running::default(), length: 0 }
    }

    /// What was read until now.
    pub fn measured(self) -> Measured {
        Measured { digest: self.hasher.finish(), length: self.length }
    }
}

impl<R: Read> Read for Hashing<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let got = self.source.read(buffer)?;
        self.hasher.update(buffer.get(..got).unwrap_or_default());
        self.length += got as u64;
        Ok(got)
    }
}

/// Digest and length of an object, in bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Measured {
    /// SHA-256 of the bytes.
    pub digest: Hash,
    /// How many there were.
    pub length: u64,
}

/// Why a bundle's next record cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum StreamError {
    /// The object ends within a record.
    #[error("the object ends within record {record}")]
    Truncated {
        /// Which record, from 0.
        record: u64,
    },
    /// A record of no bytes.
    #[error("record {record} is empty")]
    Empty {
        /// Which record, from 0.
        record: u64,
    },
    /// Reading failed.
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// An object read through one buffer, every byte hashed.
struct Source {
    file: Take<File>,
    buffer: Vec<u8>,
    from: usize,
    to: usize,
    /// The hasher has the buffer up to here.
    hashed: usize,
    hasher: Running,
    length: u64,
}

impl Source {
    fn open(place: &Place, buffer: Vec<u8>) -> io::Result<Self> {
        // A span may have thousands of short parts. One byte more shows where a part ends.
        let needed = place.part.map_or(u64::MAX, |(_, length)| length.saturating_add(1)).min(BUFFER_BYTES as u64);
        let buffer = if buffer.len() < needed as usize { vec![0; needed as usize] } else { buffer };
        Ok(Source { file: place.open()?, buffer, from: 0, to: 0, hashed: 0, hasher: Running::default(), length: 0 })
    }

    /// Makes at least `want` bytes available; false when the file ends before.
    fn fill(&mut self, want: usize) -> io::Result<bool> {
        if self.to - self.from >= want {
            return Ok(true);
        }
        self.hasher.update(self.buffer.get(self.hashed..self.to).unwrap_or_default());
        self.buffer.copy_within(self.from..self.to, 0);
        (self.to, self.from) = (self.to - self.from, 0);
        self.hashed = self.to;
        while self.to < want {
            let Some(free) = self.buffer.get_mut(self.to..) else { return Ok(false) };
            let got = match self.file.read(free) {
                Ok(got) => got,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
                Err(error) => return Err(error),
            };
            if got == 0 {
                return Ok(false);
            }
            self.length += got as u64;
            self.to += got;
        }
        Ok(true)
    }

    /// Passes over the next record of a payload object; false unless it has this commitment and length.
    fn pass_payload(&mut self, commitment: &Hash, length: u64) -> io::Result<bool> {
        const HEADER_BYTES: usize = size_of::<Hash>() + size_of::<u32>();
        let (true, Ok(length)) = (self.fill(HEADER_BYTES)?, u32::try_from(length)) else { return Ok(false) };
        let behind = self.buffer.get(self.from..).and_then(|header| header.strip_prefix(&commitment.0));
        if !behind.is_some_and(|behind| behind.starts_with(&length.to_be_bytes())) {
            return Ok(false);
        }
        let mut left = HEADER_BYTES + length as usize;
        while left > 0 && self.fill(1)? {
            let passed = left.min(self.to - self.from);
            self.from += passed;
            left -= passed;
        }
        Ok(left == 0)
    }

    fn finish(mut self) -> io::Result<(Measured, Vec<u8>)> {
        loop {
            self.from = self.to;
            if !self.fill(1)? {
                let digest = self.hasher.finish();
                return Ok((Measured { digest, length: self.length }, self.buffer));
            }
        }
    }
}

/// A tenant's payload object, read in step with its bundle for as long as it holds just what the entries commit to, in their order. A node
/// writes it so. Any other object, and one that cannot be read, is left to `payloads::check`.
#[derive(Default)]
pub struct InStep {
    source: Option<Source>,
    count: u64,
}

impl InStep {
    /// Opens the object.
    pub fn open(place: &Place) -> Self {
        InStep { source: Source::open(place, Vec::new()).ok(), count: 0 }
    }

    /// Passes over the payloads of the next entry.
    pub fn pass(&mut self, payloads: Payloads<'_>) {
        for payload in payloads {
            let length = payload.length + OVERHEAD_BYTES as u64;
            self.source.take_if(|source| !source.pass_payload(&payload.commitment, length).unwrap_or(false));
            self.count += 1;
        }
    }

    /// How many ciphertexts it has, and its digest, if it stayed in step and ends here.
    pub fn finish(self) -> Option<(u64, Measured)> {
        let mut source = self.source?;
        if source.fill(1).ok()? { None } else { Some((self.count, source.finish().ok()?.0)) }
    }
}

/// A bundle or any other object, read in order.
pub struct Bundle {
    source: Source,
    record: u64,
    scratch: Vec<u8>,
}

impl Bundle {
    /// Opens the object; `buffer` is reused from the one before.
    pub fn open(place: &Place, buffer: Vec<u8>) -> io::Result<Self> {
        Ok(Bundle { source: Source::open(place, buffer)?, record: 0, scratch: Vec::new() })
    }

    /// The next leaf, or `None` at the end of the object.
    pub fn next_leaf(&mut self) -> Result<Option<&[u8]>, StreamError> {
        Ok(self.next_record()?.and_then(|leaf| self.source.buffer.get(leaf)))
    }

    /// The same with the leaf's hash. The digests of the bundle and of its payloads get on meanwhile, which costs little.
    pub fn next_hashed(&mut self, payloads: &mut InStep) -> Result<Option<(&[u8], Hash)>, StreamError> {
        let Some(leaf) = self.next_record()?.and_then(|leaf| self.source.buffer.get(leaf)) else { return Ok(None) };
        let own = self.source.buffer.get(self.source.hashed..self.source.to).unwrap_or_default();
        let mut idle = Running::default();
        let other = match &mut payloads.source {
            Some(other) => (&mut other.hasher, other.buffer.get(other.hashed..other.to).unwrap_or_default()),
            None => (&mut idle, &[][..]),
        };
        let (hash, [own, other]) = leaf_hash_beside(leaf, [(&mut self.source.hasher, own), other], &mut self.scratch);
        self.source.hashed += own;
        payloads.source.iter_mut().for_each(|source| source.hashed += other);
        Ok(Some((leaf, hash)))
    }

    /// Where the next leaf lies in the buffer.
    fn next_record(&mut self) -> Result<Option<Range<usize>>, StreamError> {
        let record = self.record;
        if !self.source.fill(2)? {
            let rest = self.source.to - self.source.from;
            return if rest == 0 { Ok(None) } else { Err(StreamError::Truncated { record }) };
        }
        let header = self.source.buffer.get(self.source.from..).and_then(|b| b.first_chunk::<2>());
        let length = usize::from(u16::from_be_bytes(*header.ok_or(StreamError::Truncated { record })?));
        if length == 0 {
            return Err(StreamError::Empty { record });
        }
        if !self.source.fill(2 + length)? {
            return Err(StreamError::Truncated { record });
        }
        let start = self.source.from + 2;
        self.source.from = start + length;
        self.record += 1;
        Ok(Some(start..start + length))
    }

    /// Reads what is left and gives the whole object's digest, with the buffer for the next.
    pub fn finish(self) -> io::Result<(Measured, Vec<u8>)> {
        self.source.finish()
    }
}

/// Digest and length of an object.
pub fn measure(place: &Place, buffer: Vec<u8>) -> io::Result<(Measured, Vec<u8>)> {
    Source::open(place, buffer)?.finish()
}

/// Reads a `leaves` object: its hashes, at most `max` (any more are only hashed), and the number of bytes after the last whole
/// hash that was kept.
pub fn read_leaves(place: &Place, max: usize, buffer: Vec<u8>) -> io::Result<(Vec<Hash>, u64, Measured, Vec<u8>)> {
    let mut source = Source::open(place, buffer)?;
    let mut leaves = Vec::new();
    while leaves.len() < max && source.fill(32)? {
        let available = source.buffer.get(source.from..source.to).unwrap_or_default();
        let (chunks, _) = available.as_chunks::<32>();
        let take = chunks.len().min(max - leaves.len());
        leaves.extend(chunks.iter().take(take).map(|c| Hash(*c)));
        source.from += take * 32;
    }
    let (measured, buffer) = source.finish()?;
    let kept = leaves.len() as u64 * 32;
    Ok((leaves, measured.length.saturating_sub(kept), measured, buffer))
}

#[cfg(test)]
mod tests {
    use assent_ledger::archive::{append_leaf, append_payload};
    use assent_ledger::hash::{leaf_hash, sha256};

    use super::*;

    #[test]
    fn a_payload_is_passed_over_only_whole_and_under_its_commitment_and_length() {
        let (mut bytes, file, long) = (Vec::new(), tempfile::NamedTempFile::new().unwrap(), 3 * BUFFER_BYTES as u64);
        append_payload(&mut bytes, &Hash([1; 32]), &vec![7; long as usize]).unwrap();
        let read = |bytes: &[u8], commitment, length| {
            std::fs::write(file.path(), bytes).unwrap();
            let mut object = InStep::open(&Place::whole(file.path().to_owned()));
            let passed = object.source.as_mut().unwrap().pass_payload(&Hash([commitment; 32]), length).unwrap();
            object.finish().filter(|_| passed).map(|(_, measured)| measured.digest)
        };
        assert_eq!(read(&bytes, 1, long), Some(sha256(&[&bytes])));
        assert_eq!([read(&bytes, 2, long), read(&bytes, 1, long - 1)], [None; 2]);
        assert_eq!([read(&bytes[..bytes.len() - 1], 1, long), read(&bytes.repeat(2), 1, long)], [None; 2]);
    }

    #[test]
    fn digests_that_take_turns_are_those_of_each_alone() {
        let lengths = (1..700).chain([65_535, 1, 65_535, 65_535]);
        let leaves: Vec<Vec<u8>> =
            lengths.map(|length| (0..length).map(|n| (n * 7 + length) as u8).collect()).collect();
        let (mut bytes, file) = (Vec::new(), tempfile::NamedTempFile::new().unwrap());
        leaves.iter().for_each(|leaf| append_leaf(&mut bytes, leaf).unwrap());
        std::fs::write(file.path(), &bytes).unwrap();
        for read in [0, 300, leaves.len()] {
            let mut bundle = Bundle::open(&Place::whole(file.path().to_owned()), Vec::new()).unwrap();
            for leaf in &leaves[..read] {
                assert_eq!(
                    bundle.next_hashed(&mut InStep::default()).unwrap(),
                    Some((leaf.as_slice(), leaf_hash(leaf)))
                );
            }
            assert_eq!(bundle.finish().unwrap().0, Measured { digest: sha256(&[&bytes]), length: bytes.len() as u64 });
        }
    }
}
