//! Measures how many holds a sold-out sale rejects per second: alone, and while other buyers join, release seats or let
//! them expire. Each log entry takes a millisecond to commit.
//!
//! `cargo bench -p onsale-actors --bench refusals`

#[allow(dead_code)] // the tests use more of it
#[path = "../tests/sale/solo.rs"]
mod solo;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use onsale_actors::codec::answer::Answer;
use onsale_actors::faults::Faults;
use onsale_actors::{Config, SaleHandle};
use onsale_core::ids::{HoldId, VisitorId};
use onsale_core::rules::SaleRules;
use onsale_domain::command::Command;
use solo::{NOW_MS, TestNode, hold_one, put_record};
use tokio::sync::mpsc;
use tokio::task::JoinSet;

const CALLERS: u128 = 16;
const CALLS_PER_BATCH: u128 = 64;
const MEASUREMENT_TIME: Duration = Duration::from_secs(2);
/// The interval between the other buyers' commands.
const PAUSE: Duration = Duration::from_millis(10);

#[derive(Clone, Copy)]
enum OtherLoad {
    Nothing,
    Joins,
    Releases,
    Expiries,
}

fn main() {
    let runtime = tokio::runtime::Runtime::new().expect("a runtime");
    let quiet = runtime.block_on(refused_per_s(OtherLoad::Nothing));
    println!("quiet: {quiet:.0} refusals a second");
    for (name, load) in
        [("joins", OtherLoad::Joins), ("releases", OtherLoad::Releases), ("expiries", OtherLoad::Expiries)]
    {
        let rate = runtime.block_on(refused_per_s(load));
        println!("with {name}: {rate:.0}, {:.2} of that", rate / quiet);
    }
}

async fn refused_per_s(load: OtherLoad) -> f64 {
    let node = Arc::new(TestNode::start(Config::default(), Faults::default()).await);
    let rules = SaleRules {
        hold_ttl_ms: match load {
            OtherLoad::Expiries => 100,
            _ => 600_000,
        },
        ..SaleRules::default()
    };
    // The venue is tiny, so it sells out at once.
    let sale = node.open_sale(1, 1, &rules).await;
    node.group.commit_ms.store(1, Ordering::SeqCst);
    let refused = Arc::new(AtomicU64::new(0));
    let (held, mut holds) = mpsc::unbounded_channel();
    let mut tasks = JoinSet::new();
    // Each caller gets its own range of hold IDs.
    for caller in 1..=CALLERS {
        let (node, sale, refused) = (node.clone(), sale.clone(), refused.clone());
        tasks.spawn(request_seats(node, sale, caller << 64, refused, held.clone()));
    }
    // Advance the node's manual clock in real time, so that holds expire.
    let clock = node.clone();
    tasks.spawn(async move {
        let started = Instant::now();
        loop {
            tokio::time::sleep(Duration::from_millis(1)).await;
            let now_ms = NOW_MS + started.elapsed().as_millis() as u64;
            clock.clock.0.store(now_ms, Ordering::SeqCst);
        }
    });
    // Generate the other buyers' load.
    let others = node.clone();
    tasks.spawn(async move {
        for number in 1.. {
            tokio::time::sleep(PAUSE).await;
            let command = match load {
                OtherLoad::Nothing | OtherLoad::Expiries => continue,
                OtherLoad::Joins => Command::JoinRoom { visitor: VisitorId(number), class: 0, party: 1 },
                OtherLoad::Releases => match holds.recv().await {
                    Some(hold) => Command::ReleaseHold { hold },
                    None => return,
                },
            };
            others.execute(&sale, command).await;
        }
    });
    // Warm up, then measure.
    tokio::time::sleep(MEASUREMENT_TIME / 4).await;
    let (started, before) = (Instant::now(), refused.load(Ordering::SeqCst));
    tokio::time::sleep(MEASUREMENT_TIME).await;
    (refused.load(Ordering::SeqCst) - before) as f64 / started.elapsed().as_secs_f64()
}

/// Requests single seats continuously, in batches of the size that a session uses.
async fn request_seats(
    node: Arc<TestNode>,
    sale: SaleHandle,
    first: u128,
    refused: Arc<AtomicU64>,
    held: mpsc::UnboundedSender<HoldId>,
) {
    for hold in (first..).step_by(CALLS_PER_BATCH as usize) {
        let mut records = Vec::new();
        (0..CALLS_PER_BATCH).for_each(|number| put_record(node.key(), hold_one(hold + number), &mut records));
        let mut answers = node.submit(&sale, records, Duration::from_secs(5));
        for _ in 0..CALLS_PER_BATCH {
            match answers.next().await {
                (number, Answer::Done { .. }) => {
                    let _ = held.send(HoldId(hold + u128::from(number)));
                }
                _ => {
                    refused.fetch_add(1, Ordering::Relaxed);
                }
            }
        }
    }
}
