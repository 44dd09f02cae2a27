//! The page on which a visitor waits in the queue. Opening its URL on another device transfers the place.
//!
//! The URL's token is an [`Entry`]. It is *binding* if tickets may be sold only to the attendees named in it.

mod shared;

use std::sync::OnceLock;

use onsale_proto::channel::v1::{RoomPhase, VisitorPhase};
use serde_json::json;

use super::entry::Entry;
use super::overview::Overview;
use super::position::{EXACT_STATUS_AHEAD_MAX, Position};
use super::{batch, challenge, entrance, join, names};
use crate::prelude::*;
use crate::repeats;

struct QueuedVisitor {
    entry: Entry,
    overview: Overview,
    /// The exact status from the engine, if it was fetched.
    place: Option<api::Place>,
    now_ms: u64,
    form_key: OnceLock<Markup>,
}

impl QueuedVisitor {
    async fn load(cx: &Context) -> Result<QueuedVisitor, Error> {
        let mut entry = Entry::from_path(cx)?;
        let overview = Overview::load(cx, entry.event_id).await?.ok_or(Error::NotFound)?;
        // The link of a place works on another device, also in a private sale.
        overview.sale.admit(cx);
        let is_near =
            Position::estimate(&overview.room, &entry).is_some_and(|position| position.ahead <= EXACT_STATUS_AHEAD_MAX);
        let mut place = None;
        let is_outdated = Entry::from_cookie(cx, entry.event_id)
            .is_some_and(|own| own.visitor == entry.visitor && (own.has_left || own.number != entry.number));
        // To spare the engine, fetch the exact status only when an estimate will not do: near the front, when the
        // cookie shows that the visitor left or rejoined, on request, or before a change.
        if is_near || is_outdated || cx.has("check") || cx.is_post() {
            match batch::status(cx, entry.event_id, entry.visitor_key()).await {
                Ok(status) => place = Some(status),
                Err(refusal) if cx.is_post() => return Err(refusal.into()),
                // An outage must not look like a lost place.
                Err(_) => {}
            }
        }
        // The visitor has joined again since this link was made. Binding names do not carry over to the new place, so
        // such a link counts as having left.
        if let Some(place) = place.as_mut().filter(|place| place.number != entry.number) {
            if entry.is_binding {
                place.set_phase(VisitorPhase::Left);
            } else {
                entry.move_to(place);
                entry.has_contact = false;
            }
        }
        Ok(QueuedVisitor { entry, overview, place, now_ms: confirmed_ms(), form_key: OnceLock::new() })
    }

    /// The page's forms can share a key, because they post to different paths.
    fn form_key(&self, cx: &Context) -> &Markup {
        self.form_key.get_or_init(|| cx.form_key())
    }

    fn form(&self, cx: &Context, action: String, body: Markup) -> Markup {
        html! { form.stack method="post" action=(action) { (self.form_key(cx)) (body) } }
    }

    fn phase(&self) -> VisitorPhase {
        match self.place.map(|place| place.phase()) {
            _ if self.overview.room.phase() == RoomPhase::Ended => VisitorPhase::Closed,
            None | Some(VisitorPhase::Lobby | VisitorPhase::Shuffled | VisitorPhase::SoldOut) => VisitorPhase::Waiting,
            Some(phase) => phase,
        }
    }

    fn position(&self) -> Option<Position> {
        self.place.as_ref().and_then(Position::exact).or_else(|| Position::estimate(&self.overview.room, &self.entry))
    }

    /// Returns the notice for a visitor who was skipped because too few tickets were left for their party, or an empty
    /// string.
    fn skipped_notice(&self, cx: &Context) -> &'static str {
        self.place.and_then(|place| place.passed_over_with).map_or("", |_| cx.t("queue.skipped"))
    }

    fn status(&self, cx: &Context) -> serde_json::Value {
        let exact = self.place.as_ref().and_then(Position::exact);
        json!({
            "waiting": self.phase() == VisitorPhase::Waiting,
            "number": self.entry.number,
            "place": exact.map(|position| position.place),
            "ahead": exact.map(|position| position.ahead),
            "skipped": self.skipped_notice(cx),
        })
    }
}

pub async fn page(cx: Context) -> Reply {
    let mut visitor = match QueuedVisitor::load(&cx).await {
        Err(error) if error.is_unavailable() => return Box::pin(outage_page(&cx)).await,
        visitor => visitor?,
    };
    visitor.entry.has_left = visitor.phase() == VisitorPhase::Left;
    let entry = &visitor.entry;
    // Opening a friend's link, or an outdated one, must not replace the browser's own place.
    if Entry::from_cookie(&cx, entry.event_id)
        .is_none_or(|own| own.visitor == entry.visitor && own.number <= entry.number)
    {
        entry.set_cookie(&cx, &visitor.overview.room);
    }
    match shared::page(&cx, &visitor).await {
        Some(response) => Ok(response),
        None => {
            let page = Box::pin(show(&cx, &visitor, None)).await?;
            // The page of a visitor who still waits has their own position.
            Ok(if visitor.phase() == VisitorPhase::Admitted { repeats::compress(&cx, page) } else { page })
        }
    }
}

