//! Invariant: DARE envelopes are decided without trusting their claims, and every exported record fits its schema.

use std::collections::BTreeSet;
use std::process::{Command, Output};

use assent_ledger::hash::sha256;
use assent_sdk::v1;
use assent_testkit::binaries::Binaries;
use assent_testkit::cluster::{Cluster, ClusterSpec};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::invariants::rig::credential;
use super::{Gateway, POLICY, SUBJECT, Service, TENANT, databases, settle, until};

const PATH: &str = "/v1/dare/tool-request";
/// The example of the DARE specification (Andrew Stevens, CC BY 4.0), in JSON.
const EXAMPLE: &str = include_str!("../../../examples/dare/tool-request.json");
const CRM: &str = "tools:\n  - {name: crm.update_contact, class: tools, action: do, category: reversible_write, risk_tier: medium, schema: {type: object}}";

pub(super) struct Deployment {
    pub(super) gateway: Gateway,
    service: Service,
    agent: assent_sdk::Client,
    cluster: Cluster,
    pub(super) directory: TempDir,
}

impl Deployment {
    pub(super) async fn start() -> Deployment {
        let directory = tempfile::tempdir().unwrap();
        let dir = directory.path();
        let spec = ClusterSpec { nodes: 1, ..ClusterSpec::new(dir.join("cluster")) };
        let cluster = Cluster::create(spec, Binaries::find().unwrap()).await.unwrap();
        let policy = POLICY
            .replacen("tools:", &format!("limits: {{strikes: 100}}\n{CRM}"), 1)
            .replace("memory:", "memory:\n  - {namespace: notes, readers: [\"*\"], writers: [\"*\"], labels: []}");
        let agent = settle(&cluster, dir, ("prod", &policy)).await;
        credential(&cluster, dir, "auditor").await;
        databases(dir);
        let service = Service::start();
        let tools = format!(
            r#"tools."crm.update_contact".http = {{ method = "POST", url = "http://127.0.0.1:{}/web" }}
tools.find.search = {{ namespace = "docs", find = {{ sqlite = "tools.db", statement = "select * from docs", parameters = [] }} }}"#,
            service.port
        );
        let deployment = Deployment { gateway: Gateway::with(dir, &tools), service, agent, cluster, directory };
        deployment.ok("credential issue --tenant acme --name ada --role approver --subject ada --out ada.token");
        deployment
    }

    pub(super) fn assent(&self, line: &str) -> Output {
        let mut command = Command::new(Binaries::find().unwrap().assent);
        command.current_dir(self.directory.path()).env("HOME", self.directory.path());
        command.arg("--config").arg(self.cluster.client_config()).args(line.split(' ')).output().unwrap()
    }

