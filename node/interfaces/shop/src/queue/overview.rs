//! The content that all visitors of a waiting room share: its state, the remaining prices and the organiser's message.
//!
//! The *draw* shuffles the lobby with a `seed`, whose hash is published in advance as the `commitment`.

use onsale_proto::channel::v1::RoomPhase;
use serde_json::{Value, json};

use crate::offer::{self, Sale};
use crate::prelude::*;

/// The usual lifetime of `room.json`. A draw that is later than this causes no further extra reads.
const NEAR_DRAW_MS: u64 = 2_000;
const TTL_MIN: Duration = Duration::from_millis(50);

#[derive(Clone)]
pub struct Overview {
    pub room: Arc<api::Room>,
    pub sale: Arc<Sale>,
}

pub async fn json(cx: Context) -> Reply {
    let overview = Overview::load(&cx, cx.id("event")?).await?.ok_or(Error::NotFound)?;
    let ttl = ttl_near_draw(&overview.room, confirmed_ms());
    Ok(Response::json(&overview.to_json(&cx)).with_ttl_max(ttl))
}

/// Returns how long a lobby may stay cached if its draw is near. Nobody can buy until the shop has seen the draw.
pub(crate) fn ttl_near_draw(room: &api::Room, now_ms: u64) -> Option<Duration> {
    let is_near = room.opens_at_ms.abs_diff(now_ms) < NEAR_DRAW_MS;
    let left = Duration::from_millis(room.opens_at_ms.saturating_sub(now_ms));
    (room.phase() == RoomPhase::Lobby && is_near).then_some(left.max(TTL_MIN))
}

impl Overview {
    /// Returns `None` if the event has no waiting room.
    pub async fn load(cx: &Context, event_id: u64) -> Result<Option<Overview>, Error> {
        let Some(mut room) = super::room(cx, event_id).await? else {
            return Ok(None);
        };
        let sale = offer::load(cx, event_id).await?;
        // The room also counts the tickets of other sales channels, so it may still admit visitors when this shop has
        // sold out.
        if sale.event.sold_out && room.phase() == RoomPhase::Admitting {
            Arc::make_mut(&mut room).set_phase(RoomPhase::SoldOut);
        }
        Ok(Some(Overview { room, sale }))
    }

    pub fn event(&self) -> &api::Event {
        &self.sale.event
    }

    pub fn party_max(&self) -> u32 {
        self.room.pass_tickets.min(self.sale.tickets_max()).clamp(1, 255)
    }

    /// Returns whether visitors who do not sign in wait in the slow lane.
    pub fn prefers_sign_in(&self) -> bool {
        self.room.slow_lane.is_some() && self.sale.offer.sends_email
    }

    pub fn is_sold_out(&self) -> bool {
        self.room.phase() == RoomPhase::SoldOut
    }

    /// Returns the heading and the explanation for a visitor who waits.
    pub fn state(&self, cx: &Context) -> (&'static str, &'static str) {
        match self.room.phase() {
            RoomPhase::Lobby => (cx.t("queue.lobby.title"), cx.t("queue.lobby.note")),
            RoomPhase::AwaitingBeacon => (cx.t("queue.drawing.title"), cx.t("queue.drawing.note")),
            RoomPhase::SoldOut => (cx.t("queue.sold_out.title"), cx.t("queue.sold_out.note")),
            RoomPhase::Ended => (cx.t("queue.ended.title"), cx.t("queue.ended.note")),
            _ if self.room.paused => (cx.t("queue.paused.title"), cx.t("queue.paused.note")),
            _ => (cx.t("queue.waiting.title"), cx.t("queue.waiting.note")),
        }
    }

    fn message(&self, cx: &Context) -> &str {
        let texts = &self.room.message;
        let text = texts
            .iter()
            .find_map(|(tag, text)| cx.language().matches(tag).then_some(text))
            .or_else(|| texts.get("en"))
            .or_else(|| texts.values().min());
        text.map_or("", String::as_str)
    }

