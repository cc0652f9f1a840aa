//! A disk that hangs, for real processes: a preloaded library holds back their syncs, so `assentd` needs no fault switch.

use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use tempfile::TempDir;

const SHIM: &str = include_str!("stalled_disk.c");

/// The disk of one process. It works until [`StalledDisk::stall`]; dropping it releases every waiting sync.
#[derive(Debug)]
pub struct StalledDisk {
    home: TempDir,
    under: PathBuf,
}

impl StalledDisk {
    /// Compiles the library with `cc`. Only files in `directory`, which must exist, are affected.
    pub fn under(directory: &Path) -> Self {
        let home = tempfile::tempdir().unwrap();
        fs::write(home.path().join("stall.c"), SHIM).unwrap();
        let built = Command::new("cc")
            .args(["-std=gnu23", "-shared", "-fPIC", "-o", "stall.so", "stall.c", "-ldl"])
            .current_dir(home.path())
            .output()
            .expect("a hanging disk needs the C compiler `cc`");
        assert!(built.status.success(), "{}", String::from_utf8_lossy(&built.stderr));
        // The library compares with paths from /proc, in which links are resolved.
        let under = directory.canonicalize().unwrap();
        Self { home, under }
    }

    /// The environment with which to start the process, for `Command::envs`.
    pub fn environment(&self) -> [(&'static str, OsString); 6] {
        [
            ("LD_PRELOAD", self.file("stall.so").into()),
            ("STALL_FLAG", self.file("stalled").into()),
            ("STALL_NEXT", self.file("next").into()),
            ("STALL_ONE", self.file("one").into()),
            ("STALL_HELD", self.file("held").into()),
            ("STALL_UNDER", self.under.clone().into()),
        ]
    }

    /// From now on, `fsync` and `fdatasync` do not return.
    pub fn stall(&self) {
        fs::write(self.file("stalled"), []).unwrap();
    }

    /// The next compaction of RocksDB does not finish. All other syncs work.
    pub fn stall_one_compaction(&self) {
        fs::write(self.file("next"), []).unwrap();
    }

    /// Lets waiting and later syncs through.
    pub fn heal(&self) {
        for flag in ["stalled", "next", "one"].map(|name| self.file(name)) {
            if flag.exists() {
                fs::remove_file(flag).unwrap();
            }
        }
    }

    /// How many syncs have been held so far: the proof that a stall took effect.
    pub fn syncs_held(&self) -> u64 {
        fs::metadata(self.file("held")).map_or(0, |held| held.len())
    }

    fn file(&self, name: &str) -> PathBuf {
        self.home.path().join(name)
    }
}
