//! Takes money back out of an order. Every refund, exchange and chargeback is such a *reversal*.

use onsale_core::ids::{OrderId, PartnerId};
use onsale_core::orders::{Charge, Payee};

use crate::money::ledger::{Account, Cause, PostedShares, Shares};
use crate::money::order_money::merge;
use crate::money::postings::withdraw_funds;
use crate::orders::outbox::OutboxTopic;
use crate::orders::purchase::SourceKind;
use crate::sale::Sale;
use crate::sale::after_sale::{Fund, FundSource, OrderMoney, Premium, Reversal, ReversalReason};

/// A reversal in progress. Call `Sale::begin_reversal` before the order changes, and `Sale::reverse` to finish.
#[must_use]
pub(crate) struct PendingReversal {
    order: OrderId,
    pub(crate) money: OrderMoney,
    /// The money that pays for the order's current tickets, by source.
    pub(crate) funds: Vec<Fund>,
    pub(crate) record: Reversal,
    posted_before: PostedShares,
    repaid: Vec<Fund>,
    repaid_premium: i64,
}

/// Each `repay_` method refunds up to `max`, and returns the part of `max` that it could not cover.
impl PendingReversal {
    pub(crate) fn repay_funds(&mut self, max: i64) -> i64 {
        let drawn = withdraw_funds(&mut self.funds, max);
        self.repay(drawn, max)
    }

    /// Repays money for tickets that stay valid.
    pub(crate) fn repay_as_goodwill(&mut self, max: i64) -> i64 {
        let shortfall = self.repay_funds(max);
        let repaid = max.saturating_sub(shortfall);
        self.money.goodwill = self.money.goodwill.saturating_add(repaid);
        shortfall
    }

    pub(crate) fn repay_source_as_goodwill(&mut self, max: i64, source: FundSource) -> i64 {
        let Some(at) = self.funds.iter().rposition(|fund| fund.source == source) else {
            return max;
        };
        // Refunds draw on the last fund first, so set the later ones aside meanwhile.
        let later = self.funds.split_off(at.saturating_add(1));
        let part = max.min(self.funds.last().map_or(0, |fund| fund.amount));
        self.repay_as_goodwill(part);
        self.funds.extend(later);
        max.saturating_sub(part)
    }

    pub(crate) fn repay_retained(&mut self, max: i64, filter: impl Fn(FundSource) -> bool) -> i64 {
        let money = &mut self.money;
        let mut matching = money.kept.extract_if(.., |fund| filter(fund.source)).collect();
        let drawn = withdraw_funds(&mut matching, max);
        money.kept.extend(matching);
        money.posted_for_kept = money.posted_for_kept.portion(Fund::total(&money.kept));
        self.repay(drawn, max)
    }

    pub(crate) fn repay_premium(&mut self, max: i64) -> i64 {
        let Some(Premium { fund, .. }) = self.money.premium.as_mut().filter(|_| max > 0) else {
            return max;
        };
        let drawn = withdraw_funds(&mut vec![*fund], max);
        self.repaid_premium = Fund::total(&drawn);
        fund.amount = fund.amount.saturating_sub(self.repaid_premium);
        self.repay(drawn, max)
    }

    fn repay(&mut self, drawn: Vec<Fund>, max: i64) -> i64 {
        let shortfall = max.saturating_sub(Fund::total(&drawn));
        merge(&mut self.repaid, drawn);
        shortfall
    }

    /// Sets aside funds that no longer pay for a ticket but are not refunded, such as a cancellation fee.
    pub(crate) fn retain(&mut self, shares: &Shares) {
        let retained = withdraw_funds(&mut self.funds, shares.total());
        merge(&mut self.money.kept, retained);
        self.money.posted_for_kept = self.money.posted_for_kept.plus(&shares.posted());
    }
}

impl Sale {
    pub(crate) fn begin_reversal(&mut self, order: OrderId, reason: ReversalReason) -> PendingReversal {
        self.mark_for_invoicing(order);
        let money = self.money_of(order);
        PendingReversal {
            order,
            posted_before: money.posted.plus(&money.posted_for_kept),
            money,
            funds: self.funds(order),
            record: Reversal { at_ms: self.now_ms, reason, ..Reversal::default() },
            repaid: Vec::new(),
            repaid_premium: 0,
        }
    }

