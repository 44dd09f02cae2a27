//! `DescribeBuyer`: works like `DescribeCheckout`, if the contact stays within the `buyer_limits`.
//!
//! Its rejections are not remembered, because the buyer repeats the checkout after signing in or changing the hold.

use std::sync::Arc;

use onsale_core::change::Change;
use onsale_core::ids::{HoldId, OrderId};

use crate::command::Request;
use crate::command::service::{CommandResult, success};
use crate::holds::buyer_limits::{BuyerCheck, CAPPED, Inbox};
use crate::orders::vault::{Envelope, Origin};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn describe_buyer(
        &mut self,
        request: &Request<'_>,
        (order, hold, group): (OrderId, Option<HoldId>, u64),
        contact: &Arc<Envelope>,
        holders: &[(u16, Arc<Envelope>)],
        (check, is_transfer): (BuyerCheck, bool),
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        let (partner, inbox) = (request.partner, Inbox::from(&contact.tags));
        hold.map_or(Ok(()), |hold| self.orders.check_no_open_payment(hold))?;
        let displaced = self.check_buyer(request, order, hold, inbox, check, is_transfer)?;
        self.describe_checkout(partner, order, hold, Some(contact), holders, group)?;

        let stored = self.vault.checkouts(order..=order).find_map(|(_, number, it)| {
            (it.partner == partner && matches!(it.origin, Origin::Checkout { place: None, .. })).then_some(number)
        });
        if let Some(number) = stored {
            self.vault.count_under(number, CAPPED);
        }
        self.note_verification(order, check != BuyerCheck::Unverified);
        self.extensions.erased_buyers.get_or_insert_default();
        for (unpaid, its_hold) in displaced {
            self.displace(partner, unpaid, its_hold, changes);
        }
        success()
    }
}
