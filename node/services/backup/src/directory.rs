//! Opens the data directory for a node or a drill.

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::time::Duration;

use anyhow::bail;
use onsale_cluster::components::Components;
use tokio::time::Instant;

/// How long the previous user of the directory may take to unlock it.
const UNLOCK_TIMEOUT: Duration = Duration::from_secs(5);
/// The mode bits of users outside the owner's group.
const OTHERS: u32 = 0o007;
/// Marks a directory that all users share, such as `/tmp`.
const STICKY: u32 = 0o1000;

/// Waits for the lock, because the previous process, or a thread of the restore before a drill, may still be ending.
pub async fn open_directory(data_dir: &Path) -> anyhow::Result<Components> {
    crate::ensure_complete(data_dir)?;
    let deadline = Instant::now() + UNLOCK_TIMEOUT;
    loop {
        match onsale_cluster::production::production(data_dir) {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                if Instant::now() > deadline {
                    bail!("the directory is in use by another process. Stop that process or choose another directory");
                }
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
            result => {
                let components = result?;
                if let Err(error) = make_private(data_dir) {
                    tracing::warn!(%error, "other users can read node.data_dir. Run `chmod o= DIRECTORY` as its owner");
                }
                return Ok(components);
            }
        }
    }
}

/// Locks other users out, because the data is enough to forge tickets. A group keeps the access that it was given.
fn make_private(data_dir: &Path) -> io::Result<()> {
    let mode = data_dir.metadata()?.permissions().mode();
    if mode & OTHERS == 0 || mode & STICKY != 0 {
        return Ok(());
    }
    fs::set_permissions(data_dir, Permissions::from_mode(mode & !OTHERS))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn other_users_cannot_read_the_data() {
        let dir = tempfile::tempdir().unwrap();
        fs::set_permissions(dir.path(), Permissions::from_mode(0o755)).unwrap();
        open_directory(dir.path()).await.unwrap();
        assert_eq!(dir.path().metadata().unwrap().permissions().mode() & 0o777, 0o750);
    }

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
