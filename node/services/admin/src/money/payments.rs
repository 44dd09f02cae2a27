//! Money that came through payment providers: their news on its way into the log, and what somebody has to look at.

use std::sync::Arc;

use actors::codec::answer::Answer as Decided;
use actors::codec::record;
use domain::Feature;
use domain::command::{Command, PaymentReference, Request};
use domain::ids::{IdempotencyKey, OrderId, SaleId};
use domain::rejection::Rejection;
use onsale_api::operation::Answer;
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses;
use onsale_engine::providers::{NotTaken, Provider};
use payments::PaymentId;
use payments::sandbox::{DisputeState, Standing};
use payments::signature::standard::Headers;

use crate::Admin;
use crate::commands::{NO_CHANNEL, OPERATOR, carried, too_long};

const LOG_TARGET: &str = "onsale::serve::admin::payments";

/// What providers send has no key: told again, it changes nothing.
const NO_KEY: IdempotencyKey = IdempotencyKey(0);

impl Admin {
    /// Reads news, if they are signed by the provider that they are said to be from.
    pub fn read_news(
        &self,
        provider: &str,
        headers: Headers<'_>,
        body: &[u8],
    ) -> Result<(Arc<Provider>, Standing), Problem> {
        let known = self
            .outside
            .providers
            .get(provider)
            .filter(|_| !provider.is_empty());
        let known = known.ok_or_else(|| {
            Problem::new(
                Reason::UnknownPath,
                format!("there is no payment provider {provider:?}"),
            )
        })?;
        let standing = known.verify(headers, body, self.now_ms()).map_err(|why| {
            known.note_rejected_webhook(&why);
            let reason = match why {
                NotTaken::Signature(_) => Reason::Unauthenticated,
                NotTaken::Unreadable | NotTaken::NotOurs(_) => Reason::BadRequest,
            };
            Problem::new(reason, why.to_string())
        })?;
        known.note_accepted_webhook();
        Ok((known, standing))
    }

    /// Records the state of a payment as its provider reports it, after checking the amounts of its refunds.
    pub async fn record_standing(
        &self,
        provider: &Provider,
        mut standing: Standing,
    ) -> Result<(), Problem> {
        if let Ok(id) = standing.payment.parse()
            && !self.may_report(provider, id).await?
        {
            return Ok(());
        }
        if standing.charges.iter().any(|it| !it.refunds.is_empty())
            && let Ok(id) = standing.payment.parse()
        {
            let ours = self.local_payment(id).await;
            // The cashier never asks about a refund that a lost dispute has replaced. Dropping it would pay it twice.
            let mut disputes = standing.charges.iter().flat_map(|it| it.dispute);
            let is_last_word = disputes.any(|it| it.state == DisputeState::Lost);
            if ours.is_some() || !is_last_word {
                provider.check_refunds(&mut standing, ours.as_ref());
            }
        }
        let read = provider.commands(&standing);
        let (payment, commands) = read.map_err(|why| Problem::bad_request(why.to_string()))?;
        if commands.is_empty() {
            return Ok(());
        }
        self.record_news(payment, commands).await
    }

    /// Has the sale record what a provider has said of a payment. Of an event that there is not, the cluster keeps it.
    pub async fn record_news(
        &self,
        payment: PaymentId,
        commands: Vec<Command<'static>>,
    ) -> Result<(), Problem> {
        // `try-provider` pays for event 0, and refunds the money itself.
        if payment.event == 0 {
            return Ok(());
        }
        if !self.knows(payment.event) {
            return Box::pin(self.keep_strays(payment, &commands)).await;
        }
        // Until an upgrade is finished, the sale records what the older release would.
        let reached = self.parts.cluster.map().log_level();
        let level = reached.max(Feature::Payments.level());
        for command in commands.into_iter().filter(|it| it.level() <= level) {
            self.record_update(payment.event, command).await.inspect_err(|problem| {
                tracing::warn!(target: LOG_TARGET, %payment, %problem, "a payment update could not be recorded");
            })?;
        }
        Ok(())
    }

    async fn record_update(&self, event_id: u64, command: Command<'static>) -> Result<(), Problem> {
        self.must_have_reached(command.kind().about().level)?;
        let request = Request {
            partner: OPERATOR,
            channel: NO_CHANNEL,
            key: NO_KEY,
            hash: 0,
            command,
        };
        let mut encoded = Vec::with_capacity(256);
        record::encode(&request, &mut encoded).map_err(|_| too_long())?;
        match self
            .payment_updates
            .decide(SaleId(event_id), encoded.into())
            .await
        {
            // For an unknown payment, a retry would change nothing.
            Decided::Done { .. }
            | Decided::Rejected {
                rejection: Rejection::UnknownPayment,
                ..
            } => Ok(()),
            failed => carried(event_id, NO_KEY, failed).map(drop),
        }
    }

    /// Payments that are not at rest: money that fits no order first, then what goes back, then what is awaited.
    pub async fn payments(&self, event_id: u64) -> Answer<responses::Payments> {
        if !self.knows(event_id) {
            let strays = self.strays(Some(event_id));
            if strays.unmatched > 0 {
                return Ok(strays);
            }
        }
        let handle = self.leading_replica(event_id)?;
        let read = handle.read(crate::money::payment_list::list).await;
        read.map_err(|failure| self.read_failed(failure))
    }

    /// Sends money back that fits no order.
    pub async fn refund_charge(
        &self,
        event_id: u64,
        key: IdempotencyKey,
        order: u128,
        reference: PaymentReference,
    ) -> Answer<responses::Applied> {
        if !self.knows(event_id) {
            return self.refund_stray(event_id, order, reference).await;
        }
        let order = OrderId(order);
        let refund = Command::RefundCharge { order, reference };
        self.command(event_id, key, refund).await
    }

    /// Returns whether this node's cluster map has the event.
    pub fn knows(&self, event_id: u64) -> bool {
        self.parts.cluster.map().sales.contains_key(&event_id)
    }
}
