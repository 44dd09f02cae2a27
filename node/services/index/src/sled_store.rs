//! The on-disk store, a single tree in sled 0.34. sled may panic on corrupt files, so every call catches panics. After
//! any error or panic, the store is discarded.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};

use super::store::{Batch, IndexStore, Opener, StoreError, Visitor};

/// sled's cache grows to several times its configured capacity.
const CACHE_OVERSHOOT: u64 = 4;

pub struct SledOpener {
    dir: PathBuf,
    cache_bytes: u64,
}

impl SledOpener {
    /// Nothing else may use `dir`, because it is deleted if the store fails.
    pub fn new(dir: &Path, cache_mib: u64) -> SledOpener {
        SledOpener { dir: dir.to_path_buf(), cache_bytes: (cache_mib << 20) / CACHE_OVERSHOOT }
    }
}

/// Part of sled's error message when the directory is already open.
const LOCKED: &str = "could not acquire lock";
const LOCK_TRIES: u32 = 200;
const LOCK_WAIT: std::time::Duration = std::time::Duration::from_millis(10);

impl Opener for SledOpener {
    fn open(&mut self) -> Result<Box<dyn IndexStore>, StoreError> {
        let config = sled::Config::new()
            .path(&self.dir)
            .cache_capacity(self.cache_bytes)
            .flush_every_ms(Some(500))
            .mode(sled::Mode::HighThroughput);
        // A store that was just dropped releases its lock from a background thread, so retry for a while.
        let mut tries = 0;
        loop {
            match catch_panic(|| config.open()) {
                Ok(db) => return Ok(Box::new(SledStore { db })),
                Err(error) if tries < LOCK_TRIES && error.0.contains(LOCKED) => {
                    tries += 1;
                    std::thread::sleep(LOCK_WAIT);
                }
                Err(error) => return Err(error),
            }
        }
    }

    fn renew(&mut self) -> Result<Box<dyn IndexStore>, StoreError> {
        match std::fs::remove_dir_all(&self.dir) {
            Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
                Err(StoreError(format!("{} cannot be deleted: {error}", self.dir.display())))
            }
            _ => self.open(),
        }
    }
}

struct SledStore {
    db: sled::Db,
}

impl IndexStore for SledStore {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        let value = catch_panic(|| self.db.get(key))?;
        Ok(value.map(|value| value.to_vec()))
    }

    fn apply(&mut self, batch: Batch) -> Result<(), StoreError> {
        let mut writes = sled::Batch::default();
        for (key, value) in batch.writes {
            match value {
                Some(value) => writes.insert(key, value),
                None => writes.remove(key),
            }
        }
        catch_panic(|| self.db.apply_batch(writes))
    }

    fn scan(&self, from: &[u8], end: Option<&[u8]>, visit: Visitor<'_>) -> Result<(), StoreError> {
        catch_panic(|| {
            let range = match end {
                Some(end) if end <= from => return Ok(()),
                Some(end) => self.db.range(from..end),
                None => self.db.range(from..),
            };
            for entry in range {
                let (key, value) = entry?;
                if !visit(&key, &value) {
                    break;
                }
            }
            Ok(())
        })
    }
}

/// Converts a panic to an error. This is unwind-safe, because the caller then drops and deletes the store.
fn catch_panic<T>(call: impl FnOnce() -> sled::Result<T>) -> Result<T, StoreError> {
    match catch_unwind(AssertUnwindSafe(call)) {
        Ok(result) => result.map_err(|error| StoreError(error.to_string())),
        Err(_) => Err(StoreError("sled panicked".into())),
    }
}
