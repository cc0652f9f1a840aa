//! People who sign in join, move and leave, and remain one person under all their subjects.

use assent_chaos_tests::support::raw_client::with_token;
use assent_testkit::commands::Output;

use super::*;
use crate::streams_never_end_silently::{ledger, until_error};

const POLICY: &str = "name: p
version: '1'
tools: [{name: pay, class: bank, action: send, inputs: {sum: {type: integer, required: true}}}]
principals: [{subject: '*', capabilities: [{class: bank, actions: [send]}]}]
rules:
  - {id: large, priority: 1, match: {parameters: {sum: {min: 100}}}, decision: escalate, approval: {role: treasury, required: 2}}
  - {id: small, priority: 2, match: {tool: pay}, decision: escalate, approval: {required: 2}}
";
const STAFF: &str = "--subject-prefix staff: --role approver:groups=leads --policy-role treasury:groups=treasury";

/// The claims of an account with a verified address.
fn account(name: &str, groups: &[&str]) -> Value {
    let email = format!("{name}@corp.example");
    json!({"aud": "staff", "sub": format!("id-{name}"), "email": email, "email_verified": true, "groups": groups})
}

fn with(mut claims: Value, changes: Value) -> Value {
    claims.as_object_mut().unwrap().extend(changes.as_object().unwrap().clone());
    claims
}

impl Rig {
    /// A tenant whose payments need two approvers, and that trusts the issuer `staff`.
    async fn with_staff(name: &str) -> Rig {
        let rig = Rig::start(name, 1, "").await;
        fs::write(rig.real.dir().join("p.yaml"), POLICY).unwrap();
        rig.assent("policy activate p.yaml --environment bank").await;
        rig.set("staff", "", STAFF).await;
        rig
    }

    /// Sets an issuer whose audience is its name.
    async fn set(&self, name: &str, path: &str, terms: &str) {
        let url = &self.provider.url;
        self.assent(&format!("issuer set {name} --url {url}{path} --audience {name} --subject * {terms}")).await;
    }

    /// Exchanges a token for the file `NAME.token`.
    async fn sign_in_to(&self, tenant: &str, name: &str, claims: Value) -> Output {
        fs::write(self.real.dir().join("person.jwt"), self.token(claims)).unwrap();
        let _ = fs::remove_file(self.real.dir().join(format!("{name}.token")));
        assent(&self.real, &format!("credential exchange person.jwt --tenant {tenant} --out {name}.token")).await
    }

    async fn sign_in(&self, name: &str, claims: Value) {
        done(self.sign_in_to(TENANT, name, claims).await);
    }

    async fn run_as(&self, name: &str, line: &str) -> Output {
        assent(&self.real, &format!("--token-file {name}.token {line}")).await
    }

    /// The name that the tenant's admin sees. Operators see none.
    pub(super) async fn display_name(&self, subject: &str) -> Value {
        if !self.real.dir().join("names.token").exists() {
            self.assent("credential issue --name names --role tenant-admin --out names.token").await;
        }
        let listed = done(self.run_as("names", &format!("--json principal list --subject {subject}")).await);
        serde_json::from_str::<Value>(&listed).unwrap()["name"].take()
    }

    async fn person(&self, subject: &str) -> v1::PersonInfo {
        let request = v1::ListRequest { tenant: TENANT.into(), subject: subject.into(), ..Default::default() };
        self.real.cluster.client().unwrap().people(request, deadline()).await.unwrap().people.remove(0)
    }

    async fn pay(&self, sum: u32) {
        let (environment, tool, inputs) = ("bank".into(), "pay".into(), json!({"sum": sum}).to_string().into());
        let call = v1::EvaluateRequest { environment, tool, inputs, ..allowed_call(0) };
        assert!(!self.real.agent(TENANT).evaluate(call, deadline()).await.unwrap().is_allowed());
    }

    /// The tenant's only approval.
    async fn approval(&self) -> v1::ApprovalInfo {
        let request = v1::ListRequest { tenant: TENANT.into(), ..Default::default() };
        self.real.cluster.client().unwrap().approvals(request, deadline()).await.unwrap().approvals.remove(0)
    }

    /// Votes, and returns what the command prints.
    async fn approve(&self, name: &str) -> String {
        let output =
            self.run_as(name, &format!("approval resolve {} approve", self.approval().await.approval_id)).await;
        output.out + &output.err
    }

