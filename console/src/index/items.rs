//! The effect of an entry on its run, and the items that it adds to the run's timeline. Calls are not items: they have their own rows.

use assent_calls::kind;
use assent_ledger::entry::EntryView;
use assent_ledger::subject::reviewer_of;
use serde_json::{Value, json};

use super::call::CallRow;
use super::run::{Label, RunRow};
use crate::feed::body::Body;

/// Applies an entry to its run and returns its items. `call` is the call that the entry changed, if any.
pub(super) fn apply(run: &mut RunRow, entry: &EntryView<'_>, body: Body<'_>, call: Option<&CallRow>) -> Vec<Value> {
    (run.last_seq, run.last_time) = (entry.seq.0, entry.time);
    if run.agent.is_none() {
        run.agent = body.owned("subject");
    }
    let mut items: Vec<Value> = describe(entry, body).into_iter().chain(taint(run, entry, body, call)).collect();
    // An approved call can be repeated in another run, and then runs there.
    let starts = |call: &&CallRow| entry.kind == kind::REDEMPTION && call.resumptions == 0;
    if let Some(call) = call.filter(starts).filter(|call| call.run.as_ref() != Some(&run.id)) {
        items.insert(0, json!({"kind": "call", "call": call.seq}));
    }
    for fields in items.iter_mut().filter_map(Value::as_object_mut) {
        fields.insert("seq".to_owned(), entry.seq.0.into());
        fields.insert("time".to_owned(), entry.time.to_string().into());
    }
    match entry.kind {
        kind::RUN_OPENED => {
            // The id of a run can be used again after the ledger has deleted the run.
            (run.restriction, run.quarantine, run.is_closed, run.has_start) = (None, None, false, true);
            (run.agent, run.parent) = (body.owned("subject"), body.owned("parent"));
            run.taint.clear();
        }
        kind::RUN_CLOSED => run.is_closed = true,
        kind::RUN_MODE if !body.flag("shadow") => {
            let mode = body.text("to");
            run.is_closed |= mode == Some("closed");
            run.restriction = body.owned("to").filter(|mode| matches!(mode.as_str(), "restricted" | "quarantined"));
            run.quarantine = items.first().filter(|_| mode == Some("quarantined")).cloned();
        }
        // The entry that changed the mode may be older than the index.
        kind::DECISION if !run.has_start && run.key == entry.seq.0 => {
            run.restriction = body.get("effects").owned("mode");
        }
        _ => {}
    }
    items
}

fn describe(entry: &EntryView<'_>, body: Body<'_>) -> Option<Value> {
    let text = |field| body.text(field);
    Some(match entry.kind {
        kind::RUN_OPENED => json!({"kind": "opened", "implicit": body.flag("implicit"), "parent": text("parent")}),
        kind::RUN_CLOSED => json!({"kind": "closed", "reason": text("reason")}),
        kind::RUN_MODE => json!({
            "kind": "mode",
            "from": text("from"),
            "to": text("to"),
            "trigger": text("trigger"),
            "rule": text("rule"),
            "steps": body.list("steps").filter_map(|step| step.0?.as_str()).collect::<Vec<_>>(),
            "shadow": body.flag("shadow"),
            "actor": entry.actor,
        }),
        kind::RUN_STEP => json!({"kind": "step", "step": text("kind"), "source": text("source")}),
        kind::VOTE => json!({
            "kind": "vote",
            "approval": text("approval"),
            "approver": text("approver"),
            "action": text("action"),
            "automated": body.list("roles").filter_map(|role| role.0?.as_str()).any(|role| reviewer_of(role).is_some()),
            "counted": body.flag("counted"),
            "status": text("status"),
            "votes": body.number("votes"),
            "required": body.number("required"),
            "tool": text("tool"),
        }),
        kind::APPROVAL_EXPIRED | kind::APPROVAL_VOID => {
            let status = if entry.kind == kind::APPROVAL_VOID { "void" } else { "expired" };
            json!({"kind": "approval", "approval": text("approval"), "status": status, "reason": text("reason")})
        }
        kind::MEMORY_ACCESS => {
            json!({"kind": "memory", "op": text("op"), "namespace": text("namespace"), "verdict": text("effective")})
        }
        kind::AGENT_MESSAGE => {
            json!({"kind": "message", "sender": text("sender"), "recipient": text("recipient"), "verdict": text("verdict")})
        }
        kind::CAPABILITY_GRANTED | kind::CAPABILITY_DELEGATED => {
            json!({"kind": "lease", "class": text("class"), "verdict": text("verdict")})
        }
        _ => return None,
    })
}

/// Adds the entry's labels to the run, and returns an item for the new ones.
fn taint(run: &mut RunRow, entry: &EntryView<'_>, body: Body<'_>, call: Option<&CallRow>) -> Option<Value> {
    let labels = |body: Body<'_>, field| body.list(field).map(Label::of).collect::<Vec<_>>();
    let (labels, via) = match entry.kind {
        kind::DECISION => (labels(body.get("effects"), "taint"), body.text("tool")),
        kind::REDEMPTION => {
            let (call, tool) = (call?, body.text("tool"));
            let output =
                Label { source: "tool-output".to_owned(), origin: tool.unwrap_or(&call.shape.tool).to_owned() };
            (call.output_labels.iter().cloned().chain([output]).collect(), tool.or(Some(call.shape.tool.as_str())))
        }
        kind::OUTCOME if call.is_some() => (labels(body, "taint"), body.text("tool")),
        kind::MEMORY_ACCESS => (labels(body, "taint"), body.text("namespace")),
        kind::RUN_STEP => (labels(body, "labels"), body.text("source").or(body.text("kind"))),
        kind::RUN_TAINT => (labels(body, "labels"), None),
        _ => return None,
    };
    let mut added = run.add_taint(labels, entry, via);
    // Every tool adds this label, so an item for it would only repeat the call.
    added.retain(|label| label.source != "tool-output" || Some(label.origin.as_str()) != via);
    (!added.is_empty()).then(|| json!({"kind": "taint", "labels": added, "via": via}))
}
