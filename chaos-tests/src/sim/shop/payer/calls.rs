//! The calls of `PaymentsService`, and what must not be said of a payment twice in two ways.

use std::time::Duration;

use cluster::types::NodeId;
use proto::channel::v1::payments_service_client::PaymentsServiceClient;
use proto::channel::v1::{GetPaymentRequest, Payment, PaymentState, StartPaymentRequest};
use rand::RngExt as _;
use rand::rngs::StdRng;
use tokio::time::sleep;
use tonic::Status;

use crate::sim::shop::Shop;
use crate::sim::shop::call::{Attempt, judge};
use crate::sim::shop::request::id;
use crate::sim::world::SHOP;

const ATTEMPTS_MAX: usize = 6;

impl Shop {
    /// Has a hold wait for its money. Returns where to pay; `None`: nowhere, or nobody says.
    pub(super) async fn start_payment(
        &self,
        rng: &mut StdRng,
        event_id: u64,
        hold: u128,
        order: u128,
    ) -> Option<Payment> {
        let key = self.key();
        self.ledger().payments.entry((event_id, order)).or_default();
        let mut first: Option<Payment> = None;
        for _ in 0..ATTEMPTS_MAX {
            let known = self.ledger().revisions.get(&event_id).copied().unwrap_or(0);
            let node = self.any_node(rng);
            let asked = StartPaymentRequest {
                event_id,
                idempotency_key: id(key),
                hold_id: id(hold),
                order_id: id(order),
                ..StartPaymentRequest::default()
            };
            let wires = &self.inner.wires;
            let request = wires.request(asked, self.inner.plan.call_timeout);
            let mut payments = PaymentsServiceClient::new(wires.to(node));
            let call = payments.start_payment(request);
            let attempt = match self.bounded("start_payment", node, call).await {
                Ok(told) => Ok(told.into_inner().payment.unwrap_or_default()),
                Err(status) => {
                    self.check_refusal(node, event_id, known, &status);
                    Err(judge(&status))
                }
            };
            match attempt {
                Ok(payment) => {
                    let has_url = !payment.url.is_empty();
                    let state = payment.state();
                    self.inner.trace.event(
                        SHOP,
                        "begin",
                        format_args!("{event_id} {order:x} {state:?} {}", payment.amount),
                    );
                    if let Some(first) = &first
                        && (first.amount, &first.currency) != (payment.amount, &payment.currency)
                    {
                        self.violation(format!(
                            "sale {event_id}: n{node} says {payment:?} of a payment that was {first:?}"
                        ));
                    }
                    // Some ask again, as when the page was closed by mistake.
                    let is_enough = first.is_some() || rng.random_range(0..10) > 0;
                    if !has_url || is_enough {
                        return has_url.then_some(payment);
                    }
                    first = Some(payment);
                }
                Err(Attempt::Rejected(_)) => return None,
                Err(_) => sleep(Duration::from_millis(rng.random_range(20..400))).await,
            }
        }
        first
    }

    /// Reads how a payment stands. What is paid stays so, unless somebody cancels it.
    pub(super) async fn read_payment(
        &self,
        node: NodeId,
        event_id: u64,
        order: u128,
    ) -> Result<PaymentState, Status> {
        let place = (event_id, order);
        let before = self.ledger().payments.get(&place).copied();
        let asked = GetPaymentRequest {
            event_id,
            order_id: id(order),
        };
        let wires = &self.inner.wires;
        let request = wires.request(asked, self.inner.plan.call_timeout);
        let mut payments = PaymentsServiceClient::new(wires.to(node));
        let call = payments.get_payment(request);
        let told = self.bounded("get_payment", node, call).await?.into_inner();
        let state = told.payment.unwrap_or_default().state();
        let mut ledger = self.ledger();
        let begun = ledger.payments.entry(place).or_default();
        begun.is_paid |= state == PaymentState::Paid;
        begun.is_over |= state == PaymentState::Over;
        let was_paid = before.is_some_and(|before| before.is_paid);
        if was_paid && !begun.may_be_cancelled && state != PaymentState::Paid {
            ledger.violations.push(format!(
                "sale {event_id}: n{node} says that order {order:x} is {state:?}, which was paid before"
            ));
        }
        Ok(state)
    }

    /// Somebody is about to cancel an order that is paid.
    pub(super) fn note_cancel(&self, sale: u64, order: u128) {
        let mut ledger = self.ledger();
        ledger
            .payments
            .entry((sale, order))
            .or_default()
            .may_be_cancelled = true;
    }
}
