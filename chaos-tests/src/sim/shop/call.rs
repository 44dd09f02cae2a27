//! Sends a buyer's writes with retries, classifies their outcomes, and records them in the history.

use std::time::Duration;

use onsale_cluster::types::NodeId;
use rand::RngExt as _;
use rand::rngs::StdRng;
use tokio::time::{sleep, timeout};
use tonic::{Code, Status};
use tonic_types::StatusExt as _;

use super::Shop;
use super::history::{CallRecord, Intent, Outcome, Receipt};
use super::request::Request;
use crate::sim::simulator::SHOP;

/// Extra time for a response after the call's deadline, which the server counts from when it receives the call.
const GRACE: Duration = Duration::from_millis(500);
const ATTEMPTS_MAX: usize = 6;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Transport {
    Unary,
    Session,
}

impl Transport {
    fn name(self) -> &'static str {
        match self {
            Transport::Unary => "alone",
            Transport::Session => "in a session",
        }
    }
}

/// The outcome of one attempt. `Rejected` is the sale's decision, while `Failed` means that the call was not applied
/// and may be retried.
pub(super) enum Attempt {
    Done(Receipt),
    Rejected(String),
    Failed(String),
    Unknown,
}

impl Shop {
    /// Retries a write until it has a definite outcome or runs out of attempts, and records the result.
    pub async fn send(&self, rng: &mut StdRng, sale: u64, hold: u128, intent: Intent) -> Outcome {
        self.send_to(rng, None, sale, hold, intent).await
    }

    /// Like `send`, but sends every attempt to the node `only`, if that is set.
    pub(crate) async fn send_to(
        &self,
        rng: &mut StdRng,
        only: Option<NodeId>,
        sale: u64,
        hold: u128,
        intent: Intent,
    ) -> Outcome {
        let key = match intent {
            // A new hold's ID is its idempotency key.
            Intent::Place { .. } => hold,
            _ => self.key(),
        };
        let sent_ms = self.now_ms();
        // Some buyers never retry.
        let attempts = if rng.random_bool(0.4) { 1 } else { rng.random_range(2..=ATTEMPTS_MAX) };
        let mut may_have_applied = false;
        let mut outcome = Outcome::Failed("not tried".into());
        for attempt in 0..attempts {
            if attempt > 0 {
                sleep(Duration::from_millis(rng.random_range(20..400))).await;
            }
            let node = only.unwrap_or_else(|| self.random_node(rng));
            let transport = self.random_transport(rng);
            let response = self.attempt(transport, node, sale, key, hold, &intent);
            match response.await {
                Attempt::Done(receipt) => {
                    outcome = Outcome::Done(receipt);
                    break;
                }
                // These rejections are not stored under the key, so an earlier attempt may still succeed.
                Attempt::Rejected(reason) if may_have_applied && leaves_no_record(&reason) => {
                    outcome = Outcome::Unknown;
                }
                Attempt::Rejected(reason) => {
                    outcome = Outcome::Rejected(reason);
                    break;
                }
                Attempt::Failed(_) if may_have_applied => outcome = Outcome::Unknown,
                Attempt::Failed(reason) => outcome = Outcome::Failed(reason),
                Attempt::Unknown => {
                    may_have_applied = true;
                    outcome = Outcome::Unknown;
                }
            }
        }
        let call = CallRecord { sale, key, hold, intent, sent_ms, done_ms: self.now_ms(), outcome: outcome.clone() };
        self.inner.trace.event(SHOP, call.intent.name(), format_args!("{sale} {hold:x} {outcome:?}"));
        if let Outcome::Done(receipt) = &outcome {
            self.history().record_revision(sale, receipt.revision);
            let probability = if self.inner.duplicates { 0.3 } else { 0.02 };
            if rng.random_bool(probability) {
                self.repeat(rng, &call, receipt).await;
            }
        }
        self.history().records.push(call);
        outcome
    }

    /// Repeats an acknowledged call, and checks that it gets the same response.
    async fn repeat(&self, rng: &mut StdRng, call: &CallRecord, receipt: &Receipt) {
        let after_ms = self.inner.plan.repeats_after_ms;
        if after_ms > 0 {
            sleep(Duration::from_millis(rng.random_range(0..after_ms))).await;
        }
        let node = self.random_node(rng);
        let transport = self.random_transport(rng);
        let (sale, key, hold) = (call.sale, call.key, call.hold);
        let attempt = self.attempt(transport, node, sale, key, hold, &call.intent);
        let mismatch = match attempt.await {
            // The log index may differ, because it belongs to the entry that produced this response.
            Attempt::Done(second) if second.same_as(receipt) => None,
            Attempt::Done(second) => Some(format!("{second:?}")),
            Attempt::Rejected(reason) => Some(reason),
            Attempt::Failed(_) | Attempt::Unknown => None,
        };
        let mut history = self.history();
        history.duplicates += 1;
        if let Some(mismatch) = mismatch {
            let name = call.intent.name();
            history
                .violations
                .push(format!("sale {sale}: {name} {key:x} was answered {receipt:?} and, repeated, {mismatch}"));
        }
    }

