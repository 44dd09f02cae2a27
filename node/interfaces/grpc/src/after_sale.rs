//! `AfterSaleService`: returns, exchanges, gifts and resale.
//!
//! A *deal* is an order that involves an exchange, a voucher or a resold ticket. An *offer* is a ticket that is listed
//! for resale, and a *place* is a ticket's position in its order. The `Describe` calls attach personal data, which
//! `privacy::seal` encrypts first.

mod gifts;
pub(crate) mod other_date;
pub(crate) mod quotes;
mod terms;
mod waitlist;
pub(crate) mod withdrawal;

use onsale_actors::codec::answer::AnswerDetail;
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::rejection::Rejection;
use onsale_core::ticket::TicketNumber;
use onsale_domain::Sale;
use onsale_domain::orders::TicketIndexKey;
use onsale_engine::input::Violations;
use onsale_engine::routing::peer::ReaderIdentity;
use onsale_proto::Rpc;
use onsale_proto::channel::v1 as pb;
use onsale_tickets::TicketId;
use tonic::{Request, Status};

use crate::call::Call;
use crate::gift_cards::Tendered;
use crate::payment_page::Page;
use crate::reads::{self, Consistency, Location};
use crate::sales::{Sales, execute_command, id_or_key, parse_id};
use crate::season::Seasons;
use crate::{CallCategory, Port, contacts, output, peer, privacy, references, status};

const OFFERS_MAX: usize = 500;

#[derive(Clone)]
pub struct AfterSale {
    port: Port,
    sales: Sales,
}

impl AfterSale {
    pub(crate) fn new(port: Port) -> AfterSale {
        AfterSale { sales: Sales::new(port.clone()), port }
    }

    /// Runs `local` on the sale, with the time in milliseconds, if this node leads it. Otherwise, forwards the request.
    async fn read<M: Rpc<Response = T>, T: Send + 'static>(
        &self,
        event_id: SaleId,
        request: Request<M>,
        local: impl FnOnce(&Sale, M, ReaderIdentity, u64) -> Result<T, Status> + Send + 'static,
    ) -> Result<T, Status> {
        let (reader, deadline) = reads::admit(&self.port, CallCategory::Selling, &request)?;
        let message = request.into_inner();
        match reads::find_replica(&self.port, reader, event_id, Consistency::Leader, deadline).await? {
            Location::Remote(channel) => peer::forward(channel, message, reader, deadline).await,
            Location::Local(replica) => {
                reads::prove_leadership(&replica, deadline).await?;
                let read = replica.read_now(move |sale, now_ms| local(sale, message, reader, now_ms));
                reads::await_local(deadline, read).await?
            }
        }
    }
}

fn quote_return(
    sale: &Sale,
    message: pb::QuoteReturnRequest,
    ReaderIdentity { partner, .. }: ReaderIdentity,
    now_ms: u64,
) -> Result<pb::QuoteReturnResponse, Status> {
    let mut violations = Violations::default();
    let order = violations.uuid("order_id", &message.order_id);
    let places = violations.places("places", &message.places);
    violations.finish(()).map_err(status::bad_request)?;
    match sale.quote_return(OrderId(order), &places, partner, now_ms) {
        Ok(quote) => {
            Ok(pb::QuoteReturnResponse { refund: quote.refund, kept: quote.kept, related_refund: quote.related_refund })
        }
        Err(reason) => Err(status::rejected(reason, now_ms)),
    }
}

fn list_offers(
    sale: &Sale,
    message: pb::ListOffersRequest,
    ReaderIdentity { partner, channel, .. }: ReaderIdentity,
    now_ms: u64,
) -> Result<pb::ListOffersResponse, Status> {
    let mut violations = Violations::default();
    let from = if message.from.is_empty() { TicketNumber::default() } else { violations.ticket("from", &message.from) };
    let buyer = (!message.buyer.is_empty()).then(|| violations.buyer("buyer", &message.buyer));
    violations.finish(()).map_err(status::bad_request)?;
    let mut numbers: Box<dyn Iterator<Item = TicketNumber> + '_> = match buyer {
        Some(key) => Box::new(sale.resale_turns_of(partner, onsale_core::ids::BuyerId(key))),
        None => Box::new(sale.tickets_indexed_under(TicketIndexKey::Offered, from)),
    };
    let offers = numbers.by_ref().take(OFFERS_MAX).filter_map(|number| {
        let ticket = sale.ticket(number).ok()?;
        sale.check_resellable(&ticket, Some(channel), now_ms).ok()?;
        let price = sale.ticket_record(number)?.offer?.price;
        let reservation = sale.resale_turn(number);
        Some(pb::Offer {
            ticket: TicketId::short(number),
            ticket_type: sale.ticket_class(&ticket).kind.to_owned(),
            seat: Some(pb::SeatRun { section: ticket.place.section.into(), first: ticket.place.seat, count: 1 }),
            trip: (ticket.trip).and_then(|trip| crate::inventory::trip_message(sale, trip)),
            price,
            total: sale.resale_total(&ticket, price).unwrap_or(price),
            is_taken: sale.has_pending_resale(number, now_ms) || (reservation.is_some() && buyer.is_none()),
            reserved_until_ms: reservation.map_or(0, |reservation| reservation.until_ms),
        })
    });
    Ok(pb::ListOffersResponse {
        offers: offers.collect(),
        next: numbers.next().map(TicketId::short).unwrap_or_default(),
    })
}

