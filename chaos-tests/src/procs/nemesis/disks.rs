//! Injects disk faults: power cuts, and full, slow or hung disks. A function that ends a fault returns 1 if the fault
//! took effect, otherwise 0.

use std::time::Duration;

use onsale_tools::local::metrics;

use super::{ActiveFault, FAULT_MAX, Harness};
use crate::procs::cluster::READY_TIMEOUT;
use crate::procs::limits::Controller;
use crate::procs::{BoxError, box_error};

/// The write rate of a throttled disk.
const WRITES_PER_S: u32 = 25;
const POLL_INTERVAL: Duration = Duration::from_millis(300);
const WRITE_IOPS: &str = "blkio.throttle.write_iops_device";
const SERVICED: &str = "blkio.throttle.io_serviced";

impl Harness {
    /// Cuts the power of all affected nodes at once, then restores it. The nodes stay down.
    ///
    /// The processes are killed first. A process that outlives its file system may see a sync succeed although the data
    /// is lost (ext4 does this when it fails to mark preallocated extents as written), and would then acknowledge a
    /// write that no real disk would have acknowledged.
    pub(super) fn cut_power(&mut self, active: &ActiveFault) -> Result<(), BoxError> {
        self.cluster.send_kill(&active.nodes);
        for index in &active.nodes {
            self.cluster.disk(*index)?.cut_power()?;
        }
        self.cluster.reap_all(&active.nodes)?;
        for index in &active.nodes {
            self.cluster.disk(*index)?.restore_power()?;
        }
        Ok(())
    }

    /// Fills the disk, and waits until the log fails to allocate a segment.
    pub(super) fn fill_disk(&mut self, active: &ActiveFault) -> Result<(), BoxError> {
        let index = active.nodes[0];
        if self.cluster.disk(index)?.fill()? == 0 {
            return Err(box_error("the disk was already full"));
        }
        while !self.is_full(index) && active.started.elapsed() < FAULT_MAX {
            self.run_for(POLL_INTERVAL)?;
        }
        Ok(())
    }

    /// Frees the space. Returns 1 if the node reported a full disk, otherwise 0.
    pub(super) fn empty_disk(&mut self, active: &ActiveFault) -> Result<u64, BoxError> {
        let index = active.nodes[0];
        let full = self.is_full(index);
        self.cluster.disk(index)?.remove_ballast()?;
        Ok(full.into())
    }

    fn is_full(&self, index: usize) -> bool {
        let text = self.cluster.api().metrics_of(&self.cluster.nodes[index].http_address).unwrap_or_default();
        metrics::sum(&text, "onsale_log_disk_full") > 0.0
    }

    /// Throttles the disk, and returns its write count so far.
    pub(super) fn throttle_disk(&mut self, active: &ActiveFault) -> Result<u64, BoxError> {
        let index = active.nodes[0];
        let device = self.cluster.disk(index)?.device()?;
        let limits = &self.cluster.nodes[index].limits;
        limits.set(Controller::Blkio, WRITE_IOPS, &format!("{device} {WRITES_PER_S}"))?;
        self.write_count(index)
    }

    /// Lifts the throttle. Returns 1 if it affected any write, otherwise 0.
    pub(super) fn unthrottle_disk(&mut self, active: &ActiveFault) -> Result<u64, BoxError> {
        let index = active.nodes[0];
        let writes = self.write_count(index)?;
        let device = self.cluster.disk(index)?.device()?;
        let limits = &self.cluster.nodes[index].limits;
        limits.set(Controller::Blkio, WRITE_IOPS, &format!("{device} 0"))?;
        // The node may have exited because its syncs took too long.
        self.ensure_running(index)?;
        self.cluster.wait_one_ready(index, READY_TIMEOUT)?;
        Ok((writes > active.baseline).into())
    }

    fn write_count(&mut self, index: usize) -> Result<u64, BoxError> {
        let device = self.cluster.disk(index)?.device()?;
        let limits = &self.cluster.nodes[index].limits;
        let text = limits.get(Controller::Blkio, SERVICED)?;
        let mut lines = text.lines();
        let line = lines.find_map(|line| line.strip_prefix(&format!("{device} Write ")));
        Ok(line.and_then(|count| count.parse().ok()).unwrap_or(0))
    }

    pub(super) fn hang_disk(&mut self, active: &ActiveFault) -> Result<(), BoxError> {
        self.cluster.disk(active.nodes[0])?.freeze(FAULT_MAX)
    }

    /// Unfreezes the disk, and restarts the node if necessary: a leader with a hung disk must exit.
    pub(super) fn thaw_disk(&mut self, active: &ActiveFault) -> Result<u64, BoxError> {
        let index = active.nodes[0];
        self.cluster.disk(index)?.thaw()?;
        // A process that began to exit while the disk hung can only finish now.
        std::thread::sleep(POLL_INTERVAL);
        self.ensure_running(index)?;
        self.cluster.wait_one_ready(index, READY_TIMEOUT)?;
        Ok(1)
    }
}
