//! Group offers, whose tickets require a minimum number of buyers. An order joins its group when it is paid, and the
//! basket's link then shows the invitation.

use super::basket::Basket;
use super::state::HeldBasket;
use crate::offer;
use crate::prelude::*;

/// Says before payment that a basket's tickets depend on a group.
pub(crate) async fn condition_notice(cx: &Context, held: &HeldBasket) -> Markup {
    if !held.sale.offer.has_groups {
        return html! {};
    }
    let inventory = cx.inventory(held.sale.event.event_id, TtlSecs(5)).await.ok();
    let terms = inventory.and_then(|it| it.groups.clone()).unwrap_or_default();
    let is_chosen = |id: &String| held.price.tickets.iter().any(|ticket| ticket.ticket_type.eq_ignore_ascii_case(id));
    html! {
        @if terms.ticket_types.iter().any(is_chosen) {
            (ui::notice(Tone::Info, cx.tf("checkout.group.condition", &[("n", &terms.buyers)])))
        }
    }
}

/// Redirects to the order, unless it waits for its group.
pub(crate) async fn show_or_redirect(cx: &Context, basket: &Basket, order_id: Bytes) -> Reply {
    let (event_id, order) = (basket.id.event_id, basket.order_path(cx, &order_id));
    let has_no_groups = offer::load(cx, event_id).await.is_ok_and(|sale| !sale.offer.has_groups);
    let joined = if has_no_groups { None } else { join(cx, basket, order_id).await? };
    let Some(name) = joined else {
        return cx.redirect(format!("{order}?done=paid"));
    };
    let request = api::GetGroupRequest { event_id, group: name.clone() };
    let group = cx.call(request).await?;
    if group.state() != api::GroupState::Waiting {
        return cx.redirect(order);
    }
    let event = cx.event(event_id).await?;
    let query = encode_query([("group", &name)]);
    let invitation = cx.absolute_url(format!("/e/{event_id}/tickets?{query}"));
    let members = group.order_ids.len() as u32;
    let title = cx.tn("checkout.group.missing", group.buyers_needed.saturating_sub(members));
    let body = html! {
        (ui::event_header(cx, &event))
        @if !basket.group.is_empty() && !basket.group.eq_ignore_ascii_case(&name) {
            (ui::notice(Tone::Info, cx.t("checkout.group.new")))
        }
        div.card.center {
            div.status-mark { (ui::icon("users")) }
            h1 { (title) }
            progress max=(group.buyers_needed) value=(members) aria-label=(title) {}
            p { (cx.tf_time("checkout.group.deadline", group.until_ms, &event.time_zone)) }
            p { a id="invitation" href=(invitation) { (invitation) } }
            button.button.primary.wide.js-only type="button" data-copy=(invitation)
                data-done=(cx.t("checkout.group.copied")) {
                (cx.t("checkout.group.copy"))
            }
            a.button.wide href=(cx.url(order)) { (cx.t("checkout.group.order")) }
        }
    };
    Page::new(cx, title).event(event_id).style("checkout.css").narrow().step(Progress::Done).show(body).await
}

/// Returns the group that the order waits for. If the inviting group is closed by now, the order starts its own.
async fn join(cx: &Context, basket: &Basket, order_id: Bytes) -> Result<Option<String>, Error> {
    let event_id = basket.id.event_id;
    let details =
        cx.call(api::GetOrderDetailsRequest { event_id, order_id: order_id.clone(), with_actions: false }).await?;
    if !details.is_waiting_for_group || !details.group.is_empty() {
        return Ok(details.is_waiting_for_group.then_some(details.group));
    }
    let own = basket.own_group(cx).to_string();
    for group in [basket.group.clone(), own] {
        if group.is_empty() {
            continue;
        }
        let request = api::JoinGroupRequest {
            event_id,
            idempotency_key: cx.new_key(),
            order_id: order_id.clone(),
            group: group.clone(),
            ..Default::default()
        };
        match cx.call(request).await {
            Ok(_) => return Ok(Some(group)),
            Err(refusal) if refusal.is_unavailable() => return Err(refusal.into()),
            Err(_) => {}
        }
    }
    Ok(None)
}
