//! The current snapshot format. A sale's state is split into *chapters* (`onsale.log.v1.Chapter`), each with its own
//! version and a hash of its stored bytes, so that old snapshots still verify after the state gains a field.
//!
//! To change a chapter, write it under a new version and keep reading the old one. New state gets its own chapter,
//! which is omitted while it is empty.

use std::sync::Arc;

use bytes::BufMut as _;
use onsale_core::ids::{HoldId, OrderId, Revision};
use onsale_core::orders::{FeedState, PricesState};
use onsale_core::promo_codes::AddedCodes;
use onsale_core::rejection::Phase;
use onsale_core::seating::Purpose;
use onsale_core::stored::Stored;
use onsale_core::ticket::{Reissued, TicketCodes, TicketNumber};
use onsale_domain::orders::vault::VaultState;
use onsale_domain::sale::extensions::Extensions;
use onsale_domain::sale::state::SaleState;
use onsale_log::v1 as log;
use prost::Message;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::payments::{payment, put_payment};
use super::{
    SnapshotDecodeError, ended_hold, hold, order, pack, planes_from_proto, planes_to_proto, put_ended, put_hold,
    put_order, put_rejection, put_success, put_watermark, remembered_rejection, success, unpack, watermark,
};
use crate::codec::prices::put_price;
use crate::codec::{FieldReader, prices, put_run, read_run, rules, venue, waiting_room};

/// Chapter kinds. These numbers are stored and must not change.
const SALE: u32 = 1;
const SEATS: u32 = 2;
/// Idempotency keys and their outcomes.
const KEYS: u32 = 3;
const ROOM: u32 = 4;
/// Seats that are blocked for a named purpose.
const PURPOSES: u32 = 5;
const PRICES: u32 = 6;
const TICKET_CODES: u32 = 7;
const PAYMENTS: u32 = 8;
/// The feed of order changes: the number of test-mode resets, and which order each change after a purchase concerns.
const FEED: u32 = 9;
const AFTER_SALE: u32 = 10;
const SEASONS: u32 = 11;
/// Encrypted personal data.
const VAULT: u32 = 12;
const AUDIT_LOG: u32 = 13;
const EXTENSIONS: u32 = 14;

/// Every chapter is still at its first version.
const VERSION: u32 = 1;

/// Returns whether a sale holds part of any season ticket, without decoding the snapshot.
pub fn has_seasons(chapters: &[log::Chapter]) -> bool {
    chapters.iter().any(|chapter| chapter.kind == SEASONS)
}

