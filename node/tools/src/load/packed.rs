//! Encodes calls and decodes answers in the packed layouts of `session.proto`. No code is shared with the server.

use bytes::Bytes;

use super::call::{Call, Id, Line, Rejected, Run};

/// The header of a packed call.
#[derive(Clone, Copy, Debug)]
pub struct CallHeader {
    pub call_id: u32,
    pub event: u64,
    pub key: Id,
}

/// Writes packed calls one after the other into one message.
#[derive(Debug, Default)]
pub struct Writer {
    buffer: Vec<u8>,
    count: usize,
}

// The kinds of call.
const PLACE_HOLD: u8 = 1;
const EXTEND_HOLD: u8 = 2;
const RELEASE_HOLD: u8 = 3;
const CONFIRM_HOLD: u8 = 4;
const CANCEL_ORDER: u8 = 5;
const PLACE_HOLD_WITH_PASS: u8 = 6;
const JOIN_ROOM: u8 = 60;

// The statuses of an answer.
const DONE: u8 = 0;
const REJECTED: u8 = 1;
const FAILED: u8 = 2;
const UNKNOWN: u8 = 3;

const LINE_SEATS: u8 = 1;
const LINE_BEST: u8 = 2;
const LINE_GENERAL: u8 = 3;

const FLAG_ACCESSIBLE: u8 = 1;
const FLAG_SPLIT: u8 = 2;
const FLAG_OR_CHEAPER: u8 = 4;
const ANY_CATEGORY: u16 = u16::MAX;
/// Selects the event's default hold time.
const DEFAULT_TTL: u32 = 0;

impl Writer {
    pub fn count(&self) -> usize {
        self.count
    }

    /// Returns the message, and leaves an empty buffer of the same capacity.
    pub fn take(&mut self) -> Bytes {
        let empty = Vec::with_capacity(self.buffer.capacity());
        self.count = 0;
        Bytes::from(std::mem::replace(&mut self.buffer, empty))
    }

    pub fn call(&mut self, head: CallHeader, call: &Call) {
        match call {
            Call::PlaceHold { pass, hold, buyer, ttl_s, lines } if pass.is_empty() => {
                self.place_hold(head, hold, buyer, *ttl_s, lines)
            }
            Call::PlaceHold { pass, hold, buyer, ttl_s, lines } => self.record(head, PLACE_HOLD_WITH_PASS, |out| {
                out.extend_from_slice(&(pass.len() as u16).to_le_bytes());
                out.extend_from_slice(pass.as_bytes());
                write_hold_prefix(out, hold, buyer, *ttl_s, lines.len() as u8);
                lines.iter().for_each(|line| write_line(out, line));
            }),
            Call::ExtendHold { hold, ttl_s } => self.record(head, EXTEND_HOLD, |out| {
                out.extend_from_slice(hold);
                out.extend_from_slice(&ttl_s.to_le_bytes());
            }),
            Call::ReleaseHold { hold } => {
                self.record(head, RELEASE_HOLD, |out| out.extend_from_slice(hold));
            }
            Call::ConfirmHold { hold, order, payment } => self.confirm_hold(head, hold, order, payment.as_bytes()),
            Call::CancelOrder { order } => {
                self.record(head, CANCEL_ORDER, |out| out.extend_from_slice(order));
            }
        }
    }

    pub fn place_hold(&mut self, head: CallHeader, hold: &Id, buyer: &Id, ttl_s: u32, lines: &[Line]) {
        self.record(head, PLACE_HOLD, |out| {
            write_hold_prefix(out, hold, buyer, ttl_s, lines.len() as u8);
            for line in lines {
                write_line(out, line);
            }
        });
    }

    /// Writes a hold of the best adjacent seats without allocating a `Line`. Empty `sections` allows any section.
    pub fn place_best(&mut self, head: CallHeader, hold: &Id, buyer: &Id, quantity: u16, sections: &[u16]) {
        self.record(head, PLACE_HOLD, |out| {
            write_hold_prefix(out, hold, buyer, DEFAULT_TTL, 1);
            write_best(out, quantity, ANY_CATEGORY, 0, sections);
        });
    }