/// Reassures a visitor while this instance cannot read the room.
async fn outage_page(cx: &Context) -> Reply {
    let title = cx.t("queue.waiting.title");
    let body = html! {
        section.card.center {
            h1 { (title) }
            p { (cx.t("queue.offline")) }
            a.button href=(cx.path()) { (cx.t("queue.refresh")) }
        }
    };
    Page::new(cx, title).narrow().status(503).refresh(20).show(body).await
}

pub async fn status(cx: Context) -> Reply {
    Ok(Response::json(&QueuedVisitor::load(&cx).await?.status(&cx)))
}

pub async fn notify(cx: Context) -> Reply {
    let mut visitor = QueuedVisitor::load(&cx).await?;
    if visitor.phase() != VisitorPhase::Waiting {
        return cx.redirect(visitor.entry.exact_status_path(&cx));
    }
    let added = match join::read_email(&cx) {
        Ok(email) => join::add_contact(&cx, &visitor.overview, &mut visitor.entry, &email).await,
        Err(error) => Err(error),
    };
    match added {
        Ok(()) => cx.redirect(visitor.entry.path(&cx)),
        Err(Error::Refused(refusal)) if refusal.is("CHALLENGE_REQUIRED") => {
            challenge::page(&cx, &visitor.entry, &refusal).await
        }
        Err(error) => show(&cx, &visitor, Some(cx.form_error_message(error)?)).await,
    }
}

/// Saves attendee names for the checkout, so that the visitor can enter them before the hold's timer starts.
pub(crate) async fn save_names(cx: Context) -> Reply {
    let mut visitor = QueuedVisitor::load(&cx).await?;
    if visitor.entry.is_binding {
        return Err(Error::Forbidden);
    }
    match names::read(&cx, visitor.entry.party) {
        Ok(guests) => visitor.entry.guests = guests,
        Err(error) => return show(&cx, &visitor, Some(cx.form_error_message(error)?)).await,
    }
    cx.redirect(visitor.entry.path(&cx))
}

pub async fn leave(cx: Context) -> Reply {
    let visitor = QueuedVisitor::load(&cx).await?;
    if matches!(visitor.phase(), VisitorPhase::Waiting | VisitorPhase::Admitted) {
        join::leave(&cx, &visitor.entry).await?;
    }
    cx.redirect(visitor.entry.exact_status_path(&cx))
}

/// Renders the page. `shared` reuses it for visitors far back in the queue, so anything that differs between them must
/// be in that module's personal values or cache key.
async fn show(cx: &Context, visitor: &QueuedVisitor, error: Option<String>) -> Reply {
    let (overview, event) = (&visitor.overview, visitor.overview.event());
    let is_waiting = visitor.phase() == VisitorPhase::Waiting;
    let (title, card) = if is_waiting { (overview.state(cx).0, progress(cx, visitor)) } else { outcome(cx, visitor) };
    // The link in the email about a resale offer asks for the exact status.
    let resale = match visitor.place {
        Some(_) => crate::resale_turn::card(cx, &overview.sale, visitor.entry.visitor).await,
        None => Markup::default(),
    };
    let body = html! {
        (ui::event_header(cx, event))
        (ui::error_notice(error.as_deref()))
        @if cx.has("unsaved") { (ui::notice(Tone::Warning, cx.t("queue.notify.unsaved"))) }
        (overview.announcement(cx))
        (resale)
        (card)
        @if is_waiting {
            (fairness_notices(cx, visitor))
            (overview.resale_link(cx).await)
            (preparation_forms(cx, visitor))
            (overview.price_card(cx))
            (extra_cards(cx, visitor))
        } @else {
            p.small.center { a href=(cx.url(visitor.entry.path(cx) + "/proof")) { (cx.t("queue.draw.entry")) } }
        }
    };
    let mut page =
        Page::new(cx, format!("{title} · {}", cx.title(event))).event(event.event_id).narrow().style("queue.css");
    if is_waiting {
        page = page.script("queue.js").preload("queue-place.js").preload("draw.js").preload("hashes.js");
    }
    page.rejected_if(error.is_some()).show(body).await
}

