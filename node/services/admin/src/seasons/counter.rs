//! Sells and renews season tickets at the counter: a hold in each event, and then one transaction for all of them.

use std::time::Duration;

use onsale_api::operation::{Answer, Operator, Refusal};
use onsale_api::privacy::Person;
use onsale_api::problem::Problem;
use onsale_api::requests::{self, CounterHold, CounterOrder};
use onsale_api::responses::PrintedOrder;
use onsale_api::text::id_text;
use onsale_domain::Feature;
use onsale_domain::command::{Command, CounterCart, HoldLine, Service};
use onsale_domain::ids::{BuyerId, HoldId, IdempotencyKey, OrderId, SaleId};
use onsale_domain::rejection::Rejection;
use onsale_domain::season::queries::GetPart;
use onsale_domain::season::{MEMBER, SeasonStatus};
use onsale_engine::input::{CallerIdentity, ToRecord as _};
use onsale_engine::seat_names::place_name;
use onsale_units::message;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep};

use super::{conflict, event_ids, events_to_sell, seat_names};
use crate::box_office::counter::{check_amounts, check_printable, decode_cart};
use crate::commands::RETRY_TIMEOUT;
use crate::money::till::{self, PaymentMethod};
use crate::{Admin, retry_unless_gone, retry_with_same_key, seller, step, with_seat_name};

const POLL_INTERVAL: Duration = Duration::from_millis(20);

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SeasonHold {
    /// Its lines must name seats or standing areas. It cannot replace another hold.
    cart: CounterHold,
    /// Takes the seats that are kept for this renewal.
    renewal_code: Option<String>,
}

#[derive(Default, Serialize, JsonSchema)]
pub struct SeasonCart {
    hold_id: String,
    event_ids: Vec<u64>,
    places: Vec<String>,
    /// The price for all events, in minor units.
    total: i64,
    /// The price in each of the events.
    #[serde(skip)]
    prices: Vec<i64>,
    currency: String,
}

#[derive(Serialize, JsonSchema)]
pub struct ReleasedSeason {
    /// The events in which the hold was released.
    event_ids: Vec<u64>,
}

/// Returns the events of a new season ticket, starting with the one that the request names.
async fn events(admin: &Admin, first: u64) -> Answer<Vec<u64>> {
    let mut ids = Vec::from_iter(events_to_sell(admin, first).await?.into_iter().map(|it| it.0));
    ids.sort_by_key(|id| *id != first);
    if ids[0] != first {
        return Err(conflict(message!("season.past")));
    }
    Ok(ids)
}

/// Holds the same places in all events, or in none.
pub async fn hold(
    admin: &Admin,
    caller: &Operator,
    event_id: u64,
    key: IdempotencyKey,
    request: SeasonHold,
) -> Answer<SeasonCart> {
    let (ids, hold) = (events(admin, event_id).await?, HoldId(key.0));
    let cart = Box::new(read_cart(caller, event_id, key, request.cart)?);
    let command = match request.renewal_code {
        Some(code) => {
            Service::HoldRenewal { hold, buyer: BuyerId(0), code: requests::id("renewal_code", &code)?, cart }
        }
        None => Service::HoldAtCounter { hold, cart },
    };
    admin.add_house_box_office(caller).await?;
    let place = async {
        for &id in &ids {
            let placed = admin.command_as(seller(caller), id, key, command.clone().into()).await;
            if let Err(Refusal::Problem(problem)) = placed {
                let plan = seat_names(admin, id).await?;
                return Err(with_seat_name(problem, &plan).with("event_id", id).into());
            }
        }
        read_holds(admin, &ids, hold).await
    };
    let cart = place.await;
    // After any other failure, a retry needs the holds.
    if matches!(&cart, Err(Refusal::Problem(problem)) if problem.status < 429) {
        release(admin, caller, event_id, step(key, 1), hold).await?;
    }
    cart
}

fn read_cart(caller: &Operator, event_id: u64, key: IdempotencyKey, cart: CounterHold) -> Result<CounterCart, Problem> {
    let ((partner, channel), mut record) = (seller(caller), Vec::new());
    let (takes_house_seats, is_complimentary) = (cart.house_seats, cart.complimentary);
    let is_change = cart.replaces.is_some();
    let mut request = cart.into_request(event_id, key)?;
    request.member = MEMBER.into();
    request.to_record(CallerIdentity { partner, channel }, &mut record).map_err(|errors| {
        let errors = errors.iter().map(|it| format!("cart.{}: {}", it.field, it.description));
        Problem::bad_request(Vec::from_iter(errors).join("; "))
    })?;
    let cart = CounterCart { takes_house_seats, is_complimentary, is_in_house: true, ..decode_cart(&record)? };
    if is_change || cart.lines.iter().any(|it| matches!(it, HoldLine::BestAvailable { .. })) {
        return Err(Problem::bad_request("cart: must name seats or standing areas, and cannot replace a hold"));
    }
    Ok(cart)
}

