//! Every cap of the kernel's commands and state, in one place, with the relations between them checked at compile time.

use assent_ledger::limits as ledger;

/// Versions whose decisions this code can make, ascending. What tells them apart is in `rules.rs`. There is no version 3: a frozen history asks for it
/// in vain (`testdata/vectors/kernel/worlds/random`).
pub const KERNEL_VERSIONS: &[u32] = &[1, 2, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13];
/// The version before any ledger says which one is in force.
pub const FIRST_VERSION: u32 = 1;
/// The version that a new ledger begins with. A ledger says itself which one is in force.
pub const KERNEL_VERSION: u32 = 13;
/// Longest retention class, in days: a hundred years, which is the most that S3 locks by default.
pub const RETENTION_DAYS_MAX: u32 = 36_500;
/// A day of a retention class, in microseconds.
pub const DAY_MICROS: u64 = 86_400 * 1_000_000;
/// Time between two bases, in microseconds.
pub const BASE_EVERY_MICROS: u64 = DAY_MICROS;
/// How much longer than the longest class a span's shared objects are retained: every unexpired entry needs them back to the previous base.
pub const SHARED_EXTRA_DAYS: u32 = 2;
const _: () = assert!(BASE_EVERY_MICROS < SHARED_EXTRA_DAYS as u64 * DAY_MICROS);
/// Most nodes of a cluster.
pub const MEMBERS_MAX: usize = 64;

/// Most commands in one batch (one Raft entry).
pub const COMMANDS_PER_BATCH_MAX: usize = 4_096;
/// Longest encoded batch, in bytes.
pub const BATCH_BYTES_MAX: usize = 16 << 20;
/// Most entries that one command makes: an idle run closed, a new one opened, the decision; or a genesis with its endorsements.
pub const ENTRIES_PER_COMMAND_MAX: usize = 2 + GENESIS_ENDORSEMENTS_MAX;
/// Longest single text field of a command, in bytes; each field has its own, smaller limit besides.
pub const TEXT_BYTES_MAX: usize = 4_096;
/// Longest tool, environment, run id, trace id, credential name and agent field, in bytes.
pub const NAME_BYTES_MAX: usize = 128;
/// Most environments in which one tenant has bundles.
pub const ENVIRONMENTS_MAX: usize = 64;

