//! `SellAtCounter`: confirms a hold, records the payment at the till and stores the contact, in one step.
//!
//! A reservation becomes an order of the seller who takes the money, and passes its contact on unless another is given.

use std::sync::Arc;

use super::PaymentReference;
use super::service::Served;
use crate::change::Change;
use crate::ids::{HoldId, OrderId, PartnerId};
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::till::{Purpose, Tender};
use crate::vault::Envelope;

impl Sale {
    pub(super) fn sell_at_counter(
        &mut self,
        partner: PartnerId,
        (hold, order): (HoldId, OrderId),
        (payment, tender): (&PaymentReference, &Tender),
        contact: Option<&Arc<Envelope>>,
        changes: &mut Vec<Change>,
    ) -> Served {
        self.at_till(tender, Purpose::Sale, &[order], |sale| {
            let held = sale.check_counter_hold(hold, partner)?;
            sale.check_checkout(held.hold())?;
            sale.orders.check_unawaited(hold)?;
            let new = sale.orders.check_new(order)?;
            sale.vault.check_all(contact.into_iter())?;

            let seats = sale
                .sell(held.sold_by(partner), (order, new), payment, changes)
                .seats;
            let reserved = sale.take_reservation_contact(hold);
            // Only a full vault can refuse a reservation's contact. The order stands without it.
            let _refusal = sale.describe_order(
                partner,
                order,
                contact.or(reserved.as_ref()),
                &String::new(),
            );
            Ok::<_, Rejection>(seats)
        })
    }
}
