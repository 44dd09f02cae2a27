//! Minimal HTTP/1.1 for stubs. A handler gets the connection, so it can also stall or hang up.

use std::collections::BTreeMap;
use std::io::{self, BufRead as _, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};

use crate::{Server, listen};

/// Handles one request per connection until the process ends, and returns the server's address.
pub fn serve<F>(handle: F) -> SocketAddr
where
    F: Fn(Request, &TcpStream) -> io::Result<()> + Send + Sync + 'static,
{
    Server::start(listen(), move |stream| handle(Request::read(stream)?, stream)).detach()
}

/// Writes the last response of a connection.
pub fn respond(stream: impl Write, status: u16, body: impl AsRef<[u8]>) -> io::Result<()> {
    respond_with(stream, &format!("{status} -\r\nconnection: close"), body)
}

/// Writes a response. `head` is the status and any header lines, as in `302 Found\r\nlocation: /`.
pub fn respond_with(mut stream: impl Write, head: &str, body: impl AsRef<[u8]>) -> io::Result<()> {
    let length = body.as_ref().len();
    let head = format!("HTTP/1.1 {head}\r\ncontent-length: {length}\r\n\r\n");
    stream.write_all(&[head.as_bytes(), body.as_ref()].concat())
}

/// Sends nothing until the client hangs up.
pub fn stall(mut stream: &TcpStream) -> io::Result<()> {
    stream.read_to_end(&mut Vec::new()).map(drop)
}

#[derive(Default)]
pub struct Request {
    pub method: String,
    /// The path with the query.
    pub target: String,
    /// The request line and the headers, as they were sent.
    pub head: String,
    pub body: Vec<u8>,
}

impl Request {
    /// Reads one request. Chunked bodies and pipelining are not supported.
    pub fn read(stream: impl Read) -> io::Result<Request> {
        let (mut reader, mut request) = (BufReader::new(stream), Request::default());
        while !request.head.ends_with("\r\n\r\n") {
            if reader.read_line(&mut request.head)? == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
        }
        let mut words = request.head.split(' ');
        request.method = words.next().unwrap_or_default().to_owned();
        request.target = words.next().unwrap_or_default().to_owned();
        request.body = vec![0; request.header("content-length").parse().unwrap_or(0)];
        reader.read_exact(&mut request.body)?;
        Ok(request)
    }

    pub fn path(&self) -> &str {
        self.target.split('?').next().unwrap()
    }

    /// Returns the method and then the segments of the path.
    pub fn route(&self) -> Vec<&str> {
        let segments = self.path().split('/').skip(1);
        [self.method.as_str()].into_iter().chain(segments).collect()
    }

    /// Returns the name and value of each header.
    pub fn headers(&self) -> impl Iterator<Item = (&str, &str)> {
        let lines = self.head.lines().skip(1);
        let headers = lines.filter_map(|line| line.split_once(':'));
        headers.map(|(name, value)| (name, value.trim()))
    }

    /// Returns a header's value, or an empty string.
    pub fn header(&self, name: &str) -> &str {
        let found = self.headers().find(|(it, _)| it.eq_ignore_ascii_case(name));
        found.map_or("", |(_, value)| value)
    }

    pub fn text(&self) -> &str {
        str::from_utf8(&self.body).unwrap()
    }

    /// Returns the body as JSON, or `null`.
    pub fn json(&self) -> serde_json::Value {
        serde_json::from_slice(&self.body).unwrap_or_default()
    }

    /// Returns the fields of the query and of a form together.
    pub fn fields(&self) -> BTreeMap<String, String> {
        let query = self.target.split_once('?').map_or("", |(_, query)| query);
        let content_type = self.header("content-type");
        let is_form = content_type.starts_with("application/x-www-form-urlencoded");
        let form = if is_form { self.text() } else { "" };
        serde_urlencoded::from_str(&format!("{query}&{form}")).unwrap()
    }
}
