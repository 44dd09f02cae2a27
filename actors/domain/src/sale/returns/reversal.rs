//! The one way by which money leaves an order, from log level 3 on.
//!
//! The order records what is posted for it. A reversal debits all of that except the shares of the money that stays, so
//! an order without money has nothing left on any account.

use crate::after_sale::{Fund, OrderMoney, OutboxTopic, Premium, Reversal, ReversalReason, Source};
use crate::features::Feature;
use crate::ids::{OrderId, PartnerId};
use crate::ledger::{Account, Cause, Posted, Shares};
use crate::orders::{Charge, Payment};
use crate::price::{Price, part_of};
use crate::sale::Sale;
use crate::sale::postings::draw;

/// A reversal under way. Begin it before the order changes, and end it with `Sale::reverse`.
#[must_use]
pub(crate) struct Reversing {
    order: OrderId,
    pub(super) money: OrderMoney,
    pub(super) funds: Vec<Fund>,
    pub(super) record: Reversal,
    posted_before: Posted,
    repaid: Vec<Fund>,
    of_premium: i64,
}

/// Each `repay_` method sends back at most `most`, and returns the part of `most` that it could not cover.
impl Reversing {
    pub(super) fn repay_funds(&mut self, most: i64) -> i64 {
        let drawn = draw(&mut self.funds, most);
        self.repay(drawn, most)
    }

    /// Repays money for tickets that stay valid.
    pub(crate) fn repay_as_goodwill(&mut self, most: i64) -> i64 {
        let left = self.repay_funds(most);
        self.money.goodwill = self
            .money
            .goodwill
            .saturating_add(most.saturating_sub(left));
        left
    }

    /// Works like `repay_as_goodwill` with the money of one source.
    pub(crate) fn repay_source_as_goodwill(&mut self, most: i64, source: Source) -> i64 {
        let Some(at) = self.funds.iter().rposition(|fund| fund.source == source) else {
            return most;
        };
        let later = self.funds.split_off(at.saturating_add(1));
        let part = most.min(self.funds.last().map_or(0, |fund| fund.amount));
        self.repay_as_goodwill(part);
        self.funds.extend(later);
        most.saturating_sub(part)
    }

    pub(crate) fn repay_kept(&mut self, most: i64, is_meant: impl Fn(Source) -> bool) -> i64 {
        let money = &mut self.money;
        let mut meant = money
            .kept
            .extract_if(.., |fund| is_meant(fund.source))
            .collect();
        let drawn = draw(&mut meant, most);
        money.kept.extend(meant);
        money.posted_for_kept = money.posted_for_kept.portion(Fund::total(&money.kept));
        self.repay(drawn, most)
    }

    pub(crate) fn repay_premium(&mut self, most: i64) -> i64 {
        let Some(Premium { fund, .. }) = self.money.premium.as_mut().filter(|_| most > 0) else {
            return most;
        };
        let drawn = draw(&mut vec![*fund], most);
        self.of_premium = Fund::total(&drawn);
        fund.amount = fund.amount.saturating_sub(self.of_premium);
        self.repay(drawn, most)
    }

    fn repay(&mut self, drawn: Vec<Fund>, most: i64) -> i64 {
        let left = most.saturating_sub(Fund::total(&drawn));
        merge(&mut self.repaid, drawn);
        left
    }

    /// Sets funds aside that pay for no ticket any more.
    pub(super) fn keep(&mut self, shares: &Shares) {
        merge(&mut self.money.kept, draw(&mut self.funds, shares.total()));
        self.money.posted_for_kept = self.money.posted_for_kept.plus(&shares.posted());
    }
}

fn merge(funds: &mut Vec<Fund>, more: Vec<Fund>) {
    for fund in more {
        match funds.iter_mut().find(|known| known.source == fund.source) {
            Some(known) => known.amount = known.amount.saturating_add(fund.amount),
            None => funds.push(fund),
        }
    }
}

impl Sale {
    /// Returns an order's reversals since log level 3, oldest first.
    pub fn reversals(&self, order: OrderId) -> &[Reversal] {
        self.recorded_money(order)
            .map_or(&[], |money| &money.reversals)
    }

    /// Marks an order's latest reversal as a resale.
    pub(crate) fn note_resale(&mut self, seller: OrderId, profit: i64) {
        self.change_case(seller, |case| {
            if let Some(last) = case.money.as_mut().and_then(|it| it.reversals.last_mut()) {
                last.resale_profit = Some(profit);
            }
        });
    }

