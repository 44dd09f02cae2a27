//! A node that buyers or partners can reach founds a cluster of its own only on request.
//!
//! Without that request, a lost or unmounted volume would bring up an empty cluster at the address of the real one. The
//! request is a file in the data directory, so it counts once, and is lost together with the data.

use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _, chown};
use std::path::Path;
use std::{fs, io};

use anyhow::{Context as _, ensure};
use onsale_engine::shops::is_public;

use crate::config::Config;

const REQUEST_FILE: &str = "new-cluster";

pub(crate) fn request(data_dir: &Path) -> anyhow::Result<()> {
    let written = create_dir(data_dir).and_then(|()| fs::write(data_dir.join(REQUEST_FILE), ""));
    written.with_context(|| format!("cannot write to {}", data_dir.display()))
}

/// A directory that root creates gets the owner of its parent, because the node could not open it otherwise.
fn create_dir(dir: &Path) -> io::Result<()> {
    let is_new = !dir.exists();
    fs::DirBuilder::new().mode(0o700).recursive(true).create(dir)?;
    if is_new && rustix::process::geteuid().is_root() {
        let parent = fs::metadata(dir.join(".."))?;
        chown(dir, Some(parent.uid()), Some(parent.gid()))?;
    }
    Ok(())
}

/// Refuses a start that would found a cluster which nobody has asked for. Call it before the directory is opened.
pub(crate) fn check(config: &Config) -> anyhow::Result<()> {
    let dir = &config.node.data_dir;
    let is_alone = config.cluster.founders.is_empty() && config.cluster.join.is_empty();
    let is_reachable = !config.is_loopback_only() || config.https.enabled || is_public(&config.shop.public_url);
    ensure!(
        !is_alone || !is_reachable || has_data(dir) || dir.join(REQUEST_FILE).exists(),
        "node.data_dir {0} is empty, and this node would create a new cluster. If its volume is not mounted, mount it. \
         If its data is lost, restore a backup, or set cluster.join to a running node. For a new installation, run \
         `onsale new-cluster {0}` as the node's user",
        dir.display()
    );
    Ok(())
}

/// Deletes the request once the node has data.
pub(crate) fn forget_request(data_dir: &Path) {
    // If it stays, it is still lost together with the data.
    let _missing = fs::remove_file(data_dir.join(REQUEST_FILE));
}

/// A directory that is incomplete or cannot be read counts too, because opening it gives the better error.
pub(crate) fn has_data(data_dir: &Path) -> bool {
    ["log", "snapshots", "restoring"].iter().any(|part| match fs::read_dir(data_dir.join(part)) {
        Ok(mut entries) => entries.next().is_some(),
        Err(error) => error.kind() != io::ErrorKind::NotFound,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reachable_node_founds_a_cluster_only_on_request() {
        let (dir, mut config) = (tempfile::tempdir().unwrap(), Config::default());
        config.node.data_dir = dir.path().join("data");
        check(&config).expect("trying it on loopback needs no request");
        let mut proxied = config.clone();
        proxied.shop.public_url = "https://tickets.example".into();
        assert!(check(&proxied).is_err());
        config.node.partner_address = "192.0.2.1:7100".into();
        assert!(check(&config).unwrap_err().to_string().contains("onsale new-cluster"));
        request(&config.node.data_dir).unwrap();
        check(&config).unwrap();
        forget_request(&config.node.data_dir);
        assert!(check(&config).is_err());
        fs::create_dir(config.node.data_dir.join("log")).unwrap();
        fs::write(config.node.data_dir.join("log/identity"), "").unwrap();
        check(&config).expect("an upgrade stops no node");
    }
}
