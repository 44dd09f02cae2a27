//! `OfferRenewals`: keeps seats of a new season for the holders of the last one, and sets the deadline.
//!
//! It can be repeated. It skips seats that are taken or blocked, and a deadline in the past releases the kept seats.

use std::collections::BTreeSet;
use std::sync::Arc;

use onsale_core::bounds::TIME_MAX_MS;
use onsale_core::change::Change;
use onsale_core::price::TICKETS_MAX;
use onsale_core::rejection::Rejection;

use super::renewal::{BATCH_MAX, Offer, PURPOSE, Period};
use crate::command::service::{CommandResult, check_len, check_texts, success};
use crate::sale::Sale;
use crate::sale::after_sale::ROWS_MAX;

impl Sale {
    pub(crate) fn offer_renewals(
        &mut self,
        period: &Period,
        new: &[Offer],
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        let offers = &self.extensions.renewals.offers;
        check_texts([&period.previous])?;
        check_len(new.len(), BATCH_MAX)?;
        check_len(offers.all.len(), ROWS_MAX)?;
        for offer in new {
            check_len(offer.places.len(), TICKETS_MAX)?;
            check_texts(offer.places.iter().map(|(_, kind)| kind))?;
        }
        // Another secret would invalidate the codes that were sent.
        let is_other = offers.period.secret != period.secret;
        if is_other && self.extensions.renewals.due_ms.is_some() {
            return Err(Rejection::SeasonUnderWay);
        }

        self.checks_passed = true;
        if is_other {
            self.extensions.renewals.offers = Arc::default();
        }
        // A seat that has got a new holder since an earlier offer is no longer offered to the old one.
        let places = new.iter().flat_map(|it| &it.places).map(|(seat, _)| *seat);
        let offered = BTreeSet::from_iter(places.filter(|it| self.seating.is_seated(it.section)));
        let offers = self.renewal_offers_mut();
        offers.all.retain(|code, offer| {
            offer.places.retain(|(seat, _)| !offered.contains(seat));
            !offer.places.is_empty() || offers.holds.contains_key(code)
        });
        let mut seats = BTreeSet::new();
        for offer in new {
            let code = period.code(offer.order);
            if offer.places.is_empty() {
                self.withdraw_renewal(code, changes);
            } else if !self.is_renewed(code) {
                seats.extend(offer.places.iter().map(|(seat, _)| *seat));
                self.renewal_offers_mut().all.insert(code, offer.clone());
            }
        }
        seats.retain(|seat| self.is_seat_available(*seat));
        // Only an empty list is refused.
        let _none = self.block_seats_for(PURPOSE, &Vec::from_iter(seats), changes);
        let renewals = &mut self.extensions.renewals;
        Arc::make_mut(&mut renewals.offers).period = period.clone();
        renewals.due_ms = Some(period.until_ms.min(TIME_MAX_MS));
        self.count_kept_standing();
        self.end_renewals_if_due(changes);
        success()
    }

    /// Releases the seats of an offer, unless it has been accepted or its checkout has begun.
    fn withdraw_renewal(&mut self, code: u128, changes: &mut Vec<Change>) {
        let hold = self.extensions.renewals.offers.holds.get(&code).copied();
        if self.is_renewed(code) || hold.is_some_and(|id| self.seating.hold(id).is_some()) {
            return;
        }
        let offers = self.renewal_offers_mut();
        if let Some(hold) = offers.holds.remove(&code) {
            offers.orders.remove(&hold);
        }
        for (seat, _) in offers.all.remove(&code).map(|it| it.places).unwrap_or_default() {
            if self.seats().is_kept_for_renewal(seat) {
                // This is refused if staff have sold the seat.
                let _sold = self.unblock_seats(&[seat], changes);
            }
        }
    }
}
