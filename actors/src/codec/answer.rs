//! Encodes and decodes packed answers (`onsale.channel.v1.SessionResponse.packed`). The sale actor writes this format
//! directly, and it reaches the caller without conversion.

use bytes::BufMut as _;
use onsale_core::ids::Revision;
use onsale_core::outcome::{Done, Outcome, SeatRuns};
use onsale_core::price::Price;
use onsale_core::rejection::{Rejection, Retry};
pub use onsale_proto::channel::v1::FailureReason;
use onsale_proto::channel::v1::Payment;
use prost::Message as _;

use super::{FieldReader, put_packed_rejection, put_run, read_rejection, read_run};

/// Extra data that follows a successful answer.
#[derive(Clone, Debug, PartialEq)]
pub enum AnswerDetail {
    /// Returned for a hold that was placed with purchase options.
    Cost(Cost),
    /// Returned when a payment is started.
    Payment(Box<Payment>),
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Cost {
    pub total: i64,
    /// The tax included in the total.
    pub tax: i64,
    /// The price of each ticket, after all pricing rules and without fees.
    pub tickets: Vec<i64>,
}

/// The sale's revision and the log index at which a call was decided.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DecidedAt {
    pub revision: Revision,
    pub log_index: u64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    Done {
        log_index: u64,
        done: Done,
    },
    Rejected {
        at: DecidedAt,
        rejection: Rejection,
    },
    /// The call definitely had no effect.
    Failed {
        reason: FailureReason,
        retry_after_ms: u32,
    },
    /// The call may have taken effect, or may still do so.
    Unknown,
}

const DONE: u8 = 0;
const REJECTED: u8 = 1;
const FAILED: u8 = 2;
const UNKNOWN: u8 = 3;

const HEADER_LEN: usize = 24;
/// A successful answer's deadline and number of seat runs.
const DONE_FIXED_LEN: usize = 10;
const RUN_LEN: usize = 8;
const REJECTED_BODY_LEN: usize = 24;
const FAILED_BODY_LEN: usize = 6;

/// Marks a successful answer that carries a payment. It uses the header byte that holds a rejection's retry hint.
const PAYMENT: u8 = 1;

fn put_header(out: &mut Vec<u8>, len: usize, status: u8, retry: u8, call_id: u32, at: DecidedAt) {
    let mut bytes = [0; HEADER_LEN];
    // An answer lists at most the runs of one hold; the domain bounds those far below this.
    let len = u16::try_from(HEADER_LEN + len).unwrap_or(u16::MAX);
    bytes[0..2].copy_from_slice(&len.to_le_bytes());
    bytes[2] = status;
    bytes[3] = retry;
    bytes[4..8].copy_from_slice(&call_id.to_le_bytes());
    bytes[8..16].copy_from_slice(&at.revision.0.to_le_bytes());
    bytes[16..24].copy_from_slice(&at.log_index.to_le_bytes());
    out.extend_from_slice(&bytes);
}

/// The number of seat runs that fit in an answer's 16-bit length.
const RUNS_MAX: usize = (u16::MAX as usize - HEADER_LEN - DONE_FIXED_LEN) / RUN_LEN;

/// The maximum number of ticket prices in an answer, which leaves room for the seats.
const TICKETS_MAX: usize = 1_000;

/// Like `put_done`, but appends the price after the seats.
pub(crate) fn put_priced(call_id: u32, log_index: u64, done: &Done, price: &Price, out: &mut Vec<u8>) {
    let start = out.len();
    put_done(call_id, log_index, done, out);
    let tickets = price.tickets.get(..TICKETS_MAX).unwrap_or(&price.tickets);
    // The total, the tax and the ticket count take 18 bytes. If the price does not fit, it is left out.
    let len = out.len() - start + 18 + tickets.len() * 8;
    let Ok(len) = u16::try_from(len) else {
        return;
    };
    out.put_i64_le(price.total);
    out.put_i64_le(price.tax);
    out.put_u16_le(tickets.len() as u16);
    for ticket in tickets {
        out.put_i64_le(ticket.price);
    }
    out[start..start + 2].copy_from_slice(&len.to_le_bytes());
}

