//! The steps that an exchange for another date adds: the choice of the date, its waiting room, and a hold in it.
//!
//! The hold is an ordinary one, so the new date's limits and restricted ticket types apply.

use serde::{Deserialize, Serialize};

use super::new_places::NewPlaces;
use super::{OrderChange, reservation};
use crate::checkout;
use crate::offer::{self, Sale};
use crate::order_link::OrderLink;
use crate::prelude::*;
use crate::queue::{Gate, Pass, gate};
use crate::sign_in::EXCHANGE_QUEUE_COOKIE as QUEUE_COOKIE;

/// Stores the last choice, whose hold the next one replaces.
const CHOICE_COOKIE: &str = "exchange";
const COOKIE_LIFETIME: Duration = Duration::from_secs(6 * 3_600);
const PURPOSE: &str = "date exchange";
/// More dates than this are shown as a drop-down list.
const CHIPS_MAX: usize = 8;
const DATES_MAX: u32 = 400;

/// An exchange whose new tickets are held.
#[derive(Serialize, Deserialize)]
pub struct HeldChoice {
    old_order: (u64, [u8; 16]),
    new_order: (u64, [u8; 16]),
    /// The positions of the old tickets in their order.
    pub places: Vec<u32>,
}

impl HeldChoice {
    pub fn read(change: &OrderChange<'_>, token: &str) -> Result<HeldChoice, Error> {
        let choice: HeldChoice = change.cx.unseal(PURPOSE, token)?;
        if choice.old_order != (change.event_id, change.order.link.order_id) {
            return Err(Error::BadLink);
        }
        Ok(choice)
    }

    pub fn link(&self, change: &OrderChange<'_>) -> OrderLink {
        change.order.link.related(self.new_order.0, &self.new_order.1)
    }

    pub fn tickets(&self, change: &OrderChange<'_>) -> api::OldTickets {
        api::OldTickets { event_id: change.event_id, order_id: change.order.link.id(), places: self.places.clone() }
    }

    pub async fn hold(&self, change: &OrderChange<'_>) -> Result<api::GetHoldResponse, Refusal> {
        reservation::read(change.cx, self.link(change)).await
    }

    pub async fn quote(&self, change: &OrderChange<'_>) -> Result<api::QuoteDealResponse, Refusal> {
        let request = api::QuoteDateExchangeRequest {
            event_id: self.new_order.0,
            hold_id: reservation::hold_id(change.cx, self.link(change)),
            tickets: Some(self.tickets(change)),
        };
        let api::QuoteDateExchangeResponse { due, credit, refund, kept } = change.cx.call(request).await?;
        Ok(api::QuoteDealResponse { due, credit, refund, kept, ..Default::default() })
    }
}

/// Returns the date of the order's series that the request names, or else the order's own.
pub async fn requested(change: &OrderChange<'_>) -> Result<Arc<Sale>, Error> {
    let event_id = change.cx.value("date").parse().unwrap_or(change.event_id);
    if event_id == change.event_id {
        return Ok(Arc::clone(&change.sale));
    }
    let sale = offer::load_complete(change.cx, event_id).await?;
    if sale.event.series_id == 0 || sale.event.series_id != change.sale.event.series_id {
        return Err(Error::NotFound);
    }
    Ok(sale)
}

pub(crate) fn choice_url(change: &OrderChange<'_>, places: &[u32], event_id: u64) -> String {
    let mut fields = Vec::from_iter(places.iter().map(|place| format!("ticket={place}")));
    fields.extend((event_id != change.event_id).then(|| format!("date={event_id}")));
    let path = format!("/exchange?{}", fields.join("&"));
    change.cx.url(change.path(&path))
}

pub async fn selector(change: &OrderChange<'_>, places: &[u32], chosen: u64) -> Markup {
    let (cx, own) = (change.cx, &change.sale.event);
    if own.series_id == 0 {
        return html! {};
    }
    let request = api::SearchEventsRequest {
        series_id: own.series_id,
        include_test_events: own.test_mode,
        only_current: true,
        page_size: DATES_MAX,
        ..Default::default()
    };
    let found = cx.cached(request, TtlSecs(10)).await.unwrap_or_default();
    let listed = found.events.iter().filter(|event| {
        let is_on_sale = event.phase() == api::EventPhase::Open && !event.sold_out && event.test_mode == own.test_mode;
        is_on_sale || [own.event_id, chosen].contains(&event.event_id)
    });
    let dates = Vec::from_iter(listed.map(|event| (event.event_id, cx.event_dates(event))));
    if dates.iter().all(|(id, _)| *id == own.event_id) {
        return html! {};
    }
    html! {
        section.card id="dates" {
            h2 { (cx.t("after.exchange.other_date")) }
            @if dates.len() > CHIPS_MAX {
                @let options = Vec::from_iter(dates.iter().map(|(id, label)| (id.to_string(), label.clone())));
                form action=(cx.path()) data-auto-submit {
                    (ui::select(cx, "date", cx.t("after.exchange.date"), &options, &chosen.to_string()))
                    @for place in places { input type="hidden" name="ticket" value=(place); }
                    button.button.no-js-only { (cx.t("after.exchange.show")) }
                }
            } @else {
                nav.chips aria-label=(cx.t("after.exchange.date")) {
                    @for (id, label) in &dates {
                        a.chip href=(choice_url(change, places, *id)) aria-current=[(*id == chosen).then_some("page")] { (label) }
                    }
                }
            }
        }
    }
}

