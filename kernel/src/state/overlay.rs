//! The changes of one batch on top of the state before it, with a savepoint per command.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use assent_ledger::hash::{Hash, sha256};
use assent_ledger::ids::TenantId;

use super::by_kind::ByKind;
use super::{
    Changes, Compiled, CompiledRuntime, NamedKey, Record, StateKey, StateRead, StateWrite, Visitor, compile_runtime,
};
use crate::bundle::{CompiledBundle, RuntimeRules};
use crate::codec::{CodecError, Reader, Writer};

/// Compiled runtime layers, by the hashes of bundle and source.
type Runtimes = BTreeMap<(Hash, Hash), Option<Arc<RuntimeRules>>>;

/// More records than one call replaces.
const SPARE_MAX: usize = 16;

/// A view of `base` with changes. Either all changes of a command stay or none: `savepoint`, then `rollback` to undo.
pub struct Overlay<'a, S: StateRead + ?Sized> {
    base: &'a S,
    writes: ByKind<Option<Arc<Record>>>,
    dropped_buckets: Vec<u64>,
    /// What stood in `writes` before each change since the savepoint, in the order of the changes.
    undo: Vec<(StateKey, Option<Option<Arc<Record>>>)>,
    dropped_at_savepoint: usize,
    /// Records that were replaced. New ones take their memory, which is still in the processor's cache.
    spare: Vec<Arc<Record>>,
    /// Holds the name of each key that is only asked for, so that asking allocates nothing.
    name: Cell<String>,
    /// Keys whose records changed since they were last taken into the state trie.
    unhashed: Vec<StateKey>,
    /// Those that were taken since the savepoint.
    taken: Vec<StateKey>,
    /// Until keys are first taken, each key of `writes` is among them already.
    were_taken: bool,
    /// Bundles whose source was written in this batch. A cache: what it holds follows from `writes`.
    compiled: RefCell<BTreeMap<Hash, Option<Arc<CompiledBundle>>>>,
    /// Runtime layers that this batch has asked for, by bundle and source. A cache too.
    runtimes: RefCell<Runtimes>,
    /// The seed of the command that is being applied, from which salts derive.
    pub(crate) seed: Option<[u8; 32]>,
}

impl<'a, S: StateRead + ?Sized> Overlay<'a, S> {
    /// A view without changes.
    pub const fn new(base: &'a S) -> Self {
        Overlay {
            base,
            writes: ByKind::new(),
            dropped_buckets: Vec::new(),
            undo: Vec::new(),
            dropped_at_savepoint: 0,
            spare: Vec::new(),
            name: Cell::new(String::new()),
            unhashed: Vec::new(),
            taken: Vec::new(),
            were_taken: false,
            compiled: RefCell::new(BTreeMap::new()),
            runtimes: RefCell::new(BTreeMap::new()),
            seed: None,
        }
    }

    /// Accepts all changes so far.
    pub fn savepoint(&mut self) {
        let replaced = self.undo.drain(..).filter_map(|(_, before)| before.flatten());
        self.spare.extend(replaced.take(SPARE_MAX - self.spare.len()));
        self.dropped_at_savepoint = self.dropped_buckets.len();
        self.taken.clear();
    }

    /// Undoes all changes since the last savepoint.
    pub fn rollback(&mut self) {
        while let Some((key, before)) = self.undo.pop() {
            self.writes.set(&key, before);
        }
        self.dropped_buckets.truncate(self.dropped_at_savepoint);
        self.unhashed.append(&mut self.taken);
    }

    /// Reads back every record that was written since the last savepoint, with its limits. A record that already exceeded them, which an
    /// earlier kernel version allowed, need only stay readable: otherwise nothing could ever complete its call or stop its run.
    pub(crate) fn check_limits(&self, scratch: &mut Writer) -> Result<(), CodecError> {
        let mut check = |key, record: &Record| Record::load(key, Reader::new(scratch.anew(|w| record.write(w))));
        for (key, _) in &self.undo {
            let Some(Some(record)) = self.writes.get(key) else { continue };
            let Err(excess) = check(key, record) else { continue };
            let at_savepoint = self.undo.iter().find(|(first, _)| first == key).and_then(|(_, before)| before.clone());
            if at_savepoint.unwrap_or_else(|| self.base.get(key)).is_none_or(|before| check(key, &before).is_ok()) {
                return Err(excess);
            }
            Record::decode(key, &record.encode())?;
        }
        Ok(())
    }

    /// Takes the keys whose records changed since this was last asked, in their order. Those of undone changes are among them.
    pub fn take_unhashed(&mut self) -> BTreeSet<StateKey> {
        self.were_taken = true;
        self.taken.extend_from_slice(&self.unhashed);
        self.unhashed.drain(..).collect()
    }

