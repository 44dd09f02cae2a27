//! `QuoteDateExchange` and `ExchangeDate`: exchanges tickets of one event for a hold in another. This node reads both
//! events and hands the quoted exchange to the new one. The events check it again, and complete it without this node.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt as _;
use onsale_actors::codec::answer::FailureReason;
use onsale_core::ids::{HoldId, OrderId, PartnerId, SaleId};
use onsale_core::price::ShortString;
use onsale_core::rejection::Rejection;
use onsale_domain::command::Service;
use onsale_domain::event::queries::EventQuery;
use onsale_domain::exchanges::CounterQuote;
use onsale_domain::exchanges::between_events::queries::{
    GetCost, GetOldTickets, GetProgress, OldTickets, QuoteTradeIn,
};
use onsale_domain::exchanges::between_events::{Exchange, Progress};
use onsale_engine::exchanges;
use onsale_engine::input::{EncryptedCommand, Violations};
use onsale_engine::privacy::Decryptor;
use onsale_proto::channel::v1 as pb;
use tokio::time::Instant;
use tonic::{Request, Status};

use crate::call::{Call, RequestHead};
use crate::payment_page::Page;
use crate::payments::Payments;
use crate::privacy::seal_optional;
use crate::sales::{id_or_key, parse_id};
use crate::status::refused;
use crate::{CallCategory, Port, reads, references, status};

/// The holders have to fit into one command.
const TICKETS_MAX: usize = 50;
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// The old tickets and the new hold that a call names, after validation.
struct ExchangeCall<'a> {
    port: &'a Port,
    deadline: Instant,
    partner: PartnerId,
    old_event: SaleId,
    order: OrderId,
    places: Vec<u16>,
    new_event: SaleId,
    hold: HoldId,
}

pub(crate) async fn quote(
    port: &Port,
    request: Request<pb::QuoteDateExchangeRequest>,
) -> Result<pb::QuoteDateExchangeResponse, Status> {
    let message = request.get_ref();
    let hold = HoldId(parse_id("hold_id", &message.hold_id)?);
    let validated = ExchangeCall::new(port, &request, message.tickets.as_ref(), SaleId(message.event_id), hold)?;
    let (_, CounterQuote { due, credit, refund, kept, .. }, _) = validated.quote(OrderId(0)).await?;
    Ok(pb::QuoteDateExchangeResponse { due, credit, refund, kept })
}

pub(crate) async fn exchange(
    port: &Port,
    mut request: Request<pb::ExchangeDateRequest>,
) -> Result<pb::ExchangeDateResponse, Status> {
    references::accept(port, &mut request).await?;
    let (partners, message) = (port.partners()?, request.get_ref());
    let mut new_order = message.order.clone().unwrap_or_default();
    let hold = HoldId(parse_id("order.hold_id", &new_order.hold_id)?);
    parse_id("order.idempotency_key", &new_order.idempotency_key)?;
    let order_id = id_or_key(new_order.order_id.clone(), new_order.idempotency_key.clone());
    let order = OrderId(parse_id("order.order_id", &order_id)?);
    let validated = ExchangeCall::new(port, &request, message.tickets.as_ref(), SaleId(new_order.event_id), hold)?;
    // The page's options matter only if something is due.
    let page = Page::new(&mut new_order, partners).map_err(status::bad_request);
    let call = Call::new(&request).checking(new_order.contact.as_deref(), "");

    let query = GetProgress { order, hold: validated.hold, partner: validated.partner };
    // If this is a retry, its start fails or changes nothing, and the earlier attempt has the outcome.
    let started = async {
        let (exchange, quote, old) = validated.quote(order).await?;
        check_amounts(message, quote).map_err(refused)?;
        if quote.due > 0 {
            page.as_ref().map_err(Status::clone)?.check_available()?;
        }
        validated.start(&call, &new_order, exchange, old).await
    };
    let started = started.await;
    // Poll the new event until the exchange is complete, refused, or waiting for its payment.
    let payment = loop {
        match validated.read(validated.new_event, query).await {
            Ok(Some(Progress::Done)) => break None,
            Ok(Some(Progress::Refused { why })) => return Err(refused(why)),
            Ok(Some(Progress::HasPayment)) => {
                let read = call
                    .new_request(pb::GetPaymentRequest { event_id: new_order.event_id, order_id: order_id.clone() });
                let response = Payments::new(port.clone()).get_payment(read).boxed().await;
                let payment = response.map_err(|_| status::unknown_outcome())?.payment.unwrap_or_default();
                let page = page?;
                if payment.provider != new_order.provider {
                    return Err(refused(Rejection::KeyReused));
                }
                break Some(page.open(partners, payment).await?);
            }
            Ok(Some(Progress::Deciding)) if Instant::now() + POLL_INTERVAL < validated.deadline => {
                tokio::time::sleep(POLL_INTERVAL).await
            }
            Ok(None) => return Err(started.err().unwrap_or_else(status::unknown_outcome)),
            Ok(Some(Progress::Deciding)) | Err(_) => return Err(status::unknown_outcome()),
        }
    };
    Ok(pb::ExchangeDateResponse { order_id, payment })
}

