//! `onsale demo`: three real nodes sell out a venue to simulated buyers while nodes are killed. An audit then compares
//! the orders that were confirmed to buyers with each replica's state.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, bail};

use crate::local::{Profile, Settings};

mod after_sale;
mod audit_log;
mod backup;
mod buyers;
mod example;
mod kills;
mod kinds;
mod layout;
mod ledger;
mod money;
mod observe;
mod party;
mod queue;
mod report;
mod scenario;
mod screen;
mod season;
mod statement_faults;
mod takings;
mod watcher;

use example::{Example, Files};
use kills::Plan;
use kinds::TicketKinds;
use report::Report;
pub(crate) use report::format_count;
use scenario::{DemoCluster, Scenario};

/// Arguments of the subcommand.
#[derive(clap::Args, Clone, Debug)]
#[command(after_help = "Starts three nodes, a sandbox payment provider and two shops on this machine. Simulated \
     buyers queue in a waiting room and buy every seat, and the leader is killed halfway \
     through. The sale takes about half a minute because buyers pause before they pay; use \
     `onsale bench` to measure throughput. The exit status is non-zero if the event does not \
     sell out or the final audit fails, for example because a seat was sold twice, an order or \
     queue position was lost, a visitor was admitted out of order, or the replicas differ.")]
pub struct Args {
    /// Use this seating plan (seats.pretix.eu JSON or a TOML sketch) instead of the built-in arena.
    #[arg(long, value_name = "FILE", conflicts_with = "seats")]
    plan: Option<PathBuf>,
    /// Use one of the example events from `config/events`.
    #[arg(long, value_enum, conflicts_with_all = ["plan", "seats"])]
    example: Option<Example>,
    /// Assign new IDs to seats with duplicate IDs instead of rejecting the plan.
    #[arg(long, requires = "plan")]
    dedupe: bool,
    /// Number of seats in the built-in arena.
    #[arg(long, value_parser = clap::value_parser!(u32).range(100..=i64::from(onsale_plan::BOWL_SEATS_MAX)))]
    seats: Option<u32>,
    /// Number of visitors who join the waiting room. Defaults to five per seat.
    #[arg(long, value_parser = clap::value_parser!(u64).range(1..=10_000_000))]
    visitors: Option<u64>,
    /// Number of times to kill a random node; 0 kills none. By default the leader is killed once, halfway through.
    #[arg(long, value_parser = clap::value_parser!(u32).range(0..=1000))]
    kills: Option<u32>,
    /// Approximate duration of the sale in seconds, excluding failovers.
    #[arg(long, default_value_t = 22, value_parser = clap::value_parser!(u32).range(1..=3600))]
    seconds: u32,
    /// Random seed for buyer behaviour and node kills.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Heartbeat and election timeouts of the cluster.
    #[arg(long, value_enum, default_value_t)]
    profile: Profile,
    /// Write the results to this file as JSON. Use `-` for standard output.
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    /// Keep the cluster running until Ctrl-C, and print its addresses and API keys.
    #[arg(long)]
    keep: bool,
    /// Also start Prometheus, if it is installed. With --keep it keeps running too.
    #[arg(long)]
    observe: bool,
    /// Keep the nodes' data in this directory, which must be empty.
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
    /// Back up the sale to this directory for `onsale replay`. It must be empty.
    #[arg(long, value_name = "DIR")]
    backup: Option<PathBuf>,
}

const HOLD_TTL_S: u32 = 8;
const NODES: usize = 3;
const VISITORS_PER_SEAT: u64 = 5;

/// A seating plan, which is validated before any node is started.
struct Venue {
    plan: Vec<u8>,
    places: u64,
    name: String,
    categories: Vec<String>,
    example: Option<(Files, Arc<TicketKinds>)>,
}

pub fn run(args: Args) -> anyhow::Result<()> {
    if args.example == Some(Example::Season) {
        return season::run(&args);
    }
    let venue = load_venue(&args)?;
    // Fail now, rather than after the sale, if the report cannot be written.
    if let Some(file) = &args.json
        && file.as_os_str() != "-"
    {
        std::fs::File::create(file).with_context(|| format!("--json: cannot write {}", file.display()))?;
    }
    crate::runtime()?.block_on(async {
        let (report, cluster) = tokio::select! {
            biased;
            _ = tokio::signal::ctrl_c() => bail!("interrupted"),
            sold = sell_out(&args, &venue) => sold?,
        };
        eprint!("{}", report.text());
        crate::write_json(args.json.as_deref(), report.json())?;
        let backed_up = tokio::select! {
            _ = tokio::signal::ctrl_c() => bail!("interrupted"),
            caught_up = backup::catch_up(&args, "--set hold_ttl=600") => caught_up,
        };
        if args.keep {
            // From here on, Ctrl-C is the normal way to exit.
            keep_running(&cluster).await?;
        }
        match report.failures() {
            broken if broken.is_empty() => backed_up,
            broken => bail!("{} (seed {})", broken.join("; "), args.seed),
        }
    })
}

