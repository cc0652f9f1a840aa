//! Uploads the kernel state that this node captured at a base, once the base's span is anchored. Nothing waits for it.
//!
//! The index is written last. If the node stops before that, the base has no state and replay uses another base.

use std::collections::BTreeMap;
use std::os::unix::fs::FileExt;
use std::sync::Arc;
use std::time::Duration;

use assent_kernel::decide::signed_days;
use assent_ledger::base_state::{OBJECT_BYTES, PartLocation, StateIndex, index_path, object_path};
use assent_ledger::ids::NodeId;
use assent_ledger::ids::TenantId;

use super::sealer::{SealError, other};
use crate::seal::lineage::Lineages;
use crate::store::Store;
use crate::store::bases::CapturedState;
use crate::support::runtime::run_blocking;
use crate::support::shutdown::Shutdown;

#[doc(hidden)]
pub use crate::compat::in_state_uploader::*;

/// The pauses before the attempts to upload one base.
const PAUSES_SECONDS: [u64; 8] = [0, 1, 5, 30, 120, 600, 3600, 4 * 3600];

/// The handles of the task.
pub(crate) struct StateUploader {
    pub id: NodeId,
    pub store: Arc<Store>,
    pub lineages: Lineages,
    pub shutdown: Shutdown,
}

/// Runs until the node stops.
pub(crate) async fn upload_states(task: StateUploader) {
    let mut captures = task.store.bases.subscribe(task.id);
    let work = async {
        while let Some(state) = captures.recv().await {
            let mut progress = task.store.progress();
            if progress.wait_for(|progress| progress.anchored >= state.seal.size_after).await.is_ok() {
                upload_with_retries(&task, &state).await;
            }
        }
    };
    task.shutdown.cancels(work).await;
}

async fn upload_with_retries(task: &StateUploader, state: &CapturedState) {
    let (counters, size) = (&task.store.bases, state.seal.size_after.0);
    for seconds in PAUSES_SECONDS {
        tokio::time::sleep(Duration::from_secs(seconds)).await;
        let Err(error) = upload(task, state).await else {
            counters.written.inc();
            return tracing::info!(size, "the state of a base is archived");
        };
        counters.failures.inc();
        tracing::warn!(size, %error, "cannot archive the state of a base; replay will start from an earlier one");
    }
}

async fn upload(task: &StateUploader, state: &CapturedState) -> Result<(), SealError> {
    let (target, size) = (task.lineages.archive().await?, state.seal.size_after);
    let class_of = |owner: &TenantId| signed_days(task.store.view().as_ref(), owner, state.seal.span_start);
    let mut classes = BTreeMap::<u32, Vec<_>>::new();
    state.parts.iter().for_each(|part| classes.entry(class_of(&part.owner)).or_default().push(part));
    let mut index = StateIndex::default();
    for (days, parts) in classes {
        let mut total = 0;
        for part in &parts {
            let length = part.extents.iter().map(|extent| extent.end - extent.start).sum();
            index.0.insert(part.id, PartLocation { days, offset: total, length });
            total += length;
        }
        let mut extents: Vec<_> = parts.iter().flat_map(|part| part.extents.clone()).rev().collect();
        for number in 0..total.div_ceil(OBJECT_BYTES) {
            let bytes = run_blocking(|| next_object(&state.file, &mut extents)).map_err(other)?;
            target.put_state(&object_path(size, days, number), bytes.into(), days, state.time).await?;
        }
    }
    let days = class_of(&TenantId::system());
    Ok(target.put_state(&index_path(size), index.to_string().into(), days, state.time).await?)
}

/// Reads one object's bytes, consuming a stack of the file's ranges.
fn next_object(file: &std::fs::File, extents: &mut Vec<std::ops::Range<u64>>) -> std::io::Result<Vec<u8>> {
    let mut object = Vec::new();
    while let Some(extent) = extents.pop_if(|_| (object.len() as u64) < OBJECT_BYTES) {
        let filled = object.len();
        let end = extent.end.min(extent.start + OBJECT_BYTES - filled as u64);
        object.resize(filled + (end - extent.start) as usize, 0);
        file.read_exact_at(object.split_at_mut(filled).1, extent.start)?;
        extents.extend((end < extent.end).then_some(end..extent.end));
    }
    Ok(object)
}
