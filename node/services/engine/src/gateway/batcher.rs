//! Combines single commands that arrive together, such as those of payment webhooks, into one batch for each sale.
//!
//! This saves hops to the main runtime and to the sale's leader. A batch never waits for a timer or an earlier batch.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use onsale_actors::calls::{AnswerReceiver, Calls};
use onsale_actors::codec::answer::{self, Answer};
use onsale_core::ids::SaleId;
use onsale_units::lock;
use tokio::runtime::Handle;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Duration, Instant, timeout_at};

use super::Gateway;
use crate::trace;

const BATCH_COMMANDS: usize = 256;
/// How long answers are awaited after the deadline.
const GRACE: Duration = Duration::from_secs(2);

type Queued = (Bytes, oneshot::Sender<Answer>);

pub struct Batcher {
    gateway: Gateway,
    runtime: Handle,
    timeout: Duration,
    /// Each sale's batch that still accepts commands.
    open: Mutex<BTreeMap<SaleId, mpsc::Sender<Queued>>>,
}

impl Batcher {
    /// Must be called on the main runtime. `timeout` limits the attempts to deliver a command.
    pub fn new(gateway: Gateway, timeout: Duration) -> Batcher {
        Batcher { gateway, runtime: Handle::current(), timeout, open: Mutex::default() }
    }

    /// Submits one command record and returns its answer. May be called on any runtime.
    pub async fn execute(&self, sale: SaleId, record: Bytes) -> Answer {
        let (reply, answer) = oneshot::channel();
        self.add(sale, (record, reply));
        answer.await.unwrap_or(Answer::Unknown)
    }

    /// Adds a command to the sale's open batch, or starts a new batch with a task that submits it.
    fn add(&self, sale: SaleId, call: Queued) {
        let mut open = lock(&self.open);
        if let Some(Ok(permit)) = open.get(&sale).map(mpsc::Sender::try_reserve) {
            return permit.send(call);
        }
        let (sender, mut others) = mpsc::channel(BATCH_COMMANDS - 1);
        open.retain(|_, batch| !batch.is_closed());
        open.insert(sale, sender);
        let (gateway, runtime) = (self.gateway.clone(), self.runtime.clone());
        let deadline = Instant::now() + self.timeout;
        tokio::spawn(async move {
            // Callers that are ready to run join the batch meanwhile.
            tokio::task::yield_now().await;
            others.close();
            let mut calls = vec![call];
            while others.recv_many(&mut calls, BATCH_COMMANDS).await > 0 {}
            let (records, replies): (Vec<_>, Vec<_>) = calls.into_iter().unzip();
            let task = async move { gateway.execute_all(sale, &records, deadline).await };
            let answers = runtime.spawn(task).await.unwrap_or_default();
            for (reply, answer) in replies.into_iter().zip(answers) {
                // The caller may have given up.
                let _ = reply.send(answer);
            }
        });
    }
}

impl Gateway {
    /// Submits records as one batch, and returns their answers in the same order.
    pub async fn execute_all(&self, sale: SaleId, records: &[Bytes], deadline: Instant) -> Vec<Answer> {
        let mut missing = records.len();
        let (sender, mut parts) = mpsc::channel(missing.max(1));
        let calls = Calls {
            records: records.concat().into(),
            call_ids: (0..missing as u32).collect(),
            deadline,
            answers: Arc::new(AnswerSink(sender)),
            trace: None,
        };
        self.submit(sale, calls, trace::current());
        let mut answers = vec![Answer::Unknown; missing];
        while missing > 0
            && let Ok(Some(packed)) = timeout_at(deadline + GRACE, parts.recv()).await
        {
            for (call, answer, _) in answer::decode(&packed) {
                answers[call as usize] = answer;
                missing = missing.saturating_sub(1);
            }
        }
        answers
    }
}

/// Forwards packed answers. The channel is large enough even if they arrive one by one.
struct AnswerSink(mpsc::Sender<Bytes>);

impl AnswerReceiver for AnswerSink {
    fn answer(&self, packed: Bytes, _count: u32) {
        // The caller may have given up.
        let _ = self.0.try_send(packed);
    }
}
