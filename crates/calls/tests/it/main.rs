//! Tests of the tracker, of conditions and of searches.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, reason = "test helpers")]

mod conditions;
mod searches;
mod tracking;
mod votes;
