//! Exchanges tickets at the counter. Other seats in the same event take one command. An exchange for another event,
//! called a *rebooking*, is the transaction of `onsale_domain::exchanges::between_events`.

use std::sync::Arc;
use std::time::Duration;

use onsale_admin::LocalNode;
use onsale_admin::commands::{retry_with_same_key, seller};
use onsale_admin::refusals::conflict;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Caller};
use onsale_api::operations::box_office::exchanges::{
    CounterExchange, ExchangeTickets, Exchanged, OtherEvent, QuoteExchange,
};
use onsale_api::operations::money::refunds::CounterQuote;
use onsale_api::problem::Problem;
use onsale_api::requests::{self, CounterTrip};
use onsale_api::text::id_text;
use onsale_core::ids::{HoldId, IdempotencyKey, OrderId, SaleId};
use onsale_core::orders::Money;
use onsale_core::outcome::SeatRun;
use onsale_core::payment_reference::PaymentReference;
use onsale_core::price::{AMOUNT_MAX, ShortString, TICKETS_MAX};
use onsale_core::rejection::Rejection;
use onsale_domain::Sale;
use onsale_domain::command::Service;
use onsale_domain::exchanges::between_events::Exchange;
use onsale_domain::exchanges::between_events::queries::GetCost;
use onsale_domain::exchanges::{Rebooking, TradeIn, make_deal};
use onsale_domain::orders::vault::Envelope;
use onsale_domain::protocol::Status;
use onsale_money::refunds::counter::{check_override, reword};
use onsale_money::refunds::notes;
use onsale_units::message;

use crate::BoxOfficeAdmin;
use crate::counter::{is_in_house, name_seat};

/// The most tickets that move to another event at once. Their holders have to fit into one command.
const REBOOKED_MAX: usize = 50;
const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// How often a request looks for the outcome of its transaction. The transaction continues without it.
const POLLS_MAX: u32 = 1_000;

pub(crate) fn routes(routes: &mut Routes<'_, BoxOfficeAdmin>) {
    routes.add(BoxOfficeAdmin::quote_exchange);
    routes.add(BoxOfficeAdmin::exchange_tickets);
}

impl BoxOfficeAdmin {
    async fn quote_exchange(
        &self,
        call: &Call,
        QuoteExchange { event_id, order_id: order, body: request }: QuoteExchange,
    ) -> Answer<CounterQuote> {
        let caller = &call.caller;
        let command = self.exchange_command(&request, caller, event_id, order, call.key).await?;
        let (mut new_count, mut total) = (None, None);
        if let Some(other) = &request.other_event {
            new_count = cart_size(&self.node, caller, other).await;
            total = Some(cart_cost(&self.node, caller, event_id, other, &command).await?);
        }
        let map = self.node.seat_names(&self.node.leading_replica(event_id)?).await?;
        let quote = self.node.query(event_id, move |sale, now_ms| {
            let quote = match total {
                Some(total) => sale.quote_trade_in(order, &command.places, total, command.is_overridden, now_ms),
                None => sale.quote_counter_exchange(&command, now_ms),
            }?;
            // A rebooking must replace the old tickets one for one.
            if let Some(new_count) = new_count {
                let mut tickets = sale.tickets(order)?;
                tickets.retain(|it| command.places.is_empty() || command.places.contains(&it.number.place));
                let old_count = tickets.len() as u32;
                if old_count != new_count {
                    return Err(Rejection::ExchangeUneven { given: old_count, taken: new_count });
                }
            }
            Ok(CounterQuote::new(sale, order, quote))
        });
        let refusal = |reason| name_seat(Problem::rejected(reason).into(), &map);
        quote.await?.map_err(|reason| reword(refusal(reason), message!("refund.exchange")))
    }

