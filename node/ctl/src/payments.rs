//! `onsale ctl payments …`: money that came through payment providers and is not at rest.

use anyhow::Context as _;
use onsale_api::responses;
use serde_json::json;

use super::args::Payments;
use super::{Shown, tables};
use crate::client::Client;

pub fn run(client: &Client, verb: Payments) -> anyhow::Result<Shown> {
    match verb {
        Payments::List { event } => {
            let path = match event {
                Some(event) => format!("/v1/events/{event}/payments"),
                None => "/v1/payments".to_owned(),
            };
            let payments: responses::Payments = client.get(&path)?;
            Shown::new(&payments, tables::payments::payments(&payments))
        }
        Payments::Show { event, order } => {
            let payment: responses::Payment =
                client.get(&format!("/v1/events/{event}/payments/{order}"))?;
            Shown::new(
                &payment,
                tables::payments::charges(std::slice::from_ref(&payment)),
            )
        }
        Payments::RetryRefund {
            event,
            order: Some(order),
            charge,
            ..
        } => Shown::new(
            &retry(client, event, &order, charge.as_deref())?,
            "the provider will be asked for the refund again".into(),
        ),
        Payments::RetryRefund {
            event, order: None, ..
        } => retry_all(client, event),
        Payments::RecordRefund {
            event,
            order,
            method,
            amount,
            reference,
            charge,
            force,
        } => {
            let path = format!("/v1/events/{event}/payments/{order}");
            let amount = amount
                .map(|typed| minor_units(&client.get(&path)?, charge.as_deref(), &typed))
                .transpose()?;
            let body = json!({
                "charge": charge, "amount": amount, "method": method.to_lowercase(),
                "reference": reference.unwrap_or_default(), "force": force,
            });
            let applied: responses::Applied =
                client.post(&format!("{path}/record-refund"), &body)?;
            Shown::new(&applied, "the refund is recorded".into())
        }
        Payments::Refund {
            event,
            order,
            charge,
        } => {
            let path = format!("/v1/events/{event}/payments/{order}/refund");
            let applied: responses::Applied = client.post(&path, &json!({ "charge": charge }))?;
            Shown::new(&applied, format!("requested a refund of {charge}"))
        }
    }
}

fn retry(
    client: &Client,
    event: u64,
    order: &str,
    charge: Option<&str>,
) -> anyhow::Result<responses::Applied> {
    client.post(
        &format!("/v1/events/{event}/payments/{order}/retry-refund"),
        &json!({ "charge": charge }),
    )
}

fn retry_all(client: &Client, event: u64) -> anyhow::Result<Shown> {
    let list: responses::Payments = client.get(&format!("/v1/events/{event}/payments"))?;
    let mut retried = std::collections::BTreeSet::new();
    for payment in &list.payments {
        let is_meant = |it: &&responses::Charge| {
            !it.stopped_refunds.is_empty() && it.provider != domain::Payment::BANK_TRANSFER
        };
        for charge in payment.charges.iter().filter(is_meant) {
            retry(client, event, &payment.order_id, Some(&charge.charge))?;
            retried.insert(&payment.order_id);
        }
    }
    Ok(Shown::done(&format!(
        "orders with a stopped refund: {}; tried again: {}",
        list.stopped,
        retried.len()
    )))
}

/// Reads an amount in the currency of a charge.
fn minor_units(
    payment: &responses::Payment,
    charge: Option<&str>,
    typed: &str,
) -> anyhow::Result<i64> {
    let meant = payment
        .charges
        .iter()
        .find(|it| charge.is_none_or(|name| it.charge == name.trim()));
    let meant = meant.context("the order has no such charge. See `onsale ctl payments show`")?;
    let currency = prices::Currency::of(&meant.currency)
        .context("the charge's currency is unknown. Omit --amount")?;
    prices::amount(typed, &currency).map_err(|why| anyhow::anyhow!("--amount: {why}"))
}
