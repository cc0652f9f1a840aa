//! Tests of the admission core, with made-up times.

use super::*;

const NOON_MILLIS: u64 = 20_000 * 86_400_000 + 43_200_000;

/// A tenant with one limit.
struct Tenant {
    meter: Meter,
    quota: Quota,
    limit: u64,
    used: u64,
    is_disabled: bool,
    millis: u64,
}

impl Tenant {
    fn new(quota: Quota, limit: u64) -> Self {
        Tenant { meter: Meter::default(), quota, limit, used: 0, is_disabled: false, millis: NOON_MILLIS }
    }

    fn with<T>(&mut self, work: impl FnOnce(&mut Meter, &Terms<'_>) -> T) -> T {
        let Tenant { quota, limit, used, is_disabled, millis, .. } = *self;
        let limit = &|asked: Quota| (asked == quota).then_some(limit);
        work(&mut self.meter, &Terms { limit, used: &|_| used, is_disabled, now: Time(millis * 1_000) })
    }

    fn admit(&mut self, demand: &Demand) -> Result<Hold, Objection> {
        self.with(|meter, terms| meter.admit(terms, demand))
    }

    fn exempt(&mut self, bytes: u64, exemption: Exemption, target: Key) -> Option<Hold> {
        self.with(|meter, terms| meter.exempt(terms, &request(bytes), exemption, target))
    }

    /// The number of requests that pass at the same moment, and the refusal of the next.
    fn burst(&mut self, bytes: u64) -> (u64, Exceeded) {
        let refused = |count| match self.admit(&request(bytes)) {
            Err(Objection::Exceeded(exceeded)) => Some((count, exceeded)),
            _ => None,
        };
        (0..100_000).find_map(refused).unwrap()
    }
}

fn request(bytes: u64) -> Demand {
    Demand { commands: 1, bytes, ..Demand::default() }
}

fn opening(run: Key, is_confirmed: bool) -> Demand {
    Demand { adds: vec![(Quota::OpenRuns, run)], is_confirmed, ..request(0) }
}

fn exceeded(quota: Quota, limit: u64, millis: u64) -> Exceeded {
    Exceeded::new(quota, limit, Duration::from_millis(millis))
}

#[test]
fn a_rate_admits_one_second_at_once_and_the_advised_retry_succeeds() {
    let mut tenant = Tenant::new(Quota::RequestsPerSecond, 10);
    let refusal = exceeded(Quota::RequestsPerSecond, 10, 100);
    assert_eq!(tenant.burst(0), (10, refusal));
    tenant.millis += 99;
    assert_eq!(tenant.burst(0).0, 0);
    tenant.millis += 1;
    assert_eq!(tenant.burst(0), (1, refusal));
    tenant.millis += 3_600_000;
    assert_eq!(tenant.burst(0).0, 10, "idle time is not saved up");
}

#[test]
fn a_request_larger_than_the_rate_passes_and_is_paid_for_afterwards() {
    let mut tenant = Tenant::new(Quota::BytesPerSecond, 1_000);
    assert_eq!(tenant.burst(250_000), (1, exceeded(Quota::BytesPerSecond, 1_000, 249_001)));
    tenant.limit = 1_000_000;
    assert_eq!(tenant.burst(250_000).0, 3, "a raised limit applies to the debt");
}

#[test]
fn a_redemption_is_charged_without_waiting_and_obeys_the_other_limits() {
    let adds = vec![(Quota::RunningCalls, 1)];
    let redemption = Demand { redeems: Some(7), adds, is_confirmed: true, ..request(1_000) };
    let mut tenant = Tenant::new(Quota::BytesPerSecond, 1_000);
    tenant.burst(250_000);
    tenant.admit(&redemption).unwrap();
    let repeated = tenant.admit(&redemption).unwrap_err();
    assert_eq!(repeated, Objection::Exceeded(exceeded(Quota::BytesPerSecond, 1_000, 250_001)));
    for (quota, limit) in [(Quota::BytesPerSecond, 0), (Quota::RunningCalls, 1), (Quota::StoredBytesPerDay, 1)] {
        let mut tenant = Tenant { used: 1, ..Tenant::new(quota, limit) };
        assert!(tenant.admit(&redemption).is_err(), "{quota}");
    }
}

#[test]
fn the_use_of_a_rate_is_its_busiest_second_in_the_last_minute() {
    let mut tenant = Tenant::new(Quota::BytesPerSecond, 1_000);
    for (millis, bytes, peak) in [(0, 300, 300), (500, 200, 500), (30_000, 100, 500), (30_000, 0, 100), (30_000, 0, 0)]
    {
        tenant.millis += millis;
        tenant.admit(&request(bytes)).unwrap();
        assert_eq!(tenant.with(|meter, terms| meter.used(Quota::BytesPerSecond, terms.now)), Some(peak));
    }
}

#[test]
fn the_retries_of_a_flood_are_spread_out_until_it_ends() {
    let mut meter = Meter::default();
    let delays: Vec<_> = (0..20_000).map(|_| meter.schedule_retry(Time(0)).as_millis()).collect();
    assert_eq!([499, 500, 999, 19_999].map(|refusal| delays[refusal]), [0, 2, 1_000, 10_000]);
    assert_eq!(meter.schedule_retry(Time(10_000_000)), Duration::ZERO);
}

#[test]
fn a_clock_that_steps_back_neither_refills_nor_blocks() {
    let mut tenant = Tenant::new(Quota::RequestsPerSecond, 10);
    tenant.burst(0);
    for millis in [NOON_MILLIS - 500, NOON_MILLIS, NOON_MILLIS - 3_600_000] {
        tenant.millis = millis;
        assert_eq!(tenant.burst(0).0, 0);
    }
    tenant.millis += 1_000;
    assert_eq!(tenant.burst(0).0, 10);
}

#[test]
fn a_limit_of_zero_admits_nothing_and_the_largest_limit_everything() {
    let no_retry = |quota| Exceeded { quota, limit: 0, retry_after: None, is_built_in: false };
    assert_eq!(Meter::default().open_stream(Some(0)).unwrap_err(), no_retry(Quota::Streams));
    let refusal = Tenant::new(Quota::OpenRuns, 0).admit(&opening(1, true)).unwrap_err();
    assert_eq!(refusal, Objection::Exceeded(no_retry(Quota::OpenRuns)));
    for quota in [Quota::RequestsPerSecond, Quota::BytesPerSecond, Quota::StoredBytesPerDay] {
        assert_eq!(Tenant::new(quota, 0).burst(1), (0, no_retry(quota)));
        let mut tenant = Tenant::new(quota, u64::MAX);
        assert!((0..100).all(|_| tenant.admit(&request(1 << 30)).is_ok()));
    }
}

#[test]
fn stored_bytes_count_requests_in_flight_and_wait_for_midnight() {
    let (quota, size) = (Quota::StoredBytesPerDay, 1_000 + ENTRY_BYTES);
    let mut tenant = Tenant::new(quota, 3 * size);
    tenant.used = size;
    let hold = tenant.admit(&request(1_000)).unwrap();
    assert_eq!(tenant.burst(1_000), (1, exceeded(quota, 3 * size, 1_000)));
    tenant.meter.release(&hold);
    assert_eq!(tenant.burst(1_000).0, 1);
    tenant.used = 3 * size;
    assert_eq!(tenant.burst(1_000), (0, exceeded(quota, 3 * size, 43_200_000)));
}

#[test]
fn a_count_includes_requests_in_flight_once_for_each_resource() {
    let mut tenant = Tenant::new(Quota::OpenRuns, 4);
    tenant.used = 1;
    tenant.admit(&opening(1, false)).unwrap();
    assert_eq!(tenant.admit(&opening(2, false)).unwrap_err(), Objection::Unconfirmed);
    let holds = [2, 3, 3].map(|run| tenant.admit(&opening(run, true)).unwrap());
    let refusal = Objection::Exceeded(exceeded(Quota::OpenRuns, 4, 1_000));
    assert_eq!(tenant.admit(&opening(4, true)).unwrap_err(), refusal);
    assert!(tenant.admit(&request(0)).is_ok(), "it adds no run");
    tenant.meter.release(&holds[1]);
    assert_eq!(tenant.admit(&opening(4, true)).unwrap_err(), refusal);
    tenant.meter.release(&holds[2]);
    assert!(tenant.admit(&opening(4, true)).is_ok());
}

#[test]
fn an_oversized_policy_is_refused_without_a_retry() {
    let mut tenant = Tenant::new(Quota::PolicyBytes, 100);
    assert!(tenant.admit(&Demand { policy_bytes: 100, ..request(500) }).is_ok());
    let refused = tenant.admit(&Demand { policy_bytes: 101, ..request(500) }).unwrap_err();
    assert!(matches!(refused, Objection::Exceeded(Exceeded { quota: Quota::PolicyBytes, retry_after: None, .. })));
}

#[test]
fn a_disabled_tenant_is_bounded_in_small_and_in_large_requests() {
    for (bytes, count) in [(0, 1_024), (250_000, 5)] {
        let mut tenant = Tenant { is_disabled: true, ..Tenant::new(Quota::Streams, 1) };
        let (admitted, refusal) = tenant.burst(bytes);
        assert_eq!((admitted, refusal.quota, refusal.is_built_in), (count, Quota::StoredBytesPerDay, true));
        tenant.is_disabled = false;
        assert!(tenant.admit(&request(bytes)).is_ok());
    }
}

#[test]
fn an_exemption_covers_one_request_for_each_target_and_outcomes_are_charged() {
    let mut tenant = Tenant::new(Quota::RequestsPerSecond, 1);
    assert!((1..10_000).all(|target| tenant.exempt(100, Exemption::Finite, target).is_some()));
    assert_eq!(tenant.burst(0).0, 1, "protective commands leave no debt");
    let hold = tenant.exempt(0, Exemption::Outcome, 0).unwrap();
    assert!(tenant.exempt(0, Exemption::Outcome, 0).is_none());
    assert_eq!(tenant.burst(0), (0, exceeded(Quota::RequestsPerSecond, 1, 2_000)));
    tenant.meter.release(&hold);
    assert!(tenant.exempt(0, Exemption::Outcome, 0).is_some());
}

#[test]
fn the_allowance_ends_and_leaves_finite_exemptions() {
    let mut tenant = Tenant::new(Quota::RequestsPerSecond, 0);
    let passed = (0..100).filter(|target| tenant.exempt(255 << 10, Exemption::Allowance, *target).is_some()).count();
    assert_eq!(passed, 16);
    assert!(tenant.exempt(100, Exemption::Finite, 100).is_some());
}

#[test]
fn streams_that_were_opened_without_a_limit_count() {
    let mut meter = Meter::default();
    let holds = [None, None].map(|limit| meter.open_stream(limit).unwrap());
    assert_eq!(meter.open_stream(Some(2)).unwrap_err(), exceeded(Quota::Streams, 2, 1_000));
    meter.release(&holds[0]);
    assert!(meter.open_stream(Some(2)).is_ok());
}
