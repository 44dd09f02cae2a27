//! The one hop: a request that another node must answer is sent to its HTTP address with the same
//! authorization, and its answer is passed on as it comes. A header stops a second hop. Also asks
//! other nodes for their part of a list. Runs on the main runtime, over the injected network.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use cluster::components::Net;
use futures::{Stream, StreamExt as _, stream};
use http_body_util::{BodyExt as _, Full};
use hyper::Request;
use hyper::body::Incoming;
use hyper_util::rt::TokioIo;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;
use tokio::time::timeout;
use tokio_stream::wrappers::ReceiverStream;

use crate::trace::{STATE_HEADER, TRACE_HEADER};

/// Marks a request that came over a hop.
pub const HOP_HEADER: &str = "x-onsale-hop";

/// Asks for `message_ids` in a successful response too.
#[doc(hidden)]
pub const MESSAGE_IDS_HEADER: &str = "x-onsale-message-ids";

/// Names the key whose certificate another node has seen; believed of nodes only.
pub const CALLER_HEADER: &str = "x-onsale-for";

/// Headers that travel with a request.
const REQUEST_HEADERS: [&str; 8] = [
    MESSAGE_IDS_HEADER,
    "last-event-id",
    "authorization",
    "content-type",
    "if-none-match",
    "idempotency-key",
    TRACE_HEADER,
    STATE_HEADER,
];

/// Headers that travel with an answer.
const ANSWER_HEADERS: [&str; 8] = [
    "x-accel-buffering",
    "content-type",
    "content-disposition",
    "etag",
    "location",
    "retry-after",
    "x-applied-index",
    "cache-control",
];

/// Time to connect, and to the head of the answer.
const CONNECT_LIMIT: Duration = Duration::from_secs(2);
const HEAD_LIMIT: Duration = Duration::from_secs(30);

/// Parts of an answer waiting for a slow reader.
const BODY_QUEUE: usize = 16;

#[derive(Clone)]
pub struct Forward {
    net: Arc<dyn Net>,
}

/// A request as it is sent on.
#[derive(Clone, Debug)]
pub struct Hop {
    pub method: String,
    pub path_and_query: String,
    pub headers: Vec<(String, String)>,
    pub body: Bytes,
}

impl Hop {
    /// Keeps of the headers what travels.
    pub fn keep<'a>(headers: impl Iterator<Item = (&'a str, &'a str)>) -> Vec<(String, String)> {
        headers
            .filter(|(name, _)| REQUEST_HEADERS.contains(name))
            .map(|(name, value)| (name.to_owned(), value.to_owned()))
            .collect()
    }
}

/// The other node's answer: the body comes in parts.
pub struct Passed {
    pub status: u16,
    pub headers: Vec<(String, String)>,
    pub body: mpsc::Receiver<Bytes>,
    /// Ends with whether the body came to its end.
    passing: JoinHandle<bool>,
}

impl Passed {
    /// Returns the body. One that broke off ends in an error, so that nobody takes half an export for a whole one.
    pub fn into_stream(self) -> impl Stream<Item = Result<Bytes, HopFailure>> {
        let broken = stream::once(self.passing).filter_map(|is_whole| async {
            let is_whole = is_whole.unwrap_or(false);
            (!is_whole).then(|| Err(HopFailure::BrokeOff("the response is incomplete".into())))
        });
        ReceiverStream::new(self.body).map(Ok).chain(broken)
    }
}

#[derive(Debug, thiserror::Error)]
pub enum HopFailure {
    /// Nothing was tried.
    #[error("cannot be reached: {0}")]
    Unreachable(String),
    /// It may have been carried out.
    #[error("did not complete the request: {0}")]
    BrokeOff(String),
}

impl Forward {
    pub fn new(net: Arc<dyn Net>) -> Forward {
        Forward { net }
    }

