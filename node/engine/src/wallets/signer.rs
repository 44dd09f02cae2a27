//! Runs the operator's program that signs an Apple pass. The node never sees the certificate's key.

use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context as _, anyhow, ensure};
use tickets::wallet::apple;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::process::Command;
use tokio::sync::Semaphore;

const LOG_TARGET: &str = "onsale::wallets::signer";

/// Programs that run at once, and calls that may run or wait for one.
const RUNNING_MAX: usize = 4;
const CALLS_MAX: usize = 64;
const SIGNATURE_BYTES_MAX: usize = 64 << 10;

pub struct Signer {
    program: String,
    arguments: Vec<String>,
    timeout: Duration,
    calls: Semaphore,
    running: Semaphore,
}

/// The reason why there is no signature.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unsigned {
    Busy,
    /// The cause is in the log.
    Failed,
}

impl Signer {
    /// Returns `None` for an empty command.
    pub(super) fn new(command: &[String], timeout: Duration) -> Option<Signer> {
        let (program, arguments) = command.split_first()?;
        Some(Signer {
            program: program.clone(),
            arguments: arguments.to_vec(),
            timeout,
            calls: Semaphore::new(CALLS_MAX),
            running: Semaphore::new(RUNNING_MAX),
        })
    }

    /// Returns the detached signature of a manifest. Dropping the future kills the program.
    pub async fn sign(&self, manifest: &[u8]) -> Result<Vec<u8>, Unsigned> {
        let _call = self.calls.try_acquire().map_err(|_| Unsigned::Busy)?;
        let _running = self.running.acquire().await.map_err(|_| Unsigned::Busy)?;
        let signed = tokio::time::timeout(self.timeout, self.run(manifest)).await;
        signed
            .unwrap_or_else(|_| Err(anyhow!("the signer timed out")))
            .map_err(|why| {
                tracing::warn!(
                    target: LOG_TARGET,
                    why = format!("{why:#}"),
                    "wallet.apple_signer failed to sign a pass"
                );
                Unsigned::Failed
            })
    }

    async fn run(&self, manifest: &[u8]) -> anyhow::Result<Vec<u8>> {
        let mut child = Command::new(&self.program)
            .args(&self.arguments)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            // Its complaints may quote a password.
            .stderr(Stdio::null())
            .kill_on_drop(true)
            .spawn()
            .context("cannot start the signer")?;
        let pipes = child.stdin.take().zip(child.stdout.take());
        let (mut input, output) = pipes.context("cannot open the signer's input and output")?;
        // A manifest fits into a pipe. If the program has ended, its status says more than this error.
        let written = input.write_all(manifest).await;
        drop(input);
        let mut signature = Vec::new();
        output
            .take(SIGNATURE_BYTES_MAX as u64 + 1)
            .read_to_end(&mut signature)
            .await?;
        ensure!(
            signature.len() <= SIGNATURE_BYTES_MAX,
            "the signer wrote more than 64 KiB"
        );
        let status = child.wait().await?;
        ensure!(status.success(), "the signer failed with {status}");
        written.context("the signer did not read the manifest")?;
        ensure!(
            apple::is_signature(&signature),
            "the signer's output is not a DER-encoded CMS signature"
        );
        Ok(signature)
    }
}
