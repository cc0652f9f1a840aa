//! Decides two refunds in an embedded ledger: `cargo run -p assent-embedded --example refunds -- DIRECTORY`

use std::error::Error;
use std::time::{SystemTime, UNIX_EPOCH};

use assent_embedded::EmbeddedLedger;
use assent_embedded::sdk::guard::{CallRequest, Outcome, Scope};
use assent_embedded::sdk::v1::Completion;

const POLICY: &str = "
name: refunds
version: 1
tools:
  - {name: refund, class: payment, action: send, inputs: {cents: {type: integer, required: true}}}
principals:
  - {subject: support-bot, capabilities: [{class: payment, actions: [send]}]}
rules:
  - {id: large, priority: 1, match: {parameters: {cents: {min: 10001}}}, decision: deny, reason: at most 100.00}
  - {id: small, priority: 2, match: {tool: refund}, decision: allow}
";

async fn refunds(directory: &str) -> Result<Vec<String>, Box<dyn Error>> {
    let ledger = EmbeddedLedger::open(directory).await?;
    ledger.activate("prod", POLICY).await?;
    let guard = ledger.guard("support-bot").await?;
    let run = format!("ticket-{}", SystemTime::now().duration_since(UNIX_EPOCH)?.as_micros());
    let scope = Scope { environment: "prod".into(), run, ..Scope::default() };

    let mut results = Vec::new();
    for arguments in [r#"{"cents": 2500}"#, r#"{"cents": 990000}"#] {
        let call = CallRequest { tool: "refund".into(), arguments: arguments.into(), ..CallRequest::default() };
        results.push(match guard.permit(&scope, &call).await {
            Ok(permit) => {
                // Run the tool here, with permit.tool and permit.arguments: a policy can replace them.
                let output = format!("refunded {}", permit.arguments);
                guard.complete(&permit, Outcome { status: Completion::Success, output, labels: vec![] }).await?
            }
            Err(rejection) => rejection.to_string(),
        });
    }
    ledger.close().await?;
    Ok(results)
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let directory = std::env::args().nth(1).ok_or("usage: refunds DIRECTORY")?;
    for result in refunds(&directory).await? {
        println!("{result}");
    }
    Ok(())
}