    async fn expect_uncounted(&self, name: &str, cause: &str) {
        let (before, printed) = (self.approval().await.agreed, self.approve(name).await);
        assert!(printed.contains(cause), "{name}: {printed}");
        assert_eq!(self.approval().await.agreed, before);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn policy_roles_follow_the_groups_and_wider_terms_end_nothing() {
    let rig = Rig::with_staff("mover").await;
    rig.pay(100).await;
    rig.sign_in("earlier", account("ada", &["leads", "treasury"])).await;
    assert_eq!(rig.person("staff:id-ada").await.policy_roles, ["treasury"]);
    rig.sign_in("ada", account("ada", &["leads", "sales"])).await;
    for token in ["ada", "earlier"] {
        rig.expect_uncounted(token, "APPROVER_NOT_PERMITTED").await;
    }
    rig.sign_in("joe", account("joe", &["leads", "treasury"])).await;
    rig.approve("joe").await;

    let more = "--role auditor:groups=audit --policy-role treasury:email=kim@corp.example";
    rig.set("staff", "", &format!("{STAFF} {more}")).await;
    done(rig.run_as("joe", "approval list").await);
    assert_eq!(rig.approval().await.agreed, ["staff:id-joe"]);
    rig.sign_in("eve", with(account("kim", &["leads"]), json!({"sub": "id-eve", "email_verified": false}))).await;
    assert_eq!(rig.person("staff:id-eve").await.policy_roles, [""; 0]);
    rig.sign_in("kim", account("kim", &["leads"])).await;
    rig.approve("kim").await;
    assert_eq!(rig.approval().await.status, "used");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_token_without_the_group_ends_credentials_and_votes_even_if_it_is_refused() {
    let rig = Rig::with_staff("leaver-groups").await;
    rig.set("staff", "", &format!("{STAFF} --role auditor:groups=audit --role agent:kind=job")).await;
    rig.assent("principal register staff:id-ada").await;
    rig.pay(1).await;
    for (round, groups) in [&[][..], &["audit"]].into_iter().enumerate() {
        // A role returns only with a token of a later second.
        tokio::time::sleep(std::time::Duration::from_secs(1)).await;
        rig.sign_in("ada", account("ada", &["leads"])).await;
        rig.approve("ada").await;
        // Neither an agent's token nor that of another application has the groups.
        rig.sign_in("job", with(account("ada", &[]), json!({"kind": "job"}))).await;
        refused(&rig.sign_in_to(TENANT, "other", with(account("ada", &[]), json!({"azp": "wiki"}))).await, "no role");
        assert_eq!(rig.approval().await.agreed, ["staff:id-ada"]);

        for _ in 0..2 {
            rig.sign_in_to(TENANT, "moved", account("ada", groups)).await;
        }
        assert_eq!(rig.entries("assent.person.roles-ended").await.len(), round + 1);
        assert_eq!(rig.approval().await.agreed, [""; 0]);
        refused(&rig.run_as("ada", "approval list").await, "no longer gives this role");
    }
    assert!(!rig.person("staff:id-ada").await.credential_roles.contains(&"approver".to_owned()));
    let older = with(account("ada", &["leads"]), json!({"iat": now() - 60, "exp": now() + 3_600}));
    refused(&rig.sign_in_to(TENANT, "ada", older).await, "newer token");
    done(rig.run_as("moved", "approval list").await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_a_lost_membership_ends_a_role() {
    let rig = Rig::with_staff("memberships").await;
    let terms = "--require groups=staff --require amr=mfa --role tenant-admin:job=deploy --role agent";
    rig.set("staff", "", &format!("{STAFF} {terms}")).await;
    rig.assent("principal register staff:id-dan").await;
    for (name, groups, changes, ends) in [
        ("ann", &["leads", "staff"][..], json!({"amr": "pwd"}), false),
        ("bob", &["leads", "staff"], json!({"amr": "mfa", "job": "test"}), false),
        ("cat", &["leads"], json!({"amr": "mfa"}), true),
        ("eve", &["staff"], json!({"amr": "pwd"}), true),
        // This token gets the role of an agent, but nothing marks it as one.
        ("dan", &["staff"], json!({"amr": "mfa"}), true),
    ] {
        let first = if name == "bob" { account(name, &["staff"]) } else { account(name, &["leads", "staff"]) };
        rig.sign_in(name, with(first, json!({"amr": "mfa", "job": "deploy"}))).await;
        assert!(!rig.person(&format!("staff:id-{name}")).await.last_sign_in.is_empty());
        rig.sign_in_to(TENANT, "later", with(account(name, groups), changes)).await;
        let output = rig.run_as(name, "approval list").await;
        assert_eq!(output.err.contains("no longer gives this role"), ends, "{name}: {}", output.err);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_provider_keeps_its_people_only_if_the_move_names_the_old_url() {
    let rig = Rig::with_staff("provider-move").await;
    rig.assent("issuer remove k8s").await;
    let moved = |name| with(account(name, &["leads"]), json!({"iss": format!("{}/moved", rig.provider.url)}));
    let named = format!("{STAFF} --previous-url {}", rig.provider.url);
    rig.pay(1).await;
    rig.sign_in("ada", account("ada", &["leads"])).await;
    rig.sign_in("joe", account("joe", &["leads"])).await;
    rig.approve("ada").await;

    rig.set("staff", "/moved", &named).await;
    assert_eq!(rig.approval().await.agreed, ["staff:id-ada"]);
    done(rig.run_as("ada", "approval list").await);
    rig.sign_in("ada", moved("ada")).await;
    refused(&rig.sign_in_to(TENANT, "old", account("ada", &["leads"])).await, "does not trust");

    // The way back, without the step.
    rig.set("staff", "", STAFF).await;
    assert_eq!(rig.approval().await.agreed, [""; 0]);
    refused(&rig.run_as("ada", "approval list").await, "issuer was changed or removed");
    refused(&rig.sign_in_to(TENANT, "ada", account("ada", &["leads"])).await, "another provider");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn disabling_an_address_ends_static_tokens_sign_ins_streams_and_votes() {
    let rig = Rig::with_staff("leaver-address").await;
    rig.set("staff", "", &format!("{STAFF} --role auditor")).await;
    rig.pay(1).await;
    rig.assent("credential issue --name ada --role tenant-admin --subject ada@corp.example --out static.token").await;
    rig.sign_in("ada", account("ada", &["leads"])).await;
    rig.sign_in("reader", with(account("ada", &[]), json!({"sub": "second-account"}))).await;
    rig.sign_in("joe", account("joe", &["leads"])).await;
    rig.approve("ada").await;
    assert_eq!(rig.approval().await.agreed, ["staff:id-ada"]);
    let token = fs::read_to_string(rig.real.dir().join("reader.token")).unwrap();
    let follow = with_token(token.trim(), v1::EntriesRequest { follow: true, ..Default::default() });
    let stream = ledger(&rig.real, 0).await.entries(follow).await.unwrap().into_inner();

    rig.assent("principal register ada@corp.example").await;
    rig.assent("principal disable ada@corp.example").await;
    let (records, _) = until_error(stream).await;
    assert!(!records.iter().any(|record| String::from_utf8_lossy(&record.leaf).contains("principal.disabled")));
    for token in ["static", "ada", "reader"] {
        refused(&rig.run_as(token, "approval list").await, "disabled");
    }
    for subject in ["id-ada", "new-account"] {
        let claims = with(account("ada", &["leads"]), json!({"sub": subject}));
        refused(&rig.sign_in_to(TENANT, "again", claims).await, "disabled");
    }
    rig.approve("joe").await;
    assert_eq!(rig.approval().await.agreed, ["staff:id-joe"]);

    rig.assent("principal enable ada@corp.example").await;
    rig.sign_in("ada", account("ada", &["leads"])).await;
    assert_eq!(rig.approval().await.agreed, ["staff:id-joe"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_operator_who_signs_in_can_be_disabled() {
    let rig = Rig::start("operator-leaver", 1, "").await;
    let terms = "--audience staff --subject * --subject-prefix staff: --role operator:groups=ops";
    done(assent(&rig.real, &format!("issuer set staff --tenant - --url {} {terms}", rig.provider.url)).await);
    done(rig.sign_in_to("-", "otto", account("otto", &["ops"])).await);
    done(rig.run_as("otto", "tenant create first").await);
    done(assent(&rig.real, "principal disable staff:id-otto --tenant -").await);
    refused(&rig.run_as("otto", "tenant create second").await, "disabled");
    refused(&rig.sign_in_to("-", "otto", account("otto", &["ops"])).await, "disabled");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_account_does_not_approve_its_own_call_under_another_prefix() {
    let rig = Rig::with_staff("two-prefixes").await;
    rig.set("jobs", "", "--subject-prefix job:").await;
    rig.assent("principal register job:id-ada").await;
    rig.sign_in("job", json!({"aud": "jobs", "sub": "id-ada", "name": "A Job"})).await;
    rig.run_as("job", r#"evaluate --environment bank --tool pay --inputs {"sum":1}"#).await;
    rig.sign_in("ada", account("ada", &["leads"])).await;
    rig.expect_uncounted("ada", "SEPARATION_OF_DUTIES").await;
    rig.sign_in("joe", account("joe", &["leads"])).await;
    rig.approve("joe").await;
    assert_eq!(rig.approval().await.agreed, ["staff:id-joe"]);
    let job = rig.person("job:id-ada").await;
    assert!(job.linked.is_empty() && job.name_seq == 0, "{job:?}");
    rig.assent("principal disable staff:id-ada").await;
    refused(&rig.run_as("job", r#"evaluate --environment bank --tool pay --inputs {"sum":1}"#).await, "disabled");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_verified_claims_link_and_only_within_a_provider_unless_allowed() {
    let rig = Rig::with_staff("links").await;
    rig.set("audit", "", "--subject-prefix audit: --role auditor").await;
    rig.set("nick", "", "--subject-prefix nick: --subject-claim preferred_username --role auditor").await;
    rig.set("handle", "", "--subject-prefix handle: --subject-claim preferred_username --role auditor").await;
    rig.set("guests", "/moved", "--subject-prefix guest: --role auditor").await;
    let ada = |changes: Value| rig.token(with(account("ada", &["leads"]), changes));
    let guest = ada(json!({"aud": "guests", "iss": format!("{}/moved", rig.provider.url)}));
    for token in [
        &ada(json!({})),
        &ada(json!({"aud": "audit", "email": null})),
        &ada(json!({"sub": "upper", "email": "Ada@Corp.Example"})),
        &ada(json!({"sub": "unverified", "email_verified": false, "preferred_username": "ada@corp.example"})),
        &ada(json!({"sub": "tagged", "email": "ada+x@corp.example"})),
        &ada(json!({"aud": "nick", "email": null, "preferred_username": "ada"})),
        &ada(json!({"aud": "handle", "email": null, "preferred_username": "ada"})),
        &guest,
    ] {
        rig.exchange(token).await.unwrap();
    }
    let linked = async |subject: &str| {
        let mut linked = rig.person(subject).await.linked;
        linked.sort();
        linked
    };
    assert_eq!(linked("staff:id-ada").await, ["audit:id-ada", "staff:upper"]);
    assert_eq!(linked("nick:ada").await, [""; 0]);

    // Both issuers must allow it.
    rig.set("guests", "/moved", "--subject-prefix guest: --role auditor --link-by-email").await;
    rig.exchange(&guest).await.unwrap();
    assert_eq!(linked("guest:id-ada").await, [""; 0]);
    rig.set("staff", "", &format!("{STAFF} --link-by-email")).await;
    rig.exchange(&ada(json!({}))).await.unwrap();
    assert_eq!(linked("guest:id-ada").await, ["audit:id-ada", "staff:id-ada", "staff:upper"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_subject_that_users_choose_or_share_is_never_linked() {
    let rig = Rig::with_staff("chosen-subjects").await;
    for (index, claim) in ["preferred_username", "department", "/profile/handle", "upn"].into_iter().enumerate() {
        for (issuer, name) in [("one", "ada"), ("one", "eve"), ("two", "joe")] {
            let issuer = format!("{issuer}{index}");
            if name != "eve" {
                let terms =
                    format!("--subject-prefix {issuer}: --subject-claim {claim} --role approver --link-by-email");
                rig.set(&issuer, "", &terms).await;
            }
            let same = json!({"aud": issuer, claim: "same", "profile": {"handle": "same"}});
            for changes in [json!({}), same] {
                rig.exchange(&rig.token(with(account(name, &["leads"]), changes))).await.unwrap();
            }
            for subject in [format!("{issuer}:same"), format!("staff:id-{name}")] {
                assert_eq!(rig.person(&subject).await.linked, [""; 0], "{claim}: {subject}");
            }
        }
    }

    // Nor does one value in two different claims link.
    rig.set("entra", "", "--subject-prefix entra: --subject-claim oid --role approver").await;
    rig.exchange(&rig.token(with(account("eve", &[]), json!({"aud": "entra", "oid": "id-ada"})))).await.unwrap();
    assert_eq!(rig.person("entra:id-ada").await.linked, ["staff:id-eve"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_chosen_name_does_not_take_the_subject_of_another_account() {
    for version in [12, 13] {
        let rig = Rig::start_at(Some(version), &format!("taken-subject-{version}"), 1, "").await;
        rig.set("staff", "", "--subject-prefix staff: --role approver").await;
        rig.set("nick", "", "--subject-prefix staff: --subject-claim preferred_username --role approver").await;
        let named = |name, chosen| with(account(name, &[]), json!({"aud": "nick", "preferred_username": chosen}));
        rig.sign_in("ada", account("ada", &[])).await;
        refused(&rig.sign_in_to(TENANT, "eve", named("eve", "id-ada")).await, "belongs to another account");
        rig.sign_in("eve", named("eve", "eve")).await;
        // Her token shows the account even if that issuer no longer accepts it.
        let terms = "--audience staff --subject id-bob --subject-prefix staff: --role approver";
        rig.assent(&format!("issuer set staff --url {} {terms}", rig.provider.url)).await;
        rig.sign_in("ada", named("ada", "id-ada")).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_disabled_account_gets_no_other_subject_even_after_its_provider_moves() {
    let rig = Rig::with_staff("leaver-prefixes").await;
    let others = [
        ("admins", "--role tenant-admin"),
        ("audit", "--role auditor"),
        ("jobs", "--role agent"),
        ("nick", "--role approver --subject-claim preferred_username"),
    ];
    rig.assent("principal register jobs:id-ada").await;
    rig.assent("principal register jobs:id-joe").await;
    rig.sign_in("ada", account("ada", &["leads"])).await;
    rig.assent("principal disable staff:id-ada").await;
    for (path, flag) in [("", String::new()), ("/moved", format!(" --previous-url {}", rig.provider.url))] {
        if !path.is_empty() {
            rig.set("staff", path, &format!("{STAFF}{flag}")).await;
        }
        let iss = format!("{}{path}", rig.provider.url);
        for (issuer, terms) in others {
            rig.set(issuer, path, &format!("--subject-prefix {issuer}: {terms}{flag}")).await;
            let claims =
                |name| with(account(name, &[]), json!({"iss": iss, "aud": issuer, "preferred_username": name}));
            refused(&rig.sign_in_to(TENANT, "ada", claims("ada")).await, "disabled");
            rig.sign_in("joe", claims("joe")).await;
        }
    }

    // Disabling an agent does not stop the person whose account it uses.
    rig.assent("principal disable jobs:id-joe").await;
    rig.sign_in("joe", with(account("joe", &["leads"]), json!({"iss": format!("{}/moved", rig.provider.url)}))).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_sign_in_names_a_person_unless_an_admin_did_and_the_name_can_be_erased() {
    let rig = Rig::with_staff("display-name").await;
    let shown_after = async |name: &str| {
        rig.exchange(&rig.token(with(account("ada", &["leads"]), json!({"name": name})))).await.unwrap();
        rig.display_name("staff:id-ada").await
    };
    let long = "x".repeat(257);
    for (name, shown) in
        [("Ada Byron", "Ada Byron"), (" Ada Byron ", "Ada Byron"), ("A\nB", "Ada Byron"), (&long, "Ada Byron")]
    {
        assert_eq!(shown_after(name).await, shown);
    }
    assert_eq!(shown_after("Ada Köhler").await, "Ada Köhler");
    let entries = rig.entries("assent.person.named").await;
    assert!(entries.len() == 2 && !json!(entries).to_string().contains("Ada"), "{entries:?}");

    done(
        rig.run_as("names", &format!("payload erase --tenant {TENANT} --matching Köhler --receipt erased.json --yes"))
            .await,
    );
    assert_eq!(rig.display_name("staff:id-ada").await, "");
    rig.assent("principal name staff:id-ada Countess").await;
    assert_eq!(shown_after("Ada Köhler").await, "Countess");

    // An approver signs in despite a quota, but the name is an ordinary write.
    crate::admission::set_quota(&rig.real, "requests_per_second", 0).await;
    rig.exchange(&rig.token(with(account("joe", &["leads"]), json!({"name": "Joe"})))).await.unwrap();
    assert_eq!(rig.person("staff:id-joe").await.name_seq, 0);
}
