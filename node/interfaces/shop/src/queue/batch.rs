//! Batches the joins and status reads of many waiting-room visitors into few calls. Each queue has at most one call in
//! flight.
//!
//! An `api::Place` is a visitor's status and position.

use std::collections::HashMap;
use std::sync::Mutex;

use onsale_units::lock;
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use crate::prelude::*;

const BATCH_MAX: usize = 1_000;
const WAITING_MAX: usize = 10_000;
/// The least time between the starts of two calls for visitors who poll.
const POLL_PAUSE: Duration = Duration::from_millis(25);
const BATCH_TIMEOUT: Duration = Duration::from_secs(5);
/// After a batch of this many joins, the next one waits for more, because each batch costs the nodes a Raft round.
const CROWD_MIN: usize = 4;
const GATHER_STEP: Duration = Duration::from_millis(5);
const GATHER_MAX: Duration = Duration::from_millis(40);

/// A request `Q`, and the channel for its response `A`.
type Job<Q, A> = (Q, oneshot::Sender<Result<A, Refusal>>);
/// An event, and the pause between its calls.
type Key = (u64, Duration);

/// The waiting requests. A key is present while a task works on it.
struct Queues<Q, A>(Mutex<HashMap<Key, Vec<Job<Q, A>>>>);

impl<Q, A> Default for Queues<Q, A> {
    fn default() -> Self {
        Queues(Mutex::default())
    }
}

impl<Q, A> Queues<Q, A> {
    /// Queues a job. Returns whether the queue is new, in which case the caller must spawn the task that drains it.
    fn push(&self, key: Key, job: Job<Q, A>) -> Result<bool, Refusal> {
        let mut queues = lock(&self.0);
        let is_first = !queues.contains_key(&key);
        let queue = queues.entry(key).or_default();
        if queue.len() >= WAITING_MAX {
            return Err(Refusal::new("BUSY"));
        }
        queue.push(job);
        Ok(is_first)
    }

    fn waiting(&self, key: Key) -> usize {
        let queues = lock(&self.0);
        queues.get(&key).map_or(0, Vec::len)
    }

    /// Waits while jobs keep arriving, until they fill a batch or `GATHER_MAX` has passed.
    async fn gather(&self, key: Key) {
        let (end, mut count) = (Instant::now() + GATHER_MAX, self.waiting(key));
        while count < BATCH_MAX && Instant::now() < end {
            sleep(GATHER_STEP).await;
            let earlier = std::mem::replace(&mut count, self.waiting(key));
            if count == earlier {
                break;
            }
        }
    }

    /// Returns the next batch, or `None` if the task has to end.
    fn take(&self, key: Key) -> Option<Vec<Job<Q, A>>> {
        let mut queues = lock(&self.0);
        let queue = queues.get_mut(&key)?;
        queue.retain(|(_, reply)| !reply.is_closed());
        if queue.is_empty() {
            queues.remove(&key);
            return None;
        }
        Some(queue.drain(..queue.len().min(BATCH_MAX)).collect())
    }
}

pub async fn status(shop: &Shop, event_id: u64, visitor: Bytes) -> Result<api::Place, Refusal> {
    read(shop, (event_id, POLL_PAUSE), visitor).await
}

async fn read(shop: &Shop, key: Key, visitor: Bytes) -> Result<api::Place, Refusal> {
    let queues = shop.state::<Queues<Bytes, api::Place>>();
    let (reply, response) = oneshot::channel();
    if queues.push(key, (visitor, reply))? {
        let (client, (event_id, pause)) = (shop.clone(), key);
        shop.spawn(async move {
            while let Some(jobs) = queues.take(key) {
                let (visitors, replies): (Vec<_>, Vec<_>) = jobs.into_iter().unzip();
                // A replica that lags would report the old place of a visitor who has joined again.
                let request = api::StatusManyRequest { event_id, visitors, linearizable: true };
                let next_at = Instant::now() + pause;
                let result = client.call(request).await;
                for (at, reply) in replies.into_iter().enumerate() {
                    let place = result.as_ref().map(|read| read.places.get(at).copied().unwrap_or_default());
                    _ = reply.send(place.map_err(Refusal::clone));
                }
                if Instant::now() < next_at {
                    sleep_until(next_at).await;
                }
            }
        });
    }
    response.await.unwrap_or_else(|_| Err(Refusal::new("BUSY")))
}

