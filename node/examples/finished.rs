//! How much memory finished events take: `cargo run --release -p onsale --example finished [events [seats]]` starts one
//! real node (this very program), sells so many events out by the public gRPC and closes them, once with
//! `sale.rest_after_s` and once without. The figures are resident memory above the empty node's, as JSON on the standard
//! output: when all are closed, and after snapshots and a restart.

use std::process::ExitCode;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context as _, bail};
use cluster::components::WallClock;
use futures::stream::{FuturesUnordered, StreamExt as _};
use serde_json::{Value, json};
use tools::load::connect::{Bearer, MachineClock, Tcp};
use tools::load::keys::Keys;
use tools::load::{Answer, Call, Client, Line, venue};
use tools::local::api::{self, NewEvent};
use tools::local::{Local, Profile, Settings};

/// For two rounds of resting, snapshots, the index, and freed memory to go back.
const SETTLE: Duration = Duration::from_secs(10);
/// Buyers under way at once.
const BUYERS: usize = 512;
const PATIENCE: Duration = Duration::from_secs(120);

fn main() -> anyhow::Result<ExitCode> {
    // The node that `Local` starts is this program again.
    if std::env::args().nth(1).as_deref() == Some("serve") {
        return Ok(cli::Cli::run(std::env::args_os()));
    }
    let number = |at, default| {
        std::env::args()
            .nth(at)
            .map_or(Ok(default), |text| text.parse::<u32>())
    };
    let events = number(1, 10).context("how many events?")?;
    let sections = number(2, 20_000)
        .context("how many seats has each?")?
        .div_ceil(1_000);
    let figures = json!({
        "events": events,
        "seats_each": sections * 1_000,
        "resting": measure(events, sections, 1)?,
        "kept_in_memory": measure(events, sections, 0)?,
    });
    println!("{figures:#}");
    Ok(ExitCode::SUCCESS)
}

fn measure(events: u32, sections: u32, rest_after_s: u32) -> anyhow::Result<Value> {
    let mut settings = Settings::of_this_program(1, Profile::Default)?;
    (
        settings.base.cluster.replicas,
        settings.base.sale.rest_after_s,
    ) = (1, rest_after_s);
    // Caches fill up to their size whatever rests, and a restart is to begin from snapshots.
    (settings.base.log.cache_mib, settings.base.index.cache_mib) = (4, 16);
    settings.base.raft.snapshot_after_mib = 1;
    let mut local = Local::start(settings)?;
    let resident_mb = |local: &Local| {
        std::thread::sleep(SETTLE);
        local.usage()[0].resident_bytes as f64 / 1e6
    };
    let (api, empty_mb) = (local.api(), resident_mb(&local));
    let (plan, key) = (
        venue::plan("Arena", sections, 1_000),
        api.partner("finished")?.key,
    );
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    let mut last = 0;
    for number in 0..events {
        let event = NewEvent {
            name: &format!("Night {number}"),
            venue: "Arena",
            test_mode: false,
            hold_ttl_s: 1_800,
            plan: &plan,
            dedupe: false,
        };
        last = api.open_event(&event)?.event_id;
        runtime.block_on(sell_out(&local, &key, last, sections * 1_000))?;
        api.command(last, "close")?;
    }
    let closed_mb = resident_mb(&local) - empty_mb;
    local.kill(0);
    local.restart(0)?;
    local.wait_ready(0, PATIENCE)?;
    let restarted_mb = resident_mb(&local) - empty_mb;
    let metrics = api::metrics(&local.nodes()[0].http_address)?;
    let resting = metrics
        .lines()
        .find_map(|line| line.strip_prefix("onsale_sale_resting "));
    let begun = Instant::now();
    api.read(last, "seats")?;
    Ok(json!({
        "empty_node_mb": empty_mb,
        "all_closed_mb": closed_mb,
        "restarted_mb": restarted_mb,
        "events_at_rest": resting.context("the node reports no resting events")?.parse::<u32>()?,
        "first_read_ms": begun.elapsed().as_millis() as u64,
    }))
}

/// Every seat becomes an order of its own.
async fn sell_out(local: &Local, key: &str, event: u64, seats: u32) -> anyhow::Result<()> {
    let wall: Arc<dyn WallClock> = Arc::new(MachineClock);
    let client = Client::session(Arc::new(Tcp), local.partner_addresses(), Bearer::new(key)?);
    let (mut keys, mut buying) = (Keys::new(event, &wall), FuturesUnordered::new());
    for _ in 0..seats {
        keys.tick(tokio::time::Instant::now());
        buying.push(buy(&client, event, std::array::from_fn(|_| keys.make())));
        if buying.len() == BUYERS {
            buying.next().await.transpose()?;
        }
    }
    while buying.next().await.transpose()?.is_some() {}
    Ok(())
}

async fn buy(client: &Client, event: u64, ids: [[u8; 16]; 5]) -> anyhow::Result<()> {
    let [hold, buyer, order, first, second] = ids;
    let (pass, lines, payment) = (String::new(), vec![Line::best(1)], "paid".into());
    let place = Call::PlaceHold {
        pass,
        hold,
        buyer,
        ttl_s: 0,
        lines,
    };
    for (key, call) in [
        (first, place),
        (
            second,
            Call::ConfirmHold {
                hold,
                order,
                payment,
            },
        ),
    ] {
        if let Answer::Rejected { why, .. } = client.call(event, key, call, PATIENCE).await? {
            bail!("refused: {why:?}");
        }
    }
    Ok(())
}
