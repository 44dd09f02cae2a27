//! One file of the in-memory disk: its cached contents, its durable contents, and the sectors in which they differ.

use std::collections::BTreeSet;

use rand::RngExt;
use rand::rngs::StdRng;

pub const SECTOR: usize = 512;

/// The numbers of unsynced sectors that did and did not survive a power failure.
pub struct CrashOutcome {
    pub survived: usize,
    pub lost: usize,
}

#[derive(Default)]
pub(crate) struct Inode {
    cached: Vec<u8>,
    durable: Vec<u8>,
    /// Sectors written since the last sync.
    dirty: BTreeSet<usize>,
}

impl Inode {
    pub(crate) fn durable(bytes: Vec<u8>) -> Self {
        Inode { cached: bytes.clone(), durable: bytes, dirty: BTreeSet::new() }
    }

    pub fn bytes(&self) -> &[u8] {
        &self.cached
    }

    pub(crate) fn is_dirty(&self) -> bool {
        !self.dirty.is_empty()
    }

    pub fn len(&self) -> u64 {
        self.cached.len() as u64
    }

    pub fn read(&self, offset: u64, len: usize) -> Vec<u8> {
        let from = (offset as usize).min(self.cached.len());
        let to = from.saturating_add(len).min(self.cached.len());
        self.cached[from..to].to_vec()
    }

    pub fn write(&mut self, offset: u64, bytes: &[u8]) {
        let from = offset as usize;
        let to = from + bytes.len();
        if self.cached.len() < to {
            self.cached.resize(to, 0);
        }
        self.cached[from..to].copy_from_slice(bytes);
        self.dirty.extend(from / SECTOR..to.div_ceil(SECTOR));
    }

    pub fn grow(&mut self, len: u64) {
        if self.len() < len {
            self.cached.resize(len as usize, 0);
        }
    }

    pub fn truncate(&mut self, len: u64) {
        self.cached.resize(len as usize, 0);
        let sectors = self.cached.len().div_ceil(SECTOR);
        self.dirty.retain(|sector| *sector < sectors);
    }

    pub fn flip(&mut self, byte: usize, bit: u8) {
        self.cached[byte] ^= 1 << bit;
        self.durable[byte] ^= 1 << bit;
    }

    /// Models a misdirected write: the data lands at sector `actual`, and leaves zeros at `intended`.
    pub fn misdirect(&mut self, intended: usize, actual: usize, sectors: usize) {
        let bytes = |at: usize| at * SECTOR..(at + sectors) * SECTOR;
        for copy in [&mut self.cached, &mut self.durable] {
            let written = copy[bytes(intended)].to_vec();
            copy[bytes(intended)].fill(0);
            copy[bytes(actual)].copy_from_slice(&written);
        }
    }

    pub(crate) fn make_durable(&mut self) {
        self.durable.resize(self.cached.len(), 0);
        for sector in std::mem::take(&mut self.dirty) {
            self.persist(sector);
        }
    }

    /// Models a failed sync: the pages are marked clean and stay readable, but no later sync writes them.
    pub(crate) fn drop_dirty(&mut self) {
        self.dirty.clear();
    }

    /// Models a power failure. An unsynced length change may or may not survive. Of the unsynced sectors, either none,
    /// all, a prefix or a random subset survive.
    pub fn power_cut(&mut self, rng: &mut StdRng) -> CrashOutcome {
        if rng.random_bool(0.5) {
            self.durable.resize(self.cached.len(), 0);
        }
        let dirty: Vec<usize> = std::mem::take(&mut self.dirty).into_iter().collect();
        let unsynced = dirty.len();
        let survived: Vec<usize> = match rng.random_range(0..4) {
            0 => Vec::new(),
            1 => dirty,
            2 => dirty[..rng.random_range(0..=unsynced)].to_vec(),
            _ => dirty.into_iter().filter(|_| rng.random_bool(0.5)).collect(),
        };
        let outcome = CrashOutcome { survived: survived.len(), lost: unsynced - survived.len() };
        for sector in survived {
            self.persist(sector);
        }
        self.cached = self.durable.clone();
        outcome
    }

    fn persist(&mut self, sector: usize) {
        let from = sector * SECTOR;
        let to = (from + SECTOR).min(self.cached.len());
        if from >= to {
            return;
        }
        if self.durable.len() < to {
            self.durable.resize(to, 0);
        }
        self.durable[from..to].copy_from_slice(&self.cached[from..to]);
    }
}
