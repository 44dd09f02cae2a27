//! Serves a mock provider's API on loopback, and injects faults and rate limits in front of it.

use std::io;
use std::net::TcpStream;
use std::sync::{Arc, Mutex, MutexGuard};

use onsale_mocks::http;
pub use onsale_mocks::http::Request;
use onsale_payments::account::wire::Message;
use serde_json::Value;

use crate::providers::limits::Limits;
use crate::providers::mock_apis::{MockApi, Store};

/// Marks a request as a buyer's, which exempts it from faults and rate limits.
pub const BUYER: &str = "x-buyer";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// The request takes effect, and the connection breaks.
    Lost,
    /// The request takes effect, and the server stalls until the caller times out.
    Silent,
    /// The request takes effect, and the response is a 502.
    BadGateway,
    /// The request is refused with this status and this `Retry-After`.
    Busy(u16, u32),
}

/// An HTTP response. Tests also build requests with it, by passing status 0 and taking its `message`.
pub struct Reply {
    pub status: u16,
    pub message: Message,
}

#[derive(Clone)]
pub struct Server {
    pub mock: Arc<dyn MockApi>,
    pub limits: Arc<Limits>,
    store: Arc<Mutex<Store>>,
}

impl Server {
    /// Serves until the process exits. `mock` builds the API, given the server's URL.
    pub fn start(mock: impl FnOnce(&str) -> Arc<dyn MockApi>) -> Server {
        let listener = onsale_mocks::listen();
        let api = format!("http://{}", listener.local_addr().unwrap());
        let server = Server { mock: mock(&api), limits: Arc::default(), store: Arc::new(Mutex::new(Store::new(api))) };
        let serving = server.clone();
        onsale_mocks::Server::start(listener, move |stream| serving.serve(stream)).detach();
        server
    }

    pub fn store(&self) -> MutexGuard<'_, Store> {
        self.store.lock().unwrap()
    }

    /// Makes the `nth` request from now fail, counting from 1.
    pub fn fail_request(&self, nth: usize, fault: Fault) {
        let mut store = self.store();
        store.fault = Some((store.requests + nth, fault));
    }

    pub fn refund_webhook(&self, refund: usize) -> Option<Message> {
        self.mock.refund_webhook(&self.store(), refund)
    }

    pub fn queue_refund_webhook(&self, refund: usize) {
        let webhook = self.refund_webhook(refund);
        self.store().webhooks.extend(webhook);
    }

    fn serve(&self, stream: &TcpStream) -> io::Result<()> {
        let request = Request::read(stream)?;
        let is_allowed = !request.header(BUYER).is_empty() || self.limits.admit(&request);
        let mut store = self.store();
        let mut fault = None;
        // Only the node's requests are counted and can fail. `/news` receives the sandbox's own webhooks.
        if request.header(BUYER).is_empty() && request.path() != "/news" {
            store.requests += 1;
            let number = store.requests;
            let due = store.fault.take_if(|(at, _)| *at == number);
            fault = due.map(|(_, fault)| fault);
        }
        let mut reply = match fault {
            _ if !is_allowed => Reply::text(429, ""),
            Some(Fault::Busy(status, pause_s)) => Reply::text(status, "").header("retry-after", pause_s),
            _ if store.denies(&request) => Reply::text(403, ""),
            _ => self.mock.respond(&mut store, &request),
        };
        crate::providers::transcript::record(&store, &request, &reply);
        drop(store);
        match fault {
            Some(Fault::Lost) => return Ok(()),
            Some(Fault::Silent) => return http::stall(stream),
            Some(Fault::BadGateway) => reply = Reply::text(502, "<h1>Bad Gateway</h1>"),
            _ => {}
        }
        let Message { headers, body } = reply.message;
        let headers: String = headers.iter().map(|(name, value)| format!("\r\n{name}: {value}")).collect();
        let head = format!("{} -\r\nconnection: close{headers}", reply.status);
        http::respond_with(stream, &head, body)
    }
}

/// Copies a request's headers and body.
pub fn message_of(request: &Request) -> Message {
    let headers = request.headers();
    let headers = headers.map(|(name, value)| (name.to_owned(), value.to_owned()));
    Message { headers: headers.collect(), body: request.body.clone() }
}

impl Reply {
    pub fn text(status: u16, body: impl Into<Vec<u8>>) -> Reply {
        Reply { status, message: Message { headers: Vec::new(), body: body.into() } }
    }

    pub fn json(status: u16, body: Value) -> Reply {
        Reply::text(status, body.to_string())
    }

    pub fn header(mut self, name: &str, value: impl ToString) -> Reply {
        self.message.headers.push((name.to_owned(), value.to_string()));
        self
    }
}
