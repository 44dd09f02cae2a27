//! Places the hold for a buyer's selection, and creates its basket.
//!
//! A browser has one hold for an event. Choosing again, after going back or in another tab, changes that hold. A hold for
//! another event joins the basket if they can be paid together.

use super::basket::{Basket, BasketId, Ticket};
use super::cookie;
use super::details::Holder;
use super::earlier::{self, earlier_basket, from_cookie, is_being_paid, replace_choice};
use super::limits::{self, UnpaidHolds};
use super::overview::{Overview, is_ordered};
use super::state::{self, is_hold_gone};
use crate::metrics::{Outcome, Step};
use crate::plan::{plan, seats_of_runs};
use crate::prelude::*;
use crate::queue::{Gate, gate};
use crate::{buyer_key, members, offer, voucher};

/// Stores the ID of a hold and its renewal code, so that the hold can be placed again after it expires.
pub(crate) const RENEWAL_COOKIE: &str = "renewal";
const GROUP_CHARS_MAX: usize = 64;

#[derive(Clone, Default)]
pub struct Selection {
    pub event_id: u64,
    /// The other dates of a season ticket.
    pub other_event_ids: Vec<u64>,
    pub renewal_code: Bytes,
    pub lines: Vec<api::HoldLine>,
    pub codes: Vec<String>,
    /// The code of a voucher or a gift card, if the buyer has typed that instead of a promo code.
    pub voucher: String,
    pub trip: Option<api::Trip>,
    /// The total that the picker showed.
    pub total_max: Option<i64>,
    /// The buying group of an invitation.
    pub group: String,
    /// The token of a basket to which the lines are added.
    pub basket: String,
}

impl Selection {
    /// Returns whether `error` arose because the code is a voucher or a gift card, and then moves it to `voucher`.
    pub(crate) async fn accept_voucher(&mut self, cx: &Context, error: &Error) -> Result<bool, Error> {
        // Neither pays for a season ticket.
        let code = self.codes.first().filter(|_| self.other_event_ids.is_empty()).cloned().unwrap_or_default();
        let is_voucher = voucher::explains(cx, error, self.event_id, &code).await?;
        if is_voucher {
            self.voucher = self.codes.remove(0);
        }
        Ok(is_voucher)
    }

    /// Returns the idempotency key of a step. A second attempt with a voucher is another request, so its key differs.
    fn key(&self, cx: &Context, step: &str) -> Bytes {
        if self.voucher.is_empty() {
            cx.idempotency_key(step)
        } else {
            cx.idempotency_key(&format!("{step} with voucher"))
        }
    }
}

