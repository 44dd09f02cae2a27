//! Writes buyers' revoked tokens to the cluster map in batches.
//!
//! A crowd signs in before an on-sale, and each change of the map makes open streams check their keys again. A node
//! therefore makes only a few changes a second, however many buyers wait.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use onsale_cluster::Cluster;
use onsale_log::v1::map_change::Change;
use onsale_log::v1::{RevokeTokens, TokenRevocation};
use onsale_map::{Map, TokenId, TokenScope};
use onsale_units::lock;
use tokio::time::{Instant, sleep_until};

const WRITE_EVERY: Duration = Duration::from_millis(250);
const WAITING_MAX: usize = 2_000;

#[derive(Default)]
pub struct Revocations {
    waiting: Mutex<Waiting>,
    /// When the last write began. The caller that holds the lock writes for all.
    last_write: tokio::sync::Mutex<Option<Instant>>,
}

#[derive(Default)]
struct Waiting {
    by_number: BTreeMap<u64, TokenRevocation>,
    next_number: u64,
}

pub enum NotRevoked {
    Busy,
    /// The token may have been revoked.
    NoLeader,
}

impl Revocations {
    /// Revokes a token, and returns whether this `claim` was the first to do so.
    pub async fn revoke(
        &self,
        cluster: &Cluster,
        scope: TokenScope,
        id: TokenId,
        expires_at_ms: u64,
        claim: u64,
    ) -> Result<bool, NotRevoked> {
        let is_first = |map: &Map| map.revoked_tokens.claim(scope, id) == Some(claim);
        let _queued = self.enqueue(scope.revocation(id, expires_at_ms, claim))?;
        let mut last_write = self.last_write.lock().await;
        if cluster.map().revoked_tokens.contains(scope, id) {
            return Ok(is_first(&cluster.map()));
        }
        if let Some(last) = *last_write {
            sleep_until(last + WRITE_EVERY).await;
        }
        *last_write = Some(Instant::now());
        let revocations = lock(&self.waiting).by_number.values().copied().collect();
        let change = Change::RevokeTokens(RevokeTokens { now_ms: cluster.clock().confirmed_ms(), revocations });
        let map = cluster.change_map(change).await.map_err(|_| NotRevoked::NoLeader)?;
        Ok(is_first(&map))
    }

    fn enqueue(&self, revocation: TokenRevocation) -> Result<QueueEntry<'_>, NotRevoked> {
        let mut waiting = lock(&self.waiting);
        if waiting.by_number.len() >= WAITING_MAX {
            return Err(NotRevoked::Busy);
        }
        let number = waiting.next_number;
        waiting.next_number += 1;
        waiting.by_number.insert(number, revocation);
        Ok(QueueEntry { queue: self, number })
    }
}

/// Leaves the queue when its caller finishes or is cancelled.
struct QueueEntry<'a> {
    queue: &'a Revocations,
    number: u64,
}

impl Drop for QueueEntry<'_> {
    fn drop(&mut self) {
        lock(&self.queue.waiting).by_number.remove(&self.number);
    }
}
