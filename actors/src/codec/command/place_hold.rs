//! Encodes and decodes the body of `PlaceHold`: the IDs, the TTL, the requested lines and any purchase options.

use std::ops::RangeInclusive;

use bytes::BufMut as _;
use onsale_core::hold_request::{CategoryChoice, HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, HoldId, SeatRef};
use onsale_core::waiting_room::Token;

use super::{Malformed, OPTIONS_LEVEL, Scratch, decode_seat, decode_ttl, options, put_seat};
use crate::codec::FieldReader;

/// Limits per request. A sale's own limit (`hold_seats_max`) is usually lower.
pub const LINES_MAX: usize = 100;
pub const SEATS_MAX: usize = 1000;
pub const SECTIONS_MAX: usize = 100;

/// Bytes before the lines.
const FIXED_LEN: usize = 37;
/// The possible lengths of a body within the limits. A line takes at most 7 bytes, plus its sections or seats.
pub const BODY_LENS: RangeInclusive<usize> =
    FIXED_LEN..=FIXED_LEN + LINES_MAX * (7 + 2 * SECTIONS_MAX) + SEATS_MAX * 6 + options::LEN_MAX;

const LINE_SEATS: u8 = 1;
const LINE_BEST: u8 = 2;
const LINE_GENERAL: u8 = 3;

const BEST_ACCESSIBLE: u8 = 1;
const BEST_SPLIT: u8 = 2;
const BEST_OR_CHEAPER: u8 = 4;

const CATEGORY_ANY: u16 = u16::MAX;

/// Appends the body of a hold, preceded by its admission token if it has one.
pub(super) fn encode(place_hold: &PlaceHold<'_>, out: &mut Vec<u8>) -> Result<(), Malformed> {
    let PlaceHold { hold, buyer, ttl_ms, lines, mut seats, mut sections, token, options } = *place_hold;
    if let Some(Token { ends_ms, tickets }) = token {
        out.put_u64_le(ends_ms);
        out.put_u16_le(tickets);
    }
    out.put_u128(hold.0);
    out.put_u128(buyer.0);
    out.put_u32_le(ttl_ms / 1000);
    out.push(u8::try_from(lines.len()).map_err(|_| Malformed)?);
    for line in lines {
        match *line {
            HoldLine::Seats { count } => {
                out.push(LINE_SEATS);
                out.put_u16_le(count);
                let (line_seats, rest) = seats.split_at_checked(usize::from(count)).ok_or(Malformed)?;
                line_seats.iter().for_each(|seat| put_seat(*seat, out));
                seats = rest;
            }
            HoldLine::BestAvailable { quantity, category, section_count, accessible, split } => {
                let (category, or_cheaper) = match category {
                    CategoryChoice::Any => (CATEGORY_ANY, false),
                    CategoryChoice::Exactly(category) => (category, false),
                    CategoryChoice::AtMost(category) => (category, true),
                };
                let flags = if accessible { BEST_ACCESSIBLE } else { 0 }
                    | if split { BEST_SPLIT } else { 0 }
                    | if or_cheaper { BEST_OR_CHEAPER } else { 0 };
                out.push(LINE_BEST);
                out.put_u16_le(quantity);
                out.put_u16_le(category);
                out.push(flags);
                out.push(u8::try_from(section_count).map_err(|_| Malformed)?);
                let (line_sections, rest) = sections.split_at_checked(usize::from(section_count)).ok_or(Malformed)?;
                line_sections.iter().for_each(|section| out.put_u16_le(*section));
                sections = rest;
            }
            HoldLine::General { section, quantity } => {
                out.push(LINE_GENERAL);
                out.put_u16_le(section);
                out.put_u16_le(quantity);
            }
        }
    }
    options.map_or(Ok(()), |options| options::encode(options, out))
}

/// Returns the first seat of a hold whose first line names seats.
#[inline]
pub(crate) fn first_seat(body: &[u8]) -> Option<SeatRef> {
    let mut fields = FieldReader(body.get(FIXED_LEN..)?);
    if fields.u8()? != LINE_SEATS || fields.u16()? == 0 {
        return None;
    }
    decode_seat(&mut fields)
}

/// Decodes the body of a hold. The caller has already consumed any admission token.
#[inline(always)]
pub(super) fn decode<'a>(level: u8, fields: &mut FieldReader<'_>, scratch: &'a mut Scratch) -> Option<PlaceHold<'a>> {
    let Scratch { lines, seats, sections, text: _, options: buffer } = scratch;
    lines.clear();
    seats.clear();
    sections.clear();
    let hold = HoldId(fields.id()?);
    let buyer = BuyerId(fields.id()?);
    let ttl_ms = decode_ttl(fields)?;
    for _ in 0..fields.u8()? {
        lines.push(match fields.u8()? {
            LINE_SEATS => {
                let count = fields.u16()?;
                for _ in 0..count {
                    seats.push(decode_seat(fields)?);
                }
                HoldLine::Seats { count }
            }
            LINE_BEST => {
                let quantity = fields.u16()?;
                let category = fields.u16()?;
                let flags = fields.u8()?;
                if flags & !(BEST_ACCESSIBLE | BEST_SPLIT | BEST_OR_CHEAPER) != 0 {
                    return None;
                }
                let section_count = u16::from(fields.u8()?);
                for _ in 0..section_count {
                    sections.push(fields.u16()?);
                }
                let category = match (category, flags & BEST_OR_CHEAPER != 0) {
                    (CATEGORY_ANY, _) => CategoryChoice::Any,
                    (category, true) => CategoryChoice::AtMost(category),
                    (category, false) => CategoryChoice::Exactly(category),
                };
                HoldLine::BestAvailable {
                    quantity,
                    category,
                    section_count,
                    accessible: flags & BEST_ACCESSIBLE != 0,
                    split: flags & BEST_SPLIT != 0,
                }
            }
            LINE_GENERAL => HoldLine::General { section: fields.u16()?, quantity: fields.u16()? },
            _ => return None,
        });
    }
    let options = if fields.is_empty() || level < OPTIONS_LEVEL {
        None
    } else {
        options::decode(fields, buffer)?;
        Some(&*buffer)
    };
    Some(PlaceHold { hold, buyer, ttl_ms, lines, seats, sections, token: None, options })
}