    pub(crate) fn random_node(&self, rng: &mut StdRng) -> NodeId {
        let nodes = self.nodes();
        nodes[rng.random_range(0..nodes.len())]
    }

    pub(super) fn random_transport(&self, rng: &mut StdRng) -> Transport {
        if rng.random_range(0..100) < self.inner.plan.sessions_percent { Transport::Session } else { Transport::Unary }
    }

    async fn attempt(
        &self,
        transport: Transport,
        node: NodeId,
        sale: u64,
        key: u128,
        hold: u128,
        intent: &Intent,
    ) -> Attempt {
        let sent_ms = self.now_ms();
        let min_revision = self.history().revisions.get(&sale).copied().unwrap_or(0);
        let call = Request::new(sale, key, hold, intent, self.inner.plan.hold_ttl_s);
        let response = async {
            match transport {
                Transport::Unary => self.send_unary(node, call).await,
                Transport::Session => self.send_in_session(node, call).await,
            }
        };
        let label = format!("{} {}", intent.name(), transport.name());
        let attempt = match self.call_with_timeout(&label, node, response).await {
            Ok(receipt) => Attempt::Done(receipt),
            Err(status) => {
                self.check_refusal(node, sale, min_revision, &status);
                classify(&status)
            }
        };
        if let Attempt::Rejected(reason) | Attempt::Failed(reason) = &attempt {
            let elapsed_ms = self.now_ms() - sent_ms;
            let name = intent.name();
            self.inner.trace.event(
                SHOP,
                "answer",
                format_args!("n{node} {name} {key:x} {reason} after {elapsed_ms} ms"),
            );
        }
        attempt
    }

    /// Checks that a refusal is not stale: its revision must be at least `min_revision`, the highest one reported
    /// before the call. `QUEUE_REQUIRED` is exempt because it never changes, and `PASS_INVALID` because the sale is not
    /// consulted. `API_KEY_INVALID` is always wrong, since the shop's key is never revoked.
    pub(super) fn check_refusal(&self, node: NodeId, sale: u64, min_revision: u64, status: &Status) {
        let info = status.get_details_error_info();
        let revision = info.and_then(|info| info.metadata.get("revision")?.parse::<u64>().ok());
        let code = reason(status).unwrap_or_default();
        if code == "API_KEY_INVALID" {
            let violation = format!("sale {sale}: n{node} says that the shop's key is not valid");
            self.history().violations.push(violation);
        }
        if let Some(revision) = revision
            && revision < min_revision
            && !matches!(code.as_str(), "QUEUE_REQUIRED" | "PASS_INVALID")
        {
            self.history().violations.push(format!(
                "sale {sale}: n{node} refused a call ({code}) on revision {revision}, {min_revision} was reported earlier"
            ));
        }
    }

    /// Counts a call, applies the client's timeout, and drops the connection after a transport error. A timeout is a
    /// violation once the cluster has healed. `label` names the call in that report.
    pub(crate) async fn call_with_timeout<T>(
        &self,
        label: &str,
        node: NodeId,
        call: impl Future<Output = Result<T, Status>>,
    ) -> Result<T, Status> {
        self.history().calls += 1;
        let limit = self.inner.plan.call_timeout;
        let is_healed = self.is_healed();
        let site_lost_ms = self.history().site_lost_ms;
        let result = timeout(limit + GRACE, call).await;
        if self.history().site_lost_ms != site_lost_ms {
            // A standby site took over during the call, so the response could come from either the old or the new site.
            return Err(Status::cancelled("the shop has changed sites"));
        }
        let result = result.unwrap_or_else(|_| {
            if is_healed {
                let violation = format!("{label} at n{node} has no answer {limit:?} after it was made");
                self.history().violations.push(violation);
            }
            Err(Status::deadline_exceeded("no answer"))
        });
        if let Err(status) = &result
            && status.get_details_error_info().is_none()
        {
            self.inner.connections.disconnect(node);
        }
        result
    }
}

fn leaves_no_record(reason: &str) -> bool {
    matches!(reason, "SOLD_OUT" | "NOT_ON_SALE" | "KEY_EXPIRED" | "QUEUE_REQUIRED" | "PASS_INVALID")
}

pub(super) fn reason(status: &Status) -> Option<String> {
    status.get_details_error_info().map(|info| info.reason)
}

/// Derives a call's outcome from its error. A status without details comes from the transport, and proves nothing.
pub(super) fn classify(status: &Status) -> Attempt {
    let Some(reason) = reason(status) else {
        return Attempt::Unknown;
    };
    match reason.as_str() {
        "UNKNOWN_OUTCOME" => Attempt::Unknown,
        "BAD_REQUEST" | "UNKNOWN_EVENT" | "BUSY" | "NO_LEADER" | "DEADLINE_PASSED" | "SALE_FROZEN" | "FORBIDDEN"
        | "SHUTTING_DOWN" | "RATE_LIMITED" | "API_KEY_MISSING" | "API_KEY_INVALID" | "DISK_FULL" => {
            Attempt::Failed(reason)
        }
        _ if status.code() == Code::Unknown => Attempt::Unknown,
        _ => Attempt::Rejected(reason),
    }
}
