//! Reads the platform's fee for a payment, so that any node can send the provider what the ledger will post.

use onsale_core::ids::OrderId;
use onsale_core::rejection::Rejection;
use onsale_core::stored;

use crate::event::queries::EventQuery;
use crate::sale::Sale;

#[derive(Clone, Copy)]
pub struct GetFee {
    pub order: OrderId,
    /// When the provider account last changed, if that is known.
    pub changed_ms: Option<u64>,
}

#[derive(Clone, Copy)]
pub enum Fee {
    /// The payment started after the change, so the account's current fee applies.
    Current,
    Recorded {
        amount: i64,
    },
    /// The event has not recorded the account yet.
    Unrecorded,
}

stored!(GetFee: order changed_ms);
stored!(Fee: 1 Current, 2 Recorded { amount }, 3 Unrecorded);

impl EventQuery for GetFee {
    const NUMBER: u32 = 226;
    type Output = Fee;

    fn run(&self, sale: &Sale, _now_ms: u64) -> Result<Fee, Rejection> {
        let payment = sale.payment(self.order).ok_or(Rejection::UnknownPayment)?;
        if self.changed_ms.is_some_and(|at_ms| payment.asked_at_ms >= at_ms) {
            return Ok(Fee::Current);
        }
        let amount = sale.extensions().holders.fee(payment);
        Ok(amount.map_or(Fee::Unrecorded, |amount| Fee::Recorded { amount }))
    }
}
