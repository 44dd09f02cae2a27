//! Reads the accounts that a payment has used, so that any node can decide whether to trust a provider's webhook.

use onsale_core::ids::OrderId;
use onsale_core::orders::Payment;
use onsale_core::rejection::Rejection;
use onsale_core::stored;

use crate::event::queries::EventQuery;
use crate::sale::Sale;

pub struct GetPaymentAccounts {
    pub order: OrderId,
}

pub struct PaymentAccounts {
    /// The account at which the payment was started.
    pub own: String,
    /// The account of each charge.
    pub collectors: Vec<String>,
}

stored!(GetPaymentAccounts: order);
stored!(PaymentAccounts: own collectors);

impl PaymentAccounts {
    pub fn of(payment: &Payment) -> PaymentAccounts {
        PaymentAccounts {
            own: payment.provider.as_str().to_owned(),
            collectors: payment.charges.iter().map(|it| payment.provider_of(it).as_str().to_owned()).collect(),
        }
    }
}

impl EventQuery for GetPaymentAccounts {
    const NUMBER: u32 = 410;
    type Output = PaymentAccounts;

    fn run(&self, sale: &Sale, _now_ms: u64) -> Result<PaymentAccounts, Rejection> {
        sale.payment(self.order).map(PaymentAccounts::of).ok_or(Rejection::UnknownPayment)
    }
}
