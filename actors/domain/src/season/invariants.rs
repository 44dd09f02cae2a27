//! Checks that a sale's season-ticket records agree with its orders, holds and payments. Restores run these checks too.

use std::collections::BTreeSet;

use super::{PINNED_MS, PURCHASE, Season, Stage, Standing};
use crate::ids::OrderId;
use crate::orders::Payment;
use crate::price::sum;
use crate::sale::Sale;
use crate::violation::Claim;

impl Sale {
    pub(crate) fn check_seasons(&self, claim: &mut Claim<'_>) {
        let (mut pinned, mut led, mut followed) = (Vec::new(), BTreeSet::new(), BTreeSet::new());
        for (order, season) in self.seasons.iter().flat_map(|it| it.all()) {
            if !self.status_matches_order(order, season) {
                let detail = format!("{order:?} {season:?}");
                claim("a season ticket stands as its part does", false, detail);
            }
            if season.is_pinned() && season.round == PURCHASE {
                pinned.push((season.terms.hold, season.terms.partner));
            }
            if !self.shares_match_payment(order, season) {
                let detail = format!("{order:?} {season:?}");
                claim("a season ticket's shares are its payment", false, detail);
            }
            led.extend(season.has_step().then_some(order));
            followed.extend(season.is_followed().then_some(order));
        }
        for payment in self.all_payments().filter(|it| it.is_for_season()) {
            let is_shared = self
                .season(payment.order)
                .is_some_and(|it| !it.kept.is_empty());
            if payment.paying().is_some() && !is_shared {
                let detail = format!("{payment:?}");
                claim("a season ticket's payment has its shares", false, detail);
            }
        }
        pinned.extend(self.after_sale_header().imports.pinned_holds());
        pinned.sort_unstable();
        let without_deadline = self.holds().filter(|hold| hold.deadline_ms == PINNED_MS);
        let without_deadline: Vec<_> = without_deadline
            .map(|hold| (hold.id, hold.partner))
            .collect();
        claim(
            "a hold has no deadline exactly if one purchase has pinned it",
            without_deadline == pinned,
            format!("{without_deadline:?} {pinned:?}"),
        );
        claim(
            "rounds under way are listed",
            (self.seasons.iter()).all(|it| it.led == led && it.followed == followed),
            format!("{led:?} {followed:?}"),
        );
    }

    fn shares_match_payment(&self, order: OrderId, season: &Season) -> bool {
        let Some(share) = season.share else {
            return season.kept.is_empty();
        };
        let funds = || sum(self.funds(order).iter().map(|fund| fund.amount));
        let unrefunded = sum(season.kept.iter().map(|(_, unrefunded)| *unrefunded));
        let is_claimed = season.standing == Standing::Sold || season.is_pinned();
        (0..=share.reported).contains(&share.left)
            && (season.standing != Standing::Sold
                || share.left == funds().saturating_add(self.kept(order)))
            && (is_claimed || unrefunded == 0)
            && (!season.is_first() || self.payment(order).map(Payment::left) == Some(unrefunded))
    }

    fn status_matches_order(&self, order: OrderId, season: &Season) -> bool {
        let bill = self.orders.get(order);
        let is_same_order = bill.is_some_and(|bill| {
            (bill.hold, bill.partner) == (season.terms.hold, season.terms.partner)
        });
        let fits = match (season.standing, season.stage) {
            (Standing::Unsold, Stage::Pinned { deadline_ms, .. }) => {
                bill.is_none() && season.round == PURCHASE && deadline_ms < PINNED_MS
            }
            (Standing::Unsold, _) => season.round == PURCHASE,
            (_, Stage::Pinned { .. }) if season.round == PURCHASE => false,
            (Standing::Sold, _) => is_same_order,
            // A test-mode reset deletes the orders, so their IDs may be reused.
            (Standing::Cancelled, _) => self.reset_count() > 0 || !self.is_paid(order),
        };
        fits && (season.is_first() || season.stage != Stage::Decided)
    }
}
