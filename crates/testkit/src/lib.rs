//! Harness that runs Assent as real processes, for tests, benchmarks and the demo. It prints nothing.
//!
//! Architecture Invariant: nodes, the command line and the verifier are only run as processes; this crate depends on neither the kernel
//! nor the node.

pub mod binaries;
pub mod cluster;
pub mod commands;
pub mod dev_node;
pub mod error;
pub mod fleet;
pub mod forge;
pub mod histogram;
pub mod ports;
pub mod process;
pub mod replay;
pub mod verify;
