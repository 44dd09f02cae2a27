//! Two versions of the node in one cluster, and the upgrade from the second binary to this version. What came with
//! this version waits until the upgrade is finished, and from then on the second binary has to refuse the folders.

use std::path::{Path, PathBuf};

use domain::Feature;
use onsale_api::requests::Span;
use serde_json::{Value, json};

use super::operations::{LEAVES_WITHIN, UPGRADE_ATTEMPTS_MAX};
use super::{Active, Stage};
use crate::history::record::{Call, Done, Id, Op, Outcome, Run};
use crate::procs::cluster::{Founded, READY_WITHIN};
use crate::procs::shop::buyer::SEATED;
use crate::procs::{Trouble, trouble};

/// The command that a refusal names when something waits for the end of the upgrade.
const WAY_OUT: &str = "onsale ctl upgrade finish";
/// In the name of the file that the second binary stumbles over, and so in its last words: the release to start.
const NEEDS: &str = "needs-onsale-";
/// Blocked for this; the second binary knows no purposes.
const PURPOSE: &str = "camera platform";
/// The last seats of the house: buyers who take the best there are never come to them.
const BACK_ROW: u32 = 9_950;

impl Stage {
    /// Half of the nodes run the second binary, the others this version.
    pub(super) fn mix_versions(&mut self, active: &Active) -> Result<(), Trouble> {
        let (this, second) = self.versions()?;
        let (older, newer) = active.nodes.split_at(active.nodes.len().div_ceil(2));
        for at in older {
            self.change_version(*at, &second)?;
        }
        for at in newer {
            self.change_version(*at, &this)?;
        }
        for at in newer {
            // A release with this version's log level can read everything, so there is nothing to refuse.
            if !self.cluster.api_of(&[*at]).upgrade()?.finished {
                self.refuses_what_is_new(*at)?;
            }
        }
        self.digests_agree()
    }

    /// All nodes come back to this version, with what the other has written.
    pub(super) fn unmix_versions(&mut self, active: &Active) -> Result<u64, Trouble> {
        let (this, _) = self.versions()?;
        for at in &active.nodes {
            self.change_version(*at, &this)?;
        }
        self.digests_agree()?;
        Ok(1)
    }

    /// Has a cluster that the second binary founded run this version. Its upgrade stays unfinished.
    pub fn run_one_version(&mut self) -> Result<(), Trouble> {
        if self.cluster.plan.founded != Founded::BySecondBinary {
            return Ok(());
        }
        let (this, _) = self.versions()?;
        for at in self.cluster.running() {
            self.change_version(at, &this)?;
        }
        Ok(())
    }

    /// Upgrades one node after the other while they sell, finishes the upgrade, uses what came with it, and starts
    /// the second binary once more, by mistake.
    pub(super) fn upgrade(&mut self) -> Result<(), Trouble> {
        let (this, second) = self.versions()?;
        let nodes = self.cluster.running();
        self.count_attempts()?;
        for (number, at) in nodes.iter().enumerate() {
            self.change_version(*at, &this)?;
            self.refuses_what_is_new(*at)?;
            if number + 1 < nodes.len() {
                self.refuses_to_finish(*at)?;
            }
            if number == 0 {
                self.digests_agree()?;
            }
        }
        self.judge_attempts("while nodes were upgraded", UPGRADE_ATTEMPTS_MAX);
        let upgrade = self.cluster.api_of(&nodes).finish_upgrade()?;
        if !upgrade.finished {
            self.found.push(format!("not finished: {upgrade:?}"));
        }
        self.knows_what_is_new(&nodes)?;
        self.digests_agree()?;
        self.turns_away(nodes[0], &second, &this)
    }

    /// This version's program, and the second.
    fn versions(&self) -> Result<(PathBuf, PathBuf), Trouble> {
        let plan = &self.cluster.plan;
        let second = plan.second_binary.clone();
        let second = second.ok_or_else(|| trouble("there is no second binary"))?;
        Ok((plan.binary.clone(), second))
    }

    fn change_version(&mut self, at: usize, binary: &Path) -> Result<(), Trouble> {
        if self.cluster.nodes[at].binary == binary {
            return Ok(());
        }
        self.cluster.terminate(at, LEAVES_WITHIN)?;
        self.cluster.install(at, binary);
        self.cluster.launch(at)?;
        self.cluster.wait_one_ready(at, READY_WITHIN)?;
        self.rest()
    }

    /// Checks that nothing is written that the second binary cannot read while a node may still go back to it.
    fn refuses_what_is_new(&mut self, at: usize) -> Result<(), Trouble> {
        let api = self.cluster.api_of(&[at]);
        let event = self.events[0];
        let upgrade = api.upgrade()?;
        if upgrade.finished {
            return Err(trouble(
                "the second binary knows all that this version writes: there is nothing to upgrade",
            ));
        }
        let mut answers = Vec::new();
        if !Feature::Reversals.is_active_at(upgrade.log_level) {
            let route = "orders/00000000-0000-7000-8000-000000000001/void";
            let voided = api.post::<Value>(event, route, &json!({ "reason": "too early" }));
            answers.push(("a cancellation without a refund", voided.err()));
        }
        if !Feature::BlockPurposes.is_active_at(upgrade.log_level) {
            answers.push(("a note", api.set_note(event, "too early").err()));
            let blocked = api.block_for(event, PURPOSE, vec![last_seat(0)]);
            answers.push(("a purpose", blocked.err()));
        }
        for (what, refusal) in answers {
            let words = refusal.map(|error| error.to_string());
            let words = words.unwrap_or_else(|| "it was accepted".to_owned());
            if !words.starts_with("UPGRADE_UNFINISHED") || !words.contains(WAY_OUT) {
                let node = at + 1;
                self.found.push(format!(
                    "{what} through node {node} before the upgrade was finished: {words}"
                ));
            }
        }
        Ok(())
    }

