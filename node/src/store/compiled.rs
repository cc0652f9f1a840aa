//! Bundles as they were compiled, by their hash, kept apart from apply: compiling begins as soon as this node has a source in its hands (an offer that it was asked to commit, a Raft entry that it appends, a bundle that is active when it starts), so
//! that apply finds it done. Apply that comes earlier waits for just that one.

use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use assent_kernel::bundle::compile_named;
use assent_kernel::command::offered_sources;
use assent_kernel::rules::Rules;
use assent_kernel::state::Compiled;
use assent_ledger::hash::Hash;

use crate::support::runtime::run_blocking;

/// Bytes in memory after which the half that was not used lately is dropped.
const HALF_BYTES_MAX: usize = 256 << 20;
/// What a bundle takes besides its source and its patterns.
const BUNDLE_OVERHEAD_BYTES: usize = 4 << 10;
/// How many times as large as its source a bundle is without its patterns, at most.
const SOURCE_FACTOR: usize = 8;

/// A bundle that is compiled or being compiled. Whoever comes second waits, and compiles nothing.
#[derive(Default)]
struct Bundle {
    compiled: OnceLock<Compiled>,
    /// Whether committed state was seen to hold it. What was only offered so far must be as unknown here as on a replica that has not
    /// seen the offer.
    in_state: AtomicBool,
}

type Slot = Arc<Bundle>;

/// What was compiled lately; clones share it.
#[derive(Clone, Default)]
pub struct CompiledBundles {
    halves: Arc<Mutex<Halves>>,
    /// The kernel version in force, which says how a source is read that is offered now.
    version: Arc<AtomicU32>,
}

/// Two halves: what is used moves to the young one; when that is full it becomes the old one. A bundle in use is never dropped before as
/// much as [`HALF_BYTES_MAX`] of others was used since.
#[derive(Default)]
struct Halves {
    young: HashMap<Hash, (Slot, usize)>,
    young_bytes: usize,
    old: HashMap<Hash, (Slot, usize)>,
}

impl Halves {
    fn slot(&mut self, hash: &Hash) -> Option<Slot> {
        if let Some((slot, _)) = self.young.get(hash) {
            return Some(slot.clone());
        }
        let (slot, weight) = self.old.remove(hash)?;
        self.insert(*hash, slot.clone(), weight);
        Some(slot)
    }

    fn slot_or_new(&mut self, hash: &Hash, source: &[u8]) -> Slot {
        self.slot(hash).unwrap_or_else(|| {
            let slot = Slot::default();
            self.insert(*hash, slot.clone(), weight(source, 0));
            slot
        })
    }

    /// Counts a bundle for what it was found to take.
    fn weigh(&mut self, hash: &Hash, weight: usize) {
        if let Some((slot, _)) = self.young.get(hash) {
            let slot = slot.clone();
            self.young_bytes -= self.young.remove(hash).map_or(0, |(_, weight)| weight);
            self.insert(*hash, slot, weight);
        } else if let Some((_, old)) = self.old.get_mut(hash) {
            *old = weight;
        }
    }

    fn insert(&mut self, hash: Hash, slot: Slot, weight: usize) {
        if self.young_bytes + weight > HALF_BYTES_MAX {
            self.old = std::mem::take(&mut self.young);
            self.young_bytes = 0;
        }
        self.young_bytes += weight;
        self.young.insert(hash, (slot, weight));
    }
}

fn weight(source: &[u8], patterns: usize) -> usize {
    BUNDLE_OVERHEAD_BYTES + SOURCE_FACTOR * source.len() + patterns
}

impl CompiledBundles {
    fn halves(&self) -> MutexGuard<'_, Halves> {
        self.halves.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The bundle of this hash if it was compiled lately for committed state; does not wait.
    pub fn in_state(&self, hash: &Hash) -> Option<Compiled> {
        let slot = self.halves().slot(hash)?;
        slot.in_state.load(Ordering::Acquire).then(|| slot.compiled.get().cloned()).flatten()
    }

    /// Takes note of the kernel version in force.
    pub fn set_version(&self, version: u32) {
        self.version.store(version, Ordering::Release);
    }

    /// The compiled form of a source, which this hash names; compiles it if nobody has.
    pub fn get(&self, hash: &Hash, source: &[u8]) -> Compiled {
        let slot = self.slot(hash, source);
        if let Some(known) = slot.compiled.get() {
            return known.clone();
        }
        let compile = || compile_named(hash, source).map(Arc::new).map_err(Arc::new);
        let compiled = run_blocking(|| slot.compiled.get_or_init(compile).clone());
        // Only now is it known what it takes: a few kilobytes can hold patterns of many megabytes.
        let patterns = compiled.as_ref().map_or(0, |bundle| bundle.pattern_bytes());
        self.halves().weigh(hash, weight(source, patterns));
        compiled
    }

    /// Compiles a source that may be offered, on this thread.
    pub fn prepare(&self, source: &[u8]) {
        let meaning = Rules::of(self.version.load(Ordering::Acquire)).meaning;
        // What is wrong with it is for the kernel to say.
        let _ = self.get(&meaning.hash(source), source);
    }

    /// As [`CompiledBundles::get`], for a source that was read from committed state.
    pub fn get_in_state(&self, hash: &Hash, source: &[u8]) -> Compiled {
        let compiled = self.get(hash, source);
        self.slot(hash, source).in_state.store(true, Ordering::Release);
        compiled
    }

