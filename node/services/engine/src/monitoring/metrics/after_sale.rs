//! The `onsale_office_*` gauges: after-sale ticket states, ledger imbalance and notification lag.

use onsale_domain::sale::AfterSaleCounts;
use prometheus::{IntGauge, Registry, register_int_gauge_with_registry};

use super::{gauge, gauges, set_all};

#[derive(Clone, Debug, Default, PartialEq)]
pub struct AfterSaleTotals {
    tickets: [u64; 4],
    waiting: [u64; 3],
    imbalance: u64,
    outbox_lag_ms: u64,
}

pub struct AfterSaleMetrics {
    tickets: [IntGauge; 4],
    waiting: [IntGauge; 3],
    imbalance: IntGauge,
    outbox_lag: IntGauge,
}

impl AfterSaleTotals {
    pub fn add(&mut self, counts: &AfterSaleCounts) {
        let AfterSaleCounts { tally, imbalance, unusual, overdue_leases, set_aside, outbox_lag_ms } = *counts;
        let tickets = [tally.entered, tally.returned, tally.exchanged, tally.resold];
        // Suspicious orders, offline box offices whose final report is overdue, and notifications that failed
        // permanently.
        let waiting = [unusual, overdue_leases, set_aside];
        let tickets = self.tickets.iter_mut().zip(tickets);
        for (sum, count) in tickets.chain(self.waiting.iter_mut().zip(waiting)) {
            *sum += u64::from(count);
        }
        self.imbalance = self.imbalance.saturating_add(imbalance);
        self.outbox_lag_ms = self.outbox_lag_ms.max(outbox_lag_ms);
    }
}

impl AfterSaleMetrics {
    pub fn new(registry: &Registry) -> prometheus::Result<AfterSaleMetrics> {
        let help = "Tickets in sales this node leads, by after-sale state.";
        let tickets = gauges(registry, "onsale_office_tickets", help, &["state"])?;
        let help = "Items that need attention from staff, in sales this node leads.";
        let waiting = gauges(registry, "onsale_office_waiting", help, &["reason"])?;
        Ok(AfterSaleMetrics {
            tickets: ["entered", "returned", "exchanged", "resold"].map(|state| tickets.with_label_values(&[state])),
            waiting: ["unusual_order", "overdue_lease", "refused_letter"]
                .map(|kind| waiting.with_label_values(&[kind])),
            imbalance: register_int_gauge_with_registry!(
                "onsale_office_ledger_imbalance",
                "Ledger imbalance of the sales this node leads, in minor currency units. Always 0.",
                registry
            )?,
            outbox_lag: register_int_gauge_with_registry!(
                "onsale_office_post_behind_seconds",
                "Age of the oldest undelivered webhook or notification in sales this node leads, in seconds.",
                registry
            )?,
        })
    }

    pub fn update(&self, totals: &AfterSaleTotals) {
        set_all(&self.tickets, &totals.tickets);
        set_all(&self.waiting, &totals.waiting);
        self.imbalance.set(gauge(totals.imbalance));
        self.outbox_lag.set(gauge(totals.outbox_lag_ms / 1_000));
    }
}