/// Returns an order's after-sale record: its refunds, resale profit, dispute and delivery receipts.
fn get_case(
    sale: &Sale,
    message: pb::GetCaseRequest,
    ReaderIdentity { partner, .. }: ReaderIdentity,
    _: u64,
) -> Result<pb::GetCaseResponse, Status> {
    let id = OrderId(parse_id("order_id", &message.order_id)?);
    let order = sale.order(id).ok_or_else(|| status::refused(Rejection::UnknownOrder))?;
    if order.partner != partner {
        return Err(status::refused(Rejection::OrderOfAnotherPartner));
    }
    let record = sale.after_sale_record(id).cloned().unwrap_or_default();
    Ok(pb::GetCaseResponse {
        returned: record.returned,
        returned_by_partner: sale.refunded_by_partner(id),
        resale_profit: record.profit,
        is_disputed: sale.is_disputed(id),
        receipts: record.receipts.into_iter().collect(),
    })
}

impl AfterSale {
    pub async fn quote_return(
        &self,
        request: Request<pb::QuoteReturnRequest>,
    ) -> Result<pb::QuoteReturnResponse, Status> {
        self.read(SaleId(request.get_ref().event_id), request, quote_return).await
    }

    pub async fn get_terms(&self, request: Request<pb::GetTermsRequest>) -> Result<pb::GetTermsResponse, Status> {
        let map = self.port.router().cluster().map(onsale_cluster::Cluster::map);
        self.read(SaleId(request.get_ref().event_id), request, move |sale, message, reader, now_ms| {
            terms::get(sale, map.as_deref(), message, reader, now_ms)
        })
        .await
    }

    pub async fn quote_resale(
        &self,
        request: Request<pb::QuoteResaleRequest>,
    ) -> Result<pb::QuoteResaleResponse, Status> {
        self.read(SaleId(request.get_ref().event_id), request, quotes::resale).await
    }

    pub async fn list_offers(&self, request: Request<pb::ListOffersRequest>) -> Result<pb::ListOffersResponse, Status> {
        self.read(SaleId(request.get_ref().event_id), request, list_offers).await
    }

    pub async fn get_case(&self, request: Request<pb::GetCaseRequest>) -> Result<pb::GetCaseResponse, Status> {
        self.read(SaleId(request.get_ref().event_id), request, get_case).await
    }

    pub async fn get_group(&self, request: Request<pb::GetGroupRequest>) -> Result<pb::GetGroupResponse, Status> {
        self.read(SaleId(request.get_ref().event_id), request, |sale, message, reader, now_ms| {
            crate::inventory::group(sale, message, reader.partner, now_ms)
        })
        .await
    }

    pub async fn join_group(&self, request: Request<pb::JoinGroupRequest>) -> Result<pb::JoinGroupResponse, Status> {
        let log_index = self.sales.execute_referenced(request).await?.log_index;
        Ok(pb::JoinGroupResponse { log_index })
    }

    pub async fn return_tickets(
        &self,
        request: Request<pb::ReturnTicketsRequest>,
    ) -> Result<pb::ReturnTicketsResponse, Status> {
        let result = self.sales.execute_referenced(request).await?;
        Ok(pb::ReturnTicketsResponse { seats: output::runs(&result.done.seats), log_index: result.log_index })
    }

    pub async fn make_deal(&self, mut request: Request<pb::MakeDealRequest>) -> Result<pb::MakeDealResponse, Status> {
        references::accept(&self.port, &mut request).await?;
        let partners = self.port.partners()?;
        let message = request.get_mut();
        let is_voucher = matches!(message.deal, Some(pb::make_deal_request::Deal::Voucher(_)));
        if !is_voucher && !message.further_gift_cards.is_empty() {
            return Err(status::bad_field("further_gift_cards", "needs a gift card in `voucher`"));
        }
        // No payment page is needed if the partner has taken the money, or allows only a total of zero.
        let order_to_pay =
            message.order.as_mut().filter(|_| message.payment_reference.is_empty() && message.total_max != Some(0));
        let page = order_to_pay.map(|order| Page::new(order, partners)).transpose().map_err(status::bad_request)?;
        if let Some(order) = &request.get_ref().order {
            contacts::store_for_payment(&self.port, &request, "order.", order, Vec::new()).await?;
            if let Some(pb::make_deal_request::Deal::Voucher(code)) = &request.get_ref().deal {
                let call = Call::new(&request);
                let codes = std::iter::once(code).chain(&request.get_ref().further_gift_cards);
                let codes = Vec::from_iter(codes.map(|code| Tendered { code: code.clone(), amount: None }));
                crate::gift_cards::reserve(&self.port, &call, order, &codes).await?;
            }
        }
        let result = self.sales.execute(request).await?;
        let seats = output::runs(&result.done.seats);
        let payment = match (result.detail, page) {
            // Seats in the result mean that the deal is complete, with nothing left to pay.
            _ if !seats.is_empty() => None,
            (Some(AnswerDetail::Payment(payment)), Some(page)) => Some(page.open(partners, *payment).await?),
            _ => return Err(status::payment_forgotten()),
        };
        let order = result.message.order.unwrap_or_default();
        Ok(pb::MakeDealResponse {
            order_id: id_or_key(order.order_id, order.idempotency_key),
            seats,
            payment,
            log_index: result.log_index,
        })
    }

