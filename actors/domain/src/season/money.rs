//! The money of a season ticket that is paid through a provider.
//!
//! There is one payment, and the first event has it. That event credits all of it to `Account::Seasons`, and each event
//! debits its own share there when it sells its part. Tickets that go back lower their event's share; its leader reports
//! that (`RefundShare`), and the first event makes the refund.
//!
//! If the payment is gone as a whole, by a lost dispute or a trial that begins again, the first event decides a cancellation
//! without asking the others.

use super::{Season, Stage, Standing, Terms};
use crate::after_sale::{Fund, Source};
use crate::change::Change;
use crate::ids::{OrderId, SaleId};
use crate::ledger::{Account, Cause};
use crate::orders::{Charge, Payment};
use crate::outcome::SeatRuns;
use crate::payment_reference::PaymentReference;
use crate::price::sum;
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::seating::Earmark;

/// One event's share of the payment, in minor units.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Share {
    /// The event itself: a sale does not know its own id.
    pub event: SaleId,
    /// The money that pays for the tickets that the part still has.
    pub left: i64,
    /// The least `left` that the first event is known to have heard of.
    pub reported: i64,
}

stored!(Share: event left reported);

impl Share {
    pub(crate) fn whole(event: SaleId, amount: i64) -> Share {
        Share {
            event,
            left: amount,
            reported: amount,
        }
    }
}

impl Season {
    /// Returns this event's share, if the first event has yet to hear that some of it goes back.
    pub fn unreported(&self) -> Option<Share> {
        self.share.filter(|share| share.left < share.reported)
    }

    /// Returns whether a cancellation may begin without a pin.
    pub(crate) fn is_revocable(&self) -> bool {
        self.share.is_some() && self.standing != Standing::Unsold && self.is_at_rest()
    }

    /// Lowers what is kept for one event to `left`, and returns by how much.
    pub(crate) fn lower_kept(&mut self, event: SaleId, left: i64) -> i64 {
        let found = self.kept.iter_mut().find(|(known, _)| *known == event);
        found.map_or(0, |(_, kept)| {
            let lower = left.max(0).min(*kept);
            core::mem::replace(kept, lower).saturating_sub(lower)
        })
    }

    /// Keeps nothing for any event, and returns what was kept.
    pub(crate) fn take_kept(&mut self) -> i64 {
        sum(self.kept.iter_mut().map(|(_, kept)| core::mem::take(kept)))
    }
}

impl Sale {
    /// Checks the first event's hold again when the money has come. Returns it with the record of the purchase.
    pub(crate) fn check_paid_season(
        &self,
        payment: &Payment,
        parts: &[(SaleId, i64)],
        reference: &PaymentReference,
    ) -> Option<(Earmark, Season)> {
        let (&(first, price), others) = parts.split_first()?;
        let (hold, partner) = (payment.hold, payment.partner);
        let held = self.check_pinnable(payment.order, hold, partner).ok()?;
        let season = Season {
            others: others.iter().map(|(event, _)| *event).collect(),
            share: Some(Share::whole(first, price)),
            kept: parts.to_vec(),
            ..Season::unsold(Terms {
                first,
                partner,
                hold,
                payment: reference.clone(),
            })
        };
        Some((held, season))
    }

    /// Posts the sale of this event's part.
    pub(super) fn post_share(&mut self, order: OrderId, share: Share) {
        let fund = Fund {
            source: Source::Season { order },
            amount: share.left,
        };
        self.change_case(order, |case| {
            case.funds = Vec::from_iter((fund.amount > 0).then_some(fund));
            case.at_partner.clear();
        });
        self.draft(Account::Seasons, fund.amount);
        self.draft_earnings(order);
        self.post(Cause::Sale, order);
    }

    /// Gives money of this event's part back to the first event. The caller posts.
    pub(crate) fn return_share(&mut self, order: OrderId, amount: i64) {
        self.draft(Account::Seasons, amount.saturating_neg());
        self.change_share(order, |share| {
            share.left = share.left.saturating_sub(amount);
        });
    }

    pub(crate) fn change_share(&mut self, order: OrderId, change: impl FnOnce(&mut Share)) {
        if let Some(mut season) = self.season(order).cloned()
            && let Some(share) = &mut season.share
        {
            change(share);
            self.put_season(order, season);
        }
    }

    /// Promises the buyer money that `season` has stopped keeping, in the first event.
    pub(crate) fn repay_season(&mut self, order: OrderId, season: &Season, amount: i64) {
        if amount == 0 {
            return;
        }
        self.changing = true;
        let is_over = season.kept.iter().all(|(_, kept)| *kept == 0);
        let now_ms = self.now_ms;
        self.with_cash(order, |orders| {
            if let Ok(payments) = orders.payments_mut() {
                payments.owe(order, amount, is_over, now_ms);
            }
        });
        self.draft(Account::Seasons, amount);
        self.post(Cause::Return, order);
    }

    /// Notes that a lost dispute has taken all shares, and returns their sum. The caller posts.
    pub(crate) fn lose_season_money(&mut self, order: OrderId) -> i64 {
        let Some(mut season) = self.season(order).cloned() else {
            return 0;
        };
        let amount = season.take_kept();
        self.draft(Account::Seasons, amount);
        self.put_season(order, season);
        amount
    }

    /// Returns whether a lost dispute or an outside refund has taken the payment of a season ticket that this sale decides.
    pub(crate) fn is_charged_back(&self, order: OrderId, season: &Season) -> bool {
        let paying = self.payment(order).and_then(Payment::paying);
        !season.kept.is_empty() && (season.is_refunded() || paying.is_some_and(Charge::is_lost))
    }

    /// Cancels such a season ticket, once no other round is under way. Returns the seats that are free here.
    pub(crate) fn revoke_if_charged_back(
        &mut self,
        order: OrderId,
        changes: &mut Vec<Change>,
    ) -> Result<SeatRuns, Rejection> {
        let is_due = |season: &&Season| {
            season.standing == Standing::Sold
                && season.is_revocable()
                && self.is_charged_back(order, season)
        };
        let Some(season) = self.season(order).filter(is_due).cloned() else {
            return Ok(SeatRuns::default());
        };
        let round = season.round.saturating_add(1);
        let mut season = season.pinned_for(round, self.now_ms);
        let seats = self.settle_part((order, &mut season), true, changes)?;
        season.stage = Stage::Decided;
        self.put_season(order, season);
        Ok(seats)
    }
}
