//! Exchanges at the counter: for other seats in one command, and for another date in the three steps of `Rebook`.

use std::sync::Arc;

use domain::after_sale::{Rebooking, TradeIn};
use domain::command::{self, PaymentReference, RebookStep, Service};
use domain::ids::{HoldId, IdempotencyKey, OrderId, SaleId};
use domain::outcome::SeatRun;
use domain::price::{AMOUNT_MAX, TICKETS_MAX};
use domain::rejection::Rejection;
use domain::vault::Envelope;
use domain::{Money, Sale};
use onsale_api::operation::{Answer, Operator, Refusal};
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests::{self, Span};
use onsale_api::text::id_text;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use units::message;

use crate::box_office::counter::is_in_house;
use crate::money::refunds::counter::{
    CounterQuote, check_override, must_be_upgraded, reworded, tender,
};
use crate::money::refunds::notes;
use crate::money::till::PaymentMethod;
use crate::{Admin, seller, unknown, with_name};

/// The most tickets that move to another event at once. Their holders have to fit into one command.
const REBOOKED_MAX: usize = 50;

/// Specify either `seats` or `other_event`.
#[derive(Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct CounterExchange {
    /// The positions of the old tickets in the order, starting at 1. Empty means all tickets.
    places: Vec<u16>,
    /// As many places in the same event, in the order of `places`. A standing place has the seat 0.
    seats: Vec<Span>,
    other_event: Option<OtherEvent>,
    /// Waives the policy's deadline and fee. Requires `money:refund` and a reason.
    override_policy: bool,
    /// The quote's `difference`. The request is refused if it has changed.
    difference: Option<i64>,
    /// How the buyer pays or is paid. Without it, a payment counts as cash, and a refund stays owed.
    method: Option<PaymentMethod>,
    /// Stored encrypted, and shown only to staff.
    reason: String,
}

/// The caller's cart in another event of the same organiser.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct OtherEvent {
    event_id: u64,
    hold_id: String,
    /// The cart's total in minor units.
    total: i64,
}

/// The new order.
#[derive(Serialize, JsonSchema)]
pub struct Exchanged {
    event_id: u64,
    order_id: String,
}