    /// Names the all-in prices of the categories that still have tickets.
    fn prices(&self, cx: &Context) -> String {
        let offer = &self.sale.offer;
        let categories = || offer.categories.iter().filter(|category| !category.add_on);
        let available =
            || categories().filter(|category| category.tickets > 0).filter_map(|category| category.prices.first());
        let min = available().map(|price| price.total).min();
        let Some((min, max)) = min.zip(available().map(|price| price.total_most.max(price.total)).max()) else {
            return String::new();
        };
        let money = |amount| self.sale.money(cx, amount);
        let range = if min == max { money(min) } else { format!("{} – {}", money(min), money(max)) };
        // Say so if a cheaper category has sold out.
        if categories().filter_map(|category| category.prices.first()).any(|price| price.total < min) {
            return cx.tf("queue.prices_dearer", &[("range", &range)]);
        }
        cx.tf("queue.prices_left", &[("range", &range)])
    }

    pub fn opening(&self, cx: &Context) -> String {
        let time = cx.date_time(self.room.opens_at_ms, &self.event().time_zone);
        cx.tf("queue.opens", &[("time", &time)])
    }

    pub fn announcement(&self, cx: &Context) -> Markup {
        let message = self.message(cx);
        html! {
            div id="announcement" hidden[message.is_empty()] {
                (ui::notice(Tone::Info, html! { b { (cx.t("queue.message")) } br; span id="message" { (message) } }))
            }
        }
    }

    /// Links to the resale offers once the event has sold out. Those that are not reserved need no admission.
    pub(crate) async fn resale_link(&self, cx: &Context) -> Markup {
        let event = self.event();
        let is_shown = self.is_sold_out() && crate::browse::has_resale(cx, event).await;
        html! {
            @if is_shown {
                a.button.wide href=(cx.url(format!("/e/{}/resale", event.event_id))) { (ui::icon("swap")) (cx.t("browse.event.resale")) }
            }
        }
    }

    pub(crate) fn price_card(&self, cx: &Context) -> Markup {
        html! {
            section.card {
                h2 { (cx.t("queue.prices")) }
                p id="prices" aria-live="polite" { (self.prices(cx)) }
                div.stack id="price-table" { (offer::price_table(cx, &self.sale)) }
            }
        }
    }

    pub fn to_json(&self, cx: &Context) -> Value {
        let (room, (title, note)) = (&*self.room, self.state(cx));
        let lanes = room.lanes.iter().map(|lane| {
            json!({ "head": lane.head, "waiting": lane.waiting, "lobby_len": lane.lobby_len, "weight": lane.weight })
        });
        json!({
            "phase": room.phase().as_str_name().trim_start_matches("ROOM_PHASE_").to_ascii_lowercase(),
            "paused": room.paused,
            "read_at_ms": room.read_at_ms,
            "opens_at_ms": room.opens_at_ms,
            "pass_ttl_ms": room.pass_ttl_ms,
            "lanes": lanes.collect::<Vec<_>>(),
            "wait_us": room.wait_per_visitor_us.zip(room.wait_per_visitor_p90_us),
            "reach": room.reach,
            "commitment": hex::encode(&room.commitment),
            "seed": hex::encode(&room.seed),
            "beacon": hex::encode(&room.beacon),
            "title": title,
            "note": note,
            "opening": self.opening(cx),
            "message": self.message(cx),
            "prices": self.prices(cx),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cached_lobby_expires_at_the_draw() {
        let ttl_ms = |phase: RoomPhase, now_ms| {
            let room = api::Room { phase: phase.into(), opens_at_ms: 10_000, ..Default::default() };
            ttl_near_draw(&room, now_ms).map(|it| it.as_millis())
        };
        assert_eq!(
            [7_000, 9_700, 10_100, 13_000].map(|it| ttl_ms(RoomPhase::Lobby, it)),
            [None, Some(300), Some(50), None]
        );
        assert_eq!(ttl_ms(RoomPhase::Admitting, 10_100), None);
    }
}
