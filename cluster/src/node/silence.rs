//! Detects a peer that has frozen or dropped off the network. Only availability depends on this, never safety.
//!
//! A quiet peer gets probes, which it answers without Raft or its disk. It is *silent* once nothing at all has come
//! from it for `Config::silence_timeout`. Followers then replace it (`replica::failover`), and calls to it fail
//! (`network::liveness`).

use std::collections::BTreeMap;
use std::sync::Arc;

use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use futures::{FutureExt as _, StreamExt as _};
use onsale_log::peer::v1::GetClockRequest;
use onsale_log::peer::v1::peer_service_client::PeerServiceClient;
use onsale_map::NodeId;
use tokio::time::{Duration, Instant, sleep_until, timeout};

use super::Node;
use crate::network::liveness::OnSilence;

const CHECKS_PER_TIMEOUT: u32 = 8;
/// A quiet peer is probed at this interval, which by default is longer than the pause between heartbeats.
const CHECKS_PER_PROBE: u32 = 3;

/// Measures for how long a peer has been quiet while this process was able to hear it.
struct QuietTimer {
    heard_at: Instant,
    duration: Duration,
    /// The value of `duration` at the last probe.
    probed_after: Duration,
}

impl QuietTimer {
    fn new(heard_at: Instant) -> QuietTimer {
        QuietTimer { heard_at, duration: Duration::ZERO, probed_after: Duration::ZERO }
    }

    /// Adds the time since the last check, and returns whether a probe is due.
    fn check(&mut self, heard_at: Instant, last_check: Instant, now: Instant, interval: Duration) -> bool {
        if heard_at != self.heard_at {
            *self = QuietTimer::new(heard_at);
        }
        // A late check means that this process was starved or suspended, and perhaps the whole machine with it.
        if now - last_check <= interval * 2 {
            self.duration += now.saturating_duration_since(last_check.max(heard_at));
        }
        let is_due = self.duration >= self.probed_after + interval * CHECKS_PER_PROBE;
        if is_due {
            self.probed_after = self.duration;
        }
        is_due
    }
}

impl Node {
    pub(super) async fn silence_loop(self: Arc<Self>) {
        let limit = self.config.silence_timeout();
        let interval = limit / CHECKS_PER_TIMEOUT;
        let mut peers = BTreeMap::<NodeId, QuietTimer>::new();
        // The probes and polls in flight. Each has a timeout, so they cannot pile up.
        let mut calls = FuturesUnordered::<BoxFuture<'_, ()>>::new();
        let (mut last_check, mut check_delay) = (Instant::now(), interval);
        loop {
            tokio::select! {
                biased;
                Some(()) = calls.next() => continue,
                () = sleep_until(last_check + check_delay) => {}
            }
            let (now, others) = (Instant::now(), self.members_among(self.other_nodes()));
            for node in peers.keys().filter(|node| !others.contains(node)) {
                // It has left the cluster and gets no more probes, so nothing else would end its silence.
                self.peers.liveness(*node).mark_heard();
            }
            peers.retain(|node, _| others.contains(node));
            check_delay = if others.is_empty() { limit } else { interval };
            let mut needs_gossip = false;
            // Probe the quiet peers, and mark those that have been quiet for too long as silent.
            for &node in &others {
                let liveness = self.peers.liveness(node);
                let heard_at = liveness.heard_at();
                let quiet = peers.entry(node).or_insert_with(|| QuietTimer::new(heard_at));
                if quiet.check(heard_at, last_check, now, interval) {
                    calls.push(timeout(limit, self.probe_quiet_peer(node).boxed()).map(drop).boxed());
                }
                if quiet.duration < limit {
                    check_delay = check_delay.min(limit - quiet.duration);
                    continue;
                }
                if liveness.mark_silent(heard_at) {
                    tracing::info!(node, "a peer has stopped responding");
                }
                needs_gossip |= quiet.duration < limit * 2 && self.leads_remote_group(node);
            }
            // A silent peer led a group that has no replica here. Only gossip names its successor, so poll early.
            if needs_gossip {
                check_delay = check_delay.min(interval / 2);
                for node in others {
                    calls.push(self.poll_peer(node, None).boxed().map(drop).boxed());
                }
            }
            last_check = now;
        }
    }

    /// Makes the peer send something. Even an error is a sign of life, which the connection records.
    async fn probe_quiet_peer(&self, node: NodeId) {
        let Some(link) = self.link(node) else { return };
        let liveness = self.peers.liveness(node);
        let mut client = if liveness.is_silent() {
            let dialer = self.peers.dialing.dialer.watched(liveness, OnSilence::Wait);
            PeerServiceClient::with_interceptor(dialer.lazy(link.address.clone()), link.interceptor.clone())
        } else {
            link.client()
        };
        client.get_clock(GetClockRequest {}).await.ok();
    }

    fn leads_remote_group(&self, node: NodeId) -> bool {
        let map = self.map();
        let mut groups = map.groups.keys().copied();
        groups.any(|group| self.replicas.get(group).is_none() && self.gossip.leader(group) == Some(node))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_time_in_which_this_process_ran_counts() {
        let started = Instant::now();
        let at = |ms| started + Duration::from_millis(ms);
        let (mut quiet, mut last) = (QuietTimer::new(started), 0);
        for (now, heard, quiet_ms, is_probed) in [
            (100, 40, 60, false),
            (200, 40, 160, false),
            (5_000, 40, 160, false),
            (5_150, 40, 310, true),
            (5_250, 40, 410, false),
            (5_350, 5_340, 10, false),
        ] {
            let is_due = quiet.check(at(heard), at(last), at(now), Duration::from_millis(100));
            assert_eq!((quiet.duration.as_millis(), is_due), (quiet_ms, is_probed));
            last = now;
        }
    }
}
