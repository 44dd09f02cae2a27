//! Handles PayPal's webhooks. Their signature covers only a CRC-32 of the body, so the body is used only to decide
//! which object to fetch from the API.

use onsale_units::lock;
use serde_json::Value;

use super::{Paypal, capture_status, link, refunds};
use crate::PaymentId;
use crate::account::text::{id, missing, safe_id, string};
use crate::account::wire::{Message, Request};
use crate::account::{Failure, WebhookEvent};
use crate::sandbox::{DisputeState, PaymentStatus};
use crate::signature::paypal::{Headers, check};
use crate::signature::{VerifyError, is_rsa_key};

const CERTIFICATES_MAX: usize = 16;

pub fn handle(paypal: &Paypal, webhook: &Message) -> Result<WebhookEvent, Failure> {
    let headers = Headers {
        id: webhook.header("paypal-transmission-id"),
        time: webhook.header("paypal-transmission-time"),
        signature: webhook.header("paypal-transmission-sig"),
    };
    let pem = certificate(paypal, webhook.header("paypal-cert-url"))?;
    check(&pem, headers, &paypal.webhook_id, &webhook.body)?;
    let event = webhook.json();
    let resource = &event["resource"];
    let status = match string(&event["resource_type"]) {
        "checkout-order" if event["event_type"] == "CHECKOUT.ORDER.APPROVED" => {
            let payment = string(&resource["purchase_units"][0]["custom_id"]).parse();
            return Ok(payment.map_or(WebhookEvent::Nothing, WebhookEvent::Approved));
        }
        "capture" => {
            let capture = fetch_capture(paypal, id(&resource["id"])?)?;
            // The API does not know the captures of other PayPal products. One of ours may appear later.
            if capture.is_null() && string(&resource["custom_id"]).parse::<PaymentId>().is_ok() {
                return Err(missing("the capture"));
            }
            payment_status(paypal, &capture)?
        }
        "refund" => handle_refund(paypal, &event)?,
        "dispute" => handle_dispute(paypal, id(&resource["dispute_id"])?)?,
        _ => None,
    };
    Ok(status.map_or(WebhookEvent::Nothing, WebhookEvent::Status))
}

/// Returns the certificate that a callback names. Only its name is taken from the header: it is always fetched from the
/// configured API, so a forger cannot choose the host.
fn certificate(paypal: &Paypal, url: &str) -> Result<String, Failure> {
    let (_, name) = url.rsplit_once("/v1/notifications/certs/").ok_or(VerifyError::Unreadable)?;
    let name = safe_id(name).map_err(|_| VerifyError::Unreadable)?;
    if let Some(cached) = lock(&paypal.certificates).get(name) {
        return Ok(cached.clone());
    }
    let url = format!("{}/v1/notifications/certs/{name}", paypal.api);
    let response = paypal.context.transport.send(&Request::get(url))?;
    match response.status {
        200 => {}
        400 | 404 => return Err(VerifyError::Key.into()),
        _ => return Err(response.failure("")),
    }
    // The signing certificate comes first, followed by its issuers.
    let chain = String::from_utf8_lossy(&response.message.body);
    let first = chain.split("-----END").next().filter(|pem| is_rsa_key(pem));
    let first = first.ok_or_else(|| missing("the certificate"))?;
    let mut cache = lock(&paypal.certificates);
    if cache.len() >= CERTIFICATES_MAX {
        cache.pop_first();
    }
    cache.insert(name.to_owned(), first.to_owned());
    Ok(first.to_owned())
}

/// Reads a capture. It is `null` for a transaction of another PayPal product.
fn fetch_capture(paypal: &Paypal, name: &str) -> Result<Value, Failure> {
    let Ok(name) = safe_id(name) else {
        return Ok(Value::Null);
    };
    Ok(paypal.find(&format!("/v2/payments/captures/{name}"))?.unwrap_or_default())
}

/// Returns `None` if a capture is not for one of our payments, or paid another merchant.
fn payment_status(paypal: &Paypal, capture: &Value) -> Result<Option<PaymentStatus>, Failure> {
    let payee = capture["payee"]["merchant_id"].as_str();
    match string(&capture["custom_id"]).parse() {
        Ok(payment) if payee.map_or(Ok(true), |it| paypal.is_own_merchant(it))? => {
            capture_status(payment, capture).map(Some)
        }
        _ => Ok(None),
    }
}

fn handle_refund(paypal: &Paypal, event: &Value) -> Result<Option<PaymentStatus>, Failure> {
    let resource = &event["resource"];
    let is_reversal = event["event_type"] == "PAYMENT.CAPTURE.REVERSED";
    let fetched = paypal.find(&format!("/v2/payments/refunds/{}", id(&resource["id"])?))?;
    let refund = fetched.as_ref().unwrap_or(resource);
    let capture_id = link(refund, "up").and_then(|url| url.rsplit('/').next());
    let capture = fetch_capture(paypal, capture_id.unwrap_or(""))?;
    let mut status = payment_status(paypal, &capture)?;
    for charge in status.iter_mut().flat_map(|it| &mut it.charges) {
        // The refunds API may not know a reversal. The webhook's copy is then trusted only if the capture is no longer
        // `COMPLETED`.
        let is_intact = capture["status"] == "COMPLETED";
        paypal.add_refund(charge, refund, is_reversal, &event["create_time"])?;
        let is_won = charge.dispute.is_some_and(|it| it.state == DisputeState::Won);
        if is_reversal && is_won && is_intact {
            // The merchant has all the money, whatever the timestamps suggest.
            charge.outside.clear();
        } else if fetched.is_none() && (!is_reversal || is_intact) {
            return Err(missing("the refund"));
        }
    }
    Ok(status)
}

fn handle_dispute(paypal: &Paypal, name: &str) -> Result<Option<PaymentStatus>, Failure> {
    let dispute = paypal.get(&format!("{}/{name}", refunds::DISPUTES))?;
    let capture_id = string(&dispute["disputed_transactions"][0]["seller_transaction_id"]);
    let mut status = disputed_status(paypal, capture_id)?;
    for charge in status.iter_mut().flat_map(|it| &mut it.charges) {
        refunds::add_dispute(charge, &dispute)?;
    }
    Ok(status)
}

/// Reads the payment of a capture that may be disputed.
pub(super) fn disputed_status(paypal: &Paypal, capture_id: &str) -> Result<Option<PaymentStatus>, Failure> {
    let mut capture = fetch_capture(paypal, capture_id)?;
    // PayPal shows a capture as pending while it holds the disputed money.
    let reason = string(&capture["status_details"]["reason"]);
    if capture["status"] == "PENDING" && matches!(reason, "BUYER_COMPLAINT" | "CHARGEBACK") {
        capture["status"] = "COMPLETED".into();
    }
    payment_status(paypal, &capture)
}
