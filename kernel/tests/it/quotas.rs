//! Kernel version 13: the operator's limits, and the nodes' counts of refusals.

use assent_kernel::command::{CommandBody, ControlCommand, QuotaCommand, RetentionCommand};
use assent_kernel::decide::{default_limits, effective_limits};
use assent_kernel::machine::CommandAnswer;
use assent_kernel::refusal::Refusal;
use assent_kernel::state::{StateKey, StateRead};
use assent_kernel::terms::quota::Limit::{AtMost, Unlimited};
use assent_kernel::terms::quota::Quota::{Credentials, OpenRuns, Streams};
use assent_kernel::terms::quota::{Limit, LimitSource, Quota};
use assent_ledger::entry::Entry;
use assent_ledger::ids::Time;

use crate::call_lifecycle::upgrade;
use crate::support::*;
use crate::version_5::replays;

fn set(of: &str, limits: &[(Quota, Limit)], cleared: &[Quota]) -> CommandBody {
    QuotaCommand::Set { tenant: tenant(of), limits: limits.to_vec(), cleared: cleared.to_vec() }.into()
}

fn refusals_until(of: &str, until: u64, counts: &[(Quota, u64)]) -> CommandBody {
    let (since, until) = (Time(0), Time(until));
    QuotaCommand::RecordRefusals { tenant: tenant(of), since, until, counts: counts.to_vec() }.into()
}

fn refusals(of: &str, counts: &[(Quota, u64)]) -> CommandBody {
    refusals_until(of, START_MICROS + 60 * SECOND, counts)
}

fn world() -> World {
    let mut world = World::ready(1_363);
    upgrade(&mut world, 13);
    world
}

fn limit(world: &World, of: &str, quota: Quota) -> (Option<u64>, Option<LimitSource>) {
    let limits = effective_limits(&world.state, &tenant(of));
    (limits.limit(quota), limits.source(quota))
}

fn last_entry(world: &World) -> (String, String, String) {
    let entry = Entry::parse(world.leaves.last().unwrap()).unwrap();
    (entry.tenant.to_string(), entry.kind, String::from_utf8(entry.body.to_bytes().unwrap()).unwrap())
}

/// Continues a world at version 13, and has each command recorded and refused.
pub(super) fn with_every_command(mut world: World) -> World {
    world.must(operator(), new_tenant("limited"));
    for body in [
        set("-", &[(OpenRuns, AtMost(10)), (Streams, AtMost(2))], &[]),
        set("limited", &[(OpenRuns, Unlimited), (Credentials, AtMost(0))], &[]),
        set("limited", &[(Streams, AtMost(u64::MAX))], &[Credentials]),
    ] {
        world.must(operator(), body.clone());
        assert_eq!(world.refused(operator(), body), Refusal::Unchanged);
    }
    world.must(node(), refusals("limited", &[(OpenRuns, 7), (Streams, 1)]));
    assert_eq!(world.refused(node(), refusals("nobody", &[(Streams, 1)])), Refusal::TenantUnknown);
    world
}

pub(super) fn short_quotas() -> World {
    with_every_command(world())
}

#[test]
fn a_tenants_limit_overrides_the_default_for_that_quota_only() {
    let mut world = world();
    assert!(effective_limits(&world.state, &tenant("acme")).is_unlimited());
    world.must(operator(), set("-", &[(OpenRuns, AtMost(10)), (Streams, AtMost(2))], &[]));
    assert_eq!(last_entry(&world).0, "-");
    world.must(operator(), set("acme", &[(OpenRuns, Unlimited), (Credentials, AtMost(0))], &[]));
    let body = r#"{"limits":[{"limit":"unlimited","quota":"open_runs"},{"limit":"0","quota":"credentials"}]}"#;
    assert_eq!(last_entry(&world), ("acme".into(), "assent.quota.set".into(), body.into()));
    let (own, default) = (Some(LimitSource::Tenant), Some(LimitSource::Default));
    let of = |world: &World, of| [OpenRuns, Credentials, Streams].map(|quota| limit(world, of, quota));
    assert_eq!(of(&world, "acme"), [(None, own), (Some(0), own), (Some(2), default)]);
    assert_eq!(of(&world, "zeta"), [(Some(10), default), (None, None), (Some(2), default)]);
    assert_eq!(of(&world, "-"), [(None, None); 3], "the system is never limited");

    world.must(operator(), set("acme", &[(Streams, AtMost(5))], &[OpenRuns]));
    assert_eq!(of(&world, "acme"), [(Some(10), default), (Some(0), own), (Some(5), own)]);
    world.must(operator(), set("acme", &[], &Quota::ALL));
    assert_eq!(effective_limits(&world.state, &tenant("acme")), default_limits(&world.state));
    assert_eq!(world.state.get(&StateKey::Quotas(tenant("acme"))), None);
    replays(&world);
}

