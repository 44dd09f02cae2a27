//! Runs this version and the latest release, the *second binary*, in one cluster, and tests the upgrade between them.
//!
//! Both have the same *log level*, the version of the replicated log's format, so each must read what the other writes.

use std::path::{Path, PathBuf};

use super::operations::{EXIT_TIMEOUT, UPGRADE_ATTEMPTS_MAX};
use super::{ActiveFault, Harness};
use crate::procs::cluster::{Bootstrap, READY_TIMEOUT};
use crate::procs::{BoxError, box_error};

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

    /// Upgrades the nodes in turn during the sale, finishes the upgrade, and rolls one node back and forth.
    pub(super) fn upgrade(&mut self) -> Result<(), BoxError> {
        let (current, old) = self.binaries()?;
        let nodes = self.cluster.running();
        self.reset_attempts()?;
        for (number, index) in nodes.iter().enumerate() {
            self.change_version(*index, &current)?;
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
        self.change_version(nodes[0], &old)?;
        self.wait_digests_agree()?;
        self.change_version(nodes[0], &current)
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
