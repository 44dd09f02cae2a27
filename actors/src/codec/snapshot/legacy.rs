//! The snapshot format before `Feature::SnapshotChapters`: one `onsale.log.v1.SaleContents` message for a whole sale.
//!
//! `legacy_hash` and `legacy_ended_holds` reproduce the first release's hash and its order of ended holds. `planes` are
//! the seat bitmaps. `successes`, `rejections` and `watermarks` make up the idempotency table.

use onsale_core::bounds::FIRST_LEVEL;
use onsale_core::ids::Revision;
use onsale_core::orders::{FeedState, PricesState};
use onsale_core::rejection::Phase;
use onsale_core::ticket::TicketCodes;
use onsale_domain::Sale;
use onsale_domain::sale::state::SaleState;
use onsale_log::v1 as log;

use super::{
    SnapshotDecodeError, ended_hold, hold, inconsistent, order, pack, planes_from_proto, planes_to_proto, put_ended,
    put_hold, put_order, put_rejection, put_success, put_watermark, remembered_rejection, success, unpack, watermark,
};
use crate::codec::{rules, venue, waiting_room};

/// Encodes a sale in the first release's format, with a hash of all the state that this format holds.
pub fn to_proto(state: &SaleState) -> log::SaleContents {
    let SaleState {
        venue,
        rules,
        hash_seed,
        phase,
        now_ms,
        revision,
        digest,
        level: _,
        planes,
        holds,
        orders,
        ended: _,
        successes,
        rejections,
        watermarks,
        room,
        // These fields do not exist at log level 1.
        purposes: _,
        note: _,
        audit_log: _,
        prices: _,
        ticket_codes: _,
        payments: _,
        feed: _,
        after_sale: _,
        seasons: _,
        vault: _,
        extensions: _,
    } = state;
    log::SaleContents {
        venue: Some(venue::to_proto(venue)),
        rules: Some(rules::to_proto(rules)),
        hash_seed: *hash_seed,
        phase: phase.number() as u32,
        now_ms: *now_ms,
        revision: revision.0,
        digest: *digest,
        planes: planes.iter().map(planes_to_proto).collect(),
        holds: pack(holds, put_hold),
        orders: pack(orders, put_order),
        ended: pack(&state.legacy_ended_holds(), put_ended),
        successes: pack(successes, put_success),
        rejections: pack(rejections, put_rejection),
        watermarks: pack(watermarks, put_watermark),
        full_hash: state.legacy_hash(),
        room: room.as_ref().map(waiting_room::to_proto),
    }
}

pub fn restore(contents: &log::SaleContents) -> Result<Sale, SnapshotDecodeError> {
    let log::SaleContents {
        venue: stored_venue,
        rules: stored_rules,
        hash_seed,
        phase,
        now_ms,
        revision,
        digest,
        planes,
        holds,
        orders,
        ended,
        successes,
        rejections,
        watermarks,
        full_hash,
        room: stored_room,
    } = contents;
    let invalid = SnapshotDecodeError::Field;
    let venue = stored_venue.as_ref().and_then(venue::from_proto);
    let rules = stored_rules.as_ref().and_then(rules::from_proto);
    let state = SaleState {
        venue: venue.ok_or(invalid("venue"))?,
        rules: rules.ok_or(invalid("rules"))?,
        hash_seed: *hash_seed,
        phase: Phase::from_number(u64::from(*phase)).ok_or(invalid("phase"))?,
        now_ms: *now_ms,
        revision: Revision(*revision),
        digest: *digest,
        level: FIRST_LEVEL,
        planes: planes.iter().map(planes_from_proto).collect::<Option<_>>().ok_or(invalid("planes"))?,
        holds: unpack(holds, hold).ok_or(invalid("holds"))?,
        orders: unpack(orders, order).ok_or(invalid("orders"))?,
        ended: unpack(ended, ended_hold).ok_or(invalid("ended"))?,
        successes: unpack(successes, success).ok_or(invalid("successes"))?,
        rejections: unpack(rejections, remembered_rejection).ok_or(invalid("rejections"))?,
        watermarks: unpack(watermarks, watermark).ok_or(invalid("watermarks"))?,
        room: match stored_room {
            Some(room) => Some(waiting_room::from_proto(room).ok_or(invalid("room"))?),
            None => None,
        },
        purposes: Vec::new(),
        prices: PricesState::default(),
        ticket_codes: TicketCodes::default(),
        payments: Vec::new(),
        feed: FeedState::default(),
        after_sale: None,
        seasons: Vec::new(),
        vault: None,
        note: String::new(),
        audit_log: Vec::new(),
        extensions: Default::default(),
    };
    let sale = Sale::restore(state).map_err(inconsistent)?;
    match sale.export().legacy_hash() {
        restored if restored == *full_hash => Ok(sale),
        restored => Err(SnapshotDecodeError::Hash { stored: *full_hash, restored }),
    }
}
