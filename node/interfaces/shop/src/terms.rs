//! Refund, exchange and transfer terms, as a list of sentences with local dates and amounts.
//!
//! The engine groups tickets with the same terms into a *set*, whose `places` are their positions in the order. A
//! *tier* gives the share of the price that is refunded, in parts per million, up to a deadline. *Final* ticket types
//! are not refundable.

use crate::offer;
use crate::prelude::*;

const WHOLE_PPM: u32 = 1_000_000;

pub async fn for_event(cx: &Context, event_id: u64, zone: &str) -> Markup {
    let request = api::GetTermsRequest { event_id, ..Default::default() };
    let terms = cx.cached(request, TtlSecs(5)).await;
    render(cx, event_id, terms.as_deref(), zone).await
}

/// Terms that are not rendered yet. A page fetches them together with its hold or order.
pub type Fetched = Result<api::GetTermsResponse, Refusal>;

pub(crate) async fn of_hold(cx: &Context, event_id: u64, hold_id: Bytes) -> Fetched {
    cx.call(api::GetTermsRequest { event_id, hold_id, ..Default::default() }).await
}

pub(crate) async fn of_order(cx: &Context, event_id: u64, order_id: Bytes) -> Fetched {
    cx.call(api::GetTermsRequest { event_id, order_id, ..Default::default() }).await
}

/// Returns the deadline for a full refund, if the event has moved since the hold was placed.
pub(crate) async fn full_refund_until_ms(cx: &Context, event_id: u64, hold_id: Bytes) -> Option<u64> {
    of_hold(cx, event_id, hold_id).await.ok()?.full_refund_until_ms
}

/// Tells a buyer whose payment is awaited how the event has changed. `until_ms` is from `full_refund_until_ms`.
pub(crate) fn change_notice(cx: &Context, event: &api::Event, until_ms: Option<u64>) -> Markup {
    let (title, zone) = (cx.title(event), &event.time_zone);
    let is_online = event.attendance() == api::Attendance::Online;
    let venue = if is_online { cx.t("online.place") } else { cx.name(event, &event.venue) };
    let facts = [cx.event_dates(event), venue.to_owned()];
    let now = Vec::from_iter(facts.into_iter().filter(|it| !it.is_empty())).join(" · ");
    let mut text = if event.previous_starts_at_ms > 0 && event.starts_at_ms > 0 {
        let previous = cx.date_time(event.previous_starts_at_ms, zone);
        cx.tf("pending.changed.date", &[("event", &title), ("date", &now), ("previous", &previous)])
    } else if until_ms.is_some() {
        cx.tf("pending.changed.other", &[("event", &title), ("date", &now)])
    } else {
        return html! {};
    };
    if let Some(until_ms) = until_ms {
        text += " ";
        text += &cx.tf_time("pending.changed.refund", until_ms, zone);
    }
    ui::notice(Tone::Warning, &text)
}

pub(crate) async fn for_order(cx: &Context, event_id: u64, order_id: &[u8], zone: &str) -> Markup {
    let terms = of_order(cx, event_id, Bytes::copy_from_slice(order_id)).await;
    render(cx, event_id, terms.as_ref(), zone).await
}

/// Renders a season ticket's terms. It omits the event's refund tiers, which apply only to single tickets.
pub(crate) async fn for_season_order(cx: &Context, event_id: u64, mut terms: Fetched, zone: &str) -> Markup {
    if let Ok(terms) = &mut terms {
        terms.tickets.clear();
    }
    let others = render(cx, event_id, terms.as_ref(), zone).await;
    html! { p { (cx.t("checkout.season_terms")) " " (cx.t("after.return.season_hint")) } (others) }
}

/// Renders the terms of a gift card, to which the event's refund tiers do not apply.
pub(crate) fn for_gift_card(cx: &Context, terms: &Fetched, zone: &str) -> Markup {
    html! {
        p { (cx.t("gift_card.terms")) }
        @match terms {
            Ok(terms) => {
                @if let Some(notice) = withdrawal_notice(cx, terms, zone) { p { (notice) " " (cx.t("withdrawal.spent_hint")) } }
            }
            Err(refusal) => { @if refusal.is_unavailable() { p { (cx.t("terms.unavailable")) } } }
        }
    }
}

