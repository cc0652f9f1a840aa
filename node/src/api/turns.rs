//! Turns for requests that carry many commands.
//!
//! The runtime serves tasks in order, and a call passes through it several times. Without turns, each pass would wait for all the lists that
//! another tenant has sent, even if a quota refuses every command in them.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use assent_ledger::ids::TenantId;

/// One queue for each tenant.
#[derive(Default)]
pub(super) struct Turns(Mutex<BTreeMap<TenantId, Arc<tokio::sync::Mutex<()>>>>);

impl Turns {
    /// Lets a tenant's requests pass one at a time, each after the runtime has polled its sockets and its other tasks.
    pub(super) async fn wait(&self, tenant: &TenantId) {
        let queue = self.0.lock().unwrap_or_else(PoisonError::into_inner).entry(tenant.clone()).or_default().clone();
        let _turn = queue.lock().await;
        tokio::task::yield_now().await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_list_overtakes_the_backlog_of_another_tenant() {
        let (turns, order) = (Arc::new(Turns::default()), Arc::new(Mutex::new(Vec::new())));
        let tasks = ["noisy"; 40].into_iter().chain(["quiet"]).map(|name| {
            let (turns, order) = (turns.clone(), order.clone());
            tokio::spawn(async move {
                turns.wait(&TenantId::new(name).unwrap()).await;
                order.lock().unwrap().push(name);
            })
        });
        futures::future::try_join_all(tasks).await.unwrap();
        let order = order.lock().unwrap();
        assert!(order.len() == 41 && order[..3].contains(&"quiet"), "{order:?}");
    }
}
