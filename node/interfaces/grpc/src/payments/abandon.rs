//! Ends a payment and keeps its hold, so that the buyer can pay in another way.

use std::time::Duration;

use onsale_core::ids::{ChannelId, IdempotencyKey, OrderId, PartnerId, SaleId};
use onsale_core::price::ShortString;
use onsale_domain::command::{Command, Service};
use onsale_domain::payments::PaymentNote;
use onsale_proto::channel::v1::{
    AbandonPaymentRequest, AbandonPaymentResponse, GetPaymentRequest, Payment, PaymentState,
};
use tokio::time::Instant;
use tonic::{Request, Status};

use super::Payments;
use crate::payment_page::Page;
use crate::sales::parse_id;
use crate::{CallCategory, Partners, reads, unary};

const REFUSAL_TIMEOUT: Duration = Duration::from_secs(5);

impl Payments {
    pub async fn abandon_payment(
        &self,
        request: Request<AbandonPaymentRequest>,
    ) -> Result<AbandonPaymentResponse, Status> {
        let partners = self.port.partners()?;
        let (reader, deadline) = reads::admit(&self.port, CallCategory::Selling, &request)?;
        let AbandonPaymentRequest { event_id, order_id } = request.into_inner();
        let query = GetPaymentRequest { event_id, order_id };
        let payment = self.read(query.clone(), reader, deadline).await?;
        let is_awaited_transfer = payment.state() == PaymentState::Processing && payment.transfer.is_some();
        if payment.state() != PaymentState::Awaiting && !is_awaited_transfer {
            return Ok(AbandonPaymentResponse { payment: Some(payment) });
        }
        let (order, provider) = order_and_provider(&payment)?;
        let command = Service::NotePayment { order, provider, note: PaymentNote::Abandoned };
        submit_as_provider(partners, SaleId(event_id), command.into(), deadline).await?;
        Ok(AbandonPaymentResponse { payment: Some(self.read(query, reader, deadline).await?) })
    }
}

impl Page {
    /// Adds the page's URL to a new payment, or ends the payment if the provider cannot take the amount.
    pub(crate) async fn open(&self, partners: &Partners, payment: Payment) -> Result<Payment, Status> {
        let mut payment = self.add_url(payment);
        let is_refused =
            payment.state() == PaymentState::Awaiting && payment.url.is_empty() && !payment.refusal.is_empty();
        if is_refused {
            let (order, provider) = order_and_provider(&payment)?;
            let deadline = Instant::now() + REFUSAL_TIMEOUT;
            let add_note = Service::NotePayment { order, provider, note: PaymentNote::refused(&payment.refusal) };
            for command in [add_note.into(), Command::ClosePayment { order, provider }] {
                submit_as_provider(partners, self.event_id, command, deadline).await?;
            }
            payment.set_state(PaymentState::Over);
            payment.pay_until_ms = 0;
        }
        Ok(payment)
    }
}

fn order_and_provider(payment: &Payment) -> Result<(OrderId, ShortString), Status> {
    let order = OrderId(parse_id("order_id", &payment.order_id)?);
    let provider = ShortString::new(&payment.provider).unwrap_or_default();
    Ok((order, provider))
}

/// Submits a command on a provider's behalf. Such commands need no idempotency key.
pub(super) async fn submit_as_provider(
    partners: &Partners,
    sale: SaleId,
    command: Command<'static>,
    deadline: Instant,
) -> Result<(), Status> {
    let request = onsale_domain::command::Request {
        // Zero means that the command comes from the node itself, not from a partner.
        partner: PartnerId(0),
        channel: ChannelId(0),
        key: IdempotencyKey::NONE,
        hash: 0,
        command,
    };
    unary::submit_command(partners, sale, &request, deadline).await.map(drop)
}
