//! The fields behind a hold's lines from log level 2 on: types of tickets, codes, a trip, and how much it may cost.

use domain::price::{PurchaseOptions, TicketChoice, Word};

use super::Malformed;
use crate::codec::Fields;

/// Bounds of one request.
pub const TYPES_MAX: usize = 100;
pub const CODES_MAX: usize = 20;

const HAS_TOTAL_MAX: u8 = 1;
const HAS_TRIP: u8 = 2;

/// Bytes that wishes may take: flags and the most, the stops, the class, the codes, the types.
pub(super) const LEN_MAX: usize =
    9 + (1 + Word::LEN_MAX) * (3 + CODES_MAX) + 2 + TYPES_MAX * (3 + Word::LEN_MAX);

pub(super) fn encode(wishes: &PurchaseOptions, out: &mut Vec<u8>) -> Result<(), Malformed> {
    let PurchaseOptions {
        tickets,
        codes,
        member,
        total_max,
        trip,
    } = wishes;
    if tickets.len() > TYPES_MAX || codes.len() > CODES_MAX {
        return Err(Malformed);
    }
    out.push(total_max.map_or(0, |_| HAS_TOTAL_MAX) | trip.map_or(0, |_| HAS_TRIP));
    if let Some(most) = total_max {
        out.extend_from_slice(&most.to_le_bytes());
    }
    if let Some((from, to)) = trip {
        put_word(from, out);
        put_word(to, out);
    }
    put_word(member, out);
    out.push(codes.len() as u8);
    codes.iter().for_each(|code| put_word(code, out));
    out.push(tickets.len() as u8);
    for TicketChoice { kind, count } in tickets {
        put_word(kind, out);
        out.extend_from_slice(&count.to_le_bytes());
    }
    Ok(())
}

pub(in crate::codec) fn put_word(word: &Word, out: &mut Vec<u8>) {
    let text = word.as_str();
    out.push(text.len() as u8);
    out.extend_from_slice(text.as_bytes());
}

/// Reads into lists that are used again.
pub(super) fn decode(fields: &mut Fields<'_>, wishes: &mut PurchaseOptions) -> Option<()> {
    wishes.tickets.clear();
    wishes.codes.clear();
    let flags = fields
        .u8()
        .filter(|flags| flags & !(HAS_TOTAL_MAX | HAS_TRIP) == 0)?;
    wishes.total_max = match flags & HAS_TOTAL_MAX {
        0 => None,
        _ => Some(fields.u64()? as i64),
    };
    wishes.trip = match flags & HAS_TRIP {
        0 => None,
        _ => Some((word(fields)?, word(fields)?)),
    };
    wishes.member = word(fields)?;
    for _ in 0..in_bounds(fields.u8()?, CODES_MAX)? {
        wishes.codes.push(word(fields)?);
    }
    for _ in 0..in_bounds(fields.u8()?, TYPES_MAX)? {
        wishes.tickets.push(TicketChoice {
            kind: word(fields)?,
            count: fields.u16()?,
        });
    }
    Some(())
}

fn in_bounds(count: u8, max: usize) -> Option<u8> {
    (usize::from(count) <= max).then_some(count)
}

/// A word is written as it is read: without blanks around it.
pub(in crate::codec) fn word(fields: &mut Fields<'_>) -> Option<Word> {
    let len = usize::from(fields.u8()?);
    let text = std::str::from_utf8(fields.take(len)?).ok()?;
    Word::new(text).filter(|word| word.as_str() == text)
}
