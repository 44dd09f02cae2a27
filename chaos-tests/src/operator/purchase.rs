//! A buyer's record of which steps of a purchase were acknowledged. The audit checks the cluster against it. A
//! *disaster* is a restore or forced takeover, which may lose the last seconds of sales.

use anyhow::{Context as _, Result};
use bytes::Bytes;
use onsale_tools::local::provider;

use super::now_ms;

#[derive(Debug, Default)]
pub struct Purchase {
    /// The ID of the hold and of the order.
    pub id: u128,
    /// More than one for a season ticket.
    pub events: Vec<u64>,
    /// Seats in each event.
    pub seats: usize,
    /// The price of one ticket, in cents.
    pub price: i64,
    /// Whether a payment was started with the provider. If not, the shop collects the money.
    pub payment: Fact,
    /// The provider's page, until the buyer pays.
    pub payment_page: Option<String>,
    pub order: Fact,
    pub tickets: Vec<Ticket>,
    pub refund: Fact,
    /// Whether the refund is for the first ticket only.
    pub is_refund_partial: bool,
    /// Whether a recovery knew only the amount of that refund, and has ended the second ticket instead.
    pub is_other_ticket_voided: bool,
    pub is_disputed: bool,
    /// Whether the buyer's bank has taken the money back. No disaster undoes that.
    pub is_charged_back: bool,
    /// The check-in of the first ticket.
    pub scan: Fact,
    /// Tickets from the last seconds before a disaster, which the cluster has lost. Gates must refuse them.
    pub lost_tickets: Vec<Ticket>,
    /// Whether a disaster lost the start of the payment, so that only the provider has a record of it.
    pub is_payment_lost: bool,
}

/// Whether something has happened.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Fact {
    #[default]
    No,
    /// It was not acknowledged, or too late to be sure of surviving a disaster.
    Maybe,
    /// It was acknowledged at this time, in Unix milliseconds.
    Since(u64),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ticket {
    pub event: u64,
    pub number: String,
    pub seat: String,
    pub code: String,
}

impl Fact {
    pub fn acknowledged(has_happened: bool) -> Fact {
        if has_happened { Fact::Since(now_ms()) } else { Fact::No }
    }

    pub(crate) fn is_certain(self) -> bool {
        matches!(self, Fact::Since(_))
    }

    pub(crate) fn allow_loss_from(&mut self, from_ms: u64) {
        if matches!(*self, Fact::Since(at_ms) if at_ms >= from_ms) {
            *self = Fact::Maybe;
        }
    }
}

impl Purchase {
    pub(crate) fn id_bytes(&self) -> Bytes {
        Bytes::copy_from_slice(&self.id.to_be_bytes())
    }

    /// Returns the payment's reference at the provider.
    pub fn reference(&self) -> String {
        format!("{}-{:032x}", self.events[0], self.id)
    }

    /// Returns whether the provider collects the money, instead of the shop.
    pub(crate) fn uses_provider(&self) -> bool {
        self.payment != Fact::No || self.is_payment_lost
    }

    pub(crate) fn pay_on_page(&mut self) -> Result<()> {
        let page = self.payment_page.take().context("the payment is not open")?;
        self.order = Fact::Maybe;
        provider::pay_on_page(&page)
    }

    pub(crate) fn is_season(&self) -> bool {
        self.events.len() > 1
    }

    pub(crate) fn is_uncertain(&self) -> bool {
        [self.payment, self.order, self.refund].contains(&Fact::Maybe)
    }

    /// Allows the cluster to have lost what it acknowledged from this time on.
    pub(crate) fn allow_loss_from(&mut self, from_ms: u64) {
        for fact in [&mut self.payment, &mut self.order, &mut self.refund, &mut self.scan] {
            fact.allow_loss_from(from_ms);
        }
    }

    /// Returns the tickets that were not refunded.
    pub(crate) fn valid_tickets(&self) -> impl Iterator<Item = &Ticket> {
        // A ticket's number ends in its place in the order.
        let returned = if self.is_other_ticket_voided { "-2" } else { "-1" };
        self.tickets
            .iter()
            .filter(|_| !self.is_charged_back)
            .filter(move |it| self.refund == Fact::No || (self.is_refund_partial && !it.number.ends_with(returned)))
    }

    /// Returns the number of tickets that the order has if it exists.
    pub(crate) fn ticket_count(&self) -> usize {
        match self.refund {
            _ if self.is_charged_back => 0,
            Fact::No => self.seats * self.events.len(),
            _ if self.is_refund_partial => self.seats - 1,
            _ => 0,
        }
    }

    pub fn value(&self) -> i64 {
        self.valid_tickets().count() as i64 * self.price
    }
}
