//! Money that came through payment providers: their news on its way into the log, and what somebody has to look at.

use std::sync::Arc;

use cluster::level::Level;
use domain::command::{Command, PaymentReference};
use domain::ids::{IdempotencyKey, OrderId};
use domain::rejection::Rejection;
use domain::{ChargeDisposition, Payment, Sale, Stage};
use onsale_api::operation::{Answer, Refusal};
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses;
use onsale_api::text::id_text;
use onsale_engine::providers::{NotTaken, Provider};
use payments::PaymentId;
use payments::sandbox::{DisputeState, Standing};
use payments::signature::standard::Headers;

use crate::Admin;

const LOG_TARGET: &str = "onsale::serve::admin::payments";

/// Older versions know no payments.
pub(crate) const LEVEL: Level = 2;

/// Rows of one list.
pub(crate) const ROWS_MAX: usize = 1_000;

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
            .find(provider)
            .filter(|_| !provider.is_empty());
        let known = known.ok_or_else(|| {
            Problem::new(
                Reason::UnknownPath,
                format!("there is no payment provider {provider:?}"),
            )
        })?;
        let standing = known.verify(headers, body, self.now_ms()).map_err(|why| {
            let reason = match why {
                NotTaken::Signature(_) => Reason::Unauthenticated,
                NotTaken::Unreadable | NotTaken::NotOurs(_) => Reason::BadRequest,
            };
            Problem::new(reason, why.to_string())
        })?;
        Ok((Arc::clone(known), standing))
    }

    /// Records the state of a payment as its provider reports it, after checking the amounts of its refunds.
    pub async fn record_standing(
        &self,
        provider: &Provider,
        mut standing: Standing,
    ) -> Result<(), Problem> {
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
        if !self.knows(payment.event) {
            return self.keep_strays(payment, &commands).await;
        }
        for command in commands {
            match self.command(payment.event, NO_KEY, command).await {
                Ok(_) => {}
                Err(Refusal::Problem(problem)) if is_settled(&problem) => {}
                Err(Refusal::Problem(problem)) => {
                    tracing::warn!(target: LOG_TARGET, %payment, %problem, "a payment update could not be recorded");
                    return Err(problem);
                }
                Err(Refusal::Elsewhere { node, .. }) => {
                    let why = format!("the payment must be recorded by node {node}. Try again");
                    return Err(Problem::new(Reason::NoLeader, why));
                }
            }
        }
        Ok(())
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
        let read = handle.read(list).await;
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

    fn knows(&self, event_id: u64) -> bool {
        self.parts.cluster.map().sales.contains_key(&event_id)
    }
}

/// Returns whether sending the news again would change nothing.
fn is_settled(problem: &Problem) -> bool {
    *problem.reason == *Problem::rejected(Rejection::UnknownPayment).reason
}

fn list(sale: &Sale) -> responses::Payments {
    let counts = sale.payment_counts();
    let rows = sale.busy_payments().take(ROWS_MAX).map(row);
    responses::Payments {
        open: counts.open,
        owing: counts.owing,
        unmatched: counts.unmatched,
        payments: rows.collect(),
    }
}

fn row(payment: &Payment) -> responses::Payment {
    let state = match payment.stage {
        Stage::Awaiting => "awaiting",
        Stage::Paid => "paid",
        Stage::Over => "over",
        Stage::Unknown => "unknown",
    };
    let charges = payment.charges.iter().map(|charge| responses::Charge {
        charge: String::from_utf8_lossy(charge.reference.as_bytes()).into_owned(),
        amount: charge.money.amount,
        currency: charge.money.currency().to_owned(),
        state: match charge.lot {
            ChargeDisposition::Pays if charge.owed() > 0 => "part due back",
            ChargeDisposition::Pays => "pays",
            ChargeDisposition::Owed => "refund due",
            ChargeDisposition::Refunded => "refunded",
            ChargeDisposition::Unmatched => "unmatched",
        }
        .to_owned(),
        failed_refunds: charge.failed.saturating_sub(charge.parts().len() as u16),
    });
    responses::Payment {
        event_id: None,
        order_id: id_text(payment.order.0),
        state: state.to_owned(),
        provider: payment.provider.as_str().to_owned(),
        amount: payment.money.amount,
        currency: payment.money.currency().to_owned(),
        is_open: payment.is_open,
        charges: charges.collect(),
    }
}
