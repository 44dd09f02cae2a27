//! A sale's state in chapters (`onsale.log.v1.Chapter`), each with a version and a hash of its own over its
//! bytes as they were written: so a state that has gained a field still opens what was written before.
//!
//! To change a chapter, write it under its next version and go on reading the one before. New state gets
//! a chapter of its own, which is left out while it is empty.

use std::sync::Arc;

use domain::ids::{HoldId, OrderId, Revision};
use domain::promo_codes::AddedCodes;
use domain::rejection::Phase;
use domain::state::SaleState;
use domain::stored::Stored;
use domain::{FeedState, PricesState, Purpose, Reissued, TicketCodes, TicketNumber};
use prost::Message;
use proto::log::v1 as log;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::payments::{payment, put_payment};
use super::{
    Unreadable, ended_hold, hold, order, pack, planes_from_proto, planes_to_proto, put_ended,
    put_hold, put_order, put_rejection, put_run, put_success, put_watermark, remembered_rejection,
    run, success, unpack, watermark,
};
use crate::codec::prices::put_price;
use crate::codec::{Fields, prices, rules, venue, waiting_room};

/// The kinds of chapters. Durable numbers.
const SALE: u32 = 1;
const SEATS: u32 = 2;
const KEYS: u32 = 3;
const ROOM: u32 = 4;
const PURPOSES: u32 = 5;
const PRICES: u32 = 6;
const GATE: u32 = 7;
const PAYMENTS: u32 = 8;
const FEED: u32 = 9;
const OFFICE: u32 = 10;
const SEASONS: u32 = 11;
const VAULT: u32 = 12;
const TRAIL: u32 = 13;

/// All are in their first version.
const VERSION: u32 = 1;

/// Returns whether a sale has any part of a season ticket, without reading it.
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
        trail,
        prices,
        gate,
        payments,
        feed,
        office,
        seasons,
        vault,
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
    let mut chapters = vec![
        chapter(SALE, &sale),
        chapter(SEATS, &seats),
        chapter(KEYS, &keys),
    ];
    if let Some(room) = room {
        chapters.push(chapter(ROOM, &waiting_room::to_proto(room)));
    }
    if !purposes.is_empty() {
        let purposes = purposes.iter().map(purpose_to_proto).collect();
        chapters.push(chapter(PURPOSES, &log::PurposesChapter { purposes }));
    }
    if !trail.is_empty() {
        let records = trail.to_bytes().into();
        chapters.push(chapter(TRAIL, &log::TrailChapter { records }));
    }
    if !prices.lists.is_empty() {
        chapters.push(chapter(PRICES, &prices_to_proto(prices)));
    }
    if *gate != TicketCodes::default() {
        let TicketCodes { secret, reissued } = gate;
        let gate = log::GateChapter {
            secret: secret.map_or_else(Default::default, |secret| secret.to_vec().into()),
            reissued: pack(reissued, put_reissued),
        };
        chapters.push(chapter(GATE, &gate));
    }
    if !payments.is_empty() {
        let payments = pack(payments, put_payment);
        chapters.push(chapter(PAYMENTS, &log::PaymentsChapter { payments }));
    }
    if *feed != FeedState::default() {
        let FeedState { trials, later } = feed;
        let feed = log::FeedChapter {
            trials: *trials,
            later: later.clone(),
        };
        chapters.push(chapter(FEED, &feed));
    }
    if let Some(office) = office {
        let office = office.to_bytes().into();
        chapters.push(chapter(OFFICE, &log::OfficeChapter { office }));
    }
    if !seasons.is_empty() {
        let seasons = seasons.to_bytes().into();
        chapters.push(chapter(SEASONS, &log::SeasonsChapter { seasons }));
    }
    if let Some(vault) = vault {
        let vault = vault.to_bytes().into();
        chapters.push(chapter(VAULT, &log::VaultChapter { vault }));
    }
    chapters
}

