//! The fleet demo: drives a recorded fleet of agents through a real cluster, kills its leader, and checks the record.
//!
//! [`demo`] is `make demo`; [`local`] is `make up` and `make down`, and [`tour`] their console. The cluster itself comes from `assent-testkit`.

pub mod check;
pub mod demo;
pub mod desk;
pub mod drive;
pub mod local;
pub mod screen;
pub mod summary;
pub mod tour;
pub mod workload;

// The paths that programs used before the harness had its own crate.
pub use assent_testkit::{binaries, cluster, commands, error, fleet, forge, histogram, ports, process, replay, verify};