    fn slot(&self, hash: &Hash, source: &[u8]) -> Slot {
        // What follows is not under the lock: only those who ask for the same bundle wait.
        self.halves().slot_or_new(hash, source)
    }

    /// Begins to compile what an encoded batch offers, on threads of its own. Does not wait.
    pub fn compile_ahead(&self, batch: &[u8]) {
        for source in offered_sources(batch) {
            let (bundles, source) = (self.clone(), source.to_vec());
            tokio::task::spawn_blocking(move || bundles.prepare(&source));
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, clippy::panic, reason = "tests")]
    use super::*;
    use assent_kernel::bundle::{Meaning, bundle_hash};
    use assent_kernel::command::{Batch, Caller, Command, CommandBody, OfferedSource, RequestId, Role};
    use assent_kernel::stamp::Stamp;
    use assent_ledger::ids::{TenantId, Time};

    fn source(name: &str) -> Vec<u8> {
        format!("name: {name}\nversion: 1\ntools: [{{name: t, class: c, action: a}}]\n").into_bytes()
    }

    fn same(a: &Compiled, b: &Compiled) -> bool {
        match (a, b) {
            (Ok(a), Ok(b)) => Arc::ptr_eq(a, b),
            (Err(a), Err(b)) => Arc::ptr_eq(a, b),
            _ => false,
        }
    }

    #[test]
    fn a_source_is_compiled_once_whether_it_is_right_or_wrong() {
        let bundles = CompiledBundles::default();
        for source in [source("one"), b"nothing: good".to_vec()] {
            let hash = bundle_hash(&source);
            let first = bundles.get(&hash, &source);
            assert!(same(&first, &bundles.get(&hash, &source)));
            assert!(bundles.in_state(&hash).is_none(), "nothing has said that the state holds it");
            assert!(same(&first, &bundles.get_in_state(&hash, &source)));
            assert!(same(&first, &bundles.in_state(&hash).unwrap()));
        }
        assert!(bundles.get(&bundle_hash(&source("one")), &source("one")).is_ok());
    }

    #[test]
    fn what_is_in_use_outlasts_what_is_not() {
        let mut halves = Halves::default();
        let (used, unused) = (bundle_hash(b"used"), bundle_hash(b"unused"));
        let slots = [halves.slot_or_new(&used, b"used"), halves.slot_or_new(&unused, b"unused")];
        // Three halves' worth of others, while one of the two is asked for.
        let other = vec![b'x'; HALF_BYTES_MAX / 8 / SOURCE_FACTOR];
        for n in 0..24u32 {
            halves.slot_or_new(&bundle_hash(&n.to_be_bytes()), &other);
            assert!(Arc::ptr_eq(&halves.slot(&used).unwrap(), &slots[0]), "{n}");
        }
        assert!(halves.slot(&unused).is_none());
        assert!(halves.young.len() + halves.old.len() < 20, "the others are dropped, too");
    }

    #[test]
    fn a_short_source_counts_for_the_patterns_that_it_makes() {
        let bundles = CompiledBundles::default();
        // Each gets a table of some hundred kilobytes.
        let rule = |n: usize| {
            let pattern = format!("(?:a|b)*a(?:a|b){{10}}x{n}");
            format!(
                "  - {{id: r{n}, match: {{parameters: {{a: {{pattern: '{pattern}'}}}}}}, decision: deny, reason: no}}\n"
            )
        };
        let tools = "tools: [{name: t, class: c, action: a, inputs: {a: {type: string}}}]";
        let source = format!("name: n\nversion: 1\n{tools}\nrules:\n{}", (0..8).map(rule).collect::<String>());
        let source = source.as_bytes();
        let hash = bundle_hash(source);
        let compiled = bundles.get(&hash, source).unwrap();
        assert!(source.len() < 2_000 && compiled.pattern_bytes() > 100 * source.len(), "{}", compiled.pattern_bytes());
        let halves = bundles.halves();
        assert_eq!(halves.young[&hash].1, weight(source, compiled.pattern_bytes()));
        assert_eq!(halves.young_bytes, halves.young[&hash].1);
    }

    #[tokio::test]
    async fn an_offer_is_compiled_when_its_batch_is_seen() {
        let caller = Caller {
            tenant: TenantId::system(),
            subject: None,
            attested: true,
            role: Role::Operator,
            credential: "operator".into(),
        };
        let offered = OfferedSource { tenant: TenantId::new("acme").unwrap(), source: source("ahead") };
        let stamp = Stamp { time: Time(7), seed: [9; 32] };
        let body = CommandBody::OfferBundle(offered);
        let batch = Batch { commands: vec![Command { request_id: RequestId::new(1, [0; 10]), stamp, caller, body }] };
        let bundles = CompiledBundles::default();
        bundles.set_version(2);
        bundles.compile_ahead(&batch.encode());
        let hash = Meaning::Second.hash(&source("ahead"));
        let compiled = || bundles.halves().slot(&hash).and_then(|slot| slot.compiled.get().cloned());
        let waiting = async {
            while compiled().is_none() {
                tokio::task::yield_now().await;
            }
        };
        tokio::time::timeout(std::time::Duration::from_secs(30), waiting).await.unwrap();
        assert!(compiled().unwrap().is_ok() && bundles.in_state(&hash).is_none());
    }
}
