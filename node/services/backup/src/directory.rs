//! Opens the data directory for a node or a drill.

use std::io;
use std::path::Path;
use std::time::Duration;

use anyhow::bail;
use cluster::components::Components;
use tokio::time::Instant;

/// How long the previous user of the directory may take to unlock it.
const UNLOCK_MAX: Duration = Duration::from_secs(5);

/// Waits for the lock, because the previous process, or a thread of the restore before a drill, may still be ending.
pub async fn open_directory(data_dir: &Path) -> anyhow::Result<Components> {
    crate::must_be_whole(data_dir)?;
    let until = Instant::now() + UNLOCK_MAX;
    loop {
        match cluster::production::production(data_dir) {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                if Instant::now() > until {
                    bail!(
                        "the directory is in use by another process. Stop that process or \
                         choose another directory"
                    );
                }
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
            opened => return Ok(opened?),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_restart_waits_for_the_process_before_it() {
        let folder = tempfile::tempdir().unwrap();
        let before = open_directory(folder.path()).await.unwrap();
        let restart = tokio::spawn({
            let path = folder.path().to_owned();
            async move { open_directory(&path).await.is_ok() }
        });
        tokio::task::yield_now().await;
        assert!(!restart.is_finished());
        drop(before);
        assert!(restart.await.unwrap());
    }
}
