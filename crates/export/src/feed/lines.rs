//! Durable appends to a file of lines that another program may rotate.

use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::{FileExt, MetadataExt, OpenOptionsExt};
use std::path::Path;

/// Appends whole lines and syncs them. The file is opened for each call, so rotation needs no signal.
pub fn append(path: &Path, lines: &str) -> io::Result<()> {
    loop {
        let mut file = OpenOptions::new().read(true).append(true).create(true).mode(0o640).open(path)?;
        let opened = file.metadata()?;
        if !opened.is_file() {
            return Err(io::Error::other("it is not a regular file"));
        }
        // A crash can leave half a line, which must not damage the next one.
        let mut last = *b"\n";
        file.read_at(&mut last, opened.len().saturating_sub(1))?;
        if last != *b"\n" {
            file.write_all(b"\n")?;
        }
        file.write_all(lines.as_bytes())?;
        file.sync_data()?;
        assent_platform::files::sync_parent(path)?;
        // A file that was rotated during the write may already have been compressed and deleted.
        if fs::metadata(path).is_ok_and(|now| (now.dev(), now.ino()) == (opened.dev(), opened.ino())) {
            return Ok(());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_survive_rotation_truncation_and_a_torn_write() {
        let directory = tempfile::tempdir().unwrap();
        let (path, rotated) = (directory.path().join("events"), directory.path().join("events.1"));
        append(&path, "1\n").unwrap();
        append(&path, "2\n").unwrap();
        fs::rename(&path, &rotated).unwrap();
        append(&path, "3\n").unwrap();
        assert_eq!([&rotated, &path].map(|path| fs::read_to_string(path).unwrap()), ["1\n2\n", "3\n"]);
        fs::write(&path, "{\"half").unwrap();
        append(&path, "4\n").unwrap();
        assert_eq!(fs::read_to_string(&path).unwrap(), "{\"half\n4\n");
    }
}
