//! Command records, the format in which a command travels from the gateway through the log to every replica.
//!
//! The layout is documented at `onsale.log.v1.Commands`. A record is encoded once, by the node that receives the call.
//! Queues, the log and the network only copy its bytes.

mod spelling;

use std::ops::Range;

use onsale_core::features::Feature;
use onsale_core::ids::{BuyerId, ChannelId, HoldId, IdempotencyKey, OrderId, PartnerId, SeatRef};
use onsale_core::waiting_room::Token;
use onsale_domain::command::{Command, CommandKind, Request, Service};
use onsale_domain::sale::references::{self, attempt};
use onsale_domain::sale::{PrefetchHint, PrefetchIds};
use xxhash_rust::xxh3::xxh3_64_with_seed;

pub(crate) use self::spelling::NORMALIZATION_LEVEL;
pub use self::spelling::{NormalizationTrailer, with_normalized_request};
use super::FieldReader;
use super::command::{Malformed, Scratch, decode_body, encode_body};

/// Bytes before the body.
pub const HEADER_LEN: usize = 26;

/// The offset of the command's kind. The record's 16-bit length precedes it.
const KIND_AT: usize = 2;
/// The offset of the byte with the header flags and the log level that the record needs.
const FLAGS_AT: usize = 3;
/// Header flag: the record ends with a *principal*, which names the person who issued the command, and its length.
const HAS_PRINCIPAL: u8 = 128;

/// Header flag: the hold specified no TTL, and the node has filled one in.
const HAS_DEFAULT_TTL: u8 = 64;

/// Header flag: a [`NormalizationTrailer`] follows the body, because the leader may have respelled names or codes.
const HAS_NORMALIZATION: u8 = 32;

const FLAGS: u8 = HAS_PRINCIPAL | HAS_DEFAULT_TTL | HAS_NORMALIZATION;

/// The first log level that allows header flags.
const FLAGS_LEVEL: u8 = Feature::RecordMarks.level() as u8;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Header {
    pub kind: CommandKind,
    /// The log level that the body needs, or 0 if the level of `kind` is enough.
    pub body_level: u8,
    pub partner: PartnerId,
    pub channel: ChannelId,
    pub key: IdempotencyKey,
}

impl Header {
    /// Returns the lowest log level at which a group may store the record.
    pub fn level(&self) -> u32 {
        self.kind.about().level.max(self.body_level.into())
    }
}

/// Returns the value of [`Header::body_level`] for a command.
pub fn min_level_of(command: &Command<'_>) -> u8 {
    if command.level() > command.kind().about().level { command.level() as u8 } else { 0 }
}

/// Starts a record; the caller appends `body_len` bytes of body. `None` when it would be too long.
pub fn put_header(out: &mut Vec<u8>, header: Header, body_len: usize) -> Option<()> {
    let Header { kind, body_level: level, partner, channel, key } = header;
    let len = u16::try_from(HEADER_LEN + body_len).ok()?;
    let mut bytes = [0; HEADER_LEN];
    bytes[0..2].copy_from_slice(&len.to_le_bytes());
    bytes[KIND_AT] = kind as u8;
    bytes[FLAGS_AT] = level;
    bytes[4..8].copy_from_slice(&partner.0.to_le_bytes());
    bytes[8..10].copy_from_slice(&channel.0.to_le_bytes());
    bytes[10..26].copy_from_slice(&key.0.to_be_bytes());
    out.extend_from_slice(&bytes);
    Some(())
}

/// Appends the record of a request. It checks that the record decodes, because nothing else does before it reaches the
/// log. The request's `hash` is not stored, because it is derived from the bytes.
pub fn encode(request: &Request<'_>, out: &mut Vec<u8>) -> Result<(), Malformed> {
    let Request { partner, channel, key, hash: _, command } = request;
    let start = out.len();
    let header = Header {
        kind: command.kind(),
        body_level: min_level_of(command),
        partner: *partner,
        channel: *channel,
        key: *key,
    };
    // The body's length is not known yet, so the header's first two bytes are patched below.
    put_header(out, header, 0).ok_or(Malformed)?;
    encode_body(command, out)?;
    let body = out.get(start + HEADER_LEN..).unwrap_or_default();
    let is_valid = decode_body(header.kind, header.body_level, body, &mut Scratch::default()).is_ok();
    match u16::try_from(out.len() - start) {
        Ok(len) if is_valid => {
            out[start..start + 2].copy_from_slice(&len.to_le_bytes());
            Ok(())
        }
        _ => {
            out.truncate(start);
            Err(Malformed)
        }
    }
}

