//! `DescribeBuyer`: stores a checkout like `DescribeCheckout`, if the buyer stays within the `buyer_limits`.
//!
//! Its rejections are not remembered, because the buyer repeats the checkout after signing in or changing the hold.

use std::sync::Arc;

use onsale_core::change::Change;
use onsale_core::ids::{HoldId, OrderId};

use crate::command::Request;
use crate::command::service::{CommandResult, success};
use crate::holds::buyer_limits::{BuyerCheck, EmailTags, LIMITS_MARKER};
use crate::orders::vault::{Envelope, Origin};
use crate::sale::Sale;

pub(crate) struct BuyerCheckout {
    pub order: OrderId,
    pub hold: Option<HoldId>,
    pub group: u64,
    pub check: BuyerCheck,
    pub is_transfer: bool,
}

impl Sale {
    pub(crate) fn describe_buyer(
        &mut self,
        request: &Request<'_>,
        checkout: BuyerCheckout,
        contact: &Arc<Envelope>,
        holders: &[(u16, Arc<Envelope>)],
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        let BuyerCheckout { order, hold, group, check, is_transfer } = checkout;
        let (partner, email) = (request.partner, EmailTags::from(&contact.tags));
        hold.map_or(Ok(()), |hold| self.orders.check_no_open_payment(hold))?;
        let displaced = self.check_buyer(request, order, hold, email, check, is_transfer)?;
        self.describe_checkout(partner, order, hold, Some(contact), holders, group)?;

        let contact_number = self.vault.checkouts(order..=order).find_map(|(_, number, entry)| {
            (entry.partner == partner && matches!(entry.origin, Origin::Checkout { place: None, .. })).then_some(number)
        });
        if let Some(number) = contact_number {
            self.vault.count_under(number, LIMITS_MARKER);
        }
        self.note_verification(order, check != BuyerCheck::Unverified);
        // From now on, an erasure must not reset the limits.
        self.extensions.erased_buyers.get_or_insert_default();
        for (unpaid, its_hold) in displaced {
            self.displace(partner, unpaid, its_hold, changes);
        }
        success()
    }
}
