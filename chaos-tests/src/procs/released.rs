//! The node's program as it was released. The script `released` of this folder knows which release that is, where
//! its program lies, and how it is built.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// The released program, if it was built here before.
pub fn built() -> Option<PathBuf> {
    ask(&["--if-built"])
}

/// The program of the release with this commit ID, if it was built here before.
pub fn built_of(commit: &str) -> Option<PathBuf> {
    ask(&["--if-built", commit])
}

/// Builds it where it is missing, which takes some minutes and is told on standard error.
pub fn build() -> Option<PathBuf> {
    ask(&[])
}

/// `None` also where the sources are not, which a copied program may not notice else.
fn ask(arguments: &[&str]) -> Option<PathBuf> {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("released");
    let mut command = Command::new(script);
    command.args(arguments).stdin(Stdio::null());
    if arguments.contains(&"--if-built") {
        command.stderr(Stdio::null());
    } else {
        command.stderr(Stdio::inherit());
    }
    let output = command.output().ok()?;
    let said = String::from_utf8(output.stdout).ok()?;
    let program = PathBuf::from(said.trim_end());
    (output.status.success() && program.is_file()).then_some(program)
}
