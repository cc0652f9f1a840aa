//! Finds the arguments that assertions read, in a file of decrypted payloads or in the archive, without loading either.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};

use assent_evidence::report::{Arguments, WantedPayload};
use assent_ledger::archive::{PayloadReader, SpanFolder, SpanObject};
use assent_ledger::hash::{Hash, hex32};
use assent_ledger::keys::PublicKey;
use assent_ledger::limits::PAYLOAD_BYTES_MAX;
use assent_ledger::payload::decrypt;

use super::args::PayloadFile;
use crate::layout::{self, LedgerDir};
use crate::payloads::{Keys, parse_opened};
use crate::reference::Reference;
use crate::system::fs::File;

/// Maximum length of a line: a payload, its commitment and its salt in hexadecimal.
const LINE_BYTES_MAX: u64 = 2 * PAYLOAD_BYTES_MAX as u64 + 256;

fn unusable(path: &Path, reason: impl Display) -> io::Error {
    io::Error::other(format!("{}: {reason}", path.display()))
}

/// A file whose lines start with a commitment, in ledger order.
struct Lines {
    path: PathBuf,
    reader: BufReader<File>,
    /// The offset after the last line that was wanted.
    resume_at: u64,
}

impl Lines {
    fn open(path: &Path) -> io::Result<Lines> {
        let file = File::open(path).map_err(|error| unusable(path, error))?;
        Ok(Lines { path: path.to_owned(), reader: BufReader::with_capacity(1 << 16, file), resume_at: 0 })
    }

    /// Passes the wanted lines to `take`, which returns `None` for a malformed one. The search ends at the last wanted payload, so only
    /// the absence of that one costs a pass over the rest of the file.
    fn find(&mut self, wanted: &[WantedPayload], mut take: impl FnMut(Hash, &str) -> Option<()>) -> io::Result<()> {
        let commitments: BTreeSet<Hash> = wanted.iter().map(|payload| payload.commitment).collect();
        let path = &self.path;
        let mut offset = self.reader.seek(SeekFrom::Start(self.resume_at)).map_err(|error| unusable(path, error))?;
        let mut line = String::new();
        loop {
            line.clear();
            let length =
                (&mut self.reader).take(LINE_BYTES_MAX).read_line(&mut line).map_err(|error| match error.kind() {
                    io::ErrorKind::InvalidData => {
                        unusable(path, "the file has an unsupported encoding; save it as UTF-8")
                    }
                    _ => unusable(path, error),
                })?;
            let malformed =
                move || unusable(path, format_args!("the line at byte {offset} is malformed or damaged; see --help"));
            offset += length as u64;
            let text = line.trim_start_matches('\u{feff}').trim_end_matches(['\r', '\n']);
            match text.split_once(' ').map(|(commitment, _)| commitment.parse::<Hash>()) {
                None if length == 0 => return Ok(()),
                None if text.is_empty() => {}
                Some(Ok(commitment)) if commitments.contains(&commitment) => {
                    take(commitment, text).ok_or_else(malformed)?;
                    self.resume_at = offset;
                    if wanted.last().is_some_and(|last| last.commitment == commitment) {
                        return Ok(());
                    }
                }
                Some(Ok(_)) => {}
                _ => return Err(malformed()),
            }
        }
    }
}

/// The source of the calls' arguments.
pub struct Payloads {
    lines: Lines,
    /// If present, the lines contain keys for its ciphertexts.
    archive: Option<(LedgerDir, Vec<SpanFolder>)>,
}

impl Payloads {
    pub fn open(file: &PayloadFile, archive: Option<&Reference>, root_key: &PublicKey) -> io::Result<Payloads> {
        let (keys, archive) = match (file, archive) {
            (PayloadFile::Keys(keys), Some(archive)) => (keys, archive),
            (PayloadFile::Decrypted(path) | PayloadFile::Keys(path), _) => {
                return Ok(Payloads { lines: Lines::open(path)?, archive: None });
            }
        };
        let ledger = layout::find_ledger(archive.input.directory(), archive.origin.as_ref(), root_key);
        let ledger = ledger.map_err(io::Error::other)?.ok_or_else(|| io::Error::other("--archive has no span"))?;
        let (spans, _) = layout::list_spans(&ledger).map_err(io::Error::other)?;
        Ok(Payloads { lines: Lines::open(keys)?, archive: Some((ledger, spans)) })
    }

    /// The wanted payloads that are available. Their commitments authenticate them, so the archive itself need not be verified.
    pub fn find(&mut self, wanted: &[WantedPayload]) -> io::Result<Arguments> {
        let mut arguments = Arguments::default();
        let Some((ledger, spans)) = &self.archive else {
            self.lines
                .find(wanted, |_, line| parse_opened(line).map(|(_, salt, content)| arguments.add(&salt, content)))?;
            return Ok(arguments);
        };
        let mut keys = BTreeMap::new();
        self.lines.find(wanted, |commitment, line| {
            keys.insert(commitment, hex32(line.split_once(' ')?.1)?);
            Some(())
        })?;
        for folder in spans {
            let next = wanted.get(wanted.partition_point(|payload| payload.seq < folder.span.start.0));
            if next.is_some_and(|payload| payload.seq < folder.span.end.0) {
                decrypt_span(ledger, *folder, &keys, &mut arguments)?;
            }
        }
        Ok(arguments)
    }
}

fn decrypt_span(ledger: &LedgerDir, folder: SpanFolder, keys: &Keys, arguments: &mut Arguments) -> io::Result<()> {
    let span = layout::open_span(ledger, folder).map_err(io::Error::other)?;
    let objects = layout::tenant_bundles(&span).into_keys().map(SpanObject::TenantPayloads);
    for place in objects.filter(|object| span.has(object)).map(|object| span.place(&object)) {
        let file = place.open().map_err(|error| unusable(&place.path, error))?;
        let mut reader = PayloadReader::new(BufReader::with_capacity(1 << 16, file));
        while let Some(payload) = reader.next_payload().map_err(|error| unusable(&place.path, error))? {
            let Some(key) = keys.get(&payload.commitment) else { continue };
            let opened = decrypt(key, &payload.commitment, payload.ciphertext);
            let opened = opened
                .map_err(|error| unusable(&place.path, format_args!("payload {}: {error}", payload.commitment)))?;
            arguments.add(&opened.salt, opened.bytes.to_vec());
        }
    }
    Ok(())
}
