//! `onsale ctl master-key`: shows and rotates the master key, and revokes the links that were derived from it.

use std::time::{Duration, Instant};

use anyhow::{bail, ensure};
use clap::Subcommand;
use onsale_api::master_key::{MasterKey, RotateMasterKey};

use crate::client::Client;
use crate::reports::report;
use crate::{Output, api};

const STALLED_AFTER: Duration = Duration::from_secs(120);

#[derive(Subcommand, Debug)]
pub enum Verb {
    /// Show whether each node has the key, and the progress of a rotation.
    Show,
    /// Switch to the key on the last line of every node's key file, and wait until the old key opens nothing.
    Rotate {
        /// The old key has leaked: also do what `revoke-links` does, in the same step.
        #[arg(long)]
        leaked: bool,
    },
    /// End all links, baskets and sign-ins of the shop, and open payment links.
    RevokeLinks,
}

pub fn run(client: &Client, verb: Verb) -> anyhow::Result<Output> {
    let (key, advice) = match verb {
        Verb::Show => (client.send(&api::GetMasterKey {})?, ""),
        Verb::Rotate { leaked } if leaked => (
            rotate(client, leaked)?,
            "\nRemove the old key from the nodes' files. If you have a recovery file, download a new one.\n\
             A shop with shop.secrets or ONSALE_SHOP_SECRETS keeps its links until you replace those secrets.",
        ),
        Verb::Rotate { leaked } => (
            rotate(client, leaked)?,
            "\nRemove the old key from the nodes' files, and keep it with the older backups.\n\
             If you have a recovery file, download a new one.\n\
             If it has leaked, also run `onsale ctl master-key revoke-links`.",
        ),
        Verb::RevokeLinks => (
            client.send(&api::RevokeLinks {})?,
            "\nA shop with shop.secrets or ONSALE_SHOP_SECRETS keeps its links until you replace those secrets.",
        ),
    };
    if matches!(verb, Verb::RevokeLinks) && key.retired_key_ids.is_empty() {
        eprintln!("warning: the master key was never rotated. If it has leaked, use `master-key rotate --leaked`");
    }
    let fields = "key_id retired_key_ids is_finished link_revocations";
    let columns = "node_id state new_key_id remaining unread_events file_error";
    let mut output = report(serde_json::to_value(key)?, fields, &[("nodes", columns)]);
    output.table += advice;
    Ok(output)
}

/// Starts a rotation, or resumes waiting for one, until all data keys are *rewrapped*: encrypted with the new master
/// key. Fails if that stops making progress.
fn rotate(client: &Client, leaked: bool) -> anyhow::Result<MasterKey> {
    let mut key = client.send(&api::GetMasterKey {})?;
    for node in &key.nodes {
        if let Some(error) = &node.file_error {
            bail!("node {} cannot read its master key file: {error}", node.node_id);
        }
    }
    let remaining = |key: &MasterKey| key.nodes.iter().map(|node| node.remaining).sum::<u64>();
    if let Some(key_id) = key.nodes.iter().find_map(|node| node.new_key_id.clone()) {
        key = client.send(&api::StartKeyRotation { body: RotateMasterKey { key_id, leaked } })?;
    } else if key.retired_key_ids.is_empty() || remaining(&key) == 0 {
        bail!(
            "no node has a new key, and nothing is left to rewrap. To start a rotation, generate a key with \
             `openssl rand -hex 32`, and add it as the last line of every node's master key file"
        );
    } else if leaked {
        // The rotation that is under way may have been started without the flag.
        key = client.send(&api::RevokeLinks {})?;
    }
    let (mut before, mut changed_at) = (remaining(&key), Instant::now());
    while !key.is_finished {
        ensure!(
            changed_at.elapsed() < STALLED_AFTER,
            "the new key is in use, but the rotation has stalled. It continues once the nodes or events that \
             `onsale ctl master-key show` names are back"
        );
        std::thread::sleep(Duration::from_millis(500));
        key = client.send(&api::GetMasterKey {})?;
        if remaining(&key) != before {
            (before, changed_at) = (remaining(&key), Instant::now());
        }
    }
    Ok(key)
}
