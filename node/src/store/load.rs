//! From a database to a machine: what a node does when it starts, and when it checks a snapshot.

use std::collections::BTreeMap;

use assent_kernel::codec::{CodecError, Reader, Writer};
use assent_kernel::limits::{FIRST_VERSION, KERNEL_VERSION};
use assent_kernel::machine::{HeadRecord, Machine, RestoreError, decode_tenant_head};
use assent_kernel::rules::Rules;
use assent_kernel::state::{Record, StateKey};
use assent_ledger::ids::{Origin, TenantId};

use super::columns::{Column, meta, prefix_range};
use super::db::{Db, DbError, Row};
use crate::store::replication::codec::{put_log_id, put_membership, take_log_id, take_membership};
use crate::store::replication::types::{LogId, SnapshotMeta, StoredMembership};

const VERSION: u8 = 1;
/// The same position in a database whose payloads share rows. An older program would not find them, and must refuse to start.
const SHARED_PAYLOADS_VERSION: u8 = 2;

/// The state loaded from a database, from which applying resumes.
pub struct LoadedState {
    /// The state machine.
    pub machine: Machine,
    /// The last Raft entry that it has applied.
    pub last_applied: Option<LogId>,
    /// The last membership that it has applied.
    pub membership: StoredMembership,
}