    /// Returns the money that was kept for tickets that have left an order.
    pub fn kept(&self, order: OrderId) -> i64 {
        if !self.has_money_history(order) {
            return 0;
        }
        Fund::total(&self.money_of(order).kept)
    }

    /// Returns what the buyer of a resold ticket paid above face value and has not got back.
    pub fn premium(&self, order: OrderId) -> i64 {
        let premium = match self.recorded_money(order) {
            Some(money) => money.premium,
            None => self.unrecorded_premium(order),
        };
        let premium = premium.filter(|premium| !self.is_lost(premium.fund.source));
        premium.map_or(0, |premium| premium.fund.amount)
    }

    /// Returns where the premium for an order's valid tickets came from. After goodwill, it may be all that pays for them.
    pub(crate) fn premium_source(&self, order: OrderId) -> Option<Source> {
        let Fund { source, amount } = self.recorded_money(order)?.premium?.fund;
        (amount > 0 && self.is_paid(order)).then_some(source)
    }

    pub(crate) fn recorded_money(&self, order: OrderId) -> Option<&OrderMoney> {
        self.case(order)?.money.as_deref()
    }

    pub(crate) fn money_of(&self, order: OrderId) -> OrderMoney {
        let recorded = self.recorded_money(order).cloned();
        recorded.unwrap_or_else(|| self.unrecorded_money(order))
    }

    /// Returns whether anything but the shares of its price may be posted for an order.
    pub(crate) fn has_money_history(&self, order: OrderId) -> bool {
        self.case(order).is_some_and(|case| {
            case.money.is_some() || !case.gone.is_empty() || !self.is_paid(order)
        })
    }

    pub(crate) fn put_money(&mut self, order: OrderId, money: OrderMoney) {
        if money.unpaid > 0 {
            self.after_sale.unpaid.insert(order);
        } else {
            self.after_sale.unpaid.remove(&order);
        }
        self.change_case(order, |case| case.money = Some(Box::new(money)));
    }

    /// Computes the money of an order that has no `OrderMoney` yet.
    fn unrecorded_money(&self, order: OrderId) -> OrderMoney {
        let mut money = OrderMoney {
            posted: self.earned(order),
            premium: self.unrecorded_premium(order),
            first_discount: self.discount(order),
            ..OrderMoney::default()
        };
        self.recover_level_2_money(order, &mut money);
        money
    }

    /// Records what the buyer of a new order paid to a seller above face value.
    pub(crate) fn note_premium(&mut self, order: OrderId, seller: OrderId, amount: i64) {
        if self.has(Feature::ResalePremiums) && amount > 0 {
            let source = self
                .payment(order)
                .map_or(Source::Partner, |_| Source::Payment { order });
            let mut money = self.money_of(order);
            money.premium = Some(Premium {
                seller,
                fund: Fund { source, amount },
            });
            self.put_money(order, money);
        }
    }

    /// Returns the charge behind a fund, if this event has it.
    pub(crate) fn charge_of(&self, source: Source) -> Option<&Charge> {
        match source {
            Source::Payment { order } | Source::Season { order } => {
                self.payment(order).and_then(Payment::paying)
            }
            Source::Partner | Source::Voucher { .. } => None,
        }
    }

    /// Returns whether a lost dispute prevents refunds to a source.
    pub(crate) fn is_lost(&self, source: Source) -> bool {
        self.charge_of(source).is_some_and(Charge::is_lost)
    }

    /// Splits the `funds` that pay for tickets at a price.
    pub(crate) fn net_shares(
        &self,
        order: OrderId,
        price: &Price,
        funds: i64,
        sections: &[u16],
    ) -> Option<Shares> {
        let channel = self.seating.sold(self.orders.bill(order)?.sold)?.channel;
        let list = &self.orders.prices()?.list(price.version)?.list;
        let shares = self.shares(order, &list.reduced_to(price, funds, channel), sections)?;
        if shares.total() == funds {
            return Some(shares);
        }
        let fees = part_of(shares.fees.whole, funds, shares.total());
        Some(shares.portion(funds.saturating_sub(fees), fees))
    }

    /// Returns the shares of the funds that an order has now.
    pub(crate) fn earned(&self, order: OrderId) -> Posted {
        let price = self.orders.price_of(order);
        let shares = price.filter(|_| self.is_paid(order)).and_then(|price| {
            self.net_shares(
                order,
                price,
                Fund::total(&self.funds(order)),
                &self.sections_of(order),
            )
        });
        shares.unwrap_or_default().posted()
    }

