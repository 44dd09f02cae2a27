//! `onsale demo`: three real nodes sell out a venue to a crowd while nodes are killed; then an
//! audit compares what buyers were told with what each replica holds.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, bail};

use crate::local::{Profile, Settings};

/// Also read by the tests with real faults.
pub mod audit;
mod backup;
mod buyers;
mod doors;
mod evening;
mod example;
mod house;
mod kills;
mod kinds;
pub mod ledger;
mod money;
mod observe;
mod party;
mod planted;
mod queue;
mod report;
mod screen;
mod season;
mod takings;
mod trails;
mod watcher;

use evening::{Evening, Kept};
use example::{Example, Files};
use kills::Plan;
use kinds::Kinds;
use report::Report;
pub(crate) use report::grouped;

/// Arguments of the subcommand.
#[derive(clap::Args, Clone, Debug)]
#[command(
    after_help = "Starts three nodes, a sandbox payment provider and two shops on this machine. Simulated \
     buyers queue in a waiting room and buy every seat, and the leader is killed halfway \
     through. The sale takes about half a minute because buyers pause before they pay; use \
     `onsale bench` to measure throughput. The exit status is non-zero if the event does not \
     sell out or the final audit fails, for example because a seat was sold twice, an order or \
     queue position was lost, a visitor was admitted out of order, or the replicas differ."
)]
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
    #[arg(long, value_parser = clap::value_parser!(u32).range(100..=i64::from(plan::BOWL_SEATS_MAX)))]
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

/// Holds nobody pays for come back after this.
const HOLD_TTL_S: u32 = 8;
const NODES: usize = 3;
const VISITORS_A_PLACE: u64 = 5;

/// A plan that was found good before anything is started.
struct Venue {
    plan: Vec<u8>,
    places: u64,
    name: String,
    categories: Vec<String>,
    example: Option<(Files, Arc<Kinds>)>,
}

pub fn run(args: Args) -> anyhow::Result<()> {
    if args.example == Some(Example::Season) {
        return season::run(&args);
    }
    let venue = venue(&args)?;
    if let Some(file) = &args.json
        && file.as_os_str() != "-"
    {
        std::fs::File::create(file)
            .with_context(|| format!("--json: cannot write {}", file.display()))?;
    }
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .context("cannot start a runtime")?;
    runtime.block_on(async {
        let (report, kept) = tokio::select! {
            biased;
            _ = tokio::signal::ctrl_c() => bail!("interrupted"),
            sold = evening(&args, &venue) => sold?,
        };
        tell(&args, &report)?;
        let backed_up = tokio::select! {
        _ = tokio::signal::ctrl_c() => bail!("interrupted"),
        caught_up = backup::catch_up(&args, "--set hold_ttl=600") => caught_up,
        };
        if args.keep {
            // Here Ctrl-C is how one goes home.
            keep(&kept).await?;
        }
        match report.broken_claims() {
            broken if broken.is_empty() => backed_up,
            broken => bail!("{} (seed {})", broken.join("; "), args.seed),
        }
    })
}

async fn evening(args: &Args, venue: &Venue) -> anyhow::Result<(Report, Kept)> {
    let mut settings = Settings::of_this_program(NODES, args.profile)?;
    settings.data.clone_from(&args.data);
    backup::configure(args, &mut settings)?;
    let evening = Evening::prepare(settings, args, venue).await?;
    evening.sell(args).await
}

fn tell(args: &Args, report: &Report) -> anyhow::Result<()> {
    eprint!("{}", report.text());
    match &args.json {
        Some(file) if file.as_os_str() == "-" => println!("{}", report.json()),
        Some(file) => std::fs::write(file, report.json() + "\n")
            .with_context(|| format!("cannot write {}", file.display()))?,
        None => {}
    }
    Ok(())
}

/// Waits for Ctrl-C with the cluster up.
async fn keep(kept: &Kept) -> anyhow::Result<()> {
    eprintln!(
        "\n  The cluster keeps running until you press Ctrl-C. Its data directory is {}",
        kept.local.folder().display()
    );
    for node in kept.local.nodes() {
        eprintln!(
            "    node {}  gRPC {}  HTTP http://{}/",
            node.id, node.partner_address, node.http_address
        );
    }
    if let Some(observer) = &kept.observer {
        eprintln!("    Prometheus http://{}/", observer.address);
    }
    eprintln!("    operator key {}", kept.local.operator_key());
    for partner in &kept.partners {
        eprintln!("    API key for {}: {}", partner.name, partner.key);
    }
    eprintln!("    event {}", kept.event);
    tokio::signal::ctrl_c()
        .await
        .context("cannot wait for Ctrl-C")
}

/// Reads or makes the plan, and says in one line what is wrong with it.
fn venue(args: &Args) -> anyhow::Result<Venue> {
    let files = args.example.map(Files::of).transpose()?;
    let (bytes, of) = match (&args.plan, args.seats) {
        (Some(file), _) => {
            let bytes = units::file::read(file, plan::BYTES_MAX)
                .with_context(|| format!("cannot read the plan {}", file.display()))?;
            (bytes, file.display().to_string())
        }
        (None, Some(seats)) => (
            plan::bowl(seats).to_json(),
            format!("for an arena of {seats} seats"),
        ),
        (None, None) => match &files {
            Some(files) => (files.sketch.clone().into(), "of the example".to_owned()),
            None => (plan::BOWL.to_vec(), "of the built-in arena".to_owned()),
        },
    };
    let unusable = |fault| anyhow::anyhow!("the plan {of} is not valid: {fault}");
    let bytes = plan::drawn(bytes).map_err(unusable)?;
    let options = plan::Options {
        dedupe: args.dedupe,
        ..plan::Options::default()
    };
    let imported = plan::read(&bytes, &options).map_err(unusable)?;
    let kinds = files
        .as_ref()
        .map(|files| Kinds::new(files, &imported.seat_map));
    let kinds = kinds.transpose()?.map(Arc::new);
    let uncounted = kinds.as_deref().map(Kinds::uncounted).unwrap_or_default();
    let seats: u64 = (0..)
        .zip(&imported.seat_map.sections)
        .filter(|(at, _)| !uncounted.contains(at))
        .map(|(_, section)| {
            let rows: usize = section.rows.iter().map(|row| row.seats.len()).sum();
            rows as u64 + u64::from(section.capacity)
        })
        .sum();
    let places = seats.saturating_sub(imported.blocked.len() as u64);
    if places == 0 {
        bail!("the plan {of} has nothing for sale");
    }
    Ok(Venue {
        plan: bytes,
        places,
        example: files.zip(kinds),
        name: imported.seat_map.name,
        categories: (imported.seat_map.categories.into_iter())
            .map(|category| category.name)
            .collect(),
    })
}

/// How long the crowd should take; kills need time between them.
fn pace(args: &Args) -> Duration {
    const PER_KILL: u32 = 3;
    let kills = args.kills.unwrap_or(1);
    Duration::from_secs(u64::from(args.seconds.max(kills * PER_KILL)))
}

/// How many come.
fn visitors(args: &Args, venue: &Venue) -> u64 {
    args.visitors.unwrap_or(venue.places * VISITORS_A_PLACE)
}

fn kill_plan(args: &Args) -> Plan {
    match args.kills {
        None => Plan::LeaderHalfway,
        Some(kills) => Plan::Random(kills),
    }
}

#[cfg(test)]
mod tests;