async fn sell_out(args: &Args, venue: &Venue) -> anyhow::Result<(Report, DemoCluster)> {
    Scenario::prepare(settings(args)?, args, venue).await?.sell(args).await
}

fn settings(args: &Args) -> anyhow::Result<Settings> {
    let mut settings = Settings::for_current_exe(NODES, args.profile)?;
    settings.data.clone_from(&args.data);
    backup::configure(args, &mut settings)?;
    Ok(settings)
}

/// Waits for Ctrl-C with the cluster up.
async fn keep_running(cluster: &DemoCluster) -> anyhow::Result<()> {
    eprintln!(
        "\n  The cluster keeps running until you press Ctrl-C. Its data directory is {}",
        cluster.local.directory().display()
    );
    for node in cluster.local.nodes() {
        eprintln!("    node {}  gRPC {}  HTTP http://{}/", node.id, node.partner_address, node.http_address);
    }
    if let Some(observer) = &cluster.observer {
        eprintln!("    Prometheus http://{}/", observer.address);
    }
    eprintln!("    operator key {}", cluster.local.operator_key());
    for partner in &cluster.partners {
        eprintln!("    API key for {}: {}", partner.name, partner.key);
    }
    eprintln!("    event {}", cluster.event);
    tokio::signal::ctrl_c().await.context("cannot wait for Ctrl-C")
}

/// Reads or generates the seating plan, and validates it.
fn load_venue(args: &Args) -> anyhow::Result<Venue> {
    let files = args.example.map(Files::load).transpose()?;
    let (bytes, source) = match (&args.plan, args.seats) {
        (Some(file), _) => {
            let bytes = onsale_units::file::read(file, onsale_plan::BYTES_MAX)
                .with_context(|| format!("cannot read the plan {}", file.display()))?;
            (bytes, file.display().to_string())
        }
        (None, Some(seats)) => (onsale_plan::bowl(seats).to_json(), format!("for an arena of {seats} seats")),
        (None, None) => match &files {
            Some(files) => (files.sketch.clone().into(), "of the example".to_owned()),
            None => (onsale_plan::BOWL.to_vec(), "of the built-in arena".to_owned()),
        },
    };
    let invalid = |error| anyhow::anyhow!("the plan {source} is not valid: {error}");
    let bytes = onsale_plan::to_plan_json(bytes).map_err(invalid)?;
    let options = onsale_plan::Options { dedupe: args.dedupe, ..onsale_plan::Options::default() };
    let imported = onsale_plan::read(&bytes, &options).map_err(invalid)?;
    let kinds = files.as_ref().map(|files| TicketKinds::new(files, &imported.seat_map));
    let kinds = kinds.transpose()?.map(Arc::new);
    // Count the places for sale, without the sections that an example event excludes from the sell-out.
    let uncounted = kinds.as_deref().map(TicketKinds::uncounted_sections).unwrap_or_default();
    let seats: u64 = (0..)
        .zip(&imported.seat_map.sections)
        .filter(|(index, _)| !uncounted.contains(index))
        .map(|(_, section)| {
            let rows: usize = section.rows.iter().map(|row| row.seats.len()).sum();
            rows as u64 + u64::from(section.capacity)
        })
        .sum();
    let places = seats.saturating_sub(imported.blocked.len() as u64);
    if places == 0 {
        bail!("the plan {source} has nothing for sale");
    }
    Ok(Venue {
        plan: bytes,
        places,
        example: files.zip(kinds),
        name: imported.seat_map.name,
        categories: (imported.seat_map.categories.into_iter()).map(|category| category.name).collect(),
    })
}

/// Returns the sale's target duration, which leaves enough time between kills.
fn target_duration(args: &Args) -> Duration {
    const SECONDS_PER_KILL: u32 = 3;
    let kills = args.kills.unwrap_or(1);
    Duration::from_secs(u64::from(args.seconds.max(kills * SECONDS_PER_KILL)))
}

fn visitors(args: &Args, venue: &Venue) -> u64 {
    args.visitors.unwrap_or(venue.places * VISITORS_PER_SEAT)
}

fn kill_plan(args: &Args) -> Plan {
    args.kills.map_or(Plan::LeaderHalfway, Plan::Random)
}

#[cfg(test)]
mod tests;
