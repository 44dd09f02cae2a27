//! `onsale ctl payments`: lists and resolves pending payments, pending refunds and unmatched funds.

use anyhow::Context as _;
use onsale_api::responses;
use serde_json::json;

use super::args::Payments;
use super::{Output, tables};
use crate::client::Client;

pub fn run(client: &Client, verb: Payments) -> anyhow::Result<Output> {
    match verb {
        Payments::List { event } => {
            let path = match event {
                Some(event) => format!("/v1/events/{event}/payments"),
                None => "/v1/payments".to_owned(),
            };
            let payments: responses::Payments = client.get(&path)?;
            Output::new(&payments, tables::payments::payments(&payments))
        }
        Payments::Show { event, order } => {
            let payment: responses::Payment = client.get(&format!("/v1/events/{event}/payments/{order}"))?;
            let table = tables::payments::charges(std::slice::from_ref(&payment));
            Output::new(&payment, table)
        }
        Payments::RetryRefund { event, order: Some(order), charge, .. } => Output::new(
            &retry(client, event, &order, charge.as_deref())?,
            "the provider will be asked for the refund again".into(),
        ),
        Payments::RetryRefund { event, order: None, .. } => retry_all(client, event),
        Payments::RecordRefund { event, order, method, amount, reference, charge, force } => {
            let path = format!("/v1/events/{event}/payments/{order}");
            let amount = amount.map(|text| minor_units(&client.get(&path)?, charge.as_deref(), &text)).transpose()?;
            let body = json!({
                "charge": charge, "amount": amount, "method": method.to_lowercase(),
                "reference": reference.unwrap_or_default(), "force": force,
            });
            let applied: responses::Applied = client.post(&format!("{path}/record-refund"), &body)?;
            Output::new(&applied, "the refund is recorded".into())
        }
        Payments::Refund { event, order, charge } => {
            let path = format!("/v1/events/{event}/payments/{order}/refund");
            let applied: responses::Applied = client.post(&path, &json!({ "charge": charge }))?;
            Output::new(&applied, format!("requested a refund of {charge}"))
        }
    }
}

fn retry(client: &Client, event: u64, order: &str, charge: Option<&str>) -> anyhow::Result<responses::Applied> {
    let path = format!("/v1/events/{event}/payments/{order}/retry-refund");
    client.post(&path, &json!({ "charge": charge }))
}

fn retry_all(client: &Client, event: u64) -> anyhow::Result<Output> {
    let list: responses::Payments = client.get(&format!("/v1/events/{event}/payments"))?;
    let mut retried = std::collections::BTreeSet::new();
    for payment in &list.payments {
        // A bank transfer has no provider to ask again. Its refund must be made by hand.
        let needs_retry = |it: &&responses::Charge| {
            !it.stopped_refunds.is_empty() && it.provider != onsale_domain::Payment::BANK_TRANSFER
        };
        for charge in payment.charges.iter().filter(needs_retry) {
            retry(client, event, &payment.order_id, Some(&charge.charge))?;
            retried.insert(&payment.order_id);
        }
    }
    Ok(Output::done(&format!("orders with a stopped refund: {}; tried again: {}", list.stopped, retried.len())))
}

/// Reads an amount in the currency of a charge.
fn minor_units(payment: &responses::Payment, charge: Option<&str>, text: &str) -> anyhow::Result<i64> {
    let mut charges = payment.charges.iter();
    let charge = charges.find(|it| charge.is_none_or(|name| it.charge == name.trim()));
    let charge = charge.context("the order has no such charge. See `onsale ctl payments show`")?;
    let currency = onsale_prices::Currency::from_code(&charge.currency)
        .context("the charge's currency is unknown. Omit --amount")?;
    onsale_prices::amount(text, &currency).map_err(|error| anyhow::anyhow!("--amount: {error}"))
}
