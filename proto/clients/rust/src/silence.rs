//! Ends the attempts on a node that has frozen or dropped off the network, long before their timeout.
//!
//! A node that owes answers and sends none is pinged. It is silent if it ignores the ping while another node answers
//! one. A slow call, a starved client or a fault of the client's own network therefore ends nothing.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use onsale_proto::partner_method::LIST_PASS_KEYS;
use tokio::sync::Notify;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep};

use crate::transport::Transport;

/// Time is counted in ticks, so that a pause of this process counts as only one.
const TICK: Duration = Duration::from_millis(100);
const TICKS_BEFORE_PING: u32 = 3;
const TICKS_AFTER_PING: u32 = 6;
const PING_TIMEOUT: Duration = Duration::from_secs(3);

/// Watches one node until it is dropped.
pub struct Watchdog {
    state: Arc<State>,
    /// `None` if there is no other node to turn to.
    task: Option<JoinHandle<()>>,
}

#[derive(Default)]
struct State {
    attempts: AtomicUsize,
    was_heard: AtomicBool,
    first_attempt: Notify,
    silent: Notify,
}

impl Watchdog {
    pub fn start(all: &[Transport], index: usize) -> Watchdog {
        let (state, mut others) = (Arc::<State>::default(), all.to_vec());
        let node = others.remove(index);
        let task = (!others.is_empty()).then(|| tokio::spawn(state.clone().run(node, others)));
        Watchdog { state, task }
    }

    pub fn mark_heard(&self) {
        self.state.was_heard.store(true, Relaxed);
    }

    /// Returns when the node turns out to be silent. The node owes an answer for as long as this is pending.
    pub async fn until_silent(&self) {
        if self.task.is_none() {
            return std::future::pending().await;
        }
        if self.state.attempts.fetch_add(1, Relaxed) == 0 {
            self.state.first_attempt.notify_one();
        }
        let _attempt = Counted(&self.state.attempts);
        self.state.silent.notified().await;
    }
}

impl Drop for Watchdog {
    fn drop(&mut self) {
        if let Some(task) = &self.task {
            task.abort();
        }
    }
}

struct Counted<'a>(&'a AtomicUsize);

impl Drop for Counted<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Relaxed);
    }
}

impl State {
    async fn run(self: Arc<State>, node: Transport, others: Vec<Transport>) {
        loop {
            if self.attempts.load(Relaxed) == 0 {
                self.first_attempt.notified().await;
            }
            self.was_heard.store(false, Relaxed);
            if !self.stays_quiet(TICKS_BEFORE_PING).await {
                continue;
            }
            let is_silent = async {
                self.stays_quiet(TICKS_AFTER_PING).await && any_responds(&others).await && self.stays_quiet(1).await
            };
            tokio::select! {
                biased;
                // If the connection has failed, so have the attempts.
                _ = responds(&node) => {}
                is_silent = is_silent => if is_silent {
                    self.silent.notify_waiters();
                },
            }
        }
    }

    async fn stays_quiet(&self, ticks: u32) -> bool {
        for _ in 0..ticks {
            sleep(TICK).await;
            if self.was_heard.load(Relaxed) || self.attempts.load(Relaxed) == 0 {
                return false;
            }
        }
        true
    }
}

/// Makes a cheap call that needs no leader and is never shed. A refusal is a response too.
async fn responds(node: &Transport) -> bool {
    let ping = node.unary(LIST_PASS_KEYS, Bytes::new(), Instant::now() + PING_TIMEOUT);
    !ping.await.is_err_and(|failure| failure.is_node_down())
}

async fn any_responds(nodes: &[Transport]) -> bool {
    let mut pings = FuturesUnordered::new();
    for node in nodes {
        pings.push(responds(node));
    }
    while let Some(has_responded) = pings.next().await {
        if has_responded {
            return true;
        }
    }
    false
}
