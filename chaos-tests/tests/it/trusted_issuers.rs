//! Invariant: a node exchanges only valid tokens of trusted issuers, and a credential needs its issuer only to be renewed.

mod declared;
mod people;
mod provider;
mod staff;
mod svids;
mod userinfo;

use std::fs;
use std::time::Duration;

use assent_chaos_tests::support::commands::SUBJECT;
use assent_chaos_tests::support::real_cluster::{CALL_MAX, RealCluster, TENANT, allowed_call};
use assent_ledger::hash::sha256;
use assent_sdk::settings::Settings;
use assent_sdk::{Client, ClientError, Deadline, v1};
use aws_lc_rs::hmac;
use serde_json::{Value, json};

use super::recovery::{assent, done, refused};
use provider::{Key, Provider, base64, now};

const POD: &str = "system:serviceaccount:prod:mailer";

fn deadline() -> Deadline {
    Deadline::after(CALL_MAX)
}

fn exchange_request(token: &str) -> v1::ExchangeTokenRequest {
    let request_id = Client::request_id().unwrap();
    let token_hash = sha256(&[request_id.as_bytes()]).0.to_vec().into();
    let (tenant, identity_token) = (TENANT.into(), token.into());
    v1::ExchangeTokenRequest { request_id, tenant, identity_token, token_hash, ..Default::default() }
}

