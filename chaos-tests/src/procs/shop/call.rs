//! Sends a buyer's request, retries it as necessary, and records each attempt with its outcome.
//!
//! The records are for the history checker. In them, `asked` is the seats that a hold requested, `Seen` is the result
//! of a read, and a `Run` is a section, a first seat and a number of seats.

use std::time::{Duration, Instant};

use bytes::Bytes;
use onsale_proto::channel::v1 as pb;
use onsale_proto::channel::v1::sales_service_client::SalesServiceClient;
use onsale_proto::channel::v1::seats_service_client::SeatsServiceClient;
use onsale_tools::audit::OrderView;
use onsale_tools::load::{self, Line, unary};
use rand::RngExt as _;
use rand::rngs::StdRng;
use tonic::Status;
use tonic_types::StatusExt as _;

use super::ShopContext;
use crate::history::record::{Call, Done, Id, Op, Outcome, Reason, Rejected, Run, SeatView};
use crate::response::{self, Failure, classify, reason};

/// A write to a sale. All its attempts use the same idempotency key.
#[derive(Clone, Debug)]
pub(crate) struct WriteRequest {
    pub sale: u64,
    pub client: u32,
    pub key: u128,
    pub call: Call,
    /// The lines of a new hold. Empty for other calls.
    pub lines: Vec<Line>,
    /// The seats, if the caller knows them: either its own choice, or those of the existing hold.
    pub seats: Option<Vec<Run>>,
    pub ttl_s: u32,
}

/// The outcome of a request after all its attempts.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum FinalOutcome {
    Done(Done),
    Rejected(Reason),
    /// The request certainly had no effect.
    Failed,
    /// The request may have taken effect, or may still do so.
    Unknown,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct RetryPolicy {
    /// The timeout of one attempt.
    pub timeout: Duration,
    pub pause_max: Duration,
}

impl RetryPolicy {
    pub(crate) const BUYER: RetryPolicy =
        RetryPolicy { timeout: Duration::from_millis(1_000), pause_max: Duration::from_millis(60) };
}

/// Extra time for a response after the call's deadline, which the server counts from when it receives the call.
const GRACE: Duration = Duration::from_millis(200);
/// Rejections that the sale may return without storing them under the idempotency key.
const UNRECORDED_REJECTIONS: [&str; 6] =
    ["SOLD_OUT", "SEAT_TAKEN", "SEAT_BLOCKED", "NOT_ENOUGH_ADJACENT", "NOT_ON_SALE", "KEY_EXPIRED"];
/// The minimum time before a gateway resends a call by itself.
const RESEND_DELAY: Duration = Duration::from_millis(20);

impl ShopContext {
    /// Tries the nodes in turn until the outcome is certain, or further retries are useless or too late.
    pub(crate) async fn execute(&self, rng: &mut StdRng, write: &WriteRequest, policy: RetryPolicy) -> FinalOutcome {
        let first = rng.random_range(0..self.connections.count());
        let mut uncertain = false;
        let mut result = FinalOutcome::Failed;
        for attempt in 1_u32.. {
            if attempt > 1 {
                let pause_ms = rng.random_range(5..=policy.pause_max.as_millis() as u64);
                tokio::time::sleep(Duration::from_millis(pause_ms)).await;
            }
            let is_retry = uncertain || attempt > 1;
            let index = first + attempt as usize - 1;
            let (outcome, is_final) = self.attempt(index, write, policy.timeout, is_retry, uncertain).await;
            self.record_attempts(attempt);
            match outcome {
                Outcome::Unknown if is_final => return FinalOutcome::Unknown,
                Outcome::Done(done) => return FinalOutcome::Done(done),
                Outcome::Rejected(rejected) => return FinalOutcome::Rejected(rejected.reason),
                Outcome::Unknown => {
                    uncertain = true;
                    result = FinalOutcome::Unknown;
                }
                Outcome::Failed | Outcome::Seen(_) if uncertain => result = FinalOutcome::Unknown,
                Outcome::Failed | Outcome::Seen(_) => result = FinalOutcome::Failed,
            }
            if !self.may_retry() {
                break;
            }
        }
        result
    }