/// Like `put_done`, but appends the status of the order's payment after the seats.
pub(crate) fn put_payment(call_id: u32, log_index: u64, done: &Done, payment: &Payment, out: &mut Vec<u8>) {
    let start = out.len();
    put_done(call_id, log_index, done, out);
    let Ok(len) = u16::try_from(out.len() - start + payment.encoded_len()) else {
        return;
    };
    out.extend_from_slice(&payment.encode_to_vec());
    out[start..start + 2].copy_from_slice(&len.to_le_bytes());
    out[start + 3] = PAYMENT;
}

pub fn put_done(call_id: u32, log_index: u64, done: &Done, out: &mut Vec<u8>) {
    let Done { revision, deadline_ms, seats } = done;
    let runs = seats.as_slice();
    let runs = runs.get(..RUNS_MAX).unwrap_or(runs);
    let at = DecidedAt { revision: *revision, log_index };
    put_header(out, DONE_FIXED_LEN + runs.len() * RUN_LEN, DONE, 0, call_id, at);
    out.put_u64_le(*deadline_ms);
    out.put_u16_le(runs.len() as u16);
    runs.iter().for_each(|run| put_run(run, out));
}

pub fn put_rejected(call_id: u32, at: DecidedAt, rejection: Rejection, out: &mut Vec<u8>) {
    let retry = match rejection.retry() {
        Retry::Never => 0,
        Retry::Later => 1,
        Retry::WithOtherSeats => 2,
    };
    put_header(out, REJECTED_BODY_LEN, REJECTED, retry, call_id, at);
    put_packed_rejection(rejection, out);
}

pub fn put_failed(call_id: u32, reason: FailureReason, retry_after_ms: u32, out: &mut Vec<u8>) {
    let at = DecidedAt::default();
    put_header(out, FAILED_BODY_LEN, FAILED, 0, call_id, at);
    out.put_u16_le(reason as i32 as u16);
    out.put_u32_le(retry_after_ms);
}

pub fn put_unknown(call_id: u32, out: &mut Vec<u8>) {
    put_header(out, 0, UNKNOWN, 0, call_id, DecidedAt::default());
}

pub(crate) fn put_outcome(call_id: u32, at: DecidedAt, outcome: &Outcome, out: &mut Vec<u8>) {
    match outcome {
        Outcome::Done(done) => put_done(call_id, at.log_index, done, out),
        Outcome::Rejected(rejection) => put_rejected(call_id, at, *rejection, out),
    }
}

pub fn encode(call_id: u32, answer: &Answer, out: &mut Vec<u8>) {
    match answer {
        Answer::Done { log_index, done } => put_done(call_id, *log_index, done, out),
        Answer::Rejected { at, rejection } => put_rejected(call_id, *at, *rejection, out),
        Answer::Failed { reason, retry_after_ms } => put_failed(call_id, *reason, *retry_after_ms, out),
        Answer::Unknown => put_unknown(call_id, out),
    }
}

/// Iterates over packed answers, each with its call ID and its detail. Stops at the first malformed one.
pub fn decode(packed: &[u8]) -> impl Iterator<Item = (u32, Answer, Option<AnswerDetail>)> + '_ {
    let mut rest = packed;
    std::iter::from_fn(move || {
        let len = usize::from(u16::from_le_bytes(*rest.first_chunk()?));
        let (answer, after) = rest.split_at_checked(len)?;
        rest = after;
        let has_payment = answer.get(3) == Some(&PAYMENT);
        let mut fields = FieldReader(answer);
        let (call_id, answer) = decode_one(&mut fields)?;
        let detail = match answer {
            Answer::Done { .. } if has_payment => {
                let payment = Payment::decode(fields.0).ok();
                payment.map(|payment| AnswerDetail::Payment(Box::new(payment)))
            }
            Answer::Done { .. } => decode_cost(&mut fields).map(AnswerDetail::Cost),
            _ => None,
        };
        Some((call_id, answer, detail))
    })
}

