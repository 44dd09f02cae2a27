//! Adds up what each referral code has sold, from the shares that the ledger has for its orders.

use std::collections::BTreeMap;

use onsale_core::ids::{OrderId, PartnerId};
use onsale_core::price::{prorate, sum};
use onsale_core::rejection::Rejection;
use onsale_core::stored;

use crate::event::queries::EventQuery;
use crate::money::ledger::{Account, PostedShares};
use crate::sale::Sale;

const PAGE_ORDERS: u32 = 2_000;

/// Amounts are in minor units. Everything is net of refunds and exchanges.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ReferredSales {
    pub orders: u32,
    pub tickets: u32,
    /// What buyers have paid and not got back, with fees and tax.
    pub revenue: i64,
    pub commission: i64,
}

impl ReferredSales {
    pub fn add(&mut self, other: ReferredSales) {
        self.orders = self.orders.saturating_add(other.orders);
        self.tickets = self.tickets.saturating_add(other.tickets);
        self.revenue = self.revenue.saturating_add(other.revenue);
        self.commission = self.commission.saturating_add(other.commission);
    }
}

/// Reads a page of orders, from the one with the number `first`.
pub struct SumReferrals {
    pub first: u32,
}

#[derive(Default)]
pub struct ReferralPage {
    /// By code and partner. The partner is `None` for orders whose code has no terms.
    pub sales: BTreeMap<(String, Option<PartnerId>), ReferredSales>,
    /// The currency's code and its number of decimals.
    pub currency: Option<(String, u8)>,
    pub next: Option<u32>,
}

stored!(ReferredSales: orders tickets revenue commission);
stored!(SumReferrals: first);
stored!(ReferralPage: sales currency next);

impl EventQuery for SumReferrals {
    const NUMBER: u32 = 321;
    type Output = ReferralPage;

    fn run(&self, sale: &Sale, _: u64) -> Result<ReferralPage, Rejection> {
        let end = self.first.saturating_add(PAGE_ORDERS).min(sale.orders_placed());
        let mut page = ReferralPage {
            currency: sale.price_list().map(|(_, it)| (it.list.currency.clone(), it.list.decimals)),
            next: (end < sale.orders_placed()).then_some(end),
            ..ReferralPage::default()
        };
        for order in (self.first..end).filter_map(|number| sale.nth_order(number)) {
            if let Some(record) = sale.after_sale_record(order).filter(|it| !it.referral.is_empty()) {
                let partner = sale.referral_terms(order).map(|it| it.partner);
                let sales = page.sales.entry((record.referral.clone(), partner)).or_default();
                sales.add(sale.referred_sales(order, partner));
            }
        }
        Ok(page)
    }
}

impl Sale {
    fn referred_sales(&self, order: OrderId, referrer: Option<PartnerId>) -> ReferredSales {
        let money = self.money_of(order);
        let posted = money.posted.plus(&money.posted_for_kept);
        let returned = self.after_sale_record(order).map_or(0, |it| it.gone.len() as u32);
        let tickets = self.issued_ticket_count(order).saturating_sub(returned);
        ReferredSales {
            orders: self.is_paid(order).into(),
            tickets: if self.is_paid(order) { tickets } else { 0 },
            revenue: posted.total(),
            commission: referrer.map_or(0, |it| self.referral_commission(order, it, &posted)),
        }
    }

    /// A partner that also sells or supplies an order has one account for all of it, so this takes the referral's part.
    fn referral_commission(&self, order: OrderId, partner: PartnerId, posted: &PostedShares) -> i64 {
        let earned = |shares: &PostedShares| {
            let own = shares.credits().filter(|(account, _)| *account == Account::Partner { partner });
            sum(own.map(|(_, amount)| amount))
        };
        let price = self.orders.price_of(order);
        let unreferred =
            price.and_then(|price| self.shares_with(order, price, &self.order_book().sections_of(order), None));
        match earned(&unreferred.unwrap_or_default().posted()) {
            0 => earned(posted),
            other => {
                let whole = earned(&self.shares_of(order).posted());
                prorate(earned(posted), whole.saturating_sub(other), whole)
            }
        }
    }
}
