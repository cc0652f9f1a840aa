//! Invariant: a ledger that activates another kernel version stays evidence from its first entry on. Its archive goes on in the second layout,
//! and whoever knows only the first one sees a valid ledger that ends there.

use assent_chaos_tests::support::real_cluster::{CALL_MAX, RealCluster};
use assent_ledger::archive::{Layout, SpanName};
use assent_sdk::{Deadline, v1};
use assent_testkit::forge;
use assent_testkit::verify::verify;

use super::anchor_outage::{anchored_and_killed, assert_valid, often_sealed};

/// The spans of a layout in a folder of the cluster.
fn spans(real: &RealCluster, worm: &str, layout: Layout) -> Vec<SpanName> {
    let all = forge::spans(&real.dir().join(worm)).unwrap();
    let of_layout = all.into_iter().filter(|(_, path)| path.parent().unwrap().ends_with(layout.folder()));
    of_layout.map(|(name, _)| name).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_upgraded_ledger_is_valid_over_both_layouts() {
    let mut real = RealCluster::create("upgraded", |spec| {
        often_sealed(spec);
        spec.kernel_version = Some(1);
    })
    .await;
    real.settle_tenant("dormant").await;
    let load = real.load(2);
    load.more(50).await;
    let size = load.stop().await;
    real.cluster.wait_anchored(size).await.unwrap();
    assert!(spans(&real, "worm", Layout::Packed).is_empty());

    let request = v1::ActivateKernelVersionRequest { version: 2, ..Default::default() };
    real.cluster.client().unwrap().activate_kernel_version(request, Deadline::after(CALL_MAX)).await.unwrap();
    let load = real.load(2);
    load.more(50).await;
    let size = load.stop().await;
    anchored_and_killed(&mut real, size).await;

    let (first, second) = (spans(&real, "worm", Layout::PerTenant), spans(&real, "worm", Layout::Packed));
    let end = first.last().unwrap().end;
    assert_eq!(second.first().unwrap().start.0, end.0, "no gap");
    assert!(assert_valid(&real, "worm").await >= size);
    let ledger = std::fs::read_dir(real.dir().join("worm")).unwrap().next().unwrap().unwrap().path();
    let tenants = ledger.join("spans").join(first.last().unwrap().to_string()).join("tenants");
    for tenant in std::fs::read_dir(tenants).unwrap() {
        let id = tenant.unwrap().file_name().into_string().unwrap();
        let view = ["worm", "--root-key", "keys/root.pub", "--tenant", &id];
        let report = verify(real.cluster.commands(), &view).await.unwrap();
        assert_eq!(report.verdict, "VALID", "{:?}", report.findings);
    }

    forge::copy(&real.dir().join("worm"), &real.dir().join("old")).unwrap();
    let copied = real.dir().join("old").join(ledger.file_name().unwrap());
    std::fs::remove_dir_all(copied.join(Layout::Packed.folder())).unwrap();
    assert_eq!(assert_valid(&real, "old").await, end.0);
}
