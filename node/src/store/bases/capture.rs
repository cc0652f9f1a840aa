//! Copies the state that a base's seal covers into a spool, on a separate thread, while applying continues.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::path::PathBuf;
use std::sync::mpsc::{Sender, channel};

use assent_kernel::machine::{AppliedBatch, SealFacts, decode_tenant_head};
use assent_kernel::replay::{chain_item, record_item};
use assent_kernel::state::{Record, StateKey, owner};
use assent_ledger::base_state::BASELINE_PART;
use assent_ledger::chain::TenantHead;
use assent_ledger::hash::Hash;
use assent_ledger::ids::{TenantId, Time};
use assent_ledger::map::TenantMapLeaf;
use tokio::sync::mpsc;

use super::keys::{BasePlan, omission_key};
use super::spool::{Spool, SpooledPart};
use crate::store::columns::Column;
use crate::store::db::Db;
use crate::store::{Store, View};

/// A failed capture is only logged.
type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

/// The encrypted state of a base, ready for upload.
pub(crate) struct CapturedState {
    pub seal: SealFacts,
    pub time: Time,
    pub file: File,
    pub parts: Vec<SpooledPart>,
}

struct Capture {
    view: View,
    plan: BasePlan,
    /// The heads of the chains that the seal's batch extended before the seal.
    heads: BTreeMap<TenantId, TenantHead>,
    path: PathBuf,
    uploader: mpsc::Sender<CapturedState>,
}

/// Starts a capture, and returns as soon as later writes cannot affect it.
pub(super) fn start(store: &Store, applied: &AppliedBatch, plan: BasePlan, uploader: &mpsc::Sender<CapturedState>) {
    let (size, failures) = (plan.seal.size_after.0, store.bases.failures.clone());
    let report = move |error: &dyn std::error::Error| {
        failures.inc();
        tracing::warn!(size, %error, "cannot capture the state of a base; replay will start from an earlier one");
    };
    let before = applied.entries.iter().take_while(|entry| entry.seq < plan.seal.seq);
    let heads =
        before.map(|entry| (entry.tenant.clone(), TenantHead { count: entry.tseq.0 + 1, last: entry.hash })).collect();
    let path = store.root.join(format!("base-{size}.tmp"));
    let capture = Capture { view: store.view(), plan, heads, path, uploader: uploader.clone() };
    let ((opening, opened), report_later) = (channel(), report.clone());
    let work = move || capture.run(opening).unwrap_or_else(|error| report_later(error.as_ref()));
    match std::thread::Builder::new().name("base-state".to_owned()).spawn(work) {
        Ok(_) => opened.recv().unwrap_or_default(),
        Err(error) => report(&error),
    }
}

impl Capture {
    /// Applying waits until `opening` is dropped.
    fn run(self, opening: Sender<()>) -> Result<()> {
        let Capture { view, plan: BasePlan { seal, time, changes, ids, parts }, mut heads, path, uploader } = self;
        let slot = uploader.try_reserve().map_err(|_| "too many earlier bases are waiting for the archive")?;
        let (db, requests) = (&view.db, StateKey::request_prefix(0).first().copied().unwrap_or_default());
        let rows =
            db.frozen(Column::State, &[], Some(&[requests]))?.chain(db.frozen(Column::State, &[requests + 1], None)?);
        let stored_heads = db.frozen(Column::TenantHeads, &[], None)?;
        drop(opening);

        let mut router = Router { db, ids, offers: BTreeMap::new(), spool: Spool::create(&path, parts)? };
        for row in stored_heads {
            let (name, head) = row?;
            heads.entry(TenantId::new(std::str::from_utf8(&name)?)?).or_insert(decode_tenant_head(&head)?);
        }
        for (tenant, TenantHead { count, last }) in heads {
            let item = chain_item(&TenantMapLeaf { id: router.id(&tenant)?, count, last });
            router.spool.add(router.id(&TenantId::system())?, &item)?;
        }
        let changed: BTreeSet<&StateKey> = changes.iter().map(|(key, _)| key).collect();
        let new = changes.iter().filter_map(|(key, record)| Some((key, record.as_ref()?)));
        let (sources, others): (Vec<_>, Vec<_>) = new.partition(|(key, _)| matches!(key, StateKey::Bundle(_)));
        others.into_iter().try_for_each(|(key, record)| router.add(key, &record.encode()))?;
        for row in rows {
            if uploader.is_closed() {
                return Err("the node is stopping".into());
            }
            let (key, value) = row?;
            let key = StateKey::decode(&key)?;
            if !changed.contains(&key) {
                router.add(&key, &value)?;
            }
        }
        sources.into_iter().try_for_each(|(key, record)| router.add(key, &record.encode()))?;
        let (file, parts) = router.spool.finish()?;
        slot.send(CapturedState { seal, time, file, parts });
        Ok(())
    }
}

/// The assignment of records to parts. A bundle's offers must be added before its source, as they are in key order.
struct Router<'a> {
    db: &'a Db,
    ids: BTreeMap<TenantId, Hash>,
    /// The parts that get each bundle's source.
    offers: BTreeMap<Hash, Vec<Hash>>,
    spool: Spool,
}

impl Router<'_> {
    fn id(&self, tenant: &TenantId) -> Result<Hash> {
        Ok(*self.ids.get(tenant).ok_or_else(|| format!("tenant {tenant} has no record"))?)
    }

    fn add(&mut self, key: &StateKey, value: &[u8]) -> Result<()> {
        if let StateKey::OfferedBundle(tenant, bundle) = key {
            let part = if tenant.is_system() { BASELINE_PART } else { self.id(tenant)? };
            if self.db.get(Column::PayloadKeys, &omission_key(&part, bundle))?.is_none() {
                self.offers.entry(*bundle).or_default().push(part);
            }
        }
        let parts = match key {
            StateKey::Request(..) => return Ok(()),
            StateKey::Bundle(bundle) => self.offers.remove(bundle).unwrap_or_default(),
            _ if key.is_resident() => vec![self.id(&TenantId::system())?],
            _ => owner(key, &Record::decode(key, value)?).iter().map(|owner| self.id(owner)).collect::<Result<_>>()?,
        };
        let item = record_item(key, value);
        Ok(parts.into_iter().try_for_each(|part| self.spool.add(part, &item))?)
    }
}
