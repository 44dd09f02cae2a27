//! Makes a site of standbys the one that sells.
//!
//! A planned takeover is one change of the map, and the groups follow by changes of their members. A forced one has
//! four steps: probe the lost site, fence it off on every node, force each group's members on its best copy, change
//! the map. It keeps no state but the fence: repeated after any interruption, it takes all steps again in a later term.

mod recovery;
mod stock;
mod survey;

use std::collections::{BTreeMap, BTreeSet};

use futures::future::join_all;
use proto::cluster::v1 as pb;
use proto::cluster::v1::take_over_request::Step;
use proto::log::v1::map_change::Change;
use proto::log::v1::{PutGroup, SwitchSite};
use tokio::time::{Instant, sleep, timeout};

use super::{AdminFailure, Cluster, Inner};
use crate::map::{Map, NodeState, Seizure};
use crate::placement::place_on;
use crate::types::{GroupId, NodeId, ROOT_GROUP, Term};
pub use stock::endangered;
use survey::Answers;
pub use survey::{Copy, Survey};

/// How old a standby's copies may be at a planned takeover, in milliseconds.
const PLANNED_LAG_MAX_MS: u64 = 10_000;
/// Terms between those of two forced takeovers: far more than elections take meanwhile.
const TERM_STEP: Term = 1_000;
/// Multiples of `patience` for which a forced takeover waits for the groups' leaders.
const LEADERS_PATIENCES: u32 = 8;

/// The loss that an operator accepts in a forced takeover.
#[derive(Clone, Debug, Default)]
pub struct Loss {
    /// Whatever was committed from this moment on, Unix milliseconds.
    pub since_ms: u64,
    /// These sales, with what they sold before that moment too.
    pub sales: BTreeSet<u64>,
}

/// A forced takeover whose groups have leaders again. `Cluster::finish_seizure` ends it.
pub struct Seized {
    /// The copies from which the groups go on.
    pub survey: Survey,
    seizure: Seizure,
}

impl Cluster {
    /// Asks the nodes of a site, or else the standbys, how far their copies have come.
    pub async fn survey(&self, site: Option<&str>) -> Survey {
        let (inner, map) = (&self.inner, self.map());
        let site = site.or_else(|| map.standbys().next().map(|node| map.site(node)));
        let nodes = site.map(|site| nodes_at(&map, site)).unwrap_or_default();
        let answers = inner
            .components
            .enter(inner.ask_all(&nodes, |_| None))
            .await;
        let answers = answers
            .into_iter()
            .filter_map(|(node, answer)| Some((node, answer.ok()?)));
        Survey::of(&map, site.unwrap_or_default(), &nodes, &answers.collect())
    }

    /// Begins a planned takeover, which loses nothing. The nodes that sell now become standbys.
    pub async fn switch_site(&self, site: &str) -> Result<(), AdminFailure> {
        let map = self.map();
        let nodes = must_stand_at(&map, site).map_err(AdminFailure::Refused)?;
        if self.inner.fence.unfinished(&map).is_some() {
            let why = "a forced takeover has already started on this node: repeat the command with \
                 --force";
            return Err(AdminFailure::Refused(why.into()));
        }
        if sells_alone(&map, &nodes) {
            return Ok(());
        }
        if let Some(other) = map.standbys().find(|node| !nodes.contains(node)) {
            let why = format!("node {other} is a standby outside site {site}: drain it first");
            return Err(AdminFailure::Refused(why));
        }
        let survey = self.survey(Some(site)).await;
        let since_ms = (self.inner.confirmed_now_ms()).saturating_sub(PLANNED_LAG_MAX_MS);
        survey
            .must_be_whole(since_ms)
            .map_err(AdminFailure::Refused)?;
        self.change_map(self.inner.switch(&map, nodes, None))
            .await?;
        Ok(())
    }

    /// Takes the groups by force, after the other site was lost. Refuses if more may be missing than the `loss`
    /// that is accepted. `without` names dead nodes of this site. Returns `None` if the site sells already.
    pub async fn seize(
        &self,
        site: &str,
        loss: &Loss,
        without: &BTreeSet<NodeId>,
    ) -> Result<Option<Seized>, AdminFailure> {
        let inner = &self.inner;
        let seized = inner.components.enter(inner.seize(site, loss, without));
        seized.await.map_err(AdminFailure::Refused)
    }

    /// Takes the lost nodes out of the map, and places the groups on the site.
    pub async fn finish_seizure(&self, seized: &Seized) -> Result<(), AdminFailure> {
        let nodes = seized.survey.nodes.clone();
        let switch = (self.inner).switch(&self.map(), nodes, Some(&seized.seizure));
        self.change_map(switch).await?;
        Ok(())
    }
}

