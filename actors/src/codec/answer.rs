//! Packed answers (`onsale.channel.v1.SessionResponse.packed`): from the sale actor to the caller
//! without another form in between.

#[doc(hidden)]
pub use crate::compat::in_codec_answer::*;
use domain::ids::Revision;
use domain::outcome::{Done, Outcome, SeatRun, SeatRuns};
use domain::price::Price;
use domain::rejection::{Packed, Rejection, Retry};
use prost::Message as _;
pub use proto::channel::v1::FailureReason;
use proto::channel::v1::Payment;

use super::Fields;

/// What an answer tells beside what was done.
#[derive(Clone, Debug, PartialEq)]
pub enum AnswerDetail {
    /// To whoever said what a hold is to cost.
    Cost(Cost),
    /// To whoever has an order wait for money.
    Payment(Box<Payment>),
}

/// What a hold costs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Cost {
    pub total: i64,
    /// Within the total.
    pub tax: i64,
    /// Of each place, after all rules and without fees.
    pub tickets: Vec<i64>,
}

/// Where the answer was decided.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct At {
    pub revision: Revision,
    pub log_index: u64,
}

/// What a caller is told.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    Done {
        log_index: u64,
        done: Done,
    },
    Rejected {
        at: At,
        rejection: Rejection,
    },
    /// Certainly without effect.
    Failed {
        reason: FailureReason,
        retry_after_ms: u32,
    },
    /// May still happen.
    Unknown,
}

const DONE: u8 = 0;
const REJECTED: u8 = 1;
const FAILED: u8 = 2;
const UNKNOWN: u8 = 3;

const HEADER_LEN: usize = 24;

/// Stands where rejections say when to try again, if a payment is told.
const PAYMENT: u8 = 1;

