//! Explicit revocations reach the whole person, and no other resource holds them back.

use super::*;

impl Repository {
    /// Declares one tenant, `one`.
    fn declare(&self, keys: &str) {
        self.write("one.yaml", &format!("tenants: {{one: {{{keys}}}}}"));
    }

    /// Issues a token, whose file has the name of its subject.
    async fn issue(&self, tenant: &str, role: &str, subject: &str) {
        let line =
            format!("credential issue --tenant {tenant} --name {role}-{subject} --role {role} --subject {subject}");
        self.expect(&format!("{line} -o {subject}"), 0, &[]).await;
    }

    async fn assert_stopped(&self, subject: &str, is_stopped: bool) {
        self.expect(&format!("--token-file {subject} whoami"), is_stopped.into(), &[]).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leaver_is_disabled_with_subjects_that_only_the_files_link() {
    let git = Repository::create("apply-leaver-links").await;
    git.expect("apply -f git", 0, &[]).await;
    for subject in ["leo", "leo2", "leo3", "kim"] {
        git.issue("one", "approver", subject).await;
    }
    git.expect("principal disable leo --tenant one", 0, &[]).await;
    git.declare("principals: [{subject: leo2, linked: [leo]}]");
    git.expect("apply -f git", 1, &["only one of them is disabled"]).await;

    let person = |disabled: bool, more: &str| {
        git.declare(&format!(
            "principals: [{{subject: leo2, linked: [leo, leo3]}}, {{subject: leo, disabled: {disabled}}}{more}]"
        ));
    };
    person(true, ", {subject: kim, disabled: false, linked: [leo3]}");
    git.expect("apply -f git", 1, &["the files disable a linked subject", "- one principal leo3: disable"]).await;
    for (subject, is_stopped) in [("leo2", true), ("leo3", true), ("kim", false)] {
        git.assert_stopped(subject, is_stopped).await;
    }
    person(true, "");
    git.expect("apply -f git", 0, &["while both are disabled", "no changes"]).await;
    person(false, "");
    git.expect("apply -f git", 0, &["link leo3", "5 changes applied"]).await;
    git.assert_stopped("leo3", false).await;
    git.expect("apply -f git", 0, &["no changes"]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_refused_request_or_read_stops_no_revocation() {
    let git = Repository::create("apply-failures").await;
    git.expect("apply -f git", 0, &[]).await;
    for subject in ["leo", "kim"] {
        git.issue("one", "approver", subject).await;
    }
    // A tenant's admin may not read the system tenant.
    git.write("system.yaml", "system: {principals: []}");
    git.declare("observe: true, principals: [{subject: leo, disabled: true}]");
    let apply = "--token-file git/keys/admin.token apply -f git";
    git.expect(&format!("{apply} --dry-run"), 1, &["FORBIDDEN"]).await;
    git.assert_stopped("leo", false).await;
    assert!(!git.expect(apply, 1, &["FORBIDDEN", "- one principal leo: disable"]).await.contains("settings"));
    git.assert_stopped("leo", true).await;

    // Nor may it disable a tenant.
    git.write("system.yaml", "tenants: {two: {}}");
    git.declare("disabled: true, credentials: [{name: approver-kim, role: approver, revoked: true}]");
    git.expect(apply, 1, &["- one credential approver-kim", "failed: - one tenant", "not applied: + two tenant"]).await;
    git.assert_stopped("kim", true).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tenant_is_disabled_despite_another_and_is_enabled_without_its_leavers() {
    let git = Repository::create("apply-two-tenants").await;
    git.write("two.yaml", "tenants: {two: {}}");
    git.expect("apply -f git", 0, &[]).await;
    git.issue("two", "approver", "leo").await;
    let two = |keys: &str| git.write("two.yaml", &format!("tenants: {{two: {{{keys}}}}}"));
    git.declare("credentials: [{name: c, role: auditor}]");
    two("disabled: true");
    git.expect("apply -f git", 1, &["set token_file", "- two tenant: disable", "except 1 revocation"]).await;

    git.declare("");
    two("disabled: true, principals: [{subject: leo, disabled: true}]");
    git.expect("apply -f git --dry-run", 3, &["? two principal leo: cannot be disabled while its tenant is"]).await;
    // The ledger refuses a token that is already registered.
    git.declare("credentials: [{name: c, role: auditor, token_file: keys/a.token}]");
    two("disabled: false, principals: [{subject: leo, disabled: true}]");
    git.expect("apply -f git", 1, &["~ two tenant: enable", "failed: + one credential c"]).await;
    git.assert_stopped("leo", true).await;
    two("disabled: true, observe: true");
    git.expect("apply -f git", 1, &["not applied: ~ two settings", "- two tenant: disable (entry"]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_admin_who_disables_their_own_address_does_so_last() {
    let git = Repository::create("apply-own-address").await;
    git.expect("apply -f git", 0, &[]).await;
    git.issue("one", "tenant-admin", "Leo@Corp.example").await;
    git.declare("principals: [{subject: leo@corp.example, disabled: true}, {subject: c}]");
    git.expect("--token-file Leo@Corp.example apply -f git --prune", 0, &["5 changes applied"]).await;
    git.assert_stopped("Leo@Corp.example", true).await;
}
