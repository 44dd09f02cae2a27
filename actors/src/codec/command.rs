//! Encodes and decodes the bodies of command records. Each kind of command has its own layout.
//!
//! IDs are 16 big-endian bytes, and other numbers are little-endian.

pub mod options;
mod payments;
pub mod place_hold;

use std::sync::Arc;

use bytes::BufMut as _;
use onsale_core::features::Feature;
use onsale_core::hold_request::{HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, HoldId, OrderId, PartnerId, SeatRef, VisitorId};
use onsale_core::outcome::{SeatRun, SeatRuns};
use onsale_core::payment_reference::PaymentReference;
use onsale_core::price::PurchaseOptions;
use onsale_core::stored::Stored as _;
use onsale_core::waiting_room::Token;
use onsale_core::waiting_room::pace::AdmissionLimits;
use onsale_domain::command::{Command, CommandKind, Service};
use onsale_domain::holds::ChangeHold;
use onsale_domain::holds::room::SetRoom;
pub(super) use payments::{flag, money, put_money, put_reference, reference};
use prost::Message as _;

use super::{FieldReader, prices, rules, waiting_room};

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("malformed command record")]
pub struct Malformed;

/// Reusable buffers from which a decoded command borrows its lists.
#[derive(Default, Debug)]
pub struct Scratch {
    lines: Vec<HoldLine>,
    seats: Vec<SeatRef>,
    /// Also used for the weights of waiting-room lanes.
    sections: Vec<u16>,
    text: String,
    options: PurchaseOptions,
}

/// The first log level that allows purchase options on holds, and long payment references.
pub const OPTIONS_LEVEL: u8 = Feature::PurchaseOptions.level() as u8;

/// Seconds that fit in 32 bits as milliseconds.
const TTL_MAX_S: u32 = u32::MAX / 1000;

const ROOM_PAUSED: u8 = 1;
const ROOM_CLOSED: u8 = 2;

const NO_CEILING: u32 = u32::MAX;

