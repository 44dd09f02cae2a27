//! Keeps standing places for renewals. They cannot be blocked like seats, so other holds must leave enough of them.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::features::Feature;
use crate::hold_request::HoldLine;
use crate::rejection::Rejection;
use crate::sale::Sale;

impl Sale {
    /// Returns how many of a section's available places only a renewal can take.
    pub fn kept_standing(&self, section: u16) -> u32 {
        self.extensions.renewals.kept_standing.get(&section).copied().unwrap_or(0)
    }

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

    /// Refuses lines that would take places that are kept.
    #[inline]
    pub(crate) fn check_kept_standing(&self, lines: &[HoldLine]) -> Result<(), Rejection> {
        let renewals = &self.extensions.renewals;
        let Some(next_deadline_ms) = renewals.due_ms else {
            return Ok(());
        };
        for (section, kept) in renewals.kept_standing.iter() {
            let quantities = lines.iter().filter_map(|line| match line {
                HoldLine::General { section: wanted, quantity } if wanted == section => Some(u32::from(*quantity)),
                _ => None,
            });
            let available = self.available_places(*section);
            let free = available.saturating_sub(*kept);
            if quantities.fold(0, u32::saturating_add) > free {
                return Err(Rejection::SoldOut { free, held: available.min(*kept), next_deadline_ms });
            }
        }
        Ok(())
    }
}
