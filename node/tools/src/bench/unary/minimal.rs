//! A minimal client for small unary calls, which leaves the machine's CPU time to the nodes that it measures.
//!
//! Each call is an HTTP/2 stream with the usual headers (RFC 9113, RFC 7541). Response headers are not decoded: a node
//! sends a message only if the call succeeded.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use anyhow::{bail, ensure};
use bytes::{Buf as _, BufMut as _, BytesMut};
use onsale_cluster::components::Io;
use onsale_proto::{PARTNER_METHODS, Rpc};
use prost::Message as _;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::sync::{Notify, oneshot};

/// This many calls fit into HTTP/2's initial window, so the client need not track flow control for sending.
pub(crate) const CALLS_MAX: u32 = 256;

const HEAD_BYTES: usize = 9;
const WINDOW: u32 = 1 << 20;

// Frame types.
const DATA: u8 = 0;
const HEADERS: u8 = 1;
const RESET: u8 = 3;
const SETTINGS: u8 = 4;
const PING: u8 = 6;
const GO_AWAY: u8 = 7;
const WINDOW_UPDATE: u8 = 8;

// Frame flags.
const END_STREAM: u8 = 1;
const ACK: u8 = 1;
const END_HEADERS: u8 = 4;

/// One connection, which makes progress while [`MinimalClient::run`] is polled.
pub struct MinimalClient {
    address: String,
    authorization: Vec<u8>,
    state: RefCell<State>,
    has_output: Notify,
}

#[derive(Default)]
struct State {
    output: Vec<u8>,
    started: u32,
    /// The response so far and its receiver, by stream ID.
    calls: BTreeMap<u32, (BytesMut, oneshot::Sender<BytesMut>)>,
    window_used: u32,
}

impl MinimalClient {
    pub fn new(address: &str, authorization: &[u8]) -> MinimalClient {
        let mut state = State::default();
        state.output.put_slice(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
        state.send(SETTINGS, 0, 0, |_| ());
        state.send(WINDOW_UPDATE, 0, 0, |out| out.put_u32(WINDOW));
        MinimalClient {
            address: address.to_owned(),
            authorization: authorization.to_vec(),
            state: RefCell::new(state),
            has_output: Notify::new(),
        }
    }

    /// Returns `None` if the call failed.
    pub async fn call<R: Rpc>(&self, request: R) -> Option<R::Response> {
        let (respond, response) = oneshot::channel();
        {
            let mut state = self.state.borrow_mut();
            // A client's streams have odd IDs.
            let stream = state.started * 2 + 1;
            state.started += 1;
            state.calls.insert(stream, (BytesMut::new(), respond));
            state.send(HEADERS, END_HEADERS, stream, |out| {
                self.headers(PARTNER_METHODS[R::METHOD].path, stream == 1, out);
            });
            state.send(DATA, END_STREAM, stream, |out| {
                // A gRPC message has a five-byte prefix: a compression flag and the length.
                out.put_u8(0);
                out.put_u32(request.encoded_len() as u32);
                request.encode(out).expect("a vector grows");
            });
        }
        self.has_output.notify_one();
        R::Response::decode(response.await.ok()?.get(5..)?).ok()
    }

    /// Like tonic, sends the path and the key with every call, and indexes the other fields.
    fn headers(&self, path: &str, is_first: bool, out: &mut Vec<u8>) {
        out.put_slice(b"\x83\x86"); // POST, http
        // The HPACK prefixes name `:path` (04), `:authority` (41), `content-type` (5f) and `authorization` (0f 08).
        field(b"\x04", path.as_bytes(), out);
        if is_first {
            field(b"\x41", self.address.as_bytes(), out);
            field(b"\x5f", b"application/grpc", out);
            field(b"\x40\x02te", b"trailers", out);
        } else {
            // Refer to the three fields that the first call added to the dynamic table.
            out.put_slice(b"\xc0\xbf\xbe");
        }
        field(b"\x0f\x08", &self.authorization, out);
    }

    /// Writes requests and reads responses until the connection fails.
    pub async fn run(self: Rc<Self>, mut io: Box<dyn Io>) -> anyhow::Result<()> {
        let (mut input, mut output) = (BytesMut::new(), Vec::new());
        loop {
            std::mem::swap(&mut output, &mut self.state.borrow_mut().output);
            io.write_all(&output).await?;
            io.flush().await?;
            output.clear();
            input.reserve(16 << 10);
            tokio::select! {
                () = self.has_output.notified() => {}
                read = io.read_buf(&mut input) => ensure!(read? > 0, "the node closed the connection"),
            }
            self.state.borrow_mut().receive(&mut input)?;
        }
    }
}

fn field(name: &[u8], value: &[u8], out: &mut Vec<u8>) {
    assert!(value.len() < 127, "a header's length must fit one byte");
    out.put_slice(name);
    out.put_u8(value.len() as u8);
    out.put_slice(value);
}

impl State {
    fn send(&mut self, kind: u8, flags: u8, stream: u32, payload: impl FnOnce(&mut Vec<u8>)) {
        let start = self.output.len();
        self.output.put_slice(&[0, 0, 0, kind, flags]);
        self.output.put_u32(stream);
        payload(&mut self.output);
        let length = (self.output.len() - start - HEAD_BYTES) as u32;
        self.output[start..start + 3].copy_from_slice(&length.to_be_bytes()[1..]);
    }

