//! `QuoteDateExchange` and `ExchangeDate`. This node reads both events and hands the quoted exchange to the new one. The
//! events check it again, and complete it without this node.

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
use crate::privacy::seal_person;
use crate::sales::{id_or_key, parse_id};
use crate::status::refused;
use crate::{CallCategory, Port, reads, status};

/// The holders have to fit into one command.
const TICKETS_MAX: usize = 50;
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// The validated subject of a call.
struct Subject<'a> {
    port: &'a Port,
    deadline: Instant,
    partner: PartnerId,
    old_event: SaleId,
    order: OrderId,
    places: Vec<u16>,
    new_event: SaleId,
    hold: HoldId,
}

pub(super) async fn quote(
    port: &Port,
    request: Request<pb::QuoteDateExchangeRequest>,
) -> Result<pb::QuoteDateExchangeResponse, Status> {
    let message = request.get_ref();
    let hold = HoldId(parse_id("hold_id", &message.hold_id)?);
    let subject = Subject::new(port, &request, message.tickets.as_ref(), SaleId(message.event_id), hold)?;
    let (_, CounterQuote { due, credit, refund, kept, .. }, _) = subject.quote(OrderId(0)).await?;
    Ok(pb::QuoteDateExchangeResponse { due, credit, refund, kept })
}

pub(super) async fn exchange(
    port: &Port,
    request: Request<pb::ExchangeDateRequest>,
) -> Result<pb::ExchangeDateResponse, Status> {
    let (partners, message) = (port.partners()?, request.get_ref());
    let mut new = message.order.clone().unwrap_or_default();
    let hold = HoldId(parse_id("order.hold_id", &new.hold_id)?);
    parse_id("order.idempotency_key", &new.idempotency_key)?;
    let order_id = id_or_key(new.order_id.clone(), new.idempotency_key.clone());
    let order = OrderId(parse_id("order.order_id", &order_id)?);
    let subject = Subject::new(port, &request, message.tickets.as_ref(), SaleId(new.event_id), hold)?;
    // The page's options matter only if something is due.
    let page = Page::new(&mut new, partners).map_err(status::bad_request);
    let call = Call::new(&request).checking(new.contact.as_deref(), "");

    let query = GetProgress { order, hold: subject.hold, partner: subject.partner };
    // If this is a retry, its start fails or changes nothing, and the earlier attempt has the outcome.
    let started = async {
        let (exchange, quote, old) = subject.quote(order).await?;
        check_amounts(message, quote).map_err(refused)?;
        if quote.due > 0 {
            page.as_ref().map_err(Status::clone)?.check_available()?;
        }
        subject.start(&call, &new, exchange, old).await
    };
    let started = started.await;
    let payment = loop {
        match subject.read(subject.new_event, query).await {
            Ok(Some(Progress::Done)) => break None,
            Ok(Some(Progress::Refused { why })) => return Err(refused(why)),
            Ok(Some(Progress::HasPayment)) => {
                let read =
                    call.new_request(pb::GetPaymentRequest { event_id: new.event_id, order_id: order_id.clone() });
                let response = Payments::new(port.clone()).get_payment(read).boxed().await;
                let payment = response.map_err(|_| status::unknown_outcome())?.payment.unwrap_or_default();
                let page = page?;
                if payment.provider != new.provider {
                    return Err(refused(Rejection::KeyReused));
                }
                break Some(page.open(partners, payment).await?);
            }
            Ok(Some(Progress::Deciding)) if Instant::now() + POLL_INTERVAL < subject.deadline => {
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

impl<'a> Subject<'a> {
    fn new(
        port: &'a Port,
        request: &dyn RequestHead,
        tickets: Option<&pb::OldTickets>,
        new_event: SaleId,
        hold: HoldId,
    ) -> Result<Subject<'a>, Status> {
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
        let subject = Subject {
            port,
            deadline,
            partner: reader.partner,
            old_event,
            order: OrderId(violations.uuid("tickets.order_id", &tickets.order_id)),
            places: violations.places("tickets.places", &tickets.places),
            new_event,
            hold,
        };
        violations.finish(subject).map_err(status::bad_request)
    }

    async fn read<Q: EventQuery>(&self, event: SaleId, query: Q) -> Result<Q::Output, Status> {
        let read = exchanges::read(&*self.port.partners()?.router, event, query);
        let result = tokio::time::timeout_at(self.deadline, read).await.unwrap_or(Err(FailureReason::NoLeader));
        result.map_err(|reason| status::failed(reason, 0))?.map_err(refused)
    }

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
        new: &pb::StartPaymentRequest,
        exchange: Exchange,
        old: OldTickets,
    ) -> Result<(), Status> {
        let mut violations = Violations::default();
        if !new.holders.is_empty() || new.group_number > 0 {
            violations.add("order", "cannot have holders or a group_number, because an exchange keeps the old ones");
        }
        let given = new.contact.as_deref().map(|it| violations.contact("order.contact", it));
        violations.finish(()).map_err(status::bad_request)?;
        let decryptor = Decryptor::unmasked(self.port.router().master_file(), self.old_event.0);
        let mut people = Vec::new();
        for envelope in old.holders.iter().chain([&old.contact]) {
            let person = envelope.as_ref().map(|it| decryptor.decrypt(Some(it)));
            people.push(person.transpose().map_err(refused)?);
        }
        if given.is_some() {
            people.pop();
            people.push(given);
        }
        let mut holders = Vec::new();
        for person in people {
            holders.push(match person {
                Some(person) => Some(seal_person(self.port, call, new.event_id, &person).await?),
                None => None,
            });
        }
        let contact = holders.pop().flatten();
        let buyer = contact.as_ref().map(|it| (self.hold, (&it.tags).into()));
        let command = EncryptedCommand {
            event_id: new.event_id,
            key: None,
            service: Service::RequestExchange {
                exchange: Arc::new(exchange),
                provider: ShortString::new(&new.provider).unwrap_or_default(),
                contact,
                check: call.buyer_check,
                email_changes: old.email_changes,
                holders,
            },
        };
        crate::contacts::check_out(self.port, call, command, buyer).await
    }
}
