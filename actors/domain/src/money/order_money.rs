//! What has been posted to the ledger for each order, and which shares of it each party has earned.
//!
//! A reversal debits all of that except the shares of the money that remains, so a fully refunded order leaves no
//! balance on any account.

use onsale_core::features::Feature;
use onsale_core::ids::OrderId;
use onsale_core::price::{Price, prorate};

use crate::money::ledger::{PostedShares, Shares};
use crate::sale::Sale;
use crate::sale::after_sale::{Fund, FundSource, OrderMoney, Premium};
use crate::sale::parts::{OrderBook, OrderEditor};

pub(crate) fn merge(funds: &mut Vec<Fund>, more: Vec<Fund>) {
    for fund in more {
        match funds.iter_mut().find(|it| it.source == fund.source) {
            Some(it) => it.amount = it.amount.saturating_add(fund.amount),
            None => funds.push(fund),
        }
    }
}

impl Sale {
    /// Returns the money that was retained when tickets were removed from an order.
    pub fn retained_amount(&self, order: OrderId) -> i64 {
        if !self.order_book().has_money_history(order) {
            return 0;
        }
        Fund::total(&self.money_of(order).kept)
    }

    pub fn premium(&self, order: OrderId) -> i64 {
        self.order_book().premium(order)
    }

    pub(crate) fn money_of(&self, order: OrderId) -> OrderMoney {
        self.order_book().recorded_money(order).cloned().unwrap_or_else(|| self.unrecorded_money(order))
    }

    fn unrecorded_money(&self, order: OrderId) -> OrderMoney {
        let mut money = OrderMoney {
            posted: self.earned_shares(order),
            premium: self.order_book().unrecorded_premium(order),
            first_discount: self.pricing().discount(order),
            ..OrderMoney::default()
        };
        self.recover_level_2_money(order, &mut money);
        money
    }

    /// Records what the buyer of a new order paid to a seller above face value.
    pub(crate) fn record_premium(&mut self, order: OrderId, seller: OrderId, amount: i64) {
        if self.has(Feature::ResalePremiums) && amount > 0 {
            let source = self.payment(order).map_or(FundSource::Partner, |_| FundSource::Payment { order });
            let mut money = self.money_of(order);
            money.premium = Some(Premium { seller, fund: Fund { source, amount } });
            self.edit_orders().put_money(order, money);
        }
    }

    /// Splits `funds` into ledger shares, in the proportions of `price`.
    pub(crate) fn net_shares(&self, order: OrderId, price: &Price, funds: i64, sections: &[u16]) -> Option<Shares> {
        let channel = self.order_book().sold_seats(order)?.channel;
        let list = self.orders.list_of(price)?;
        let shares = self.shares(order, &list.reduced_to(price, funds, channel), sections)?;
        if shares.total() == funds {
            return Some(shares);
        }
        let fees = prorate(shares.fees.whole, funds, shares.total());
        Some(shares.portion(funds.saturating_sub(fees), fees))
    }

    /// Returns the shares of the funds that an order has now.
    pub(crate) fn earned_shares(&self, order: OrderId) -> PostedShares {
        let price = self.orders.price_of(order);
        let shares = price.filter(|_| self.is_paid(order)).and_then(|price| {
            let funds = Fund::total(&self.funds(order));
            self.net_shares(order, price, funds, &self.order_book().sections_of(order))
        });
        shares.unwrap_or_default().posted()
    }

    pub(crate) fn draft_debits(&mut self, posted: &PostedShares) {
        for (account, amount) in posted.credits() {
            self.draft(account, amount);
        }
    }
}

impl OrderEditor<'_> {
    /// Marks an order's latest reversal as a resale.
    pub(crate) fn record_resale(&mut self, seller: OrderId, profit: i64) {
        self.change_after_sale_record(seller, |record| {
            if let Some(last) = record.money.as_mut().and_then(|it| it.reversals.last_mut()) {
                last.resale_profit = Some(profit);
            }
        });
    }

    pub(crate) fn put_money(&mut self, order: OrderId, money: OrderMoney) {
        if money.unpaid > 0 {
            self.unpaid.insert(order);
        } else {
            self.unpaid.remove(&order);
        }
        self.change_after_sale_record(order, |record| record.money = Some(Box::new(money)));
    }
}

impl OrderBook<'_> {
    /// Returns what the buyer of a resold ticket paid above face value, net of refunds.
    pub(crate) fn premium(self, order: OrderId) -> i64 {
        let premium = match self.recorded_money(order) {
            Some(money) => money.premium,
            None => self.unrecorded_premium(order),
        };
        let premium = premium.filter(|premium| !self.has_lost_dispute(premium.fund.source));
        premium.map_or(0, |premium| premium.fund.amount)
    }

    pub(crate) fn refunded_total(self, order: OrderId) -> i64 {
        self.after_sale_record(order).map_or(0, |record| record.returned)
    }

    /// Returns whether an order's postings may differ from the plain shares of its price.
    pub(crate) fn has_money_history(self, order: OrderId) -> bool {
        self.after_sale_record(order)
            .is_some_and(|record| record.money.is_some() || !record.gone.is_empty() || !self.is_paid(order))
    }
}
