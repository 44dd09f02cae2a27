//! The basket and the checkout, on the one page `/c/TOKEN`.
//!
//! The token (`basket`) names a *hold*, the engine's temporary reservation of seats, and carries what the buyer has
//! typed. Every request reads the hold's `state` from the engine, and shows the `form`, a `pending` payment or one of
//! the `status` pages. The ticket pickers create a basket with [`place`].
//!
//! A basket can have holds in several events. A `cookie` lists the browser's holds, and the `overview` decides which of
//! them are paid together.

mod add_ons;
mod answers;
mod basket;
mod change;
mod cookie;
mod declaration;
mod details;
mod earlier;
mod extension;
mod extras;
mod form;
mod group;
mod holding;
mod limits;
mod methods;
mod overview;
mod payment;
mod pending;
mod recipients;
mod referral;
mod renewal;
mod seat_map;
mod state;
mod status;
mod summary;
mod typed_recipient;

pub(crate) use add_ons::place_add_ons;
pub(crate) use earlier::{RESUBMISSIONS_MAX, held_seats};
pub use earlier::{next_key, on_sale};
pub use holding::{Selection, hold, place};
pub(crate) use holding::{adopt, with_current_prices};
pub(crate) use limits::limit_code_attempts;
pub use methods::BANK_TRANSFER;
pub(crate) use methods::{page_options, provider_choices};
pub(crate) use referral::has_referral_code;

use crate::metrics::{Outcome, Step};
use crate::prelude::*;
use crate::questions::Answers;
use basket::Basket;
use details::{Details, FormErrors};
use overview::Overview;
use state::{HeldBasket, State};

pub fn routes(routes: &mut Routes) {
    routes.get("/basket", overview::page);
    routes.post("/basket", overview::forget);
    routes.get("/c/{token}", show);
    routes.post("/c/{token}", submit);
    routes.get("/o/{token}/payment", pending::reopen);
    routes.get("/r/{event}/{code}", referral::follow);
}

async fn show(cx: Context) -> Reply {
    let basket = Basket::open(&cx, cx.param("token"))?;
    render(&cx, &basket, &FormErrors::default()).await
}

/// Reads a basket's state. A buyer often returns from the provider just before its webhook arrives, so a short wait
/// spares them the polling page. That page's own requests do not wait.
async fn read_after_return(cx: &Context, basket: &Basket) -> Result<State, Error> {
    let has_returned = cx.has("returned") && cx.header("sec-fetch-dest") != Some("empty");
    let is_awaited = |it: &api::Payment| it.state() == api::PaymentState::Awaiting;
    let mut pauses_ms = [40, 120].into_iter();
    loop {
        let state = state::read(cx, basket).await?;
        let is_open = matches!(&state, State::Held(held) if held.hold.open_payment.as_ref().is_some_and(is_awaited));
        match pauses_ms.next() {
            Some(ms) if has_returned && is_open => tokio::time::sleep(Duration::from_millis(ms)).await,
            _ => return Ok(state),
        }
    }
}

async fn render(cx: &Context, basket: &Basket, problems: &FormErrors) -> Reply {
    let state = read_after_return(cx, basket).await;
    // Count this view in the purchase funnel's metrics, unless it follows a POST or shows an open payment.
    match &state {
        _ if cx.is_post() => {}
        Ok(State::Held(held)) if held.hold.open_payment.is_some() => {}
        Ok(State::Held(_)) | Err(_) => cx.metrics().count_step(Step::Checkout, Outcome::from_result(&state)),
        Ok(State::Ordered(_)) => cx.metrics().count_step(Step::Confirmation, Outcome::Ok),
        Ok(_) => {}
    }
    match state? {
        State::Held(held) => match &held.hold.open_payment {
            Some(open) if state::is_pending(&held.hold) => {
                cookie::write(cx, cookie::without(cx, |id| basket.contains(id)));
                Box::pin(pending::show(cx, basket, &held, open, problems)).await
            }
            Some(_) => Box::pin(status::paying(cx, basket, &held, problems)).await,
            None => form::show(cx, basket, &held, problems).await,
        },
        State::Overdue(order_id) => cx.redirect(basket.order_path(cx, &order_id)),
        State::Settling => Box::pin(status::settling(cx, basket)).await,
        state @ (State::Ended { .. } | State::Cancelled) => Box::pin(status::ended(cx, basket, &state, problems)).await,
        State::Regrouped(basket) => cx.redirect(basket.path(cx) + "?note=changed"),
        State::Ordered(order_id) => {
            // The link may be older than the payment, so only the engine knows which other holds were bought.
            let others = cookie::without(cx, |id| *id == basket.id);
            Box::pin(Overview::read(cx, others)).await.save(cx);
            group::show_or_redirect(cx, basket, order_id).await
        }
    }
}