#[test]
fn only_the_operator_sets_limits_and_only_nodes_count_from_version_13() {
    let (limits, counts) = (set("acme", &[(Streams, Unlimited)], &[]), refusals("acme", &[(Streams, 1)]));
    let mut world = World::ready(1_364);
    upgrade(&mut world, 12);
    for (caller, body) in [(operator(), &limits), (node(), &counts)] {
        assert_eq!(world.refused(caller, body.clone()), Refusal::NeedsKernel { version: 13 });
    }
    upgrade(&mut world, 13);
    let tenants = [admin("acme"), agent("acme", None)].into_iter();
    let others = tenants.flat_map(|caller| [(caller.clone(), &limits), (caller, &counts)]);
    for (caller, body) in others.chain([(node(), &limits), (operator(), &counts)]) {
        assert!(matches!(world.refused(caller, body.clone()), Refusal::RoleNotPermitted { .. }));
    }
    assert_eq!(world.refused(operator(), set("nobody", &[(Streams, Unlimited)], &[])), Refusal::TenantUnknown);
    assert_eq!(world.refused(node(), refusals("-", &[(Streams, 1)])), Refusal::TenantUnknown);
}

#[test]
fn empty_repeated_and_unordered_lists_are_malformed() {
    let (mut world, one) = (world(), (Streams, AtMost(1)));
    for (caller, body) in [
        (operator(), set("acme", &[], &[])),
        (operator(), set("acme", &[one, one], &[])),
        (operator(), set("acme", &[one, (OpenRuns, Unlimited)], &[])),
        (operator(), set("acme", &[], &[Streams, Streams])),
        (operator(), set("acme", &[one], &[Streams])),
        (node(), refusals("acme", &[])),
        (node(), refusals("acme", &[(Streams, 0)])),
        (node(), refusals("acme", &[(Streams, 1), (Streams, 1)])),
        (node(), refusals_until("acme", 0, &[(Streams, 1)])),
        (node(), refusals_until("acme", u64::MAX, &[(Streams, 1)])),
    ] {
        assert!(matches!(world.refused(caller, body.clone()), Refusal::Malformed { .. }), "{body:?}");
    }
}

#[test]
fn a_disabled_tenant_has_limits_and_counts_until_it_is_off_boarded() {
    let mut world = short_quotas();
    world.must(operator(), control(ControlCommand::SetTenantDisabled { tenant: tenant("acme"), disabled: true }));
    world.must(operator(), set("acme", &Quota::ALL.map(|quota| (quota, AtMost(u64::MAX))), &[]));
    let count = world.command(node(), refusals("acme", &Quota::ALL.map(|quota| (quota, u64::MAX))));
    assert!(matches!(world.send_command(count.clone()), CommandAnswer::Recorded { replayed: false, .. }));
    assert!(matches!(world.send_command(count), CommandAnswer::Recorded { replayed: true, .. }));
    let (of, kind, _) = last_entry(&world);
    assert_eq!((of.as_str(), kind.as_str()), ("acme", "assent.quota.exceeded"));
    world.through_snapshot();
    assert_eq!(limit(&world, "acme", Streams), (Some(u64::MAX), Some(LimitSource::Tenant)));

    world.must(operator(), RetentionCommand::Offboard { tenant: tenant("acme"), justification: Vec::new() }.into());
    assert_eq!(world.state.get(&StateKey::Quotas(tenant("acme"))), None);
    assert_eq!(world.refused(operator(), set("acme", &[(Streams, Unlimited)], &[])), Refusal::TenantOffboarded);
    assert_eq!(world.refused(node(), refusals("acme", &[(Streams, 1)])), Refusal::TenantOffboarded);
    assert_eq!(limit(&world, "limited", OpenRuns), (None, Some(LimitSource::Tenant)));
    replays(&world);
}
