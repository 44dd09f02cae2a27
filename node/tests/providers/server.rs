//! An HTTP server on the loopback interface that puts a twin behind faults.

use std::collections::BTreeMap;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex, MutexGuard};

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

pub struct Request {
    pub method: String,
    /// The path with the query.
    pub target: String,
    pub message: Message,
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
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let api = format!("http://{}", listener.local_addr().unwrap());
        let server = Server {
            twin: twin(&api),
            limits: Arc::default(),
            books: Arc::new(Mutex::new(Books::new(api))),
        };
        let serving = server.clone();
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let serving = serving.clone();
                std::thread::spawn(move || serving.serve(stream));
            }
        });
        server
    }

    pub fn books(&self) -> MutexGuard<'_, Books> {
        self.books.lock().unwrap()
    }

    fn serve(&self, mut stream: TcpStream) -> Option<()> {
        let request = read(&stream)?;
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
            Some(Fault::Lost) => return None,
            Some(Fault::Silent) => return stream.read(&mut [0]).ok().map(drop),
            Some(Fault::BadGateway) => reply = Reply::text(502, "<h1>Bad Gateway</h1>"),
            _ => {}
        }
        let Message { headers, body } = reply.message;
        let headers: String = headers
            .iter()
            .map(|(name, value)| format!("{name}: {value}\r\n"))
            .collect();
        let (status, length) = (reply.status, body.len());
        let head = format!(
            "HTTP/1.1 {status} -\r\nconnection: close\r\ncontent-length: {length}\r\n{headers}\r\n"
        );
        stream.write_all(&[head.as_bytes(), &body].concat()).ok()
    }
}

fn read(stream: &TcpStream) -> Option<Request> {
    let mut reader = BufReader::new(stream);
    let mut lines = (&mut reader).lines().map_while(Result::ok);
    let first = lines.next()?;
    let headers = lines.map_while(|line| {
        let (name, value) = line.split_once(':')?;
        Some((name.to_owned(), value.trim().to_owned()))
    });
    let mut message = Message {
        headers: headers.collect(),
        body: Vec::new(),
    };
    message.body = vec![0; message.header("content-length").parse().unwrap_or(0)];
    reader.read_exact(&mut message.body).ok()?;
    let mut words = first.split(' ').map(str::to_owned);
    Some(Request {
        method: words.next()?,
        target: words.next()?,
        message,
    })
}

impl Request {
    pub fn path(&self) -> &str {
        self.target.split('?').next().unwrap()
    }

    /// Returns the method and then the segments of the path.
    pub fn route(&self) -> Vec<&str> {
        [self.method.as_str()]
            .into_iter()
            .chain(self.path().split('/').skip(1))
            .collect()
    }

    pub fn header(&self, name: &str) -> &str {
        self.message.header(name)
    }

    pub fn text(&self) -> &str {
        str::from_utf8(&self.message.body).unwrap()
    }

    pub fn json(&self) -> Value {
        serde_json::from_str(self.text()).unwrap_or_default()
    }

    /// Returns the fields of the query and of a form together.
    pub fn fields(&self) -> BTreeMap<String, String> {
        let query = self.target.split_once('?').map_or("", |(_, query)| query);
        let is_form = self
            .header("content-type")
            .starts_with("application/x-www-form-urlencoded");
        serde_urlencoded::from_str(&format!(
            "{query}&{}",
            if is_form { self.text() } else { "" }
        ))
        .unwrap()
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