async fn submit(cx: Context) -> Reply {
    let mut basket = Basket::open(&cx, cx.param("token"))?;
    if cx.has("email") {
        basket.change_parts(|part| {
            part.details = Details::read(&cx, &part.prefix);
            part.answers = Answers::read(&cx, part.id.event_id);
        });
    }
    let mut problems = FormErrors::default();
    let outcome = match state::read(&cx, &basket).await? {
        State::Held(held) => perform_action(&cx, &mut basket, *held, &mut problems).await,
        State::Ended { .. } | State::Cancelled if cx.value("do") == "again" => {
            Box::pin(renewal::renew(&cx, &mut basket)).await.map(Some)
        }
        _ => Ok(None),
    };
    let next = match outcome {
        Ok(next) => next,
        Err(Error::Refused(refusal)) if is_overtaken(&refusal) => None,
        // Come back to a link that has what the buyer typed.
        Err(Error::Refused(refusal)) if refusal.is(crate::sign_in::NEEDED) => {
            let back = cx.url(basket.path(&cx));
            Some(crate::sign_in::prompt_url(&cx, &back, basket.id.event_id))
        }
        Err(error) => {
            report(&cx, &basket, error, &mut problems).await?;
            None
        }
    };
    if problems.is_empty() {
        Ok(Response::redirect(&next.unwrap_or_else(|| cx.url(basket.path(&cx)))))
    } else {
        let page = Box::pin(render(&cx, &basket, &problems)).await?;
        Ok(page.status(422))
    }
}

/// Returns whether another tab, a double click or the hold's expiry got there first. The page then shows the result.
fn is_overtaken(refusal: &Refusal) -> bool {
    state::is_hold_gone(refusal) || refusal.is_any(&["PAYMENT_OPEN", "SEASON_UNDER_WAY", "KEY_REUSED"])
}

/// Shows an error at the part whose event caused it, or else at the part for which a code was entered.
async fn report(cx: &Context, basket: &Basket, error: Error, problems: &mut FormErrors) -> Result<(), Error> {
    let has_refused =
        |part: &&Basket| matches!(&error, Error::Refused(it) if it.get("event_id") == part.id.event_id.to_string());
    let has_code = |part: &&Basket| !cx.value(&part.field("code")).is_empty();
    let part = basket.parts().find(has_refused).or_else(|| basket.parts().find(has_code));
    match part.filter(|_| !basket.others.is_empty()) {
        Some(part) => {
            let title = summary::title_of(cx, part).await;
            problems.add_error(cx, error, &part.prefix, Some(title))
        }
        None => problems.add_error(cx, error, "", None),
    }
}

/// Releases the parts in order, because releasing the first ends any payment.
async fn release(cx: &Context, basket: &Basket) -> Result<(), Error> {
    for part in basket.parts() {
        match part.id.release(cx).await {
            Err(refusal) if state::is_hold_gone(&refusal) => {}
            result => result?,
        }
    }
    cookie::write(cx, cookie::without(cx, |id| basket.contains(id)));
    Ok(())
}

/// Leads to the organiser's other events, or to a trip's return. The cookie brings the buyer back to this basket.
async fn browse(cx: &Context, basket: &Basket, held: &HeldBasket) -> String {
    // The buyer can still choose in the time that is left.
    let _refusal = change::extend(cx, basket, held).await;
    cookie::write_with_details(cx, cookie::with(cx, basket));
    if let Some(trip) = held.hold.trip.as_ref().filter(|_| cx.value("do") == "other-event") {
        let query = encode_query([("from", &trip.from_stop), ("to", &trip.to_stop)]);
        return cx.url(format!("/e/{}/return?{query}", held.sale.event.event_id));
    }
    let filter = if cx.value("do") == "other-date" {
        ("series", held.sale.event.series_id.to_string())
    } else {
        ("organiser", held.sale.event.organiser.clone())
    };
    cx.url(format!("/search?{}", encode_query([filter])))
}

