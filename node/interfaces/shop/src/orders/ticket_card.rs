//! Renders one ticket, for the screen and for print.

use super::qr;
use crate::format::{address, attendance_of};
use crate::order_link::ticket_title;
use crate::prelude::*;
use crate::timetable::{self, at_ticket_time};

/// Renders a ticket with `code` in the middle and `buttons` at the end. If it has no holder, it shows the buyer's name.
pub fn card(
    cx: &Context,
    event: &api::Event,
    ticket: &api::Ticket,
    buyer: &str,
    code: Markup,
    buttons: Markup,
) -> Markup {
    // `also` lists the further seats that a ticket includes. On a trip they are only the later legs, so they are not
    // shown.
    let additions = ticket.also.iter().filter(|_| ticket.trip.is_none());
    let included = Vec::from_iter(additions.map(|seat| cx.seats(event, seat, false)));
    let when = cx.event_dates(&at_ticket_time(event, std::slice::from_ref(ticket)));
    let buyer = if ticket.holder.is_empty() { buyer } else { "" };
    let entry = ticket.entry.filter(|it| ticket.slot_starts_ms > 0 && it.from_ms > 0 && it.until_ms > 0);
    let entry = entry.map(|it| {
        let (bounds, zone) = ([it.from_ms, it.until_ms], event.time_zone.as_str());
        if cx.date(it.from_ms, zone) == cx.date(it.until_ms, zone) {
            bounds.map(|ms| cx.time(ms, zone)).join(" – ")
        } else {
            bounds.map(|ms| cx.date_time(ms, zone)).join(" – ")
        }
    });
    let attendance = attendance_of(event, std::slice::from_ref(ticket));
    let arrival = ticket.arrival.as_ref().map(|it| cx.date_time(it.at_ms, timetable::zone(event, it)));
    let facts = [
        (cx.t("orders.ticket.arrival"), arrival.unwrap_or_default()),
        (cx.t("orders.ticket.entry"), entry.unwrap_or_default()),
        (cx.t("orders.ticket.kind"), cx.type_name(event, &ticket.ticket_type, &ticket.ticket_type_names)),
        (cx.t("orders.ticket.holder"), ticket.holder.clone()),
        (cx.t("orders.ticket.buyer"), buyer.to_owned()),
        (cx.t("orders.ticket.includes"), included.join(" · ")),
        (cx.t("orders.ticket.number"), ticket.typed_number.clone()),
    ];
    html! {
        article.ticket {
            header {
                p { b { (cx.title(event)) } }
                h2 { (ticket_title(cx, event, ticket)) }
                p { (when) br; (cx.place(event, attendance)) span.print-only { br; (address(event, attendance)) } }
            }
            (code)
            footer {
                @if event.test_mode { p { (ui::badge(Tone::Warning, cx.t("orders.ticket.test"))) } }
                @if !ticket.season_code.is_empty() { p { (ui::badge(Tone::Info, cx.t("orders.season_code"))) } }
                @if ticket.has_entered { p { (ui::badge(Tone::Info, cx.t("orders.ticket.used"))) } }
                dl.ticket-facts {
                    @for (label, value) in facts {
                        @if !value.is_empty() { div { dt { (label) } dd { (value) } } }
                    }
                }
                div.ticket-buttons.no-print { (buttons) }
            }
        }
    }
}

pub fn gift_card(
    cx: &Context,
    event: &api::Event,
    ticket: &api::Ticket,
    value: &str,
    recipient: Option<&api::GiftCardRecipient>,
) -> Markup {
    let (code, path) = (&ticket.gift_card_code, format!("/e/{}/gift-card", event.event_id));
    html! {
        article.ticket {
            header {
                p { b { (event.organiser) } }
                h2 { (cx.tf("gift_card.value", &[("amount", &value)])) }
            }
            div.qr { (qr::static_code(code, cx.t("gift_card.code")).unwrap_or_default()) }
            footer {
                @if event.test_mode { p { (ui::badge(Tone::Warning, cx.t("gift_card.test"))) } }
                p.center { b.code { (code) } }
                @if let Some(to) = recipient {
                    @if !to.message.is_empty() { p { q { (to.message) } } }
                    p.small.no-print {
                        @if to.sends_at_ms > now_ms() {
                            (cx.tf("gift_card.to.scheduled", &[("email", &to.mail), ("date", &cx.date(to.sends_at_ms, &event.time_zone))]))
                        } @else {
                            (cx.tf("gift_card.to.sent", &[("email", &to.mail)]))
                        }
                    }
                }
                p.small { (cx.t("gift_card.use")) }
                p.small.print-only { (cx.t("gift_card.title")) br; (cx.absolute_url(&path)) }
                div.no-print {
                    (cx.form(cx.url(&path), html! {
                        button.button.wide name="code" value=(code) { (cx.t("gift_card.check")) }
                    }))
                }
            }
        }
    }
}

pub(crate) fn static_code(cx: &Context, ticket: &api::Ticket) -> Markup {
    let code = Some(&ticket.season_code).filter(|code| !code.is_empty());
    html! { div.qr { (qr::static_code(code.unwrap_or(&ticket.code), cx.t("orders.ticket.code")).unwrap_or_default()) } }
}

/// `path` is the ticket's page. The links need no cookie, because phones fetch passes outside the browser.
pub(crate) fn wallet_buttons(cx: &Context, details: &api::GetOrderDetailsResponse, path: &str) -> Markup {
    html! {
        @if details.has_apple_wallet {
            a.button.small href={ (path) "/apple" } { (ui::icon("wallet")) (cx.t("orders.ticket.apple")) }
        }
        @if details.has_google_wallet {
            a.button.small href={ (path) "/google" } { (ui::icon("wallet")) (cx.t("orders.ticket.google")) }
        }
    }
}

/// Renders notices about anything that would block entry, a changed date, and in-app browsers.
pub fn warnings(cx: &Context, event: &api::Event, details: &api::GetOrderDetailsResponse) -> Markup {
    let agent = cx.header("user-agent").unwrap_or_default();
    let is_in_app =
        ["MicroMessenger", "AlipayClient", "Instagram", "FBAV", "; wv)"].iter().any(|app| agent.contains(app));
    html! {
        @if details.has_new_seats && !details.is_event_cancelled && !details.tickets.is_empty() {
            (ui::notice(Tone::Info, cx.tf("orders.new_seats", &[("venue", &event.venue)])))
        }
        @if details.is_event_cancelled {
            (ui::notice(Tone::Warning, cx.t("orders.event_cancelled")))
        } @else if details.is_disputed {
            (ui::notice(Tone::Warning, cx.t("orders.disputed")))
        } @else if details.is_waiting_for_group {
            (ui::notice(Tone::Warning, cx.t("orders.group_waiting")))
        } @else if event.previous_starts_at_ms > 0 {
            (ui::notice(Tone::Info, cx.tf("orders.moved", &[("date", &cx.date_time(event.previous_starts_at_ms, &event.time_zone))])))
        }
        @if is_in_app { (ui::notice(Tone::Info, cx.t("orders.ticket.in_app"))) }
    }
}
