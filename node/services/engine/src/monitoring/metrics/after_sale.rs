//! The gauges of all offices of the sales that a node leads: tickets after their sale, books, post.

use domain::sale::AfterSaleCounts;
use prometheus::{IntGauge, Registry, register_int_gauge_with_registry};

use super::{gauge, gauges, set_all};

#[derive(Clone, Debug, Default, PartialEq)]
pub struct OfficeTotals {
    tickets: [u64; 4],
    waiting: [u64; 3],
    imbalance: u64,
    post_behind_ms: u64,
}

pub struct OfficeMetrics {
    tickets: [IntGauge; 4],
    waiting: [IntGauge; 3],
    imbalance: IntGauge,
    post_behind: IntGauge,
}

impl OfficeTotals {
    pub fn add(&mut self, counts: &AfterSaleCounts) {
        let AfterSaleCounts {
            tally,
            imbalance,
            unusual,
            overdue_leases,
            set_aside,
            post_behind_ms,
        } = *counts;
        let tickets = self.tickets.iter_mut().zip([
            tally.entered,
            tally.returned,
            tally.exchanged,
            tally.resold,
        ]);
        for (sum, count) in
            tickets.chain(
                self.waiting
                    .iter_mut()
                    .zip([unusual, overdue_leases, set_aside]),
            )
        {
            *sum += u64::from(count);
        }
        self.imbalance = self.imbalance.saturating_add(imbalance);
        self.post_behind_ms = self.post_behind_ms.max(post_behind_ms);
    }
}

impl OfficeMetrics {
    pub fn new(registry: &Registry) -> prometheus::Result<OfficeMetrics> {
        let help = "Tickets in sales this node leads, by after-sale state.";
        let tickets = gauges(registry, "onsale_office_tickets", help, &["state"])?;
        let help = "Items that need attention from staff, in sales this node leads.";
        let waiting = gauges(registry, "onsale_office_waiting", help, &["reason"])?;
        Ok(OfficeMetrics {
            tickets: ["entered", "returned", "exchanged", "resold"]
                .map(|state| tickets.with_label_values(&[state])),
            waiting: ["unusual_order", "overdue_lease", "refused_letter"]
                .map(|kind| waiting.with_label_values(&[kind])),
            imbalance: register_int_gauge_with_registry!(
                "onsale_office_ledger_imbalance",
                "Ledger imbalance of the sales this node leads, in minor currency units. \
                 Always 0.",
                registry
            )?,
            post_behind: register_int_gauge_with_registry!(
                "onsale_office_post_behind_seconds",
                "Age of the oldest undelivered webhook or notification in sales this node \
                 leads, in seconds.",
                registry
            )?,
        })
    }

    pub fn tell(&self, totals: &OfficeTotals) {
        set_all(&self.tickets, &totals.tickets);
        set_all(&self.waiting, &totals.waiting);
        self.imbalance.set(gauge(totals.imbalance));
        self.post_behind.set(gauge(totals.post_behind_ms / 1_000));
    }
}
