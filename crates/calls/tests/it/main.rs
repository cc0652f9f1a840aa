//! Tests of the tracker and of conditions.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, reason = "test helpers")]

mod conditions;
mod tracking;
