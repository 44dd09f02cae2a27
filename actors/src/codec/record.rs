//! Command records: how a command travels from the gateway through the log to every replica.
//!
//! The layout is written down at `onsale.log.v1.Commands`. A record is made once, at the edge;
//! queue, log and network copy its bytes.

mod spelling;

pub use self::spelling::{SPELLING_LEVEL, Spelling, respelled};
#[doc(hidden)]
pub use crate::compat::in_codec_record::*;

use std::ops::Range;

use domain::Feature;
use domain::command::{Command, CommandKind, Request};
use domain::ids::{BuyerId, ChannelId, HoldId, IdempotencyKey, OrderId, PartnerId, SeatRef};
use domain::sale::{Touches, Upcoming};
use domain::waiting_room::Token;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::Fields;
use super::command::{Malformed, Scratch, decode_body, encode_body};

/// Bytes before the body.
pub const HEADER_LEN: usize = 26;

/// Set beside the level in a header: the record ends in a byline and that one's length.
const HAS_PRINCIPAL: u8 = 128;

/// Set beside the level in a header: the hold named no time, and the node has put one in.
const HAS_GIVEN_TTL: u8 = 64;

/// Set beside the level in a header: a [`Spelling`] follows the body.
const HAS_SPELLING: u8 = 32;

const MARKS: u8 = HAS_PRINCIPAL | HAS_GIVEN_TTL | HAS_SPELLING;

/// The log level from which on a record may have marks.
const MARKS_LEVEL: u8 = Feature::RecordMarks.level() as u8;

/// What stands before a record's body.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Header {
    pub kind: CommandKind,
    /// The log level from which on the body may say what it says; 0: that of the kind.
    pub says_from: u8,
    pub partner: PartnerId,
    pub channel: ChannelId,
    pub key: IdempotencyKey,
}

impl Header {
    /// Returns the log level from which on a group's log may hold the record.
    pub fn level(&self) -> u32 {
        self.kind.about().level.max(self.says_from.into())
    }
}

/// Returns the level that a record's header names beside its kind.
pub fn says_from(command: &Command<'_>) -> u8 {
    match command.level() > command.kind().about().level {
        true => command.level() as u8,
        false => 0,
    }
}

/// Starts a record; the caller appends `body_len` bytes of body. `None` when it would be too long.
pub fn put_header(out: &mut Vec<u8>, header: Header, body_len: usize) -> Option<()> {
    let Header {
        kind,
        says_from,
        partner,
        channel,
        key,
    } = header;
    let len = u16::try_from(HEADER_LEN + body_len).ok()?;
    let mut bytes = [0; HEADER_LEN];
    bytes[0..2].copy_from_slice(&len.to_le_bytes());
    bytes[2] = kind as u8;
    bytes[3] = says_from;
    bytes[4..8].copy_from_slice(&partner.0.to_le_bytes());
    bytes[8..10].copy_from_slice(&channel.0.to_le_bytes());
    bytes[10..26].copy_from_slice(&key.0.to_be_bytes());
    out.extend_from_slice(&bytes);
    Some(())
}

/// Appends the record of a request, if it can be read again: nobody looks at it before the log has it. The request's
/// `hash` is not stored: it follows from the bytes.
pub fn encode(request: &Request<'_>, out: &mut Vec<u8>) -> Result<(), Malformed> {
    let Request {
        partner,
        channel,
        key,
        hash: _,
        command,
    } = request;
    let start = out.len();
    let header = Header {
        kind: command.kind(),
        says_from: says_from(command),
        partner: *partner,
        channel: *channel,
        key: *key,
    };
    put_header(out, header, 0).ok_or(Malformed)?;
    encode_body(command, out)?;
    let body = out.get(start + HEADER_LEN..).unwrap_or_default();
    let is_sound =
        decode_body(header.kind, header.says_from, body, &mut Scratch::default()).is_ok();
    match u16::try_from(out.len() - start) {
        Ok(len) if is_sound => {
            out[start..start + 2].copy_from_slice(&len.to_le_bytes());
            Ok(())
        }
        _ => {
            out.truncate(start);
            Err(Malformed)
        }
    }
}

/// Splits a record into header and body; `None`: it is cut off, or of a kind that this version does not know. The
/// slice is one whole record, as `Records` gives it.
#[inline(always)]
pub fn split(record: &[u8]) -> Option<(Header, &[u8])> {
    let mut fields = Fields(record);
    let _len = fields.u16()?;
    let kind = CommandKind::from_number(fields.u8()?)?;
    let mut says_from = fields.u8()?;
    let partner = PartnerId(fields.u32()?);
    let channel = ChannelId(fields.u16()?);
    let key = IdempotencyKey(fields.id()?);
    if says_from & MARKS != 0 {
        if says_from & HAS_PRINCIPAL != 0 {
            fields.0 = split_principal(fields.0)?.0;
        }
        if says_from & HAS_SPELLING != 0 {
            fields.0 = Spelling::split(fields.0)?.0;
            says_from = (says_from & !MARKS).max(SPELLING_LEVEL);
        }
        says_from = (says_from & !MARKS).max(MARKS_LEVEL);
    }
    Some((
        Header {
            kind,
            says_from,
            partner,
            channel,
            key,
        },
        fields.0,
    ))
}

