//! Runs this version and an older one, the *second binary*, in one cluster, and tests the upgrade between them.
//!
//! New features must be refused until the upgrade is finished. After that, the older version must refuse the data
//! directories. The *log level* is the version of the replicated log's format, which finishing an upgrade raises.

use std::path::{Path, PathBuf};

use onsale_api::requests::Span;
use onsale_domain::Feature;
use serde_json::{Value, json};

use super::operations::{EXIT_TIMEOUT, UPGRADE_ATTEMPTS_MAX};
use super::{ActiveFault, Harness};
use crate::history::record::{Call, Done, Id, Op, Outcome, Run};
use crate::procs::cluster::{Bootstrap, READY_TIMEOUT};
use crate::procs::shop::buyer::SEATED;
use crate::procs::{BoxError, box_error};

/// The command that the refusal of a new feature must suggest.
const FINISH_COMMAND: &str = "onsale ctl upgrade finish";
/// The prefix of the marker file that stops the older version. Its last log line thus names the required release.
const MARKER_PREFIX: &str = "needs-onsale-";
/// The purpose of blocked seats. Purposes serve as a feature that the older version lacks.
const PURPOSE: &str = "camera platform";
/// The start of the venue's last seats, which best-available holds never reach.
const BACK_ROW: u32 = 9_950;

impl Harness {
    /// Runs the older version on half of the nodes, and this version on the rest.
    pub(super) fn mix_versions(&mut self, active: &ActiveFault) -> Result<(), BoxError> {
        let (current, old) = self.binaries()?;
        let (older, newer) = active.nodes.split_at(active.nodes.len().div_ceil(2));
        for index in older {
            self.change_version(*index, &old)?;
        }
        for index in newer {
            self.change_version(*index, &current)?;
        }
        for index in newer {
            // A release with this version's log level can read everything, so there is nothing to refuse.
            if !self.cluster.api_of(&[*index]).upgrade()?.finished {
                self.check_new_features_refused(*index)?;
            }
        }
        self.wait_digests_agree()
    }

    /// Returns all nodes to this version, which must read the data that the older one wrote. Returns 1, because this
    /// fault always takes effect.
    pub(super) fn unmix_versions(&mut self, active: &ActiveFault) -> Result<u64, BoxError> {
        let (current, _) = self.binaries()?;
        for index in &active.nodes {
            self.change_version(*index, &current)?;
        }
        self.wait_digests_agree()?;
        Ok(1)
    }

    /// Moves a cluster that the older version founded to this version, without finishing the upgrade.
    pub fn run_current_version(&mut self) -> Result<(), BoxError> {
        if self.cluster.plan.bootstrap != Bootstrap::BySecondBinary {
            return Ok(());
        }
        let (current, _) = self.binaries()?;
        for index in self.cluster.running() {
            self.change_version(index, &current)?;
        }
        Ok(())
    }

    /// Upgrades the nodes in turn during the sale, finishes the upgrade, uses the new features, and tries a downgrade.
    pub(super) fn upgrade(&mut self) -> Result<(), BoxError> {
        let (current, old) = self.binaries()?;
        let nodes = self.cluster.running();
        self.reset_attempts()?;
        for (number, index) in nodes.iter().enumerate() {
            self.change_version(*index, &current)?;
            self.check_new_features_refused(*index)?;
            if number + 1 < nodes.len() {
                self.check_finish_refused(*index)?;
            }
            // Once is enough to show that both versions compute the same state, and the wait is slow.
            if number == 0 {
                self.wait_digests_agree()?;
            }
        }
        self.check_attempts("while nodes were upgraded", UPGRADE_ATTEMPTS_MAX);
        let upgrade = self.cluster.api_of(&nodes).finish_upgrade()?;
        if !upgrade.finished {
            self.violations.push(format!("not finished: {upgrade:?}"));
        }
        self.check_new_features_work(&nodes)?;
        self.wait_digests_agree()?;
        self.check_downgrade_refused(nodes[0], &old, &current)
    }

    /// Returns the paths of the current and the older binary.
    fn binaries(&self) -> Result<(PathBuf, PathBuf), BoxError> {
        let plan = &self.cluster.plan;
        let old = plan.second_binary.clone();
        let old = old.ok_or_else(|| box_error("there is no second binary"))?;
        Ok((plan.binary.clone(), old))
    }

    fn change_version(&mut self, index: usize, binary: &Path) -> Result<(), BoxError> {
        if self.cluster.nodes[index].binary == binary {
            return Ok(());
        }
        self.cluster.terminate(index, EXIT_TIMEOUT)?;
        self.cluster.install(index, binary);
        self.cluster.launch(index)?;
        self.cluster.wait_one_ready(index, READY_TIMEOUT)?;
        self.pause_after_restart()
    }

    /// Checks that nothing is written that the older version cannot read, while a node may still be downgraded.
    fn check_new_features_refused(&mut self, index: usize) -> Result<(), BoxError> {
        let api = self.cluster.api_of(&[index]);
        let event = self.events[0];
        let upgrade = api.upgrade()?;
        if upgrade.finished {
            return Err(box_error(
                "the second binary knows all that this version writes: there is nothing to upgrade",
            ));
        }
        let mut refusals = Vec::new();
        if !Feature::Reversals.is_active_at(upgrade.log_level) {
            let route = "orders/00000000-0000-7000-8000-000000000001/void";
            let voided = api.post::<Value>(event, route, &json!({ "reason": "too early" }));
            refusals.push(("a cancellation without a refund", voided.err()));
        }
        if !Feature::BlockPurposes.is_active_at(upgrade.log_level) {
            refusals.push(("a note", api.set_note(event, "too early").err()));
            let blocked = api.block_for(event, PURPOSE, vec![back_row_seat(0)]);
            refusals.push(("a purpose", blocked.err()));
        }
        for (feature, refusal) in refusals {
            let message = refusal.map(|error| error.to_string());
            let message = message.unwrap_or_else(|| "it was accepted".to_owned());
            if !message.starts_with("UPGRADE_UNFINISHED") || !message.contains(FINISH_COMMAND) {
                let node = index + 1;
                self.violations.push(format!(
                    "{feature} through node {node} before the upgrade was finished: {message}"
                ));
            }
        }
        Ok(())
    }

