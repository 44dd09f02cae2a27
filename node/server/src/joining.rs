//! Bootstraps a node: joins an existing cluster, or creates the first operator key of a new one.

use std::fs;
use std::io::{IsTerminal as _, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, bail};
use bytes::Bytes;
use onsale_api::problem::Problem;
use onsale_api::requests::Join;
use onsale_auth::key;
use onsale_auth::secret::random;
use onsale_cluster::Cluster;
use onsale_engine::forward::{ForwardedRequest, HttpForwarder};
use onsale_log::v1::PutKey;
use onsale_log::v1::map_change::Change;
use onsale_platform::Subjects;
use tokio::time::sleep;

use crate::config::Config;

/// The file in the data directory that has the first operator key.
pub(crate) const FIRST_KEY_FILE: &str = "first-key";
const RETRY_INTERVAL: Duration = Duration::from_millis(250);

/// Sends join requests to `address` until the cluster accepts this node, or rejects it permanently. A node that has
/// ever joined sends none, so a removed node cannot rejoin.
///
/// After a restore in place, it also asks the restored node, because the one at `address` may be gone or empty too.
pub async fn join(config: &Config, address: &str, forward: &HttpForwarder, cluster: &Cluster) -> anyhow::Result<()> {
    let node = &config.node;
    let restored = onsale_backup::in_place::restored_node(&node.data_dir);
    let addresses = Vec::from_iter(restored.as_deref().into_iter().chain([address]));
    let body = serde_json::to_vec(&Join {
        node_id: node.id,
        peer_address: node.peer_address.clone(),
        partner_address: node.partner_address.clone(),
        http_address: node.http_address.clone(),
    })?;
    let token = if config.cluster.secret.is_empty() { &config.http.operator_key } else { &config.cluster.secret };
    let request = ForwardedRequest {
        method: "POST".into(),
        path_and_query: "/v1/nodes".into(),
        headers: vec![
            ("authorization".into(), format!("Bearer {token}")),
            ("content-type".into(), "application/json".into()),
        ],
        body: Bytes::from(body),
    };
    for &address in addresses.iter().cycle() {
        if cluster.has_joined() {
            break;
        }
        match forward.send(address, request.clone()).await {
            Err(failure) => {
                tracing::warn!(address, %failure, "cannot reach the cluster to join it; retrying")
            }
            Ok(mut response) => {
                let mut text = Vec::new();
                while let Some(part) = response.body.recv().await {
                    text.extend_from_slice(&part);
                }
                let problem = serde_json::from_slice::<Problem>(&text).ok();
                match (response.status, problem) {
                    (200..=299, _) => return Ok(()),
                    (_, Some(problem)) if problem.retry == "never" => {
                        bail!("cluster.join: {address} refused this node: {problem}")
                    }
                    (status, _) => {
                        tracing::warn!(address, status, "the cluster has not accepted this node yet; retrying");
                    }
                }
            }
        }
        sleep(RETRY_INTERVAL).await;
    }
    Ok(())
}

/// Waits until this *founder*, one of the configured initial nodes, belongs to a cluster. If another founder (the
/// *inviter*) already runs a restored or recovered cluster, this node joins that one.
pub(crate) async fn found_or_join(config: &Config, forward: &HttpForwarder, cluster: &Cluster) -> anyhow::Result<()> {
    while !cluster.has_joined() {
        if let Some(inviter) = config.cluster.founders.iter().find(|founder| Some(founder.id) == cluster.inviter()) {
            return join(config, &inviter.http_address, forward, cluster).await;
        }
        sleep(RETRY_INTERVAL).await;
    }
    Ok(())
}

/// Creates a new cluster's first operator key, with a sign-in link for the console. Only the founding node calls this.
///
/// Output that is not a terminal ends up in a log, so the key then goes to a private file.
pub(crate) async fn create_first_key(config: &Config, cluster: &Cluster, admin: &Subjects, url: &str) {
    let (is_terminal, data_dir) = (std::io::stdout().is_terminal(), &config.node.data_dir);
    let new_key = match random() {
        Ok(random) => key::make(random),
        Err(error) => {
            return tracing::error!(%error, "cannot generate the first operator key");
        }
    };
    let put = PutKey {
        key_id: new_key.key_id.clone(),
        partner_id: 0,
        salt: new_key.salt.into(),
        hash: new_key.hash.into(),
        operator: true,
        access: None,
    };
    let operators = || {
        cluster.ready().then(|| {
            let map = cluster.map();
            map.keys.values().filter(|key| key.operator).map(|key| key.key_id.clone()).collect()
        })
    };
    let store = || async {
        if !is_terminal {
            write_first_key(data_dir, &new_key.text)?;
        }
        cluster.change_map(Change::PutKey(put.clone())).await?;
        Ok(())
    };
    if store_if_first(&new_key.key_id, operators, store).await {
        // A reader of the log could use the link before the operator does, unless only this machine can open it.
        let link = (is_terminal || config.has_local_console()).then(|| admin.team.offer_link(new_key.key_id));
        if is_terminal {
            println!("onsale: operator key (shown once): {}", new_key.text);
        } else {
            println!("onsale: to see the operator key, run: onsale first-key {}", data_dir.display());
        }
        match link {
            None => {}
            Some(Ok(secret)) => println!("onsale: open {url}/#enter={secret}"),
            Some(Err(error)) => {
                tracing::warn!(%error, "cannot create a sign-in link for the console")
            }
        }
    }
}

/// Stores the key where only the node's user can read it.
fn write_first_key(data_dir: &Path, key: &str) -> anyhow::Result<()> {
    let path = data_dir.join(FIRST_KEY_FILE);
    let write = || {
        let mut file = fs::OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(&path)?;
        writeln!(file, "{key}")?;
        file.sync_all()?;
        fs::File::open(data_dir)?.sync_all()
    };
    write().with_context(|| format!("cannot write {}", path.display()))
}

/// Stores a key unless an operator key already exists, and returns whether this key is stored. `operators` returns the
/// IDs of all operator keys, or `None` while the node is not ready.
async fn store_if_first<Stored: Future<Output = anyhow::Result<()>>>(
    key_id: &str,
    operators: impl Fn() -> Option<Vec<String>>,
    store: impl Fn() -> Stored,
) -> bool {
    loop {
        match operators() {
            None => {}
            Some(ids) if ids.is_empty() => match store().await {
                Ok(()) => return true,
                Err(error) => {
                    tracing::warn!(%error, "cannot store the first operator key yet; retrying")
                }
            },
            // An earlier attempt may have succeeded although it returned an error.
            Some(ids) => return ids.iter().any(|id| id == key_id),
        }
        sleep(RETRY_INTERVAL).await;
    }
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn first_key_is_stored_once_despite_a_lost_response() {
        let stored = RefCell::new(Vec::new());
        let operators = || Some(stored.borrow().clone());
        let store = || async {
            stored.borrow_mut().push("first".to_owned());
            bail!("the outcome is unknown")
        };
        assert!(store_if_first("first", operators, store).await);
        assert!(!store_if_first("second", operators, store).await);
        assert_eq!(*stored.borrow(), ["first"]);
    }
}
