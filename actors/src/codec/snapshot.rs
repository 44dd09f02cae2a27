//! Converts a sale's state to and from a snapshot. `chapters` is the current format and `legacy` the original one. This
//! file encodes the rows that they share.
//!
//! Each `put_x` appends a row, and the function named after the row reads it.

pub mod chapters;
mod legacy;
mod payments;

use bytes::{BufMut as _, Bytes};
pub use legacy::{restore, to_proto};
use onsale_core::features::Feature;
use onsale_core::hold::Hold;
use onsale_core::idempotency::{RememberedRejection, RememberedSuccess, Watermark};
use onsale_core::ids::{BuyerId, ChannelId, HoldId, IdempotencyKey, OrderId, PartnerId, Revision};
use onsale_core::order::{Order, OrderState};
use onsale_core::outcome::{Done, SeatRuns};
use onsale_core::seating::{EndedHold, Ending, SectionPlanes};
use onsale_domain::Sale;
use onsale_domain::sale::state::{SaleState, StateError};
use onsale_log::v1 as log;
use onsale_map::level::Level;

use super::command::{put_reference, reference};
use super::{FieldReader, put_packed_rejection, put_run, read_rejection, read_run};

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SnapshotDecodeError {
    #[error("the field {0} cannot be read")]
    Field(&'static str),
    #[error("the snapshot is inconsistent: {0}")]
    Inconsistent(String),
    #[error("the state hash does not match: stored {stored:016x}, restored {restored:016x}")]
    Hash { stored: u64, restored: u64 },
    #[error("chapter {0} is damaged")]
    Damaged(u32),
    #[error("chapter {0} is missing or duplicated")]
    Chapters(u32),
    #[error(
        "cannot read chapter {kind} in version {version}: a later version of onsale wrote \
         it. Run that version on this node"
    )]
    Later { kind: u32, version: u32 },
}

pub fn write(state: &SaleState, level: Level) -> log::SaleSnapshot {
    let mut snapshot = log::SaleSnapshot::default();
    if Feature::SnapshotChapters.is_active_at(level) {
        snapshot.chapters = chapters::write(state);
    } else {
        snapshot.contents = Some(to_proto(state));
    }
    snapshot
}

/// Restores a sale from either format.
pub fn read(contents: Option<&log::SaleContents>, chapters: &[log::Chapter]) -> Result<Sale, SnapshotDecodeError> {
    match contents {
        Some(contents) => restore(contents),
        None => Sale::restore(chapters::read(chapters)?).map_err(inconsistent),
    }
}

fn inconsistent(error: StateError) -> SnapshotDecodeError {
    SnapshotDecodeError::Inconsistent(error.to_string())
}

pub(super) fn pack<T>(items: &[T], put: fn(&T, &mut Vec<u8>)) -> Bytes {
    let mut out = Vec::with_capacity(items.len() * 64);
    items.iter().for_each(|item| put(item, &mut out));
    out.into()
}

