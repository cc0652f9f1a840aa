//! Explains how a policy decides the first call of a run.

use assent_kernel::bundle::{Assumptions, Call, CompiledBundle, Situation};
use assent_kernel::terms::issuer::VerifiedIdentity;
use assent_kernel::value::{Object, Value, parse_object};
use assent_ledger::ids::Time;

/// The surroundings of a call to explain. By default it is made now, in a run that knows nothing.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct ExplainContext {
    /// The time of the call.
    pub time: Option<Time>,
    /// The end user that the caller serves.
    pub end_user: Option<String>,
    /// The issuer of the caller's token.
    pub issuer: Option<String>,
    /// The names and values of its verified claims, with one pair for each element of a list.
    pub claims: Vec<(String, String)>,
    /// The run's facts, which [`read_facts`] checks, and the user's messages.
    pub assumed: Assumptions,
}

/// The reason why facts do not fit a policy.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum FactsError {
    /// They are not a JSON object.
    #[error("{0}; give a JSON object with a member for each fact")]
    Syntax(String),
    /// The policy defines no facts.
    #[error("the policy has no facts; add `remember` to the tool that returns them")]
    NoFacts,
    /// No tool remembers a fact.
    #[error("no tool remembers the fact `{name}`; the policy has {}", .known.join(", "))]
    Unknown {
        /// Its name.
        name: String,
        /// The policy's facts.
        known: Vec<String>,
    },
    /// A fact with keys is not an object.
    #[error(r#"the fact `{0}` has keys; write {{"{0}": {{"KEY": VALUE}}}}, with the value true if it stores no value"#)]
    NotATable(String),
}

/// Parses a JSON object that has the rows of each fact with keys, and the value of each other fact.
pub fn read_facts(bundle: &CompiledBundle, json: &[u8]) -> Result<Object, FactsError> {
    let facts = parse_object(json).map_err(|error| FactsError::Syntax(error.to_string()))?;
    let known: Vec<String> = bundle.fact_names().map(|(name, _)| name.to_owned()).collect();
    for (name, value) in facts.iter() {
        match bundle.fact_names().find(|(known, _)| *known == name) {
            None if known.is_empty() => return Err(FactsError::NoFacts),
            None => return Err(FactsError::Unknown { name: name.to_owned(), known }),
            Some((_, true)) if !matches!(value, Value::Object(_)) => {
                return Err(FactsError::NotATable(name.to_owned()));
            }
            Some(_) => {}
        }
    }
    Ok(facts)
}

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

/// The steps of a call's evaluation, one line each, ending with the verdict. The call is made now, and has no taint and no earlier calls.
pub fn explain(bundle: &CompiledBundle, subject: &str, tool: &str, inputs: &[u8]) -> Result<Vec<String>, ExplainError> {
    explain_in(bundle, (subject, tool, inputs), &ExplainContext::default())
}

/// [`explain`] for a subject, a tool and arguments in the given surroundings.
pub fn explain_in(
    bundle: &CompiledBundle,
    (subject, tool, inputs): (&str, &str, &[u8]),
    context: &ExplainContext,
) -> Result<Vec<String>, ExplainError> {
    let tool = bundle.tool(tool).ok_or_else(|| ExplainError::UnknownTool(tool.to_owned()))?;
    let inputs = parse_object(inputs).map_err(|error| ExplainError::Syntax(error.to_string()))?;
    let inputs = tool.without_nulls(&inputs).unwrap_or(inputs);
    tool.check_arguments(&inputs).map_err(|error| ExplainError::Schema(error.to_string()))?;
    let identity = context.issuer.clone().map(|issuer| VerifiedIdentity {
        credential: String::new(),
        issuer,
        issuer_url: String::new(),
        claims: context.claims.clone(),
    });
    let situation = Situation {
        now: context.time.unwrap_or_else(assent_time::now),
        mode: "normal",
        identity: identity.as_ref(),
        end_user: context.end_user.as_deref(),
        ..Situation::default()
    };
    Ok(bundle.explain_assuming(&Call { subject, tool, args: &inputs }, &situation, (None, None), &context.assumed))
}