    async fn exchange_tickets(
        &self,
        call: &Call,
        ExchangeTickets { event_id, order_id: order, body: request }: ExchangeTickets,
    ) -> Answer<Exchanged> {
        let (caller, key) = (&call.caller, call.key);
        check_override(caller, request.override_policy, &request.reason)?;
        let mut command = self.exchange_command(&request, caller, event_id, order, key).await?;
        command.note = notes::encrypt(&self.node, event_id, &request.reason).await?;
        self.node.add_house_box_office(caller).await?;
        let map = self.node.seat_names(&self.node.leading_replica(event_id)?).await?;
        let result = match &request.other_event {
            Some(other) => self.rebook(caller, event_id, other, command).await,
            None => {
                let exchange = Service::ExchangeAtCounter { params: Box::new(command) };
                self.node.command_as(seller(caller), event_id, key, exchange.into()).await.map(|_| event_id)
            }
        };
        let event_id = result.map_err(|refusal| reword(name_seat(refusal, &map), message!("refund.exchange")))?;
        Ok(Exchanged { event_id: event_id.0, order_id: id_text(key.0) })
    }

    /// Returns the command without its note. An exchange for another event uses all of it but the seats.
    async fn exchange_command(
        &self,
        request: &CounterExchange,
        caller: &Caller,
        event_id: SaleId,
        order: OrderId,
        key: IdempotencyKey,
    ) -> Answer<make_deal::CounterExchange> {
        let node = &self.node;
        check(request, node, caller, event_id)?;
        let counts = request.seats.iter().map(|span| u64::from(span.count.max(1)));
        if counts.sum::<u64>() > TICKETS_MAX as u64 {
            return Err(Problem::bad_request(format!("seats: must list at most {TICKETS_MAX} places")).into());
        }
        let payment = node.query(event_id, move |sale, _| payment_reference(sale, order)).await?;
        // Only the venue's own staff may hand out house seats, which are kept off public sale.
        let takes_house_seats = is_in_house(node, caller, event_id).await?;
        let seats = request.seats.iter().map(|span| SeatRun {
            section: span.section,
            count: span.count as u16,
            first: span.seat,
        });
        let mut seats = Vec::from_iter(seats);
        if request.first_places {
            let trip = request.trip.clone();
            let all = node.query(event_id, move |sale, _| complete_places(sale, &seats, trip));
            seats = all.await?.ok_or_else(|| Problem::rejected(Rejection::TripInvalid))?;
        }
        Ok(make_deal::CounterExchange {
            order,
            places: requests::ticket_indexes("places", &request.places)?,
            new_order: OrderId(key.0),
            seats,
            takes_house_seats,
            is_overridden: request.override_policy,
            difference: request.difference,
            payment,
            note: None,
            tender: self.money.refund_tender(caller, event_id, request.method).await,
        })
    }

    /// Exchanges tickets for those of another event, and returns that event's ID.
    async fn rebook(
        &self,
        caller: &Caller,
        event_id: SaleId,
        other: &OtherEvent,
        command: make_deal::CounterExchange,
    ) -> Answer<SaleId> {
        let (order, new_order) = (command.order, command.new_order);
        let key = IdempotencyKey(new_order.0);
        // If this is a retry, `begin_rebooking` fails, and the earlier attempt has the outcome.
        let begun = self.begin_rebooking(caller, event_id, other, command).await;
        for _ in 0..POLLS_MAX {
            let read = self.node.query(event_id, move |sale, _| {
                (sale.exchange_transaction(order, new_order).cloned(), sale.rebooked(order, new_order))
            });
            let (transaction, decision) = read.await.map_err(retry_with_same_key(key))?;
            let Some(transaction) = transaction else {
                // Only an exchange that was made without a transaction has a decision instead.
                return match decision {
                    Some(decision) if decision.reversal.is_some() => Ok(decision.event),
                    Some(_) => Err(conflict(message!("refund.undone"))),
                    None => begun.and_then(|()| Err(retry_with_same_key(key)(()).into())),
                };
            };
            // Wait for the new event too, so that the clerk finds the new order there, or has the cart back.
            match (transaction.status, &transaction.plan.participants[..]) {
                _ if !transaction.waiting.is_empty() => tokio::time::sleep(POLL_INTERVAL).await,
                (Status::Committed, [new_event]) => return Ok(*new_event),
                (Status::Aborted { refusal } | Status::Reversed { refusal }, _) => {
                    let is_old_event = refusal.event == event_id;
                    let reason = if is_old_event { message!("refund.undone") } else { message!("refund.unsold") };
                    return Err(conflict(reason));
                }
                _ => break,
            }
        }
        Err(retry_with_same_key(key)(()).into())
    }

