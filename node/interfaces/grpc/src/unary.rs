//! Submits the command records of a unary call to the gateway, and waits for their answers.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use onsale_actors::calls::{AnswerReceiver, Calls};
use onsale_actors::codec::answer::{Answer, AnswerDetail, decode};
use onsale_actors::codec::record;
use onsale_core::ids::SaleId;
use onsale_domain::command::Request;
use onsale_engine::gateway::Gateway;
use onsale_engine::trace::CallSpan;
use onsale_units::lock;
use tokio::sync::oneshot;
use tokio::time::Instant;
use tonic::Status;

use crate::{Partners, status};

/// The leader answers by the deadline. This is the extra time for the answer to arrive.
const GRACE: Duration = Duration::from_millis(250);

/// Submits one record. Returns `Answer::Unknown` if no answer arrives in time.
pub async fn submit(
    gateway: &Gateway,
    sale: SaleId,
    record: Vec<u8>,
    deadline: Instant,
    span: Option<Arc<CallSpan>>,
) -> Answer {
    let (answer, _detail) = submit_detailed(gateway, sale, record, deadline, span).await;
    answer
}

/// Like `submit`, but also returns the answer's detail, such as a price or a payment.
pub(crate) async fn submit_detailed(
    gateway: &Gateway,
    sale: SaleId,
    record: Vec<u8>,
    deadline: Instant,
    span: Option<Arc<CallSpan>>,
) -> (Answer, Option<AnswerDetail>) {
    let (calls, reply) = Calls::one(record.into(), deadline);
    gateway.submit(sale, calls, span);
    reply.wait_detailed_until(deadline + GRACE).await
}

/// Encodes and submits a command that the node has built itself. Returns its log index.
pub(crate) fn submit_command<'a>(
    partners: &'a Partners,
    sale: SaleId,
    request: &Request<'_>,
    deadline: Instant,
) -> BoxFuture<'a, Result<u64, Status>> {
    let mut record = Vec::new();
    let encoded = record::encode(request, &mut record).map_err(status::internal_error);
    Box::pin(async move {
        encoded?;
        let answer = submit(&partners.gateway, sale, record, deadline, None).await;
        Ok(status::into_result(answer, partners.clock.now_ms())?.0)
    })
}

/// Collects the answers to a batch of records, indexed by call ID.
struct Collector(Mutex<State>);

struct State {
    answers: Vec<Option<Answer>>,
    missing: usize,
    done: Option<oneshot::Sender<()>>,
}

impl AnswerReceiver for Collector {
    fn answer(&self, packed: Bytes, _count: u32) {
        let mut state = lock(&self.0);
        for (call_id, answer, _) in decode(&packed) {
            if let Some(slot) = state.answers.get_mut(call_id as usize)
                && slot.is_none()
            {
                *slot = Some(answer);
                state.missing -= 1;
            }
        }
        if state.missing == 0
            && let Some(done) = state.done.take()
        {
            // The caller may have stopped waiting.
            let _ = done.send(());
        }
    }

    fn is_abandoned(&self) -> bool {
        lock(&self.0).done.as_ref().is_some_and(oneshot::Sender::is_closed)
    }
}

/// Submits `count` records, and returns their answers in order. A late answer becomes `Answer::Unknown`.
pub(crate) async fn submit_all(
    gateway: &Gateway,
    sale: SaleId,
    records: Vec<u8>,
    count: usize,
    deadline: Instant,
    span: Option<Arc<CallSpan>>,
) -> Vec<Answer> {
    let (done, finished) = oneshot::channel();
    let collector =
        Arc::new(Collector(Mutex::new(State { answers: vec![None; count], missing: count, done: Some(done) })));
    let calls = Calls {
        records: records.into(),
        call_ids: (0..count as u32).collect(),
        deadline,
        answers: Arc::clone(&collector) as _,
        trace: None,
    };
    gateway.submit(sale, calls, span);
    let _ = tokio::time::timeout_at(deadline + GRACE, finished).await;
    let mut state = lock(&collector.0);
    std::mem::take(&mut state.answers).into_iter().map(|answer| answer.unwrap_or(Answer::Unknown)).collect()
}
