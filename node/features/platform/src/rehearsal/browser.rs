//! Sends requests to one public URL, and follows no redirect. Unlike the clients of `outbound`, it knows its own address
//! and the server's certificate, which the rehearsal needs as evidence.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt as _, Full};
use hyper::{HeaderMap, Request, Uri};
use hyper_util::rt::TokioIo;
use onsale_admin::type_erased::blocking;
use onsale_cluster::components::Io;
use onsale_post::AddressGuard;
use rustls::pki_types::ServerName;
use rustls::{ClientConfig, RootCertStore};
use tokio::net::{TcpSocket, TcpStream, lookup_host};
use tokio::task::JoinSet;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;

use super::steps::{Finding, Verdict, failed, require};

const TIMEOUT: Duration = Duration::from_secs(6);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
const BODY_BYTES_MAX: usize = 1 << 20;
/// Differs from the address of a proxy on this machine.
const LOOPBACK_SOURCE: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 77);

pub(super) struct Browser {
    pub url: String,
    pub uri: Uri,
    addresses: Vec<SocketAddr>,
    tls: Option<TlsConnector>,
}

pub(super) struct Page {
    /// The URL without its token.
    pub url: String,
    pub status: u16,
    pub headers: HeaderMap,
    /// Of an event stream, only the first message.
    pub text: String,
    pub source: IpAddr,
    pub certificate_ends_s: Option<u64>,
}

fn host(url: &str) -> String {
    let uri: Uri = url.parse().unwrap_or_default();
    uri.host().unwrap_or_default().trim_matches(['[', ']', '.']).to_ascii_lowercase()
}

/// Returns whether a URL has one of the names that RFC 2606 reserves for documentation and tests.
pub(super) fn is_reserved(url: &str) -> bool {
    let host = format!(".{}", host(url));
    let names = [".example", ".invalid", ".test", ".example.com", ".example.net", ".example.org"];
    names.iter().any(|name| host.ends_with(name))
}

pub(super) fn is_local(url: &str) -> bool {
    let host = host(url);
    host.rsplit('.').next() == Some("localhost") || host.parse().is_ok_and(|it: IpAddr| it.is_loopback())
}

impl Browser {
    /// Looks the host up. A URL that an organiser has entered needs a `guard`.
    pub async fn open(url: &str, guard: Option<AddressGuard>) -> Verdict<Browser> {
        require(!is_reserved(url), failed("placeholder").at(url))?;
        let unresolved = |reason: String| failed("dns").at(url).value(reason);
        let uri = url.parse::<Uri>().map_err(|it| unresolved(it.to_string()))?;
        let (host, is_https) = (host(url), uri.scheme_str() == Some("https"));
        let port = uri.port_u16().unwrap_or(if is_https { 443 } else { 80 });
        let addresses = if let Some(guard) = guard {
            let url = url.to_owned();
            let found = blocking(move || guard.addresses(&url, TIMEOUT)).await;
            found.map_err(|it| unresolved(it.detail.into_text()))?.map_err(unresolved)?
        } else if host.rsplit('.').next() == Some("localhost") {
            vec![(Ipv4Addr::LOCALHOST, port).into(), (Ipv6Addr::LOCALHOST, port).into()]
        } else {
            let found = timeout(TIMEOUT, lookup_host((host, port))).await.unwrap_or_else(|elapsed| Err(elapsed.into()));
            found.map_err(|it| unresolved(it.to_string()))?.collect()
        };
        let tls = if is_https {
            Some(blocking(connector).await.map_err(|it| failed("certificate").at(url).value(it.detail))?)
        } else {
            None
        };
        Ok(Browser { url: url.into(), uri, addresses, tls })
    }

    pub async fn get(&self, path: &str) -> Verdict<Page> {
        self.send("GET", path, &[], "").await
    }

    pub async fn send(&self, method: &str, path: &str, headers: &[(&str, &str)], body: &str) -> Verdict<Page> {
        let url = without_token(&format!("{}{path}", self.url));
        let mut request = Request::builder()
            .method(method)
            .uri(format!("{}{path}", self.uri.path().trim_end_matches('/')))
            .header("host", self.uri.authority().map_or("", |it| it.as_str()))
            .header("user-agent", "Mozilla/5.0 (compatible; Onsale rehearsal)")
            .header("accept", "*/*");
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let request = request.body(Full::new(Bytes::from(body.to_owned())));
        let request = request.map_err(|it| failed("unreachable").at(&url).value(it))?;
        match timeout(TIMEOUT, Box::pin(self.exchange(request, url.clone()))).await {
            Ok(result) => result.map_err(|error| self.explain(&error)),
            Err(_) => Err(failed("timeout").at(&url)),
        }
    }