    /// Checks that finishing the upgrade is refused, with an error that names exactly the nodes of the older version.
    fn check_finish_refused(&mut self, index: usize) -> Result<(), BoxError> {
        let (_, old) = self.binaries()?;
        let message = match self.cluster.api_of(&[index]).finish_upgrade() {
            Ok(upgrade) => format!("{upgrade:?}"),
            Err(refusal) => refusal.to_string(),
        };
        for node in &self.cluster.nodes {
            let is_named = message.contains(&format!("node {} knows log levels up to", node.id));
            if is_named != (node.binary == old) {
                self.violations.push(format!(
                    "node {} runs {}, and the upgrade was finished too early, or refused for the wrong reason: \
                     {message}",
                    node.id,
                    node.binary.display()
                ));
            }
        }
        Ok(())
    }

    /// Sets a note and blocks a seat for a purpose through each node, and checks that both reach every replica.
    fn check_new_features_work(&mut self, nodes: &[usize]) -> Result<(), BoxError> {
        let event = self.events[0];
        for index in nodes {
            let note = format!("through node {}", index + 1);
            let api = self.cluster.api_of(&[*index]);
            api.set_note(event, &note)?;
            let seat = back_row_seat(*index as u32);
            let invoke = self.shop.recorder().now_ns();
            let applied = api.block_for(event, PURPOSE, vec![seat])?;
            // Blocking a seat creates a revision, and the history checker needs a call to explain each one.
            self.shop.recorder().record(Op {
                sale: event,
                client: u32::MAX,
                key: Id(u128::from(applied.log_index)),
                call: Call::Block,
                asked: None,
                ttl_ms: None,
                invoke,
                returned: Some(self.shop.recorder().now_ns()),
                outcome: Outcome::Done(Done {
                    revision: applied.revision,
                    runs: vec![Run(seat.section, seat.seat, 1)],
                    ..Done::default()
                }),
            });
            let blocked = *index as u64 + 1;
            for replica in nodes {
                let api = self.cluster.api_of(&[*replica]);
                let description = format!("node {} has the note and the purpose", replica + 1);
                self.wait(&description, |_| {
                    let purposes = api.blocked(event)?.purposes;
                    let entry = purposes.iter().find(|it| it.purpose == PURPOSE);
                    let has_seats = entry.is_some_and(|it| it.seats == blocked);
                    Ok(has_seats && api.event(event)?.note == note)
                })?;
            }
        }
        Ok(())
    }

    /// Checks that the older version exits with an explanation on an upgraded directory, then restores this version.
    fn check_downgrade_refused(
        &mut self,
        index: usize,
        old: &Path,
        current: &Path,
    ) -> Result<(), BoxError> {
        self.cluster.terminate(index, EXIT_TIMEOUT)?;
        self.cluster.install(index, old);
        self.cluster.launch(index)?;
        let status = self.cluster.wait_exit(index, EXIT_TIMEOUT)?;
        let log = self.cluster.log_of_binary(index);
        let last = log.lines().last().unwrap_or("nothing").to_owned();
        println!("      the second binary on an upgraded directory: {last}");
        match status {
            Some(status)
                if status.code().is_some_and(|code| code != 0) && last.contains(MARKER_PREFIX) => {}
            Some(status) => self.violations.push(format!(
                "the second binary exited with {status} on a directory that it cannot read: {last}"
            )),
            None => {
                self.violations.push(format!(
                    "the second binary keeps running on a directory that it cannot read: {last}"
                ));
                self.cluster.kill(index)?;
            }
        }
        self.cluster.install(index, current);
        self.cluster.launch(index)?;
        self.cluster.wait_one_ready(index, READY_TIMEOUT)
    }

    /// Waits until all replicas' digests agree at the current log index or later. A busy group computes a digest only
    /// at every 256th entry, so this takes most of the time of a mixed-version scenario.
    fn wait_digests_agree(&mut self) -> Result<(), BoxError> {
        let api = self.cluster.api();
        let initial = api.groups()?;
        self.wait("the digests of all replicas agree", |_| {
            let groups = api.groups()?;
            for group in &groups {
                let before = initial.iter().find(|it| it.group_id == group.group_id);
                let members = before.into_iter().flat_map(|it| &it.members);
                let min_index = members.map(|it| it.applied).max().unwrap_or(0);
                for voter in &group.voters {
                    let member = group.members.iter().find(|member| member.node_id == *voter);
                    let Some(member) = member else {
                        return Ok(false);
                    };
                    if !matches!(member.digest.as_str(), "" | "agrees") {
                        return Err(box_error(format!(
                            "the digest of group {} on node {voter} {}",
                            group.group_id, member.digest
                        )));
                    }
                    if member.digest_index.is_none_or(|index| index < min_index) {
                        return Ok(false);
                    }
                }
            }
            Ok(true)
        })
    }
}

fn back_row_seat(number: u32) -> Span {
    Span {
        section: SEATED,
        seat: BACK_ROW + number,
        count: 1,
    }
}