/// Most requests of a tenant for the enrolment of an approver's key; the oldest gives way.
pub const KEY_REQUESTS_MAX: usize = 128;
/// The same for one subject.
pub const KEY_REQUESTS_PER_SUBJECT_MAX: usize = 4;
/// How long such a request can be confirmed: 14 days.
pub const KEY_REQUEST_MICROS: u64 = 14 * 86_400 * 1_000_000;
/// Most signed votes on one approval, including questions and discarded votes.
pub const SIGNED_VOTES_MAX: usize = 256;
/// Longest subject of a principal, in bytes.
pub const SUBJECT_BYTES_MAX: usize = 256;
/// Most labels that one call, message or memory entry brings.
pub const TAINT_LABELS_MAX: usize = 16;
/// Most (source, origin) pairs that a taint set tells apart; later origins count under `*`.
pub const TAINT_ORIGINS_MAX: usize = 16;
/// Most behaviour rules that are under way in one run.
pub const LATCHES_MAX: usize = 24;
/// Longest id of a behaviour rule, in bytes.
pub const BEHAVIOUR_ID_BYTES_MAX: usize = 48;
/// Longest text that tells the parts of a built-in behaviour rule apart, in bytes.
pub const BEHAVIOUR_PART_BYTES_MAX: usize = 16;
/// Most different calls between two that are the same, for these to count as repeated.
pub const RECENT_CALLS_MAX: usize = 8;
/// How many times `limits.repeats` the same call may be made although it makes progress.
pub const REPEATS_CEILING_FACTOR: u32 = 20;
/// Most denials that a bundle can count as one strike.
pub const STRIKE_BURST_MAX: u8 = 64;
/// How long after a strike further denials can belong to its burst, in microseconds.
pub const STRIKE_BURST_MICROS: u64 = 2 * 1_000_000;
/// Most labels of messages that a subject's inbox tells apart; later origins count under `*`.
pub const INBOX_LABELS_MAX: usize = 32;
/// Most quarantined runs of a subject that are told apart.
pub const QUARANTINED_RUNS_MAX: usize = 16;
/// Most capabilities that one message names.
pub const MESSAGE_CAPABILITIES_MAX: usize = 16;
/// Shortest nonce of a message, in bytes: what is drawn at random does not come up twice by chance.
pub const NONCE_BYTES_MIN: usize = 16;
/// How far in the future a message may expire, in microseconds: its nonce is remembered until then.
pub const MESSAGE_LIFE_MICROS: u64 = 24 * 3_600 * 1_000_000;
/// How long the labels of a message hold for its recipient at least, in microseconds: an agent acts upon what it has read some time later,
/// and a sender that is out to deceive would have its message expire in between.
pub const MESSAGE_TAINT_MICROS: u64 = 3_600 * 1_000_000;
/// Most runs, messages and delegations that may lie between a person and the sender of a message.
pub const MESSAGE_GENERATION_MAX: u32 = 64;
/// Most items that one release of retrieved memory asks for.
pub const MEMORY_ITEMS_MAX: usize = 64;
/// How long after a query its results can be released, in microseconds.
pub const MEMORY_QUERY_MICROS: u64 = 10 * 60 * 1_000_000;
/// What the latches of behaviour rules across runs are told apart by; no rule's id begins with it.
pub const PRINCIPAL_LATCH_PREFIX: &str = "principal:";
/// Most steps of a behaviour rule.
pub const BEHAVIOUR_STEPS_MAX: usize = 16;
/// Most predicates across steps that one call adds to.
pub const ACCUMULATIONS_MAX: usize = 2_048;
/// Longest delegation chain.
pub const CHAIN_MAX: usize = 8;
/// Most `source_labels` and obligation types in one context.
pub const LABELS_MAX: usize = 32;
/// Most path roots in one context.
pub const PATH_ROOTS_MAX: usize = 4;
/// Longest path root, in bytes.
pub const PATH_ROOT_BYTES_MAX: usize = 1_024;
/// Most claims in one context.
pub const CLAIMS_MAX: usize = 16;
/// Most budgets or rates that one call is charged to.
pub const BUDGETS_PER_CALL_MAX: usize = 32;
/// Most bytes of a budget's key.
pub const COUNTER_KEY_BYTES_MAX: usize = 256;
/// The records over which the keys of one budget are spread.
pub const COUNTER_SHARDS: u16 = 1_024;
/// Most live keys in one of them. With 100,000 keys, no shard is likely to be full.
pub const SHARD_COUNTERS_MAX: usize = 160;
/// Most parts of a window that one counter distinguishes.
pub const COUNTER_SLOTS_MAX: usize = 32;
/// Most facts that a bundle defines.
pub const FACT_TABLES_MAX: usize = 64;
/// Most tables of a run, over all environments.
pub const RUN_FACT_TABLES_MAX: usize = 2 * FACT_TABLES_MAX;
/// Most bytes of a run's facts.
pub const FACT_BYTES_MAX: usize = 64 << 10;
/// Most bytes of a fact's key.
pub const FACT_KEY_BYTES_MAX: usize = 256;
/// Most clauses of a run's calls that wait for an outcome.
pub const RUNNING_FACT_CALLS_MAX: usize = 256;
/// Most open calls of a run that a newly defined fact can take into account.
pub const INDEXED_CALLS_MAX: usize = 256;
/// Most of those whose arguments one command reads. Each of the others may change any row.
pub(crate) const ADOPTED_ARGUMENTS_MAX: usize = 16;
/// Most keys that one result notes as excluded for look-ups that are still running. With more, their whole results are outdated.
pub(crate) const EXCLUDED_ROWS_MAX: usize = 32;
/// Most rows that a decision lists as relied on. Beyond that it relies on whole tables.
pub const FACT_READS_MAX: usize = 256;
/// How long a run keeps a fact or a user's message.
pub const FACT_LIFE_MICROS: u64 = 30 * DAY_MICROS;
/// The bytes of facts and counters after which a tick leaves further records for the next day, so that it stays short.
pub const TICK_TRIMMED_BYTES_MAX: usize = 4 << 20;
/// Most bytes of an output that facts and usage are read from.
pub const RESULT_BYTES_MAX: usize = 256 << 10;
/// Most bytes of the user's words that a run keeps.
pub const USER_INPUT_BYTES_MAX: usize = 64 << 10;
/// Most obligations of one decision, and most parameters of one obligation.
pub const OBLIGATIONS_MAX: usize = 16;
/// Most bytes that a live run takes in the state, in keys and records, with everything that is counted in it. Decisions that wait to be
/// redeemed or completed are not part of it.
pub const RUN_BYTES_MAX: usize = 8 << 10;
/// Most bytes of the record of all that is counted in a run.
pub const RUN_COUNTS_BYTES_MAX: usize = 1_856;
/// Most bytes of what an operator's baseline has counted in each run.
pub const BASELINE_COUNTED_BYTES_MAX: usize = 320;
/// Most rows of expiries that one Tick walks.
pub const TICK_ITEMS_MAX: usize = 1_000;
/// Most entries about ended records that one Tick makes, besides its own.
pub const TICK_EVENTS_MAX: usize = 32;
/// Most positions at which one Tick looks for decisions whose time is over.
pub const TICK_POSITIONS_MAX: u64 = 1_024;
/// Most decisions that end with one Tick.
pub const TICK_TOKENS_MAX: usize = 512;
/// Most tenants whose decisions end with one Tick.
pub const TICK_TENANTS_MAX: usize = 16;
/// Most decisions in one entry about their end.
pub const TOKENS_PER_ENTRY_MAX: usize = 64;
/// Most minutes without rows that one Tick passes; a longer silence gets an entry, so that it is not walked again.
pub const EXPIRY_EMPTY_MINUTES_MAX: u64 = 24 * 60;
/// Units of Rego that a tenant may run in a second on average.
pub const REGO_UNITS_PER_SECOND: u64 = 1_000_000;
/// Most units of Rego that a tenant may run at once.
pub const REGO_UNITS_AT_ONCE: u64 = 500_000;
/// How long an effect's key or an application event's id is remembered, in microseconds.
pub const EFFECT_KEY_MICROS: u64 = 24 * 3_600 * 1_000_000;
/// How long an allowed call can be redeemed, in microseconds.
pub const TOKEN_MICROS: u64 = 60 * 1_000_000;
/// Most leases that one subject holds at a time.
pub const LEASES_PER_SUBJECT_MAX: usize = 32;
/// Most actions that one lease names.
pub const LEASE_ACTIONS_MAX: usize = 32;
/// Longest constraints of one lease, in bytes of JSON.
pub const LEASE_CONSTRAINTS_BYTES_MAX: usize = 4_096;
/// Longest life of a lease, in seconds; a bundle allows less.
pub const LEASE_SECONDS_MAX: u32 = 7 * 24 * 3_600;
/// Most approvals that the calls of one subject wait for at a time, unless the bundle sets `approvals.max_waiting`.
pub const APPROVALS_PER_SUBJECT_MAX: usize = 64;
/// The highest value of `approvals.max_waiting`.
pub(crate) const WAITING_CALLS_MAX: usize = 1_000;
/// Most approvals that an index lists: waiting, granted and recently refused ones.
pub(crate) const INDEXED_APPROVALS_MAX: usize = 2 * WAITING_CALLS_MAX;
/// Longest name of an end user, in bytes.
pub const END_USER_BYTES_MAX: usize = 256;
/// Longest actor, target, source or id of an application event, in bytes.
pub const EVENT_FIELD_BYTES_MAX: usize = 512;
/// How long a suspended call can be resumed, in microseconds.
pub const SUSPENSION_MICROS: u64 = 24 * 3_600 * 1_000_000;
/// How often one call can be suspended.
pub const SUSPENSIONS_MAX: u32 = 64;
/// Most suspended calls of one run.
pub const SUSPENDED_CALLS_MAX: usize = 1_024;
/// Most identical suspended calls that one request checks against a newer policy.
pub const RESUME_TRIALS_MAX: usize = 4;
/// Most people that one approval needs or hears.
pub const APPROVERS_MAX: usize = 16;
/// Most roles that one approval asks for, and most arguments that it leaves open.
pub const APPROVAL_ROLES_MAX: usize = 32;
/// Most conditions of one approval.
pub const CONDITIONS_MAX: usize = 16;
/// Most votes whose conditions one approval tracks for erasure: one for each approver, and one for each further condition.
pub const CONDITION_PAYLOADS_MAX: usize = APPROVERS_MAX + CONDITIONS_MAX;
/// Longest condition, in bytes.
pub const CONDITION_BYTES_MAX: usize = 256;
/// Longest reason that a person gives, in bytes.
pub const JUSTIFICATION_BYTES_MAX: usize = 16 << 10;
/// Longest message that an approver writes for the agent, in bytes.
pub const REFUSAL_MESSAGE_BYTES_MAX: usize = 1_000;
/// How long a refused call opens no new approval, in microseconds.
pub const REFUSAL_MICROS: u64 = 10 * 60 * 1_000_000;
/// How long an approved call can be redeemed, in microseconds: whoever waited for people does not ask every minute.
pub const APPROVED_TOKEN_MICROS: u64 = 5 * 60 * 1_000_000;
/// Most executions of a run that are told apart while they are under way.
pub const UNDER_WAY_MAX: usize = 12;
/// How long an execution counts as under way whose outcome never comes, in microseconds.
pub const UNDER_WAY_MICROS: u64 = 3_600 * 1_000_000;
/// Longest validity of a reported signal, in seconds.
pub const SIGNAL_SECONDS_MAX: u32 = 24 * 3_600;
/// Longest inputs of one call, in bytes: all of them are read and hashed while everybody's calls wait. What is longer is handed over by
/// reference.
pub const INPUTS_BYTES_MAX: usize = 256 << 10;
/// Longest payload besides inputs, in bytes.
pub const PAYLOAD_BYTES_MAX: usize = ledger::PAYLOAD_BYTES_MAX;
/// Most bytes of a decision's body: what is left of a leaf for it, beside its header and its payloads' commitments.
pub const DECISION_BYTES_MAX: usize = ledger::LEAF_BYTES_MAX - (8 << 10);
/// Longest source of a policy bundle, in bytes.
pub const BUNDLE_BYTES_MAX: usize = ledger::PAYLOAD_BYTES_MAX;
/// Most rule ids that a decision's leaf shows; the total is stated beside them.
pub const RULES_SHOWN_MAX: usize = 8;
/// Most compile errors that a refused bundle's answer shows; the total is stated beside them.
pub const BUNDLE_ERRORS_SHOWN_MAX: usize = 8;
/// Most endorsements in a genesis.
pub const GENESIS_ENDORSEMENTS_MAX: usize = 64;
/// Most endorsements and retirements over a ledger's life: each new one is checked against all before it.
pub const KEY_EVENTS_MAX: usize = 1_024;

