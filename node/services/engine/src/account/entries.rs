//! Builds the entries of a partner's feed.
//!
//! An ID is a hash of the fact, not of its place in the feed. After a restore, a fact that survived therefore keeps its
//! ID, and a new one never gets that of a lost one. Partners store IDs, so the hashes must not change.

use onsale_account_proto::GroupPosition;
use onsale_core::orders::OrderCursor;
use onsale_core::stored::Stored as _;
use onsale_domain::Sale;
use onsale_domain::orders::partner_feed::{OrderUpdate, Update};
use onsale_proto::channel::v1::{FeedCheckIn, FeedDateChange, FeedEntry, FeedEntryKind as Kind, FeedRefund};
use xxhash_rust::xxh3::{xxh3_64, xxh3_128_with_seed};

use crate::order_message::{extras, order_message};

pub(super) fn entry(
    sale: &Sale,
    position: &GroupPosition,
    cursor: OrderCursor,
    update: Update<'_>,
) -> Option<FeedEntry> {
    let mut entry =
        FeedEntry { event_id: position.event_id, test_mode: sale.rules().test_mode, ..FeedEntry::default() };
    // The subject is an order's ID and time. `facts` distinguishes its entries of the same kind.
    let id = |subject: (u128, u64), kind: Kind, facts: [u64; 3]| {
        let bytes = (subject, (kind as u32, facts.to_vec())).to_bytes();
        format!("{:032x}", xxh3_128_with_seed(&bytes, position.event_id))
    };
    // A change without a timestamp gets a new ID after a restore, which may have undone a later change.
    let place_in_feed = [position.history, cursor.epoch.into(), cursor.changed.into()];
    let (order, update) = match update {
        Update::Order(order, update) => (sale.order(order)?, update),
        Update::DateChange(schedule) => {
            entry.id = id((0, 0), Kind::DateChanged, place_in_feed);
            entry.set_kind(Kind::DateChanged);
            entry.date_change = Some(FeedDateChange {
                starts_at_ms: schedule.starts_at_ms.unwrap_or(0),
                refund_until_ms: schedule.refund_until_ms,
            });
            return Some(entry);
        }
    };
    let subject = (order.id.0, order.placed_at_ms);
    let scan_facts = |place: u16, scan: u64, gate: &str| [u64::from(place), scan, xxh3_64(gate.as_bytes())];
    let (kind, at_ms, facts) = match update {
        OrderUpdate::Placed => (Kind::OrderPlaced, order.placed_at_ms, [0; 3]),
        OrderUpdate::Changed => (Kind::OrderChanged, 0, place_in_feed),
        OrderUpdate::Refund { index, reversal } => {
            entry.refund = Some(FeedRefund {
                tickets: reversal.tickets,
                amount: reversal.amount(),
                by_partner: reversal.by_partner - sale.refunded_by_counter(order.id, reversal),
                exchanged: reversal.credit,
            });
            // An exchange whose new tickets are lost becomes a refund, which needs a new ID.
            (Kind::Refund, reversal.at_ms, [index.into(), reversal.at_ms, reversal.amount() as u64])
        }
        OrderUpdate::Scan { place, scan } => {
            entry.check_in = Some(FeedCheckIn {
                place: u32::from(place) + 1,
                gate: scan.gate.clone(),
                is_exit: scan.is_exit,
                undone_id: String::new(),
            });
            (Kind::CheckIn, scan.at_ms, scan_facts(place, scan.id, &scan.gate))
        }
        OrderUpdate::ScanUndone { place, id: scan, gate } => {
            let facts = scan_facts(place, scan, gate);
            entry.check_in = Some(FeedCheckIn {
                place: u32::from(place) + 1,
                gate: gate.to_owned(),
                is_exit: false,
                undone_id: id(subject, Kind::CheckIn, facts),
            });
            (Kind::CheckInUndone, 0, facts)
        }
    };
    let extras = extras(sale, order.id);
    Some(FeedEntry {
        id: id(subject, kind, facts),
        kind: kind.into(),
        // A scan may have the time of a device, or of the system clock.
        at_ms: if kind == Kind::CheckIn { at_ms } else { sale.date_of(at_ms) },
        order: Some(order_message(order, Vec::new(), extras)),
        ..entry
    })
}
