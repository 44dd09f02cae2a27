//! Payments begun over a session stream, many in one message: what a large partner does for its buyers.

use std::collections::HashMap;
use std::sync::Arc;

use anyhow::{Context as _, bail};
use bytes::Bytes;
use cluster::components::Net;
use proto::channel::v1::session_call::Call;
use proto::channel::v1::session_result::Result as Outcome;
use proto::channel::v1::session_service_client::SessionServiceClient;
use proto::channel::v1::{
    Payment, SessionCall, SessionRequest, SessionResult, StartPaymentRequest,
};
use tokio::sync::{mpsc, oneshot};
use tokio_stream::wrappers::ReceiverStream;

use super::call::Id;
use super::connect::{self, Bearer};

/// Calls put into one message.
const CALLS_PER_MESSAGE: usize = 100;
/// Messages that may wait to be sent.
const MESSAGES: usize = 64;

struct Ask {
    request: StartPaymentRequest,
    reply: oneshot::Sender<Outcome>,
}

/// The handle: cheap to clone. The stream ends with the last one, and is not opened again when it breaks.
#[derive(Clone)]
pub struct PaymentStream {
    mailbox: mpsc::Sender<Ask>,
}

impl PaymentStream {
    pub async fn open(
        net: &Arc<dyn Net>,
        node: &str,
        key: Bearer,
    ) -> anyhow::Result<PaymentStream> {
        let channel = connect::connect(net, node).await?;
        let (requests, queued) = mpsc::channel(MESSAGES);
        let mut client = SessionServiceClient::with_interceptor(channel, key);
        let answers = client.session(ReceiverStream::new(queued)).await?;
        let mut answers = answers.into_inner();
        let (mailbox, mut asks) = mpsc::channel::<Ask>(1024);
        tokio::spawn(async move {
            let mut waiting: HashMap<u32, oneshot::Sender<Outcome>> = HashMap::new();
            let mut fresh = Vec::with_capacity(CALLS_PER_MESSAGE);
            let mut calls = 0_u32;
            loop {
                tokio::select! {
                    told = answers.message() => {
                        let Ok(Some(told)) = told else { return };
                        for SessionResult { call_id, result } in told.results {
                            if let (Some(reply), Some(result)) = (waiting.remove(&call_id), result) {
                                // A buyer who has given up does not listen.
                                let _ = reply.send(result);
                            }
                        }
                    }
                    count = asks.recv_many(&mut fresh, CALLS_PER_MESSAGE) => {
                        if count == 0 {
                            return;
                        }
                        let begun = fresh.drain(..).map(|Ask { request, reply }| {
                            calls = calls.wrapping_add(1);
                            waiting.insert(calls, reply);
                            SessionCall {
                                call_id: calls,
                                call: Some(Call::StartPayment(request)),
                            }
                        });
                        let request = SessionRequest {
                            calls: begun.collect(),
                            packed: Bytes::new(),
                        };
                        if requests.send(request).await.is_err() {
                            return;
                        }
                    }
                }
            }
        });
        Ok(PaymentStream { mailbox })
    }

    /// Has an order wait for its money.
    pub async fn begin(
        &self,
        event_id: u64,
        key: &Id,
        (hold, order): (&Id, &Id),
    ) -> anyhow::Result<Payment> {
        let (reply, told) = oneshot::channel();
        let request = StartPaymentRequest {
            event_id,
            idempotency_key: Bytes::copy_from_slice(key),
            hold_id: Bytes::copy_from_slice(hold),
            order_id: Bytes::copy_from_slice(order),
            ..StartPaymentRequest::default()
        };
        let ended = "the payment stream has closed";
        (self.mailbox.send(Ask { request, reply }).await).context(ended)?;
        match told.await.context(ended)? {
            Outcome::Payment(begun) => Ok(begun.payment.unwrap_or_default()),
            other => bail!("cannot start a payment: {other:?}"),
        }
    }
}
