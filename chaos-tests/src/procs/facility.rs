//! Probes which fault-injection facilities this machine offers. A scenario that needs a missing one is reported as
//! SKIPPED with the reason, never as passed.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::disk::Disk;
use super::filter::{Filter, Rule};
use super::leftovers::{CleanupList, Leftover};
use super::limits::Controller;
use super::network::Network;
use super::{BoxError, shell, user_id};

/// The facility that a kind of fault requires.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Requirement {
    Nothing,
    /// Network namespaces and `nft`.
    Namespaces,
    /// Bandwidth limits with `tc` and `tbf`.
    Shaper,
    /// Loop-mounted ext4 images.
    Disks,
    /// `Disks`, and the cgroup controller that throttles writes.
    Throttle,
    Memory,
    Cpu,
    FakeTime,
    SecondBinary,
}

#[derive(Clone, Debug, Default)]
pub struct Facilities {
    pub namespaces: bool,
    pub filter: bool,
    pub shaper: bool,
    pub disks: bool,
    pub controllers: Vec<Controller>,
    /// The path of libfaketime.
    pub fake_time: Option<PathBuf>,
    pub second_binary: bool,
}

const FAKE_TIME: [&str; 3] = [
    "/usr/lib/x86_64-linux-gnu/faketime/libfaketimeMT.so.1",
    "/usr/lib/aarch64-linux-gnu/faketime/libfaketimeMT.so.1",
    "/usr/lib64/faketime/libfaketimeMT.so.1",
];

/// Returns the path of libfaketime, if it is installed.
pub fn fake_time() -> Option<PathBuf> {
    FAKE_TIME.map(PathBuf::from).into_iter().find(|path| path.exists())
}

impl Facilities {
    /// Tries out each facility. The test disk is created in `work_dir`.
    pub fn probe(work_dir: &Path, second_binary: bool) -> Result<Facilities, BoxError> {
        let mut result = Facilities { fake_time: fake_time(), second_binary, ..Facilities::default() };
        if user_id() != 0 {
            return Ok(result);
        }
        let cleanup = CleanupList::open()?;
        if let Ok(mut network) = Network::create(&cleanup)
            && network.add_node().is_ok()
        {
            result.namespaces = true;
            let latency = std::time::Duration::from_millis(50);
            result.shaper = network.limit_bandwidth(0, 1000, latency).is_ok();
            result.filter = probe_filter(&network).is_ok();
        }
        result.disks = probe_mounts(&cleanup, &work_dir.join(cleanup.name())).is_ok();
        result.controllers = Controller::ALL.to_vec();
        result.controllers.retain(|controller| controller.is_available());
        Ok(result)
    }

    /// Returns whether each node gets its own network namespace. Otherwise all nodes use loopback.
    pub(crate) fn has_namespaces(&self) -> bool {
        self.namespaces && self.filter
    }

    /// Returns the reason if a facility is unavailable.
    pub fn unavailable_reason(&self, need: Requirement) -> Option<&'static str> {
        let (is_available, reason) = match need {
            Requirement::Nothing => (true, ""),
            Requirement::Namespaces => (self.has_namespaces(), "no root, no network namespaces, or no nft"),
            Requirement::Shaper => (self.has_namespaces() && self.shaper, "no root, or no tbf"),
            Requirement::Disks => (self.disks, "no root, or no loop mounts of ext4"),
            Requirement::Throttle => (
                self.disks && self.has(Controller::Blkio),
                "no root, no loop mounts, or no blkio control group (version 1)",
            ),
            Requirement::Memory => (self.has(Controller::Memory), "no root, or no memory control group (version 1)"),
            Requirement::Cpu => (self.has(Controller::Cpu), "no root, or no cpu control group (version 1)"),
            Requirement::FakeTime => (self.fake_time.is_some(), "no libfaketime"),
            Requirement::SecondBinary => {
                (self.second_binary, "no --second-binary, and chaos-tests/released has built none")
            }
        };
        (!is_available).then_some(reason)
    }

    fn has(&self, controller: Controller) -> bool {
        self.controllers.contains(&controller)
    }
}

fn probe_filter(network: &Network) -> Result<(), BoxError> {
    let mut filter = Filter::default();
    filter.add(0, Rule::Reset(Network::address(1)));
    filter.add(0, Rule::Loss(1));
    filter.apply(0, network.node(0))?;
    filter.remove(0, network.node(0))?;
    Ok(())
}

fn probe_mounts(cleanup: &Arc<CleanupList>, work_dir: &Path) -> Result<(), BoxError> {
    shell::run("mkfs.ext4", &["-V"])?;
    cleanup.record(Leftover::Directory(work_dir.to_owned()))?;
    std::fs::create_dir_all(work_dir)?;
    let disk = Disk::create(cleanup, &work_dir.join("disk"), 16)?;
    disk.cut_power()?;
    disk.restore_power()
}
