//! The two-phase commit that buys or cancels a season ticket in all of its events. Each event has one *part* of the
//! ticket, which it *pins* (locks) to prepare, and *settles* after the decision.
//!
//! Every step looks at the event's record first. An earlier release, a reinstatement, or a transaction that the first
//! event has lost may already have pinned or settled the part.

use onsale_core::change::Change;
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::orders::{ChargeName, Money};
use onsale_core::outcome::SeatRun;
use onsale_core::rejection::Rejection;
use onsale_core::seating::CheckedHold;
use onsale_core::stored;

use super::LostPart;
use crate::command::Work;
use crate::command::work::{Context, Part};
use crate::orders::season_part::{DisputeStatus, PURCHASE_ROUND, Season, SeasonStatus, Share, Stage, Terms};
use crate::orders::till::{Purpose, Tender};
use crate::protocol::{Finding, Plan, Protocol, Refusal, Status, Transaction};
use crate::sale::Sale;
use crate::sale::after_sale::ReversalReason;
use crate::sale::parts::OrderBook;

pub(super) const SUBJECT: &str = "season ticket";

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Round {
    pub order: OrderId,
    pub number: u32,
    pub terms: Terms,
    pub goal: Goal,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Goal {
    Buy {
        purchase: Box<Purchase>,
    },
    Cancel,
    /// Cancels without a vote, because the payment is gone.
    Revoke {
        status: DisputeStatus,
    },
    /// Takes the parts back under their refund tiers.
    Return,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Purchase {
    pub seats: Vec<SeatRun>,
    /// `None` if the partner has collected the money.
    pub charge: Option<(ChargeName, Money)>,
    /// Each event's share of the charge, or of what the clerk has taken.
    pub shares: Vec<(SaleId, i64)>,
    /// Set if a clerk has taken the money.
    pub tender: Option<Tender>,
}

/// How a clerk was paid, and how much for each event.
type CounterShares<'a> = (&'a Tender, &'a [(SaleId, i64)]);

stored!(Round: order number terms goal);
stored!(Goal: 1 Buy { purchase }, 2 Cancel, 3 Revoke { status }, 4 Return);
stored!(Purchase: seats charge shares tender);

impl Sale {
    /// Begins the transaction for the first event's current round. If that is decided already, so is the transaction.
    pub(crate) fn begin_round(
        &mut self,
        order: OrderId,
        counter: Option<CounterShares<'_>>,
        changes: &mut Vec<Change>,
    ) {
        let Some(season) = self.season(order).cloned() else { return };
        self.share_season_key(order);
        let round = Round {
            order,
            number: season.round,
            terms: season.terms.clone(),
            goal: self.order_book().round_goal(order, &season, counter),
        };
        let plan =
            Plan { coordinator: season.terms.first, participants: season.others, work: Work::Season(Box::new(round)) };
        let id = self.begin_transaction(plan, changes);
        if season.stage == Stage::Decided
            && let Some(record) = self.protocol().transaction(id).cloned()
        {
            let aborted = season.refusal.map(|refusal| Status::Aborted { refusal });
            self.raise_status(id, record, aborted.unwrap_or(Status::Committed), changes);
        }
    }
}

impl OrderBook<'_> {
    fn round_goal(self, order: OrderId, season: &Season, counter: Option<CounterShares<'_>>) -> Goal {
        let placed = self.order(order);
        if season.round != PURCHASE_ROUND {
            // A test-mode reset refunds the payment and deletes the order.
            let is_unpaid = self.is_charged_back(order, season) || placed.is_none();
            let status = season.dispute.status;
            return if is_unpaid && season.standing == SeasonStatus::Cancelled {
                Goal::Revoke { status }
            } else if season.is_return && season.standing == SeasonStatus::Sold {
                Goal::Return
            } else {
                Goal::Cancel
            };
        }
        let sold = placed.map(|it| it.seats.as_slice().to_vec());
        let held = self.seating.hold(season.terms.hold).map(|it| it.seats.as_slice().to_vec());
        let charge = self.payment(order).and_then(|payment| {
            let charge = payment.paying_charge()?;
            let (provider, reference) = (payment.provider_of(charge), charge.reference.clone());
            Some((ChargeName { provider, reference }, charge.money))
        });
        let purchase = Box::new(Purchase {
            seats: sold.or(held).unwrap_or_default(),
            charge,
            shares: counter.map_or_else(|| season.kept.clone(), |(_, shares)| shares.to_vec()),
            tender: counter.map(|(tender, _)| tender.clone()),
        });
        Goal::Buy { purchase }
    }
}

impl Protocol {
    /// Returns the order and the number of each round that has an open transaction here.
    pub(crate) fn open_rounds(&self) -> impl Iterator<Item = (OrderId, u32)> {
        self.open.values().filter_map(Round::of).map(|round| (round.order, round.number))
    }
}

impl Part for Round {
    fn name(&self) -> &'static str {
        SUBJECT
    }

    fn orders(&self, plan: &Plan) -> Vec<(SaleId, OrderId)> {
        core::iter::once(&plan.coordinator).chain(&plan.participants).map(|event| (*event, self.order)).collect()
    }

    fn prepare(&self, sale: &mut Sale, cx: &mut Context<'_>) -> Result<(), Rejection> {
        self.pin(sale, cx).inspect_err(|_| self.record_refusal(sale))
    }

    fn check_commit(&self, sale: &Sale, cx: &Context<'_>) -> Result<(), Rejection> {
        match self.pinned(sale) {
            Some(season) => sale.order_book().check_round_paid(self.order, season),
            None if self.is_applied(sale, cx) => Ok(()),
            None => Err(Rejection::SeasonTimedOut),
        }
    }

    fn commit(&self, sale: &mut Sale, cx: &mut Context<'_>) {
        // Only a restore can have removed the pin.
        if let Err(why) = self.carry_out(sale, cx) {
            sale.report_discrepancy(SUBJECT, self.orders(cx.plan), Finding::Lost { why });
        } else if self.is_purchase()
            && !cx.is_coordinator()
            && cx.id.serial.issued_at_ms() < sale.protocol().serial.epoch
        {
            // The resolver has started since, and may have missed a return that was lost with the decision.
            sale.send_share(self.order);
        }
    }

    fn abort(&self, sale: &mut Sale, cx: &mut Context<'_>, refusal: Refusal) {
        // A first event that has lost its transaction begins another for the same round. The last to abort unpins.
        let round = (self.order, self.number);
        if !cx.is_coordinator() && sale.extensions.protocol.open_rounds().filter(|it| *it == round).count() > 1 {
            return;
        }
        // If the hold is missing, there is nothing to release.
        let _missing = self.settle(sale, cx, Some(refusal));
    }

    fn finish(&self, sale: &mut Sale, cx: &mut Context<'_>) {
        // After a loss of data, a committed round can reuse the number of an aborted one. It must still be sent.
        let record = sale.protocol().transaction(cx.id);
        let is_aborted = record.is_some_and(|it| matches!(it.status, Status::Aborted { .. }));
        if self.record(sale).is_some_and(|it| it.refusal.is_some() || !is_aborted) {
            let _seats = sale.finish_round(self.order, self.number, cx.changes);
        }
    }

    fn is_applied(&self, sale: &Sale, _cx: &Context<'_>) -> bool {
        self.record(sale).is_some_and(|season| {
            if self.is_purchase() {
                season.standing != SeasonStatus::Unsold
            } else if self.goal == Goal::Return && season.standing == SeasonStatus::Sold {
                season.is_returned() && season.round >= self.number && !sale.is_paid(self.order)
            } else {
                season.standing == SeasonStatus::Cancelled && season.round >= self.number
            }
        })
    }

    fn redo(&self, sale: &mut Sale, cx: &mut Context<'_>) -> Result<(), Rejection> {
        let result = self.carry_out(sale, cx);
        sale.share_season_key(self.order);
        if self.is_purchase() && !cx.is_coordinator() {
            match result {
                // The first event may have refunded a return that was lost with the part.
                Ok(()) => sale.send_share(self.order),
                Err(_) => self.record_refusal(sale),
            }
        }
        result
    }

    fn is_reversed_by(&self, _why: Rejection) -> bool {
        self.is_purchase()
    }

    fn undo(&self, sale: &mut Sale, cx: &mut Context<'_>, _refusal: Refusal) -> bool {
        let is_sold = |it: &&Season| self.is_purchase() && it.standing == SeasonStatus::Sold;
        if let Some(mut season) = self.record(sale).filter(is_sold).cloned() {
            sale.cancel_part(self.order, &mut season, ReversalReason::Imposed, cx.changes);
            sale.refund_all_shares(self.order, &mut season);
            sale.put_season(self.order, season);
        }
        if let Some((tender, _)) = self.counter_sale() {
            sale.owe_lost_parts(self.order, tender);
        }
        self.is_purchase()
    }

    fn write_off(&self, sale: &mut Sale, cx: &Context<'_>) {
        if let Some((tender, shares)) = self.counter_sale()
            && let Some(&(event, price)) = shares.iter().find(|(event, price)| *event == cx.actor && *price > 0)
        {
            let others = Vec::from_iter(shares.iter().map(|(other, _)| *other).filter(|other| *other != event));
            sale.pass_on_lost_part(LostPart { order: self.order, event, price, tender: tender.clone() }, &others);
        }
    }
}

