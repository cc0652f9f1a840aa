//! S3 legal holds on the objects that recorded holds cover, and `assent anchor hold`.

use std::time::Duration;

use assent_ledger::archive::ledger_prefix;
use assent_ledger::hash::Hash;
use assent_ledger::ids::TenantId;
use assent_ledger::map::opaque_tenant_id;
use assent_sdk::v1::{self, HoldInfo};
use assent_storage::{HoldSet, Location, Storage, StoredObject};
use futures::TryStreamExt;
use serde_json::json;

use super::{AT_ONCE, HoldArgs, open, span_of};
use crate::connection::context::Context;
use crate::terminal::output::{CliError, counted, warn};

/// The time without progress after which the user is told that the bucket is slow.
const SILENCE_MAX: Duration = Duration::from_secs(5);

/// A ledger's objects in a bucket.
pub struct Bucket {
    storage: Storage,
    prefix: String,
    system: Hash,
}

/// The objects whose hold was set or lifted.
#[derive(Default)]
pub struct HoldChange {
    pub objects: u64,
    /// The end of the last selected span, including objects that were spared.
    pub end: u64,
}

/// The holds that bind a tenant; for `-`, all holds.
pub async fn recorded_holds(context: &Context, tenant: &str, size_min: u64) -> Result<Vec<HoldInfo>, CliError> {
    let request = v1::RetentionRequest { tenant: tenant.to_owned(), size_min };
    Ok(context.client()?.retention(request, context.deadline()).await?.holds)
}

impl Bucket {
    pub async fn open(context: &Context, named: Option<Location>) -> Result<Bucket, CliError> {
        let origin = context.pinned()?.0;
        let system = opaque_tenant_id(&origin, &[0; 32], &TenantId::system());
        Ok(Bucket { storage: open(context, named).await?, prefix: ledger_prefix(&origin), system })
    }

    /// Sets or lifts the hold on each object that one of `selected` covers and none of `spared` does.
    pub async fn set(&self, selected: &[HoldInfo], spared: &[HoldInfo], held: bool) -> Result<HoldChange, CliError> {
        let s3 = self.storage.s3().ok_or_else(|| {
            CliError::Usage(
                "only S3 supports holds on individual objects; put a hold on the whole container".to_owned(),
            )
        })?;
        let (selected, spared) = (&self.hold_set(selected), &self.hold_set(spared));
        let change = |object: StoredObject| async move {
            if !selected.needs_flag(&self.storage, &object.path).await? {
                return Ok::<_, CliError>(HoldChange::default());
            }
            let is_changed = !spared.needs_flag(&self.storage, &object.path).await?;
            if is_changed {
                s3.hold(&object, held).await?;
            }
            Ok(HoldChange { objects: is_changed.into(), end: span_of(&object.path).map_or(0, |(span, _)| span.end.0) })
        };
        let changes = self.storage.list(&self.prefix, "").err_into().map_ok(change).try_buffer_unordered(AT_ONCE);
        let mut changes = std::pin::pin!(changes);
        let mut sum = HoldChange::default();
        loop {
            let Ok(next) = tokio::time::timeout(SILENCE_MAX, changes.try_next()).await else {
                warn(&format!("waiting for {}, which is not responding", self.storage.name()));
                continue;
            };
            let Some(one) = next? else { return Ok(sum) };
            sum = HoldChange { objects: sum.objects + one.objects, end: sum.end.max(one.end) };
        }
    }

    /// Sets the flags of holds that were placed since `known` was read, because a release did not spare them.
    pub async fn protect_new_holds(&self, context: &Context, known: &[HoldInfo]) {
        let protect = async {
            let mut holds = recorded_holds(context, "-", 0).await?;
            holds.retain(|hold| !known.contains(hold));
            if holds.is_empty() { Ok(HoldChange::default()) } else { self.set(&holds, &[], true).await }
        };
        if let Err(error) = protect.await {
            warn(&format!("if a hold was placed during this release, run `assent hold sync`: {error}"));
        }
    }