/// Appends a command's body. Fails when a list is too long for its count.
pub fn encode_body(command: &Command<'_>, out: &mut Vec<u8>) -> Result<(), Malformed> {
    match command {
        Command::OpenSale
        | Command::PauseSale
        | Command::ResumeSale
        | Command::CloseSale
        | Command::ReopenSale
        | Command::ExpireHolds => {}
        Command::SetRules(sale_rules) => {
            rules::to_proto(sale_rules).encode(out).map_err(|_| Malformed)?;
        }
        Command::BlockSeats { seats } | Command::UnblockSeats { seats } => {
            encode_seats(seats, out)?;
        }
        Command::BlockSeatsFor { purpose, seats } => {
            encode_purpose(purpose, out)?;
            encode_seats(seats, out)?;
        }
        Command::UnblockPurpose { purpose } => encode_purpose(purpose, out)?,
        Command::SetNote { note } => out.extend_from_slice(note.as_bytes()),
        Command::SetPrices(list) => {
            prices::to_proto(list).encode(out).map_err(|_| Malformed)?;
        }
        Command::PlaceHold(place_hold) => place_hold::encode(place_hold, out)?,
        Command::ChangeHold(change) => {
            out.push(change.by_post.into());
            // A change is stored as the equivalent `PlaceHold` (`to_place_hold`), without a buyer.
            place_hold::encode(&change.to_place_hold(BuyerId(0)), out)?;
        }
        Command::ExtendHold { hold, ttl_ms } => {
            out.put_u128(hold.0);
            out.put_u32_le(ttl_ms / 1000);
        }
        Command::ReleaseHold { hold } => out.put_u128(hold.0),
        Command::ReleaseSeats { hold, seats } => {
            out.put_u128(hold.0);
            for run in seats.as_slice() {
                put_run(*run, out);
            }
        }
        Command::ConfirmHold { hold, order, payment } => {
            out.put_u128(hold.0);
            out.put_u128(order.0);
            put_reference(payment, out);
        }
        Command::CancelOrder { order } => out.put_u128(order.0),
        Command::ReissueTicket { order, place } => {
            out.put_u128(order.0);
            out.put_u16_le(*place);
        }
        Command::SetTicketSecret { secret } => out.extend_from_slice(secret),
        Command::StartPayment { .. }
        | Command::RecordCharge { .. }
        | Command::RecordRefund { .. }
        | Command::ClosePayment { .. }
        | Command::RefundCharge { .. } => payments::encode(command, out),
        Command::Service(service) => service.put(out),
        Command::OpenRoom(plan) => {
            waiting_room::plan_to_proto(plan).encode(out).map_err(|_| Malformed)?;
        }
        Command::MoveRoom { lobby_at_ms, open_at_ms } => {
            out.put_u64_le(*lobby_at_ms);
            out.put_u64_le(*open_at_ms);
        }
        Command::SetRoom(SetRoom { is_paused, is_closed, ceilings, weights }) => {
            let paused = if *is_paused { ROOM_PAUSED } else { 0 };
            out.push(paused | if *is_closed { ROOM_CLOSED } else { 0 });
            encode_ceilings(ceilings, out);
            weights.iter().for_each(|weight| out.put_u16_le(*weight));
        }
        Command::SetBeacon { beacon } => out.extend_from_slice(beacon),
        Command::RemoveVisitor { visitor, partner, reason } => {
            out.put_u128(visitor.0);
            out.put_u32_le(*reason);
            if let Some(partner) = partner {
                out.put_u32_le(partner.0);
            }
        }
        Command::JoinRoom { visitor, class, party } => {
            out.put_u128(visitor.0);
            out.push(*class);
            // A party of one is the default and is omitted.
            if *party > 1 {
                out.push(*party);
            }
        }
        Command::LeaveRoom { visitor } => out.put_u128(visitor.0),
        Command::ReleaseVisitors { up_to } => out.put_u64_le(*up_to),
    }
    Ok(())
}

fn encode_seats(seats: &[SeatRef], out: &mut Vec<u8>) -> Result<(), Malformed> {
    let count = u32::try_from(seats.len()).map_err(|_| Malformed)?;
    out.put_u32_le(count);
    seats.iter().for_each(|seat| put_seat(*seat, out));
    Ok(())
}

fn encode_purpose(purpose: &str, out: &mut Vec<u8>) -> Result<(), Malformed> {
    out.push(u8::try_from(purpose.len()).map_err(|_| Malformed)?);
    out.extend_from_slice(purpose.as_bytes());
    Ok(())
}

/// Encodes a waiting room's limits. `max_active` limits how many admitted visitors may shop at once.
fn encode_ceilings(ceilings: &AdmissionLimits, out: &mut Vec<u8>) {
    let AdmissionLimits { per_minute, max_active, hold_ms } = *ceilings;
    for ceiling in [per_minute, max_active] {
        out.put_u32_le(ceiling.unwrap_or(NO_CEILING));
    }
    out.put_u32_le(hold_ms);
}

fn decode_ceilings(fields: &mut FieldReader<'_>) -> Option<AdmissionLimits> {
    let ceiling = |value: u32| (value != NO_CEILING).then_some(value);
    Some(AdmissionLimits {
        per_minute: ceiling(fields.u32()?),
        max_active: ceiling(fields.u32()?),
        hold_ms: fields.u32()?,
    })
}

fn put_seat(seat: SeatRef, out: &mut Vec<u8>) {
    let SeatRef { section, seat } = seat;
    out.put_u16_le(section);
    out.put_u32_le(seat);
}

fn put_run(run: SeatRun, out: &mut Vec<u8>) {
    let SeatRun { section, count, first: seat } = run;
    put_seat(SeatRef { section, seat }, out);
    out.put_u16_le(count);
}

