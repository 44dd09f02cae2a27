//! `/t/TOKEN`: one ticket with its rotating code and wallet passes. It shows nothing else of its order.

pub mod gift;

use super::{cards, event, qr, ticket_card};
use crate::order_link::{self, GiftLink, TicketLink, last_segment};
use crate::prelude::*;
use crate::sign_in;

/// Limits wallet passes per ticket link, because signing one is expensive.
const PASSES: Limit = Limit::new("wallet_passes", 20, Duration::from_secs(3_600));
/// The maximum number of orders to search when following a gift through exchanges.
const ORDERS_MAX: usize = 8;

struct Lookup {
    order_id: Bytes,
    details: api::GetOrderDetailsResponse,
    ticket: api::Ticket,
    /// Set if the link is that of a gift's recipient.
    gift: Option<api::Gift>,
}

impl Lookup {
    /// Returns whether the link only invites its holder. The ticket then has no codes.
    fn is_invitation(&self) -> bool {
        self.gift.as_ref().is_some_and(|gift| gift.is_pending)
    }
}

/// Finds the link's ticket, or returns `None` if it no longer belongs to the holder of this link. A ticket's `place` is
/// its position in its order, and its `generation` rises whenever it gets a new code.
async fn find(cx: &Context, link: TicketLink, with_actions: bool) -> Result<Option<Lookup>, Error> {
    let (event_id, mut pending) = (link.event_id, vec![Bytes::copy_from_slice(&link.order_id)]);
    let renewed_link = cx.unseal::<GiftLink>("ticket", cx.param("token")).ok();
    let is_gift_for_visitor = |ticket: &api::TicketActions| {
        let recipient = ticket.gift.as_ref().and_then(|gift| gift.recipient.as_ref());
        let url = recipient.map_or(&ticket.recipient_url, |contact| &contact.order_url);
        // A ticket that staff transferred has no stored link, so its recipient signs in. Otherwise the visitor must
        // present the stored link, its replacement, or the invitation from which it was made.
        url.is_empty() && ticket.place == link.place && recipient.is_some_and(|to| sign_in::has_verified(cx, &to.mail))
            || last_segment(url) == cx.param("token")
            || renewed_link.is_some_and(|link| link.replaces(url) || link.was_accepted_as(cx, url))
    };
    // An exchange moves tickets to a successor order, so search the link's own order first, and then its successors.
    for step in 0..ORDERS_MAX {
        let Some(order_id) = pending.pop() else { break };
        let request = api::GetOrderDetailsRequest { event_id, order_id: order_id.clone(), with_actions };
        let details = match cx.call(request).await {
            Err(refusal) if refusal.is("UNKNOWN_ORDER") => continue,
            details => details?,
        };
        let gift_place = details.tickets.iter().find(|ticket| is_gift_for_visitor(ticket)).map(|ticket| ticket.place);
        // A gift is recognised by its recipient's stored link, also in the orders that exchanges created. Any other
        // link is valid only in its own order, and only until the ticket is reissued.
        if gift_place.is_some() || step == 0 {
            let places = vec![gift_place.unwrap_or(link.place)];
            let mut tickets = order_link::tickets(cx, event_id, order_id.clone(), places).await?;
            if let Some(ticket) = tickets.pop() {
                let place = order_link::ticket_position(&ticket);
                let actions = details.tickets.iter().find(|it| it.place == place);
                let gift = actions.and_then(|it| it.gift.clone()).filter(|_| gift_place.is_some() || ticket.is_given);
                let mut found = Lookup { order_id, details, ticket, gift };
                if found.is_invitation() {
                    (found.ticket.code, found.ticket.rotating, found.ticket.online) = (String::new(), None, None);
                    found.ticket.season_code.clear();
                    return Ok(Some(found));
                }
                // A ticket without a rotating code, such as one that is offered for resale, is not shown.
                let is_valid = found.ticket.rotating.is_some()
                    && (gift_place.is_some() && found.ticket.is_given || found.ticket.generation == link.generation);
                return Ok(is_valid.then_some(found));
            }
        }
        pending.extend(details.order.unwrap_or_default().successor_order_ids);
    }
    Ok(None)
}

