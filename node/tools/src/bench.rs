//! `onsale bench`: measures the throughput and latency of real nodes.
//!
//! The nodes run as separate processes with fsync enabled, and this process generates the load. It uses only the public
//! gRPC API, in a closed loop: a fixed number of calls is in flight, and each response starts the next call. One
//! operation is a hold and its confirmation, both acknowledged. After a sell-out, it is one rejected hold.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context as _, bail};
use onsale_server::config::TlsConfig;

use crate::local::{LocalCluster, Profile, Settings};

mod baseline;
mod books;
mod buyers;
mod customers;
mod gate;
mod loadgen;
mod measure;
mod page;
mod queue;
mod report;
mod revision;
mod setup;
mod shedding;
mod shop;
mod stock;
mod stream;
mod tally;
mod unary;
mod workload;

use baseline::Baseline;
use report::Report;
pub use workload::Workload;

/// Arguments of the subcommand.
#[derive(clap::Args, Clone, Debug)]
#[command(after_help = "\
One operation is a hold and its confirmation, each acknowledged after a quorum has synced it to disk. In the \
soldout workload it is one rejected hold. The load generator is a closed loop and runs in a separate process \
from the nodes.

By default, clients connect to each event's leader. With --spread they connect to all nodes in turn, as they \
would through a load balancer, so most requests are forwarded.

Workloads that would run out of seats reset their event before it sells out. The reset happens under load and \
counts towards the measured time. The many workload sells its 1,000 events in rounds and does not count the \
resets between rounds.

With --overload, each sale's queue holds twice --concurrency requests, and rejected requests are retried after \
the delay that the node returns. Goodput is the throughput under overload as a percentage of the throughput \
before it. With --shed, the queues keep their default size and the nodes shed load by waiting time. The shop workload \
always does so, and then measures only holds, through the shop and through the partner port's JSON.

The queue workload fills a waiting room over packed streams and opens it. It then looks up positions on all \
nodes over --sessions streams for --seconds, and watches positions on one node.

The shop workload starts `onsale shop`, and has --visitors join a queue over HTTP. It reports the calls to the \
engine, memory and page sizes, and compares the rate of cached pages with nginx if that is installed.

In the checkout workload the shop collects the payment and reports it. In the page workload each buyer pays at \
`onsale sandbox-pay`, which sends signed webhooks; CPU time is reported separately for the nodes, the provider \
and the load generator.")]
pub struct Args {
    /// Workload to run.
    #[arg(long, value_enum, default_value_t = Workload::Hot)]
    workload: Workload,
    /// How requests are sent.
    #[arg(long, value_enum, default_value_t = Mode::Stream)]
    mode: Mode,
    /// Maximum number of requests per stream message.
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..=1000))]
    pack: u32,
    /// Number of requests in flight across all connections [default: 4096 in stream mode, 1024 with --pack 1, 64 in
    /// the other modes and in the shop workload]
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=65_536))]
    concurrency: Option<u32>,
    /// Measurement time in seconds.
    #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u32).range(1..=3600))]
    seconds: u32,
    /// Warm-up time in seconds.
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u32).range(0..=600))]
    warmup: u32,
    /// Number of nodes to start.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..=16))]
    nodes: u32,
    /// Number of Raft groups for sales.
    #[arg(long, default_value_t = 8, value_parser = clap::value_parser!(u32).range(1..=128))]
    groups: u32,
    /// Runtime threads per node [default: 2, or 1 if the nodes would have more threads than the machine has CPUs]
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=64))]
    threads: Option<u32>,
    /// Number of client connections. With --mode client, the default is 1.
    #[arg(long, default_value_t = 4, default_value_if("mode", "client", "1"), value_parser = clap::value_parser!(u32).range(1..=256))]
    sessions: u32,
    /// Connect to all nodes in turn instead of only the leaders.
    #[arg(long)]
    spread: bool,
    /// Heartbeat and election timeouts of the cluster.
    #[arg(long, value_enum, default_value_t)]
    profile: Profile,
    /// Number of runs on the same nodes. The run with the median throughput is reported.
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=99))]
    repeat: u32,
    /// Run again with this multiple of the load, which overfills the request queues, and compare the results.
    #[arg(long, value_name = "TIMES", value_parser = clap::value_parser!(u32).range(2..=100))]
    overload: Option<u32>,
    /// Enable load shedding during --overload, and print when each request class was first shed. Otherwise only full
    /// queues reject requests.
    #[arg(long, requires = "overload", conflicts_with = "repeat")]
    shed: bool,
    /// Number of visitors in the queue and shop workloads.
    #[arg(long, default_value_t = 1_000_000, value_parser = clap::value_parser!(u64).range(1_000..=10_000_000))]
    visitors: u64,
    /// Number of queue positions to watch in the queue workload.
    #[arg(long, default_value_t = 50_000, value_parser = clap::value_parser!(u32).range(1..=100_000))]
    watchers: u32,
    /// Number of tickets in the gate workload.
    #[arg(long, default_value_t = 40_000, value_parser = clap::value_parser!(u32).range(100..=200_000))]
    tickets: u32,
    /// Instead of a workload, import this many customers of one organiser, and time the searches for them.
    #[arg(long, conflicts_with_all = ["workload", "against", "tls"], value_parser = clap::value_parser!(u32).range(1_000..=10_000_000))]
    customers: Option<u32>,
    /// Instead of a workload, revise a half-sold plan of about this many seats while it sells, and report the longest
    /// pause of the sale.
    #[arg(long, value_name = "SEATS", conflicts_with_all = ["workload", "against", "tls", "customers"], value_parser = clap::value_parser!(u32).range(1_000..=150_000))]
    revise: Option<u32>,
    /// Instead of a workload, compare the nodes' CPU time for this many bank bookings, or invoices, with that for ten
    /// times as many.
    #[arg(long, value_name = "COUNT", conflicts_with_all = ["workload", "against", "tls", "customers", "revise", "slots", "data"], value_parser = clap::value_parser!(u32).range(10..=5_000))]
    books: Option<u32>,
    /// In the page workload, keep selling up to this many orders, then cancel the event and time the refunds.
    #[arg(long, value_name = "ORDERS", value_parser = clap::value_parser!(u64).range(1..=150_000))]
    cancel_at: Option<u64>,
    /// Instead of a workload, compare the shop's and the counter's pages for this many time slots with those for 100.
    #[arg(long, conflicts_with_all = ["workload", "against", "tls", "customers"], value_parser = clap::value_parser!(u32).range(100..=20_000))]
    slots: Option<u32>,
    /// Use TLS between the nodes and for client connections. Not for the queue, page, gate and shop workloads.
    #[arg(long)]
    tls: bool,
    /// Write the results to this file as JSON. Use `-` for standard output.
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    /// Compare the results with the --json file of an earlier run.
    #[arg(long, value_name = "FILE")]
    against: Option<PathBuf>,
    /// Random seed for seat choices and IDs.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Keep the nodes' data in this directory, which must be empty.
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
}