pub async fn join(shop: &Shop, request: &api::JoinRequest) -> Result<api::Place, Refusal> {
    let event_id = request.event_id;
    let key = (event_id, Duration::ZERO);
    let (reply, response) = oneshot::channel();
    let queues = shop.state::<Queues<api::JoinRequest, api::Place>>();
    // Some joins cannot be batched: `JoinBatch` takes neither holders' names nor `rejoin`, and verifying a CAPTCHA
    // would delay the whole batch. Dropping `reply` selects the unary call below.
    if request.rejoin || !request.holders.is_empty() || !request.captcha_token.is_empty() {
        drop(reply);
    } else if queues.push(key, (request.clone(), reply))? {
        let client = shop.clone();
        shop.spawn(async move {
            while let Some(jobs) = queues.take(key) {
                let is_crowd = jobs.len() >= CROWD_MIN;
                _ = timeout(BATCH_TIMEOUT, join_all(&client, event_id, jobs)).await;
                if is_crowd {
                    queues.gather(key).await;
                }
            }
        });
    }
    if let Ok(outcome) = response.await {
        return outcome;
    }
    // The join was not batched, its batch failed, or the node is of release 0.3.
    shop.call(request.clone()).await?;
    read(shop, key, request.visitor.clone()).await
}

/// Replies to the joins that the engine decides, and drops the others.
async fn join_all(shop: &Shop, event_id: u64, jobs: Vec<Job<api::JoinRequest, api::Place>>) {
    let (joins, replies): (Vec<_>, Vec<_>) = jobs.into_iter().unzip();
    let response = shop.call(api::JoinBatchRequest { event_id, joins }).await;
    for (reply, result) in replies.into_iter().zip(response.unwrap_or_default().results) {
        let refusal =
            Refusal { reason: result.reason, message: result.message, metadata: result.metadata, ..Refusal::default() };
        _ = reply.send(match result.place {
            Some(place) => Ok(place),
            // Repeating these would only add to the load.
            None if refusal.is("BUSY") || refusal.is("RATE_LIMITED") => Err(Refusal::new("BUSY")),
            // Only the error of a unary call names the invalid fields.
            None if refusal.is_unavailable() || refusal.is("BAD_REQUEST") => continue,
            None => Err(refusal),
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn batch_waits_only_while_it_grows_and_has_room() {
        for (arrivals, expected) in [(0, GATHER_STEP), (1, GATHER_MAX), (BATCH_MAX, Duration::ZERO)] {
            let (queues, key) = (Queues::<(), ()>::default(), (1, Duration::ZERO));
            let start = Instant::now();
            let arrive = async {
                for _ in 0..100 {
                    for _ in 0..arrivals {
                        _ = queues.push(key, ((), oneshot::channel().0));
                    }
                    sleep(GATHER_STEP / 2).await;
                }
            };
            tokio::select! {
                biased;
                () = arrive => {}
                () = queues.gather(key) => {}
            }
            assert!((expected..expected + GATHER_STEP).contains(&start.elapsed()));
        }
    }

    #[test]
    fn queue_is_bounded_and_has_one_task() {
        let (queues, key) = (Queues::<(), ()>::default(), (1, POLL_PAUSE));
        let mut waiting = Vec::new();
        let mut push = || {
            let (reply, response) = oneshot::channel();
            waiting.push(response);
            queues.push(key, ((), reply)).ok()
        };
        assert_eq!(push(), Some(true));
        assert!((1..WAITING_MAX).all(|_| push() == Some(false)));
        assert_eq!(push(), None);
        assert_eq!(std::iter::from_fn(|| queues.take(key)).count(), WAITING_MAX / BATCH_MAX);
        assert_eq!(push(), Some(true));
    }
}