/// Why a database cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum LoadError {
    /// It cannot be read.
    #[error(transparent)]
    Db(#[from] DbError),
    /// A stored value is malformed.
    #[error("stored {what} is malformed: {source}; restore this node from its peers under a new id")]
    Malformed {
        /// Which value.
        what: &'static str,
        /// The cause.
        source: CodecError,
    },
    /// The parts do not fit together.
    #[error("the stored data is inconsistent: {0}; restore this node from its peers under a new id")]
    Machine(#[from] RestoreError),
    /// A newer program has written it.
    #[error("the ledger uses kernel version {0}, which this release does not support; start the newer release again")]
    NewerKernel(u32),
    /// It belongs to another ledger.
    #[error("the database belongs to ledger {found}, but this node is configured for {expected}")]
    OtherLedger {
        /// The database's.
        found: String,
        /// The configuration's.
        expected: String,
    },
}

pub(super) fn malformed(what: &'static str) -> impl FnOnce(CodecError) -> LoadError {
    move |source| LoadError::Malformed { what, source }
}

/// Former name of [`LoadedState`].
pub type Loaded = LoadedState;

impl LoadedState {
    /// What a snapshot of this covers.
    pub fn snapshot_meta(&self) -> SnapshotMeta {
        SnapshotMeta { last_log_id: self.last_applied, last_membership: self.membership.clone() }
    }
}

/// Reads everything that the machine keeps in memory: heads, frontier, and the state's digests.
pub fn load(db: &Db) -> Result<LoadedState, LoadError> {
    let invalid = CodecError::Invalid { what: "the origin" };
    let origin = db.get(Column::Meta, meta::ORIGIN)?.and_then(|b| String::from_utf8(b).ok());
    let origin = origin.and_then(|o| Origin::new(o).ok()).ok_or(invalid).map_err(malformed("origin"))?;
    let rules = Rules::of(kernel_version(db)?);
    let machine = match db.get(Column::Meta, meta::HEAD)? {
        None => Machine::new(origin),
        Some(bytes) => {
            let head = HeadRecord::decode(&bytes).map_err(malformed("head"))?;
            restore(db, origin, head, rules)?
        }
    };
    Ok(LoadedState { machine, last_applied: last_applied(db)?, membership: membership(db)? })
}

/// A later kernel version may keep rows that this program would pass over without noticing.
fn kernel_version(db: &Db) -> Result<u32, LoadError> {
    let stored = db.get(Column::State, &StateKey::Ledger.encode())?;
    match stored.map(|bytes| Record::decode(&StateKey::Ledger, &bytes)) {
        Some(Ok(Record::Ledger(ledger))) if ledger.kernel_version > KERNEL_VERSION => {
            Err(LoadError::NewerKernel(ledger.kernel_version))
        }
        Some(Ok(Record::Ledger(ledger))) => Ok(ledger.kernel_version),
        _ => Ok(FIRST_VERSION),
    }
}

fn tenant_heads(db: &Db) -> Result<BTreeMap<TenantId, assent_ledger::chain::TenantHead>, LoadError> {
    let mut heads = BTreeMap::new();
    for row in db.scan(Column::TenantHeads, &[], &[])? {
        let (key, value) = row?;
        let name = String::from_utf8_lossy(&key).into_owned();
        let tenant = TenantId::new(name)
            .map_err(|_| CodecError::Invalid { what: "a tenant" })
            .map_err(malformed("tenant head"))?;
        heads.insert(tenant, decode_tenant_head(&value).map_err(malformed("tenant head"))?);
    }
    Ok(heads)
}

/// Puts the machine together while the records are read: they never are in memory all at once.
fn restore(db: &Db, origin: Origin, head: HeadRecord, rules: Rules) -> Result<Machine, LoadError> {
    let mut unreadable = None;
    let rows = records(db, rules)?.map_while(|row| match row {
        Ok((key, value)) => Some((key.into_vec(), value.into_vec())),
        Err(error) => {
            unreadable = Some(error);
            None
        }
    });
    let machine = Machine::restore(origin, head, tenant_heads(db)?, rows);
    // What was read up to the error says nothing about the rest.
    match unreadable {
        Some(error) => Err(error.into()),
        None => Ok(machine?),
    }
}

/// The records that the machine needs. Remembered requests and partitioned records may be millions, and it holds only their digests.
fn records(db: &Db, rules: Rules) -> Result<impl Iterator<Item = Result<Row, DbError>>, DbError> {
    let ranges = if rules.state_is_partitioned {
        let kinds = StateKey::RESIDENT_KINDS.into_iter().chain([StateKey::Tenant(TenantId::system()).number()]);
        kinds.map(|kind| prefix_range(&[kind])).collect()
    } else {
        let requests = prefix_range(StateKey::request_prefix(0).get(..1).unwrap_or_default());
        vec![Vec::new()..requests.start, requests.end..vec![u8::MAX]]
    };
    let rows = ranges.into_iter().map(|keys| db.range(Column::State, keys)).collect::<Result<Vec<_>, _>>()?;
    Ok(rows.into_iter().flatten())
}

/// The last applied log id as stored.
pub fn last_applied(db: &Db) -> Result<Option<LogId>, LoadError> {
    db.get(Column::Meta, meta::LAST_APPLIED)?.as_deref().map(decode_position).transpose()
}

pub(super) fn decode_position(bytes: &[u8]) -> Result<LogId, LoadError> {
    let read = || {
        let version = if bytes.first() == Some(&SHARED_PAYLOADS_VERSION) { SHARED_PAYLOADS_VERSION } else { VERSION };
        let mut r = Reader::versioned(bytes, "a log id", version)?;
        let id = take_log_id(&mut r)?;
        r.finish()?;
        Ok(id)
    };
    read().map_err(malformed("last applied log id"))
}

/// The bytes of a log id.
pub fn encode_last_applied(id: &LogId) -> Vec<u8> {
    encode_position(id, Rules::of(FIRST_VERSION))
}

/// The same as the database keeps it under these rules.
pub(super) fn encode_position(id: &LogId, rules: Rules) -> Vec<u8> {
    let mut w = Writer::versioned(if rules.payloads_share_rows { SHARED_PAYLOADS_VERSION } else { VERSION });
    put_log_id(&mut w, id);
    w.finish()
}

fn membership(db: &Db) -> Result<StoredMembership, LoadError> {
    let Some(bytes) = db.get(Column::Meta, meta::MEMBERSHIP)? else { return Ok(StoredMembership::default()) };
    let read = || {
        let mut r = Reader::versioned(&bytes, "a membership", VERSION)?;
        let id = r.option("its log id", take_log_id)?;
        let membership = take_membership(&mut r)?;
        r.finish()?;
        Ok(StoredMembership::new(id, membership))
    };
    read().map_err(malformed("membership"))
}

/// The bytes of a membership.
pub fn encode_membership(membership: &StoredMembership) -> Vec<u8> {
    let mut w = Writer::versioned(VERSION);
    w.option(membership.log_id().as_ref(), put_log_id);
    put_membership(&mut w, membership.membership());
    w.finish()
}
