//! `FinishTestPayment`: stands in for the provider's page and webhook in the built-in sandbox.

use domain::Money;
use domain::ids::{OrderId, SaleId};
use onsale_engine::providers::built_in;
use proto::channel::v1::{FinishTestPaymentRequest, GetPaymentRequest, Payment, PaymentState};
use tonic::{Request, Status};
use tonic_types::FieldViolation;

use super::Payments;
use super::ending::report;
use crate::sales::read_id;
use crate::{Entrance, Lane, reads, status};

impl Payments {
    pub(super) async fn finish_in_sandbox(
        &self,
        request: Request<FinishTestPaymentRequest>,
    ) -> Result<Payment, Status> {
        let Entrance::Partners(partners) = &self.entrance else {
            return Err(Status::unimplemented(
                "this method is not available on the peer port",
            ));
        };
        let (reader, until) = reads::read(&self.entrance, Lane::Selling, &request)?;
        let FinishTestPaymentRequest {
            event_id,
            order_id,
            abandon,
        } = request.into_inner();
        let (sale, order) = (SaleId(event_id), OrderId(read_id("order_id", &order_id)?));
        let own = GetPaymentRequest { event_id, order_id };
        let payment = self.read(own.clone(), reader, until).await?;
        if payment.state() != PaymentState::Awaiting {
            return Ok(payment);
        }
        if payment.provider != built_in::NAME
            || !partners
                .router
                .event(sale)
                .is_some_and(|event| event.test_mode)
        {
            let why = format!(
                "must be an order of an event in test mode that is being paid with {}",
                built_in::NAME
            );
            return Err(status::bad_request(vec![FieldViolation::new(
                "order_id", why,
            )]));
        }
        let command = if abandon {
            built_in::close(order)
        } else {
            built_in::pay(order, Money::new(&payment.currency, payment.amount))
        };
        report(partners, sale, command, until).await?;
        self.read(own, reader, until).await
    }
}
