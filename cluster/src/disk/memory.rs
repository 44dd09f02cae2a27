//! An in-memory disk with fault injection, for simulation and tests. A [`MemoryDisk`] lives outside the simulated host
//! and survives its crashes. [`MemoryDisk::attach`] returns the host's view for one boot; calls from an earlier boot
//! never complete.
//!
//! In a power failure, each 512-byte sector is written atomically. Any subset of the unsynced sectors, and any prefix
//! of the unsynced directory changes, may survive. Killing only the process loses nothing.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use async_trait::async_trait;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::{Disk, File};
use crate::mutex::lock;
use inode::{Inode, SECTOR};

mod inode;

/// How soon a hung sync notices that the disk works again.
const HUNG_POLL_INTERVAL: Duration = Duration::from_millis(5);

/// The faults to inject. The default injects none.
#[derive(Clone, Debug, Default)]
pub struct Faults {
    /// Fails the call with this number, counted from 1 since [`MemoryDisk::set_faults`]. As on Linux, a failed sync
    /// drops the dirty data, and later syncs succeed. A failed write may have written its first sectors.
    pub fail_call: Option<u64>,
    /// The next call of this kind fails, once.
    pub fail_next: Option<Call>,
    /// The limit on the total size of all files. Exceeding it fails with `StorageFull`.
    pub capacity_bytes: Option<u64>,
    /// The range from which each sync's duration is drawn.
    pub sync_ms: Option<Range<u64>>,
    /// Blocks all syncs until this flag is cleared.
    pub hung: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Call {
    Read,
    Write,
    Sync,
    Rename,
    Other,
}

/// Counts the faults since the disk was created, so that a test can check that they occurred.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FaultCounts {
    pub failed_reads: u64,
    pub failed_writes: u64,
    pub failed_syncs: u64,
    /// Writes and reservations refused for lack of space.
    pub full: u64,
    pub hung: u64,
    /// Unsynced sectors that survived a power failure.
    pub sectors_arrived: u64,
    pub sectors_lost: u64,
    /// Directory changes that were lost in a power failure.
    pub names_lost: u64,
}

/// A simulated disk. Clones share the same bytes; [`MemoryDisk::fork`] copies them.
#[derive(Clone)]
pub struct MemoryDisk {
    medium: Arc<Mutex<Medium>>,
}

struct Medium {
    /// The directory as the running host sees it.
    names: BTreeMap<String, Arc<Mutex<Inode>>>,
    /// The directory as of its last sync.
    durable_names: BTreeMap<String, Arc<Mutex<Inode>>>,
    /// The directory changes since that sync, in order.
    unsynced: Vec<DirChange>,
    boot: u64,
    rng: StdRng,
    faults: Faults,
    calls: u64,
    counts: FaultCounts,
}

#[derive(Clone)]
enum DirChange {
    Link(String, Arc<Mutex<Inode>>),
    Unlink(String),
    Rename(String, String),
}

impl MemoryDisk {
    pub fn new(seed: u64) -> Self {
        let medium = Medium {
            names: BTreeMap::new(),
            durable_names: BTreeMap::new(),
            unsynced: Vec::new(),
            boot: 0,
            rng: StdRng::seed_from_u64(seed),
            faults: Faults::default(),
            calls: 0,
            counts: FaultCounts::default(),
        };
        MemoryDisk { medium: Arc::new(Mutex::new(medium)) }
    }

    /// Returns the host's view of the disk, which works until the next crash or kill.
    pub fn attach(&self) -> Arc<dyn Disk> {
        Arc::new(Attached { boot: self.lock().boot, disk: self.clone() })
    }

    /// Replaces the faults and resets the call counter.
    pub fn set_faults(&self, faults: Faults) {
        let mut medium = self.lock();
        medium.faults = faults;
        medium.calls = 0;
    }

    /// Returns the number of calls since the faults were set.
    pub fn calls(&self) -> u64 {
        self.lock().calls
    }

    pub fn fault_counts(&self) -> FaultCounts {
        self.lock().counts
    }

    /// Simulates a power failure. Unsynced data may be lost or torn, and pending calls never complete. Attach again to
    /// continue.
    pub fn crash(&self) {
        let mut medium = self.lock();
        medium.boot += 1;
        let medium = &mut *medium;
        let survived = medium.rng.random_range(0..=medium.unsynced.len());
        medium.counts.names_lost += (medium.unsynced.len() - survived) as u64;
        let mut names = std::mem::take(&mut medium.durable_names);
        for change in medium.unsynced.drain(..).take(survived) {
            change.apply(&mut names);
        }
        for inode in names.values() {
            let outcome = lock(inode).power_cut(&mut medium.rng);
            medium.counts.sectors_arrived += outcome.survived as u64;
            medium.counts.sectors_lost += outcome.lost as u64;
        }
        medium.names = names.clone();
        medium.durable_names = names;
    }

