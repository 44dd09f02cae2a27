//! Calls `PaymentsService`, and checks that the responses about a payment do not contradict each other.

use std::time::Duration;

use onsale_map::NodeId;
use onsale_proto::channel::v1::after_sale_service_client::AfterSaleServiceClient;
use onsale_proto::channel::v1::payments_service_client::PaymentsServiceClient;
use onsale_proto::channel::v1::{GetPaymentRequest, Payment, PaymentState, ReturnTicketsRequest, StartPaymentRequest};
use rand::RngExt as _;
use rand::rngs::StdRng;
use tokio::time::sleep;
use tonic::Status;

use crate::response::{Failure, classify};
use crate::sim::shop::Shop;
use crate::sim::shop::request::id;
use crate::sim::simulator::SHOP;

const ATTEMPTS_MAX: usize = 6;

impl Shop {
    /// Starts the payment of a hold. Returns `None` if it is refused, unanswered, or has no page to pay on.
    pub(super) async fn start_payment(
        &self,
        rng: &mut StdRng,
        event_id: u64,
        hold: u128,
        order: u128,
    ) -> Option<Payment> {
        let key = self.key();
        // Register the payment in the history first, because even an unanswered call may start it.
        self.history().payments.entry((event_id, order)).or_default();
        let mut first: Option<Payment> = None;
        for _ in 0..ATTEMPTS_MAX {
            let last_seen = self.history().revisions.get(&event_id).copied();
            let min_revision = last_seen.unwrap_or(0);
            let node = self.random_node(rng);
            let body = StartPaymentRequest {
                event_id,
                idempotency_key: id(key),
                hold_id: id(hold),
                order_id: id(order),
                ..StartPaymentRequest::default()
            };
            let connections = &self.inner.connections;
            let request = connections.request(body, self.inner.plan.call_timeout);
            let mut payments = PaymentsServiceClient::new(connections.get(node));
            let call = payments.start_payment(request);
            let attempt = match self.call_with_timeout("start_payment", node, call).await {
                Ok(reply) => Ok(reply.into_inner().payment.unwrap_or_default()),
                Err(status) => {
                    self.check_refusal(node, event_id, min_revision, &status);
                    Err(classify(&status))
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
                        self.report_violation(format!(
                            "sale {event_id}: n{node} says {payment:?} of a payment that was {first:?}"
                        ));
                    }
                    // Some buyers repeat the call, as if they had closed the page by mistake.
                    let is_last = first.is_some() || rng.random_range(0..10) > 0;
                    if !has_url || is_last {
                        return has_url.then_some(payment);
                    }
                    first = Some(payment);
                }
                Err(Failure::Rejected(_)) => return None,
                Err(_) => sleep(Duration::from_millis(rng.random_range(20..400))).await,
            }
        }
        first
    }

    /// Reads a payment's state, and checks that it stays paid unless a cancellation was attempted.
    pub(super) async fn read_payment(&self, node: NodeId, event_id: u64, order: u128) -> Result<PaymentState, Status> {
        let key = (event_id, order);
        let before = self.history().payments.get(&key).copied();
        let body = GetPaymentRequest { event_id, order_id: id(order) };
        let connections = &self.inner.connections;
        let request = connections.request(body, self.inner.plan.call_timeout);
        let mut payments = PaymentsServiceClient::new(connections.get(node));
        let call = payments.get_payment(request);
        let reply = self.call_with_timeout("get_payment", node, call).await?.into_inner();
        let state = reply.payment.unwrap_or_default().state();
        let mut history = self.history();
        let record = history.payments.entry(key).or_default();
        record.is_paid |= state == PaymentState::Paid;
        record.is_over |= state == PaymentState::Over;
        if record.is_paid || record.is_over {
            record.ended_ms.get_or_insert(self.now_ms());
        }
        // The final check knows which payments of a lost site must survive.
        let was_paid = before.is_some_and(|before| before.is_paid) && !record.is_from_lost_site;
        if was_paid && !record.may_be_cancelled && state != PaymentState::Paid {
            history.violations.push(format!(
                "sale {event_id}: n{node} says that order {order:x} is {state:?}, which was paid before"
            ));
        }
        Ok(state)
    }

    /// Makes one attempt to return a ticket. The final check compares the order with its charge, whatever the result.
    pub(super) async fn return_first_ticket(&self, rng: &mut StdRng, event_id: u64, order: u128) {
        let body = ReturnTicketsRequest {
            event_id,
            idempotency_key: id(self.key()),
            order_id: id(order),
            places: vec![1],
            ..ReturnTicketsRequest::default()
        };
        let (node, connections) = (self.random_node(rng), &self.inner.connections);
        let request = connections.request(body, self.inner.plan.call_timeout);
        let mut client = AfterSaleServiceClient::new(connections.get(node));
        let reply = self.call_with_timeout("return_tickets", node, client.return_tickets(request)).await;
        self.inner.trace.event(SHOP, "return", format_args!("{event_id} {order:x} {}", reply.is_ok()));
    }

    /// Notes that a paid order may be cancelled. Call it before the attempt.
    pub(super) fn note_cancel(&self, sale: u64, order: u128) {
        let mut history = self.history();
        let record = history.payments.entry((sale, order)).or_default();
        record.may_be_cancelled = true;
    }
}
