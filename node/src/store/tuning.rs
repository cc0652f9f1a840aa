//! RocksDB's settings, by how each column's keys arrive.

use rocksdb::{BlockBasedIndexType, BlockBasedOptions, Cache, DBCompactionStyle, DBCompressionType, Options};

use super::columns::Column;
use super::families::Family;

/// Memory for cached blocks, in bytes, for all column families together.
const BLOCK_CACHE_BYTES: usize = 64 << 20;
/// Size of one memtable, in bytes. Usual calls are flushed by their time before they fill one.
const MEMTABLE_BYTES: usize = 48 << 20;
/// Unflushed bytes over all column families after which RocksDB flushes: bounds what a restart replays.
const UNFLUSHED_BYTES_MAX: usize = 128 << 20;
/// File handles that one database keeps open, however many tables it has. A node that installs a snapshot has two databases open.
pub(super) const OPEN_FILES_MAX: i32 = 256;
/// Size of a table on the uppermost sorted level, in bytes. Each level below has tables twice as large, so that their number grows
/// much slower than the database.
const TABLE_BYTES: u64 = 64 << 20;
/// Size of a table of wrapped keys in a young ledger, in bytes.
const KEY_TABLE_BYTES_MIN: u64 = 256 << 10;
/// A new table of wrapped keys holds at least one in this many of them.
const KEY_TABLES: u64 = 8_192;
/// Size of RocksDB's list of tables, in bytes, above which it is rewritten. Unlike a table it differs in every snapshot, so each
/// backup copy uploads it.
const MANIFEST_BYTES: usize = 16 << 10;
/// A longer list is rewritten once it has grown by half. RocksDB's default lets it grow sixfold.
const MANIFEST_GROWTH: &str = "max_manifest_space_amp_pct=50";
/// RocksDB tells of every flush in its file `LOG`, and without a limit begins a new one only at a start.
const DIAGNOSTICS_BYTES: usize = 8 << 20;
/// Age from which a table of outstanding decisions is written anew. Calls that all end before their flush leave a table of deletions that
/// overlaps no other: RocksDB would move it down as it is, and keep it for ever.
const OUTSTANDING_TABLE_SECONDS: u64 = 600;
/// Threads for flushes and compactions: RocksDB gives one to flushes, and runs more than one compaction only while a family has twice
/// the tables that trigger one. A purge, a backup and pruning may each occupy a thread, and one remains for automatic compactions.
const BACKGROUND_JOBS: i32 = 5;
/// Unmerged tables of one family at which writes stop. One long compaction never leads there, because others merge the newer tables.
const UNMERGED_TABLES_MAX: i32 = 1_000;
/// Most bytes that one step of a leveled compaction reads. A manual compaction proceeds in such steps.
const COMPACTION_BYTES_MAX: u64 = 4 * TABLE_BYTES;
/// A compaction ends a table where the first byte of the keys changes, which in the state is a record's kind.
const TABLES_OF_ONE_KIND: &str = "sst_partitioner_factory={id=SstPartitionerFixedPrefixFactory;length=1}";

/// For a database that is written to.
pub(super) fn options() -> Options {
    let mut options = Options::default().get_options_from_string(MANIFEST_GROWTH).unwrap_or_default();
    // Without RocksDB's own log, only this keeps the columns at one position after a crash.
    options.set_atomic_flush(true);
    // One thread writes, and RocksDB then inserts an ascending key without a search.
    options.set_allow_concurrent_memtable_write(false);
    options.set_db_write_buffer_size(UNFLUSHED_BYTES_MAX);
    options.set_max_background_jobs(BACKGROUND_JOBS);
    options.set_keep_log_file_num(4);
    options.set_max_log_file_size(DIAGNOSTICS_BYTES);
    options.set_max_open_files(OPEN_FILES_MAX);
    options.set_max_manifest_file_size(MANIFEST_BYTES);
    options
}

/// One for all families of a database.
pub(super) fn cache() -> Cache {
    Cache::new_lru_cache(BLOCK_CACHE_BYTES)
}

/// Size of a new table of wrapped keys, in bytes, when all of them take `total`. It doubles for every sixteenfold growth, and later grows
/// with the total, because a snapshot has a limited number of files.
pub(super) fn key_table_bytes(total: u64) -> u64 {
    let doublings = (total / KEY_TABLE_BYTES_MIN).checked_ilog(16).unwrap_or(0);
    (KEY_TABLE_BYTES_MIN << doublings).max((total / KEY_TABLES).next_power_of_two())
}