/// How long a request id is remembered, in seconds of stamped time.
pub const REQUEST_WINDOW_SECONDS: u64 = 24 * 3_600;
/// How far a request id may lie in the future, in seconds.
pub const REQUEST_FUTURE_SECONDS: u64 = 5 * 60;
/// Width of one bucket of request ids, in seconds.
pub const REQUEST_BUCKET_SECONDS: u64 = 60;
/// Most request ids that are remembered; beyond it the oldest buckets go and the window's start moves up.
pub const REQUESTS_MAX: u64 = 4_000_000;
/// How long a request id is remembered even beyond `REQUESTS_MAX`, in seconds.
pub const REQUEST_KEPT_SECONDS: u64 = 10 * 60;
/// Number of ids in one bucket beyond which they are counted by tenant. A tenant with fewer counted ids is never refused.
pub const REQUEST_SHARE_MIN: u64 = REQUESTS_MAX / 64;
/// Most tenants whose ids are counted in one bucket.
pub const REQUEST_SHARES_MAX: usize = 16;
/// Most operators that the state lists as possible successors of an operator that revokes itself.
pub const OPERATORS_LISTED_MAX: usize = 64;

/// How long after its end a run is remembered, in microseconds: everything that was bound to it has ended by then.
pub const CLOSED_RUN_MICROS: u64 = 30 * 24 * 3_600 * 1_000_000;
/// How long after its end what was counted in a run is kept, and how often it is then looked whether it can go, in microseconds.
pub const RUN_SCOPE_MICROS: u64 = 24 * 3_600 * 1_000_000;

