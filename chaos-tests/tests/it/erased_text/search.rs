//! Searches a cluster's files as somebody with the disks would, with or without the storage key. It decodes the formats itself, so that it
//! also sees what a node no longer reads.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use assent_ledger::hash::{Hash, sha256};
use assent_ledger::payload::WRAPPED_KEY_BYTES;
use assent_node::support::cipher::Cipher;
use chacha20poly1305::aead::{Aead, KeyInit, Payload};
use chacha20poly1305::{XChaCha20Poly1305, XNonce};

use super::tables;

/// What to look for.
#[derive(Default)]
pub struct Search<'a> {
    pub texts: &'a [&'a str],
    /// Payloads whose wrapped keys count as a find: the storage key opens them.
    pub payloads: &'a [Hash],
    /// Values of table rows or their ends, such as a tenant's wrapped key.
    pub rows: &'a [&'a [u8]],
    pub storage_key: Option<[u8; 32]>,
}

impl Search<'_> {
    /// The files below a directory in which something is found, relative to it.
    pub fn below(&self, root: &Path) -> BTreeSet<String> {
        let found = files(root).into_iter().filter_map(|path| {
            let name = path.strip_prefix(root).unwrap().to_str().unwrap().to_owned();
            // The nodes are running, and may have deleted the file since.
            self.is_in(&name, &fs::read(&path).ok()?).then_some(name)
        });
        found.collect()
    }

    fn is_in(&self, name: &str, bytes: &[u8]) -> bool {
        // A file that is being written has `#` and a number after its name.
        let object = name.strip_prefix("backup/").and_then(|name| name.split('#').next());
        let decrypted = object.and_then(|name| self.decrypt(b"assent backup/1\n", name.as_bytes(), bytes));
        let bytes = decrypted.as_deref().unwrap_or(bytes);
        self.has_text(bytes)
            || self.log_frames(bytes).iter().any(|frame| self.has_text(frame))
            || tables::rows(bytes).is_some_and(|rows| rows.iter().any(|row| self.is_in_row(row)))
    }

    fn has_text(&self, bytes: &[u8]) -> bool {
        let bytes = String::from_utf8_lossy(bytes);
        self.texts.iter().any(|text| bytes.contains(text))
    }

    fn is_in_row(&self, (key, value): &tables::Row) -> bool {
        // From kernel version 13 on, a position and a tenant's tag precede the commitment.
        let commitment = if key.len() == 42 { &key[10..] } else { key };
        let is_wrapped_key =
            value.len() >= WRAPPED_KEY_BYTES && self.payloads.iter().any(|one| one.as_bytes() == commitment);
        let decrypted = || self.decrypt(b"assent state record key/1\n", key, value).unwrap_or_default();
        is_wrapped_key
            || self.rows.iter().any(|row| value.ends_with(row))
            || [key, value, &decrypted()].into_iter().any(|bytes| self.has_text(bytes))
    }

    /// Objects of the backup and encrypted records are both one byte, a nonce and the ciphertext.
    fn decrypt(&self, purpose: &[u8], aad: &[u8], bytes: &[u8]) -> Option<Vec<u8>> {
        let cipher = XChaCha20Poly1305::new(&sha256(&[purpose, &self.storage_key?]).0.into());
        let (nonce, msg) = bytes.get(1..)?.split_first_chunk::<24>()?;
        cipher.decrypt(&XNonce::from(*nonce), Payload { msg, aad }).ok()
    }

    /// Every frame of a segment of the Raft log, purged or not.
    fn log_frames(&self, segment: &[u8]) -> Vec<Vec<u8>> {
        let Some(key) = self.storage_key.filter(|_| segment.starts_with(b"ASRLOG/1")) else { return Vec::new() };
        let cipher = Cipher::new(&sha256(&[b"assent raft log key/1\n", &key, &segment[24..56]]).0);
        let frame = |offset: usize| {
            let (header, rest) =
                segment.get(offset..).filter(|frame| frame.starts_with(b"ARLF"))?.split_at_checked(40)?;
            let length = u32::from_be_bytes(header[8..12].try_into().unwrap()) as usize;
            let (body, rest) = rest.split_at_checked(length.next_multiple_of(8))?;
            let (mut body, nonce) = (body.to_vec(), [&[0; 4], &header[20..28]].concat());
            cipher.decrypt(nonce.try_into().unwrap(), header, &mut body, *rest.first_chunk()?).map(|()| body)
        };
        (0..segment.len()).step_by(8).filter_map(frame).collect()
    }
}

fn files(directory: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path());
    // A node's reserve of disk space is large, and holds only zeros.
    let is_searched = |path: &PathBuf| path.file_name().is_some_and(|name| name != "room");
    paths.filter(is_searched).flat_map(|path| if path.is_dir() { files(&path) } else { vec![path] }).collect()
}
