//! What speaks against a ledger in its archive, and what does not: a node with a ledger of its own, and objects that others put beside its spans.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use assent_ledger::archive::{Layout, SpanMap, SpanName, Unpacked, append_leaf, ledger_prefix};
use assent_ledger::chain::TenantHead;
use assent_ledger::checkpoint::Checkpoint;
use assent_ledger::cosignature::cosign;
use assent_ledger::endorse::{Grant, endorse, retire};
use assent_ledger::entry::Entry;
use assent_ledger::hash::{Hash, leaf_hash};
use assent_ledger::ids::{Seq, TenantId, TenantSeq, Time, TreeSize};
use assent_ledger::json::Value;
use assent_ledger::keys::{Role, SecretKey, cosigner_key_name, log_key_name};
use assent_ledger::seal::{KeyEndorsed, KeyRetired};
use assent_node::host::dev;
use assent_node::node::Node;
use assent_node::seal::compare::{Finding, compare};
use assent_node::store::span::opaque_id;
use assent_node::support::clock::Clock;
use assent_node::support::files;

/// A clock that the test moves.
struct Moved(AtomicU64);

impl Clock for Moved {
    fn now(&self) -> Time {
        Time(self.0.fetch_add(1, Ordering::SeqCst))
    }
}

struct Ledger {
    node: Arc<Node>,
    folder: tempfile::TempDir,
    log: SecretKey,
    cosigner: SecretKey,
}

impl Ledger {
    /// A development node whose first span is anchored.
    async fn anchored() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let clock = Arc::new(Moved(AtomicU64::new(1_893_456_000_000_000)));
        // The ports are only written down: nothing is served.
        let node = dev::start(folder.path(), 7400, clock.clone()).await.unwrap();
        clock.0.fetch_add(11_000_000, Ordering::SeqCst);
        node.store().progress().wait_for(|p| p.anchored.0 > 0).await.unwrap();
        let key = |name: &str| SecretKey::from_seed(&files::read_key(&folder.path().join(name)).unwrap());
        let (log, cosigner) = (key("log.key"), key("data/node/cosigner.key"));
        Ledger { node, folder, log, cosigner }
    }

    fn spans(&self, layout: Layout) -> PathBuf {
        self.folder.path().join("anchors").join(ledger_prefix(self.node.origin())).join(layout.folder())
    }

    /// A checkpoint note as the archive has it, by whatever keys.
    fn note(&self, size: u64, root: Hash, log: &SecretKey, cosigner: Option<&SecretKey>) -> Vec<u8> {
        let checkpoint = Checkpoint { origin: self.node.origin().clone(), size: TreeSize(size), root };
        let mut note = checkpoint.sign(log).unwrap();
        if let Some(key) = cosigner {
            let name = cosigner_key_name(self.node.origin(), self.node.id());
            note.append(cosign(&checkpoint.text(), &name, key, 7).unwrap()).unwrap();
        }
        note.to_bytes()
    }

    /// Puts a checkpoint into the archive and gives its span's folder.
    fn put(&self, layout: Layout, start: u64, end: u64, note: &[u8]) -> PathBuf {
        let folder = self.spans(layout).join(SpanName { start: Seq(start), end: TreeSize(end) }.to_string());
        std::fs::create_dir_all(&folder).unwrap();
        std::fs::write(folder.join("checkpoint"), note).unwrap();
        folder
    }

    async fn finding(&self) -> Finding {
        compare(self.node.anchor(), self.node.store()).await.unwrap()
    }

    fn size(&self) -> u64 {
        self.node.store().progress().borrow().size.0
    }

    /// A leaf of the system's tenant; only its type and body matter here.
    fn leaf(&self, kind: &str, body: Value) -> Vec<u8> {
        let entry = Entry {
            origin: self.node.origin().clone(),
            seq: Seq(900),
            time: Time(1),
            nonce: [1; 16],
            tenant: TenantId::system(),
            tseq: TenantSeq(900),
            prev: leaf_hash(b"p"),
            tprev: leaf_hash(b"t"),
            kind: kind.to_owned(),
            event_id: "e".to_owned(),
            run_id: None,
            trace_id: None,
            actor: None,
            body,
            payloads: Vec::new(),
        };
        entry.encode().unwrap()
    }

    async fn stop(self) {
        self.node.begin_stop();
        self.node.finish().await;
    }
}

