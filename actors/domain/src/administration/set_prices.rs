//! `SetPrices`: sets the price list for future holds. Existing holds and orders keep their prices.
//!
//! Setting the current list again creates no new version, so the command is safe to repeat.

use std::sync::Arc;

use onsale_core::features::Feature;
use onsale_core::orders::PriceList;
use onsale_core::outcome::{Done, SeatRuns};
use onsale_core::rejection::Rejection;
use onsale_core::venue::Venue;

use crate::sale::Sale;

impl Sale {
    /// Checks that a list can be set for a venue. Returns whether it fits without dropping or abridging old versions.
    pub(crate) fn check_price_list(&self, list: &PriceList, venue: &Venue) -> Result<bool, Rejection> {
        let (categories, sections) = (venue.categories(), venue.sections.len());
        if !list.list.is_sound() || list.list.prices.len() < categories || !list.list.fits_sections(sections) {
            return Err(Rejection::PricesInvalid);
        }
        if self.orders.is_current_list(list) {
            return Ok(true);
        }
        if self.donation_terms().is_some() && !list.list.suits_donations() {
            return Err(Rejection::PricesInvalid);
        }
        if !list.list.suits_gift_cards() {
            self.stored_value().check_not_gift_cards()?;
        }
        let prices = self.orders.prices().filter(|prices| {
            prices.are_used()
                || !self.after_sale.transfers.is_empty()
                || !self.after_sale.vouchers.is_empty()
                || self.stored_value().gift_entries().next().is_some()
        });
        if let Some(current) = prices.and_then(|prices| prices.list(prices.version())) {
            // Earnings in two currencies cannot be added up.
            let currency = |list: &PriceList| (list.list.currency.clone(), list.list.decimals);
            if currency(current) != currency(list) {
                return Err(Rejection::AnotherCurrency);
            }
        }
        // If the stored versions take too much memory, unused ones are dropped, and old ones are *abridged* to the
        // parts that existing holds and orders need.
        let abridges = self.has(Feature::AbridgedPriceLists);
        let prices = self.orders.prices();
        let has_room =
            self.orders.has_room_for(list) && prices.is_none_or(|prices| !abridges || prices.fits_unabridged(list));
        if !has_room && !self.orders.can_make_room_for(list, abridges) {
            return Err(Rejection::TooManyPriceLists);
        }
        Ok(has_room)
    }

    pub(crate) fn set_prices(&mut self, list: &Arc<PriceList>) -> Result<Done, Rejection> {
        let has_room = self.check_price_list(list, &self.venue)?;
        if self.orders.is_current_list(list) {
            return Ok(self.done(0, SeatRuns::default()));
        }

        self.checks_passed = true;
        self.has_after_sale = true;
        if !has_room {
            self.orders.drop_unused_lists(&self.seating);
            if self.has(Feature::AbridgedPriceLists)
                && let Some(prices) = self.orders.prices_mut()
            {
                prices.abridge_for(list);
            }
        }
        self.orders.put_prices(list, &self.seating);
        self.index_entry();
        Ok(self.done(0, SeatRuns::default()))
    }
}