    /// Sends the request and returns with the head of the answer.
    pub async fn send(&self, address: &str, hop: Hop) -> Result<Passed, HopFailure> {
        let io = timeout(CONNECT_LIMIT, self.net.dial(address))
            .await
            .map_err(|_| HopFailure::Unreachable("the connection timed out".into()))?
            .map_err(|error| HopFailure::Unreachable(error.to_string()))?;
        let (mut sender, connection) = hyper::client::conn::http1::handshake(TokioIo::new(io))
            .await
            .map_err(|error| HopFailure::Unreachable(error.to_string()))?;
        // Ends with the answer's body, or when it is dropped.
        tokio::spawn(connection);

        let mut request = Request::builder()
            .method(hop.method.as_str())
            .uri(&hop.path_and_query)
            .header("host", address)
            .header(HOP_HEADER, "1");
        for (name, value) in &hop.headers {
            request = request.header(name, value);
        }
        let request = request
            .body(Full::new(hop.body))
            .map_err(|error| HopFailure::Unreachable(error.to_string()))?;
        let answer = timeout(HEAD_LIMIT, sender.send_request(request))
            .await
            .map_err(|_| HopFailure::BrokeOff("the response timed out".into()))?
            .map_err(|error| HopFailure::BrokeOff(error.to_string()))?;

        let status = answer.status().as_u16();
        let headers = ANSWER_HEADERS
            .iter()
            .filter_map(|name| {
                let value = answer.headers().get(*name)?.to_str().ok()?;
                Some(((*name).to_owned(), value.to_owned()))
            })
            .collect();
        let (parts, body) = mpsc::channel(BODY_QUEUE);
        Ok(Passed {
            passing: tokio::spawn(pass_on(answer.into_body(), parts)),
            status,
            headers,
            body,
        })
    }

    /// Asks another node for JSON, within `limit`; `None` when it does not answer well.
    pub async fn ask<T: serde::de::DeserializeOwned>(
        &self,
        address: &str,
        path_and_query: &str,
        credentials: (String, String),
        limit: Duration,
    ) -> Option<T> {
        let hop = Hop {
            method: "GET".into(),
            path_and_query: path_and_query.into(),
            headers: vec![credentials],
            body: Bytes::new(),
        };
        let whole = async {
            let mut passed = self.send(address, hop).await.ok()?;
            let mut text = Vec::new();
            while let Some(part) = passed.body.recv().await {
                text.extend_from_slice(&part);
            }
            let good = passed.status == 200;
            good.then(|| serde_json::from_slice(&text).ok()).flatten()
        };
        timeout(limit, whole).await.ok().flatten()
    }
}

/// Returns whether the body came to its end. Stops when nobody reads any more.
async fn pass_on(mut body: Incoming, parts: mpsc::Sender<Bytes>) -> bool {
    loop {
        let frame = tokio::select! {
            frame = body.frame() => frame,
            () = parts.closed() => return false,
        };
        let Some(Ok(frame)) = frame else {
            return frame.is_none();
        };
        if let Ok(part) = frame.into_data()
            && parts.send(part).await.is_err()
        {
            return false;
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    use super::*;

    async fn passed(answer: &'static str) -> Vec<bool> {
        let (here, mut there) = tokio::io::duplex(1024);
        tokio::spawn(async move {
            assert!(there.read(&mut [0; 1024]).await.unwrap() > 0);
            there.write_all(answer.as_bytes()).await.unwrap();
        });
        let (mut sender, connection) = hyper::client::conn::http1::handshake(TokioIo::new(here))
            .await
            .unwrap();
        tokio::spawn(connection);
        let answer = sender
            .send_request(Request::new(Full::new(Bytes::new())))
            .await
            .unwrap();
        let (parts, body) = mpsc::channel(BODY_QUEUE);
        let passing = tokio::spawn(pass_on(answer.into_body(), parts));
        let passed = Passed {
            status: 200,
            headers: Vec::new(),
            body,
            passing,
        };
        passed
            .into_stream()
            .map(|part| part.is_ok())
            .collect()
            .await
    }

    #[tokio::test]
    async fn an_answer_that_breaks_off_is_not_passed_on_as_a_whole_one() {
        let whole = "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n3\r\nrow\r\n0\r\n\r\n";
        assert_eq!(passed(whole).await, [true]);
        assert_eq!(
            passed(whole.trim_end_matches("0\r\n\r\n")).await.last(),
            Some(&false)
        );
    }
}