    pub(crate) fn draft_debits(&mut self, posted: &Posted) {
        for (account, amount) in posted.credits() {
            self.draft(account, amount);
        }
    }

    pub(crate) fn begin_reversal(&mut self, order: OrderId, reason: ReversalReason) -> Reversing {
        self.mark_for_invoicing(order);
        let money = self.money_of(order);
        Reversing {
            order,
            posted_before: money.posted.plus(&money.posted_for_kept),
            money,
            funds: self.funds(order),
            record: Reversal {
                at_ms: self.now_ms,
                reason,
                ..Reversal::default()
            },
            repaid: Vec::new(),
            of_premium: 0,
        }
    }

    /// Sends the money back, drafts the reversal and notifies the buyer. The caller posts.
    pub(crate) fn reverse(&mut self, reversing: Reversing) {
        let Reversing {
            order,
            mut money,
            funds,
            mut record,
            posted_before,
            repaid,
            of_premium,
        } = reversing;
        if record.tickets == 0 {
            if repaid.is_empty() {
                return;
            }
            self.note_change(order);
        }
        self.changing = true;
        self.change_case(order, |case| case.funds = funds);
        money.posted = self.earned(order);
        let reversed = posted_before
            .less(&money.posted)
            .less(&money.posted_for_kept);
        self.draft_debits(&reversed);
        if let Some(Premium { seller, .. }) = money.premium.filter(|_| of_premium > 0) {
            self.draft(Account::ResaleProfit, of_premium);
            self.change_case(seller, |case| {
                case.profit = case.profit.saturating_sub(of_premium)
            });
            self.note_change(seller);
        }
        let partner = self
            .orders
            .bill(order)
            .map_or(PartnerId(0), |bill| bill.partner);
        for fund in repaid {
            self.note_repaid(order, fund, &mut record);
            self.repay(partner, fund);
        }
        // A shop that asks for a refund pays it as part of that call. Nothing does so at the in-house counter, or for
        // money that another system or counter collected.
        if partner == PartnerId(0)
            || self.is_imported(order)
            || record.by_partner <= self.taken_elsewhere(order)
            || record.reason != ReversalReason::Requested
        {
            money.unpaid = money.unpaid.saturating_add(record.by_partner);
        }
        self.change_case(order, |case| {
            case.returned = case.returned.saturating_add(record.amount())
        });
        let number = money.reversals.len() as u32;
        money.reversals.reserve_exact(1);
        money.reversals.push(record);
        self.put_money(order, money);
        self.tell(order, OutboxTopic::Reversed { number });
    }

    /// Records where a fund goes.
    fn note_repaid(
        &mut self,
        order: OrderId,
        Fund { source, amount }: Fund,
        record: &mut Reversal,
    ) {
        let total = match source {
            Source::Partner if record.reason == ReversalReason::Unsold => {
                // The box office never collected this money.
                record.uncollected = record.uncollected.saturating_add(amount);
                return self.change_case(order, |case| {
                    if let Some((_, collected)) = case.at_partner.first_mut() {
                        *collected = collected.saturating_sub(amount);
                    }
                });
            }
            Source::Partner => {
                self.change_case(order, |case| {
                    case.at_partner
                        .push((record.at_ms, amount.saturating_neg()))
                });
                &mut record.by_partner
            }
            Source::Voucher { key } => {
                self.after_sale
                    .voucher_labels
                    .change(key, |label| label.order = Some(order));
                &mut record.to_voucher
            }
            Source::Season { .. } if record.reason == ReversalReason::Dispute => {
                &mut record.disputed
            }
            _ if self.is_lost(source) => &mut record.disputed,
            Source::Payment { .. } | Source::Season { .. } => {
                if self.has_open_dispute(source) {
                    let paid = self.charge_of(source).map_or(0, Charge::advance);
                    record.on_hold = record
                        .on_hold
                        .saturating_add(amount.saturating_sub(paid).max(0));
                }
                &mut record.to_provider
            }
        };
        *total = total.saturating_add(amount);
    }

    /// Refunds up to `most` of the money that was kept of an order, and posts that.
    pub(crate) fn refund_kept(&mut self, order: OrderId, most: i64, reason: ReversalReason) {
        let mut reversing = self.begin_reversal(order, reason);
        reversing.repay_kept(most, |source| {
            reason == ReversalReason::Dispute || !self.is_lost(source)
        });
        self.reverse(reversing);
        self.post(Cause::Return, order);
    }
}
