//! Starts payments over a session stream, many per message, as a large partner would.

use std::collections::HashMap;
use std::sync::Arc;

use anyhow::{Context as _, bail};
use bytes::Bytes;
use onsale_cluster::components::Net;
use onsale_proto::channel::v1::session_call::Call;
use onsale_proto::channel::v1::session_result::Result as Outcome;
use onsale_proto::channel::v1::session_service_client::SessionServiceClient;
use onsale_proto::channel::v1::{
    Payment, SessionCall, SessionRequest, SessionResponse, SessionResult, StartPaymentRequest,
};
use tokio::sync::{mpsc, oneshot};
use tokio_stream::wrappers::ReceiverStream;

use super::call::Id;
use super::connect::{self, Bearer};

const CALLS_PER_MESSAGE: usize = 100;
const QUEUED_MESSAGES: usize = 64;

struct Pending {
    request: StartPaymentRequest,
    reply: oneshot::Sender<Outcome>,
}

/// A handle that is cheap to clone. The stream closes when the last one is dropped, and is not reopened if it breaks.
#[derive(Clone)]
pub struct PaymentStream {
    mailbox: mpsc::Sender<Pending>,
}

impl PaymentStream {
    pub async fn open(net: &Arc<dyn Net>, node: &str, key: Bearer) -> anyhow::Result<PaymentStream> {
        let channel = connect::connect(net, node).await?;
        let (requests, queued) = mpsc::channel(QUEUED_MESSAGES);
        let mut client = SessionServiceClient::with_interceptor(channel, key);
        let answers = client.session(ReceiverStream::new(queued)).await?.into_inner();
        let (mailbox, pending) = mpsc::channel(1024);
        tokio::spawn(relay(pending, requests, answers));
        Ok(PaymentStream { mailbox })
    }

    /// Starts the payment for a hold.
    pub async fn begin(&self, event_id: u64, key: &Id, hold: &Id, order: &Id) -> anyhow::Result<Payment> {
        let (reply, response) = oneshot::channel();
        let request = super::payments::start_request(event_id, key, hold, order);
        let closed = "the payment stream has closed";
        (self.mailbox.send(Pending { request, reply }).await).context(closed)?;
        match response.await.context(closed)? {
            Outcome::Payment(started) => Ok(started.payment.unwrap_or_default()),
            other => bail!("cannot start a payment: {other:?}"),
        }
    }
}

/// Sends the pending calls in batches and hands out their results, until either side closes.
async fn relay(
    mut pending: mpsc::Receiver<Pending>,
    requests: mpsc::Sender<SessionRequest>,
    mut answers: tonic::Streaming<SessionResponse>,
) {
    let mut waiting: HashMap<u32, oneshot::Sender<Outcome>> = HashMap::new();
    let mut batch = Vec::with_capacity(CALLS_PER_MESSAGE);
    let mut last_id = 0_u32;
    loop {
        tokio::select! {
            response = answers.message() => {
                let Ok(Some(response)) = response else { return };
                for SessionResult { call_id, result } in response.results {
                    if let (Some(reply), Some(result)) = (waiting.remove(&call_id), result) {
                        // The caller may have timed out.
                        let _ = reply.send(result);
                    }
                }
            }
            count = pending.recv_many(&mut batch, CALLS_PER_MESSAGE) => {
                let calls = batch.drain(..).map(|Pending { request, reply }| {
                    last_id = last_id.wrapping_add(1);
                    waiting.insert(last_id, reply);
                    SessionCall { call_id: last_id, call: Some(Call::StartPayment(request)) }
                });
                let request = SessionRequest { calls: calls.collect(), packed: Bytes::new() };
                if count == 0 || requests.send(request).await.is_err() {
                    return;
                }
            }
        }
    }
}
