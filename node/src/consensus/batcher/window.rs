//! The window of work in flight. Raft and the apply stages are first in, first out, so every command waits for all that was proposed before it.
//!
//! A single tenant may fill the pipeline. While tenants share it, the window is a small backlog plus the work that is in transit and so delays
//! nobody, estimated as in TCP Vegas. The rest waits in the fair queue.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use assent_ledger::ids::TenantId;

use super::fair::Size;
use super::limits::{ACTIVE_FOR, ENTRIES_IN_FLIGHT_MAX, PIPELINE_BACKLOG_COST, ROUND_TRIP_COST_MAX, ROUND_TRIPS_KEPT};

/// A record of whether several tenants are active. The system's commands do not count, because it is always active.
#[derive(Default)]
pub struct Activity {
    latest: Option<(TenantId, Instant)>,
    /// The time of the latest command of any other tenant.
    other: Option<Instant>,
}

impl Activity {
    pub fn note(&mut self, tenant: &TenantId, now: Instant) {
        match &mut self.latest {
            _ if tenant.is_system() => {}
            Some((latest, at)) if latest == tenant => *at = now,
            latest => self.other = latest.replace((tenant.clone(), now)).map(|(_, at)| at),
        }
    }

    pub fn is_shared(&self, now: Instant) -> bool {
        self.other.is_some_and(|at| now.saturating_duration_since(at) < ACTIVE_FOR)
    }
}

/// A Raft entry's place in the window.
pub struct Flight {
    cost: usize,
    /// The cost of the regular entries in flight when it was proposed, itself included. An express entry is outside of the window, and has none.
    window_cost: Option<usize>,
}

#[derive(Default)]
pub struct Window {
    /// The number of regular entries in flight.
    entries: usize,
    /// Their cost.
    cost: usize,
    /// The number of commands in the newest of them.
    last_commands: usize,
    has_express: bool,
    /// The latencies of small entries that were in flight alone.
    round_trips: VecDeque<Duration>,
    /// The cost that the cluster completes during one round trip.
    transit_cost: usize,
}

impl Window {
    /// The number of commands that the next regular entry waits for, unless it fills up first; `None` if the window is full. Each entry costs
    /// every node a message and an fsync, so a second one is proposed only if it is as large as the one in flight.
    pub fn commands_min(&self, is_shared: bool) -> Option<usize> {
        let has_room = !is_shared || self.cost + PIPELINE_BACKLOG_COST / 2 <= self.size();
        match self.entries {
            0 => Some(1),
            1 => Some(self.last_commands),
            entries => (entries < ENTRIES_IN_FLIGHT_MAX && has_room).then_some(usize::MAX),
        }
    }

    /// The largest cost of the next entry. It is half of the window, so that one entry is replicated while the other is applied.
    pub fn cost_max(&self, is_shared: bool) -> usize {
        let half = (self.size() / 2).min(self.size().saturating_sub(self.cost));
        if is_shared { half.max(PIPELINE_BACKLOG_COST / 2) } else { usize::MAX }
    }

    fn size(&self) -> usize {
        PIPELINE_BACKLOG_COST + self.transit_cost
    }

    /// Whether an express entry is in flight. There is at most one.
    pub fn has_express(&self) -> bool {
        self.has_express
    }

    pub fn start(&mut self, size: Size, is_express: bool) -> Flight {
        if is_express {
            self.has_express = true;
            return Flight { cost: size.cost(), window_cost: None };
        }
        (self.entries, self.cost, self.last_commands) = (self.entries + 1, self.cost + size.cost(), size.commands);
        Flight { cost: size.cost(), window_cost: Some(self.cost) }
    }

    /// Frees an entry's place. `latency` is the time from its proposal until it was applied, if it was.
    pub fn finish(&mut self, flight: Flight, latency: Option<Duration>) {
        let Some(window_cost) = flight.window_cost else {
            self.has_express = false;
            return;
        };
        (self.entries, self.cost) = (self.entries - 1, self.cost - flight.cost);
        let Some(latency) = latency.filter(|latency| !latency.is_zero()) else { return };
        if window_cost <= ROUND_TRIP_COST_MAX {
            self.round_trips.truncate(ROUND_TRIPS_KEPT - 1);
            self.round_trips.push_front(latency);
        }
        let round_trip = self.round_trips.iter().min().map_or(Duration::ZERO, |shortest| latency.min(*shortest));
        self.transit_cost = (window_cost as u128 * round_trip.as_nanos() / latency.as_nanos()) as usize;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn calls(commands: usize) -> Size {
        Size { commands, bytes: commands * 700 }
    }

    /// The commands in flight under a steady flood, in a cluster with this round trip that takes 100 µs for each command.
    fn steady_state(round_trip_ms: u64, is_shared: bool) -> usize {
        let (mut window, round_trip) = (Window::default(), Duration::from_millis(round_trip_ms));
        let lone = window.start(calls(1), false);
        window.finish(lone, Some(round_trip));
        let mut flights = VecDeque::new();
        for _ in 0..200 {
            if let Some((flight, latency)) = flights.pop_front() {
                window.finish(flight, Some(latency));
            }
            while window.commands_min(is_shared).is_some() {
                let flight = window.start(calls((window.cost_max(is_shared) / calls(1).cost()).min(256)), false);
                let busy = Duration::from_micros(100 * (window.cost / calls(1).cost()) as u64);
                flights.push_back((flight, busy.max(round_trip)));
            }
        }
        window.cost / calls(1).cost()
    }

    #[test]
    fn a_shared_window_is_small_unless_the_nodes_are_distant() {
        assert_eq!(steady_state(1, false), 1024);
        assert!((75..=95).contains(&steady_state(1, true)), "{}", steady_state(1, true));
        // One round trip takes as long as 400 commands.
        assert!((400..=510).contains(&steady_state(40, true)), "{}", steady_state(40, true));
        assert_eq!(steady_state(200, true), 1024);
    }

    #[test]
    fn the_pipeline_is_shared_while_a_second_tenant_is_active() {
        let (mut activity, start) = (Activity::default(), Instant::now());
        let mut after = |tenant: &str, seconds| {
            let now = start + Duration::from_secs(seconds);
            activity.note(&TenantId::new(tenant).unwrap(), now);
            activity.is_shared(now)
        };
        assert_eq!([after("acme", 0), after("-", 1), after("acme", 2)], [false; 3]);
        assert_eq!([after("zeta", 10), after("acme", 11), after("acme", 39)], [true; 3]);
        assert_eq!([after("acme", 40), after("zeta", 80)], [false; 2]);
    }
}
