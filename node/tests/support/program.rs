//! Runs the `onsale` command line.

use std::process::Command;

use onsale_tools::local::LocalCluster;

pub const ONSALE: &str = env!("CARGO_BIN_EXE_onsale");

/// Prepares a command that calls the node with this index as the operator. `arguments` is split at spaces.
pub fn as_operator(local: &LocalCluster, node: usize, arguments: &str) -> Command {
    let url = format!("http://{}", local.nodes()[node].http_address);
    let mut command = Command::new(ONSALE);
    command.args(arguments.split(' ')).env("ONSALE_URL", url);
    command.env("ONSALE_KEY", local.operator_key());
    command
}

/// Runs a command. Returns its standard output, or its standard error if it fails.
pub fn stdout_of(command: &mut Command) -> Result<String, String> {
    let output = command.output().expect("the program starts");
    if output.status.success() {
        Ok(String::from_utf8(output.stdout).unwrap())
    } else {
        Err(String::from_utf8(output.stderr).unwrap())
    }
}

/// Runs a command. Returns its standard output followed by its standard error, as an error if it fails.
pub fn output_of(command: &mut Command) -> Result<String, String> {
    let output = command.output().expect("the program starts");
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    if output.status.success() { Ok(text) } else { Err(text) }
}
