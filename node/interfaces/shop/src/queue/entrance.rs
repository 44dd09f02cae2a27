//! The page on which a visitor joins the waiting room. Its public version is cached and cannot identify the visitor.
//!
//! A *fair* room prefers a sign-in. A *high-demand* room requires one, and the attendees' names, which are *binding*:
//! tickets are sold only to them.

use onsale_proto::channel::v1::RoomPhase;

use super::entry::Entry;
use super::overview::Overview;
use super::{challenge, join, names};
use crate::prelude::*;
use crate::sign_in;

/// A page that is opened within this time of the lobby's opening reloads itself when the lobby opens.
const RELOAD_WITHIN_S: u64 = 6 * 3600;
const CODE_BYTES_MAX: usize = 64;
/// The parameter with which a visitor asks to sign in before joining.
pub(super) const SIGN_IN: &str = "sign_in";

#[derive(PartialEq)]
enum Version {
    Public,
    Private,
}

pub(crate) async fn public_page(cx: Context) -> Reply {
    let event_id = cx.id("event")?;
    match Overview::load(&cx, event_id).await? {
        Some(overview) => show(&cx, &overview, Version::Public, None).await,
        None => cx.redirect(format!("/e/{event_id}")),
    }
}

/// Redirects a visitor who is already queued to their status page. A `place` parameter asks to join again instead.
pub(crate) async fn private_page(cx: Context) -> Reply {
    let event_id = cx.id("event")?;
    let Some(overview) = Overview::load(&cx, event_id).await? else {
        return cx.redirect(format!("/e/{event_id}"));
    };
    let is_high_demand = overview.room.high_demand;
    // People who share a computer each have their own place.
    let is_own = |it: &Entry| suits_account(&cx, &overview, it) || join::is_anonymous(&cx, it);
    let existing = Entry::from_cookie(&cx, event_id).filter(|it| (it.is_binding || !is_high_demand) && is_own(it));
    match existing {
        Some(entry) if !cx.has("place") => cx.redirect(entry.exact_status_path(&cx)),
        _ if (is_high_demand || cx.has(SIGN_IN)) && sign_in::email(&cx).is_none() => to_sign_in(&cx, event_id),
        _ => show(&cx, &overview, Version::Private, None).await,
    }
}

/// Returns false if the room gives each person one place, and this one is not the signed-in person's.
fn suits_account(cx: &Context, overview: &Overview, entry: &Entry) -> bool {
    let keys = join::account_keys(cx, entry.event_id);
    !overview.prefers_sign_in() || keys.is_empty() || keys.contains(&entry.visitor)
}

/// Returns the place in the slow lane that this browser took without a sign-in.
fn slow_place(cx: &Context, overview: &Overview) -> Option<Entry> {
    let event_id = overview.event().event_id;
    Entry::from_cookie(cx, event_id).filter(|it| overview.room.slow_lane == Some(it.lane) && join::is_anonymous(cx, it))
}

fn promo_code(cx: &Context) -> &str {
    Some(cx.value("code")).filter(|code| code.len() <= CODE_BYTES_MAX).unwrap_or_default()
}

fn join_url(cx: &Context, event_id: u64, place: Option<&str>) -> String {
    let code = Some(promo_code(cx)).filter(|code| !code.is_empty());
    let query = encode_query([("place", place), ("code", code)]);
    cx.url(format!("/e/{event_id}/queue/join?{query}").trim_end_matches('?'))
}

fn to_sign_in(cx: &Context, event_id: u64) -> Reply {
    let next = join_url(cx, event_id, cx.has("place").then_some("new"));
    Ok(Response::redirect(&sign_in::url(cx, &next, event_id)))
}

