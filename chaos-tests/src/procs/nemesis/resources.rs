//! Starves nodes of memory or CPU time through their control groups.

use std::time::{Duration, Instant};

use super::{ActiveFault, Harness};
use crate::procs::cluster::READY_TIMEOUT;
use crate::procs::limits::Controller;
use crate::procs::process::was_killed;
use crate::procs::{BoxError, box_error};

const LIMIT: &str = "memory.limit_in_bytes";
const USAGE: &str = "memory.usage_in_bytes";
const QUOTA: &str = "cpu.cfs_quota_us";
const CPU_STAT: &str = "cpu.stat";
/// The CPU time allowed in each 100 ms.
const QUOTA_US: &str = "8000";
const OOM_TIMEOUT: Duration = Duration::from_secs(10);

impl Harness {
    /// Lowers the memory limit until the kernel kills the process.
    pub(super) fn limit_memory(&mut self, active: &ActiveFault) -> Result<(), BoxError> {
        let index = active.nodes[0];
        let deadline = Instant::now() + OOM_TIMEOUT;
        loop {
            if let Some(status) = self.cluster.exit_status(index)? {
                if !was_killed(status) {
                    let text = format!("node {} ended with {status} when out of memory", index + 1);
                    self.violations.push(text);
                }
                return Ok(());
            }
            if Instant::now() > deadline {
                return Ok(());
            }
            let limits = &self.cluster.nodes[index].limits;
            let usage = limits.get(Controller::Memory, USAGE)?;
            let usage: u64 = usage.trim().parse()?;
            // Squeeze out 256 KiB of reclaimable pages, and then forbid growth beyond the earlier usage. Either call
            // may fail, because the kernel refuses a limit that it cannot meet.
            let squeezed = usage.saturating_sub(256 << 10);
            let _ = limits.set(Controller::Memory, LIMIT, &squeezed.to_string());
            let _ = limits.set(Controller::Memory, LIMIT, &usage.to_string());
            // Make the node allocate. It may be killed before it responds.
            let _ = self.cluster.api().metrics_of(&self.cluster.nodes[index].http_address);
            std::thread::sleep(Duration::from_millis(20));
        }
    }

    /// Lifts the limit. Returns 1 if the process died, otherwise 0.
    pub(super) fn unlimit_memory(&mut self, active: &ActiveFault) -> Result<u64, BoxError> {
        let index = active.nodes[0];
        self.cluster.exit_status(index)?;
        let has_exited = !self.cluster.is_running(index);
        let limits = &self.cluster.nodes[index].limits;
        limits.set(Controller::Memory, LIMIT, "-1")?;
        self.ensure_running(index)?;
        self.cluster.wait_one_ready(index, READY_TIMEOUT)?;
        Ok(has_exited.into())
    }

    /// Sets the CPU quota, and returns how often the node has been throttled so far.
    pub(super) fn limit_cpu(&mut self, active: &ActiveFault) -> Result<u64, BoxError> {
        let index = active.nodes[0];
        let limits = &self.cluster.nodes[index].limits;
        limits.set(Controller::Cpu, QUOTA, QUOTA_US)?;
        self.throttle_count(index)
    }

    /// Lifts the quota. Returns 1 if the node was throttled during the fault, otherwise 0.
    pub(super) fn unlimit_cpu(&mut self, active: &ActiveFault) -> Result<u64, BoxError> {
        let index = active.nodes[0];
        let throttled = self.throttle_count(index)?;
        let limits = &self.cluster.nodes[index].limits;
        limits.set(Controller::Cpu, QUOTA, "-1")?;
        // The node may have mistaken the delay for a hung disk, and exited.
        self.ensure_running(index)?;
        self.cluster.wait_one_ready(index, READY_TIMEOUT)?;
        Ok((throttled > active.baseline).into())
    }

    fn throttle_count(&self, index: usize) -> Result<u64, BoxError> {
        let limits = &self.cluster.nodes[index].limits;
        let text = limits.get(Controller::Cpu, CPU_STAT)?;
        let mut lines = text.lines();
        let line = lines.find_map(|line| line.strip_prefix("nr_throttled "));
        let count = line.ok_or_else(|| box_error("cpu.stat has no nr_throttled"))?;
        Ok(count.parse()?)
    }
}
