//! An archive under attack, in either layout, and the same ways into it.

#![allow(dead_code, reason = "not every test binary attacks archives")]

use std::fs;
use std::path::{Path, PathBuf};

use assent_ledger::archive::{SpanMap, Unpacked};
use assent_ledger::hash::{Hash, sha256};
use assent_ledger::manifest::Manifest;
use assent_ledger::note::Note;
use assent_verifier::{Kind, Options, Report, Verdict, verify};
use tempfile::TempDir;

use super::ledger_builder::*;

/// One kernel version for each layout.
pub const VERSIONS: [u32; 2] = [1, 2];

/// An archive of three spans and the ledger that it is of.
pub struct World {
    pub dir: TempDir,
    pub ledger: Ledger,
    pub spans: Vec<PathBuf>,
    /// Tenants' objects that were taken out of packs to be changed: a folder for each span, laid out as in the first layout.
    unpacked: TempDir,
}

pub fn world(version: u32) -> World {
    let dir = TempDir::new().unwrap();
    let (ledger, spans) = archive_of(dir.path(), [version; 3]);
    World { dir, ledger, spans, unpacked: TempDir::new().unwrap() }
}

impl World {
    /// An archive without spans yet.
    pub fn of(ledger: Ledger) -> World {
        World { dir: TempDir::new().unwrap(), ledger, spans: Vec::new(), unpacked: TempDir::new().unwrap() }
    }

    /// What to verify. Whoever changes a pack also writes the map that fits it; only the manifest needs a key.
    pub fn options(&self) -> Options {
        (0..self.spans.len()).for_each(|span| self.pack(span));
        Options::new(self.dir.path(), root_key().public())
    }

    pub fn verify(&self) -> Report {
        verify(&self.options()).unwrap()
    }

    pub fn is_packed(&self) -> bool {
        self.ledger.kernel_version > 1
    }

    pub fn bundle(&self, span: usize, tenant: &str) -> PathBuf {
        self.object(span, tenant, "bundle")
    }

    pub fn object(&self, span: usize, tenant: &str, object: &str) -> PathBuf {
        let root = if self.is_packed() { self.unpack(span) } else { self.spans[span].clone() };
        root.join("tenants").join(self.ledger.opaque_of(tenant).to_string()).join(object)
    }

    pub fn map(&self, span: usize) -> SpanMap {
        SpanMap::read(fs::File::open(self.spans[span].join("map")).unwrap(), 99).unwrap()
    }

    /// Offset and length of a tenant's bundle in the pack.
    pub fn part(&self, span: usize, tenant: &str) -> (usize, usize) {
        let part = self.map(span).tenant(&self.ledger.opaque_of(tenant)).unwrap().parts.unwrap().bundle;
        (part.offset as usize, part.length as usize)
    }

    fn unpack(&self, span: usize) -> PathBuf {
        let root = self.unpacked.path().join(span.to_string());
        if !root.exists() {
            let pack = fs::read(self.spans[span].join("pack-0")).unwrap();
            for line in self.map(span).tenants() {
                let parts = line.parts.unwrap();
                let dir = root.join("tenants").join(line.id.to_string());
                fs::create_dir_all(&dir).unwrap();
                for (name, part) in [("bundle", Some(parts.bundle)), ("payloads", parts.payloads)] {
                    let Some(part) = part else { continue };
                    fs::write(dir.join(name), &pack[part.offset as usize..][..part.length as usize]).unwrap();
                }
            }
        }
        root
    }

    fn pack(&self, span: usize) {
        let root = self.unpacked.path().join(span.to_string());
        if !root.exists() {
            return;
        }
        let read = |id: &Hash, name| fs::read(root.join("tenants").join(id.to_string()).join(name)).unwrap_or_default();
        let unpacked = |line: &assent_ledger::archive::TenantLine| {
            let bundle = read(&line.id, "bundle");
            let payloads = if bundle.is_empty() { Vec::new() } else { read(&line.id, "payloads") };
            Unpacked { id: line.id, head: line.head, days: 0, bundle, payloads }
        };
        let (map, packs) = SpanMap::pack(self.map(span).tenants().iter().map(unpacked).collect()).unwrap();
        fs::write(self.spans[span].join("map"), map.to_string()).unwrap();
        fs::write(self.spans[span].join("pack-0"), &packs[&0]).unwrap();
    }

    /// Signs the manifest anew over the objects that it lists as they are now, without those that are gone: the log key was stolen.
    pub fn sign_manifest(&self, span: usize) {
        self.pack(span);
        let path = self.spans[span].join("manifest");
        let mut manifest = Manifest::parse(Note::parse(&fs::read(&path).unwrap()).unwrap().text()).unwrap();
        manifest.objects.retain_mut(|listed| {
            let Ok(bytes) = fs::read(self.spans[span].join(listed.object.to_string())) else { return false };
            (listed.digest, listed.length) = (sha256(&[&bytes]), bytes.len() as u64);
            true
        });
        fs::write(&path, manifest.sign(&log_key()).unwrap().to_bytes()).unwrap();
    }

    /// Keeps a tenant's entries from whoever gets this copy; what is beside them in a pack stays at its place.
    pub fn withhold(&self, span: usize, tenant: &str) {
        if self.is_packed() {
            let path = self.spans[span].join("pack-0");
            let mut pack = fs::read(&path).unwrap();
            let (offset, length) = self.part(span, tenant);
            pack[offset..offset + length].fill(0);
            fs::write(&path, pack).unwrap();
        } else {
            fs::remove_dir_all(self.bundle(span, tenant).parent().unwrap()).unwrap();
        }
    }

    pub fn start(&self, span: usize) -> u64 {
        if span == 0 { 0 } else { self.ledger.checkpoints[span - 1].0 }
    }

    pub fn end(&self, span: usize) -> u64 {
        self.ledger.checkpoints[span].0
    }

    pub fn seqs(&self, span: usize, tenant: &str) -> Vec<u64> {
        self.ledger.seqs(tenant, self.start(span), self.end(span))
    }

    pub fn known(&self, span: usize) -> PathBuf {
        let path = self.dir.path().join(format!("known-{span}"));
        fs::write(&path, &self.ledger.checkpoints[span].1).unwrap();
        path
    }
}

/// The ledger as it stood after `spans` spans, replayed without the rest.
pub fn until(dir: &Path, spans: usize, version: u32) -> Ledger {
    let mut ledger = Ledger { kernel_version: version, ..Ledger::new(origin()) };
    for entries in [9, 12, 10].into_iter().take(spans) {
        traffic(&mut ledger, entries);
        ledger.seal(dir);
    }
    ledger
}

#[track_caller]
pub fn expect(report: &Report, verdict: Verdict, kind: Kind, seq: u64) {
    let found = report.decisive().map(|f| (report.verdict, f.kind, f.seq));
    assert_eq!(found, Some((verdict, kind, seq)), "{}", report.to_text());
}