/// Splits what follows a header into body and byline.
#[cold]
fn split_principal(rest: &[u8]) -> Option<(&[u8], &[u8])> {
    let (rest, len) = rest.split_last_chunk()?;
    rest.split_at_checked(rest.len().checked_sub(u16::from_le_bytes(*len).into())?)
}

/// Returns the byline of a whole record; it is empty unless a person asked for the command.
#[inline(always)]
pub fn principal(record: &[u8]) -> &[u8] {
    if record.get(3).is_none_or(|level| level & HAS_PRINCIPAL == 0) {
        return &[];
    }
    let parts = record.get(HEADER_LEN..).and_then(split_principal);
    parts.map_or(&[], |(_, principal)| principal)
}

/// Returns a whole record with a byline at its end; `None` when it would be too long, or has one. A retry is known by
/// its body alone, so it may come under another byline.
pub fn with_principal(record: &[u8], principal: &[u8]) -> Option<Vec<u8>> {
    let principal_len = u16::try_from(principal.len()).ok()?;
    let mut whole = [record, principal, &principal_len.to_le_bytes()].concat();
    let len = u16::try_from(whole.len()).ok()?;
    let level = record.get(3).filter(|level| *level & HAS_PRINCIPAL == 0)?;
    whole[..2].copy_from_slice(&len.to_le_bytes());
    whole[3] = level | HAS_PRINCIPAL;
    Some(whole)
}

/// The number of the kind of a whole record, as `Records` gives it.
#[inline]
pub fn kind_number(record: &[u8]) -> u8 {
    record.get(2).copied().unwrap_or_default()
}

/// Notes in a record of `PLACE_HOLD` that the buyer's pass was checked.
pub fn note_pass(record: &mut [u8]) {
    if let Some(at) = record
        .get_mut(2)
        .filter(|at| **at == CommandKind::PlaceHold as u8)
    {
        *at = CommandKind::PlaceHoldWithPass as u8;
    }
}

/// Puts what a token says into the record of `PLACE_HOLD` at the end of `out`.
pub fn put_token(out: &mut Vec<u8>, start: usize, token: Token) {
    let Token { ends_ms, tickets } = token;
    let said = ends_ms
        .to_le_bytes()
        .into_iter()
        .chain(tickets.to_le_bytes());
    let body = start + HEADER_LEN;
    if out.len() < body {
        return;
    }
    out.splice(body..body, said);
    let len = (out.len() - start) as u16;
    out[start..start + 2].copy_from_slice(&len.to_le_bytes());
    out[start + 2] = CommandKind::PlaceHoldWithToken as u8;
}

/// Whose hold a body of `PLACE_HOLD` asks for, as it came from the partner.
pub fn buyer(body: &[u8]) -> Option<BuyerId> {
    let mut fields = Fields(body);
    let _hold = fields.id()?;
    fields.id().map(BuyerId)
}

/// Returns where the hold id stands in the body of a hold; `None`: the command is no hold.
fn hold_at(kind: CommandKind) -> Option<usize> {
    match kind {
        CommandKind::PlaceHold | CommandKind::PlaceHoldWithPass => Some(0),
        CommandKind::PlaceHoldWithToken => Some(10),
        _ => None,
    }
}

/// Returns where the time stands in the body of a hold.
fn ttl_at(kind: CommandKind) -> Option<Range<usize>> {
    hold_at(kind).map(|at| at + 32..at + 36)
}

/// Returns the buyer of a hold and the seconds that it names; `None`: the command is no hold.
pub fn hold_terms(kind: CommandKind, body: &[u8]) -> Option<(BuyerId, u32)> {
    let mut fields = Fields(body.get(hold_at(kind)?..)?);
    let _hold = fields.id()?;
    Some((BuyerId(fields.id()?), fields.u32()?))
}

/// Puts a time into the whole record of a hold that names none, and leaves any other record as it is. A retry is known by
/// what the partner asked, so it may come with another given time, or with none.
pub fn give_ttl(record: &mut [u8], ttl_s: u32) {
    let at = CommandKind::from_number(kind_number(record)).and_then(ttl_at);
    let named = at.and_then(|at| record.get_mut(HEADER_LEN..)?.get_mut(at));
    if let Some(named) = named.filter(|named| **named == [0; 4]) {
        named.copy_from_slice(&ttl_s.to_le_bytes());
        record[3] |= HAS_GIVEN_TTL;
    }
}

