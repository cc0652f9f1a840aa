//! Names of attributes.
//!
//! `gen_ai.*` and `mcp.*` are those of the OpenTelemetry conventions for generative AI, version 0.1.0, all of which are in development there:
//! a later version may name things otherwise. `ledger.*` is ours. There is no name for arguments, results or any other text of a caller: what
//! a span says may be read by more people than the ledger.

/// What is done: [`EXECUTE_TOOL`].
pub const GEN_AI_OPERATION_NAME: &str = "gen_ai.operation.name";
/// The tool.
pub const GEN_AI_TOOL_NAME: &str = "gen_ai.tool.name";
/// The value of [`GEN_AI_OPERATION_NAME`] for a call of a tool.
pub const EXECUTE_TOOL: &str = "execute_tool";
/// The method of the Model Context Protocol.
pub const MCP_METHOD_NAME: &str = "mcp.method.name";
/// Why something failed, as a code.
pub const ERROR_TYPE: &str = "error.type";

/// The decision's id.
pub const DECISION_ID: &str = "ledger.decision.id";
/// The verdict.
pub const DECISION: &str = "ledger.decision";
/// The names of the reasons.
pub const REASONS: &str = "ledger.reasons";
/// The entry's position in the ledger.
pub const SEQ: &str = "ledger.seq";
/// The hash of the entry's leaf.
pub const LEAF_HASH: &str = "ledger.leaf_hash";
/// The run.
pub const RUN: &str = "ledger.run.id";
/// The tenant.
pub const TENANT: &str = "ledger.tenant";
/// The index in the Raft log.
pub const RAFT_INDEX: &str = "ledger.raft.index";
/// How many commands share the Raft entry.
pub const RAFT_COMMANDS: &str = "ledger.raft.commands";
