//! Invariant: a span can be sealed however many tenants there are, and what an idle one costs does not grow with them.
//!
//! `ASSENT_TENANTS=50000 cargo test -p assent-chaos-tests many_tenants -- --nocapture` prints how long it takes and how long the objects are.

use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::time::Instant;

use assent_chaos_tests::support::commands::{Author, cosigner_key, log_key, origin, root_key};
use assent_chaos_tests::support::lone_store::{apply, commands_entry, membership_entry, open_store};
use assent_kernel::command::{CommandBody, ControlCommand};
use assent_kernel::limits::KERNEL_VERSION;
use assent_ledger::archive::{Layout, SpanMap, SpanObject, TenantLine, ledger_prefix};
use assent_ledger::cosignature::cosign;
use assent_ledger::ids::NodeId;
use assent_ledger::keys::cosigner_key_name;
use assent_ledger::manifest::{Manifest, ManifestObject, VerifiedManifest};
use assent_ledger::note::NoteSignature;
use assent_ledger::seal::SpanCosigned;
use assent_node::store::Store;
use assent_node::store::span::{self, SpanObjects};
use assent_verifier::{Options, Verdict, verify};
use tempfile::TempDir;

/// More than the first layout's manifests have room for.
const TENANTS: usize = 3_600;

/// A ledger of many tenants without nodes, and its archive.
struct Ledger {
    folder: TempDir,
    store: Arc<Store>,
    author: Author,
    index: u64,
}

impl Ledger {
    /// One that begins under this kernel version, with one unsealed span.
    async fn begin(kernel_version: u32, tenants: usize) -> Ledger {
        let folder = tempfile::tempdir().unwrap();
        let store = open_store(folder.path());
        apply(&store, membership_entry(1)).await;
        let mut ledger = Ledger { folder, store, author: Author::new(1), index: 1 };
        let mut commands = ledger.author.founding_under(kernel_version, &[1, 2, 3]);
        commands.extend((0..tenants).map(|number| ledger.author.create_tenant(&format!("tenant-{number}"))));
        for batch in commands.chunks(400) {
            ledger.index += 1;
            apply(&ledger.store, commands_entry(ledger.index, batch.to_vec())).await;
        }
        ledger
    }

    /// Seals the open span, has a quorum sign it, writes it into the archive, and says what it cost.
    async fn seal(&mut self) -> SpanObjects {
        let start = self.store.view().progress().unwrap().span_start;
        self.index += 1;
        apply(&self.store, commands_entry(self.index, vec![self.author.seal(start.0)])).await;
        let row = self.store.seal(self.store.progress().borrow().size).unwrap().unwrap();
        let began = Instant::now();
        let objects = span::build(&self.store, &origin(), &log_key(), &row).unwrap();
        let took = began.elapsed();
        let bytes: Vec<String> =
            objects.objects.iter().take(5).map(|(object, bytes)| format!("{object} {}", bytes.len())).collect();
        let manifest = objects.manifest.to_bytes().len();
        println!("{} entries: {took:?}, manifest {manifest}, {} bytes", row.size.0 - row.start.0, bytes.join(", "));

        let text = objects.checkpoint.text();
        let sign = |node: u64| {
            let name = cosigner_key_name(&origin(), NodeId(node));
            cosign(text, &name, &cosigner_key(node), row.time.0 / 1_000_000).unwrap()
        };
        let cosignatures = vec![sign(1), sign(2)];
        write(self.folder.path(), &objects, &cosignatures);
        let (checkpoint, manifest) = (objects.checkpoint.text_digest(), objects.manifest.digest());
        let body = SpanCosigned { checkpoint, cosignatures, manifest, size: row.size };
        self.index += 1;
        let cosigned = self.author.node_command(CommandBody::Cosigned(Box::new(body)));
        apply(&self.store, commands_entry(self.index, vec![cosigned])).await;
        objects
    }