    /// Simulates killing the process. No data is lost, but pending calls never complete. Attach again to continue.
    pub fn kill(&self) {
        self.lock().boot += 1;
    }

    /// Returns an independent copy in which all bytes are durable.
    pub fn fork(&self, seed: u64) -> MemoryDisk {
        let fork = MemoryDisk::new(seed);
        for (name, inode) in &self.lock().names {
            fork.put(name, lock(inode).bytes().to_vec());
        }
        fork
    }

    /// Returns whether a power failure now could lose or tear a write.
    pub fn has_unsynced(&self) -> bool {
        let medium = self.lock();
        medium.names.values().any(|inode| lock(inode).is_dirty())
    }

    pub fn names(&self) -> Vec<String> {
        self.lock().names.keys().cloned().collect()
    }

    pub fn bytes(&self, name: &str) -> Option<Vec<u8>> {
        let inode = self.lock().names.get(name).cloned()?;
        Some(lock(&inode).bytes().to_vec())
    }

    /// Creates or replaces a file durably, bypassing the host.
    pub fn put(&self, name: &str, bytes: Vec<u8>) {
        let mut medium = self.lock();
        let inode = Arc::new(Mutex::new(Inode::durable(bytes)));
        medium.names.insert(name.to_owned(), inode.clone());
        medium.durable_names.insert(name.to_owned(), inode);
    }

    /// Deletes a file durably, bypassing the host.
    pub fn delete(&self, name: &str) {
        let mut medium = self.lock();
        medium.names.remove(name);
        medium.durable_names.remove(name);
    }

    /// Flips one bit of a file, durably. Panics when there is no such bit.
    pub fn flip(&self, name: &str, byte: usize, bit: u8) {
        let inode = self.lock().names[name].clone();
        lock(&inode).flip(byte, bit);
    }

    /// Simulates a misdirected write: durably moves `sectors` sectors from sector `intended` to sector `actual`, and
    /// leaves zeros behind. Panics if the file is too short.
    pub fn misdirect(&self, name: &str, intended: usize, actual: usize, sectors: usize) {
        let inode = self.lock().names[name].clone();
        lock(&inode).misdirect(intended, actual, sectors);
    }

    fn lock(&self) -> MutexGuard<'_, Medium> {
        lock(&self.medium)
    }
}

impl DirChange {
    fn apply(self, names: &mut BTreeMap<String, Arc<Mutex<Inode>>>) {
        match self {
            DirChange::Link(name, inode) => {
                names.insert(name, inode);
            }
            DirChange::Unlink(name) => {
                names.remove(&name);
            }
            DirChange::Rename(from, to) => {
                if let Some(inode) = names.remove(&from) {
                    names.insert(to, inode);
                }
            }
        }
    }
}

impl Medium {
    /// Counts a call, and fails if a fault is scheduled for it.
    fn call(&mut self, call: Call) -> io::Result<()> {
        self.calls += 1;
        let scheduled = self.faults.fail_next.take_if(|kind| *kind == call);
        if scheduled.is_none() && self.faults.fail_call != Some(self.calls) {
            return Ok(());
        }
        match call {
            Call::Read => self.counts.failed_reads += 1,
            Call::Write => self.counts.failed_writes += 1,
            Call::Sync => self.counts.failed_syncs += 1,
            Call::Rename | Call::Other => {}
        }
        Err(io::Error::other("injected fault"))
    }

    fn change(&mut self, change: DirChange) {
        change.clone().apply(&mut self.names);
        self.unsynced.push(change);
    }

    fn check_space(&mut self, growth: u64) -> io::Result<()> {
        let Some(capacity) = self.faults.capacity_bytes else {
            return Ok(());
        };
        let sizes = self.names.values().map(|inode| lock(inode).len());
        if sizes.sum::<u64>() + growth > capacity {
            self.counts.full += 1;
            return Err(io::ErrorKind::StorageFull.into());
        }
        Ok(())
    }
}

/// The host's view of the disk during one boot.
struct Attached {
    disk: MemoryDisk,
    boot: u64,
}

impl Attached {
    /// Locks the medium. Never returns if the host has crashed or was killed since it attached.
    async fn medium(&self) -> MutexGuard<'_, Medium> {
        {
            let medium = self.disk.lock();
            if medium.boot == self.boot {
                return medium;
            }
        }
        std::future::pending().await
    }

    fn file(&self, inode: Arc<Mutex<Inode>>) -> Arc<dyn File> {
        Arc::new(AttachedFile { host: Attached { disk: self.disk.clone(), boot: self.boot }, inode })
    }
}

