//! One real node whose memory is measured, and buyers who sell its events out. The examples `memory` and `finished` use it.

use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use anyhow::bail;
use cluster::components::WallClock;
use futures::stream::{FuturesUnordered, StreamExt as _};
use tools::load::connect::{Bearer, MachineClock, Tcp};
use tools::load::keys::Keys;
use tools::load::{Answer, Call, Client, Line};
use tools::local::{Local, Profile, Settings};

/// Buyers under way at once.
const BUYERS: usize = 512;
pub const PATIENCE: Duration = Duration::from_secs(120);

/// Measures and prints the figures, or is the node: `Local` starts this very program again.
pub fn run(measure: fn() -> anyhow::Result<serde_json::Value>) -> anyhow::Result<ExitCode> {
    if std::env::args().nth(1).as_deref() == Some("serve") {
        return Ok(cli::Cli::run(std::env::args_os()));
    }
    println!("{:#}", measure()?);
    Ok(ExitCode::SUCCESS)
}

pub fn settings() -> anyhow::Result<Settings> {
    let mut settings = Settings::of_this_program(1, Profile::Default)?;
    settings.base.cluster.replicas = 1;
    Ok(settings)
}

pub fn resident_mb(local: &Local) -> f64 {
    local.usage()[0].resident_bytes as f64 / 1e6
}

/// Makes every seat an order of its own, which is the most there can be. `key` is a partner's.
pub fn sell_out(local: &Local, key: &str, event: u64, seats: u32) -> anyhow::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    runtime.block_on(async {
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
    })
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
