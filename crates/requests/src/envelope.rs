//! Reads DARE's `ToolRequestEnvelope` as a request for a decision (`docs/reference/dare.md`).
//!
//! An envelope is the caller's statement. A field is passed on only where the kernel compares it or can only tighten by it. Attestation,
//! `approval.required`, the time and the request hash are never read, and neither is `tool_schema_hash`, which could satisfy a tool's pin.

use assent_ledger::hash::Hash;
use assent_proto::v1;

use crate::Malformed;
use crate::field::{shown, wrong};
use crate::object::Object;

/// The digest in the specification's examples. It claims nothing.
const PLACEHOLDER: &str = "sha256:.";

/// A tool request from an envelope.
#[derive(Debug, Clone)]
pub struct ToolRequestEnvelope {
    /// The claimed tenant, which must be compared with the credential's; empty if absent.
    pub tenant: String,
    /// The call, without a request id.
    pub request: v1::EvaluateRequest,
}

impl<'a> Object<'a> {
    /// The bytes of a digest; empty if there is none.
    fn digest(&mut self, name: &str) -> Result<Vec<u8>, Malformed> {
        let text = self.text(name)?;
        if text.is_empty() || text == PLACEHOLDER {
            return Ok(Vec::new());
        }
        let hash = text.strip_prefix("sha256:").and_then(|hex| hex.to_ascii_lowercase().parse::<Hash>().ok());
        hash.map(|hash| hash.0.to_vec()).ok_or_else(|| self.wrong(name, &text, "sha256: and 64 hexadecimal digits"))
    }

    /// A decimal from 0 to `max`, in millionths.
    fn millionths(&mut self, name: &str, max: u32) -> Result<Option<u64>, Malformed> {
        let right = format!("a number from 0 to {max}");
        let Some(number) = self.value::<f64>(name, &right)? else { return Ok(None) };
        let scaled = (0.0..=f64::from(max)).contains(&number).then_some(number.abs());
        let scaled = scaled.and_then(|number| format!("{:.0}", number * 1e6).parse().ok());
        scaled.map(Some).ok_or_else(|| self.wrong(name, &number.to_string(), &right))
    }

    /// Reads a nested object, which may be absent.
    fn nested<T>(
        &mut self,
        name: &str,
        read: impl FnOnce(&mut Object<'a>) -> Result<T, Malformed>,
    ) -> Result<T, Malformed> {
        let mut object = Object::parse(format!("{}{name}.", self.path), self.raw(name).unwrap_or("{}"))?;
        let value = read(&mut object)?;
        object.finish().map(|()| value)
    }

    /// An unknown member may be a misspelled one that would have restricted the call.
    fn finish(self) -> Result<(), Malformed> {
        let unknown = self.members.keys().next().map(|name| shown(&format!("{}{name}", self.path)));
        unknown.map_or(Ok(()), |name| Err(Malformed(format!("{name} is not a field of a ToolRequestEnvelope"))))
    }
}

impl ToolRequestEnvelope {
    /// Reads an envelope in JSON. The arguments keep their exact text.
    pub fn parse(text: &str) -> Result<ToolRequestEnvelope, Malformed> {
        let mut top = Object::parse(String::new(), text.trim_start_matches('\u{feff}'))?;
        top.constant("schema_version", "v1", true)?;
        top.constant("event_type", "dare.tool.request", true)?;
        top.text("time")?;
        top.raw("assent");
        top.nested("hashes", |hashes| hashes.text("request_hash"))?;
        let mut context = v1::CallContext { span_id: top.text("span_id")?, ..top.nested("context", context)? };
        let mut request = v1::EvaluateRequest {
            run_id: top.text("run_id")?,
            trace_id: top.text("trace_id")?,
            environment: top.text("environment")?,
            inputs: top.nested("inputs", inputs)?.into(),
            ..Default::default()
        };
        top.nested("agent", |object| agent(object, &mut request, &mut context))?;
        let mut claimed = v1::ClaimedTool::default();
        top.nested("tool", |tool| {
            (request.tool, context.tool_idempotency_key) = (tool.text("name")?, tool.text("idempotency_key")?);
            (claimed.category, claimed.risk_tier) = (tool.text("category")?, tool.text("risk_tier")?);
            Ok(())
        })?;
        top.nested("bundles", |bundles| {
            claimed.policy_bundle_hash = bundles.digest("policy_bundle_hash")?.into();
            claimed.prompt_bundle_hash = bundles.digest("prompt_bundle_hash")?.into();
            bundles.text("tool_schema_hash")
        })?;
        let tenant = top.text("tenant_id")?;
        top.finish()?;
        if request.tool.is_empty() {
            return Err(wrong("tool.name", "is missing", "the name of a tool"));
        }
        request.context = Some(v1::CallContext { claimed: Some(claimed), ..context });
        Ok(ToolRequestEnvelope { tenant, request })
    }
}

/// A message that names a claim which differs from what the receiver knows; `None` if the claim is absent or correct.
pub fn differing_claim(field: &str, claimed: &str, source: &str, known: &str) -> Option<String> {
    let differs = !claimed.is_empty() && claimed != known;
    let claimed: String = claimed.chars().take(300).collect();
    differs.then(|| format!("the envelope's {field} is {claimed:?}, but {source} is {known:?}"))
}

fn inputs(inputs: &mut Object<'_>) -> Result<Vec<u8>, Malformed> {
    inputs.constant("content_type", "application/json", false)?;
    inputs.constant("encoding", "json", false)?;
    let payload = inputs.raw("payload").map(|text| text.as_bytes().to_vec());
    payload.ok_or_else(|| wrong("inputs.payload", "is missing", "the tool's arguments, or {}"))
}

fn agent(
    agent: &mut Object<'_>,
    request: &mut v1::EvaluateRequest,
    context: &mut v1::CallContext,
) -> Result<(), Malformed> {
    request.agent = Some(v1::Agent {
        instance_id: agent.text("agent_instance_id")?,
        name: agent.text("agent_name")?,
        version: agent.text("agent_version")?,
    });
    agent.nested("identity", |identity| {
        request.subject = identity.text("subject")?;
        identity.value::<bool>("attested", "true or false")?;
        identity.nested("claims", |claims| {
            while let Some(name) = claims.members.keys().next().cloned() {
                let digest = Some(claims.digest(&name)?).filter(|digest| !digest.is_empty());
                context.claims.extend(digest.map(|digest| v1::Claim { name, digest: digest.into() }));
            }
            Ok(())
        })
    })
}

fn context(context: &mut Object<'_>) -> Result<v1::CallContext, Malformed> {
    const COUNT: &str = "an integer of at least 0";
    let budgets = context.nested("budgets", |budgets| {
        Ok(v1::CallerBudgets {
            tokens_remaining: budgets.value("tokens_remaining", COUNT)?,
            tool_calls_remaining: budgets.value("tool_calls_remaining", COUNT)?,
            cost_micro_usd_remaining: budgets.millionths("cost_usd_remaining", u32::MAX)?,
        })
    })?;
    let approval_id = context.nested("approval", |approval| {
        approval.value::<bool>("required", "true or false")?;
        approval.text("approval_id")
    })?;
    let risk = context.millionths("orm_risk_score", 1)?;
    Ok(v1::CallContext {
        orm_risk_score_milli: risk.and_then(|risk| u32::try_from(risk.div_ceil(1000)).ok()),
        source_labels: context.value("source_labels", "a list of strings")?.unwrap_or_default(),
        budgets: Some(budgets),
        approval_id,
        ..Default::default()
    })
}
