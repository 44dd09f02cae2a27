//! Repeats the attempts of a call until one has a definite result or the time is up. All kinds of call share this loop.

use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use bytes::Bytes;
use onsale_proto::partner_method as rpc;
use tokio::time::{Instant, sleep, timeout_at};
use tonic::{Status, Streaming};

use crate::api::SessionDone;
use crate::error::{Error, Failure};
use crate::keys::Keys;
use crate::nodes::{Choice, Nodes};
use crate::packed::Batchable;
use crate::transport::{Attempt, Requests};

const BACKOFF_MIN: Duration = Duration::from_millis(20);
const BACKOFF_MAX: Duration = Duration::from_millis(500);
/// No retry starts with less time left, because its timeout would only make the outcome unknown.
const ATTEMPT_MIN: Duration = Duration::from_millis(100);
/// How often a generated key is replaced after the event has refused its timestamp.
const NEW_KEYS_MAX: u32 = 3;

/// Counters of a client and its clones.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Stats {
    /// Attempts after the first of their call.
    pub retries: u64,
    /// Attempts with an unknown outcome.
    pub unknown: u64,
    /// How often a healthy node has failed.
    pub failovers: u64,
}

/// A request of any type.
pub trait Request: Send + Sync {
    fn encoded(&self) -> Bytes;

    fn key(&mut self) -> Option<&mut Bytes> {
        None
    }

    fn batchable(&self) -> Option<&dyn Batchable> {
        None
    }
}

impl Request for Bytes {
    fn encoded(&self) -> Bytes {
        self.clone()
    }
}

pub enum Reply {
    Unary(Bytes),
    Batched(SessionDone),
    Stream(Box<Streaming<Bytes>>, Choice),
}

/// What the clones of a client share.
pub struct Retrier {
    pub nodes: Arc<Nodes>,
    pub keys: Arc<Keys>,
    pub attempt_timeout: Duration,
    pub is_batching: bool,
    pub is_multiplexing: bool,
    pub is_round_robin: bool,
    pub retry_if: fn(&Error) -> bool,
    pub retries: AtomicU64,
    pub unknown: AtomicU64,
}

/// The progress of one call.
struct Call {
    method: usize,
    deadline: Instant,
    is_batched: bool,
    /// The event, if the next attempt goes to its leader on the shared stream. Only the first one does.
    multiplexed_for: Option<u64>,
    /// The number of keys that the client has generated for it.
    new_keys: u32,
    /// Whether any attempt so far may have taken effect.
    is_uncertain: bool,
    /// A call leaves a silent node only once, because a long response on a slow link can hold up the ping.
    has_met_silence: bool,
    timeouts: usize,
    /// From this time, a failure of the current attempt counts as a timeout. A node gives up before its caller.
    late_at: Instant,
    backoff: Duration,
}

impl Call {
    fn new(method: usize, deadline: Instant) -> Call {
        Call {
            method,
            deadline,
            is_batched: false,
            multiplexed_for: None,
            new_keys: 0,
            is_uncertain: false,
            has_met_silence: false,
            timeouts: 0,
            late_at: deadline,
            backoff: BACKOFF_MIN,
        }
    }
}

impl Retrier {
    pub async fn run(&self, method: usize, request: &mut dyn Request, timeout: Duration) -> Result<Reply, Error> {
        let mut now = Instant::now();
        let mut call = Call::new(method, now + timeout);
        call.is_batched = self.is_batching && request.batchable().is_some();
        if self.is_multiplexing && !call.is_batched && onsale_proto::multiplex::carries(method) {
            call.multiplexed_for = Some(onsale_proto::multiplex::event_id(&request.encoded()));
        }
        loop {
            let (choice, until) = self.plan(&mut call, now);
            let watchdog = &self.nodes.all[choice.index].watchdog;
            let result = tokio::select! {
                biased;
                result = self.attempt(&mut call, request, choice, now, until) => result,
                () = watchdog.until_silent(), if !call.has_met_silence => {
                    call.has_met_silence = true;
                    // A request without its key was still waiting for the cluster's time.
                    let is_unsent = request.key().is_some_and(|key| key.is_empty());
                    Err(if is_unsent { Failure::timeout().unsent() } else { Failure::timeout() })
                }
            };
            let failure = match result {
                Ok(reply) => {
                    self.nodes.observe(choice, None);
                    return Ok(reply);
                }
                Err(failure) => failure,
            };
            let delay = self.delay_or_error(&mut call, request, choice, failure)?;
            self.retries.fetch_add(1, Relaxed);
            Box::pin(sleep(delay)).await;
            now = Instant::now();
        }
    }

