//! `PaymentsService`: orders that are paid on a provider's page.

mod abandon;
mod sandbox;

use onsale_actors::codec::answer::AnswerDetail;
use onsale_actors::codec::payment;
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::rejection::Rejection;
use onsale_engine::routing::peer::{ReaderIdentity, is_rejected_with};
use onsale_proto::channel::v1::{
    GetPaymentRequest, GetPaymentResponse, Payment, StartPaymentRequest, StartPaymentResponse,
};
use tokio::time::Instant;
use tonic::{Request, Status};

use crate::payment_page::Page;
use crate::reads::{self, Consistency, Location};
use crate::sales::{Sales, parse_id};
use crate::{CallCategory, Port, contacts, peer, references, status};

#[derive(Clone)]
pub struct Payments {
    port: Port,
    sales: Sales,
}

impl Payments {
    pub(crate) fn new(port: Port) -> Payments {
        Payments { sales: Sales::new(port.clone()), port }
    }

    /// Reads a payment from the sale's leader.
    async fn read(
        &self,
        message: GetPaymentRequest,
        reader: ReaderIdentity,
        deadline: Instant,
    ) -> Result<Payment, Status> {
        let id = OrderId(parse_id("order_id", &message.order_id)?);
        let sale = SaleId(message.event_id);
        let replica = match reads::find_replica(&self.port, reader, sale, Consistency::Leader, deadline).await? {
            Location::Local(replica) => replica,
            Location::Remote(channel) => {
                let response = peer::forward(channel, message, reader, deadline).await?;
                return Ok(response.payment.unwrap_or_default());
            }
        };
        let read = async {
            replica.read_barrier().await?;
            replica.read(move |sale| payment::status(sale, id, reader.partner)).await
        };
        reads::await_local(deadline, read).await?.map_err(status::refused)
    }
}

impl Payments {
    pub async fn start_payment(
        &self,
        mut request: Request<StartPaymentRequest>,
    ) -> Result<StartPaymentResponse, Status> {
        references::accept(&self.port, &mut request).await?;
        let partners = self.port.partners()?;
        let may_be_free = request.get_ref().provider.is_empty();
        // A free order needs no provider, but only the sale knows the total. So if just the provider is missing, keep
        // that validation error in `page`, and report it only if the sale finds that the order is not free.
        let page = match Page::new(request.get_mut(), partners) {
            Ok(page) => page.check_available().map(|()| Ok(page))?,
            // Without a provider, the sale accepts only a total of zero.
            Err(violations) if may_be_free && violations.iter().all(|it| it.field == "provider") => Err(violations),
            Err(violations) => return Err(status::bad_request(violations)),
        };
        contacts::store_for_payment(&self.port, &request, "", request.get_ref(), Vec::new()).await?;
        let not_free = Rejection::PriceAboveMaximum { total: 0 };
        let result = self.sales.execute(request).await;
        let result = result.map_err(|refusal| match &page {
            Err(violations) if is_rejected_with(&refusal, not_free) => status::bad_request(violations.clone()),
            _ => refusal,
        })?;
        match result.detail {
            Some(AnswerDetail::Payment(payment)) => Ok(StartPaymentResponse {
                payment: Some(match page {
                    Ok(page) => page.open(partners, *payment).await?,
                    Err(_) => *payment,
                }),
                log_index: result.log_index,
            }),
            _ => Err(status::payment_forgotten()),
        }
    }

    pub async fn get_payment(&self, request: Request<GetPaymentRequest>) -> Result<GetPaymentResponse, Status> {
        let (reader, deadline) = reads::admit(&self.port, CallCategory::Selling, &request)?;
        let payment = self.read(request.into_inner(), reader, deadline).await?;
        Ok(GetPaymentResponse { payment: Some(payment) })
    }
}
