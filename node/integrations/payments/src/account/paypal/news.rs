//! PayPal's callbacks. Their signature covers only a CRC-32 of the body, so a callback names what to read and proves nothing
//! else.

use serde_json::Value;

use super::{Paypal, captured, link, lock, returns};
use crate::account::text::{id, missing, plain, word};
use crate::account::wire::{Message, Request};
use crate::account::{Failure, Heard};
use crate::sandbox::Standing;
use crate::signature::paypal::{Headers, check};
use crate::signature::{Fault, is_rsa_key};

const CERTIFICATES_MAX: usize = 16;

pub fn hear(paypal: &Paypal, news: &Message) -> Result<Heard, Failure> {
    let headers = Headers {
        id: news.header("paypal-transmission-id"),
        time: news.header("paypal-transmission-time"),
        signature: news.header("paypal-transmission-sig"),
    };
    let pem = certificate(paypal, news.header("paypal-cert-url"))?;
    check(&pem, headers, &paypal.webhook_id, &news.body)?;
    let event = news.json();
    let resource = &event["resource"];
    let found = match word(&event["resource_type"]) {
        "checkout-order" if event["event_type"] == "CHECKOUT.ORDER.APPROVED" => {
            let payment = word(&resource["purchase_units"][0]["custom_id"]).parse();
            return Ok(payment.map_or(Heard::Nothing, Heard::Approved));
        }
        "capture" => standing(
            paypal,
            &paypal.get(&format!("/v2/payments/captures/{}", id(&resource["id"])?))?,
        )?,
        "refund" => refund(
            paypal,
            resource,
            event["event_type"] == "PAYMENT.CAPTURE.REVERSED",
        )?,
        "dispute" => dispute(paypal, id(&resource["dispute_id"])?)?,
        _ => None,
    };
    Ok(found.map_or(Heard::Nothing, Heard::Stands))
}

/// Returns the certificate that a callback names. Only its name is taken from the header: it is always fetched from the
/// configured API, so a forger cannot choose the host.
fn certificate(paypal: &Paypal, url: &str) -> Result<String, Failure> {
    let (_, name) = url
        .rsplit_once("/v1/notifications/certs/")
        .ok_or(Fault::Unreadable)?;
    let name = plain(name).map_err(|_| Fault::Unreadable)?;
    if let Some(known) = lock(&paypal.certificates).get(name) {
        return Ok(known.clone());
    }
    let url = format!("{}/v1/notifications/certs/{name}", paypal.api);
    let answer = paypal.shop.wire.send(&Request::get(url))?;
    match answer.status {
        200 => {}
        400 | 404 => return Err(Fault::Key.into()),
        _ => return Err(answer.failure("")),
    }
    // Its issuers follow it.
    let chain = String::from_utf8_lossy(&answer.message.body);
    let first = chain.split("-----END").next().filter(|pem| is_rsa_key(pem));
    let first = first.ok_or_else(|| missing("the certificate"))?;
    let mut known = lock(&paypal.certificates);
    if known.len() >= CERTIFICATES_MAX {
        known.pop_first();
    }
    known.insert(name.to_owned(), first.to_owned());
    Ok(first.to_owned())
}

/// Reads a capture. It is `null` for a transaction of another PayPal product.
fn capture(paypal: &Paypal, name: &str) -> Result<Value, Failure> {
    let Ok(name) = plain(name) else {
        return Ok(Value::Null);
    };
    Ok(paypal
        .find(&format!("/v2/payments/captures/{name}"))?
        .unwrap_or_default())
}

/// Returns `None` if a capture is not for one of our payments, or paid another merchant.
fn standing(paypal: &Paypal, capture: &Value) -> Result<Option<Standing>, Failure> {
    let payee = capture["payee"]["merchant_id"].as_str();
    match word(&capture["custom_id"]).parse() {
        Ok(payment) if payee.is_none_or(|payee| payee == paypal.merchant_id) => {
            captured(payment, capture).map(Some)
        }
        _ => Ok(None),
    }
}

fn refund(
    paypal: &Paypal,
    resource: &Value,
    is_reversal: bool,
) -> Result<Option<Standing>, Failure> {
    let read = paypal.find(&format!("/v2/payments/refunds/{}", id(&resource["id"])?))?;
    let found = read.as_ref().unwrap_or(resource);
    let of = link(found, "up").and_then(|url| url.rsplit('/').next());
    let capture = capture(paypal, of.unwrap_or(""))?;
    let mut standing = standing(paypal, &capture)?;
    for charge in standing.iter_mut().flat_map(|it| &mut it.charges) {
        // The refunds API need not know a reversal. Then the capture must confirm that money has gone back.
        if read.is_none() && (!is_reversal || capture["status"] == "COMPLETED") {
            return Err(missing("the refund"));
        }
        paypal.add_refund(charge, found, is_reversal)?;
    }
    Ok(standing)
}

fn dispute(paypal: &Paypal, name: &str) -> Result<Option<Standing>, Failure> {
    let found = paypal.get(&format!("{}/{name}", returns::DISPUTES))?;
    let of = word(&found["disputed_transactions"][0]["seller_transaction_id"]);
    let mut capture = capture(paypal, of)?;
    // PayPal shows a capture as pending while it holds the disputed money.
    if capture["status"] == "PENDING"
        && matches!(
            word(&capture["status_details"]["reason"]),
            "BUYER_COMPLAINT" | "CHARGEBACK"
        )
    {
        capture["status"] = "COMPLETED".into();
    }
    let mut standing = standing(paypal, &capture)?;
    for charge in standing.iter_mut().flat_map(|it| &mut it.charges) {
        charge.dispute = Some(returns::dispute(&found)?);
    }
    Ok(standing)
}
