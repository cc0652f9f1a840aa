//! Unpacks a zip or tar file into a private temporary directory.
//!
//! The reader will unpack the same file with another program. Whatever that program could unpack differently is refused.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::io::{self, BufReader, Read, Seek as _};
use std::path::{Component, Path};

use flate2::read::{DeflateDecoder, MultiGzDecoder};
use rawzip::extra_fields::ExtraFieldId;
use rawzip::{CompressionMethod, RECOMMENDED_BUFFER_SIZE, ZipArchive};

use crate::system::fs::{self, File};
use crate::system::{TempDir, private_directory};
use crate::terminal::printable;

/// A file may unpack to this many bytes, or to [`RATIO_MAX`] times its size if that is more.
const BYTES_FREE: u64 = 256 << 20;
const RATIO_MAX: u64 = 100;
/// WebAssembly unpacks into memory, of which it has at most 4 GiB. `browser/web/worker.js` has the same limit for the given files.
const IN_MEMORY_BYTES_MAX: u64 = 1 << 30;
/// Each part of a name counts as this many bytes, so that empty files and deep directories are limited too.
const NAME_COST: u64 = 1024;
/// The bytes that a tar file may have between two files' contents. The library holds them in memory.
const HEADER_BYTES_MAX: u64 = 1 << 20;

/// The directory so far.
struct Output {
    directory: TempDir,
    /// In lower case, because the reader's file system may ignore case.
    names: BTreeSet<String>,
    limit: u64,
    used: u64,
}

pub fn unpack(path: &Path) -> io::Result<TempDir> {
    let (mut file, mut start) = (File::open(path)?, Vec::new());
    (&mut file).take(512).read_to_end(&mut start)?;
    file.rewind()?;
    let limit = file.metadata()?.len().saturating_mul(RATIO_MAX).max(BYTES_FREE);
    let mut output = Output { directory: private_directory()?, names: BTreeSet::new(), limit, used: 0 };
    match start.as_slice() {
        [b'P', b'K', 3 | 5, ..] => zip(file, &mut output)?,
        [0x1f, 0x8b, ..] => tar(MultiGzDecoder::new(file), &mut output)?,
        _ if start.get(257..262) == Some(b"ustar") => tar(BufReader::new(file), &mut output)?,
        _ => {
            return Err(io::Error::other(
                "expected a directory, or a zip, tar or tar.gz file; unpack other formats first",
            ));
        }
    }
    Ok(output.directory)
}

fn refused(name: &[u8], reason: &str) -> io::Error {
    io::Error::other(format!("{} {reason}", printable(&String::from_utf8_lossy(name))))
}

const NOT_REGULAR: &str = "is a link or a special file; request a copy that has only regular files";

fn zip(file: File, output: &mut Output) -> io::Result<()> {
    let damaged = |error| io::Error::other(format!("the zip file is damaged or incomplete: {error}"));
    let (mut buffer, mut header) = (vec![0; 4 * RECOMMENDED_BUFFER_SIZE], vec![0; 4 * RECOMMENDED_BUFFER_SIZE]);
    let archive = ZipArchive::from_seekable(file, &mut buffer).map_err(damaged)?;
    let (mut entries, mut ranges) = (archive.entries(&mut buffer), Vec::new());
    while let Some(record) = entries.next_entry().map_err(damaged)? {
        let (name, entry) = (record.file_path().as_bytes(), archive.get_entry(record.wayfinder()).map_err(damaged)?);
        let local = entry.local_header(&mut header).map_err(damaged)?;
        if local.file_path().as_bytes() != name {
            return Err(refused(name, "has two different names"));
        }
        if record.mode().is_symlink() {
            return Err(refused(name, NOT_REGULAR));
        }
        // Some programs take the name from this field, after its version and checksum.
        let fields = record.extra_fields().chain(local.extra_fields());
        let others =
            fields.filter(|(id, _)| *id == ExtraFieldId::INFO_ZIP_UNICODE_PATH).filter_map(|(_, it)| it.get(5..));
        let ascii = |name: &[u8]| name.iter().copied().filter(|byte| b"/\\.".contains(byte)).collect::<Vec<u8>>();
        for other in others.filter(|other| *other != name) {
            if name.is_ascii() || other.is_ascii() || ascii(other) != ascii(name) {
                return Err(refused(name, "has two different names"));
            }
        }
        ranges.push((record.local_header_offset(), entry.compressed_data_range().1));
        let content: Option<Box<dyn Read>> = match record.compression_method() {
            _ if record.is_dir() || name.ends_with(b"\\") => None,
            _ if record.flags().is_encrypted() => return Err(refused(name, "is encrypted; unpack the file first")),
            CompressionMethod::STORE => Some(Box::new(entry.reader())),
            CompressionMethod::DEFLATE => Some(Box::new(DeflateDecoder::new(entry.reader()))),
            other => return Err(refused(name, &format!("is compressed with {other}; unpack the file first"))),
        };
        output.add(name, record.uncompressed_size_hint(), content.map(|it| entry.verifying_reader(it)))?;
    }
    if ranges.len() as u64 != archive.entries_hint() || !are_adjacent(ranges, archive.directory_offset()) {
        return Err(io::Error::other("the zip file has content that its directory does not list, or lists twice"));
    }
    Ok(())
}