pub(super) fn unpack<T>(bytes: &[u8], read: fn(&mut FieldReader<'_>) -> Option<T>) -> Option<Vec<T>> {
    let mut fields = FieldReader(bytes);
    let mut items = Vec::new();
    while !fields.is_empty() {
        items.push(read(&mut fields)?);
    }
    Some(items)
}

fn put_runs(seats: &SeatRuns, out: &mut Vec<u8>) {
    let runs = seats.as_slice();
    out.put_u16_le(runs.len() as u16);
    runs.iter().for_each(|run| put_run(run, out));
}

fn runs(fields: &mut FieldReader<'_>) -> Option<SeatRuns> {
    match fields.u16()? {
        1 => Some(SeatRuns::One(read_run(fields)?)),
        count => {
            let runs = (0..count).map(|_| read_run(fields)).collect::<Option<Vec<_>>>()?;
            Some(SeatRuns::from_slice(&runs))
        }
    }
}

fn put_hold(item: &Hold, out: &mut Vec<u8>) {
    let Hold { id, buyer, partner, channel, placed_at_ms, deadline_ms, seats } = item;
    out.put_u128(id.0);
    out.put_u128(buyer.0);
    out.put_u32_le(partner.0);
    out.put_u16_le(channel.0);
    out.put_u64_le(*placed_at_ms);
    out.put_u64_le(*deadline_ms);
    put_runs(seats, out);
}

fn hold(fields: &mut FieldReader<'_>) -> Option<Hold> {
    Some(Hold {
        id: HoldId(fields.id()?),
        buyer: BuyerId(fields.id()?),
        partner: PartnerId(fields.u32()?),
        channel: ChannelId(fields.u16()?),
        placed_at_ms: fields.u64()?,
        deadline_ms: fields.u64()?,
        seats: runs(fields)?,
    })
}

fn put_order(item: &Order, out: &mut Vec<u8>) {
    let Order { id, hold, buyer, partner, channel, payment, placed_at_ms, seats, state } = item;
    out.put_u128(id.0);
    out.put_u128(hold.0);
    out.put_u128(buyer.0);
    out.put_u32_le(partner.0);
    out.put_u16_le(channel.0);
    out.put_u64_le(*placed_at_ms);
    out.push(match state {
        OrderState::Paid => 1,
        OrderState::Cancelled => 2,
    });
    put_reference(payment, out);
    put_runs(seats, out);
}

fn order(fields: &mut FieldReader<'_>) -> Option<Order> {
    let id = OrderId(fields.id()?);
    let hold = HoldId(fields.id()?);
    let buyer = BuyerId(fields.id()?);
    let partner = PartnerId(fields.u32()?);
    let channel = ChannelId(fields.u16()?);
    let placed_at_ms = fields.u64()?;
    let state = match fields.u8()? {
        1 => OrderState::Paid,
        2 => OrderState::Cancelled,
        _ => return None,
    };
    let payment = reference(fields)?;
    Some(Order { id, hold, buyer, partner, channel, payment, placed_at_ms, seats: runs(fields)?, state })
}

fn put_ended(item: &EndedHold, out: &mut Vec<u8>) {
    let EndedHold { hold, ending } = item;
    out.put_u128(hold.0);
    out.push(match ending {
        Ending::Confirmed => 1,
        Ending::Released => 2,
        Ending::Expired => 3,
    });
}

fn ended_hold(fields: &mut FieldReader<'_>) -> Option<EndedHold> {
    let hold = HoldId(fields.id()?);
    let ending = match fields.u8()? {
        1 => Ending::Confirmed,
        2 => Ending::Released,
        3 => Ending::Expired,
        _ => return None,
    };
    Some(EndedHold { hold, ending })
}

/// Appends a success that is stored under its idempotency key, so that a retry gets the same answer.
fn put_success(item: &RememberedSuccess, out: &mut Vec<u8>) {
    let RememberedSuccess { partner, key, request_hash, at_ms, done } = item;
    let Done { revision, deadline_ms, seats } = done;
    out.put_u32_le(partner.0);
    out.put_u128(key.0);
    out.put_u64_le(*request_hash);
    out.put_u64_le(*at_ms);
    out.put_u64_le(revision.0);
    out.put_u64_le(*deadline_ms);
    put_runs(seats, out);
}

fn success(fields: &mut FieldReader<'_>) -> Option<RememberedSuccess> {
    Some(RememberedSuccess {
        partner: PartnerId(fields.u32()?),
        key: IdempotencyKey(fields.id()?),
        request_hash: fields.u64()?,
        at_ms: fields.u64()?,
        done: Done { revision: Revision(fields.u64()?), deadline_ms: fields.u64()?, seats: runs(fields)? },
    })
}

fn put_rejection(item: &RememberedRejection, out: &mut Vec<u8>) {
    let RememberedRejection { partner, key, request_hash, rejection } = item;
    out.put_u32_le(partner.0);
    out.put_u128(key.0);
    out.put_u64_le(*request_hash);
    put_packed_rejection(*rejection, out);
}

fn remembered_rejection(fields: &mut FieldReader<'_>) -> Option<RememberedRejection> {
    let partner = PartnerId(fields.u32()?);
    let key = IdempotencyKey(fields.id()?);
    let request_hash = fields.u64()?;
    Some(RememberedRejection { partner, key, request_hash, rejection: read_rejection(fields)? })
}

/// Appends the creation time up to which a partner's idempotency keys may have been evicted.
fn put_watermark(item: &Watermark, out: &mut Vec<u8>) {
    let Watermark { partner, made_at_ms } = item;
    out.put_u32_le(partner.0);
    out.put_u64_le(*made_at_ms);
}

fn watermark(fields: &mut FieldReader<'_>) -> Option<Watermark> {
    Some(Watermark { partner: PartnerId(fields.u32()?), made_at_ms: fields.u64()? })
}

/// Converts a section's *planes*: its bitmaps of held, sold and blocked seats, or its counts if it has no seats.
fn planes_to_proto(planes: &SectionPlanes) -> log::SectionPlanes {
    match planes {
        SectionPlanes::Seated { seats, held, sold, blocked } => log::SectionPlanes {
            seats: *seats,
            held: words_to_bytes(held),
            sold: words_to_bytes(sold),
            blocked: words_to_bytes(blocked),
            ..Default::default()
        },
        SectionPlanes::General { capacity, held, sold } => {
            log::SectionPlanes { capacity: *capacity, held_count: *held, sold_count: *sold, ..Default::default() }
        }
    }
}

fn planes_from_proto(planes: &log::SectionPlanes) -> Option<SectionPlanes> {
    let log::SectionPlanes { seats, held, sold, blocked, capacity, held_count, sold_count } = planes;
    // A general-admission section has no numbered seats.
    if *seats == 0 {
        return Some(SectionPlanes::General { capacity: *capacity, held: *held_count, sold: *sold_count });
    }
    Some(SectionPlanes::Seated {
        seats: *seats,
        held: bytes_to_words(held)?,
        sold: bytes_to_words(sold)?,
        blocked: bytes_to_words(blocked)?,
    })
}

pub fn words_to_bytes(words: &[u64]) -> Bytes {
    words.iter().flat_map(|word| word.to_le_bytes()).collect()
}

fn bytes_to_words(bytes: &[u8]) -> Option<Vec<u64>> {
    let (words, rest) = bytes.as_chunks::<8>();
    rest.is_empty().then(|| words.iter().map(|word| u64::from_le_bytes(*word)).collect())
}

#[cfg(test)]
mod tests;
