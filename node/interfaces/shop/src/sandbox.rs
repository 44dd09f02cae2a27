//! The payment page of the built-in sandbox, which the engine allows only for events in test mode.

use serde::{Deserialize, Serialize};

use crate::prelude::*;

pub const PROVIDER: &str = "onsale-test";
const PURPOSE: &str = "sandbox";

#[derive(Serialize, Deserialize)]
struct Link {
    event_id: u64,
    order_id: Vec<u8>,
    return_url: String,
}

pub fn routes(routes: &mut Routes) {
    routes.get("/sandbox/{token}", show);
    routes.post("/sandbox/{token}", finish);
}

/// Returns the page on which a payment is made, at any provider.
pub(crate) fn payment_url(cx: &Context, event_id: u64, payment: &api::Payment, return_url: &str) -> String {
    if payment.provider != PROVIDER {
        return payment.url.clone();
    }
    let link = Link { event_id, order_id: payment.order_id.to_vec(), return_url: return_url.to_owned() };
    cx.url(format!("/sandbox/{}", cx.seal(PURPOSE, &link)))
}

async fn show(cx: Context) -> Reply {
    let Link { event_id, order_id, return_url } = cx.unseal(PURPOSE, cx.param("token"))?;
    let request = api::GetPaymentRequest { event_id, order_id: order_id.into() };
    let payment = match cx.call(request).await {
        Err(refusal) if refusal.is_unavailable() => return Err(refusal.into()),
        response => response.ok().and_then(|response| response.payment),
    };
    let Some(payment) = payment.filter(|payment| payment.state() == api::PaymentState::Awaiting) else {
        return Ok(Response::redirect(&return_url));
    };
    let sale = crate::offer::load(&cx, event_id).await?;
    let total = cx.money(payment.amount, &payment.currency, sale.offer.decimals);
    let buttons = html! {
        button.button.primary.wide name="choice" value="pay" { (cx.tf("sandbox.pay", &[("total", &total)])) }
        button.button.quiet.wide name="choice" value="abandon" { (cx.t("sandbox.abandon")) }
    };
    let body = html! {
        p.center { b { (cx.title(&sale.event)) } }
        section.card.center {
            h1 { (cx.t("sandbox.name")) }
            p.figure { (total) }
            p.muted { (cx.t("sandbox.about")) }
            (cx.form(cx.path(), buttons))
        }
    };
    Page::new(&cx, cx.t("sandbox.name")).event(event_id).narrow().step(Progress::Checkout).show(body).await
}

async fn finish(cx: Context) -> Reply {
    let Link { event_id, order_id, return_url } = cx.unseal(PURPOSE, cx.param("token"))?;
    let abandon = cx.value("choice") != "pay";
    let request = api::FinishTestPaymentRequest { event_id, order_id: order_id.into(), abandon };
    match cx.call(request).await {
        Err(refusal) if !refusal.is("UNKNOWN_PAYMENT") => Err(refusal.into()),
        _ => Ok(Response::redirect(&return_url)),
    }
}
