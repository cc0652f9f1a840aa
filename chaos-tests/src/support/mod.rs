//! What the tests share: seeded decisions, real commands, a cluster in one process, and the oracle that judges it.

pub mod bad_link;
pub mod commands;
pub mod dated_ledger;
pub mod delay;
pub mod dev_node;
pub mod dice;
pub mod health;
pub mod hosted_node;
pub mod lone_store;
pub mod oracle;
pub mod power_loss;
pub mod raw_client;
pub mod real_cluster;
pub mod sim_cluster;
pub mod sim_network;
pub mod stalled_disk;
pub mod test_node;
pub mod torn_database;
pub mod transfer;
