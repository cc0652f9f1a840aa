//! What every program tells Prometheus of itself, under the names that dashboards know.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::SystemTime;

use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::info::Info;
use prometheus_client::registry::Registry;
use rustix::process::{Resource, getrlimit};
use rustix::time::{ClockId, clock_gettime};

type Number = Gauge<u64, AtomicU64>;

/// The process as the system sees it. What a system does not say stays at zero.
#[derive(Default)]
pub struct Process {
    cpu_seconds: Counter<f64, AtomicU64>,
    memory: Number,
    files: Number,
    files_max: Number,
    started: Gauge<f64, AtomicU64>,
}

impl Process {
    /// Registers it, and the build. Made when the process starts.
    pub fn new(registry: &mut Registry) -> Self {
        let process = Process::default();
        let since = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
        process.started.set(since.as_secs_f64());
        let r = registry;
        r.register("process_cpu_seconds", "CPU time", process.cpu_seconds.clone());
        r.register("process_resident_memory_bytes", "Resident memory", process.memory.clone());
        r.register("process_open_fds", "Open file descriptors", process.files.clone());
        r.register("process_max_fds", "Limit on open file descriptors", process.files_max.clone());
        r.register("process_start_time_seconds", "Unix time at which the process started", process.started.clone());
        r.register("assent_build", "Build information", Info::new([("version", env!("CARGO_PKG_VERSION"))]));
        process
    }

    /// Reads what has changed.
    pub fn observe(&self) {
        let spent = clock_gettime(ClockId::ProcessCPUTime);
        let seconds = spent.tv_sec as f64 + spent.tv_nsec as f64 / 1e9;
        self.cpu_seconds.inner().store(seconds.to_bits(), Ordering::Relaxed);
        self.files_max.set(getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX));
        if let Some(files) = assent_platform::open_files() {
            self.files.set(files as u64);
        }
        if let Some(bytes) = assent_platform::resident_bytes(std::process::id()) {
            self.memory.set(bytes);
        }
    }
}

#[cfg(test)]
mod tests {
    use prometheus_client::encoding::text::encode;

    use super::*;

    #[test]
    fn a_process_knows_itself() {
        let mut registry = Registry::default();
        let process = Process::new(&mut registry);
        process.observe();
        assert!(process.cpu_seconds.get() > 0.0 && process.memory.get() > 1 << 20 && process.files.get() > 2);
        let mut text = String::new();
        encode(&mut text, &registry).unwrap();
        for start in ["process_cpu_seconds_total ", "process_start_time_seconds ", "assent_build_info{version=\""] {
            assert!(text.lines().any(|line| line.starts_with(start)), "{start} is missing in\n{text}");
        }
    }
}
