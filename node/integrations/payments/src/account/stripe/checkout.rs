//! The parameters of a Checkout Session.

use super::{Stripe, chargeable, to_stripe};
use crate::account::{Failure, PaymentTerms, Purchase};

pub type Fields = Vec<(String, String)>;

const EXCLUDED: &str = "excluded_payment_method_types";
const DESCRIPTOR: &str = "payment_intent_data[statement_descriptor_suffix]";
/// Debits, transfers and vouchers, whose result takes days.
const SLOW_METHODS: &str = "acss_debit au_becs_debit bacs_debit boleto customer_balance konbini multibanco \
    nz_bank_account oxxo sepa_debit sofort us_bank_account";
const LOCALES: &str = "bg cs da de el en en-GB es es-419 et fi fil fr fr-CA hr hu id it ja ko lt lv ms mt nb nl pl pt \
    pt-BR ro ru sk sl sv th tr vi zh zh-HK zh-TW";
const NAME_BYTES_MAX: usize = 250;

pub fn fields(stripe: &Stripe, terms: &PaymentTerms, purchase: &Purchase, fee: i64) -> Result<Fields, Failure> {
    let (payment, return_url) = (terms.id.to_string(), (stripe.context.return_url)(terms));
    let amount = chargeable(terms.amount, &terms.currency)?.to_string();
    let currency = terms.currency.to_ascii_lowercase();
    let name = purchase.summary(&stripe.context.title, NAME_BYTES_MAX);
    let mut fields = Fields::new();
    let mut add = |name: &str, value: &str| fields.push((name.to_owned(), value.to_owned()));
    add("mode", "payment");
    add("client_reference_id", &payment);
    add("metadata[order]", &payment);
    add("success_url", &return_url);
    add("cancel_url", &return_url);
    // One line, because the amount includes fees, discounts and vouchers.
    add("line_items[0][quantity]", "1");
    add("line_items[0][price_data][currency]", &currency);
    add("line_items[0][price_data][unit_amount]", &amount);
    add("line_items[0][price_data][product_data][name]", &name);
    add("payment_intent_data[metadata][order]", &payment);
    if !purchase.event.is_empty() {
        add("payment_intent_data[description]", &name);
    }
    if let Some(text) = purchase.statement_text() {
        add(DESCRIPTOR, &text);
    }
    if let Some(email) = purchase.valid_email() {
        add("customer_email", email);
    }
    if let Some(locale) = purchase.locale(LOCALES) {
        add("locale", locale);
    }
    if purchase.is_instant_only {
        for (at, method) in SLOW_METHODS.split(' ').enumerate() {
            add(&format!("{EXCLUDED}[{at}]"), method);
        }
    }
    if fee > 0 {
        let fee = to_stripe(fee, &terms.currency)?.to_string();
        add("payment_intent_data[application_fee_amount]", &fee);
    }
    Ok(fields)
}

/// Removes a parameter that Stripe has rejected, and returns whether the payment can do without it.
pub(crate) fn omit(fields: &mut Fields, rejected: &str) -> bool {
    let optional = [EXCLUDED, "statement_descriptor", "customer_email", "locale"];
    let Some(part) = optional.into_iter().find(|part| rejected.contains(part)) else {
        return false;
    };
    let before = fields.len();
    fields.retain(|(name, _)| !name.contains(part));
    let is_changed = fields.len() < before;
    // Slow methods can no longer be excluded, so offer only cards.
    if is_changed && part == EXCLUDED {
        fields.push(("payment_method_types[0]".into(), "card".into()));
    }
    is_changed
}