/// Returns whether a partner may send this kind of call already in this binary layout (*packed*), and the body has a
/// plausible length.
pub fn may_be_packed(kind: CommandKind, body: &[u8]) -> bool {
    match kind {
        CommandKind::PlaceHold => place_hold::BODY_LENS.contains(&body.len()),
        // A 16-bit length, a waiting-room pass of that length, and the hold.
        CommandKind::PlaceHoldWithPass => body
            .first_chunk()
            .and_then(|pass_len| (body.len() - 2).checked_sub(u16::from_le_bytes(*pass_len).into()))
            .is_some_and(|hold_len| place_hold::BODY_LENS.contains(&hold_len)),
        // Two IDs, a length byte, and a nonempty payment reference.
        CommandKind::ConfirmHold => (body.get(32)).is_some_and(|len| *len > 0 && body.len() == 33 + usize::from(*len)),
        // One 16-byte ID, followed by a 4-byte TTL in `ExtendHold` and a class byte in `JoinRoom`.
        CommandKind::ExtendHold => body.len() == 20,
        CommandKind::ReleaseHold | CommandKind::CancelOrder | CommandKind::LeaveRoom => body.len() == 16,
        CommandKind::JoinRoom => body.len() == 17,
        // Only the node creates a `PlaceHoldWithToken`, from a hold with a pass. The others have their own RPCs.
        CommandKind::PlaceHoldWithToken
        | CommandKind::ReleaseSeats
        | CommandKind::ChangeHold
        | CommandKind::ReissueTicket
        | CommandKind::StartPayment
        | onsale_domain::service_kinds!() => false,
        // Partners cannot send these.
        CommandKind::OpenSale
        | CommandKind::PauseSale
        | CommandKind::ResumeSale
        | CommandKind::CloseSale
        | CommandKind::ReopenSale
        | CommandKind::BlockSeats
        | CommandKind::UnblockSeats
        | CommandKind::BlockSeatsFor
        | CommandKind::UnblockPurpose
        | CommandKind::SetNote
        | CommandKind::SetPrices
        | CommandKind::SetTicketSecret
        | CommandKind::SetRules
        | CommandKind::OpenRoom
        | CommandKind::MoveRoom
        | CommandKind::SetRoom
        | CommandKind::SetBeacon
        | CommandKind::RemoveVisitor
        | CommandKind::RemoveVisitorOf
        | CommandKind::ReleaseVisitors
        | CommandKind::ExpireHolds
        | CommandKind::RecordCharge
        | CommandKind::RecordRefund
        | CommandKind::ClosePayment
        | CommandKind::RefundCharge => false,
    }
}

/// Decodes a body, allowing only the fields of the record's `level` (see `Header::level`). Trailing bytes are an error.
#[inline(always)]
pub fn decode_body<'a>(
    kind: CommandKind,
    level: u8,
    body: &[u8],
    scratch: &'a mut Scratch,
) -> Result<Command<'a>, Malformed> {
    let mut fields = FieldReader(body);
    // The most frequent commands are built in the caller's stack frame, to avoid a copy.
    let command = match kind {
        CommandKind::PlaceHold | CommandKind::PlaceHoldWithPass => {
            Command::PlaceHold(place_hold::decode(level, &mut fields, scratch).ok_or(Malformed)?)
        }
        CommandKind::ConfirmHold => decode_confirmation(level, &mut fields).ok_or(Malformed)?,
        _ => decode_fields(kind, level, &mut fields, scratch).ok_or(Malformed)?,
    };
    if fields.is_empty() { Ok(command) } else { Err(Malformed) }
}

#[inline(always)]
fn decode_confirmation<'a>(level: u8, fields: &mut FieldReader<'_>) -> Option<Command<'a>> {
    let hold = HoldId(fields.id()?);
    let order = OrderId(fields.id()?);
    let len = usize::from(fields.u8()?);
    let payment = PaymentReference::new(fields.take(len)?)?;
    if level < OPTIONS_LEVEL && payment.is_long() {
        return None;
    }
    Some(Command::ConfirmHold { hold, order, payment })
}