/// Splits a complete record into header and body. Returns `None` if it is truncated or of an unknown kind.
#[inline(always)]
pub fn split(record: &[u8]) -> Option<(Header, &[u8])> {
    let mut fields = FieldReader(record);
    let _len = fields.u16()?;
    let kind = CommandKind::from_number(fields.u8()?)?;
    let mut level = fields.u8()?;
    let partner = PartnerId(fields.u32()?);
    let channel = ChannelId(fields.u16()?);
    let key = IdempotencyKey(fields.id()?);
    // The top three bits of `level` are flags. The body may be followed by a normalization trailer and then a
    // principal, so strip them from the end. Older formats have no flags, so each implies a minimum level.
    if level & FLAGS != 0 {
        if level & HAS_PRINCIPAL != 0 {
            fields.0 = split_principal(fields.0)?.0;
        }
        if level & HAS_NORMALIZATION != 0 {
            fields.0 = NormalizationTrailer::split(fields.0)?.0;
            level = (level & !FLAGS).max(NORMALIZATION_LEVEL);
        }
        level = (level & !FLAGS).max(FLAGS_LEVEL);
    }
    Some((Header { kind, body_level: level, partner, channel, key }, fields.0))
}

/// Splits the bytes after the header into body and principal.
#[cold]
fn split_principal(rest: &[u8]) -> Option<(&[u8], &[u8])> {
    let (rest, len) = rest.split_last_chunk()?;
    rest.split_at_checked(rest.len().checked_sub(u16::from_le_bytes(*len).into())?)
}

/// Returns a record's audit principal, which is empty unless a person issued the command.
#[inline(always)]
pub fn principal(record: &[u8]) -> &[u8] {
    if record.get(FLAGS_AT).is_none_or(|level| level & HAS_PRINCIPAL == 0) {
        return &[];
    }
    let parts = record.get(HEADER_LEN..).and_then(split_principal);
    parts.map_or(&[], |(_, principal)| principal)
}

/// Returns a copy of the record with a principal appended, or `None` if it would be too long or already has one. The
/// principal is not hashed, so a retry may carry a different one.
pub fn with_principal(record: &[u8], principal: &[u8]) -> Option<Vec<u8>> {
    let principal_len = u16::try_from(principal.len()).ok()?;
    let mut out = [record, principal, &principal_len.to_le_bytes()].concat();
    let len = u16::try_from(out.len()).ok()?;
    let level = record.get(FLAGS_AT).filter(|level| *level & HAS_PRINCIPAL == 0)?;
    out[..2].copy_from_slice(&len.to_le_bytes());
    out[FLAGS_AT] = level | HAS_PRINCIPAL;
    Some(out)
}

/// Returns a copy of the record with a partner's reference in place of a principal, or `None` if it would be too long.
pub fn with_reference(record: &[u8], reference: &str) -> Option<Vec<u8>> {
    let marked = [&[references::MARKER], reference.as_bytes()].concat();
    let mut out = with_principal(record, &marked)?;
    let level = (out[FLAGS_AT] & !FLAGS).max(Feature::PartnerReferences.level() as u8);
    out[FLAGS_AT] = (out[FLAGS_AT] & FLAGS) | level;
    Some(out)
}

#[inline]
pub fn reference(record: &[u8]) -> Option<&str> {
    references::parse(principal(record))
}

#[inline]
pub fn kind_number(record: &[u8]) -> u8 {
    record.get(KIND_AT).copied().unwrap_or_default()
}

/// Returns whether any of the concatenated records erases personal data.
pub(crate) fn any_erases(records: &[u8]) -> bool {
    Records::new(records).filter_map(|it| CommandKind::from_number(kind_number(it))).any(CommandKind::erases)
}

