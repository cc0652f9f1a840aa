//! A node whose clock is ahead by the seconds in a file in its cluster's directory.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use assent_chaos_tests::support::hosted_node::WrongClock;
use assent_node::config::Config;
use assent_node::node::Node;

pub const FILE: &str = "clock";
pub const READ_EVERY: Duration = Duration::from_millis(20);

/// This program, or the other build of it that `ASSENT_WINDOWS_NODE` names.
pub fn program() -> PathBuf {
    std::env::var_os("ASSENT_WINDOWS_NODE").map_or_else(|| std::env::current_exe().unwrap(), PathBuf::from)
}

pub async fn serve(config: &Path) {
    tracing_subscriber::fmt().with_env_filter("warn,assent_node=info").with_writer(std::io::stderr).init();
    let (clock, file) = (Arc::new(WrongClock::default()), config.parent().unwrap().with_file_name(FILE));
    let moved = clock.clone();
    let read =
        move || std::fs::read_to_string(&file).ok()?.trim().parse().ok().map(|seconds| moved.set_offset(seconds));
    read();
    std::thread::spawn(move || {
        loop {
            std::thread::sleep(READ_EVERY);
            read();
        }
    });
    let node = Node::start_with_clock(Config::load(config).unwrap(), clock).await.unwrap();
    assent_node::host::serve::serve(node, None).await.unwrap();
}
