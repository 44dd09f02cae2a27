//! Views that borrow a few parts of a sale, for logic that needs more than one part but not the whole sale.
//!
//! Each subject adds its own methods to them. The fields of a view are all that those methods can reach.

use std::collections::BTreeSet;
use std::sync::Arc;

use onsale_core::collections::IdTable;
use onsale_core::ids::OrderId;
use onsale_core::orders::Orders;
use onsale_core::seating::Seating;
use onsale_core::ticket::TicketCodes;
use onsale_core::venue::Venue;

use super::Sale;
use super::after_sale::{AfterSaleHeader, AfterSaleRecord};
use crate::administration::import::History;
use crate::administration::plan::reseating::MovedOrders;
use crate::event::policy::Policy;
use crate::event::schedule::Timetable;
use crate::event::sections::PlanState;
use crate::exchanges::between_events::ExchangeRequests;
use crate::money::gift_cards::GiftCards;
use crate::orders::parties::AddOnLinks;
use crate::orders::purchase::Purchases;
use crate::orders::season_table::Seasons;
use crate::orders::ticket_records::TicketRecords;
use crate::orders::vault::Vault;
use crate::packages::baskets::Baskets;
use crate::promotions::memberships::Memberships;
use crate::protocol::Protocol;

/// The price lists, and the prices of holds and orders.
#[derive(Clone, Copy)]
pub(crate) struct Pricing<'a> {
    pub orders: &'a Orders,
    pub level: u32,
}

/// The places, and the holds on them.
#[derive(Clone, Copy)]
pub(crate) struct Seats<'a> {
    pub seating: &'a Seating,
}

/// When the event sells, starts, admits and ends.
#[derive(Clone, Copy)]
pub(crate) struct Calendar<'a> {
    pub policy: &'a Arc<Policy>,
    pub header: &'a AfterSaleHeader,
    pub timetable: &'a Timetable,
    pub level: u32,
}

/// The sections and products that the event offers.
#[derive(Clone, Copy)]
pub(crate) struct Catalogue<'a> {
    pub calendar: Calendar<'a>,
    pub seating: &'a Seating,
    pub venue: &'a Venue,
    pub plan: &'a PlanState,
}

/// The orders, with their tickets, payments and history.
#[derive(Clone, Copy)]
pub(crate) struct OrderBook<'a> {
    pub orders: &'a Orders,
    pub seating: &'a Seating,
    pub records: &'a IdTable<AfterSaleRecord>,
    pub ticket_records: &'a TicketRecords,
    pub purchases: &'a Purchases,
    pub moved: &'a MovedOrders,
    pub level: u32,
}

/// Changes the records of orders and the totals derived from them. It moves no seat and emits no fact.
pub(crate) struct OrderEditor<'a> {
    pub orders: &'a mut Orders,
    pub records: &'a mut IdTable<AfterSaleRecord>,
    pub unpaid: &'a mut BTreeSet<OrderId>,
    pub overpaid_profit: &'a mut i64,
    pub level: u32,
    seating: &'a Seating,
    ticket_records: &'a TicketRecords,
    purchases: &'a Purchases,
    moved: &'a MovedOrders,
}

/// The people behind orders and holds.
#[derive(Clone, Copy)]
pub(crate) struct Contacts<'a> {
    pub book: OrderBook<'a>,
    pub vault: &'a Vault,
}

/// Gift cards and vouchers, and the orders that buy or spend them.
#[derive(Clone, Copy)]
pub(crate) struct StoredValue<'a> {
    pub book: OrderBook<'a>,
    pub gift_cards: Option<&'a GiftCards>,
    pub vouchers: &'a IdTable<i64>,
}

/// Membership cards, and the orders that buy or use them.
#[derive(Clone, Copy)]
pub(crate) struct MemberCards<'a> {
    pub book: OrderBook<'a>,
    pub memberships: Option<&'a Memberships>,
}

/// The tickets of orders, and the add-ons that go with them.
#[derive(Clone, Copy)]
pub(crate) struct TicketBook<'a> {
    pub book: OrderBook<'a>,
    pub ticket_codes: &'a TicketCodes,
    pub add_ons: Option<&'a AddOnLinks>,
}

/// Orders under the event's policy, times and sections: what they are worth, and what they allow.
#[derive(Clone, Copy)]
pub(crate) struct OrderTerms<'a> {
    pub book: OrderBook<'a>,
    pub calendar: Calendar<'a>,
    pub venue: &'a Venue,
    pub plan: &'a PlanState,
}