pub fn read(chapters: &[log::Chapter]) -> Result<SaleState, Unreadable> {
    let mut sale = None;
    let mut seats = None;
    let mut keys = None;
    let mut stored_room = None;
    let mut kept = None;
    let mut trail = None;
    let mut stored_prices = None;
    let mut stored_gate = None;
    let mut stored_payments = None;
    let mut stored_feed = None;
    let mut office = None;
    let mut seasons = None;
    let mut vault = None;
    for chapter in chapters {
        let is_first = match (chapter.kind, chapter.version) {
            (SALE, VERSION) => sale.replace(open::<log::SaleChapter>(chapter)?).is_none(),
            (SEATS, VERSION) => seats.replace(open::<log::SeatsChapter>(chapter)?).is_none(),
            (KEYS, VERSION) => keys.replace(open::<log::KeysChapter>(chapter)?).is_none(),
            (ROOM, VERSION) => stored_room
                .replace(open::<log::RoomContents>(chapter)?)
                .is_none(),
            (PURPOSES, VERSION) => kept
                .replace(open::<log::PurposesChapter>(chapter)?)
                .is_none(),
            (TRAIL, VERSION) => trail.replace(open::<log::TrailChapter>(chapter)?).is_none(),
            (PRICES, VERSION) => stored_prices
                .replace(open::<log::PricesChapter>(chapter)?)
                .is_none(),
            (GATE, VERSION) => stored_gate
                .replace(open::<log::GateChapter>(chapter)?)
                .is_none(),
            (PAYMENTS, VERSION) => stored_payments
                .replace(open::<log::PaymentsChapter>(chapter)?)
                .is_none(),
            (FEED, VERSION) => stored_feed
                .replace(open::<log::FeedChapter>(chapter)?)
                .is_none(),
            (OFFICE, VERSION) => office
                .replace(open::<log::OfficeChapter>(chapter)?)
                .is_none(),
            (SEASONS, VERSION) => seasons
                .replace(open::<log::SeasonsChapter>(chapter)?)
                .is_none(),
            (VAULT, VERSION) => vault.replace(open::<log::VaultChapter>(chapter)?).is_none(),
            (kind, version) => return Err(Unreadable::Later { kind, version }),
        };
        if !is_first {
            return Err(Unreadable::Chapters(chapter.kind));
        }
    }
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
    } = sale.ok_or(Unreadable::Chapters(SALE))?;
    let log::SeatsChapter {
        planes,
        holds,
        orders,
        ended,
    } = seats.ok_or(Unreadable::Chapters(SEATS))?;
    let log::KeysChapter {
        successes,
        rejections,
        watermarks,
    } = keys.ok_or(Unreadable::Chapters(KEYS))?;
    let field = Unreadable::Field;
    let planes = planes.iter().map(planes_from_proto).collect::<Option<_>>();
    let stored_venue = stored_venue.as_ref().and_then(venue::from_proto);
    let stored_rules = stored_rules.as_ref().and_then(rules::from_proto);
    let phase = Phase::from_number(u64::from(phase));
    let room = stored_room.map(|stored| waiting_room::from_proto(&stored).ok_or(field("room")));
    let log::FeedChapter { trials, later } = stored_feed.unwrap_or_default();
    let log::PaymentsChapter { payments } = stored_payments.unwrap_or_default();
    let log::PurposesChapter { purposes } = kept.unwrap_or_default();
    let purposes = purposes
        .iter()
        .map(purpose_from_proto)
        .collect::<Option<_>>();
    Ok(SaleState {
        venue: stored_venue.ok_or(field("venue"))?,
        rules: stored_rules.ok_or(field("rules"))?,
        hash_seed,
        phase: phase.ok_or(field("phase"))?,
        now_ms,
        revision: Revision(revision),
        digest,
        level: log_level,
        planes: planes.ok_or(field("planes"))?,
        holds: unpack(&holds, hold).ok_or(field("holds"))?,
        orders: unpack(&orders, order).ok_or(field("orders"))?,
        ended: unpack(&ended, ended_hold).ok_or(field("ended"))?,
        successes: unpack(&successes, success).ok_or(field("successes"))?,
        rejections: unpack(&rejections, remembered_rejection).ok_or(field("rejections"))?,
        watermarks: unpack(&watermarks, watermark).ok_or(field("watermarks"))?,
        room: room.transpose()?,
        purposes: purposes.ok_or(field("purposes"))?,
        note,
        trail: match trail {
            Some(stored) => Stored::from_bytes(&stored.records).ok_or(field("trail"))?,
            None => Vec::new(),
        },
        prices: prices_from_proto(&stored_prices.unwrap_or_default()).ok_or(field("prices"))?,
        gate: gate_from_proto(&stored_gate.unwrap_or_default()).ok_or(field("gate"))?,
        payments: unpack(&payments, payment).ok_or(field("payments"))?,
        feed: FeedState { trials, later },
        office: office
            .map(|stored| Stored::from_bytes(&stored.office).ok_or(field("office")))
            .transpose()?,
        vault: vault
            .map(|stored| Stored::from_bytes(&stored.vault).ok_or(field("vault")))
            .transpose()?,
        seasons: match seasons {
            Some(stored) => Stored::from_bytes(&stored.seasons).ok_or(field("seasons"))?,
            None => Vec::new(),
        },
    })
}

