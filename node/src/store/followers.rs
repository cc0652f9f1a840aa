//! Wake-ups for readers that follow entries. A commit wakes only the followers of its tenants and those of the whole ledger.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use assent_ledger::ids::TenantId;
use tokio::sync::Notify;

/// A tenant's chain, or `None` for the whole ledger.
type Chain = Option<TenantId>;

/// The followers of one store; clones share them.
#[derive(Clone, Default)]
pub(crate) struct Followers(Arc<Mutex<HashMap<Chain, Vec<Arc<Notify>>>>>);

/// One reader's subscription, which ends when it is dropped.
pub(crate) struct Follower {
    followers: Followers,
    chains: Vec<Chain>,
    bell: Arc<Notify>,
}

impl Followers {
    fn lock(&self) -> MutexGuard<'_, HashMap<Chain, Vec<Arc<Notify>>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Subscribes to some chains. A reader that reads the store's progress after this, and after each wake-up, misses no entry.
    pub(crate) fn follow(&self, chains: Vec<Chain>) -> Follower {
        let (mut bells, bell) = (self.lock(), Arc::<Notify>::default());
        for chain in &chains {
            bells.entry(chain.clone()).or_default().push(bell.clone());
        }
        Follower { followers: self.clone(), chains, bell }
    }

    /// Wakes the followers of tenants that have new entries. The store's progress must already include them.
    pub(super) fn wake<'a>(&self, tenants: impl Iterator<Item = &'a TenantId>) {
        let (bells, mut chains) = (self.lock(), tenants.cloned().map(Some).peekable());
        if !bells.is_empty() && chains.peek().is_some() {
            chains.chain([None]).filter_map(|chain| bells.get(&chain)).flatten().for_each(|bell| bell.notify_one());
        }
    }

    /// Wakes every follower, after a snapshot has added entries of unknown tenants.
    pub(super) fn wake_all(&self) {
        self.lock().values().flatten().for_each(|bell| bell.notify_one());
    }
}

impl Follower {
    /// Waits for new entries. Returns immediately if some were added since it last returned.
    pub(crate) async fn woken(&self) {
        self.bell.notified().await;
    }
}

impl Drop for Follower {
    fn drop(&mut self) {
        let mut bells = self.followers.lock();
        for chain in &self.chains {
            let Some(of_chain) = bells.get_mut(chain) else { continue };
            of_chain.retain(|bell| !Arc::ptr_eq(bell, &self.bell));
            if of_chain.is_empty() {
                bells.remove(chain);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::FutureExt;

    #[test]
    fn a_commit_wakes_only_its_tenants_followers_and_those_of_the_whole_ledger() {
        let (followers, [acme, zeta]) = (Followers::default(), ["acme", "zeta"].map(|id| TenantId::new(id).unwrap()));
        let chains = [vec![Some(acme.clone())], vec![Some(TenantId::system()), Some(zeta.clone())], vec![None]];
        let readers = chains.map(|chains| followers.follow(chains));
        drop(followers.follow(vec![Some(acme.clone())]));
        let woken = || readers.each_ref().map(|reader| reader.woken().now_or_never().is_some());
        followers.wake([].into_iter());
        assert_eq!(woken(), [false; 3]);
        followers.wake([&acme].into_iter());
        assert_eq!([woken(), woken()], [[true, false, true], [false; 3]]);
        followers.wake([&TenantId::system()].into_iter());
        assert_eq!(woken(), [false, true, true]);
        followers.wake_all();
        assert_eq!(woken(), [true; 3]);
        drop(readers);
        assert!(followers.lock().is_empty());
    }
}
