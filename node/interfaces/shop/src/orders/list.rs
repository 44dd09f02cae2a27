//! `/orders`: a signed-in buyer's orders and gifts, or else the sign-in form.

use futures::future::join_all;

use super::{cards, confirmation, event, no_tickets_texts, recent, sign_in_pages};
use crate::order_link::{GiftLink, Order, OrderLink, tickets};
use crate::prelude::*;
use crate::sign_in;
use crate::timetable::at_ticket_time;

/// Listing is rate-limited, because it asks every group.
const LISTS: Limit = Limit::new("order_lists", 30, Duration::from_secs(60));
/// How long after its start an event without an end counts as upcoming.
const ASSUMED_LENGTH_MS: i64 = 12 * 3_600_000;
/// The most orders in a list whose tickets are read for a time slot or departure.
const TIMED_ORDERS_MAX: usize = 50;

struct Entry {
    event: Arc<api::Event>,
    /// The end of the whole event, or 0. `event` may have the times of the tickets.
    event_ends_ms: i64,
    path: String,
    summary: String,
    /// Why the order no longer has tickets, such as a refund.
    ending: Option<&'static str>,
}

impl Entry {
    /// With `is_timed`, reads the tickets to show their time slot or departure instead of the event's start.
    async fn load(cx: &Context, listed: api::ListedOrder, is_timed: bool) -> Entry {
        let link = order_link(cx, &listed);
        let (event_id, order) = (listed.event_id, listed.order.unwrap_or_default());
        // `gift_place` is the position of a ticket that this person received as a gift, or 0 for their own order.
        let (path, mut summary) = if listed.gift_place > 0 && listed.order_url.is_empty() {
            // A transfer at the counter stores no link.
            let given = tickets(cx, event_id, link.id(), vec![listed.gift_place]).await.unwrap_or_default();
            let path = given.first().map_or_else(|| "/orders".into(), |it| link.ticket(it).path(cx));
            (path, cx.t("orders.gift_for_you").to_owned())
        } else if listed.gift_place > 0 {
            let url = &listed.order_url;
            let link = GiftLink::new(event_id, &order.order_id, listed.gift_place, url);
            (link.path(cx, url), cx.t("orders.gift_for_you").to_owned())
        } else {
            (link.path(cx), cx.tf("orders.number", &[("number", &order.number)]))
        };
        if listed.ticket_count > 0 {
            let count = cx.tn("orders.tickets", listed.ticket_count);
            summary = format!("{summary} · {count}");
        }
        let mut event = event(cx, event_id).await;
        let event_ends_ms = event.ends_at_ms;
        if is_timed && listed.ticket_count > 0 {
            let places = Vec::from_iter((listed.gift_place > 0).then_some(listed.gift_place));
            let tickets = tickets(cx, event_id, order.order_id.clone(), places).await;
            event = Arc::new(at_ticket_time(&event, &tickets.unwrap_or_default()));
        }
        Entry { event, event_ends_ms, path, summary, ending: no_tickets_texts(cx, &order).map(|[label, _]| label) }
    }

    async fn from_link(cx: &Context, link: OrderLink) -> Option<Entry> {
        let request = api::GetOrderDetailsRequest { event_id: link.event_id, order_id: link.id(), with_actions: false };
        let Ok(details) = cx.call(request).await else {
            return Entry::pending(cx, link).await;
        };
        link.authorise(cx, &details.contact.unwrap_or_default(), details.email_changes).ok()?;
        let listed = api::ListedOrder {
            event_id: link.event_id,
            order: details.order,
            gift_place: 0,
            email_changes: details.email_changes,
            order_url: link.path(cx),
            ticket_count: details.tickets.len() as u32,
        };
        Some(Entry::load(cx, listed, true).await)
    }

    /// Returns the line of an order that waits for a bank transfer or a debit.
    async fn pending(cx: &Context, link: OrderLink) -> Option<Entry> {
        if link.payment(cx).await.ok()?.state() != api::PaymentState::Processing {
            return None;
        }
        Order::open_contact(cx, link).await.ok()?;
        Some(Entry::awaited(cx, link).await)
    }

    async fn awaited(cx: &Context, link: OrderLink) -> Entry {
        Entry {
            event: event(cx, link.event_id).await,
            event_ends_ms: 0,
            path: link.path(cx),
            summary: cx.t("pending.listed").into(),
            ending: None,
        }
    }

    fn is_upcoming(&self) -> bool {
        let (starts_ms, ends_ms) = (self.event.starts_at_ms, self.event.ends_at_ms);
        let has_ended = self.event_ends_ms > starts_ms && self.event_ends_ms <= now_ms() as i64;
        self.ending.is_none()
            && !has_ended
            && (starts_ms == 0 || ends_ms.max(starts_ms + ASSUMED_LENGTH_MS) > now_ms() as i64)
    }
}

/// Without a readable stored link, as after a correction by staff, this makes one that no browser owns.
fn order_link(cx: &Context, listed: &api::ListedOrder) -> OrderLink {
    let order_id = listed.order.as_ref().map_or(&[][..], |it| &it.order_id);
    let stored = OrderLink::read(cx, &listed.order_url);
    stored.unwrap_or_else(|_| OrderLink::emailed(0, &[], listed.email_changes)).related(listed.event_id, order_id)
}

