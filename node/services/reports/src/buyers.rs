//! Finds the buyers of more than one event, from a summary of each event's purchases.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::ops::{Range, RangeInclusive};
use std::sync::Arc;

use onsale_api::table::Kind::{Count, Text};
use onsale_api::table::{Cell, Column, Row};
use onsale_core::collections::ChunkedSet;
use onsale_core::ids::{BuyerId, OrderId, PartnerId, SaleId};
use onsale_core::order::OrderState;
use onsale_core::stored::Stored;
use onsale_domain::Sale;
use onsale_engine::recommend::Pseudonym;
use serde::{Deserialize, Serialize};

use crate::summary::{LastingSummary, Summary};

pub const COLUMNS: [Column; 4] = [
    Column::new("pseudonym", Text),
    Column::new("events", Count),
    Column::summed("orders", Count),
    Column::summed("tickets", Count),
];

/// Made-up partner IDs. One stands for all shops that share their buyers, and one keeps customers apart from buyer keys.
const ALL_PARTNERS: u32 = u32::MAX;
const CUSTOMERS: u32 = u32::MAX - 7;
/// A ranking of more purchases than this does not keep them, and so cannot be extended.
const KEPT_PURCHASES_MAX: usize = 300_000;
/// The most new orders and envelopes with which a ranking is extended. They are read at once, while nothing is sold.
pub const ADDITIONS_MAX: u32 = 4_000;

/// A paid order whose buyer is known.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub struct Purchase {
    /// The order's number in its event, counted from 0.
    order: u32,
    /// The number of the order's contact in its event.
    pub contact: Option<u32>,
    /// Two partners may use the same buyer key for different people.
    partner: u32,
    /// The partner's buyer key, or 0.
    buyer: u128,
    tickets: u32,
}

/// Changes whenever an event's purchases may have.
#[derive(Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stamp {
    epoch: u32,
    placed: u32,
    changed: u32,
    cancelled: u64,
    contacts_stored: u32,
    contacts_left: u32,
    shares_buyers: bool,
}

/// An event's purchases, oldest first. They are read again when its orders or contacts have changed.
#[derive(Clone, Default)]
pub struct EventPurchases {
    pub stamp: Stamp,
    pub purchases: Arc<Vec<Purchase>>,
    unread: Range<u32>,
}

onsale_core::stored!(Purchase: order contact partner buyer tickets);
onsale_core::stored!(Stamp: epoch placed changed cancelled contacts_stored contacts_left shares_buyers);

impl Purchase {
    /// Returns `None` for an order that is cancelled or anonymous, whose buyer has been erased, or that is not for an
    /// event.
    fn of(sale: &Sale, number: u32) -> Option<Purchase> {
        if !sale.kind().is_event() {
            return None;
        }
        let order = sale.order(sale.nth_order(number)?).filter(|order| order.state == OrderState::Paid)?;
        let contact = sale.buyer_contact(order.id);
        if contact.is_none() && (order.buyer.0 == 0 || sale.contact_number(order.id).is_some()) {
            return None;
        }
        Some(Purchase {
            order: number,
            contact,
            partner: if sale.rules().shared_buyers { ALL_PARTNERS } else { order.partner.0 },
            buyer: order.buyer.0,
            tickets: sale.tickets(order.id).unwrap_or_default().len() as u32,
        })
    }
}

impl LastingSummary for EventPurchases {
    const NAME: &'static str = "purchases";

    fn encode(&self) -> Vec<u8> {
        (self.stamp, Arc::clone(&self.purchases)).to_bytes()
    }

    fn decode(bytes: &[u8], _: &EventPurchases) -> Option<EventPurchases> {
        let (stamp, purchases) = <(Stamp, Arc<Vec<Purchase>>)>::from_bytes(bytes)?;
        Some(EventPurchases { stamp, purchases, unread: Range::default() })
    }
}

impl Stamp {
    fn of(sale: &Sale) -> Stamp {
        let end = sale.feed_end();
        Stamp {
            epoch: end.epoch,
            placed: end.placed,
            changed: end.changed,
            cancelled: sale.counts().orders_cancelled as u64,
            contacts_stored: sale.vault().total_stored(),
            contacts_left: sale.vault().live_count(),
            shares_buyers: sale.rules().shared_buyers,
        }
    }

    pub fn has_contacts(self) -> bool {
        self.placed > 0 && self.contacts_left > 0
    }