/// The chapter of prices by itself, as an audit reads it beside the first release's contents.
pub fn of_prices(state: &SaleState) -> Option<log::Chapter> {
    let prices = &state.prices;
    (!prices.lists.is_empty()).then(|| chapter(PRICES, &prices_to_proto(prices)))
}

fn prices_to_proto(prices: &PricesState) -> log::PricesChapter {
    let PricesState {
        lists,
        of_holds,
        of_orders,
        codes,
    } = prices;
    let mut packed = [Vec::new(), Vec::new()];
    for (id, price) in of_holds {
        put_price((id.0, price), &mut packed[0]);
    }
    for (id, price) in of_orders {
        put_price((id.0, price), &mut packed[1]);
    }
    let [of_holds, of_orders] = packed;
    log::PricesChapter {
        lists: lists.iter().map(|list| prices::to_proto(list)).collect(),
        of_holds: of_holds.into(),
        of_orders: of_orders.into(),
        codes: if codes.0.is_empty() {
            Default::default()
        } else {
            codes.to_bytes().into()
        },
    }
}

fn prices_from_proto(chapter: &log::PricesChapter) -> Option<PricesState> {
    let log::PricesChapter {
        lists,
        of_holds,
        of_orders,
        codes,
    } = chapter;
    let list = |list| prices::from_proto(list).map(Arc::new);
    let of_holds = unpack(of_holds, prices::price)?.into_iter();
    let of_orders = unpack(of_orders, prices::price)?.into_iter();
    Some(PricesState {
        codes: if codes.is_empty() {
            AddedCodes::default()
        } else {
            AddedCodes::from_bytes(codes)?
        },
        lists: lists.iter().map(list).collect::<Option<_>>()?,
        of_holds: of_holds.map(|(id, price)| (HoldId(id), price)).collect(),
        of_orders: of_orders.map(|(id, price)| (OrderId(id), price)).collect(),
    })
}

fn gate_from_proto(chapter: &log::GateChapter) -> Option<TicketCodes> {
    let log::GateChapter { secret, reissued } = chapter;
    Some(TicketCodes {
        secret: match secret.is_empty() {
            true => None,
            false => Some(secret.as_ref().try_into().ok()?),
        },
        reissued: Arc::new(unpack(reissued, read_reissued)?),
    })
}

fn put_reissued(known: &Reissued, out: &mut Vec<u8>) {
    let Reissued {
        ticket: TicketNumber { order, place },
        generation,
    } = known;
    out.extend_from_slice(&order.to_le_bytes());
    out.extend_from_slice(&place.to_le_bytes());
    out.extend_from_slice(&generation.to_le_bytes());
}

fn read_reissued(fields: &mut Fields<'_>) -> Option<Reissued> {
    Some(Reissued {
        ticket: TicketNumber {
            order: fields.u32()?,
            place: fields.u16()?,
        },
        generation: fields.u16()?,
    })
}

fn purpose_to_proto(purpose: &Purpose) -> log::Purpose {
    let Purpose { name, seats } = purpose;
    log::Purpose {
        name: name.clone(),
        runs: pack(seats, put_run),
    }
}

fn purpose_from_proto(purpose: &log::Purpose) -> Option<Purpose> {
    let log::Purpose { name, runs } = purpose;
    Some(Purpose {
        name: name.clone(),
        seats: unpack(runs, run)?,
    })
}

fn chapter(kind: u32, body: &impl Message) -> log::Chapter {
    let body = body.encode_to_vec();
    log::Chapter {
        kind,
        version: VERSION,
        hash: hash(kind, VERSION, &body),
        body: body.into(),
    }
}

fn hash(kind: u32, version: u32, body: &[u8]) -> u64 {
    xxh3_64_with_seed(body, u64::from(kind) << 16 | u64::from(version))
}

/// Proves that the bytes are those that were written, and that nothing in them is passed over.
fn open<M: Message + Default>(chapter: &log::Chapter) -> Result<M, Unreadable> {
    let log::Chapter {
        kind,
        version,
        body,
        hash: stored,
    } = chapter;
    if hash(*kind, *version, body) != *stored {
        return Err(Unreadable::Damaged(*kind));
    }
    let read = M::decode(body.clone()).map_err(|_| Unreadable::Damaged(*kind))?;
    match read.encoded_len() == body.len() {
        true => Ok(read),
        // It has fields that this version does not know.
        false => Err(Unreadable::Later {
            kind: *kind,
            version: *version,
        }),
    }
}