    /// Like `run`, for attempts that the caller makes on the node with a given index.
    pub async fn run_with<T, F>(&self, send: impl Fn(usize) -> F, timeout: Duration) -> Result<T, Status>
    where
        F: Future<Output = Result<T, Status>>,
    {
        // The rpc is unknown, so it is treated as a command.
        let mut call = Call::new(rpc::CONFIRM_HOLD, Instant::now() + timeout);
        loop {
            let (choice, until) = self.plan(&mut call, Instant::now());
            let watchdog = &self.nodes.all[choice.index].watchdog;
            let answer = tokio::select! {
                biased;
                result = timeout_at(until, send(choice.index)) => result.ok(),
                () = watchdog.until_silent(), if !call.has_met_silence => {
                    call.has_met_silence = true;
                    None
                }
            };
            let status = match answer {
                Some(Ok(response)) => {
                    self.nodes.observe(choice, None);
                    return Ok(response);
                }
                Some(Err(status)) => status,
                None => Status::deadline_exceeded(Failure::timeout().message),
            };
            let failure = Failure::from_status(status.clone());
            let delay = self.delay_or_error(&mut call, &mut Bytes::new(), choice, failure).map_err(|_| status)?;
            self.retries.fetch_add(1, Relaxed);
            sleep(delay).await;
        }
    }

    /// Chooses the node and the end of the next attempt.
    fn plan(&self, call: &mut Call, now: Instant) -> (Choice, Instant) {
        // These rpcs wait for outside systems, or visit many events.
        let limit_min = Duration::from_secs(match call.method {
            rpc::TEST_WEBHOOK => 15,
            rpc::ERASE_SUBJECT | rpc::EXPORT_SUBJECT | rpc::GET_STATEMENT | rpc::SEND_LINK => 6,
            // A healthy node waits up to five seconds for a group before it sends the first page.
            rpc::WATCH_FEED => 6,
            _ => 0,
        });
        // If every node has timed out, the call itself may be slow, so it gets more time.
        let rounds = (call.timeouts / self.nodes.all.len()).min(4);
        let limit = limit_min.max(self.attempt_timeout * (1u32 << rounds));
        call.late_at = now + limit * 3 / 4;
        let leader = call.multiplexed_for.and_then(|id| self.nodes.leader(id));
        let is_sticky = call.is_batched || !self.is_round_robin;
        let choice = leader.unwrap_or_else(|| self.nodes.choose(is_sticky));
        (choice, call.deadline.min(now + limit))
    }

    /// The rare paths are boxed, which keeps the future of a batched call small.
    async fn attempt(
        &self,
        call: &mut Call,
        request: &mut dyn Request,
        choice: Choice,
        mut now: Instant,
        until: Instant,
    ) -> Attempt<Reply> {
        let node = &self.nodes.all[choice.index];
        if let Some(key) = request.key().filter(|key| key.is_empty()) {
            if !self.keys.is_synchronised() {
                Box::pin(node.synchronise(until)).await?;
                now = Instant::now();
            }
            *key = self.keys.generate(now);
            call.new_keys += 1;
        }
        if let Some(batchable) = request.batchable().filter(|_| call.is_batched) {
            match node.session.call(batchable, until).await? {
                Some(done) => return Ok(Reply::Batched(done)),
                None => call.is_batched = false,
            }
        }
        let (method, message) = (call.method, request.encoded());
        if let Some(event_id) = call.multiplexed_for.take() {
            let (leaders, multiplexer) = (&self.nodes.leaders, &node.multiplexer);
            let learn = |is_leader| leaders.observe(event_id, choice.index, is_leader);
            let attempt = multiplexer.call(&node.transport, method, message, until, learn);
            return Box::pin(attempt).await.map(Reply::Unary);
        }
        if onsale_proto::PARTNER_METHODS[method].is_stream {
            let opening = node.transport.open(method, tonic::Request::new(Requests::one(message)), until);
            return Ok(Reply::Stream(Box::new(opening.await?), choice));
        }
        node.transport.unary(method, message, until).await.map(Reply::Unary)
    }

