//! Defines the demo's ticket prices, and checks each replica's order totals. The expected totals are calculated here,
//! independently of the nodes' pricing code.

use std::sync::Arc;

use onsale_proto::channel::v1::SeatMap;

use super::kinds::TicketKinds;
use crate::audit::Replica;

/// The fee per ticket, in minor units.
const FEE: i64 = 250;
/// The price of the first category. Each further category costs 20% less.
const TOP_PRICE: i64 = 9_500;
pub const POLICY: &str = "sellers = [{ partner = \"Corner shop\", kind = \"point of sale\", percent = 5 }]\n";
pub const CURRENCY: &str = "EUR";

#[derive(Debug, Default)]
pub struct Prices {
    /// Indexed by section and seat. A standing section has a single entry.
    places: Vec<Vec<i64>>,
    /// An example event's own prices, which take precedence.
    kinds: Option<Arc<TicketKinds>>,
}

/// Returns a category's adult price, rounded down to 50 cents.
fn price(category: u32) -> i64 {
    let exact = (0..category.min(12)).fold(TOP_PRICE, |price, _| price * 4 / 5);
    exact / 50 * 50
}

/// Writes the price list of a plan with these categories.
pub fn list(categories: &[String]) -> String {
    let mut list = format!("currency = \"{CURRENCY}\"\ntax = 7\n");
    list += "[[type]]\nid = \"adult\"\n[[type]]\nid = \"child\"\nmost = 6\n[prices]\n";
    for (number, name) in (0..).zip(categories) {
        let name = toml::Value::from(name.as_str());
        let (adult, child) = (euros(price(number)), euros(price(number) / 2));
        list += &format!("{name} = {{ adult = \"{adult}\", child = \"{child}\" }}\n");
    }
    let fee = euros(FEE);
    list + &format!("[[fee]]\nname = \"Booking fee\"\namount = \"{fee}\"\n")
}

/// Formats cents as euros.
pub(crate) fn euros(amount: i64) -> String {
    format!("{}.{:02}", amount / 100, amount % 100)
}

impl Prices {
    pub fn new(map: &SeatMap, kinds: Option<Arc<TicketKinds>>) -> Prices {
        let sections = map.sections.iter().map(|section| {
            let seats = section.rows.iter().flat_map(|row| &row.seats);
            if section.rows.is_empty() {
                vec![price(section.category)]
            } else {
                seats.map(|seat| price(seat.category)).collect()
            }
        });
        Prices { places: sections.collect(), kinds }
    }

    /// Returns the expected revenue of a replica's paid orders, and the sum of their totals' deviations.
    pub fn check(&self, replica: &Replica) -> (i64, i64) {
        let (mut revenue, mut error) = (0, 0);
        for order in replica.orders.iter().filter(|order| !order.cancelled) {
            let mut expected = 0;
            for run in &order.seats {
                let prices = &self.places[usize::from(run.section)];
                let seats = (run.first as usize..).take(run.count.into());
                let seat_price = |seat: usize| prices.get(seat).or(prices.first());
                let tickets = seats.filter_map(seat_price).map(|price| price + FEE);
                expected += tickets.sum::<i64>();
            }
            if let Some(kinds) = &self.kinds {
                // If an order has incomplete tickets, its whole total counts as an error.
                expected = kinds.price(&order.seats).unwrap_or(0);
            }
            revenue += expected;
            error += (expected - order.total.unwrap_or(0)).abs();
        }
        (revenue, error)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::audit::StoredOrder;
    use crate::load::Run;

    #[test]
    fn wrong_order_total_is_detected() {
        let prices = Prices { places: vec![vec![price(0), price(1)], vec![price(2)]], kinds: None };
        let run = |section, first, count| Run { section, count, first };
        let order = |total| StoredOrder { seats: vec![run(0, 0, 2), run(1, 0, 3)], total, ..StoredOrder::default() };
        let expected = price(0) + price(1) + 3 * price(2) + 5 * FEE;
        let replica = |orders| Replica { orders, ..Replica::default() };
        let right = replica(vec![order(Some(expected)), order(Some(expected))]);
        assert_eq!(prices.check(&right), (2 * expected, 0));
        let wrong = replica(vec![order(Some(expected - 1)), order(None)]);
        assert_eq!(prices.check(&wrong), (2 * expected, 1 + expected));
    }
}