impl Inner {
    async fn seize(
        &self,
        site: &str,
        loss: &Loss,
        without: &BTreeSet<NodeId>,
    ) -> Result<Option<Seized>, String> {
        let directing = self.directing.try_lock();
        let _directing = directing.map_err(|_| "this node is already coordinating a takeover")?;
        let map = self.published.map();
        let mut nodes = must_stand_at(&map, site)?;
        if self.fence.unfinished(&map).is_none() {
            if sells_alone(&map, &nodes) && self.are_led_by(&map, &nodes) {
                return Ok(None);
            }
            if map.standbys().next().is_none() {
                return Err("the cluster has no standbys".into());
            }
        }
        if let Some(stray) = without.iter().find(|node| !nodes.contains(node)) {
            return Err(format!(
                "--without {stray}: that node is not at site {site}"
            ));
        }
        nodes.retain(|node| !without.contains(node));
        if !nodes.contains(&self.config.node_id) {
            return Err(format!(
                "a forced takeover must run on a node of site {site}: select one with --url"
            ));
        }
        let answers = self.all_take(&nodes, |_| None).await.map_err(|why| {
            format!("{why}. If that node is permanently lost, exclude it with --without")
        })?;
        let seized = self.force(&map, site, nodes, answers, loss).await;
        seized.map(Some)
    }

    /// Expels all other nodes, and makes these the members of every group. `answers` are their first reports.
    async fn force(
        &self,
        map: &Map,
        site: &str,
        nodes: Vec<NodeId>,
        answers: Answers,
        loss: &Loss,
    ) -> Result<Seized, String> {
        let place = nodes.partition_point(|node| *node < self.config.node_id);
        let survey = Survey::of(map, site, &nodes, &answers);
        survey.must_reach(loss.since_ms)?;
        let (members, mut seizure) = survey::divide(&answers, &nodes)?;
        self.must_be_gone(site, &nodes, &seizure, &answers).await?;
        match survey.must_keep_sales(loss, survey.is_unfinished) {
            Err(why) if survey.is_unfinished => return Err(interrupted(why)),
            Err(why) => return Err(format!("{why}. Nothing was changed")),
            Ok(()) => {}
        }

        let seen = survey::highest_term(&answers).max(map.seizure.term);
        seizure.term = next_term(seen, place, nodes.len());
        let fence = |_| Some(Step::Fence(seizure.put()));
        let answers = self.all_take(&nodes, fence).await.map_err(interrupted)?;
        let survey = Survey::of(map, site, &nodes, &answers);
        // Entries may have arrived until the fence was up.
        survey.must_keep_sales(loss, true).map_err(interrupted)?;
        let force = |node| {
            let best = survey.copies.iter().filter(|(_, copy)| copy.node == node);
            Some(Step::Force(pb::ForceMembers {
                term: seizure.term,
                members: members.clone(),
                groups: best
                    .map(|(group, _)| survey::forced(&answers, *group))
                    .collect(),
            }))
        };
        self.all_take(&nodes, force).await.map_err(interrupted)?;
        self.await_leaders(seizure.term)
            .await
            .map_err(interrupted)?;
        Ok(Seized { survey, seizure })
    }

    /// Checks that no node of the site reaches one that is to be expelled. Those that an interrupted takeover has
    /// expelled already are being told to end.
    async fn must_be_gone(
        &self,
        site: &str,
        nodes: &[NodeId],
        seizure: &Seizure,
        before: &Answers,
    ) -> Result<(), String> {
        let mut whom = seizure.clone();
        for unfinished in before
            .values()
            .filter_map(|answer| answer.unfinished.as_ref())
        {
            let unfinished = Seizure::read(unfinished);
            (whom.expelled).retain(|folder| !unfinished.expels(folder.node, folder.life));
        }
        let answers = self
            .all_take(nodes, |_| Some(Step::Probe(whom.put())))
            .await?;
        let outlooks = self.gossip.outlooks();
        let is_near = |node| {
            outlooks
                .get(node)
                .is_some_and(|(_, outlook)| outlook.site == self.config.site)
        };
        match answers.values().flat_map(|answer| &answer.answering).min() {
            None => Ok(()),
            Some(node) if site.is_empty() => Err(format!(
                "node {node} still answers, so it is not lost. Leave it out of --lost, or stop it first"
            )),
            Some(node) if is_near(node) => Err(format!(
                "node {node} of this site still answers, but this node does not know it as \
                 a standby. Try another standby, whose cluster map may be newer. If node \
                 {node} is not a standby, stop it first"
            )),
            Some(node) => Err(format!(
                "node {node} still answers. If its site has a majority, take over without \
                 --force, which loses nothing. Otherwise stop that node first"
            )),
        }
    }