/// Adds up the holds, after checking that they have the same places.
async fn read_holds(admin: &Admin, ids: &[u64], hold: HoldId) -> Answer<SeasonCart> {
    let mut cart = SeasonCart { hold_id: id_text(hold.0), event_ids: ids.to_vec(), ..SeasonCart::default() };
    for &id in ids {
        let part = admin.event_query(id, GetPart { id: hold.0 }).await?;
        let plan = seat_names(admin, id).await?;
        let places = Vec::from_iter(part.places.iter().map(|place| place_name(&plan, *place)));
        if places.is_empty() {
            return Err(Problem::rejected(Rejection::HoldExpired).into());
        } else if cart.places.is_empty() {
            (cart.places, cart.currency) = (places, part.currency);
        } else if places != cart.places {
            let name = admin.event_entry(id)?.name.clone();
            return Err(conflict(message!("season.plan", name)));
        } else if part.currency != cart.currency {
            return Err(Problem::rejected(Rejection::AnotherCurrency).with("event_id", id).into());
        }
        cart.total += part.total;
        cart.prices.push(part.total);
    }
    Ok(cart)
}

/// Releases the caller's hold in all events. One that cannot be released now will expire.
pub async fn release(
    admin: &Admin,
    caller: &Operator,
    event_id: u64,
    key: IdempotencyKey,
    hold: HoldId,
) -> Answer<ReleasedSeason> {
    let (own, mut released) = (admin.event_entry(event_id)?, Vec::new());
    for id in event_ids(admin, event_id, &own.details.season)? {
        let result = admin.command_as(seller(caller), id, key, Command::ReleaseHold { hold }).await;
        released.extend(result.is_ok().then_some(id));
    }
    Ok(ReleasedSeason { event_ids: released })
}

/// Turns the holds into a season ticket, and returns its tickets for printing.
pub async fn sell(
    admin: &Admin,
    caller: &Operator,
    event_id: u64,
    key: IdempotencyKey,
    request: CounterOrder,
) -> Answer<PrintedOrder> {
    let order = OrderId(key.0);
    let read = || admin.query(event_id, move |sale, _| sale.season(order).cloned());
    // A retry only waits for the outcome.
    if read().await?.is_none() {
        Box::pin(begin(admin, caller, event_id, key, request)).await?;
    }
    let deadline = Instant::now() + RETRY_TIMEOUT;
    while Instant::now() < deadline {
        let season = read().await.map_err(retry_with_same_key(key))?;
        if let Some(season) = season.filter(|it| it.is_idle()) {
            if let Some(refusal) = season.refusal.filter(|_| season.standing == SeasonStatus::Unsold) {
                return Err(Problem::rejected(refusal.why).with("event_id", refusal.event.0).into());
            }
            let printed = admin.print_order(event_id, key, order).await;
            return Ok(printed.map_err(retry_unless_gone(key))?);
        }
        sleep(POLL_INTERVAL).await;
    }
    Err(retry_with_same_key(key)(()).into())
}

async fn begin(
    admin: &Admin,
    caller: &Operator,
    event_id: u64,
    key: IdempotencyKey,
    request: CounterOrder,
) -> Answer<()> {
    if request.voucher.is_some() || !request.answers.is_empty() {
        return Err(
            Problem::bad_request("a season ticket takes no voucher or answers at the counter. Leave them out").into()
        );
    }
    let method = PaymentMethod::of_reference(&request.payment_reference).into();
    let (expected, tendered) = (request.total, request.tendered);
    let (hold, payment, contact) = request.into_domain()?;
    let (ids, partner, order) = (events(admin, event_id).await?, seller(caller).0, OrderId(key.0));
    let SeasonCart { total, prices, .. } = read_holds(admin, &ids, hold).await?;
    check_amounts(total, expected, tendered)?;
    let replica = admin.leading_replica(event_id)?;
    admin.read(&replica, move |sale, _| check_printable(sale, partner)).await??;
    // The season code is derived from the ticket secret.
    admin.venue(&replica, key).await?;
    if contact != Person::default() {
        for &id in &ids {
            let describe = Service::DescribeCheckout {
                order,
                hold: Some(hold),
                contact: Some(admin.encrypt_for_part(id, partner, &contact).await?),
                holders: Vec::new(),
                group: 0,
            };
            admin.command_as(seller(caller), id, step(key, 4), describe.into()).await?;
        }
    }
    let sell = Service::SellSeasonAtCounter {
        hold,
        order,
        events: ids.into_iter().map(SaleId).collect(),
        payment,
        tender: till::current_tender(admin, caller, event_id, method).await,
        prices: if Feature::LostSeasonParts.is_active_at(admin.map().log_level()) { prices } else { Vec::new() },
    };
    admin.command_as(seller(caller), event_id, key, sell.into()).await?;
    Ok(())
}
