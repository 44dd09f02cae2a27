//! Creates, finds and captures the one PayPal order of a payment.

use serde_json::{Value, json};

use super::{Paypal, error_code, error_reason, link, parse, to_paypal};
use crate::PaymentId;
use crate::account::cache::Cache;
use crate::account::probe::trial_payment;
use crate::account::text::{id, items, missing, string};
use crate::account::wire::Request;
use crate::account::{Failure, PaymentTerms, Purchase, awaiting, refused, unpaid};
use crate::sandbox::PaymentStatus;

pub const PATH: &str = "/v2/checkout/orders";
const DESCRIPTION_BYTES_MAX: usize = 127;
const LOCALES: &str = "en-US en-GB en-AU cs-CZ da-DK de-DE el-GR es-ES fi-FI fr-FR fr-CA he-IL hu-HU id-ID it-IT ja-JP \
    ko-KR nl-NL no-NO pl-PL pt-PT pt-BR ru-RU sk-SK sv-SE th-TH zh-CN zh-HK zh-TW";

#[derive(Default)]
pub struct Orders {
    pub ids: Cache,
    /// The page to which the last capture attempt redirected the buyer, or an empty string.
    pub pages: Cache,
}

impl Paypal {
    /// Fetches the payment's order, and creates it if necessary. The inner error is a permanent refusal.
    pub(super) fn order(&self, terms: &PaymentTerms, purchase: &Purchase) -> Result<Result<Value, String>, Failure> {
        let order_id = match self.orders.ids.get(terms.id) {
            Some(order_id) => order_id,
            None => match self.create(terms, purchase) {
                Err(Failure::Refused(reason)) => return Ok(Err(reason)),
                order_id => order_id?,
            },
        };
        self.orders.ids.put(terms.id, &order_id);
        let order = self.find(&format!("{PATH}/{order_id}"))?;
        Ok(order.ok_or_else(|| "the order has expired at PayPal".to_owned()))
    }

    /// Creates an order that nobody is asked to pay, and returns its payee's merchant ID, which may be empty.
    pub(super) fn look_up_payee(&self) -> Result<String, Failure> {
        let terms = trial_payment(self.context.transport.now_s(), "USD");
        let order_id = self.create(&terms, &Purchase::default())?;
        let order = self.get(&format!("{PATH}/{order_id}"))?;
        self.note_mode(&order);
        Ok(string(&order["purchase_units"][0]["payee"]["merchant_id"]).to_owned())
    }

    /// Returns whether a merchant is ours. Anyone who knows the client ID can make an order that pays another.
    pub(super) fn is_own_merchant(&self, merchant: &str) -> Result<bool, Failure> {
        if merchant.eq_ignore_ascii_case(&self.merchant_id) {
            return Ok(true);
        }
        if self.payee.get().is_none() {
            let _ = self.payee.set(self.look_up_payee()?);
        }
        Ok(self.payee.get().is_some_and(|payee| payee == merchant))
    }

