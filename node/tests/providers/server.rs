//! An HTTP server on the loopback interface that puts a twin behind faults.

use std::io;
use std::net::TcpStream;
use std::sync::{Arc, Mutex, MutexGuard};

use mocks::http;
pub use mocks::http::Request;
use payments::account::wire::Message;
use serde_json::Value;

use crate::providers::limits::Limits;
use crate::providers::twins::{Books, Twin};

/// The header by which a buyer passes the faults.
pub const BUYER: &str = "x-buyer";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// The request takes effect, and the connection breaks.
    Lost,
    /// The request takes effect, and no answer comes until the caller gives up.
    Silent,
    /// The request takes effect, and the answer is a 502.
    BadGateway,
    /// The request is refused with this status and this `Retry-After`.
    Busy(u16, u32),
}

pub struct Reply {
    pub status: u16,
    pub message: Message,
}

#[derive(Clone)]
pub struct Server {
    pub twin: Arc<dyn Twin>,
    pub limits: Arc<Limits>,
    books: Arc<Mutex<Books>>,
}

impl Server {
    /// Starts to serve until the process ends.
    pub fn start(twin: impl FnOnce(&str) -> Arc<dyn Twin>) -> Server {
        let listener = mocks::listen();
        let api = format!("http://{}", listener.local_addr().unwrap());
        let server = Server {
            twin: twin(&api),
            limits: Arc::default(),
            books: Arc::new(Mutex::new(Books::new(api))),
        };
        let serving = server.clone();
        mocks::Server::start(listener, move |stream| serving.serve(stream)).detach();
        server
    }

    pub fn books(&self) -> MutexGuard<'_, Books> {
        self.books.lock().unwrap()
    }

    fn serve(&self, stream: &TcpStream) -> io::Result<()> {
        let request = Request::read(stream)?;
        let is_allowed = !request.header(BUYER).is_empty() || self.limits.admit(&request);
        let mut books = self.books();
        let mut fault = None;
        if request.header(BUYER).is_empty() && request.path() != "/news" {
            books.requests += 1;
            let number = books.requests;
            fault = books
                .fault
                .take_if(|(at, _)| *at == number)
                .map(|(_, fault)| fault);
        }
        let mut reply = match fault {
            _ if !is_allowed => Reply::text(429, ""),
            Some(Fault::Busy(status, pause_s)) => {
                Reply::text(status, "").header("retry-after", pause_s)
            }
            _ => self.twin.answer(&mut books, &request),
        };
        crate::providers::transcript::record(&books, &request, &reply);
        drop(books);
        match fault {
            Some(Fault::Lost) => return Ok(()),
            Some(Fault::Silent) => return http::stall(stream),
            Some(Fault::BadGateway) => reply = Reply::text(502, "<h1>Bad Gateway</h1>"),
            _ => {}
        }
        let Message { headers, body } = reply.message;
        let headers: String = headers
            .iter()
            .map(|(name, value)| format!("\r\n{name}: {value}"))
            .collect();
        let head = format!("{} -\r\nconnection: close{headers}", reply.status);
        http::respond_with(stream, &head, body)
    }
}

/// Copies a request's headers and body.
pub fn message_of(request: &Request) -> Message {
    let headers = request.headers();
    let headers = headers.map(|(name, value)| (name.to_owned(), value.to_owned()));
    Message {
        headers: headers.collect(),
        body: request.body.clone(),
    }
}

impl Reply {
    pub fn text(status: u16, body: impl Into<Vec<u8>>) -> Reply {
        Reply {
            status,
            message: Message {
                headers: Vec::new(),
                body: body.into(),
            },
        }
    }

    pub fn json(status: u16, body: Value) -> Reply {
        Reply::text(status, body.to_string())
    }

    pub fn header(mut self, name: &str, value: impl ToString) -> Reply {
        self.message
            .headers
            .push((name.to_owned(), value.to_string()));
        self
    }
}
