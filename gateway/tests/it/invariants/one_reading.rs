//! Invariant: no tool, server or proxy can read a call differently from the policy.

use assent_sdk::v1;
use serde_json::json;

use super::clients::envoy::attribute_context::{HeaderMap, HttpRequest, RawHeader};
use super::clients::request;
use super::mcp_bridge::servers;
use super::rig::{Options, Rig};
use super::routes::{BRIDGED, Route, members, proxied};
use crate::until;

/// The rules name `amount` without needing it, so that only its ambiguity can stop a call.
const AMOUNT: &str = r#"
  - {id: body, match: {tool: http.request}, condition: "has(args.body.amount) && args.body.amount >= 1000", decision: deny}
  - {id: large, match: {}, condition: "has(args.amount) && args.amount >= 1000", decision: deny}"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn ambiguous_arguments_run_on_no_route() {
    let rig = Rig::start(Options {
        rules: AMOUNT,
        config: &servers(""),
        has_postgres: true,
        has_replicas: true,
        ..Options::default()
    })
    .await;
    let mut relay = rig.relay();
    for route in Route::all().into_iter().chain(BRIDGED) {
        // The gateway's own executors keep every digit.
        let keeps_digits = matches!(route, Route::Call(_) | Route::Envelope(_) | Route::McpOwn(_));
        for (more, may_run) in [
            (r#""amount":1000"#, false),
            (r#""amount":9999,"amount":1"#, false),
            (r#""amount":1,"\u0061mount":9999"#, false),
            (r#""amount":1,"Amount":9999"#, false),
            (r#""AMOUNT":9999"#, false),
            (r#""amount":1,"task":1,"tas\u212a":2"#, false),
            (r#""amount":1,"deep":{"a":1,"a":2}"#, false),
            (r#""amount":999.99999999999999999"#, keeps_digits),
            (r#""amount":1,"id":9007199254740993"#, keeps_digits),
            (r#""amount":999.99"#, true),
        ] {
            let before = rig.entries("dare.tool.request").await.len();
            let reply = rig.send(&mut relay, route, &format!("{{{},{more}}}", members("plain", "ok"))).await;
            let redeemed = rig.entries("dare.tool.request").await.len() - before;
            assert_eq!((reply.is_done, redeemed), (may_run, usize::from(may_run)), "{route:?} {more}: {reply:?}");
        }
    }
    assert_eq!(rig.upstream_saw("mcp tools/call"), 6);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_ambiguous_envelope_reaches_no_server() {
    let rig = Rig::start(Options::default()).await;
    let mut relay = rig.relay();
    let arguments = r#""arguments":{"name":"plain"}"#;
    for message in [
        request(1, "tools/call", &format!(r#"{{"name":"say","Name":"undeclared",{arguments}}}"#)),
        request(1, "tools/call", &format!(r#"{{"name":"undeclared","name":"say",{arguments}}}"#)),
        request(1, "tools/call", r#"{"name":"say","Arguments":{"name":"plain"}}"#),
        request(1, "TOOLS/CALL", &format!(r#"{{"name":"undeclared",{arguments}}}"#)),
        format!(
            r#"{{"jsonrpc":"2.0","id":1,"method":"ping","Method":"tools/call","params":{{"name":"undeclared",{arguments}}}}}"#
        ),
        format!(r#"{{"jsonrpc":"2.0","id":1,"Method":"tools/call","params":{{"name":"undeclared",{arguments}}}}}"#),
    ] {
        let (status, over_http) = rig.post("/mcp/t", message.clone()).await;
        for response in [over_http, rig.post("/mcp", message.replace("say", "t__say")).await.1, relay.ask(&message)] {
            assert!(
                status == 400 && response.contains("not forwarded") && response.contains(r#""id":1"#),
                "{message}: {response}"
            );
        }
    }
    let call = request(1, "tools/call", &format!(r#"{{"name":"say",{arguments}}}"#));
    let response = rig.request("/mcp/t", call).header("mcp-name", "undeclared").send().await.unwrap();
    assert_eq!((response.status().as_u16(), rig.upstream_saw("mcp tools/call")), (400, 0));
    for name in ["t__say", "http"] {
        let call = request(1, "tools/call", &format!(r#"{{"name":"{name}",{arguments}}}"#));
        assert_eq!(rig.request("/mcp", call).header("mcp-name", "say").send().await.unwrap().status(), 400);
    }

    for body in [r#"{"tool":"file","tool":"http"}"#, r#"{"tool":"http","Tool":"file"}"#] {
        assert_eq!(rig.post("/v1/call", body).await.0, 400, "{body}");
    }
    let denied = r#"{"input":{"tool":"undeclared"}}"#;
    for (path, status) in [("allow", 200), ("allow/", 200), ("allowed", 404), ("is_authorized", 404), ("deny", 404)] {
        let (found, body) = rig.post(&format!("/v1/data/authz/{path}"), denied).await;
        assert!(found == status && body.contains(r#""result":false"#), "{path}: {found} {body}");
    }
    assert_eq!(
        rig.post("/v1/data/a/allow", r#"{"input":{"tool":"undeclared","tool":"say"}}"#).await.1,
        r#"{"result":false}"#
    );

    let cut =
        RawHeader { key: "x-envoy-auth-partial-body".to_owned(), raw_value: b"true".to_vec(), ..RawHeader::default() };
    let cut = HttpRequest { header_map: Some(HeaderMap { headers: vec![cut] }), ..proxied("/pay", "{}") };
    for ambiguous in [cut, proxied("/x/../admin", "{}"), proxied("/%61dmin", "{}"), proxied("//admin", "{}")] {
        assert!(rig.envoy(ambiguous.clone()).await.is_err(), "{ambiguous:?}");
    }
    assert_eq!(rig.envoy(proxied("/admin", "{}")).await, Ok(()));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_policy_decides_the_file_that_is_opened() {
    let rules = r#"
  - {id: allowed, match: {tool: file, parameters: {path: {within: [/public]}}}, decision: allow}
  - {id: others, match: {tool: file}, decision: deny}
  - {id: denied, match: {tool: one, parameters: {path: {within: [/private]}}}, decision: deny}
  - {id: pattern, match: {tool: two, parameters: {path: {pattern: "^private/"}}}, decision: deny}"#;
    let config =
        "tools.one.file = { root = 'data', action = 'read' }\ntools.two.file = { root = 'data', action = 'read' }";
    let rig = Rig::start(Options { rules, config, ..Options::default() }).await;
    let root = rig.dir().canonicalize().unwrap().join("data");
    ["public", "private"].iter().for_each(|name| std::fs::create_dir(root.join(name)).unwrap());
    rig.store("public/a", "open").await;
    rig.store("private/pay", "salaries").await;
    std::os::unix::fs::symlink("../private", root.join("public/link")).unwrap();
    let real = |path: &str| root.join(path).display().to_string();
    for tool in ["file", "one", "two"] {
        for path in ["public/a", "/public/a", "./public/a", &real("public/a")] {
            assert_eq!(rig.call(tool, json!({"path": path})).await["output"], "open", "{tool} {path}");
        }
        for path in [
            "private/pay",
            "/private/pay",
            "./private/pay",
            "public/../private/pay",
            "public/link/pay",
            &real("private/pay"),
        ] {
            assert_eq!(rig.call(tool, json!({"path": path})).await["status"], "denied", "{tool} {path}");
        }
    }
    // The policy allows this spelling, and a token cannot be rewritten.
    let token = rig.token("two", r#"{"path":"./private/pay"}"#, "").await;
    let (status, text) = rig
        .post("/v1/call", json!({"tool": "two", "arguments": {"path": "./private/pay"}, "token": token}).to_string())
        .await;
    assert!(!token.is_empty() && status == 400 && text.contains("never rewritten"), "{text}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_policy_decides_the_url_that_is_requested() {
    let rules = r#"
  - {id: admin, match: {tool: one, parameters: {url: {pattern: "^http://[^/]+/admin"}}}, decision: deny}"#;
    let config =
        "tools.one.http.url = '{url}'\ntools.two.http = { url = '{url}', redirect_origins = ['http://UPSTREAM'] }";
    let rig = Rig::start(Options { rules, config, ..Options::default() }).await;
    let (by_address, by_name) =
        (format!("http://{}", rig.upstream), format!("http://{}", rig.upstream.replace("127.0.0.1", "localhost")));
    for path in ["/admin", "/x/../admin", "/%61dmin", "/x/%2e%2e/admin", "\\admin", "/x/..%2fadmin", "//admin"] {
        let answer = rig.call("one", json!({"url": format!("{by_address}{path}")})).await;
        assert!(answer["status"] != "done" && rig.upstream_saw("dmin") == 0, "{path}: {answer}");
    }
    let redirect = |from: &str| json!({"url": format!("{from}/moved?to={by_address}/target")});
    let answer = rig.call("one", redirect(&by_name)).await;
    assert_eq!((&answer["status"], rig.upstream_saw("GET /target")), (&json!("failed"), 0), "{answer}");
    assert_eq!(answer["output"]["headers"]["location"], format!("{by_address}/target"));
    assert_eq!(rig.call("one", redirect(&by_address)).await["status"], "done", "within the origin");
    assert_eq!(rig.call("two", redirect(&by_name)).await["status"], "done", "to an origin that is configured");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_other_spelling_of_a_parameter_passes_a_rule() {
    let rules = r#"
  - {id: amount, match: {}, condition: "has(args.amount) && args.amount > 100", decision: deny}
  - {id: user, match: {}, condition: "has(args.user_id) && args.user_id == 0", decision: escalate}
  - {id: member, match: {}, condition: "has(args.q) && has(args.q.user_id)", decision: deny}
  - {id: ids, match: {}, condition: "'ids[]' in args && 0 in args['ids[]']", decision: deny}
  - {id: other, match: {tool: few}, condition: "'ids[0]' in args", decision: deny}
  - {id: tags, match: {tool: three, parameters: {"tags[]": {in: [0]}}}, decision: deny}"#;
    let tools = "  - {name: closed, class: tools, action: do, schema: {properties: {name: {}, 'amount[]': {}}, additionalProperties: false}}
  - {name: few, class: tools, action: do, schema: {type: object, maxProperties: 2}}
  - {name: half, class: tools, action: do, schema: {properties: {p: {properties: {'a.b': {}}, additionalProperties: false}}}}\n";
    let config = "tools.closed.http = { url = 'http://UPSTREAM/say' }
        tools.few.http = { url = 'http://UPSTREAM/say' }
        tools.three.http = { url = 'http://UPSTREAM/say' }
        tools.half.http = { url = 'http://UPSTREAM/say', arguments = { name = 'query', p = { in = 'query', style = 'repeat', members = ['a.b'] }, q = { in = 'query', style = 'repeat' } } }
        tools.one.http = { url = 'http://UPSTREAM/say', arguments = { name = 'query', q = { in = 'query', style = 'repeat' } } }
        tools.two.http = { method = 'POST', url = 'http://UPSTREAM/say', headers.content-type = 'application/x-www-form-urlencoded' }";
    let rig = Rig::start(Options { rules, tools, config, ..Options::default() }).await;
    for (tool, members, runs) in [
        ("http", r#""amount[]":5000"#, false),
        ("http", r#""Amount[0]":[5000]"#, false),
        ("http", r#""amount[]":1,"amount":null"#, false),
        ("two", r#""amount[x]":5000"#, false),
        ("http", r#""user.id":0"#, false),
        ("http", r#""ids[0]":0"#, false),
        ("http", r#""ids":0"#, false),
        ("http", r#""ids.0":0"#, false),
        ("http", r#""ids.0":0,"ids[]":[1]"#, false),
        ("http", r#""amount.0":5000"#, false),
        ("http", r#""amount.x":5000"#, false),
        ("two", r#""amount.x.y":5000,"amount":null"#, false),
        ("http", r#""page.size":1,"page[size]":2"#, false),
        ("http", r#""amount":5,"amount.x":500"#, false),
        ("http", r#""Amount.x":500,"amount":5"#, false),
        ("two", r#""_amount":"on""#, false),
        ("http", r#""_user.id":"on""#, false),
        ("one", r#""q":{"_user_id":"on"}"#, false),
        ("http", r#""金额":5,"金额.x":500"#, false),
        ("http", r#""_page":2,"_amount":1,"amount":1,"_":1"#, true),
        ("http", r#""created":1,"created.before":2,"f.1.name":1,"f.2.name":1"#, true),
        ("two", r#""ids":[0],"ids[]":null"#, false),
        ("http", r#""ids":0,"ids[]":[1]"#, false),
        ("one", r#""q":{"user id":0}"#, false),
        ("http", r#""ids[]":[1,2],"filter[status]":"open","filter[owner]":"a","page.size":5,"amount":1"#, true),
        ("one", r#""q":{"page.size":5}"#, true),
        ("closed", r#""amount[]":5000"#, true),
        ("few", r#""amount[]":5000"#, false),
        ("half", r#""p":{"a.b":1},"q":{"user id":0}"#, false),
        ("half", r#""p":{"a.b":1},"q":{"page.size":5}"#, true),
        ("three", r#""tags":0"#, false),
    ] {
        let before = rig.upstream_saw(" /say");
        let response = rig.call(tool, format!(r#"{{"name":"plain",{members}}}"#)).await;
        let seen = (response["status"] == "done", rig.upstream_saw(" /say") > before);
        assert_eq!(seen, (runs, runs), "{members}: {response}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_other_spelling_of_a_parameter_passes_rego() {
    // The second policy computes its names, so that no name with another reading is safe.
    for (condition, knows_names) in
        [("input.args.amount == 500", true), (r#"some name in ["amount"]; input.args[name] == 500"#, false)]
    {
        let module = format!("package assent\ndefault decision := true\ndecision := false if {{ {condition} }}\n");
        let policy = &format!("rego: {{modules: [{{file: p.rego, source: {module:?}}}]}}");
        let config =
            "tools.one.http = { url = 'http://UPSTREAM/say', arguments = { name = 'query', 'page.size' = 'query' } }";
        let rig = Rig::start(Options { policy, config, ..Options::default() }).await;
        for (tool, members, runs) in [
            ("http", r#""amount":500"#, false),
            ("http", r#""amount":"500""#, false),
            ("http", r#""amount":[5,500]"#, false),
            ("http", r#""Amount":500"#, false),
            ("http", r#""amount":["5"]"#, true),
            ("http", r#""amount":5,"amount.x":500"#, false),
            ("http", r#""amount[0]":5,"amount[1]":500"#, false),
            ("http", r#""_amount":"on""#, false),
            ("http", r#""amount":5,"page":2"#, true),
            ("http", r#""amount":5,"page.size":2,"_sort":"a""#, knows_names),
            ("one", r#""page.size":2"#, true),
        ] {
            let before = rig.upstream_saw(" /say");
            let response = rig.call(tool, format!(r#"{{"name":"plain",{members}}}"#)).await;
            let seen = (response["status"] == "done", rig.upstream_saw(" /say") > before);
            assert_eq!(seen, (runs, runs), "{condition}, {members}: {response}");
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_closed_schema_hides_no_parameter_from_the_baseline() {
    let tools = "  - {name: closed, class: tools, action: do, schema: {properties: {name: {}, 'amount[]': {}, _amount: {}, 'page.size': {}}, additionalProperties: false}}\n";
    let config = "tools.closed.http = { url = 'http://UPSTREAM/say' }";
    let rig = Rig::start(Options { tools, config, ..Options::default() }).await;
    let source = "name: base\nversion: 1\nrules: [{id: large, match: {}, condition: 'has(args.amount) && args.amount > 100', decision: deny}]";
    let (operator, tenant) = (rig.cluster.client().unwrap(), || "-".to_owned());
    let offer = v1::OfferBundleRequest { tenant: tenant(), source: source.into(), ..Default::default() };
    let (bundle_hash, environment) = (operator.offer_bundle(offer, until()).await.unwrap().bundle_hash, "prod".into());
    let activate = v1::ActivateBundleRequest { tenant: tenant(), environment, bundle_hash, ..Default::default() };
    operator.activate_bundle(activate, until()).await.unwrap();
    for (name, runs) in [("amount[]", false), ("_amount", false), ("page.size", true)] {
        let response = rig.call("closed", json!({"name": "plain", name: 500})).await;
        assert_eq!(response.to_string().contains("under another name"), !runs, "{response}");
        assert_eq!((response["status"] == "done", rig.upstream_saw(" /say")), (runs, usize::from(runs)), "{response}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_dry_run_that_exceeds_a_limit_clears_no_name() {
    let config = "tools.one.http = { method = 'POST', url = 'http://UPSTREAM/say', arguments = { q = { in = 'query', style = 'repeat' }, pad = 'none' } }";
    let rig = Rig::start(Options { config, ..Options::default() }).await;
    // The kernel accepts 65,536 values.
    let mut responses = String::new();
    for zeros in 65_531..65_535 {
        responses += &rig.call("one", json!({"q": {"amount[]": 9_999}, "pad": vec![0; zeros]})).await.to_string();
    }
    assert!(responses.contains("a dry run got INPUTS_NOT_JSON") && rig.upstream_saw(" /say") == 0, "{responses}");
}