    /// The refusal names the nodes that still run the second binary.
    fn refuses_to_finish(&mut self, at: usize) -> Result<(), Trouble> {
        let (_, second) = self.versions()?;
        let words = match self.cluster.api_of(&[at]).finish_upgrade() {
            Ok(upgrade) => format!("{upgrade:?}"),
            Err(refusal) => refusal.to_string(),
        };
        for node in &self.cluster.nodes {
            let is_named = words.contains(&format!("node {} knows log levels up to", node.id));
            if is_named != (node.binary == second) {
                self.found.push(format!(
                    "node {} runs {}, and the upgrade was finished too early, or for the wrong reason refused: \
                     {words}",
                    node.id,
                    node.binary.display()
                ));
            }
        }
        Ok(())
    }

    /// Through each node a note is left and a seat is blocked for a purpose, and every replica has them.
    fn knows_what_is_new(&mut self, nodes: &[usize]) -> Result<(), Trouble> {
        let event = self.events[0];
        for at in nodes {
            let note = format!("through node {}", at + 1);
            let api = self.cluster.api_of(&[*at]);
            api.set_note(event, &note)?;
            let seat = last_seat(*at as u32);
            let invoke = self.shop.chronicle().now_ns();
            let applied = api.block_for(event, PURPOSE, vec![seat])?;
            // Each seat that changes its state is a revision, for which the judge wants a reason.
            self.shop.chronicle().write(Op {
                sale: event,
                client: u32::MAX,
                key: Id(u128::from(applied.log_index)),
                call: Call::Block,
                asked: None,
                ttl_ms: None,
                invoke,
                returned: Some(self.shop.chronicle().now_ns()),
                outcome: Outcome::Done(Done {
                    revision: applied.revision,
                    runs: vec![Run(seat.section, seat.seat, 1)],
                    ..Done::default()
                }),
            });
            let blocked = *at as u64 + 1;
            for replica in nodes {
                let api = self.cluster.api_of(&[*replica]);
                let what = format!("node {} has the note and the purpose", replica + 1);
                self.wait(&what, |_| {
                    let kept = api.blocked(event)?.purposes;
                    let kept = kept.iter().find(|kept| kept.purpose == PURPOSE);
                    let is_kept = kept.is_some_and(|kept| kept.seats == blocked);
                    Ok(is_kept && api.event(event)?.note == note)
                })?;
            }
        }
        Ok(())
    }

    /// Started on a folder that it cannot read any more, the second binary says so and ends. The node then comes back
    /// with this version.
    fn turns_away(&mut self, at: usize, second: &Path, this: &Path) -> Result<(), Trouble> {
        self.cluster.terminate(at, LEAVES_WITHIN)?;
        self.cluster.install(at, second);
        self.cluster.launch(at)?;
        let status = self.cluster.wait_end(at, LEAVES_WITHIN)?;
        let log = self.cluster.log_of_binary(at);
        let last = log.lines().last().unwrap_or("nothing").to_owned();
        println!("      the second binary on a finished folder: {last}");
        match status {
            Some(status)
                if status.code().is_some_and(|code| code != 0) && last.contains(NEEDS) => {}
            Some(status) => self.found.push(format!(
                "the second binary ended with {status} on a folder that it cannot read, and said: {last}"
            )),
            None => {
                self.found.push(format!(
                    "the second binary goes on with a folder that it cannot read: {last}"
                ));
                self.cluster.kill(at)?;
            }
        }
        self.cluster.install(at, this);
        self.cluster.launch(at)?;
        self.cluster.wait_one_ready(at, READY_WITHIN)
    }

    /// Waits until every replica's digest was compared at an entry that is yet to come, and agreed. A busy group takes
    /// one at every 256th entry, so this is most of the time that a scenario of two versions takes.
    fn digests_agree(&mut self) -> Result<(), Trouble> {
        let api = self.cluster.api();
        let from = api.groups()?;
        self.wait("the digests of all replicas agree", |_| {
            let now = api.groups()?;
            for group in &now {
                let known = from.iter().find(|known| known.group_id == group.group_id);
                let applied = known
                    .into_iter()
                    .flat_map(|known| known.members.iter().map(|member| member.applied));
                let from = applied.max().unwrap_or(0);
                for voter in &group.voters {
                    let member = group.members.iter().find(|member| member.node_id == *voter);
                    let Some(member) = member else {
                        return Ok(false);
                    };
                    if !matches!(member.digest.as_str(), "" | "agrees") {
                        return Err(trouble(format!(
                            "the digest of group {} on node {voter} {}",
                            group.group_id, member.digest
                        )));
                    }
                    if member.digest_index.is_none_or(|index| index < from) {
                        return Ok(false);
                    }
                }
            }
            Ok(true)
        })
    }
}

fn last_seat(number: u32) -> Span {
    Span {
        section: SEATED,
        seat: BACK_ROW + number,
        count: 1,
    }
}
