//! The money side of commands: where an order's money came from, how it goes back, and what is posted for that.

use std::sync::Arc;

use crate::after_sale::{Case, Fund, OutboxTopic, Source};
use crate::features::Feature;
use crate::ids::{ChannelId, OrderId, PartnerId};
use crate::ledger::{Account, Cause, Currency, KnownShares, Leg, Parties, Shares};
use crate::order::OrderState;
use crate::orders::{Orders, Payment, Prices};
use crate::price::Price;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn currency(&self) -> Currency {
        self.orders.prices().map_or([0; 3], Prices::currency)
    }

    /// Returns the money that pays for the tickets that an order has now.
    pub fn funds(&self, order: OrderId) -> Vec<Fund> {
        if let Some(case) = self.case(order) {
            return case.funds.clone();
        }
        let price = self.orders.price_of(order);
        let source = self
            .payment(order)
            .and_then(Payment::paying)
            .map_or(Source::Partner, |_| Source::Payment { order });
        let price = price.filter(|price| price.total > 0 && self.is_paid(order));
        price
            .map(|price| Fund {
                source,
                amount: price.total,
            })
            .into_iter()
            .collect()
    }

    /// Returns the money that an order's partner has collected (plus) and has to pay back (minus), with its times.
    pub fn at_partner(&self, order: OrderId) -> Vec<(u64, i64)> {
        if let Some(case) = self.case(order) {
            return case.at_partner.clone();
        }
        let at_ms = self.orders.bill(order).map_or(0, |bill| bill.placed_at_ms);
        let collected = self
            .funds(order)
            .into_iter()
            .filter(|fund| fund.source == Source::Partner);
        collected.map(|fund| (at_ms, fund.amount)).collect()
    }

    pub(crate) fn is_paid(&self, order: OrderId) -> bool {
        self.orders
            .bill(order)
            .is_some_and(|bill| bill.state == OrderState::Paid)
    }

    /// Changes an order's case, which it gets if it has none.
    pub(crate) fn change_case(&mut self, order: OrderId, change: impl FnOnce(&mut Case)) {
        if self.case(order).is_none() {
            let (funds, at_partner) = (self.funds(order), self.at_partner(order));
            self.after_sale.cases.insert(
                order.0,
                Case {
                    funds,
                    at_partner,
                    ..Case::default()
                },
            );
        }
        let overpaid = &mut self.after_sale.overpaid_profit;
        self.after_sale.cases.change(order.0, |case| {
            *overpaid = overpaid.wrapping_sub(case.overpaid_profit());
            change(case);
            *overpaid = overpaid.wrapping_add(case.overpaid_profit());
        });
    }

    /// Splits a price among the parties to an order.
    pub(crate) fn shares(&self, order: OrderId, price: &Price, sections: &[u16]) -> Option<Shares> {
        let bill = self.orders.bill(order)?;
        let parties = Parties {
            policy: self.after_sale.policy_at(bill.sold.count()),
            partner: bill.partner,
            channel: self.seating.sold(bill.sold)?.channel,
            referral: self.case(order).map_or("", |case| &case.referral),
        };
        let known = self.orders.prices()?.list(price.version)?;
        Some(Shares::of(price, &known.list, sections, parties))
    }

    /// Splits the price of the tickets that an order has now.
    pub(crate) fn shares_of(&self, order: OrderId) -> Shares {
        let shares = || {
            let price = self.orders.price_of(order)?;
            self.shares(order, price, &self.sections_of(order))
        };
        shares().unwrap_or_default()
    }

    /// Returns the section of each ticket of an order.
    pub(crate) fn sections_of(&self, order: OrderId) -> Vec<u16> {
        let sold = self
            .orders
            .bill(order)
            .and_then(|bill| self.seating.sold(bill.sold));
        let heads = sold.map(|sold| self.seating.heads(&sold.seats));
        let places = heads.iter().flat_map(|heads| self.places_of(heads));
        places.map(|place| place.section).collect()
    }

    /// Drafts everybody's share of a new order, and returns its total.
    pub(crate) fn draft_earnings(&mut self, order: OrderId) -> i64 {
        self.tell(order, OutboxTopic::Placed);
        let currency = self.currency();
        self.draft_usual_earnings(order, currency)
            .unwrap_or_else(|| {
                let shares = self.shares_of(order);
                shares.credit(&mut self.after_sale.ledger, currency);
                shares.total()
            })
    }

    /// Drafts the shares that an equal order had before; `None`: they depend on this order's seats or case.
    fn draft_usual_earnings(&mut self, order: OrderId, currency: Currency) -> Option<i64> {
        let bill = self.orders.bill(order)?;
        let policy = self.after_sale.policy_at(bill.sold.count());
        if !policy.suppliers.is_empty() || self.case(order).is_some() {
            return None;
        }
        let price = self.orders.price_of(order)?;
        let seller = (bill.partner, self.seating.sold(bill.sold)?.channel);
        if let Some(known) = self
            .after_sale
            .known_shares
            .find(|known| known.are_of(price, policy, seller))
        {
            // Every test and simulation that sells twice checks the cache.
            debug_assert_eq!(known.shares, self.shares_of(order));
            known.shares.credit(&mut self.after_sale.ledger, currency);
            return Some(known.shares.total());
        }
        let shares = self.shares_of(order);
        let known = KnownShares {
            price: Arc::clone(price),
            policy: Arc::clone(policy),
            seller,
            collected: shares.collected_by(bill.partner, currency),
            shares,
        };
        known.shares.credit(&mut self.after_sale.ledger, currency);
        let total = known.shares.total();
        self.after_sale.known_shares.add(known);
        Some(total)
    }

    /// Posts the newest order, a plain purchase. The money of a provider is in the draft already.
    #[inline(never)]
    pub(crate) fn post_sale(&mut self, order: OrderId, partner: PartnerId, channel: ChannelId) {
        if let Some(legs) = self.known_legs(order, (partner, channel)) {
            debug_assert_eq!(
                legs,
                self.shares_of(order).collected_by(partner, self.currency())
            );
            self.tell(order, OutboxTopic::Placed);
            let ledger = &mut self.after_sale.ledger;
            if let Some(number) = ledger.post_legs(self.now_ms, Cause::Sale, order, legs) {
                self.after_sale
                    .tell(self.level, self.now_ms, number, OutboxTopic::Posting);
            }
        } else {
            let total = self.draft_earnings(order);
            if self.payment(order).is_none() {
                self.draft(Account::Partner { partner }, total);
            }
            self.post(Cause::Sale, order);
        }
        self.await_group(order);
    }

    /// Returns the whole posting of the newest order, if its partner has the money and an equal order was sold before.
    #[inline]
    fn known_legs(&self, order: OrderId, seller: (PartnerId, ChannelId)) -> Option<Arc<[Leg]>> {
        if self.after_sale.ledger.has_draft()
            || self.payment(order).is_some()
            || self.case(order).is_some()
        {
            return None;
        }
        let sold = self.seating.last_sold()?;
        let policy = self.after_sale.policy_at(sold.count());
        let price = self.orders.prices()?.of_order(sold)?;
        let known = &self.after_sale.known_shares;
        let legs = &known
            .find(|known| known.are_of(price, policy, seller))?
            .collected;
        (legs.first()?.currency == self.currency()).then(|| Arc::clone(legs))
    }

    pub(crate) fn draft(&mut self, account: Account, amount: i64) {
        let currency = self.currency();
        self.after_sale.ledger.draft(account, currency, amount);
    }

    /// Changes an order's payment, and drafts the difference that this makes.
    pub(crate) fn with_cash<T>(
        &mut self,
        order: OrderId,
        change: impl FnOnce(&mut Orders) -> T,
    ) -> T {
        self.draft_cash(order, -1);
        let changed = change(&mut self.orders);
        self.draft_cash(order, 1);
        changed
    }

    pub(crate) fn draft_cash(&mut self, order: OrderId, sign: i64) {
        if let Some(payment) = self.orders.payments().and_then(|known| known.get(order)) {
            self.after_sale.ledger.draft_cash(payment, sign);
        }
    }

    /// Sends money back to where it came from.
    pub(crate) fn repay(&mut self, partner: PartnerId, Fund { source, amount }: Fund) {
        match source {
            Source::Partner => self.draft(Account::Partner { partner }, amount.wrapping_neg()),
            Source::Voucher { key } => self.load_voucher(key, amount),
            Source::Season { order } => self.return_share(order, amount),
            Source::Payment { order } => {
                let (is_over, now_ms) = (!self.is_paid(order), self.now_ms);
                self.with_cash(order, |orders| {
                    if let Ok(payments) = orders.payments_mut() {
                        payments.owe(order, amount, is_over, now_ms);
                    }
                });
            }
        }
    }

    pub(crate) fn load_voucher(&mut self, key: u128, amount: i64) {
        self.after_sale
            .vouchers
            .change(key, |left| *left = left.wrapping_add(amount));
        self.draft(Account::Vouchers, amount.wrapping_neg());
    }

    pub(crate) fn post(&mut self, cause: Cause, order: OrderId) {
        if let Some(number) = self.after_sale.ledger.post(self.now_ms, cause, order) {
            if !self.has(Feature::Reversals) && cause.amends_a_sale() {
                self.after_sale.level_2_postings.insert((order, number));
            }
            self.after_sale
                .tell(self.level, self.now_ms, number, OutboxTopic::Posting);
        }
    }

    /// Adds news about an order.
    pub(crate) fn tell(&mut self, order: OrderId, what: OutboxTopic) {
        // Without personal data there is nobody to email.
        if self.vault.taken() == 0 && !self.desk().has_chosen_destinations() {
            return;
        }
        if let Some(bill) = self.orders.bill(order) {
            self.after_sale
                .tell(self.level, self.now_ms, bill.sold.count(), what);
        }
    }
}

/// Takes up to `amount` out of funds, the last first.
pub(crate) fn draw(funds: &mut Vec<Fund>, mut amount: i64) -> Vec<Fund> {
    let mut drawn = Vec::new();
    for fund in funds.iter_mut().rev() {
        let part = fund.amount.min(amount);
        if part > 0 {
            drawn.insert(
                0,
                Fund {
                    amount: part,
                    ..*fund
                },
            );
            fund.amount = fund.amount.saturating_sub(part);
            amount = amount.saturating_sub(part);
        }
    }
    funds.retain(|fund| fund.amount > 0);
    drawn
}
