//! Reads what an event has recorded about some payments, so that any node can compare them with their provider.

use onsale_core::ids::OrderId;
use onsale_core::orders::Charge;
use onsale_core::price::ShortString;
use onsale_core::rejection::Rejection;
use onsale_core::stored;

use crate::event::queries::EventQuery;
use crate::sale::Sale;

/// Returns one entry for each order, which is `None` if it has no payment.
pub struct GetPaymentRecords {
    pub orders: Vec<OrderId>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PaymentRecord {
    /// The account at which the payment was started.
    pub provider: ShortString,
    pub charges: Vec<ChargeRecord>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChargeRecord {
    /// The account that collected it.
    pub provider: ShortString,
    pub charge: Charge,
    /// The platform's fee before any refund, or `None` if the event has not recorded the account's terms.
    pub platform_fee: Option<i64>,
}

stored!(GetPaymentRecords: orders);
stored!(PaymentRecord: provider charges);
stored!(ChargeRecord: provider charge platform_fee);

impl EventQuery for GetPaymentRecords {
    const NUMBER: u32 = 360;
    type Output = Vec<Option<PaymentRecord>>;

    fn run(&self, sale: &Sale, _now_ms: u64) -> Result<Self::Output, Rejection> {
        Ok(Vec::from_iter(self.orders.iter().map(|order| {
            let payment = sale.payment(*order)?;
            let charges = payment.charges.iter().map(|charge| ChargeRecord {
                provider: payment.provider_of(charge),
                charge: charge.clone(),
                platform_fee: sale.extensions().holders.fee_of(payment, charge),
            });
            Some(PaymentRecord { provider: payment.provider, charges: charges.collect() })
        })))
    }
}