/// Returns the hash of a hold without the time that it was given; `None`: the command is no hold.
#[cold]
fn hash_as_asked(kind: CommandKind, body: &[u8]) -> Option<u64> {
    let mut asked = body.to_vec();
    asked.get_mut(ttl_at(kind)?)?.fill(0);
    Some(xxh3_64_with_seed(&asked, hash_seed(kind)))
}

#[inline(always)]
fn hash_seed(kind: CommandKind) -> u64 {
    match kind {
        // A retry may come with the pass that the first attempt lacked.
        CommandKind::PlaceHoldWithPass => CommandKind::PlaceHold as u64,
        kind => kind as u64,
    }
}

/// Glances at the ids at the front of a record, for `Sale::warm_for`. Only the commands of a rush are worth it.
#[inline]
pub fn upcoming(record: &[u8]) -> Option<Upcoming> {
    let (header, body) = split(record)?;
    let mut fields = Fields(body);
    let touches = match header.kind {
        CommandKind::PlaceHold | CommandKind::PlaceHoldWithPass => {
            Touches::NewHold(HoldId(fields.id()?), BuyerId(fields.id()?))
        }
        // A charge does not name its hold.
        CommandKind::RecordCharge => Touches::NewOrder(HoldId(0), OrderId(fields.id()?)),
        CommandKind::ConfirmHold | CommandKind::StartPayment => {
            Touches::NewOrder(HoldId(fields.id()?), OrderId(fields.id()?))
        }
        _ => Touches::Unknown,
    };
    Some(Upcoming {
        partner: header.partner,
        key: header.key,
        touches,
    })
}

/// Returns the first seat that a hold names, for `Sale::warm_seats`.
#[inline]
pub(crate) fn chosen_seat(record: &[u8]) -> Option<SeatRef> {
    let at = hold_at(CommandKind::from_number(kind_number(record))?)?;
    super::command::place_hold::first_seat(record.get(HEADER_LEN + at..)?)
}

/// Reads a record into a request; lists are put into `scratch`.
#[inline(always)]
pub fn decode<'a>(record: &'a [u8], scratch: &'a mut Scratch) -> Result<Request<'a>, Malformed> {
    let (header, body) = split(record).ok_or(Malformed)?;
    let mut given = None;
    if record[3] & HAS_SPELLING != 0 {
        given = Some(Spelling::of(record).ok_or(Malformed)?.hash);
    } else if record[3] & HAS_GIVEN_TTL != 0 {
        given = Some(hash_as_asked(header.kind, body).ok_or(Malformed)?);
    }
    read_hashed(header, body, given, scratch)
}

/// As `decode`, of a record that was split.
#[inline(always)]
pub fn read<'a>(
    header: Header,
    body: &'a [u8],
    scratch: &'a mut Scratch,
) -> Result<Request<'a>, Malformed> {
    read_hashed(header, body, None, scratch)
}

/// Reads like `read`, with the `given` hash in place of the body's.
#[inline(always)]
fn read_hashed<'a>(
    header: Header,
    body: &'a [u8],
    given: Option<u64>,
    scratch: &'a mut Scratch,
) -> Result<Request<'a>, Malformed> {
    let Header {
        kind,
        says_from,
        partner,
        channel,
        key,
    } = header;
    let mut hash = given.unwrap_or_else(|| xxh3_64_with_seed(body, hash_seed(kind)));
    let command = decode_body(kind, says_from, body, scratch)?;
    if let domain::command::Command::Service(service) = &command
        && given.is_none()
        && let Some(repeated) = service.as_asked()
    {
        hash = xxh3_64_with_seed(&repeated, hash_seed(kind));
    }
    Ok(Request {
        partner,
        channel,
        key,
        hash,
        command,
    })
}

/// The records in a run of bytes, one whole record at a time. Stops at the first that is cut off;
/// `rest` then is not empty.
#[derive(Clone, Debug)]
pub struct Records<'a> {
    rest: &'a [u8],
}

impl<'a> Records<'a> {
    pub fn new(bytes: &'a [u8]) -> Records<'a> {
        Records { rest: bytes }
    }

    pub fn rest(&self) -> &'a [u8] {
        self.rest
    }
}

impl<'a> Iterator for Records<'a> {
    type Item = &'a [u8];

    #[inline]
    fn next(&mut self) -> Option<&'a [u8]> {
        let len = self
            .rest
            .first_chunk()
            .map(|bytes| usize::from(u16::from_le_bytes(*bytes)))?;
        if len < HEADER_LEN {
            return None;
        }
        let (record, rest) = self.rest.split_at_checked(len)?;
        self.rest = rest;
        Some(record)
    }
}

#[cfg(test)]
mod tests;
