//! `onsale ctl payments …`: money that came through payment providers and is not at rest.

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
