//! A position in an event's order feed. It identifies the history that it belongs to, so the feed starts again instead
//! of skipping orders when that history was rewound.

use onsale_cluster::Cluster;
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::orders::OrderCursor;
use onsale_domain::Sale;
use onsale_map::Term;
use tonic::Status;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::status;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Position {
    /// The numbers of new orders (`placed`) and later changes (`changed`) read so far, and an epoch that changes with a
    /// test-data reset or a restore.
    cursor: OrderCursor,
    /// The hash of the history before the cursor. Positions from release 0.3 and earlier have none.
    history_hash: Option<u32>,
    /// The Raft term of the last forced takeover or recovery, or 0. Either can lose orders. Every remaining node learns
    /// the term before sales resume.
    takeover: Term,
}

impl Position {
    pub fn parse(event: SaleId, text: &str, cluster: Option<&Cluster>) -> Result<Position, Status> {
        let mut position = Position { takeover: cluster.map_or(0, Cluster::takeover_term), ..Position::default() };
        if text.is_empty() {
            return Ok(position);
        }
        let parts = text.split('.');
        let numbers: Vec<u64> = parts.map_while(|part| part.parse().ok()).collect();
        let narrow = |number: u64| u32::try_from(number).unwrap_or(u32::MAX);
        match numbers[..] {
            [event_id, epoch, placed, changed] if event_id == event.0 => {
                position.cursor =
                    OrderCursor { epoch: narrow(epoch), placed: narrow(placed), changed: narrow(changed) };
                position.history_hash = text.split_once(".h").and_then(|(_, hash)| hash.parse().ok());
                Ok(position)
            }
            _ => Err(status::bad_field(
                "position",
                "must be empty, or a position from an earlier message for this event",
            )),
        }
    }

    /// Formats the position as `EVENT.EPOCH.PLACED.CHANGED.hHASH`.
    pub fn encode(self, SaleId(event): SaleId) -> String {
        let OrderCursor { epoch, placed, changed } = self.cursor;
        let history = self.history_hash.unwrap_or_default();
        format!("{event}.{epoch}.{placed}.{changed}.h{history}")
    }

    /// Returns whether this replica has passed the position. If not, it is behind or history was rewound.
    pub(crate) fn is_known_to(self, sale: &Sale) -> bool {
        let is_same_history = match self.history_hash {
            Some(hash) => hash == self.hash_before(self.cursor, sale),
            // An old position has no hash, so it is trusted only if there has never been a takeover.
            None => self.takeover == 0,
        };
        // The start of the feed is always valid. Any other cursor is valid if reading zero orders returns it unchanged.
        self.cursor.placed == 0 || (is_same_history && sale.orders_after(self.cursor, 0).next == self.cursor)
    }

    /// Returns the next orders and the position after them. An unknown position starts from the first order.
    pub fn advance(mut self, sale: &Sale, limit: usize) -> (Vec<OrderId>, Position) {
        let from = if self.is_known_to(sale) { self.cursor } else { OrderCursor::default() };
        let updates = sale.orders_after(from, limit);
        self.history_hash = Some(self.hash_before(updates.next, sale));
        self.cursor = updates.next;
        (updates.orders, self)
    }

    /// Hashes the takeover term and the last order before `cursor`. The order reveals a rewind that happened outside
    /// Onsale, such as a return to a disk snapshot.
    fn hash_before(self, cursor: OrderCursor, sale: &Sale) -> u32 {
        let last = cursor.placed.checked_sub(1).and_then(|it| sale.nth_order(it));
        xxh3_64_with_seed(&last.map_or(0, |id| id.0).to_le_bytes(), self.takeover) as u32
    }
}

#[cfg(test)]
mod tests {
    use onsale_core::ids::{BuyerId, ChannelId, HoldId, PartnerId};
    use onsale_core::order::{Order, OrderState};
    use onsale_core::outcome::{SeatRun, SeatRuns};
    use onsale_core::payment_reference::PaymentReference;
    use onsale_core::rules::SaleRules;
    use onsale_core::venue::{SectionPlan, Venue};

    use super::*;

    /// Reads the feed of a sale that has these orders.
    fn read_feed(text: &str, takeover: Term, orders: &[u128]) -> (Vec<u128>, String) {
        let sections = vec![SectionPlan::General { capacity: 9, category: 0 }];
        let sale =
            Sale::new(&Venue { sections }, SaleRules::default(), 0, onsale_core::features::Feature::HIGHEST_LEVEL);
        let mut state = sale.unwrap().export();
        state.orders.extend(orders.iter().map(|&id| Order {
            id: OrderId(id),
            hold: HoldId(id),
            buyer: BuyerId(id),
            partner: PartnerId(1),
            channel: ChannelId(1),
            payment: PaymentReference::default(),
            placed_at_ms: 0,
            seats: SeatRuns::One(SeatRun { section: 0, count: 1, first: 0 }),
            state: OrderState::Cancelled,
        }));
        let mut position = Position::parse(SaleId(7), text, None).unwrap();
        position.takeover = takeover;
        let (orders, next) = position.advance(&Sale::restore(state).unwrap(), 9);
        let ids = orders.iter().map(|id| id.0).collect();
        (ids, next.encode(SaleId(7)))
    }

    #[test]
    fn feed_restarts_unless_the_position_belongs_to_its_history() {
        let (_, stored) = read_feed("", 0, &[1, 2]);
        // Both positions follow the second order. The literal is in the old format, without a hash.
        for text in [stored.as_str(), "7.0.2.0"] {
            assert_eq!(read_feed(text, 0, &[1, 2, 3]).0, [3]);
            // The feed restarts if orders were lost, and once after a takeover (here in term 2,000).
            assert_eq!(read_feed(text, 0, &[1]).0, [1]);
            let (orders, next) = read_feed(text, 2_000, &[1, 2]);
            assert_eq!(orders, [1, 2]);
            assert_eq!(read_feed(&next, 2_000, &[1, 2, 3]).0, [3]);
        }
        // It also restarts if the second order differs, or the position counts a change that never happened.
        assert_eq!(read_feed(&stored, 0, &[1, 4, 5]).0, [1, 4, 5]);
        assert_eq!(read_feed("7.0.2.1", 0, &[1, 2]).0, [1, 2]);
    }
}
