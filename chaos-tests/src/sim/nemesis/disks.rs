//! Injects disk faults: slow, hung, failing or full disks, and corrupted or lost data.

use std::time::Duration;

use onsale_cluster::disk::memory::{Call, Faults, MemoryDisk};
use onsale_map::NodeId;
use rand::RngExt as _;

use super::{Nemesis, Undo};
use crate::sim::fault::Kind;
use crate::sim::simulator::Simulator;

const SECTOR: usize = 512;
/// The time that a node has to become ready after it starts with corrupted data.
const READY_TIMEOUT: Duration = Duration::from_secs(12);

impl Nemesis {
    pub(super) fn inject_disk_fault(&mut self, sim: &mut Simulator, kind: Kind) -> Option<String> {
        let node = self.random_node(sim)?;
        let baseline = self.plan.disk.clone();
        let faults = match kind {
            Kind::SlowDisk => {
                let max_ms = self.rng.random_range(20..=self.plan.timers.election_max / 2);
                Faults { sync_ms: Some(5..max_ms + 10), ..baseline }
            }
            Kind::HungDisk => Faults { hung: true, ..baseline },
            Kind::WriteError => failing(Call::Write, baseline),
            Kind::ReadError => return self.fail_reads(sim, node),
            Kind::FailedSync => failing(Call::Sync, baseline),
            Kind::DiskFull => Faults {
                // Existing data stays, but nothing more fits.
                capacity_bytes: Some(0),
                ..baseline
            },
            Kind::LogBitFlip | Kind::SnapshotBitFlip | Kind::MisdirectedWrite | Kind::LostDisk => {
                return self.corrupt_disk(sim, kind, node);
            }
            _ => return None,
        };
        let computer = &sim.computers[&node];
        let on_snapshots = match kind {
            Kind::WriteError | Kind::FailedSync => self.rng.random_range(0..4) == 0,
            _ => false,
        };
        if on_snapshots || kind == Kind::DiskFull {
            computer.snapshot_disk.set_faults(faults.clone());
            self.take_snapshots(sim, node);
        }
        if !on_snapshots {
            computer.log_disk.set_faults(faults);
        }
        if kind != Kind::SlowDisk {
            self.may_exit.insert(node);
        }
        // The log must have time to fill a segment before it needs space for another.
        let min_ms = if kind == Kind::DiskFull { 2_000 } else { 300 };
        self.schedule_undo(sim, Undo::Disk(node), min_ms..6_000);
        // Whether the fault took effect is read from the disk's own counters.
        Some(format!("n{node}"))
    }

    pub(super) fn reset_disks(&self, sim: &Simulator, node: NodeId) {
        let computer = &sim.computers[&node];
        computer.log_disk.set_faults(self.plan.disk.clone());
        computer.snapshot_disk.set_faults(self.plan.disk.clone());
    }

    /// Fails a read and restarts the node. A running node reads only snapshots and old entries from disk, whereas a
    /// starting one reads everything, and refuses to start if a read fails.
    fn fail_reads(&mut self, sim: &mut Simulator, node: NodeId) -> Option<String> {
        let computer = sim.computers[&node].clone();
        let names = computer.snapshot_disk.names();
        let has_snapshot = names.iter().any(|name| name.ends_with(".snap"));
        let disk = if has_snapshot && self.rng.random_bool(0.5) { &computer.snapshot_disk } else { &computer.log_disk };
        disk.set_faults(failing(Call::Read, self.plan.disk.clone()));
        self.may_exit.insert(node);
        let until = sim.elapsed() + Duration::from_millis(self.rng.random_range(100..1_500));
        sim.kill(node, Some(until));
        self.schedule_undo(sim, Undo::Disk(node), 2_000..6_000);
        Some(format!("n{node} when it starts again"))
    }

    /// Stops a node, and corrupts or destroys its data.
    fn corrupt_disk(&mut self, sim: &mut Simulator, kind: Kind, node: NodeId) -> Option<String> {
        if self.replacement.is_some() || !self.corrupted.is_empty() {
            return None;
        }
        let computer = sim.computers[&node].clone();
        let detail = match kind {
            Kind::LogBitFlip => self.flip_bit(&computer.log_disk, ".wal")?,
            Kind::SnapshotBitFlip => {
                let names = computer.snapshot_disk.names();
                if !names.iter().any(|name| name.ends_with(".snap")) {
                    // Create a snapshot for the next attempt.
                    self.take_snapshots(sim, node);
                    return None;
                }
                self.flip_bit(&computer.snapshot_disk, ".snap")?
            }
            Kind::MisdirectedWrite => self.misdirect(&computer.log_disk)?,
            _ => "everything".into(),
        };
        self.may_exit.insert(node);
        if kind == Kind::LostDisk {
            // A node with an empty disk and its old ID could vote twice, so a new node replaces it.
            sim.cut_power(node, None);
            self.replace(sim, node);
        } else {
            let until = self.restart_time(sim);
            self.corrupted.insert(node, until + READY_TIMEOUT);
            sim.kill(node, Some(until));
        }
        Some(format!("{detail} of n{node}"))
    }

    /// Moves a synced write to the wrong sectors. The latest writes are excluded, because the log does not promise to
    /// detect the loss of synced data at its very end.
    fn misdirect(&mut self, disk: &MemoryDisk) -> Option<String> {
        let mut names = disk.names();
        names.retain(|name| name.ends_with(".wal"));
        let name = names[..].get(self.rng.random_range(0..names.len().max(1)))?;
        let bytes = disk.bytes(name)?;
        let is_written = |(_, sector): &(usize, &[u8])| sector.iter().any(|byte| *byte != 0);
        // The first sector is the file's header.
        let written = sectors(&bytes).enumerate().skip(1).filter(is_written);
        let written: Vec<usize> = written.map(|(index, _)| index).collect();
        if written.len() < 12 {
            return None;
        }
        let length = self.rng.random_range(1..=3);
        let intended = self.choose(&written[..written.len() * 2 / 3])?;
        let last = sectors(&bytes).count() - length;
        let actual = self.rng.random_range(1..=last);
        if actual.abs_diff(intended) < length {
            return None;
        }
        disk.misdirect(name, intended, actual, length);
        Some(format!("{length} sectors at {intended} of {name} stand at {actual}"))
    }

    /// Flips a random bit in the written part of a file.
    fn flip_bit(&mut self, disk: &MemoryDisk, suffix: &str) -> Option<String> {
        let mut names = disk.names();
        names.retain(|name| name.ends_with(suffix));
        let name = names[..].get(self.rng.random_range(0..names.len().max(1)))?;
        let bytes = disk.bytes(name)?;
        let written: Vec<usize> = (0..bytes.len()).filter(|index| bytes[*index] != 0).collect();
        let byte = self.choose(&written)?;
        disk.flip(name, byte, self.rng.random_range(0..8));
        Some(format!("byte {byte} of {name}"))
    }
}

fn sectors(bytes: &[u8]) -> impl Iterator<Item = &[u8]> {
    bytes.as_chunks::<SECTOR>().0.iter().map(|sector| &sector[..])
}

fn failing(call: Call, baseline: Faults) -> Faults {
    Faults { fail_next: Some(call), ..baseline }
}
