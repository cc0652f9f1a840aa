//! Invariant: behind the gateway, an approval, a question and a restriction stay with the end user or the session that caused them.

use tempfile::TempDir;

use super::*;

const BY_USER: &str = r#"
name: shop
version: "1"
limits: {strikes: 1}
tools:
  - {name: web, class: tools, action: do, schema: {type: object}}
principals: [{subject: "*", capabilities: [{class: tools, actions: ["*"]}]}]
rules:
  - {id: never, match: {parameters: {mode: {in: ["no"]}}}, decision: deny}
  - {id: ask, match: {parameters: {mode: {in: ["ask"]}}}, decision: escalate}
  - {id: else, match: {}, decision: allow}
"#;

struct Shop {
    replicas: [Gateway; 2],
    approver: Client,
    _cluster: Cluster,
    _directory: TempDir,
}

/// An HTTP tool, and an MCP server whose calls ask for input once if they have the argument `confirm`.
async fn upstream() -> u16 {
    let respond = async |body: String| {
        let message: Value = serde_json::from_str(&body).unwrap_or_default();
        let params = &message["params"];
        if params["requestState"] == "refuse" {
            return Err(axum::http::StatusCode::TOO_MANY_REQUESTS);
        }
        let result = match params["arguments"]["confirm"] == true && params["requestState"].is_null() {
            true => json!({"resultType": "input_required", "requestState": "asked"}),
            false => json!({"content": [{"type": "text", "text": "ran"}], "tools": []}),
        };
        Ok(axum::Json(json!({"jsonrpc": "2.0", "id": message["id"], "result": result})))
    };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(axum::serve(listener, axum::Router::new().fallback(respond)).into_future());
    port
}

impl Shop {
    async fn open(kernel_version: Option<u32>) -> Shop {
        let directory = tempfile::tempdir().unwrap();
        let spec = ClusterSpec { nodes: 1, kernel_version, ..ClusterSpec::new(directory.path().join("cluster")) };
        let cluster = Cluster::create(spec, Binaries::find().unwrap()).await.unwrap();
        settle(&cluster, directory.path(), ("prod", BY_USER)).await;
        let (operator, token) = (cluster.client().unwrap(), sha256(&[b"the approver's"]).to_string());
        let (tenant, subject) = (TENANT.to_owned(), "lead".to_owned());
        let principal =
            v1::RegisterPrincipalRequest { tenant: tenant.clone(), subject: subject.clone(), ..Default::default() };
        operator.register_principal(principal, until()).await.unwrap();
        let token_hash = sha256(&[token.as_bytes()]).as_bytes().to_vec().into();
        let (name, role) = (subject.clone(), "approver".to_owned());
        let credential =
            v1::RegisterCredentialRequest { tenant, name, token_hash, role, subject, ..Default::default() };
        operator.register_credential(credential, until()).await.unwrap();
        let url = format!("url = 'http://127.0.0.1:{}/'", upstream().await);
        let settings = format!(
            "tools.web.http = {{method = 'POST', {url}}}\nmcp.prod = {{{url}, runs = 'session'}}\n\
             mcp.shared = {{{url}, environment = 'prod'}}"
        );
        let replicas = [(); 2].map(|()| Gateway::with(directory.path(), &settings));
        Shop {
            replicas,
            approver: operator.with_token(&token, None).unwrap(),
            _cluster: cluster,
            _directory: directory,
        }
    }

    async fn send(&self, replica: usize, path: &str, headers: &[(&str, &str)], body: &Value) -> String {
        let url = format!("http://127.0.0.1:{}{path}", self.replicas[replica].port);
        let request = reqwest::Client::builder().no_proxy().build().unwrap().post(url).body(body.to_string());
        let headers = headers.iter().chain(&[("content-type", "application/json")]);
        let request = headers.fold(request, |request, (name, value)| request.header(*name, value.as_bytes()));
        request.send().await.unwrap().text().await.unwrap()
    }

