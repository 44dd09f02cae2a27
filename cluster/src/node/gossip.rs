//! What the peers tell about themselves every second: their clocks and the groups they lead. It
//! finds leaders of groups not carried here and feeds placement; nothing safe depends on it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures::future::join_all;
use proto::cluster::v1 as pb;
use tokio::time::{Instant, MissedTickBehavior, interval, timeout};

use super::Inner;
use super::reachability::{Reachability, Retreat, View, lacks_majority};
use crate::level::{self, Level};
use crate::map::NodeState;
use crate::metrics::ClusterMetrics;
use crate::network::fence::EXPELLED;
use crate::network::introduction::ANOTHER_LIFE;
use crate::placement::{Observed, ObservedGroup};
use crate::replica::registry::Led;
use crate::types::{GroupId, NodeId, ROOT_GROUP};

pub(super) struct Gossip {
    told: Mutex<BTreeMap<NodeId, LastReport>>,
    /// Peers that did not answer last time: said once, until they answer again.
    silent: Mutex<BTreeSet<NodeId>>,
    /// Peers that answered last with another folder than the cluster counts on.
    strangers: Mutex<BTreeSet<NodeId>>,
    metrics: ClusterMetrics,
}

enum Able {
    Groups(BTreeSet<GroupId>),
    /// A node of an older version tells only whether any of its replicas is behind.
    AllOrNone(bool),
}

impl Able {
    fn would_lead(&self, group: GroupId) -> bool {
        match self {
            Able::Groups(groups) => groups.contains(&group),
            Able::AllOrNone(all) => *all,
        }
    }
}

/// The last words of one peer.
struct LastReport {
    /// The time of the question: nothing in the answer is older.
    asked_at: Instant,
    at: Instant,
    /// What its wall clock showed then.
    wall_ms: u64,
    leads: Vec<Led>,
    /// Its disk has no room.
    disk_full: bool,
    /// The groups that it would lead if asked now.
    able: Able,
    /// The highest log level that its version knows.
    knows_level: Level,
    /// `None` from an older version.
    outlook: Option<pb::Outlook>,
}

impl LastReport {
    /// Returns the peers that the sender cannot reach.
    fn silent(&self) -> &[NodeId] {
        self.outlook
            .as_ref()
            .map(|outlook| outlook.silent.as_slice())
            .unwrap_or_default()
    }
}

impl Gossip {
    pub(super) fn new(metrics: ClusterMetrics) -> Gossip {
        Gossip {
            told: Mutex::default(),
            silent: Mutex::default(),
            strangers: Mutex::default(),
            metrics,
        }
    }

    /// Keeps the answer to the latest question: an operator's may overtake that of the regular round.
    fn hear(&self, node: NodeId, answer: LastReport) {
        let mut told = self.lock();
        let known = told.get(&node);
        if known.is_none_or(|known| known.asked_at <= answer.asked_at) {
            told.insert(node, answer);
        }
    }

    pub(super) fn clocks(&self) -> BTreeMap<NodeId, (u64, Instant)> {
        let told = self.lock();
        told.iter()
            .map(|(node, told)| (*node, (told.wall_ms, told.at)))
            .collect()
    }

    /// Who said last that it leads a group; the highest term wins.
    pub(super) fn leader(&self, group: GroupId) -> Option<NodeId> {
        let told = self.lock();
        let claims = told.iter().flat_map(|(node, told)| {
            let leads = told.leads.iter().filter(|led| led.group == group);
            leads.map(|led| (led.term, *node))
        });
        claims.max().map(|(_, node)| node)
    }

    /// The peers whose disks have no room, by their last words.
    pub(super) fn full(&self) -> BTreeSet<NodeId> {
        let told = self.lock();
        let full = told.iter().filter(|(_, told)| told.disk_full);
        full.map(|(node, _)| *node).collect()
    }