pub(super) fn family_options(family: Family, cache: &Cache) -> Options {
    let like = match family {
        Family::Of(column) => column,
        Family::Requests | Family::Outstanding => Column::State,
        Family::WrappedKeys => Column::TenantKeys,
    };
    let mut options = column_options(like, cache);
    match family {
        Family::Of(_) => {}
        // Keys arrive in order, and a purge rewrites the uppermost sorted level and one table, so both are small. A flushed table has another
        // compression and therefore cannot move down as it is: a compaction merges short ones, and parts old deletions from new keys.
        Family::WrappedKeys => {
            options.set_target_file_size_base(key_table_bytes(0));
            options.set_target_file_size_multiplier(1);
            options.set_level_zero_file_num_compaction_trigger(32);
            options.set_max_bytes_for_level_base(key_table_bytes(0));
            options.set_compression_per_level(&[DBCompressionType::Lz4, DBCompressionType::None]);
        }
        // Tenants interleave within a minute, and only there. One compaction takes about a minute of full load, and so writes a row once.
        Family::Requests => {
            options.set_level_zero_file_num_compaction_trigger(48);
            options.set_max_bytes_for_level_base(TABLE_BYTES * 3 / 2);
        }
        // A start reads all of these, with the deleted ones that no compaction has met yet.
        Family::Outstanding => {
            options.set_level_zero_file_num_compaction_trigger(16);
            options.set_periodic_compaction_seconds(OUTSTANDING_TABLE_SECONDS);
        }
    }
    options
}

fn column_options(column: Column, cache: &Cache) -> Options {
    let mut blocks = BlockBasedOptions::default();
    blocks.set_block_cache(cache);
    // These are often asked for a key that lies within a table's range and is not in it.
    if matches!(column, Column::State | Column::Payloads | Column::PayloadKeys | Column::Nodes) {
        blocks.set_bloom_filter(10.0, false);
    }
    // Leaves are much alike, and so are requests, but they compress only against others in their block.
    match column {
        Column::Entries => blocks.set_block_size(32 << 10),
        Column::State => blocks.set_block_size(16 << 10),
        _ => {}
    }
    blocks.set_format_version(5);
    // Indexes and filters are cut into blocks and live in the cache: outside of it they would grow with the database.
    blocks.set_index_type(BlockBasedIndexType::TwoLevelIndexSearch);
    blocks.set_partition_filters(true);
    blocks.set_cache_index_and_filter_blocks(true);
    blocks.set_pin_l0_filter_and_index_blocks_in_cache(true);
    blocks.set_pin_top_level_index_and_filter(true);
    let mut options = Options::default();
    if column == Column::State {
        // The crate has no setter for it. A test notices when RocksDB no longer reads the text.
        options = options.get_options_from_string(TABLES_OF_ONE_KIND).unwrap_or_default();
    }
    options.set_block_based_table_factory(&blocks);
    options.set_target_file_size_base(TABLE_BYTES);
    options.set_target_file_size_multiplier(2);
    options.set_write_buffer_size(MEMTABLE_BYTES);
    options.set_max_compaction_bytes(COMPACTION_BYTES_MAX);
    // A backlog of compactions does not delay writes, or the flushes that would add to it.
    options.set_level_zero_slowdown_writes_trigger(UNMERGED_TABLES_MAX);
    options.set_level_zero_stop_writes_trigger(UNMERGED_TABLES_MAX);
    options.set_soft_pending_compaction_bytes_limit(usize::MAX);
    options.set_hard_pending_compaction_bytes_limit(usize::MAX);
    options.set_compression_type(match column {
        // Ciphertexts and hashes do not compress.
        Column::Payloads | Column::PayloadKeys | Column::TenantKeys | Column::Nodes => DBCompressionType::None,
        _ => DBCompressionType::Lz4,
    });
    match column {
        // Flushes overlap the uppermost level, which therefore is small. Requests and decisions arrive in their order: their short
        // tables move down from there without being written anew. Two levels hold a full window of requests.
        Column::State => {
            options.set_level_zero_file_num_compaction_trigger(8);
            options.set_max_bytes_for_level_base(TABLE_BYTES / 2);
            options.set_max_bytes_for_level_multiplier(25.0);
            options.set_target_file_size_base(TABLE_BYTES / 16);
            options.set_max_compaction_bytes(COMPACTION_BYTES_MAX / 2);
            options.set_memtable_whole_key_filtering(true);
            options.set_memtable_prefix_bloom_ratio(0.01);
        }
        _ => sorted_runs(column).into_iter().for_each(|runs| merge_at(&mut options, runs)),
    }
    // A ciphertext is written once, beside the tables: compaction moves its key only.
    options.set_enable_blob_files(column == Column::Payloads);
    options
}

/// For a column with universal compaction: the number of sorted runs at which some are merged.
pub(super) const fn sorted_runs(column: Column) -> Option<i32> {
    match column {
        // Each flush spreads over all keys, and levels would write the old ones again and again.
        Column::Payloads | Column::Nodes | Column::RunIndex | Column::TenantIndex => Some(10),
        // Each call has a row here, and few are read. Twice the sorted runs halve how often a row is rewritten.
        Column::PayloadKeys => Some(20),
        _ => None,
    }
}

/// Keeps a column in sorted runs, and merges some when it has so many.
fn merge_at(options: &mut Options, runs: i32) {
    options.set_compaction_style(DBCompactionStyle::Universal);
    options.set_level_zero_file_num_compaction_trigger(runs);
}
