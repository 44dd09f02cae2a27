//! `AfterSaleService`: returns, exchanges, gifts and resale.

mod quotes;
mod terms;

use actors::codec::answer::AnswerDetail;
use domain::after_sale::Mark;
use domain::ids::{OrderId, SaleId};
use domain::rejection::Rejection;
use domain::{Sale, TicketNumber};
use onsale_engine::input::Violations;
use onsale_engine::routing::peer::{Reader, passed_on};
use proto::channel::v1 as pb;
use proto::channel::v1::after_sale_service_client::AfterSaleServiceClient;
use proto::channel::v1::after_sale_service_server::AfterSaleService;
use tickets::TicketId;
use tonic::{Request, Response, Status};

use crate::call::Call;
use crate::payment_page::Page;
use crate::reads::{self, Consistency, Location};
use crate::sales::{Sales, chosen, read_id};
use crate::season::Seasons;
use crate::{Entrance, Lane, contacts, output, privacy, status};

const OFFERS_MAX: usize = 500;

type Answer<T> = Result<Response<T>, Status>;

#[derive(Clone)]
pub struct AfterSale {
    entrance: Entrance,
    sales: Sales,
}

impl AfterSale {
    pub(crate) fn new(entrance: Entrance) -> AfterSale {
        AfterSale {
            sales: Sales::new(entrance.clone()),
            entrance,
        }
    }

    /// Reads the sale `here` if this node leads it, or asks the leader `there`.
    async fn read<M: Send + 'static, T: Send + 'static, F: Future<Output = Answer<T>>>(
        &self,
        event_id: u64,
        request: Request<M>,
        here: fn(&Sale, M, Reader, u64) -> Result<T, Status>,
        there: fn(AfterSaleServiceClient<onsale_engine::gateway::PeerChannel>, Request<M>) -> F,
    ) -> Answer<T> {
        let (reader, until) = reads::read(&self.entrance, Lane::Selling, &request)?;
        let message = request.into_inner();
        match reads::find(
            &self.entrance,
            reader,
            SaleId(event_id),
            Consistency::Leaders,
            until,
        )
        .await?
        {
            Location::There(channel) => {
                let request = passed_on(message, reader, Some(until));
                let told = reads::told_in_time(
                    until,
                    there(AfterSaleServiceClient::new(channel), request),
                )
                .await?;
                Ok(Response::new(told.into_inner()))
            }
            Location::Here(replica) => {
                reads::in_time(until, replica.prove()).await?;
                let read =
                    replica.read_now(move |sale, now_ms| here(sale, message, reader, now_ms));
                reads::in_time(until, read).await?.map(Response::new)
            }
        }
    }
}

fn quote(
    sale: &Sale,
    asked: pb::QuoteReturnRequest,
    Reader { partner, .. }: Reader,
    now_ms: u64,
) -> Result<pb::QuoteReturnResponse, Status> {
    let mut check = Violations::default();
    let (order, places) = (
        check.uuid("order_id", &asked.order_id),
        check.places("places", &asked.places),
    );
    check.none(()).map_err(status::bad_request)?;
    match sale.quote_return(OrderId(order), &places, partner, now_ms) {
        Ok(quote) => Ok(pb::QuoteReturnResponse {
            refund: quote.refund,
            kept: quote.kept,
            related_refund: quote.related_refund,
        }),
        Err(why) => Err(status::rejected(why, now_ms)),
    }
}

fn offers(
    sale: &Sale,
    asked: pb::ListOffersRequest,
    Reader { channel, .. }: Reader,
    now_ms: u64,
) -> Result<pb::ListOffersResponse, Status> {
    let mut check = Violations::default();
    let from = if asked.from.is_empty() {
        TicketNumber::default()
    } else {
        check.ticket("from", &asked.from)
    };
    check.none(()).map_err(status::bad_request)?;
    let mut numbers = sale.marked(Mark::Offered, from);
    let offers = numbers.by_ref().take(OFFERS_MAX).filter_map(|number| {
        let ticket = sale.ticket(number).ok()?;
        sale.check_resellable(&ticket, Some(channel), now_ms).ok()?;
        let price = sale.stub(number)?.offer?.price;
        Some(pb::Offer {
            ticket: TicketId::short(number),
            ticket_type: sale.bearer(&ticket).kind.to_owned(),
            seat: Some(pb::SeatRun {
                section: ticket.place.section.into(),
                first: ticket.place.seat,
                count: 1,
            }),
            trip: (ticket.trip).and_then(|trip| crate::inventory::trip_message(sale, trip)),
            price,
            total: sale.resale_total(&ticket, price).unwrap_or(price),
            is_taken: sale.is_taken(number, now_ms),
        })
    });
    Ok(pb::ListOffersResponse {
        offers: offers.collect(),
        next: numbers.next().map(TicketId::short).unwrap_or_default(),
    })
}