    /// Votes on the approval that a response names.
    async fn vote(&self, response: &str, action: v1::ApprovalAction, text: &str) {
        let mut vote = v1::ResolveApprovalRequest {
            approval_id: approval_in(response),
            action: action.into(),
            ..Default::default()
        };
        *if action == v1::ApprovalAction::Modify { &mut vote.inputs } else { &mut vote.justification } =
            text.as_bytes().to_vec().into();
        self.approver.resolve_approval(vote, until()).await.unwrap();
    }
}

fn approval_in(response: &str) -> String {
    let rest = response.split_once("waits for approval ").unwrap_or_else(|| panic!("{response}")).1;
    rest.split('.').next().unwrap().to_owned()
}

fn mcp_call(params: Value) -> Value {
    let mut call = json!({"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params});
    call["params"].as_object_mut().unwrap().entry("name").or_insert(json!("web"));
    call
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_approval_serves_only_its_end_user_on_every_api() {
    let shop = Shop::open(None).await;
    let arguments = |api: &str| json!({"mode": "ask", "api": api});
    let mut envelope: Value = serde_json::from_str(include_str!("../../../examples/dare/tool-request.json")).unwrap();
    (envelope["tenant_id"], envelope["tool"]) = (json!(TENANT), json!({"name": "web"}));
    (envelope["agent"]["identity"], envelope["inputs"]["payload"]) = (json!({"subject": SUBJECT}), arguments("dare"));
    envelope.as_object_mut().unwrap().remove("bundles");
    for (path, body, field) in [
        ("/v1/call", json!({"tool": "web", "arguments": arguments("call"), "end_user": null}), "/end_user"),
        (
            "/v1/data/decision",
            json!({"input": {"tool": "web", "args": arguments("opa"), "end_user": null}}),
            "/input/end_user",
        ),
        (
            "/mcp/prod",
            mcp_call(json!({"arguments": arguments("mcp"), "_meta": {"assent/end-user": null}})),
            "/params/_meta/assent~1end-user",
        ),
        (
            "/mcp",
            mcp_call(json!({"arguments": arguments("own"), "_meta": {"assent/end-user": null}})),
            "/params/_meta/assent~1end-user",
        ),
        (
            "/mcp",
            mcp_call(json!({"name": "prod__web", "arguments": arguments("all"), "_meta": {"assent/end-user": null}})),
            "/params/_meta/assent~1end-user",
        ),
        ("/v1/dare/tool-request", envelope, "/none"),
    ] {
        let waiting = shop.send(0, path, &[("assent-end-user", "=?base64?Wm/Dqw==?=")], &body).await;
        shop.vote(&waiting, v1::ApprovalAction::Approve, "").await;
        for other in [&[("assent-end-user", "bob")][..], &[]] {
            assert_ne!(approval_in(&shop.send(0, path, other, &body).await), approval_in(&waiting), "{path}");
        }
        let mut named = body.clone();
        let headers: &[_] = match named.pointer_mut(field).map(|field| *field = json!("Zoë")) {
            Some(()) => {
                let refused = shop.send(0, path, &[("assent-end-user", "bob")], &named).await;
                assert!(refused.contains("two different end users"), "{path}: {refused}");
                &[]
            }
            None => &[("assent-end-user", "Zoë")],
        };
        let ran = shop.send(1, path, headers, &named).await;
        assert!(ran.replace('\\', "").contains(r#""text":"ran""#) || ran.contains(r#""allow":true"#), "{path}: {ran}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_agent_answers_a_question_and_is_told_of_a_change() {
    let shop = Shop::open(None).await;
    let call = json!({"tool": "web", "arguments": {"mode": "ask", "amount": 400}, "end_user": "ann"});
    let post = async |path, body: &Value| serde_json::from_str::<Value>(&shop.send(0, path, &[], body).await).unwrap();
    let waiting = shop.send(0, "/v1/call", &[], &call).await;
    let answer = json!({"approval_id": approval_in(&waiting), "answer": "it broke"});
    assert_eq!(post("/v1/answer", &answer).await["status"], "refused", "nobody has asked");
    shop.vote(&waiting, v1::ApprovalAction::RequestMoreInfo, "why?").await;
    assert_eq!(post("/v1/call", &call).await["question"], "why?");
    assert_eq!(post("/v1/answer", &answer).await["status"], "done");
    assert_eq!(post("/v1/call", &call).await["question"], Value::Null);
    shop.vote(&waiting, v1::ApprovalAction::Modify, r#"{"mode":"ask","amount":50}"#).await;
    let done = post("/v1/call", &call).await;
    assert!(done["status"] == "done" && done["notice"].as_str().unwrap().contains(r#""amount":50"#), "{done}");

    let call = |answer: Value| mcp_call(json!({"arguments": {"mode": "ask", "amount": 7, "assent_answer": answer}}));
    let waiting = shop.send(0, "/mcp", &[], &call(Value::Null)).await;
    shop.vote(&waiting, v1::ApprovalAction::RequestMoreInfo, "why?").await;
    assert!(shop.send(0, "/mcp", &[], &call(Value::Null)).await.contains("`assent_answer`"));
    assert!(shop.send(1, "/mcp", &[], &call(json!("it broke"))).await.contains("have your answer"));
    shop.vote(&waiting, v1::ApprovalAction::Modify, r#"{"mode":"ask","amount":5}"#).await;
    let done = post("/mcp", &call(Value::Null)).await;
    assert!(done["result"]["content"][1]["text"].as_str().unwrap().contains(r#""amount":5"#), "{done}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_session_has_its_own_run_on_every_replica() {
    let shop = Shop::open(None).await;
    let call = |mode: &str| mcp_call(json!({"arguments": {"mode": mode}}));
    let (one, two, named) = (("mcp-session-id", "one"), ("mcp-session-id", "two"), ("assent-run", "ticket-1"));
    assert!(shop.send(0, "/mcp/prod", &[one], &call("no")).await.contains("RULE_DENIED"));
    for (path, headers, expected) in [
        ("/mcp/prod", &[one][..], "RUN_RESTRICTED"),
        ("/mcp/prod", &[two], r#""ran""#),
        ("/mcp/prod", &[one, named], r#""ran""#),
        ("/mcp/shared", &[named], "only if the setting `runs`"),
    ] {
        let response = shop.send(1, path, headers, &call("yes")).await;
        assert!(response.contains(expected), "{path} {headers:?}: {response}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn another_replica_resumes_a_call_unless_the_kernel_is_too_old() {
    for (version, expected) in [(None, r#""ran""#), (Some(12), "waits for approval")] {
        let shop = Shop::open(version).await;
        let mut call = mcp_call(json!({"arguments": {"mode": "ask", "confirm": true}}));
        shop.vote(&shop.send(0, "/mcp/prod", &[], &call).await, v1::ApprovalAction::Approve, "").await;
        assert!(shop.send(0, "/mcp/prod", &[], &call).await.contains("input_required"), "{version:?}");
        call["params"]["requestState"] = json!("asked");
        let of_other = shop.send(1, "/mcp/prod", &[("assent-end-user", "bob")], &call).await;
        assert!(of_other.contains("did not run"), "{version:?}: {of_other}");
        let response = shop.send(1, "/mcp/prod", &[], &call).await;
        assert!(response.contains(expected), "{version:?}: {response}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_refused_round_is_not_repeated_under_the_same_approval() {
    let shop = Shop::open(None).await;
    let mut call = mcp_call(json!({"arguments": {"mode": "ask", "confirm": true}}));
    shop.vote(&shop.send(0, "/mcp/prod", &[], &call).await, v1::ApprovalAction::Approve, "").await;
    assert!(shop.send(0, "/mcp/prod", &[], &call).await.contains("input_required"));
    call["params"]["requestState"] = json!("refuse");
    shop.send(1, "/mcp/prod", &[], &call).await;
    call["params"]["requestState"] = json!("asked");
    let response = shop.send(0, "/mcp/prod", &[], &call).await;
    assert!(response.contains("waits for approval"), "{response}");
}
