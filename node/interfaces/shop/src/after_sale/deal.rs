//! Pays for a *deal*, which is an exchange or the purchase of a resale offer, and handles the buyer's return from the
//! payment provider.

use serde::{Deserialize, Serialize};

use super::{quoted_amount, reservation};
use crate::offer::{self, Sale};
use crate::order_link::OrderLink;
use crate::prelude::*;
use crate::{checkout, sandbox};

/// The cookie that stores an [`OpenPayment`]. A deal may have no seat hold through which to look its payment up.
const COOKIE: &str = "deal";
const COOKIE_LIFETIME: Duration = Duration::from_secs(600);

#[derive(Serialize, Deserialize)]
pub struct Purchase {
    /// The new order. Its ID is also the idempotency key.
    pub link: OrderLink,
    /// The order whose tickets are exchanged.
    pub old: Option<OrderLink>,
    pub is_reserved: bool,
}

#[derive(Serialize, Deserialize)]
struct OpenPayment {
    link: OrderLink,
    /// A hash of the path of the page on which the payment was started.
    page: [u8; 32],
    url: String,
}

pub enum Deal {
    SameEvent(api::make_deal_request::Deal),
    OtherDate(api::OldTickets),
}

impl From<api::make_deal_request::Deal> for Deal {
    fn from(deal: api::make_deal_request::Deal) -> Deal {
        Deal::SameEvent(deal)
    }
}

impl Deal {
    /// Returns the payment, or `None` if the deal is complete.
    async fn make(
        self,
        cx: &Context,
        order: api::StartPaymentRequest,
        due: i64,
        refund_least: i64,
    ) -> Result<Option<api::Payment>, Refusal> {
        let (order, total_max) = (Some(order), Some(due));
        match self {
            Deal::SameEvent(deal) => {
                let request =
                    api::MakeDealRequest { order, deal: Some(deal), total_max, refund_least, ..Default::default() };
                Ok(cx.call(request).await?.payment)
            }
            Deal::OtherDate(tickets) => {
                let request = api::ExchangeDateRequest { order, tickets: Some(tickets), total_max, refund_least };
                Ok(cx.call(request).await?.payment)
            }
        }
    }
}

impl Purchase {
    /// Makes the deal, unless the price has risen or the refund has fallen since the form quoted them. Redirects to the
    /// provider, or to the new order.
    pub async fn submit(
        &self,
        cx: &Context,
        sale: &Sale,
        deal: impl Into<Deal>,
        mut contact: api::Contact,
        holders: Vec<api::Holder>,
    ) -> Reply {
        let due = quoted_amount(cx, "due")?;
        let refund_least = quoted_amount(cx, "refund")?;
        let link = self.link;
        let is_chosen = |provider: &api::ProviderOffer| provider.name == cx.value("provider");
        if due > 0 && !providers(sale).iter().any(is_chosen) {
            return Err(cx.invalid("checkout.no_provider"));
        }
        let return_url = cx.absolute_url(format!("/deal/{}", cx.seal("deal", self)));
        contact.order_url = cx.absolute_url(link.path(cx));
        let order = api::StartPaymentRequest {
            event_id: link.event_id,
            idempotency_key: link.id(),
            hold_id: if self.is_reserved { reservation::hold_id(cx, link) } else { Bytes::new() },
            provider: cx.value("provider").into(),
            return_url: return_url.clone(),
            options: checkout::page_options(cx, &contact.mail),
            contact: (!contact.mail.is_empty()).then(|| Box::new(contact)),
            holders,
            ..Default::default()
        };
        let quote_changed = |key: &str, was| Error::Invalid(cx.tf(key, &[("was", &sale.money(cx, was))]));
        let payment = match deal.into().make(cx, order, due, refund_least).await {
            Err(refusal) if refusal.is("PRICE_ABOVE_MAXIMUM") => {
                return Err(quote_changed("after.price_changed", due));
            }
            Err(refusal) if refusal.is("REFUND_TOO_SMALL") => {
                return Err(quote_changed("after.refund_changed", refund_least));
            }
            // The form was submitted again after its seat reservation ended, so the request differs from the first one
            // with this idempotency key. Show the outcome of the first.
            Err(refusal) if refusal.is("KEY_REUSED") => return Ok(Response::redirect(&return_url)),
            result => result?,
        };
        let Some(payment) = payment else {
            return self.complete(cx);
        };
        if payment.state() != api::PaymentState::Awaiting {
            return Ok(Response::redirect(&return_url));
        }
        let url = sandbox::payment_url(cx, link.event_id, &payment, &return_url);
        if url.is_empty() {
            return Err(cx.invalid("after.unsupported"));
        }
        let open = OpenPayment { link, page: page_hash(cx), url };
        let cookie = cx.seal_until("open deal", &open, payment.pay_until_ms);
        cx.set_cookie(COOKIE, &cookie, Some(COOKIE_LIFETIME));
        Ok(Response::redirect(&open.url))
    }

    fn complete(&self, cx: &Context) -> Reply {
        let done = if self.old.is_some() { "exchanged" } else { "paid" };
        cx.redirect(format!("{}?done={done}", self.link.path(cx)))
    }
}

