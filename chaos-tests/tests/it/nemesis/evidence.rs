//! The state after a run: the tenant's entries, each replica's view, and the verifier's verdict on the archive.

use assent_chaos_tests::support::raw_client::with_token;
use assent_chaos_tests::support::real_cluster::{TENANT, token_of};
use assent_ledger::entry::Entry;
use assent_ledger::hash::sha256;
use assent_ledger::json::Value;
use assent_sdk::v1;
use assent_testkit::verify::verify;
use bytes::Bytes;
use tonic::Status;
use tonic::transport::Channel;
use v1::ledger_client::LedgerClient;

use super::clients::{EXECUTORS, GRANTS_MAX, PAYMENTS_MAX, approved_key, key_of};
use super::history::History;
use super::testbed::Testbed;
use super::{PATIENCE, eventually};

/// The meaning of an entry for the checker.
#[derive(Debug, Clone)]
pub enum Fact {
    /// A decision, with the name and limit of the budget that its tool is charged to.
    Decision {
        budget: Option<(String, usize)>,
    },
    /// The decision that followed an approval.
    Approved {
        approval: String,
    },
    Vote {
        approval: String,
        approves: bool,
        counted: bool,
    },
    Redemption {
        decision: String,
    },
    /// Decisions that were not redeemed in time; their budget is released.
    Expiry {
        decisions: Vec<String>,
    },
}

/// An entry of the tenant.
#[derive(Debug, Clone)]
pub struct Record {
    pub seq: u64,
    /// The key of the call that caused it; empty for an expiry.
    pub key: String,
    pub event_id: String,
    pub verdict: String,
    pub fact: Fact,
}

/// One node's final state. Hashes are hexadecimal.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Replica {
    pub size: u64,
    pub root: String,
    pub state_digest: String,
    /// Digest of the tenant's entries as this node serves them.
    pub entries_digest: String,
    pub fenced: bool,
}

/// The verifier's report.
#[derive(Debug, Clone)]
pub struct Archive {
    pub valid: bool,
    pub headline: String,
    pub size: u64,
    pub receipts_confirmed: usize,
}

/// Everything that the checker compares the history with.
#[derive(Debug, Clone)]
pub struct Evidence {
    /// In ledger order.
    pub records: Vec<Record>,
    /// For each node its state, or why it could not be read.
    pub replicas: Vec<Result<Replica, String>>,
    pub archive: Archive,
}

/// Waits for the nodes to converge and anchor, reads their state, stops them and verifies the archive.
pub async fn collect(mut testbed: Testbed, history: &History) -> Evidence {
    let (operator, needed) = (testbed.operator(), history.acknowledged_size());
    let mut infos = Vec::new();
    // At the deadline, the checker judges whatever was seen last.
    eventually(if history.recovery_failed { PATIENCE / 10 } else { PATIENCE }, async || {
        infos = operator.infos(PATIENCE).await;
        // A removal that a fault delayed can be committed after the last recovery.
        if !operator.all_vote().await {
            let _ = operator.set_voters(None).await;
        }
        let view = |info: &Option<v1::ClusterInfoResponse>| {
            let anchored = info.as_ref().filter(|info| info.last_anchored_size >= needed);
            anchored.map(|info| (info.size, info.root.clone(), info.state_digest.clone()))
        };
        infos.iter().all(|info| view(info).is_some() && view(info) == view(&infos[0]))
    })
    .await;
    let (mut replicas, mut longest) = (Vec::new(), Vec::new());
    for (node, info) in infos.into_iter().enumerate() {
        std::fs::write(testbed.cluster.nodes()[node].folder.join("info.txt"), format!("{info:#?}\n")).unwrap();
        replicas.push(read_replica(&testbed.channels[node], info).await.map(|(replica, leaves)| {
            if leaves.len() > longest.len() {
                longest = leaves;
            }
            replica
        }));
    }
    for node in testbed.cluster.running() {
        testbed.cluster.kill(node).unwrap();
    }
    if let Some(hosted) = testbed.hosted.take() {
        tokio::time::timeout(PATIENCE, hosted.stop()).await.expect("the hosted node stops");
    }
    let records = longest.iter().filter_map(|leaf| record(&Entry::parse(leaf).unwrap())).collect();
    Evidence { records, replicas, archive: verify_archive(&testbed, history).await }
}