    /// Returns how many orders and envelopes are new, or `None` if anything else has changed. Without an order, an
    /// event has nothing that could change.
    pub fn additions_since(self, earlier: Stamp) -> Option<u32> {
        if earlier.placed == 0 {
            return Some(self.placed);
        }
        let rest = |it: Stamp| {
            (it.epoch, it.changed, it.cancelled, it.contacts_stored.wrapping_sub(it.contacts_left), it.shares_buyers)
        };
        let orders = self.placed.checked_sub(earlier.placed)?;
        let envelopes = self.contacts_stored.checked_sub(earlier.contacts_stored)?;
        (rest(self) == rest(earlier)).then_some(orders.saturating_add(envelopes))
    }

    /// Reduces the purchases that were read at a `later` stamp to those of this one. Returns `None` if it cannot.
    pub fn purchases_among(self, purchases: &[Purchase], later: Stamp) -> Option<&[Purchase]> {
        later.additions_since(self)?;
        let own = &purchases[..purchases.partition_point(|it| it.order < self.placed)];
        own.iter().filter_map(|it| it.contact).all(|number| number < self.contacts_stored).then_some(own)
    }

    /// Returns the purchases that this stamp has in addition to an `earlier` one. Returns `None` if there are too many,
    /// or if an earlier purchase may have changed.
    pub fn purchases_since(self, earlier: Stamp, sale: &Sale) -> Option<Vec<Purchase>> {
        let now = Stamp::of(sale);
        now.additions_since(earlier).filter(|count| *count <= ADDITIONS_MAX)?;
        if earlier.placed > 0 {
            // A printed number counts from 1.
            let is_earlier = |order: OrderId| sale.printed_number(order).is_some_and(|it| it <= earlier.placed);
            let entries = (earlier.contacts_stored..now.contacts_stored).filter_map(|it| sale.vault().get(it));
            let orders = (earlier.placed..now.placed).filter_map(|it| sale.nth_order(it));
            let named = entries.filter_map(|it| it.origin.order());
            if named.chain(orders.flat_map(|it| sale.exchange_family(it))).any(is_earlier) {
                return None;
            }
        }
        let purchases = Vec::from_iter((earlier.placed..now.placed).filter_map(|it| Purchase::of(sale, it)));
        self.purchases_among(&purchases, now).map(<[Purchase]>::to_vec)
    }
}

impl Summary for Stamp {
    fn begin(&mut self, sale: &Sale) {
        *self = Stamp::of(sale);
    }

    fn step(&mut self, _: &Sale, _: u32) -> bool {
        true
    }

    fn size_bytes(&self) -> usize {
        size_of::<Stamp>()
    }
}

impl Summary for EventPurchases {
    fn begin(&mut self, sale: &Sale) {
        let stamp = Stamp::of(sale);
        if stamp != self.stamp {
            *self = EventPurchases { stamp, unread: 0..stamp.placed, ..EventPurchases::default() };
        }
    }

    fn step(&mut self, sale: &Sale, size: u32) -> bool {
        for purchase in self.unread.by_ref().take(size as usize).filter_map(|number| Purchase::of(sale, number)) {
            Arc::make_mut(&mut self.purchases).push(purchase);
        }
        self.unread.is_empty()
    }

    fn size_bytes(&self) -> usize {
        self.purchases.capacity() * size_of::<Purchase>()
    }
}

/// A customer, and the contact from which their name is taken.
#[derive(Clone, Copy)]
pub struct CustomerContact {
    pub customer: u128,
    pub event: SaleId,
    pub number: u32,
    /// Whether the contact came from a merged duplicate. The customer's own contact is preferred.
    pub is_merged: bool,
}

#[derive(Clone, Copy, Default)]
pub struct BuyerTotals {
    events: u32,
    pub orders: u32,
    pub tickets: u32,
    pub contact: Option<CustomerContact>,
}

#[derive(Clone, Copy)]
pub struct ReturningBuyer {
    pseudonym: Pseudonym,
    pub totals: BuyerTotals,
}

/// A purchase under its buyer. The newest event comes first, so that a name is taken from the latest contact.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Counted {
    partner: u32,
    /// A buyer key, or a customer's ID.
    buyer: u128,
    event: Reverse<SaleId>,
    order: u32,
    tickets: u32,
    /// The contact's number, and whether it came from a merged duplicate.
    contact: Option<(u32, bool)>,
}

