//! What ends when a person is disabled or loses a role, and what does not bring it back.

use assent_kernel::command::TokenGrants;
use assent_kernel::reason::ReasonCode::{ApprovalRequired, Approved, ApproverNotPermitted};
use assent_kernel::terms::person::{account_claim, claim_link};

use super::persons::{
    ask, disable, is_valid, issued, leave_groups, provider, sign_in, sign_in_as, signing_in, staffed, switch,
    treasurer, trust, unlink, vote,
};
use super::*;
use crate::call_lifecycle::replays;

#[test]
fn the_switch_ends_an_auditors_credential_under_another_prefix() {
    let mut world = staffed("required: 1", "");
    let audit = Issuer { url: provider("staff").url, ..provider("audit") };
    world.must(admin("acme"), trust("acme", audit, |_| {}));
    let account = || TokenGrants::new(vec![claim_link(&tenant("acme"), "url", "sub", "ada")], Vec::new());
    let auditor = sign_in_as(&mut world, "audit:ada", Role::Auditor, None, account());
    sign_in_as(&mut world, "staff:ada", Role::Approver, None, account());
    assert!(is_valid(&world, &auditor));
    disable(&mut world, "acme", "staff:ada");
    assert!(!is_valid(&world, &auditor));
}

#[test]
fn neither_an_older_token_nor_a_returning_role_restores_a_vote() {
    let mut world = staffed("role: treasury, required: 2", "");
    let approval = ask(&mut world, 1);
    let grants = TokenGrants::new(Vec::new(), vec!["treasury".into()]);
    let (older, stale) = signing_in(&world, ("acme", "staff:gil", Role::Approver), None, grants);
    world.clock += SECOND;
    let bob = treasurer(&mut world, "staff:bob");
    let gil = treasurer(&mut world, "staff:gil");
    assert_eq!(vote(&mut world, &gil, &approval), ApprovalRequired);
    sign_in(&mut world, "staff:gil", None);
    world.must(node(), older);
    assert_eq!(vote(&mut world, &stale, &approval), ApproverNotPermitted);
    assert_eq!(vote(&mut world, &bob, &approval), ApprovalRequired);
    let gil = treasurer(&mut world, "staff:gil");
    assert_eq!(vote(&mut world, &gil, &approval), Approved, "the first vote is gone, so this is no second one");
    replays(&world);
}

#[test]
fn only_the_latest_token_adds_a_policy_role() {
    // The earlier token is from the same second as one that takes the role away, or from before one that changes nothing.
    for had_role in [true, false] {
        let mut world = staffed("role: treasury", "");
        let approval = ask(&mut world, 1);
        if had_role {
            treasurer(&mut world, "staff:gil");
        }
        let mut grants = TokenGrants::new(Vec::new(), vec!["treasury".into()]);
        grants.token_issued = Some(Time(issued(&world).0 - u64::from(!had_role) * SECOND));
        sign_in(&mut world, "staff:gil", None);
        let gil = sign_in_as(&mut world, "staff:gil", Role::Approver, None, grants);
        assert_eq!(vote(&mut world, &gil, &approval), ApproverNotPermitted, "{had_role}");
    }
}

#[test]
fn leaving_every_group_ends_credentials_and_votes() {
    let mut world = staffed("required: 2", "");
    let approval = ask(&mut world, 1);
    let (older, _) = signing_in(&world, ("acme", "staff:gil", Role::Approver), None, TokenGrants::default());
    world.clock += SECOND;
    let [gil, bob] = ["staff:gil", "staff:bob"].map(|subject| sign_in(&mut world, subject, None));
    assert_eq!(vote(&mut world, &gil, &approval), ApprovalRequired);
    let [left, stranger] = ["staff:gil", "staff:eve"].map(|subject| leave_groups(&world, "acme", subject));
    assert_eq!(world.refused(node(), stranger), Refusal::Unchanged);
    world.must(node(), left.clone());
    world.through_snapshot();
    assert!(!is_valid(&world, &gil) && is_valid(&world, &bob));
    assert_eq!(world.refused(node(), older).name(), "TOKEN_REFUSED");
    assert_eq!(vote(&mut world, &bob, &approval), ApprovalRequired);
    let gil = sign_in(&mut world, "staff:gil", None);
    assert_eq!(world.refused(node(), left), Refusal::Unchanged, "an older token ends nothing");
    assert_eq!(vote(&mut world, &gil, &approval), Approved);
    replays(&world);
}

#[test]
fn an_agent_stops_with_the_person_whose_account_it_uses_and_is_not_linked() {
    for switched in ["staff:ada", "ada@corp.example"] {
        let mut world = staffed("required: 1", "");
        world.must(admin("acme"), set("acme", Issuer { url: provider("staff").url, ..provider("bots") }));
        let account = |name| TokenGrants::new(vec![claim_link(&tenant("acme"), "url", "sub", name)], Vec::new());
        let [own, other] = ["ada", "bob"].map(|name| {
            let subject = format!("bots:{name}");
            world.must(admin("acme"), register("acme", &subject));
            sign_in_as(&mut world, &subject, Role::Agent, None, account(name))
        });
        let ada = sign_in_as(&mut world, "staff:ada", Role::Approver, Some("ada@corp.example"), account("ada"));
        disable(&mut world, "acme", switched);
        assert!(!is_valid(&world, &own) && is_valid(&world, &other), "{switched}");
        world.must(admin("acme"), switch("acme", switched, false));
        assert!(is_valid(&world, &own));
        disable(&mut world, "acme", "bots:ada");
        assert!(is_valid(&world, &ada));
        world.must(admin("acme"), switch("acme", "bots:ada", false));
        world.must(admin("acme"), unlink("acme", "bots:ada"));
        disable(&mut world, "acme", switched);
        assert!(is_valid(&world, &own), "an admin has separated the agent");
        replays(&world);
    }
}

#[test]
fn an_account_claim_may_be_a_pointer() {
    let kind = |claim: &str| {
        account_claim(&Issuer { subject_claim: claim.into(), trusted_email_claim: "upn".into(), ..provider("staff") })
    };
    let claims = ["/sub", "/oid", "/email", "upn", "/sub/0", "preferred_username"];
    assert_eq!(claims.map(kind), [Some("sub"), Some("oid"), Some("email"), Some("email"), None, None]);
}