#[inline(never)]
fn decode_fields<'a>(
    kind: CommandKind,
    level: u8,
    fields: &mut FieldReader<'_>,
    scratch: &'a mut Scratch,
) -> Option<Command<'a>> {
    Some(match kind {
        CommandKind::OpenSale => Command::OpenSale,
        CommandKind::PauseSale => Command::PauseSale,
        CommandKind::ResumeSale => Command::ResumeSale,
        CommandKind::CloseSale => Command::CloseSale,
        CommandKind::ReopenSale => Command::ReopenSale,
        CommandKind::ExpireHolds => Command::ExpireHolds,
        CommandKind::SetRules => {
            let message = onsale_log::v1::SaleRules::decode(std::mem::take(&mut fields.0)).ok()?;
            Command::SetRules(Box::new(rules::from_proto(&message)?))
        }
        CommandKind::BlockSeats => Command::BlockSeats { seats: decode_seats(fields, &mut scratch.seats)? },
        CommandKind::UnblockSeats => Command::UnblockSeats { seats: decode_seats(fields, &mut scratch.seats)? },
        CommandKind::BlockSeatsFor => Command::BlockSeatsFor {
            purpose: decode_purpose(fields, &mut scratch.text)?,
            seats: decode_seats(fields, &mut scratch.seats)?,
        },
        CommandKind::UnblockPurpose => Command::UnblockPurpose { purpose: decode_purpose(fields, &mut scratch.text)? },
        CommandKind::SetNote => {
            Command::SetNote { note: decode_text(std::mem::take(&mut fields.0), &mut scratch.text)? }
        }
        CommandKind::SetPrices => {
            let message = onsale_log::v1::PriceList::decode(std::mem::take(&mut fields.0)).ok()?;
            Command::SetPrices(Arc::new(prices::from_proto(&message)?))
        }
        CommandKind::PlaceHold | CommandKind::PlaceHoldWithPass => {
            Command::PlaceHold(place_hold::decode(level, fields, scratch)?)
        }
        CommandKind::ChangeHold => {
            let by_post = flag(fields)?;
            let hold = place_hold::decode(OPTIONS_LEVEL, fields, scratch)?;
            let change = ChangeHold::to(hold, by_post);
            // Reject fields that a change cannot carry, because they would not re-encode to the same bytes.
            (change.to_place_hold(BuyerId(0)) == hold).then_some(Command::ChangeHold(change))?
        }
        CommandKind::ExtendHold => Command::ExtendHold { hold: HoldId(fields.id()?), ttl_ms: decode_ttl(fields)? },
        CommandKind::ReleaseHold => Command::ReleaseHold { hold: HoldId(fields.id()?) },
        CommandKind::ReleaseSeats => {
            let hold = HoldId(fields.id()?);
            let mut runs = Vec::new();
            while !fields.is_empty() {
                runs.push(decode_run(fields)?);
            }
            Command::ReleaseSeats { hold, seats: SeatRuns::from_slice(&runs) }
        }
        CommandKind::ConfirmHold => decode_confirmation(level, fields)?,
        CommandKind::PlaceHoldWithToken => {
            let token = Token { ends_ms: fields.u64()?, tickets: fields.u16()? };
            let place_hold = place_hold::decode(level, fields, scratch)?;
            Command::PlaceHold(PlaceHold { token: Some(token), ..place_hold })
        }
        CommandKind::CancelOrder => Command::CancelOrder { order: OrderId(fields.id()?) },
        CommandKind::ReissueTicket => Command::ReissueTicket { order: OrderId(fields.id()?), place: fields.u16()? },
        CommandKind::SetTicketSecret => Command::SetTicketSecret { secret: fields.array()? },
        CommandKind::StartPayment
        | CommandKind::RecordCharge
        | CommandKind::RecordRefund
        | CommandKind::ClosePayment
        | CommandKind::RefundCharge => payments::decode(kind, fields)?,
        onsale_domain::service_kinds!() => {
            // A `Service` command has its own encoding, whose kind must agree with the record's header.
            Command::from(Service::take(&mut fields.0).filter(|service| service.kind() == kind)?)
        }
        CommandKind::OpenRoom => {
            let message = onsale_log::v1::RoomPlan::decode(std::mem::take(&mut fields.0)).ok()?;
            Command::OpenRoom(Box::new(waiting_room::plan_from_proto(&message)?))
        }
        CommandKind::MoveRoom => Command::MoveRoom { lobby_at_ms: fields.u64()?, open_at_ms: fields.u64()? },
        CommandKind::SetRoom => {
            let flags = fields.u8()?;
            if flags & !(ROOM_PAUSED | ROOM_CLOSED) != 0 {
                return None;
            }
            let ceilings = decode_ceilings(fields)?;
            scratch.sections.clear();
            while !fields.is_empty() {
                scratch.sections.push(fields.u16()?);
            }
            Command::SetRoom(SetRoom {
                is_paused: flags & ROOM_PAUSED != 0,
                is_closed: flags & ROOM_CLOSED != 0,
                ceilings,
                weights: &scratch.sections,
            })
        }
        CommandKind::SetBeacon => Command::SetBeacon { beacon: fields.array()? },
        CommandKind::RemoveVisitor => {
            Command::RemoveVisitor { visitor: VisitorId(fields.id()?), reason: fields.u32()?, partner: None }
        }
        CommandKind::RemoveVisitorOf => Command::RemoveVisitor {
            visitor: VisitorId(fields.id()?),
            reason: fields.u32()?,
            partner: Some(PartnerId(fields.u32()?)),
        },
        CommandKind::JoinRoom => Command::JoinRoom {
            visitor: VisitorId(fields.id()?),
            class: fields.u8()?,
            party: if fields.is_empty() {
                1
            } else {
                // An explicit 0 or 1 would not re-encode to the same bytes.
                fields.u8().filter(|party| *party > 1)?
            },
        },
        CommandKind::LeaveRoom => Command::LeaveRoom { visitor: VisitorId(fields.id()?) },
        CommandKind::ReleaseVisitors => Command::ReleaseVisitors { up_to: fields.u64()? },
    })
}