/// The work with other actors that binds orders and holds: transactions, baskets, seasons, imports and exchanges.
#[derive(Clone, Copy)]
pub(crate) struct Commitments<'a> {
    pub book: OrderBook<'a>,
    pub protocol: &'a Protocol,
    pub baskets: &'a Baskets,
    pub seasons: Option<&'a Seasons>,
    pub imports: &'a History,
    pub exchange_requests: &'a ExchangeRequests,
}

impl Sale {
    pub(crate) fn pricing(&self) -> Pricing<'_> {
        Pricing { orders: &self.orders, level: self.level }
    }

    pub(crate) fn seats(&self) -> Seats<'_> {
        Seats { seating: &self.seating }
    }

    pub(crate) fn calendar(&self) -> Calendar<'_> {
        let (header, timetable) = (&self.after_sale.header, &self.after_sale.timetable);
        Calendar { policy: self.policy(), header, timetable, level: self.level }
    }

    pub(crate) fn catalogue(&self) -> Catalogue<'_> {
        Catalogue { calendar: self.calendar(), seating: &self.seating, venue: &self.venue, plan: &self.extensions.plan }
    }

    pub(crate) fn order_book(&self) -> OrderBook<'_> {
        OrderBook {
            orders: &self.orders,
            seating: &self.seating,
            records: &self.after_sale.records,
            ticket_records: &self.after_sale.ticket_records,
            purchases: &self.extensions.purchases,
            moved: &self.extensions.moved,
            level: self.level,
        }
    }

    pub(crate) fn edit_orders(&mut self) -> OrderEditor<'_> {
        OrderEditor {
            orders: &mut self.orders,
            records: &mut self.after_sale.records,
            unpaid: &mut self.after_sale.unpaid,
            overpaid_profit: &mut self.after_sale.overpaid_profit,
            level: self.level,
            seating: &self.seating,
            ticket_records: &self.after_sale.ticket_records,
            purchases: &self.extensions.purchases,
            moved: &self.extensions.moved,
        }
    }

    pub(crate) fn contacts(&self) -> Contacts<'_> {
        Contacts { book: self.order_book(), vault: &self.vault }
    }

    pub(crate) fn stored_value(&self) -> StoredValue<'_> {
        StoredValue { book: self.order_book(), gift_cards: self.gift_cards(), vouchers: &self.after_sale.vouchers }
    }

    pub(crate) fn member_cards(&self) -> MemberCards<'_> {
        MemberCards { book: self.order_book(), memberships: self.memberships() }
    }

    pub(crate) fn ticket_book(&self) -> TicketBook<'_> {
        let add_ons = self.extensions.add_ons.as_deref();
        TicketBook { book: self.order_book(), ticket_codes: &self.ticket_codes, add_ons }
    }

    pub(crate) fn order_terms(&self) -> OrderTerms<'_> {
        let Catalogue { calendar, venue, plan, .. } = self.catalogue();
        OrderTerms { book: self.order_book(), calendar, venue, plan }
    }

    pub(crate) fn commitments(&self) -> Commitments<'_> {
        Commitments {
            book: self.order_book(),
            protocol: &self.extensions.protocol,
            baskets: &self.extensions.baskets,
            seasons: self.seasons.as_deref(),
            imports: &self.extensions.imports,
            exchange_requests: &self.extensions.exchange_requests,
        }
    }
}

impl<'a> Catalogue<'a> {
    pub(crate) fn seats(self) -> Seats<'a> {
        Seats { seating: self.seating }
    }
}

impl<'a> OrderBook<'a> {
    pub(crate) fn pricing(self) -> Pricing<'a> {
        Pricing { orders: self.orders, level: self.level }
    }

    pub(crate) fn seats(self) -> Seats<'a> {
        Seats { seating: self.seating }
    }
}

impl<'a> OrderTerms<'a> {
    pub(crate) fn catalogue(self) -> Catalogue<'a> {
        Catalogue { calendar: self.calendar, seating: self.book.seating, venue: self.venue, plan: self.plan }
    }
}

impl OrderEditor<'_> {
    pub(crate) fn order_book(&self) -> OrderBook<'_> {
        let OrderEditor { seating, ticket_records, purchases, moved, level, .. } = *self;
        OrderBook { orders: self.orders, records: self.records, seating, ticket_records, purchases, moved, level }
    }
}