impl CounterExchange {
    fn check(&self, admin: &Admin, by: &Operator, event_id: u64) -> Result<(), Problem> {
        must_be_upgraded(admin)?;
        if self.seats.is_empty() == self.other_event.is_none() {
            return Err(Problem::bad_request("specify either seats or other_event"));
        }
        let Some(other) = &self.other_event else {
            return Ok(());
        };
        let (old, new) = (admin.entry(event_id)?, admin.entry(other.event_id)?);
        let why = if !by.knows(&new.organiser) {
            return Err(Problem::unknown_event(other.event_id));
        } else if other.event_id == event_id {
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
        Err(Problem::bad_request(format!("other_event: {why}")))
    }

    /// Returns the command without its note. An exchange for another event uses all of it but the seats.
    async fn command(
        &self,
        admin: &Admin,
        by: &Operator,
        (event_id, order): (u64, OrderId),
        key: IdempotencyKey,
    ) -> Answer<command::CounterExchange> {
        self.check(admin, by, event_id)?;
        if self
            .seats
            .iter()
            .map(|span| u64::from(span.count.max(1)))
            .sum::<u64>()
            > TICKETS_MAX as u64
        {
            return Err(Problem::bad_request(format!(
                "seats: must list at most {TICKETS_MAX} places"
            ))
            .into());
        }
        let payment = admin
            .report(event_id, move |sale, _| payment_reference(sale, order))
            .await?;
        let takes_house_seats = is_in_house(admin, by, event_id).await?;
        let seats = self.seats.iter().map(|span| SeatRun {
            section: span.section,
            count: span.count as u16,
            first: span.seat,
        });
        Ok(command::CounterExchange {
            order,
            places: requests::places("places", &self.places)?,
            new_order: OrderId(key.0),
            seats: seats.collect(),
            takes_house_seats,
            is_overridden: self.override_policy,
            difference: self.difference,
            payment,
            note: None,
            tender: tender(admin, by, event_id, self.method),
        })
    }
}

/// Returns the new order's reference. Complimentary tickets and imported guests keep theirs.
fn payment_reference(sale: &Sale, order: OrderId) -> PaymentReference {
    let kept = sale
        .order(order)
        .map(|old| old.payment)
        .filter(|payment| matches!(payment.as_bytes(), b"complimentary" | b"guest list"));
    kept.unwrap_or_else(|| PaymentReference::new(b"exchange").unwrap_or_default())
}

/// Counts the tickets in the caller's cart, if it exists and this node leads its event.
async fn cart_size(admin: &Admin, by: &Operator, other: &OtherEvent) -> Option<u32> {
    let id = HoldId(requests::id("hold_id", &other.hold_id).ok()?);
    let partner = seller(by).0;
    let size = admin.report(other.event_id, move |sale, _| {
        let hold = sale.hold(id).filter(|hold| hold.partner == partner)?;
        Some(sale.heads(&hold.seats).seats())
    });
    size.await.ok().flatten()
}

pub async fn quote(
    admin: &Admin,
    by: &Operator,
    (event_id, order): (u64, OrderId),
    key: IdempotencyKey,
    asked: CounterExchange,
) -> Answer<CounterQuote> {
    let ask = asked.command(admin, by, (event_id, order), key).await?;
    let taken = match &asked.other_event {
        Some(other) => cart_size(admin, by, other).await,
        None => None,
    };
    let total = asked.other_event.map(|other| other.total);
    let map = admin.seat_names(&admin.leading_replica(event_id)?).await?;
    let quote = admin.report(event_id, move |sale, now_ms| {
        let quote = match total {
            Some(total) => {
                sale.quote_trade_in((order, &ask.places), total, ask.is_overridden, now_ms)
            }
            None => sale.quote_counter_exchange(&ask, now_ms),
        }?;
        if let Some(taken) = taken {
            let mut tickets = sale.tickets(order)?;
            tickets.retain(|it| ask.places.is_empty() || ask.places.contains(&it.number.place));
            let given = tickets.len() as u32;
            if given != taken {
                return Err(Rejection::ExchangeUneven { given, taken });
            }
        }
        Ok(CounterQuote::of(sale, order, quote))
    });
    quote.await?.map_err(|why| {
        reworded(
            with_name(Problem::rejected(why), &map),
            message!("refund.exchange"),
        )
    })
}

pub async fn exchange(
    admin: &Admin,
    by: &Operator,
    (event_id, order): (u64, OrderId),
    key: IdempotencyKey,
    asked: CounterExchange,
) -> Answer<Exchanged> {
    check_override(by, asked.override_policy, &asked.reason)?;
    let mut ask = asked.command(admin, by, (event_id, order), key).await?;
    ask.note = notes::seal(admin, event_id, &asked.reason).await?;
    admin.add_house_box_office(by).await?;
    let map = admin.seat_names(&admin.leading_replica(event_id)?).await?;
    let done = match &asked.other_event {
        Some(other) => rebook(admin, by, event_id, other, ask).await,
        None => {
            let exchange = Service::ExchangeAtCounter { ask: Box::new(ask) };
            admin
                .command_as(seller(by), event_id, key, exchange.into())
                .await
                .map(|_| event_id)
        }
    };
    match done {
        Ok(event_id) => Ok(Exchanged {
            event_id,
            order_id: id_text(key.0),
        }),
        Err(Refusal::Problem(problem)) => Err(reworded(
            with_name(problem, &map),
            message!("refund.exchange"),
        )),
        Err(elsewhere) => Err(elsewhere),
    }
}

/// Returns the new order's event.
async fn rebook(
    admin: &Admin,
    by: &Operator,
    event_id: u64,
    other: &OtherEvent,
    ask: command::CounterExchange,
) -> Answer<u64> {
    let (order, new_order, key) = (ask.order, ask.new_order, IdempotencyKey(ask.new_order.0));
    let (new_event, is_agreed) = match begin(admin, by, event_id, other, ask).await {
        Ok(trade_in) => (
            other.event_id,
            admin
                .decide_rebooking(event_id, trade_in)
                .await
                .map_err(unknown(key))?,
        ),
        // A retry finds the old tickets or the hold gone.
        Err(refusal) => {
            let decided = admin
                .report(event_id, move |sale, _| sale.rebooked(order, new_order))
                .await;
            let decided = decided.map_err(unknown(key))?.ok_or(refusal)?;
            (decided.event.0, decided.reversal.is_some())
        }
    };
    admin
        .finish_rebooking(new_event, new_order, is_agreed)
        .await
        .map_err(unknown(key))?;
    if !is_agreed {
        let why = message!("refund.undone");
        return Err(Problem::new(Reason::Conflict, why).into());
    }
    Ok(new_event)
}

/// Sells the new tickets, and returns what the old event has to decide.
async fn begin(
    admin: &Admin,
    by: &Operator,
    event_id: u64,
    other: &OtherEvent,
    ask: command::CounterExchange,
) -> Answer<TradeIn> {
    let (hold, payment) = (
        HoldId(requests::id("hold_id", &other.hold_id)?),
        ask.payment.clone(),
    );
    let (events, total) = ((event_id, other.event_id), other.total);
    let read = admin.report(event_id, move |sale, now_ms| {
        read_old_half(sale, events, total, ask, now_ms)
    });
    let (price, mut rebooking) = read.await?.map_err(Problem::rejected)?;
    if rebooking.holders.len() > REBOOKED_MAX {
        let why = message!("refund.many", REBOOKED_MAX);
        return Err(Problem::bad_request(why).into());
    }
    for envelope in people(&mut rebooking) {
        *envelope = admin.reseal(envelope, events, seller(by).0)?;
    }
    let trade_in = rebooking.trade_in.clone();
    let step = Box::new(RebookStep::Begin {
        hold,
        price,
        payment,
        rebooking: Box::new(rebooking),
    });
    admin
        .command_as(
            seller(by),
            other.event_id,
            IdempotencyKey(trade_in.new_order.0),
            Service::Rebook { step }.into(),
        )
        .await?;
    Ok(trade_in)
}

fn people(rebooking: &mut Rebooking) -> impl Iterator<Item = &mut Arc<Envelope>> {
    let holders = rebooking
        .holders
        .iter_mut()
        .filter_map(|(_, holder)| holder.as_mut());
    holders.chain(&mut rebooking.contact)
}

/// The people in the result are still sealed for the old event.
fn read_old_half(
    sale: &Sale,
    (old_event, new_event): (u64, u64),
    total: i64,
    ask: command::CounterExchange,
    now_ms: u64,
) -> Result<(Money, Rebooking), Rejection> {
    let command::CounterExchange {
        order,
        places,
        new_order,
        is_overridden,
        difference,
        note,
        tender,
        ..
    } = ask;
    // Under a key that was used before, the old decision would pay for a second order.
    if sale.rebooked(order, new_order).is_some() {
        return Err(Rejection::OrderIdInUse);
    }
    let quote = sale.quote_trade_in((order, &places), total, is_overridden, now_ms)?;
    quote.check(difference)?;
    let mut tickets = sale.tickets(order)?;
    tickets.retain(|ticket| places.is_empty() || places.contains(&ticket.number.place));
    let holders = tickets.iter().map(|ticket| {
        (
            sale.bearer(ticket).kind.to_owned(),
            sale.holder(ticket.number).cloned(),
        )
    });
    let trade_in = TradeIn {
        order,
        places: tickets.iter().map(|ticket| ticket.number.place).collect(),
        new_event: SaleId(new_event),
        new_order,
        total,
        credit: quote.credit,
        refund: quote.refund,
        is_overridden,
        note,
        tender,
    };
    let currency = sale
        .price_list()
        .map(|(_, known)| known.list.currency.clone())
        .unwrap_or_default();
    let rebooking = Rebooking {
        old_event: SaleId(old_event),
        trade_in,
        contact: sale.contact(order).cloned(),
        holders: holders.collect(),
    };
    Ok((Money::new(&currency, total), rebooking))
}
