//! `StartSeasonPayment`: one payment in the first event that covers the holds in all events.
//!
//! Each event checks its hold again when the money arrives. The check here only spares the buyer a payment that would
//! be refunded.

use futures::FutureExt as _;
use onsale_actors::codec::answer::AnswerDetail;
use onsale_core::ids::SaleId;
use onsale_core::rejection::Rejection;
use onsale_engine::input::{Checkout, Violations};
use onsale_proto::channel::v1 as pb;
use tokio::time::timeout_at;
use tonic::{Request, Status};

use super::view::{is_rejection, with_event_id};
use super::{Call, Seasons};
use crate::payment_page::Page;
use crate::payments::Payments;
use crate::sales::id_or_key;
use crate::{references, status};

impl Seasons {
    pub async fn start_season_payment(
        &self,
        mut request: Request<pb::StartSeasonPaymentRequest>,
    ) -> Result<pb::StartSeasonPaymentResponse, Status> {
        references::accept(&self.port, &mut request).await?;
        let partners = self.port.partners()?;
        let mut violations = Violations::default();
        // A *part* is one event of the season ticket, with the price that the caller expects for it.
        let parts = violations.parts(request.get_ref());
        let parts = violations.finish(parts).map_err(status::bad_request)?;
        let payment = request.get_mut().payment.get_or_insert_default();
        let page = Page::new(payment, partners).map_err(status::bad_request)?;
        page.check_available()?;
        let (first, payment) = (SaleId(payment.event_id), payment.clone());
        let deadline = self.admit(&request, first, &request.get_ref().other_event_ids)?;
        // Test and live events cannot be mixed: resetting the test event would refund the payment and cancel the live
        // parts.
        let is_test = |event: SaleId| partners.router.event(event).map(|it| it.test_mode);
        let mut violations = Violations::default();
        if (parts.iter()).any(|(event, _)| is_test(*event) != is_test(first)) {
            violations.add("other_event_ids", "must all have the same test mode setting as the first event");
        }
        // All the money goes to one account, so every event must offer it.
        let offers = |event: SaleId| {
            let providers = partners.config.providers.of_event(event);
            providers.iter().any(|it| it.name.is(&payment.provider))
        };
        if offers(first) && !parts.iter().all(|(event, _)| offers(*event)) {
            violations.add("other_event_ids", "must all offer the payment account that the request names");
        }
        violations.finish(()).map_err(status::bad_request)?;
        let message = request.get_ref();
        let contact = payment.contact.as_deref();
        let checkout = Checkout::read(message, "payment.", contact, &payment.holders).map_err(status::bad_request)?;

        let call = Call::new(&request).checking(contact, &payment.provider);
        let result = timeout_at(deadline, self.check_holds(&call, payment, &parts)).await;
        result.map_err(|_| status::deadline_passed())??;
        if let Some(checkout) = checkout {
            self.store_checkout(&call, first, &message.other_event_ids, &checkout).await?;
        }
        let result = self.sales.execute(request).await;
        match result.map_err(|error| with_event_id(first, error))?.detail {
            Some(AnswerDetail::Payment(payment)) => {
                Ok(pb::StartSeasonPaymentResponse { payment: Some(page.open(partners, *payment).await?) })
            }
            _ => Err(status::payment_forgotten()),
        }
    }

    /// Refuses holds that would not be sold at these prices. A retry of a started payment passes regardless of its
    /// holds.
    async fn check_holds(
        &self,
        call: &Call,
        payment: pb::StartPaymentRequest,
        parts: &[(SaleId, i64)],
    ) -> Result<(), Status> {
        let events: Vec<SaleId> = parts.iter().map(|(event, _)| *event).collect();
        let holds = self.read_holds(call, &events, &payment.hold_id, None).await;
        let refusal = match holds.and_then(|holds| check_prices(&holds.prices, parts)) {
            Err(refusal) if is_rejection(&refusal) => refusal,
            other => return other,
        };
        // The holds were rejected. If the payment already exists, this is a retry, which must succeed.
        let request = call.new_request(pb::GetPaymentRequest {
            event_id: payment.event_id,
            order_id: id_or_key(payment.order_id, payment.idempotency_key),
        });
        match Payments::new(self.port.clone()).get_payment(request).boxed().await {
            Ok(_) => Ok(()),
            Err(error) if is_rejection(&error) => Err(refusal),
            Err(error) => Err(error),
        }
    }
}

fn check_prices(prices: &[pb::SeasonPrice], parts: &[(SaleId, i64)]) -> Result<(), Status> {
    let price_of = |event: SaleId| {
        let entry = prices.iter().find(|entry| entry.event_id == event.0);
        let price = entry.and_then(|entry| entry.price.as_ref());
        price.map_or(0, |price| price.total)
    };
    let differs = |(event, total): &&(SaleId, i64)| price_of(*event) != *total;
    match parts.iter().find(differs) {
        Some((event, _)) => Err(with_event_id(*event, status::refused(Rejection::SeasonPriceDiffers))),
        None => Ok(()),
    }
}
