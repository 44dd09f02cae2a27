//! Signs Apple passes, in the process or by running the operator's program.

use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, anyhow, ensure};
use onsale_tickets::wallet::apple;
use onsale_tickets::wallet::cms::Identity;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::process::Command;
use tokio::sync::Semaphore;

/// The limits on concurrent signatures, and on calls that are running or waiting.
const RUNNING_MAX: usize = 4;
const CALLS_MAX: usize = 64;
const SIGNATURE_BYTES_MAX: usize = 64 << 10;

pub struct Signer {
    method: Method,
    calls: Semaphore,
    running: Semaphore,
}

enum Method {
    InProcess(Arc<Identity>),
    Program(Program),
}

struct Program {
    program: String,
    arguments: Vec<String>,
    timeout: Duration,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SignError {
    Busy,
    /// The cause is in the log.
    Failed,
}

impl Signer {
    pub(super) fn in_process(identity: Identity) -> Signer {
        Signer::new(Method::InProcess(Arc::new(identity)))
    }

    /// Returns `None` for an empty command.
    pub(super) fn program(command: &[String], timeout: Duration) -> Option<Signer> {
        let (program, arguments) = command.split_first()?;
        if !is_installed(program) {
            tracing::warn!(
                program,
                "Apple passes cannot be signed, because the program in wallet.apple_signer was not found. Install \
                 it, or set wallet.apple_certificate instead"
            );
        }
        Some(Signer::new(Method::Program(Program { program: program.clone(), arguments: arguments.to_vec(), timeout })))
    }

    fn new(method: Method) -> Signer {
        Signer { method, calls: Semaphore::new(CALLS_MAX), running: Semaphore::new(RUNNING_MAX) }
    }

    /// Returns when the certificate expires, in Unix seconds. A program's certificate is unknown.
    pub fn expires_s(&self) -> Option<i64> {
        match &self.method {
            Method::InProcess(identity) => Some(identity.expires().as_second()),
            Method::Program(_) => None,
        }
    }

    /// Returns the detached signature of a manifest. Dropping the future kills the program.
    pub async fn sign(&self, manifest: &[u8]) -> Result<Vec<u8>, SignError> {
        let _call = self.calls.try_acquire().map_err(|_| SignError::Busy)?;
        let _running = self.running.acquire().await.map_err(|_| SignError::Busy)?;
        let (key, signed) = match &self.method {
            Method::InProcess(identity) => ("apple_certificate", sign(Arc::clone(identity), manifest.to_vec()).await),
            Method::Program(program) => {
                let signed = tokio::time::timeout(program.timeout, program.run(manifest)).await;
                ("apple_signer", signed.unwrap_or_else(|_| Err(anyhow!("the signer timed out"))))
            }
        };
        signed.map_err(|error| {
            tracing::warn!(why = format!("{error:#}"), "wallet.{key} failed to sign a pass");
            SignError::Failed
        })
    }
}

async fn sign(identity: Arc<Identity>, manifest: Vec<u8>) -> anyhow::Result<Vec<u8>> {
    let signing = tokio::task::spawn_blocking(move || identity.sign(&manifest, super::now_s()));
    signing.await?.map_err(|error| anyhow!(error))
}

fn is_installed(program: &str) -> bool {
    let is_executable =
        |path: &Path| path.metadata().is_ok_and(|file| file.is_file() && file.permissions().mode() & 0o111 != 0);
    if program.contains('/') {
        return is_executable(Path::new(program));
    }
    let directories = std::env::var_os("PATH").unwrap_or_else(|| "/bin:/usr/bin".into());
    std::env::split_paths(&directories).any(|directory| is_executable(&directory.join(program)))
}

impl Program {
    async fn run(&self, manifest: &[u8]) -> anyhow::Result<Vec<u8>> {
        let mut child = Command::new(&self.program)
            .args(&self.arguments)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            // Its error output may contain a password.
            .stderr(Stdio::null())
            .kill_on_drop(true)
            .spawn()
            .context("cannot start the signer")?;
        let pipes = child.stdin.take().zip(child.stdout.take());
        let (mut input, output) = pipes.context("cannot open the signer's input and output")?;
        // A manifest fits into the pipe's buffer, so this cannot block. A write error is reported last, because the
        // exit status of a program that has ended is more informative.
        let written = input.write_all(manifest).await;
        drop(input);
        let mut signature = Vec::new();
        output.take(SIGNATURE_BYTES_MAX as u64 + 1).read_to_end(&mut signature).await?;
        ensure!(signature.len() <= SIGNATURE_BYTES_MAX, "the signer wrote more than 64 KiB");
        let status = child.wait().await?;
        ensure!(status.success(), "the signer failed with {status}");
        written.context("the signer did not read the manifest")?;
        ensure!(apple::is_signature(&signature), "the signer's output is not a DER-encoded CMS signature");
        Ok(signature)
    }
}
