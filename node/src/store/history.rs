//! What a node keeps of its history. Below its floor it has only the system's chain, administrative entries and what live state refers to.
//!
//! The kernel reads no leaf, so replicas may have different floors.

mod expiry;
mod listing;
mod live;
mod prune;

use assent_ledger::entry::EntryView;
use assent_ledger::ids::{Seq, TenantId};

use super::Store;
use super::columns::{Column, last_u64, meta};
use super::db::DbError;
use super::generation::Generation;

pub use expiry::KeySweep;
pub(super) use expiry::{note_ended, note_unswept};
pub use listing::Lister;
pub use prune::Pruning;

/// Prefixes of the entry types that configure a tenant. They are few, and explain its present state however old they are.
const ADMINISTRATIVE: [&str; 13] = [
    "assent.agent-key.",
    "assent.bundle.",
    "assent.credential.expiry-set",
    "assent.credential.registered",
    "assent.credential.revoked",
    "assent.hold.",
    "assent.issuer.",
    "assent.kill-switch.",
    "assent.payload.erased",
    "assent.principal.",
    "assent.retention.",
    "assent.signers.",
    "assent.tenant.",
];
/// Prefixes of the types that only the system's chain has.
const SYSTEM: [&str; 8] = [
    "assent.base.",
    "assent.expiry.",
    "assent.kernel.",
    "assent.key.",
    "assent.ledger.",
    "assent.operator.",
    "assent.span.",
    "assent.storage.",
];

/// Whether every entry of a type stays on the node.
pub(crate) fn is_permanent_kind(kind: &str) -> bool {
    ADMINISTRATIVE.iter().chain(&SYSTEM).any(|prefix| kind.starts_with(prefix))
}

/// Older clients read the system's whole chain for its keys before they accept a decision, which must not depend on the archive.
fn is_permanent(entry: &EntryView<'_>) -> bool {
    entry.tenant == TenantId::system().as_str() || is_permanent_kind(entry.kind)
}

impl Generation {
    /// The first position from which this node has every entry. A span starts there.
    pub fn floor(&self) -> Result<Seq, DbError> {
        self.meta_number(meta::FLOOR).map(Seq)
    }

    /// A number in `Column::Meta`; 0 if it is absent.
    pub(super) fn meta_number(&self, key: &[u8]) -> Result<u64, DbError> {
        Ok(self.db.get(Column::Meta, key)?.and_then(|bytes| last_u64(&bytes)).unwrap_or(0))
    }
}

impl Store {
    /// Whether the node surely has all of a span's leaves and ciphertexts. An expired payload loses its place with its key.
    pub fn can_rebuild(&self, seal: &super::seals::SealRow) -> Result<bool, DbError> {
        let view = self.view();
        let progress = view.progress().unwrap_or_default();
        let is_recent = seal.size > progress.anchored
            || progress.time.0.saturating_sub(seal.time.0) < assent_kernel::limits::DAY_MICROS;
        Ok(seal.start >= view.floor()? && (is_recent || view.meta_number(meta::RETENTION_ENDED)? == 0))
    }

    /// The floor, for reports; 0 if the database cannot be read.
    pub fn floor(&self) -> Seq {
        self.view().floor().unwrap_or_default()
    }
}
