//! Signing in and out, and the checks that keep other sites and other ports away from a session.

use std::fs;

use assent_console::limits::{BODY_BYTES_MAX, SESSIONS_PER_CREDENTIAL_MAX, SIGN_IN_BURST};
use assent_sdk::v1;
use assent_testkit::ports;
use reqwest::Method;
use serde_json::json;

use crate::harness::{Browser, Reply, World, deadline, eventually};

async fn signed_out(browser: &Browser) {
    eventually(|| async { (browser.get("/api/approvals").await.error() == (401, "signed_out")).then_some(()) }).await;
}

async fn revoke(world: &World, name: &str) {
    let request = v1::RevokeCredentialRequest { tenant: "acme".into(), name: name.into(), ..Default::default() };
    world.client("operator").revoke_credential(request, deadline()).await.unwrap();
}

#[tokio::test]
async fn a_session_needs_both_secrets_and_ends_with_sign_out_revocation_or_expiry() {
    let mut world = World::start().await;
    let reply = world.visitor().post("/api/session", json!({"token": format!(" {}\n", world.token("approver"))})).await;
    assert_eq!([&reply.json["role"], &reply.json["subject"], &reply.json["tenant"]], ["approver", "ada", "acme"]);
    let cookie = reply.header("set-cookie");
    assert!(cookie.contains("; HttpOnly; SameSite=Strict") && !cookie.contains("Secure"), "{cookie}");
    assert!(!format!("{cookie}{}", reply.text).contains(&world.token("approver")));

    let (ada, alan) = (world.sign_in("approver").await, world.sign_in("admin").await);
    assert_eq!(ada.get("/api/approvals").await.status, 200);
    for half in [Browser { key: alan.key.clone(), ..ada.clone() }, Browser { cookie: String::new(), ..ada.clone() }] {
        assert_eq!(half.get("/api/approvals").await.error(), (401, "signed_out"));
    }
    let download = ada.http.get(format!("{}/api/approvals?key={}", ada.url, ada.key)).header("cookie", &ada.cookie);
    assert_eq!(Reply::to(download).await.status, 200);
    assert_eq!(Reply::to(ada.request(Method::DELETE, "/api/session")).await.status, 200);
    assert_eq!(ada.get("/api/session").await.status, 401);

    revoke(&world, "admin").await;
    assert_eq!(alan.get("/api/session").await.status, 401);
    let again = world.visitor().post("/api/session", json!({"token": world.token("admin")})).await;
    assert_eq!(again.error(), (401, "bad_token"));

    let (oldest, other) = (world.sign_in("auditor").await, world.sign_in("approver").await);
    for _ in 0..SESSIONS_PER_CREDENTIAL_MAX {
        world.sign_in("auditor").await;
    }
    assert_eq!((oldest.get("/api/session").await.status, other.get("/api/session").await.status), (401, 200));
    let log = fs::read_to_string(world.dir.path().join("console.log")).unwrap();
    assert!(log.contains("signed in") && !log.contains(&world.token("auditor")) && !log.contains(&other.key), "{log}");

    world.start_console(&["--session-lifetime", "1s"]).await;
    signed_out(&world.sign_in("approver").await).await;
}

/// A browser's request to another process. `Host` stays the same, as behind a proxy, because the cookie's name has the port.
async fn status_at(url: &str, browser: &Browser, method: Method) -> u16 {
    let request = Browser { url: url.to_owned(), ..browser.clone() }.request(method, "/api/session");
    Reply::to(request.header("host", browser.url.trim_start_matches("http://"))).await.status
}

#[tokio::test]
async fn stored_sessions_are_encrypted_and_outlast_a_restart_unless_they_have_ended() {
    let mut world = World::start().await;
    let (ada, alan, otto) =
        (world.sign_in("approver").await, world.sign_in("admin").await, world.sign_in("other-admin").await);
    assert_eq!(status_at(&world.url, &otto, Method::DELETE).await, 200);
    world.stop_console().await;
    let directory = world.dir.path().join("console/sessions");
    let files = || fs::read_dir(&directory).unwrap().map(|entry| entry.unwrap().path());
    let stored: String =
        files().map(|file| format!("{file:?}{}", String::from_utf8_lossy(&fs::read(&file).unwrap()))).collect();
    assert_eq!(stored.matches(".session").count(), 2);
    for secret in [&world.token("approver"), &ada.key, ada.cookie.split_once('=').unwrap().1, "approver"] {
        assert!(!stored.contains(secret));
    }
    revoke(&world, "admin").await;

    world.start_console(&[]).await;
    let mixed = Browser { key: alan.key.clone(), ..ada.clone() };
    for (browser, status) in [(&mixed, 401), (&ada, 200), (&mixed, 401), (&alan, 401), (&otto, 401)] {
        assert_eq!(status_at(&world.url, browser, Method::GET).await, status);
    }
    let damaged = world.sign_in("auditor").await;
    let newest = files().max_by_key(|file| file.metadata().unwrap().modified().unwrap()).unwrap();
    fs::write(&newest, &fs::read(&newest).unwrap()[..60]).unwrap();
    world.start_console(&[]).await;
    assert_eq!(status_at(&world.url, &damaged, Method::GET).await, 401);
    world.start_console(&["--session-lifetime", "1s"]).await;
    eventually(|| async { (status_at(&world.url, &ada, Method::GET).await == 401).then_some(()) }).await;
}