pub async fn page(cx: Context) -> Reply {
    let link = TicketLink::read(&cx)?;
    let event = event(&cx, link.event_id).await;
    let Some(found) = find(&cx, link, false).await? else {
        return invalid_page(&cx, &event).await;
    };
    if found.is_invitation() {
        return cx.redirect(format!("/t/{}/gift", cx.param("token")));
    }
    let Lookup { order_id, details, ticket, gift } = found;
    let buttons = html! {
        (super::online::button(&cx, link.event_id, &order_id, &ticket))
        (ticket_card::wallet_buttons(&cx, &details, cx.path()))
        button.button.small.js-only type="button" data-copy={ (cx.origin()) (cx.path()) } data-done=(cx.t("orders.copied")) {
            (ui::icon("share")) (cx.t("orders.ticket.copy"))
        }
        @if !details.is_rotating_only {
            button.button.small.js-only type="button" data-print { (ui::icon("print")) (cx.t("orders.print")) }
        }
    };
    let code = codes(&cx, &ticket);
    let card = match cards::of_ticket(&details, &ticket) {
        Some(card) => {
            // A card without a holder is in its buyer's name, unless it was given away.
            let buyer = details.contact.as_ref().filter(|_| !ticket.is_given).map_or("", |it| it.name.as_str());
            cards::member_card(&cx, &event, &ticket, card, buyer, code, buttons)
        }
        None => ticket_card::card(&cx, &event, &ticket, "", code, buttons),
    };
    let body = html! {
        h1.sr-only { (cx.t("orders.ticket.title")) }
        (ticket_card::warnings(&cx, &event, &details))
        div.single-ticket { (card) }
        @if gift.is_some() && !details.is_event_cancelled && !details.is_read_only {
            p.center.no-print { a.button.small id="gift" href={ (cx.path()) "/gift" } { (ui::icon("undo")) (cx.t("gift.options")) } }
        }
        p.center.small.no-print id="offline" role="status" data-saved=(cx.t("orders.ticket.saved")) data-unsaved=(cx.t("orders.ticket.unsaved")) {}
        template id="saved-heading" { h1 { (cx.t("orders.title")) } p { (cx.t("orders.offline")) } }
        p.center.muted.small.no-print { (cx.t("orders.ticket.link_hint")) }
    };
    let title = format!("{} · {}", cx.t("orders.ticket.title"), cx.title(&event));
    Page::new(&cx, title)
        .event(link.event_id)
        .narrow()
        .style("orders.css")
        .script("ticket.js")
        .preload("qr.js")
        .preload("totp.js")
        .show(body)
        .await
}

/// The static code, if there is one, is for paper and for browsers without scripts.
fn codes(cx: &Context, ticket: &api::Ticket) -> Markup {
    // A rotating code admits to only one date.
    if !ticket.season_code.is_empty() {
        return ticket_card::static_code(cx, ticket);
    }
    let rotating = ticket.rotating.clone().unwrap_or_default();
    let has_static = !ticket.code.is_empty();
    let now_ms = now_ms();
    html! {
        div.qr.no-print id="rotating" hidden[has_static] data-pattern=(rotating.value_pattern) data-key=(rotating.key)
            data-period-ms=(rotating.period_ms) data-drawn-ms=(now_ms) {
            (qr::rotating_code(&rotating, now_ms, cx.t("orders.ticket.code")).unwrap_or_default())
            progress.js-only max=(rotating.period_ms) value="0" aria-hidden="true" {}
            p.small.js-only { (cx.t("orders.ticket.rotates")) }
            p.small.no-js-only { a href=(cx.path()) { (cx.t("orders.ticket.reload")) } }
        }
        @if has_static { (ticket_card::static_code(cx, ticket)) }
    }
}

async fn invalid_page(cx: &Context, event: &api::Event) -> Reply {
    let title = cx.t("orders.ticket.gone");
    let body = html! {
        (ui::event_header(cx, event))
        h1 { (title) }
        p.lead { @if event.cancelled { (cx.t("orders.event_cancelled")) } @else { (cx.t("orders.ticket.gone_hint")) } }
        p { a.button href=(cx.url("/orders")) { (cx.t("orders.find")) } }
    };
    Page::new(cx, title).event(event.event_id).narrow().status(410).show(body).await
}

/// Serves the service worker from beside the tickets, which makes them its default scope.
pub async fn worker(_: Context) -> Reply {
    let script = crate::assets::content("ticket-worker.js").ok_or(Error::NotFound)?;
    Ok(Response::new("text/javascript; charset=utf-8", script).header("service-worker-allowed", "/"))
}

/// Returns the event, the order and the place of a ticket for which a wallet is offered.
async fn for_wallet(cx: &Context, is_offered: fn(&Lookup) -> bool) -> Result<(u64, Bytes, u32), Error> {
    let link = TicketLink::read(cx)?;
    cx.check_rate_limit(&PASSES, cx.param("token").as_bytes(), 1)?;
    let found = find(cx, link, false).await?.ok_or(Error::ExpiredLink)?;
    if found.is_invitation() || !is_offered(&found) {
        return Err(Error::NotFound);
    }
    let place = order_link::ticket_position(&found.ticket);
    Ok((link.event_id, found.order_id, place))
}

pub(crate) async fn apple_pass(cx: Context) -> Reply {
    let (event_id, order_id, place) = for_wallet(&cx, |found| found.details.has_apple_wallet).await?;
    let request = api::GetApplePassRequest {
        language: cx.reader_tag(),
        event_id,
        order_id,
        place,
        web_service_url: crate::wallet::service_url(&cx),
        ..Default::default()
    };
    let pass = cx.call(request).await?;
    Ok(Response::new("application/vnd.apple.pkpass", pass.pkpass).download(&format!("ticket-{place}.pkpass")))
}

pub(crate) async fn google_pass(cx: Context) -> Reply {
    let (event_id, order_id, place) = for_wallet(&cx, |found| found.details.has_google_wallet).await?;
    let request =
        api::GetGooglePassRequest { language: cx.reader_tag(), event_id, order_id, place, ..Default::default() };
    let pass = cx.call(request).await?;
    Ok(Response::redirect(&pass.save_url))
}
