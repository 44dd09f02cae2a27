//! Proxies an HTTP request, with its credentials, to the node that must answer it, and streams the response back. A
//! header prevents a second hop. Also fetches other nodes' parts of cluster-wide lists. Runs on the main runtime, over
//! the injected network.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::{Stream, StreamExt as _, stream};
use http_body_util::{BodyExt as _, Full};
use hyper::Request;
use hyper::body::Incoming;
use hyper_util::rt::TokioIo;
use onsale_cluster::components::Net;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;
use tokio::time::timeout;
use tokio_stream::wrappers::ReceiverStream;

use crate::trace::{STATE_HEADER, TRACE_HEADER};

/// Marks a request that has already been forwarded.
pub const HOP_HEADER: &str = "x-onsale-hop";

/// Asks for `message_ids` in a successful response too.
pub const MESSAGE_IDS_HEADER: &str = "x-onsale-message-ids";

/// Names the API key whose client certificate the forwarding node verified. Trusted only from other nodes.
pub const CALLER_HEADER: &str = "x-onsale-for";

const FORWARDED_REQUEST_HEADERS: [&str; 10] = [
    "onsale-sellers",
    "x-onsale-console",
    MESSAGE_IDS_HEADER,
    "last-event-id",
    "authorization",
    "content-type",
    "if-none-match",
    "idempotency-key",
    TRACE_HEADER,
    STATE_HEADER,
];

const FORWARDED_RESPONSE_HEADERS: [&str; 8] = [
    "x-accel-buffering",
    "content-type",
    "content-disposition",
    "etag",
    "location",
    "retry-after",
    "x-applied-index",
    "cache-control",
];

const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
const HEADERS_TIMEOUT: Duration = Duration::from_secs(30);

/// The number of body chunks buffered for a slow reader.
const BODY_QUEUE: usize = 16;

#[derive(Clone)]
pub struct HttpForwarder {
    net: Arc<dyn Net>,
}

#[derive(Clone, Debug)]
pub struct ForwardedRequest {
    pub method: String,
    pub path_and_query: String,
    pub headers: Vec<(String, String)>,
    pub body: Bytes,
}

impl ForwardedRequest {
    pub fn forwardable_headers<'a>(headers: impl Iterator<Item = (&'a str, &'a str)>) -> Vec<(String, String)> {
        headers
            .filter(|(name, _)| FORWARDED_REQUEST_HEADERS.contains(name))
            .map(|(name, value)| (name.to_owned(), value.to_owned()))
            .collect()
    }
}

/// The other node's response, with a streamed body.
pub struct HopResponse {
    pub status: u16,
    pub headers: Vec<(String, String)>,
    pub body: mpsc::Receiver<Bytes>,
    /// Resolves to whether the body was complete.
    relay: JoinHandle<bool>,
}

impl HopResponse {
    /// Returns the body. A truncated one ends in an error, so that a partial export is not mistaken for a full one.
    pub fn into_stream(self) -> impl Stream<Item = Result<Bytes, ForwardError>> {
        let broken = stream::once(self.relay).filter_map(|is_complete| async {
            let is_complete = is_complete.unwrap_or(false);
            (!is_complete).then(|| Err(ForwardError::BrokeOff("the response is incomplete".into())))
        });
        ReceiverStream::new(self.body).map(Ok).chain(broken)
    }
}

#[derive(Debug, thiserror::Error)]
pub enum ForwardError {
    /// The request was not sent.
    #[error("cannot be reached: {0}")]
    Unreachable(String),
    /// The request may have been executed.
    #[error("did not complete the request: {0}")]
    BrokeOff(String),
}

impl HttpForwarder {
    pub fn new(net: Arc<dyn Net>) -> HttpForwarder {
        HttpForwarder { net }
    }

