//! `RequestExchange`: a buyer exchanges tickets of another event for their hold in this one. A provider collects any
//! difference first. The new order's ID identifies the request, so a repeat changes nothing.

use std::sync::Arc;

use onsale_core::change::Change;
use onsale_core::ids::{PartnerId, VisitorId};
use onsale_core::orders::{Deal, Money};
use onsale_core::price::ShortString;
use onsale_core::rejection::Rejection;

use crate::command::Request;
use crate::command::service::{CommandResult, success};
use crate::exchanges::between_events::Exchange;
use crate::holds::buyer_limits::{BuyerCheck, EmailTags};
use crate::orders::vault::Envelope;
use crate::sale::Sale;

/// The buyer's personal data for the new order, and how to check their limits.
pub(crate) struct ExchangeBuyer<'a> {
    pub contact: Option<&'a Arc<Envelope>>,
    pub holders: &'a [Option<Arc<Envelope>>],
    /// How often the old order's address had changed when `contact` was copied.
    pub email_changes: u32,
    pub check: Option<BuyerCheck>,
}

impl Sale {
    /// Refuses a hold that something else has pinned.
    pub(crate) fn guard_exchange_request(&self, exchange: &Exchange, partner: PartnerId) -> Result<(), Rejection> {
        let (order, hold) = (exchange.trade_in.new_order, exchange.hold);
        match self.commitments().exchange_progress(order, hold, partner) {
            Some(_) => Ok(()),
            None => self.check_unpinned_checkout(hold, order, partner),
        }
    }

    pub(crate) fn request_exchange(
        &mut self,
        request: &Request<'_>,
        exchange: &Arc<Exchange>,
        provider: ShortString,
        ExchangeBuyer { contact, holders, email_changes, check }: ExchangeBuyer<'_>,
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        let (trade_in, hold, partner) = (&exchange.trade_in, exchange.hold, request.partner);
        let (order, due) = (trade_in.new_order, exchange.due());
        if self.commitments().exchange_progress(order, hold, partner).is_some() {
            return success();
        }
        if !exchange.by_buyer || exchange.seller != partner || exchange.old_event == trade_in.new_event {
            return Err(Rejection::UnknownHold);
        }
        let (held, _) = self.check_exchange_cart(exchange)?;
        let new = self.orders.check_new(order)?;
        let ended = self.check_new_request(order)?;
        self.extensions.protocol.check_capacity()?;
        self.order_terms().check_needs_no_group(hold)?;
        let deal = Deal::DateExchange;
        if due > 0 {
            self.orders.owed_for(hold).ok_or(Rejection::NoPrices)?;
            self.orders.check_payment_capacity()?;
            // This refuses a bank transfer.
            self.check_slow_payment(order, held.hold(), provider, Some(&deal))?;
        }
        // Reject invalid personal data now: unlike staff, a buyer cannot add it later.
        self.vault.check_all(holders.iter().flatten().chain(contact))?;
        let named_holders = (0..=u16::MAX).zip(holders).take(exchange.ticket_types.len());
        let named_holders = Vec::from_iter(named_holders.filter_map(|(place, it)| Some((place, it.clone()?))));
        named_holders.iter().try_for_each(|(_, it)| self.vault.check_holder(it))?;
        if named_holders.is_empty() && self.vault.terms().real_names {
            return Err(Rejection::DocumentNeeded);
        }
        // The holders come from the old tickets, so the shop cannot fill in those who were named in the queue.
        if let Some(room) = self.room().filter(|_| self.is_high_demand())
            && let Some(visitor) = room.status(VisitorId(held.hold().buyer.0), partner)
        {
            let registered = named_holders.iter().filter(|(_, it)| self.vault.is_registered(visitor.number, it));
            if registered.count() < exchange.ticket_types.len() {
                return Err(Rejection::NamesDiffer);
            }
        }
        self.check_documents(order, Some(hold), &named_holders)?;
        let displaced = contact.zip(check).map(|(contact, check)| {
            self.check_buyer(request, order, Some(hold), EmailTags::from(&contact.tags), check, false)
        });
        let displaced = displaced.transpose()?;
        // This is the last step that can refuse, and the first that changes anything.
        self.stage_exchange(exchange, contact, holders)?;

        for (unpaid, its_hold) in displaced.into_iter().flatten() {
            self.displace(partner, unpaid, its_hold, changes);
        }
        self.add_request(exchange, email_changes, &ended);
        if due > 0 {
            let money = Money { amount: due, ..exchange.price };
            self.orders.await_payment(new, held.hold(), provider, money, Some(Box::new(deal)), self.now_ms);
            self.flag_excess_attempts(order, partner, held.hold().buyer);
        } else {
            self.send_exchange_request(order);
        }
        success()
    }
}