    pub(super) fn ok(&self, line: &str) -> String {
        let output = self.assent(line);
        assert!(output.status.success(), "{line}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    /// The validated records of an export, with the names of their schemas.
    fn export(&self, token: &str, selection: &str) -> Vec<(&'static str, Value)> {
        let lines = self.ok(&format!("--token-file {token}.token export --format dare {selection} -"));
        lines
            .lines()
            .map(|line| serde_json::from_str(line).unwrap())
            .map(|record| (validate(&record), record))
            .collect()
    }

    async fn send(&self, query: &str, envelope: &Value) -> (u16, Value) {
        let url = format!("http://127.0.0.1:{}{PATH}{query}", self.gateway.port);
        let client = reqwest::Client::builder().no_proxy().tls_certs_only([]).build().unwrap();
        post(client.post(url), envelope).await
    }
}

async fn post(request: reqwest::RequestBuilder, envelope: &Value) -> (u16, Value) {
    let response =
        request.header("content-type", "application/json").body(format!("{envelope:#}")).send().await.unwrap();
    (response.status().as_u16(), serde_json::from_slice(&response.bytes().await.unwrap()).unwrap())
}

fn validate(record: &Value) -> &'static str {
    let name = match record["event_type"].as_str() {
        Some("dare.tool.request") => "tool-request-envelope",
        Some("dare.tool.response") => "tool-response-envelope",
        Some("dare.policy.decision") => "policy-decision-record",
        Some("dare.ledger.event") => "ledger-event",
        Some("dare.agent.message") => "agent-message-envelope",
        _ if record["steps"].is_array() => "replay-trace",
        _ => "hitl-decision-record",
    };
    let schema = std::fs::read(format!("{}/../docs/schemas/dare/{name}.json", env!("CARGO_MANIFEST_DIR"))).unwrap();
    let validator = jsonschema::draft202012::new(&serde_json::from_slice(&schema).unwrap()).unwrap();
    let errors: Vec<String> = validator.iter_errors(record).map(|error| error.to_string()).collect();
    assert!(errors.is_empty(), "{name}: {errors:?}\n{record}");
    name
}

/// The example with this deployment's tenant and subject, and some fields replaced.
fn envelope(changes: &[(&str, Value)]) -> Value {
    let text = EXAMPLE.replace("tenant-123", TENANT).replace("spiffe://org/agent/planner\"", &format!("{SUBJECT}\""));
    let mut envelope: Value = serde_json::from_str(&text).unwrap();
    envelope["tool"]["idempotency_key"] = Value::Null;
    // The test policy denies a call without this argument.
    envelope["inputs"]["payload"]["mode"] = json!("yes");
    changes.iter().for_each(|(pointer, value)| *envelope.pointer_mut(pointer).unwrap() = value.clone());
    envelope
}

fn first<'a>(records: &'a [(&str, Value)], name: &str) -> &'a Value {
    &records.iter().find(|(own, _)| *own == name).unwrap_or_else(|| panic!("no {name}")).1
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_gateway_runs_an_envelope_once_and_trusts_none_of_its_claims() {
    let deployment = Deployment::start().await;
    let keyed = envelope(&[("/tool/idempotency_key", json!("optional-stable-key"))]);
    let (status, response) = deployment.send("", &keyed).await;
    assert_eq!(
        (status, validate(&response), &response["tool"]["status"]),
        (200, "tool-response-envelope", &json!("success"))
    );
    let records = deployment.export("auditor", "--run uuid");
    assert_eq!(&response, first(&records, "tool-response-envelope"));
    assert_eq!(first(&records, "tool-request-envelope")["agent"]["identity"]["attested"], false);
    assert!(deployment.send("", &keyed).await.1.to_string().contains("EFFECT_REPEATED"));
    assert_eq!(deployment.send("?request_id=1", &envelope(&[])).await.0, 400);

    let (_, waits) = deployment.send("", &envelope(&[("/inputs/payload", json!({"mode": "ask"}))])).await;
    validate(&waits);
    for (pointer, value, status, cause) in [
        ("/tenant_id", json!("other"), 403, "tenant_id is"),
        ("/environment", json!("dev"), 403, "environment is"),
        ("/agent/identity/subject", json!("root"), 403, "agent.identity.subject is"),
        ("/tool/category", json!("read"), 403, "claimed category is read"),
        ("/tool/risk_tier", json!("low"), 403, "claimed risk_tier is low"),
        (
            "/bundles/policy_bundle_hash",
            json!(format!("sha256:{}", sha256(&[b"x"]))),
            403,
            "claimed policy_bundle_hash",
        ),
        ("/context/budgets/tool_calls_remaining", json!(0), 403, "BUDGET"),
        ("/context/approval/approval_id", json!("invented"), 403, "APPROVAL_UNKNOWN"),
        (
            "/context/approval/approval_id",
            waits["outputs"]["payload_redacted"]["approval_id"].clone(),
            403,
            "is for another call",
        ),
        ("/inputs/payload", json!({"mode": "no"}), 403, "RULE_DENIED"),
        ("/context/orm_risk_score", json!(-1), 400, "context.orm_risk_score is"),
        ("/tool", json!({"name": "find", "idempotency": "k"}), 400, "tool.idempotency"),
        ("/schema_version", json!("v2"), 400, "schema_version is"),
    ] {
        let (found, response) = deployment.send("", &envelope(&[(pointer, value)])).await;
        assert!(found == status && response.to_string().contains(cause), "{pointer}: {found} {response}");
    }
    assert_eq!(deployment.service.asked(), 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_node_decides_an_envelope_and_repeats_the_decision_for_a_retry() {
    let deployment = Deployment::start().await;
    let settings = assent_sdk::settings::Settings::read(&deployment.directory.path().join("client.toml")).unwrap();
    let read = |path: &Option<std::path::PathBuf>| std::fs::read(path.as_ref().unwrap()).unwrap();
    let identity = reqwest::Identity::from_pem(&[read(&settings.cert), read(&settings.key)].concat()).unwrap();
    let roots = reqwest::Certificate::from_pem_bundle(&read(&settings.ca)).unwrap();
    let client = reqwest::Client::builder().no_proxy().identity(identity).tls_certs_only(roots).build().unwrap();
    let (token, id) =
        (String::from_utf8(read(&settings.token_file)).unwrap(), assent_sdk::Client::request_id().unwrap());
    let base = format!("https://127.0.0.1:{}", deployment.cluster.nodes()[0].ports.http_api);
    let request = |query: &str| client.post(format!("{base}{PATH}{query}")).bearer_auth(&token);

    let (status, decided) = post(request("").header("idempotency-key", &id), &envelope(&[])).await;
    assert!(status == 200 && decided["verdict"].as_str().unwrap().to_lowercase().contains("allow"), "{decided}");
    let (_, again) = post(request("").header("idempotency-key", &id), &envelope(&[])).await;
    assert_eq!((&again["decision_id"], &again["replayed"]), (&decided["decision_id"], &json!(true)));
    assert_eq!(post(request("").header("idempotency-key", "1"), &envelope(&[])).await.0, 400);
    assert_eq!(post(request("?request_id=1"), &envelope(&[])).await.0, 400);
    let (status, refused) = post(request(""), &envelope(&[("/tenant_id", json!("other"))])).await;
    assert!(status == 403 && refused.to_string().contains("tenant_id"), "{refused}");
    let (_, denied) = post(request(""), &envelope(&[("/tool/category", json!("read"))])).await;
    assert!(denied["detail"].as_str().unwrap().contains("claimed category"), "{denied}");
}

/// A run with a declared model, a retrieval, an approved call and a message.
async fn record_run(deployment: &Deployment) {
    assert_eq!(
        deployment.gateway.call(&json!({"tool": "find", "run_id": "uuid", "arguments": {"mode": "yes"}}))["status"],
        "done"
    );
    let model = v1::RecordStepRequest {
        request_id: assent_sdk::Client::request_id().unwrap(),
        run_id: "uuid".to_owned(),
        subject: SUBJECT.to_owned(),
        kind: v1::StepKind::ModelOutput.into(),
        content_type: "application/vnd.assent.model+json".to_owned(),
        content: r#"{"model_id": "provider/model", "model_version": "1", "seed": 7}"#.into(),
        ..Default::default()
    };
    deployment.agent.record_step(model, until()).await.unwrap();
    let asking = envelope(&[("/inputs/payload", json!({"mode": "ask"}))]);
    let (_, waits) = deployment.send("", &asking).await;
    let approval = &waits["outputs"]["payload_redacted"]["approval_id"];
    deployment.ok(&format!("--token-file ada.token approval resolve {} approve", approval.as_str().unwrap()));
    let approved =
        envelope(&[("/inputs/payload", json!({"mode": "ask"})), ("/context/approval/approval_id", approval.clone())]);
    assert_eq!(deployment.send("", &approved).await.0, 200);
    deployment.ok("principal register executor --tenant acme");
    deployment.ok("keys log --out agent.key");
    deployment.ok("message register-key --tenant acme --subject agent-1 --key-id k --public-key agent.pub");
    deployment.ok("--token-file gateway.token message send --tenant acme --sender agent-1 --recipient executor --run uuid --payload {} --key-id k --sign-with agent.key");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_run_with_retrieval_an_approval_and_a_message_is_exported() {
    let deployment = Deployment::start().await;
    record_run(&deployment).await;
    let records = deployment.export("auditor", "--run uuid");
    assert_eq!(records.iter().map(|(name, _)| name).collect::<BTreeSet<_>>().len(), 7);
    let trace = first(&records, "replay-trace");
    assert_eq!(trace["steps"][1]["provenance_refs"], json!(["memory://docs/a"]), "{trace}");
    assert_eq!((&trace["model"]["seed"], &trace["assent"]["partial"]), (&json!(7), &json!(false)));
    assert!(records.iter().all(|(_, record)| record["assent"]["missing"] == json!([])));

    // A period that begins with the vote: its decision is outside, and is still found.
    let vote = first(&records, "hitl-decision-record");
    let cut = deployment.export("auditor", &format!("--since {}", vote["time"].as_str().unwrap()));
    assert!(vote["request"]["request_hash"].is_string());
    assert_eq!(
        (first(&cut, "hitl-decision-record"), &first(&cut, "replay-trace")["assent"]["partial"]),
        (vote, &json!(true))
    );

    let unread = deployment.export("ada", "--run uuid");
    assert_eq!(first(&unread, "tool-request-envelope")["assent"]["missing"][0], "inputs.payload");
    let snapshot = trace["steps"][0]["response_snapshot_uri"].as_str().unwrap().rsplit('/').next().unwrap();
    let request = v1::ErasePayloadRequest {
        request_id: assent_sdk::Client::request_id().unwrap(),
        tenant: TENANT.to_owned(),
        commitment: hex::decode(snapshot).unwrap().into(),
        seq: first(&records, "tool-response-envelope")["assent"]["seq"].as_str().unwrap().parse().unwrap(),
        ..Default::default()
    };
    deployment.cluster.client().unwrap().erase_payload(request, until()).await.unwrap();
    let erased = deployment.export("auditor", "--run uuid");
    assert_eq!(first(&erased, "replay-trace")["assent"]["erased"], json!(["steps[1].response_hash"]));

    let unknown = deployment.assent("--token-file auditor.token export --format dare --run other out.yaml");
    assert!(String::from_utf8_lossy(&unknown.stderr).contains("has no run"), "{unknown:?}");
    deployment.ok("--token-file auditor.token export --format dare --run uuid out.yaml");
    let yaml = std::fs::read_to_string(deployment.directory.path().join("out.yaml")).unwrap();
    assert_eq!(yaml.lines().filter(|line| line.starts_with("---")).count(), records.len());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn conformance_covers_the_records_replay_and_memory() {
    let deployment = Deployment::start().await;
    let call = |mode: &str| json!({"tool": "crm.update_contact", "arguments": {"mode": mode}});
    let plan = json!({
        "gateway": "gateway", "tenant": TENANT, "environment": "prod", "subject": SUBJECT,
        "allowed": call("yes"), "denied": call("no"), "memory": "notes",
    });
    std::fs::write(deployment.directory.path().join("plan.json"), plan.to_string()).unwrap();
    deployment.ok("keys log --out signer.key");
    let report = deployment.ok(&format!(
        "--token-file auditor.token conformance --target http://127.0.0.1:{} --plan plan.json --agent-token-file gateway.token --sign-with signer.key",
        deployment.gateway.port
    ));
    for check in ["3.2", "6.1", "6.2", "7.1", "7.2"] {
        assert!(report.contains(&format!("held      {check}")), "{report}");
    }
}