pub async fn submit(cx: Context) -> Reply {
    let event_id = cx.id("event")?;
    let Some(overview) = Overview::load(&cx, event_id).await? else {
        return cx.redirect(format!("/e/{event_id}"));
    };
    let is_by_account = overview.room.high_demand || overview.prefers_sign_in();
    let account = if is_by_account { Box::pin(join::account_key(&cx, event_id)).await? } else { None };
    let parsed = if overview.room.high_demand {
        let Some((visitor, email)) = account.zip(sign_in::email(&cx)) else {
            return to_sign_in(&cx, event_id);
        };
        read_named(&cx, &overview, visitor).map(|entry| (entry, email))
    } else {
        read_unnamed(&cx, &overview, account)
    };
    let error = match parsed {
        Err(error) => error,
        Ok((mut entry, email)) => match join::take_place(&cx, &overview, &mut entry, &email).await {
            Ok(()) => {
                if let Some(earlier) = slow_place(&cx, &overview).filter(|it| it.visitor != entry.visitor) {
                    // A place that stays behind only expires unused.
                    _ = Box::pin(join::leave_unless_admitted(&cx, &earlier)).await;
                }
                entry.set_cookie(&cx, &overview.room);
                let query = if email.is_empty() || entry.has_contact { "" } else { "?unsaved=1" };
                return cx.redirect(entry.path(&cx) + query);
            }
            Err(Error::Refused(refusal)) if refusal.is("CHALLENGE_REQUIRED") => {
                return Box::pin(challenge::page(&cx, &entry, &refusal)).await;
            }
            // An attendee's identity document is already in the queue or, in the next arm, on a ticket.
            Err(Error::Refused(refusal)) if refusal.is("DOCUMENT_QUEUED") => {
                let index = refusal.number("at").unwrap_or(0) as usize;
                let guest = entry.guests.get(index).cloned().unwrap_or_default();
                Error::Invalid(cx.tf("queue.names.queued", &[("name", &guest.name)]))
            }
            Err(Error::Refused(refusal)) if refusal.is("DOCUMENT_IN_USE") => {
                let person = refusal.number("place").unwrap_or(1);
                Error::Invalid(cx.tf("queue.names.has_ticket", &[("n", &person)]))
            }
            Err(error) => error,
        },
    };
    let message = cx.form_error_message(error)?;
    Box::pin(show(&cx, &overview, Version::Private, Some(message))).await
}

fn read_named(cx: &Context, overview: &Overview, visitor: [u8; 16]) -> Result<Entry, Error> {
    let guests = names::read(cx, overview.party_max())?;
    Ok(Entry {
        event_id: overview.event().event_id,
        visitor,
        party: guests.len() as u32,
        guests,
        is_binding: true,
        code: promo_code(cx).to_owned(),
        ..Entry::default()
    })
}

/// Returns the entry, and the address for the email at the visitor's turn.
fn read_unnamed(cx: &Context, overview: &Overview, account: Option<[u8; 16]>) -> Result<(Entry, String), Error> {
    let event_id = overview.event().event_id;
    // A place from before the room became fair is as good as an account's.
    let is_kept = |it: &Entry| {
        suits_account(cx, overview, it) || join::is_anonymous(cx, it) && overview.room.slow_lane != Some(it.lane)
    };
    let existing = Entry::from_request(cx, event_id).filter(is_kept).unwrap_or_else(|| Entry {
        event_id,
        visitor: account.unwrap_or_else(|| join::anonymous_key(cx, event_id)),
        ..Entry::default()
    });
    let party = join::read_party_size(cx, overview.party_max())?;
    let email = if cx.value("email").is_empty() { String::new() } else { join::read_email(cx)? };
    let code = match promo_code(cx) {
        "" => slow_place(cx, overview).map(|it| it.code).unwrap_or_default(),
        code => code.to_owned(),
    };
    Ok((Entry { party, is_binding: false, code, ..existing }, email))
}

/// Returns whether the page offers a sign-in, with which the visitor avoids the slow lane.
fn offers_sign_in(cx: &Context, overview: &Overview, is_private: bool) -> bool {
    overview.prefers_sign_in() && !overview.room.high_demand && !(is_private && sign_in::email(cx).is_some())
}

