//! Kills, restarts, suspends and resumes node processes. Ending such a fault returns 1, as it always takes effect.

use super::{ActiveFault, Harness};
use crate::procs::BoxError;
use crate::procs::cluster::READY_TIMEOUT;

impl Harness {
    pub(super) fn kill(&mut self, active: &ActiveFault) -> Result<(), BoxError> {
        self.cluster.kill_all_of(&active.nodes)
    }

    /// Restarts the nodes that a fault took down, and waits until they are ready.
    pub(super) fn restart_nodes(&mut self, active: &ActiveFault) -> Result<u64, BoxError> {
        for index in &active.nodes {
            self.ensure_running(*index)?;
        }
        for index in &active.nodes {
            self.cluster.wait_one_ready(*index, READY_TIMEOUT)?;
        }
        Ok(1)
    }

    pub(super) fn pause(&mut self, active: &ActiveFault) {
        for index in &active.nodes {
            self.cluster.signal(*index, libc::SIGSTOP);
        }
    }

    pub(super) fn resume(&mut self, active: &ActiveFault) -> u64 {
        for index in &active.nodes {
            self.cluster.signal(*index, libc::SIGCONT);
        }
        1
    }
}
