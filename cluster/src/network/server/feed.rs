//! The follower's side of pipelined log replication over a *lane*, a connection that several Raft groups share.
//!
//! The client numbers each stream with an *epoch*, and each group's newest epoch feeds one `Raft::stream_append`.
//! Frames of older epochs are dropped, as are frames after a conflict has ended the stream, until the client starts a
//! new epoch.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex};

use futures::StreamExt;
use onsale_log::peer::v1 as pb;
use onsale_map::GroupId;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;

use super::{FrameId, refused};
use crate::bugs::{Bug, planted};
use crate::components::Components;
use crate::mutex::lock;
use crate::network::connection::WINDOW;
use crate::network::last_id;
use crate::replica::Replica;
use crate::wire::{self, Append, Malformed};

#[derive(Default)]
pub(super) struct AppendStreams {
    open: BTreeMap<GroupId, AppendStream>,
}

struct AppendStream {
    epoch: u64,
    /// Each append with its request ID.
    requests: mpsc::Sender<(u64, Append)>,
}

impl AppendStreams {
    pub(super) fn needs_new_stream(&self, id: FrameId) -> bool {
        self.open.get(&id.group).is_none_or(|stream| stream.epoch < id.epoch)
    }

    pub(super) fn open(
        &mut self,
        id: FrameId,
        replica: Arc<dyn Replica>,
        components: &Components,
        responses: mpsc::Sender<Result<pb::LaneResponse, Status>>,
    ) {
        // The client has at most `WINDOW` requests in flight, so this queue never fills.
        let (requests, receiver) = mpsc::channel(WINDOW + 1);
        self.open.insert(id.group, AppendStream { epoch: id.epoch, requests });
        components.spawn(serve_stream(id, replica, receiver, responses));
    }

    pub(super) fn push(&mut self, id: FrameId, append: Append) -> Result<(), Malformed> {
        let Some(stream) = self.open.get(&id.group).filter(|stream| stream.epoch == id.epoch) else {
            return Ok(());
        };
        match stream.requests.try_send((id.request_id, append)) {
            Ok(()) | Err(mpsc::error::TrySendError::Closed(_)) => Ok(()),
            Err(mpsc::error::TrySendError::Full(_)) => Err(Malformed("too many append requests are in flight")),
        }
    }
}

async fn serve_stream(
    id: FrameId,
    replica: Arc<dyn Replica>,
    receiver: mpsc::Receiver<(u64, Append)>,
    responses: mpsc::Sender<Result<pb::LaneResponse, Status>>,
) {
    // Raft responds in request order, so a queue matches the responses to their request IDs.
    let pending_ids = Arc::new(Mutex::new(VecDeque::with_capacity(WINDOW)));
    let pending_writer = pending_ids.clone();
    let early_acks = responses.clone();
    let input = ReceiverStream::new(receiver).map(move |(request_id, append)| {
        // A deliberate bug for mutation tests: acknowledge before Raft has seen the entries.
        if planted(Bug::AckBeforeQuorum) {
            let accepted = wire::encode_append_result(Ok(last_id(&append)));
            let accepted = pb::lane_response::Response::Append(accepted);
            let frame = FrameId { request_id, ..id }.response(accepted);
            // If the lane is full, the false acknowledgement is dropped.
            early_acks.try_send(Ok(frame)).ok();
        }
        lock(&pending_writer).push_back(request_id);
        append
    });
    let mut outcomes = replica.append_stream(input.boxed());
    while let Some(outcome) = outcomes.next().await {
        let request_id = lock(&pending_ids).pop_front().unwrap_or(0);
        let response = match outcome {
            Ok(_) if planted(Bug::AckBeforeQuorum) => continue,
            Ok(appended) => pb::lane_response::Response::Append(wire::encode_append_result(appended)),
            Err(stopped) => refused(stopped),
        };
        let frame = FrameId { request_id, ..id }.response(response);
        if responses.send(Ok(frame)).await.is_err() {
            return;
        }
    }
}
