//! Ends a payment and keeps its hold, so that the buyer can pay in another way.

use std::time::Duration;

use actors::codec::record;
use domain::command::{Command, Service};
use domain::ids::{ChannelId, IdempotencyKey, OrderId, PartnerId, SaleId};
use domain::price::Word;
use domain::{Feature, PaymentNote};
use proto::channel::v1::{AbandonPaymentRequest, GetPaymentRequest, Payment, PaymentState};
use tokio::time::Instant;
use tonic::{Request, Status};

use super::Payments;
use crate::payment_page::Page;
use crate::sales::read_id;
use crate::{Entrance, Lane, Partners, reads, status, unary};

const REFUSAL_TIMEOUT: Duration = Duration::from_secs(5);

impl Payments {
    pub(super) async fn abandon(
        &self,
        request: Request<AbandonPaymentRequest>,
    ) -> Result<Payment, Status> {
        let Entrance::Partners(partners) = &self.entrance else {
            return Err(Status::unimplemented(
                "this method is not available on the peer port",
            ));
        };
        let (reader, until) = reads::read(&self.entrance, Lane::Selling, &request)?;
        let AbandonPaymentRequest { event_id, order_id } = request.into_inner();
        let own = GetPaymentRequest { event_id, order_id };
        let payment = self.read(own.clone(), reader, until).await?;
        if payment.state() != PaymentState::Awaiting {
            return Ok(payment);
        }
        let ((order, provider), note) = (names(&payment)?, PaymentNote::Abandoned);
        let command = Service::NotePayment {
            order,
            provider,
            note,
        };
        report(partners, SaleId(event_id), command.into(), until).await?;
        self.read(own, reader, until).await
    }
}

impl Page {
    /// Gives a new payment its address, or ends it if the provider cannot take the amount.
    pub(crate) async fn open(
        &self,
        partners: &Partners,
        payment: Payment,
    ) -> Result<Payment, Status> {
        let mut payment = self.put_into(payment);
        let is_refused = payment.state() == PaymentState::Awaiting
            && payment.url.is_empty()
            && !payment.refusal.is_empty();
        if is_refused && Feature::PaymentRefusals.is_active_at(partners.router.log_level()) {
            let ((order, provider), note) =
                (names(&payment)?, PaymentNote::refused(&payment.refusal));
            let until = Instant::now() + REFUSAL_TIMEOUT;
            let noted = Service::NotePayment {
                order,
                provider,
                note,
            };
            for command in [noted.into(), Command::ClosePayment { order, provider }] {
                report(partners, SaleId(self.event_id), command, until).await?;
            }
            payment.set_state(PaymentState::Over);
            payment.pay_until_ms = 0;
        }
        Ok(payment)
    }
}

fn names(payment: &Payment) -> Result<(OrderId, Word), Status> {
    let order = OrderId(read_id("order_id", &payment.order_id)?);
    Ok((order, Word::new(&payment.provider).unwrap_or_default()))
}

/// Records a command on a provider's behalf. Such commands need no key.
pub(super) async fn report(
    partners: &Partners,
    sale: SaleId,
    command: Command<'static>,
    until: Instant,
) -> Result<(), Status> {
    let report = domain::command::Request {
        partner: PartnerId(0),
        channel: ChannelId(0),
        key: IdempotencyKey(0),
        hash: 0,
        command,
    };
    let mut encoded = Vec::new();
    record::encode(&report, &mut encoded).map_err(|error| status::internal(&error.to_string()))?;
    let answer = unary::ask(&partners.gateway, sale, encoded, until, None).await;
    status::of_answer(answer, partners.wall.now_ms()).map(drop)
}
