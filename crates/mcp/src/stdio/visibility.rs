//! The tools that the policy hides from the client. The user is told which and why, and the client is notified when they change.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use assent_sdk::guard::Guard;
use serde_json::{Value, json};
use tokio::time::sleep;

use super::catalog::active_bundles;
use super::relay::{Open, Relay};
use crate::{ClientMessage, Id, SUBSCRIPTION, with_result};

/// How often the watcher looks for a reason to ask the ledger.
const TICK: Duration = Duration::from_secs(1);
/// Ticks after which a configured ledger is asked without a reason.
const POLL_TICKS: u64 = 10;
/// Most hidden tools that are reported one by one.
const REPORTED_MAX: usize = 50;

/// The client's view of the tools.
#[derive(Default)]
pub struct Visibility {
    /// The hidden tools, each with the reason.
    hidden: BTreeMap<String, String>,
    /// The policy for which `hidden` is known to be right.
    policy: Option<String>,
    /// Whether there was traffic since the ledger was asked.
    is_due: bool,
    /// Whether the session began with `initialize`. From protocol version 2026-07-28 on, clients subscribe instead.
    is_initialized: bool,
    /// The `subscriptions/listen` request that asks for changes of the list.
    subscription: Option<Id>,
}

impl Visibility {
    /// Notes a message of the client.
    pub fn observe(&mut self, message: &ClientMessage) {
        self.is_due |= message.is_tool_call();
        let subscribes =
            |request: Value| request.pointer("/params/notifications/toolsListChanged") == Some(&json!(true));
        if message.method == "subscriptions/listen" && serde_json::from_str(&message.text).is_ok_and(subscribes) {
            self.subscription.clone_from(&message.id);
        }
    }

    /// The response to `initialize` with `tools.listChanged` set: without it, clients ignore the notification.
    pub fn announced(&mut self, response: &str, result: &str) -> Option<String> {
        let mut result: Value = serde_json::from_str(result).ok()?;
        let tools = result.pointer_mut("/capabilities/tools")?.as_object_mut()?;
        self.is_initialized = true;
        let before = tools.insert("listChanged".to_owned(), json!(true));
        (before != Some(json!(true))).then(|| with_result(response, result.to_string()).ok()).flatten()
    }

    /// Notes which of the `listed` tools are hidden. Returns whether that differs from before.
    fn update<T>(&mut self, listed: &BTreeMap<String, T>, hidden: BTreeMap<String, String>, log: fn(&str)) -> bool {
        let before = self.hidden.len();
        self.hidden.retain(|tool, _| !listed.contains_key(tool) || hidden.contains_key(tool));
        let new: Vec<_> = hidden.iter().filter(|(tool, _)| !self.hidden.contains_key(*tool)).collect();
        for (tool, reason) in new.iter().take(REPORTED_MAX) {
            log(&format!("the tool {tool} is hidden from the client: {reason}"));
        }
        if new.len() > REPORTED_MAX {
            log(&format!("{} more tools are hidden", new.len() - REPORTED_MAX));
        }
        let differs = !new.is_empty() || self.hidden.len() != before;
        self.hidden.extend(hidden);
        differs
    }

    /// Notes a list that the client is about to get.
    pub fn listed<T>(&mut self, listed: &BTreeMap<String, T>, hidden: BTreeMap<String, String>, log: fn(&str)) {
        self.update(listed, hidden, log);
        // The policy may have changed while the list was filtered.
        (self.policy, self.is_due) = (None, true);
    }
}

impl Relay {
    /// Notifies the client whenever another policy hides other tools.
    pub async fn watch(self: Arc<Self>) {
        let mut activation = self.proxy.state.last_activation();
        for tick in 1..=u64::MAX {
            sleep(TICK).await;
            let before = std::mem::replace(&mut activation, self.proxy.state.last_activation());
            let is_polled = !self.proxy.state.is_local && tick.is_multiple_of(POLL_TICKS);
            let is_due = std::mem::take(&mut self.visibility().is_due);
            if (is_due || is_polled || before != activation) && self.has_changed().await == Some(true) {
                self.notify().await;
            }
        }
    }

    /// Whether the hidden tools have changed; `None` when the ledger does not answer, which the next call reports.
    async fn has_changed(&self) -> Option<bool> {
        let (mut mediator, tools) = (self.mediator(), self.catalog.all());
        if tools.is_empty() {
            return Some(false);
        }
        if self.proxy.state.is_local {
            // Unlike the mediator's own guard, this one never starts a node that was stopped.
            let client = self.proxy.host.local_agent()?;
            mediator.guard = Guard::new(Arc::new(client), String::new());
        }
        let policy = active_bundles(&mediator.guard).await.ok()?.remove(&mediator.scope.environment);
        if policy == self.visibility().policy {
            return Some(false);
        }
        let hidden = mediator.hidden(&tools).await.ok()?;
        let mut visibility = self.visibility();
        visibility.policy = policy;
        Some(visibility.update(&tools, hidden, self.proxy.log))
    }

    async fn notify(&self) {
        let (subscription, is_initialized) = {
            let visibility = self.visibility();
            (visibility.subscription.clone(), visibility.is_initialized)
        };
        let method = "notifications/tools/list_changed";
        let notification = match subscription.filter(|id| matches!(self.open().get(id), Some(Open::Sent(..)))) {
            Some(id) => {
                let params = json!({"_meta": {SUBSCRIPTION: id.json()}});
                json!({"jsonrpc": "2.0", "method": method, "params": params})
            }
            None if is_initialized => json!({"jsonrpc": "2.0", "method": method}),
            None => return self.proxy.warn("the policy now hides other tools; restart the client to update its list"),
        };
        self.send_to_client(&notification.to_string()).await;
    }
}