/// Whether the ranges fill the file up to `end`. The space of a data descriptor is too small for a hidden file.
fn are_adjacent(mut ranges: Vec<(u64, u64)>, end: u64) -> bool {
    const DESCRIPTOR_BYTES_MAX: u64 = 24;
    ranges.extend([(0, 0), (end, end)]);
    ranges.sort_unstable();
    let mut pairs = ranges.iter().zip(ranges.iter().skip(1));
    pairs.all(|(one, next)| next.0.checked_sub(one.1).is_some_and(|gap| gap <= DESCRIPTOR_BYTES_MAX))
}

/// A reader with a limit that its user can change while the tar library holds it.
struct Rationed<'a, R>(R, &'a Cell<u64>);

impl<R: Read> Read for Rationed<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.0.read(buffer)?;
        let left = self.1.get().checked_sub(count as u64);
        self.1.set(left.ok_or_else(|| io::Error::other("a header or its padding is too long"))?);
        Ok(count)
    }
}

fn tar(source: impl Read, output: &mut Output) -> io::Result<()> {
    let damaged =
        |error| io::Error::other(format!("the tar file is damaged or incomplete: {}", printable(&format!("{error}"))));
    let ration = Cell::new(HEADER_BYTES_MAX);
    let mut archive = tar::Archive::new(Rationed(source, &ration));
    // Some programs unpack what follows the end marker.
    archive.set_ignore_zeros(true);
    for entry in archive.entries()? {
        let mut entry = entry.map_err(damaged)?;
        let (name, size, kind) = (entry.path_bytes().into_owned(), entry.size(), entry.header().entry_type());
        // The library ignores these keys, with which other programs rename a file.
        let is_global = kind.is_pax_global_extensions();
        let renames =
            |key: &[u8]| key.starts_with(b"GNU.sparse") || (is_global && [&b"path"[..], b"size"].contains(&key));
        let mut extensions = entry.pax_extensions().map_err(damaged)?.into_iter().flatten();
        if extensions.any(|extension| extension.is_ok_and(|it| renames(it.key_bytes()))) {
            return Err(refused(&name, "has an unsupported extended header; unpack the file first"));
        }
        output.charge(HEADER_BYTES_MAX - ration.get())?;
        ration.set(u64::MAX);
        match kind {
            _ if is_global => {}
            _ if kind.is_dir() && size == 0 => output.add(&name, 0, None::<io::Empty>)?,
            // An incremental tar file lists each directory's names.
            _ if kind.as_byte() == b'D' => {
                output.add(&name, size, None::<io::Empty>)?;
                io::copy(&mut entry, &mut io::sink())?;
            }
            _ if kind.is_file() || kind.is_gnu_sparse() => output.add(&name, size, Some(&mut entry))?,
            _ => return Err(refused(&name, NOT_REGULAR)),
        }
        ration.set(HEADER_BYTES_MAX);
    }
    Ok(())
}

impl Output {
    fn charge(&mut self, bytes: u64) -> io::Result<()> {
        self.used = self.used.saturating_add(bytes);
        if self.used > self.limit {
            let reason = format!("it unpacks to more than {} MiB; if you trust it, unpack it first", self.limit >> 20);
            return Err(io::Error::other(reason));
        }
        if cfg!(target_family = "wasm") && self.used > IN_MEMORY_BYTES_MAX {
            return Err(io::Error::other("it unpacks to more than this page's 1 GiB; use assent-verify instead"));
        }
        Ok(())
    }

    /// Writes a file of `size` bytes, or without `content` a directory.
    fn add(&mut self, name: &[u8], size: u64, content: Option<impl Read>) -> io::Result<()> {
        // Windows programs write backslashes. A name in a legacy encoding keeps its bytes as escapes.
        let text = str::from_utf8(name).map_or_else(|_| legacy(name), str::to_owned).replace('\\', "/");
        let parts: Vec<&str> = text.split('/').filter(|part| !matches!(*part, "" | ".")).collect();
        let is_outside = |part| !matches!(part, Component::Normal(_) | Component::CurDir);
        if Path::new(&text).components().any(is_outside) || parts.first().is_some_and(|drive| drive.ends_with(':')) {
            return Err(refused(name, "is outside the directory to unpack into"));
        }
        self.charge(size.saturating_add(NAME_COST * parts.len() as u64))?;
        let path = self.directory.path().join(parts.join("/"));
        let failed = |error: io::Error| refused(name, &format!("cannot be unpacked: {error}"));
        let Some(content) = content else { return fs::create_dir_all(path).map_err(failed) };
        // Windows drops a name's last dots and spaces.
        let folded: Vec<String> = parts.iter().map(|part| part.trim_end_matches(['.', ' ']).to_lowercase()).collect();
        if !self.names.insert(folded.join("/")) {
            return Err(refused(name, "occurs twice, so the unpacked file depends on the program that unpacks it"));
        }
        let file = fs::create_dir_all(path.parent().unwrap_or(&path)).and_then(|()| File::create_new(&path));
        let written =
            io::copy(&mut content.take(size.saturating_add(1)), &mut file.map_err(failed)?).map_err(failed)?;
        if written == size {
            Ok(())
        } else {
            Err(refused(name, "does not have its stated length; the file is damaged"))
        }
    }
}

fn legacy(name: &[u8]) -> String {
    name.iter()
        .map(|byte| if byte.is_ascii() { char::from(*byte).to_string() } else { format!("%{byte:02X}") })
        .collect()
}
