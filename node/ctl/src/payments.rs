//! `onsale ctl payments`: lists and resolves pending payments, pending refunds and unmatched funds.

use anyhow::{Context as _, Result};
use onsale_api::requests::RefundCharge;
use onsale_api::responses;
use onsale_core::ids::SaleId;

use crate::args::Payments;
use crate::client::{Client, parameter};
use crate::{Output, api, tables};

pub fn run(client: &Client, verb: Payments) -> Result<Output> {
    match verb {
        Payments::List { event } => {
            let payments = match event {
                Some(event_id) => client.send(&api::ListPayments { event_id })?,
                None => client.send(&api::ListUnmatchedPayments {})?,
            };
            Output::new(&payments, tables::payments::payments(&payments))
        }
        Payments::Show { event, order } => {
            let payment =
                client.send(&api::GetPayment { event_id: event, order_id: parameter("order_id", &order)? })?;
            Output::new(&payment, tables::payments::charges(std::slice::from_ref(&payment)))
        }
        Payments::RetryRefund { event, order: Some(order), charge, .. } => Output::new(
            &retry(client, event, &order, charge.as_deref())?,
            "the provider will be asked for the refund again".into(),
        ),
        Payments::RetryRefund { event, order: None, .. } => retry_all(client, event),
        Payments::RecordRefund { event, order, method, amount, reference, charge, force } => {
            let order_id = parameter("order_id", &order)?;
            let payment = || client.send(&api::GetPayment { event_id: event, order_id });
            let amount = amount.map(|text| minor_units(&payment()?, charge.as_deref(), &text)).transpose()?;
            let method = serde_json::from_value(method.to_lowercase().into())?;
            let body = api::ManualRefund { charge, amount, method, reference: reference.unwrap_or_default(), force };
            let applied = client.send(&api::RecordManualRefund { event_id: event, order_id, body })?;
            Output::new(&applied, "the refund is recorded".into())
        }
        Payments::Refund { event, order, charge } => {
            let body = RefundCharge { charge: charge.clone() };
            let applied = client.send(&api::RefundUnmatchedPayment {
                event_id: event,
                order_id: parameter("order_id", &order)?,
                body,
            })?;
            Output::new(&applied, format!("requested a refund of {charge}"))
        }
    }
}

fn retry(client: &Client, event: SaleId, order: &str, charge: Option<&str>) -> Result<responses::Applied> {
    let body = api::RetryRefund { charge: charge.map(str::to_owned) };
    client.send(&api::RetryStoppedRefund { event_id: event, order_id: parameter("order_id", order)?, body })
}

fn retry_all(client: &Client, event: SaleId) -> Result<Output> {
    let list = client.send(&api::ListPayments { event_id: event })?;
    let mut retried = std::collections::BTreeSet::new();
    for payment in &list.payments {
        // A bank transfer has no provider to ask again. Its refund must be made by hand.
        let needs_retry = |it: &&responses::Charge| {
            !it.stopped_refunds.is_empty() && it.provider != onsale_core::orders::Payment::BANK_TRANSFER
        };
        for charge in payment.charges.iter().filter(needs_retry) {
            retry(client, event, &payment.order_id, Some(&charge.charge))?;
            retried.insert(&payment.order_id);
        }
    }
    Ok(Output::done(&format!("orders with a stopped refund: {}; tried again: {}", list.stopped, retried.len())))
}

/// Reads an amount in the currency of a charge.
fn minor_units(payment: &responses::Payment, charge: Option<&str>, text: &str) -> Result<i64> {
    let charge = payment.charges.iter().find(|it| charge.is_none_or(|name| it.charge == name.trim()));
    let charge = charge.context("the order has no such charge. See `onsale ctl payments show`")?;
    let currency = onsale_prices::Currency::from_code(&charge.currency)
        .context("the charge's currency is unknown. Omit --amount")?;
    onsale_prices::amount(text, &currency).map_err(|error| anyhow::anyhow!("--amount: {error}"))
}