pub enum Placed {
    /// Nothing was held, and the buyer goes to this path, such as that of the queue.
    Elsewhere(String),
    /// A part, and the query that tells the buyer what became of an earlier choice.
    Held(Box<Basket>, &'static str),
}

/// Holds the selection. Returns the full path of the checkout, or of the queue if it is not the buyer's turn.
pub async fn place(cx: &Context, mut selection: Selection) -> Result<String, Error> {
    if let Some(refusal) = cx.request().price_rise.get() {
        return Err(refusal.clone().into());
    }
    selection.codes.retain(|code| !code.is_empty());
    let codes = selection.codes.len();
    let placed = async move {
        if codes == 0 {
            return place_once(cx, selection).await;
        }
        let error = match Box::pin(place_once(cx, selection.clone())).await {
            Ok(path) => return Ok(path),
            Err(error) => error,
        };
        if !Box::pin(selection.accept_voucher(cx, &error)).await? {
            return Err(error);
        }
        Box::pin(place_once(cx, selection)).await
    };
    let placed = limits::limit_code_attempts(cx, codes, Box::pin(placed)).await;
    cx.metrics().count_step(Step::Basket, Outcome::from_result(&placed));
    if let Err(Error::Refused(refusal)) = &placed
        && refusal.is("PRICE_ABOVE_MAXIMUM")
    {
        cx.request().price_rise.get_or_init(|| refusal.clone());
    }
    placed
}

async fn place_once(cx: &Context, selection: Selection) -> Result<String, Error> {
    if !selection.basket.is_empty() {
        return add(cx, selection).await;
    }
    let basket = Basket {
        browser: cx.buyer(),
        group: selection.group.chars().take(GROUP_CHARS_MAX).collect(),
        voucher: selection.voucher.clone(),
        ..Basket::default()
    };
    match create(cx, selection, basket).await? {
        Placed::Elsewhere(path) => Ok(path),
        Placed::Held(basket, note) => {
            // A new basket has tickets only if the hold's response has listed them.
            let is_current = !basket.tickets.is_empty();
            Ok(save(cx, *basket, is_current).await? + note)
        }
    }
}

/// Runs a picker's handler. After a price rise it runs again, to show the same refusal beside the new prices.
pub(crate) async fn with_current_prices<F: Future<Output = Reply>>(cx: Context, handler: fn(Context) -> F) -> Reply {
    let reply = handler(cx.clone()).await;
    if cx.risen_total().is_none() {
        return reply;
    }
    Box::pin(handler(cx)).await
}

/// Moves a reservation of the waiting list into this browser's basket, and returns the checkout's full path.
///
/// The hold gets a new ID, because an ID leads to its order, and also dates the idempotency keys of its payments.
pub(crate) async fn adopt(cx: &Context, event_id: u64, place_id: Bytes, hold_id: &[u8]) -> Result<String, Error> {
    let (old, new) = (BasketId::new(event_id, hold_id), BasketId::new(event_id, &cx.idempotency_key("adopt")));
    if old != new
        && let Ok(hold) = old.read(cx, event_id).await
    {
        if is_ordered(&hold) {
            return Err(cx.invalid("waitlist.ordered"));
        }
        if let Some(open) = hold.open_payment {
            cx.call(api::AbandonPaymentRequest { event_id, order_id: open.order_id }).await?;
        }
    }
    let request = api::ChangeWaitlistPlaceRequest {
        event_id,
        hold_id: place_id,
        new_hold_id: new.hold_id(),
        ..Default::default()
    };
    cx.call(request).await?;
    finish(cx, state::rebuild(cx, new, cx.buyer()).await?).await
}

/// Places a hold that is not a basket, under the same limits.
pub async fn hold(cx: &Context, request: api::PlaceHoldRequest) -> Result<api::PlaceHoldResponse, Error> {
    let hold = if request.hold_id.is_empty() { &request.idempotency_key } else { &request.hold_id };
    let id = BasketId::new(request.event_id, hold);
    let mut unpaid = UnpaidHolds::lock(cx, id.event_id).await?;
    unpaid.reserve(cx, &id, None, count_tickets(&request.lines)).await?;
    Ok(cx.call(request).await?)
}

/// Places a new hold, or changes the browser's existing one.
pub async fn create(cx: &Context, selection: Selection, mut basket: Basket) -> Result<Placed, Error> {
    let (event_id, mut key) = (selection.event_id, selection.key(cx, "hold"));
    let latest = earlier::latest_hold(cx, event_id);
    for _ in 0..earlier::RESUBMISSIONS_MAX {
        // A browser's first choice of single tickets is the hot path, and skips this read.
        if latest.is_some() || !selection.other_event_ids.is_empty() {
            key = earlier::skip_released(cx, event_id, key).await;
        }
        match create_with_key(cx, selection.clone(), &mut basket, key.clone()).await {
            Err(Error::Refused(refusal)) if refusal.is("KEY_REUSED") => {}
            placed => return placed,
        }
        // This form was submitted before, and changed a hold.
        match &latest {
            Some(id) if earlier::is_released(cx, id).await => key = earlier::next_key(cx, &key),
            _ => break,
        }
    }
    if let Some(id) = from_cookie(cx, event_id) {
        return Ok(Placed::Held(Box::new(Basket { id, ..basket }), ""));
    }
    // That hold has been paid for, or has expired.
    let order = crate::orders::recent_orders(cx).into_iter().find(|it| it.event_id == event_id);
    let path = order.map_or("/basket".into(), |it| it.path(cx) + "?done=paid");
    Ok(Placed::Elsewhere(cx.url(path)))
}

async fn create_with_key(
    cx: &Context,
    selection: Selection,
    basket: &mut Basket,
    idempotency_key: Bytes,
) -> Result<Placed, Error> {
    let held = |basket: &mut Basket, note| Ok(Placed::Held(Box::new(std::mem::take(basket)), note));
    let Selection { event_id, other_event_ids, lines, codes, trip, total_max, renewal_code, .. } = selection;
    let sale = offer::load(cx, event_id).await?;
    let buyer = buyer_key::for_purchase(cx, &sale, basket.browser, &idempotency_key);
    if sale.offer.currency.is_empty() {
        return Err(Refusal::new("NO_PRICES").into());
    }
    let mut request = api::PlaceHoldRequest {
        event_id,
        idempotency_key,
        buyer: Bytes::copy_from_slice(&buyer),
        member: if other_event_ids.is_empty() { "" } else { offer::SEASON_MEMBER }.into(),
        lines,
        codes,
        trip,
        total_max,
        ..Default::default()
    };
    basket.id = BasketId { event_id, other_event_ids, hold: request.idempotency_key.to_vec() };
    // The basket's link expires relative to the timestamp in the hold's ID. That timestamp lags while the host's clock
    // is unconfirmed, so count from today instead. Rounding to whole days gives a resubmitted form the same link.
    let today_ms = now_ms() / 86_400_000 * 86_400_000;
    if today_ms > confirmed_ms() {
        basket.reopened_ms = today_ms;
    }
    if !renewal_code.is_empty() {
        let value = hex::encode([&basket.id.hold[..], &renewal_code[..]].concat());
        cx.set_cookie(RENEWAL_COOKIE, &value, None);
    } else if let Some(queue) = apply_pass(cx, &mut request, basket).await? {
        return Ok(Placed::Elsewhere(queue));
    }
    let tickets = check_size(cx, basket, &request.lines).await?;

    let others = cookie::without(cx, |id| id.event_id == event_id);
    if others.len() >= cookie::PARTS_MAX && Box::pin(Overview::read(cx, others)).await.live_parts() >= cookie::PARTS_MAX
    {
        return Err(cx.invalid("basket.too_many"));
    }

    // Reuse or change the browser's earlier basket, if it has one.
    let mut note = "";
    let mut unpaid = UnpaidHolds::lock(cx, event_id).await?;
    let existing = earlier_basket(cx, &unpaid, basket).await?;
    let is_own = |(id, hold): &(BasketId, api::GetHoldResponse)| {
        hold.buyer == request.buyer
            || request.pass_token.is_empty() && buyer_key::is_guest(cx, &hold.buyer, basket.browser, &id.hold)
    };
    if let Some((id, hold)) = existing.filter(is_own) {
        let has_other_choice = earlier::has_other_choice(cx, &id, &hold, tickets);
        // Keep the earlier basket as it is after a double click, or if its payment has started.
        if id == basket.id && (id.is_season() || !has_other_choice) {
            return held(basket, "");
        }
        if is_being_paid(cx, &id, &hold).await {
            basket.id = id;
            return held(basket, "?note=paying");
        }
        note = "?note=replaced";
        // A season ticket's holds cannot be changed together, so release the earlier basket and place a new hold below.
        if id.is_season() || basket.id.is_season() {
            id.release(cx).await?;
        } else {
            basket.id = id;
            unpaid.reserve(cx, &basket.id, Some(basket.browser), tickets).await?;
            members::attach(cx, &sale, basket.id.hold_id()).await?;
            // The change uses the form's idempotency key, so resubmitting the form later cannot place a second hold.
            let change = api::ChangeHoldRequest {
                idempotency_key: request.idempotency_key,
                lines: request.lines,
                codes: request.codes,
                trip: request.trip,
                total_max,
                ..basket.change_request(cx, false)
            };
            let replacing = replace_choice(cx, &basket.id, &hold, change, has_other_choice);
            let is_same = Box::pin(replacing).await? == hold.seats;
            earlier::remember_choice(cx, &basket.id);
            return held(basket, if is_same { "" } else { note });
        }
    }

    // Place a new hold.
    unpaid.reserve(cx, &basket.id, Some(basket.browser), tickets).await?;
    if !basket.id.is_season() {
        members::attach(cx, &sale, basket.id.hold_id()).await?;
    } else if renewal_code.is_empty() {
        let event_ids = basket.id.event_ids();
        Box::pin(members::attach_to_season(cx, &event_ids, basket.id.hold_id())).await?;
    }
    let placed = if basket.id.is_season() {
        let other_event_ids = basket.id.other_event_ids.clone();
        let request = api::HoldSeasonRequest { hold: Some(request), renewal_code, other_event_ids };
        cx.call(request).await.map(drop)
    } else {
        place_hold(cx, &sale, request, basket).await
    };
    drop(unpaid);
    match placed {
        Ok(()) => cx.visits().count(event_id, crate::visits::Stage::Basket),
        // If the hold has already ended, the basket's page explains that.
        Err(refusal) if is_hold_gone(&refusal) => {}
        Err(refusal) => return Err(refusal.into()),
    }
    earlier::remember_choice(cx, &basket.id);
    held(basket, note)
}

/// Places a hold. If the response says all that a new basket records, it fills that in, which saves reading the hold.
async fn place_hold(
    cx: &Context,
    sale: &offer::Sale,
    request: api::PlaceHoldRequest,
    basket: &mut Basket,
) -> Result<(), Refusal> {
    let is_plain = basket.tickets.is_empty() && request.codes.is_empty() && request.trip.is_none();
    let standing = Vec::from_iter(request.lines.iter().filter_map(|it| match &it.line {
        Some(api::hold_line::Line::GeneralAdmission(line)) => Some(line.section),
        _ => None,
    }));
    let held = cx.call(request).await?;
    let prices = held.price.unwrap_or_default().tickets;
    // A pass or a table has more seats than tickets.
    if !is_plain || held.seats.iter().map(|run| run.count as usize).sum::<usize>() != prices.len() {
        return Ok(());
    }
    let plan = if sale.offer.has_seats { plan(cx, basket.id.event_id).await.ok() } else { None };
    let tickets = seats_of_runs(&held.seats).zip(prices).map(|(api::SeatRef { section, seat }, price)| {
        let seat = if standing.contains(&section) {
            None
        } else {
            plan.as_ref()?.seat(api::SeatRef { section, seat })?;
            Some(seat)
        };
        Some(Ticket {
            section,
            seat,
            ticket_type: price.ticket_type,
            amount: price.is_amount_chosen.then_some(price.list),
        })
    });
    basket.tickets = tickets.collect::<Option<_>>().unwrap_or_default();
    Ok(())
}

/// Applies the buyer's waiting-room pass, if there is one. Returns the queue's path if the buyer has to wait.
async fn apply_pass(
    cx: &Context,
    request: &mut api::PlaceHoldRequest,
    basket: &mut Basket,
) -> Result<Option<String>, Error> {
    let pass = match gate(cx, request.event_id).await? {
        Gate::Queue(path) => return Ok(Some(path)),
        Gate::Open(None) => return Ok(None),
        Gate::Open(Some(pass)) => pass,
    };
    request.buyer = Bytes::copy_from_slice(&pass.buyer);
    request.pass_token = pass.token;
    basket.tickets_max = Some(pass.tickets_max);
    let holders = pass.holders.into_iter().map(|holder| Holder { name: holder.name, document: holder.document });
    if pass.is_binding {
        basket.registered = Some(holders.collect());
    } else if basket.details.holders.is_empty() {
        basket.details.holders = holders.collect();
    }
    Ok(None)
}

/// Adds the selection to its event's part of the basket that it names.
async fn add(cx: &Context, selection: Selection) -> Result<String, Error> {
    let mut whole = Basket::open(cx, &selection.basket)?;
    let part = whole.split().into_iter().find(|it| it.id.event_id == selection.event_id);
    let part = part.filter(|it| !it.id.is_season() && selection.other_event_ids.is_empty());
    let mut basket = part.ok_or(Error::BadLink)?;
    let mut unpaid = UnpaidHolds::lock(cx, selection.event_id).await?;
    let hold = match basket.id.read(cx, selection.event_id).await {
        Err(refusal) if is_hold_gone(&refusal) => {
            return Ok(cx.url(whole.path(cx)) + "?note=not_added");
        }
        hold => hold?,
    };
    if is_being_paid(cx, &basket.id, &hold).await {
        return Ok(cx.url(whole.path(cx)) + "?note=not_added");
    }
    if selection.trip.is_some() && selection.trip != hold.trip {
        return Err(cx.invalid("checkout.other_trip"));
    }
    basket.update_from(&hold);
    let mut change = basket.change_request(cx, hold.by_post);
    if !selection.voucher.is_empty() {
        change.idempotency_key = selection.key(cx, "change");
        Box::pin(add_voucher(cx, &mut basket, &selection.voucher)).await?;
        whole.change_parts(|part| {
            if part.id == basket.id {
                part.set_paying_codes(basket.paying_codes());
            }
        });
    }
    let sale = offer::load(cx, selection.event_id).await?;
    members::attach(cx, &sale, basket.id.hold_id()).await?;
    change.lines.extend(selection.lines);
    let is_new = |code: &String| !hold.codes.contains(&code.to_uppercase());
    let new_codes = selection.codes.into_iter().filter(is_new);
    change.codes.extend(new_codes);
    let tickets = check_size(cx, &basket, &change.lines).await?;
    unpaid.reserve(cx, &basket.id, Some(basket.browser), tickets).await?;
    match cx.call(change).await {
        // `KEY_REUSED` means that this form was already applied. Its request differs now, because the basket has grown.
        Err(refusal) if !refusal.is("KEY_REUSED") => Err(refusal.into()),
        _ => finish(cx, whole).await,
    }
}

async fn add_voucher(cx: &Context, part: &mut Basket, code: &str) -> Result<(), Error> {
    let held = state::HeldBasket::read_part(cx, part).await?;
    let quote = voucher::quote(cx, part.id.event_id, &part.id.hold, code).await?;
    super::change::add_paying_code(cx, part, &held, code, &quote)
}

/// Updates the basket from its holds, joins it with the browser's others, and returns the checkout's path.
pub async fn finish(cx: &Context, basket: Basket) -> Result<String, Error> {
    save(cx, basket, false).await
}

/// Works like `finish`. With `is_current`, a lone basket already lists its hold's tickets, and is not read again.
async fn save(cx: &Context, mut basket: Basket, is_current: bool) -> Result<String, Error> {
    super::referral::attach(cx, &basket).await;
    let parts = cookie::with(cx, &basket);
    if parts.len() > 1 {
        let overview = Box::pin(Overview::read(cx, parts)).await;
        overview.save(cx);
        return Ok(cx.url(overview.basket_with(&basket.id).unwrap_or(basket).path(cx)));
    }
    if !is_current {
        match basket.id.read(cx, basket.id.event_id).await {
            Ok(hold) => basket.update_from(&hold),
            Err(refusal) if is_hold_gone(&refusal) => {}
            Err(refusal) => return Err(refusal.into()),
        }
    }
    cookie::write(cx, basket.split());
    Ok(cx.url(basket.path(cx)))
}

/// Returns the number of tickets, if the buyer's waiting-room pass allows that many.
async fn check_size(cx: &Context, basket: &Basket, lines: &[api::HoldLine]) -> Result<u32, Error> {
    let tickets = count_tickets(lines);
    let sale = offer::load(cx, basket.id.event_id).await?;
    // `tickets` includes add-ons, which do not count towards the limit. So if the event has any, the engine checks the
    // limit instead, and the ticket holders are checked at payment.
    let has_add_ons = sale.offer.categories.iter().any(|category| category.add_on);
    match basket.tickets_max {
        Some(max) if tickets > max && !has_add_ons => Err(limits::too_many(cx, max)),
        _ => Ok(tickets),
    }
}

pub(crate) fn count_tickets(lines: &[api::HoldLine]) -> u32 {
    use api::hold_line::Line;
    let counts = lines.iter().flat_map(|line| &line.line).map(|line| match line {
        Line::Seats(chosen) => chosen.seats.len() as u32,
        Line::BestAvailable(best) => best.quantity,
        Line::GeneralAdmission(standing) => standing.quantity,
    });
    counts.fold(0, u32::saturating_add)
}
