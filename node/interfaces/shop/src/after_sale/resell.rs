//! Offers a ticket for resale, or withdraws the offer.
//!
//! A ticket's `place` is its position in the order, and `offered_at` is its asking price. The seller's *proceeds* are a
//! refund of their payment plus any profit.

use super::{OrderChange, quoted_amount, totals};
use crate::format::decimal;
use crate::prelude::*;

/// Each offer and each withdrawal sends an email to an address that may not be the buyer's.
const OFFERS: Limit = Limit::new("resale_offers", 6, Duration::from_secs(3_600));

pub async fn page(cx: Context) -> Reply {
    let mut change = OrderChange::open(&cx).await?;
    if let Some(sign_in) = change.order.require_owner(&cx) {
        return Ok(sign_in);
    }
    let title = cx.t("after.resell.title");
    let place = cx.number("place").ok_or(Error::NotFound)?;
    if cx.is_post() {
        let result = submit(&change, place).await;
        if let Some(done) = change.ok_or_show_error(result)? {
            return cx.redirect(change.path(done));
        }
    }
    let asking_price = change.order.ticket(place).and_then(|it| it.offered_at);
    let form = match asking_price {
        Some(price) => withdrawal_form(&change, place, price).await,
        None => {
            let result = offer_form(&change, place).await;
            change.ok_or_show_error(result)?.unwrap_or_default()
        }
    };
    let body = html! { @if change.order.ticket(place).is_some() { div.card { (change.list(&[place])) (form) } } };
    change.show(title, body).await
}

async fn quote(change: &OrderChange<'_>, place: u32, price: Option<i64>) -> Result<api::QuoteResaleResponse, Refusal> {
    let request = api::QuoteResaleRequest { event_id: change.event_id, order_id: change.order.link.id(), place, price };
    change.cx.call(request).await
}

/// Asks for a price, or shows the seller's proceeds at the entered price.
async fn offer_form(change: &OrderChange<'_>, place: u32) -> Result<Markup, Error> {
    let (cx, decimals) = (change.cx, change.sale.offer.decimals);
    change.check_own(&[place])?;
    let limits = quote(change, place, None).await?;
    let face_value = cx.language().locale().decimal(limits.price, decimals);
    let with_amount = |key, amount: i64| cx.tf(key, &[("amount", &change.money(amount))]);
    let hint = match limits.price_max {
        Some(max) => with_amount("after.resell.at_most", max),
        None => with_amount("after.resell.any_price", limits.price),
    };
    let invalid = cx.tf("after.resell.invalid", &[("example", &face_value)]);
    let error = match cx.amount("price", decimals) {
        _ if !cx.has("price") || cx.has("edit") => None,
        None => Some(invalid),
        Some(price) => match quote(change, place, Some(price)).await {
            Ok(quote) => return Ok(confirmation(change, place, quote)),
            Err(refusal) if !refusal.is("AMOUNT_NOT_ALLOWED") => return Err(refusal.into()),
            // The price is either above the maximum, or not a multiple of the price step.
            Err(refusal) => Some(match refusal.number("most").filter(|max| price > *max) {
                Some(max) => with_amount("after.resell.at_most", max),
                None => with_amount("after.resell.step", limits.price_step),
            }),
        },
    };
    let label = cx.tf("after.resell.price", &[("currency", &change.sale.offer.currency)]);
    Ok(html! {
        form.stack action=(cx.path()) {
            input type="hidden" name="place" value=(place);
            (Field::new(cx, "price", &label).inputmode("decimal").autocomplete("off").required().max(20).value(&face_value).hint(&hint).error(error.as_deref()))
            button.button.primary.wide id="continue" { (cx.t("after.resell.quote")) }
        }
    })
}

fn confirmation(change: &OrderChange<'_>, place: u32, quote: api::QuoteResaleResponse) -> Markup {
    let cx = change.cx;
    let url = format!("{}?place={place}&price={}", cx.path(), decimal(quote.price, change.sale.offer.decimals));
    let (label, proceeds) = (cx.t("after.resell.proceeds"), quote.refund + quote.profit);
    cx.form(&url, html! {
        (totals(cx, &change.sale, &[(cx.t("after.resell.buyer_pays"), quote.total)], label, proceeds))
        @if quote.profit > 0 {
            p { (cx.tf("after.resell.profit", &[("refund", &change.money(quote.refund)), ("profit", &change.money(quote.profit))])) }
        } @else if quote.refund > 0 {
            p.small.muted { (cx.t("after.refund_hint")) }
        }
        (ui::notice(Tone::Info, cx.t("after.resell.hint")))
        input type="hidden" name="refund" value=(quote.refund);
        input type="hidden" name="proceeds" value=(proceeds);
        input type="hidden" name="asking" value=(quote.price);
        button.button.primary.wide id="confirm" { (cx.tf("after.resell.confirm", &[("amount", &change.money(quote.total))])) }
        a.button.wide href={ (url) "&edit=1" } { (cx.t("after.resell.edit")) }
    })
}

async fn withdrawal_form(change: &OrderChange<'_>, place: u32, price: i64) -> Markup {
    let (cx, quote) = (change.cx, quote(change, place, Some(price)).await);
    cx.form(
        format!("{}?place={place}", cx.path()),
        html! {
            p { (cx.tf("after.resell.offered", &[("amount", &change.money(price))])) }
            @match quote {
                Ok(quote) => { (totals(cx, &change.sale, &[], cx.t("after.resell.proceeds"), quote.refund + quote.profit)) }
                Err(refusal) => { @if change.error.is_none() { (ui::notice(Tone::Warning, cx.explain(&refusal))) } }
            }
            input type="hidden" name="withdraw" value="1";
            button.button.primary.wide id="confirm" { (cx.t("after.resell.withdraw")) }
        },
    )
}

/// Makes or withdraws the offer. Returns the query string that shows a confirmation on the order's page.
async fn submit(change: &OrderChange<'_>, place: u32) -> Result<&'static str, Error> {
    let (cx, order_id) = (change.cx, change.order.link.id());
    change.check_own(&[place])?;
    let (price, done) = if cx.has("withdraw") {
        (None, "?done=withdrawn")
    } else {
        let price = quoted_amount(cx, "asking")?;
        // Treat a resubmitted form as a success.
        if change.order.ticket(place).and_then(|it| it.offered_at) == Some(price) {
            return Ok("?done=offered");
        }
        // The seller must get at least the amounts that the page showed.
        let current = quote(change, place, Some(price)).await?;
        for (name, amount) in [("proceeds", current.refund + current.profit), ("refund", current.refund)] {
            let accepted = quoted_amount(cx, name)?;
            if amount < accepted {
                return Err(change.refund_changed(accepted));
            }
        }
        let ticket_key = [&order_id[..], &place.to_be_bytes()[..]].concat();
        cx.check_rate_limit(&OFFERS, &ticket_key, 1)?;
        (Some(price), "?done=offered")
    };
    let idempotency_key = cx.idempotency_key("offer");
    cx.call(api::OfferTicketRequest {
        event_id: change.event_id,
        idempotency_key,
        order_id,
        place,
        price,
        ..Default::default()
    })
    .await?;
    Ok(done)
}
