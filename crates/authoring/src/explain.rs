//! Explains how a policy decides the first call of a run.

use assent_kernel::bundle::{Call, CompiledBundle, NoFacts};
use assent_kernel::value::parse_object;

/// The reason why a call does not reach the policy's rules.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ExplainError {
    /// The tool is not declared.
    #[error("the bundle declares no tool {0}")]
    UnknownTool(String),
    /// The arguments are not a JSON object.
    #[error("{0}")]
    Syntax(String),
    /// The arguments violate the tool's schema.
    #[error("the arguments do not match the tool's schema: {0}")]
    Schema(String),
}

/// The steps of a call's evaluation, one line each, ending with the verdict. The call has no taint and no earlier calls.
pub fn explain(bundle: &CompiledBundle, subject: &str, tool: &str, inputs: &[u8]) -> Result<Vec<String>, ExplainError> {
    let tool = bundle.tool(tool).ok_or_else(|| ExplainError::UnknownTool(tool.to_owned()))?;
    let inputs = parse_object(inputs).map_err(|error| ExplainError::Syntax(error.to_string()))?;
    let inputs = tool.without_nulls(&inputs).unwrap_or(inputs);
    tool.check_arguments(&inputs).map_err(|error| ExplainError::Schema(error.to_string()))?;
    Ok(bundle.explain(&Call { subject, tool, args: &inputs }, &NoFacts, None, None))
}