pub fn write(state: &SaleState) -> Vec<log::Chapter> {
    let SaleState {
        venue,
        rules,
        hash_seed,
        phase,
        now_ms,
        revision,
        digest,
        level,
        planes,
        holds,
        orders,
        ended,
        successes,
        rejections,
        watermarks,
        room,
        purposes,
        note,
        audit_log,
        prices,
        ticket_codes,
        payments,
        feed,
        after_sale,
        seasons,
        vault,
        extensions,
    } = state;
    let sale = log::SaleChapter {
        venue: Some(venue::to_proto(venue)),
        rules: Some(rules::to_proto(rules)),
        hash_seed: *hash_seed,
        phase: phase.number() as u32,
        now_ms: *now_ms,
        revision: revision.0,
        digest: *digest,
        log_level: *level,
        note: note.clone(),
    };
    let seats = log::SeatsChapter {
        planes: planes.iter().map(planes_to_proto).collect(),
        holds: pack(holds, put_hold),
        orders: pack(orders, put_order),
        ended: pack(ended, put_ended),
    };
    let keys = log::KeysChapter {
        successes: pack(successes, put_success),
        rejections: pack(rejections, put_rejection),
        watermarks: pack(watermarks, put_watermark),
    };
    let mut chapters = vec![chapter(SALE, &sale), chapter(SEATS, &seats), chapter(KEYS, &keys)];
    if let Some(room) = room {
        chapters.push(chapter(ROOM, &waiting_room::to_proto(room)));
    }
    if !purposes.is_empty() {
        let purposes = purposes.iter().map(purpose_to_proto).collect();
        chapters.push(chapter(PURPOSES, &log::PurposesChapter { purposes }));
    }
    if !audit_log.is_empty() {
        let records = audit_log.to_bytes().into();
        chapters.push(chapter(AUDIT_LOG, &log::TrailChapter { records }));
    }
    if !prices.lists.is_empty() {
        chapters.push(chapter(PRICES, &prices_to_proto(prices)));
    }
    if *ticket_codes != TicketCodes::default() {
        let TicketCodes { secret, reissued } = ticket_codes;
        let body = log::GateChapter {
            secret: secret.map_or_else(Default::default, |secret| secret.to_vec().into()),
            reissued: pack(reissued, put_reissued),
        };
        chapters.push(chapter(TICKET_CODES, &body));
    }
    if !payments.is_empty() {
        let payments = pack(payments, put_payment);
        chapters.push(chapter(PAYMENTS, &log::PaymentsChapter { payments }));
    }
    if *feed != FeedState::default() {
        let FeedState { epoch, changes } = feed;
        let feed = log::FeedChapter { epoch: *epoch, changes: changes.clone() };
        chapters.push(chapter(FEED, &feed));
    }
    if let Some(after_sale) = after_sale {
        let state = after_sale.to_bytes().into();
        chapters.push(chapter(AFTER_SALE, &log::OfficeChapter { state }));
    }
    if !seasons.is_empty() {
        let seasons = seasons.to_bytes().into();
        chapters.push(chapter(SEASONS, &log::SeasonsChapter { seasons }));
    }
    if let Some(vault) = vault {
        let vault = vault.to_bytes().into();
        chapters.push(chapter(VAULT, &log::VaultChapter { vault }));
    }
    if *extensions != Extensions::default() {
        chapters.push(chapter(EXTENSIONS, &extensions.to_bytes()));
    }
    chapters
}

