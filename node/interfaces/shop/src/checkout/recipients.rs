//! The recipients of the gift cards in a basket: their fields in the checkout form, and their validation.

use jiff::civil::Date;

use super::basket::Basket;
use super::details::FormErrors;
use super::state::HeldBasket;
use super::summary::seat_name;
use super::typed_recipient::{EMAIL_MAX, MESSAGE_MAX, NAME_MAX, RECIPIENTS_MAX, Recipient};
use crate::format::{zone, zoned};
use crate::prelude::*;
use crate::sign_in;

/// The last day that can be chosen is this far ahead.
const AHEAD_MS: u64 = 365 * 86_400_000;
/// The local hour at which a card is sent on its day.
const SENDING_HOUR: i8 = 8;

/// Returns the time of the email for a typed day, which is 0 for at once. Returns `None` if it cannot be chosen.
fn sending_time_ms(day: &str, zone_name: &str, now_ms: u64) -> Option<u64> {
    if day.is_empty() {
        return Some(0);
    }
    let (day, day_at) = (day.parse::<Date>().ok()?, |at_ms: u64| zoned(at_ms as i64, zone_name).date());
    if day < day_at(now_ms) || day > day_at(now_ms + AHEAD_MS) {
        return None;
    }
    let sent = day.at(SENDING_HOUR, 0, 0, 0).to_zoned_datetime(zone(zone_name)).ok()?;
    sent.timestamp().as_millisecond().try_into().ok()
}

/// Builds the recipients for the engine, and adds invalid fields to `problems`.
pub(super) fn check(
    cx: &Context,
    basket: &Basket,
    held: &HeldBasket,
    problems: &mut FormErrors,
) -> Vec<api::GiftCardRecipient> {
    let cards = if held.sale.offer.sells_gift_cards { held.hold.tickets.len() } else { 0 };
    let mut checked = Vec::new();
    for (at, typed) in basket.details.recipients.iter().enumerate().take(cards) {
        if *typed == Recipient::default() {
            continue;
        }
        let field = |name: &str| basket.field(&format!("to_{name}{at}"));
        let mail = sign_in::normalize_email(&typed.email).unwrap_or_default();
        if mail.is_empty() {
            problems.add(&field("email"), cx.t("checkout.email_invalid"));
        }
        for (name, text, max) in [("name", &typed.name, NAME_MAX), ("message", &typed.message, MESSAGE_MAX)] {
            if text.chars().count() > max {
                problems.add(&field(name), cx.t("checkout.too_long"));
            }
        }
        let sends_at_ms = sending_time_ms(&typed.day, &held.sale.event.time_zone, now_ms());
        if sends_at_ms.is_none() {
            problems.add(&field("day"), cx.t("gift_card.to.day_invalid"));
        }
        checked.push(api::GiftCardRecipient {
            place: at as u32 + 1,
            name: typed.name.clone(),
            mail,
            message: typed.message.clone(),
            sends_at_ms: sends_at_ms.unwrap_or(0),
        });
    }
    checked
}

pub(super) fn fields(cx: &Context, basket: &Basket, held: &HeldBasket, problems: &FormErrors) -> Markup {
    let card = |at: usize, title: String| {
        let typed = basket.details.recipients.get(at).cloned().unwrap_or_default();
        let field = |name: &str, label: &str, value: &str| {
            let name = basket.field(&format!("to_{name}{at}"));
            Field::new(cx, &name, label).value(value).autocomplete("off").error(problems.get(&name))
        };
        html! {
            fieldset {
                legend { (title) }
                (field("name", cx.t("gift_card.to.name"), &typed.name).max(NAME_MAX))
                (field("email", cx.t("gift_card.to.email"), &typed.email).kind("email").max(EMAIL_MAX))
                (field("message", cx.t("gift_card.to.message"), &typed.message).multiline().max(MESSAGE_MAX))
                (field("day", cx.t("gift_card.to.day"), &typed.day).kind("date").hint(cx.t("gift_card.to.day_hint")))
            }
        }
    };
    html! {
        section.card {
            h2 { (cx.t("gift_card.to.title")) }
            p.muted { (cx.t("gift_card.to.hint")) }
            @for (at, ticket) in held.hold.tickets.iter().enumerate().take(RECIPIENTS_MAX) {
                (card(at, format!("{}. {}", at + 1, seat_name(cx, held, ticket))))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ms(time: &str) -> u64 {
        time.parse::<jiff::Timestamp>().unwrap().as_millisecond() as u64
    }

    #[test]
    fn card_is_sent_on_the_morning_of_its_day_in_the_events_zone() {
        // It is 2 March in Berlin already.
        let at = |day| sending_time_ms(day, "Europe/Berlin", ms("2027-03-01T23:30:00Z"));
        assert_eq!(at(""), Some(0));
        assert_eq!(at("2027-03-27"), Some(ms("2027-03-27T07:00:00Z")));
        assert_eq!(at("2027-03-28"), Some(ms("2027-03-28T06:00:00Z")));
        assert_eq!(at("2027-10-31"), Some(ms("2027-10-31T07:00:00Z")));
        for day in ["2027-03-01", "2028-03-02", "2027-02-30", "soon"] {
            assert_eq!(at(day), None, "{day}");
        }
    }
}
