//! The node's clock, the file with its last confirmed time, and estimates of the peers' wall clocks.
//!
//! A peer's time is stored with the instant of its response, not as an offset from this node's wall clock, which may
//! jump.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use super::Cluster;
use crate::components::WallClock;
use crate::restore::MetadataFile;

impl Cluster {
    pub fn clock(&self) -> &Arc<dyn WallClock> {
        &self.inner.components.wall
    }

    /// Returns what `write_clock_state` wrote last, or nothing.
    pub async fn read_clock_state(&self) -> io::Result<Vec<u8>> {
        self.inner.snapshots.read_metadata(MetadataFile::Clock).await
    }

    /// Does nothing once the node is stopping.
    pub async fn write_clock_state(&self, text: String) -> io::Result<()> {
        if self.inner.is_stopping() {
            return Ok(());
        }
        self.inner.snapshots.write_metadata(MetadataFile::Clock, text).await
    }
}

/// Estimates a peer's current time. It read its clock about half a round trip ago.
pub(super) fn estimate_ms(peer_ms: u64, round_trip: Duration) -> u64 {
    let half_ms = u64::try_from(round_trip.as_millis() / 2).unwrap_or(u64::MAX);
    peer_ms.saturating_add(half_ms)
}

/// Returns this node's time, or the median of all clocks if that is earlier. No single clock can move it forward.
pub(super) fn confirmed_ms(own_ms: u64, peers_ms: impl IntoIterator<Item = u64>) -> u64 {
    let mut all: Vec<u64> = peers_ms.into_iter().chain([own_ms]).collect();
    all.sort_unstable();
    own_ms.min(all[(all.len() - 1) / 2])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fast_clock_is_not_confirmed() {
        assert_eq!(confirmed_ms(9_000, [1_000]), 1_000);
        assert_eq!(confirmed_ms(9_000, [1_000, 1_010]), 1_010);
        assert_eq!(confirmed_ms(1_000, [1_010, 9_000]), 1_000);
        assert_eq!(confirmed_ms(1_000, [5, 1_010]), 1_000);
        assert_eq!(confirmed_ms(1_000, []), 1_000);
    }

    #[test]
    fn half_of_the_round_trip_is_added_to_the_peers_time() {
        assert_eq!(estimate_ms(1_000, Duration::from_millis(20)), 1_010);
        assert_eq!(estimate_ms(u64::MAX, Duration::from_secs(1)), u64::MAX);
    }
}
