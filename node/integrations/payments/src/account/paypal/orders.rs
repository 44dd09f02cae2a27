//! Creates, finds and captures the one PayPal order of a payment.

use serde_json::{Value, json};

use super::{Paypal, issue, link, read, reason_of, to_theirs};
use crate::PaymentId;
use crate::account::known::Known;
use crate::account::text::{id, items, missing, word};
use crate::account::wire::Request;
use crate::account::{Failure, Purchase, Terms, refused, unpaid};
use crate::sandbox::Standing;

pub const PATH: &str = "/v2/checkout/orders";
const DESCRIPTION_BYTES_MAX: usize = 127;
const LOCALES: &str = "en-US en-GB en-AU cs-CZ da-DK de-DE el-GR es-ES fi-FI fr-FR fr-CA he-IL hu-HU id-ID it-IT ja-JP \
    ko-KR nl-NL no-NO pl-PL pt-PT pt-BR ru-RU sk-SK sv-SE th-TH zh-CN zh-HK zh-TW";

#[derive(Default)]
pub struct Orders {
    pub ids: Known,
    /// The page to which the last capture has sent the buyer back, or an empty text.
    pub pages: Known,
}

impl Paypal {
    /// Returns the payment's order as it is now, and creates it if there is none. The inner error is the reason why there
    /// is none and will be none.
    pub(super) fn order(
        &self,
        terms: &Terms,
        purchase: &Purchase,
    ) -> Result<Result<Value, String>, Failure> {
        let name = match self.orders.ids.get(terms.id) {
            Some(name) => name,
            None => match self.create(terms, purchase) {
                Err(Failure::Refused(why)) => return Ok(Err(why)),
                name => name?,
            },
        };
        self.orders.ids.put(terms.id, &name);
        let order = self.find(&format!("{PATH}/{name}"))?;
        Ok(order.ok_or_else(|| "the order has expired at PayPal".to_owned()))
    }

    fn create(&self, terms: &Terms, purchase: &Purchase) -> Result<String, Failure> {
        let back = (self.shop.back)(terms);
        let mut wallet = json!({ "experience_context": {
            "return_url": back,
            "cancel_url": back,
            "user_action": "PAY_NOW",
            "shipping_preference": "NO_SHIPPING",
            "payment_method_preference": "IMMEDIATE_PAYMENT_REQUIRED",
        }});
        if let Some(locale) = purchase.locale(LOCALES) {
            wallet["experience_context"]["locale"] = locale.into();
        }
        if let Some(email) = purchase.valid_email() {
            wallet["email_address"] = email.into();
        }
        let body = json!({
            "intent": "CAPTURE",
            "purchase_units": [self.unit(terms, purchase)?],
            "payment_source": { "paypal": wallet },
        });
        let answer = self.post(PATH, &format!("order-{}", terms.id), &body)?;
        // A duplicate means that an order exists, which may be paid.
        let is_final =
            matches!(answer.status, 400 | 422) && !issue(&answer).starts_with("DUPLICATE");
        if is_final {
            return Err(Failure::Refused(reason_of(&answer)));
        }
        Ok(id(&read(answer).map_err(Failure::undecided)?["id"])?.to_owned())
    }

    fn unit(&self, terms: &Terms, purchase: &Purchase) -> Result<Value, Failure> {
        let mut unit = json!({
            "custom_id": terms.id.to_string(),
            // PayPal captures an invoice once, whatever becomes of request IDs.
            "invoice_id": terms.id.to_string(),
            "description": purchase.summary(&self.shop.title, DESCRIPTION_BYTES_MAX),
            "amount": to_theirs(terms.amount, &terms.currency)?,
        });
        if let Some(text) = purchase.statement_text() {
            unit["soft_descriptor"] = text.into();
        }
        Ok(unit)
    }

    /// Adds the description to an order that polling has created before the buyer came.
    pub(super) fn describe(
        &self,
        order: &Value,
        terms: &Terms,
        purchase: &Purchase,
    ) -> Result<(), Failure> {
        if purchase.event.is_empty() || order["purchase_units"][0]["description"] != self.shop.title
        {
            return Ok(());
        }
        let url = format!("{}{PATH}/{}", self.api, id(&order["id"])?);
        let path = "/purchase_units/@reference_id=='default'";
        let patch =
            json!([{ "op": "replace", "path": path, "value": self.unit(terms, purchase)? }]);
        // The buyer can pay whatever the response is.
        let _ = self.send(|| Request {
            method: "PATCH",
            ..Request::json(url.clone(), &patch)
        });
        Ok(())
    }

    /// Takes the money of an approved order.
    pub(super) fn capture(&self, payment: PaymentId, order: &Value) -> Result<Standing, Failure> {
        let path = format!("{PATH}/{}", id(&order["id"])?);
        let answer = self.post(
            &format!("{path}/capture"),
            &format!("capture-{payment}"),
            &json!({}),
        )?;
        if answer.status != 422 {
            return self.standing(payment, &read(answer)?);
        }
        // Another node may have captured it.
        let order = self.get(&path)?;
        if order["status"] == "COMPLETED" {
            return self.standing(payment, &order);
        }
        let error = answer.message.json();
        match (issue(&answer).as_str(), page(&error).or(page(&order))) {
            (
                "PAYER_ACTION_REQUIRED"
                | "REDIRECT_PAYER_FOR_ALTERNATE_FUNDING"
                | "ORDER_NOT_APPROVED",
                Some(page),
            ) => {
                self.orders.pages.put(payment, page);
                Ok(unpaid(payment, true))
            }
            (
                "ORDER_ALREADY_CAPTURED"
                | "ORDER_COMPLETION_IN_PROGRESS"
                | "PREVIOUS_REQUEST_IN_PROGRESS",
                _,
            ) => Err(Failure::Unknown(reason_of(&answer))),
            // Every other issue is final, including those that PayPal adds later.
            _ => Ok(refused(payment, reason_of(&answer))),
        }
    }

    pub(super) fn standing(&self, payment: PaymentId, order: &Value) -> Result<Standing, Failure> {
        let captures = items(&order["purchase_units"][0]["payments"]["captures"]);
        let read = captures.iter().map(|it| super::captured(payment, it));
        let read = read.collect::<Result<Vec<_>, _>>()?.into_iter();
        // An order has at most one capture that is not declined.
        let best = read.max_by_key(|it| (it.charges.len(), it.is_processing));
        match (best, word(&order["status"])) {
            (Some(mut standing), status) if status == "COMPLETED" || standing.refusal.is_none() => {
                for charge in &mut standing.charges {
                    self.add_refunds(charge, order)?;
                }
                Ok(standing)
            }
            (_, "COMPLETED") => Err(missing("the capture of a completed order")),
            (_, status) => Ok(unpaid(payment, status != "VOIDED")),
        }
    }
}

/// Returns the buyer's page that an order or an error links to.
pub fn page(object: &Value) -> Option<&str> {
    ["payer-action", "redirect", "approve"]
        .into_iter()
        .find_map(|relation| link(object, relation))
}