/// Renders the terms of goods, which have no refund tiers and cannot be exchanged or passed on.
pub(crate) fn for_goods(cx: &Context, terms: &Fetched, zone: &str) -> Markup {
    html! {
        p { (cx.t("goods.terms")) }
        @match terms {
            Ok(terms) => {
                @if let Some(notice) = withdrawal_notice(cx, terms, zone) { p { (notice) " " (cx.t("goods.bring_back")) } }
            }
            Err(refusal) => { @if refusal.is_unavailable() { p { (cx.t("terms.unavailable")) } } }
        }
    }
}

fn withdrawal_notice(cx: &Context, terms: &api::GetTermsResponse, zone: &str) -> Option<String> {
    let period = match (terms.withdraw_until_ms, terms.withdrawal_days) {
        (Some(until_ms), _) => cx.tf_time("withdrawal.until", until_ms, zone),
        (None, 0) => return None,
        (None, days) if terms.withdrawal_awaits_collection => cx.tf("goods.withdrawal", &[("days", &days)]),
        (None, days) => cx.tf("withdrawal.right", &[("days", &days)]),
    };
    Some(format!("{period} {}", cx.t("withdrawal.how")))
}

pub(crate) async fn for_offer(cx: &Context, event_id: u64, ticket: &str, zone: &str) -> Markup {
    let request = api::GetTermsRequest { event_id, offer: ticket.into(), ..Default::default() };
    let terms = cx.call(request).await;
    render(cx, event_id, terms.as_ref(), zone).await
}

pub async fn render(
    cx: &Context,
    event_id: u64,
    terms: Result<&api::GetTermsResponse, &Refusal>,
    zone: &str,
) -> Markup {
    let terms = match terms {
        Ok(terms) if terms.is_event_cancelled => return html! { p { (cx.t("terms.cancelled")) } },
        Ok(terms) => terms,
        Err(refusal) => {
            return html! { @if refusal.is_unavailable() { p { (cx.t("terms.unavailable")) } } };
        }
    };
    let is_event_wide = terms.tickets.iter().all(|set| set.places.is_empty());
    // The event's offer refines the wording, if it can be read.
    let mut final_types = Vec::new();
    let mut are_all_final = false;
    let mut until_end = "terms.until_end";
    let (mut has_fees, mut is_free) = (true, false);
    if let Ok(sale) = offer::load(cx, event_id).await {
        if sale.has_calendar() {
            until_end = "terms.until_slot_end";
        }
        // An order may have been paid for before the event became free.
        let mut tiers = terms.tickets.iter().flat_map(|set| &set.refunds);
        is_free = sale.is_free() && tiers.all(|tier| tier.refund.unwrap_or(0) == 0);
        // Types that are not on public sale stay unnamed.
        for public in &sale.offer.ticket_types {
            let is_same_type = |id: &String| id.eq_ignore_ascii_case(&public.ticket_type);
            if is_event_wide && terms.final_ticket_types.iter().any(is_same_type) {
                final_types.push(sale.type_name(cx, &public.ticket_type));
            }
        }
        are_all_final = !final_types.is_empty() && final_types.len() == sale.offer.ticket_types.len();
        let prices: Vec<_> = sale.offer.categories.iter().flat_map(|it| &it.prices).collect();
        // Mention fees unless there are certainly none. Postage for paper tickets counts as one.
        has_fees =
            !sale.offer.paper_carriers.is_empty() || prices.is_empty() || prices.iter().any(|price| price.fees > 0);
    }
    let writer = Writer {
        cx,
        terms,
        zone,
        has_fees,
        is_free,
        is_event_wide,
        until_end: if is_event_wide { until_end } else { "terms.any_time" },
    };
    let transfer = match terms.transfer() {
        api::TransferTerms::Unspecified | api::TransferTerms::None => cx.t("terms.personal"),
        api::TransferTerms::Gift => cx.t("terms.gift"),
        api::TransferTerms::FaceValue if is_free => cx.t("terms.pass_on"),
        api::TransferTerms::FaceValue => cx.t("terms.face_value"),
        api::TransferTerms::Free => cx.t("terms.free"),
    };
    html! {
        ul.facts.terms {
            @if let Some(notice) = withdrawal_notice(cx, terms, zone) { (ui::fact("undo", notice)) }
            @if let Some(until_ms) = terms.full_refund_until_ms.filter(|_| !is_free) {
                (ui::fact("calendar", cx.tf_time("common.terms.moved", until_ms, zone)))
            }
            @if !are_all_final { @for set in &terms.tickets { (writer.tickets(set)) } }
            @if !final_types.is_empty() {
                (ui::fact("info", cx.tf("terms.final", &[("types", &final_types.join(cx.t("terms.comma")))])))
            }
            (ui::fact("gift", transfer))
        }
    }
}

