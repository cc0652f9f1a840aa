//! The state as the decider sees it: ahead of the database by what is decided of the backlog, and mostly in memory.
//!
//! One rule keeps it right: the decider takes a record from the database only if no entry of the backlog changes that key. So it forgets
//! nothing before the backlog is written, and waits for the backlog where it keeps no copy.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;

use assent_kernel::bundle::{CompiledBundle, RuntimeRules};
use assent_kernel::machine::DecidedBatch;
use assent_kernel::state::{Compiled, CompiledRuntime, Record, StateKey, StateRead, Visitor};
use assent_ledger::hash::Hash;
use assent_ledger::ids::TenantId;
use foldhash::HashSet;

use super::View;
use super::backlog::Backlog;
use super::cache::RecordCache;
use super::columns::Column;
use super::generation::is_cached;
use super::outstanding::Outstanding;
use super::scan_starts::ScanStarts;

/// Fingerprints of requests in memory, of five to ten bytes each.
const FINGERPRINTS_MAX: usize = 2_000_000;
/// Most requests of the newest minute that a start reads. With more, each call of that minute asks the database instead.
const RECALLED_MAX: u64 = 65_536;

/// The decider's view of the state: the database, overlaid with the changes of decided batches that may not be written yet.
pub(super) struct DeciderState {
    generation: View,
    backlog: Arc<Backlog>,
    /// Absent records too: most of what a decision asks for is not there.
    records: RefCell<RecordCache>,
    outstanding: RefCell<Outstanding>,
    scan_starts: RefCell<ScanStarts>,
    minutes: BTreeMap<u64, Minute>,
    fingerprints: usize,
    /// Keyed by chance, so that no caller can choose ids with one fingerprint.
    hasher: RandomState,
    /// The last batch has changed something that only the database tells.
    is_blind: bool,
}

/// The requests of a minute that this decider knows. They spare it a read of the database for each unknown request.
struct Minute {
    fingerprints: HashSet<u32>,
    /// The database has no other requests of the minute.
    is_whole: bool,
}

impl DeciderState {
    pub(super) fn new(generation: View, backlog: Arc<Backlog>) -> Self {
        let (records, outstanding, minutes, hasher) = Default::default();
        let mut ahead = DeciderState {
            generation,
            backlog,
            records,
            outstanding,
            scan_starts: RefCell::default(),
            minutes,
            fingerprints: 0,
            hasher,
            is_blind: false,
        };
        if let Some((minute, fingerprints)) = ahead.newest_minute() {
            ahead.fingerprints = fingerprints.len();
            ahead.minutes.insert(minute, Minute { fingerprints, is_whole: true });
        }
        ahead
    }

    /// The newest minute in the database with all its requests, unless they are too many or one cannot be read.
    fn newest_minute(&self) -> Option<(u64, HashSet<u32>)> {
        let window = self.generation.read(&StateKey::RequestWindow)?;
        let Record::RequestWindow(window) = window.as_ref() else { return None };
        match self.generation.read(&StateKey::RequestBucket(window.newest)).as_deref() {
            Some(Record::RequestBucket(bucket)) if bucket.count <= RECALLED_MAX => {}
            _ => return None,
        }
        let prefix = StateKey::request_prefix(window.newest);
        let rows = self.generation.db.scan(Column::State, &prefix, &prefix).ok()?;
        let fingerprints = rows.map(|row| Some(self.fingerprint(&StateKey::decode(&row.ok()?.0).ok()?)));
        Some((window.newest, fingerprints.collect::<Option<_>>()?))
    }

    /// Makes ready for the next batch; the last one is written or in the backlog by now.
    pub(super) fn prepare(&mut self) {
        let records = self.records.get_mut();
        if std::mem::take(&mut self.is_blind) || records.is_full() || self.fingerprints > FINGERPRINTS_MAX {
            self.backlog.wait_for_decided();
        }
        records.age_if_full();
        // Each unwritten batch is an entry of the backlog.
        self.outstanding.get_mut().keep(self.backlog.decided());
        while self.fingerprints > FINGERPRINTS_MAX
            && let Some((_, oldest)) = self.minutes.pop_first()
        {
            self.fingerprints -= oldest.fingerprints.len();
        }
    }

    /// Takes in what a batch has changed.
    pub(super) fn take_in(&mut self, decided: &DecidedBatch) {
        for minute in &decided.dropped_buckets {
            self.fingerprints -= self.minutes.remove(minute).map_or(0, |known| known.fingerprints.len());
            self.is_blind = true;
        }
        // Requests come first: `note_request` reads their bucket without this batch's changes.
        for (key, _) in &decided.state {
            if let StateKey::Request(minute, ..) = key {
                self.note_request(*minute, key);
            }
        }
        self.outstanding.get_mut().take_in(&decided.state);
        let written = decided.state.iter().filter(|(_, record)| record.is_some());
        self.scan_starts.get_mut().note_batch(written.map(|(key, _)| key));
        for (key, record) in decided.state.iter().filter(|(key, _)| is_cached(key)) {
            // The generation compiles these from what it reads itself.
            self.is_blind |= matches!(key, StateKey::Bundle(_) | StateKey::RuntimeRules(..));
            self.records.get_mut().insert(key.clone(), record.clone());
        }
    }

    fn note_request(&mut self, minute: u64, key: &StateKey) {
        let fingerprint = self.fingerprint(key);
        let is_whole = !self.minutes.contains_key(&minute) && self.get(&StateKey::RequestBucket(minute)).is_none();
        let known = self.minutes.entry(minute).or_insert_with(|| Minute { fingerprints: HashSet::default(), is_whole });
        self.fingerprints += usize::from(known.fingerprints.insert(fingerprint));
    }