fn case(
    sale: &Sale,
    asked: pb::GetCaseRequest,
    Reader { partner, .. }: Reader,
    _: u64,
) -> Result<pb::GetCaseResponse, Status> {
    let id = OrderId(read_id("order_id", &asked.order_id)?);
    let order = sale
        .order(id)
        .ok_or_else(|| status::rejected(Rejection::UnknownOrder, 0))?;
    if order.partner != partner {
        return Err(status::rejected(Rejection::OrderOfAnotherPartner, 0));
    }
    let case = sale.case(id).cloned().unwrap_or_default();
    Ok(pb::GetCaseResponse {
        returned: case.returned,
        returned_by_partner: case
            .at_partner
            .iter()
            .map(|(_, amount)| -amount.min(&0))
            .sum(),
        resale_profit: case.profit,
        is_disputed: sale.is_disputed(id),
        receipts: case.receipts.into_iter().collect(),
    })
}

#[tonic::async_trait]
impl AfterSaleService for AfterSale {
    async fn quote_return(
        &self,
        request: Request<pb::QuoteReturnRequest>,
    ) -> Answer<pb::QuoteReturnResponse> {
        self.read(
            request.get_ref().event_id,
            request,
            quote,
            |mut leader, ask| async move { leader.quote_return(ask).await },
        )
        .await
    }

    async fn get_terms(
        &self,
        request: Request<pb::GetTermsRequest>,
    ) -> Answer<pb::GetTermsResponse> {
        self.read(
            request.get_ref().event_id,
            request,
            terms::get,
            |mut leader, ask| async move { leader.get_terms(ask).await },
        )
        .await
    }

    async fn quote_deal(
        &self,
        request: Request<pb::QuoteDealRequest>,
    ) -> Answer<pb::QuoteDealResponse> {
        self.read(
            request.get_ref().event_id,
            request,
            quotes::deal,
            |mut leader, ask| async move { leader.quote_deal(ask).await },
        )
        .await
    }

    async fn quote_resale(
        &self,
        request: Request<pb::QuoteResaleRequest>,
    ) -> Answer<pb::QuoteResaleResponse> {
        self.read(
            request.get_ref().event_id,
            request,
            quotes::resale,
            |mut leader, ask| async move { leader.quote_resale(ask).await },
        )
        .await
    }

    async fn list_offers(
        &self,
        request: Request<pb::ListOffersRequest>,
    ) -> Answer<pb::ListOffersResponse> {
        self.read(
            request.get_ref().event_id,
            request,
            offers,
            |mut leader, ask| async move { leader.list_offers(ask).await },
        )
        .await
    }

    async fn get_case(&self, request: Request<pb::GetCaseRequest>) -> Answer<pb::GetCaseResponse> {
        self.read(
            request.get_ref().event_id,
            request,
            case,
            |mut leader, ask| async move { leader.get_case(ask).await },
        )
        .await
    }

    async fn get_group(
        &self,
        request: Request<pb::GetGroupRequest>,
    ) -> Answer<pb::GetGroupResponse> {
        self.read(
            request.get_ref().event_id,
            request,
            |sale, asked, reader, now_ms| {
                crate::inventory::group(sale, asked, reader.partner, now_ms)
            },
            |mut leader, ask| async move { leader.get_group(ask).await },
        )
        .await
    }

    async fn join_group(
        &self,
        request: Request<pb::JoinGroupRequest>,
    ) -> Answer<pb::JoinGroupResponse> {
        let (_, log_index, _) = self.sales.decide(request).await?;
        Ok(Response::new(pb::JoinGroupResponse { log_index }))
    }

    async fn return_tickets(
        &self,
        request: Request<pb::ReturnTicketsRequest>,
    ) -> Answer<pb::ReturnTicketsResponse> {
        let (_, log_index, done) = self.sales.decide(request).await?;
        Ok(Response::new(pb::ReturnTicketsResponse {
            seats: output::runs(&done.seats),
            log_index,
        }))
    }

