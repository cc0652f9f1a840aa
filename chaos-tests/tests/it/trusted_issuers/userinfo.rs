//! UserInfo completes an accepted token of the same subject, and never overrides it.

use super::*;

const TERMS: &str = "--subject ada --userinfo --role approver:groups=leads --policy-role treasury:/realm/roles=pay";

async fn start(name: &str) -> Rig {
    let rig = Rig::start(name, 1, "token_file = '../keys.token'").await;
    fs::write(rig.real.dir().join("keys.token"), "for-the-keys").unwrap();
    rig.assent(&format!("issuer set staff --url {} --audience staff {TERMS}", rig.provider.url)).await;
    rig
}

fn request(rig: &Rig, changes: Value, access_token: &str) -> v1::ExchangeTokenRequest {
    let mut claims = json!({"aud": "staff", "sub": "ada"});
    claims.as_object_mut().unwrap().extend(changes.as_object().unwrap().clone());
    v1::ExchangeTokenRequest { access_token: access_token.into(), ..exchange_request(&rig.token(claims)) }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn userinfo_supplies_only_what_the_token_lacks() {
    let rig = start("userinfo").await;
    let info = json!({"sub": "ada", "groups": ["leads"], "realm": {"roles": ["pay"]}, "name": "Ada King",
        "email": "ada@x.example", "email_verified": true, "azp": "wiki", "preferred_username": "aking"});
    let access_token = base64(info.to_string());
    let at_hash = base64(&sha256(&[access_token.as_bytes()]).0[..16]);
    let first = request(&rig, json!({"at_hash": at_hash}), &access_token);
    let got = rig.send(first.clone()).await.unwrap();
    assert_eq!((got.roles, got.lacks_verified_email), (vec!["approver".to_owned()], false));
    assert!(rig.send(first).await.unwrap().command.unwrap().replayed);
    let entry = rig.entries("assent.credential.exchanged").await.remove(0);
    assert_eq!((&entry["policy_roles"], entry["aliases"].as_array().unwrap().len()), (&json!(["treasury"]), 3));
    assert_eq!(rig.display_name("ada").await, "Ada King");

    for (claims, expected) in [
        (json!({"email": "ada@x.example"}), "lacks=false"),
        (json!({"email": "ada@x.example", "email_verified": false}), "lacks=true"),
        (json!({"email": "boss@x.example"}), "lacks=true"),
    ] {
        let result = match rig.send(request(&rig, claims.clone(), &access_token)).await {
            Ok(got) => format!("lacks={}", got.lacks_verified_email),
            Err(error) => error.to_string(),
        };
        assert!(result.contains(expected), "{claims}: {result}");
    }
    // A token's `email_verified` says nothing about an address from UserInfo.
    let unverified = base64(json!({"sub": "ada", "groups": "leads", "email": "boss@x.example"}).to_string());
    let got = rig.send(request(&rig, json!({"email_verified": true}), &unverified)).await.unwrap();
    assert!(got.lacks_verified_email);
    // Last, because it ends the role.
    let error = rig.send(request(&rig, json!({"groups": ["sales"]}), &access_token)).await.unwrap_err();
    assert!(error.to_string().contains("its claim groups is \"sales\""), "{error}");

    assert_eq!(rig.provider.bearers("/keys"), ["for-the-keys"]);
    assert_eq!(rig.provider.bearers("/.well-known/openid-configuration"), ["for-the-keys", ""]);
    assert!(!rig.real.log_of(0).contains(&access_token));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_userinfo_failure_is_refused_with_its_cause_and_an_outage_is_retried() {
    let rig = start("userinfo-failures").await;
    let moved = format!("{}/moved", rig.provider.url);
    rig.assent(&format!("issuer set far --url {moved} --audience staff --subject-prefix far: {TERMS}")).await;
    let about = |subject: Value| base64(json!({"sub": subject, "groups": "leads"}).to_string());
    let (good, none) = (about(json!("ada")), || json!({}));
    let check = async |claims: Value, access_token: &str, cause: &str| {
        let error = rig.send(request(&rig, claims, access_token)).await.unwrap_err();
        assert!(matches!(error, ClientError::Refused { .. }) && error.to_string().contains(cause), "{cause}: {error}");
    };
    check(json!({"aud": "wiki"}), &good, "audience does not include").await;
    check(json!({"sub": "eve"}), &good, "is not accepted").await;
    check(json!({"iss": moved}), &good, "no userinfo_endpoint on the issuer's origin").await;
    check(none(), "", "needs an access token").await;
    check(json!({"at_hash": base64([0; 16])}), &good, "not issued with this ID token").await;
    check(none(), "two\r\nlines", "printable ASCII").await;
    assert_eq!(rig.provider.bearers("/userinfo"), [""; 0]);

    check(none(), &about(json!("eve")), "another subject (sub)").await;
    check(none(), &about(Value::Null), "another subject (sub)").await;
    check(none(), &base64("signed.user.info"), "not JSON").await;
    check(none(), "401", "returned 401").await;
    check(none(), "302", "returned 302").await;
    check(none(), "large", "longer than 262144 bytes").await;
    assert_eq!(rig.provider.bearers("/redirected"), [""; 0]);

    let once = rig.real.agent_without_retries(TENANT);
    let error = once.exchange_token(request(&rig, none(), "503"), deadline()).await.unwrap_err().to_string();
    assert!(error.contains("ISSUER_UNAVAILABLE") && error.contains("UserInfo: it returned 503"), "{error}");
    rig.send(request(&rig, none(), "502")).await.unwrap_err();
    assert!(rig.provider.bearers("/userinfo").iter().filter(|token| *token == "502").count() > 1);
    assert_eq!(rig.entries("assent.credential.exchanged").await, [Value::Null; 0]);
}
