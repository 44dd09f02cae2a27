//! `PaymentsService`: orders that are paid on a provider's page.

use actors::codec::answer::Told;
use actors::codec::payment;
use domain::ids::{OrderId, SaleId};
use domain::rejection::Rejection;
use proto::channel::v1::payments_service_client::PaymentsServiceClient;
use proto::channel::v1::payments_service_server::PaymentsService;
use proto::channel::v1::{
    GetPaymentRequest, GetPaymentResponse, Payment, StartPaymentRequest, StartPaymentResponse,
};
use tokio::time::Instant;
use tonic::{Request, Response, Status};

use super::payment_page::Page;
use super::place::{self, Copy, Place};
use super::sales::{Sales, read_id};
use super::{Entrance, Lane, Reader, status};

#[derive(Clone)]
pub struct Payments {
    entrance: Entrance,
    sales: Sales,
}

impl Payments {
    pub(super) fn new(entrance: Entrance) -> Payments {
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
        let replica = match place::find(&self.entrance, reader, sale, Copy::Leaders, until).await? {
            Place::Here(replica) => replica,
            Place::There(channel) => {
                let request = place::passed_on(message, reader, Some(until));
                let mut client = PaymentsServiceClient::new(channel);
                let told = place::told_in_time(until, client.get_payment(request)).await?;
                return Ok(told.into_inner().payment.unwrap_or_default());
            }
        };
        let read = async {
            replica.prove().await?;
            let told = replica.read(move |sale| payment::told(sale, id, reader.partner));
            told.await
        };
        let found = place::in_time(until, read).await?;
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
            return Err(Status::unimplemented("peers forward commands"));
        };
        let mut request = request;
        let page = Page::of(request.get_mut(), &partners.config.providers);
        let page = page.map_err(status::bad_request)?;
        page.must_be_offered()?;
        let decided = self.sales.decide_for(request).await?;
        match decided.told {
            Some(Told::Payment(payment)) => Ok(Response::new(StartPaymentResponse {
                payment: Some(page.put_into(*payment)),
                log_index: decided.log_index,
            })),
            // It was over so long ago that it is forgotten.
            _ => Err(status::rejected(Rejection::UnknownPayment, 0)),
        }
    }

    async fn get_payment(
        &self,
        request: Request<GetPaymentRequest>,
    ) -> Result<Response<GetPaymentResponse>, Status> {
        let (reader, until) = place::read(&self.entrance, Lane::Selling, &request)?;
        let payment = self.read(request.into_inner(), reader, until).await?;
        Ok(Response::new(GetPaymentResponse {
            payment: Some(payment),
        }))
    }
}
