//! Tracks how each order was funded, refunds money to its source, and records both in the ledger.
//!
//! A command first *drafts* the legs of a ledger entry, and then *posts* them as one balanced entry. *Shares* are the
//! parts of a price that go to the organiser, the platform, the tax authority and others.

use std::sync::Arc;

use onsale_core::features::Feature;
use onsale_core::ids::{ChannelId, OrderId, PartnerId};
use onsale_core::orders::payments::Currency;
use onsale_core::orders::{Charge, Orders, Payments, Prices};
use onsale_core::outcome::SeatRuns;
use onsale_core::price::Price;

use crate::event::policy::Referral;
use crate::money::ledger::{Account, CachedShares, Cause, Leg, Parties, Shares};
use crate::orders::outbox::OutboxTopic;
use crate::orders::season_part::Share;
use crate::orders::{GroupMembership, GroupStage};
use crate::sale::Sale;
use crate::sale::after_sale::{Fund, FundSource, Premium};
use crate::sale::parts::{OrderBook, Pricing, Seats};

impl Sale {
    pub(crate) fn shares(&self, order: OrderId, price: &Price, sections: &[u16]) -> Option<Shares> {
        self.shares_with(order, price, sections, self.referral_terms(order))
    }

    /// Works like `shares`, as if the order had this referral.
    pub(crate) fn shares_with(
        &self,
        order: OrderId,
        price: &Price,
        sections: &[u16],
        referral: Option<&Referral>,
    ) -> Option<Shares> {
        let record = self.orders.get(order)?;
        let parties = Parties {
            policy: self.after_sale.policy_at(record.sold.index()),
            partner: record.partner,
            channel: self.seating.sold(record.sold)?.channel,
            referral,
        };
        Some(Shares::from_price(price, self.orders.list_of(price)?, sections, parties))
    }

    /// Splits the price of the tickets that an order has now.
    pub(crate) fn shares_of(&self, order: OrderId) -> Shares {
        let price = self.orders.price_of(order);
        price.and_then(|price| self.shares(order, price, &self.order_book().sections_of(order))).unwrap_or_default()
    }

    /// Announces a new order in the outbox, drafts each party's share of it, and returns its total.
    pub(crate) fn draft_earnings(&mut self, order: OrderId) -> i64 {
        self.adopt_referral(order);
        self.notify(order, OutboxTopic::Placed);
        let currency = self.pricing().currency();
        self.draft_cached_earnings(order, currency).unwrap_or_else(|| {
            let shares = self.shares_of(order);
            shares.credit(&mut self.after_sale.ledger, currency);
            shares.total()
        })
    }

    /// Drafts the shares through a cache of recent identical orders. Returns `None` if they cannot be cached because
    /// they depend on the order's seats or after-sale record.
    fn draft_cached_earnings(&mut self, order: OrderId, currency: Currency) -> Option<i64> {
        let record = self.orders.get(order)?;
        let policy = self.after_sale.policy_at(record.sold.index());
        if !policy.suppliers.is_empty() || self.after_sale_record(order).is_some() {
            return None;
        }
        let price = self.orders.price_of(order)?;
        let seller = (record.partner, self.seating.sold(record.sold)?.channel);
        if let Some(cached) = self.after_sale.share_cache.find(|cached| cached.matches(price, policy, seller)) {
            // Every test and simulation that sells twice checks the cache.
            debug_assert_eq!(cached.shares, self.shares_of(order));
            cached.shares.credit(&mut self.after_sale.ledger, currency);
            return Some(cached.shares.total());
        }
        let shares = self.shares_of(order);
        let cached = CachedShares {
            price: Arc::clone(price),
            policy: Arc::clone(policy),
            seller,
            collected: shares.collected_by(record.partner, currency),
            shares,
        };
        cached.shares.credit(&mut self.after_sale.ledger, currency);
        let total = cached.shares.total();
        self.after_sale.share_cache.add(cached);
        Some(total)
    }

