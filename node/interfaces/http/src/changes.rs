//! The change feed of one event as server-sent events: `event: changes` with the changes of about
//! a tenth of a second, a comment when nothing happens for long, and `event: compacted` as the last
//! word when a new snapshot is needed.

use std::time::Duration;

use actix_web::HttpResponse;
use actix_web::http::header::CACHE_CONTROL;
use bytes::Bytes;
use futures::StreamExt as _;
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses::{self, Feed};
use onsale_auth::shares::Permit;
use schemars::JsonSchema;
use serde::Deserialize;
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, timeout, timeout_at};
use tokio_stream::wrappers::ReceiverStream;

use crate::call::{Call, Reached};

/// What is collected into one message: a hot event changes more often than anybody draws.
const GATHER: Duration = Duration::from_millis(100);
const GATHER_CHANGES: usize = 20_000;
/// Proxies and readers tell a quiet feed from a dead one by this.
const QUIET: Duration = Duration::from_secs(10);
/// Messages waiting for a slow reader; behind them the feed waits, until it is compacted.
pub const QUEUE: usize = 4;

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ChangesQuery {
    /// The last revision that the caller received.
    from: u64,
}

pub async fn watch(call: Call) -> Result<HttpResponse, Problem> {
    let event_id = call.number("event_id")?;
    let query: ChangesQuery = call.query()?;
    let permit = permit(&call)?;
    let feed = match call
        .run(move |admin| async move { admin.follow(event_id, query.from).await })
        .await?
    {
        Reached::Here(feed) => feed,
        Reached::There(response) => return Ok(response),
    };
    let (messages, queue) = mpsc::channel(QUEUE);
    let stopping = call.app.stopping.clone();
    call.app
        .runtime
        .spawn(pump(feed, messages, stopping, permit));
    Ok(HttpResponse::Ok()
        .content_type("text/event-stream")
        .insert_header(crate::proxy::UNBUFFERED)
        .insert_header((CACHE_CONTROL, "no-store"))
        .streaming(ReceiverStream::new(queue).map(Ok::<_, Problem>)))
}

/// Takes one of the node's places for feeds.
pub fn permit(call: &Call) -> Result<Permit, Problem> {
    let by = call.operator()?;
    call.app
        .feeds
        .take(by.tenant(), &by.key_id)
        .map_err(|limit| {
            let why = format!("{limit} of open streams: close some, or use another node");
            Problem::new(Reason::Busy, why)
        })
}

async fn pump(
    mut feed: Feed,
    messages: mpsc::Sender<Bytes>,
    mut stopping: watch::Receiver<bool>,
    _permit: Permit,
) {
    // The head of the answer leaves with the first bytes.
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
                    // The reader may have gone.
                    let _gone = messages.send(last).await;
                    return;
                }
            },
            () = messages.closed() => return,
            () = stopped(&mut stopping) => return,
        };
    }
}

/// The node stops, or nobody is left who could say so.
pub async fn stopped(stopping: &mut watch::Receiver<bool>) {
    let _seen = stopping.wait_for(|stopping| *stopping).await;
}

/// `None` when the feed has ended.
async fn next_message(feed: &mut Feed) -> Option<Bytes> {
    let Ok(first) = timeout(QUIET, feed.next()).await else {
        return Some(Bytes::from_static(b": quiet\n\n"));
    };
    let mut gathered = first?;
    let until = Instant::now() + GATHER;
    while gathered.changes.len() < GATHER_CHANGES {
        match timeout_at(until, feed.next()).await {
            Ok(Some(more)) => {
                gathered.revision = more.revision;
                gathered.changes.extend(more.changes);
            }
            // The end is met again by the next call, after what was gathered is sent.
            Ok(None) | Err(_) => break,
        }
    }
    Some(encode(&gathered))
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

    /// What a reader gets of a feed until it ends, or until the server stops.
    async fn told(feed: Feed, stops: bool) -> Vec<Bytes> {
        let (messages, mut queue) = mpsc::channel(QUEUE);
        let (stopping, stopped) = watch::channel(false);
        let permit = onsale_auth::shares::Shares::new(1);
        let permit = permit.take("", "").expect("is free");
        let pumping = tokio::spawn(pump(feed, messages, stopped, permit));
        let mut told = vec![queue.recv().await.expect("says that it is connected")];
        stopping.send_replace(stops);
        while let Some(message) = queue.recv().await {
            told.push(message);
        }
        pumping.await.expect("ends");
        told
    }

    #[tokio::test]
    async fn changes_are_server_sent_events_that_end_with_compacted() {
        let told = told(stream::iter([seat_taken()]).fuse().boxed(), false).await;
        assert_eq!(told[0], ": connected\n\n");
        let message = String::from_utf8_lossy(&told[1]).into_owned();
        let head = "event: changes\nid: 9\ndata: {\"revision\":9,\"changes\":[{";
        assert!(message.starts_with(head), "{message}");
        assert_eq!(told[2..], ["event: compacted\ndata: {}\n\n"]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_stopping_server_ends_its_feeds() {
        let told = told(stream::pending().boxed(), true).await;
        assert_eq!(told, [": connected\n\n"]);
    }
}
