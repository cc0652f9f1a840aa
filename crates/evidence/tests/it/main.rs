//! Reports over constructed chains, for what a recorded sample cannot show: old entries, odd arguments and large tables.
#![allow(clippy::unwrap_used, clippy::panic, clippy::indexing_slicing, reason = "tests")]

mod assertions;
mod chain;
mod figures;
mod names;
mod syntax;
mod topics;
