//! The steps of the random walk that change an order: returns, refunds and disputes.
//!
//! *Kept* money is the part of a cancelled ticket's price that the organiser retained. `site.case` reads an order's
//! after-sale record, whose `returned` is the total refunded. `places` are the positions of the tickets that must be
//! valid, or `None` if the next audit should accept what it finds. `await_provider(n)` waits until the ledger matches
//! the provider, with `n` cents under dispute. An `Err` skips a step, whereas a panic fails the test.

use anyhow::{Result, ensure};
use onsale_proto::channel::v1 as pb;
use rand::RngExt as _;
use serde_json::json;

use super::site::eventually;
use super::{Order, Walk};
use crate::support::partner::rpc;

/// The quote must predict the refund, or the refusal.
pub fn return_tickets(walk: &mut Walk<'_>) -> Result<()> {
    let (order, places) = walk.pick_tickets()?;
    let (site, event_id) = (walk.site, order.event);
    let quote = pb::QuoteReturnRequest { event_id, order_id: order.id.clone(), places: places.clone() };
    let ask = || rpc!(site, AfterSale.quote_return, quote.clone()).map(|quote| quote.refund);
    let mut quoted = ask();
    let before = site.case(&order).returned;
    let request = pb::ReturnTicketsRequest {
        event_id,
        idempotency_key: site.shop.next_key(),
        order_id: order.id.clone(),
        places: places.clone(),
        refund_least: 0,
        ..Default::default()
    };
    let refund = rpc!(site, AfterSale.return_tickets, request).map(|_| site.case(&order).returned - before);
    // A dispute reaches a basket's other event by a message, which can arrive between the two calls.
    if matches!(&refund, Err(it) if it.to_string().ends_with("ORDER_DISPUTED")) {
        quoted = ask();
    }
    assert_eq!(refund.as_ref().map_err(ToString::to_string), quoted.as_ref().map_err(ToString::to_string));
    print!("refund {}: ", refund?);
    walk.remove_tickets(&order, &places);
    Ok(())
}

/// Returns the refund, and the amount by which the order's price and kept money fell.
fn cancel_as_staff(walk: &mut Walk<'_>, verb: &str) -> Result<(i64, i64)> {
    let (order, places) = walk.pick_tickets()?;
    let site = walk.site;
    let retained = || {
        let total = site.price(&order).total;
        let details = site.get(order.event, &order.route());
        total + details["kept"].as_i64().unwrap()
    };
    let (returned, total) = (site.case(&order).returned, retained());
    let mut body = json!({ "places": places, "reason": "complaint" });
    if verb == "void" {
        body["single_date"] = true.into();
    }
    site.post(order.event, &format!("{}/{verb}", order.route()), body).unwrap();
    walk.remove_tickets(&order, &places);
    Ok((site.case(&order).returned - returned, total - retained()))
}

pub fn staff_refund(walk: &mut Walk<'_>) -> Result<()> {
    cancel_as_staff(walk, "refund").map(|(refund, cost)| assert_eq!(refund, cost))
}

/// Cancels tickets without a refund.
pub fn void(walk: &mut Walk<'_>) -> Result<()> {
    cancel_as_staff(walk, "void").map(|(refund, _)| assert_eq!(refund, 0))
}

/// Refunds a random amount, and leaves the tickets valid.
pub fn goodwill(walk: &mut Walk<'_>) -> Result<()> {
    let (site, (order, _)) = (walk.site, walk.pick_tickets()?);
    let (max, before) = (site.refundable(&order), site.case(&order).returned);
    site.goodwill(&order, max + walk.price_step).expect_err("the amount is too high");
    ensure!(max > 0, "nothing is left");
    let amount = walk.random.random_range(1..=max / walk.price_step) * walk.price_step;
    print!("{amount} of {max}: ");
    site.goodwill(&order, amount).unwrap();
    assert_eq!(site.case(&order).returned, before + amount);
    Ok(())
}

/// Attributes an order to the partner that earns commission.
pub fn referral(walk: &mut Walk<'_>) -> Result<()> {
    let (order, _) = walk.pick_tickets()?;
    let request = pb::DescribeOrderRequest {
        event_id: order.event,
        idempotency_key: walk.site.shop.next_key(),
        order_id: order.id,
        referral: "radio".into(),
        ..Default::default()
    };
    rpc!(walk.site, AfterSale.describe_order, request).map(drop)
}

/// Picks an undisputed card payment, which may since have paid for an exchange or a cancellation fee. Returns its order,
/// its ID and what the provider has left of it.
fn pick_payment(walk: &mut Walk<'_>) -> Result<(Order, String, i64)> {
    walk.await_provider(0);
    let rows = walk.site.provider.statement().unwrap();
    let recent = walk.orders.iter().rev().take(6).filter_map(|order| {
        let payment = format!("{}-{}", order.event, hex::encode(&order.id));
        let payment_rows = rows.iter().filter(|row| row.payment == payment);
        let left: i64 = payment_rows.map(|row| row.amount).sum();
        (left > 0 && !walk.disputed.contains(&payment)).then(|| (order.clone(), payment, left))
    });
    let recent = Vec::from_iter(recent);
    walk.pick(&recent)
}

