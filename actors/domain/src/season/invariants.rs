//! The invariants of season tickets within one sale. A restore checks them too.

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
        for (order, season) in self.seasons.iter().flat_map(|known| known.all()) {
            if !self.stands_as_its_part(order, season) {
                let detail = format!("{order:?} {season:?}");
                claim("a season ticket stands as its part does", false, detail);
            }
            if season.is_pinned() && season.round == PURCHASE {
                pinned.push((season.terms.hold, season.terms.partner));
            }
            if !self.has_its_money(order, season) {
                let detail = format!("{order:?} {season:?}");
                claim("a season ticket's shares are its payment", false, detail);
            }
            led.extend(season.has_errand().then_some(order));
            followed.extend(season.is_followed().then_some(order));
        }
        for payment in self.all_payments().filter(|it| it.is_for_season()) {
            let is_shared = self
                .season(payment.order)
                .is_some_and(|it| !it.kept.is_empty());
            if payment.paying().is_some() && !is_shared {
                claim(
                    "a season ticket's payment has its shares",
                    false,
                    format!("{payment:?}"),
                );
            }
        }
        pinned.extend(self.desk().imports.pinned_holds());
        pinned.sort_unstable();
        let endless = self.holds().filter(|hold| hold.deadline_ms == PINNED_MS);
        let endless: Vec<_> = endless.map(|hold| (hold.id, hold.partner)).collect();
        claim(
            "a hold has no deadline exactly if one purchase has pinned it",
            endless == pinned,
            format!("{endless:?} {pinned:?}"),
        );
        claim(
            "rounds under way are listed",
            (self.seasons.iter()).all(|known| known.led == led && known.followed == followed),
            format!("{led:?} {followed:?}"),
        );
    }

    fn has_its_money(&self, order: OrderId, season: &Season) -> bool {
        let Some(share) = season.share else {
            return season.kept.is_empty();
        };
        let funds = || sum(self.funds(order).iter().map(|fund| fund.amount));
        let kept = sum(season.kept.iter().map(|(_, kept)| *kept));
        let is_claimed = season.standing == Standing::Sold || season.is_pinned();
        (0..=share.reported).contains(&share.left)
            && (season.standing != Standing::Sold
                || share.left == funds().saturating_add(self.kept(order)))
            && (is_claimed || kept == 0)
            && (!season.is_first() || self.payment(order).map(Payment::left) == Some(kept))
    }

    fn stands_as_its_part(&self, order: OrderId, season: &Season) -> bool {
        let bill = self.orders.bill(order);
        let is_its_own = bill.is_some_and(|bill| {
            (bill.hold, bill.partner) == (season.terms.hold, season.terms.partner)
        });
        let fits = match (season.standing, season.stage) {
            (Standing::Unsold, Stage::Pinned { deadline_ms, .. }) => {
                bill.is_none() && season.round == PURCHASE && deadline_ms < PINNED_MS
            }
            (Standing::Unsold, _) => season.round == PURCHASE,
            (_, Stage::Pinned { .. }) if season.round == PURCHASE => false,
            (Standing::Sold, _) => is_its_own,
            // A trial forgets its orders, and may use their ids again.
            (Standing::Cancelled, _) => self.trials() > 0 || !self.is_paid(order),
        };
        fits && (season.is_first() || season.stage != Stage::Decided)
    }
}