/// Shortest idle time after which a tenant can have named runs closed.
pub const RUN_IDLE_SECONDS_MIN: u32 = 10 * 60;
/// Longest such time.
pub const RUN_IDLE_SECONDS_MAX: u32 = 3_650 * 86_400;
/// Most legal holds of one tenant, and of the whole ledger.
pub const HOLDS_MAX: usize = 256;
/// Most separate ranges in which a tenant's retention has ended.
pub const EXPIRED_RANGES_MAX: usize = 4_096;
/// Most records of each kind that one step of an off-boarding removes before version 13.
pub const SWEEP_RECORDS_MAX: usize = 256;

/// An implicit run that was idle for longer is closed and a new one opened, in microseconds.
pub const IMPLICIT_RUN_IDLE_MICROS: u64 = 30 * 60 * 1_000_000;

/// Most trusted issuers of one tenant.
pub const ISSUERS_MAX: usize = 32;
/// Most aliases in one token.
pub const TOKEN_ALIASES_MAX: usize = 8;
/// Most aliases that are remembered for one person.
pub const PERSON_ALIASES_MAX: usize = 4 * TOKEN_ALIASES_MAX;
/// Most subjects of one person.
pub const PERSON_SUBJECTS_MAX: usize = 8;
/// Most subjects that are remembered for one address or claim.
pub(crate) const NAME_SUBJECTS_MAX: usize = 16;
/// Most verified claims of one token that link subjects.
pub(crate) const TOKEN_LINKS_MAX: usize = 3;
/// Most bytes of a display name.
pub const DISPLAY_NAME_BYTES_MAX: usize = 256;
/// Most ended ownerships and links that a tenant keeps. A call that has waited through more can no longer be approved.
pub(crate) const FORMER_TIES_MAX: usize = 1_024;
/// Most aliases of all subjects of a person: those of their tokens, and two spellings of each subject.
pub(crate) const FORMER_ALIASES_MAX: usize = PERSON_SUBJECTS_MAX * (PERSON_ALIASES_MAX + 2);
/// Most earlier terms of an issuer whose credentials stay valid.
pub(crate) const EARLIER_TERMS_MAX: usize = 256;
/// Most roles whose withdrawal an issuer remembers; with more, all its earlier credentials end.
pub(crate) const WITHDRAWN_ROLES_MAX: usize = 256;
/// Most earlier URLs of an issuer.
pub(crate) const PREVIOUS_URLS_MAX: usize = 8;
/// Most items in each list of an issuer: subject patterns, required claims, recorded claims and role mappings.
pub const ISSUER_ITEMS_MAX: usize = 32;
/// Most claim values that one credential records.
pub const CLAIM_VALUES_MAX: usize = 32;
/// Longest issuer URL, audience, claim path and claim value, in bytes.
pub const CLAIM_BYTES_MAX: usize = 256;
/// Most bytes of a credential's claim names and values together. Every decision repeats them.
pub const CLAIMS_BYTES_MAX: usize = 2_048;
/// Longest lifetime of an exchanged credential.
pub const EXCHANGED_SECONDS_MAX: u32 = 24 * 3_600;
/// The highest limit on the live exchanged credentials of one subject.
pub const EXCHANGED_PER_SUBJECT_MAX: u32 = 100_000;