    /// The highest log level that each peer's version knows, of those asked after `since`.
    pub(super) fn levels(&self, since: Instant) -> BTreeMap<NodeId, Level> {
        let told = self.lock();
        let fresh = told.iter().filter(|(_, told)| told.asked_at >= since);
        fresh
            .map(|(node, told)| (*node, told.knows_level))
            .collect()
    }

    /// `since`: only what was asked for after that.
    pub(super) fn led(&self, group: GroupId, since: Option<Instant>) -> Option<(NodeId, Led)> {
        let told = self.lock();
        let fresh = told
            .iter()
            .filter(|(_, told)| since.is_none_or(|since| told.asked_at > since));
        let claims = fresh.flat_map(|(node, told)| {
            let leads = told.leads.iter().filter(|led| led.group == group);
            leads.map(|led| (*node, led))
        });
        let newest = claims.max_by_key(|(_, led)| led.term);
        newest.map(|(node, led)| (node, led.clone()))
    }

    /// Returns what each peer said last of its place and its view, and when it was asked.
    pub(super) fn outlooks(&self) -> BTreeMap<NodeId, (Instant, pb::Outlook)> {
        let told = self.lock();
        told.iter()
            .filter_map(|(node, told)| Some((*node, (told.asked_at, told.outlook.clone()?))))
            .collect()
    }

    /// Returns the peers that did not answer the last request.
    pub(super) fn silent_peers(&self) -> BTreeSet<NodeId> {
        self.silent().clone()
    }

    pub(super) fn strangers(&self) -> BTreeSet<NodeId> {
        self.lock_strangers().clone()
    }

