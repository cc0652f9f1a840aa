//! Sharing equal patterns between policies.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use super::automaton::{Compiled, Pattern};
use super::syntax::{PatternError, PatternSize};
use super::trial::Trial;
use crate::bundle::error::BundleError;

/// Compiled patterns that policies share, so that each is compiled and stored once. Clones refer to the same patterns.
///
/// It cannot influence a result: the key is the whole input of a compilation, and a shared pattern counts fully against each policy's limits.
/// It keeps no pattern alive: a pattern is freed with the last policy that has it.
#[derive(Debug, Clone, Default)]
pub struct SharedPatterns(Arc<Mutex<Index>>);

#[derive(Debug, Default)]
struct Index {
    /// By text and by the size that the table was allowed.
    patterns: BTreeMap<(String, usize), Weak<Compiled>>,
    /// The number of keys at which those of freed patterns are removed next.
    sweep_at: usize,
    /// Set only within [`SharedPatterns::trial`], which discards what is compiled.
    trial: Option<Trial>,
}

impl SharedPatterns {
    fn index(&self) -> MutexGuard<'_, Index> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Bytes of memory that the automata of all patterns in use take.
    pub fn bytes(&self) -> usize {
        self.index().patterns.values().filter_map(Weak::upgrade).map(|pattern| pattern.resident_bytes()).sum()
    }

    /// Refuses a policy if the patterns that `read` requests for it would take too long to compile.
    pub(in crate::bundle) fn trial<T>(read: impl FnOnce(&SharedPatterns) -> T) -> Result<(), Vec<BundleError>> {
        let patterns = SharedPatterns::default();
        patterns.index().trial = Some(Trial::default());
        read(&patterns);
        patterns.index().trial.as_ref().and_then(Trial::error).map_or(Ok(()), |error| Err(vec![error]))
    }

    pub(super) fn is_trial(&self) -> bool {
        self.index().trial.is_some()
    }

    /// [`Pattern::compile`] for a policy's pattern.
    pub(super) fn compile(&self, source: &str, table_bytes_max: usize) -> Result<Pattern, PatternError> {
        if let Some(trial) = &mut self.index().trial {
            return trial.compile(source, table_bytes_max);
        }
        let key = (source.to_owned(), table_bytes_max);
        let known = self.index().patterns.get(&key).and_then(Weak::upgrade);
        if let Some(known) = known {
            return Ok(Pattern(known));
        }
        // Not under the lock, so no caller waits for another's pattern. Of two that compile the same, the first result is kept.
        let pattern = Pattern::compile(source, PatternSize::OFFERED, table_bytes_max)?;
        let mut index = self.index();
        if index.patterns.len() >= index.sweep_at {
            index.patterns.retain(|_, pattern| pattern.strong_count() > 0);
            index.sweep_at = 2 * index.patterns.len();
        }
        let shared = index.patterns.entry(key).or_default();
        Ok(shared.upgrade().map_or_else(
            || {
                *shared = Arc::downgrade(&pattern.0);
                pattern
            },
            Pattern,
        ))
    }

    #[cfg(test)]
    pub(super) fn keys(&self) -> usize {
        self.index().patterns.len()
    }
}
