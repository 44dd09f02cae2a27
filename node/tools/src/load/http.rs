//! A minimal HTTP/1.1 client for benchmarks. A general-purpose client would use more CPU time than the servers, and so
//! hide the differences between them.

use anyhow::{Context as _, ensure};
use onsale_cluster::components::Io;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

pub(crate) const GZIP: &str = "accept-encoding: gzip\r\n";

pub struct Connection {
    stream: Box<dyn Io>,
    buffer: Vec<u8>,
}

pub struct Response<'a> {
    head: &'a str,
    pub body: &'a [u8],
    /// False if the response has no length. Its body is then not awaited, and the connection cannot be reused.
    pub is_complete: bool,
}

/// Formats a GET request. Each line of `headers` must end with CRLF.
pub fn get(path: &str, headers: &str) -> String {
    format!("GET {path} HTTP/1.1\r\nhost: shop\r\n{headers}\r\n")
}

impl Connection {
    pub async fn open(address: &str) -> anyhow::Result<Connection> {
        let stream = TcpStream::connect(address).await.with_context(|| format!("cannot connect to {address}"))?;
        stream.set_nodelay(true)?;
        Ok(Connection::over(Box::new(stream)))
    }

    pub fn over(stream: Box<dyn Io>) -> Connection {
        let buffer = Vec::with_capacity(16 << 10);
        Connection { stream, buffer }
    }

    /// Sends a request, and fails unless the response has this status.
    pub async fn send(&mut self, request: &str, status: &str) -> anyhow::Result<Response<'_>> {
        let response = self.exchange(request).await?;
        ensure!(
            response.status() == status && response.is_complete,
            "expected the status {status} and a length for\n{request}\nbut got\n{}",
            response.head
        );
        Ok(response)
    }

    /// Sends a request, and returns a response of any status.
    pub async fn exchange(&mut self, request: &str) -> anyhow::Result<Response<'_>> {
        self.stream.write_all(request.as_bytes()).await?;
        self.stream.flush().await?;
        self.buffer.clear();
        let body_start = loop {
            self.read().await?;
            let mut windows = self.buffer.windows(4);
            if let Some(at) = windows.position(|bytes| bytes == b"\r\n\r\n") {
                break at + 4;
            }
        };
        let head = self.response(body_start, false)?;
        let length: Option<usize> = match head.status() {
            "204" | "304" => Some(0),
            _ => head.header("content-length").parse().ok(),
        };
        while self.buffer.len() - body_start < length.unwrap_or(0) {
            self.read().await?;
        }
        self.response(body_start, length.is_some())
    }

    async fn read(&mut self) -> anyhow::Result<()> {
        let bytes = self.stream.read_buf(&mut self.buffer).await?;
        ensure!(bytes > 0, "the server closed the connection");
        Ok(())
    }

    fn response(&self, body_start: usize, is_complete: bool) -> anyhow::Result<Response<'_>> {
        let (head, body) = self.buffer.split_at(body_start);
        Ok(Response { head: std::str::from_utf8(head)?, body, is_complete })
    }
}

impl Response<'_> {
    pub fn status(&self) -> &str {
        self.head.get(9..12).unwrap_or_default()
    }

    pub fn headers(&self) -> impl Iterator<Item = (&str, &str)> {
        self.head.lines().filter_map(|line| line.split_once(':'))
    }

    /// Returns a header's value, or an empty string.
    pub fn header(&self, name: &str) -> &str {
        self.headers().find(|(key, _)| key.eq_ignore_ascii_case(name)).map_or("", |(_, value)| value.trim())
    }
}
