//! Measures a pruning node over many hot windows: `assent-windows DIR BUCKET_URL [WINDOWS [CALLS]]`. `make bench-windows` runs it with MinIO.
//!
//! The node is this program too, started as `run --config FILE`: unlike `assentd`, it takes its clock from a file.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::print_stdout,
    reason = "test support: a failure must stop it at once"
)]

mod clocked;
mod ledger;
mod traffic;

use std::path::Path;

use ledger::Ledger;

/// As in `assentd`, so that resident memory is comparable.
#[cfg(all(target_os = "linux", target_env = "gnu"))]
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

fn main() -> Result<(), &'static str> {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let runtime = assent_node::support::runtime::start().unwrap();
    match args.as_slice() {
        [run, _, config] if run == "run" => runtime.block_on(clocked::serve(Path::new(config))),
        [dir, url, sizes @ ..] => {
            let size = |at: usize, default| sizes.get(at).map_or(default, |text| text.parse().unwrap());
            runtime.block_on(measure(Path::new(dir), url, size(0, 10), size(1, 100_000)));
        }
        _ => return Err("usage: assent-windows DIR BUCKET_URL [WINDOWS [CALLS]]"),
    }
    Ok(())
}

async fn measure(dir: &Path, url: &str, windows: u64, calls: u64) {
    let mut ledger = Ledger::create(&dir.join("pruned"), url, true).await;
    println!(
        "| window | entries | runs on disk | records in memory | resident MB | database MB | start ms | join ms |"
    );
    let mut compared = Vec::new();
    for window in 1..=windows {
        let resident = ledger.window(calls).await;
        let [entries, runs, records] =
            ["entries", "state_records{kind=\"Run\"}", "state_records_in_memory"].map(|name| ledger.metric(name));
        let disk = ledger.database_bytes();
        print!("| {window} | {entries} | {runs} | {records} | {} | {} |", resident / 1_000_000, disk / 1_000_000);
        // A restart after each window would hide a leak.
        if window == 2 || window == windows {
            let (join, start) = (ledger.join_ms().await, ledger.start_ms().await);
            compared.push([records, resident, start, join, disk]);
            println!(" {start} | {join} |");
        } else {
            println!(" | |");
        }
    }
    drop(ledger);
    for (at, name) in ["records in memory", "resident memory", "start time", "join time"].into_iter().enumerate() {
        println!("{name}, window {windows} ÷ window 2: {:.2}", compared[1][at] as f64 / compared[0][at] as f64);
    }
    let mut whole = Ledger::create(&dir.join("whole"), url, false).await;
    // The first window also fills the day of remembered requests.
    whole.window(calls).await;
    let before = whole.database_bytes();
    whole.window(calls).await;
    let unpruned = (whole.database_bytes() - before) / calls;
    let pruned = compared[1][4].saturating_sub(compared[0][4]) / ((windows - 2) * calls);
    println!(
        "disk growth per call: {pruned} bytes, and {unpruned} without pruning: 1 ÷ {:.2}",
        unpruned as f64 / pruned as f64
    );
}