    fn fingerprint(&self, key: &StateKey) -> u32 {
        self.hasher.hash_one(key) as u32
    }

    fn request(&self, minute: u64, key: &StateKey) -> Option<Arc<Record>> {
        match self.minutes.get(&minute) {
            Some(known) if known.fingerprints.contains(&self.fingerprint(key)) => self.backlog.wait_for_decided(),
            Some(known) if known.is_whole => return None,
            _ => {}
        }
        self.generation.read(key)
    }
}

impl StateRead for DeciderState {
    fn get(&self, key: &StateKey) -> Option<Arc<Record>> {
        match key {
            StateKey::Request(minute, ..) => return self.request(*minute, key),
            StateKey::Outstanding(seq) => return self.outstanding.borrow_mut().get(&self.generation, *seq),
            _ => {}
        }
        let mut records = self.records.borrow_mut();
        records.get(key).unwrap_or_else(|| {
            let record = self.generation.read(key);
            // The cache cannot age within a batch, which may read thousands of large records.
            if !records.is_full() {
                records.insert(key.clone(), record.clone());
            }
            record
        })
    }

    fn scan(&self, prefix: &[u8], visit: &mut Visitor<'_>) {
        self.backlog.wait_for_decided();
        // Taken instead of borrowed, so that a visitor can scan too.
        let mut starts = self.scan_starts.take();
        starts.scan(&self.generation, prefix, visit);
        *self.scan_starts.borrow_mut() = starts;
    }

    fn compiled(&self, hash: &Hash, source: &[u8]) -> Compiled {
        self.generation.compiled(hash, source)
    }

    fn compiled_runtime(&self, source: &[u8], bundle: &CompiledBundle) -> CompiledRuntime {
        self.generation.compiled_runtime(source, bundle)
    }

    fn bundle(&self, hash: &Hash) -> Option<Arc<CompiledBundle>> {
        self.generation.bundle(hash)
    }

    fn runtime(&self, tenant: &TenantId, environment: &str) -> Option<Arc<RuntimeRules>> {
        self.generation.runtime(tenant, environment)
    }
}

#[cfg(test)]
mod tests {
    use assent_kernel::command::RequestId;
    use assent_kernel::state::keys::{RequestBucketRecord, RequestRecord, RequestWindowRecord};
    use assent_ledger::ids::Seq;

    use super::*;
    use crate::store::db::Db;
    use crate::store::generation::Generation;

    fn request(minute: u64, number: u8) -> (StateKey, Record) {
        let id = RequestId::new(minute * 60_000, [number; 10]);
        let (content, first_seq) = (Hash::default(), Seq(0));
        let row = RequestRecord { content, first_seq, count: 1, order: 0, decided: None, ruled: None };
        (StateKey::Request(minute, TenantId::system(), id, "caller".to_owned()), Record::Request(row))
    }

    fn put(db: &Db, rows: &[(StateKey, Record)]) {
        let mut batch = db.batch();
        rows.iter().for_each(|(key, record)| batch.put(Column::State, &key.encode(), &record.encode()).unwrap());
        batch.write().unwrap();
    }

    #[test]
    fn a_scan_resumes_at_its_first_record_until_a_batch_writes_under_its_prefix() {
        let folder = tempfile::tempdir().unwrap();
        let generation = Generation::new(String::new(), Db::open(folder.path(), true).unwrap(), Default::default());
        let count = |starts: &mut ScanStarts| {
            let mut count = 0;
            starts.scan(&generation, &StateKey::request_prefix(7), &mut |_, _| {
                count += 1;
                true
            });
            count
        };
        let mut starts = ScanStarts::default();
        put(&generation.db, &[request(6, 1), request(8, 1)]);
        assert_eq!(count(&mut starts), 0);
        for (earlier, number) in [3, 2, 1].into_iter().enumerate() {
            put(&generation.db, &[request(7, number)]);
            starts.note_batch([&request(8, 1).0]);
            assert_eq!(count(&mut starts), earlier, "the rows before the first known one are not read");
            starts.note_batch([&request(7, number).0]);
            assert_eq!(count(&mut starts), earlier + 1);
        }
    }

    #[test]
    fn after_a_start_every_request_is_found_and_new_ones_of_a_short_minute_need_no_database() {
        for (count, asks_the_database) in [(2, false), (RECALLED_MAX + 1, true)] {
            let folder = tempfile::tempdir().unwrap();
            let db = Db::open(folder.path(), true).unwrap();
            let bucket = || Record::RequestBucket(RequestBucketRecord { count, digest: Hash::default() });
            let window = Record::RequestWindow(RequestWindowRecord { oldest: 7, newest: 8, count });
            let earlier = [request(7, 1), request(8, 1), request(8, 2)];
            put(&db, &earlier);
            put(&db, &[7, 8].map(|minute| (StateKey::RequestBucket(minute), bucket())));
            put(&db, &[(StateKey::RequestWindow, window)]);
            let generation = Arc::new(Generation::new(String::new(), db, Default::default()));
            let mut ahead = DeciderState::new(generation.clone(), Arc::default());
            [7, 8].into_iter().for_each(|minute| ahead.note_request(minute, &request(minute, 3).0));
            for (key, record) in &earlier {
                assert_eq!(ahead.get(key).as_deref(), Some(record));
            }
            // Only a decider that asks the database sees a row that was written behind its back.
            put(&generation.db, &[request(8, 4)]);
            assert_eq!(ahead.get(&request(8, 4).0).is_some(), asks_the_database);
        }
    }
}