fn outcome(cx: &Context, visitor: &QueuedVisitor) -> (&'static str, Markup) {
    let (entry, phase, place) = (&visitor.entry, visitor.phase(), visitor.place.unwrap_or_default());
    let (icon, title, note): (_, _, String) = match phase {
        VisitorPhase::Admitted => {
            let minutes = (place.pass_ends_ms.saturating_sub(confirmed_ms()) / 60_000).max(1);
            let time = cx.time(place.pass_ends_ms, &visitor.overview.event().time_zone);
            ("ticket", cx.t("queue.turn.title"), cx.tf("queue.turn.note", &[("minutes", &minutes), ("time", &time)]))
        }
        VisitorPhase::Expired => ("clock", cx.t("queue.missed.title"), cx.t("queue.missed.note").into()),
        VisitorPhase::Served => ("clock", cx.t("queue.served.title"), cx.t("queue.served.note").into()),
        VisitorPhase::Removed => {
            ("alert", cx.t("queue.removed.title"), cx.tf("queue.removed.note", &[("rule", &place.removal_reason)]))
        }
        VisitorPhase::Closed => ("info", cx.t("queue.ended.title"), cx.t("queue.ended.note").into()),
        _ => ("info", cx.t("queue.left.title"), cx.t("queue.left.note").into()),
    };
    let (event, query) = (cx.event_url(entry.event_id), entry.query(cx));
    let is_admitted = phase == VisitorPhase::Admitted;
    let card = html! {
        section.card.center.queue {
            div.status-mark.good[is_admitted] { (ui::icon(icon)) }
            h1 { (title) }
            p.muted { (note) }
            @if is_admitted {
                a.button.primary.wide id="enter" href={ (event) "/tickets?" (query) } { (cx.t("queue.turn.enter")) }
            } @else if matches!(phase, VisitorPhase::Removed | VisitorPhase::Closed) {
                a.button href=(event) { (cx.t("queue.back")) }
            } @else {
                a.button.primary.wide id="again" href={ (event) "/queue/join?" (query) } { (cx.t("queue.join.again")) }
            }
            @if is_admitted || phase == VisitorPhase::Served {
                p.small { a href=(cx.url("/orders")) { (cx.t("queue.turn.bought")) } }
            }
        }
    };
    (title, card)
}

/// Shows the place. `queue.js` keeps the elements with an ID up to date.
fn progress(cx: &Context, visitor: &QueuedVisitor) -> Markup {
    let (entry, overview, room) = (&visitor.entry, &visitor.overview, &*visitor.overview.room);
    let ((title, note), skipped) = (overview.state(cx), visitor.skipped_notice(cx));
    let data = json!({
        "event_id": entry.event_id, "lane": entry.lane, "rank": entry.rank, "near": EXACT_STATUS_AHEAD_MAX, "now_ms": visitor.now_ms,
        "url": cx.url(entry.path(cx)),
        "room_url": cx.url(format!("/e/{}/room.json", entry.event_id)),
        "room": overview.to_json(cx),
        "status": visitor.status(cx),
        "texts": {
            "unknown": cx.t("queue.wait.unknown"), "short": cx.t("queue.wait.short"),
            "minutes": cx.t("queue.wait.minutes"), "hours": cx.t("queue.wait.hours"),
            "updated": cx.t("queue.updated"), "verified": cx.t("queue.draw.verified"), "late": cx.t("queue.draw.late"),
        },
    });
    html! {
        section.card.center.queue {
            div.stack.tight aria-live="polite" { h1 id="title" { (title) } p.muted id="note" { (note) } }
            div.stack.tight id="lobby" hidden[room.phase() != RoomPhase::Lobby] {
                p.figure id="countdown" role="timer" {}
                p id="opening" { (overview.opening(cx)) }
            }
            (position_panel(cx, visitor))
            p id="skipped" hidden[skipped.is_empty()] { (skipped) }
            div id="offline" hidden { (ui::notice(Tone::Warning, cx.t("queue.offline"))) }
            div id="mismatch" hidden { (ui::notice(Tone::Warning, cx.t("queue.draw.mismatch"))) }
            p.small.queue-verified id="verified" hidden { (ui::icon("check")) " " span id="draw" {} }
            p.small.muted {
                (cx.tn("queue.tickets", entry.party)) " · "
                span id="updated" { (cx.tf("queue.updated", &[("time", &cx.time(room.read_at_ms, &overview.event().time_zone))])) }
            }
            noscript { a.button.wide id="refresh" href=(cx.url(entry.path(cx))) { (cx.t("queue.refresh")) } }
        }
        (ui::json_script("application/json", "queue", &data))
    }
}

