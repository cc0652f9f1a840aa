//! Rust client for an Assent cluster. It requests decisions, follows the leader, retries idempotently under one request id, and verifies
//! receipts. [`guard`] wraps a tool call in evaluate, redeem and complete. Concurrent calls [share requests](Client::with_batching).
//!
//! A write can fail in three ways, which [`ClientError`] distinguishes: refused (nothing was recorded), not accepted (nothing was recorded;
//! retry) and outcome unknown (retry only with the same request id). With a [`Trust`], a response whose receipt does not verify is an
//! error, never an allow.
//!
//! Architecture Invariant: this crate depends on the ledger's formats and the wire protocol, not on the kernel or the node.

mod admin;
mod archive;
mod batch;
mod call;
pub mod certificate;
mod client;
mod config;
mod deadline;
mod endpoints;
mod entries;
mod error;
pub mod escapes;
mod events;
mod exchange;
pub mod guard;
pub mod json;
mod many;
mod message;
mod payload;
mod permissions;
mod prove;
mod query;
pub mod quota;
mod read;
mod reader;
pub mod redaction;
mod request_id;
pub mod settings;
pub mod signing;
mod state;
mod stream;
mod svid;
pub mod told;
mod traced;
mod trust;

pub use admin::CommandRequest;
pub use assent_ledger::tlog_proof::{TlogProof, TlogProofError};
pub use assent_proto::v1;
pub use client::{Client, Decision};
pub use config::{ClientConfig, RetryPolicy};
pub use deadline::Deadline;
pub use entries::{Entries, Mark, ResumeError};
pub use error::ClientError;
pub use events::Event;
pub use exchange::{ForwardedToken, IdentityToken};
pub use payload::VerifiedPayload;
pub use permissions::Permissions;
pub use prove::ProvenEntry;
pub use query::NewestEntries;
pub use reader::TenantReader;
pub use request_id::{RequestId, RequestIdError};
pub use stream::Decisions;
pub use svid::X509Svid;
pub use traced::traced;
pub use trust::{CheckedCheckpoint, Trust, TrustError};
