//! Measures the elapsed time, each process's CPU time and the nodes' counters over an interval.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;

use super::tally::Tally;
use crate::local::{LocalCluster, Usage, api, metrics, process};

/// Measurements, summed over all timed intervals.
#[derive(Clone, Debug, Default)]
pub struct Stats {
    pub elapsed: Duration,
    pub ops: u64,
    pub refused: u64,
    /// Attempts that were definitely not applied.
    pub failed: u64,
    /// Attempts whose outcome is unknown.
    pub unknown: u64,
    pub p50_ms: f64,
    pub p99_ms: f64,
    pub max_ms: f64,
    pub commands: f64,
    pub entries: f64,
    pub fsyncs: f64,
    pub log_bytes: f64,
    pub loopback_bytes: f64,
    /// The CPU time of each node.
    pub server_cpu: Vec<Duration>,
    pub resident_bytes: Vec<u64>,
    pub client_cpu: Duration,
    /// Refusals by reason.
    pub reasons: BTreeMap<u16, u64>,
}

impl Stats {
    pub(crate) fn set_counts(&mut self, tally: &Tally) {
        self.ops = tally.ops.get();
        self.refused = tally.refused.get();
        self.failed = tally.failed.get();
        self.unknown = tally.unknown.get();
        let latencies = tally.latencies.borrow();
        self.p50_ms = latencies.quantile_ms(0.5);
        self.p99_ms = latencies.quantile_ms(0.99);
        self.max_ms = latencies.max_ms();
        self.reasons = tally.reasons.borrow().clone();
    }
}

/// Counters summed over all nodes.
#[derive(Clone, Copy, Debug, Default)]
struct Counters {
    commands: f64,
    /// Log entries proposed by leaders.
    entries: f64,
    fsyncs: f64,
    log_bytes: f64,
    /// Includes other programs' traffic. It is 0 if the operating system does not report it.
    loopback_bytes: f64,
}

pub struct Stopwatch {
    counters: Counters,
    usage: Vec<Usage>,
    own_cpu: Duration,
    start: Instant,
}

impl Stopwatch {
    pub async fn start(local: &LocalCluster, tally: &Tally) -> anyhow::Result<Stopwatch> {
        let counters = counters(local).await?;
        tally.set_measuring(true);
        Ok(Stopwatch { counters, usage: local.usage(), own_cpu: process::own_cpu()?, start: Instant::now() })
    }

    pub async fn stop(self, local: &LocalCluster, tally: &Tally, stats: &mut Stats) -> anyhow::Result<()> {
        tally.set_measuring(false);
        stats.elapsed += self.start.elapsed();
        stats.client_cpu += process::own_cpu()?.saturating_sub(self.own_cpu);
        let usage = local.usage();
        stats.server_cpu.resize(usage.len(), Duration::ZERO);
        for (index, (before, after)) in self.usage.iter().zip(&usage).enumerate() {
            stats.server_cpu[index] += after.cpu.saturating_sub(before.cpu);
        }
        stats.resident_bytes = usage.iter().map(|it| it.resident_bytes).collect();
        let after = counters(local).await?;
        // Every replica counts the commands it applies; a group has three replicas at most.
        let replicas = usage.len().clamp(1, 3) as f64;
        stats.commands += (after.commands - self.counters.commands) / replicas;
        stats.entries += after.entries - self.counters.entries;
        stats.fsyncs += after.fsyncs - self.counters.fsyncs;
        stats.log_bytes += after.log_bytes - self.counters.log_bytes;
        stats.loopback_bytes += after.loopback_bytes - self.counters.loopback_bytes;
        Ok(())
    }
}

async fn counters(local: &LocalCluster) -> anyhow::Result<Counters> {
    let addresses: Vec<String> = local.nodes().iter().map(|node| node.http_address.clone()).collect();
    api::run_blocking(move || {
        let mut counters = Counters::default();
        for address in addresses {
            let text = api::metrics(&address)?;
            counters.commands += metrics::sum(&text, "onsale_sale_commands_total");
            counters.entries += metrics::sum(&text, "onsale_raft_entries_total");
            counters.fsyncs += metrics::sum(&text, "onsale_log_fsyncs_total");
            counters.log_bytes += metrics::sum(&text, "onsale_log_written_bytes_total");
        }
        let devices = std::fs::read_to_string("/proc/net/dev").unwrap_or_default();
        counters.loopback_bytes = loopback_bytes(&devices).unwrap_or_default();
        Ok(counters)
    })
    .await
}

/// Parses the loopback device's byte count from `/proc/net/dev`.
fn loopback_bytes(devices: &str) -> Option<f64> {
    let counts = devices.lines().find_map(|line| line.trim_start().strip_prefix("lo:"))?;
    counts.split_whitespace().next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn loopback_is_found_among_the_devices() {
        let devices = " face |bytes packets\n  wlo: 7 1\n    lo:123456789012 40 0\n";
        assert_eq!(loopback_bytes(devices), Some(123_456_789_012.0));
        assert_eq!(loopback_bytes(""), None);
    }
}
