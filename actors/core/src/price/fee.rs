//! Fees: which tickets and orders pay them, and how much. Totals, breakdowns and the ledger all use `List::fee_lines`.

use super::{List, PricedTicket, WHOLE_PPM};
use crate::ids::ChannelId;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum FeePer {
    #[default]
    Ticket,
    Order,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Fee {
    pub name: String,
    pub amount: i64,
    /// The share of the discounted price, in millionths.
    pub share_ppm: u32,
    pub per: FeePer,
    pub tax_ppm: u32,
    /// The channels that charge it; empty: all.
    pub channels: Vec<u16>,
    /// The ticket types that pay it, sorted; empty: all.
    pub types: Vec<u16>,
    /// Whether free tickets pay it too. See `List::charges_free_tickets`.
    pub on_free_tickets: bool,
    /// Whether only tickets that are sent on paper pay it.
    pub by_post: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FeeLine<'a> {
    pub fee: &'a Fee,
    /// The index of the ticket; `None` for a fee per order.
    pub ticket: Option<usize>,
    pub amount: i64,
}

impl Fee {
    /// Returns whether it uses a setting that needs log level 3.
    pub fn has_level_3_keys(&self) -> bool {
        self.share_ppm > 0 || !self.types.is_empty() || self.on_free_tickets || self.by_post
    }

    pub fn is_valid(&self, types: usize) -> bool {
        self.share_ppm <= WHOLE_PPM
            && self.types.is_sorted_by(|a, b| a < b)
            && self.types.iter().all(|kind| usize::from(*kind) < types)
    }
}

impl List {
    /// Returns whether a free ticket pays this fee. Under the uncorrected calculation of release 0.2, it pays every
    /// fee.
    pub fn charges_free_tickets(&self, fee: &Fee) -> bool {
        fee.on_free_tickets || fee.by_post || !self.terms.is_corrected()
    }

    /// Returns what these tickets are charged in a channel, fee by fee.
    pub fn fee_lines<'a>(
        &'a self,
        tickets: &'a [PricedTicket],
        channel: ChannelId,
    ) -> impl Iterator<Item = FeeLine<'a>> {
        self.all_fees_in(channel).flat_map(move |fee| {
            let is_per_ticket = fee.per == FeePer::Ticket;
            // Each chunk is charged once: a single ticket, or the whole order.
            let charged = tickets.chunks(if is_per_ticket { 1 } else { usize::MAX });
            charged.enumerate().filter_map(move |(at, tickets)| {
                Some(FeeLine { fee, ticket: is_per_ticket.then_some(at), amount: self.fee_on(fee, tickets)? })
            })
        })
    }

    /// Returns one charge for these tickets together, or `None` if none of them pays the fee.
    fn fee_on(&self, fee: &Fee, tickets: &[PricedTicket]) -> Option<i64> {
        let paying = tickets.iter().filter(|ticket| {
            !ticket.marks.waives_fees
                && (ticket.marks.by_post || !fee.by_post)
                && (ticket.price > 0 || self.charges_free_tickets(fee))
                && (fee.types.is_empty() || fee.types.binary_search(&ticket.kind).is_ok())
        });
        let base = paying.map(|ticket| ticket.price).reduce(i64::saturating_add)?;
        // The fixed part of a per-order fee is not charged again after an exchange.
        let is_waived = fee.per == FeePer::Order && tickets.iter().all(|ticket| ticket.marks.waives_order_fee);
        let fixed = (!is_waived).then_some(fee.amount);
        if fee.share_ppm == 0 {
            return fixed;
        }
        // Compute the share as the price that remains after the opposite discount, so that it is rounded like a price.
        // Example: for a fee of 3% on 1000, 97% off is 970, which leaves 30.
        let complement = self.terms.percent_off(base, WHOLE_PPM.saturating_sub(fee.share_ppm));
        Some(fixed.unwrap_or(0).saturating_add(base.saturating_sub(complement)))
    }
}
