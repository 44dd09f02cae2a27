//! Moves orders and holds to their places in another hall. It remembers where each ticket was bought, and refunds the
//! difference for a cheaper category.
//!
//! An order's places and prices are always in seat order, which a move can change. Its tickets keep their numbers, and
//! with them their codes, holders and scans.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use onsale_core::change::Change;
use onsale_core::features::Feature;
use onsale_core::ids::{HoldId, OrderId, SeatRef};
use onsale_core::outcome::{SeatRun, SeatRuns};
use onsale_core::price::{prorate, sum};
use onsale_core::seating::Owner;
use onsale_core::stored;
use onsale_core::violation::InvariantReporter;

use super::{Party, TicketMoves};
use crate::event::sections::SectionStatus;
use crate::money::ledger::Cause;
use crate::orders::vault::{Origin, Vault};
use crate::sale::Sale;
use crate::sale::after_sale::ReversalReason;
use crate::sale::parts::{OrderBook, OrderTerms};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MovedOrders {
    pub orders: Arc<BTreeMap<OrderId, MovedOrder>>,
    /// The `TicketMoves::request` of the last move.
    pub last_request: Option<u128>,
}

/// The tickets that an order had at its last move.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MovedOrder {
    /// Their numbers, in the order of their new places.
    pub(crate) numbers: Vec<u16>,
    /// Where each was bought, sorted by number.
    pub(crate) bought: Vec<(u16, SeatRef)>,
    /// The list price down to which a ticket has been refunded, by number.
    refunded_to: BTreeMap<u16, i64>,
}

stored!(MovedOrders: orders last_request);
stored!(MovedOrder: [493: 1 refunded_to] numbers bought);

impl MovedOrder {
    pub(crate) fn bought(&self, number: u16) -> Option<SeatRef> {
        let at = self.bought.binary_search_by_key(&number, |it| it.0).ok()?;
        Some(self.bought.get(at)?.1)
    }
}

impl Sale {
    /// Completes a move once the seating has the new places.
    pub(crate) fn finish_move(&mut self, parties: Vec<Party>, moves: &TicketMoves, changes: &mut Vec<Change>) {
        let (mut reordered, mut refunds) = (BTreeMap::new(), Vec::new());
        for party in parties {
            let earlier = party.order.and_then(|id| self.extensions.moved.orders.get(&id));
            let mut refunded_to = earlier.map(|it| it.refunded_to.clone()).unwrap_or_default();
            refunds.extend(self.order_terms().price_difference(&party, &mut refunded_to));
            let mut tickets = Vec::from_iter((0..=u16::MAX).zip(&party.tickets));
            tickets.sort_by_key(|(_, ticket)| ticket.to);
            let positions = Vec::from_iter(tickets.iter().map(|(position, _)| *position));
            let sold = party.order.and_then(|id| Some(self.orders.get(id)?.sold));
            if let Some(prices) = self.orders.prices_mut().filter(|_| !positions.is_sorted()) {
                prices.reorder(sold, party.hold, &positions);
            }
            if let Some(order) = party.order {
                let mut bought = Vec::from_iter(party.tickets.iter().map(|it| (it.number, it.bought)));
                bought.sort_unstable();
                let numbers = Vec::from_iter(tickets.iter().map(|(_, it)| it.number));
                Arc::make_mut(&mut self.extensions.moved.orders)
                    .insert(order, MovedOrder { numbers, bought, refunded_to });
            } else {
                reordered.insert(party.hold, positions);
            }
        }
        self.vault.reorder_checkouts(&reordered);
        self.extensions.moved.last_request = Some(moves.request);
        // Sections that are only online stay as they are. Their replacement would be refused at the gates.
        if let Some(online) = self.extensions.online.as_mut().filter(|it| it.admits_at_venue) {
            Arc::make_mut(online).follow_move(&moves.sections);
        }
        self.announce_move(moves, changes);
        for (order, amount) in refunds {
            self.refund_difference(order, amount);
        }
    }

    /// Stores the new venue, notifies the buyers and offers them a refund.
    fn announce_move(&mut self, moves: &TicketMoves, changes: &mut Vec<Change>) {
        let mut waiting = core::mem::take(&mut self.extensions.waitlist.waiting);
        for party in Arc::make_mut(&mut waiting) {
            let is_retired = |it: &u16| self.section_status(*it) == SectionStatus::Retired;
            if let Some(section) = party.wanted.section.filter(is_retired) {
                party.wanted.section = moves.sections.get(&section).copied();
            }
        }
        self.extensions.waitlist.waiting = waiting;
        let _never_refused = self.put_directory_entry(&moves.announcement, changes);
    }

    fn refund_difference(&mut self, order: OrderId, amount: i64) {
        let mut reversal = self.begin_reversal(order, ReversalReason::Goodwill);
        reversal.repay_as_goodwill(amount);
        self.reverse(reversal);
        self.post(Cause::Return, order);
    }
}

