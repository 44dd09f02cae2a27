//! `FinishTestPayment`: stands in for the provider's page and webhook in the built-in sandbox.

use onsale_core::ids::{OrderId, SaleId};
use onsale_core::orders::Money;
use onsale_engine::providers::built_in;
use onsale_proto::channel::v1::{FinishTestPaymentRequest, FinishTestPaymentResponse, GetPaymentRequest, PaymentState};
use tonic::{Request, Status};

use super::Payments;
use super::abandon::submit_as_provider;
use crate::sales::parse_id;
use crate::{CallCategory, reads, status};

impl Payments {
    pub async fn finish_test_payment(
        &self,
        request: Request<FinishTestPaymentRequest>,
    ) -> Result<FinishTestPaymentResponse, Status> {
        let partners = self.port.partners()?;
        let (reader, deadline) = reads::admit(&self.port, CallCategory::Selling, &request)?;
        let FinishTestPaymentRequest { event_id, order_id, abandon } = request.into_inner();
        let (sale, order) = (SaleId(event_id), OrderId(parse_id("order_id", &order_id)?));
        let query = GetPaymentRequest { event_id, order_id };
        let payment = self.read(query.clone(), reader, deadline).await?;
        if payment.state() != PaymentState::Awaiting {
            return Ok(FinishTestPaymentResponse { payment: Some(payment) });
        }
        let event = partners.router.event(sale);
        if payment.provider != built_in::NAME || !event.is_some_and(|event| event.test_mode) {
            let reason =
                format!("must be an order of an event in test mode that is being paid with {}", built_in::NAME);
            return Err(status::bad_field("order_id", reason));
        }
        let command = if abandon {
            built_in::close_command(order)
        } else {
            built_in::pay_command(order, Money::new(&payment.currency, payment.amount))
        };
        submit_as_provider(partners, sale, command, deadline).await?;
        Ok(FinishTestPaymentResponse { payment: Some(self.read(query, reader, deadline).await?) })
    }
}
