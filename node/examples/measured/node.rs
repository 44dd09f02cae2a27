//! Runs a node and sells out its events, for the examples `memory` and `finished`.

use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use anyhow::bail;
use futures::stream::{FuturesUnordered, StreamExt as _};
use onsale_cluster::components::WallClock;
use onsale_tools::load::connect::{Bearer, MachineClock, Tcp};
use onsale_tools::load::keys::IdGenerator;
use onsale_tools::load::{Answer, Call, Client, Line};
use onsale_tools::local::{LocalCluster, Profile, Settings};

const CONCURRENT_BUYERS: usize = 512;
pub const TIMEOUT: Duration = Duration::from_secs(120);

/// Runs `measure` and prints its result. `LocalCluster` starts this same executable with `serve`, which runs a node instead.
pub fn run(measure: fn() -> anyhow::Result<serde_json::Value>) -> anyhow::Result<ExitCode> {
    if std::env::args().nth(1).as_deref() == Some("serve") {
        return Ok(onsale::Cli::run(std::env::args_os()));
    }
    println!("{:#}", measure()?);
    Ok(ExitCode::SUCCESS)
}

pub fn settings() -> anyhow::Result<Settings> {
    let mut settings = Settings::for_current_exe(1, Profile::Default)?;
    settings.base.cluster.replicas = 1;
    Ok(settings)
}

pub fn resident_mb(local: &LocalCluster) -> f64 {
    local.usage()[0].resident_bytes as f64 / 1e6
}

/// Sells each seat as a separate order, which is the worst case for memory. `key` is a partner's API key.
pub fn sell_out(local: &LocalCluster, key: &str, event: u64, seats: u32) -> anyhow::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async {
        let clock: Arc<dyn WallClock> = Arc::new(MachineClock);
        let client = Client::session(Arc::new(Tcp), local.partner_addresses(), Bearer::new(key)?);
        let (mut keys, mut purchases) = (IdGenerator::new(event, &clock), FuturesUnordered::new());
        for _ in 0..seats {
            keys.tick(tokio::time::Instant::now());
            purchases.push(buy(&client, event, std::array::from_fn(|_| keys.next_id())));
            if purchases.len() == CONCURRENT_BUYERS {
                purchases.next().await.transpose()?;
            }
        }
        while purchases.next().await.transpose()?.is_some() {}
        Ok(())
    })
}

async fn buy(client: &Client, event: u64, ids: [[u8; 16]; 5]) -> anyhow::Result<()> {
    let [hold, buyer, order, place_key, confirm_key] = ids;
    let (pass, lines, payment) = (String::new(), vec![Line::best(1)], "paid".into());
    let place = Call::PlaceHold { pass, hold, buyer, ttl_s: 0, lines };
    let confirm = Call::ConfirmHold { hold, order, payment };
    for (key, call) in [(place_key, place), (confirm_key, confirm)] {
        if let Answer::Rejected { why: reason, .. } = client.call(event, key, call, TIMEOUT).await? {
            bail!("refused: {reason:?}");
        }
    }
    Ok(())
}