impl OrderBook<'_> {
    /// Returns all the new places of each party that can move. The others stay, and so prevent the revision.
    pub(crate) fn places_after_move(self, parties: &[Party]) -> BTreeMap<Owner, SeatRuns> {
        let movable = parties.iter().filter(|party| party.obstacle.is_none());
        BTreeMap::from_iter(movable.filter_map(|party| {
            let (owner, before) = match party.order {
                Some(id) => {
                    let sold = self.orders.get(id)?.sold;
                    (Owner::Order(sold), &self.seating.sold(sold)?.seats)
                }
                None => (Owner::Hold(party.hold), &self.seating.hold(party.hold)?.seats),
            };
            let moved = || party.tickets.iter().filter(|it| it.to != Some(it.from));
            let vacated = BTreeSet::from_iter(moved().map(|it| it.from.section));
            let mut runs = before.as_slice().to_vec();
            runs.retain(|run| !vacated.contains(&run.section));
            // The new sections follow all others, so the runs stay sorted.
            let mut places = Vec::from_iter(moved().filter_map(|it| it.to));
            places.sort_unstable();
            let blocks = places.chunk_by(|a, b| a.section == b.section && a.seat.abs_diff(b.seat) <= 1);
            for run in blocks.flat_map(|block| block.chunks(u16::MAX.into())) {
                let (SeatRef { section, seat: first }, count) = (*run.first()?, run.len() as u16);
                runs.push(SeatRun { section, count, first });
            }
            Some((owner, SeatRuns::from_slice(&runs)))
        }))
    }

    pub(crate) fn check_moved_orders(self, claim: &mut InvariantReporter<'_>) {
        for (id, moved) in self.moved.orders.iter() {
            let gone = self.after_sale_record(*id).map_or(&[][..], |record| &record.gone);
            let left = moved.numbers.iter().filter(|it| !gone.contains(it));
            let mut all = Vec::from_iter(left.chain(gone).map(|it| u32::from(*it)));
            all.sort_unstable();
            let is_whole = all.into_iter().eq(0..self.issued_ticket_count(*id));
            claim("a moved order has each of its tickets once", is_whole, format!("{id:?} {moved:?}"));
        }
    }
}

impl Vault {
    /// Keeps the holders and answers of unpaid orders with their tickets, which have no numbers yet.
    fn reorder_checkouts(&mut self, reordered: &BTreeMap<HoldId, Vec<u16>>) {
        let entries = self.checkouts(OrderId(0)..=OrderId(u128::MAX));
        let changed = Vec::from_iter(entries.filter_map(|(_, number, entry)| {
            let mut origin = entry.origin;
            let Origin::Checkout { hold: Some(hold), place: Some(place), .. } = &mut origin else {
                return None;
            };
            // Answers count tickets from 1, after those for the whole order.
            let first = u16::from(entry.envelope.has_answers());
            let old = place.checked_sub(first)?;
            let new = reordered.get(hold)?.iter().position(|it| *it == old)?;
            *place = first.saturating_add(new as u16);
            Some((number, origin))
        }));
        for (number, origin) in changed {
            self.set_origin(number, origin);
        }
    }
}

impl OrderTerms<'_> {
    /// Returns what an order is owed for its new places, by its own price list, and records that in `refunded_to`. A
    /// discounted ticket gets the same proportion of what it cost. The prices must still be in their old order.
    fn price_difference(self, party: &Party, refunded_to: &mut BTreeMap<u16, i64>) -> Option<(OrderId, i64)> {
        let order = party.order.filter(|_| Feature::CheaperPlaces.is_active_at(self.book.level))?;
        let priced = self.book.pricing().listed_price_of_order(order)?;
        let (list, price) = (&priced.price_list.list, &*priced.price);
        let differences = party.tickets.iter().zip(&price.tickets).filter_map(|(ticket, paid)| {
            let to = ticket.to.filter(|to| *to != ticket.from)?;
            let bought = list.list_price(ticket.category, paid.kind)?;
            let before = refunded_to.get(&ticket.number).copied().unwrap_or(bought);
            let after = list.list_price(self.catalogue().category(to), paid.kind).filter(|after| *after < before)?;
            refunded_to.insert(ticket.number, after);
            Some(prorate(paid.price, before.saturating_sub(after), bought))
        });
        let difference = Some(sum(differences)).filter(|amount| *amount > 0)?;
        // Add the tax, if the prices exclude it.
        let gross = list.gross(&list.prices_with_tax_rates(price));
        let amount = prorate(difference, gross, sum(price.tickets.iter().map(|it| it.price)));
        Some((order, self.book.pricing().round_down_to_step(order, amount)))
    }
}
