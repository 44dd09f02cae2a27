//! Exports and erases what belongs to a verified email address.

use serde_json::{Value, json};

use crate::prelude::*;
use crate::sign_in;

/// Each request searches every event and writes to the log.
const REQUESTS: Limit = Limit::new("personal_data", 10, Duration::from_secs(3_600));

fn rate_limited_person(cx: &Context, email: &str) -> Result<Option<api::Person>, Error> {
    cx.check_rate_limit(&REQUESTS, sign_in::mailbox_key(email).as_bytes(), 1)?;
    Ok(Some(api::Person { known_by: Some(api::person::KnownBy::Mail(email.into())), is_verified: true }))
}

pub async fn export(cx: Context) -> Reply {
    let Some(email) = sign_in::email(&cx) else {
        return cx.redirect("/orders");
    };
    let person = rate_limited_person(&cx, &email)?;
    let listed = cx.call(api::ListOrdersRequest { person: person.clone(), allows_partial: false }).await?;
    let mut orders = Vec::new();
    for listed in listed.orders {
        // A `gift_place` of 0 marks the person's own order, as opposed to a ticket that they were given.
        if let (0, Some(order)) = (listed.gift_place, listed.order) {
            let event = super::event(&cx, listed.event_id).await;
            orders.push(json!({
                "event_id": listed.event_id,
                "event": cx.title(&event),
                "order_id": id(&order.order_id),
                "number": order.number,
                "placed_at": timestamp(order.placed_at_ms),
                "tickets": listed.ticket_count,
                "ending": super::no_tickets_texts(&cx, &order).map(|[label, _]| label),
                "total": order.price.map(|price| cx.money(price.total, &price.currency, price.decimals)),
            }));
        }
    }
    let awaited = Vec::from_iter(
        listed
            .awaited
            .into_iter()
            .map(|it| json!({ "event_id": it.event_id, "order_id": id(&it.order.unwrap_or_default().order_id) })),
    );
    let entries = cx.call(api::ExportSubjectRequest { person }).await?.entries;
    let file = json!({ "email": email, "orders": orders, "awaited_payments": awaited, "personal_data": Vec::from_iter(entries.iter().map(entry)) });
    Ok(Response::new("application/json", format!("{file:#}\n")).download("my-data.json"))
}

fn entry(entry: &api::PersonalEntry) -> Value {
    let mut texts = entry.texts.clone();
    // Mask ID document numbers: checkout does not verify emails, so a typo would expose them to a stranger.
    if let Some(document) = texts.get_mut("document") {
        let hidden = document.chars().count().saturating_sub(3);
        let last_three: String = document.chars().skip(hidden).collect();
        *document = "*".repeat(hidden) + &last_three;
    }
    json!({
        "event_id": entry.event_id,
        "order_id": id(&entry.order_id),
        "purpose": entry.purpose,
        "statement": entry.statement,
        "given_at": timestamp(entry.given_at_ms),
        "kept_until": timestamp(entry.kept_until_ms).filter(|_| entry.kept_until_ms > 0),
        "data": texts,
    })
}

fn id(bytes: &[u8]) -> Option<String> {
    Some(uuid::Uuid::from_slice(bytes).ok()?.to_string())
}

fn timestamp(at_ms: u64) -> Option<String> {
    let timestamp = jiff::Timestamp::from_millisecond(at_ms.try_into().ok()?).ok()?;
    Some(timestamp.to_string())
}

pub async fn erase(cx: Context) -> Reply {
    let Some(email) = sign_in::email(&cx) else {
        return cx.redirect("/orders");
    };
    if cx.is_post() && cx.has("confirm") {
        let person = rate_limited_person(&cx, &email)?;
        cx.call(api::EraseSubjectRequest { person }).await?;
        sign_in::end_session(&cx).await?;
        return cx.redirect("/orders?done=erased");
    }
    let title = cx.t("orders.data.erase");
    let body = html! {
        h1 { (title) }
        p.lead { (cx.tf("orders.data.erase_lead", &[("email", &email)])) }
        @if cx.is_post() { (ui::notice(Tone::Danger, cx.t("orders.data.unconfirmed"))) }
        div.card {
            ul.facts {
                (ui::fact("ticket", cx.t("orders.data.tickets_stay")))
                (ui::fact("info", cx.t("orders.data.invoices_stay")))
                (ui::fact("mail", cx.t("orders.data.no_emails")))
                (ui::fact("alert", cx.t("orders.data.named_tickets")))
            }
            (cx.form(cx.path(), html! {
                (ui::checkbox(&cx, "confirm", cx.t("orders.data.confirm")))
                div.row {
                    button.button.danger { (title) }
                    a.button.quiet href=(cx.url("/orders")) { (cx.t("orders.data.keep")) }
                }
            }))
        }
    };
    Page::new(&cx, title).narrow().rejected_if(cx.is_post()).show(body).await
}
