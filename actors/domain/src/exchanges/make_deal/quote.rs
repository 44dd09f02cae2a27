//! Quotes for exchanges, voucher payments and resales. They run the same checks as the commands.

use std::sync::Arc;

use onsale_core::ids::{BuyerId, ChannelId, HoldId, OrderId, PartnerId};
use onsale_core::orders::Deal;
use onsale_core::price::AMOUNT_MAX;
use onsale_core::rejection::Rejection;
use onsale_core::ticket::Ticket;

use super::CheckedDeal;
use super::check::Redemption;
use crate::event::PriceWithList;
use crate::returns::removal::Repricing;
use crate::sale::Sale;

/// The amounts of a deal, in minor units.
#[derive(Clone, Debug)]
pub struct DealQuote {
    pub due: i64,
    /// The amount that the old tickets or the voucher contribute.
    pub credit: i64,
    pub refund: i64,
    /// The part of the old tickets' price that is neither credited nor refunded.
    pub kept: i64,
    /// The cost of a resold ticket above `price`.
    pub premium: i64,
    /// The new order's price, with the fees of `channel`.
    pub price: Option<PriceWithList>,
    pub channel: ChannelId,
}

/// The amounts of a resale, as shown to the seller.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ResaleQuote {
    pub price: i64,
    pub price_max: Option<i64>,
    pub price_step: i64,
    /// The amount that the buyer pays.
    pub total: i64,
    pub refund: i64,
    pub profit: i64,
}

impl CheckedDeal {
    pub(super) fn refund(&self) -> i64 {
        match &self.trade {
            Redemption::Tickets { old, credit, .. } => old.refund().saturating_sub(*credit),
            Redemption::Voucher { .. } | Redemption::GiftCard { .. } | Redemption::Resold { .. } => 0,
        }
    }
}

impl Sale {
    /// `hold` and `buyer` are as in `MakeDeal`.
    pub fn quote_deal(
        &self,
        deal: &Deal,
        hold: HoldId,
        buyer: BuyerId,
        partner: PartnerId,
        channel: ChannelId,
        now_ms: u64,
    ) -> Result<DealQuote, Rejection> {
        if let Deal::Exchange { old, .. } | Deal::Move { old, .. } = deal {
            self.check_standalone(*old, partner)?;
        }
        let owner = self.transient_hold(hold, buyer, partner, channel);
        let checked = self.check_deal(deal, OrderId(0), owner, now_ms.max(self.now_ms))?;
        let (credit, kept, premium) = match &checked.trade {
            Redemption::Tickets { old, credit, .. } => (*credit, old.retained(), 0),
            Redemption::Voucher { credit, .. } | Redemption::GiftCard { credit } => (*credit, 0, 0),
            Redemption::Resold { profit, .. } => (0, 0, *profit),
        };
        Ok(DealQuote {
            due: checked.due,
            credit,
            refund: checked.refund(),
            kept,
            premium,
            channel: checked.owner.channel,
            price: match checked.price.map(Arc::new) {
                Some(price) => self.price_list_of(price.version).map(|price_list| PriceWithList { price, price_list }),
                None => self.price_of_hold(hold),
            },
        })
    }

    /// Computes the proceeds of reselling a ticket at an asking price, which defaults to its face value.
    pub fn quote_resale(
        &self,
        order: OrderId,
        place: u16,
        price: Option<i64>,
        partner: PartnerId,
        now_ms: u64,
    ) -> Result<ResaleQuote, Rejection> {
        self.check_standalone(order, partner)?;
        self.orders.check_paid(order, partner)?;
        let (priced, face) = self.ticket_book().face_value(&self.ticket_book().ticket_of(order, place)?)?;
        let price = price.unwrap_or(face.price);
        let (ticket, max) = self.check_offer(partner, order, place, Some(price), now_ms)?;
        let (resold, profit) = self.price_resale(&ticket, price)?;
        let old = self.check_removal(order, &[place], Repricing::Keep)?;
        Ok(ResaleQuote {
            price,
            price_max: Some(max).filter(|max| *max < AMOUNT_MAX),
            price_step: priced.price_list.list.terms.step().max(1),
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
