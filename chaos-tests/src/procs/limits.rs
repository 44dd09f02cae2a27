//! Limits a node's memory, CPU time and disk writes with cgroups v1.

use std::fs::{self, File, OpenOptions};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::leftovers::{CleanupList, Leftover};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Controller {
    Memory,
    Cpu,
    Blkio,
}

impl Controller {
    pub const ALL: [Controller; 3] = [Controller::Memory, Controller::Cpu, Controller::Blkio];

    fn dir(self) -> &'static Path {
        Path::new(match self {
            Controller::Memory => "/sys/fs/cgroup/memory",
            Controller::Cpu => "/sys/fs/cgroup/cpu",
            Controller::Blkio => "/sys/fs/cgroup/blkio",
        })
    }

    /// Returns whether this process can create cgroups under the controller.
    pub(crate) fn is_available(self) -> bool {
        let name = format!("onsale-{}-probe", std::process::id());
        let probe = self.dir().join(name);
        self.dir().join("cgroup.procs").exists() && fs::create_dir(&probe).is_ok() && fs::remove_dir(&probe).is_ok()
    }
}

/// One node's cgroups, one for each available controller.
#[derive(Default)]
pub struct Limits {
    groups: Vec<(Controller, PathBuf)>,
}

impl Limits {
    pub fn create(cleanup: &Arc<CleanupList>, node: u64, controllers: &[Controller]) -> io::Result<Limits> {
        let mut groups = Vec::new();
        for controller in controllers {
            let name = format!("{}-n{node}", cleanup.name());
            let group = controller.dir().join(name);
            cleanup.record(Leftover::Cgroup(group.clone()))?;
            fs::create_dir(&group)?;
            groups.push((*controller, group));
        }
        Ok(Limits { groups })
    }

    /// Opens each group's `cgroup.procs`. A process joins a group by writing "0" to that file.
    pub(crate) fn procs_files(&self) -> io::Result<Vec<File>> {
        let open = |path: PathBuf| OpenOptions::new().write(true).open(path);
        let paths = self.groups.iter().map(|(_, dir)| dir.join("cgroup.procs"));
        paths.map(open).collect()
    }

    pub fn set(&self, controller: Controller, file: &str, value: &str) -> io::Result<()> {
        fs::write(self.group(controller)?.join(file), value)
    }

    pub fn get(&self, controller: Controller, file: &str) -> io::Result<String> {
        fs::read_to_string(self.group(controller)?.join(file))
    }

    /// Removes the memory and CPU limits.
    pub(crate) fn reset(&self) {
        // An error means that the controller is unavailable, so there is no limit to remove.
        let _ = self.set(Controller::Memory, "memory.limit_in_bytes", "-1");
        let _ = self.set(Controller::Cpu, "cpu.cfs_quota_us", "-1");
    }

    fn group(&self, controller: Controller) -> io::Result<&Path> {
        let entry = self.groups.iter().find(|(kind, _)| *kind == controller);
        let (_, group) = entry.ok_or(io::ErrorKind::Unsupported)?;
        Ok(group)
    }
}
