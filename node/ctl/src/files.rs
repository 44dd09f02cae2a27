//! The files and the clock of a gate or a box office, which work without a network and may lose power at any moment.

use std::fs::File;
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use anyhow::Context as _;
use serde::Serialize;
use serde::de::DeserializeOwned;

pub fn now_ms() -> u64 {
    UNIX_EPOCH
        .elapsed()
        .map_or(0, |since| since.as_millis() as u64)
}

fn beside(file: &Path, ending: &str) -> PathBuf {
    let mut name = file.as_os_str().to_owned();
    name.push(ending);
    name.into()
}

/// Keeps other processes from a file until the result is dropped.
pub fn lock(file: &Path) -> anyhow::Result<File> {
    let lock = File::create(beside(file, ".lock")).with_context(|| file.display().to_string())?;
    lock.try_lock()
        .with_context(|| format!("another onsale process is using {}", file.display()))?;
    Ok(lock)
}

pub fn read<T: DeserializeOwned>(file: &Path) -> anyhow::Result<T> {
    let read = || {
        anyhow::Ok(serde_json::from_slice(&plan::encoding::utf8(
            &std::fs::read(file)?,
        ))?)
    };
    read().with_context(|| file.display().to_string())
}

/// Replaces a file whole and durably. Only its owner may read it.
pub fn write(file: &Path, value: &impl Serialize) -> anyhow::Result<()> {
    let write = || {
        let new = beside(file, ".new");
        let mut out = File::options()
            .write(true)
            .create(true)
            .truncate(true)
            .mode(0o600)
            .open(&new)?;
        out.write_all(&serde_json::to_vec(value)?)?;
        out.sync_all()?;
        std::fs::rename(new, file)?;
        File::open(file.with_file_name("."))?.sync_all()
    };
    write().with_context(|| file.display().to_string())
}
