//! `StartSeasonPayment`: one payment in the first event, for the holds in all.
//!
//! Each event checks its hold again when the money has come. The look at the holds here only spares the buyer a payment that
//! would go back.

use actors::codec::answer::AnswerDetail;
use domain::ids::SaleId;
use domain::rejection::Rejection;
use onsale_engine::input::{Checkout, Violations};
use proto::channel::v1 as pb;
use proto::channel::v1::FailureReason;
use proto::channel::v1::payments_service_server::PaymentsService as _;
use tokio::time::timeout_at;
use tonic::{Request, Status};

use super::view::{at_event, is_rejection};
use super::{Call, Seasons};
use crate::payment_page::Page;
use crate::payments::Payments;
use crate::sales::chosen;
use crate::{Entrance, status};

impl Seasons {
    pub(super) async fn start_payment(
        &self,
        mut request: Request<pb::StartSeasonPaymentRequest>,
    ) -> Result<pb::Payment, Status> {
        let Entrance::Partners(partners) = &self.entrance else {
            return Err(Status::unimplemented(
                "this method is not available on the peer port",
            ));
        };
        let mut check = Violations::default();
        let parts = check.parts(request.get_ref());
        let parts = check.none(parts).map_err(status::bad_request)?;
        let payment = request.get_mut().payment.get_or_insert_default();
        let page = Page::of(payment, partners).map_err(status::bad_request)?;
        page.must_be_offered()?;
        let (first, payment) = (payment.event_id, payment.clone());
        let until = self.admit(&request, first, &request.get_ref().other_event_ids)?;
        // Reopening a trial would refund the payment and cancel the parts of real events.
        let is_trial = |event: SaleId| partners.router.event(event).map(|it| it.test_mode);
        let mut check = Violations::default();
        if (parts.iter()).any(|(event, _)| is_trial(*event) != is_trial(SaleId(first))) {
            check.add(
                "other_event_ids",
                "must all have the same test mode setting as the first event",
            );
        }
        // All the money goes to one account, so every event must offer it.
        let offers = |event: SaleId| {
            partners
                .config
                .providers
                .of_event(event)
                .iter()
                .any(|it| it.name.is(&payment.provider))
        };
        if offers(SaleId(first)) && !parts.iter().all(|(event, _)| offers(*event)) {
            check.add(
                "other_event_ids",
                "must all offer the payment account that the request names",
            );
        }
        check.none(()).map_err(status::bad_request)?;
        let asked = request.get_ref();
        let checkout = Checkout::read(
            asked,
            "payment.",
            payment.contact.as_deref(),
            &payment.holders,
        );
        let checkout = checkout.map_err(status::bad_request)?;

        let call = Call::of(&request);
        let checked = timeout_at(until, self.check_unless_begun(&call, payment, &parts)).await;
        checked.map_err(|_| status::failed(FailureReason::DeadlinePassed, 0))??;
        if let Some(checkout) = checkout {
            self.store_checkout(&call, (first, &asked.other_event_ids), &checkout)
                .await?;
        }
        let begun = self.sales.decide_for(request).await;
        match begun.map_err(|refused| at_event(first, refused))?.told {
            Some(AnswerDetail::Payment(payment)) => page.open(partners, *payment).await,
            // It was over so long ago that it is forgotten.
            _ => Err(status::rejected(Rejection::UnknownPayment, 0)),
        }
    }

    /// Refuses holds that would not be sold for these prices. A repeated call passes, whatever has become of its holds.
    async fn check_unless_begun(
        &self,
        call: &Call,
        payment: pb::StartPaymentRequest,
        parts: &[(SaleId, i64)],
    ) -> Result<(), Status> {
        let events: Vec<u64> = parts.iter().map(|(event, _)| event.0).collect();
        let held = self.read_holds(call, &events, &payment.hold_id, None).await;
        let refusal = match held.and_then(|held| compare(&held.prices, parts)) {
            Err(refusal) if is_rejection(&refusal) => refusal,
            other => return other,
        };
        let ask = call.with(pb::GetPaymentRequest {
            event_id: payment.event_id,
            order_id: chosen(payment.order_id, payment.idempotency_key),
        });
        match Payments::new(self.entrance.clone()).get_payment(ask).await {
            Ok(_) => Ok(()),
            Err(told) if is_rejection(&told) => Err(refusal),
            Err(told) => Err(told),
        }
    }
}

fn compare(prices: &[pb::SeasonPrice], parts: &[(SaleId, i64)]) -> Result<(), Status> {
    let costs = |event: SaleId| {
        let known = prices.iter().find(|known| known.event_id == event.0);
        let price = known.and_then(|known| known.price.as_ref());
        price.map_or(0, |price| price.total)
    };
    match parts.iter().find(|(event, total)| costs(*event) != *total) {
        Some((event, _)) => Err(at_event(
            event.0,
            status::rejected(Rejection::SeasonPriceDiffers, 0),
        )),
        None => Ok(()),
    }
}