    /// Writes a hold of one specific seat without allocating a `Line`.
    pub(crate) fn place_seat(&mut self, head: CallHeader, hold: &Id, buyer: &Id, section: u16, seat: u32) {
        self.record(head, PLACE_HOLD, |out| {
            write_hold_prefix(out, hold, buyer, DEFAULT_TTL, 1);
            out.push(LINE_SEATS);
            out.extend_from_slice(&1u16.to_le_bytes());
            out.extend_from_slice(&section.to_le_bytes());
            out.extend_from_slice(&seat.to_le_bytes());
        });
    }

    pub fn confirm_hold(&mut self, head: CallHeader, hold: &Id, order: &Id, payment: &[u8]) {
        self.record(head, CONFIRM_HOLD, |out| {
            out.extend_from_slice(hold);
            out.extend_from_slice(order);
            out.push(payment.len() as u8);
            out.extend_from_slice(payment);
        });
    }

    /// Writes a join of the waiting room. The node ignores the idempotency key.
    pub fn join(&mut self, head: CallHeader, visitor: &Id, class: u8) {
        self.record(head, JOIN_ROOM, |out| {
            out.extend_from_slice(visitor);
            out.push(class);
        });
    }

    /// Writes a header and a body, and then fills in the length.
    fn record(&mut self, head: CallHeader, kind: u8, body: impl FnOnce(&mut Vec<u8>)) {
        let start = self.buffer.len();
        let mut header = [0u8; 32];
        header[2] = kind;
        header[4..8].copy_from_slice(&head.call_id.to_le_bytes());
        header[8..16].copy_from_slice(&head.event.to_le_bytes());
        header[16..].copy_from_slice(&head.key);
        self.buffer.extend_from_slice(&header);
        body(&mut self.buffer);
        let length = (self.buffer.len() - start) as u16;
        self.buffer[start..start + 2].copy_from_slice(&length.to_le_bytes());
        self.count += 1;
    }
}

fn write_hold_prefix(out: &mut Vec<u8>, hold: &Id, buyer: &Id, ttl_s: u32, line_count: u8) {
    out.extend_from_slice(hold);
    out.extend_from_slice(buyer);
    out.extend_from_slice(&ttl_s.to_le_bytes());
    out.push(line_count);
}

fn write_line(out: &mut Vec<u8>, line: &Line) {
    match line {
        Line::Seats(seats) => {
            out.push(LINE_SEATS);
            out.extend_from_slice(&(seats.len() as u16).to_le_bytes());
            for (section, seat) in seats {
                out.extend_from_slice(&section.to_le_bytes());
                out.extend_from_slice(&seat.to_le_bytes());
            }
        }
        Line::Best { quantity, category, or_cheaper, accessible, split, sections } => {
            let mut flags = 0;
            for (set, flag) in [(*accessible, FLAG_ACCESSIBLE), (*split, FLAG_SPLIT), (*or_cheaper, FLAG_OR_CHEAPER)] {
                if set {
                    flags |= flag;
                }
            }
            let category = category.unwrap_or(ANY_CATEGORY);
            write_best(out, *quantity, category, flags, sections);
        }
        Line::General { section, quantity } => {
            out.push(LINE_GENERAL);
            out.extend_from_slice(&section.to_le_bytes());
            out.extend_from_slice(&quantity.to_le_bytes());
        }
    }
}

fn write_best(out: &mut Vec<u8>, quantity: u16, category: u16, flags: u8, sections: &[u16]) {
    out.push(LINE_BEST);
    out.extend_from_slice(&quantity.to_le_bytes());
    out.extend_from_slice(&category.to_le_bytes());
    out.push(flags);
    out.push(sections.len() as u8);
    for section in sections {
        out.extend_from_slice(&section.to_le_bytes());
    }
}

