//! An unverified e-mail address grants nothing, and a person's token must have been issued to Assent.

use super::*;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_verified_addresses_grant_and_only_for_the_right_client() {
    let rig = Rig::start("people", 1, "").await;
    for (name, terms) in [
        ("named", "--subject-claim email --role approver"),
        ("mapped", "--role tenant-admin:email=A+b@x.example --role approver"),
        ("required", "--require /email=A+* --role approver"),
        ("entra", "--trusted-email-claim upn --role approver:groups=leads"),
    ] {
        rig.assent(&format!("issuer set {name} --url {} --audience {name} --subject * {terms}", rig.provider.url))
            .await;
    }
    for (audience, mut claims, expected) in [
        ("named", json!({"email_verified": true}), "a#2Bb@x.example approver lacks=false"),
        ("named", json!({"email_verified": false}), "email is not verified"),
        ("named", json!({}), "email is not verified"),
        ("required", json!({}), "email is not verified"),
        ("mapped", json!({"email_verified": "true", "azp": "mapped"}), "auth0#7C1 tenant-admin lacks=false"),
        ("mapped", json!({"email_verified": "false"}), "auth0#7C1 approver lacks=true"),
        ("mapped", json!({"azp": "wiki"}), "issued to another client (azp)"),
        ("entra", json!({"upn": "a@x.example", "groups": ["leads"]}), "approver lacks=false"),
        ("entra", json!({"groups": ["Leads"]}), "its claim groups is \"Leads\""),
        ("entra", json!({"_claim_names": {"groups": "src1"}}), "left out the groups"),
    ] {
        for (name, value) in [("aud", audience), ("sub", "auth0|1"), ("email", "A+b@x.example")] {
            claims[name] = json!(value);
        }
        let result = match rig.exchange(&rig.token(claims.clone())).await {
            Ok(got) => format!("{} {} lacks={}", got.subject, got.role, got.lacks_verified_email),
            Err(error) => error.to_string(),
        };
        assert!(result.contains(expected), "{claims}: {result}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_disabled_admin_cannot_enable_themselves() {
    let rig = Rig::start("leaver", 1, "").await;
    rig.assent(&format!(
        "issuer set staff --url {} --audience staff --subject eve --role tenant-admin",
        rig.provider.url
    ))
    .await;
    rig.project(&rig.token(json!({"aud": "staff", "sub": "eve"})));
    let eve = rig.workload();
    assert_eq!(eve.whoami(deadline()).await.unwrap().role, "tenant-admin");
    rig.assent("principal register eve").await;
    rig.assent("principal disable eve").await;
    let request = v1::EnablePrincipalRequest { tenant: TENANT.into(), subject: "eve".into(), ..Default::default() };
    let error = eve.enable_principal(request, deadline()).await.unwrap_err();
    assert!(error.to_string().contains("disabled"), "{error}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_audience_may_be_in_another_claim() {
    let rig = Rig::start("audience-claim", 1, "").await;
    let terms = "--audience app --audience-claim client_id --subject * --role auditor";
    rig.assent(&format!("issuer set pool --url {} {terms}", rig.provider.url)).await;
    for (claims, expected) in [
        (json!({"aud": null, "client_id": "app"}), "pool"),
        (json!({"aud": "app"}), r#"does not include "app" (client_id)"#),
        (json!({"aud": "app", "client_id": "wiki"}), r#"does not include "app" (client_id)"#),
        (json!({"aud": null, "client_id": "app", "azp": "wiki"}), "issued to another client (azp)"),
    ] {
        match rig.exchange(&rig.token(claims.clone())).await {
            Ok(got) => assert_eq!(got.issuer, expected, "{claims}"),
            Err(error) => assert!(expected != "pool" && error.to_string().contains(expected), "{claims}: {error}"),
        }
    }
    let unlisted = format!("issuer set new --tenant {TENANT} --url {}/unlisted {terms}", rig.provider.url);
    refused(&assent(&rig.real, &unlisted).await, "does not list the issuer");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn version_12_records_nothing_new_and_a_retry_survives_the_upgrade() {
    let rig = Rig::start_at(Some(12), "people-12", 1, "").await;
    rig.trust(" --role auditor").await;
    let token = rig.token(json!({"name": "Ada", "email": "ada@x.example", "email_verified": true}));
    let (old, new) = (exchange_request(&token), exchange_request(&token));
    let first = rig.send(old.clone()).await.unwrap();
    let upgrade = v1::ActivateKernelVersionRequest { version: 13, ..Default::default() };
    rig.real.cluster.client().unwrap().activate_kernel_version(upgrade, deadline()).await.unwrap();
    assert_eq!(rig.send(old).await.unwrap().name, first.name);
    assert_eq!(rig.entries("assent.person.named").await, [Value::Null; 0]);

    let second = rig.send(new.clone()).await.unwrap();
    assert_eq!(rig.send(new).await.unwrap().name, second.name);
    let counts = |entry: &Value| ["aliases", "links"].map(|field| entry[field].as_array().map_or(0, Vec::len));
    let entries = rig.entries("assent.credential.exchanged").await;
    assert_eq!(entries.iter().map(counts).collect::<Vec<_>>(), [[0, 0], [2, 2]]);
    assert_eq!(rig.entries("assent.person.named").await.len(), 1);
}