/// Performs the posted action on a basket that still holds its seats. Returns the next URL, or `None` to stay on the
/// basket.
async fn perform_action(
    cx: &Context,
    basket: &mut Basket,
    held: HeldBasket,
    problems: &mut FormErrors,
) -> Result<Option<String>, Error> {
    let action = cx.value("do");
    held.update(basket);
    // "withdraw" cancels a bank transfer, "switch" changes the payment method, and "choose" starts over with other
    // seats.
    let has_event_moved = action == "withdraw"
        && crate::terms::full_refund_until_ms(cx, basket.id.event_id, basket.id.hold_id()).await.is_some();
    match (action, &held.hold.open_payment) {
        ("withdraw", Some(open)) if open.transfer.is_some() || has_event_moved => {
            pending::open_order(cx, basket, open).await?;
            basket.id.release(cx).await?;
        }
        ("switch", Some(open)) if open.transfer.is_some() && cx.has("transfer") => {
            pending::open_order(cx, basket, open).await?;
            payment::abandon(cx, basket, open).await?;
        }
        // A button on a stale page must not release tickets whose payment is pending.
        _ if state::is_pending(&held.hold) => {}
        ("switch", Some(open)) => payment::abandon(cx, basket, open).await?,
        ("switch" | "withdraw", None) => {}
        ("extend", _) => change::extend(cx, basket, &held).await?,
        ("release", _) => release(cx, basket).await?,
        ("pay", Some(open)) => return payment::resume(cx, basket, &held, open).await,
        // The basket cannot be edited while a payment is open.
        (_, Some(_)) => {}
        ("choose", None) => {
            // Otherwise the picker could not offer the same seats to a different party.
            release(cx, basket).await?;
            return Ok(Some(change::new_choice_url(cx, basket)));
        }
        (_, None) if action.ends_with("drop") => {
            let is_dropped = |part: &Basket| part.field("drop") == action;
            let (dropped, kept): (Vec<_>, Vec<_>) = basket.split().into_iter().partition(is_dropped);
            if let Some((dropped, kept)) = Basket::join(dropped).zip(Basket::join(kept)) {
                release(cx, &dropped).await?;
                *basket = kept;
            }
        }
        (_, None) => return submit_form(cx, basket, held, problems).await,
    }
    Ok(None)
}

/// Applies the checkout form's edits, and then adds tickets, browses or pays, as its button says.
async fn submit_form(
    cx: &Context,
    basket: &mut Basket,
    held: HeldBasket,
    problems: &mut FormErrors,
) -> Result<Option<String>, Error> {
    let action = cx.value("do");
    // The form carries the total, and fingerprints of the tickets and terms that it showed. If any of them has
    // changed, the buyer must review the basket before paying.
    let is_current = cx.value("contents") == basket.fingerprint();
    let has_new_conditions = action == "pay"
        && !held.hold.is_event_cancelled
        && cx.value("conditions") != summary::conditions(cx, basket, &held).await.fingerprint;
    let held = if is_current { change::apply(cx, basket, held).await? } else { held };
    // A voucher pays only for its own event, whose tickets then need a basket of their own.
    if !basket.others.is_empty() && held.parts().any(HeldBasket::has_own_voucher) {
        return Ok(Some(Box::pin(holding::finish(cx, basket.clone())).await? + "?note=changed"));
    }
    if cx.has(extras::BUTTON) {
        return Box::pin(extras::add(cx, basket, &held)).await.map(Some);
    }
    if matches!(action, "" | "update") {
        cookie::update(cx, basket);
    }
    let added = basket.parts().zip(held.parts()).find(|(part, _)| part.field("add") == action);
    if let Some((part, held)) = added {
        return Ok(Some(change::picker_url(cx, basket, part, held)));
    }
    // No total is negative, so a missing one counts as changed.
    let shown_total = cx.value("total").parse::<i64>().unwrap_or(-1);
    let url = cx.url(basket.path(cx));
    match action {
        "other-date" | "other-event" => Ok(Some(browse(cx, basket, &held).await)),
        "pay" if shown_total != held.due() => Ok(Some(format!("{url}?was={shown_total}"))),
        _ if !is_current => Ok(Some(format!("{url}?note=changed"))),
        "pay" if has_new_conditions && cx.value("wording") != summary::RELEASE => {
            Ok(Some(format!("{url}?note=updated")))
        }
        "pay" if has_new_conditions => Ok(Some(format!("{url}?note=conditions"))),
        "pay" => {
            let started = payment::start(cx, basket, &held, problems).await;
            let outcome = if problems.is_empty() { Outcome::from_result(&started) } else { Outcome::Refused };
            cx.metrics().count_step(Step::Payment, outcome);
            started
        }
        _ => Ok(None),
    }
}
