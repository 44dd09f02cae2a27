//! Writes calls and reads results in the packed layouts of `session.proto`.
//!
//! A retry may use another form, and the event compares the two by their bytes. So only values that a node would log
//! unchanged are packed. Any other call goes as a message, for the node to validate. Requests are destructured in
//! full, so that a new field cannot be dropped silently.

use bytes::{Buf as _, BufMut as _};

use crate::api::hold_line::Line;
use crate::api::session_call::Call;
use crate::api::session_result::Result as Outcome;
use crate::api::*;

const PLACE_HOLD: u8 = 1;
const EXTEND_HOLD: u8 = 2;
const RELEASE_HOLD: u8 = 3;
const CONFIRM_HOLD: u8 = 4;
const CANCEL_ORDER: u8 = 5;
const PLACE_HOLD_WITH_PASS: u8 = 6;

// The statuses of a result.
const DONE: u8 = 0;
const REJECTED: u8 = 1;
const FAILED: u8 = 2;

const LINE_SEATS: u8 = 1;
const LINE_BEST: u8 = 2;
const LINE_GENERAL: u8 = 3;
const ANY_CATEGORY: u16 = u16::MAX;

// Together, these stay within a node's limits for a hold.
const LINES_MAX: usize = 10;
const PER_LINE_MAX: usize = 100;

/// A request that a session can carry.
pub trait Batchable: Sync {
    /// Appends the call with zero for its length and ID. Returns `None` if it cannot be packed.
    fn pack(&self, out: &mut Vec<u8>) -> Option<()>;

    fn nested(&self) -> Call;
}

/// Appends a call. Returns `false` and leaves `out` as it was if the call cannot be packed.
pub fn write(call: &dyn Batchable, call_id: u32, out: &mut Vec<u8>) -> bool {
    let start = out.len();
    let Some(length) = call.pack(out).and_then(|()| u16::try_from(out.len() - start).ok()) else {
        out.truncate(start);
        return false;
    };
    out[start..][..2].copy_from_slice(&length.to_le_bytes());
    out[start..][4..8].copy_from_slice(&call_id.to_le_bytes());
    true
}

/// Removes the first result, and returns it with its call's ID.
pub fn read(results: &mut &[u8]) -> Option<(u32, Outcome)> {
    let length = usize::from(results.try_get_u16_le().ok()?);
    let mut result = results.split_off(..length.checked_sub(2)?)?;
    let mut header = result.split_off(..22)?;
    let (status, _retry, call_id) = (header.get_u8(), header.get_u8(), header.get_u32_le());
    let run = |mut run: &[u8]| SeatRun {
        section: run.get_u16_le().into(),
        count: run.get_u16_le().into(),
        first: run.get_u32_le(),
    };
    let outcome = match status {
        DONE => {
            let deadline_ms = result.try_get_u64_le().ok()?;
            let runs = usize::from(result.try_get_u16_le().ok()?);
            Outcome::Done(SessionDone {
                revision: header.get_u64_le(),
                log_index: header.get_u64_le(),
                deadline_ms,
                seats: result.get(..8 * runs)?.as_chunks::<8>().0.iter().map(|it| run(it)).collect(),
                ..SessionDone::default()
            })
        }
        // Only nodes before release 0.4 send this client a packed rejection. A unary call then fetches its details.
        REJECTED => Outcome::Rejected(SessionRejected::default()),
        FAILED => Outcome::Failed(SessionFailed {
            reason: result.try_get_u16_le().ok()?.into(),
            retry_after_ms: result.try_get_u32_le().ok()?,
            ..SessionFailed::default()
        }),
        _ => Outcome::Unknown(SessionUnknown {}),
    };
    Some((call_id, outcome))
}

impl Batchable for PlaceHoldRequest {
    fn pack(&self, out: &mut Vec<u8>) -> Option<()> {
        let PlaceHoldRequest {
            event_id,
            idempotency_key: key,
            hold_id,
            buyer,
            ttl_s,
            lines,
            pass_token,
            codes,
            member,
            total_max: None,
            tell_price: false,
            trip: None,
            reference,
            name_seats: false,
        } = self
        else {
            return None;
        };
        if !codes.is_empty() || !member.is_empty() || !(1..=LINES_MAX).contains(&lines.len()) {
            return None;
        }
        if pass_token.is_empty() {
            put_header(out, PLACE_HOLD, *event_id, key, reference)?;
        } else {
            put_header(out, PLACE_HOLD_WITH_PASS, *event_id, key, reference)?;
            out.put_u16_le(pass_token.len().try_into().ok()?);
            out.put_slice(pass_token.as_bytes());
        }
        put_id(out, if hold_id.is_empty() { key } else { hold_id })?;
        out.put_slice(buyer);
        out.put_bytes(0, 16usize.checked_sub(buyer.len())?);
        put_ttl(out, *ttl_s)?;
        out.push(lines.len() as u8);
        for HoldLine { line, tickets } in lines {
            put_line(out, line.as_ref().filter(|_| tickets.is_empty())?)?;
        }
        Some(())
    }

