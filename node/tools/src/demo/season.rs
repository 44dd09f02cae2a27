//! `onsale demo --example season`: sells out `config/events/season.toml` as season tickets, behind a waiting room and
//! while nodes are killed. Every replica of every event is then compared with the buyers' confirmations and the
//! provider's statement.

mod crowd;
mod findings;
mod settlement;
mod shop;

use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use self::crowd::Crowd;
use self::findings::Findings;
use self::settlement::Settlement;
use self::shop::SeasonShop;
use super::kills::Kills;
use super::queue::{self, Admitted};
use super::report::Admissions;
use super::screen::{Progress, Screen};
use super::{Args, VISITORS_PER_SEAT, scenario};
use crate::audit;
use crate::load::WaitingRoomClient;
use crate::load::connect::Bearer;
use crate::local::{LocalCluster, api};

const SEASON: &str = include_str!("../../assets/config/events/season.toml");
const PRICES: &str = include_str!("../../assets/config/prices/season.toml");
const PLAN: &str = include_str!("../../assets/config/plans/theatre.json");

const STEP: Duration = Duration::from_millis(100);
/// The demo fails if nothing is sold for this long, or if the events take this long to settle.
const TIMEOUT: Duration = Duration::from_secs(60);

pub fn run(args: &Args) -> anyhow::Result<()> {
    let has_venue = args.plan.is_some() || args.seats.is_some();
    if has_venue || args.keep || args.observe {
        bail!("--example season cannot be combined with --plan, --seats, --keep or --observe");
    }
    // `--json -` writes to standard output instead of a file.
    let file = args.json.as_ref().filter(|file| file.as_os_str() != "-");
    let write = |text: &str| match file {
        Some(file) => std::fs::write(file, text).with_context(|| format!("--json: cannot write {}", file.display())),
        None => Ok(()),
    };
    // Fail early if the file is not writable.
    write("")?;
    let (findings, backup_result) = crate::runtime()?.block_on(async {
        tokio::select! {
            biased;
            _ = tokio::signal::ctrl_c() => bail!("interrupted"),
            sold = sell_out(args) => sold,
        }
    })?;
    eprint!("{}", findings.text());
    let json = serde_json::to_string_pretty(&findings)? + "\n";
    write(&json)?;
    if args.json.is_some() && file.is_none() {
        print!("{json}");
    }
    match findings.faults.as_slice() {
        [] => backup_result,
        failures => bail!("{} (seed {})", failures.join("; "), args.seed),
    }
}

/// Returns the findings, and the result of waiting for the backup, if there is one.
async fn sell_out(args: &Args) -> anyhow::Result<(Findings, anyhow::Result<()>)> {
    // Start the cluster and the sandbox payment provider, and create the events.
    let settings = super::settings(args)?;
    let program = settings.executable.clone();
    let (mut local, provider) = LocalCluster::start_with_provider(settings, scenario::WEBHOOK_FAULTS).await?;
    let api = local.api();
    let partner = api.create_partner("Season shop")?;
    let events = create_events(&program, &local)?;
    let groups = events.iter().map(|event| Ok(api.event(*event)?.group));
    let groups = groups.collect::<anyhow::Result<Vec<u32>>>()?;

    let shop = SeasonShop::new(&local, &partner.key, events.clone())?;
    let crowd = Arc::new(Crowd::new(shop, seats()?, args.seed));
    let for_sale = crowd.for_sale();
    eprintln!("  {for_sale} seats in each of {} events, in Raft groups {groups:?}", events.len());

    // Queue all visitors, and admit them at the rate that sells out in the target duration.
    let mut rng = StdRng::seed_from_u64(args.seed);
    let visitors = args.visitors.unwrap_or(for_sale * VISITORS_PER_SEAT);
    let admissions_per_s = for_sale as f64 / crowd::PARTY_MEAN / super::target_duration(args).as_secs_f64();
    let (net, key) = (local.net()?, Bearer::new(&partner.key)?);
    let lobby = vec![queue::Crowd {
        visitors: Arc::new(WaitingRoomClient::new(&net, &local.partner_addresses(), key)?),
        ids: (0..visitors).map(|_| rng.random()).collect(),
    }];
    // The waiting room opens the first event. Buyers reach the others only with a hold in the first.
    (events[1..].iter()).try_for_each(|event| api.command(*event, "open"))?;
    api.enable_waiting_room(events[0], &queue::room(visitors, admissions_per_s))?;
    queue::join_all(events[0], &lobby, &crowd::party_size).await?;
    let admitted = queue::admissions(events[0], lobby.clone());
    let kills = run_buyers(args, &mut local, &crowd, admitted, rng).await?;

    eprintln!("  Waiting for the last payments ...");
    settlement::settle(&api, &events).await?;
    let mut replicas = Vec::new();
    for event in &events {
        replicas.push(audit::read_replicas(&local, *event).await?);
    }
    let confirmed = crowd.record.stats().orders.clone();
    let mut findings = Findings::new(&confirmed, &crowd.tally(), &events, &replicas, for_sale);
    findings.kills = kills;
    let room = Admissions {
        passes_spent_twice: audit::passes_spent_twice(&replicas.concat(), queue::PASS_TICKETS),
        ..queue::audit(events[0], &api.evidence(events[0])?, &lobby).await?
    };
    eprintln!("  Refunding some tickets and checking in at two gates per event ...");
    let settlement = Settlement::run(&local, &provider, &crowd, &replicas).await?;
    let backup_result = super::backup::catch_up(args, &format!("--event {}", events[0])).await;
    Ok((findings.with_audits(&room, settlement), backup_result))
}

