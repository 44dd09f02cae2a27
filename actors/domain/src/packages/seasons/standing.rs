//! Counts the standing places that are kept for renewals. They cannot be blocked like seats, so `event::kept_standing`
//! makes other holds leave enough of them.

use std::collections::BTreeMap;
use std::sync::Arc;

use onsale_core::features::Feature;

use crate::sale::Sale;

impl Sale {
    /// Counts the standing places of the offers that have not been accepted.
    pub(crate) fn count_kept_standing(&mut self) {
        if !self.has(Feature::KeptStandingPlaces) {
            return;
        }
        let (offers, mut kept) = (&self.extensions.renewals.offers, BTreeMap::<u16, u32>::new());
        let is_accepted = |code| offers.holds.get(code).and_then(|hold| *offers.orders.get(hold)?).is_some();
        for (code, offer) in &offers.all {
            let mut standing = offer.places.iter().filter(|(seat, _)| !self.seating.is_seated(seat.section)).peekable();
            if standing.peek().is_some() && !is_accepted(code) {
                for (seat, _) in standing {
                    let count = kept.entry(seat.section).or_default();
                    *count = count.saturating_add(1);
                }
            }
        }
        self.extensions.renewals.kept_standing = Arc::new(kept);
    }
}
