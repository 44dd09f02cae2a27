//! Tools that exercise the product from outside: real nodes on this machine, and load on their public interfaces.
//!
//! ```text
//! demo ─┬─ local   starts nodes as processes, kills and restarts them
//! bench ┼─ buyer   the steps of a purchase, also for the chaos tests
//!       └─ load    calls over gRPC and HTTP
//! audit            compares the responses to buyers with each replica, for the demo and the chaos tests
//! crowd            fans and touts in virtual time, without nodes
//! replay           replays a finished on-sale from a backup, optionally with other settings
//! sandbox          a payment provider
//! sandbox_captcha  a CAPTCHA service
//! ```

pub mod audit;
pub mod bench;
pub mod buyer;
pub mod crowd;
pub mod demo;
pub mod load;
pub mod local;
pub mod replay;
pub mod sandbox;
pub mod sandbox_captcha;

use std::io::Write as _;
use std::path::Path;

use anyhow::Context as _;

fn runtime() -> anyhow::Result<tokio::runtime::Runtime> {
    tokio::runtime::Builder::new_current_thread().enable_all().build().context("cannot start a runtime")
}

/// Like `print!`, but ignores a closed pipe.
fn print(text: &str) -> anyhow::Result<()> {
    match std::io::stdout().write_all(text.as_bytes()) {
        Err(error) if error.kind() == std::io::ErrorKind::BrokenPipe => Ok(()),
        result => Ok(result?),
    }
}

/// Writes to the file that `--json` names, where `-` is standard output.
fn write_json(file: Option<&Path>, json: String) -> anyhow::Result<()> {
    match file {
        Some(file) if file.as_os_str() == "-" => println!("{json}"),
        Some(file) => std::fs::write(file, json + "\n").with_context(|| format!("cannot write {}", file.display()))?,
        None => {}
    }
    Ok(())
}