    /// Consumes the whole frames in `input`.
    fn receive(&mut self, input: &mut BytesMut) -> anyhow::Result<()> {
        while let Some((mut head, rest)) = input.split_at_checked(HEAD_BYTES) {
            let length = head.get_uint(3) as usize;
            let (kind, flags, stream) = (head.get_u8(), head.get_u8(), head.get_u32());
            let Some(payload) = rest.get(..length) else {
                break;
            };
            match kind {
                DATA => {
                    self.window_used += length as u32;
                    if let Some((message, _)) = self.calls.get_mut(&stream) {
                        message.put_slice(payload);
                    }
                }
                HEADERS if flags & END_STREAM != 0 => {
                    if let Some((message, respond)) = self.calls.remove(&stream) {
                        let _cancelled = respond.send(message);
                    }
                }
                RESET => drop(self.calls.remove(&stream)),
                SETTINGS if flags & ACK == 0 => self.send(SETTINGS, ACK, 0, |_| ()),
                PING if flags & ACK == 0 => self.send(PING, ACK, 0, |out| out.put_slice(payload)),
                GO_AWAY => bail!("the node is closing the connection"),
                _ => {}
            }
            input.advance(HEAD_BYTES + length);
        }
        if self.window_used > WINDOW / 2 {
            let used = std::mem::take(&mut self.window_used);
            self.send(WINDOW_UPDATE, 0, 0, |out| out.put_u32(used));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;
    use onsale_proto::channel::v1::{ConfirmHoldRequest, ConfirmHoldResponse};

    use super::*;

    #[test]
    fn call_succeeds_only_with_a_message_and_trailers() {
        let client = MinimalClient::new("node", b"Bearer key");
        let mut calls = [(); 4].map(|()| Box::pin(client.call(ConfirmHoldRequest::default())));
        let mut poll = || calls.each_mut().map(|call| call.as_mut().now_or_never());
        assert_eq!(poll(), [None, None, None, None]);
        // Stream 1 gets a message and trailers, 3 only trailers, 5 is reset, and 7 still awaits its trailers.
        let mut node = State::default();
        for stream in [1, 5, 7] {
            node.send(DATA, 0, stream, |out| out.put_slice(&[0; 5]));
        }
        node.send(HEADERS, END_STREAM, 1, |_| ());
        node.send(HEADERS, END_STREAM, 3, |_| ());
        node.send(RESET, 0, 5, |out| out.put_u32(0));
        let mut input = BytesMut::new();
        for byte in node.output {
            input.put_u8(byte);
            client.state.borrow_mut().receive(&mut input).unwrap();
        }
        let done = Some(ConfirmHoldResponse::default());
        assert_eq!(poll(), [Some(done), Some(None), Some(None), None]);
    }
}
