//! Sells and renews season tickets at the counter: a hold in each event, and then one transaction for all of them.

use std::time::Duration;

use onsale_admin::LocalNode;
use onsale_admin::commands::{RETRY_TIMEOUT, retry_unless_gone, retry_with_same_key, seller, step};
use onsale_admin::places::with_seat_name;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Caller, Refusal};
use onsale_api::operations::box_office::seasons::{HoldSeason, ReleaseSeason, ReleasedSeason, SeasonCart, SellSeason};
use onsale_api::operations::money::till::PaymentMethod;
use onsale_api::privacy::Person;
use onsale_api::problem::Problem;
use onsale_api::requests::{self, CounterHold, CounterOrder};
use onsale_api::responses::PrintedOrder;
use onsale_api::text::id_text;
use onsale_core::features::Feature;
use onsale_core::hold_request::HoldLine;
use onsale_core::ids::{BuyerId, HoldId, IdempotencyKey, OrderId, SaleId};
use onsale_core::rejection::Rejection;
use onsale_domain::command::{Command, Service};
use onsale_domain::holds::cart::CounterCart;
use onsale_domain::orders::season_part::SeasonStatus;
use onsale_domain::packages::seasons::MEMBER;
use onsale_domain::packages::seasons::queries::GetPart;
use onsale_engine::input::{CallerIdentity, ToRecord as _};
use onsale_engine::seat_names::place_name;
use onsale_units::message;
use tokio::time::{Instant, sleep};

use super::{conflict, event_ids, events_to_sell, seat_names};
use crate::BoxOfficeAdmin;
use crate::counter::{check_amounts, check_printable, decode_cart};

const POLL_INTERVAL: Duration = Duration::from_millis(20);

pub(crate) fn routes(routes: &mut Routes<'_, BoxOfficeAdmin>) {
    routes.add(BoxOfficeAdmin::hold_season);
    routes.add(BoxOfficeAdmin::sell_season);
    routes.add(BoxOfficeAdmin::release_season);
}

impl BoxOfficeAdmin {
    /// Holds the same places in all events, or in none.
    async fn hold_season(&self, call: &Call, HoldSeason { event_id, body: request }: HoldSeason) -> Answer<SeasonCart> {
        let (caller, key) = (&call.caller, call.key);
        let (ids, hold) = (events(&self.node, event_id).await?, HoldId(key.0));
        let cart = Box::new(read_cart(caller, event_id, key, request.cart)?);
        let command = match request.renewal_code {
            Some(code) => {
                Service::HoldRenewal { hold, buyer: BuyerId(0), code: requests::id("renewal_code", &code)?, cart }
            }
            None => Service::HoldAtCounter { hold, cart },
        };
        self.node.add_house_box_office(caller).await?;
        let place = async {
            for &id in &ids {
                let placed = self.node.command_as(seller(caller), id, key, command.clone().into()).await;
                if let Err(Refusal::Problem(problem)) = placed {
                    let plan = seat_names(&self.node, id).await?;
                    return Err(with_seat_name(problem, &plan).with("event_id", id).into());
                }
            }
            read_holds(&self.node, &ids, hold).await
        };
        let cart = place.await;
        // Release the holds after a refusal. After a rate limit (429) or a server error, a retry needs them.
        if matches!(&cart, Err(Refusal::Problem(problem)) if problem.status < 429) {
            release(&self.node, caller, event_id, step(key, 1), hold).await?;
        }
        cart
    }

    /// Turns the holds into a season ticket, and returns its tickets for printing.
    async fn sell_season(
        &self,
        call: &Call,
        SellSeason { event_id, body: request }: SellSeason,
    ) -> Answer<PrintedOrder> {
        let key = call.key;
        let order = OrderId(key.0);
        let read = || self.node.query(event_id, move |sale, _| sale.season(order).cloned());
        // A retry only waits for the outcome.
        if read().await?.is_none() {
            Box::pin(self.begin_season_sale(&call.caller, event_id, key, request)).await?;
        }
        let deadline = Instant::now() + RETRY_TIMEOUT;
        while Instant::now() < deadline {
            let season = read().await.map_err(retry_with_same_key(key))?;
            if let Some(season) = season.filter(|it| it.is_idle()) {
                if let Some(refusal) = season.refusal.filter(|_| season.standing == SeasonStatus::Unsold) {
                    return Err(Problem::rejected(refusal.why).with("event_id", refusal.event).into());
                }
                return Ok(self.print_order(event_id, key, order).await.map_err(retry_unless_gone(key))?);
            }
            sleep(POLL_INTERVAL).await;
        }
        Err(retry_with_same_key(key)(()).into())
    }

