//! Records and refunds payments for unknown events, such as events that were deleted or lost in a restore.
//!
//! No sale can hold these unmatched charges, so the cluster map stores them.

use std::collections::BTreeMap;

use onsale_actors::payment_worker::{PaymentLookup, Providers as _};
use onsale_admin::refusals::map_change_failed;
use onsale_api::call::{Answer, Refusal};
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses::{Applied, Charge, Payment, Payments};
use onsale_api::text::id_text;
use onsale_cluster::node::MapFailure;
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::orders::{ChargeName, Money};
use onsale_core::payment_reference::PaymentReference;
use onsale_core::price::ShortString;
use onsale_core::rejection::Rejection;
use onsale_domain::command::{Command, Service};
use onsale_domain::orders::PaymentTask;
use onsale_log::v1::PutStray;
use onsale_log::v1::map_change::Change;
use onsale_map::{MapRejection, UnmatchedId, UnmatchedPayment};
use onsale_payments::PaymentId;

use crate::MoneyAdmin;
use crate::payment_list::ROWS_MAX;

impl MoneyAdmin {
    /// Stores a provider's updates about a payment for an unknown event.
    pub(crate) async fn store_unmatched(&self, payment: PaymentId, commands: &[Command<'_>]) -> Result<(), Problem> {
        for entry in map_entries(payment, commands) {
            match self.node.parts.cluster.change_map(Change::PutStray(entry)).await {
                Ok(_) => {}
                Err(MapFailure::Rejected(MapRejection::SaleExists)) => {
                    let reason = "this node does not know the event yet. Try again shortly";
                    return Err(Problem::new(Reason::NotReady, reason));
                }
                Err(failure) => {
                    return Err(match map_change_failed(failure) {
                        Refusal::Problem(problem) => problem,
                        Refusal::Elsewhere { .. } => Problem::unknown_outcome(),
                    });
                }
            }
        }
        Ok(())
    }

    pub fn unmatched_payments(&self, event_id: Option<SaleId>) -> Payments {
        let map = self.node.map();
        let mut orders = BTreeMap::<_, Vec<(&UnmatchedId, &UnmatchedPayment)>>::new();
        for (id, entry) in map.unmatched_payments.iter().filter(|(id, _)| event_id.is_none_or(|it| it.0 == id.sale_id))
        {
            orders.entry((SaleId(id.sale_id), id.order)).or_default().push((id, entry));
        }
        let unmatched = u32::try_from(orders.len()).unwrap_or(u32::MAX);
        let rows = orders.into_iter().take(ROWS_MAX).map(|((event_id, order), charges)| row(event_id, order, &charges));
        Payments { open: 0, owing: 0, stopped: 0, refused: Vec::new(), unmatched, payments: rows.collect() }
    }

    /// Asks the provider to refund an unmatched charge.
    pub(crate) async fn refund_unmatched(
        &self,
        event_id: SaleId,
        order: u128,
        reference: PaymentReference,
    ) -> Answer<Applied> {
        let map = self.node.map();
        let matches = |id: &UnmatchedId| {
            (id.sale_id, id.order) == (event_id.0, order) && id.charge.as_bytes() == reference.as_bytes()
        };
        let Some((id, entry)) = map.unmatched_payments.iter().find(|(id, _)| matches(id)) else {
            return Err(if map.unmatched_payments.keys().any(|id| id.sale_id == event_id.0) {
                Problem::rejected(Rejection::UnknownPayment).into()
            } else {
                Problem::unknown_event(event_id).into()
            });
        };
        let terms = PaymentLookup { money: Money::new(&entry.currency, entry.amount), ..PaymentLookup::default() };
        let refund = PaymentTask::Refund {
            order: OrderId(order),
            provider: ShortString::new(&id.provider).unwrap_or_default(),
            reference,
            // Refund attempts are numbered from 0, so the count of failures is the number of the next attempt.
            number: u16::try_from(entry.failed_refunds).unwrap_or(u16::MAX),
            money: terms.money,
            is_part: false,
            parts: 0,
        };
        let updates = self.node.provider_client.settle(event_id, &refund, terms).await;
        let Some(updates) = updates.filter(|updates| !updates.is_empty()) else {
            let reason = format!(
                "the payment provider {:?} did not respond or refused the request. Try again later",
                id.provider
            );
            return Err(Problem::new(Reason::NodeUnreachable, reason).into());
        };
        if let [Command::Service(refusal)] = &updates[..]
            && let Service::StopRefund { reason, request_id, .. } | Service::DelayRefund { reason, request_id, .. } =
                &**refusal
        {
            let detail = format!(
                "the payment provider {:?} refused the refund: {reason} (request ID {request_id:?}). Remove the cause, or \
                 pay it another way and record that",
                id.provider
            );
            return Err(Problem::new(Reason::NodeUnreachable, detail).into());
        }
        self.update_unmatched(event_id, order, &updates).await
    }

    /// Records that staff have refunded an unmatched charge in full.
    pub(crate) async fn mark_unmatched_refunded(
        &self,
        event_id: SaleId,
        order: u128,
        charge: Option<&str>,
        amount: Option<i64>,
    ) -> Answer<Applied> {
        let map = self.node.map();
        let candidates = Vec::from_iter(map.unmatched_payments.iter().filter(|(id, entry)| {
            (id.sale_id, id.order) == (event_id.0, order)
                && charge.is_none_or(|charge| id.charge == charge.trim())
                && amount.is_none_or(|amount| amount == entry.amount)
        }));
        let ambiguous = || {
            Problem::bad_request(
                "a payment for an unknown event is recorded in full. Name its charge, and omit the amount",
            )
        };
        let [(id, entry)] = candidates[..] else { return Err(ambiguous().into()) };
        let charge = Box::new(ChargeName {
            provider: ShortString::new(&id.provider).unwrap_or_default(),
            reference: PaymentReference::new(id.charge.as_bytes()).ok_or_else(ambiguous)?,
        });
        let money = Money::new(&entry.currency, entry.amount);
        let number = u16::try_from(entry.failed_refunds).unwrap_or(u16::MAX);
        // Imitate a provider's report of a completed refund. `map_entries` needs the charge before its refund.
        let updates = [
            Command::RecordCharge { order: OrderId(order), charge: charge.clone(), money, is_open: false },
            Command::RecordRefund { order: OrderId(order), charge, number, is_done: true },
        ];
        self.update_unmatched(event_id, order, &updates).await
    }

    async fn update_unmatched(&self, event_id: SaleId, order: u128, updates: &[Command<'_>]) -> Answer<Applied> {
        self.store_unmatched(PaymentId { event: event_id.0, order }, updates).await?;
        // No sale applied a command, so there is no revision or log index to report.
        Ok(Applied {
            event_id: event_id.0,
            revision: 0,
            log_index: 0,
            idempotency_key: String::new(),
            seats: 0,
            places: Vec::new(),
            warnings: Vec::new(),
        })
    }
}

/// Derives the state of each charge from the commands that a sale would have applied.
fn map_entries(payment: PaymentId, commands: &[Command<'_>]) -> Vec<PutStray> {
    let mut entries: Vec<PutStray> = Vec::new();
    // The sum of the current charge's refunds that were made outside Onsale. Several may add up to the full amount.
    let mut refunded = 0_i64;
    for command in commands {
        match command {
            Command::RecordCharge { charge, money, .. } => {
                refunded = 0;
                entries.push(PutStray {
                    sale_id: payment.event,
                    order_id: payment.order.to_be_bytes().to_vec().into(),
                    provider: charge.provider.as_str().to_owned(),
                    charge: String::from_utf8_lossy(charge.reference.as_bytes()).into_owned(),
                    currency: money.currency().trim_matches('\0').to_owned(),
                    amount: money.amount,
                    failed_refunds: 0,
                    is_refunded: false,
                });
            }
            // Refunds follow their charge, in the order in which they were made.
            Command::RecordRefund { number, is_done, .. } => {
                if let Some(entry) = entries.last_mut() {
                    entry.is_refunded = *is_done;
                    // Attempts are numbered from 0, and all earlier ones have failed.
                    entry.failed_refunds = u32::from(*number) + u32::from(!is_done);
                }
            }
            Command::Service(service) => {
                if let Service::RecordOutsideRefund { refund, .. } = &**service
                    && let Some(entry) = entries.last_mut().filter(|_| !refund.has_failed)
                {
                    refunded = refunded.saturating_add(refund.amount);
                    entry.is_refunded |= refunded >= entry.amount;
                }
            }
            // Other commands move no money.
            _ => {}
        }
    }
    entries
}

fn row(event_id: SaleId, order: u128, charges: &[(&UnmatchedId, &UnmatchedPayment)]) -> Payment {
    let first = charges.first().map(|(id, entry)| (id.provider.clone(), entry.currency.clone()));
    let (provider, currency) = first.unwrap_or_default();
    let charges = charges.iter().map(|(id, entry)| Charge {
        charge: id.charge.clone(),
        amount: entry.amount,
        currency: entry.currency.clone(),
        state: "unmatched".to_owned(),
        failed_refunds: u16::try_from(entry.failed_refunds).unwrap_or(u16::MAX),
        provider: id.provider.clone(),
        ..Charge::default()
    });
    Payment {
        event_id: Some(event_id.0),
        order_id: id_text(order),
        state: "unknown".to_owned(),
        provider,
        amount: 0,
        currency,
        is_open: false,
        refusal: String::new(),
        charges: charges.collect(),
    }
}