    fn explain(&self, error: &io::Error) -> Finding {
        let cause = match error.get_ref().and_then(|it| it.downcast_ref::<rustls::Error>()) {
            Some(rustls::Error::InvalidCertificate(_)) => "certificate",
            Some(_) => "handshake",
            None => "unreachable",
        };
        failed(cause).at(&self.url).value(error)
    }

    async fn exchange(&self, request: Request<Full<Bytes>>, url: String) -> io::Result<Page> {
        let tcp = self.connect().await?;
        let (source, mut certificate_ends_s) = (tcp.local_addr()?.ip(), None);
        let io: Box<dyn Io> = match &self.tls {
            Some(connector) => {
                let name = ServerName::try_from(host(&self.url)).map_err(io::Error::other)?;
                let stream = connector.connect(name, tcp).await?;
                let chain = stream.get_ref().1.peer_certificates().unwrap_or_default();
                certificate_ends_s = chain.first().and_then(|it| onsale_tls::directory::not_after_s(it).ok());
                Box::new(stream)
            }
            None => Box::new(tcp),
        };
        let handshake = hyper::client::conn::http1::handshake(TokioIo::new(io)).await;
        let (mut sender, connection) = handshake.map_err(io::Error::other)?;
        // Dropping the set closes the connection.
        let mut task = JoinSet::new();
        task.spawn(connection);
        let response = sender.send_request(request).await.map_err(io::Error::other)?;
        let (head, mut body) = response.into_parts();
        let kind = head.headers.get("content-type");
        let is_stream = kind.is_some_and(|it| it.as_bytes().starts_with(b"text/event-stream"));
        let (mut bytes, max) = (Vec::new(), if is_stream { 1 } else { BODY_BYTES_MAX });
        while bytes.len() < max
            && let Some(frame) = body.frame().await
        {
            bytes.extend_from_slice(&frame.map_err(io::Error::other)?.into_data().unwrap_or_default());
        }
        Ok(Page {
            url,
            status: head.status.as_u16(),
            headers: head.headers,
            text: String::from_utf8_lossy(&bytes).into(),
            source,
            certificate_ends_s,
        })
    }

    async fn connect(&self) -> io::Result<TcpStream> {
        let mut result = Err(io::ErrorKind::AddrNotAvailable.into());
        for address in &self.addresses {
            result = connect(*address).await;
            if result.is_ok() {
                break;
            }
        }
        result
    }
}

async fn connect(address: SocketAddr) -> io::Result<TcpStream> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
    if address.is_ipv4() && address.ip().is_loopback() {
        // Some systems have only one loopback address. The client's address then stays unproven.
        _ = socket.bind((LOOPBACK_SOURCE, 0).into());
    }
    timeout(CONNECT_TIMEOUT, socket.connect(address)).await?
}

fn connector() -> TlsConnector {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    let config = ClientConfig::builder_with_provider(onsale_tls::cryptography())
        .with_safe_default_protocol_versions()
        .expect("ring supports the default versions")
        .with_root_certificates(roots);
    Arc::new(config.with_no_client_auth()).into()
}

/// Cuts a URL before its query, and before the part that only a rehearsal or a preview uses.
fn without_token(url: &str) -> String {
    let ends = ["?", "/e/0/", "/preview/", "/echo/"].map(|mark| url.find(mark));
    url[..ends.into_iter().flatten().min().unwrap_or(url.len())].into()
}

impl Page {
    pub fn lines(&self, name: &str) -> Vec<&str> {
        self.headers.get_all(name).iter().filter_map(|it| it.to_str().ok()).collect()
    }

    /// Returns all lines of a header, in lower case.
    pub fn header(&self, name: &str) -> String {
        self.lines(name).join(", ").to_ascii_lowercase()
    }

    pub fn failed(&self, cause: &str) -> Finding {
        failed(cause).at(&self.url)
    }

    /// Explains any status but 200.
    pub fn success(self) -> Verdict<Page> {
        let cause = match self.status {
            200 => return Ok(self),
            _ if self.header("onsale-echo") == "refused" => "other_cluster",
            300..=399 => return Err(self.failed("redirect").value(without_token(&self.header("location")))),
            401 | 403 | 405 | 406 => "blocked",
            413 => "too_large",
            429 => "rate_limited",
            500.. => "upstream",
            _ => "misrouted",
        };
        Err(self.failed(cause).value(self.status))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_are_classified_by_whole_labels() {
        assert!(is_reserved("https://Tickets.Example.:8443") && is_reserved("https://example.org/a"));
        assert!(!is_reserved("https://example.localhost"));
        assert!(is_local("http://[::1]:80") && is_local("https://shop.localhost"));
        assert!(!is_local("https://localhost.example"));
    }
}
