//! Seeds that vary with the commit, so that every change is also tried on runs that no earlier change saw.

use std::io::Write as _;
use std::ops::Range;
use std::process::Command;

/// Returns `count` seeds and prints them. The first is `ONSALE_SEED` if that is set, and otherwise the first eight
/// hexadecimal digits of the commit ID. Outside a git checkout it is 0.
pub fn of_commit(count: u64) -> Range<u64> {
    let first = match std::env::var("ONSALE_SEED") {
        Ok(seed) => seed.parse().expect("ONSALE_SEED is a whole number"),
        Err(_) => commit().unwrap_or(0),
    };
    let seeds = first..first + count;
    let thread = std::thread::current();
    let test = thread.name().unwrap_or("a test");
    // The test runner would capture `eprintln!` and drop it when the test passes.
    let line = format!("{test}: seeds {seeds:?}; repeat with ONSALE_SEED={first}\n");
    std::io::stderr().write_all(line.as_bytes()).expect("standard error is open");
    seeds
}

fn commit() -> Option<u64> {
    let output = Command::new("git").args(["rev-parse", "HEAD"]).output().ok()?;
    let id = String::from_utf8(output.stdout).ok()?;
    u64::from_str_radix(id.get(..8)?, 16).ok()
}