    /// Posts the newest order as a plain purchase. Any provider payment must already be in the draft.
    #[inline(never)]
    pub(crate) fn post_sale(&mut self, order: OrderId, partner: PartnerId, channel: ChannelId) {
        self.adopt_referral(order);
        if let Some(legs) = self.cached_legs(order, (partner, channel)) {
            debug_assert_eq!(legs, self.shares_of(order).collected_by(partner, self.pricing().currency()));
            self.notify(order, OutboxTopic::Placed);
            let ledger = &mut self.after_sale.ledger;
            if let Some(number) = ledger.post_legs(self.now_ms, Cause::Sale, order, legs) {
                self.after_sale.notify(self.level, self.now_ms, number, OutboxTopic::Posting);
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

    /// Returns the cached posting for the newest order, if the partner collected the money and an identical order was
    /// sold recently.
    #[inline]
    fn cached_legs(&self, order: OrderId, seller: (PartnerId, ChannelId)) -> Option<Arc<[Leg]>> {
        if self.after_sale.ledger.has_draft()
            || self.sells_gift_cards()
            || self.payment(order).is_some()
            || self.after_sale_record(order).is_some()
        {
            return None;
        }
        let sold = self.seating.last_sold()?;
        let policy = self.after_sale.policy_at(sold.index());
        let price = self.orders.prices()?.order_price(sold)?;
        let cache = &self.after_sale.share_cache;
        let legs = &cache.find(|cached| cached.matches(price, policy, seller))?.collected;
        (legs.first()?.currency == self.pricing().currency()).then(|| Arc::clone(legs))
    }

    pub(crate) fn draft(&mut self, account: Account, amount: i64) {
        let currency = self.pricing().currency();
        self.after_sale.ledger.draft(account, currency, amount);
    }

    /// Changes an order's payment, and drafts the resulting difference in cash.
    pub(crate) fn update_payment_and_draft<T>(&mut self, order: OrderId, change: impl FnOnce(&mut Orders) -> T) -> T {
        // Take out the old balances and add the new ones, so that only the difference remains.
        self.draft_cash(order, -1);
        let result = change(&mut self.orders);
        self.draft_cash(order, 1);
        self.announce_refunds_due(FundSource::Payment { order });
        result
    }

    /// Like `update_payment_and_draft`, but skips `change` if the event has no payments.
    pub(crate) fn change_payments_and_draft(&mut self, order: OrderId, change: impl FnOnce(&mut Payments)) {
        self.update_payment_and_draft(order, |orders| orders.payments_mut().ok().map(change));
    }

    /// Drafts the cash that an order's payment holds. A `sign` of 1 adds it, and -1 takes it out.
    pub(crate) fn draft_cash(&mut self, order: OrderId, sign: i64) {
        if let Some(payment) = self.orders.payments().and_then(|it| it.get(order)) {
            let ledger = &mut self.after_sale.ledger;
            ledger.draft_charges(payment, &payment.charges, sign);
            ledger.derive_payment(&self.extensions.holders, payment, sign);
        }
    }

    /// Refunds money to its source.
    pub(crate) fn repay(&mut self, partner: PartnerId, Fund { source, amount }: Fund) {
        match source {
            FundSource::Partner => self.draft(Account::Partner { partner }, amount.wrapping_neg()),
            FundSource::Voucher { key } => self.credit_voucher(key, amount),
            FundSource::Share { id } if self.extensions.purchases.borrowed(source).is_some() => {
                self.drop_borrowed(Fund { source, amount });
                self.send_share_balance(id);
            }
            FundSource::Share { id: order } => self.return_share(order, amount),
            FundSource::Payment { order } => {
                let (is_over, now_ms) = (!self.is_paid(order), self.now_ms);
                self.change_payments_and_draft(order, |it| it.schedule_refund(order, amount, is_over, now_ms));
            }
        }
    }

    pub(crate) fn credit_voucher(&mut self, key: u128, amount: i64) {
        self.after_sale.vouchers.update(key, |balance| *balance = balance.wrapping_add(amount));
        self.draft(Account::Vouchers, amount.wrapping_neg());
    }

    /// Posts the drafted legs as one ledger entry, and announces it in the outbox.
    pub(crate) fn post(&mut self, cause: Cause, order: OrderId) {
        if self.extensions.gift_cards.is_some() {
            self.update_issued_cards(cause, order);
        }
        if let Some(number) = self.after_sale.ledger.post(self.now_ms, cause, order) {
            // Log level 2 keeps no refund records, so index the order's postings instead.
            if !self.has(Feature::Reversals) && cause.amends_a_sale() {
                self.after_sale.level_2_postings.insert((order, number));
            }
            self.after_sale.notify(self.level, self.now_ms, number, OutboxTopic::Posting);
        }
        if self.after_sale.ledger.draft_derived() {
            self.post(Cause::Transfer, order);
        }
    }

    /// Adds the new order's shares to the draft posting, and records its inherited goodwill refunds and resale premium.
    pub(crate) fn draft_exchange(&mut self, order: OrderId, goodwill: i64, premium: Option<Premium>) {
        self.notify(order, OutboxTopic::Placed);
        let mut money = self.money_of(order);
        for (account, amount) in money.posted.credits() {
            self.draft(account, amount.wrapping_neg());
        }
        (money.goodwill, money.premium) = (goodwill, premium);
        self.edit_orders().put_money(order, money);
    }

    /// Changes a charge without affecting any ticket, and posts the difference to the ledger.
    pub(crate) fn change_charge(&mut self, order: OrderId, index: usize, change: impl FnOnce(&mut Charge)) {
        self.checks_passed = true;
        self.change_payments_and_draft(order, |payments| payments.update_charge(order, index, change));
        if self.order_book().charge_at(order, index).is_some_and(Charge::is_lost) {
            self.after_sale.ledger.draft_loss();
        }
        self.post(Cause::Refund, order);
    }

    #[inline]
    pub(crate) fn await_group(&mut self, order: OrderId) {
        let Some(within_ms) = self.policy().groups.as_ref().map(|groups| groups.within_ms) else {
            return;
        };
        if !(self.price_of_order(order)).is_some_and(|priced| self.order_terms().needs_group(&priced.price)) {
            return;
        }
        let last_deadline = self.after_sale.group_deadlines.last();
        let last_ms = last_deadline.map_or(0, |(until_ms, _)| *until_ms);
        // Keep the queue sorted, even if the policy's time limit has been shortened.
        let until_ms = self.now_ms.saturating_add(within_ms).max(last_ms);
        self.after_sale.group_deadlines.push((until_ms, order));
        let membership = GroupMembership { until_ms, group: String::new(), stage: GroupStage::Waiting };
        self.change_after_sale_record(order, |record| record.group_membership = Some(Box::new(membership)));
    }

    /// Returns part of this event's share to the first event. The caller must post the ledger draft.
    pub(crate) fn return_share(&mut self, order: OrderId, amount: i64) {
        self.draft(Account::Clearing, amount.saturating_neg());
        self.change_share(order, |share| share.left = share.left.saturating_sub(amount));
    }

    pub(crate) fn change_share(&mut self, order: OrderId, change: impl FnOnce(&mut Share)) {
        if let Some(mut season) = self.season(order).cloned()
            && let Some(share) = &mut season.share
        {
            change(share);
            self.put_season(order, season);
        }
    }
}

impl Pricing<'_> {
    pub(crate) fn currency(self) -> Currency {
        self.orders.prices().map_or([0; 3], Prices::currency)
    }
}

impl OrderBook<'_> {
    /// Returns the section in which each ticket of an order was bought.
    pub(crate) fn sections_of(self, order: OrderId) -> Vec<u16> {
        let current = || self.sold_seats(order).map(|sold| self.seats().sections_in(&sold.seats));
        self.bought_sections(order).or_else(current).unwrap_or_default()
    }
}

impl Seats<'_> {
    pub(crate) fn sections_in(self, places: &SeatRuns) -> Vec<u16> {
        let primary = self.seating.primary_places(places);
        self.places_of(&primary).map(|place| place.section).collect()
    }
}

/// Withdraws up to `amount` from `funds`, starting with the last fund. Returns the parts withdrawn.
pub(crate) fn withdraw_funds(funds: &mut Vec<Fund>, mut amount: i64) -> Vec<Fund> {
    let mut drawn = Vec::new();
    for fund in funds.iter_mut().rev() {
        let part = fund.amount.min(amount);
        if part > 0 {
            drawn.insert(0, Fund { amount: part, ..*fund });
            fund.amount = fund.amount.saturating_sub(part);
            amount = amount.saturating_sub(part);
        }
    }
    funds.retain(|fund| fund.amount > 0);
    drawn
}
