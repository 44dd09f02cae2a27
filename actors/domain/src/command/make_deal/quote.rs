//! Previews of deals and resales. They share their checks with the commands.

use std::sync::Arc;

use super::check::{Agreed, Given};
use crate::ids::{BuyerId, ChannelId, HoldId, OrderId, PartnerId};
use crate::orders::Deal;
use crate::price::AMOUNT_MAX;
use crate::rejection::Rejection;
use crate::sale::{Priced, Rest, Sale};
use crate::ticket::Ticket;

/// The money of a deal, in minor units.
#[derive(Clone, Debug)]
pub struct DealQuote {
    /// What is left to pay.
    pub due: i64,
    /// What the old tickets or the voucher contribute.
    pub credit: i64,
    pub refund: i64,
    /// What was paid for the old tickets and is neither credited nor refunded.
    pub kept: i64,
    /// What a resold ticket costs beyond `price`.
    pub premium: i64,
    /// The new order's price, with the fees of `channel`.
    pub price: Option<Priced>,
    pub channel: ChannelId,
}

/// The money of a resale, as its seller sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ResaleQuote {
    /// The asking price.
    pub price: i64,
    pub price_max: Option<i64>,
    pub price_step: i64,
    /// What the buyer pays.
    pub total: i64,
    pub refund: i64,
    pub profit: i64,
}

impl Agreed {
    /// Returns what the buyer who makes the deal gets back.
    pub(super) fn refund(&self) -> i64 {
        match &self.given {
            Given::Tickets { old, credit, .. } => old.refund().saturating_sub(*credit),
            Given::Voucher { .. } | Given::Resold { .. } => 0,
        }
    }
}

impl Sale {
    /// Works out what a deal would cost at a time. `hold` and `buyer` are as in `MakeDeal`.
    pub fn quote_deal(
        &self,
        deal: &Deal,
        (hold, buyer): (HoldId, BuyerId),
        (partner, channel): (PartnerId, ChannelId),
        now_ms: u64,
    ) -> Result<DealQuote, Rejection> {
        if let Deal::Exchange { old, .. } | Deal::Move { old, .. } = deal {
            self.check_single(*old, partner)?;
        }
        let owner = self.passing_hold(hold, buyer, partner, channel);
        let agreed = self.check_deal(deal, OrderId(0), owner, now_ms.max(self.now_ms))?;
        let (credit, kept, premium) = match &agreed.given {
            Given::Tickets { old, credit, .. } => (*credit, old.kept(), 0),
            Given::Voucher { credit, .. } => (*credit, 0, 0),
            Given::Resold { profit, .. } => (0, 0, *profit),
        };
        Ok(DealQuote {
            due: agreed.due,
            credit,
            refund: agreed.refund(),
            kept,
            premium,
            channel: agreed.owner.channel,
            price: match agreed.price.map(Arc::new) {
                Some(price) => self
                    .price_list_of(price.version)
                    .map(|by| Priced { price, by }),
                None => self.price_of_hold(hold),
            },
        })
    }

    /// Works out what a ticket would bring at an asking price, which defaults to its face value.
    pub fn quote_resale(
        &self,
        (order, place): (OrderId, u16),
        price: Option<i64>,
        partner: PartnerId,
        now_ms: u64,
    ) -> Result<ResaleQuote, Rejection> {
        self.check_single(order, partner)?;
        self.orders.check_paid(order, partner)?;
        let (priced, face) = self.face_value(&self.ticket_of(order, place)?)?;
        let price = price.unwrap_or(face.price);
        let (ticket, most) = self.check_offer(partner, (order, place), Some(price), now_ms)?;
        let (resold, profit) = self.price_resale(&ticket, price)?;
        let old = self.check_leaving(order, &[place], Rest::AsItIs)?;
        Ok(ResaleQuote {
            price,
            price_max: Some(most).filter(|most| *most < AMOUNT_MAX),
            price_step: priced.by.list.terms.step().max(1),
            total: resold.total.saturating_add(profit),
            refund: old.refund().min(resold.total),
            profit,
        })
    }

    /// Returns what the buyer of a ticket pays at an asking price, including tax.
    pub fn resale_total(&self, ticket: &Ticket, price: i64) -> Option<i64> {
        let (resold, profit) = self.price_resale(ticket, price).ok()?;
        Some(resold.total.saturating_add(profit))
    }
}