fn put_header(out: &mut Vec<u8>, len: usize, status: u8, retry: u8, call_id: u32, at: At) {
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

/// Runs that fit an answer's length.
const RUNS_MAX: usize = (u16::MAX as usize - HEADER_LEN - 10) / 8;

/// Tickets whose prices fit beside all seats.
const TICKETS_MAX: usize = 1_000;

/// As `put_done`, with the price behind the seats.
pub fn put_priced(call_id: u32, log_index: u64, done: &Done, told: &Price, out: &mut Vec<u8>) {
    let start = out.len();
    put_done(call_id, log_index, done, out);
    let Price {
        total,
        tax,
        tickets,
        ..
    } = told;
    let tickets = tickets.get(..TICKETS_MAX).unwrap_or(tickets);
    let len = out.len() - start + 18 + tickets.len() * 8;
    let Ok(len) = u16::try_from(len) else {
        return;
    };
    out.extend_from_slice(&total.to_le_bytes());
    out.extend_from_slice(&tax.to_le_bytes());
    out.extend_from_slice(&(tickets.len() as u16).to_le_bytes());
    for ticket in tickets {
        out.extend_from_slice(&ticket.price.to_le_bytes());
    }
    out[start..start + 2].copy_from_slice(&len.to_le_bytes());
}

/// As `put_done`, with how the order's payment stands behind the seats.
pub fn put_payment(
    call_id: u32,
    log_index: u64,
    done: &Done,
    payment: &Payment,
    out: &mut Vec<u8>,
) {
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
    let Done {
        revision,
        deadline_ms,
        seats,
    } = done;
    let runs = seats.as_slice();
    let runs = runs.get(..RUNS_MAX).unwrap_or(runs);
    put_header(
        out,
        10 + runs.len() * 8,
        DONE,
        0,
        call_id,
        At {
            revision: *revision,
            log_index,
        },
    );
    out.extend_from_slice(&deadline_ms.to_le_bytes());
    out.extend_from_slice(&(runs.len() as u16).to_le_bytes());
    for SeatRun {
        section,
        count,
        first,
    } in runs
    {
        out.extend_from_slice(&section.to_le_bytes());
        out.extend_from_slice(&count.to_le_bytes());
        out.extend_from_slice(&first.to_le_bytes());
    }
}

pub fn put_rejected(call_id: u32, at: At, rejected: Rejection, out: &mut Vec<u8>) {
    let retry = match rejected.retry() {
        Retry::Never => 0,
        Retry::Later => 1,
        Retry::WithOtherSeats => 2,
    };
    let Packed {
        reason,
        section,
        seat,
        a,
        b,
    } = rejected.pack();
    put_header(out, 24, REJECTED, retry, call_id, at);
    out.extend_from_slice(&reason.to_le_bytes());
    out.extend_from_slice(&section.to_le_bytes());
    out.extend_from_slice(&seat.to_le_bytes());
    out.extend_from_slice(&a.to_le_bytes());
    out.extend_from_slice(&b.to_le_bytes());
}

pub fn put_failed(call_id: u32, reason: FailureReason, retry_after_ms: u32, out: &mut Vec<u8>) {
    put_header(out, 6, FAILED, 0, call_id, At::default());
    out.extend_from_slice(&(reason as i32 as u16).to_le_bytes());
    out.extend_from_slice(&retry_after_ms.to_le_bytes());
}

pub fn put_unknown(call_id: u32, out: &mut Vec<u8>) {
    put_header(out, 0, UNKNOWN, 0, call_id, At::default());
}

/// Appends what the sale decided.
pub fn put_outcome(call_id: u32, at: At, outcome: &Outcome, out: &mut Vec<u8>) {
    match outcome {
        Outcome::Done(done) => put_done(call_id, at.log_index, done, out),
        Outcome::Rejected(rejected) => put_rejected(call_id, at, *rejected, out),
    }
}

/// Appends any answer.
pub fn encode(call_id: u32, answer: &Answer, out: &mut Vec<u8>) {
    match answer {
        Answer::Done { log_index, done } => put_done(call_id, *log_index, done, out),
        Answer::Rejected { at, rejection } => put_rejected(call_id, *at, *rejection, out),
        Answer::Failed {
            reason,
            retry_after_ms,
        } => put_failed(call_id, *reason, *retry_after_ms, out),
        Answer::Unknown => put_unknown(call_id, out),
    }
}

/// The answers in a run of bytes, with their call ids. Ends at the first that cannot be read.
pub fn decode(packed: &[u8]) -> impl Iterator<Item = (u32, Answer)> + '_ {
    decode_detailed(packed).map(|(call_id, answer, _)| (call_id, answer))
}

/// As `decode`, with the detail that each answer carries.
pub fn decode_detailed(
    packed: &[u8],
) -> impl Iterator<Item = (u32, Answer, Option<AnswerDetail>)> + '_ {
    let mut rest = packed;
    std::iter::from_fn(move || {
        let len = usize::from(u16::from_le_bytes(*rest.first_chunk()?));
        let (answer, after) = rest.split_at_checked(len)?;
        rest = after;
        let tells_payment = answer.get(3) == Some(&PAYMENT);
        let mut fields = Fields(answer);
        let (call_id, answer) = decode_one(&mut fields)?;
        let told = match answer {
            Answer::Done { .. } if tells_payment => {
                let payment = Payment::decode(fields.0).ok();
                payment.map(|payment| AnswerDetail::Payment(Box::new(payment)))
            }
            Answer::Done { .. } => cost(&mut fields).map(AnswerDetail::Cost),
            _ => None,
        };
        Some((call_id, answer, told))
    })
}

fn cost(fields: &mut Fields<'_>) -> Option<Cost> {
    let (total, tax) = (fields.u64()? as i64, fields.u64()? as i64);
    let tickets = (0..fields.u16()?).map(|_| Some(fields.u64()? as i64));
    Some(Cost {
        total,
        tax,
        tickets: tickets.collect::<Option<_>>()?,
    })
}

