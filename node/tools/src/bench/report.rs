//! The results of a sales workload, as text and as JSON.

use std::fmt::Write as _;

use onsale_proto::channel::v1::RejectionReason;
use serde::Serialize;

use super::measure::Stats;
use super::{Args, Workload};

/// The results of one run. The field names are the JSON keys.
#[derive(Clone, Debug, Serialize)]
pub struct Report {
    pub workload: Workload,
    pub mode: &'static str,
    /// The number of calls per message, in stream mode.
    pub pack: u32,
    pub concurrency: u32,
    pub ops: u64,
    pub ops_per_s: f64,
    pub p50_ms: f64,
    pub p99_ms: f64,
    pub refused: u64,
    pub commands_per_entry: f64,
    pub fsyncs: u64,
    pub server_cpu_us_per_op: f64,
    pub client_cpu_us_per_op: f64,
    pub nodes: u32,
    // The remaining fields are not tracked over time.
    pub max_ms: f64,
    pub seconds: f64,
    pub warmup_s: u32,
    pub sessions: u32,
    pub threads: usize,
    pub groups: u32,
    pub spread: bool,
    pub server_cpu_us_per_op_by_node: Vec<f64>,
    pub server_mib_by_node: Vec<f64>,
    /// The sum over all nodes.
    pub log_bytes_per_op: f64,
    /// Client and replication traffic, including headers. Other programs' traffic counts too.
    pub loopback_bytes_per_op: f64,
    /// Attempts that were not applied and were retried.
    pub failed: u64,
    pub unknown: u64,
    pub refusals: std::collections::BTreeMap<String, u64>,
    pub cores: usize,
    /// The throughput of each run, in order.
    pub runs_ops_per_s: Vec<f64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub overload: Option<Overload>,
}

/// The results of the second run of `--overload`.
#[derive(Clone, Debug, Serialize)]
pub struct Overload {
    pub concurrency: u32,
    pub ops_per_s: f64,
    /// The throughput as a fraction of the throughput without overload.
    pub goodput: f64,
    pub p99_ms: f64,
    /// Calls that were temporarily rejected and retried.
    pub failed: u64,
    pub unknown: u64,
    pub server_mib_by_node: Vec<f64>,
}

impl Report {
    pub fn new(args: &Args, stats: Stats) -> Report {
        let seconds = stats.elapsed.as_secs_f64();
        let per_op = |cpu: std::time::Duration| round(cpu.as_secs_f64() * 1e6 / stats.ops.max(1) as f64, 3);
        let bytes_per_op = |bytes: f64| round(bytes / stats.ops.max(1) as f64, 0);
        let ops_per_s = round(stats.ops as f64 / seconds.max(1e-9), 1);
        Report {
            workload: args.workload,
            mode: args.mode.name(),
            pack: args.pack,
            concurrency: args.concurrency(),
            ops: stats.ops,
            ops_per_s,
            p50_ms: round(stats.p50_ms, 3),
            p99_ms: round(stats.p99_ms, 3),
            refused: stats.refused,
            commands_per_entry: round(stats.commands / stats.entries.max(1.0), 1),
            fsyncs: stats.fsyncs as u64,
            server_cpu_us_per_op: per_op(stats.server_cpu.iter().sum()),
            client_cpu_us_per_op: per_op(stats.client_cpu),
            nodes: args.nodes,
            max_ms: round(stats.max_ms, 3),
            seconds: round(seconds, 3),
            warmup_s: args.warmup,
            sessions: args.sessions() as u32,
            threads: args.threads(),
            groups: args.groups,
            spread: args.spread,
            server_cpu_us_per_op_by_node: stats.server_cpu.iter().map(|c| per_op(*c)).collect(),
            server_mib_by_node: stats
                .resident_bytes
                .iter()
                .map(|bytes| round(*bytes as f64 / f64::from(1 << 20), 1))
                .collect(),
            log_bytes_per_op: bytes_per_op(stats.log_bytes),
            loopback_bytes_per_op: bytes_per_op(stats.loopback_bytes),
            failed: stats.failed,
            unknown: stats.unknown,
            refusals: stats.reasons.iter().map(|(reason, count)| (reason_name(*reason), *count)).collect(),
            cores: super::cores(),
            runs_ops_per_s: vec![ops_per_s],
            overload: None,
        }
    }

    pub(crate) fn set_overload(&mut self, overloaded: Report) {
        self.overload = Some(Overload {
            concurrency: overloaded.concurrency,
            ops_per_s: overloaded.ops_per_s,
            goodput: round(overloaded.ops_per_s / self.ops_per_s.max(1e-9), 3),
            p99_ms: overloaded.p99_ms,
            failed: overloaded.failed,
            unknown: overloaded.unknown,
            server_mib_by_node: overloaded.server_mib_by_node,
        });
    }

    /// Returns the run with the median throughput. Results of different runs are not mixed.
    pub fn median(mut runs: Vec<Report>) -> Report {
        let runs_ops_per_s = runs.iter().map(|run| run.ops_per_s).collect();
        runs.sort_by(|a, b| a.ops_per_s.total_cmp(&b.ops_per_s));
        let middle = (runs.len() - 1) / 2;
        Report { runs_ops_per_s, ..runs.swap_remove(middle) }
    }

    pub fn text(&self) -> String {
        let operation = if self.workload == Workload::Soldout { "a rejected hold" } else { "hold and confirm" };
        let pack = match self.mode {
            "stream" => format!(", {} per message", self.pack),
            _ => String::new(),
        };
        let mut text = format!(
            "{} by {}{pack}, {} in flight, {} nodes: {:.0} operations/s ({operation})\n  latency p50 {:.2} ms, p99 {:.2} ms, max {:.1} ms\n  CPU per operation: nodes {:.2} us, load {:.2} us\n  {:.0} commands per log entry, {} syncs, {:.1} s measured\n",
            self.workload,
            self.mode,
            self.concurrency,
            self.nodes,
            self.ops_per_s,
            self.p50_ms,
            self.p99_ms,
            self.max_ms,
            self.server_cpu_us_per_op,
            self.client_cpu_us_per_op,
            self.commands_per_entry,
            self.fsyncs,
            self.seconds,
        );
        if self.refused > 0 && self.workload != Workload::Soldout {
            let _ = writeln!(text, "  REJECTED {}: {:?}", self.refused, self.refusals);
        }
        if self.failed + self.unknown > 0 {
            let _ = writeln!(text, "  retried: {} not applied, {} with an unknown outcome", self.failed, self.unknown);
        }
        if let Some(overload) = &self.overload {
            let _ = writeln!(
                text,
                "  overload, {} in flight: {:.0} operations/s, goodput {:.0}%; {} requests temporarily rejected, {} unknown; p99 {:.1} ms; nodes {:.0?} MiB, before {:.0?}",
                overload.concurrency,
                overload.ops_per_s,
                overload.goodput * 100.0,
                overload.failed,
                overload.unknown,
                overload.p99_ms,
                overload.server_mib_by_node,
                self.server_mib_by_node,
            );
        }
        if self.runs_ops_per_s.len() > 1 {
            let _ = writeln!(text, "  runs: {:.0?} operations/s", self.runs_ops_per_s);
        }
        text
    }
}

fn reason_name(reason: u16) -> String {
    match RejectionReason::try_from(i32::from(reason)) {
        Ok(reason) => reason.as_str_name().trim_start_matches("REJECTION_REASON_").to_owned(),
        Err(_) => format!("reason {reason}"),
    }
}

fn round(value: f64, digits: i32) -> f64 {
    let scale = 10f64.powi(digits);
    (value * scale).round() / scale
}
