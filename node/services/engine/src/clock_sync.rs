//! Feeds the node's clock with readings of the system clock, the peers and the log. Also exports the clock's metrics,
//! and saves the checkpoint from which it resumes after a restart.

use std::sync::{Arc, Weak};
use std::time::Duration;

use onsale_actors::Sales;
use onsale_actors::clock::{Clock as _, DisciplinedClock};
use onsale_api::responses::ClockState;
use onsale_cluster::Cluster;
use onsale_cluster::components::WallClock;
use onsale_core::ids::SaleId;
use prometheus::{PullingGauge, Registry};
use tokio::time::{Instant, sleep, timeout};
use xxhash_rust::xxh3::xxh3_64;

use crate::archive::ArchiveSummary;
use crate::clock::{ClockCheckpoint, NodeClock, Readings, Status, kernel};

const PERIOD: Duration = Duration::from_millis(500);
/// Polling is faster at first, because a leader cannot propose batches until the clock is set.
const PERIOD_UNTIL_SET: Duration = Duration::from_millis(20);
/// Older readings of a peer's clock are ignored.
const READING_AGE_MAX: Duration = Duration::from_secs(30);
const CHECKPOINT_PERIOD: Duration = Duration::from_secs(60);
/// A node that is still not ready after this long uses the part of the log that it has applied.
const REPLAY_LIMIT: Duration = Duration::from_secs(60);

/// Resumes from the stored checkpoint, and spawns the tasks that keep the clock up to date.
pub async fn start(
    clock: Arc<NodeClock>,
    sales: Weak<Sales>,
    cluster: Cluster,
    registry: &Registry,
) -> prometheus::Result<()> {
    let gauge = |name: &str, help: &str, read: fn(Status) -> f64| {
        let clock = Arc::clone(&clock);
        let gauge = PullingGauge::new(name, help, Box::new(move || read(clock.status())))?;
        registry.register(Box::new(gauge))
    };
    gauge("onsale_clock_provisional", "1 while a jump of the clock awaits confirmation.", |status| {
        f64::from(status.state == ClockState::Provisional)
    })?;
    gauge(
        "onsale_clock_disagrees",
        "1 while the system clock is more than five seconds from the other nodes' clocks.",
        |status| f64::from(status.disagrees),
    )?;
    gauge("onsale_clock_offset_seconds", "The system clock minus the node's confirmed time, in seconds.", |status| {
        status.offset_ms() as f64 / 1_000.0
    })?;
    // Without a readable checkpoint, the log has the last known time.
    let stored = cluster.read_clock_state().await.unwrap_or_default();
    if let Some(checkpoint) = parse(&String::from_utf8_lossy(&stored)) {
        clock.resume(checkpoint);
    }
    tokio::spawn(follow_changes(Arc::clone(&clock), sales.clone(), cluster.clone()));
    tokio::spawn(observe(clock, sales, cluster));
    Ok(())
}

/// Keeps a clock close to the nodes' system clocks until shutdown.
pub async fn follow(clock: Arc<DisciplinedClock>, wall: Arc<dyn WallClock>, cluster: Cluster) {
    let clock = Arc::new(NodeClock::wrapping(clock, wall));
    observe(clock, Weak::new(), cluster).await;
}

async fn observe(clock: Arc<NodeClock>, sales: Weak<Sales>, cluster: Cluster) {
    let (started, mut log_ms) = (Instant::now(), None);
    loop {
        let is_set = clock.is_set();
        sleep(if is_set { PERIOD } else { PERIOD_UNTIL_SET }).await;
        let Some(readings) = read_clocks(clock.system_ms(), &cluster) else {
            continue;
        };
        let has_majority = readings.voters_ms.len() * 2 > readings.voters;
        // A single node first waits until it has caught up, and thus has replayed its whole log.
        let may_read_log = readings.voters > 1 || started.elapsed() > REPLAY_LIMIT;
        clock.observe(&Readings { log_ms, ..readings });
        // The readings alone did not set the clock, so the next round also gets the log's last timestamp.
        if !clock.is_set() && has_majority && (may_read_log || cluster.is_caught_up()) {
            log_ms = Some(last_stamp_ms(&sales, &cluster).await);
        }
    }
}