    fn lock_strangers(&self) -> std::sync::MutexGuard<'_, BTreeSet<NodeId>> {
        let strangers = self.strangers.lock();
        strangers.unwrap_or_else(PoisonError::into_inner)
    }

    fn answers(&self, node: NodeId) {
        self.lock_strangers().remove(&node);
        if self.silent().remove(&node) {
            tracing::info!(node, "a peer is reachable again");
        }
    }

    fn is_silent(&self, node: NodeId, why: &str) {
        if why.starts_with(ANOTHER_LIFE) {
            // It does answer, and has an alarm of its own.
            self.silent().remove(&node);
            if self.lock_strangers().insert(node) {
                tracing::error!(
                    node,
                    why,
                    "a peer runs on an unrecognised data directory: the original is lost or \
                     not mounted"
                );
            }
            return;
        }
        self.lock_strangers().remove(&node);
        if self.silent().insert(node) {
            tracing::warn!(node, why, "a peer is unreachable");
        }
    }

    /// A node that left the map is forgotten; of the others is told how many are silent.
    fn retain(&self, others: &[NodeId]) {
        self.lock().retain(|node, _| others.contains(node));
        let mut silent = self.silent();
        silent.retain(|node| others.contains(node));
        self.metrics.set_silent_peers(silent.len());
        let mut strangers = self.lock_strangers();
        strangers.retain(|node| others.contains(node));
        self.metrics.set_strangers(strangers.len());
    }

    fn silent(&self) -> std::sync::MutexGuard<'_, BTreeSet<NodeId>> {
        self.silent.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, BTreeMap<NodeId, LastReport>> {
        self.told.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Inner {
    /// A second with the default profile, less with a faster one.
    pub(super) fn gossip_period(&self) -> Duration {
        (self.config.heartbeat() * 4).min(Duration::from_secs(1))
    }

    /// This node and the peers heard lately.
    pub(super) fn alive(&self) -> BTreeSet<NodeId> {
        let limit = self.gossip_period() * 3;
        let told = self.gossip.lock();
        let heard = told.iter().filter(|(_, told)| told.at.elapsed() < limit);
        let heard = heard.map(|(node, _)| *node);
        heard.chain([self.config.node_id]).collect()
    }

    pub(super) fn observe(&self) -> Observed {
        let alive = self.alive();
        let mut full = self.gossip.full();
        if self.log.is_full() {
            full.insert(self.config.node_id);
        }
        let able = self.replicas.able();
        let told = self.gossip.lock();
        let mut newest: BTreeMap<GroupId, (u64, NodeId, Led)> = BTreeMap::new();
        let here = self.replicas.led();
        let here = here.into_iter().map(|led| (self.config.node_id, led));
        let there = told.iter().filter(|(node, _)| alive.contains(node));
        let there =
            there.flat_map(|(node, told)| told.leads.iter().map(|led| (*node, led.clone())));
        for (node, led) in here.chain(there) {
            let known = newest.get(&led.group).map(|(term, ..)| *term);
            if led.group != ROOT_GROUP && known.is_none_or(|term| term < led.term) {
                newest.insert(led.group, (led.term, node, led));
            }
        }
        let groups = newest.into_iter().map(|(group, (_, leader, led))| {
            let would_lead = |node: &NodeId| {
                if *node == self.config.node_id {
                    able.contains(&group)
                } else {
                    told.get(node).is_some_and(|told| {
                        told.able.would_lead(group) && !lacks_majority(told.silent(), &led.voters)
                    })
                }
            };
            let seen = ObservedGroup {
                leader,
                able: led.voters.iter().copied().filter(would_lead).collect(),
                voters: led.voters,
                learners: led.learners,
            };
            (group, seen)
        });
        Observed {
            groups: groups.collect(),
            alive,
            full,
        }
    }

    pub(super) async fn gossip_loop(self: Arc<Self>) {
        let mut tick = interval(self.gossip_period());
        let mut applied = BTreeMap::new();
        let mut retreat = Retreat::default();
        tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            tick.tick().await;
            let others = self.members_among(self.others());
            self.digest_at_rest(&mut applied).await;
            let began = Instant::now();
            join_all(others.iter().map(|node| self.ask_with_digests(*node))).await;
            self.gossip.retain(&others);
            self.check.retain(&others);
            self.record_broken_links(began);
            let reachability = self.reachability(began);
            let in_retreat = retreat.update(reachability.better_peers().next().is_some());
            self.replicas.set_in_retreat(in_retreat);
            if in_retreat {
                self.hand_to_better_peers(&reachability).await;
            }
            self.gossip
                .metrics
                .set_absent_nodes(self.published.map().absent().count());
            let reduced = self.underreplicated_groups().len();
            self.gossip.metrics.set_underreplicated_groups(reduced);
            self.measure_completeness().await;
        }
    }

    /// Records which of the peers asked after `since` cannot reach this node, and which lead without a majority.
    fn record_broken_links(&self, since: Instant) {
        let mut outlooks = self.gossip.outlooks();
        outlooks.retain(|_, (asked_at, _)| *asked_at >= since);
        let own = self.config.node_id;
        let failing = outlooks.values().filter(|(_, it)| it.silent.contains(&own));
        self.gossip.metrics.set_unreachable_from(failing.count());
        for (_, replica) in self.replicas.all() {
            let status = replica.status();
            let in_minority = status.leader.filter(|leader| {
                let outlook = outlooks.get(leader);
                outlook.is_some_and(|(_, it)| lacks_majority(&it.silent, &status.voters))
            });
            replica.freshness().ignore(in_minority);
        }
    }

    /// Returns who reaches whom, from the peers asked after `since`. Links to learners and standbys move no leadership.
    fn reachability(&self, since: Instant) -> Reachability {
        let (map, own) = (self.published.map(), self.config.node_id);
        let state = |node: &NodeId| map.nodes.get(node).map(|entry| entry.state);
        let sells =
            |node: &NodeId| matches!(state(node), Some(NodeState::Active | NodeState::Draining));
        let here = View {
            silent: self
                .gossip
                .silent_peers()
                .into_iter()
                .filter(sells)
                .collect(),
            is_eligible: false,
            able: BTreeSet::new(),
        };
        let mut views = BTreeMap::from([(own, here)]);
        for (node, told) in self.gossip.lock().iter() {
            if let (Able::Groups(able), Some(outlook)) = (&told.able, &told.outlook)
                && told.asked_at >= since
                && sells(node)
            {
                let is_active = state(node) == Some(NodeState::Active) && !map.is_absent(*node);
                let view = View {
                    silent: outlook.silent.iter().copied().filter(sells).collect(),
                    is_eligible: is_active && !told.disk_full,
                    able: able.clone(),
                };
                views.insert(*node, view);
            }
        }
        Reachability { own, views }
    }

    /// Those that the root group counts among its members: a node that joins is not called before its
    /// folder is known.
    fn members_among(&self, mut nodes: Vec<NodeId>) -> Vec<NodeId> {
        if let Some(root) = self.replicas.get(ROOT_GROUP) {
            nodes.retain(|node| root.listed(*node).is_some());
        }
        nodes
    }

    /// Records what a peer says of itself. Returns the digests that came with it.
    pub(super) async fn ask(
        &self,
        node: NodeId,
        digests: Option<pb::ListDigestsRequest>,
    ) -> Option<pb::ListDigestsResponse> {
        let link = self.link(node)?;
        let limit = self.config.request_limit();
        let asking = async {
            let mut client = link.client();
            let asked_at = Instant::now();
            let mut sent = asked_at;
            let request = pb::ListLedGroupsRequest { digests };
            let led = client.list_led_groups(request).await?.into_inner();
            let clock = match led.clock {
                Some(clock) => clock,
                None => {
                    sent = Instant::now();
                    client.get_clock(pb::GetClockRequest {}).await?.into_inner()
                }
            };
            let at = Instant::now();
            if self.fence.unfinished(&self.published.map()).is_none() {
                self.erasures.hear(node, &led.erasures);
            }
            let told = LastReport {
                asked_at,
                at,
                wall_ms: super::clocks::shown_ms(clock.wall_ms, at - sent),
                leads: led.groups.into_iter().map(read_led).collect(),
                disk_full: led.disk_full,
                outlook: led.outlook,
                able: match led.able {
                    Some(able) => Able::Groups(able.groups.into_iter().collect()),
                    None => Able::AllOrNone(!led.catching_up),
                },
                knows_level: led.highest_log_level.max(level::FIRST),
            };
            Ok::<_, tonic::Status>((told, led.digests))
        };
        match timeout(limit, asking).await {
            Ok(Ok((told, digests))) => {
                self.gossip.hear(node, told);
                self.gossip.answers(node);
                return digests;
            }
            Ok(Err(status)) if status.message() == EXPELLED => self.leave_as_expelled().await,
            Ok(Err(status)) => self.gossip.is_silent(node, status.message()),
            Err(_) => self.gossip.is_silent(node, "the request timed out"),
        }
        None
    }
}

fn read_led(led: pb::LedGroup) -> Led {
    Led {
        group: led.group_id,
        term: led.term,
        voters: led.voters.into_iter().collect(),
        learners: led.learners.into_iter().collect(),
        settled: led.settled,
        members_index: led.members_index,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_late_answer_to_an_earlier_question_does_not_make_a_peer_silent() {
        let metrics = ClusterMetrics::new(&prometheus::Registry::new()).expect("a new registry");
        let gossip = Gossip::new(metrics);
        let earlier = Instant::now();
        let later = earlier + Duration::from_millis(1);
        let answer = |asked_at| LastReport {
            asked_at,
            at: later,
            wall_ms: 0,
            leads: Vec::new(),
            disk_full: false,
            able: Able::AllOrNone(true),
            knows_level: 1,
            outlook: None,
        };
        gossip.hear(3, answer(earlier));
        assert!(gossip.levels(later).is_empty());
        gossip.hear(3, answer(later));
        gossip.hear(3, answer(earlier));
        assert_eq!(gossip.levels(later), [(3, 1)].into());
    }
}
