//! A gzipped tar archive to its regular files, in memory. Everything else that a tar can hold is refused.

use std::io::Read;

use super::{BundleError, BundleErrorKind, MEMBERS_MAX, Members, PATH_BYTES_MAX, UNPACKED_BYTES_MAX, refuse};
use crate::bundle::limits::SOURCE_BYTES_MAX;
use crate::bundle::meaning::Meaning;

const BLOCK: usize = 512;

/// The regular files by path.
pub(super) fn members(archive: &[u8], meaning: Meaning) -> Result<Members, BundleError> {
    let unpacked = inflate(archive)?;
    let mut members = Members::new();
    let mut rest = unpacked.as_slice();
    let mut renamed: Option<String> = None;
    loop {
        let Some((header, after)) = rest.split_at_checked(BLOCK) else {
            return Err(broken("the archive has no end marker"));
        };
        if header.iter().all(|byte| *byte == 0) {
            let empty = after.iter().all(|byte| *byte == 0);
            return if empty { Ok(members) } else { Err(broken("the archive has data after its end marker")) };
        }
        let mut entry = Entry::read(header)?;
        let padded = entry.size.checked_next_multiple_of(BLOCK).unwrap_or(usize::MAX);
        let Some((padded, after)) = after.split_at_checked(padded) else {
            return Err(broken(&format!("the member `{}` is truncated", entry.name)));
        };
        let content = padded.get(..entry.size).unwrap_or_default();
        rest = after;
        if meaning > Meaning::First && matches!(entry.kind, b'x' | b'g' | b'L') {
            renamed = new_name(&entry, content)?.or(renamed);
            continue;
        }
        entry.name = renamed.take().unwrap_or(entry.name);
        match entry.kind {
            b'0' | 0 if meaning > Meaning::First && is_companion(&entry.name) => {}
            b'0' | 0 => {
                let path = path(&entry.name)?;
                if members.len() >= MEMBERS_MAX {
                    return Err(too_large(&format!("an archive may have at most {MEMBERS_MAX} members")));
                }
                if members.insert(path, content.to_vec()).is_some() {
                    let message = format!("the member `{}` appears twice", entry.name);
                    return Err(refuse(BundleErrorKind::Duplicate, message, None));
                }
            }
            b'5' => {}
            // Extended headers: times and owners do not matter, another name or size would.
            b'x' | b'g' if !renames(content) => {}
            _ => {
                let message = format!("the member `{}` is neither a file nor a directory", entry.name);
                let hint = "pack plain files with names of at most 100 bytes, no links";
                return Err(refuse(BundleErrorKind::Unavailable, message, Some(hint)));
            }
        }
    }
}

fn inflate(archive: &[u8]) -> Result<Vec<u8>, BundleError> {
    if archive.len() > SOURCE_BYTES_MAX {
        return Err(too_large(&format!("the archive has {} bytes; the limit is {SOURCE_BYTES_MAX}", archive.len())));
    }
    let limit = u64::try_from(UNPACKED_BYTES_MAX).unwrap_or(u64::MAX);
    let mut decoder = flate2::bufread::GzDecoder::new(archive);
    let mut out = Vec::new();
    let read = (&mut decoder).take(limit.saturating_add(1)).read_to_end(&mut out);
    read.map_err(|_| broken("the archive is not in gzip format, or is damaged"))?;
    if out.len() > UNPACKED_BYTES_MAX {
        return Err(too_large(&format!("the archive unpacks to more than {UNPACKED_BYTES_MAX} bytes")));
    }
    if !decoder.into_inner().is_empty() {
        return Err(broken("the archive has data after its gzip stream"));
    }
    Ok(out)
}

struct Entry {
    name: String,
    size: usize,
    kind: u8,
}

impl Entry {
    fn read(header: &[u8]) -> Result<Entry, BundleError> {
        let field = |from: usize, to: usize| header.get(from..to).unwrap_or_default();
        let kind = field(156, 157).first().copied().unwrap_or_default();
        let sum = |byte_of_field: u8| -> u64 {
            let all: u64 = header.iter().map(|byte| u64::from(*byte)).sum();
            let own: u64 = field(148, 156).iter().map(|byte| u64::from(*byte)).sum();
            all.saturating_sub(own).saturating_add(8 * u64::from(byte_of_field))
        };
        if octal(field(148, 156)) != Some(sum(b' ')) {
            return Err(broken("a header of the archive is damaged"));
        }
        let name = [text(field(345, 500)).filter(|_| field(257, 262) == b"ustar"), text(field(0, 100))];
        let name: Vec<&str> = name.into_iter().flatten().filter(|part| !part.is_empty()).collect();
        let size = octal(field(124, 136)).and_then(|size| usize::try_from(size).ok());
        let Some(size) = size.filter(|size| *size <= UNPACKED_BYTES_MAX) else {
            return Err(broken("a member of the archive has a missing or excessive size"));
        };
        Ok(Entry { name: name.join("/"), size, kind })
    }
}