    fn create(&self, terms: &PaymentTerms, purchase: &Purchase) -> Result<String, Failure> {
        let return_url = (self.context.return_url)(terms);
        let mut wallet = json!({ "experience_context": {
            "return_url": return_url,
            "cancel_url": return_url,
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
            "purchase_units": [self.purchase_unit(terms, purchase)?],
            "payment_source": { "paypal": wallet },
        });
        let response = self.post(PATH, &format!("order-{}", terms.id), &body)?;
        // A duplicate means that an order exists, which may be paid.
        let is_final = matches!(response.status, 400 | 422) && !error_code(&response).starts_with("DUPLICATE");
        if is_final {
            return Err(Failure::Refused(error_reason(&response)));
        }
        Ok(id(&parse(response).map_err(Failure::inconclusive)?["id"])?.to_owned())
    }

    fn purchase_unit(&self, terms: &PaymentTerms, purchase: &Purchase) -> Result<Value, Failure> {
        let mut unit = json!({
            "custom_id": terms.id.to_string(),
            // PayPal captures an invoice only once, even after its request ID has expired.
            "invoice_id": terms.id.to_string(),
            "description": purchase.summary(&self.context.title, DESCRIPTION_BYTES_MAX),
            "amount": to_paypal(terms.amount, &terms.currency)?,
        });
        if let Some(text) = purchase.statement_text() {
            unit["soft_descriptor"] = text.into();
        }
        Ok(unit)
    }

    /// Adds the description to an order that polling created before the buyer arrived.
    pub(super) fn describe(&self, order: &Value, terms: &PaymentTerms, purchase: &Purchase) -> Result<(), Failure> {
        // Such an order has the account's generic title as its description.
        if purchase.event.is_empty() || order["purchase_units"][0]["description"] != self.context.title {
            return Ok(());
        }
        let url = format!("{}{PATH}/{}", self.api, id(&order["id"])?);
        let path = "/purchase_units/@reference_id=='default'";
        let patch = json!([{ "op": "replace", "path": path, "value": self.purchase_unit(terms, purchase)? }]);
        // The buyer can pay whatever the response is.
        let _ = self.send(|| Request { method: "PATCH", ..Request::json(url.clone(), &patch) });
        Ok(())
    }

    pub(super) fn capture(&self, payment: PaymentId, order: &Value) -> Result<PaymentStatus, Failure> {
        let path = format!("{PATH}/{}", id(&order["id"])?);
        let response = self.post(&format!("{path}/capture"), &format!("capture-{payment}"), &json!({}))?;
        if response.status != 422 {
            return self.order_status(payment, &parse(response)?);
        }
        // Another node may have captured it.
        let order = self.get(&path)?;
        if order["status"] == "COMPLETED" {
            return self.order_status(payment, &order);
        }
        let error = response.message.json();
        let buyer_page = page(&error).or(page(&order));
        match (error_code(&response).as_str(), buyer_page) {
            ("PAYER_ACTION_REQUIRED" | "REDIRECT_PAYER_FOR_ALTERNATE_FUNDING" | "ORDER_NOT_APPROVED", Some(page)) => {
                self.orders.pages.put(payment, page);
                Ok(awaiting(payment))
            }
            ("ORDER_ALREADY_CAPTURED" | "ORDER_COMPLETION_IN_PROGRESS" | "PREVIOUS_REQUEST_IN_PROGRESS", _) => {
                Err(Failure::Unknown(error_reason(&response)))
            }
            // Every other issue is final, including those that PayPal adds later.
            _ => Ok(refused(payment, error_reason(&response))),
        }
    }

    pub(super) fn order_status(&self, payment: PaymentId, order: &Value) -> Result<PaymentStatus, Failure> {
        let captures = items(&order["purchase_units"][0]["payments"]["captures"]);
        let statuses = captures.iter().map(|it| super::capture_status(payment, it));
        let statuses = statuses.collect::<Result<Vec<_>, _>>()?.into_iter();
        // An order has at most one capture that is not declined.
        let best = statuses.max_by_key(|it| (it.charges.len(), it.is_processing));
        match (best, string(&order["status"])) {
            // A declined capture is final only in a completed order. Otherwise the order's own status decides.
            (Some(mut best), status) if status == "COMPLETED" || best.refusal.is_none() => {
                for charge in &mut best.charges {
                    self.add_refunds(charge, order)?;
                }
                Ok(best)
            }
            (_, "COMPLETED") => Err(missing("the capture of a completed order")),
            (_, status) => Ok(unpaid(payment, status != "VOIDED")),
        }
    }
}

/// Returns the buyer's page that an order or an error links to.
pub fn page(object: &Value) -> Option<&str> {
    ["payer-action", "redirect", "approve"].into_iter().find_map(|relation| link(object, relation))
}