fn read_clocks(own_ms: u64, cluster: &Cluster) -> Option<Readings> {
    // Standbys are not counted, so that losing all of them does not leave a restarted node without the time.
    let map = cluster.map();
    let voters = map.nodes.keys().filter(|id| map.counts_towards_majority(**id)).count();
    if voters == 0 || !cluster.is_member() {
        // With an empty or outdated map, this clock alone could be mistaken for a majority.
        return None;
    }
    let mut readings =
        Readings { own_ms, is_synchronised: kernel::is_synchronised_at(own_ms), voters, ..Readings::default() };
    let peers = cluster.peer_clocks().into_iter();
    let peers = peers
        .filter(|(_, (_, at))| at.elapsed() < READING_AGE_MAX)
        .map(|(node, (ms, at))| (node, ms.saturating_add(at.elapsed().as_millis() as u64)));
    for (node, reading_ms) in [(cluster.node_id(), own_ms)].into_iter().chain(peers) {
        if map.counts_towards_majority(node) {
            readings.voters_ms.push(reading_ms);
        } else {
            readings.others_ms.push(reading_ms);
        }
    }
    Some(readings)
}

/// Returns the ID and last timestamp of each local event. An archived event reports 0.
async fn event_timestamps(sales: &Weak<Sales>) -> Vec<(SaleId, u64)> {
    let mut stamps = Vec::new();
    for sale in sales.upgrade().map(|it| it.all()).unwrap_or_default() {
        let read = sale.read_or_cached(|sale, _| sale.now_ms(), |_: &ArchiveSummary| Some(0));
        stamps.push((sale.id(), read.await.unwrap_or(0)));
    }
    stamps
}

/// Returns the latest time of any event on this node, or 0 if there is none.
async fn last_stamp_ms(sales: &Weak<Sales>, cluster: &Cluster) -> u64 {
    let mut last_ms = event_timestamps(sales).await.iter().map(|(_, ms)| *ms).max();
    if last_ms == Some(0) {
        // All events are archived or unused.
        last_ms = cluster.audit_log().iter().last().map(|record| record.at_ms);
    }
    last_ms.unwrap_or(0)
}

/// Saves the checkpoint regularly, and tracks the events whose last timestamp is ahead of the clock. Reading the
/// timestamps wakes every sale, so it starts only when the clock changes, and stops once no event is ahead.
async fn follow_changes(clock: Arc<NodeClock>, sales: Weak<Sales>, cluster: Cluster) {
    let mut must_compare = false;
    loop {
        must_compare |= timeout(CHECKPOINT_PERIOD, clock.changed.notified()).await.is_ok();
        if let Some(checkpoint) = clock.checkpoint()
            && let Err(error) = cluster.write_clock_state(encode(checkpoint)).await
        {
            tracing::warn!(%error, "cannot store the confirmed time; trying again in a minute");
        }
        if must_compare && clock.is_confirmed() && cluster.ready() {
            clock.update_events_ahead(&event_timestamps(&sales).await);
            must_compare = !clock.events_ahead().is_empty();
        }
    }
}

fn encode(checkpoint: ClockCheckpoint) -> String {
    let since_ms = checkpoint.provisional_since_ms.unwrap_or(0);
    let times = format!("{} {since_ms}", checkpoint.confirmed_ms);
    format!("{times} {:016x}\n", xxh3_64(times.as_bytes()))
}

fn parse(text: &str) -> Option<ClockCheckpoint> {
    let mut numbers = text.split(' ').map(|word| word.parse::<u64>().ok());
    let checkpoint =
        ClockCheckpoint { confirmed_ms: numbers.next()??, provisional_since_ms: numbers.next()?.filter(|ms| *ms > 0) };
    // Encoding it again verifies the checksum.
    (encode(checkpoint) == text).then_some(checkpoint)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn damaged_checkpoint_is_ignored() {
        let checkpoint = ClockCheckpoint { confirmed_ms: 1_795_000_000_000, provisional_since_ms: Some(7) };
        assert_eq!(parse(&encode(checkpoint)), Some(checkpoint));
        assert_eq!(parse(&encode(checkpoint).replacen("17", "19", 1)), None);
        assert_eq!(parse(""), None);
    }
}
