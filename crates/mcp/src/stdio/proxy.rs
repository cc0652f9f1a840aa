//! The proxy, and what it needs from the program that runs it.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::Arc;

use assent_ledger::hash::Hash;
use assent_sdk::guard::{Guard, Ledger};
use assent_sdk::{Client, ClientError};

use super::state::State;
use crate::ToolDeclaration;

/// The program around the proxy. It connects to the ledger, runs the user's local node, and knows the format of policies.
pub trait Host: Ledger {
    /// Whether the local node was ever started.
    fn has_local_node(&self) -> bool;
    /// The agent's client of the local node. This must not start the node.
    fn local_agent(&self) -> Option<Client>;
    /// The operator's client of the local node, and the tenant of its servers.
    fn local_operator(&self) -> Result<(Client, String), ClientError>;
    /// The source of a policy that records every call and stops none. `has_limits` is false if the ledger's kernel version lacks limits.
    fn first_policy(&self, name: &str, tools: &BTreeMap<String, ToolDeclaration>, has_limits: bool) -> String;
    /// Replaces a policy file, and returns one of its hashes.
    fn write_policy(&self, file: &Path, source: &str) -> io::Result<Hash>;
    /// The hashes under which a ledger may know a policy file; `None` if it cannot be read.
    fn policy_hashes(&self, file: &Path) -> Option<Vec<Hash>>;
    /// The command with which the user activates a policy, given as a file or a hash.
    fn activation_command(&self, policy: &str, environment: &str) -> String;
}

/// Wraps servers for one ledger.
#[derive(Clone)]
pub struct Proxy {
    pub(super) host: Arc<dyn Host>,
    pub(super) state: State,
    pub(super) log: fn(&str),
}

impl Proxy {
    /// `log` receives the messages for the user, which may contain untrusted text.
    pub fn new(host: Arc<dyn Host>, state: State, log: fn(&str)) -> Proxy {
        Proxy { host, state, log }
    }

    pub(super) fn guard(&self) -> Guard {
        Guard::new(self.host.clone(), String::new())
    }

    pub(super) fn warn(&self, text: &str) {
        (self.log)(text);
    }
}