pub async fn page(cx: Context) -> Reply {
    let body = match sign_in::email(&cx) {
        Some(email) => buyer_orders(&cx, &email).await?,
        None => browser_orders(&cx).await,
    };
    let title = cx.t("orders.title");
    let body = html! { h1 { (title) } (confirmation(&cx)) (body) };
    Page::new(&cx, title).narrow().style("orders.css").show(body).await
}

async fn browser_orders(cx: &Context) -> Markup {
    let links = recent::all(cx).into_iter();
    let entries = join_all(links.map(|link| Entry::from_link(cx, link))).await;
    html! {
        (section(cx, cx.t("orders.on_this_device"), &Vec::from_iter(entries.into_iter().flatten())))
        section.card {
            h2 { (cx.t("orders.find")) }
            p { (cx.t("orders.find_lead")) }
            (sign_in_pages::address_form(cx, None))
        }
    }
}

async fn buyer_orders(cx: &Context, email: &str) -> Result<Markup, Error> {
    cx.check_rate_limit(&LISTS, sign_in::mailbox_key(email).as_bytes(), 1)?;
    let person = Some(api::Person { known_by: Some(api::person::KnownBy::Mail(email.into())), is_verified: true });
    let mut found = cx.call(api::ListOrdersRequest { person, allows_partial: true }).await?;
    let (cards, mut memberships) = (cards::load(cx, email, &found.orders).await, Vec::new());
    for card in &cards {
        let listed = found.orders.iter().find(|it| cards::is_in(card, it));
        if let Some(listed) = listed {
            let entry = Entry::load(cx, listed.clone(), false).await;
            memberships.push(cards::render(cx, card, &entry.event, &entry.path));
        }
    }
    found.orders.retain(|it| !cards.iter().any(|card| cards::is_in(card, it)));
    let orders = found.orders.into_iter().enumerate();
    let entries = join_all(orders.map(|(index, listed)| Entry::load(cx, listed, index < TIMED_ORDERS_MAX))).await;
    let (mut upcoming, earlier): (Vec<_>, Vec<_>) = entries.into_iter().partition(Entry::is_upcoming);
    let mut on_this_device = recent::all(cx);
    for listed in found.awaited {
        let link = order_link(cx, &listed);
        on_this_device.retain(|it| it.order_id != link.order_id);
        upcoming.push(Entry::awaited(cx, link).await);
    }
    for link in on_this_device {
        upcoming.extend(Entry::pending(cx, link).await);
    }
    upcoming.sort_by_key(|entry| entry.event.starts_at_ms);
    Ok(html! {
        div.row.between {
            p.muted.grow { (cx.tf("sign_in.current", &[("email", &email)])) }
            (cx.form(cx.url("/sign-out"), html! { button.button.small { (cx.t("sign_in.sign_out")) } }))
        }
        @if found.is_partial { (ui::notice(Tone::Warning, cx.t("orders.partial"))) }
        @if !memberships.is_empty() {
            section.stack.tight { h2 { (cx.t("members.title")) } @for card in &memberships { (card) } }
        } @else if upcoming.is_empty() && earlier.is_empty() && !found.is_partial {
            (ui::empty_state("ticket", cx.t("orders.none"), html! {
                p { (cx.t("orders.none_hint")) }
                a.button.primary href=(cx.url("/")) { (cx.t("orders.browse")) }
            }))
        }
        (section(cx, cx.t("orders.upcoming"), &upcoming))
        (section(cx, cx.t("orders.earlier"), &earlier))
        @if found.is_truncated { (ui::notice(Tone::Info, cx.t("orders.truncated"))) }
        section.card {
            h2 { (cx.t("orders.data.title")) }
            p.muted { (cx.t("orders.data.lead")) }
            div.row {
                a.button href=(cx.url("/orders/subscriptions")) { (ui::icon("mail")) (cx.t("consent.list.title")) }
                a.button href=(cx.url("/orders/export")) { (ui::icon("download")) (cx.t("orders.data.export")) }
                a.button href=(cx.url("/orders/erase")) { (cx.t("orders.data.erase")) }
            }
        }
    })
}

fn section(cx: &Context, title: &str, entries: &[Entry]) -> Markup {
    html! {
        @if !entries.is_empty() {
            section.stack.tight {
                h2 { (title) }
                @for entry in entries {
                    a.order-entry href=(cx.url(&entry.path)) {
                        (ui::date_tile(cx, &entry.event))
                        span.grow {
                            b { (cx.title(&entry.event)) }
                            small { (cx.event_dates(&entry.event)) }
                            small { (entry.summary) " " @if let Some(label) = entry.ending { (ui::badge(Tone::Info, label)) } }
                        }
                        (ui::icon("right"))
                    }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn length_is_assumed_only_until_the_event_ends() {
        let now = now_ms() as i64;
        for (event_ends_ms, expected) in [(0, true), (now + 60_000, true), (now - 60_000, false)] {
            let entry = Entry {
                event: Arc::new(api::Event { starts_at_ms: now - 3_600_000, ..Default::default() }),
                event_ends_ms,
                path: String::new(),
                summary: String::new(),
                ending: None,
            };
            assert_eq!(entry.is_upcoming(), expected);
        }
    }
}
