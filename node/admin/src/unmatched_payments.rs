//! Money that payment providers have taken for events that there are not (`cluster::map::Stray`).

use std::collections::BTreeMap;

use actors::payment_worker::{Providers as _, Terms};
use cluster::map::{MapRejection, Stray, StrayId};
use cluster::node::MapFailure;
use domain::command::{Command, PaymentReference};
use domain::ids::{OrderId, SaleId};
use domain::price::Word;
use domain::rejection::Rejection;
use domain::sale::Due;
use domain::{ChargeName, Money};
use onsale_api::operation::{Answer, Refusal};
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses;
use onsale_api::text::id_text;
use payments::PaymentId;
use proto::log::v1::PutStray;
use proto::log::v1::map_change::Change;

use crate::Admin;
use crate::payments::{LEVEL, ROWS_MAX};
use crate::refusals::map_failed;

impl Admin {
    /// Keeps what a provider has said of a payment for an event that this node does not know.
    pub(crate) async fn keep_strays(
        &self,
        payment: PaymentId,
        commands: &[Command<'_>],
    ) -> Result<(), Problem> {
        self.must_have_reached(LEVEL)?;
        for stray in strays(payment, commands) {
            let put = self.parts.cluster.change_map(Change::PutStray(stray));
            match put.await {
                Ok(_) => {}
                Err(MapFailure::Rejected(MapRejection::SaleExists)) => {
                    let why = "this node does not know the event yet. Try again shortly";
                    return Err(Problem::new(Reason::NotReady, why));
                }
                Err(failure) => {
                    return Err(match map_failed(failure) {
                        Refusal::Problem(problem) => problem,
                        Refusal::Elsewhere { .. } => Problem::unknown_outcome(),
                    });
                }
            }
        }
        Ok(())
    }

    /// Lists such money: of one event, or of all.
    pub fn strays(&self, event_id: Option<u64>) -> responses::Payments {
        let map = self.parts.cluster.map();
        let is_meant = |id: &&StrayId| event_id.is_none_or(|event_id| id.sale_id == event_id);
        let mut orders: BTreeMap<(u64, u128), Vec<(&StrayId, &Stray)>> = BTreeMap::new();
        for (id, stray) in map.strays.iter().filter(|(id, _)| is_meant(id)) {
            let charges = orders.entry((id.sale_id, id.order)).or_default();
            charges.push((id, stray));
        }
        let unmatched = u32::try_from(orders.len()).unwrap_or(u32::MAX);
        responses::Payments {
            open: 0,
            owing: 0,
            unmatched,
            payments: (orders.into_iter().take(ROWS_MAX))
                .map(|((event_id, order), charges)| row(event_id, order, &charges))
                .collect(),
        }
    }

    /// Has its provider send such money back.
    pub(crate) async fn refund_stray(
        &self,
        event_id: u64,
        order: u128,
        reference: PaymentReference,
    ) -> Answer<responses::Applied> {
        let map = self.parts.cluster.map();
        let is_meant = |id: &StrayId| {
            (id.sale_id, id.order) == (event_id, order)
                && id.charge.as_bytes() == reference.as_bytes()
        };
        let Some((id, stray)) = map.strays.iter().find(|(id, _)| is_meant(id)) else {
            return Err(match map.strays.keys().any(|id| id.sale_id == event_id) {
                true => Problem::rejected(Rejection::UnknownPayment).into(),
                false => Problem::unknown_event(event_id).into(),
            });
        };
        let terms = Terms {
            money: Money::new(&stray.currency, stray.amount),
            ..Terms::default()
        };
        let refund = Due::Refund {
            order: OrderId(order),
            provider: Word::new(&id.provider).unwrap_or_default(),
            reference,
            number: u16::try_from(stray.failed_refunds).unwrap_or(u16::MAX),
            money: terms.money,
            is_part: false,
            parts: 0,
        };
        let told = self.outside.settle(SaleId(event_id), &refund, terms).await;
        let Some(told) = told.filter(|told| !told.is_empty()) else {
            let why = format!(
                "the payment provider {:?} did not respond or refused the request. Try \
                 again later",
                id.provider
            );
            return Err(Problem::new(Reason::NodeUnreachable, why).into());
        };
        let payment = PaymentId {
            event: event_id,
            order,
        };
        self.keep_strays(payment, &told).await?;
        Ok(responses::Applied {
            event_id,
            revision: 0,
            log_index: 0,
            idempotency_key: String::new(),
            seats: 0,
            places: Vec::new(),
            warnings: Vec::new(),
        })
    }
}

/// Reads how each charge stands off what a sale would have recorded.
fn strays(payment: PaymentId, commands: &[Command<'_>]) -> Vec<PutStray> {
    let mut strays: Vec<PutStray> = Vec::new();
    for command in commands {
        match command {
            Command::RecordCharge { charge, money, .. } => {
                let ChargeName {
                    provider,
                    reference,
                } = charge.as_ref();
                strays.push(PutStray {
                    sale_id: payment.event,
                    order_id: payment.order.to_be_bytes().to_vec().into(),
                    provider: provider.as_str().to_owned(),
                    charge: String::from_utf8_lossy(reference.as_bytes()).into_owned(),
                    currency: money.currency().trim_matches('\0').to_owned(),
                    amount: money.amount,
                    failed_refunds: 0,
                    is_refunded: false,
                });
            }
            // They stand behind their charge, in the sequence in which they were made.
            Command::RecordRefund {
                number, is_done, ..
            } => {
                if let Some(stray) = strays.last_mut() {
                    stray.is_refunded = *is_done;
                    stray.failed_refunds = u32::from(*number) + u32::from(!is_done);
                }
            }
            // No money, nothing to keep.
            _ => {}
        }
    }
    strays
}

fn row(event_id: u64, order: u128, charges: &[(&StrayId, &Stray)]) -> responses::Payment {
    let (provider, currency) = charges
        .first()
        .map_or((String::new(), String::new()), |(id, stray)| {
            (id.provider.clone(), stray.currency.clone())
        });
    responses::Payment {
        event_id: Some(event_id),
        order_id: id_text(order),
        state: "unknown".to_owned(),
        provider,
        amount: 0,
        currency,
        is_open: false,
        charges: (charges.iter())
            .map(|(id, stray)| responses::Charge {
                charge: id.charge.clone(),
                amount: stray.amount,
                currency: stray.currency.clone(),
                state: "unmatched".to_owned(),
                failed_refunds: u16::try_from(stray.failed_refunds).unwrap_or(u16::MAX),
            })
            .collect(),
    }
}