    /// Returns the delay before the next attempt, or the call's error if there will be none.
    fn delay_or_error(
        &self,
        call: &mut Call,
        request: &mut dyn Request,
        choice: Choice,
        mut failure: Box<Failure>,
    ) -> Result<Duration, Error> {
        let is_node_at_fault = self.nodes.observe(choice, Some(&failure));
        call.timeouts += usize::from(Instant::now() >= call.late_at);
        if failure.may_have_effect() && !is_read(call.method) {
            call.is_uncertain = true;
            self.unknown.fetch_add(1, Relaxed);
        }
        let left = call.deadline.saturating_duration_since(Instant::now() + ATTEMPT_MIN);
        if let Some(key) = request.key() {
            // Replace a key whose timestamp was refused, if it was generated here and no attempt may have used it.
            let may_replace = !call.is_uncertain && (1..=NEW_KEYS_MAX).contains(&call.new_keys);
            if failure.blames_clock() && may_replace && !left.is_zero() {
                key.clear();
                // Only a unary response has the time.
                call.is_batched = false;
                return Ok(BACKOFF_MIN);
            }
            failure.idempotency_key = key.clone();
        }
        // The caller may have used its own key before, and the event no longer knows.
        call.is_uncertain |= failure.reason == "KEY_EXPIRED" && call.new_keys == 0 && !is_read(call.method);
        let may_have_effect = call.is_uncertain && !settles(call.method, &failure);
        if let Some(address) = &self.nodes.all[choice.index].transport.address {
            failure.name_address(address);
        }
        let error = Error::new(failure, may_have_effect);

        // The node's advised delay allows for an election, but a leadership transfer takes much less time.
        let may_be_transfer = self.is_multiplexing && error.reason == "NO_LEADER" && call.backoff < BACKOFF_MAX;
        // A failing node's advice does not apply to a healthy one.
        let advised =
            error.retry_after.filter(|_| !may_be_transfer).filter(|_| !(is_node_at_fault && self.nodes.has_healthy()));
        let delay = advised.unwrap_or_default().max(call.backoff / 2);
        let delay = delay.saturating_add(call.backoff.mul_f64(self.keys.jitter() / 2.0));
        call.backoff = BACKOFF_MAX.min(call.backoff * 2);
        if error.is_transient() && delay < left && (self.retry_if)(&error) { Ok(delay) } else { Err(error) }
    }
}

/// Returns whether a failure shows that the call's earlier attempts had no effect either.
///
/// An attempt that is delayed in a hung node can still succeed, unless the rejection is permanent or the event
/// remembers it under the key. It remembers none under a reference, and may forget those in the second arm below,
/// which a leader can give without a log entry. That risk is accepted only for a hold, which expires.
fn settles(method: usize, failure: &Failure) -> bool {
    let cannot_succeed_later = match &*failure.reason {
        "HOLD_CONFIRMED" | "HOLD_EXPIRED" | "HOLD_RELEASED" | "KEY_REUSED" | "ORDER_CANCELLED" => true,
        "NOT_ENOUGH_ADJACENT" | "NOT_ON_SALE" | "SEAT_BLOCKED" | "SEAT_TAKEN" | "SOLD_OUT" => false,
        _ => !failure.idempotency_key.is_empty(),
    };
    failure.is_decision() && (cannot_succeed_later || method == rpc::PLACE_HOLD)
}

pub fn is_read(method: usize) -> bool {
    let verb = onsale_proto::PARTNER_METHODS[method].label.split('_').next();
    matches!(
        verb.unwrap_or_default(),
        "check"
            | "export"
            | "find"
            | "get"
            | "list"
            | "probe"
            | "proof"
            | "quote"
            | "read"
            | "search"
            | "status"
            | "watch"
    )
}

#[cfg(test)]
mod tests {
    use onsale_proto::partner_method::{BUY_TICKETS, CONFIRM_HOLD, PLACE_HOLD};

    use super::*;

    #[test]
    fn unknown_attempt_is_settled_only_by_a_lasting_decision() {
        for (method, key, reason, log_index, expected) in [
            (CONFIRM_HOLD, "key", "PAYMENT_OPEN", "7", true),
            (CONFIRM_HOLD, "", "PAYMENT_OPEN", "7", false),
            (CONFIRM_HOLD, "", "HOLD_EXPIRED", "7", true),
            (CONFIRM_HOLD, "key", "KEY_EXPIRED", "7", false),
            (PLACE_HOLD, "key", "PASS_INVALID", "0", false),
            (PLACE_HOLD, "key", "SOLD_OUT", "7", true),
            (BUY_TICKETS, "key", "SOLD_OUT", "7", false),
        ] {
            let mut failure = Failure::new(reason, "");
            failure.idempotency_key = key.into();
            failure.metadata.insert("log_index".into(), log_index.into());
            assert_eq!(settles(method, &failure), expected, "{failure:?}");
        }
    }
}
