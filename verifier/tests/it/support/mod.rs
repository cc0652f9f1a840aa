//! Shared by the verifier's tests.

pub mod aged;
pub mod command;
pub mod evidence;
pub mod files;
pub mod ledger_builder;
pub mod report;
pub mod world;
