//! Invariant: a node's archive stays valid while its expired objects are deleted in any order, and so does a new lineage's copy of it.
//!
//! `ASSENT_STORE=FILE` saves the complete archive, as `testdata/expiry/archive.tar.gz` for the Python verifier.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use assent_kernel::command::{Caller, Command, CommandBody, ControlCommand, NewTenant, RequestId, Role};
use assent_kernel::machine::CommandAnswer;
use assent_ledger::archive::{Base, SpanObject, ledger_prefix};
use assent_ledger::endorse::{Grant, endorse};
use assent_ledger::hash::{hex32, sha256};
use assent_ledger::ids::{NodeId, TenantId, Time, TreeSize};
use assent_ledger::keys::{self, SecretKey};
use assent_node::host::dev;
use assent_node::node::Node;
use assent_node::store::span::opaque_id;
use assent_node::support::clock::Clock;
use assent_node::support::random;
use assent_testkit::forge;
use assent_verifier::{Options, Verdict, verify};

const HOUR: u64 = 3_600_000_000;
/// 2020-01-01.
const START: u64 = 1_577_836_800_000_000;

struct PastClock(AtomicU64);

impl Clock for PastClock {
    fn now(&self) -> Time {
        Time(self.0.fetch_add(1, Ordering::SeqCst))
    }
}

fn tenant(name: &str) -> TenantId {
    TenantId::new(name).unwrap()
}

async fn commit(node: &Node, body: CommandBody) {
    let (role, credential) = (Role::Operator, "operator".to_owned());
    let caller = Caller { tenant: TenantId::system(), subject: None, attested: false, role, credential };
    let request_id = RequestId::new(node.now().0 / 1000, random::bytes());
    let answer = node.batcher().submit(Command { request_id, stamp: node.stamp(), caller, body }).await.unwrap().answer;
    assert!(!matches!(answer, CommandAnswer::Refused(_)), "{answer:?}");
}

async fn anchored_beyond(node: &Node, size: TreeSize) {
    let mut progress = node.store().progress();
    let anchored = progress.wait_for(|progress| progress.anchored > size);
    tokio::time::timeout(Duration::from_secs(60), anchored).await.unwrap().unwrap();
}

/// Six days in spans of 13 hours. `brief` has a class of one day, and the other tenants have the default of two. Each span endorses a key.
async fn record(dir: &Path) -> (Arc<Node>, SecretKey) {
    let clock = Arc::new(PastClock(AtomicU64::new(START)));
    let node = dev::start_with(dir, 0, clock.clone(), |config| config.anchor.retain_days = Some(2)).await.unwrap();
    node.gate().opened().await;
    anchored_beyond(&node, TreeSize(0)).await;
    let root = SecretKey::from_seed(&hex32(fs::read_to_string(dir.join("root.key")).unwrap().trim()).unwrap());
    for name in ["brief", "usual", "quiet"] {
        let new = NewTenant { tenant: tenant(name), tenant_key: random::bytes(), blind: random::bytes() };
        commit(&node, CommandBody::CreateTenant(Box::new(new))).await;
    }
    let class = ControlCommand::SetRetention { tenant: tenant("brief"), days: 1 };
    commit(&node, CommandBody::Control(Box::new(class))).await;
    for round in 1..=12 {
        for name in ["brief", "usual"].into_iter().chain((round == 12).then_some("quiet")) {
            let subject = format!("spiffe://{name}/agent/{round}");
            commit(&node, CommandBody::RegisterPrincipal { tenant: tenant(name), subject, owner: None }).await;
        }
        let grant =
            Grant { role: keys::Role::Receipt, node: Some(NodeId(round)), from_size: TreeSize(0), to_size: None };
        let key = SecretKey::from_seed(&random::bytes()).public();
        commit(&node, CommandBody::EndorseKey(Box::new(endorse(node.origin(), &root, key, grant).unwrap()))).await;
        let size = node.store().progress().borrow().size;
        clock.0.fetch_add(13 * HOUR, Ordering::SeqCst);
        anchored_beyond(&node, size).await;
    }
    node.begin_stop();
    node.finish().await;
    (node, root)
}

/// The files whose locks would have ended by the last seal, shuffled.
fn expired(node: &Node, anchors: &Path) -> Vec<PathBuf> {
    let (spans, mut files) = (forge::spans(anchors).unwrap(), Vec::new());
    let sealed = |size| node.store().seal(size).unwrap().unwrap().time.0;
    let last = sealed(spans.last().unwrap().0.end);
    for (span, dir) in spans {
        let base = anchors.join(ledger_prefix(node.origin())).join(Base::path(span.end));
        for file in fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path()).chain(base.exists().then_some(base)) {
            let object = file.file_name().unwrap().to_str().unwrap().parse();
            let days = if let Ok(SpanObject::Pack(days)) = object { u64::from(days) } else { 4 };
            files.extend((sealed(span.end) + days * 24 * HOUR <= last).then_some(file));
        }
    }
    files.sort_by_key(|file| sha256(&[file.strip_prefix(anchors).unwrap().as_os_str().as_encoded_bytes()]));
    files
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_archive_stays_valid_while_it_expires() {
    let dir = tempfile::tempdir().unwrap();
    let ((node, root), anchors) = (record(dir.path()).await, dir.path().join("anchors"));
    let check = |dir: &Path, tenant, verdict| {
        let report = verify(&Options { tenant, ..Options::new(dir, root.public()) }).unwrap();
        assert!(report.verdict == verdict && !report.to_text().contains("base-missing"), "{}", report.to_text());
        report
    };
    check(&anchors, None, Verdict::Valid);
    if let Some(file) = std::env::var_os("ASSENT_STORE") {
        let mut tar = std::process::Command::new("tar");
        tar.current_dir(dir.path()).arg("czf").arg(file).args(["--exclude=state*", "anchors", "root.pub"]);
        assert!(tar.status().unwrap().success());
    }
    let views = ["brief", "usual", "quiet"].map(|name| opaque_id(node.store(), &tenant(name)).unwrap());
    for (file, view) in expired(&node, &anchors).into_iter().zip(views.into_iter().cycle()) {
        fs::remove_file(file).unwrap();
        check(&anchors, None, Verdict::Valid);
        check(&anchors, Some(view), Verdict::Valid);
    }
    let coverage = check(&anchors, None, Verdict::Valid).coverage;
    assert!(coverage.expired.gaps.len() == 1 && coverage.expired.entries > 0);

    for _attempt in 0..2 {
        node.anchor().of_lineage(1).begin_with(node.anchor(), TreeSize(coverage.size)).await.unwrap();
    }
    let copy = anchors.join(ledger_prefix(node.origin())).join("from-1");
    assert_eq!(check(&copy, None, Verdict::Valid).coverage.expired, coverage.expired);
    fs::remove_dir_all(copy).unwrap();

    let packs = forge::spans(&anchors).unwrap().into_iter().map(|(_, span)| span.join("pack-1"));
    fs::remove_file(packs.filter(|pack| pack.exists()).min().unwrap()).unwrap();
    assert!(check(&anchors, None, Verdict::Incomplete).to_text().contains("pack-1 must be retained until 2020-01-0"));
}