    /// Stages the exchange in the new event, and begins the transaction in the old one.
    async fn begin_rebooking(
        &self,
        caller: &Caller,
        event_id: SaleId,
        other: &OtherEvent,
        command: make_deal::CounterExchange,
    ) -> Answer<()> {
        let hold = HoldId(requests::id("hold_id", &other.hold_id)?);
        let payment = command.payment.clone();
        let new_event = SaleId(other.event_id);
        let cost = cart_cost(&self.node, caller, event_id, other, &command).await?;
        let read = self.node.query(event_id, move |sale, now_ms| {
            let owner = sale.order(command.order).ok_or(Rejection::UnknownOrder)?.partner;
            let answers = sale.answers_for_exchange(command.order, &command.places);
            prepare_rebooking(sale, event_id, new_event, cost, command, now_ms).map(|it| (it, owner, answers))
        });
        let ((currency, mut rebooking), owner, mut answers) = read.await?.map_err(Problem::rejected)?;
        let price = Money::new(&currency, other.total);
        if rebooking.holders.len() > REBOOKED_MAX {
            return Err(Problem::bad_request(message!("refund.many", REBOOKED_MAX)).into());
        }
        // The buyer's and holders' details are encrypted for the old event, so encrypt them again for the new one.
        for envelope in personal_data(&mut rebooking).chain(answers.iter_mut().flatten()) {
            *envelope = self.reseal(envelope, event_id, new_event, owner)?;
        }
        let (key, seller) = (IdempotencyKey(rebooking.trade_in.new_order.0), seller(caller));
        let holders = rebooking.holders.iter().map(|(_, holder)| holder.clone());
        let exchange = Box::new(Exchange::new(&rebooking, hold, seller.0, price, payment));
        let stage = Service::StageExchange {
            exchange: exchange.clone(),
            contact: rebooking.contact.clone(),
            holders: holders.chain(answers).collect(),
        };
        let staged = self.node.command_as(seller, new_event, key, stage.into());
        // Without seats, the new order exists already, and the old event has the outcome or soon will.
        if staged.await?.seats.seats() > 0 {
            let note = rebooking.trade_in.note;
            let begin = Service::BeginExchange { exchange, note }.into();
            self.node.command_as(seller, event_id, key, begin).await?;
        }
        Ok(())
    }
}

fn check(request: &CounterExchange, node: &LocalNode, caller: &Caller, event_id: SaleId) -> Result<(), Problem> {
    if request.seats.is_empty() == request.other_event.is_none() {
        return Err(Problem::bad_request("specify either seats or other_event"));
    }
    if request.trip.is_some() && !request.first_places {
        return Err(Problem::bad_request("trip: applies only with first_places"));
    }
    let Some(other) = &request.other_event else { return Ok(()) };
    let old = node.event_entry(event_id)?;
    let new = node.event_entry(SaleId(other.event_id))?;
    let reason = if !caller.can_access(&new.organiser) {
        return Err(Problem::unknown_event(SaleId(other.event_id)));
    } else if other.event_id == event_id.0 {
        "is the order's own event. Specify seats instead"
    } else if old.organiser != new.organiser {
        "belongs to another organiser. Refund the tickets and sell new ones"
    } else if old.test_mode != new.test_mode {
        "test tickets and real tickets cannot be exchanged for each other"
    } else if !(0..=AMOUNT_MAX).contains(&other.total) {
        "total must be the cart's total in minor units"
    } else {
        return Ok(());
    };
    Err(Problem::bad_request(format!("other_event: {reason}")))
}

/// Returns all places of the tickets with these first places, or `None` if the event has no such trip.
fn complete_places(sale: &Sale, heads: &[SeatRun], trip: Option<CounterTrip>) -> Option<Vec<SeatRun>> {
    let Some(CounterTrip { from, to }) = trip else { return Some(sale.complete_places(heads, None)) };
    let stops = (ShortString::new(&from)?, ShortString::new(&to)?);
    let trip = sale.inventory().line.as_ref()?.trip(&stops)?;
    Some(sale.complete_places(heads, Some(trip)))
}