#[tokio::test]
async fn signing_out_on_one_replica_ends_the_session_and_its_stream_on_the_other() {
    let flags = ["--shared-dir", "shared"];
    let world = World::with_flags(&flags).await;
    let (_replica, url) = world.start_replica(&flags).await;
    let (ada, otto) = (world.sign_in("approver").await, world.sign_in("other-admin").await);
    let stream = ada.request(Method::GET, "/api/events").send().await.unwrap();
    assert_eq!(status_at(&url, &ada, Method::GET).await, 200);
    assert_eq!(status_at(&url, &ada, Method::DELETE).await, 200);
    assert!(stream.text().await.unwrap().contains("event: signed_out"));
    assert_eq!(status_at(&url, &otto, Method::GET).await, 200);
    assert_eq!(status_at(&world.url, &otto, Method::DELETE).await, 200);
    assert_eq!((status_at(&url, &otto, Method::GET).await, ada.get("/api/approvals").await.status), (401, 401));
}

#[tokio::test]
async fn under_a_path_the_page_and_the_cookie_name_it() {
    let mut world = World::without_console().await;
    for wrong in
        ["https://example.com/a;b", "https://example.com/a//b", "https://example.com/a?b", "https://me@example.com/a"]
    {
        assert_eq!(world.command(&["--public-url", wrong]).output().unwrap().status.code(), Some(2), "{wrong}");
    }
    let listen = format!("127.0.0.1:{}", ports::free(1).unwrap()[0]);
    world.start_console(&["--listen", &listen, "--public-url", "https://example.com/approvals/"]).await;
    assert_eq!(world.url, "https://example.com/approvals");
    let proxy = Browser { url: format!("http://{listen}"), ..world.visitor() };
    for page in ["/approvals", "/approvals?a=b", "/approvals/approvals/1", "/runs"] {
        let reply = proxy.get(page).await;
        assert!(reply.status == 200 && reply.text.contains(r#"src="/approvals/assets/app.js""#), "{page}");
    }
    assert_eq!((proxy.get("/approvalsx").await.status, proxy.get("/healthz").await.status), (404, 200));
    let request = |origin| {
        let request = proxy.request(Method::POST, "/approvals/api/session").header("host", "example.com");
        Reply::to(request.header("origin", origin).body(json!({"token": world.token("admin")}).to_string()))
    };
    assert_eq!(request("https://other.example").await.error(), (403, "cross_site"));
    let reply = request("https://example.com").await;
    let cookie = reply.header("set-cookie");
    assert!(cookie.starts_with("__Secure-") && cookie.contains("; Path=/approvals/api; Secure;"), "{reply:?}");
}

#[tokio::test]
async fn a_link_signs_in_once_and_a_second_start_hands_out_another() {
    let flags = ["--sign-in", "keys/admin.token", "--sign-in", "keys/approver.token"];
    let world = World::with_flags(&flags).await;
    let link = eventually(|| async { world.printed("Sign in: ") }).await;
    let (page, code) = link.split_once('#').unwrap();
    assert_eq!(page, format!("{}/sign-in", world.url));
    let browser = world.sign_in_with(json!({"code": code})).await;
    assert_eq!(browser.get("/api/session").await.json["roles"], json!(["tenant-admin", "approver"]));
    assert_eq!(world.visitor().post("/api/session", json!({"code": code})).await.error(), (401, "bad_link"));

    let second = String::from_utf8(world.command(&flags).output().unwrap().stdout).unwrap();
    assert!(second.starts_with(&format!("Console: {}\n", world.url)), "{second}");
    world.sign_in_with(json!({"code": second.trim().split_once('#').unwrap().1})).await;
    let third = world.command(&[]).output().unwrap();
    assert!(String::from_utf8_lossy(&third.stderr).contains("another console uses this directory"));

    // The listing uses the first credential, so only the console's own check notices this.
    revoke(&world, "approver").await;
    signed_out(&browser).await;
}

#[tokio::test]
async fn other_hosts_sites_and_oversized_or_repeated_attempts_are_refused() {
    let world = World::start().await;
    let admin = world.sign_in("admin").await;
    let page = admin.get("/runs/a%2Fb").await;
    assert!(
        page.status == 200
            && page.header("content-security-policy").starts_with("default-src 'none'; script-src 'self';")
    );
    assert_eq!(admin.get("/api/session").await.header("cache-control"), "no-store");
    for absent in ["/nothing", "/api/nothing", "/assets/tsconfig.json", "/assets/..%2FCargo.toml", "/demo"] {
        assert_eq!(admin.get(absent).await.status, 404, "{absent}");
    }
    let with = |path, name, value| Reply::to(admin.request(Method::GET, path).header(name, value));
    assert_eq!(with("/api/session", "host", "rebound.example").await.error(), (421, "wrong_host"));
    assert_eq!(with("/healthz", "host", "pod.example").await.text, "ok\n");
    assert_eq!(with("/api/session", "sec-fetch-site", "same-site").await.error(), (403, "cross_site"));
    assert_eq!(with("/approvals", "sec-fetch-site", "cross-site").await.status, 200);

    let engage = json!({"target": "tenant", "engaged": true}).to_string();
    let post = || admin.request(Method::POST, "/api/kill-switches").body(engage.clone());
    let form = admin.http.post(format!("{}/api/kill-switches?key={}", admin.url, admin.key)).body(engage.clone());
    for forged in [
        post().header("origin", "http://127.0.0.1:1"),
        post().header("origin", "null"),
        form.header("cookie", &admin.cookie),
    ] {
        assert_eq!(Reply::to(forged).await.error(), (403, "cross_site"));
    }
    let large = admin.post("/api/kill-switches", json!({"reason": "x".repeat(BODY_BYTES_MAX)})).await;
    assert_eq!(large.error(), (413, "too_large"));
    assert_eq!(admin.get("/api/kill-switches").await.json["switches"], json!([]));
    assert_eq!(Reply::to(post().header("origin", &admin.url)).await.status, 200);

    let (visitor, mut failures) = (world.visitor(), 0);
    assert_eq!(visitor.post("/api/session", json!({"token": "x".repeat(2000)})).await.status, 413);
    while visitor.post("/api/session", json!({"token": "guess"})).await.error() != (429, "rate_limited") {
        failures += 1;
        assert!(failures < 10 * SIGN_IN_BURST);
    }
    assert!(failures >= SIGN_IN_BURST);
}

#[tokio::test]
async fn a_console_that_others_reach_needs_https_and_sets_a_secure_cookie() {
    let mut world = World::without_console().await;
    let refused = world.command(&["--public-url", "http://assent.example"]).output().unwrap();
    assert!(String::from_utf8_lossy(&refused.stderr).contains("use https"));

    let listen = format!("127.0.0.1:{}", ports::free(1).unwrap()[0]);
    world.start_console(&["--listen", &listen, "--public-url", "https://assent.example"]).await;
    let proxy = Browser { url: format!("http://{listen}"), ..world.visitor() };
    let request = proxy.request(Method::POST, "/api/session").body(json!({"token": world.token("admin")}).to_string());
    let reply = Reply::to(request.header("host", "assent.example").header("origin", "https://assent.example")).await;
    let cookie = reply.header("set-cookie");
    assert!(cookie.starts_with("__Host-assent-console=") && cookie.contains("; Path=/; Secure;"), "{reply:?}");
    assert!(reply.header("strict-transport-security").starts_with("max-age="));

    world.start_console(&["--tls-cert", "keys/node-n1.pem", "--tls-key", "keys/node-n1.key"]).await;
    let ca = reqwest::Certificate::from_pem(&fs::read(world.cluster.keys_dir().join("ca.pem")).unwrap()).unwrap();
    let http = reqwest::Client::builder().no_proxy().tls_certs_only([ca]).build().unwrap();
    assert!(world.url.starts_with("https://"));
    assert_eq!(Browser { http, ..world.visitor() }.get("/api/about").await.json, json!({"demo": false}));
}

#[tokio::test]
async fn an_outage_suspends_a_session_without_ending_it() {
    let mut world = World::start().await;
    let operator = world.sign_in("operator").await;
    world.cluster.kill(0).unwrap();
    let (refused, cluster, session) = tokio::join!(
        operator.get("/api/approvals?tenant=acme"),
        operator.get("/api/cluster"),
        operator.get("/api/session")
    );
    assert_eq!((refused.error(), session.status), ((503, "unavailable"), 200));
    assert!(cluster.text.contains("check that the nodes are running"), "{}", cluster.text);
    assert_eq!(operator.get("/healthz").await.status, 200);
    world.cluster.start(0).unwrap();
    eventually(|| async { (operator.get("/api/approvals?tenant=acme").await.status == 200).then_some(()) }).await;
}
