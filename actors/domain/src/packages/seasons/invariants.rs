//! Checks that a sale's season-ticket records agree with its orders, holds and payments. Restores run these checks too.
//!
//! A purchase or cancellation is a *round* of two-phase commit, which *pins* (locks) the part in each event.

use std::collections::BTreeSet;

use onsale_core::bounds::PINNED_MS;
use onsale_core::ids::OrderId;
use onsale_core::orders::Payment;
use onsale_core::price::sum;
use onsale_core::violation::InvariantReporter;

use crate::orders::season_part::{PURCHASE_ROUND, Season, SeasonStatus, Stage};
use crate::sale::Sale;
use crate::sale::parts::OrderBook;

impl Sale {
    pub(crate) fn check_seasons(&self, report: &mut InvariantReporter<'_>) {
        let (mut pinned_holds, mut with_step, mut awaiting_coordinator) =
            (Vec::new(), BTreeSet::new(), BTreeSet::new());
        for (order, season) in self.seasons.iter().flat_map(|it| it.all()) {
            let detail = || format!("{order:?} {season:?}");
            if !self.order_book().status_matches_order(order, season) {
                report("a season ticket's status matches its order", false, detail());
            }
            if season.is_pinned() && season.round == PURCHASE_ROUND {
                pinned_holds.push((season.terms.hold, season.terms.partner));
            }
            if !self.shares_match_payment(order, season) {
                report("season shares add up to the payment", false, detail());
            }
            with_step.extend(season.has_step().then_some(order));
            awaiting_coordinator.extend(season.awaits_coordinator().then_some(order));
        }
        for payment in self.order_book().all_payments().filter(|it| it.spans_events()) {
            // `kept` lists each event's unrefunded share of the payment, and is set only in the first event.
            let has_shares = self.season(payment.order).is_some_and(|it| !it.kept.is_empty())
                || self.purchase(payment.order).is_some();
            if payment.paying_charge().is_some() && !has_shares {
                report("a season payment is divided into shares", false, format!("{payment:?}"));
            }
        }
        // Imports and exchanges pin holds too. A pinned hold's deadline is `PINNED_MS`, which never arrives.
        pinned_holds.extend(self.holds_of_imports_and_exchanges());
        pinned_holds.extend(self.commitments().basket_holds());
        pinned_holds.sort_unstable();
        let without_deadline = self.holds().filter(|hold| hold.deadline_ms == PINNED_MS);
        let without_deadline: Vec<_> = without_deadline.map(|hold| (hold.id, hold.partner)).collect();
        report(
            "a hold has no deadline exactly if one purchase has pinned it",
            without_deadline == pinned_holds,
            format!("{without_deadline:?} {pinned_holds:?}"),
        );
        report(
            "the indexes of unfinished season tickets match the records",
            self.seasons.iter().all(|it| it.with_step == with_step && it.awaiting_coordinator == awaiting_coordinator),
            format!("{with_step:?} {awaiting_coordinator:?}"),
        );
    }

    fn shares_match_payment(&self, order: OrderId, season: &Season) -> bool {
        let Some(share) = season.share else {
            // The partner collected the money, so there is no provider payment to share.
            return season.kept.is_empty();
        };
        let funds = || sum(self.funds(order).iter().map(|fund| fund.amount));
        let unrefunded = sum(season.kept.iter().map(|(_, unrefunded)| *unrefunded));
        let is_sold_or_pending = season.standing == SeasonStatus::Sold || season.is_pinned();
        // This event's share only falls, so it never exceeds the amount last reported to the first event.
        (0..=share.reported).contains(&share.left)
            // While sold, the share is the money for the current tickets plus the money retained from returns.
            && (season.standing != SeasonStatus::Sold
                || share.left == funds().saturating_add(self.retained_amount(order)))
            // A cancellation or an aborted purchase refunds every share.
            && (is_sold_or_pending || unrefunded == 0)
            // The first event holds the payment, whose unrefunded amount is the sum of the shares.
            && (!season.is_coordinator() || self.payment(order).map(Payment::refundable) == Some(unrefunded))
    }

    /// Loads the records from a snapshot. Returns whether they are consistent with the sale's holds and orders.
    pub(crate) fn restore_seasons(&mut self, rows: Vec<(OrderId, Season)>) -> bool {
        for (order, season) in rows {
            if self.season(order).is_some() {
                return false;
            }
            self.seasons_or_new().put(order, season);
        }
        self.guard_import();
        let mut is_valid = true;
        self.check_seasons(&mut |_, is_satisfied, _| is_valid &= is_satisfied);
        is_valid
    }
}

impl OrderBook<'_> {
    fn status_matches_order(self, order: OrderId, season: &Season) -> bool {
        let record = self.orders.get(order);
        let is_same_order =
            record.is_some_and(|record| (record.hold, record.partner) == (season.terms.hold, season.terms.partner));
        let is_consistent = match (season.standing, season.stage) {
            // A pending purchase has no order yet, and remembers the hold's real deadline in case it is aborted.
            (SeasonStatus::Unsold, Stage::Pinned { deadline_ms, .. }) => {
                record.is_none() && season.round == PURCHASE_ROUND && deadline_ms < PINNED_MS
            }
            (SeasonStatus::Unsold, _) => season.round == PURCHASE_ROUND,
            // A purchase cannot be pending once the season ticket was sold.
            (_, Stage::Pinned { .. }) if season.round == PURCHASE_ROUND => false,
            (SeasonStatus::Sold, _) => is_same_order,
            // A test-mode reset deletes the orders, so their IDs may be reused.
            (SeasonStatus::Cancelled, _) => self.reset_count() > 0 || !self.is_paid(order),
        };
        // Only the coordinator has the stage `Decided`, in which it waits for acknowledgements.
        is_consistent && (season.is_coordinator() || season.stage != Stage::Decided)
    }
}
