//! The table `[backup]`: where the backup is stored, and when a new copy of the store is due.

use std::path::{Path, PathBuf};

use assent_storage::Location;
use serde::Deserialize;

const COPY_LOG_BYTES_MIN: u64 = 64 << 10;

/// Backups: periodic copies of the store, and every committed entry since, encrypted under the storage key.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Backup {
    /// A directory that all nodes share, separate from their data; empty if there is a `url`.
    pub directory: PathBuf,
    /// A bucket or a directory. It must not be write-once, because erased data has to leave it.
    pub url: Option<Location>,
    /// Most hours between two copies of the store. Two are kept. Default 24.
    pub copy_hours: u32,
    /// Bytes of log after the newest copy at which another copy is due; 0 for no limit. Default 128 MiB.
    pub copy_log_bytes: u64,
}

impl Default for Backup {
    fn default() -> Self {
        Backup { directory: PathBuf::new(), url: None, copy_hours: 24, copy_log_bytes: 128 << 20 }
    }
}

impl Backup {
    /// Where the backup is stored.
    pub fn location(&self) -> Location {
        self.url.clone().unwrap_or_else(|| Location::Folder(self.directory.clone()))
    }

    fn has_directory(&self) -> bool {
        !self.directory.as_os_str().is_empty()
    }

    pub(super) fn resolve(&mut self, base: &Path) {
        if self.has_directory() {
            self.directory = base.join(&self.directory);
        }
    }

    /// The key that is wrong, and why.
    pub(super) fn check(&self, archive: &Location) -> Result<(), (&'static str, String)> {
        let wrong = |key, message: &str| Err((key, message.to_owned()));
        if self.has_directory() == self.url.is_some() {
            return wrong("backup", "set either directory or url");
        }
        if self.directory.to_string_lossy().contains("://") {
            return wrong("backup.directory", "this is a URL; set it as backup.url");
        }
        if self.location().shares_bucket_with(archive) {
            return wrong(
                "backup.url",
                "use a different bucket than the archive's: erased data has to leave the backup",
            );
        }
        if self.copy_hours == 0 {
            return wrong("backup.copy_hours", "must be at least 1");
        }
        if (1..COPY_LOG_BYTES_MIN).contains(&self.copy_log_bytes) {
            return wrong(
                "backup.copy_log_bytes",
                &format!("must be at least {COPY_LOG_BYTES_MIN}, or 0 for no limit"),
            );
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_backup_has_one_location_outside_the_archive() {
        for (text, wrong) in [
            ("directory = 'b'\ncopy_hours = 1", None),
            ("url = 's3://spare/fleet'\ncopy_log_bytes = 0", None),
            ("url = 's3://books?endpoint=http://127.0.0.1:1'", None),
            ("", Some("backup")),
            ("directory = 'b'\nurl = 'gs://b'", Some("backup")),
            ("directory = 's3://spare'", Some("backup.directory")),
            ("url = 's3://books/backup?region=eu-west-1'", Some("backup.url")),
            ("directory = 'b'\ncopy_log_bytes = 128", Some("backup.copy_log_bytes")),
        ] {
            let mut backup: Backup = toml::from_str(text).unwrap();
            backup.resolve(Path::new("/etc/assent"));
            assert_eq!(backup.check(&"s3://books/fleet".parse().unwrap()).err().map(|(key, _)| key), wrong, "{text}");
        }
    }
}