/// Simulates admitted visitors until the season is sold out. Returns the number of nodes killed.
async fn run_buyers(
    args: &Args,
    local: &mut LocalCluster,
    crowd: &Arc<Crowd>,
    mut admitted: mpsc::Receiver<anyhow::Result<Admitted>>,
    mut rng: StdRng,
) -> anyhow::Result<u32> {
    let (api, first_event, for_sale) = (local.api(), crowd.shop.events[0], crowd.for_sale());
    let kill_rng = StdRng::seed_from_u64(args.seed);
    let mut kills = Kills::new(super::kill_plan(args), for_sale, kill_rng);
    crowd.stop_at(kills.pause_threshold());
    let mut buyers = JoinSet::new();
    let (mut screen, start) = (Screen::new(for_sale), Instant::now());
    let (mut last_sold, mut last_progress) = (0, start);
    while crowd.sold() < for_sale || !buyers.is_empty() || !kills.is_over() {
        while let Ok(visitor) = admitted.try_recv() {
            let rng = StdRng::seed_from_u64(rng.random());
            buyers.spawn(Arc::clone(crowd).run_visitor(visitor?, rng));
        }
        while let Some(result) = buyers.try_join_next() {
            result.context("a simulated buyer failed")??;
        }
        let sold = crowd.sold();
        // The first kill targets the first event's leader, which coordinates all season tickets.
        kills.step(local, &api, first_event, sold, &crowd.record, &screen).await?;
        crowd.stop_at(kills.pause_threshold());
        if sold != last_sold {
            (last_sold, last_progress) = (sold, Instant::now());
        }
        let is_stuck = (sold < for_sale || !buyers.is_empty()) && last_progress.elapsed() > TIMEOUT;
        ensure!(!is_stuck, "the sale is stuck at {sold} of {for_sale} seats");
        let client = api.clone();
        if let Ok(event) = api::run_blocking(move || client.event_without_retry(first_event)).await {
            let stats = crowd.record.stats();
            screen.show(&Progress {
                sold,
                held: event.seats.held,
                free: event.seats.free,
                for_sale,
                per_s: sold as f64 / start.elapsed().as_secs_f64(),
                hold_p50_ms: stats.hold_latencies.quantile_ms(0.5),
                hold_p99_ms: stats.hold_latencies.quantile_ms(0.99),
                leader: event.leader,
                leftovers: false,
            });
        }
        sleep(STEP).await;
    }
    screen.close();
    Ok(kills.done())
}

/// Creates the example's events with `events apply`, as an organiser would. Returns their IDs. They are not open yet.
fn create_events(program: &Path, local: &LocalCluster) -> anyhow::Result<Vec<u64>> {
    let dir = tempfile::tempdir().context("cannot create a directory for the example")?;
    let season = SEASON.replace("open = true", "open = false\ninvited_only = false");
    for (part, name, text) in
        [("events", "season.toml", season.as_str()), ("prices", "season.toml", PRICES), ("plans", "theatre.json", PLAN)]
    {
        std::fs::create_dir(dir.path().join(part))?;
        std::fs::write(dir.path().join(part).join(name), text)?;
    }
    let url = format!("http://{}", local.nodes()[0].http_address);
    let output = Command::new(program)
        .args(["ctl", "--url", &url, "--json", "events", "apply", "--yes"])
        .arg(dir.path().join("events/season.toml"))
        .env("ONSALE_KEY", local.operator_key())
        .env_remove("ONSALE_CA_CERT")
        .env_remove("ONSALE_CERTIFICATE")
        .output()
        .context("cannot start `events apply`")?;
    let stderr = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "events apply: {stderr}");
    let mut report: serde_json::Value = serde_json::from_slice(&output.stdout)?;
    serde_json::from_value(report["event_ids"].take()).context("`events apply` returned no event IDs")
}

/// Returns section and number of every seat that is for sale.
fn seats() -> anyhow::Result<Vec<(u16, u32)>> {
    let imported = onsale_plan::read(PLAN.as_bytes(), &onsale_plan::Options::default());
    let imported = imported.map_err(|error| anyhow::anyhow!("the example's plan: {error}"))?;
    let sections = (0..).zip(&imported.seat_map.sections);
    let all = sections.flat_map(|(number, section)| {
        let seats = section.rows.iter().flat_map(|row| &row.seats);
        (0..).zip(seats).map(move |(seat, _)| (number, seat))
    });
    let is_blocked = |seat| (imported.blocked.iter()).any(|it| (it.section, it.seat) == seat);
    Ok(all.filter(|seat| !is_blocked(*seat)).collect())
}