/// Marks a `PLACE_HOLD` record as having a verified waiting-room pass.
pub fn mark_pass_verified(record: &mut [u8]) {
    if let Some(at) = record.get_mut(KIND_AT).filter(|at| **at == CommandKind::PlaceHold as u8) {
        *at = CommandKind::PlaceHoldWithPass as u8;
    }
}

/// Inserts an admission token into the `PLACE_HOLD` record that extends from `start` to the end of `out`.
pub fn put_token(out: &mut Vec<u8>, start: usize, token: Token) {
    let Token { ends_ms, tickets } = token;
    let encoded = ends_ms.to_le_bytes().into_iter().chain(tickets.to_le_bytes());
    let body = start + HEADER_LEN;
    if out.len() < body {
        return;
    }
    out.splice(body..body, encoded);
    let len = (out.len() - start) as u16;
    out[start..start + 2].copy_from_slice(&len.to_le_bytes());
    out[start + KIND_AT] = CommandKind::PlaceHoldWithToken as u8;
}

/// Returns the buyer from a `PLACE_HOLD` body as the partner sent it, without a token.
pub fn buyer(body: &[u8]) -> Option<BuyerId> {
    let mut fields = FieldReader(body);
    let _hold = fields.id()?;
    fields.id().map(BuyerId)
}

/// Returns the offset of the hold ID in the body, or `None` if the command does not place a hold.
fn hold_offset(kind: CommandKind) -> Option<usize> {
    match kind {
        CommandKind::PlaceHold | CommandKind::PlaceHoldWithPass => Some(0),
        // The token takes 10 bytes.
        CommandKind::PlaceHoldWithToken => Some(10),
        _ => None,
    }
}

/// Returns the position of a hold's TTL, which follows the hold and buyer IDs.
fn ttl_range(kind: CommandKind) -> Option<Range<usize>> {
    hold_offset(kind).map(|at| at + 32..at + 36)
}

/// Returns a hold's buyer and requested TTL in seconds, or `None` if the command does not place a hold.
pub fn hold_terms(kind: CommandKind, body: &[u8]) -> Option<(BuyerId, u32)> {
    let mut fields = FieldReader(body.get(hold_offset(kind)?..)?);
    let _hold = fields.id()?;
    Some((BuyerId(fields.id()?), fields.u32()?))
}

/// Sets the TTL of a hold that specifies none, and leaves other records unchanged. The hash covers only what the
/// partner sent, so a retry may get a different default TTL, or none.
pub fn set_default_ttl(record: &mut [u8], ttl_s: u32) {
    let at = CommandKind::from_number(kind_number(record)).and_then(ttl_range);
    let ttl = at.and_then(|at| record.get_mut(HEADER_LEN..)?.get_mut(at));
    if let Some(ttl) = ttl.filter(|ttl| **ttl == [0; 4]) {
        ttl.copy_from_slice(&ttl_s.to_le_bytes());
        record[FLAGS_AT] |= HAS_DEFAULT_TTL;
    }
}

/// Hashes a hold as the partner sent it. Returns `None` if the command does not place a hold.
#[cold]
fn hash_without_ttl(kind: CommandKind, body: &[u8]) -> Option<u64> {
    let mut original = body.to_vec();
    original.get_mut(ttl_range(kind)?)?.fill(0);
    Some(xxh3_64_with_seed(&original, hash_seed(kind)))
}

/// Like `hash_without_ttl` for any kind of hold with a reference, whose ID differs between attempts.
#[inline(never)]
fn hash_without_attempt(record: &[u8], scratch: &mut Scratch) -> Option<u64> {
    let (header, body) = split(record)?;
    let mut original = Vec::new();
    if let Some(at) = hold_offset(header.kind) {
        original.extend_from_slice(body);
        let id = original.get_mut(at..)?.first_chunk_mut::<16>()?;
        let hold = attempt::canonical(HoldId(u128::from_be_bytes(*id)), header.key);
        *id = hold.0.to_be_bytes();
        if record[FLAGS_AT] & HAS_DEFAULT_TTL != 0 {
            return hash_without_ttl(header.kind, &original);
        }
    } else if matches!(header.kind, CommandKind::HoldAddOns | CommandKind::HoldRenewal) {
        let mut command = decode_body(header.kind, header.body_level, body, scratch).ok()?;
        if let Command::Service(service) = &mut command
            && let Service::HoldAddOns { hold, .. } | Service::HoldRenewal { hold, .. } = &mut **service
        {
            *hold = attempt::canonical(*hold, header.key);
        }
        encode_body(&command, &mut original).ok()?;
    } else {
        return None;
    }
    Some(xxh3_64_with_seed(&original, hash_seed(header.kind)))
}

