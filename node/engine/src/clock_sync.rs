//! Keeps the node's disciplined clock near the median of the nodes' wall clocks.

use std::sync::Arc;
use std::time::Duration;

use actors::clock::{Clock as _, DisciplinedClock, median_ms};
use cluster::Cluster;
use cluster::components::WallClock;
use tokio::time::sleep;

const PERIOD: Duration = Duration::from_millis(500);
/// Until the clock is set, a leader's batches wait for it.
const PERIOD_UNTIL_SET: Duration = Duration::from_millis(20);
/// What a clock showed longer ago says nothing.
const SHOWN_AGE_MAX: Duration = Duration::from_secs(30);

/// Follows until the node ends.
pub async fn follow(clock: Arc<DisciplinedClock>, wall: Arc<dyn WallClock>, cluster: Cluster) {
    loop {
        let is_set = clock.is_set();
        sleep(if is_set { PERIOD } else { PERIOD_UNTIL_SET }).await;
        // The loss of all standbys must not leave a restarted node without the time.
        let map = cluster.map();
        let nodes = map
            .nodes
            .keys()
            .filter(|node| map.counts_on(**node))
            .count();
        if nodes == 0 || !cluster.takes_part() {
            // By a map that is not written yet, or an old one, this clock alone may pass for a majority.
            continue;
        }
        let others = cluster.peer_clocks();
        let others = others
            .iter()
            .filter(|(node, _)| map.counts_on(**node))
            .map(|(_, (shown_ms, at))| (*shown_ms, at.elapsed()))
            .filter(|(_, age)| *age < SHOWN_AGE_MAX)
            .map(|(shown_ms, age)| shown_ms.saturating_add(age.as_millis() as u64));
        let own = map.counts_on(cluster.node_id()).then(|| wall.now_ms());
        let clocks: Vec<u64> = own.into_iter().chain(others).collect();
        let latest_ms = clocks.iter().copied().max().unwrap_or_default();
        if let Some(median_ms) = median_ms(clocks, nodes) {
            clock.hear(latest_ms);
            clock.follow(median_ms);
        }
    }
}
