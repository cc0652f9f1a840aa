//! The columns: what is kept where, and how its keys are written. Names and key layouts are persisted: append only.

use assent_ledger::ids::{Seq, TenantId, TenantSeq, TreeSize};
use assent_ledger::tree::NodeAddress;

/// Rows of one sort, in the order of their keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Column {
    /// Last applied log id, membership, the ledger's head.
    Meta,
    /// `seq` → leaf bytes, verbatim.
    Entries,
    /// `tenant 0x00 tseq` → the `seq` of each entry since the row before, this one included.
    TenantIndex,
    /// `tenant 0x00 run 0x00 seq` → the `seq` of each entry between the row before and this one.
    RunIndex,
    /// `level index` → hash of a perfect subtree; level 0 are the leaf hashes. Kernel version 9 leaves the lowest levels out.
    Nodes,
    /// The kernel's state: key → record.
    State,
    /// `tenant` → its chain's head.
    TenantHeads,
    /// `seq` → the ciphertexts of some entries from there on. Before kernel version 10: commitment → ciphertext.
    Payloads,
    /// commitment → where the payload lies. Before kernel version 13 also its data key, wrapped under its tenant's key.
    PayloadKeys,
    /// `tenant` → the tenant's key wrapped under the storage key.
    TenantKeys,
    /// checkpoint size → what is known about the seal.
    Seals,
}

impl Column {
    /// Every column.
    pub const ALL: [Column; 11] = [
        Column::Meta,
        Column::Entries,
        Column::TenantIndex,
        Column::RunIndex,
        Column::Nodes,
        Column::State,
        Column::TenantHeads,
        Column::Payloads,
        Column::PayloadKeys,
        Column::TenantKeys,
        Column::Seals,
    ];

    /// The name of its family in RocksDB.
    pub const fn name(self) -> &'static str {
        match self {
            Column::Meta => "meta",
            Column::Entries => "entries",
            Column::TenantIndex => "tenant_index",
            Column::RunIndex => "run_index",
            Column::Nodes => "nodes",
            Column::State => "state",
            Column::TenantHeads => "tenant_heads",
            Column::Payloads => "payloads",
            Column::PayloadKeys => "payload_keys",
            Column::TenantKeys => "tenant_keys",
            Column::Seals => "seals",
        }
    }
}

/// Keys of `Column::Meta`. Those that start with `usage/` belong to [the usage table](super::usage).
pub mod meta {
    /// Encoded log id of the last applied Raft entry.
    pub const LAST_APPLIED: &[u8] = b"last_applied";
    /// Encoded membership and the log id that set it.
    pub const MEMBERSHIP: &[u8] = b"membership";
    /// Encoded head of the ledger.
    pub const HEAD: &[u8] = b"head";
    /// The ledger's origin: a node refuses another ledger's data.
    pub const ORIGIN: &[u8] = b"origin";
    /// From where on requests and outstanding decisions lie in families of their own; absent before kernel version 11.
    pub const SPLIT: &[u8] = b"split";
    /// Raft index and time of the last erasure; absent before the first.
    pub const ERASURE: &[u8] = b"erasure";
    /// Id of the storage key that all encrypted rows are under; empty while they are being re-encrypted, absent before the first rotation.
    pub const STORAGE_KEY: &[u8] = b"storage_key";
    /// The position below which entries are pruned.
    pub const FLOOR: &[u8] = b"floor";
    /// The key of the oldest shared row of ciphertexts that is not pruned.
    pub const FIRST_PAYLOAD_ROW: &[u8] = b"first_payload_row";
    /// The floor at the last compaction of pruned rows.
    pub const COMPACTED: &[u8] = b"compacted";
    /// The position up to which older key rows were given their entries; `u64::MAX` when all have them.
    pub const LOCATED: &[u8] = b"located";
    /// The Raft index of the last end of a tenant's retention.
    pub const RETENTION_ENDED: &[u8] = b"retention_ended";
    /// The same as of the last complete pass over the payload keys.
    pub const SWEPT: &[u8] = b"swept";
    /// When the keys that this pass spared are looked at again.
    pub const SWEEP_AGAIN: &[u8] = b"sweep_again";
    /// The Raft index at which expired keys were destroyed, until a purge is scheduled.
    pub const UNPURGED: &[u8] = b"unpurged";
    /// The row of `Column::PayloadKeys` from which wrapped keys are still to be moved; absent before and after their migration.
    pub const KEY_MIGRATION: &[u8] = b"key_migration";
    /// Followed by two positions and a Raft index: entries among which a sweep must look for expired keys.
    pub const UNSWEPT: &[u8] = b"~unswept/";
    /// Followed by a mark: rows whose tables a purge must rewrite.
    pub const MARKED: &[u8] = b"~marked/";
    /// The same, once a purge has begun to.
    pub const CLAIMED: &[u8] = b"~claimed/";
    /// Followed by a position: an entry below the floor that stays while it is needed.
    pub const KEPT_ENTRY: &[u8] = b"~entry/";
}