/// One answer, which borrows from its message.
#[derive(Clone, Copy, Debug)]
pub struct Packed<'a> {
    pub call_id: u32,
    pub revision: u64,
    pub log_index: u64,
    pub outcome: Outcome<'a>,
}

#[derive(Clone, Copy, Debug)]
pub enum Outcome<'a> {
    Done { deadline_ms: u64, runs: Runs<'a> },
    Rejected(Rejected),
    Failed { reason: u16, retry_after_ms: u32 },
    Unknown,
}

/// The seat runs of a successful answer, which are decoded lazily.
#[derive(Clone, Copy, Debug)]
pub struct Runs<'a>(&'a [u8]);

impl Runs<'_> {
    pub fn iter(&self) -> impl Iterator<Item = Run> + '_ {
        self.0.as_chunks::<8>().0.iter().map(|run| Run {
            section: u16_at(run, 0),
            count: u16_at(run, 2),
            first: u32_at(run, 4),
        })
    }

    /// Returns the total number of seats.
    pub fn seats(&self) -> u32 {
        self.iter().map(|run| u32::from(run.count)).sum()
    }
}

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("the packed responses are malformed at byte {at}")]
pub struct Malformed {
    pub at: usize,
}

/// Reads packed answers one after the other.
#[derive(Debug)]
pub struct Answers<'a> {
    bytes: &'a [u8],
    at: usize,
}

impl<'a> Answers<'a> {
    pub fn new(bytes: &'a [u8]) -> Answers<'a> {
        Answers { bytes, at: 0 }
    }

    /// Reads one answer. Its 24-byte header has the length u16, status u8, retry hint u8, call ID u32, revision u64 and
    /// log index u64.
    fn read(&mut self) -> Option<Packed<'a>> {
        let rest = &self.bytes[self.at..];
        let length = usize::from(u16_at(rest.get(..24)?, 0));
        let body = rest.get(..length)?.get(24..)?;
        let outcome = match rest[2] {
            DONE => {
                let count = usize::from(u16_at(body.get(..10)?, 8));
                Outcome::Done { deadline_ms: u64_at(body, 0), runs: Runs(body.get(10..10 + count * 8)?) }
            }
            REJECTED => {
                let body = body.get(..24)?;
                Outcome::Rejected(Rejected {
                    reason: u16_at(body, 0),
                    retry: rest[3],
                    section: u16_at(body, 2),
                    seat: u32_at(body, 4),
                    a: u64_at(body, 8),
                    b: u64_at(body, 16),
                })
            }
            FAILED => {
                let body = body.get(..6)?;
                Outcome::Failed { reason: u16_at(body, 0), retry_after_ms: u32_at(body, 2) }
            }
            UNKNOWN => Outcome::Unknown,
            _ => return None,
        };
        self.at += length;
        Some(Packed { call_id: u32_at(rest, 4), revision: u64_at(rest, 8), log_index: u64_at(rest, 16), outcome })
    }
}

impl<'a> Iterator for Answers<'a> {
    type Item = Result<Packed<'a>, Malformed>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.at >= self.bytes.len() {
            return None;
        }
        let at = self.at;
        Some(match self.read() {
            Some(answer) => Ok(answer),
            None => {
                self.at = self.bytes.len();
                Err(Malformed { at })
            }
        })
    }
}

fn u16_at(bytes: &[u8], at: usize) -> u16 {
    u16::from_le_bytes([bytes[at], bytes[at + 1]])
}

fn u32_at(bytes: &[u8], at: usize) -> u32 {
    u32::from_le_bytes(array_at(bytes, at))
}

fn u64_at(bytes: &[u8], at: usize) -> u64 {
    u64::from_le_bytes(array_at(bytes, at))
}

fn array_at<const N: usize>(bytes: &[u8], at: usize) -> [u8; N] {
    *bytes[at..].first_chunk().expect("the length was checked")
}

#[cfg(test)]
mod tests;
