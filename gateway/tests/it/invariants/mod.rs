//! The invariants of enforcement, each over every executor and entry point that it applies to. They run the real programs against a real node.

pub mod approvals;
mod balancer;
mod bounds;
mod clients;
mod errors;
mod guard;
mod intact;
mod mcp_bridge;
mod mcp_http;
mod one_reading;
mod recorded;
mod refusals;
mod replicas;
mod results;
pub mod rig;
mod routes;
mod secrets;
