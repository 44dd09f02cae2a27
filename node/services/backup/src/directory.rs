//! Opens the data directory for a node or a drill.

use std::io;
use std::path::Path;
use std::time::Duration;

use anyhow::bail;
use onsale_cluster::components::Components;
use tokio::time::Instant;

/// How long the previous user of the directory may take to unlock it.
const UNLOCK_TIMEOUT: Duration = Duration::from_secs(5);

/// Waits for the lock, because the previous process, or a thread of the restore before a drill, may still be ending.
pub async fn open_directory(data_dir: &Path) -> anyhow::Result<Components> {
    crate::ensure_complete(data_dir)?;
    let deadline = Instant::now() + UNLOCK_TIMEOUT;
    loop {
        match onsale_cluster::production::production(data_dir) {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                if Instant::now() > deadline {
                    bail!(
                        "the directory is in use by another process. Stop that process or \
                         choose another directory"
                    );
                }
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
            result => return Ok(result?),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn restart_waits_for_the_previous_process() {
        let dir = tempfile::tempdir().unwrap();
        let previous = open_directory(dir.path()).await.unwrap();
        let restart = tokio::spawn({
            let path = dir.path().to_owned();
            async move { open_directory(&path).await.is_ok() }
        });
        tokio::task::yield_now().await;
        assert!(!restart.is_finished());
        drop(previous);
        assert!(restart.await.unwrap());
    }
}
