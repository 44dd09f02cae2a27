//! Runs this version and the latest release, the *second binary*, in one cluster, and tests the upgrade between them.
//!
//! Until the upgrade is finished, each must read what the other writes. Finishing it raises the *log level*, the version
//! of the replicated log's format, and the older version must then refuse the data directories.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use super::operations::{EXIT_TIMEOUT, UPGRADE_ATTEMPTS_MAX};
use super::{ActiveFault, Harness};
use crate::procs::cluster::{Bootstrap, READY_TIMEOUT};
use crate::procs::{BoxError, box_error};

/// Part of the name of a snapshot that the older version cannot read. Its last log line thus names the required release.
const MARKER: &str = "needs-onsale-";
/// What a node logs once it has written that snapshot.
const MARKED: &str = "older versions of onsale can no longer open this data directory";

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
    pub(crate) fn run_current_version(&mut self) -> Result<(), BoxError> {
        if self.cluster.plan.bootstrap != Bootstrap::BySecondBinary {
            return Ok(());
        }
        let (current, _) = self.binaries()?;
        for index in self.cluster.running() {
            self.change_version(index, &current)?;
        }
        Ok(())
    }

    /// Upgrades the nodes in turn during the sale, rolls one back and forth, finishes the upgrade, and tries a downgrade.
    pub(super) fn upgrade(&mut self) -> Result<(), BoxError> {
        let (current, old) = self.binaries()?;
        let nodes = self.cluster.running();
        self.reset_attempts()?;
        for (number, index) in nodes.iter().enumerate() {
            self.change_version(*index, &current)?;
            if number + 1 < nodes.len() {
                self.check_finish_refused(*index, &old);
            }
            // Once is enough to show that both versions compute the same state, and the wait is slow.
            if number == 0 {
                self.wait_digests_agree()?;
            }
        }
        self.check_attempts("while nodes were upgraded", UPGRADE_ATTEMPTS_MAX);
        self.change_version(nodes[0], &old)?;
        self.wait_digests_agree()?;
        self.change_version(nodes[0], &current)?;

        let upgrade = self.cluster.api_of(&nodes).finish_upgrade()?;
        if !upgrade.finished {
            self.violations.push(format!("not finished: {upgrade:?}"));
        }
        self.wait_digests_agree()?;
        let marked = format!("{MARKED} level={}", upgrade.log_level);
        self.wait("the first node has a snapshot in the new format", |harness| {
            Ok(harness.cluster.log_of_binary(nodes[0]).contains(&marked))
        })?;
        self.check_downgrade_refused(nodes[0], &old)?;
        self.change_version(nodes[0], &current)
    }

    /// Checks that finishing the upgrade is refused, with an error that names exactly the nodes of the older version.
    fn check_finish_refused(&mut self, index: usize, old: &Path) {
        let message = match self.cluster.api_of(&[index]).finish_upgrade() {
            Ok(upgrade) => format!("{upgrade:?}"),
            Err(refusal) => refusal.to_string(),
        };
        for node in &self.cluster.nodes {
            if message.contains(&format!("node {} knows log levels up to", node.id)) != (node.binary == old) {
                self.violations.push(format!(
                    "node {} runs {}, and the upgrade was finished too early, or refused for the wrong reason: \
                     {message}",
                    node.id,
                    node.binary.display()
                ));
            }
        }
    }

    /// Checks that the older version exits with an explanation on an upgraded directory. The node stays stopped.
    fn check_downgrade_refused(&mut self, index: usize, old: &Path) -> Result<(), BoxError> {
        self.cluster.terminate(index, EXIT_TIMEOUT)?;
        self.cluster.install(index, old);
        self.cluster.launch(index)?;
        let deadline = Instant::now() + EXIT_TIMEOUT;
        let status = loop {
            match self.cluster.exit_status(index)? {
                None if Instant::now() < deadline => std::thread::sleep(Duration::from_millis(20)),
                status => break status,
            }
        };
        let log = self.cluster.log_of_binary(index);
        let last = log.lines().last().unwrap_or("nothing");
        match status {
            Some(status) if status.code().is_some_and(|code| code != 0) && last.contains(MARKER) => {}
            Some(status) => {
                self.violations.push(format!("the second binary exited with {status} on upgraded data: {last}"));
            }
            None => {
                self.violations.push(format!("the second binary keeps running on upgraded data: {last}"));
                self.cluster.kill(index)?;
            }
        }
        Ok(())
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