#[inline(always)]
fn hash_seed(kind: CommandKind) -> u64 {
    match kind {
        // A retry may come with the pass that the first attempt lacked.
        CommandKind::PlaceHoldWithPass => CommandKind::PlaceHold as u64,
        kind => kind as u64,
    }
}

/// Peeks at a record's IDs so that the sale can prefetch. Only the most frequent commands are worth it.
#[inline]
pub(crate) fn prefetch_hint(record: &[u8]) -> Option<PrefetchHint> {
    let (header, body) = split(record)?;
    let mut fields = FieldReader(body);
    let touches = match header.kind {
        CommandKind::PlaceHold | CommandKind::PlaceHoldWithPass => {
            PrefetchIds::NewHold(HoldId(fields.id()?), BuyerId(fields.id()?))
        }
        // A charge does not name its hold.
        CommandKind::RecordCharge => PrefetchIds::NewOrder(HoldId(0), OrderId(fields.id()?)),
        CommandKind::ConfirmHold | CommandKind::StartPayment => {
            PrefetchIds::NewOrder(HoldId(fields.id()?), OrderId(fields.id()?))
        }
        _ => PrefetchIds::Unknown,
    };
    Some(PrefetchHint { partner: header.partner, key: header.key, touches })
}

/// Returns the first seat that a hold names, so that the sale can prefetch it.
#[inline]
pub(crate) fn chosen_seat(record: &[u8]) -> Option<SeatRef> {
    let at = hold_offset(CommandKind::from_number(kind_number(record))?)?;
    super::command::place_hold::first_seat(record.get(HEADER_LEN + at..)?)
}

/// Reads a record into a request; lists are put into `scratch`.
#[inline(always)]
pub fn decode<'a>(record: &'a [u8], scratch: &'a mut Scratch) -> Result<Request<'a>, Malformed> {
    let (header, body) = split(record).ok_or(Malformed)?;
    // The hash identifies a retry, so it must cover what the caller sent, and not what the node changed.
    let mut original_hash = None;
    if record[FLAGS_AT] & HAS_NORMALIZATION != 0 {
        original_hash = Some(NormalizationTrailer::of(record).ok_or(Malformed)?.hash);
    } else if reference(record).is_some() {
        original_hash = hash_without_attempt(record, scratch);
    } else if record[FLAGS_AT] & HAS_DEFAULT_TTL != 0 {
        original_hash = Some(hash_without_ttl(header.kind, body).ok_or(Malformed)?);
    }
    read(header, body, original_hash, scratch)
}

/// Decodes a record that has already been split. Uses `original_hash`, if there is one, instead of hashing the body.
#[inline(always)]
pub(super) fn read<'a>(
    header: Header,
    body: &'a [u8],
    original_hash: Option<u64>,
    scratch: &'a mut Scratch,
) -> Result<Request<'a>, Malformed> {
    let Header { kind, body_level: level, partner, channel, key } = header;
    let mut hash = original_hash.unwrap_or_else(|| xxh3_64_with_seed(body, hash_seed(kind)));
    let command = decode_body(kind, level, body, scratch)?;
    // Some commands differ between retries, for example in their encryption, so their canonical form is hashed.
    if let Command::Service(service) = &command
        && original_hash.is_none()
        && let Some(original) = service.canonical_bytes()
    {
        hash = xxh3_64_with_seed(&original, hash_seed(kind));
    }
    Ok(Request { partner, channel, key, hash, command })
}

/// Iterates over concatenated records. It stops at a truncated record, which then remains in `rest`.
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
        let len = usize::from(u16::from_le_bytes(*self.rest.first_chunk()?));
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
