//! Finds the buyers of more than one event, from a summary of each event's purchases.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::ops::Range;
use std::sync::Arc;

use onsale_api::table::Kind::{Count, Text};
use onsale_api::table::{Cell, Column, Row};
use onsale_core::ids::{BuyerId, PartnerId, SaleId};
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

/// A paid order whose buyer is known.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub struct Purchase {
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
    pub has_contacts: bool,
    unread: Range<u32>,
}

onsale_core::stored!(Purchase: contact partner buyer tickets);
onsale_core::stored!(Stamp: epoch placed changed cancelled contacts_stored contacts_left shares_buyers);

impl Purchase {
    /// Returns `None` for an order that is cancelled or anonymous, or whose buyer has been erased.
    fn of(sale: &Sale, number: u32) -> Option<Purchase> {
        let order = sale.order(sale.nth_order(number)?).filter(|order| order.state == OrderState::Paid)?;
        let contact = sale.buyer_contact(order.id);
        if contact.is_none() && (order.buyer.0 == 0 || sale.contact_number(order.id).is_some()) {
            return None;
        }
        Some(Purchase {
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
        ((self.stamp, self.has_contacts), Arc::clone(&self.purchases)).to_bytes()
    }

    fn decode(bytes: &[u8], _: &EventPurchases) -> Option<EventPurchases> {
        let ((stamp, has_contacts), purchases) = <((Stamp, bool), Arc<Vec<Purchase>>)>::from_bytes(bytes)?;
        Some(EventPurchases { stamp, purchases, has_contacts, unread: Range::default() })
    }
}

impl Summary for EventPurchases {
    fn begin(&mut self, sale: &Sale) {
        let end = sale.feed_end();
        let stamp = Stamp {
            epoch: end.epoch,
            placed: end.placed,
            changed: end.changed,
            cancelled: sale.counts().orders_cancelled as u64,
            contacts_stored: sale.vault().total_stored(),
            contacts_left: sale.vault().live_count(),
            shares_buyers: sale.rules().shared_buyers,
        };
        if stamp != self.stamp {
            *self = EventPurchases { stamp, unread: 0..end.placed, ..EventPurchases::default() };
        }
    }

    fn step(&mut self, sale: &Sale, size: u32) -> bool {
        for purchase in self.unread.by_ref().take(size as usize).filter_map(|number| Purchase::of(sale, number)) {
            self.has_contacts |= purchase.contact.is_some();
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

#[derive(Default)]
pub struct BuyerTotals {
    /// The last event in which the buyer was seen.
    last_event: Option<SaleId>,
    events: u32,
    pub orders: u32,
    pub tickets: u32,
    pub contact: Option<CustomerContact>,
}

pub struct ReturningBuyer {
    pseudonym: Pseudonym,
    pub totals: BuyerTotals,
}

/// Counts each buyer's purchases, by partner and buyer key. It needs about 150 bytes of memory for every buyer.
#[derive(Default)]
pub struct ReturningBuyers(HashMap<(u32, u128), BuyerTotals>);

impl ReturningBuyers {
    /// Counts a purchase under its customer or, without one, under its buyer key. Add one event after the other.
    pub fn add(&mut self, event: SaleId, purchase: &Purchase, contact: Option<CustomerContact>) {
        let buyer = match contact {
            Some(contact) => (CUSTOMERS, contact.customer),
            None if purchase.buyer == 0 => return,
            None => (purchase.partner, purchase.buyer),
        };
        let totals = self.0.entry(buyer).or_default();
        totals.events += u32::from(totals.last_event.replace(event) != Some(event));
        totals.orders += 1;
        totals.tickets += purchase.tickets;
        if totals.contact.is_none_or(|it| it.is_merged) {
            totals.contact = contact;
        }
    }

    /// Returns the buyers with the most events first. Their pseudonyms are derived from `key`.
    pub fn ranked(self, key: &[u8; 32]) -> Vec<ReturningBuyer> {
        let returning = self.0.into_iter().filter(|(_, totals)| totals.events > 1);
        let mut buyers = Vec::from_iter(returning.map(|((partner, buyer), totals)| ReturningBuyer {
            pseudonym: Pseudonym::of(key, PartnerId(partner), BuyerId(buyer)),
            totals,
        }));
        buyers.sort_by_key(|buyer| (Reverse((buyer.totals.events, buyer.totals.tickets)), buyer.pseudonym.0));
        buyers
    }
}

impl ReturningBuyer {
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
            for &(partner, buyer) in purchases {
                buyers.add(event, &Purchase { contact: None, partner, buyer, tickets: 2 }, None);
            }
        }
        let ranked = buyers.ranked(&[7; 32]);
        assert_eq!(ranked.len(), 1);
        // Only customer 1001 came back, with two events, three orders and six tickets.
        assert_eq!(ranked[0].row()[1..], [2, 3, 6].map(Cell::Count));
    }
}