struct Writer<'a> {
    cx: &'a Context,
    terms: &'a api::GetTermsResponse,
    zone: &'a str,
    has_fees: bool,
    is_free: bool,
    is_event_wide: bool,
    /// The key of the text for a tier that lasts as long as the ticket.
    until_end: &'static str,
}

impl Writer<'_> {
    fn tickets(&self, set: &api::TicketTerms) -> Markup {
        let Writer { cx, terms, .. } = *self;
        let is_postponed = terms.full_refund_until_ms.is_some();
        let places: Vec<_> = set.places.iter().map(u32::to_string).collect();
        let heading = if places.len() == 1 { "terms.ticket" } else { "terms.tickets" };
        html! {
            @if terms.tickets.len() > 1 { li { b { (cx.tf(heading, &[("places", &places.join(cx.t("terms.comma")))])) } } }
            @if self.is_free {
                @if let Some(last) = set.refunds.last() {
                    (ui::fact("undo", self.sentence("terms.return_unpaid", last)))
                }
            } @else if let Some(last) = set.refunds.last() {
                @for (at, tier) in (1..).zip(&set.refunds) {
                    li { (ui::icon("undo")) span {
                        (self.refund(tier))
                        @if at == set.refunds.len() { span.muted {
                            @if last.before_ms > Some(0) { " " (cx.t("common.terms.later")) }
                            @if self.has_fees && !terms.refunds_fees { " " (cx.t("common.terms.fees_kept")) }
                        } }
                    } }
                }
            } @else if !is_postponed && terms.withdrawal_days == 0 {
                (ui::fact("undo", cx.t("common.terms.none")))
            }
            @if let Some(tier) = &set.exchange {
                (ui::fact("swap", self.exchange(tier)))
            } @else if !is_postponed {
                (ui::fact("swap", cx.t("terms.no_exchange")))
            }
        }
    }

    fn refund(&self, tier: &api::RefundTier) -> String {
        let key = match tier.refund {
            Some(0) => "terms.refund_nothing",
            Some(_) => "terms.refund_amount",
            None if tier.fee > 0 => "terms.refund_less_fee",
            None if tier.share_ppm == WHOLE_PPM => "terms.refund_whole",
            None => "terms.refund_share",
        };
        self.sentence(key, tier)
    }

    fn exchange(&self, tier: &api::RefundTier) -> String {
        if self.is_free && tier.fee == 0 {
            return self.sentence("terms.exchange_unpaid", tier);
        }
        let sentence = self.sentence(if tier.fee > 0 { "terms.exchange_fee" } else { "terms.exchange_free" }, tier);
        if tier.share_ppm < WHOLE_PPM {
            return format!("{sentence} {}", self.sentence("terms.exchange_share", tier));
        }
        sentence
    }

    fn sentence(&self, key: &str, tier: &api::RefundTier) -> String {
        let money = |amount| self.cx.money(amount, &self.terms.currency, self.terms.decimals);
        self.cx.tf(
            key,
            &[
                ("until", &self.deadline(tier)),
                ("percent", &self.cx.language().locale().percentage(tier.share_ppm)),
                ("fee", &money(tier.fee)),
                ("amount", &money(tier.refund.unwrap_or(0))),
            ],
        )
    }

    fn deadline(&self, tier: &api::RefundTier) -> String {
        let cx = self.cx;
        let minutes_before_start = tier.before_ms.map(|ms| ms.div_ceil(60_000));
        match (tier.until_ms, minutes_before_start) {
            (None, None) => cx.t(self.until_end).into(),
            (Some(until_ms), None) if !self.is_event_wide => cx.tf_time("terms.until_unused", until_ms, self.zone),
            // The time depends on the ticket, such as the day of a festival.
            (Some(_), None) => cx.t(self.until_end).into(),
            (Some(until_ms), _) => cx.tf_time("terms.until", until_ms, self.zone),
            (None, Some(0)) => cx.t("terms.until_start").into(),
            (None, Some(minutes)) if minutes.is_multiple_of(1_440) => cx.tn("terms.days", minutes / 1_440),
            (None, Some(minutes)) if minutes.is_multiple_of(60) => cx.tn("terms.hours", minutes / 60),
            (None, Some(minutes)) => cx.tn("terms.minutes", minutes),
        }
    }
}
