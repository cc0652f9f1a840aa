//! A call that is to be decided: tool and arguments, and what the caller says besides (DARE's request envelope). None of that is trusted: it may only
//! tighten.

use assent_ledger::hash::Hash;

use super::conversation::{Conversation, Marked};
use super::field::{Inputs, MediaType, Milli, Name, Stated, Subject, part};
use super::path_roots::{ObligationOrRoot, check_root_count};
use crate::codec::{CodecError, Coded, List, Pair, Plain, Reader, Writer};
use crate::limits::{CHAIN_MAX, CLAIMS_MAX, LABELS_MAX};
use crate::taint::{Labels, TaintLabel};
use crate::terms::execution::Usage;

part! {
    /// What an agent says about itself; recorded, never trusted.
    #[derive(Debug, Clone, PartialEq, Eq, Default)]
    pub struct Agent {
        /// The running instance.
        pub instance_id: Option<String> as Name = "agent.instance_id",
        /// The agent's name.
        pub name: Option<String> as Name = "agent.name",
        /// The agent's version.
        pub version: Option<String> as Name = "agent.version",
    }

    /// One call that is to be decided.
    #[derive(Clone, PartialEq, Eq)]
    pub struct Evaluate {
        /// The environment whose bundle decides.
        pub environment: String as Name,
        /// The run; `None` for the subject's implicit run.
        pub run_id: Option<String> as Name,
        /// The caller's trace.
        pub trace_id: Option<String> as Name,
        /// The agent.
        pub agent: Agent,
        /// The asserted subject; only honoured for tenant-wide credentials.
        pub subject: Option<String> as Stated,
        /// The tool's name.
        pub tool: String as Name,
        /// Media type of the inputs.
        pub content_type: String as MediaType,
        /// The arguments: the caller's exact bytes.
        pub inputs: Vec<u8> as Inputs,
        /// What else the caller says.
        pub context: Box<CallContext>,
    }

    /// The envelope around a call. Everything is optional; the default says nothing.
    #[derive(Debug, Clone, PartialEq, Eq, Default)]
    pub struct CallContext {
        /// The caller's span.
        pub span_id: Option<String> as Name,
        /// The decision in whose execution this call was made.
        pub parent_decision: Option<String> as Name,
        /// On whose behalf, from the nearest to the origin; each step must be a recorded delegation.
        pub on_behalf_of: Vec<String> as List<Subject, CHAIN_MAX>,
        /// Labels of the data in the arguments.
        pub taint: Vec<TaintLabel> as Labels,
        /// DARE's `source_labels`, such as `user_input`.
        pub source_labels: Vec<String> as List<Name, LABELS_MAX>,
        /// What the caller believes its risk to be, in thousandths; only counts when it is higher than what is known.
        pub risk_score_milli: Option<u32> as Milli,
        /// What the caller may still spend, as it says; may only tighten.
        pub budgets: CallerBudgets,
        /// What the call will use, for reservations; a tool's declared cost is the least.
        pub usage: Usage,
        /// An approval that the caller holds for this very call.
        pub approval_id: Option<String> as Name,
        /// Category, risk tier and hashes as the caller believes them; a mismatch denies.
        pub claimed: ClaimedTool,
        /// The same effect twice is denied.
        pub idempotency_key: Option<String> as Name,
        /// Digests of what the agent consists of, by name (`image_digest`, `config_hash`, …).
        pub claims: Vec<(String, Hash)> as List<Pair<Name, Plain>, CLAIMS_MAX>,
        /// Obligations that the enforcement point can fulfil, then its [path roots](CallContext::path_roots); `None` when it specified neither.
        pub fulfils: Option<Vec<String>> as List<ObligationOrRoot, LABELS_MAX>,
        /// The end user, and what else identifies the conversation.
        pub conversation: Conversation as Marked,
        /// Whether the agent enforces in its own process.
        pub cooperative: bool,
    }
    where check_root_count;

    /// DARE's `context.budgets`: what remains, as the caller says.
    #[derive(Debug, Clone, PartialEq, Eq, Default)]
    pub struct CallerBudgets {
        /// Tokens.
        pub tokens_remaining: Option<u64>,
        /// Calls.
        pub tool_calls_remaining: Option<u64>,
        /// Millionths of a US dollar.
        pub cost_micro_usd_remaining: Option<u64>,
    }

    /// What the caller believes the tool and its policy to be.
    #[derive(Debug, Clone, PartialEq, Eq, Default)]
    pub struct ClaimedTool {
        /// The category.
        pub category: Option<String> as Name,
        /// The risk tier.
        pub risk_tier: Option<String> as Name,
        /// Hash of the active bundle.
        pub policy_bundle: Option<Hash>,
        /// Hash of the prompt bundle; only recorded.
        pub prompt_bundle: Option<Hash>,
        /// Digest of the tool's declaration as its server lists it; compared with the bundle's pin.
        pub tool_schema: Option<Hash>,
    }
}

impl core::fmt::Debug for Evaluate {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        // The inputs are the caller's data: their length is all that a log may show.
        f.debug_struct("Evaluate")
            .field("environment", &self.environment)
            .field("run_id", &self.run_id)
            .field("subject", &self.subject)
            .field("tool", &self.tool)
            .field("inputs_bytes", &self.inputs.len())
            .finish_non_exhaustive()
    }
}

/// Version of a context by itself.
const VERSION: u8 = 1;

impl CallContext {
    /// The end user that the caller names.
    pub fn end_user(&self) -> Option<&str> {
        self.conversation.end_user.as_deref()
    }

    /// The context of a recorded call, from its payloads `context` and `end_user`. `None` if one is malformed.
    pub fn from_payloads(context: Option<&[u8]>, end_user: Option<&[u8]>) -> Option<CallContext> {
        let mut context = context.map(CallContext::decode).transpose().ok()?.unwrap_or_default();
        context.conversation.end_user = end_user.map(|bytes| String::from_utf8(bytes.to_vec())).transpose().ok()?;
        Some(context)
    }

    /// The context's bytes, as commands and payloads of role `context` carry it.
    pub fn encode(&self) -> Vec<u8> {
        let mut w = Writer::versioned(VERSION);
        self.write(&mut w);
        w.finish()
    }

    /// Reads a context strictly; any bytes are safe.
    pub fn decode(bytes: &[u8]) -> Result<CallContext, CodecError> {
        let mut r = Reader::versioned(bytes, "a call's context", VERSION)?;
        let context = CallContext::read(&mut r, "a call's context")?;
        r.finish()?;
        Ok(context)
    }
}
