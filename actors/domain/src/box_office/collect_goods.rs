//! `CollectGoods`: records that staff have handed goods to their buyer.
//!
//! Collection uses up a place as an entry does, so it is the only scan in the place's record. A refund then leaves the
//! place off sale, a restore reinstates the scan with its order, and `UndoScan` takes it back.

use onsale_core::check_in::Scan;
use onsale_core::ids::OrderId;
use onsale_core::orders::FeedTag;
use onsale_core::rejection::Rejection;

use crate::command::service::{CommandResult, check_len, success};
use crate::sale::Sale;

const GATE: &str = "collection";
const PLACES_MAX: usize = 1_000;

impl Sale {
    /// An empty `places` means all items that are still to be collected.
    pub(crate) fn collect_goods(&mut self, order: OrderId, places: &[u16]) -> CommandResult {
        check_len(places.len(), PLACES_MAX)?;
        let collection = self.collection(order).ok_or(Rejection::UnknownOrder)?;
        if collection.items.is_empty() || collection.withdrawn_at_ms.is_some() {
            return Err(Rejection::OrderCancelled);
        }
        self.after_sale.header.check_not_cancelled()?;
        self.check_unleased(order)?;
        if self.is_disputed(order) {
            return Err(Rejection::OrderDisputed);
        }
        for place in places {
            self.ticket_book().ticket_of(order, *place)?;
        }
        let mut items = collection.items;
        items.retain(
            |it| if places.is_empty() { it.collected_at_ms.is_none() } else { places.contains(&it.number.place) },
        );
        if items.is_empty() || items.iter().any(|it| it.collected_at_ms.is_some()) {
            return Err(Rejection::TicketUsed);
        }

        self.checks_passed = true;
        let at_ms = self.now_ms;
        for item in items {
            // The ID of a collection that was undone cannot be used again.
            let id = self.ticket_record(item.number).map_or(0, |it| it.undone.len() as u64);
            self.edit_orders().feed_scan(FeedTag::Scan, item.number, id, GATE);
            let tally = &mut self.after_sale.header.tally;
            tally.entered = tally.entered.saturating_add(1);
            self.after_sale.ticket_records.update(item.number, |record| {
                record.scans = vec![Scan { id, at_ms, gate: GATE.into(), ..Scan::default() }];
            });
        }
        success()
    }
}