/// The smallest allowed capacity of a sale's command queue.
const QUEUE_COMMANDS_MIN: usize = 1_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum Mode {
    /// Packed requests in a session stream.
    Stream,
    /// One gRPC call per request.
    Unary,
    /// The same calls from a minimal client, which uses less CPU time than a gRPC library.
    UnaryMinimal,
    /// Tasks that await ordinary calls of the Rust client library, which batches them.
    Client,
}

impl Mode {
    fn name(self) -> &'static str {
        match self {
            Mode::Stream => "stream",
            Mode::Unary => "unary",
            Mode::UnaryMinimal => "unary-minimal",
            Mode::Client => "client",
        }
    }
}

impl Args {
    fn warmup(&self) -> Duration {
        Duration::from_secs(self.warmup.into())
    }

    fn seconds(&self) -> Duration {
        Duration::from_secs(self.seconds.into())
    }

    fn concurrency(&self) -> u32 {
        self.concurrency.unwrap_or(match self.mode {
            Mode::Unary | Mode::UnaryMinimal | Mode::Client => 64,
            Mode::Stream if self.workload == Workload::Shop => 64,
            Mode::Stream if self.workload == Workload::Page => 256,
            Mode::Stream if self.pack == 1 => 1024,
            Mode::Stream => 4096,
        })
    }

    fn threads(&self) -> usize {
        let share = (cores() / self.nodes as usize).clamp(1, 2);
        self.threads.map_or(share, |threads| threads as usize)
    }

    fn settings(&self) -> anyhow::Result<Settings> {
        let mut settings = Settings::for_current_exe(self.nodes as usize, self.profile)?;
        settings.data.clone_from(&self.data);
        settings.base.node.threads = self.threads();
        settings.base.cluster.sale_groups = self.groups;
        settings.base.shedding.automatic = self.shed;
        Ok(settings)
    }

    /// Returns the number of connections, limited so that each has at least one call in flight.
    fn sessions(&self) -> usize {
        self.sessions.min(self.concurrency()) as usize
    }

    /// Returns the arguments for the second run of `--overload`, which multiplies the concurrency.
    fn overloaded(&self) -> Option<Args> {
        let factor = self.overload?;
        Some(Args {
            concurrency: Some(self.concurrency().saturating_mul(factor)),
            overload: None,
            json: None,
            ..self.clone()
        })
    }

