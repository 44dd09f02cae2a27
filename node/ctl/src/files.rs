//! Reads input files with size limits. Also provides locks, atomic writes and the clock for gates and box offices,
//! which work offline and may lose power at any time.

use std::fs::File;
use std::io::{self, BufRead, Read as _, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use anyhow::{Context as _, Result, anyhow};
use onsale_api::price_list;
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The size limit of a response, and therefore of the files in which responses are saved.
pub(crate) const SAVED_BYTES_MAX: usize = 256 << 20;

pub fn now_ms() -> u64 {
    UNIX_EPOCH.elapsed().map_or(0, |since| since.as_millis() as u64)
}

fn with_suffix(file: &Path, suffix: &str) -> PathBuf {
    let mut name = file.as_os_str().to_owned();
    name.push(suffix);
    name.into()
}

/// Locks a file against other processes until the result is dropped.
pub fn lock(file: &Path) -> Result<File> {
    let lock = File::create(with_suffix(file, ".lock")).with_context(|| file.display().to_string())?;
    lock.try_lock().with_context(|| format!("another onsale process is using {}", file.display()))?;
    Ok(lock)
}

pub(crate) fn read_bytes(file: &Path, bytes_max: usize) -> Result<Vec<u8>> {
    onsale_units::file::read(file, bytes_max).with_context(|| format!("cannot read {}", file.display()))
}

pub(crate) fn read_text(file: &Path, bytes_max: usize) -> Result<String> {
    let bytes = read_bytes(file, bytes_max)?;
    let text = onsale_units::file::decode(&bytes).map_err(|error| anyhow!("{}: {error}", file.display()))?;
    Ok(text.into_owned())
}

/// Reads a policy. Only the cluster can check it fully, because it names partners and destinations.
pub(crate) fn read_policy(file: &Path) -> Result<String> {
    // UTF-16 takes up to twice the bytes.
    let text = price_list::policy_text(&read_bytes(file, 2 * onsale_prices::policy::BYTES_MAX)?);
    let text = text.map_err(|problem| anyhow!("{}: {}", file.display(), problem.detail))?;
    if let Some(warning) = onsale_prices::policy::warning(&text) {
        eprintln!("warning: {}: {warning}", file.display());
    }
    Ok(text)
}

/// Reads a JSON file that Onsale wrote.
pub fn read_json<T: DeserializeOwned>(file: &Path) -> Result<T> {
    serde_json::from_str(&read_text(file, SAVED_BYTES_MAX)?).with_context(|| file.display().to_string())
}

/// Reads the next line of a stream. An overlong line is skipped with a warning, so that it does not stop a scanner.
pub fn read_line(input: &mut impl BufRead) -> io::Result<Option<String>> {
    const LINE_BYTES_MAX: u64 = 1 << 20;
    let mut line = Vec::new();
    let length = input.by_ref().take(LINE_BYTES_MAX).read_until(b'\n', &mut line)?;
    if length as u64 == LINE_BYTES_MAX && !line.ends_with(b"\n") {
        eprintln!("warning: skipping an input line that is longer than 1 MiB");
        input.skip_until(b'\n')?;
        line.clear();
    }
    let (text, _) = encoding_rs::UTF_8.decode_with_bom_removal(&line);
    Ok((length > 0).then(|| text.into_owned()))
}

pub(crate) fn write_json(file: &Path, value: &impl Serialize) -> Result<()> {
    write_bytes(file, &serde_json::to_vec(value)?)
}

/// Replaces a file atomically and durably. Only its owner may read it.
pub(crate) fn write_bytes(file: &Path, bytes: &[u8]) -> Result<()> {
    let write = || {
        let new = with_suffix(file, ".new");
        let mut out = File::options().write(true).create(true).truncate(true).mode(0o600).open(&new)?;
        out.write_all(bytes)?;
        out.sync_all()?;
        std::fs::rename(new, file)?;
        File::open(file.with_file_name("."))?.sync_all()
    };
    write().with_context(|| file.display().to_string())
}
