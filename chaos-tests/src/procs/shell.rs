//! Runs system tools such as `ip`, `nft`, `tc` and `mount`. An error includes the last line of standard error.

use std::io::Write as _;
use std::process::{Command, Output, Stdio};

use super::{BoxError, box_error};

/// Runs a program, and returns its standard output.
pub fn run(program: &str, arguments: &[&str]) -> Result<String, BoxError> {
    run_with_input(Command::new(program).args(arguments), "")
}

/// Runs a command with `input` on standard input, and returns its standard output.
pub(crate) fn run_with_input(command: &mut Command, input: &str) -> Result<String, BoxError> {
    let name = format!("{command:?}").replace('"', "");
    let mut child = command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .map_err(|error| box_error(format!("{name}: {error}")))?;
    if let Some(mut stdin) = child.stdin.take() {
        // A program that needs no input may have ended already.
        let _ = stdin.write_all(input.as_bytes());
    }
    let output = child.wait_with_output()?;
    if output.status.success() {
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    } else {
        Err(box_error(format!("{name}: {}", last_line(&output))))
    }
}

fn last_line(output: &Output) -> String {
    let text = String::from_utf8_lossy(&output.stderr);
    match text.lines().last() {
        Some(line) => line.to_owned(),
        None => output.status.to_string(),
    }
}
