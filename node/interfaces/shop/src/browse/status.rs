//! An event's sales status, which determines its badges, its main button and its markup for search engines.

use crate::offer::Sale;
use crate::prelude::*;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Status {
    Cancelled,
    Ended,
    Announced,
    Paused,
    SoldOut,
    /// The remaining tickets are in baskets or in a later batch.
    TemporarilyUnavailable,
    OnSale,
    /// A search could not read the sale.
    Unknown,
}

impl Status {
    pub(crate) fn from_event(event: &api::Event) -> Status {
        let room = event.waiting_room.as_ref();
        let is_early = room.is_some_and(|room| confirmed_ms() < room.opens_at_ms);
        match event.phase() {
            _ if event.cancelled => Status::Cancelled,
            api::EventPhase::Unspecified => Status::Unknown,
            api::EventPhase::Closed => Status::Ended,
            api::EventPhase::Announced => Status::Announced,
            api::EventPhase::Paused => Status::Paused,
            api::EventPhase::Open if is_early => Status::Announced,
            api::EventPhase::Open if event.sold_out => Status::SoldOut,
            api::EventPhase::Open if event.tickets_available == 0 => Status::TemporarilyUnavailable,
            api::EventPhase::Open => Status::OnSale,
        }
    }

    pub fn is_over(self) -> bool {
        matches!(self, Status::Cancelled | Status::Ended)
    }
}

/// Returns whether a checkout could be completed. Without a provider, that takes a free ticket or a promo code.
pub(crate) fn is_payable(cx: &Context, Sale { offer, .. }: &Sale) -> bool {
    let mut prices = offer.categories.iter().flat_map(|category| &category.prices);
    !offer.currency.is_empty()
        && (!offer.providers.is_empty() || cx.has("code") || prices.any(|price| price.total == 0))
}

pub fn badges(cx: &Context, event: &api::Event) -> Markup {
    let seats = event.seats.as_ref().map_or(0, |seats| seats.total);
    let badge = match Status::from_event(event) {
        Status::Cancelled => Some(ui::badge(Tone::Danger, cx.t("browse.status.cancelled"))),
        Status::Ended => Some(ui::badge(Tone::Info, cx.t("browse.status.ended"))),
        Status::Announced if event.sale_opens_at_ms > confirmed_ms() => {
            let date = cx.date(event.sale_opens_at_ms, &event.time_zone);
            Some(ui::badge(Tone::Info, cx.tf("browse.status.opens", &[("date", &date)])))
        }
        Status::Announced => Some(ui::badge(Tone::Info, cx.t("browse.status.soon"))),
        Status::Paused => Some(ui::badge(Tone::Warning, cx.t("browse.status.paused"))),
        Status::SoldOut => Some(ui::badge(Tone::Danger, cx.t("offer.sold_out"))),
        Status::TemporarilyUnavailable => Some(ui::badge(Tone::Warning, cx.t("offer.none_now"))),
        // "Few left" means at most a tenth of the seats, and at most 50.
        Status::OnSale if event.tickets_available <= (seats / 10).min(50) => {
            Some(ui::badge(Tone::Warning, cx.t("browse.status.few")))
        }
        Status::OnSale | Status::Unknown => None,
    };
    html! {
        @if let Some(badge) = badge { (badge) }
        @if event.test_mode { (ui::badge(Tone::Info, cx.t("browse.status.test"))) }
    }
}

/// Returns the main button's path, relative to the event's, and its label.
pub fn action(cx: &Context, event: &api::Event) -> Option<(&'static str, &'static str)> {
    let room = event.waiting_room.as_ref();
    let has_lobby = room.is_some_and(|room| room.lobby_at_ms <= confirmed_ms());
    Some(match Status::from_event(event) {
        Status::Cancelled | Status::Ended => return None,
        Status::Announced if event.takes_reminders && !has_lobby => ("remind", cx.t("browse.action.remind")),
        Status::SoldOut if room.is_some() => ("queue", cx.t("browse.action.waitlist")),
        _ if has_lobby && room.is_some_and(|room| !room.closed) => ("queue", cx.t("browse.action.queue")),
        _ if room.is_some() => ("queue", cx.t("browse.action.room")),
        Status::Announced if event.sale_opens_at_ms > confirmed_ms() => ("sale.ics", cx.t("browse.action.calendar")),
        Status::Announced | Status::Paused => return None,
        Status::SoldOut | Status::TemporarilyUnavailable => ("waitlist", cx.t("browse.action.waitlist")),
        Status::OnSale | Status::Unknown => ("tickets", cx.t("browse.action.buy")),
    })
}

/// Returns the lowest all-in price, such as "from €31.33".
pub fn price(cx: &Context, event: &api::Event) -> Option<String> {
    let prices = event.prices.as_ref().filter(|_| !Status::from_event(event).is_over())?;
    let least = cx.money(prices.all_in_least, &prices.currency, prices.decimals);
    Some(if prices.all_in_most == 0 {
        cx.t("offer.free").to_owned()
    } else if prices.all_in_least == prices.all_in_most {
        least
    } else {
        cx.tf("offer.from", &[("price", &least)])
    })
}
