//! The limits of an import. Those of the policy are at most the kernel's, in `kernel/src/bundle/limits.rs`.

/// Most bytes of a description's files together, and of their strings after YAML aliases are expanded.
pub const BYTES_MAX: usize = 64 << 20;
/// Most values in them.
pub const VALUES_MAX: usize = 4_000_000;
/// Most files.
pub const FILES_MAX: usize = 20_000;
/// Deepest nesting of a file.
pub const DEPTH_MAX: usize = 100;
/// Most references and `allOf` members that lead to one value.
pub const REFERENCES_MAX: usize = 256;
/// Most operations of a description.
pub const OPERATIONS_MAX: usize = 50_000;
/// Most parameters of an operation.
pub const PARAMETERS_MAX: usize = 512;
/// Longest name of a parameter or property, and longest value of an `enum`, in bytes.
pub const NAME_BYTES_MAX: usize = 256;
/// Longest path, and longest reference, in bytes.
pub const PATH_BYTES_MAX: usize = 2_048;
/// Longest tool name that model providers accept.
pub const TOOL_NAME_BYTES_MAX: usize = 64;
/// Longest description of a tool, in characters.
pub const DESCRIPTION_CHARS_MAX: usize = 1_000;
/// Longest description of an argument, in characters.
pub const HINT_CHARS_MAX: usize = 200;
/// Most tools of a policy.
pub const TOOLS_MAX: usize = 2_000;
/// Most bytes of a policy's tools: three quarters of a bundle, which leaves space for rules.
pub const POLICY_BYTES_MAX: usize = 768 << 10;
/// Most values of a policy's tools, likewise.
pub const POLICY_VALUES_MAX: usize = 150_000;
/// Most properties of an object, and most values of an `enum`.
pub const MEMBERS_MAX: usize = 1_024;
/// Deepest nesting within an argument's schema. A bundle has 24 levels, of which six lead to the argument and one holds an `enum`.
pub const SCHEMA_DEPTH_MAX: usize = 16;
/// Most schemas and values that are read for one version of a tool's schema.
pub const SCHEMA_STEPS_MAX: usize = 10_000;
/// The size up to which a tool's schema gains depth and descriptions, in bytes.
pub const SCHEMA_BYTES_MAX: usize = 32 << 10;

const _: () = assert!(DEPTH_MAX <= assent_sdk::json::DEPTH_MAX && PARAMETERS_MAX < MEMBERS_MAX);