/// Collects purchases for a ranking. It needs about 50 bytes of memory for each.
#[derive(Default)]
pub struct ReturningBuyers(Vec<Counted>);

/// The buyers of more than one event.
pub struct RankedBuyers {
    /// Those with the most events come first.
    pub buyers: Arc<[ReturningBuyer]>,
    /// The sums over these buyers.
    pub orders: u64,
    pub tickets: u64,
    /// The purchases of all buyers, and their number.
    kept: Option<(ChunkedSet<Counted>, usize)>,
}

impl Counted {
    fn owner(&self) -> (u32, u128) {
        (self.partner, self.buyer)
    }

    fn all_of((partner, buyer): (u32, u128)) -> RangeInclusive<Counted> {
        let first = Counted { partner, buyer, event: Reverse(SaleId(u64::MAX)), order: 0, tickets: 0, contact: None };
        first..=Counted { event: Reverse(SaleId(0)), order: u32::MAX, ..first }
    }
}

impl ReturningBuyers {
    /// Counts a purchase under its customer or, without one, under its buyer key.
    pub fn add(&mut self, event: SaleId, purchase: &Purchase, contact: Option<CustomerContact>) {
        let (partner, buyer) = match contact {
            Some(contact) => (CUSTOMERS, contact.customer),
            None if purchase.buyer == 0 => return,
            None => (purchase.partner, purchase.buyer),
        };
        let (order, tickets, contact) = (purchase.order, purchase.tickets, contact.map(|it| (it.number, it.is_merged)));
        self.0.push(Counted { partner, buyer, event: Reverse(event), order, tickets, contact });
    }

    /// The pseudonyms are derived from `key`.
    pub fn ranked(mut self, key: &[u8; 32]) -> RankedBuyers {
        self.0.sort_unstable();
        let by_buyer = self.0.chunk_by(|a, b| a.owner() == b.owner());
        let buyers = Vec::from_iter(by_buyer.filter_map(|purchases| ReturningBuyer::of(purchases, key)));
        let count = self.0.len();
        RankedBuyers::new(buyers, (count <= KEPT_PURCHASES_MAX).then(|| (ChunkedSet::from_iter(self.0), count)))
    }
}

impl RankedBuyers {
    fn new(mut buyers: Vec<ReturningBuyer>, kept: Option<(ChunkedSet<Counted>, usize)>) -> RankedBuyers {
        buyers.sort_by_key(|buyer| (Reverse((buyer.totals.events, buyer.totals.tickets)), buyer.pseudonym.0));
        let orders = buyers.iter().map(|it| u64::from(it.totals.orders)).sum();
        let tickets = buyers.iter().map(|it| u64::from(it.totals.tickets)).sum();
        RankedBuyers { buyers: buyers.into(), orders, tickets, kept }
    }

    /// Returns the ranking with further purchases. It counts only their buyers again. Returns `None` if it has not kept
    /// the earlier purchases.
    pub fn extended(&self, ReturningBuyers(added): ReturningBuyers, key: &[u8; 32]) -> Option<RankedBuyers> {
        let (mut all, count) = self.kept.clone()?;
        let count = count + added.len();
        let owners = BTreeSet::from_iter(added.iter().map(Counted::owner));
        for purchase in added {
            all.insert(purchase);
        }
        let count_again = |owner| ReturningBuyer::of(&Vec::from_iter(all.range(Counted::all_of(owner))), key);
        let changed = Vec::from_iter(owners.into_iter().filter_map(count_again));
        let kept = (count <= KEPT_PURCHASES_MAX).then_some((all, count));
        if changed.is_empty() {
            return Some(RankedBuyers { buyers: Arc::clone(&self.buyers), kept, ..*self });
        }
        let outdated = BTreeSet::from_iter(changed.iter().map(|it| it.pseudonym.0));
        let others = self.buyers.iter().copied().filter(|it| !outdated.contains(&it.pseudonym.0));
        Some(RankedBuyers::new(others.chain(changed).collect(), kept))
    }

    pub fn size_bytes(&self) -> usize {
        let purchases = self.kept.as_ref().map_or(0, |(_, count)| *count);
        self.buyers.len() * size_of::<ReturningBuyer>() + purchases * size_of::<Counted>()
    }
}

