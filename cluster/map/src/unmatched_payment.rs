//! Payments received for unknown events (stored as `PutStray`). No sale can handle them, so the map lists them until
//! they are refunded.

use onsale_log::v1 as pb;

use super::{Map, MapRejection};

/// The limit on unmatched payments. Beyond it, providers are asked to retry their webhooks later.
pub(crate) const UNMATCHED_PAYMENTS_MAX: usize = 10_000;
/// The maximum length of a provider name or charge ID, in bytes.
const NAME_MAX: usize = 255;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct UnmatchedId {
    pub sale_id: u64,
    pub order: u128,
    pub provider: String,
    /// The provider's ID for the charge.
    pub charge: String,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UnmatchedPayment {
    /// An ISO 4217 code. Empty if the amount is not a whole number of minor units.
    pub currency: String,
    pub amount: i64,
    /// The number of failed refunds, which also numbers the next attempt.
    pub failed_refunds: u32,
}

impl UnmatchedPayment {
    pub fn to_proto(&self, id: &UnmatchedId) -> pb::PutStray {
        let UnmatchedId { sale_id, order, provider, charge } = id;
        let UnmatchedPayment { currency, amount, failed_refunds } = self;
        pb::PutStray {
            sale_id: *sale_id,
            order_id: order.to_be_bytes().to_vec().into(),
            provider: provider.clone(),
            charge: charge.clone(),
            currency: currency.clone(),
            amount: *amount,
            failed_refunds: *failed_refunds,
            is_refunded: false,
        }
    }
}

impl Map {
    /// Stores or updates an unmatched payment, or removes it once it is refunded.
    pub(super) fn put_unmatched_payment(&mut self, put: &pb::PutStray) -> Result<(), MapRejection> {
        let pb::PutStray { sale_id, order_id, provider, charge, currency, amount, failed_refunds, is_refunded } = put;
        if self.sales.contains_key(sale_id) {
            return Err(MapRejection::SaleExists);
        }
        let is_name = |name: &str| (1..=NAME_MAX).contains(&name.len());
        if !is_name(provider) || !is_name(charge) || currency.len() > 3 {
            return Err(MapRejection::BadValue);
        }
        let order = order_id.as_ref().try_into();
        let id = UnmatchedId {
            sale_id: *sale_id,
            order: u128::from_be_bytes(order.map_err(|_| MapRejection::BadValue)?),
            provider: provider.clone(),
            charge: charge.clone(),
        };
        if *is_refunded {
            self.unmatched_payments.remove(&id);
            return Ok(());
        }
        if self.unmatched_payments.len() >= UNMATCHED_PAYMENTS_MAX && !self.unmatched_payments.contains_key(&id) {
            return Err(MapRejection::TooManyStrays);
        }
        let payment = UnmatchedPayment { currency: currency.clone(), amount: *amount, failed_refunds: *failed_refunds };
        self.unmatched_payments.insert(id, payment);
        Ok(())
    }
}