    /// Refunds the money, drafts the ledger entry and notifies the buyer. The caller must post the draft.
    pub(crate) fn reverse(&mut self, pending: PendingReversal) {
        let PendingReversal { order, mut money, funds, mut record, posted_before, repaid, repaid_premium } = pending;
        // A reversal that removes no tickets changes the order only if it repays money.
        if record.tickets == 0 {
            if repaid.is_empty() {
                return;
            }
            self.mark_order_changed(order);
        }
        self.checks_passed = true;
        self.change_after_sale_record(order, |after_sale| after_sale.funds = funds);
        money.posted = self.earned_shares(order);
        // If 100 were posted, the remaining tickets earn 50 and a fee of 5 is retained, 45 are debited.
        let reversed = posted_before.minus(&money.posted).minus(&money.posted_for_kept);
        self.draft_debits(&reversed);
        // A refunded premium comes out of the reseller's profit.
        if let Some(Premium { seller, .. }) = money.premium.filter(|_| repaid_premium > 0) {
            self.draft(Account::ResaleProfit, repaid_premium);
            self.change_after_sale_record(seller, |it| it.profit = it.profit.saturating_sub(repaid_premium));
            self.mark_order_changed(seller);
        }
        let partner = self.orders.get(order).map_or(PartnerId(0), |it| it.partner);
        for fund in repaid {
            self.record_repayment(order, fund, &mut record);
            self.note_payees(fund.source, &[(Payee::Order { order }, fund.amount)]);
            self.repay_order(order, partner, fund);
        }
        // A shop that requests a refund pays the buyer as part of that call. The refund stays owed if the seller is the
        // in-house counter (partner 0), another system or counter collected the money, or it was not requested.
        if partner == PartnerId(0)
            || self.is_imported(order)
            || record.by_partner <= self.order_book().collected_by_other_counters(order)
            || !record.reason.is_requested()
        {
            money.unpaid = money.unpaid.saturating_add(record.by_partner);
        }
        self.change_after_sale_record(order, |it| it.returned = it.returned.saturating_add(record.amount()));
        self.cap_season_refunds(order);
        if record.tickets > 0 && self.is_event_cancelled() {
            self.reclaim_exchange_fees(order);
        }
        let number = money.reversals.len() as u32;
        money.reversals.reserve_exact(1);
        money.reversals.push(record);
        self.edit_orders().put_money(order, money);
        self.edit_orders().feed_refund(order, number);
        self.notify(order, OutboxTopic::Reversed { number });
    }

    pub(crate) fn record_repayment(&mut self, order: OrderId, Fund { source, amount }: Fund, record: &mut Reversal) {
        let total = match source {
            FundSource::Partner if record.reason == ReversalReason::Unsold => {
                // The box office never collected this money.
                record.uncollected = record.uncollected.saturating_add(amount);
                return self.change_after_sale_record(order, |after_sale| {
                    if let Some((_, collected)) = after_sale.at_partner.first_mut() {
                        *collected = collected.saturating_sub(amount);
                    }
                });
            }
            FundSource::Partner => {
                self.change_after_sale_record(order, |it| it.at_partner.push((record.at_ms, amount.saturating_neg())));
                &mut record.by_partner
            }
            FundSource::Voucher { key } => {
                self.after_sale.voucher_labels.update(key, |label| label.order = Some(order));
                &mut record.to_voucher
            }
            _ if self.source_kind(source) == SourceKind::Voucher => &mut record.to_voucher,
            FundSource::Share { .. }
                if record.reason == ReversalReason::Dispute && self.extensions.purchases.borrowed(source).is_none() =>
            {
                &mut record.disputed
            }
            _ if self.order_book().has_lost_dispute(source) => &mut record.disputed,
            FundSource::Payment { .. } | FundSource::Share { .. } => {
                // The refund waits for the dispute to end, except for what was already refunded outside Onsale.
                if self.commitments().has_open_dispute(source) {
                    let paid = self.order_book().charge_of(source).map_or(0, Charge::advance);
                    record.on_hold = record.on_hold.saturating_add(amount.saturating_sub(paid).max(0));
                }
                &mut record.to_provider
            }
        };
        *total = total.saturating_add(amount);
    }

    pub(crate) fn refund_retained(&mut self, order: OrderId, max: i64, reason: ReversalReason) {
        let mut pending = self.begin_reversal(order, reason);
        pending.repay_retained(max, |source| {
            reason == ReversalReason::Dispute || !self.order_book().has_lost_dispute(source)
        });
        self.reverse(pending);
        self.post(Cause::Return, order);
    }

    /// Reports a change of an order's money in the order feed and the outbox.
    pub(crate) fn announce_payment_change(&mut self, order: OrderId) {
        self.mark_order_changed(order);
        self.notify(order, OutboxTopic::PaymentChanged);
    }
}
