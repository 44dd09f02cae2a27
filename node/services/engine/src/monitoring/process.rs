//! Exports Prometheus' standard `process_*` metrics, the build version, and the CPUs and memory that the process may
//! use. Values that `/proc` does not provide stay at zero.

use std::path::Path;
use std::{fs, thread};

use prometheus::core::Collector;
use prometheus::{Counter, Gauge, IntGauge, IntGaugeVec, Opts, Registry};

use super::usage::{cpu_of_stat, memory_limit, resident_of_statm};
use super::{OnScrape, Scraped};

/// Reads `/proc/self` at each scrape.
pub struct Process {
    cpu: Counter,
    resident: Gauge,
    memory_limit: Gauge,
    open_files: Gauge,
    open_files_max: Gauge,
    threads: Gauge,
    started: Gauge,
}

impl Process {
    pub fn register(registry: &Registry, started_ms: u64) -> prometheus::Result<()> {
        let process = Process {
            cpu: Counter::new("process_cpu_seconds_total", "CPU time of the process, in seconds.")?,
            resident: Gauge::new("process_resident_memory_bytes", "Resident memory of the process, in bytes.")?,
            memory_limit: Gauge::new(
                "onsale_node_memory_limit_bytes",
                "Memory that the process may use: the limit of its container or unit, or else the machine's memory.",
            )?,
            open_files: Gauge::new("process_open_fds", "Open file descriptors.")?,
            open_files_max: Gauge::new("process_max_fds", "Maximum number of open file descriptors.")?,
            threads: Gauge::new("process_threads", "Threads of the process.")?,
            started: Gauge::new("process_start_time_seconds", "Start time of the process, in Unix seconds.")?,
        };
        process.started.set(started_ms as f64 / 1000.0);
        registry.register(Box::new(OnScrape(process)))?;
        let build = IntGaugeVec::new(
            Opts::new("onsale_build_info", "Always 1. The label gives the running version."),
            &["version"],
        )?;
        build.with_label_values(&[env!("CARGO_PKG_VERSION")]).set(1);
        registry.register(Box::new(build))?;
        let cpus = IntGauge::new("onsale_node_cpus", "Processors that the process may use.")?;
        // This respects a container's CPU limit. The gauge stays at zero if the count is unknown.
        if let Ok(allowed) = thread::available_parallelism() {
            cpus.set(i64::try_from(allowed.get()).unwrap_or(i64::MAX));
        }
        registry.register(Box::new(cpus))
    }
}

impl Scraped for Process {
    fn refresh(&self) {
        let read = |name: &str| fs::read_to_string(format!("/proc/self/{name}")).ok();
        if let Some(cpu) = read("stat").as_deref().and_then(cpu_of_stat) {
            self.cpu.reset();
            self.cpu.inc_by(cpu.as_secs_f64());
        }
        if let Some(bytes) = read("statm").as_deref().and_then(resident_of_statm) {
            self.resident.set(bytes as f64);
        }
        // A container's limit can change while it runs.
        if let Some(bytes) = memory_limit(&read("cgroup").unwrap_or_default(), Path::new("/sys/fs/cgroup")) {
            self.memory_limit.set(bytes as f64);
        }
        if let Ok(files) = fs::read_dir("/proc/self/fd") {
            self.open_files.set(files.count() as f64);
        }
        if let Some(max) = read("limits").as_deref().and_then(parse_file_limit) {
            self.open_files_max.set(max);
        }
        if let Some(threads) = read("status").as_deref().and_then(parse_threads) {
            self.threads.set(threads);
        }
    }

    fn collectors(&self) -> Vec<&dyn Collector> {
        vec![
            &self.cpu,
            &self.resident,
            &self.memory_limit,
            &self.open_files,
            &self.open_files_max,
            &self.threads,
            &self.started,
        ]
    }
}

/// `Max open files            1024                 524288               files`
fn parse_file_limit(limits: &str) -> Option<f64> {
    let line = limits.lines().find_map(|line| line.strip_prefix("Max open files"))?;
    line.split_ascii_whitespace().next()?.parse().ok()
}

fn parse_threads(status: &str) -> Option<f64> {
    let line = status.lines().find_map(|line| line.strip_prefix("Threads:"))?;
    line.trim().parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limits_and_threads_are_read() {
        let limits = "Limit                     Soft Limit           Hard Limit           Units\n\
                      Max open files            1024                 524288               files\n";
        assert_eq!(parse_file_limit(limits), Some(1024.0));
        assert_eq!(parse_threads("Name:\tonsale\nThreads:\t17\n"), Some(17.0));
    }

    #[test]
    fn cpu_never_goes_back() {
        let registry = Registry::new();
        Process::register(&registry, 1_700_000_000_000).unwrap();
        let cpu = || {
            let families = registry.gather();
            let cpu = families.iter().find(|family| family.name() == "process_cpu_seconds_total");
            cpu.unwrap().get_metric()[0].get_counter().get_value()
        };
        let before = cpu();
        assert!(cpu() >= before);
    }
}
