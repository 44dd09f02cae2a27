//! Generates secrets, and reads them from files.

use std::path::Path;

use anyhow::Context as _;
use rand::TryRng as _;
use rand::rngs::SysRng;

/// Returns random bytes from the operating system. Secrets must never come from a seeded generator.
pub fn random<const N: usize>() -> anyhow::Result<[u8; N]> {
    let mut bytes = [0; N];
    SysRng.try_fill_bytes(&mut bytes)?;
    Ok(bytes)
}

/// Reads a file that holds a key of 256 bits in hexadecimal.
pub fn read_key(path: &Path) -> anyhow::Result<[u8; 32]> {
    let digits = onsale_units::file::read_to_string(path, onsale_units::file::SETTINGS_BYTES_MAX)?;
    let key = hex::FromHex::from_hex(digits.trim_ascii()).ok();
    key.context("the file must contain 64 hexadecimal digits")
}
