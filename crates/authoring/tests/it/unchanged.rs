//! A draft that means the same as the active bundle changes no call, in any case of the decision table.

use std::path::Path;

use assent_scenario::{Action, Library, load_folder};

use crate::history::History;

#[tokio::test]
async fn an_equivalent_draft_changes_nothing_in_the_decision_table() {
    let table = load_folder(Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../../testdata/decisions"))).unwrap();
    let (empty, mut calls, mut wrong) = (Library::new().unwrap(), 0, Vec::new());
    for scenario in &table {
        let activates = scenario.steps.iter().any(|step| matches!(step.action(), Ok(Action::Activate(_))));
        let Some(source) = scenario.bundle_text.as_ref().filter(|_| !activates) else { continue };
        let history = History::of(scenario, empty.clone()).await;
        // The comment gives the draft another hash.
        let preview = history.preview(&scenario.environment, format!("{source}\n# draft\n").as_bytes());
        calls += preview.calls;
        if preview.changed + preview.not_judged > 0 {
            wrong.push(format!("{}: {:?} {:?}", scenario.name, preview.groups, preview.caveats));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    assert!(calls > 500, "only {calls} calls were evaluated");
}
