//! Finds or builds the binaries of earlier releases through the script `chaos-tests/released`.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// Returns the binary of the script's default release, if it has already been built.
pub fn find() -> Option<PathBuf> {
    run_script(&["--if-built"])
}

/// Returns the binary of the release with this commit ID, if it has already been built.
pub fn find_commit(commit: &str) -> Option<PathBuf> {
    run_script(&["--if-built", commit])
}

/// Builds the default release if necessary. This takes minutes, and reports progress on standard error.
pub fn build() -> Option<PathBuf> {
    run_script(&[])
}

/// Returns the path that the script prints, or `None` if it fails or the source tree is missing.
fn run_script(arguments: &[&str]) -> Option<PathBuf> {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("released");
    let mut command = Command::new(script);
    command.args(arguments).stdin(Stdio::null());
    if arguments.contains(&"--if-built") {
        command.stderr(Stdio::null());
    } else {
        command.stderr(Stdio::inherit());
    }
    let output = command.output().ok()?;
    let stdout = String::from_utf8(output.stdout).ok()?;
    let program = PathBuf::from(stdout.trim_end());
    (output.status.success() && program.is_file()).then_some(program)
}
