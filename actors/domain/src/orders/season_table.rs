//! Stores a sale's season-ticket records by order ID, and indexes those with a two-phase commit in progress.
//!
//! Records are never removed, because the record of an aborted purchase is needed to reject a late `PinSeason`. Their
//! order is therefore the same on every replica and after a restore.
//!
//! The first event of a season ticket coordinates each *round* of two-phase commit; see `season_part`.

use std::collections::BTreeSet;
use std::ops::Bound::{Excluded, Unbounded};

use onsale_core::collections::{IdTable, Slab};
use onsale_core::ids::OrderId;
use onsale_core::rejection::Rejection;

use super::season_part::{Season, SeasonStatus, Stage};
use crate::sale::Sale;
use crate::sale::after_sale::ROWS_MAX;
use crate::sale::parts::Commitments;

#[derive(Clone, Debug)]
pub(crate) struct Seasons {
    rows: IdTable<Season>,
    /// Index of the orders for which this sale has a message to send (see `Season::has_step`).
    pub(crate) with_step: BTreeSet<OrderId>,
    /// Index of the orders in a round that another sale coordinates.
    pub(crate) awaiting_coordinator: BTreeSet<OrderId>,
}

impl Seasons {
    pub(crate) fn get(&self, order: OrderId) -> Option<&Season> {
        self.rows.get(order.0)
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = (OrderId, &Season)> {
        self.rows.entries().map(|(id, row)| (OrderId(id), row))
    }

    pub(crate) fn slab(&self) -> Slab<Season> {
        self.rows.slab()
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.with_step.is_empty() && self.awaiting_coordinator.is_empty()
    }

    pub(crate) fn put(&mut self, order: OrderId, season: Season) {
        for (orders, is_listed) in
            [(&mut self.with_step, season.has_step()), (&mut self.awaiting_coordinator, season.awaits_coordinator())]
        {
            if is_listed {
                orders.insert(order);
            } else {
                orders.remove(&order);
            }
        }
        match self.rows.get_mut(order.0) {
            Some(it) => *it = season,
            None => self.rows.insert(order.0, season),
        }
    }
}

impl Season {
    /// Returns whether this event has a message for the other events: the next step of a round that it coordinates, a
    /// refund that it has not reported, or a dispute status that it has not announced.
    pub(crate) fn has_step(&self) -> bool {
        self.is_coordinator() && !self.is_idle()
            || self.unreported().is_some()
            || self.dispute.announced < self.dispute.status
    }

    pub(crate) fn awaits_coordinator(&self) -> bool {
        !self.is_coordinator() && !self.is_idle()
    }
}

impl Sale {
    /// Returns whether this sale's leader has a step to run.
    #[inline]
    pub fn has_seasons_due(&self) -> bool {
        self.seasons.iter().any(|it| !it.with_step.is_empty())
    }

    /// Adds or replaces the record of a season ticket.
    pub(crate) fn put_season(&mut self, order: OrderId, season: Season) {
        self.checks_passed = true;
        self.seasons_or_new().put(order, season);
    }

    /// Keeps the table allocated during an import, and otherwise drops it if it is empty. Commands are checked against
    /// pinned holds only while the table exists, and an import pins holds too.
    pub(crate) fn guard_import(&mut self) {
        if self.after_sale_header().imports.current.is_some() {
            self.seasons_or_new();
        } else {
            self.seasons.take_if(|it| it.all().next().is_none());
        }
    }

    pub(crate) fn seasons_or_new(&mut self) -> &mut Seasons {
        self.seasons.get_or_insert_with(|| {
            Box::new(Seasons {
                rows: IdTable::new(self.hash_seed),
                with_step: BTreeSet::new(),
                awaiting_coordinator: BTreeSet::new(),
            })
        })
    }

    /// Marks sold season tickets as cancelled after a test-mode reset. No round may be in progress.
    pub(crate) fn forget_season_orders(&mut self) {
        let all = self.seasons.iter().flat_map(|it| it.all());
        let sold = all.filter(|(_, season)| season.standing == SeasonStatus::Sold);
        let sold: Vec<_> = sold.map(|(id, season)| (id, season.clone())).collect();
        for (order, mut season) in sold {
            (season.standing, season.refusal) = (SeasonStatus::Cancelled, None);
            if let Some(share) = &mut season.share {
                share.left = 0;
            }
            // The reset refunded the whole payment, so the other events' parts must be cancelled too.
            if !season.kept.is_empty() {
                season.take_shares();
                (season.round, season.stage) = (season.round.saturating_add(1), Stage::Decided);
            }
            self.put_season(order, season);
        }
    }

    pub fn seasons_due(&self, last: OrderId) -> impl Iterator<Item = OrderId> {
        self.commitments().seasons_due(last)
    }

    pub fn season(&self, order: OrderId) -> Option<&Season> {
        self.commitments().season(order)
    }
}

impl<'a> Commitments<'a> {
    pub(crate) fn check_season_capacity(self) -> Result<(), Rejection> {
        let rows = self.seasons.map_or(0, |it| it.rows.len());
        if rows >= ROWS_MAX {
            return Err(Rejection::TooMuchToKeep { max: ROWS_MAX as u32 });
        }
        Ok(())
    }

    /// Returns the orders with a step to run, starting after `last` and wrapping around.
    pub(crate) fn seasons_due(self, last: OrderId) -> impl Iterator<Item = OrderId> {
        self.seasons.into_iter().flat_map(move |seasons| {
            let later = seasons.with_step.range((Excluded(last), Unbounded));
            later.chain(seasons.with_step.range(..=last)).copied()
        })
    }

    pub(crate) fn season(self, order: OrderId) -> Option<&'a Season> {
        self.seasons?.get(order)
    }
}