    /// Waits until every replica here has applied an entry of a leader that was elected after the takeover's term.
    async fn await_leaders(&self, term: Term) -> Result<(), String> {
        let deadline = Instant::now() + self.patience() * LEADERS_PATIENCES;
        let mut goals = BTreeMap::new();
        loop {
            let mut goes_on = |group: GroupId| {
                let committed = self.log.tail(group).0.filter(|id| id.leader_id.term > term);
                let goal = committed.map(|id| *goals.entry(group).or_insert(id.index));
                let replica = self.replicas.get(group).zip(goal);
                replica.is_some_and(|(replica, goal)| replica.status().applied >= goal)
            };
            let map = self.published.map();
            let mut groups = [ROOT_GROUP].into_iter().chain(map.groups.keys().copied());
            let Some(group) = groups.find(|group| !goes_on(*group)) else {
                return Ok(());
            };
            if Instant::now() > deadline {
                return Err(format!("group {group} has no leader yet"));
            }
            sleep(self.config.heartbeat() / 2).await;
        }
    }

    fn are_led_by(&self, map: &Map, nodes: &[NodeId]) -> bool {
        let (groups, alive) = (self.observe().groups, self.alive());
        let leaders = map
            .groups
            .keys()
            .map(|group| groups.get(group).map(|seen| seen.leader));
        let mut leaders = leaders.chain([self.leader(ROOT_GROUP)]);
        leaders
            .all(|leader| leader.is_some_and(|node| nodes.contains(&node) && alive.contains(&node)))
    }

    fn switch(&self, map: &Map, nodes: Vec<NodeId>, seizure: Option<&Seizure>) -> Change {
        let groups = map.groups.iter().map(|(group, placement)| PutGroup {
            group_id: *group,
            replicas: place_on(map, &nodes, *group, self.config.replicas),
            expected_epoch: placement.epoch,
        });
        Change::SwitchSite(SwitchSite {
            groups: groups.collect(),
            node_ids: nodes,
            seizure: seizure.map(Seizure::put),
        })
    }

    /// Has all nodes take a step. The error names one that has not.
    async fn all_take(
        &self,
        nodes: &[NodeId],
        step: impl Fn(NodeId) -> Option<Step>,
    ) -> Result<Answers, String> {
        let answers = self.ask_all(nodes, step).await.into_iter();
        let named = answers.map(|(node, answer)| match answer {
            Ok(answer) => Ok((node, answer)),
            Err(why) => Err(format!("node {node}: {why}")),
        });
        named.collect()
    }

    async fn ask_all(
        &self,
        nodes: &[NodeId],
        step: impl Fn(NodeId) -> Option<Step>,
    ) -> BTreeMap<NodeId, Result<pb::TakeOverResponse, String>> {
        let asked: Vec<_> = nodes
            .iter()
            .map(|node| self.ask_to_take(*node, step(*node)))
            .collect();
        nodes.iter().copied().zip(join_all(asked).await).collect()
    }

    async fn ask_to_take(
        &self,
        node: NodeId,
        step: Option<Step>,
    ) -> Result<pb::TakeOverResponse, String> {
        if node == self.config.node_id {
            return self.take_step(step).await;
        }
        let mut client = self
            .link(node)
            .ok_or("it is no longer in the cluster")?
            .client();
        match timeout(
            self.patience(),
            client.take_over(pb::TakeOverRequest { step }),
        )
        .await
        {
            Ok(Ok(answer)) => Ok(answer.into_inner()),
            Ok(Err(status)) if status.code() == tonic::Code::Aborted => {
                Err(status.message().into())
            }
            Ok(Err(_)) | Err(_) => Err("it does not answer".into()),
        }
    }
}

/// Returns the nodes of a site that sell or stand by.
fn nodes_at(map: &Map, site: &str) -> Vec<NodeId> {
    let nodes = map.nodes.values().filter(|node| map.site(node.id) == site);
    let ready = nodes.filter(|node| matches!(node.state, NodeState::Active | NodeState::Standby));
    ready.map(|node| node.id).collect()
}

fn must_stand_at(map: &Map, site: &str) -> Result<Vec<NodeId>, String> {
    let nodes = nodes_at(map, site);
    if site.is_empty() || nodes.is_empty() {
        return Err(format!(
            "site {site:?} has no standby nodes: `onsale ctl nodes list` shows the sites"
        ));
    }
    Ok(nodes)
}

/// Returns whether these nodes are the active ones.
fn sells_alone(map: &Map, nodes: &[NodeId]) -> bool {
    let mut all = map.nodes.values();
    all.all(|node| (node.state == NodeState::Active) == nodes.contains(&node.id))
}

/// Returns a term well after all that were seen, which no other node of the site would choose.
fn next_term(seen: Term, place: usize, nodes: usize) -> Term {
    let (place, nodes) = (place as Term, nodes as Term);
    ((seen / TERM_STEP / nodes + 1) * nodes + place + 1) * TERM_STEP
}

fn interrupted(why: String) -> String {
    format!("the takeover has started but is not finished ({why}): repeat the command")
}