fn pipe(path: &Path) {
    assert!(std::process::Command::new("mkfifo").arg(path).status().unwrap().success());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_what_the_ledgers_own_quorum_signed_counts() {
    let ledger = Ledger::anchored().await;
    assert_eq!(ledger.finding().await, Finding::Agrees);
    let (root, stranger) = (leaf_hash(b"another"), SecretKey::from_seed(&[9; 32]));

    // Whoever can write to the storage, and even whoever has the log key alone, stops nobody.
    ledger.put(Layout::Packed, 1_000, 2_000, &ledger.note(2_000, root, &stranger, Some(&stranger)));
    ledger.put(Layout::Packed, 1_000, 2_001, &ledger.note(2_001, root, &ledger.log, None));
    ledger.put(Layout::Packed, 1_000, 2_002, b"no note");
    let piped = ledger.put(Layout::Packed, 1_000, 2_003, b"").join("checkpoint");
    std::fs::remove_file(&piped).unwrap();
    pipe(&piped);
    std::fs::write(ledger.spans(Layout::Packed).join("notes.txt"), "x").unwrap();
    assert_eq!(ledger.finding().await, Finding::Agrees);

    let genuine = |size| ledger.note(size, root, &ledger.log, Some(&ledger.cosigner));
    // Whichever layout they have.
    let later = ledger.put(Layout::PerTenant, 1_000, 5_000, &genuine(5_000));
    let latest = ledger.put(Layout::Packed, 5_000, 6_000, &genuine(6_000));
    let (archived, own) = (TreeSize(6_000), TreeSize(ledger.size()));
    assert_eq!(ledger.finding().await, Finding::Later { archived, root, own });
    std::fs::remove_dir_all(later).unwrap();
    std::fs::remove_dir_all(latest).unwrap();
    assert_eq!(ledger.finding().await, Finding::Agrees);

    // A second history at a size that the ledger has; the name that it lies under does not matter.
    let other = ledger.put(Layout::Packed, 1_000, 7_000, &genuine(2));
    let own = ledger.node.store().root_at(TreeSize(2)).unwrap();
    assert_eq!(ledger.finding().await, Finding::Other { size: TreeSize(2), archived: root, own });
    std::fs::remove_dir_all(other).unwrap();

    let spans = ledger.spans(Layout::Packed);
    std::fs::rename(&spans, spans.with_extension("away")).unwrap();
    assert!(matches!(ledger.finding().await, Finding::Lacks(_)));
    ledger.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn keys_that_were_changed_after_the_backup_are_found_in_the_archive() {
    let ledger = Ledger::anchored().await;
    let (origin, root_key) = (ledger.node.origin().clone(), ledger.folder.path().join("root.key"));
    let root_key = SecretKey::from_seed(&files::read_key(&root_key).unwrap());
    let log = SecretKey::from_seed(&[5; 32]);
    let name = log_key_name(&origin);
    let retired = retire(&origin, &root_key, Role::Log, &name, ledger.log.public(), TreeSize(1_500));
    let grant = Grant { role: Role::Log, node: None, from_size: TreeSize(1_501), to_size: None };
    let endorsed = endorse(&origin, &root_key, log.public(), grant).unwrap();
    let mut bundle = Vec::new();
    append_leaf(&mut bundle, &ledger.leaf(KeyRetired::KIND, retired.to_value())).unwrap();
    append_leaf(&mut bundle, &ledger.leaf(KeyEndorsed::KIND, endorsed.to_value())).unwrap();
    let system = opaque_id(ledger.node.store(), &TenantId::system()).unwrap();
    let (archived, own) = (TreeSize(2_000), TreeSize(ledger.size()));
    let root = leaf_hash(b"r");
    let checkpoint = ledger.note(2_000, root, &log, Some(&ledger.cosigner));
    for layout in Layout::ALL {
        let folder = ledger.put(layout, 1_000, 2_000, &checkpoint);
        assert_eq!(ledger.finding().await, Finding::Agrees, "nobody vouches for the new key");
        match layout {
            Layout::PerTenant => {
                std::fs::create_dir_all(folder.join(format!("tenants/{system}"))).unwrap();
                std::fs::write(folder.join(format!("tenants/{system}/bundle")), &bundle).unwrap();
            }
            Layout::Packed => {
                let head = Some(TenantHead { count: 9, last: system });
                let tenant = Unpacked { id: system, head, days: 0, bundle: bundle.clone(), payloads: Vec::new() };
                let (map, packs) = SpanMap::pack(vec![tenant]).unwrap();
                std::fs::write(folder.join("map"), map.to_string()).unwrap();
                std::fs::write(folder.join("pack-0"), &packs[&0]).unwrap();
            }
        }
        assert_eq!(ledger.finding().await, Finding::Later { archived, root, own });
        std::fs::remove_dir_all(folder).unwrap();
    }
    ledger.stop().await;
}
