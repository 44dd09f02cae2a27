//! The client side of one pipelined append stream. It sends requests as the replication task produces them, up to a
//! window, and yields the responses in order. It has no task of its own: polling for responses also sends the requests.

use std::collections::VecDeque;
use std::pin::Pin;
use std::sync::Arc;

use futures::stream::{self, Stream, StreamExt};
use onsale_log::peer::v1 as pb;
use onsale_map::GroupId;
use tokio::sync::mpsc;
use tokio::time::{Instant, Sleep};

use super::connection::{Connection, LaneError, Subscription, WINDOW};
use crate::wire::{self, Append, AppendResult};

/// Returns the responses to `input`. As openraft expects, the stream ends after the first error or refusal.
pub(crate) fn run<S>(
    connection: Arc<Connection>,
    group: GroupId,
    input: S,
) -> impl Stream<Item = Result<AppendResult, LaneError>> + Send
where
    S: Stream<Item = Append> + Send + Unpin + 'static,
{
    let timeout = connection.timeout;
    let state = match connection.subscribe(group) {
        Ok((subscription, responses)) => State::Open(Box::new(Pipeline {
            subscription,
            responses,
            input,
            input_ended: false,
            in_flight: VecDeque::with_capacity(WINDOW),
            timer: Box::pin(tokio::time::sleep(timeout)),
        })),
        Err(failure) => State::Failed(failure),
    };
    stream::unfold(state, |state| async move {
        let mut pipeline = match state {
            State::Open(pipeline) => pipeline,
            State::Failed(failure) => return Some((Err(failure), State::Ended)),
            State::Ended => return None,
        };
        let response = pipeline.next().await?;
        let next_state = match &response {
            Ok(Ok(_)) => State::Open(pipeline),
            _ => State::Ended,
        };
        Some((response, next_state))
    })
}

enum State<S> {
    Open(Box<Pipeline<S>>),
    Failed(LaneError),
    Ended,
}

struct Pipeline<S> {
    subscription: Subscription,
    responses: mpsc::Receiver<pb::LaneResponse>,
    input: S,
    input_ended: bool,
    in_flight: VecDeque<InFlight>,
    /// Triggers a check of the oldest request's deadline. It is reset only after it fires, so a busy stream does not
    /// update a timer for each request.
    timer: Pin<Box<Sleep>>,
}

struct InFlight {
    request_id: u64,
    deadline: Instant,
}

impl<S: Stream<Item = Append> + Unpin> Pipeline<S> {
    async fn next(&mut self) -> Option<Result<AppendResult, LaneError>> {
        loop {
            if self.input_ended && self.in_flight.is_empty() {
                return None;
            }
            let can_send = !self.input_ended && self.in_flight.len() < WINDOW;
            tokio::select! {
                biased;
                response = self.responses.recv() => return Some(self.decode(response)),
                request = self.input.next(), if can_send => match request {
                    Some(request) => {
                        if let Err(failure) = self.send(request).await {
                            return Some(Err(failure));
                        }
                    }
                    None => self.input_ended = true,
                },
                () = &mut self.timer => if let Some(failure) = self.check_deadline() {
                    return Some(Err(failure));
                },
            }
        }
    }

    async fn send(&mut self, request: Append) -> Result<(), LaneError> {
        let connection = &self.subscription.connection;
        let request_id = connection.next_id();
        self.in_flight.push_back(InFlight { request_id, deadline: Instant::now() + connection.timeout });
        connection
            .send(pb::LaneRequest {
                group_id: self.subscription.group,
                stream_epoch: self.subscription.epoch,
                request_id,
                request: Some(pb::lane_request::Request::Append(wire::encode_append(request))),
            })
            .await
    }

    fn decode(&mut self, frame: Option<pb::LaneResponse>) -> Result<AppendResult, LaneError> {
        let frame = frame.ok_or(LaneError::Broken)?;
        let expected = self.in_flight.pop_front().map(|sent| sent.request_id);
        match frame.response {
            Some(pb::lane_response::Response::Refused(reason)) => Err(LaneError::Refused(reason)),
            Some(pb::lane_response::Response::Append(response)) if expected == Some(frame.request_id) => {
                wire::decode_append_result(response).map_err(LaneError::Malformed)
            }
            _ => {
                // After an out-of-order response, nothing on this connection can be trusted.
                self.subscription.connection.close();
                Err(LaneError::Malformed(wire::Malformed("a response arrived out of order")))
            }
        }
    }

    fn check_deadline(&mut self) -> Option<LaneError> {
        let now = Instant::now();
        let timeout = self.subscription.connection.timeout;
        let due = match self.in_flight.front() {
            Some(oldest) if oldest.deadline <= now => {
                self.subscription.connection.close();
                return Some(LaneError::TimedOut);
            }
            Some(oldest) => oldest.deadline,
            None => now + timeout,
        };
        self.timer.as_mut().reset(due);
        None
    }
}