fn check_amounts(message: &pb::ExchangeDateRequest, quote: CounterQuote) -> Result<(), Rejection> {
    if message.total_max.is_some_and(|max| quote.due > max) {
        Err(Rejection::PriceAboveMaximum { total: quote.due.unsigned_abs() })
    } else if quote.refund < message.refund_least {
        Err(Rejection::RefundTooSmall { refund: quote.refund.unsigned_abs() })
    } else {
        Ok(())
    }
}

impl<'a> ExchangeCall<'a> {
    fn new(
        port: &'a Port,
        request: &dyn RequestHead,
        tickets: Option<&pb::OldTickets>,
        new_event: SaleId,
        hold: HoldId,
    ) -> Result<ExchangeCall<'a>, Status> {
        let (reader, deadline) = reads::admit(port, CallCategory::Selling, request)?;
        let tickets = tickets.ok_or_else(|| status::bad_field("tickets", "is missing"))?;
        let old_event = SaleId(tickets.event_id);
        let find = |id| port.router().event(id).filter(|it| reader.bound.can_access(&it.organiser));
        let (old, new) = find(old_event).zip(find(new_event)).ok_or_else(status::unknown_event)?;
        let mut violations = Violations::default();
        if old_event == new_event {
            violations.add("tickets.event_id", "is the hold's own event. Use MakeDeal instead");
        } else if old.organiser != new.organiser {
            violations.add("tickets.event_id", "belongs to another organiser. Return the tickets and sell new ones");
        } else if old.test_mode != new.test_mode {
            violations.add("tickets.event_id", "test tickets and real tickets cannot be exchanged for each other");
        }
        let validated = ExchangeCall {
            port,
            deadline,
            partner: reader.partner,
            old_event,
            order: OrderId(violations.uuid("tickets.order_id", &tickets.order_id)),
            places: violations.places("tickets.places", &tickets.places),
            new_event,
            hold,
        };
        violations.finish(validated).map_err(status::bad_request)
    }

    async fn read<Q: EventQuery>(&self, event: SaleId, query: Q) -> Result<Q::Output, Status> {
        let read = exchanges::read(&*self.port.partners()?.router, event, query);
        let result = tokio::time::timeout_at(self.deadline, read).await.unwrap_or(Err(FailureReason::NoLeader));
        result.map_err(|reason| status::failed(reason, 0))?.map_err(refused)
    }

    /// Reads the old tickets, the cost of the new hold, and what the old event credits towards that cost.
    async fn quote(&self, new_order: OrderId) -> Result<(Exchange, CounterQuote, OldTickets), Status> {
        let (order, hold, partner) = (self.order, self.hold, self.partner);
        let query = GetOldTickets { order, places: self.places.clone(), partner };
        let old = self.read(self.old_event, query).await?;
        if old.places.len() > TICKETS_MAX {
            return Err(status::bad_field(
                "tickets.places",
                format!("must name at most {TICKETS_MAX} tickets. Exchange the order in parts"),
            ));
        }
        let query = GetCost { hold, partner, basis: old.basis.clone() };
        let cart = self.read(self.new_event, query).await?;
        let query = QuoteTradeIn { order, places: old.places.clone(), cost: cart.cost };
        let quote = self.read(self.old_event, query).await?;
        let links = [(self.old_event, order), (self.new_event, new_order)];
        let exchange = Exchange::quoted(links, hold, partner, &old, &cart, quote);
        Ok((exchange.map_err(refused)?, quote, old))
    }

    /// Sends the request to the new event, with the old order's personal data encrypted for it.
    async fn start(
        &self,
        call: &Call,
        new_order: &pb::StartPaymentRequest,
        exchange: Exchange,
        old: OldTickets,
    ) -> Result<(), Status> {
        let mut violations = Violations::default();
        if !new_order.holders.is_empty() || new_order.group_number > 0 {
            violations.add("order", "cannot have holders or a group_number, because an exchange keeps the old ones");
        }
        let new_contact = new_order.contact.as_deref().map(|it| violations.contact("order.contact", it));
        violations.finish(()).map_err(status::bad_request)?;
        let decryptor = Decryptor::unmasked(self.port.router().master_file(), self.old_event);
        let mut people = Vec::new();
        for envelope in old.holders.iter().chain([&old.contact]) {
            let person = envelope.as_ref().map(|it| decryptor.decrypt(Some(it)));
            people.push(person.transpose().map_err(refused)?);
        }
        let old_contact = people.pop().flatten();
        let mut holders = Vec::new();
        for holder in people {
            holders.push(seal_optional(self.port, call, self.new_event, holder.as_ref()).await?);
        }
        let contact = seal_optional(self.port, call, self.new_event, new_contact.or(old_contact).as_ref()).await?;
        let buyer = contact.as_ref().map(|it| (self.hold, (&it.tags).into()));
        let command = EncryptedCommand {
            event_id: self.new_event,
            key: None,
            service: Service::RequestExchange {
                exchange: Arc::new(exchange),
                provider: ShortString::new(&new_order.provider).unwrap_or_default(),
                contact,
                check: call.buyer_check,
                email_changes: old.email_changes,
                holders,
            },
        };
        crate::contacts::check_out(self.port, call, command, buyer).await
    }
}