/// Polls until a condition holds.
async fn eventually(mut holds: impl AsyncFnMut() -> bool) {
    let deadline = Deadline::after(Duration::from_secs(60));
    while !holds().await {
        assert!(!deadline.has_passed(), "the condition did not come to hold");
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

/// A cluster whose tenant trusts an issuer that is shaped like Kubernetes.
struct Rig {
    real: RealCluster,
    provider: Provider,
    key: Key,
}

impl Rig {
    async fn start(name: &str, nodes: usize, settings: &str) -> Rig {
        Rig::start_at(None, name, nodes, settings).await
    }

    async fn start_at(version: Option<u32>, name: &str, nodes: usize, settings: &str) -> Rig {
        let key = Key::rsa();
        let provider = Provider::start(vec![key.jwk("one", "sig")]).await;
        let mut real = RealCluster::create(name, |spec| (spec.nodes, spec.kernel_version) = (nodes, version)).await;
        let url = &provider.url;
        let listed = format!(
            "\n[[issuer]]\nurl = '{url}'\n{settings}\n[[issuer]]\nurl = '{url}/elsewhere'\n[[issuer]]\nurl = '{url}/impostor'\n\
             [[issuer]]\nurl = '{url}/private'\ntenants = ['other']\n[[issuer]]\nurl = '{url}/moved'\n\
             [[issuer]]\nurl = 'spiffe://example.org'\nkeys_file = '../bundle.json'\n"
        );
        real.cluster.stop_all().await.unwrap();
        for node in 0..nodes {
            let edit = |text: String| text.replace("http_api = ", "client_certificates = false\nhttp_api = ") + &listed;
            real.cluster.edit_config(node, edit).unwrap();
        }
        real.cluster.start_all().unwrap();
        real.cluster.wait_ready().await.unwrap();
        let rig = Rig { real, provider, key };
        rig.assent(&format!("principal register {POD}")).await;
        rig.trust("").await;
        rig
    }

    async fn assent(&self, line: &str) -> String {
        done(assent(&self.real, &format!("{line} --tenant {TENANT}")).await)
    }

    async fn trust(&self, more: &str) {
        let terms = "--audience assent --subject system:serviceaccount:prod:* --require /kubernetes.io/namespace=prod \
                     --record namespace=/kubernetes.io/namespace --record groups";
        self.assent(&format!("issuer set k8s --url {} {terms}{more}", self.provider.url)).await;
    }

    /// A service-account token's claims with some changed; `null` removes one.
    fn claims(&self, changes: Value) -> Value {
        let mut claims = json!({
            "iss": self.provider.url, "sub": POD, "aud": ["assent"], "exp": now() + 600, "iat": now(), "nbf": now(),
            "kubernetes.io": {"namespace": "prod", "pod": {"name": "mailer-1"}},
        });
        let Value::Object(changes) = changes else { panic!("an object") };
        claims.as_object_mut().unwrap().extend(changes);
        claims.as_object_mut().unwrap().retain(|_, value| !value.is_null());
        claims
    }

    fn token(&self, changes: Value) -> String {
        self.key.sign(&json!({"alg": "RS256", "kid": "one"}), &self.claims(changes))
    }

    async fn send(&self, request: v1::ExchangeTokenRequest) -> Result<v1::ExchangeTokenResponse, ClientError> {
        self.real.cluster.client().unwrap().exchange_token(request, Deadline::after(Duration::from_secs(4))).await
    }

    async fn exchange_as(&self, token: &str, role: &str) -> Result<v1::ExchangeTokenResponse, ClientError> {
        self.send(v1::ExchangeTokenRequest { role: role.into(), ..exchange_request(token) }).await
    }

    async fn exchange(&self, token: &str) -> Result<v1::ExchangeTokenResponse, ClientError> {
        self.exchange_as(token, "").await
    }

    /// Replaces the token file in one step, as the kubelet does.
    fn project(&self, token: &str) {
        fs::write(self.real.dir().join("jwt.new"), format!("{token}\r\n")).unwrap();
        fs::rename(self.real.dir().join("jwt.new"), self.real.dir().join("jwt")).unwrap();
    }

    /// A workload's client, which has no certificate and no token of Assent.
    fn workload(&self) -> Client {
        let endpoints: Vec<String> = self.real.cluster.nodes().iter().map(|node| node.endpoint()).collect();
        let config = format!(
            "endpoints = {endpoints:?}\nca = 'keys/ca.pem'\nroot_key = 'keys/root.pub'\norigin = 'assent.test/chaos'\n\
             tenant = '{TENANT}'\nidentity_token_file = 'jwt'\n"
        );
        fs::write(self.real.dir().join("pod.toml"), config).unwrap();
        Settings::read(&self.real.dir().join("pod.toml")).unwrap().client().unwrap()
    }

    async fn entries(&self, kind: &str) -> Vec<Value> {
        let request = v1::EntriesRequest { tenant: TENANT.into(), r#type: kind.into(), ..Default::default() };
        let (mut entries, mut all) =
            (self.real.cluster.client().unwrap().entries(request, deadline()).await.unwrap(), Vec::new());
        while let Some(record) = entries.next().await.unwrap() {
            all.push(serde_json::from_slice::<Value>(&record.leaf).unwrap()["body"].take());
        }
        all
    }
}

fn bad_tokens(rig: &Rig) -> Vec<(&'static str, String, &'static str)> {
    let good = rig.claims(json!({}));
    let unsigned = |header: Value| format!("{}.{}", base64(header.to_string()), base64(good.to_string()));
    let confused = unsigned(json!({"alg": "HS256", "kid": "one"}));
    let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, rig.key.public()), confused.as_bytes());
    let (stranger, curve) = (Key::rsa(), Key::ecdsa());
    let header = json!({"alg": "RS256", "kid": "one"});
    let repeated = good.to_string().replacen('{', r#"{"sub":"other","#, 1);
    let own_key = json!({"alg": "RS256", "jwk": stranger.jwk("one", "sig")});
    let token = |changes| rig.token(changes);
    vec![
        ("alg: none", unsigned(json!({"alg": "none"})) + ".", r#"algorithm "none" is not accepted"#),
        ("public key as HMAC secret", format!("{confused}.{}", base64(tag)), r#"algorithm "HS256" is not accepted"#),
        (
            "algorithm of another key type",
            curve.sign(&json!({"alg": "ES256", "kid": "one"}), &good),
            "does not fit the issuer's key",
        ),
        ("another key under a known id", stranger.sign(&header, &good), "signature is not valid"),
        ("key in the header", stranger.sign(&own_key, &good), "signature is not valid"),
        ("no signature", unsigned(header.clone()) + ".", "signature is not valid"),
        ("unknown key", stranger.sign(&json!({"alg": "RS256", "kid": "two"}), &good), r#"no signing key "two""#),
        ("critical extension", rig.key.sign(&json!({"alg": "RS256", "crit": ["b64"]}), &good), "critical extensions"),
        ("repeated claim", rig.key.sign(&header, &repeated), "unique members"),
        (
            "wrong issuer",
            token(json!({"iss": format!("{}/other", rig.provider.url)})),
            "does not trust the token's issuer",
        ),
        ("no issuer", token(json!({"iss": null})), "(no iss)"),
        ("wrong audience", token(json!({"aud": "vault"})), r#"audience does not include "assent""#),
        ("no audience", token(json!({"aud": null})), "audience does not include"),
        ("expired", token(json!({"exp": now() - 1})), "the token expired at"),
        ("no expiry", token(json!({"exp": null})), "has no expiry"),
        ("expiry as text", token(json!({"exp": "99999999999"})), "exp is not a number"),
        ("not yet valid", token(json!({"nbf": now() + 3_600})), "not valid before"),
        (
            "another namespace",
            token(json!({"sub": "system:serviceaccount:dev:mailer"})),
            "dev:mailer\" is not accepted",
        ),
        (
            "wrong required claim",
            token(json!({"kubernetes.io": {"namespace": "dev"}})),
            "claim /kubernetes.io/namespace",
        ),
        ("unregistered subject", token(json!({"sub": format!("{POD}2")})), "mailer2 is not a registered principal"),
        ("too many values", token(json!({"groups": vec!["g"; 40]})), "a list of at most 32"),
        ("oversized", token(json!({"padding": "x".repeat(16 << 10)})), "the limit is 16384"),
        ("not a JWT", "0".repeat(64), "not a signed JWT"),
    ]
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_bad_token_is_refused_with_its_cause() {
    let rig = Rig::start("bad-tokens", 1, "").await;
    for (name, token, cause) in bad_tokens(&rig) {
        let error = rig.exchange(&token).await.expect_err(name);
        println!("{name:30} {error}");
        assert!(matches!(error, ClientError::Refused { .. }) && error.to_string().contains(cause), "{name}: {error}");
    }
    assert_eq!(rig.entries("assent.credential.exchanged").await, [Value::Null; 0]);

    // Negative control, and a rotation: the first token of a new key makes the node fetch the set, which no longer has the old key.
    let (good, old) = (rig.claims(json!({})), rig.token(json!({})));
    assert_eq!(rig.exchange(&old).await.unwrap().subject, POD);
    let keys = [("PS256", Key::rsa()), ("ES256", Key::ecdsa()), ("EdDSA", Key::ed25519())];
    rig.provider
        .publish(keys.iter().map(|(alg, key)| key.jwk(alg, "sig")).chain([rig.key.jwk("one", "enc")]).collect());
    for (alg, key) in &keys {
        rig.exchange(&key.sign(&json!({"alg": alg, "kid": alg}), &good)).await.unwrap();
    }
    let error = rig.exchange(&old).await.unwrap_err().to_string();
    println!("{:30} {error}", "rotated key");
    assert!(error.contains("may have been rotated out"), "{error}");
    assert!(!rig.real.log_of(0).contains(old.rsplit('.').next().unwrap()));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_contact_only_what_the_operator_lists() {
    let rig = Rig::start("listed-issuers", 1, "").await;
    let set = |path: &str| format!("issuer set {path} --url {}/{path} --audience assent --subject *", rig.provider.url);
    for path in ["unlisted", "private"] {
        refused(&assent(&rig.real, &format!("{} --tenant {TENANT}", set(path))).await, "does not list the issuer");
    }
    for (path, cause) in [("elsewhere", "on another origin"), ("impostor", "names another issuer")] {
        rig.assent(&set(path)).await;
        let token = rig.token(json!({"iss": format!("{}/{path}", rig.provider.url)}));
        eventually(async || rig.exchange(&token).await.unwrap_err().to_string().contains(cause)).await;
    }
    assert!(rig.assent("issuer list").await.contains("system:serviceaccount:prod:*"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_jwt_svid_needs_its_trust_domains_key_and_groups_map_to_roles() {
    let rig = Rig::start("svid", 1, "").await;
    let (key, x509) = (Key::ecdsa(), Key::ecdsa());
    let bundle = json!({"keys": [x509.jwk("ca", "x509-svid"), key.jwk("svid", "jwt-svid")], "spiffe_sequence": 1});
    fs::write(rig.real.dir().join("bundle.json"), format!("\u{feff}{bundle}")).unwrap();
    rig.assent("issuer set spire --url spiffe://example.org --audience assent --subject spiffe:* --role auditor").await;
    let svid = |key: &Key, sub: &str| {
        key.sign(&json!({"alg": "ES256"}), &json!({"sub": sub, "aud": "assent", "exp": now() + 60}))
    };
    let id = "spiffe://example.org/audit";
    let exchanged = rig.exchange(&svid(&key, id)).await.unwrap();
    assert_eq!([&exchanged.subject, &exchanged.role, &exchanged.issuer], [id, "auditor", "spire"]);
    assert!(exchanged.expires_in_ms <= 60_000, "it ends with its token");
    for bad in [svid(&x509, id), svid(&key, "spiffe://example.org.evil/audit"), rig.token(json!({"sub": id}))] {
        assert!(matches!(rig.exchange(&bad).await, Err(ClientError::Refused { .. })));
    }

    let roles = "--role approver:groups=finance --role auditor:groups=audit-*";
    rig.assent(&format!(
        "issuer set staff --url {} --audience console --subject * --subject-prefix staff: {roles}",
        rig.provider.url
    ))
    .await;
    let person = |groups: Value| rig.token(json!({"aud": "console", "sub": "1234", "groups": groups}));
    let both = person(json!(["audit-eu", "finance"]));
    for (requested, role) in [("", "approver"), ("auditor", "auditor")] {
        let exchanged = rig.exchange_as(&both, requested).await.unwrap();
        assert_eq!([exchanged.subject, exchanged.role], ["staff:1234", role]);
    }
    assert!(rig.exchange_as(&both, "tenant-admin").await.unwrap_err().to_string().contains("does not get the role"));
    assert!(rig.exchange(&person(json!(["sales"]))).await.unwrap_err().to_string().contains("gets no role"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_exchange_counts_against_its_tenants_quotas() {
    let rig = Rig::start("issuers-quota", 1, "").await;
    let token = rig.token(json!({}));
    done(assent(&rig.real, &format!("tenant quota {TENANT} --credentials 2")).await);
    rig.exchange(&token).await.unwrap();
    let error = rig.exchange(&token).await.unwrap_err();
    assert!(error.is_quota_exceeded() && error.to_string().contains("credentials (limit 2)"), "{error}");
}

async fn credential_of(client: &Client) -> Result<String, ClientError> {
    client.whoami(deadline()).await.map(|caller| caller.name)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_workload_with_only_its_token_is_recorded_and_survives_its_issuer() {
    let rig = Rig::start("workload", 3, "refresh_seconds = 1\nstale_seconds = 0").await;
    let policy =
        "{name: pods, version: 1, tools: [{name: crm.read, class: crm, action: read, inputs: {n: {type: integer}}}],
        principals: [{subject: '*', capabilities: [{class: crm, actions: [read]}]}],
        rules: [{id: prod, match: {issuer: k8s, claims: {namespace: prod}}, decision: allow}]}";
    fs::write(rig.real.dir().join("pods.yaml"), policy).unwrap();
    rig.assent(&format!("policy activate pods.yaml --environment {}", allowed_call(0).environment)).await;
    let call = |subject: &str| v1::EvaluateRequest { subject: subject.into(), ..allowed_call(1) };
    let pod = rig.workload();
    let error = pod.evaluate(call(""), deadline()).await.unwrap_err();
    assert!(error.to_string().contains("cannot use the identity token") && !error.may_be_recorded(), "{error}");

    rig.project(&rig.token(json!({})));
    let calls = futures::future::join_all([(); 8].map(|()| pod.evaluate(call(""), deadline()))).await;
    assert!(calls.into_iter().all(|decision| decision.unwrap().is_allowed()));
    assert!(
        !rig.real.agent(TENANT).evaluate(call(POD), deadline()).await.unwrap().is_allowed(),
        "asserted, not verified"
    );
    let (exchanges, decisions) =
        (rig.entries("assent.credential.exchanged").await, rig.entries("dare.policy.decision").await);
    let identity = json!({"issuer": "k8s", "issuer_url": rig.provider.url, "credential": exchanges[0]["credential"],
        "claims": [{"name": "namespace", "value": "prod"}]});
    assert_eq!((exchanges.len(), &decisions[0]["effects"]["identity"]), (1, &identity));
    assert_eq!((&decisions[8]["attested"], &decisions[8]["effects"]["identity"]), (&json!(false), &Value::Null));

    // The command line, by its configuration and by an explicit exchange.
    let whoami = ["--config", "pod.toml", "run", "list"];
    done(rig.real.cluster.commands().output(assent_testkit::commands::Program::Assent, &whoami).await.unwrap());
    assert!(rig.assent("credential exchange jwt --out pod.token").await.contains("is agent by issuer k8s"));

    rig.provider.go_away();
    eventually(async || {
        rig.exchange(&rig.token(json!({}))).await.is_err_and(|e| e.to_string().contains("ISSUER_UNAVAILABLE"))
    })
    .await;
    assert!(pod.evaluate(call(""), deadline()).await.unwrap().is_allowed());
    rig.assent("--token-file pod.token run list").await;
    rig.assent("issuer remove k8s").await;
    refused(&assent(&rig.real, "--token-file pod.token run list").await, "issuer was changed or removed");
    assert!(pod.evaluate(call(""), deadline()).await.unwrap_err().to_string().contains("does not trust"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_client_renews_and_credentials_expire() {
    let rig = Rig::start("renewal", 1, "").await;
    rig.project(&rig.token(json!({})));
    let pod = rig.workload();
    let first = credential_of(&pod).await.unwrap();
    let follow = v1::EntriesRequest { r#type: "assent.run.opened".into(), follow: true, ..Default::default() };
    let mut runs = pod.entries(follow, deadline()).await.unwrap();

    // Changed terms end the credential. The client gets another without failing a call, and renews that one in turn.
    rig.trust(" --lifetime 4s").await;
    let second = credential_of(&pod).await.unwrap();
    assert_ne!(first, second);
    rig.project(&rig.token(json!({"groups": "rotated"})));
    eventually(async || credential_of(&pod).await.unwrap() != second).await;
    assert_eq!(rig.entries("assent.credential.exchanged").await.pop().unwrap()["claims"][1]["value"], "rotated");

    rig.assent("credential exchange jwt --out pod.token").await;
    rig.assent("credential issue --name brief --role auditor --expires-in 4s --out brief.token").await;
    rig.assent("credential issue --name other --role auditor --out other.token").await;
    rig.assent("credential expire --name other --in 4s").await;
    for file in ["pod.token", "brief.token", "other.token"] {
        eventually(async || assent(&rig.real, &format!("--token-file {file} run list")).await.code != Some(0)).await;
    }
    refused(&assent(&rig.real, "--token-file brief.token run list").await, "the credential expired at");
    let expired = rig.assent("credential list --status expired").await;
    assert!(expired.contains("brief") && expired.contains("other") && !expired.contains("agents"), "{expired}");

    // The stream has outlived several credentials.
    rig.real.agent(TENANT).evaluate(allowed_call(1), deadline()).await.unwrap();
    assert!(String::from_utf8_lossy(&runs.next().await.unwrap().unwrap().leaf).contains(SUBJECT));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_token_file_that_is_being_rewritten_is_read_again() {
    let rig = Rig::start("rewritten", 1, "").await;
    rig.project("");
    let pod = rig.workload();
    let rewrite = async {
        tokio::time::sleep(Duration::from_millis(200)).await;
        rig.project(&rig.token(json!({})));
    };
    let (own, ()) = tokio::join!(pod.whoami(deadline()), rewrite);
    assert_eq!(own.unwrap().claims, [v1::Detail { name: "namespace".into(), value: "prod".into() }]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_quota_refuses_neither_an_admins_exchange_nor_the_one_that_an_outcome_needs() {
    let rig = Rig::start("issuers-quota", 1, "").await;
    rig.trust(" --role agent --role tenant-admin").await;
    let (token, agent) = (rig.token(json!({})), rig.real.agent(TENANT));
    let redeem = Some(v1::Redemption { request_id: Client::request_id().unwrap(), ..Default::default() });
    let call = agent.evaluate(v1::EvaluateRequest { redeem, ..allowed_call(0) }, deadline()).await.unwrap().response;
    crate::admission::set_quota(&rig.real, "requests_per_second", 0).await;
    rig.exchange_as(&token, "agent").await.unwrap();
    let (decision_id, status) = (call.decision_id, v1::Completion::Success.into());
    let outcome = v1::CompleteRequest { decision_id, seq: call.seq, status, ..Default::default() };
    agent.complete(outcome, deadline()).await.unwrap();
    assert!(rig.exchange_as(&token, "agent").await.unwrap_err().is_quota_exceeded());
    rig.exchange_as(&token, "tenant-admin").await.unwrap();
}