impl Round {
    pub fn of(transaction: &Transaction) -> Option<&Round> {
        if let Work::Season(round) = &transaction.plan.work { Some(round) } else { None }
    }

    fn counter_sale(&self) -> Option<CounterShares<'_>> {
        let Goal::Buy { purchase } = &self.goal else {
            return None;
        };
        Some((purchase.tender.as_ref()?, purchase.shares.as_slice()))
    }

    fn is_purchase(&self) -> bool {
        self.number == PURCHASE_ROUND
    }

    /// Returns the event's record, unless the order ID belongs to another season ticket.
    fn record<'a>(&self, sale: &'a Sale) -> Option<&'a Season> {
        sale.season(self.order).filter(|it| it.terms == self.terms)
    }

    fn pinned<'a>(&self, sale: &'a Sale) -> Option<&'a Season> {
        self.record(sale).filter(|it| it.is_pinned() && it.round == self.number)
    }

    fn pin(&self, sale: &mut Sale, cx: &mut Context<'_>) -> Result<(), Rejection> {
        let order = self.order;
        match (&self.goal, self.record(sale)) {
            (Goal::Revoke { .. }, _) => Ok(()),
            _ if self.pinned(sale).is_some() => Ok(()),
            (_, Some(season)) if season.is_pinned() => Err(Rejection::SeasonUnderWay),
            (Goal::Buy { purchase }, None) => {
                let held = sale.check_season_hold(order, self.terms.hold, self.terms.partner)?;
                self.pin_hold(sale, cx, purchase, held)
            }
            (Goal::Buy { .. }, Some(season)) if season.standing == SeasonStatus::Sold => Ok(()),
            (Goal::Buy { .. }, Some(_)) => Err(Rejection::SeasonTimedOut),
            (Goal::Cancel, Some(season)) if season.standing != SeasonStatus::Unsold => {
                sale.pin_order(order, season.clone(), self.number)
            }
            (Goal::Return, Some(season)) if season.standing != SeasonStatus::Unsold => {
                sale.pin_return(order, season.clone(), self.number)
            }
            (Goal::Cancel | Goal::Return, _) => Err(Rejection::UnknownOrder),
        }
    }

    fn pin_hold(
        &self,
        sale: &mut Sale,
        cx: &mut Context<'_>,
        purchase: &Purchase,
        held: CheckedHold,
    ) -> Result<(), Rejection> {
        let share = purchase.shares.iter().find(|(event, _)| *event == cx.actor);
        let paid = share.zip(purchase.charge.as_ref()).map(|(&(_, amount), &(_, money))| Money { amount, ..money });
        sale.pricing().check_same_hold(&held, &purchase.seats, paid)?;

        let mut season = Season::unsold(self.terms.clone());
        season.share = paid.map(|paid| Share::new(cx.actor, paid.amount));
        if cx.is_coordinator() {
            season.others.clone_from(&cx.plan.participants);
        }
        sale.pin_hold(held, self.order, season, cx.changes);
        Ok(())
    }

    /// Records that this event has refused the round, so that a late attempt at it cannot pin the part.
    fn record_refusal(&self, sale: &mut Sale) {
        let is_idle = |it: &&Season| it.is_idle() && it.standing != SeasonStatus::Unsold;
        if let Some(mut season) = self.record(sale).filter(is_idle).cloned() {
            season.round = season.round.max(self.number);
            sale.put_season(self.order, season);
        } else if sale.season(self.order).is_none() && sale.commitments().check_season_capacity().is_ok() {
            sale.put_season(self.order, Season::unsold(self.terms.clone()));
        }
    }

    /// Commits the part, whether it is pinned or not.
    fn carry_out(&self, sale: &mut Sale, cx: &mut Context<'_>) -> Result<(), Rejection> {
        // A first event that has lost the provider's notice must not refund what the buyer already has back.
        let is_paid = |it: &Season| it.kept.iter().any(|(_, share)| *share > 0);
        if matches!(self.goal, Goal::Revoke { .. }) && self.record(sale).is_some_and(is_paid) {
            return Err(Rejection::OrderDisputed);
        }
        if self.pinned(sale).is_none() && !self.is_applied(sale, cx) {
            match &self.goal {
                Goal::Buy { purchase } => self.pin_again(sale, cx, purchase)?,
                Goal::Cancel | Goal::Revoke { .. } | Goal::Return => return self.force_cancellation(sale, cx),
            }
        }
        let Some(season) = self.pinned(sale) else {
            return Ok(());
        };
        sale.order_book().check_round_paid(self.order, season)?;
        let mut commit = |sale: &mut Sale| self.settle(sale, cx, None);
        if let Goal::Buy { purchase } = &self.goal
            && let Some(tender) = &purchase.tender
        {
            sale.with_till_entries(tender, Purpose::Sale, &[self.order], commit)?;
        } else {
            commit(sale)?;
        }
        sale.apply_cards(self.order);
        Ok(())
    }

    /// Commits or aborts the part, if this round has pinned it.
    fn settle(&self, sale: &mut Sale, cx: &mut Context<'_>, refusal: Option<Refusal>) -> Result<(), Rejection> {
        let Some(mut season) = self.pinned(sale).cloned() else {
            return Ok(());
        };
        if cx.is_coordinator() {
            sale.decide_round(self.order, self.number, refusal, cx.changes)?;
            // This precedes the decision, because the reason for a cancellation depends on it.
            sale.announce_dispute(self.order);
        } else {
            sale.settle_part(self.order, &mut season, refusal.is_none(), cx.changes)?;
            season.stage = Stage::Settled;
            sale.put_season(self.order, season);
        }
        Ok(())
    }

    /// Pins the hold of a purchase that another event has committed. The buyer has paid in time, so the sale need not
    /// be open. A lost hold cannot be replaced, because only this event knew its ticket types and discounts.
    fn pin_again(&self, sale: &mut Sale, cx: &mut Context<'_>, purchase: &Purchase) -> Result<(), Rejection> {
        let (order, hold, partner) = (self.order, self.terms.hold, self.terms.partner);
        if cx.is_coordinator()
            && let Some((name, money)) = &purchase.charge
        {
            // The charge is a fact. It pins the hold, or else it is there to be refunded.
            sale.record_charge(order, name, *money, true, cx.changes)?;
            return self.pinned(sale).map(|_| ()).ok_or(Rejection::HoldExpired);
        }
        // Its cancellation can arrive first, if that was still queued when the data was lost.
        let committed = sale.protocol().closed.values().filter(|it| it.status == Status::Committed);
        let is_cancelled =
            committed.filter_map(Round::of).any(|it| it.order == order && it.terms == self.terms && !it.is_purchase());
        if is_cancelled {
            return Err(Rejection::OrderCancelled);
        }
        if sale.season(order) != self.record(sale) {
            return Err(Rejection::OrderIdInUse);
        }
        sale.after_sale.header.check_not_cancelled()?;
        let held = sale.seating.check_hold(hold, partner)?;
        sale.check_unpinned_checkout(hold, order, partner)?;
        sale.orders.check_no_open_payment(hold)?;
        let _free = sale.orders.check_new(order)?;
        sale.commitments().check_season_capacity()?;
        self.pin_hold(sale, cx, purchase, held)
    }

    /// Cancels a part that this round has not pinned, whatever the event's policy says.
    fn force_cancellation(&self, sale: &mut Sale, cx: &mut Context<'_>) -> Result<(), Rejection> {
        let order = self.order;
        let mut season = self.record(sale).ok_or(Rejection::UnknownOrder)?.clone();
        // A cancellation proves that the purchase was committed.
        if season.round == PURCHASE_ROUND {
            let commits = true;
            sale.settle_part(order, &mut season, commits, cx.changes)?;
        }
        if season.standing == SeasonStatus::Unsold {
            return Err(Rejection::UnknownOrder);
        }
        let reason = match self.goal {
            Goal::Revoke { status: DisputeStatus::Refunded } => ReversalReason::Imposed,
            Goal::Revoke { .. } => ReversalReason::Dispute,
            Goal::Buy { .. } | Goal::Cancel | Goal::Return => ReversalReason::Requested,
        };
        season.is_return = self.goal == Goal::Return && season.standing == SeasonStatus::Sold;
        if season.is_return {
            sale.return_part(order, &mut season, sale.now_ms, cx.changes);
        } else {
            if season.standing == SeasonStatus::Sold {
                sale.cancel_part(order, &mut season, reason, cx.changes);
            }
            sale.refund_all_shares(order, &mut season);
        }
        season.round = season.round.max(self.number);
        (season.stage, season.refusal) = (Stage::Settled, None);
        sale.put_season(order, season);
        Ok(())
    }
}