#[async_trait]
impl Disk for Attached {
    async fn create(&self, name: &str) -> io::Result<Arc<dyn File>> {
        let mut medium = self.medium().await;
        medium.call(Call::Other)?;
        if medium.names.contains_key(name) {
            return Err(io::ErrorKind::AlreadyExists.into());
        }
        let inode = Arc::new(Mutex::new(Inode::default()));
        medium.change(DirChange::Link(name.to_owned(), inode.clone()));
        Ok(self.file(inode))
    }

    async fn open(&self, name: &str) -> io::Result<Arc<dyn File>> {
        let mut medium = self.medium().await;
        medium.call(Call::Other)?;
        Ok(self.file(medium.names.get(name).cloned().ok_or(io::ErrorKind::NotFound)?))
    }

    async fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        let mut medium = self.medium().await;
        medium.call(Call::Rename)?;
        if !medium.names.contains_key(from) {
            return Err(io::ErrorKind::NotFound.into());
        }
        medium.change(DirChange::Rename(from.to_owned(), to.to_owned()));
        Ok(())
    }

    async fn remove(&self, name: &str) -> io::Result<()> {
        let mut medium = self.medium().await;
        medium.call(Call::Other)?;
        if !medium.names.contains_key(name) {
            return Err(io::ErrorKind::NotFound.into());
        }
        medium.change(DirChange::Unlink(name.to_owned()));
        Ok(())
    }

    async fn list(&self) -> io::Result<Vec<String>> {
        let mut medium = self.medium().await;
        medium.call(Call::Other)?;
        Ok(medium.names.keys().cloned().collect())
    }

    async fn sync_dir(&self) -> io::Result<()> {
        let mut medium = self.medium().await;
        medium.call(Call::Sync)?;
        medium.durable_names = medium.names.clone();
        medium.unsynced.clear();
        Ok(())
    }
}

struct AttachedFile {
    host: Attached,
    inode: Arc<Mutex<Inode>>,
}

#[async_trait]
impl File for AttachedFile {
    async fn write_at(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        let mut medium = self.host.medium().await;
        let result = medium.call(Call::Write);
        let mut inode = lock(&self.inode);
        let growth = (offset + bytes.len() as u64).saturating_sub(inode.len());
        if growth > 0 {
            // `check_space` locks every inode, including this one.
            drop(inode);
            medium.check_space(growth)?;
            inode = lock(&self.inode);
        }
        let written_len = match &result {
            Ok(()) => bytes.len(),
            // The kernel copies page by page, so a partial write ends at a sector boundary.
            Err(_) => medium.rng.random_range(0..=bytes.len()) / SECTOR * SECTOR,
        };
        inode.write(offset, &bytes[..written_len]);
        result
    }

    async fn read_at(&self, offset: u64, len: usize) -> io::Result<Vec<u8>> {
        let mut medium = self.host.medium().await;
        medium.call(Call::Read)?;
        Ok(lock(&self.inode).read(offset, len))
    }

    async fn sync(&self) -> io::Result<()> {
        let delay = {
            let mut medium = self.host.medium().await;
            let range = medium.faults.sync_ms.clone();
            let delay = range.map(|range| medium.rng.random_range(range));
            let result = medium.call(Call::Sync);
            if result.is_err() {
                lock(&self.inode).drop_dirty();
                return result;
            }
            delay
        };
        if let Some(delay) = delay {
            tokio::time::sleep(Duration::from_millis(delay)).await;
        }
        let mut is_counted = false;
        loop {
            {
                let mut medium = self.host.medium().await;
                if !medium.faults.hung {
                    break;
                }
                medium.counts.hung += u64::from(!is_counted);
                is_counted = true;
            }
            tokio::time::sleep(HUNG_POLL_INTERVAL).await;
        }
        // A crash in between leaves the host waiting here.
        let _medium = self.host.medium().await;
        lock(&self.inode).make_durable();
        Ok(())
    }

    async fn preallocate(&self, len: u64) -> io::Result<()> {
        let mut medium = self.host.medium().await;
        medium.call(Call::Other)?;
        let growth = len.saturating_sub(lock(&self.inode).len());
        medium.check_space(growth)?;
        lock(&self.inode).grow(len);
        Ok(())
    }

    async fn len(&self) -> io::Result<u64> {
        let mut medium = self.host.medium().await;
        medium.call(Call::Other)?;
        Ok(lock(&self.inode).len())
    }

    async fn truncate(&self, len: u64) -> io::Result<()> {
        let mut medium = self.host.medium().await;
        medium.call(Call::Other)?;
        lock(&self.inode).truncate(len);
        Ok(())
    }
}
