//! Money that payment providers have taken for events that there are not (`cluster::map::Stray`).

use std::collections::BTreeMap;

use actors::payment_worker::{Providers as _, Terms};
use cluster::map::{MapRejection, Stray, StrayId};
use cluster::node::MapFailure;
use domain::command::{Command, PaymentReference, Service};
use domain::ids::{OrderId, SaleId};
use domain::price::Word;
use domain::rejection::Rejection;
use domain::sale::Due;
use domain::{ChargeName, Feature, Money};
use onsale_api::operation::{Answer, Refusal};
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses;
use onsale_api::text::id_text;
use payments::PaymentId;
use proto::log::v1::PutStray;
use proto::log::v1::map_change::Change;

use crate::Admin;
use crate::money::payment_list::ROWS_MAX;
use crate::refusals::map_failed;

impl Admin {
    /// Keeps what a provider has said of a payment for an event that this node does not know.
    pub(crate) async fn keep_strays(
        &self,
        payment: PaymentId,
        commands: &[Command<'_>],
    ) -> Result<(), Problem> {
        self.require_feature(Feature::Payments)?;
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
            stopped: 0,
            refused: Vec::new(),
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
        if let [Command::Service(refusal)] = &told[..]
            && let Service::StopRefund {
                reason, request_id, ..
            }
            | Service::DelayRefund {
                reason, request_id, ..
            } = &**refusal
        {
            let why = format!(
                "the payment provider {:?} refused the refund: {reason} (request ID {request_id:?}). Remove the cause, or \
                 pay it another way and record that",
                id.provider
            );
            return Err(Problem::new(Reason::NodeUnreachable, why).into());
        }
        self.update_strays(event_id, order, &told).await
    }

    /// Records that staff have paid all of such a charge back.
    pub async fn close_stray(
        &self,
        event_id: u64,
        order: u128,
        charge: Option<&str>,
        amount: Option<i64>,
    ) -> Answer<responses::Applied> {
        let map = self.parts.cluster.map();
        let meant = Vec::from_iter(map.strays.iter().filter(|(id, stray)| {
            (id.sale_id, id.order) == (event_id, order)
                && charge.is_none_or(|charge| id.charge == charge.trim())
                && amount.is_none_or(|amount| amount == stray.amount)
        }));
        let unclear = || {
            Problem::bad_request(
                "a payment for an unknown event is recorded in full. Name its charge, and omit the amount",
            )
        };
        let [(id, stray)] = meant[..] else {
            return Err(unclear().into());
        };
        let charge = Box::new(ChargeName {
            provider: Word::new(&id.provider).unwrap_or_default(),
            reference: PaymentReference::new(id.charge.as_bytes()).ok_or_else(unclear)?,
        });
        let money = Money::new(&stray.currency, stray.amount);
        let number = u16::try_from(stray.failed_refunds).unwrap_or(u16::MAX);
        let told = [
            Command::RecordCharge {
                order: OrderId(order),
                charge: charge.clone(),
                money,
                is_open: false,
            },
            Command::RecordRefund {
                order: OrderId(order),
                charge,
                number,
                is_done: true,
            },
        ];
        self.update_strays(event_id, order, &told).await
    }

    async fn update_strays(
        &self,
        event_id: u64,
        order: u128,
        told: &[Command<'_>],
    ) -> Answer<responses::Applied> {
        self.keep_strays(
            PaymentId {
                event: event_id,
                order,
            },
            told,
        )
        .await?;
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
    let mut outside = 0_i64;
    for command in commands {
        match command {
            Command::RecordCharge { charge, money, .. } => {
                let ChargeName {
                    provider,
                    reference,
                } = charge.as_ref();
                outside = 0;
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
            Command::Service(service) => {
                if let Service::RecordOutsideRefund { refund, .. } = &**service
                    && let Some(stray) = strays.last_mut().filter(|_| !refund.has_failed)
                {
                    outside = outside.saturating_add(refund.amount);
                    stray.is_refunded |= outside >= stray.amount;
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
        refusal: String::new(),
        charges: (charges.iter())
            .map(|(id, stray)| responses::Charge {
                charge: id.charge.clone(),
                amount: stray.amount,
                currency: stray.currency.clone(),
                state: "unmatched".to_owned(),
                failed_refunds: u16::try_from(stray.failed_refunds).unwrap_or(u16::MAX),
                provider: id.provider.clone(),
                ..responses::Charge::default()
            })
            .collect(),
    }
}
