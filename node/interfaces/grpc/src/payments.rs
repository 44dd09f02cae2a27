//! `PaymentsService`: orders that are paid on a provider's page.

mod ending;
mod sandbox;

use actors::codec::answer::AnswerDetail;
use actors::codec::payment;
use domain::Feature;
use domain::ids::{OrderId, SaleId};
use domain::rejection::Rejection;
use onsale_engine::routing::peer::Reader;
use onsale_engine::routing::peer::{is_rejected_with, passed_on};
use proto::channel::v1::payments_service_client::PaymentsServiceClient;
use proto::channel::v1::payments_service_server::PaymentsService;
use proto::channel::v1::{
    AbandonPaymentRequest, AbandonPaymentResponse, FinishTestPaymentRequest,
    FinishTestPaymentResponse, GetPaymentRequest, GetPaymentResponse, Payment, StartPaymentRequest,
    StartPaymentResponse,
};
use tokio::time::Instant;
use tonic::{Request, Response, Status};

use crate::payment_page::Page;
use crate::reads::{self, Consistency, Location};
use crate::sales::{Sales, read_id};
use crate::{Entrance, Lane, contacts, status};

#[derive(Clone)]
pub struct Payments {
    entrance: Entrance,
    sales: Sales,
}

impl Payments {
    pub(crate) fn new(entrance: Entrance) -> Payments {
        Payments {
            sales: Sales::new(entrance.clone()),
            entrance,
        }
    }

    /// Reads how a payment stands where the sale's leader is.
    async fn read(
        &self,
        message: GetPaymentRequest,
        reader: Reader,
        until: Instant,
    ) -> Result<Payment, Status> {
        let id = OrderId(read_id("order_id", &message.order_id)?);
        let sale = SaleId(message.event_id);
        let replica =
            match reads::find(&self.entrance, reader, sale, Consistency::Leaders, until).await? {
                Location::Here(replica) => replica,
                Location::There(channel) => {
                    let request = passed_on(message, reader, Some(until));
                    let mut client = PaymentsServiceClient::new(channel);
                    let told = reads::told_in_time(until, client.get_payment(request)).await?;
                    return Ok(told.into_inner().payment.unwrap_or_default());
                }
            };
        let read = async {
            replica.prove().await?;
            let told = replica.read(move |sale| payment::told(sale, id, reader.partner));
            told.await
        };
        let found = reads::in_time(until, read).await?;
        found.map_err(|why| status::rejected(why, 0))
    }
}

#[tonic::async_trait]
impl PaymentsService for Payments {
    async fn start_payment(
        &self,
        request: Request<StartPaymentRequest>,
    ) -> Result<Response<StartPaymentResponse>, Status> {
        let Entrance::Partners(partners) = &self.entrance else {
            return Err(Status::unimplemented(
                "this method is not available on the peer port",
            ));
        };
        let mut request = request;
        let may_be_free = request.get_ref().provider.is_empty()
            && Feature::FreeCheckout.is_active_at(partners.router.log_level());
        let page = match Page::of(request.get_mut(), partners) {
            Ok(page) => page.must_be_offered().map(|()| Ok(page))?,
            // Without a provider, the sale accepts only a total of zero.
            Err(faults) if may_be_free && faults.iter().all(|fault| fault.field == "provider") => {
                Err(faults)
            }
            Err(faults) => return Err(status::bad_request(faults)),
        };
        contacts::before_payment(&self.entrance, &request, "", request.get_ref()).await?;
        let not_free = Rejection::PriceAboveMaximum { total: 0 };
        let decided = self
            .sales
            .decide_for(request)
            .await
            .map_err(|refusal| match &page {
                Err(faults) if is_rejected_with(&refusal, not_free) => {
                    status::bad_request(faults.clone())
                }
                _ => refusal,
            })?;
        match decided.told {
            Some(AnswerDetail::Payment(payment)) => Ok(Response::new(StartPaymentResponse {
                payment: Some(match page {
                    Ok(page) => page.open(partners, *payment).await?,
                    Err(_) => *payment,
                }),
                log_index: decided.log_index,
            })),
            // It was over so long ago that it is forgotten.
            _ => Err(status::rejected(Rejection::UnknownPayment, 0)),
        }
    }

    async fn abandon_payment(
        &self,
        request: Request<AbandonPaymentRequest>,
    ) -> Result<Response<AbandonPaymentResponse>, Status> {
        let payment = Some(self.abandon(request).await?);
        Ok(Response::new(AbandonPaymentResponse { payment }))
    }

    async fn finish_test_payment(
        &self,
        request: Request<FinishTestPaymentRequest>,
    ) -> Result<Response<FinishTestPaymentResponse>, Status> {
        let payment = Some(self.finish_in_sandbox(request).await?);
        Ok(Response::new(FinishTestPaymentResponse { payment }))
    }

    async fn get_payment(
        &self,
        request: Request<GetPaymentRequest>,
    ) -> Result<Response<GetPaymentResponse>, Status> {
        let (reader, until) = reads::read(&self.entrance, Lane::Selling, &request)?;
        let payment = self.read(request.into_inner(), reader, until).await?;
        Ok(Response::new(GetPaymentResponse {
            payment: Some(payment),
        }))
    }
}
