//! Accounts for a season ticket that is paid through a provider.
//!
//! There is a single payment, held by the first event. That event credits all of it to `Account::Clearing`, and each
//! event debits its own share from that account when it sells its part. Returned tickets lower their event's share. That
//! event reports what is left, and the first event makes the refund.
//!
//! If the whole payment is lost, through a dispute or a test-mode reset, the first event cancels the season ticket
//! without a vote.

use onsale_core::change::Change;
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::orders::{Charge, Payee, Payment};
use onsale_core::payment_reference::PaymentReference;
use onsale_core::seating::CheckedHold;

use crate::command::service::{CommandResult, success};
use crate::money::ledger::{Account, Cause};
use crate::orders::season_part::{Season, SeasonStatus, Share, Stage, Terms};
use crate::sale::Sale;
use crate::sale::after_sale::{Fund, FundSource};
use crate::sale::parts::OrderBook;

impl Sale {
    /// Rechecks the first event's hold once the payment has arrived. Returns the hold and the new season record.
    pub(crate) fn check_paid_season(
        &self,
        payment: &Payment,
        parts: &[(SaleId, i64)],
        reference: &PaymentReference,
    ) -> Option<(CheckedHold, Season)> {
        let (&(first, price), others) = parts.split_first()?;
        let (hold, partner) = (payment.hold, payment.partner);
        let held = self.check_pinnable(payment.order, hold, partner).ok()?;
        let season = Season {
            others: others.iter().map(|(event, _)| *event).collect(),
            share: Some(Share::new(first, price)),
            kept: parts.to_vec(),
            ..Season::unsold(Terms { first, partner, hold, payment: reference.clone() })
        };
        Some((held, season))
    }

    pub(super) fn post_sale_of_part(&mut self, order: OrderId, share: Share) {
        let fund = Fund { source: FundSource::Share { id: order }, amount: share.left };
        self.change_after_sale_record(order, |record| {
            record.funds = Vec::from_iter((fund.amount > 0).then_some(fund));
            record.at_partner.clear();
        });
        self.draft(Account::Clearing, fund.amount);
        self.draft_earnings(order);
        self.post(Cause::Sale, order);
    }

    /// Refunds, in the first event, all of an event's share but what is `left`.
    pub(crate) fn refund_share(&mut self, order: OrderId, event: SaleId, left: i64) {
        if let Some(mut season) = self.season(order).filter(|it| it.standing == SeasonStatus::Sold).cloned() {
            let amount = season.lower_share(event, left);
            // Refunds wait during a dispute. Track the other events' part, which a lost dispute has to account for.
            if season.is_disputed() && event != season.terms.first {
                let on_hold = &mut season.dispute.on_hold_for_others;
                *on_hold = on_hold.saturating_add(amount);
            }
            self.repay_season(order, &season, amount);
            self.put_season(order, season);
        }
    }

    /// Schedules a refund in the first event. `amount` must already have been deducted from the shares in `season`,
    /// which must not have been stored yet.
    pub(crate) fn repay_season(&mut self, order: OrderId, season: &Season, amount: i64) {
        if amount == 0 {
            return;
        }
        self.checks_passed = true;
        let lowered = self.season(order).into_iter().flat_map(|it| &it.kept).zip(&season.kept);
        let payees = Vec::from_iter(
            lowered.map(|(&(event, old), &(_, new))| (Payee::SeasonPart { event }, old.saturating_sub(new))),
        );
        self.note_payees(FundSource::Payment { order }, &payees);
        let is_over = season.kept.iter().all(|(_, share)| *share == 0);
        let now_ms = self.now_ms;
        self.change_payments_and_draft(order, |payments| payments.schedule_refund(order, amount, is_over, now_ms));
        self.draft(Account::Clearing, amount);
        self.post(Cause::Return, order);
    }

    pub(super) fn refund_all_shares(&mut self, order: OrderId, season: &mut Season) {
        let amount = season.take_shares();
        self.repay_season(order, season, amount);
    }

    /// Clears all shares after a lost dispute, and returns their total. The caller must post the ledger draft.
    pub(crate) fn write_off_season_shares(&mut self, order: OrderId) -> i64 {
        let Some(mut season) = self.season(order).cloned() else {
            return 0;
        };
        let amount = season.take_shares();
        self.draft(Account::Clearing, amount);
        self.put_season(order, season);
        amount
    }

    /// Cancels a charged-back season ticket, unless a round is in progress. Returns the seats released in this event.
    pub(crate) fn revoke_if_charged_back(&mut self, order: OrderId, changes: &mut Vec<Change>) -> CommandResult {
        let is_due = |season: &&Season| {
            season.standing == SeasonStatus::Sold
                && season.is_revocable()
                && self.order_book().is_charged_back(order, season)
        };
        let Some(season) = self.season(order).filter(is_due).cloned() else {
            return success();
        };
        // Start a cancellation round and commit it at once. The money is gone, so no event may refuse.
        let (round, commits) = (season.round.saturating_add(1), true);
        let mut season = season.pinned_for(round, self.now_ms);
        let seats = self.settle_part(order, &mut season, commits, changes)?;
        season.stage = Stage::Decided;
        self.put_season(order, season);
        Ok(seats)
    }
}

impl OrderBook<'_> {
    /// Returns whether a season ticket that this sale coordinates lost its payment to a dispute or an external refund.
    pub(crate) fn is_charged_back(self, order: OrderId, season: &Season) -> bool {
        let paying = self.payment(order).and_then(Payment::paying_charge);
        !season.kept.is_empty() && (season.is_refunded() || paying.is_some_and(Charge::is_lost))
    }
}