/// A field's text up to its first zero; nothing when it is not UTF-8.
fn text(field: &[u8]) -> Option<&str> {
    core::str::from_utf8(field.split(|byte| *byte == 0).next().unwrap_or_default()).ok()
}

fn octal(field: &[u8]) -> Option<u64> {
    let digits = text(field)?.trim();
    if digits.is_empty() || !digits.bytes().all(|byte| (b'0'..=b'7').contains(&byte)) {
        return None;
    }
    u64::from_str_radix(digits, 8).ok()
}

/// The path without the leading `/` or `./` that packers write; nothing that leaves the archive or hides in it.
fn path(name: &str) -> Result<String, BundleError> {
    let path = name.strip_prefix("./").or_else(|| name.strip_prefix('/')).unwrap_or(name);
    let plain = |step: &str| {
        !step.is_empty()
            && step != "."
            && step != ".."
            && !step.chars().any(|c| c.is_control() || matches!(c, '\\' | ':'))
    };
    if path.len() > PATH_BYTES_MAX || !path.split('/').all(plain) {
        let message = format!("the archive has a member with the path `{}`", name.escape_debug());
        return Err(refuse(BundleErrorKind::InvalidValue, message, Some("use paths inside the bundle")));
    }
    Ok(path.to_owned())
}

/// The name that the next member has instead of the one in its own header: how packers write long names, and those that are not ASCII.
/// Extended attributes, times and owners do not matter; another size would.
fn new_name(entry: &Entry, content: &[u8]) -> Result<Option<String>, BundleError> {
    if entry.kind == b'L' {
        return Ok(text(content).map(str::to_owned));
    }
    let mut name = None;
    let mut rest = content;
    while !rest.is_empty() {
        let record = split_record(rest).ok_or_else(|| broken("an extended header of the archive is damaged"))?;
        match record.key {
            b"path" if entry.kind == b'x' => name = core::str::from_utf8(record.value).ok().map(str::to_owned),
            b"path" | b"size" | b"linkpath" => {
                return Err(broken("an extended header of the archive changes its members"));
            }
            key if key.starts_with(b"GNU.sparse.") => return Err(broken("the archive has sparse files")),
            _ => {}
        }
        rest = record.rest;
    }
    Ok(name)
}

struct Record<'a> {
    key: &'a [u8],
    value: &'a [u8],
    rest: &'a [u8],
}

/// The first `<length> <key>=<value>\n` of an extended header. The length counts the record itself; values are any bytes.
fn split_record(bytes: &[u8]) -> Option<Record<'_>> {
    let digits = bytes.iter().take(8).position(|byte| *byte == b' ')?;
    let length: usize = core::str::from_utf8(bytes.get(..digits)?).ok()?.parse().ok()?;
    let (record, rest) = bytes.split_at_checked(length)?;
    let pair = record.get(digits.checked_add(1)?..)?.strip_suffix(b"\n")?;
    let equals = pair.iter().position(|byte| *byte == b'=')?;
    Some(Record { key: pair.get(..equals)?, value: pair.get(equals.checked_add(1)?..)?, rest })
}

/// What desktops leave beside files. Nothing of a policy is in it.
fn is_companion(name: &str) -> bool {
    let name = name.strip_prefix("./").unwrap_or(name);
    let file = name.rsplit('/').next().unwrap_or(name);
    file.starts_with("._") || matches!(file, ".DS_Store" | "Thumbs.db" | "desktop.ini") || name.starts_with("__MACOSX/")
}

/// Whether an extended header changes what the next header says about name, link or size.
fn renames(content: &[u8]) -> bool {
    let Ok(text) = core::str::from_utf8(content) else { return true };
    let key = |line: &str| Some(line.split_once(' ')?.1.split_once('=')?.0.to_owned());
    text.lines().any(|line| {
        !matches!(
            key(line).as_deref(),
            Some("mtime" | "atime" | "ctime" | "uid" | "gid" | "uname" | "gname" | "comment")
        )
    })
}

fn broken(message: &str) -> BundleError {
    refuse(BundleErrorKind::Syntax, message, Some("pack the bundle with `opa build` or `tar -czf`"))
}

fn too_large(message: &str) -> BundleError {
    refuse(BundleErrorKind::TooLarge, message, None)
}
