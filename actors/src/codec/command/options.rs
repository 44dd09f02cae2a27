//! Encodes the purchase options that follow a hold's lines from log level 2: ticket types, their amounts, promo codes,
//! a trip and a maximum total. A *word* is a `ShortString`, encoded as a length byte and its text.

use bytes::BufMut as _;
use onsale_core::price::{PurchaseOptions, ShortString, TicketChoice};

use super::Malformed;
use crate::codec::FieldReader;

/// Limits per request.
pub const TYPES_MAX: usize = 100;
pub const CODES_MAX: usize = 20;

const HAS_TOTAL_MAX: u8 = 1;
const HAS_TRIP: u8 = 2;
const HAS_AMOUNTS: u8 = 4;

/// The maximum encoded length: flags, maximum total, trip stops, membership class, codes, ticket types and amounts.
pub(super) const LEN_MAX: usize =
    9 + (1 + ShortString::LEN_MAX) * (3 + CODES_MAX) + 2 + TYPES_MAX * (3 + ShortString::LEN_MAX) + 1 + TYPES_MAX * 9;

pub(super) fn encode(options: &PurchaseOptions, out: &mut Vec<u8>) -> Result<(), Malformed> {
    let PurchaseOptions { tickets, amounts, codes, member, total_max, trip } = options;
    if tickets.len() > TYPES_MAX || amounts.len() > tickets.len() || codes.len() > CODES_MAX {
        return Err(Malformed);
    }
    let has_amounts = if amounts.is_empty() { 0 } else { HAS_AMOUNTS };
    out.push(total_max.map_or(0, |_| HAS_TOTAL_MAX) | trip.map_or(0, |_| HAS_TRIP) | has_amounts);
    if let Some(max) = total_max {
        out.put_i64_le(*max);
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
        out.put_u16_le(*count);
    }
    if !amounts.is_empty() {
        out.push(amounts.len() as u8);
        for amount in amounts {
            out.push(u8::from(amount.is_some()));
            if let Some(amount) = amount {
                out.put_i64_le(*amount);
            }
        }
    }
    Ok(())
}

pub(in crate::codec) fn put_word(word: &ShortString, out: &mut Vec<u8>) {
    let text = word.as_str();
    out.push(text.len() as u8);
    out.extend_from_slice(text.as_bytes());
}

/// Decodes into `options`, reusing its allocations.
pub(super) fn decode(fields: &mut FieldReader<'_>, options: &mut PurchaseOptions) -> Option<()> {
    options.tickets.clear();
    options.amounts.clear();
    options.codes.clear();
    let flags = fields.u8().filter(|flags| flags & !(HAS_TOTAL_MAX | HAS_TRIP | HAS_AMOUNTS) == 0)?;
    options.total_max = if flags & HAS_TOTAL_MAX != 0 { Some(fields.u64()? as i64) } else { None };
    options.trip = if flags & HAS_TRIP != 0 { Some((word(fields)?, word(fields)?)) } else { None };
    options.member = word(fields)?;
    for _ in 0..in_bounds(fields.u8()?, CODES_MAX)? {
        options.codes.push(word(fields)?);
    }
    for _ in 0..in_bounds(fields.u8()?, TYPES_MAX)? {
        options.tickets.push(TicketChoice { kind: word(fields)?, count: fields.u16()? });
    }
    if flags & HAS_AMOUNTS != 0 {
        for _ in 0..in_bounds(fields.u8()?, options.tickets.len()).filter(|count| *count > 0)? {
            let is_chosen = in_bounds(fields.u8()?, 1)? == 1;
            options.amounts.push(if is_chosen { Some(fields.u64()? as i64) } else { None });
        }
    }
    Some(())
}

fn in_bounds(count: u8, max: usize) -> Option<u8> {
    (usize::from(count) <= max).then_some(count)
}

/// Decodes a word. Surrounding whitespace is rejected, because it would not re-encode to the same bytes.
pub(in crate::codec) fn word(fields: &mut FieldReader<'_>) -> Option<ShortString> {
    let len = usize::from(fields.u8()?);
    let text = std::str::from_utf8(fields.take(len)?).ok()?;
    ShortString::new(text).filter(|word| word.as_str() == text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_follow_the_released_bytes_and_do_not_outlast_their_request() {
        let plain = PurchaseOptions { tickets: vec![TicketChoice::default(); 3], ..PurchaseOptions::default() };
        let chosen = PurchaseOptions { amounts: vec![None, Some(750)], ..plain.clone() };
        let mut read = PurchaseOptions::default();
        let [chosen, plain] = [chosen, plain].map(|options| {
            let mut bytes = Vec::new();
            assert!(encode(&options, &mut bytes).is_ok());
            decode(&mut FieldReader(&bytes), &mut read).unwrap();
            assert_eq!(read, options);
            bytes
        });
        assert!(chosen[1..].starts_with(&plain[1..]));
    }
}