    /// Makes and records one attempt. Returns its outcome, and `true` if the outcome is unknown but retrying cannot
    /// resolve it. `uncertain` means that an earlier attempt may still take effect.
    async fn attempt(
        &self,
        index: usize,
        write: &WriteRequest,
        timeout: Duration,
        is_retry: bool,
        uncertain: bool,
    ) -> (Outcome, bool) {
        let had_faults = self.has_faults();
        let invoke = self.recorder.now_ns();
        let started = Instant::now();
        let call = tokio::time::timeout(timeout + GRACE, self.send(index, write, timeout));
        let result = call.await;
        let result = result.unwrap_or_else(|_| Err(Status::deadline_exceeded("no answer")));
        // The log index identifies the entry that executed the call only if the call cannot have been sent twice.
        let sent_once = !is_retry && !had_faults && !self.has_faults() && started.elapsed() < RESEND_DELAY;
        let mut is_final = false;
        let mut outcome = match result {
            Ok(done) => Outcome::Done(done),
            Err(status) => {
                let node = index % self.connections.count() + 1;
                self.recorder.set_last_error(format!("node {node}: {status}"));
                let name = reason(&status).unwrap_or_default();
                // This rejection is not stored, so an earlier attempt may still have a different outcome.
                is_final = uncertain && UNRECORDED_REJECTIONS.contains(&name.as_str());
                match classify(&status) {
                    _ if is_final => Outcome::Unknown,
                    Failure::Rejected(name) => parse_rejection(&status, name),
                    Failure::NotApplied(_) => Outcome::Failed,
                    Failure::Unknown => Outcome::Unknown,
                }
            }
        };
        if !sent_once {
            // Index 0 tells the checker that the entry is unknown.
            match &mut outcome {
                Outcome::Done(done) => (done.index, done.at_ms) = (0, None),
                Outcome::Rejected(rejected) => rejected.index = 0,
                _ => {}
            }
        }
        let is_answered = !matches!(outcome, Outcome::Unknown);
        self.recorder.record(Op {
            sale: write.sale,
            client: write.client,
            key: Id(write.key),
            call: write.call,
            asked: match write.call {
                Call::Place { .. } => write.seats.clone(),
                _ => None,
            },
            ttl_ms: match write.call {
                Call::Place { .. } => Some(u64::from(write.ttl_s) * 1000),
                _ => None,
            },
            invoke,
            returned: is_answered.then(|| self.recorder.now_ns()),
            outcome: outcome.clone(),
        });
        (outcome, is_final)
    }

    async fn send(&self, index: usize, write: &WriteRequest, timeout: Duration) -> Result<Done, Status> {
        let (bytes, ttl_s) = (|id: Id| id.0.to_be_bytes(), write.ttl_s);
        let key = write.key.to_be_bytes();
        let call = match write.call {
            Call::Place { hold } => load::Call::PlaceHold {
                pass: String::new(),
                hold: bytes(hold),
                buyer: key,
                ttl_s,
                lines: write.lines.clone(),
            },
            Call::Extend { hold } => load::Call::ExtendHold { hold: bytes(hold), ttl_s },
            Call::Release { hold } => load::Call::ReleaseHold { hold: bytes(hold) },
            Call::Confirm { hold, order } => {
                load::Call::ConfirmHold { hold: bytes(hold), order: bytes(order), payment: "paid".into() }
            }
            Call::Cancel { order } => load::Call::CancelOrder { order: bytes(order) },
            Call::Block | Call::Unblock | Call::Govern | Call::Read { .. } => {
                return Err(Status::internal("buyers do not make this call"));
            }
        };
        let request = self.connections.request(unary::request(write.sale, key, &call), timeout);
        let reply = unary::send_message(SalesServiceClient::new(self.connections.get(index)), request).await?;
        Ok(Done {
            index: reply.log_index,
            revision: reply.revision,
            at_ms: match write.call {
                Call::Place { .. } => reply.deadline_ms.checked_sub(u64::from(ttl_s) * 1000),
                _ => None,
            },
            deadline_ms: reply.deadline_ms,
            runs: match write.call {
                Call::Extend { .. } => write.seats.clone().unwrap_or_default(),
                _ => unary::runs(&reply.seats).iter().map(|run| Run(run.section, run.first, run.count)).collect(),
            },
        })
    }

