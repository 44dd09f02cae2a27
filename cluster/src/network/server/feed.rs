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
    open: BTreeMap<GroupId, Feed>,
}

struct Feed {
    epoch: u64,
    requests: mpsc::Sender<(u64, Append)>,
}

impl AppendStreams {
    /// Returns whether the frame belongs to the open stream or an older one, and so needs no new stream.
    pub(super) fn has_epoch(&self, id: FrameId) -> bool {
        self.open.get(&id.group).is_some_and(|feed| feed.epoch >= id.epoch)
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
        let feed = Feed { epoch: id.epoch, requests };
        self.open.insert(id.group, feed);
        components.spawn(pump(id, replica, receiver, responses));
    }

    pub(super) fn push(&mut self, id: FrameId, append: Append) -> Result<(), Malformed> {
        let Some(feed) = self.open.get(&id.group) else {
            return Ok(());
        };
        if feed.epoch != id.epoch {
            return Ok(());
        }
        match feed.requests.try_send((id.request, append)) {
            Ok(()) | Err(mpsc::error::TrySendError::Closed(_)) => Ok(()),
            Err(mpsc::error::TrySendError::Full(_)) => Err(Malformed("too many append requests are in flight")),
        }
    }
}

async fn pump(
    id: FrameId,
    replica: Arc<dyn Replica>,
    receiver: mpsc::Receiver<(u64, Append)>,
    responses: mpsc::Sender<Result<pb::LaneResponse, Status>>,
) {
    // Raft responds in request order, so a queue matches the responses to their request IDs.
    let ids = Arc::new(Mutex::new(VecDeque::with_capacity(WINDOW)));
    let input_ids = ids.clone();
    let early_acks = responses.clone();
    let input = ReceiverStream::new(receiver).map(move |(request, append)| {
        // A deliberate bug for mutation tests: acknowledge before Raft has seen the entries.
        if planted(Bug::AckBeforeQuorum) {
            let accepted = wire::encode_append_result(Ok(last_id(&append)));
            let accepted = pb::lane_response::Response::Append(accepted);
            let frame = FrameId { request, ..id }.response(accepted);
            // If the lane is full, the false acknowledgement is dropped.
            early_acks.try_send(Ok(frame)).ok();
        }
        let mut ids = lock(&input_ids);
        ids.push_back(request);
        append
    });
    let mut outcomes = replica.append_stream(input.boxed());
    while let Some(outcome) = outcomes.next().await {
        let request = {
            let mut ids = lock(&ids);
            ids.pop_front().unwrap_or(0)
        };
        let response = match outcome {
            Ok(_) if planted(Bug::AckBeforeQuorum) => continue,
            Ok(appended) => pb::lane_response::Response::Append(wire::encode_append_result(appended)),
            Err(stopped) => refused(stopped),
        };
        let frame = FrameId { request, ..id }.response(response);
        if responses.send(Ok(frame)).await.is_err() {
            return;
        }
    }
}
