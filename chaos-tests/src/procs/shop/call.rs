//! The buyers' shop: sends a request, retries it as necessary, and records each attempt with its outcome.
//!
//! The records are for the history checker. In them, `asked` is the seats that a hold requested, `Seen` is the result
//! of a read, and a `Run` is a section, a first seat and a number of seats.

use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use onsale_proto::channel::v1 as pb;
use onsale_proto::channel::v1::sales_service_client::SalesServiceClient;
use onsale_proto::channel::v1::seats_service_client::SeatsServiceClient;
use onsale_tools::audit::OrderView;
use onsale_tools::buyer::{self, Shop};
use onsale_tools::load::{self, Line, unary};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use tonic::Status;
use tonic_types::StatusExt as _;

use super::ShopContext;
use crate::history::record::{Call, Done, Id, Op, Outcome, Reason, Rejected, Run, SeatView};
use crate::response::{self, Failure, classify, reason};

/// The shop of one buyer.
pub(crate) struct RecordingShop {
    context: Arc<ShopContext>,
    client: u32,
    policy: RetryPolicy,
    rng: StdRng,
    /// The seats of the last successful call. The response to an extension does not repeat those of its hold.
    last_seats: Vec<Run>,
}

/// A write to a sale. All its attempts use the same idempotency key.
struct WriteRequest {
    sale: u64,
    key: load::call::Id,
    call: load::Call,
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

impl Shop for RecordingShop {
    /// Tries the nodes in turn until the outcome is certain, or further retries are useless or too late.
    async fn send(&mut self, sale: u64, key: load::call::Id, call: load::Call) -> buyer::Outcome<Vec<load::Run>> {
        let write = WriteRequest { sale, key, call };
        let first = self.rng.random_range(0..self.context.connections.count());
        let mut uncertain = false;
        for attempt in 1_u32.. {
            if attempt > 1 {
                let pause_ms = self.rng.random_range(5..=self.policy.pause_max.as_millis() as u64);
                tokio::time::sleep(Duration::from_millis(pause_ms)).await;
            }
            let (index, is_retry) = (first + attempt as usize - 1, attempt > 1);
            let (outcome, is_final) = self.attempt(index, &write, is_retry, uncertain).await;
            self.context.record_attempts(attempt);
            match outcome {
                Outcome::Done(done) => {
                    self.last_seats = done.runs;
                    let runs = self.last_seats.iter();
                    return Ok(runs.map(|&Run(section, first, count)| load::Run { section, count, first }).collect());
                }
                Outcome::Rejected(it) => return Err(buyer::Failure::NotApplied(format!("{:?}", it.reason))),
                Outcome::Unknown => uncertain = true,
                Outcome::Failed | Outcome::Seen(_) => {}
            }
            if is_final || !self.context.may_retry() {
                break;
            }
        }
        let error = self.context.recorder.last_error();
        Err(if uncertain { buyer::Failure::Unknown(error) } else { buyer::Failure::NotApplied(error) })
    }
}

impl RecordingShop {
    pub(crate) fn new(context: &Arc<ShopContext>, client: u32, policy: RetryPolicy, seed: u64) -> RecordingShop {
        let (context, rng) = (Arc::clone(context), StdRng::seed_from_u64(seed));
        RecordingShop { context, client, policy, rng, last_seats: Vec::new() }
    }

    /// Makes and records one attempt. Returns its outcome, and `true` if the outcome is unknown but retrying cannot
    /// resolve it. `uncertain` means that an earlier attempt may still take effect.
    async fn attempt(&self, index: usize, write: &WriteRequest, is_retry: bool, uncertain: bool) -> (Outcome, bool) {
        let (context, timeout) = (&*self.context, self.policy.timeout);
        let had_faults = context.has_faults();
        let invoke = context.recorder.now_ns();
        let started = Instant::now();
        let call = tokio::time::timeout(timeout + GRACE, self.send_once(index, write));
        let result = call.await;
        let result = result.unwrap_or_else(|_| Err(Status::deadline_exceeded("no answer")));
        // The log index identifies the entry that executed the call only if the call cannot have been sent twice.
        let sent_once = !is_retry && !had_faults && !context.has_faults() && started.elapsed() < RESEND_DELAY;
        let mut is_final = false;
        let mut outcome = match result {
            Ok(done) => Outcome::Done(done),
            Err(status) => {
                let node = index % context.connections.count() + 1;
                context.recorder.set_last_error(format!("node {node}: {status}"));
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
        let (asked, ttl_ms) = match &write.call {
            load::Call::PlaceHold { lines, ttl_s, .. } => (chosen_seats(lines), Some(u64::from(*ttl_s) * 1000)),
            _ => (None, None),
        };
        context.recorder.record(Op {
            sale: write.sale,
            client: self.client,
            key: id(write.key),
            call: recorded(&write.call),
            asked,
            ttl_ms,
            invoke,
            returned: is_answered.then(|| context.recorder.now_ns()),
            outcome: outcome.clone(),
        });
        (outcome, is_final)
    }

    async fn send_once(&self, index: usize, write: &WriteRequest) -> Result<Done, Status> {
        let connections = &self.context.connections;
        let request = connections.request(unary::request(write.sale, write.key, &write.call), self.policy.timeout);
        let reply = unary::send_message(SalesServiceClient::new(connections.get(index)), request).await?;
        Ok(Done {
            index: reply.log_index,
            revision: reply.revision,
            at_ms: match write.call {
                load::Call::PlaceHold { ttl_s, .. } => reply.deadline_ms.checked_sub(u64::from(ttl_s) * 1000),
                _ => None,
            },
            deadline_ms: reply.deadline_ms,
            runs: match write.call {
                load::Call::ExtendHold { .. } => self.last_seats.clone(),
                _ => unary::runs(&reply.seats).iter().map(|run| Run(run.section, run.first, run.count)).collect(),
            },
        })
    }
}

impl ShopContext {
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

fn id(bytes: load::call::Id) -> Id {
    Id(u128::from_be_bytes(bytes))
}

fn recorded(call: &load::Call) -> Call {
    match *call {
        load::Call::PlaceHold { hold, .. } => Call::Place { hold: id(hold) },
        load::Call::ExtendHold { hold, .. } => Call::Extend { hold: id(hold) },
        load::Call::ReleaseHold { hold } => Call::Release { hold: id(hold) },
        load::Call::ConfirmHold { hold, order, .. } => Call::Confirm { hold: id(hold), order: id(order) },
        load::Call::CancelOrder { order } => Call::Cancel { order: id(order) },
    }
}

/// Returns the places of a hold that asks for one seat or for general admission.
fn chosen_seats(lines: &[Line]) -> Option<Vec<Run>> {
    match lines {
        [Line::Seats(seats)] if seats.len() == 1 => Some(vec![Run(seats[0].0, seats[0].1, 1)]),
        [Line::General { section, quantity }] => Some(vec![Run(*section, 0, *quantity)]),
        _ => None,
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