fn decode_ttl(fields: &mut FieldReader<'_>) -> Option<u32> {
    // Clamp a TTL that overflows in milliseconds to a value that still round-trips. No hold may last that long anyway.
    fields.u32().map(|ttl_s| ttl_s.min(TTL_MAX_S) * 1000)
}

fn decode_seat(fields: &mut FieldReader<'_>) -> Option<SeatRef> {
    Some(SeatRef { section: fields.u16()?, seat: fields.u32()? })
}

fn decode_run(fields: &mut FieldReader<'_>) -> Option<SeatRun> {
    let SeatRef { section, seat } = decode_seat(fields)?;
    Some(SeatRun { section, count: fields.u16()?, first: seat })
}

fn decode_seats<'a>(fields: &mut FieldReader<'_>, seats: &'a mut Vec<SeatRef>) -> Option<&'a [SeatRef]> {
    let count = fields.u32()?;
    seats.clear();
    for _ in 0..count {
        seats.push(decode_seat(fields)?);
    }
    Some(seats)
}

/// Rejects an empty purpose.
fn decode_purpose<'a>(fields: &mut FieldReader<'_>, text: &'a mut String) -> Option<&'a str> {
    let len = usize::from(fields.u8().filter(|len| *len > 0)?);
    decode_text(fields.take(len)?, text)
}

fn decode_text<'a>(bytes: &[u8], text: &'a mut String) -> Option<&'a str> {
    text.clear();
    text.push_str(std::str::from_utf8(bytes).ok()?);
    Some(text)
}