/// Claims the pass for the new date. A buyer who has to wait returns to `url` afterwards.
pub async fn enter(cx: &Context, event_id: u64, url: &str) -> Result<Gate, Error> {
    let gate = gate(cx, event_id).await?;
    if matches!(gate, Gate::Queue(_)) {
        let token = cx.seal(QUEUE_COOKIE, &(event_id, url));
        cx.set_cookie(QUEUE_COOKIE, &token, Some(COOKIE_LIFETIME));
    }
    Ok(gate)
}

/// Sends a buyer who has queued for an exchange back to it, once.
pub(crate) fn resume_exchange(cx: &Context, event_id: u64) -> Option<Response> {
    let (queued_for, url): (u64, String) = cx.sealed_cookie(QUEUE_COOKIE)?;
    (queued_for == event_id && !cx.is_post()).then(|| {
        cx.delete_cookie(QUEUE_COOKIE);
        Response::redirect(&url)
    })
}

/// Returns this browser's last choice for the order, if its tickets are still held.
pub(crate) async fn last_choice(change: &OrderChange<'_>) -> Option<(HeldChoice, String)> {
    let token = change.cx.cookie(CHOICE_COOKIE)?;
    let choice = HeldChoice::read(change, token).ok()?;
    choice.hold(change).await.ok()?;
    Some((choice, change.path(&format!("/exchange-date/{token}"))))
}

/// Returns the order that the posted choice would become. After going back, a buyer can submit a choice whose hold was
/// released, and which therefore needs another ID.
async fn new_order(change: &OrderChange<'_>, event_id: u64) -> OrderLink {
    let (cx, old) = (change.cx, change.order.link);
    let mut link = old.related(event_id, &cx.idempotency_key("exchange"));
    for _ in 0..checkout::RESUBMISSIONS_MAX {
        if !reservation::read(cx, link).await.is_err_and(|it| it.is("HOLD_RELEASED")) {
            break;
        }
        link = old.related(event_id, &checkout::next_key(cx, &link.order_id));
    }
    link
}

/// Holds the posted choice, and returns the path of its confirmation page.
pub async fn hold(change: &OrderChange<'_>, new: &NewPlaces, pass: Option<Pass>) -> Result<String, Error> {
    let (cx, event_id) = (change.cx, new.sale.event.event_id);
    let link = new_order(change, event_id).await;
    if let Some((last, path)) = last_choice(change).await {
        if last.link(change) == link {
            return Ok(path);
        }
        reservation::release(cx, last.link(change)).await;
    }
    let proposal = new.propose(change).await?;
    let mut request = reservation::request(change, &proposal, link).await?;
    if cx.value("code").is_empty() {
        // A type that the new date does not sell to the public becomes its default type.
        let public = &new.sale.offer.ticket_types;
        for line in &mut request.lines {
            line.tickets.retain(|old| public.iter().any(|it| it.ticket_type == old.ticket_type));
        }
    } else {
        request.codes.push(cx.value("code").into());
    }
    if let Some(pass) = pass {
        check_names(change, &proposal.places, &pass)?;
        (request.buyer, request.pass_token) = (Bytes::copy_from_slice(&pass.buyer), pass.token);
    }
    let codes = request.codes.len();
    checkout::limit_code_attempts(cx, codes, Box::pin(checkout::hold(cx, request))).await?;
    let choice = HeldChoice {
        old_order: (change.event_id, change.order.link.order_id),
        new_order: (event_id, link.order_id),
        places: proposal.places,
    };
    if let Err(refusal) = choice.quote(change).await {
        reservation::release(cx, link).await;
        return Err(refusal.into());
    }
    let token = cx.seal(PURPOSE, &choice);
    cx.set_cookie(CHOICE_COOKIE, &token, Some(COOKIE_LIFETIME));
    Ok(change.path(&format!("/exchange-date/{token}")))
}

/// Checks that a high-demand date gets only the people who were named in its queue. An exchange keeps the holders.
fn check_names(change: &OrderChange<'_>, places: &[u32], pass: &Pass) -> Result<(), Error> {
    let mut guests = pass.holders.clone();
    let is_named = |ticket: &api::Ticket| {
        let at = guests.iter().position(|it| it.name.eq_ignore_ascii_case(&ticket.holder));
        at.map(|at| guests.remove(at)).is_some()
    };
    let mut tickets = places.iter().filter_map(|place| change.order.ticket(*place));
    if pass.is_binding && !tickets.all(is_named) {
        return Err(change.cx.invalid("after.exchange.other_names"));
    }
    Ok(())
}
