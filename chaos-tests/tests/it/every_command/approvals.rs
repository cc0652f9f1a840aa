//! The commands of an approval: a question, its answer, each kind of vote, and what is malformed.

use serde_json::json;

use super::play::{Play, call, with_id};

pub async fn approvals(play: &mut Play<'_>) {
    let modified = Some(json!({"to": "b@example.com"}));
    for (action, inputs, verdict) in
        [("approve", None, "allow"), ("modify", modified, "compute"), ("deny", None, "deny")]
    {
        let asked = with_id(call("mail.send", json!({"to": format!("{action}@example.com")})));
        let waiting = play.ruled("Ledger.Evaluate", "agents", asked.clone(), "escalate").await;
        let id = &waiting["terms"]["approval_id"];
        let more = json!({"approval_id": id, "action": "request-more-info", "justification": "whom is it for?"});
        play.ok("Approvals.Resolve", "approver", more).await;
        let answer = json!({"approval_id": id, "answer": "a customer", "subject": "agent-1"});
        play.ok("Approvals.Answer", "agents", answer).await;
        let mut fields = json!({"approval_id": id, "action": action});
        if let Some(inputs) = inputs {
            fields["inputs"] = inputs;
        }
        play.ok("Approvals.Resolve", "approver", fields).await;
        play.ruled("Ledger.Evaluate", "agents", asked, verdict).await;
    }
    let wrong = json!({"approval_id": "x", "action": "approve", "inputs": {}});
    play.refused("Approvals.Resolve", "approver", wrong, "MALFORMED").await;
    play.refused("Approvals.Resolve", "approver", json!({"approval_id": "x"}), "MALFORMED").await;
}
