//! Reads the ledger by partner, for statements: sales, refunds and commission, as in `revenue`.
//!
//! For each partner, `Gross` less all other items is the balance of its ledger account.

use std::collections::BTreeSet;
use std::ops::Range;

use onsale_core::ids::{OrderId, PartnerId};
use onsale_core::orders::payments::Currency;

use super::RevenueItem;
use super::revenue::read_posting;
use crate::event::policy::Seller;
use crate::money::ledger::{Account, Cause, Leg};
use crate::sale::Sale;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PartnerItem {
    Gross,
    Refunds,
    Commission,
    CollectedByOthers,
    Settled,
}

/// Receives a partner, a currency, a time, an item and an amount.
pub type AddItem<'a> = &'a mut dyn FnMut(PartnerId, Currency, u64, PartnerItem, i64);

/// What feeds and statements need to know of an archived event in order not to load it.
#[derive(Debug)]
pub struct PartnerSummary {
    /// The partners with an order or a posting.
    pub partners: Vec<PartnerId>,
    pub sellers: Vec<Seller>,
    pub balances: Vec<Leg>,
    /// Contains the times of all items.
    pub period_ms: Range<u64>,
}

fn partner_of(leg: &Leg) -> Option<PartnerId> {
    match leg.account {
        Account::Partner { partner } => Some(partner),
        _ => None,
    }
}

fn buyer_item(item: RevenueItem, amount: i64) -> Option<(PartnerItem, i64)> {
    match item {
        RevenueItem::Sales => Some((PartnerItem::Gross, amount)),
        RevenueItem::Refunds => Some((PartnerItem::Refunds, amount.wrapping_neg())),
        _ => None,
    }
}

impl Sale {
    /// Reports the items of a posting. They are meaningful only together with those of all orders.
    pub fn partner_items_of_posting(&self, number: u32, add: AddItem<'_>) {
        let Some(posting) = self.ledger().posting(number) else {
            return;
        };
        let at_ms = posting.at_ms;
        if let Some(order) = self.orders.get(posting.order) {
            read_posting(posting, |currency, item, amount| {
                if let Some((item, signed)) = buyer_item(item, amount) {
                    add(order.partner, currency, at_ms, item, signed);
                    add(order.partner, currency, at_ms, PartnerItem::CollectedByOthers, amount);
                }
            });
        }
        let is_payment = |it: &Leg| matches!(it.account, Account::Bank | Account::Held { .. });
        let item = match posting.cause {
            // One counter handled the money of another's order.
            Cause::Transfer if posting.order != OrderId(0) => PartnerItem::CollectedByOthers,
            Cause::Transfer if posting.legs.iter().any(is_payment) => PartnerItem::Settled,
            _ => PartnerItem::Commission,
        };
        for leg in posting.legs.iter() {
            if let Some(partner) = partner_of(leg) {
                add(partner, leg.currency, at_ms, item, leg.amount.wrapping_neg());
            }
        }
    }

    /// Reports the money that an order's partner collected, which the postings have deducted from its commission.
    pub fn partner_items_of_order(&self, number: u32, add: AddItem<'_>) {
        if let Some(id) = self.nth_order(number)
            && let Some(order) = self.orders.get(id)
        {
            self.order_book().read_collected(id, |at_ms, item, amount| {
                if let Some((item, signed)) = buyer_item(item, amount) {
                    add(order.partner, self.pricing().currency(), at_ms, item, signed);
                    add(order.partner, self.pricing().currency(), at_ms, PartnerItem::Commission, amount);
                }
            });
        }
    }

    pub fn partner_summary(&self) -> PartnerSummary {
        let legs = self.ledger().postings().flat_map(|it| it.legs.iter());
        let mut partners = BTreeSet::new();
        partners.extend(legs.filter_map(partner_of));
        partners.extend(self.orders.records().map(|(_, order)| order.partner));
        let (first_ms, last_ms) = self.revenue_period_ms().into_inner();
        PartnerSummary {
            partners: partners.into_iter().collect(),
            sellers: self.policy().sellers.clone(),
            balances: self.ledger().balances().filter(|it| partner_of(it).is_some()).collect(),
            period_ms: first_ms..last_ms.saturating_add(1),
        }
    }
}