// Replicas of all releases refuse the same committed batches (`Batch::excess`): these two never change.
const _: () = assert!(BATCH_BYTES_MAX == 16 << 20 && COMMANDS_PER_BATCH_MAX == 4_096);
const _: () = assert!(COMMANDS_PER_BATCH_MAX as u64 * 3 <= ledger::RECEIPT_BATCH_MAX);
const _: () = assert!(INPUTS_BYTES_MAX <= PAYLOAD_BYTES_MAX && PAYLOAD_BYTES_MAX + TEXT_BYTES_MAX < BATCH_BYTES_MAX);
const _: () = assert!(PATH_ROOTS_MAX < LABELS_MAX && PATH_ROOT_BYTES_MAX + NAME_BYTES_MAX <= TEXT_BYTES_MAX);
const _: () = assert!(BUNDLE_BYTES_MAX + TEXT_BYTES_MAX < BATCH_BYTES_MAX);
const _: () = assert!(BEHAVIOUR_ID_BYTES_MAX + BEHAVIOUR_PART_BYTES_MAX <= NAME_BYTES_MAX);
const _: () =
    assert!(TICK_EVENTS_MAX + TICK_TENANTS_MAX + TICK_TOKENS_MAX / TOKENS_PER_ENTRY_MAX < ENTRIES_PER_COMMAND_MAX);
// The first step of an off-boarding removes every active bundle, so that none outlives its source.
const _: () = assert!(ENVIRONMENTS_MAX <= SWEEP_RECORDS_MAX);
// An idle run has no token that can still be redeemed.
const _: () = assert!(RUN_IDLE_SECONDS_MIN as u64 * 1_000_000 > APPROVED_TOKEN_MICROS + TOKEN_MICROS);
// A run is remembered for longer than any lease that names it, any request and any effect.
const _: () = assert!(CLOSED_RUN_MICROS > LEASE_SECONDS_MAX as u64 * 1_000_000);
const _: () = assert!(CLOSED_RUN_MICROS > REQUEST_WINDOW_SECONDS * 1_000_000);
const _: () = assert!(NAME_BYTES_MAX <= ledger::ID_BYTES_MAX);
const _: () = assert!(NAME_BYTES_MAX <= ledger::CONTENT_TYPE_BYTES_MAX);
const _: () = assert!(SUBJECT_BYTES_MAX <= ledger::ACTOR_BYTES_MAX);
const _: () = assert!(REQUEST_WINDOW_SECONDS.is_multiple_of(REQUEST_BUCKET_SECONDS));
// Most ids of a full window are counted by tenant.
const _: () = assert!(
    ((REQUEST_KEPT_SECONDS + REQUEST_FUTURE_SECONDS) / REQUEST_BUCKET_SECONDS + 1) * REQUEST_SHARE_MIN
        <= REQUESTS_MAX / 4
);
const _: () = assert!(GENESIS_ENDORSEMENTS_MAX <= KEY_EVENTS_MAX);