    async fn make_deal(
        &self,
        mut request: Request<pb::MakeDealRequest>,
    ) -> Answer<pb::MakeDealResponse> {
        let Entrance::Partners(partners) = &self.entrance else {
            return Err(Status::unimplemented(
                "this method is not available on the peer port",
            ));
        };
        let asked = request.get_mut();
        let at_provider = asked
            .order
            .as_mut()
            .filter(|_| asked.payment_reference.is_empty() && asked.total_max != Some(0));
        let page = at_provider.map(|order| Page::of(order, partners));
        let page = page.transpose().map_err(status::bad_request)?;
        if let Some(order) = &request.get_ref().order {
            contacts::before_payment(&self.entrance, &request, "order.", order).await?;
        }
        let decided = self.sales.decide_for(request).await?;
        let seats = output::runs(&decided.done.seats);
        let payment = match (decided.told, page) {
            _ if !seats.is_empty() => None,
            (Some(AnswerDetail::Payment(payment)), Some(page)) => {
                Some(page.open(partners, *payment).await?)
            }
            // It was over so long ago that it is forgotten.
            _ => return Err(status::rejected(Rejection::UnknownPayment, 0)),
        };
        let order = decided.asked.order.unwrap_or_default();
        Ok(Response::new(pb::MakeDealResponse {
            order_id: chosen(order.order_id, order.idempotency_key),
            seats,
            payment,
            log_index: decided.log_index,
        }))
    }

    async fn give_ticket(
        &self,
        request: Request<pb::GiveTicketRequest>,
    ) -> Answer<pb::GiveTicketResponse> {
        if let Some(recipient) = &request.get_ref().recipient {
            let log_index = contacts::send_ticket(&self.entrance, &request, recipient).await?;
            return Ok(Response::new(pb::GiveTicketResponse { log_index }));
        }
        let request = privacy::seal(&self.entrance, request).await?;
        let (_, log_index, _) = self.sales.decide(request).await?;
        Ok(Response::new(pb::GiveTicketResponse { log_index }))
    }

    async fn offer_ticket(
        &self,
        request: Request<pb::OfferTicketRequest>,
    ) -> Answer<pb::OfferTicketResponse> {
        let (_, log_index, _) = self.sales.decide(request).await?;
        Ok(Response::new(pb::OfferTicketResponse { log_index }))
    }

    async fn describe_ticket(
        &self,
        request: Request<pb::DescribeTicketRequest>,
    ) -> Answer<pb::DescribeTicketResponse> {
        let request = privacy::seal(&self.entrance, request).await?;
        let (_, log_index, _) = self.sales.decide(request).await?;
        Ok(Response::new(pb::DescribeTicketResponse { log_index }))
    }

    async fn describe_order(
        &self,
        request: Request<pb::DescribeOrderRequest>,
    ) -> Answer<pb::DescribeOrderResponse> {
        let request = privacy::seal(&self.entrance, request).await?;
        let call = Call::of(&request);
        let described = self.sales.decide_for(request).await?;
        Seasons::new(self.entrance.clone())
            .share_contact(&call, &described)
            .await?;
        let log_index = described.log_index;
        Ok(Response::new(pb::DescribeOrderResponse { log_index }))
    }

    async fn ask_reminder(
        &self,
        request: Request<pb::AskReminderRequest>,
    ) -> Answer<pb::AskReminderResponse> {
        let request = privacy::seal(&self.entrance, request).await?;
        let (_, log_index, _) = self.sales.decide(request).await?;
        Ok(Response::new(pb::AskReminderResponse { log_index }))
    }

    async fn export_subject(
        &self,
        request: Request<pb::ExportSubjectRequest>,
    ) -> Answer<pb::ExportSubjectResponse> {
        privacy::export(&self.entrance, request)
            .await
            .map(Response::new)
    }

    async fn erase_subject(
        &self,
        request: Request<pb::EraseSubjectRequest>,
    ) -> Answer<pb::EraseSubjectResponse> {
        privacy::erase(&self.entrance, request)
            .await
            .map(Response::new)
    }

    async fn list_orders(
        &self,
        request: Request<pb::ListOrdersRequest>,
    ) -> Answer<pb::ListOrdersResponse> {
        crate::order_list::list(&self.entrance, request)
            .await
            .map(Response::new)
    }

    async fn get_order_details(
        &self,
        request: Request<pb::GetOrderDetailsRequest>,
    ) -> Answer<pb::GetOrderDetailsResponse> {
        let reader = reads::read(&self.entrance, Lane::Selling, &request)?;
        crate::order_details::get(&self.entrance, request.into_inner(), reader)
            .await
            .map(Response::new)
    }

    async fn announce_shop(
        &self,
        request: Request<pb::AnnounceShopRequest>,
    ) -> Answer<pb::AnnounceShopResponse> {
        crate::shops::announce(&self.entrance, request)
            .await
            .map(Response::new)
    }

    async fn send_link(
        &self,
        request: Request<pb::SendLinkRequest>,
    ) -> Answer<pb::SendLinkResponse> {
        crate::sign_in::send_link(&self.entrance, &request).map(Response::new)
    }

    async fn get_erasure(
        &self,
        request: Request<pb::GetErasureRequest>,
    ) -> Answer<pb::GetErasureResponse> {
        privacy::erasure(&self.entrance, &request).map(Response::new)
    }
}
