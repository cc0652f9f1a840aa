//! The rate limit on failed sign-ins. Tokens are too long to guess; the limit keeps anonymous visitors from loading the ledger.

use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::{Mutex, PoisonError};
use std::time::Instant;

use crate::limits::{SIGN_IN_ADDRESSES_MAX, SIGN_IN_BURST, SIGN_IN_INTERVAL};

/// For each address, the time at which its allowance is full again. Addresses beyond the limit share the entry `None`.
#[derive(Default)]
pub struct Throttle(Mutex<HashMap<Option<IpAddr>, Instant>>);

impl Throttle {
    /// Charges one attempt before it is made, so that concurrent attempts count too. `false` if the allowance is used up.
    pub fn charge(&self, address: IpAddr) -> bool {
        let (now, mut debts) = (Instant::now(), self.0.lock().unwrap_or_else(PoisonError::into_inner));
        if debts.len() >= SIGN_IN_ADDRESSES_MAX {
            debts.retain(|_, until| *until > now);
        }
        let key = (debts.len() < SIGN_IN_ADDRESSES_MAX || debts.contains_key(&Some(address))).then_some(address);
        let until = debts.entry(key).or_insert(now);
        let next = (*until).max(now) + SIGN_IN_INTERVAL;
        let is_allowed = next <= now + SIGN_IN_INTERVAL * SIGN_IN_BURST;
        if is_allowed {
            *until = next;
        }
        is_allowed
    }

    /// Takes back the charge of an attempt that succeeded.
    pub fn refund(&self, address: IpAddr) {
        if let Some(until) = self.0.lock().unwrap_or_else(PoisonError::into_inner).get_mut(&Some(address)) {
            *until = until.checked_sub(SIGN_IN_INTERVAL).unwrap_or(*until);
        }
    }
}
