//! A node's first steps: asking a cluster to take it in, and a new cluster's first operator key.

use std::time::Duration;

use anyhow::bail;
use bytes::Bytes;
use cluster::Cluster;
use onsale_admin::Admin;
use onsale_api::problem::Problem;
use onsale_api::requests::Join;
use onsale_auth::key;
use onsale_auth::secret::random;
use onsale_engine::forward::{Forward, Hop};
use proto::log::v1::PutKey;
use proto::log::v1::map_change::Change;
use tokio::time::sleep;

use crate::config::Config;

const LOG_TARGET: &str = "onsale::serve::welcome";

const LOOK_AGAIN: Duration = Duration::from_millis(250);

/// Asks until some node of the cluster has taken this one in. A node that has joined once never asks again, so a
/// removed one stays out. A refusal that time does not change ends the node.
pub async fn join(
    config: &Config,
    address: &str,
    forward: &Forward,
    cluster: &Cluster,
) -> anyhow::Result<()> {
    let node = &config.node;
    let body = serde_json::to_vec(&Join {
        node_id: node.id,
        peer_address: node.peer_address.clone(),
        partner_address: node.partner_address.clone(),
        http_address: node.http_address.clone(),
    })?;
    let token = match config.cluster.secret.is_empty() {
        false => &config.cluster.secret,
        true => &config.http.operator_key,
    };
    let hop = Hop {
        method: "POST".into(),
        path_and_query: "/v1/nodes".into(),
        headers: vec![
            ("authorization".into(), format!("Bearer {token}")),
            ("content-type".into(), "application/json".into()),
        ],
        body: Bytes::from(body),
    };
    while !cluster.has_joined() {
        match forward.send(address, hop.clone()).await {
            Err(failure) => {
                tracing::warn!(target: LOG_TARGET, address, %failure, "cannot reach the cluster to join it; retrying")
            }
            Ok(mut passed) => {
                let mut text = Vec::new();
                while let Some(part) = passed.body.recv().await {
                    text.extend_from_slice(&part);
                }
                let problem = serde_json::from_slice::<Problem>(&text).ok();
                match (passed.status, problem) {
                    (200..=299, _) => return Ok(()),
                    (_, Some(problem)) if problem.retry == "never" => {
                        bail!("cluster.join: {address} refused this node: {problem}")
                    }
                    (status, _) => {
                        tracing::warn!(target: LOG_TARGET, address, status, "the cluster has not accepted this node yet; retrying");
                    }
                }
            }
        }
        sleep(LOOK_AGAIN).await;
    }
    Ok(())
}

/// Waits until a founder belongs to a cluster. If the others run a restored or recovered one, it joins that.
pub async fn found_or_join(
    config: &Config,
    forward: &Forward,
    cluster: &Cluster,
) -> anyhow::Result<()> {
    while !cluster.has_joined() {
        let mut founders = config.cluster.founders.iter();
        if let Some(inviter) = founders.find(|founder| Some(founder.id) == cluster.inviter()) {
            return join(config, &inviter.http_address, forward, cluster).await;
        }
        sleep(LOOK_AGAIN).await;
    }
    Ok(())
}

/// Makes the first operator's key of a new cluster and prints it, this once, with a link into the console at `page`. For the
/// founding node.
pub async fn first_operator(cluster: &Cluster, admin: &Admin, page: &str) {
    let made = match random() {
        Ok(random) => key::make(random),
        Err(error) => {
            return tracing::error!(target: LOG_TARGET, %error, "cannot generate the first operator key");
        }
    };
    let put = PutKey {
        key_id: made.key_id.clone(),
        partner_id: 0,
        salt: made.salt.into(),
        hash: made.hash.into(),
        operator: true,
        access: None,
    };
    let operators = || {
        cluster.ready().then(|| {
            let map = cluster.map();
            let keys = map.keys.values().filter(|key| key.operator);
            keys.map(|key| key.key_id.clone()).collect()
        })
    };
    let store = || async {
        cluster.change_map(Change::PutKey(put.clone())).await?;
        Ok(())
    };
    if store_if_first(&made.key_id, operators, store).await {
        let link = admin.offer_link(made.key_id);
        println!("onsale: operator key (shown once): {}", made.text);
        match link {
            Ok(secret) => println!("onsale: open {page}/#enter={secret}"),
            Err(error) => {
                tracing::warn!(target: LOG_TARGET, %error, "cannot create a sign-in link for the console")
            }
        }
    }
}

/// Stores a key unless another operator has one, and returns whether it is stored. `operators` lists the ids of operators'
/// keys once the node is ready.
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
                    tracing::warn!(target: LOG_TARGET, %error, "cannot store the first operator key yet; retrying")
                }
            },
            // An attempt of unknown outcome may have stored it.
            Some(ids) => return ids.iter().any(|id| id == key_id),
        }
        sleep(LOOK_AGAIN).await;
    }
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_key_whose_answer_was_lost_is_shown_and_no_second_one_is_made() {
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
