//! Every cap of the evidence formats, in one place, with the relations between them checked at compile time.

/// Longest leaf, in bytes (C2SP entry bundles carry a 16-bit length).
pub const LEAF_BYTES_MAX: usize = 65_535;
/// Deepest nesting of a leaf's JSON.
pub const JSON_DEPTH_MAX: usize = 8;
/// Largest JSON integer: below 2^53, so that every reader sees the same number.
pub const JSON_INT_MAX: u64 = (1 << 53) - 1;
/// Longest ledger origin, in bytes.
pub const ORIGIN_BYTES_MAX: usize = 128;
/// Longest tenant name, in bytes.
pub const TENANT_BYTES_MAX: usize = 64;
/// Longest event id, run id, trace id, in bytes.
pub const ID_BYTES_MAX: usize = 128;
/// Longest entry type, in bytes.
pub const KIND_BYTES_MAX: usize = 64;
/// Longest actor (a SPIFFE id), in bytes.
pub const ACTOR_BYTES_MAX: usize = 512;
/// Longest content type, in bytes.
pub const CONTENT_TYPE_BYTES_MAX: usize = 128;
/// Longest payload role, in bytes.
pub const ROLE_BYTES_MAX: usize = 64;
/// Most payload commitments in one entry.
pub const PAYLOADS_PER_ENTRY_MAX: usize = 16;
/// Longest payload, in bytes.
pub const PAYLOAD_BYTES_MAX: usize = 1 << 20;
/// Longest proof path: a tree of 2^63 leaves has paths of at most 63 hashes, consistency proofs of one more.
pub const PROOF_HASHES_MAX: usize = 64;
/// Largest tree, in leaves: far beyond reach, and small enough that no sum of two sizes overflows.
pub const TREE_SIZE_MAX: u64 = 1 << 62;
/// Longest signed note, in bytes.
pub const NOTE_BYTES_MAX: usize = 1 << 20;
/// Most signature lines on one note.
pub const NOTE_SIGNATURES_MAX: usize = 100;
/// Most entries in one span.
pub const SPAN_ENTRIES_MAX: u64 = 1 << 20;
/// Most tenants in a span's map: one for each entry, and as many whose places the first layout told.
pub const SPAN_TENANTS_MAX: u64 = 2 * SPAN_ENTRIES_MAX;
/// Longest base, in bytes: enough for two million tenants.
pub const BASE_BYTES_MAX: usize = 320 << 20;
/// Most commands' entries in one receipt batch.
pub const RECEIPT_BATCH_MAX: u64 = 1 << 16;
/// Longest lineage note, in bytes.
pub const LINEAGE_BYTES_MAX: usize = 64 << 10;
/// Most founders of a lineage.
pub const LINEAGE_FOUNDERS_MAX: usize = 64;
/// Longest timestamp or witnessed checkpoint, and longest request to a witness, in bytes.
pub const ATTESTATION_BYTES_MAX: usize = 64 << 10;

/// Most enrolled keys of a tenant's approvers.
pub const APPROVER_KEYS_MAX: usize = 512;
/// Longest credential id, authenticator data or client data of a passkey, in bytes.
pub const PASSKEY_FIELD_BYTES_MAX: usize = 1_024;
/// Longest time for which a policy change can be authorized in advance.
pub const AUTHORIZATION_DAYS_MAX: u64 = 30;

const _: () = assert!(LEAF_BYTES_MAX <= u16::MAX as usize);
const _: () = assert!(RECEIPT_BATCH_MAX <= SPAN_ENTRIES_MAX);
const _: () = assert!(ORIGIN_BYTES_MAX + TENANT_BYTES_MAX + ACTOR_BYTES_MAX + 3 * ID_BYTES_MAX < LEAF_BYTES_MAX / 4);
