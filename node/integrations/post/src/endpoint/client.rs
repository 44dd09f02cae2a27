//! The asynchronous HTTP/1.1 client of one endpoint. It follows the rules of `onsale_outbound` for notifications: it
//! connects only to addresses that the guard allows, uses no proxy, follows no redirect, and is silent in a test copy.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use hyper::client::conn::http1::{self, SendRequest};
use hyper::header::{ACCEPT, HOST, USER_AGENT};
use hyper::{Request, Response, Uri};
use hyper_util::rt::TokioIo;
use rustls::{ClientConfig, RootCertStore};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::sync::OnceCell;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout, timeout_at};
use tokio_rustls::TlsConnector;

use crate::guard::Guard;
use crate::http::{RESPONSE_BYTES_MAX, Reply, retry_after};
use crate::trust;
use crate::webhook::Signed;

const LOOKUP_TIMEOUT: Duration = Duration::from_secs(4);
/// How long an address may take to accept a connection while there are others to try.
const NEXT_ADDRESS_AFTER: Duration = Duration::from_secs(3);
/// A firewall may have forgotten a connection that has been idle for longer.
const IDLE_MAX: Duration = Duration::from_secs(15);
const HEAD_BYTES_MAX: usize = 64 << 10;

/// Has the system's CA certificates. All endpoints share it.
static TLS: OnceCell<Arc<ClientConfig>> = OnceCell::const_new();

pub struct Client {
    uri: Uri,
    guard: Guard,
    /// The time limit of a whole call.
    timeout: Duration,
    /// The connection of the last call, and when that ended.
    idle: Option<(Connection, Instant)>,
}

struct Connection {
    sender: SendRequest<Full<Bytes>>,
    /// Drives the socket, and closes it when it is dropped.
    _task: JoinSet<hyper::Result<()>>,
}

impl Client {
    /// Fails unless the host has an address that the guard allows.
    pub async fn open(uri: Uri, guard: Guard, timeout: Duration) -> io::Result<Client> {
        guard.await_addresses(LOOKUP_TIMEOUT).await?;
        Ok(Client { uri, guard, timeout, idle: None })
    }

    pub async fn post(&mut self, signed: &Signed) -> io::Result<Reply> {
        // This blocks only while a node starts, which is before it sends webhooks.
        onsale_outbound::copy::check()?;
        let deadline = Instant::now() + self.timeout;
        let (connection, response) = timeout_at(deadline, self.send(signed)).await.map_err(|_| timed_out())??;
        let (head, incoming) = response.into_parts();
        let mut body = Vec::new();
        let read = timeout_at(deadline, read_body(incoming, &mut body)).await.unwrap_or_else(|_| Err(timed_out()));
        if read.is_ok() && (body.len() as u64) < RESPONSE_BYTES_MAX {
            self.idle = Some((connection, Instant::now()));
        }
        Ok(Reply { status: head.status, body, read, retry_after: retry_after(&head.headers) })
    }

    async fn send(&mut self, signed: &Signed) -> io::Result<(Connection, Response<Incoming>)> {
        let idle = self.idle.take().filter(|(_, since)| since.elapsed() < IDLE_MAX);
        if let Some((mut connection, _)) = idle {
            let request = self.request(signed)?;
            // The receiver may have closed it meanwhile. If the message did arrive, its ID shows the repeat.
            if let Ok(response) = connection.send(request).await {
                return Ok((connection, response));
            }
        }
        let request = self.request(signed)?;
        let mut connection = self.connect().await?;
        let response = connection.send(request).await.map_err(io::Error::other)?;
        Ok((connection, response))
    }

    fn request(&self, signed: &Signed) -> io::Result<Request<Full<Bytes>>> {
        let query = self.uri.query().map(|query| format!("?{query}")).unwrap_or_default();
        let mut request = Request::post(format!("{}{query}", self.uri.path()))
            .header(HOST, self.uri.authority().map_or("", |it| it.as_str()))
            .header(USER_AGENT, onsale_outbound::USER_AGENT)
            .header(ACCEPT, "*/*");
        for (name, value) in &signed.headers {
            request = request.header(*name, value.as_str());
        }
        request.body(Full::new(Bytes::copy_from_slice(&signed.body))).map_err(io::Error::other)
    }

    async fn connect(&self) -> io::Result<Connection> {
        let stream = self.dial().await?;
        stream.set_nodelay(true)?;
        if self.uri.scheme_str() == Some("http") {
            return Connection::start(stream).await;
        }
        let connector = TlsConnector::from(Arc::clone(TLS.get_or_try_init(load_tls).await?));
        let stream = connector.connect(self.guard.host.clone(), stream).await?;
        Connection::start(stream).await
    }

    async fn dial(&self) -> io::Result<TcpStream> {
        let mut addresses = self.guard.await_addresses(LOOKUP_TIMEOUT).await?;
        let last = addresses.pop().ok_or(io::ErrorKind::AddrNotAvailable)?;
        for address in addresses {
            if let Ok(Ok(stream)) = timeout(NEXT_ADDRESS_AFTER, TcpStream::connect(address)).await {
                return Ok(stream);
            }
        }
        TcpStream::connect(last).await
    }
}

impl Connection {
    async fn start<T: AsyncRead + AsyncWrite + Send + Unpin + 'static>(stream: T) -> io::Result<Connection> {
        let mut http = http1::Builder::new();
        http.max_buf_size(HEAD_BYTES_MAX);
        let handshake = http.handshake::<_, Full<Bytes>>(TokioIo::new(stream));
        let (sender, connection) = handshake.await.map_err(io::Error::other)?;
        let mut task = JoinSet::new();
        task.spawn(connection);
        Ok(Connection { sender, _task: task })
    }

    async fn send(&mut self, request: Request<Full<Bytes>>) -> hyper::Result<Response<Incoming>> {
        self.sender.ready().await?;
        self.sender.send_request(request).await
    }
}

/// Reads a body until it ends or has reached its limit, and returns its length.
async fn read_body(mut incoming: Incoming, body: &mut Vec<u8>) -> io::Result<usize> {
    while (body.len() as u64) < RESPONSE_BYTES_MAX {
        let Some(frame) = incoming.frame().await else {
            break;
        };
        body.extend_from_slice(&frame.map_err(io::Error::other)?.into_data().unwrap_or_default());
    }
    Ok(body.len())
}

async fn load_tls() -> io::Result<Arc<ClientConfig>> {
    let certificates = tokio::task::spawn_blocking(|| trust::ca_certs("")).await?.map_err(io::Error::other)?;
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(certificates);
    // A failure is not kept, so the next call reads them again.
    if roots.is_empty() {
        return Err(io::Error::other("the node has no CA certificates. Ask the operator to install them"));
    }
    let builder = ClientConfig::builder_with_provider(trust::crypto_provider());
    let builder = builder.with_safe_default_protocol_versions().map_err(io::Error::other)?;
    Ok(Arc::new(builder.with_root_certificates(roots).with_no_client_auth()))
}

fn timed_out() -> io::Error {
    io::Error::new(io::ErrorKind::TimedOut, "timeout: the receiver did not respond in time")
}