    async fn release_season(
        &self,
        call: &Call,
        ReleaseSeason { event_id, hold_id }: ReleaseSeason,
    ) -> Answer<ReleasedSeason> {
        release(&self.node, &call.caller, event_id, call.key, hold_id).await
    }

    async fn begin_season_sale(
        &self,
        caller: &Caller,
        event_id: SaleId,
        key: IdempotencyKey,
        request: CounterOrder,
    ) -> Answer<()> {
        if request.voucher.is_some() || !request.further_gift_cards.is_empty() || !request.answers.is_empty() {
            let reason = "a season ticket takes no voucher or answers at the counter. Leave them out";
            return Err(Problem::bad_request(reason).into());
        }
        let method = PaymentMethod::of_reference(&request.payment_reference).into();
        let (expected, tendered) = (request.total, request.tendered);
        let (hold, payment, contact) = request.into_domain()?;
        let (ids, partner, order) = (events(&self.node, event_id).await?, seller(caller).0, OrderId(key.0));
        let SeasonCart { total, prices, .. } = read_holds(&self.node, &ids, hold).await?;
        check_amounts(total, expected, tendered)?;
        let replica = self.node.leading_replica(event_id)?;
        self.node.read(&replica, move |sale, _| check_printable(sale, partner)).await??;
        // The season code is derived from the ticket secret.
        self.venue(&replica, key).await?;
        if contact != Person::default() {
            for &id in &ids {
                let describe = Service::DescribeCheckout {
                    order,
                    hold: Some(hold),
                    contact: Some(self.node.encrypt_for_part(id, partner, &contact).await?),
                    holders: Vec::new(),
                    group: 0,
                };
                self.node.command_as(seller(caller), id, step(key, 4), describe.into()).await?;
            }
        }
        let tender = self.money.current_tender(caller, event_id, method).await;
        let records_prices = Feature::LostSeasonParts.is_active_at(self.node.map().log_level());
        let sell = Service::SellSeasonAtCounter {
            hold,
            order,
            events: ids,
            payment,
            tender,
            prices: if records_prices { prices } else { Vec::new() },
        };
        self.node.command_as(seller(caller), event_id, key, sell.into()).await?;
        Ok(())
    }
}

/// Returns the events of a new season ticket, starting with the one that the request names.
async fn events(node: &LocalNode, first: SaleId) -> Answer<Vec<SaleId>> {
    let mut ids = Vec::from_iter(events_to_sell(node, first).await?.into_iter().map(|(id, _)| id));
    ids.sort_by_key(|id| *id != first);
    if ids[0] != first {
        return Err(conflict(message!("season.past")));
    }
    Ok(ids)
}

fn read_cart(
    caller: &Caller,
    event_id: SaleId,
    key: IdempotencyKey,
    cart: CounterHold,
) -> Result<CounterCart, Problem> {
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
async fn read_holds(node: &LocalNode, ids: &[SaleId], hold: HoldId) -> Answer<SeasonCart> {
    let event_ids = ids.iter().map(|id| id.0).collect();
    let mut cart = SeasonCart { hold_id: id_text(hold.0), event_ids, ..SeasonCart::default() };
    for &id in ids {
        let part = node.event_query(id, GetPart { id: hold.0 }).await?;
        let plan = seat_names(node, id).await?;
        let places = Vec::from_iter(part.places.iter().map(|place| place_name(&plan, *place)));
        if places.is_empty() {
            return Err(Problem::rejected(Rejection::HoldExpired).into());
        } else if cart.places.is_empty() {
            (cart.places, cart.currency) = (places, part.currency);
        } else if places != cart.places {
            let name = node.event_entry(id)?.name;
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
async fn release(
    node: &LocalNode,
    caller: &Caller,
    event_id: SaleId,
    key: IdempotencyKey,
    hold: HoldId,
) -> Answer<ReleasedSeason> {
    let (own, mut released) = (node.event_entry(event_id)?, Vec::new());
    for id in event_ids(node, event_id, &own.details.season)? {
        let result = node.command_as(seller(caller), id, key, Command::ReleaseHold { hold }).await;
        released.extend(result.is_ok().then_some(id.0));
    }
    Ok(ReleasedSeason { event_ids: released })
}