    pub async fn give_ticket(
        &self,
        mut request: Request<pb::GiveTicketRequest>,
    ) -> Result<pb::GiveTicketResponse, Status> {
        references::accept(&self.port, &mut request).await?;
        if let Some(recipient) = &request.get_ref().recipient {
            let log_index = contacts::send_ticket(&self.port, &request, recipient).await?;
            return Ok(pb::GiveTicketResponse { log_index });
        }
        let request = privacy::seal(&self.port, request).await?;
        let log_index = self.sales.execute(request).await?.log_index;
        Ok(pb::GiveTicketResponse { log_index })
    }

    pub async fn recall_gift(&self, request: Request<pb::RecallGiftRequest>) -> Result<pb::RecallGiftResponse, Status> {
        let log_index = self.sales.execute_referenced(request).await?.log_index;
        Ok(pb::RecallGiftResponse { log_index })
    }

    pub async fn give_back_gift(
        &self,
        request: Request<pb::GiveBackGiftRequest>,
    ) -> Result<pb::GiveBackGiftResponse, Status> {
        let log_index = self.sales.execute_referenced(request).await?.log_index;
        Ok(pb::GiveBackGiftResponse { log_index })
    }

    pub async fn change_waitlist_place(
        &self,
        request: Request<pb::ChangeWaitlistPlaceRequest>,
    ) -> Result<pb::ChangeWaitlistPlaceResponse, Status> {
        let command = waitlist::change(request.get_ref())?;
        let log_index = execute_command(&self.port, &Call::new(&request), command).await?.log_index;
        Ok(pb::ChangeWaitlistPlaceResponse { log_index })
    }

    pub async fn get_waitlist_place(
        &self,
        request: Request<pb::GetWaitlistPlaceRequest>,
    ) -> Result<pb::GetWaitlistPlaceResponse, Status> {
        self.read(SaleId(request.get_ref().event_id), request, waitlist::place).await
    }

    pub async fn offer_ticket(
        &self,
        request: Request<pb::OfferTicketRequest>,
    ) -> Result<pb::OfferTicketResponse, Status> {
        let log_index = self.sales.execute_referenced(request).await?.log_index;
        Ok(pb::OfferTicketResponse { log_index })
    }

    pub async fn describe_ticket(
        &self,
        mut request: Request<pb::DescribeTicketRequest>,
    ) -> Result<pb::DescribeTicketResponse, Status> {
        references::accept(&self.port, &mut request).await?;
        let request = privacy::seal(&self.port, request).await?;
        let log_index = self.sales.execute(request).await?.log_index;
        Ok(pb::DescribeTicketResponse { log_index })
    }

    pub async fn describe_order(
        &self,
        mut request: Request<pb::DescribeOrderRequest>,
    ) -> Result<pb::DescribeOrderResponse, Status> {
        references::accept(&self.port, &mut request).await?;
        let request = privacy::seal(&self.port, request).await?;
        let call = Call::new(&request);
        let result = self.sales.execute(request).await?;
        Seasons::new(self.port.clone()).share_contact(&call, &result).await?;
        Ok(pb::DescribeOrderResponse { log_index: result.log_index })
    }

    pub async fn ask_reminder(
        &self,
        request: Request<pb::AskReminderRequest>,
    ) -> Result<pb::AskReminderResponse, Status> {
        let request = privacy::seal(&self.port, request).await?;
        let log_index = self.sales.execute(request).await?.log_index;
        Ok(pb::AskReminderResponse { log_index })
    }

    pub async fn get_order_details(
        &self,
        request: Request<pb::GetOrderDetailsRequest>,
    ) -> Result<pb::GetOrderDetailsResponse, Status> {
        let (reader, deadline) = reads::admit(&self.port, CallCategory::Selling, &request)?;
        crate::order_details::get(&self.port, request.into_inner(), reader, deadline).await
    }
}