async fn read_replica(
    channel: &Channel,
    info: Option<v1::ClusterInfoResponse>,
) -> Result<(Replica, Vec<Bytes>), String> {
    let info = info.ok_or("it does not respond; see whether its process exited")?;
    let mut leaves = Err(Status::unknown(""));
    // A node refuses lists during an election, which a slow machine can cause at any time.
    eventually(PATIENCE / 4, async || {
        leaves = read_leaves(channel, info.size).await;
        leaves.is_ok()
    })
    .await;
    let leaves = leaves.map_err(|status| format!("it does not list its entries: {}", status.message()))?;
    let replica = Replica {
        size: info.size,
        root: hex::encode(&info.root),
        state_digest: hex::encode(&info.state_digest),
        entries_digest: sha256(&[&leaves.concat()]).to_string(),
        fenced: info.fenced,
    };
    Ok((replica, leaves))
}

async fn read_leaves(channel: &Channel, size: u64) -> Result<Vec<Bytes>, Status> {
    let request = v1::EntriesRequest { tenant: TENANT.to_owned(), ..Default::default() };
    let request = with_token(&token_of(EXECUTORS[0]), request);
    let mut stream = LedgerClient::new(channel.clone()).entries(request).await?.into_inner();
    let mut leaves = Vec::new();
    while let Some(entry) = stream.message().await? {
        leaves.extend((entry.seq < size).then_some(entry.leaf));
    }
    Ok(leaves)
}

/// Removes the newest span if killing the nodes has interrupted its upload. A tick can cause one after everything acknowledged is anchored,
/// and the checker still demands that much.
fn remove_interrupted_span(archive: &std::path::Path) {
    let children =
        |path: &std::path::Path| std::fs::read_dir(path).into_iter().flatten().map(|entry| entry.unwrap().path());
    for ledger in children(archive) {
        let newest = children(&ledger.join(assent_ledger::archive::Layout::Packed.folder())).max();
        if let Some(span) = newest.filter(|span| !span.join("manifest").exists()) {
            std::fs::remove_dir_all(span).unwrap();
        }
    }
}

async fn verify_archive(testbed: &Testbed, history: &History) -> Archive {
    remove_interrupted_span(&testbed.cluster.dir().join("worm"));
    let lines: Vec<u8> = history.receipts().iter().flat_map(|receipt| [*receipt, b"\n"].concat()).collect();
    std::fs::write(testbed.cluster.dir().join("receipts"), lines).unwrap();
    let arguments = ["worm", "--root-key", "keys/root.pub", "--receipt", "receipts"];
    match verify(testbed.cluster.commands(), &arguments).await {
        Ok(report) => Archive {
            valid: report.exit_code == 0,
            headline: report.headline,
            size: report.coverage.size.parse().unwrap(),
            receipts_confirmed: report.coverage.receipts.confirmed.parse().unwrap(),
        },
        Err(error) => Archive { valid: false, headline: error.to_string(), size: 0, receipts_confirmed: 0 },
    }
}

fn record(entry: &Entry) -> Option<Record> {
    let body = &entry.body;
    let text = |value: &Value, field: &str| value.get(field).and_then(Value::as_str).unwrap().to_owned();
    let (key, fact) = match entry.kind.as_str() {
        "dare.policy.decision" => match body.get("effects").filter(|effects| effects.get("replaces").is_some()) {
            Some(effects) => {
                (approved_key(&text(body, "request_id")), Fact::Approved { approval: text(effects, "approved_by") })
            }
            None => {
                // Derived from the tool, not from what the kernel says it reserved.
                let budget = match text(body, "tool").as_str() {
                    "pay" => Some((format!("payments of run {:?}", entry.run_id), PAYMENTS_MAX)),
                    "grant" => Some(("grants".to_owned(), GRANTS_MAX)),
                    _ => None,
                };
                (text(body, "request_id"), Fact::Decision { budget })
            }
        },
        "dare.hitl.decision" => {
            let (approval, approves) = (text(body, "approval"), text(body, "action") == "approve");
            let counted = body.get("counted").and_then(Value::as_bool).unwrap();
            (key_of(&approval, &text(body, "credential")), Fact::Vote { approval, approves, counted })
        }
        "dare.tool.request" => {
            let decision = text(body, "decision_id");
            (key_of(&decision, &text(body, "redeemer")), Fact::Redemption { decision })
        }
        "assent.token.expired" => {
            let tokens = body.get("tokens").and_then(Value::as_list).unwrap();
            (String::new(), Fact::Expiry { decisions: tokens.iter().map(|token| text(token, "decision_id")).collect() })
        }
        _ => return None,
    };
    let verdict = body.get("verdict").and_then(Value::as_str).unwrap_or_default().to_owned();
    Some(Record { seq: entry.seq.0, key, event_id: entry.event_id.clone(), verdict, fact })
}
