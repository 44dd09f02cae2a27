//! The requests of a script about a priced order and its tickets, which are numbered from 1.
//!
//! ```text
//! 10:00 anna buys 2 standing in Weekend as o1 -> paid 364.00
//! 10:00 order o1                              -> Weekend 2 standing, Friday 2 standing, ...
//! 10:01 return ticket 1 of o1                 -> refunded 180.00          or `tickets 1 2`
//! 10:01 returned                              -> 1 tickets                in the whole sale
//! 10:02 scan ticket 2 of o1 at main           -> admitted                 or `not admitted`
//! ```

use onsale_core::check_in::Scan;
use onsale_core::ids::OrderId;
use onsale_core::outcome::Outcome;
use onsale_domain::Sale;
use onsale_domain::command::Service;

use super::{Call, Runner, money};

/// Converts a ticket's number in a script to its index in the order.
fn place(number: &str) -> u16 {
    number.parse::<u16>().expect("a ticket's number") - 1
}

impl Runner {
    pub(super) fn places_of_order(&self, order: OrderId) -> String {
        self.hall.describe(&self.sale.order(order).expect("an order").seats)
    }

    /// Returns `ticket 1` or `tickets 1 2` under the event's policy.
    pub(super) fn take_return(&mut self, call: Call, tickets: &[&str], order: OrderId) -> String {
        let refunded = |sale: &Sale| sale.after_sale_record(order).map_or(0, |record| record.returned);
        let before = refunded(&self.sale);
        let places = tickets[1..].iter().copied().map(place).collect();
        match self.apply(call, Service::ReturnTickets { order, places, refund_least: 0 }) {
            Outcome::Done(_) => format!("refunded {}", money(refunded(&self.sale) - before)),
            Outcome::Rejected(rejection) => self.refused(rejection),
        }
    }

    pub(super) fn returned(&self) -> String {
        format!("{} tickets", self.sale.after_sale_header().tally.returned)
    }

    pub(super) fn scan(&mut self, call: Call, number: &str, order: OrderId, gate: &str) -> String {
        let ticket = self.sale.tickets(order).expect("an order")[usize::from(place(number))];
        let scan = Scan { id: self.last_key as u64, gate: gate.into(), ..Scan::default() };
        match self.apply(call, Service::RecordScan { ticket: ticket.number, generation: ticket.generation, scan }) {
            Outcome::Done(_) => "admitted".to_owned(),
            Outcome::Rejected(_) => "not admitted".to_owned(),
        }
    }
}