pub fn read(chapters: &[log::Chapter]) -> Result<SaleState, SnapshotDecodeError> {
    let mut sale = None;
    let mut seats = None;
    let mut keys = None;
    let mut stored_room = None;
    let mut purposes = None;
    let mut audit_log = None;
    let mut stored_prices = None;
    let mut ticket_codes = None;
    let mut stored_payments = None;
    let mut stored_feed = None;
    let mut after_sale = None;
    let mut seasons = None;
    let mut vault = None;
    let mut extensions = None;
    for chapter in chapters {
        match (chapter.kind, chapter.version) {
            (SALE, VERSION) => fill::<log::SaleChapter>(&mut sale, chapter)?,
            (SEATS, VERSION) => fill::<log::SeatsChapter>(&mut seats, chapter)?,
            (KEYS, VERSION) => fill::<log::KeysChapter>(&mut keys, chapter)?,
            (ROOM, VERSION) => fill::<log::RoomContents>(&mut stored_room, chapter)?,
            (PURPOSES, VERSION) => fill::<log::PurposesChapter>(&mut purposes, chapter)?,
            (AUDIT_LOG, VERSION) => fill::<log::TrailChapter>(&mut audit_log, chapter)?,
            (PRICES, VERSION) => fill::<log::PricesChapter>(&mut stored_prices, chapter)?,
            (TICKET_CODES, VERSION) => fill::<log::GateChapter>(&mut ticket_codes, chapter)?,
            (PAYMENTS, VERSION) => fill::<log::PaymentsChapter>(&mut stored_payments, chapter)?,
            (FEED, VERSION) => fill::<log::FeedChapter>(&mut stored_feed, chapter)?,
            (AFTER_SALE, VERSION) => fill::<log::OfficeChapter>(&mut after_sale, chapter)?,
            (SEASONS, VERSION) => fill::<log::SeasonsChapter>(&mut seasons, chapter)?,
            (VAULT, VERSION) => fill::<log::VaultChapter>(&mut vault, chapter)?,
            (EXTENSIONS, VERSION) => fill::<Vec<u8>>(&mut extensions, chapter)?,
            // Skipping an unknown chapter would silently lose state that a later version wrote.
            (kind, version) => return Err(SnapshotDecodeError::Later { kind, version }),
        }
    }
    // The first three chapters are required. Any other that is missing stands for empty state.
    let log::SaleChapter {
        venue: stored_venue,
        rules: stored_rules,
        hash_seed,
        phase,
        now_ms,
        revision,
        digest,
        log_level,
        note,
    } = sale.ok_or(SnapshotDecodeError::Chapters(SALE))?;
    let log::SeatsChapter { planes, holds, orders, ended } = seats.ok_or(SnapshotDecodeError::Chapters(SEATS))?;
    let log::KeysChapter { successes, rejections, watermarks } = keys.ok_or(SnapshotDecodeError::Chapters(KEYS))?;
    let invalid = SnapshotDecodeError::Field;
    let planes = planes.iter().map(planes_from_proto).collect::<Option<_>>();
    let stored_venue = stored_venue.as_ref().and_then(venue::from_proto);
    let stored_rules = stored_rules.as_ref().and_then(rules::from_proto);
    let phase = Phase::from_number(u64::from(phase));
    let room = stored_room.map(|stored| waiting_room::from_proto(&stored).ok_or(invalid("room")));
    let log::FeedChapter { epoch, changes } = stored_feed.unwrap_or_default();
    let log::PaymentsChapter { payments } = stored_payments.unwrap_or_default();
    let log::PurposesChapter { purposes } = purposes.unwrap_or_default();
    let purposes: Option<_> = purposes.iter().map(purpose_from_proto).collect();
    let extensions = match extensions {
        Some(bytes) => Extensions::from_bytes(&bytes).ok_or(invalid("extensions"))?,
        None => Extensions::default(),
    };
    let mut vault = vault.map(|stored| VaultState::from_bytes(&stored.vault).ok_or(invalid("vault"))).transpose()?;
    if let Some(vault) = vault.as_mut().filter(|_| extensions.organiser.is_some()) {
        vault.find_bookings();
    }
    Ok(SaleState {
        venue: stored_venue.ok_or(invalid("venue"))?,
        rules: stored_rules.ok_or(invalid("rules"))?,
        hash_seed,
        phase: phase.ok_or(invalid("phase"))?,
        now_ms,
        revision: Revision(revision),
        digest,
        level: log_level,
        planes: planes.ok_or(invalid("planes"))?,
        holds: unpack(&holds, hold).ok_or(invalid("holds"))?,
        orders: unpack(&orders, order).ok_or(invalid("orders"))?,
        ended: unpack(&ended, ended_hold).ok_or(invalid("ended"))?,
        successes: unpack(&successes, success).ok_or(invalid("successes"))?,
        rejections: unpack(&rejections, remembered_rejection).ok_or(invalid("rejections"))?,
        watermarks: unpack(&watermarks, watermark).ok_or(invalid("watermarks"))?,
        room: room.transpose()?,
        purposes: purposes.ok_or(invalid("purposes"))?,
        note,
        audit_log: match audit_log {
            Some(stored) => Stored::from_bytes(&stored.records).ok_or(invalid("audit_log"))?,
            None => Vec::new(),
        },
        prices: prices_from_proto(&stored_prices.unwrap_or_default()).ok_or(invalid("prices"))?,
        ticket_codes: codes_from_proto(&ticket_codes.unwrap_or_default()).ok_or(invalid("ticket_codes"))?,
        payments: unpack(&payments, payment).ok_or(invalid("payments"))?,
        feed: FeedState { epoch, changes },
        after_sale: after_sale
            .map(|stored| Stored::from_bytes(&stored.state).ok_or(invalid("after_sale")))
            .transpose()?,
        vault,
        extensions,
        seasons: match seasons {
            Some(stored) => Stored::from_bytes(&stored.seasons).ok_or(invalid("seasons"))?,
            None => Vec::new(),
        },
    })
}

/// Encodes only the prices chapter. Audits read it alongside a dump in the legacy format, which has no prices.
pub(crate) fn encode_prices(state: &SaleState) -> Option<log::Chapter> {
    let prices = &state.prices;
    (!prices.lists.is_empty()).then(|| chapter(PRICES, &prices_to_proto(prices)))
}