fn position_panel(cx: &Context, visitor: &QueuedVisitor) -> Markup {
    let room = &*visitor.overview.room;
    let (position, skipped) = (visitor.position(), visitor.skipped_notice(cx));
    html! {
        div.stack id="position" hidden[position.is_none()] {
            dl.queue-numbers {
                div { dt { (cx.t("queue.ahead")) } dd.figure id="ahead" { (cx.count(position.map_or(0, |it| it.total_ahead(room)))) } }
                div { dt { (cx.t("queue.wait.title")) } dd id="wait" {
                    @if let Some(it) = position.filter(|_| skipped.is_empty()) { (it.wait_text(cx, room)) } @else { (cx.t("queue.wait.unknown")) }
                } }
            }
            progress id="progress" aria-label=(cx.t("queue.progress")) max=(position.map_or(1, |it| it.place + 1))
                value=(position.map_or(0, |it| it.place.saturating_sub(it.ahead))) {}
        }
        div id="reach" hidden[!position.is_some_and(|it| it.is_out_of_reach(room))] { (ui::notice(Tone::Warning, cx.t("queue.out_of_reach"))) }
    }
}

/// Tells a visitor that a sign-in would move them ahead, or that their party is larger than a pass now allows.
fn fairness_notices(cx: &Context, visitor: &QueuedVisitor) -> Markup {
    let (entry, overview, room) = (&visitor.entry, &visitor.overview, &*visitor.overview.room);
    html! {
        @if overview.prefers_sign_in() && room.slow_lane == Some(entry.lane) && !room.high_demand && !room.closed {
            section.card {
                p { (cx.t("queue.slow")) }
                a.button.primary.wide id="sign-in" href=(cx.url(format!("/e/{}/queue/join?place=new&{}=1", entry.event_id, entrance::SIGN_IN))) {
                    (cx.t("queue.join.sign_in"))
                }
            }
        }
        @if entry.party > room.pass_tickets {
            (ui::notice(Tone::Warning, cx.tf("queue.scarce", &[("most", &room.pass_tickets)])))
        }
    }
}

fn preparation_forms(cx: &Context, visitor: &QueuedVisitor) -> Markup {
    let (entry, url) = (&visitor.entry, cx.url(visitor.entry.path(cx)));
    let email = visitor.form(
        cx,
        format!("{url}/notify"),
        html! {
            (Field::email(cx, cx.t("queue.email")).required().hint(cx.t("queue.notify.hint")))
            button.button id="notify" { (ui::icon("mail")) (cx.t("queue.notify.submit")) }
        },
    );
    let sends_email = visitor.overview.sale.offer.sends_email;
    html! {
        @if sends_email && entry.has_contact {
            details.card open[cx.has("email")] { summary { (cx.t("queue.notify.done")) } p.muted { (cx.t("queue.notify.change")) } (email) }
        } @else if sends_email {
            section.card { h2 { (cx.t("queue.notify.title")) } (email) }
        }
        @if entry.is_binding {
            section.card {
                h2 { (cx.t("queue.names.title")) }
                ul.facts { @for guest in &entry.guests { (ui::fact("user", &guest.name)) } }
            }
        } @else if visitor.overview.sale.offer.real_names {
            section.card {
                h2 { (cx.t("queue.names.title")) }
                @if entry.guests.is_empty() { p.muted { (cx.t("queue.names.optional")) } } @else { (ui::notice(Tone::Success, cx.t("queue.names.saved"))) }
                (visitor.form(cx, format!("{url}/names"), html! {
                    (names::fields(cx, entry.party, entry.party, &entry.guests))
                    button.button id="save-names" { (cx.t("queue.names.save")) }
                }))
            }
        }
    }
}

fn extra_cards(cx: &Context, visitor: &QueuedVisitor) -> Markup {
    let (room, path) = (&visitor.overview.room, visitor.entry.path(cx));
    html! {
        details.card {
            summary { (cx.t("queue.device.title")) }
            p { (cx.t("queue.device.note")) }
            button.button.js-only type="button" data-copy=(cx.absolute_url(&path)) data-done=(cx.t("queue.device.copied")) { (cx.t("queue.device.copy")) }
        }
        details.card {
            summary { (cx.t("queue.draw.title")) }
            p { (cx.t("queue.draw.note")) }
            dl.small.queue-proof {
                dt { (cx.t("queue.draw.commitment")) } dd { (hex::encode(&room.commitment)) }
            }
            a.button id="proof" href=(cx.url(format!("{path}/proof"))) { (cx.t("queue.draw.entry")) }
        }
        details.card {
            summary { (cx.t("queue.leave.title")) }
            p { (cx.t("queue.leave.note")) }
            (visitor.form(cx, cx.url(format!("{path}/leave")), html! { button.button.danger id="leave" { (cx.t("queue.leave.submit")) } }))
        }
    }
}