    /// The archive is valid up to the last seal, and the last span's objects make the sealed tenant map.
    fn assert_valid(&self) {
        let report = verify(&Options::new(self.folder.path().join("worm"), root_key().public())).unwrap();
        assert_eq!(report.verdict, Verdict::Valid, "{}", report.to_text());
        let sealed = self.store.view().progress().unwrap().span_start;
        assert_eq!(report.coverage.size, sealed.0);
    }
}

/// Writes a span where a node would.
fn write(folder: &Path, objects: &SpanObjects, cosignatures: &[NoteSignature]) {
    let place = folder.join("worm").join(ledger_prefix(&origin())).join(objects.folder.to_string());
    let put = |object: SpanObject, bytes: &[u8]| {
        let file = place.join(object.to_string());
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        fs::write(file, bytes).unwrap();
    };
    objects.objects.iter().for_each(|(object, bytes)| put(*object, bytes));
    let checkpoint = span::with_cosignatures(objects.checkpoint.clone(), cosignatures).unwrap();
    put(SpanObject::Checkpoint, &checkpoint.to_bytes());
    put(SpanObject::Manifest, &objects.manifest.to_bytes());
}

fn map(objects: &SpanObjects) -> SpanMap {
    let (_, bytes) = objects.objects.iter().find(|(object, _)| *object == SpanObject::Map).unwrap();
    SpanMap::read(bytes.as_slice(), u64::MAX).unwrap()
}

/// Whether a manifest could list a bundle and a map for each tenant.
fn fits_first_layout(map: &SpanMap, of: &Manifest) -> bool {
    let listed = |object| ManifestObject { object, digest: of.checkpoint, length: 100 };
    let both = |line: &TenantLine| [SpanObject::TenantBundle(line.id), SpanObject::TenantMap(line.id)].map(listed);
    let objects = map.tenants().iter().flat_map(both).collect();
    Manifest { layout: Layout::PerTenant, objects, ..of.clone() }.sign(&log_key()).is_ok()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_span_of_many_tenants_is_sealed_and_an_idle_one_stays_small() {
    let tenants = std::env::var("ASSENT_TENANTS").map_or(TENANTS, |text| text.parse().unwrap());
    let mut ledger = Ledger::begin(KERNEL_VERSION, tenants).await;
    let first = ledger.seal().await;
    assert_eq!(first.folder.layout, Layout::Packed);
    let manifest = VerifiedManifest::verify(&first.manifest.to_bytes(), &origin(), &log_key().public()).unwrap();
    assert_eq!(manifest.manifest().objects.len(), 2);
    assert!(!fits_first_layout(&map(&first), manifest.manifest()), "the test needs more tenants");
    // The founding's tenant and the system's are there as well.
    assert_eq!(map(&first).tenants().len(), tenants + 2);
    let idle = ledger.seal().await;
    let bytes: usize = idle.objects.iter().map(|(_, bytes)| bytes.len()).sum();
    assert!(bytes < 3_000, "{bytes} bytes for a seal without anything to seal");
    ledger.assert_valid();
}

/// Earlier versions stopped sealing such a ledger for good.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_ledger_that_outgrew_the_first_layout_is_sealed_in_the_second() {
    let mut ledger = Ledger::begin(1, TENANTS).await;
    let mut layouts = Vec::new();
    for _ in 0..2 {
        layouts.push(ledger.seal().await.folder.layout);
    }
    // There is room again for a span in which few tenants have entries.
    assert_eq!(layouts, [Layout::Packed, Layout::PerTenant]);
    let supports = [1, 2, 3].map(NodeId).to_vec();
    let activate = ControlCommand::ActivateKernelVersion { version: KERNEL_VERSION, supports };
    let activate = ledger.author.operator_command(CommandBody::Control(Box::new(activate)));
    ledger.index += 1;
    apply(&ledger.store, commands_entry(ledger.index, vec![activate])).await;
    for _ in 0..2 {
        assert_eq!(ledger.seal().await.folder.layout, Layout::Packed);
    }
    ledger.assert_valid();
}