    /// Reads the state of all seats of a sale, and records the result.
    pub(crate) async fn read_seats(&self, index: usize, sale: u64, client: u32, stale: bool, timeout: Duration) {
        let body = pb::GetSeatsRequest { event_id: sale, linearizable: !stale };
        let invoke = self.recorder.now_ns();
        let mut seats = SeatsServiceClient::new(self.connections.get(index));
        let reply = seats.get_seats(self.connections.request(body, timeout));
        let reply = tokio::time::timeout(timeout + GRACE, reply).await;
        let Ok(Ok(reply)) = reply else {
            return;
        };
        self.recorder.record(Op {
            sale,
            client,
            key: Id(0),
            call: Call::Read { stale },
            asked: None,
            ttl_ms: None,
            invoke,
            returned: Some(self.recorder.now_ns()),
            outcome: Outcome::Seen(parse_seats(&reply.into_inner())),
        });
    }

    /// Reads an order from a node. Returns `None` if it does not exist.
    pub(crate) async fn read_order(
        &self,
        index: usize,
        sale: u64,
        order: Id,
        timeout: Duration,
    ) -> Result<Option<OrderView>, Status> {
        let order_id = Bytes::copy_from_slice(&order.0.to_be_bytes());
        let body = pb::GetOrderRequest { event_id: sale, order_id, name_seats: false };
        let mut sales = SalesServiceClient::new(self.connections.get(index));
        let read = sales.get_order(self.connections.request(body, timeout));
        let read = tokio::time::timeout(timeout + GRACE, read).await;
        response::order(read.unwrap_or_else(|_| Err(Status::deadline_exceeded("no answer"))))
    }
}

fn parse_rejection(status: &Status, name: String) -> Outcome {
    let details = status.get_details_error_info();
    let number = |field: &str| -> u64 {
        let metadata = details.as_ref().map(|info| &info.metadata);
        let text = metadata.and_then(|metadata| metadata.get(field));
        text.and_then(|text| text.parse().ok()).unwrap_or(0)
    };
    let reason = match name.as_str() {
        "SEAT_TAKEN" => Reason::SeatTaken { section: number("section") as u16, seat: number("seat") as u32 },
        "HOLD_ID_IN_USE" => Reason::HoldInUse,
        "HOLD_RELEASED" => Reason::HoldReleased,
        "HOLD_EXPIRED" => Reason::HoldExpired,
        "HOLD_CONFIRMED" => Reason::HoldConfirmed,
        "UNKNOWN_HOLD" => Reason::UnknownHold,
        "ORDER_ID_IN_USE" => Reason::OrderInUse,
        "UNKNOWN_ORDER" => Reason::UnknownOrder,
        "ORDER_CANCELLED" => Reason::OrderCancelled,
        _ => Reason::Other { name },
    };
    Outcome::Rejected(Rejected { index: number("log_index"), revision: number("revision"), at_ms: None, reason })
}

fn parse_seats(reply: &pb::GetSeatsResponse) -> SeatView {
    let mut view = SeatView { index: reply.applied_index, revision: reply.revision, ..SeatView::default() };
    for section in &reply.sections {
        let number = section.section as u16;
        let places = [
            (&section.held, section.held_count, &mut view.held),
            (&section.sold, section.sold_count, &mut view.sold),
            (&section.blocked, section.blocked_count, &mut view.blocked),
        ];
        for (bitmap, count, to) in places {
            to.extend(runs_of_bitmap(number, section.seat_count, bitmap));
            // General admission has a count instead of a bitmap.
            if count > 0 {
                to.push(Run(number, 0, count as u16));
            }
        }
    }
    view
}

/// Returns the runs of consecutive seats whose bits are set.
pub(crate) fn runs_of_bitmap(section: u16, seats: u32, bitmap: &[u8]) -> Vec<Run> {
    let mut runs: Vec<Run> = Vec::new();
    for seat in 0..seats {
        let byte = bitmap.get(seat as usize / 8).copied().unwrap_or(0);
        if byte >> (seat % 8) & 1 == 0 {
            continue;
        }
        match runs.last_mut() {
            Some(Run(_, first, count)) if *first + u32::from(*count) == seat => *count += 1,
            _ => runs.push(Run(section, seat, 1)),
        }
    }
    runs
}
