//! Exports the node's readiness, its diverged replicas, and the disk space of its data directory.

use std::ffi::CString;
use std::mem::MaybeUninit;
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};

use onsale_cluster::Cluster;
use prometheus::core::Collector;
use prometheus::{Gauge, IntGauge, Registry};
use tokio::sync::watch;

use super::{OnScrape, Scraped};

pub struct Health {
    cluster: Cluster,
    /// True when the node is about to stop.
    leaving: watch::Receiver<bool>,
    directory: PathBuf,
    ready: IntGauge,
    stopped: IntGauge,
    disputed: IntGauge,
    disk_free: Gauge,
    disk: Gauge,
}

impl Health {
    pub fn register(
        registry: &Registry,
        cluster: Cluster,
        leaving: watch::Receiver<bool>,
        directory: &Path,
    ) -> prometheus::Result<()> {
        registry.register(Box::new(OnScrape(Health {
            cluster,
            leaving,
            directory: directory.to_owned(),
            ready: IntGauge::new("onsale_node_ready", "1 while the node is ready, even if it is drained.")?,
            stopped: IntGauge::new(
                "onsale_node_stopped_groups",
                "Groups whose replica here was stopped because it differed from the majority.",
            )?,
            disputed: IntGauge::new(
                "onsale_node_disputed_groups",
                "Groups whose replica here differs from another one, with no majority to decide which is right.",
            )?,
            disk_free: Gauge::new(
                "onsale_node_disk_free_bytes",
                "Space available to the node on the disk that holds its data directory, in bytes.",
            )?,
            disk: Gauge::new(
                "onsale_node_disk_bytes",
                "Size of the disk that holds the node's data directory, in bytes.",
            )?,
        })))
    }
}

impl Scraped for Health {
    fn refresh(&self) {
        let ready = !*self.leaving.borrow() && self.cluster.ready() && self.cluster.has_copied_uploads();
        self.ready.set(ready.into());
        self.stopped.set(self.cluster.stopped_groups().len() as i64);
        self.disputed.set(self.cluster.disputed_groups().len() as i64);
        if let Some(space) = disk_space(&self.directory) {
            self.disk_free.set(space.free as f64);
            self.disk.set(space.total as f64);
        }
    }

    fn collectors(&self) -> Vec<&dyn Collector> {
        vec![&self.ready, &self.stopped, &self.disputed, &self.disk_free, &self.disk]
    }
}

/// Sizes are in bytes.
struct DiskSpace {
    free: u64,
    total: u64,
}

fn disk_space(directory: &Path) -> Option<DiskSpace> {
    let path = CString::new(directory.as_os_str().as_bytes()).ok()?;
    let mut stat = MaybeUninit::<libc::statvfs>::zeroed();
    // SAFETY: the path is NUL-terminated, and `statvfs` fills the struct, for which all zeros are valid too.
    let stat = unsafe {
        if libc::statvfs(path.as_ptr(), stat.as_mut_ptr()) != 0 {
            return None;
        }
        stat.assume_init()
    };
    let block = stat.f_frsize;
    Some(DiskSpace { free: stat.f_bavail.saturating_mul(block), total: stat.f_blocks.saturating_mul(block) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn disk_space_needs_an_existing_directory() {
        let directory = tempfile::tempdir().unwrap();
        let space = disk_space(directory.path()).unwrap();
        assert!(space.free <= space.total && space.total > 0);
        assert!(disk_space(&directory.path().join("missing")).is_none());
    }
}