fn decode_cost(fields: &mut FieldReader<'_>) -> Option<Cost> {
    let (total, tax) = (fields.u64()? as i64, fields.u64()? as i64);
    let tickets = (0..fields.u16()?).map(|_| Some(fields.u64()? as i64));
    Some(Cost { total, tax, tickets: tickets.collect::<Option<_>>()? })
}

fn decode_one(fields: &mut FieldReader<'_>) -> Option<(u32, Answer)> {
    let _len = fields.u16()?;
    let status = fields.u8()?;
    let _retry = fields.u8()?;
    let call_id = fields.u32()?;
    let at = DecidedAt { revision: Revision(fields.u64()?), log_index: fields.u64()? };
    let answer = match status {
        DONE => {
            let deadline_ms = fields.u64()?;
            let count = fields.u16()?;
            let runs = (0..count).map(|_| read_run(fields)).collect::<Option<Vec<_>>>()?;
            let seats = SeatRuns::from_slice(&runs);
            Answer::Done { log_index: at.log_index, done: Done { revision: at.revision, deadline_ms, seats } }
        }
        REJECTED => Answer::Rejected { at, rejection: read_rejection(fields)? },
        FAILED => Answer::Failed {
            reason: FailureReason::try_from(i32::from(fields.u16()?)).ok()?,
            retry_after_ms: fields.u32()?,
        },
        UNKNOWN => Answer::Unknown,
        _ => return None,
    };
    Some((call_id, answer))
}

#[cfg(test)]
mod tests {
    use onsale_core::outcome::SeatRun;
    use onsale_core::price::PricedTicket;

    use super::*;

    #[test]
    fn answers_round_trip() {
        let run = SeatRun { section: 3, count: 4, first: 17 };
        let at = DecidedAt { revision: Revision(9), log_index: 11 };
        let answers = [
            Answer::Done {
                log_index: 11,
                done: Done { revision: Revision(9), deadline_ms: 5, seats: SeatRuns::from_slice(&[run]) },
            },
            Answer::Done {
                log_index: 12,
                done: Done { revision: Revision(10), deadline_ms: 0, seats: SeatRuns::from_slice(&[run, run]) },
            },
            Answer::Rejected { at, rejection: Rejection::SoldOut { free: 1, held: 2, next_deadline_ms: 3 } },
            Answer::Failed { reason: FailureReason::Busy, retry_after_ms: 50 },
            Answer::Unknown,
        ];
        let mut packed = Vec::new();
        for (call_id, answer) in answers.iter().enumerate() {
            encode(call_id as u32, answer, &mut packed);
        }
        let paid = |price| PricedTicket::new(0, price);
        let price = Price { total: 10_400, tax: 700, tickets: vec![paid(6_000), paid(4_000)], ..Price::default() };
        let done = Done { seats: SeatRuns::from_slice(&[run]), ..Done::default() };
        let mut priced = packed.clone();
        put_priced(99, 13, &done, &price, &mut priced);
        let detail = decode(&priced).map(|(call_id, _, detail)| (call_id, detail));
        let detail: Vec<_> = detail.filter(|(_, detail)| detail.is_some()).collect();
        let cost = AnswerDetail::Cost(Cost { total: 10_400, tax: 700, tickets: vec![6_000, 4_000] });
        assert_eq!(detail, [(99, Some(cost))]);

        let payment = Payment { amount: 10_400, ..Payment::default() };
        let mut with_payment = Vec::new();
        put_payment(7, 14, &done, &payment, &mut with_payment);
        encode(8, &Answer::Unknown, &mut with_payment);
        let detail: Vec<_> = decode(&with_payment).map(|(call_id, _, detail)| (call_id, detail)).collect();
        let payment = AnswerDetail::Payment(Box::new(payment));
        assert_eq!(detail, [(7, Some(payment)), (8, None)]);

        let decoded: Vec<_> = decode(&packed).map(|(call_id, answer, _)| (call_id, answer)).collect();
        assert_eq!(decoded.len(), answers.len());
        for (call_id, (id, answer)) in decoded.iter().enumerate() {
            assert_eq!(*id, call_id as u32);
            assert_eq!(answer, &answers[call_id]);
        }
    }
}