    /// Rejects unsupported combinations of arguments before any node is started.
    fn check(&self) -> anyhow::Result<()> {
        let has_own_driver =
            matches!(self.workload, Workload::Queue | Workload::Page | Workload::Gate | Workload::Shop);
        let workload = self.workload;
        let options = [("--tls", self.tls), ("--mode client", self.mode == Mode::Client), ("--shed", self.shed)];
        if has_own_driver && let Some((option, _)) = options.iter().find(|(_, is_set)| *is_set) {
            bail!("{option} is not supported by the {workload} workload");
        }
        if self.cancel_at.is_some() && self.workload != Workload::Page {
            bail!("--cancel-at requires --workload page");
        }
        let max = self.workload.concurrency_max();
        if self.concurrency() > max {
            bail!(
                "--concurrency {} is too high: the {workload} workload has enough seats for {max} \
                 concurrent operations",
                self.concurrency(),
            );
        }
        let per_session = self.concurrency().div_ceil(self.sessions() as u32);
        if self.mode == Mode::Stream && per_session > 16_384 {
            bail!(
                "--concurrency {} is too high: a session allows 16,384 requests in flight. \
                 Increase --sessions.",
                self.concurrency()
            );
        }
        let has_refusals = self.overload.is_some() || self.workload == Workload::Soldout;
        if self.mode == Mode::UnaryMinimal && (has_refusals || per_session > unary::CALLS_MAX) {
            bail!(
                "--mode unary-minimal cannot measure refusals, or more than {} requests in flight \
                 per connection. Use --mode unary.",
                unary::CALLS_MAX
            );
        }
        if let Some(overloaded) = self.overloaded() {
            overloaded.check().with_context(|| format!("--overload {}", self.overload.unwrap_or_default()))?;
        }
        if let Some(file) = &self.json
            && file.as_os_str() != "-"
        {
            // Check that the file is writable without truncating an earlier result.
            std::fs::File::options()
                .create(true)
                .append(true)
                .open(file)
                .with_context(|| format!("--json: cannot write {}", file.display()))?;
        }
        Ok(())
    }
}

pub fn run(args: Args) -> anyhow::Result<()> {
    // Read first: --json may name the same file.
    let baseline = args.against.as_ref().map(|file| Baseline::read(file, &args.workload.to_string())).transpose()?;
    args.check()?;
    let Output { mut text, mut json } = crate::runtime()?.block_on(async {
        tokio::select! {
            biased;
            _ = tokio::signal::ctrl_c() => bail!("interrupted"),
            output = run_workload(&args) => output,
        }
    })?;
    if let Some(baseline) = baseline {
        let (table, with_ratios) = baseline.compare(&json)?;
        text += &table;
        json = with_ratios;
    }
    // The text goes to stderr, so that scripts can read the JSON from stdout.
    eprint!("{text}");
    crate::write_json(args.json.as_deref(), json)
}

/// A workload's report in both forms.
struct Output {
    text: String,
    json: String,
}

impl Output {
    fn new(text: String, results: &impl serde::Serialize) -> anyhow::Result<Output> {
        Ok(Output { text, json: serde_json::to_string_pretty(results)? })
    }
}

fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

async fn run_workload(args: &Args) -> anyhow::Result<Output> {
    if let Some(count) = args.books {
        return books::run(args, count).await;
    }
    if let Some(seats) = args.revise {
        return revision::run(args, seats).await;
    }
    if let Some(count) = args.customers {
        return customers::run(args, count).await;
    }
    if let Some(count) = args.slots {
        return shop::slots::run(args, count).await;
    }
    match args.workload {
        Workload::Queue => queue::run(args).await,
        Workload::Page => page::run(args).await,
        Workload::Shop => shop::run(args).await,
        Workload::Gate => gate::run(args).await,
        _ => run_sales_workload(args).await,
    }
}

async fn run_sales_workload(args: &Args) -> anyhow::Result<Output> {
    let mut settings = args.settings()?;
    if args.overload.is_some() && !args.shed {
        // Size the sale's queue so that the normal load fits with room to spare, but the multiplied load fills it.
        let sale = &mut settings.base.sale;
        sale.queue_commands = QUEUE_COMMANDS_MIN.max(2 * args.concurrency() as usize);
        sale.batch_commands = sale.batch_commands.min(sale.queue_commands);
    }
    let certificates = tempfile::tempdir().context("cannot create a directory for certificates")?;
    if args.tls {
        settings.base.tls = TlsConfig {
            directory: certificates.path().to_owned(),
            // The setup calls the cluster API without TLS.
            allow_plaintext: true,
            ..TlsConfig::default()
        };
    }
    eprintln!("starting {} nodes, workload {}", args.nodes, args.workload);
    let local = LocalCluster::start_async(settings).await?;
    let mut fixture = setup::prepare(&local, args).await?;
    let mut reports = Vec::new();
    for _ in 0..args.repeat {
        let stats = loadgen::run(&local, args, &fixture).await?;
        let mut report = Report::new(args, stats);
        if let Some(overloaded) = args.overloaded() {
            fixture.plan_connections(&overloaded);
            let mut probes = shedding::Probes::default();
            let stats = tokio::select! {
                stats = loadgen::run(&local, &overloaded, &fixture) => stats?,
                // With --shed, probes run alongside the load. They end the run early only if they fail.
                Err(failure) = probes.run(&fixture), if args.shed => return Err(failure),
            };
            if args.shed {
                eprint!("{}", probes.text());
            }
            report.set_overload(Report::new(&overloaded, stats));
            fixture.plan_connections(args);
        }
        reports.push(report);
    }
    let report = Report::median(reports);
    Output::new(report.text(), &report)
}

#[cfg(test)]
mod tests;