async fn show(cx: &Context, overview: &Overview, version: Version, error: Option<String>) -> Reply {
    let is_private = version == Version::Private;
    let (room, event) = (&*overview.room, overview.event());
    let url = join_url(cx, event.event_id, None);
    let until_lobby_ms = room.lobby_at_ms.saturating_sub(confirmed_ms());
    let until_lobby_s = until_lobby_ms.div_ceil(1000);
    let (title, note) = match room.phase() {
        RoomPhase::Ended => overview.state(cx),
        _ if room.closed => (cx.t("queue.closed.title"), cx.t("queue.closed.note")),
        RoomPhase::SoldOut if !overview.sale.offer.sends_email => {
            (cx.t("queue.waitlist.title"), cx.t("queue.sold_out.note"))
        }
        RoomPhase::SoldOut => (cx.t("queue.waitlist.title"), cx.t("queue.waitlist.note")),
        RoomPhase::Lobby => (cx.t("queue.join.title"), cx.t("queue.join.lobby")),
        _ => (cx.t("queue.join.title"), cx.t("queue.join.open")),
    };
    let waiting: u64 = room.lanes.iter().map(|lane| u64::from(lane.waiting)).sum();
    let is_selling = room.phase() != RoomPhase::Ended;
    let body = html! {
        (ui::event_header(cx, event))
        (overview.announcement(cx))
        section.card {
            h1 { (title) }
            p.muted { (note) }
            (ui::error_notice(error.as_deref()))
            @if is_selling {
                ul.facts {
                    @if room.phase() == RoomPhase::Lobby { (ui::fact("clock", overview.opening(cx))) }
                    @if waiting > 0 { (ui::fact("users", cx.tf("queue.join.crowd", &[("count", &cx.count(waiting))]))) }
                    (ui::fact("ticket", cx.tn("queue.join.limit", overview.party_max())))
                    @if room.high_demand { (ui::fact("lock", cx.t("queue.join.high_demand"))) }
                }
                // `reach` estimates how many more visitors the remaining tickets can serve.
                @if room.phase() == RoomPhase::Admitting && room.reach.is_some_and(|reach| waiting >= reach) {
                    (ui::notice(Tone::Warning, cx.t("queue.out_of_reach")))
                }
                @if until_lobby_s > 0 {
                    (ui::notice(Tone::Info, cx.tf_time("queue.join.early", room.lobby_at_ms, &event.time_zone)))
                }
                @if offers_sign_in(cx, overview, is_private) && !room.closed {
                    p { (cx.t("queue.join.fair")) }
                    a.button.primary.wide id="sign-in" href={ (url) (if url.contains('?') { "&" } else { "?" }) (SIGN_IN) "=1" } {
                        (cx.t("queue.join.sign_in"))
                    }
                }
                @if room.high_demand && !is_private {
                    a.button.primary.wide id="sign-in" href=(url) { (cx.t("queue.join.sign_in")) }
                } @else if error.is_some() || (until_lobby_s == 0 && (!room.closed || room.high_demand)) {
                    // A cached form cannot identify its visitor, so only a script keeps a double click from taking two places.
                    div.js-only[!is_private] { (cx.form(&url, fields(cx, overview, is_private))) }
                    @if !is_private { a.button.wide.no-js-only.primary[!offers_sign_in(cx, overview, is_private)] id="to-form" href=(url) { (title) } }
                }
                @if !is_private && until_lobby_s == 0 { p.small.center { a href=(url) { (cx.t("queue.join.returning")) } } }
            }
        }
        (overview.resale_link(cx).await)
        @if is_selling { (overview.price_card(cx)) }
    };
    let mut page = Page::new(cx, format!("{title} · {}", cx.title(event))).event(event.event_id).narrow();
    if error.is_some() {
        page = page.status(422);
    } else if (1..RELOAD_WITHIN_S).contains(&until_lobby_s) {
        page = page.refresh(until_lobby_s + 2);
    }
    page.show(body).await
}

fn fields(cx: &Context, overview: &Overview, is_private: bool) -> Markup {
    let existing = Entry::from_request(cx, overview.event().event_id).filter(|_| is_private);
    let (max, is_second_choice) = (overview.party_max(), offers_sign_in(cx, overview, is_private));
    let email = |label| Field::email(cx, label).hint(cx.t("queue.notify.hint"));
    html! {
        @if overview.room.high_demand {
            h2 { (cx.t("queue.names.title")) }
            p.muted { (cx.t("queue.names.binding")) }
            (names::fields(cx, max, 1, &existing.unwrap_or_default().guests))
            @if let Some(terms) = overview.sale.offer.holder_use.as_ref().filter(|terms| !terms.statement.is_empty()) {
                p.small.muted { (terms.statement) }
            }
        } @else {
            @if let Some(existing) = &existing { input type="hidden" name="place" value=(existing.token(cx)); }
            div.row.between {
                b { (cx.t("queue.party")) }
                (ui::stepper(cx, "party", cx.t("queue.party"), existing.map_or(2, |existing| existing.party).min(max), 1..=max))
            }
            @if overview.sale.offer.sends_email {
                @if overview.is_sold_out() { (email(cx.t("queue.email")).required()) } @else { (email(cx.t("queue.email_optional"))) }
            } @else if overview.is_sold_out() {
                (ui::notice(Tone::Warning, cx.t("queue.waitlist.no_email")))
            }
        }
        button.button.wide.primary[!is_second_choice] id="join" {
            @if is_second_choice {
                (cx.t("queue.join.unverified"))
            } @else if overview.is_sold_out() {
                (cx.t("queue.waitlist.title"))
            } @else {
                (cx.t("queue.join.title"))
            }
        }
    }
}