fn prices_to_proto(prices: &PricesState) -> log::PricesChapter {
    let PricesState { lists, of_holds, of_orders, codes } = prices;
    log::PricesChapter {
        lists: lists.iter().map(|list| prices::to_proto(list)).collect(),
        of_holds: pack(of_holds, |(id, price), out| put_price(id.0, price, out)),
        of_orders: pack(of_orders, |(id, price), out| put_price(id.0, price, out)),
        codes: if codes.0.is_empty() { Default::default() } else { codes.to_bytes().into() },
    }
}

fn prices_from_proto(chapter: &log::PricesChapter) -> Option<PricesState> {
    let log::PricesChapter { lists, of_holds, of_orders, codes } = chapter;
    let list = |list| prices::from_proto(list).map(Arc::new);
    let of_holds = unpack(of_holds, prices::price)?.into_iter();
    let of_orders = unpack(of_orders, prices::price)?.into_iter();
    Some(PricesState {
        codes: if codes.is_empty() { AddedCodes::default() } else { AddedCodes::from_bytes(codes)? },
        lists: lists.iter().map(list).collect::<Option<_>>()?,
        of_holds: of_holds.map(|(id, price)| (HoldId(id), price)).collect(),
        of_orders: of_orders.map(|(id, price)| (OrderId(id), price)).collect(),
    })
}

fn codes_from_proto(chapter: &log::GateChapter) -> Option<TicketCodes> {
    let log::GateChapter { secret, reissued } = chapter;
    Some(TicketCodes {
        secret: if secret.is_empty() { None } else { Some(secret.as_ref().try_into().ok()?) },
        reissued: Arc::new(unpack(reissued, read_reissued)?),
    })
}

fn put_reissued(reissued: &Reissued, out: &mut Vec<u8>) {
    let Reissued { ticket: TicketNumber { order, place }, generation } = reissued;
    out.put_u32_le(*order);
    out.put_u16_le(*place);
    out.put_u16_le(*generation);
}

fn read_reissued(fields: &mut FieldReader<'_>) -> Option<Reissued> {
    Some(Reissued { ticket: TicketNumber { order: fields.u32()?, place: fields.u16()? }, generation: fields.u16()? })
}

fn purpose_to_proto(purpose: &Purpose) -> log::Purpose {
    let Purpose { name, seats } = purpose;
    log::Purpose { name: name.clone(), runs: pack(seats, put_run) }
}

fn purpose_from_proto(purpose: &log::Purpose) -> Option<Purpose> {
    let log::Purpose { name, runs } = purpose;
    Some(Purpose { name: name.clone(), seats: unpack(runs, read_run)? })
}

fn chapter(kind: u32, body: &impl Message) -> log::Chapter {
    let body = body.encode_to_vec();
    log::Chapter { kind, version: VERSION, hash: hash(kind, VERSION, &body), body: body.into() }
}

/// Seeds the hash with the kind and version, so that damage to either is detected too.
fn hash(kind: u32, version: u32, body: &[u8]) -> u64 {
    xxh3_64_with_seed(body, u64::from(kind) << 16 | u64::from(version))
}

/// Decodes a chapter into `slot`. Fails if its hash is wrong, it has unknown fields, or it is a duplicate.
fn fill<M: Message + Default>(slot: &mut Option<M>, chapter: &log::Chapter) -> Result<(), SnapshotDecodeError> {
    let log::Chapter { kind, version, ref body, hash: stored } = *chapter;
    if hash(kind, version, body) != stored {
        return Err(SnapshotDecodeError::Damaged(kind));
    }
    let message = M::decode(body.clone()).map_err(|_| SnapshotDecodeError::Damaged(kind))?;
    // Decoding drops unknown fields, so a different length means that a later version wrote the chapter.
    if message.encoded_len() != body.len() {
        return Err(SnapshotDecodeError::Later { kind, version });
    }
    match slot.replace(message) {
        Some(_) => Err(SnapshotDecodeError::Chapters(kind)),
        None => Ok(()),
    }
}