impl OpenPayment {
    fn read(cx: &Context) -> Option<OpenPayment> {
        cx.unseal("open deal", cx.cookie(COOKIE)?).ok()
    }
}

fn page_hash(cx: &Context) -> [u8; 32] {
    let without_language = cx.path().splitn(3, '/').nth(2).unwrap_or_default();
    cx.keyed_hash("deal page", &[without_language.as_bytes()])
}

/// Returns the payment methods. Neither an exchange nor a resale can wait for a bank transfer.
fn providers(sale: &Sale) -> Vec<api::ProviderOffer> {
    let mut providers = sale.offer.providers.clone();
    providers.retain(|provider| provider.name != checkout::BANK_TRANSFER);
    providers
}

/// Renders a link to a payment that this browser already started on this page, so that the buyer does not pay twice.
pub(crate) async fn resume_card(cx: &Context) -> Option<Markup> {
    let open = OpenPayment::read(cx).filter(|open| open.page == page_hash(cx))?;
    let (hint, url, label) = match open.link.payment(cx).await.ok()?.state() {
        api::PaymentState::Awaiting => (cx.t("checkout.paying_hint"), open.url, cx.t("checkout.resume")),
        api::PaymentState::Paid => (cx.t("after.paid"), cx.url(open.link.path(cx)), cx.t("after.view")),
        _ => return None,
    };
    Some(html! { div.card { p { (hint) } a.button.primary.wide id="resume" href=(url) { (label) } } })
}

pub fn fields(cx: &Context, sale: &Sale, due: i64, refund: i64) -> Markup {
    let providers = &providers(sale);
    html! {
        input type="hidden" name="due" value=(due);
        input type="hidden" name="refund" value=(refund);
        @if due > 0 && providers.len() > 1 {
            fieldset.choices {
                legend { (cx.t("checkout.payment")) }
                (checkout::provider_choices(cx, providers, cx.value("provider")))
            }
        } @else if let Some(only) = providers.first() {
            input type="hidden" name="provider" value=(only.name);
        }
    }
}

/// The page to which the provider sends the buyer.
pub async fn outcome(cx: Context) -> Reply {
    use api::PaymentState::{Awaiting, Closing, Processing};
    let purchase: Purchase = cx.unseal("deal", cx.param("token"))?;
    let (link, event_id) = (purchase.link, purchase.link.event_id);
    // Read the payment first, so that the next call finds any order that the payment has placed.
    let payment = match link.payment(&cx).await {
        Err(refusal) if refusal.is("UNKNOWN_PAYMENT") => api::Payment::default(),
        result => result?,
    };
    let request = api::GetOrderRequest { event_id, order_id: link.id(), name_seats: false };
    match cx.call(request).await {
        Ok(_) => return purchase.complete(&cx),
        Err(refusal) if refusal.is("UNKNOWN_ORDER") => {}
        Err(refusal) => return Err(refusal.into()),
    }
    let sale = offer::load(&cx, event_id).await?;
    let refund = payment.refund_due + payment.refunded;
    let is_open = refund == 0 && matches!(payment.state(), Awaiting | Processing | Closing);
    if purchase.is_reserved && !is_open {
        reservation::release(&cx, link).await;
    }
    let title = if is_open {
        cx.t("checkout.checking")
    } else if purchase.old.is_some() {
        cx.t("after.exchange.not_completed")
    } else {
        cx.t("after.not_completed")
    };
    let (back, label) = match purchase.old {
        Some(old) => (old.path(&cx), cx.t("after.back")),
        None => (format!("/e/{event_id}/resale"), cx.t("after.offers.all")),
    };
    let body = html! {
        h1 data-wait=[is_open.then_some("paying")] { (title) }
        (ui::event_header(&cx, &sale.event))
        div.card {
            @if is_open {
                p { (cx.t("checkout.checking_hint")) }
                @if let Some(open) = OpenPayment::read(&cx).filter(|open| open.link == link) {
                    a.button.wide href=(open.url) { (cx.t("checkout.not_paid_yet")) }
                }
            } @else {
                @if refund > 0 {
                    p { (cx.tf("after.too_late", &[("amount", &sale.money(&cx, refund))])) }
                } @else if payment.unmatched > 0 {
                    p { (cx.tf("checkout.unmatched", &[("amount", &sale.money(&cx, payment.unmatched))])) }
                } @else if !payment.refusal.is_empty() {
                    p { (cx.t("after.refused")) }
                } @else {
                    p { (cx.t("after.not_paid")) }
                }
                @if purchase.old.is_some() { p { (cx.t("after.exchange.unchanged")) } }
            }
            a.button.wide.primary[!is_open] id="back" href=(cx.url(back)) { (label) }
        }
    };
    let page = Page::new(&cx, title).event(event_id).narrow();
    let page = if is_open {
        page.script("checkout.js").head(html! { noscript { meta http-equiv="refresh" content="3"; } })
    } else {
        page
    };
    page.show(body).await
}
