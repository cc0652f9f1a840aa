//! Kernel version 13: keys and signed votes of people who are disabled, linked or in groups.

use assent_kernel::command::{Role, TokenGrants};

use super::*;
use crate::call_lifecycle::{replays, upgrade};
use crate::issuers::persons::{link, provider, signing_in, switch, trust};

fn set_disabled(world: &mut World, name: &str, disabled: bool) {
    world.send(operator(), register(TENANT, &key(name).subject));
    world.must(operator(), switch(TENANT, &key(name).subject, disabled));
}

#[test]
fn keys_and_signed_votes_of_version_12_keep_working() {
    let mut world = world();
    let approval = waiting(&mut world, 9_500);
    assert_eq!(approve(&mut world, "ada", &approval, 9_500), ApprovalRequired);
    upgrade(&mut world, 13);
    assert_eq!(approve(&mut world, "ben", &approval, 9_500), Approved);
    assert_eq!(pay(&mut world, 9_500).verdict, Verdict::Allow);
    enrol(&mut world, "eve", "ada");
    replays(&world);
}

#[test]
fn disabling_suspends_keys_and_authorizations_and_lifts_no_demand() {
    let mut world = world();
    upgrade(&mut world, 13);
    let (weaker, policy) = offered(&mut world, &POLICY.replace("true", "false"), "prod");
    authorize(&mut world, &policy, "ada");
    request(&mut world, "eve");
    ["ada", "ben"].iter().for_each(|name| set_disabled(&mut world, name, true));
    refused(&mut world, operator(), |_| weaker.clone(), "authorized it is disabled");
    refused(&mut world, operator(), |w| change(w, Change::Enrol(key("eve")), "ben"), "suspended");
    refused(&mut world, operator(), |w| change(w, Change::Enrol(key("eve")), ""), "an enrolled key");
    let approval = waiting(&mut world, 500);
    assert_eq!(heard(&mut world, person("fay"), yes(&approval)).1, SignatureMissing);
    set_disabled(&mut world, "ada", false);
    set_disabled(&mut world, "eve", true);
    refused(&mut world, operator(), |w| change(w, Change::Enrol(key("eve")), "ada"), "holder is disabled");
    world.must(operator(), weaker);
    replays(&world);
}

#[test]
fn an_admin_moves_neither_a_key_nor_a_role_to_a_signer() {
    for (listed, expected) in
        [("", ApproverNotPermitted), (", {subject: 'staff:*', group_roles: [treasury]}", SignatureMissing)]
    {
        let principals = format!("principals: [{{subject: fay@example.com, roles: [treasury]}}{listed}, ");
        let source = POLICY.replace("principals: [", &principals).replace("required: 2", "role: treasury");
        let mut world = version_12();
        upgrade(&mut world, 13);
        let mut world = with_tenant(world, &source);
        world.must(operator(), link(TENANT, "ada@example.com", "fay@example.com"));
        let (huge, large) = (waiting(&mut world, 9_500), waiting(&mut world, 500));
        assert_eq!(approve(&mut world, "ada", &huge, 9_500), ApproverNotPermitted);
        let borrowed = |w: &World| Ballot::new(w, "fay", &large, ApprovalAction::Approve, 500).signed_by("ada");
        refused(&mut world, person("fay"), borrowed, "ada@example.com");
        world.must(operator(), trust(TENANT, provider("staff"), |_| {}));
        let grants = TokenGrants::new(Vec::new(), vec!["treasury".into()]);
        let (command, joe) = signing_in(&world, (TENANT, "staff:joe", Role::Approver), None, grants);
        world.must(node(), command);
        assert_eq!(heard(&mut world, joe, yes(&huge)).1, expected);
        replays(&world);
    }
}