/// `Column::Meta`: a ciphertext below the floor. In a blob file it would keep the whole file alive.
pub fn kept_payload_key(commitment: &assent_ledger::hash::Hash) -> Vec<u8> {
    [b"~payload/".as_slice(), commitment.as_bytes()].concat()
}

/// `Column::Entries`.
pub fn entry_key(seq: Seq) -> [u8; 8] {
    seq.0.to_be_bytes()
}

/// `Column::TenantIndex`.
pub fn tenant_index_key(tenant: &TenantId, tseq: TenantSeq) -> Vec<u8> {
    let mut key = tenant_prefix(tenant);
    key.extend_from_slice(&tseq.0.to_be_bytes());
    key
}

/// The common beginning of one tenant's keys; the zero byte keeps `ab` out of `a`'s range.
pub fn tenant_prefix(tenant: &TenantId) -> Vec<u8> {
    let mut key = tenant.as_str().as_bytes().to_vec();
    key.push(0);
    key
}

/// The common beginning of one run's keys in `Column::RunIndex`.
pub fn run_prefix(tenant: &TenantId, run: &str) -> Vec<u8> {
    let mut key = tenant_prefix(tenant);
    key.extend_from_slice(run.as_bytes());
    key.push(0);
    key
}

/// `Column::RunIndex`.
pub fn run_index_key(tenant: &TenantId, run: &str, seq: Seq) -> Vec<u8> {
    let mut key = run_prefix(tenant, run);
    key.extend_from_slice(&seq.0.to_be_bytes());
    key
}

/// `Column::Nodes`.
pub fn node_key(address: NodeAddress) -> [u8; 9] {
    let mut key = [0u8; 9];
    let (level, index) = key.split_at_mut(1);
    level.fill(address.level);
    index.copy_from_slice(&address.index.to_be_bytes());
    key
}

/// `Column::Seals`.
pub fn seal_key(size: TreeSize) -> [u8; 8] {
    size.0.to_be_bytes()
}

/// The keys that start with a prefix whose first byte is not 0xff.
pub fn prefix_range(prefix: &[u8]) -> std::ops::Range<Vec<u8>> {
    let mut end = prefix.to_vec();
    while end.pop_if(|last| *last == u8::MAX).is_some() {}
    let last = end.pop().map_or(u8::MAX, |last| last + 1);
    end.push(last);
    prefix.to_vec()..end
}

/// A big-endian number at the end of a key or as a value.
pub fn last_u64(bytes: &[u8]) -> Option<u64> {
    bytes.last_chunk::<8>().map(|b| u64::from_be_bytes(*b))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_of_similar_names_do_not_overlap() {
        let (a, ab) = (TenantId::new("a").unwrap(), TenantId::new("ab").unwrap());
        assert!(!tenant_index_key(&ab, TenantSeq(0)).starts_with(&tenant_prefix(&a)));
        assert!(run_index_key(&a, "r1", Seq(7)).starts_with(&run_prefix(&a, "r1")));
        assert!(!run_index_key(&a, "r10", Seq(7)).starts_with(&run_prefix(&a, "r1")));
        assert_eq!(last_u64(&run_index_key(&a, "r", Seq(9))), Some(9));
    }

    #[test]
    fn keys_sort_as_numbers() {
        assert!(entry_key(Seq(255)) < entry_key(Seq(256)));
        assert!(node_key(NodeAddress { level: 0, index: u64::MAX }) < node_key(NodeAddress { level: 1, index: 0 }));
    }
}