    /// Sends the request, and returns once the response headers have arrived.
    pub async fn send(&self, address: &str, hop: ForwardedRequest) -> Result<HopResponse, ForwardError> {
        let io = timeout(CONNECT_TIMEOUT, self.net.dial(address))
            .await
            .map_err(|_| ForwardError::Unreachable("the connection timed out".into()))?
            .map_err(|error| ForwardError::Unreachable(error.to_string()))?;
        let (mut sender, connection) = hyper::client::conn::http1::handshake(TokioIo::new(io))
            .await
            .map_err(|error| ForwardError::Unreachable(error.to_string()))?;
        // The task ends when the response body is finished or dropped.
        tokio::spawn(connection);

        let mut request = Request::builder()
            .method(hop.method.as_str())
            .uri(&hop.path_and_query)
            .header("host", address)
            .header(HOP_HEADER, "1");
        for (name, value) in &hop.headers {
            request = request.header(name, value);
        }
        let request =
            request.body(Full::new(hop.body)).map_err(|error| ForwardError::Unreachable(error.to_string()))?;
        let response = timeout(HEADERS_TIMEOUT, sender.send_request(request))
            .await
            .map_err(|_| ForwardError::BrokeOff("the response timed out".into()))?
            .map_err(|error| ForwardError::BrokeOff(error.to_string()))?;

        let status = response.status().as_u16();
        let headers = FORWARDED_RESPONSE_HEADERS
            .iter()
            .filter_map(|name| {
                let value = response.headers().get(*name)?.to_str().ok()?;
                Some(((*name).to_owned(), value.to_owned()))
            })
            .collect();
        let (chunks, body) = mpsc::channel(BODY_QUEUE);
        Ok(HopResponse { relay: tokio::spawn(relay_body(response.into_body(), chunks)), status, headers, body })
    }

    /// Fetches JSON from another node within `limit`. Returns `None` on any failure.
    pub async fn get_json<T: serde::de::DeserializeOwned>(
        &self,
        address: &str,
        path_and_query: &str,
        credentials: (String, String),
        limit: Duration,
    ) -> Option<T> {
        let hop = ForwardedRequest {
            method: "GET".into(),
            path_and_query: path_and_query.into(),
            headers: vec![credentials],
            body: Bytes::new(),
        };
        let fetch = async {
            let mut response = self.send(address, hop).await.ok()?;
            let mut text = Vec::new();
            while let Some(chunk) = response.body.recv().await {
                text.extend_from_slice(&chunk);
            }
            if response.status == 200 { serde_json::from_slice(&text).ok() } else { None }
        };
        timeout(limit, fetch).await.ok().flatten()
    }
}

/// Copies the body into the channel while it has a receiver. Returns whether the body was complete.
async fn relay_body(mut body: Incoming, chunks: mpsc::Sender<Bytes>) -> bool {
    loop {
        let frame = tokio::select! {
            frame = body.frame() => frame,
            () = chunks.closed() => return false,
        };
        let Some(Ok(frame)) = frame else {
            return frame.is_none();
        };
        if let Ok(chunk) = frame.into_data()
            && chunks.send(chunk).await.is_err()
        {
            return false;
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    use super::*;

    /// Relays a raw HTTP response, and returns whether each item of the resulting stream is `Ok`.
    async fn relayed(response: &'static str) -> Vec<bool> {
        let (client, mut server) = tokio::io::duplex(1024);
        tokio::spawn(async move {
            assert!(server.read(&mut [0; 1024]).await.unwrap() > 0);
            server.write_all(response.as_bytes()).await.unwrap();
        });
        let (mut sender, connection) = hyper::client::conn::http1::handshake(TokioIo::new(client)).await.unwrap();
        tokio::spawn(connection);
        let response = sender.send_request(Request::new(Full::new(Bytes::new()))).await.unwrap();
        let (chunks, body) = mpsc::channel(BODY_QUEUE);
        let relay = tokio::spawn(relay_body(response.into_body(), chunks));
        let response = HopResponse { status: 200, headers: Vec::new(), body, relay };
        response.into_stream().map(|chunk| chunk.is_ok()).collect().await
    }

    #[tokio::test]
    async fn truncated_response_ends_in_an_error() {
        let whole = "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n3\r\nrow\r\n0\r\n\r\n";
        assert_eq!(relayed(whole).await, [true]);
        let truncated = whole.trim_end_matches("0\r\n\r\n");
        assert_eq!(relayed(truncated).await.last(), Some(&false));
    }
}