    fn nested(&self) -> Call {
        Call::PlaceHold(self.clone())
    }
}

impl Batchable for ConfirmHoldRequest {
    fn pack(&self, out: &mut Vec<u8>) -> Option<()> {
        let ConfirmHoldRequest { event_id, idempotency_key: key, hold_id, order_id, payment_reference, reference } =
            self;
        put_header(out, CONFIRM_HOLD, *event_id, key, reference)?;
        put_id(out, hold_id)?;
        put_id(out, if order_id.is_empty() { key } else { order_id })?;
        out.push(payment_reference.len().try_into().ok()?);
        out.put_slice(payment_reference.as_bytes());
        Some(())
    }

    fn nested(&self) -> Call {
        Call::ConfirmHold(self.clone())
    }
}

impl Batchable for ExtendHoldRequest {
    fn pack(&self, out: &mut Vec<u8>) -> Option<()> {
        let ExtendHoldRequest { event_id, idempotency_key, hold_id, ttl_s, reference } = self;
        put_header(out, EXTEND_HOLD, *event_id, idempotency_key, reference)?;
        put_id(out, hold_id)?;
        put_ttl(out, *ttl_s)
    }

    fn nested(&self) -> Call {
        Call::ExtendHold(self.clone())
    }
}

impl Batchable for ReleaseHoldRequest {
    fn pack(&self, out: &mut Vec<u8>) -> Option<()> {
        let ReleaseHoldRequest { event_id, idempotency_key, hold_id, reference } = self;
        put_header(out, RELEASE_HOLD, *event_id, idempotency_key, reference)?;
        put_id(out, hold_id)
    }

    fn nested(&self) -> Call {
        Call::ReleaseHold(self.clone())
    }
}

impl Batchable for CancelOrderRequest {
    fn pack(&self, out: &mut Vec<u8>) -> Option<()> {
        let CancelOrderRequest { event_id, idempotency_key, order_id, reference } = self;
        put_header(out, CANCEL_ORDER, *event_id, idempotency_key, reference)?;
        put_id(out, order_id)
    }

    fn nested(&self) -> Call {
        Call::CancelOrder(self.clone())
    }
}

fn put_header(out: &mut Vec<u8>, kind: u8, event_id: u64, key: &[u8], reference: &str) -> Option<()> {
    let uuid_version = key.get(6)? >> 4;
    if uuid_version != 7 || !reference.is_empty() {
        return None;
    }
    out.put_slice(&[0, 0, kind, 0, 0, 0, 0, 0]);
    out.put_u64_le(event_id);
    put_id(out, key)
}

fn put_line(out: &mut Vec<u8>, line: &Line) -> Option<()> {
    match line {
        Line::Seats(ChosenSeats { seats, labels }) if labels.is_empty() => {
            out.push(LINE_SEATS);
            put_count(out, seats.len())?;
            for &SeatRef { section, seat } in seats {
                out.put_u16_le(section.try_into().ok()?);
                out.put_u32_le(seat);
            }
        }
        Line::BestAvailable(BestAvailable { quantity, category, or_cheaper, sections, accessible, allow_split })
            if sections.len() <= PER_LINE_MAX =>
        {
            out.push(LINE_BEST);
            put_count(out, *quantity as usize)?;
            out.put_u16_le(match *category {
                Some(category) => u16::try_from(category).ok().filter(|it| *it != ANY_CATEGORY)?,
                None => ANY_CATEGORY,
            });
            let or_cheaper = *or_cheaper && category.is_some();
            out.push(u8::from(*accessible) | u8::from(*allow_split) << 1 | u8::from(or_cheaper) << 2);
            out.push(sections.len() as u8);
            for &section in sections {
                out.put_u16_le(section.try_into().ok()?);
            }
        }
        &Line::GeneralAdmission(GeneralAdmission { section, quantity }) => {
            out.push(LINE_GENERAL);
            out.put_u16_le(section.try_into().ok()?);
            put_count(out, quantity as usize)?;
        }
        _ => return None,
    }
    Some(())
}

fn put_id(out: &mut Vec<u8>, id: &[u8]) -> Option<()> {
    let id: [u8; 16] = id.try_into().ok()?;
    (id != [0; 16]).then(|| out.put_slice(&id))
}

fn put_count(out: &mut Vec<u8>, count: usize) -> Option<()> {
    (1..=PER_LINE_MAX).contains(&count).then(|| out.put_u16_le(count as u16))
}

fn put_ttl(out: &mut Vec<u8>, ttl_s: u32) -> Option<()> {
    (ttl_s <= u32::MAX / 1000).then(|| out.put_u32_le(ttl_s))
}
