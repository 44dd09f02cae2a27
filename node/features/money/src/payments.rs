//! Records what payment providers report about payments, and lists the payments that need attention.

use std::sync::Arc;

use futures::future::BoxFuture;
use onsale_actors::codec::answer::Answer as Outcome;
use onsale_actors::codec::record;
use onsale_admin::commands::{NO_CHANNEL, OPERATOR, to_result, too_long};
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operations::money::payments::{ListPayments, ListUnmatchedPayments, RefundUnmatchedPayment};
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses;
use onsale_core::ids::{IdempotencyKey, OrderId, SaleId};
use onsale_core::payment_reference::PaymentReference;
use onsale_core::rejection::Rejection;
use onsale_domain::command::{Command, Request};
use onsale_engine::providers::{Provider, WebhookError};
use onsale_payments::PaymentId;
use onsale_payments::sandbox::{DisputeState, PaymentStatus};
use onsale_payments::signature::standard::Headers;

use crate::MoneyAdmin;

/// Providers' updates need no idempotency key, because repeating one changes nothing.
const NO_KEY: IdempotencyKey = IdempotencyKey::NONE;

pub(crate) fn routes(routes: &mut Routes<'_, MoneyAdmin>) {
    routes.add(MoneyAdmin::list_unmatched_payments);
    routes.add(MoneyAdmin::list_payments);
    routes.add(MoneyAdmin::refund_unmatched_payment);
}

impl MoneyAdmin {
    async fn list_unmatched_payments(&self, _: &Call, _: ListUnmatchedPayments) -> Answer<responses::Payments> {
        Ok(self.unmatched_payments(None))
    }

    async fn refund_unmatched_payment(
        &self,
        call: &Call,
        RefundUnmatchedPayment { event_id, order_id: order, body }: RefundUnmatchedPayment,
    ) -> Answer<responses::Applied> {
        self.refund_charge(event_id, call.key, order.0, body.into_reference()?).await
    }

    /// Verifies the signature of a sandbox provider's webhook, and parses it.
    pub fn verify_webhook(
        &self,
        name: &str,
        headers: Headers<'_>,
        body: &[u8],
    ) -> Result<(Arc<Provider>, PaymentStatus), Problem> {
        let Some(provider) = self.node.providers().get(name).filter(|_| !name.is_empty()) else {
            self.node.providers().note_misaddressed_webhook(name);
            return Err(Problem::new(Reason::UnknownPath, format!("there is no payment provider {name:?}")));
        };
        let status = provider.verify(headers, body, self.node.now_ms()).map_err(|error| {
            provider.note_rejected_webhook(&error);
            let reason = match error {
                WebhookError::Signature(_) => Reason::Unauthenticated,
                WebhookError::Unreadable | WebhookError::NotOurs(_) => Reason::BadRequest,
            };
            Problem::new(reason, error.to_string())
        })?;
        provider.note_accepted_webhook();
        Ok((provider, status))
    }

    /// Records the state of a payment as its provider reports it, after checking the amounts of its refunds.
    pub fn record_status<'a>(
        &'a self,
        provider: &'a Provider,
        mut status: PaymentStatus,
    ) -> BoxFuture<'a, Result<(), Problem>> {
        Box::pin(async move {
            if let Ok(id) = status.payment.parse()
                && !self.may_report(provider, id).await?
            {
                return Ok(());
            }
            if status.charges.iter().any(|it| it.unknown_status.is_some()) {
                Box::pin(self.note_unknown_statuses(provider, &status)).await;
            }
            if status.charges.iter().any(|it| !it.refunds.is_empty())
                && let Ok(id) = status.payment.parse()
            {
                let local = self.local_payment(id).await;
                // Without a local record of the payment, the check drops the reported refunds, and the payment worker polls
                // them later. It does not poll after a lost dispute, so skip the check then, or a refund would be paid
                // twice.
                let mut disputes = status.charges.iter().flat_map(|it| it.dispute);
                let has_lost_dispute = disputes.any(|it| it.state == DisputeState::Lost);
                if local.is_some() || !has_lost_dispute {
                    provider.check_refunds(&mut status, local.as_ref());
                }
            }
            let result = self.node.providers().commands(provider, &status);
            let (payment, commands) = result.map_err(|error| Problem::bad_request(error.to_string()))?;
            if commands.is_empty() {
                return Ok(());
            }
            self.record_updates(payment, commands).await
        })
    }

    /// Records a provider's updates in the sale. Money for an unknown event is stored in the cluster map instead.
    pub(crate) async fn record_updates(
        &self,
        payment: PaymentId,
        commands: Vec<Command<'static>>,
    ) -> Result<(), Problem> {
        // `try-provider` pays for event 0, and refunds the money itself.
        if payment.event == 0 {
            return Ok(());
        }
        let event_id = SaleId(payment.event);
        if !self.has_event(event_id) {
            return Box::pin(self.store_unmatched(payment, &commands)).await;
        }
        for command in commands {
            let result = self.send_update(event_id, command).await.and_then(|outcome| match outcome {
                // For an unknown payment, a retry would change nothing.
                Outcome::Done { .. } | Outcome::Rejected { rejection: Rejection::UnknownPayment, .. } => Ok(()),
                failed => to_result(event_id, NO_KEY, failed).map(drop),
            });
            result
                .inspect_err(|problem| tracing::warn!(%payment, %problem, "a payment update could not be recorded"))?;
        }
        Ok(())
    }

    pub(crate) async fn send_update(&self, event_id: SaleId, command: Command<'static>) -> Result<Outcome, Problem> {
        self.node.require_level(command.kind().about().level)?;
        let request = Request { partner: OPERATOR, channel: NO_CHANNEL, key: NO_KEY, hash: 0, command };
        let mut encoded = Vec::with_capacity(256);
        record::encode(&request, &mut encoded).map_err(|_| too_long())?;
        Ok(self.payment_updates.execute(event_id, encoded.into()).await)
    }

    /// Lists unfinished payments: unmatched money first, then pending refunds, then awaited payments.
    async fn list_payments(&self, _: &Call, ListPayments { event_id }: ListPayments) -> Answer<responses::Payments> {
        if !self.has_event(event_id) {
            let payments = self.unmatched_payments(Some(event_id));
            if payments.unmatched > 0 {
                return Ok(payments);
            }
        }
        self.node.read(&self.node.leading_replica(event_id)?, |sale, _| crate::payment_list::list(sale)).await
    }

    /// Refunds a charge that matches no order.
    pub(crate) async fn refund_charge(
        &self,
        event_id: SaleId,
        key: IdempotencyKey,
        order: u128,
        reference: PaymentReference,
    ) -> Answer<responses::Applied> {
        if !self.has_event(event_id) {
            return self.refund_unmatched(event_id, order, reference).await;
        }
        self.node.command(event_id, key, Command::RefundCharge { order: OrderId(order), reference }).await
    }

    pub fn has_event(&self, event_id: SaleId) -> bool {
        self.node.map().sales.contains_key(&event_id.0)
    }
}