/// Audits after a payment was reversed. A buyer who has made no exchange must have no valid ticket left.
fn audit_loss(walk: &mut Walk<'_>, order: &Order) {
    let affected = Vec::from_iter(walk.orders.iter_mut().filter(|it| it.buyer == order.buyer));
    let has_no_exchange = affected.iter().all(|it| it.id == order.id);
    for other in affected {
        other.places = has_no_exchange.then(Vec::new);
    }
    walk.audit();
}

/// Refunds in the provider's dashboard. After a partial refund, all tickets stay valid.
pub fn outside_refund(walk: &mut Walk<'_>, is_full: bool) -> Result<()> {
    let (site, (order, payment, mut amount)) = (walk.site, pick_payment(walk)?);
    if !is_full {
        // Beyond the first event's share, a season ticket's refund would stay in the ledger as an advance.
        if walk.seasons.contains(&order.id) {
            amount = amount.min(site.refundable(&order));
        }
        ensure!(amount > walk.price_step, "too little is left");
        amount = walk.random.random_range(1..amount / walk.price_step) * walk.price_step;
    }
    print!("{amount} of {}: ", order.route());
    let route = format!("payments/{payment}/refund");
    site.provider.call("POST", &route, &json!(amount)).unwrap();
    if is_full {
        audit_loss(walk, &order);
    } else {
        walk.await_provider(0);
    }
    Ok(())
}

/// Settles a dispute for a fifth of the payment. If its tickets may have been used, they stay valid and the rest is
/// kept. Otherwise they are cancelled, and the rest is refunded.
pub fn partial_dispute(walk: &mut Walk<'_>) -> Result<()> {
    let (site, (order, payment, left)) = (walk.site, pick_payment(walk)?);
    // Beyond the first event's share, a season ticket's loss would be in no order's refunds.
    let is_season = walk.seasons.contains(&order.id);
    let most = if is_season { site.refundable(&order) } else { left };
    let lost = (left / 5).min(most) / walk.price_step * walk.price_step;
    let mut related = walk.orders.iter().filter(|it| it.buyer == order.buyer);
    ensure!(
        lost > 0 && related.all(|it| site.get(it.event, &it.route())["kept"] == 0),
        "kept money could not be refunded at the end of the walk"
    );
    let claimed = walk.pick(&[lost, left])?;
    print!("{lost} of {claimed} of {}: ", order.route());
    walk.disputed.insert(payment.clone());
    for (state, amount, disputed) in [("open", claimed, claimed), ("lost", lost, 0)] {
        let route = format!("payments/{payment}/dispute?amount={amount}");
        site.provider.call("POST", &route, &json!(state)).unwrap();
        walk.await_provider(disputed);
    }
    let rows = site.provider.statement().unwrap();
    let kept: i64 = rows.iter().filter(|row| row.payment == payment).map(|row| row.amount).sum();
    if kept > 0 || is_season {
        assert_eq!(kept, left - lost);
        walk.audit();
    } else {
        walk.paid[order.buyer] -= lost;
        audit_loss(walk, &order);
    }
    Ok(())
}

/// Disputes all that is left of a payment, and tries a return while the dispute is open.
pub fn dispute(walk: &mut Walk<'_>) -> Result<()> {
    let (site, (order, payment, amount)) = (walk.site, pick_payment(walk)?);
    walk.disputed.insert(payment.clone());
    let outcome = walk.pick(&["won", "lost", "lost"])?;
    print!("{amount} of {} {outcome}; meanwhile ", order.route());
    site.provider.dispute(&payment, "open").unwrap();
    walk.await_provider(amount);
    let returned = return_tickets(walk).map_err(|error| error.to_string());
    print!("{returned:?}: ");
    site.provider.dispute(&payment, outcome).unwrap();
    walk.await_provider(0);
    if outcome == "lost" {
        walk.paid[order.buyer] -= amount;
        let affected = walk.orders.iter_mut().filter(|it| it.buyer == order.buyer);
        affected.for_each(|other| other.places = None);
        walk.audit();
    }
    Ok(())
}

pub fn cancel_season(walk: &mut Walk<'_>) -> Result<()> {
    let (site, event_id, order_id) = (walk.site, walk.events[0], walk.pick(&walk.seasons.clone())?);
    let request = pb::CancelSeasonRequest {
        event_id,
        idempotency_key: site.shop.next_key(),
        order_id: order_id.clone(),
        ..Default::default()
    };
    let cancelled = rpc!(site, Seasons.cancel_season, request);
    // Whether or not it was refused, wait until every event of the season has applied the outcome.
    eventually(|| {
        let request = pb::GetSeasonRequest { event_id, order_id: order_id.clone(), with_orders: false };
        ensure!(rpc!(site, Seasons.get_season, request)?.settled);
        Ok(())
    });
    cancelled?;
    let parts = walk.orders.iter_mut().filter(|order| order.id == order_id);
    parts.for_each(|part| part.places = Some(Vec::new()));
    Ok(())
}
