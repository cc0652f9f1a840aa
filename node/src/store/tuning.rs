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
/// Size of RocksDB's list of tables, in bytes, from which on it is written anew. Unlike a table it differs in every snapshot.
const MANIFEST_BYTES: usize = 1 << 20;
/// RocksDB tells of every flush in its file `LOG`, and without a limit begins a new one only at a start.
const DIAGNOSTICS_BYTES: usize = 8 << 20;
/// Age from which a table of outstanding decisions is written anew. Calls that all end before their flush leave a table of deletions that
/// overlaps no other: RocksDB would move it down as it is, and keep it for ever.
const OUTSTANDING_TABLE_SECONDS: u64 = 600;
/// A compaction ends a table where the first byte of the keys changes, which in the state is a record's kind.
const TABLES_OF_ONE_KIND: &str = "sst_partitioner_factory={id=SstPartitionerFixedPrefixFactory;length=1}";

/// For a database that is written to.
pub(super) fn options() -> Options {
    let mut options = Options::default();
    // Without RocksDB's own log, only this keeps the columns at one position after a crash.
    options.set_atomic_flush(true);
    // One thread writes, and RocksDB then inserts an ascending key without a search.
    options.set_allow_concurrent_memtable_write(false);
    options.set_db_write_buffer_size(UNFLUSHED_BYTES_MAX);
    options.set_max_background_jobs(2);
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

pub(super) fn family_options(family: Family, cache: &Cache) -> Options {
    let mut options = column_options(if let Family::Of(column) = family { column } else { Column::State }, cache);
    match family {
        Family::Of(_) => {}
        // Tenants interleave within a minute, and only there. One compaction takes about a minute of full load, and so writes a row once.
        Family::Requests => {
            compact_at(&mut options, 48);
            options.set_max_bytes_for_level_base(TABLE_BYTES * 3 / 2);
        }
        // A start reads all of these, with the deleted ones that no compaction has met yet.
        Family::Outstanding => {
            compact_at(&mut options, 16);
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
    options.set_compression_type(match column {
        // Ciphertexts and hashes do not compress.
        Column::Payloads | Column::PayloadKeys | Column::TenantKeys | Column::Nodes => DBCompressionType::None,
        _ => DBCompressionType::Lz4,
    });
    match column {
        // Each flush spreads over all keys, and levels would write the old ones again and again.
        Column::Payloads | Column::Nodes | Column::RunIndex | Column::TenantIndex => merge_at(&mut options, 10),
        // Each call has a row here, and few are read. Twice the sorted runs halve how often a row is written anew.
        Column::PayloadKeys => merge_at(&mut options, 20),
        // Flushes overlap the uppermost level, which therefore is small. Requests and decisions arrive in their order: their short
        // tables move down from there without being written anew. Two levels hold a full window of requests.
        Column::State => {
            options.set_level_zero_file_num_compaction_trigger(8);
            options.set_max_bytes_for_level_base(TABLE_BYTES / 2);
            options.set_max_bytes_for_level_multiplier(25.0);
            options.set_target_file_size_base(TABLE_BYTES / 16);
            options.set_memtable_whole_key_filtering(true);
            options.set_memtable_prefix_bloom_ratio(0.01);
        }
        _ => {}
    }
    // A ciphertext is written once, beside the tables: compaction moves its key only.
    options.set_enable_blob_files(column == Column::Payloads);
    options
}

/// Keeps a column in sorted runs, and merges some when it has so many.
fn merge_at(options: &mut Options, runs: i32) {
    options.set_compaction_style(DBCompactionStyle::Universal);
    compact_at(options, runs);
}

/// Writers wait only when compaction is far behind.
fn compact_at(options: &mut Options, runs: i32) {
    options.set_level_zero_file_num_compaction_trigger(runs);
    options.set_level_zero_slowdown_writes_trigger(runs + 10);
    options.set_level_zero_stop_writes_trigger(runs + 26);
}
