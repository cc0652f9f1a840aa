//! No step of a plan makes two principals one person, unless the files list them as one.

use super::*;

impl Repository {
    /// Applies a list of principals to the tenant `one`.
    async fn apply_principals(&self, list: &str, flags: &str, code: i32, parts: &[&str]) -> String {
        self.write("one.yaml", &format!("tenants: {{one: {{principals: [{list}]}}}}"));
        self.expect(&format!("apply -f git{flags}"), code, parts).await
    }

    async fn assert_linked(&self, subject: &str, others: &str) {
        let line = format!("--json principal list --subject {subject} --tenant one");
        self.expect(&line, 0, &[&format!(r#""linked":[{others}]"#)]).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_shared_subject_merges_no_people() {
    let git = Repository::create("apply-shared-subject").await;
    let conflict = ["! one principal cfo: it would be one person with intern", "assent principal unlink"];
    let (cfo, intern) = ("{subject: cfo, linked: [w]}", "{subject: intern, linked: [v, w]}");
    for more in ["", ", {subject: w}"] {
        git.apply_principals(&format!("{cfo}, {intern}{more}"), "", 1, &conflict).await;
    }
    git.apply_principals(cfo, "", 0, &["link w"]).await;
    for flags in ["", " --prune"] {
        for more in ["", ", {subject: cfo}"] {
            git.apply_principals(&format!("{intern}{more}"), flags, 1, &conflict).await;
        }
    }
    git.apply_principals("{subject: w, linked: [intern]}, {subject: intern}", "", 1, &["one person with cfo"]).await;
    git.assert_linked("cfo", r#""w""#).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn pruning_unlinks_before_it_links() {
    let git = Repository::create("apply-swap").await;
    git.apply_principals("{subject: a, linked: [x]}, {subject: b, linked: [y]}", "", 0, &[]).await;
    let swapped = "{subject: a, linked: [y]}, {subject: b, linked: [x]}";
    git.apply_principals(swapped, "", 1, &["it would be one person with"]).await;
    let text = git.apply_principals(swapped, " --prune", 0, &["4 changes applied"]).await;
    assert!(text.rfind("unlink it").unwrap() < text.find(": link ").unwrap(), "{text}");
    git.assert_linked("a", r#""y""#).await;
    assert_eq!(git.apply_principals(swapped, " --prune", 0, &[]).await, "no changes\n");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leaver_who_lists_the_subject_of_another_is_disabled_alone() {
    let git = Repository::create("apply-leaver-merge").await;
    git.apply_principals("{subject: ann, linked: [b]}", "", 0, &[]).await;
    let list = "{subject: ann, linked: []}, {subject: d, linked: [b], disabled: true}";
    let parts = ["! one principal ann: it would be one person with d", "- one principal d: disable"];
    git.apply_principals(list, "", 1, &parts).await;
    let disabled = git.expect("principal list --tenant one --status disabled", 0, &[]).await;
    assert!(!disabled.contains("ann"), "{disabled}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn principals_that_the_files_list_as_one_are_linked() {
    let git = Repository::create("apply-one-person").await;
    git.expect("apply -f git", 0, &[]).await;
    git.expect("principal link x y --tenant one", 0, &[]).await;
    let list = "{subject: a, linked: [b, x]}, {subject: b, linked: [a, c]}, {subject: c}";
    git.apply_principals(list, "", 0, &["link b", "link x", "link c"]).await;
    git.apply_principals(list, "", 0, &["no changes"]).await;
    git.assert_linked("a", r#""b","c","x","y""#).await;
}
