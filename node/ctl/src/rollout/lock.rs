//! Holds the cluster's lock for rollouts. It expires soon after its holder has died.
//!
//! A renewal may fail while nodes restart. That is safe, because each restart needs a renewal that has just succeeded.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use anyhow::anyhow;
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests::LockRollout;
use onsale_api::responses::NodeList;
use onsale_auth::secret::random;

use crate::api;
use crate::client::Client;

const TTL_S: u32 = 45;
const RENEWAL_INTERVAL: Duration = Duration::from_secs(15);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a request is repeated, which covers an election.
const RETRY_TIME: Duration = Duration::from_secs(5);
const RETRY_INTERVAL: Duration = Duration::from_millis(250);

/// Dropping it releases the lock.
pub(super) struct Lock {
    holder: Holder,
    /// The thread ends when the sender is dropped.
    renewals: Option<(mpsc::Sender<()>, JoinHandle<()>)>,
}

#[derive(Clone)]
struct Holder {
    /// One for each node, because any of them may be restarting.
    clients: Vec<Client>,
    id: String,
}

impl Lock {
    pub fn take(client: &Client) -> anyhow::Result<Lock> {
        let NodeList { nodes, .. } = client.send(&api::ListNodes {})?;
        let client = client.with_timeout(REQUEST_TIMEOUT);
        let mut clients = Vec::from_iter(nodes.iter().map(|node| client.for_address(&node.http_address)));
        clients.insert(0, client);
        let holder = Holder { clients, id: format!("{:016x}", u64::from_le_bytes(random()?)) };
        holder.lock(TTL_S)?;
        let (stop, stopped) = mpsc::channel();
        let renewer = holder.clone();
        let thread = thread::Builder::new().spawn(move || {
            while stopped.recv_timeout(RENEWAL_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                renewer.lock(TTL_S).ok();
            }
        })?;
        Ok(Lock { holder, renewals: Some((stop, thread)) })
    }

    pub fn renew(&self) -> anyhow::Result<()> {
        self.holder.lock(TTL_S)
    }
}

impl Drop for Lock {
    fn drop(&mut self) {
        if let Some((stop, thread)) = self.renewals.take() {
            drop(stop);
            thread.join().ok();
        }
        // A TTL of 0 releases the lock. If this fails, it expires.
        self.holder.lock(0).ok();
    }
}

impl Holder {
    fn lock(&self, ttl_s: u32) -> anyhow::Result<()> {
        let user = std::env::var("USER").unwrap_or_default();
        let holder = format!("{user:.32} process {}", std::process::id()).trim().to_owned();
        let request = api::SetRolloutLock { body: LockRollout { id: self.id.clone(), holder, ttl_s } };
        let (deadline, mut last_error) = (Instant::now() + RETRY_TIME, anyhow!("no node responds"));
        while Instant::now() < deadline {
            for client in &self.clients {
                match client.execute(&request) {
                    Ok(()) => return Ok(()),
                    Err(error) if error.downcast_ref::<Problem>().is_some_and(|it| it.is(Reason::Conflict)) => {
                        return Err(error);
                    }
                    Err(error) => last_error = error,
                }
            }
            thread::sleep(RETRY_INTERVAL);
        }
        Err(last_error.context("cannot take the lock for rollouts"))
    }
}