fn decode_one(fields: &mut Fields<'_>) -> Option<(u32, Answer)> {
    let _len = fields.u16()?;
    let status = fields.u8()?;
    let _retry = fields.u8()?;
    let call_id = fields.u32()?;
    let at = At {
        revision: Revision(fields.u64()?),
        log_index: fields.u64()?,
    };
    let answer = match status {
        DONE => {
            let deadline_ms = fields.u64()?;
            let count = fields.u16()?;
            let runs = (0..count)
                .map(|_| {
                    Some(SeatRun {
                        section: fields.u16()?,
                        count: fields.u16()?,
                        first: fields.u32()?,
                    })
                })
                .collect::<Option<Vec<_>>>()?;
            let seats = SeatRuns::from_slice(&runs);
            Answer::Done {
                log_index: at.log_index,
                done: Done {
                    revision: at.revision,
                    deadline_ms,
                    seats,
                },
            }
        }
        REJECTED => {
            let packed = Packed {
                reason: fields.u16()?,
                section: fields.u16()?,
                seat: fields.u32()?,
                a: fields.u64()?,
                b: fields.u64()?,
            };
            Answer::Rejected {
                at,
                rejection: Rejection::unpack(packed)?,
            }
        }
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
    use domain::price::Paid;

    use super::*;

    #[test]
    fn answers_come_back_as_they_went() {
        let run = SeatRun {
            section: 3,
            count: 4,
            first: 17,
        };
        let at = At {
            revision: Revision(9),
            log_index: 11,
        };
        let answers = [
            Answer::Done {
                log_index: 11,
                done: Done {
                    revision: Revision(9),
                    deadline_ms: 5,
                    seats: SeatRuns::from_slice(&[run]),
                },
            },
            Answer::Done {
                log_index: 12,
                done: Done {
                    revision: Revision(10),
                    deadline_ms: 0,
                    seats: SeatRuns::from_slice(&[run, run]),
                },
            },
            Answer::Rejected {
                at,
                rejection: Rejection::SoldOut {
                    free: 1,
                    held: 2,
                    next_deadline_ms: 3,
                },
            },
            Answer::Failed {
                reason: FailureReason::Busy,
                retry_after_ms: 50,
            },
            Answer::Unknown,
        ];
        let mut packed = Vec::new();
        for (call_id, answer) in answers.iter().enumerate() {
            encode(call_id as u32, answer, &mut packed);
        }
        let paid = |price| Paid::new(0, price);
        let price = Price {
            total: 10_400,
            tax: 700,
            tickets: vec![paid(6_000), paid(4_000)],
            ..Price::default()
        };
        let done = Done {
            seats: SeatRuns::from_slice(&[run]),
            ..Done::default()
        };
        let mut priced = packed.clone();
        put_priced(99, 13, &done, &price, &mut priced);
        let told = decode_detailed(&priced).map(|(call_id, _, told)| (call_id, told));
        let told: Vec<_> = told.filter(|(_, told)| told.is_some()).collect();
        let cost = AnswerDetail::Cost(Cost {
            total: 10_400,
            tax: 700,
            tickets: vec![6_000, 4_000],
        });
        assert_eq!(told, [(99, Some(cost))]);

        let payment = Payment {
            amount: 10_400,
            ..Payment::default()
        };
        let mut begun = Vec::new();
        put_payment(7, 14, &done, &payment, &mut begun);
        encode(8, &Answer::Unknown, &mut begun);
        let told: Vec<_> = decode_detailed(&begun)
            .map(|(call_id, _, told)| (call_id, told))
            .collect();
        let payment = AnswerDetail::Payment(Box::new(payment));
        assert_eq!(told, [(7, Some(payment)), (8, None)]);

        let back: Vec<_> = decode(&packed).collect();
        assert_eq!(back.len(), answers.len());
        for (call_id, (id, answer)) in back.iter().enumerate() {
            assert_eq!(*id, call_id as u32);
            assert_eq!(answer, &answers[call_id]);
        }
    }
}
