//! `ReopenSale`: resets a sale in test mode. It deletes all orders, makes their seats available and opens the sale.
//! Holds stay. Only the emitted changes list the seats, because there may be too many runs for the response.

use onsale_core::change::{Change, Fact, SeatState};
use onsale_core::features::Feature;
use onsale_core::ids::OrderId;
use onsale_core::orders::Payments;
use onsale_core::outcome::{Done, SeatRuns};
use onsale_core::rejection::{Phase, Rejection};

use crate::money::ledger::Cause;
use crate::sale::Sale;
use crate::sale::after_sale::{AfterSale, AfterSaleHeader, AfterSaleState};

impl Sale {
    pub(crate) fn reopen_sale(&mut self, changes: &mut Vec<Change>) -> Result<Done, Rejection> {
        if !self.seating.rules().test_mode {
            return Err(Rejection::OnlyInTestMode);
        }
        self.check_no_import()?;
        if self.phase == Phase::Announced {
            return Err(Rejection::PhaseForbids { phase: self.phase });
        }
        self.checks_passed = true;
        self.orders.clear(&self.seating, self.now_ms);
        if self.has(Feature::OrderFeed) {
            self.orders.start_feed_epoch();
        }
        self.ticket_codes.clear();
        self.extensions.kept_numbers = Default::default();
        self.extensions.public_numbers = Default::default();
        self.extensions.keeps_calendar_ids = false;
        self.extensions.memberships = self.memberships().and_then(|it| it.without_orders());
        self.extensions.corrections = Default::default();
        self.extensions.invoices = Default::default();
        self.clear_waitlist();
        self.reset_gift_cards();
        self.extensions.moved = Default::default();
        self.recheck_add_ons();
        self.extensions.checkout_terms = Default::default();
        self.extensions.exchange_requests = Default::default();
        self.extensions.erased_buyers = None;
        self.forget_season_orders();
        self.clear_season_cards();
        self.extensions.saved_passes = None;
        self.forget_imported_orders();
        self.clear_renewals(changes);
        self.reset_purchases();
        self.reset_plan();
        if self.has_after_sale {
            self.reopen_after_sale();
        }
        if self.has(Feature::OccupiedPlaces) {
            self.release_occupied(changes);
        }
        let runs = self.seating.release_all_sold();
        self.emit_seats(&runs, SeatState::Sold, SeatState::Free, changes);
        if self.phase != Phase::Open {
            self.set_phase(Phase::Open, changes);
        }
        let seats = runs.iter().map(|run| u32::from(run.count)).fold(0, u32::saturating_add);
        self.emit(changes, Fact::SaleReopened { seats });
        Ok(self.done(0, SeatRuns::default()))
    }

    /// Resets the after-sale state except for settings and imports. The new ledger opens with the providers' balances.
    fn reopen_after_sale(&mut self) {
        // Imports are kept because other events may still query their outcome.
        let AfterSaleHeader { mut policies, schedule, imports, default_email, room_options, .. } =
            core::mem::take(&mut self.after_sale.header);
        let header = AfterSaleHeader { schedule, imports, default_email, room_options, ..AfterSaleHeader::default() };
        // Keep the ledger's numbering of custodians. Otherwise the loop below would number them in the order in
        // which it happens to visit the payments.
        let state =
            AfterSaleState { header, custodians: self.ledger().custodians().to_vec(), ..AfterSaleState::default() };
        *self.after_sale = AfterSale::new(self.hash_seed, state);
        self.sync_positions();
        if let Some((_, policy)) = policies.pop() {
            self.put_policy(policy);
        }
        // Payments outlive the reset, so carry their balances over, and charge the difference to the organiser.
        for payment in self.orders.payments().into_iter().flat_map(Payments::all) {
            self.after_sale.ledger.draft_charges(payment, &payment.charges, 1);
        }
        self.after_sale.ledger.draft_loss();
        self.reset_holders();
        self.post(Cause::Opening, OrderId(0));
    }
}
