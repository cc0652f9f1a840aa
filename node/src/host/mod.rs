//! The ways to run a node: as a server process, as the development node, or inside another program.

pub mod dev;
pub mod embedded;
pub mod serve;
