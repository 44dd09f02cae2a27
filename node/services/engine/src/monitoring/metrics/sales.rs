//! Gauges for the seats, holds, orders and payments of the sales that this node leads, by event size.

use onsale_actors::sale::SaleStats;
use onsale_actors::size::Size;
use prometheus::{IntGauge, Registry};

use super::{gauge, gauges, set_all};

const SEAT_STATES: [&str; 4] = ["free", "held", "sold", "blocked"];
const ORDER_STATES: [&str; 2] = ["paid", "cancelled"];
const PAYMENT_STATES: [&str; 3] = ["open", "refund_due", "unmatched"];

#[derive(Clone, Debug, Default, PartialEq)]
pub struct SaleTotals {
    pub sales: u64,
    /// In the order of `SEAT_STATES`.
    pub seats: [u64; 4],
    pub orphans: u64,
    pub holds: u64,
    /// In the order of `ORDER_STATES`.
    pub orders: [u64; 2],
    /// In the order of `PAYMENT_STATES`.
    pub payments: [u64; 3],
}

impl SaleTotals {
    pub fn add(&mut self, stats: &SaleStats) {
        let counts = &stats.counts;
        self.sales += 1;
        let seats = [counts.free, counts.held, counts.sold, counts.blocked];
        for (sum, seats) in self.seats.iter_mut().zip(seats) {
            *sum += u64::from(seats);
        }
        self.orphans += u64::from(stats.orphan_seats);
        self.holds += counts.holds as u64;
        let paid = counts.orders.saturating_sub(counts.orders_cancelled);
        self.orders[0] += paid as u64;
        self.orders[1] += counts.orders_cancelled as u64;
        let payments = stats.payments;
        let payments = [payments.open, payments.owing, payments.unmatched];
        for (sum, payments) in self.payments.iter_mut().zip(payments) {
            *sum += u64::from(payments);
        }
    }
}

/// The series for one event size.
pub struct SaleMetrics {
    sales: IntGauge,
    seats: [IntGauge; 4],
    orphans: IntGauge,
    holds: IntGauge,
    orders: [IntGauge; 2],
    payments: [IntGauge; 3],
}

impl SaleMetrics {
    /// Returns one for each of `Size::ALL`.
    pub fn by_size(registry: &Registry) -> prometheus::Result<[SaleMetrics; 3]> {
        let total = |name, help| gauges(registry, name, help, &["size"]);
        let by_state = |name, help| gauges(registry, name, help, &["size", "state"]);
        let sales = total("onsale_sale_led", "Sales this node leads that reported their metrics, by event size.")?;
        let seats =
            by_state("onsale_sale_seats", "Seats of the sales this node leads, by state, standing places included.")?;
        let orphans = total(
            "onsale_sale_orphan_seats",
            "Available seats with no available seat next to them, in sales this node leads.",
        )?;
        let holds = total("onsale_sale_holds_active", "Active holds in sales this node leads.")?;
        let orders = by_state("onsale_sale_orders", "Orders of the sales this node leads, by state.")?;
        let payments = by_state(
            "onsale_sale_payments",
            "Unsettled provider payments in sales this node leads, by state. Payments \
             for unknown events count under size small.",
        )?;
        Ok(Size::ALL.map(Size::name).map(|size| SaleMetrics {
            sales: sales.with_label_values(&[size]),
            seats: SEAT_STATES.map(|state| seats.with_label_values(&[size, state])),
            orphans: orphans.with_label_values(&[size]),
            holds: holds.with_label_values(&[size]),
            orders: ORDER_STATES.map(|state| orders.with_label_values(&[size, state])),
            payments: PAYMENT_STATES.map(|state| payments.with_label_values(&[size, state])),
        }))
    }

    pub fn update(&self, totals: &SaleTotals) {
        self.sales.set(gauge(totals.sales));
        set_all(&self.seats, &totals.seats);
        self.orphans.set(gauge(totals.orphans));
        self.holds.set(gauge(totals.holds));
        set_all(&self.orders, &totals.orders);
        set_all(&self.payments, &totals.payments);
    }
}