    fn hold_set(&self, holds: &[HoldInfo]) -> HoldSet {
        let mut set = HoldSet::new(self.system);
        for hold in holds {
            let tenant =
                if hold.tenant == "-" { self.system } else { hold.tenant_id.parse::<Hash>().unwrap_or_default() };
            set.insert(tenant, hold.from_seq, hold.through_seq);
        }
        set
    }
}

/// `assent anchor hold`. It also works without nodes and before kernel version 12, so a failure to record is only a warning.
pub(super) async fn run(context: &Context, args: HoldArgs) -> Result<(), CliError> {
    let bucket = Bucket::open(context, args.storage).await?;
    let known = recorded_holds(context, "-", 0).await;
    let is_mirror = |hold: &HoldInfo| hold.name.starts_with("anchor/") || hold.name.starts_with("bucket/");
    let (mirrors, named): (Vec<_>, Vec<_>) = known.iter().flatten().cloned().partition(is_mirror);
    let selected = [HoldInfo { tenant: "-".to_owned(), through_seq: args.through, ..Default::default() }];
    let HoldChange { objects, end } =
        bucket.set(&selected, if args.release { &named } else { &[] }, !args.release).await?;
    if objects == 0 && end == 0 {
        return Err(CliError::Failed(format!("{} contains no objects of this ledger", bucket.storage.name())));
    }
    let result = match known {
        Ok(known) if args.release => {
            bucket.protect_new_holds(context, &known).await;
            record_release(context, mirrors, named, end).await
        }
        Ok(_) => record_hold(context, &mirrors, end.saturating_sub(1)).await,
        Err(error) => Err(error),
    };
    if let Err(error) = &result {
        warn(&format!("the bucket was changed, but the ledger's holds were not: {error}"));
    }
    let what = if args.release { "released" } else { "under legal hold; for later spans, set anchor.lock.legal_hold" };
    let value = json!({"objects": objects, "held": !args.release, "recorded": result.is_ok()});
    context.out().emit(&value, || format!("{} {what}", counted(objects, "object")))
}

async fn record_hold(context: &Context, mirrors: &[HoldInfo], last: u64) -> Result<(), CliError> {
    let (tenant, name) = ("-".to_owned(), format!("anchor/0-{last}"));
    let earlier: Vec<_> =
        mirrors.iter().filter(|hold| hold.tenant == tenant && hold.name.starts_with("anchor/")).collect();
    if earlier.iter().all(|hold| hold.name != name) {
        let request = v1::PlaceHoldRequest { tenant, name, through_seq: Some(last), ..Default::default() };
        context.client()?.place_hold(request, context.deadline()).await?;
    }
    // The new hold contains the shorter ones, which a scheduled job would otherwise pile up.
    for hold in earlier.into_iter().filter(|hold| hold.through_seq.is_some_and(|through| through < last)) {
        release(context, hold.clone()).await?;
    }
    Ok(())
}

async fn record_release(
    context: &Context,
    mirrors: Vec<HoldInfo>,
    named: Vec<HoldInfo>,
    end: u64,
) -> Result<(), CliError> {
    let (lifted, longer): (Vec<_>, Vec<_>) =
        mirrors.into_iter().partition(|hold| hold.through_seq.is_some_and(|last| last < end));
    for hold in lifted {
        release(context, hold).await?;
    }
    for HoldInfo { name, tenant, .. } in named.into_iter().chain(longer) {
        warn(&format!("hold {name} remains until `assent hold release {name} --tenant {tenant} --bucket`"));
    }
    Ok(())
}

async fn release(context: &Context, HoldInfo { tenant, name, .. }: HoldInfo) -> Result<(), CliError> {
    let request = v1::ReleaseHoldRequest { tenant, name, ..Default::default() };
    context.client()?.release_hold(request, context.deadline()).await?;
    Ok(())
}
