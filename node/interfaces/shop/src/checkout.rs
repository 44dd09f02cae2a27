//! The basket and the checkout, on the one page `/c/TOKEN`.
//!
//! The token (`basket`) names a *hold*, the engine's temporary reservation of seats, and carries what the buyer has
//! typed. Every request reads the hold's `state` from the engine, and shows the `form`, a `pending` payment or one of
//! the `status` pages. The ticket pickers create a basket with [`place`].

mod basket;
mod change;
mod details;
mod form;
mod group;
mod holding;
mod limits;
mod methods;
mod payment;
mod pending;
mod state;
mod status;
mod summary;

pub use holding::{Selection, held_seats, hold, place};
pub use limits::limit_code_attempts;
pub use methods::{BANK_TRANSFER, page_options, provider_choices};

use crate::metrics::{Outcome, Step};
use crate::prelude::*;
use basket::Basket;
use details::{Details, FormErrors};
use state::{HeldBasket, State};

pub fn routes(routes: &mut Routes) {
    routes.get("/c/{token}", show);
    routes.post("/c/{token}", submit);
    routes.get("/o/{token}/payment", pending::reopen);
}

async fn show(cx: Context) -> Reply {
    let basket = Basket::open(&cx, cx.param("token"))?;
    render(&cx, &basket, &FormErrors::default()).await
}

async fn render(cx: &Context, basket: &Basket, problems: &FormErrors) -> Reply {
    let state = state::read(cx, basket).await;
    // Count this view in the purchase funnel's metrics, unless it follows a POST or shows an open payment.
    match &state {
        _ if cx.is_post() => {}
        Ok(State::Held(held)) if held.hold.open_payment.is_some() => {}
        Ok(State::Held(_)) | Err(_) => cx
            .metrics()
            .count_step(Step::Checkout, Outcome::from_result(&state)),
        Ok(State::Ordered(_)) => cx.metrics().count_step(Step::Confirmation, Outcome::Ok),
        Ok(_) => {}
    }
    match state? {
        State::Held(held) => match &held.hold.open_payment {
            Some(open) if state::is_pending(&held.hold) => {
                pending::show(cx, basket, &held, open, problems).await
            }
            Some(_) => status::paying(cx, basket, &held, problems).await,
            None => form::show(cx, basket, &held, problems).await,
        },
        State::Overdue(order_id) => cx.redirect(basket.order_path(cx, &order_id)),
        State::Settling => status::settling(cx, basket).await,
        state @ (State::Ended { .. } | State::Cancelled) => {
            status::ended(cx, basket, &state, problems).await
        }
        State::Ordered(order_id) => group::show_or_redirect(cx, basket, order_id).await,
    }
}

async fn submit(cx: Context) -> Reply {
    let mut basket = Basket::open(&cx, cx.param("token"))?;
    if cx.has("email") {
        basket.details = Details::read(&cx);
    }
    let mut problems = FormErrors::default();
    let outcome = match state::read(&cx, &basket).await? {
        State::Held(held) => perform_action(&cx, &mut basket, *held, &mut problems).await,
        State::Ended { .. } | State::Cancelled if cx.value("do") == "again" => {
            holding::renew(&cx, &basket).await.map(Some)
        }
        _ => Ok(None),
    };
    let next = match outcome {
        Ok(next) => next,
        // Another tab, a double click or the hold's expiry got there first. The page shows the result.
        Err(Error::Refused(refusal))
            if state::is_hold_gone(&refusal)
                || refusal.is("PAYMENT_OPEN")
                || refusal.is("KEY_REUSED") =>
        {
            None
        }
        // Come back to a link that has what the buyer typed.
        Err(Error::Refused(refusal)) if refusal.is(crate::sign_in::NEEDED) => {
            let back = cx.url(basket.path(&cx));
            Some(crate::sign_in::prompt_url(&cx, &back, basket.id.event_id))
        }
        Err(error) => {
            problems.add_error(&cx, error)?;
            None
        }
    };
    if problems.is_empty() {
        Ok(Response::redirect(
            &next.unwrap_or_else(|| cx.url(basket.path(&cx))),
        ))
    } else {
        Ok(render(&cx, &basket, &problems).await?.status(422))
    }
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
    basket.update_from(&held.hold);
    // "withdraw" cancels a bank transfer, "switch" changes the payment method, and "choose" starts over with other
    // seats.
    match (action, &held.hold.open_payment) {
        ("withdraw", Some(open)) if open.transfer.is_some() => {
            pending::open_order(cx, basket, open).await?;
            basket.id.release(cx).await?;
        }
        // A button on a stale page must not release tickets whose payment is pending.
        _ if state::is_pending(&held.hold) => {}
        ("switch", Some(open)) => payment::abandon(cx, basket, open).await?,
        ("switch" | "withdraw", None) => {}
        ("extend", _) => change::extend(cx, basket, &held).await?,
        ("release", _) => basket.id.release(cx).await?,
        ("pay", Some(open)) => return payment::resume(cx, basket, &held, open).await,
        // The basket cannot be edited while a payment is open.
        (_, Some(_)) => {}
        ("choose", None) => {
            // Otherwise the picker could not offer the same seats to a different party.
            basket.id.release(cx).await?;
            return Ok(Some(change::new_choice_url(cx, basket)));
        }
        (_, None) => {
            // The form carries the total, and fingerprints of the tickets and terms that it showed. If any of them has
            // changed, the buyer must review the basket before paying.
            let is_current = cx.value("contents") == basket.fingerprint();
            let has_new_conditions = action == "pay"
                && !held.hold.is_event_cancelled
                && cx.value("conditions") != summary::conditions(cx, basket, &held).await.1;
            let held = if is_current {
                change::apply(cx, basket, held).await?
            } else {
                held
            };
            // No total is negative, so a missing one counts as changed.
            let shown_total = cx.value("total").parse::<i64>().unwrap_or(-1);
            let url = cx.url(basket.path(cx));
            return match action {
                "add" => Ok(Some(change::picker_url(cx, basket, &held))),
                "pay" if shown_total != held.due() => Ok(Some(format!("{url}?was={shown_total}"))),
                _ if !is_current => Ok(Some(format!("{url}?note=changed"))),
                "pay" if has_new_conditions => Ok(Some(format!("{url}?note=conditions"))),
                "pay" => {
                    let started = payment::start(cx, basket, &held, problems).await;
                    let outcome = if problems.is_empty() {
                        Outcome::from_result(&started)
                    } else {
                        Outcome::Refused
                    };
                    cx.metrics().count_step(Step::Payment, outcome);
                    started
                }
                _ => Ok(None),
            };
        }
    }
    Ok(None)
}