    /// The state without the changes.
    pub(crate) const fn base(&self) -> &S {
        self.base
    }

    /// The changes so far.
    pub(crate) fn changes(&self) -> impl Iterator<Item = (&StateKey, &Option<Arc<Record>>)> {
        self.writes.iter()
    }

    /// All changes, by key, and the dropped buckets in the order in which they were dropped.
    pub fn into_changes(self) -> (Changes, Vec<u64>) {
        (self.writes.into_sorted(), self.dropped_buckets)
    }

    fn write(&mut self, key: StateKey, record: Option<Arc<Record>>) {
        let before = self.writes.set(&key, Some(record));
        if key.in_trie() && (before.is_none() || self.were_taken) {
            self.unhashed.push(key.clone());
        }
        self.undo.push((key, before));
    }
}

impl<S: StateRead + ?Sized> StateRead for Overlay<'_, S> {
    fn get(&self, key: &StateKey) -> Option<Arc<Record>> {
        match self.writes.get(key) {
            Some(record) => record.clone(),
            None => self.base.get(key),
        }
    }

    fn named(&self, key: NamedKey, tenant: &TenantId, parts: &[&str]) -> Option<Arc<Record>> {
        let mut name = self.name.take();
        name.clear();
        name.extend(parts.iter().copied());
        let key = key(tenant.clone(), name);
        let record = self.get(&key);
        self.name.set(key.into_name().unwrap_or_default());
        record
    }

    fn scan(&self, prefix: &[u8], visit: &mut Visitor<'_>) {
        let written = self.writes.with_prefix(prefix).into_iter();
        let mut written = written.filter_map(|(bytes, (key, record))| Some((bytes, key, record.as_ref()?))).peekable();
        let mut goes_on = true;
        self.base.scan(prefix, &mut |key, record| {
            while goes_on && let Some((_, key, record)) = written.next_if(|(bytes, ..)| *bytes <= key.encode()) {
                goes_on = visit(key, record);
            }
            goes_on = goes_on && (self.writes.get(key).is_some() || visit(key, record));
            goes_on
        });
        if goes_on {
            written.all(|(_, key, record)| visit(key, record));
        }
    }

    fn compiled(&self, hash: &Hash, source: &[u8]) -> Compiled {
        self.base.compiled(hash, source)
    }

    fn compiled_runtime(&self, source: &[u8], bundle: &CompiledBundle) -> CompiledRuntime {
        self.base.compiled_runtime(source, bundle)
    }

    fn bundle(&self, hash: &Hash) -> Option<Arc<CompiledBundle>> {
        match self.writes.get(&StateKey::Bundle(*hash)) {
            Some(record) => {
                let Record::Bundle(offered) = record.as_deref()? else { return None };
                let compile = || self.base.compiled(hash, &offered.source).ok();
                self.compiled.borrow_mut().entry(*hash).or_insert_with(compile).clone()
            }
            None => self.base.bundle(hash),
        }
    }

    fn runtime(&self, tenant: &TenantId, environment: &str) -> Option<Arc<RuntimeRules>> {
        let key = StateKey::RuntimeRules(tenant.clone(), environment.to_owned());
        let stored = self.get(&key)?;
        let Record::RuntimeRules(record) = stored.as_ref() else { return None };
        let (bundle, hash) = (record.bundle, record.hash);
        let compile = || match self.writes.get(&key) {
            Some(_) => compile_runtime(self, record),
            None => self.base.runtime(tenant, environment),
        };
        self.runtimes.borrow_mut().entry((bundle, hash)).or_insert_with(compile).clone()
    }

    fn assumes(&self, vote: &super::keys::Vote) -> bool {
        self.base.assumes(vote)
    }
}

impl<S: StateRead + ?Sized> StateWrite for Overlay<'_, S> {
    fn put(&mut self, key: StateKey, record: Record) {
        let mut spare = self.spare.pop();
        match spare.as_mut().and_then(Arc::get_mut) {
            Some(unshared) => *unshared = record,
            None => spare = Some(Arc::new(record)),
        }
        self.write(key, spare);
    }

    fn salt(&self, key: &StateKey) -> Hash {
        self.seed.map(|seed| sha256(&[b"assent record salt/1\n", &seed, &key.encode()])).unwrap_or_default()
    }

    fn delete(&mut self, key: StateKey) {
        self.write(key, None);
    }

    fn drop_requests(&mut self, bucket: u64) {
        // Rows of this batch go one by one; what the base holds of the bucket goes as a whole, in the shell.
        for key in self.writes.requests(bucket) {
            let before = self.writes.set(&key, None);
            self.undo.push((key, before));
        }
        self.dropped_buckets.push(bucket);
    }
}
