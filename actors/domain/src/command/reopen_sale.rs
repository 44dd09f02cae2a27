//! `ReopenSale`, for trials: what is sold is free again, orders are forgotten, the sale is open.
//! Holds stay as they are. The outcome names no seats, because they may be many thousand runs; the
//! changes do.

use crate::after_sale::{AfterSale, AfterSaleState};
use crate::change::{Change, Fact, SeatState};
use crate::features::Feature;
use crate::ids::OrderId;
use crate::ledger::Cause;
use crate::orders::Payments;
use crate::outcome::{Done, SeatRuns};
use crate::rejection::{Phase, Rejection};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn reopen_sale(&mut self, changes: &mut Vec<Change>) -> Result<Done, Rejection> {
        if !self.seating.rules().test_mode {
            return Err(Rejection::OnlyInTestMode);
        }
        self.check_no_import()?;
        if self.phase == Phase::Announced {
            return Err(Rejection::PhaseForbids { phase: self.phase });
        }
        self.changing = true;
        self.orders.clear(&self.seating, self.now_ms);
        if self.has(Feature::OrderFeed) {
            self.orders.begin_trial();
        }
        self.ticket_codes.clear();
        self.forget_season_orders();
        if self.is_served {
            self.reopen_after_sale();
        }
        if self.has(Feature::OccupiedPlaces) {
            self.release_occupied(changes);
        }
        let runs = self.seating.give_all_back();
        self.tell_seats(&runs, SeatState::Sold, SeatState::Free, changes);
        if self.phase != Phase::Open {
            self.set_phase(Phase::Open, changes);
        }
        let seats = runs.iter().map(|run| u32::from(run.count));
        let seats = seats.fold(0, u32::saturating_add);
        self.emit(changes, Fact::SaleReopened { seats });
        Ok(self.done(0, SeatRuns::default()))
    }

    /// Keeps only the policy and the schedule. The new books open with the money that providers still have or owe.
    fn reopen_after_sale(&mut self) {
        let policy = self.after_sale.desk.policies.pop();
        let schedule = self.desk().schedule;
        // Other events may still ask how an import ended.
        let imports = self.desk().imports.clone();
        let default_email = self.desk().default_email.clone();
        let room_options = self.desk().room_options.clone();
        // Providers keep their numbers, so the sequence of the payments does not matter.
        let providers = self.books().providers().to_vec();
        *self.after_sale = AfterSale::new(
            self.hash_seed,
            AfterSaleState {
                providers,
                ..AfterSaleState::default()
            },
        );
        self.after_sale.desk.schedule = schedule;
        self.after_sale.desk.imports = imports;
        self.after_sale.desk.default_email = default_email;
        self.after_sale.desk.room_options = room_options;
        self.sync_positions();
        if let Some((_, policy)) = policy {
            self.put_policy(policy);
        }
        for payment in self.orders.payments().into_iter().flat_map(Payments::all) {
            self.after_sale.ledger.draft_cash(payment, 1);
        }
        self.after_sale.ledger.draft_loss();
        self.post(Cause::Opening, OrderId(0));
    }
}