/// Returns the new order's reference. Complimentary tickets and imported guests keep theirs.
fn payment_reference(sale: &Sale, order: OrderId) -> PaymentReference {
    let old = sale.order(order).map(|it| it.payment);
    let inherited = old.filter(|payment| matches!(payment.as_bytes(), b"complimentary" | b"guest list"));
    inherited.unwrap_or_else(|| PaymentReference::new(b"exchange").unwrap_or_default())
}

/// Counts the tickets in the caller's cart, if it exists and this node leads its event.
async fn cart_size(node: &LocalNode, caller: &Caller, other: &OtherEvent) -> Option<u32> {
    let id = HoldId(requests::id("hold_id", &other.hold_id).ok()?);
    let partner = seller(caller).0;
    let size = node.query(SaleId(other.event_id), move |sale, _| {
        let hold = sale.hold(id).filter(|hold| hold.partner == partner)?;
        Some(sale.primary_places(&hold.seats).seats())
    });
    size.await.ok().flatten()
}

/// Returns the cart's cost as a part of the old purchase. For a wrong cart or total, it returns the given total, and
/// the new event then refuses the exchange.
async fn cart_cost(
    node: &LocalNode,
    caller: &Caller,
    event_id: SaleId,
    other: &OtherEvent,
    command: &make_deal::CounterExchange,
) -> Answer<i64> {
    let (order, places) = (command.order, command.places.clone());
    let basis = node.query(event_id, move |sale, _| sale.exchange_basis(order, &places));
    let (Ok(basis), Ok(hold)) = (basis.await?, requests::id("hold_id", &other.hold_id).map(HoldId)) else {
        return Ok(other.total);
    };
    let cart = node.try_event_query(SaleId(other.event_id), GetCost { hold, partner: seller(caller).0, basis }).await?;
    Ok(cart.ok().filter(|it| it.price.amount == other.total).map_or(other.total, |it| it.cost))
}

fn personal_data(rebooking: &mut Rebooking) -> impl Iterator<Item = &mut Arc<Envelope>> {
    rebooking.holders.iter_mut().filter_map(|(_, holder)| holder.as_mut()).chain(&mut rebooking.contact)
}

/// Returns the old event's currency and the trade-in. The personal data is still encrypted for that event.
fn prepare_rebooking(
    sale: &Sale,
    old_event: SaleId,
    new_event: SaleId,
    total: i64,
    command: make_deal::CounterExchange,
    now_ms: u64,
) -> Result<(String, Rebooking), Rejection> {
    let make_deal::CounterExchange { order, places, new_order, is_overridden, difference, note, tender, .. } = command;
    // The new order's ID is the idempotency key. If it were reused, one accepted trade-in would pay for two orders.
    if sale.rebooked(order, new_order).is_some() || sale.exchange_transaction(order, new_order).is_some() {
        return Err(Rejection::OrderIdInUse);
    }
    let quote = sale.quote_trade_in(order, &places, total, is_overridden, now_ms)?;
    quote.check(difference)?;
    let mut tickets = sale.tickets(order)?;
    tickets.retain(|ticket| places.is_empty() || places.contains(&ticket.number.place));
    let holders = tickets.iter().map(|ticket| {
        let kind = sale.ticket_class(ticket).kind.to_owned();
        (kind, sale.holder(ticket.number).cloned())
    });
    let trade_in = TradeIn {
        order,
        places: tickets.iter().map(|ticket| ticket.number.place).collect(),
        new_event,
        new_order,
        total,
        credit: quote.credit,
        refund: quote.refund,
        is_overridden,
        note,
        tender,
    };
    let currency = sale.price_list().map(|(_, prices)| prices.list.currency.clone()).unwrap_or_default();
    let rebooking =
        Rebooking { old_event, trade_in, contact: sale.contact(order).cloned(), holders: holders.collect() };
    Ok((currency, rebooking))
}
