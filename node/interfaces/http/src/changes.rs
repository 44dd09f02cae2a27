//! Streams an event's seat changes as server-sent events.
//!
//! A `changes` event carries a batch of changes. A final `compacted` event means that the client needs a new snapshot.

use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt as _;
use onsale_api::operations::events::lifecycle::WatchSeats;
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses::{self, Feed};
use onsale_auth::shares::Permit;
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, timeout, timeout_at};
use tokio_stream::wrappers::ReceiverStream;

use crate::call::{Handled, HttpCall, Response};
use crate::route_table::Handlers;

/// Changes are batched for this long, because a busy event changes faster than a client can redraw.
const BATCH_WINDOW: Duration = Duration::from_millis(100);
const BATCH_CHANGES_MAX: usize = 20_000;
/// An idle feed sends a comment this often, so that proxies and clients know that it is alive.
const KEEP_ALIVE: Duration = Duration::from_secs(10);
/// The messages buffered for a slow client. When the buffer is full, the feed stalls and is eventually compacted.
pub(crate) const QUEUE_LEN: usize = 4;

pub(crate) fn handlers(handlers: &mut Handlers) {
    handlers.add::<WatchSeats>(watch);
}

async fn watch(call: HttpCall) -> Response {
    let WatchSeats { event_id, query } = call.operation()?;
    let permit = permit(&call)?;
    let feed = call.run(move |admin| async move { admin.events.watch_seats(event_id, query.from).await });
    let feed = match feed.await? {
        Handled::Local(feed) => feed,
        Handled::Remote(response) => return Ok(response),
    };
    let (messages, queue) = mpsc::channel(QUEUE_LEN);
    let stopping = call.app.stopping.clone();
    call.app.runtime.spawn(pump(feed, messages, stopping, permit));
    Ok(crate::proxy::event_stream().streaming(ReceiverStream::new(queue).map(Ok::<_, Problem>)))
}

/// Acquires one of the node's permits for open streams.
pub fn permit(call: &HttpCall) -> Result<Permit, Problem> {
    let caller = call.caller()?;
    let permit = call.app.feeds.take(caller.tenant(), &caller.key_id);
    permit.map_err(|limit| {
        Problem::new(Reason::Busy, format!("{limit} of open streams: close some, or use another node"))
    })
}

async fn pump(mut feed: Feed, messages: mpsc::Sender<Bytes>, mut stopping: watch::Receiver<bool>, _permit: Permit) {
    // Send something at once, because the response headers go out with the first bytes of the body.
    let mut message = Bytes::from_static(b": connected\n\n");
    loop {
        if messages.send(message).await.is_err() {
            return;
        }
        message = tokio::select! {
            next = next_message(&mut feed) => match next {
                Some(message) => message,
                None => {
                    let last = Bytes::from_static(b"event: compacted\ndata: {}\n\n");
                    // The client may have disconnected.
                    let _ = messages.send(last).await;
                    return;
                }
            },
            () = messages.closed() => return,
            () = stopped(&mut stopping) => return,
        };
    }
}

/// Waits until the node shuts down or the sender is dropped.
pub async fn stopped(stopping: &mut watch::Receiver<bool>) {
    let _ = stopping.wait_for(|stopping| *stopping).await;
}

/// Returns the next batch or keep-alive comment, or `None` when the feed has ended.
async fn next_message(feed: &mut Feed) -> Option<Bytes> {
    let Ok(first) = timeout(KEEP_ALIVE, feed.next()).await else {
        return Some(Bytes::from_static(b": quiet\n\n"));
    };
    let mut batch = first?;
    let deadline = Instant::now() + BATCH_WINDOW;
    while batch.changes.len() < BATCH_CHANGES_MAX {
        match timeout_at(deadline, feed.next()).await {
            Ok(Some(more)) => {
                batch.revision = more.revision;
                batch.changes.extend(more.changes);
            }
            // Send the batch first. If the feed has ended, the next call finds that out again.
            Ok(None) | Err(_) => break,
        }
    }
    Some(encode(&batch))
}

fn encode(changes: &responses::Changes) -> Bytes {
    let data = serde_json::to_string(changes).unwrap_or_default();
    format!("event: changes\nid: {}\ndata: {data}\n\n", changes.revision).into()
}

#[cfg(test)]
mod tests {
    use futures::stream;

    use super::*;

    fn seat_taken() -> responses::Changes {
        responses::Changes {
            revision: 9,
            changes: vec![responses::SeatsChange {
                revision: 9,
                at_ms: 1,
                section: 0,
                first: 3,
                count: 2,
                from: "free".into(),
                to: "held".into(),
            }],
        }
    }

    /// Collects the messages that a client receives until the feed ends or the server stops.
    async fn collect(feed: Feed, stop_server: bool) -> Vec<Bytes> {
        let (messages, mut queue) = mpsc::channel(QUEUE_LEN);
        let (stopping, stopped) = watch::channel(false);
        let permit = onsale_auth::shares::TenantSemaphore::new(1);
        let permit = permit.take("", "").expect("is free");
        let task = tokio::spawn(pump(feed, messages, stopped, permit));
        let mut received = vec![queue.recv().await.expect("says that it is connected")];
        stopping.send_replace(stop_server);
        while let Some(message) = queue.recv().await {
            received.push(message);
        }
        task.await.expect("ends");
        received
    }

    #[tokio::test]
    async fn changes_are_server_sent_events_that_end_with_compacted() {
        let received = collect(stream::iter([seat_taken()]).fuse().boxed(), false).await;
        assert_eq!(received[0], ": connected\n\n");
        let message = String::from_utf8_lossy(&received[1]).into_owned();
        let head = "event: changes\nid: 9\ndata: {\"revision\":9,\"changes\":[{";
        assert!(message.starts_with(head), "{message}");
        assert_eq!(received[2..], ["event: compacted\ndata: {}\n\n"]);
    }

    #[tokio::test(start_paused = true)]
    async fn shutdown_ends_open_feeds() {
        let received = collect(stream::pending().boxed(), true).await;
        assert_eq!(received, [": connected\n\n"]);
    }
}
