//! The hook's settings, and the work that all events share.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Instant;

use assent_sdk::guard::{Guard, Ledger, Scope, policy_name};
use assent_sdk::v1;

use crate::agent::Event;
use crate::open_calls::{OpenCalls, key};
use crate::payload::Payload;
use crate::reply::Reply;
use crate::survey::Parser;
use crate::tools::Tool;

mod after;
mod before;

pub use before::stop_in;

/// A hook: its ledger, and the settings of its command line.
#[non_exhaustive]
pub struct Hook {
    guard: Guard,
    environment: String,
    pub(crate) data_directory: PathBuf,
    parser: Parser,
    /// The configuration of its ledger; `None` for the local node.
    pub config: Option<PathBuf>,
    /// The token that replaces the configuration's.
    pub token_file: Option<PathBuf>,
    /// Assent's files on this machine, other than that configuration, the data directory, this program and the agents' settings.
    pub protected: Vec<PathBuf>,
    /// Whether the person at the keyboard is asked where the policy and the agent permit it.
    pub may_ask_keyboard: bool,
}

/// One event of a conversation.
struct Turn<'a> {
    hook: &'a Hook,
    payload: &'a Payload,
    scope: Scope,
    calls: OpenCalls,
}

impl Hook {
    /// A hook that decides in this environment, and keeps its open calls in Assent's data directory.
    pub fn new(ledger: Arc<dyn Ledger>, environment: String, data_directory: PathBuf, parser: Parser) -> Hook {
        let guard = Guard::new(ledger, String::new());
        Hook {
            guard,
            environment,
            data_directory,
            parser,
            config: None,
            token_file: None,
            protected: Vec::new(),
            may_ask_keyboard: false,
        }
    }

    /// Handles an event. The caller gives up at `end`.
    pub(crate) async fn handle(&self, payload: &Payload, end: Instant) -> Result<Reply, String> {
        // The run is never closed, so that a resumed conversation keeps its taint, budgets and restrictions.
        let run = policy_name(&format!("{}-{}", payload.agent, payload.conversation()?)).into_owned();
        let config = self.config.as_deref().map(|path| path.to_string_lossy()).unwrap_or_default();
        let calls = OpenCalls::new(self.data_directory.join("hooks").join(key(&[&config, &self.environment])), &run);
        let agent = Some(v1::Agent { name: payload.agent.name().to_owned(), ..v1::Agent::default() });
        let scope = Scope { environment: self.environment.clone(), subject: String::new(), run, agent };
        let turn = Turn { hook: self, payload, scope, calls };
        match payload.event {
            Event::BeforeCall => turn.before_call(end).await,
            Event::AfterCall | Event::CallFailed => turn.after_call().await.map(|()| Reply::Pass),
            Event::TurnEnd | Event::ConversationEnd => turn.close_calls().await.map(|()| Reply::Pass),
        }
    }
}

impl Turn<'_> {
    /// The key by which a later event finds the call: that of its id, or without one of the call itself.
    fn key(&self, tool: &Tool) -> String {
        let call = self.payload.text(&["tool_use_id"]).unwrap_or_else(|| format!("{tool:?}"));
        key(&[&self.scope.run, &call])
    }
}
