//! The members of the `assent` extension that describe a call: the id, whom it is for, what runs in place of the request, and a suspension.

use assent_kernel::command::Completion;
use assent_kernel::dare::Json;
use assent_kernel::event::{END_USER_ROLE, EventBody, REPLACEMENT_ROLE};
use assent_kernel::replay::{Held, Payloads, Recorded};
use assent_kernel::verdict::Verdict;

/// Adds the members that apply to the `ToolRequestEnvelope` of a decision.
pub fn extend(mut envelope: Json, recorded: &Recorded, payloads: &impl Payloads) -> Json {
    let Some(EventBody::Decision(decision)) = &recorded.body else { return envelope };
    let Some(Json::Object(extension)) = member(&mut envelope, "assent") else { return envelope };
    let effects = &decision.effects;
    let mut text = |role, field: &str| {
        let list = match payloads.payload(&recorded.entry.tenant, recorded.commitment(role)?) {
            Held::Bytes(bytes) => return Some(Some(String::from_utf8_lossy(&bytes).into_owned())),
            Held::Erased => "erased",
            Held::Missing => "missing",
        };
        if let Some((_, Json::List(fields))) = extension.iter_mut().find(|(name, _)| name == list) {
            fields.push(Json::Text(format!("assent.{field}")));
        }
        Some(None)
    };
    let end_user = text(END_USER_ROLE, "end_user").map(|user| user.map_or(Json::Null, Json::Text));
    let arguments = (decision.effective == Verdict::Compute).then(|| text(REPLACEMENT_ROLE, "replacement.payload"));
    let replacement = arguments.flatten().map(|arguments| {
        let is_json = |text: &String| serde_json::from_str::<serde::de::IgnoredAny>(text).is_ok();
        let payload =
            arguments.map_or(Json::Null, |text| if is_json(&text) { Json::Raw(text) } else { Json::Text(text) });
        let tool = Json::Text(effects.replacement_tool.as_ref().unwrap_or(&decision.tool).clone());
        Json::Object(vec![("tool".to_owned(), tool), ("payload".to_owned(), payload)])
    });
    let chain = Json::List(effects.chain.iter().cloned().map(Json::Text).collect());
    let members = [
        ("call_id", effects.call.as_ref().or(effects.replaces.as_ref()).cloned().map(Json::Text)),
        ("on_behalf_of", (!effects.chain.is_empty()).then_some(chain)),
        ("end_user", end_user),
        ("replacement", replacement),
    ];
    extension.extend(members.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))));
    envelope
}

/// Marks the `ToolResponseEnvelope` of a suspension, for which DARE has only the status `unknown`.
pub fn mark_suspension(mut envelope: Json, recorded: &Recorded) -> Json {
    if let Some(EventBody::ToolResponse(response)) = &recorded.body
        && response.status == Completion::Suspended
        && let Some(Json::Object(extension)) = member(&mut envelope, "assent")
    {
        extension.push(("status".to_owned(), Json::Text(response.status.name().to_owned())));
    }
    envelope
}

fn member<'a>(object: &'a mut Json, name: &str) -> Option<&'a mut Json> {
    let Json::Object(members) = object else { return None };
    members.iter_mut().find(|(known, _)| known == name).map(|(_, value)| value)
}