impl ReturningBuyer {
    /// Adds up one buyer's sorted purchases. Returns `None` unless they are of several events.
    fn of(purchases: &[Counted], key: &[u8; 32]) -> Option<ReturningBuyer> {
        let events = purchases.chunk_by(|a, b| a.event == b.event).count() as u32;
        let first = purchases.first().filter(|_| events > 1)?;
        let mut totals = BuyerTotals { events, ..BuyerTotals::default() };
        for &Counted { buyer: customer, event: Reverse(event), tickets, contact, .. } in purchases {
            totals.orders += 1;
            totals.tickets += tickets;
            if totals.contact.is_none_or(|it| it.is_merged) {
                totals.contact =
                    contact.map(|(number, is_merged)| CustomerContact { customer, event, number, is_merged });
            }
        }
        Some(ReturningBuyer { pseudonym: Pseudonym::of(key, PartnerId(first.partner), BuyerId(first.buyer)), totals })
    }

    pub fn row(&self) -> Row {
        // The prefix keeps a spreadsheet from reading the pseudonym as a number.
        let mut row = vec![Cell::Text(format!("p{:016x}", self.pseudonym.0))];
        row.extend([self.totals.events, self.totals.orders, self.totals.tickets].map(Cell::count));
        row
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn same_customer_number_at_two_shops_is_two_buyers() {
        let mut buyers = ReturningBuyers::default();
        // Each pair is (shop, customer number). Customer 0 is anonymous.
        let first_event: &[(u32, u128)] = &[(1, 1001), (1, 1002), (1, 1003), (1, 1003), (1, 0)];
        let second_event: &[(u32, u128)] = &[(1, 1001), (2, 1002), (1, 1001), (1, 0)];
        for (event, purchases) in [(SaleId(1), first_event), (SaleId(2), second_event)] {
            for (order, &(partner, buyer)) in (0..).zip(purchases) {
                buyers.add(event, &Purchase { order, contact: None, partner, buyer, tickets: 2 }, None);
            }
        }
        let ranked = buyers.ranked(&[7; 32]).buyers;
        assert_eq!(ranked.len(), 1);
        // Only customer 1001 came back, with two events, three orders and six tickets.
        assert_eq!(ranked[0].row()[1..], [2, 3, 6].map(Cell::Count));
    }

    #[test]
    fn extended_ranking_equals_a_new_one() {
        let purchases = |orders: Range<u32>| {
            let mut buyers = ReturningBuyers::default();
            for order in orders {
                let (event, buyer) = (SaleId(u64::from(1 + order % 7)), u128::from(1 + order * order % 101));
                let contact = CustomerContact { customer: buyer, event, number: order, is_merged: order % 4 < 2 };
                let purchase = Purchase { order, contact: None, partner: 1, buyer, tickets: 1 + order % 3 };
                buyers.add(event, &purchase, (order % 5 < 3).then_some(contact));
            }
            buyers
        };
        let shown = |ranked: &RankedBuyers| {
            let row = |it: &ReturningBuyer| (it.row(), it.totals.contact.map(|it| (it.event, it.number)));
            (Vec::from_iter(ranked.buyers.iter().map(row)), ranked.orders, ranked.tickets)
        };
        let mut ranked = purchases(0..0).ranked(&[7; 32]);
        for end in (3..400).step_by(3) {
            ranked = ranked.extended(purchases(end - 3..end), &[7; 32]).unwrap();
            assert_eq!(shown(&ranked), shown(&purchases(0..end).ranked(&[7; 32])), "{end} orders");
        }
        assert!(ranked.buyers.len() > 50);
    }

    #[test]
    fn stamp_selects_its_purchases_only_while_the_event_has_just_sold_more() {
        let stamp = Stamp { placed: 2, contacts_stored: 2, contacts_left: 2, ..Stamp::default() };
        let later = Stamp { placed: 3, contacts_stored: 3, contacts_left: 3, ..stamp };
        let selected = |contacts: [u32; 3], later: Stamp| {
            let purchase =
                |(order, number)| Purchase { order, contact: Some(number), partner: 1, buyer: 0, tickets: 1 };
            stamp.purchases_among(&Vec::from_iter((0..).zip(contacts).map(purchase)), later).map(<[Purchase]>::len)
        };
        assert_eq!(selected([0, 1, 2], later), Some(2));
        assert_eq!(selected([0, 2, 1], later), None, "an earlier order has a new contact");
        for changed in [Stamp { cancelled: 1, ..later }, Stamp { contacts_left: 2, ..later }, Stamp::default()] {
            assert_eq!(selected([0, 1, 2], changed), None);
        }
    }
}
