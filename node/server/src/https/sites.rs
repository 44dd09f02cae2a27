//! Passes each request to the shop or the console by its host, and answers challenges and redirects itself.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{Either, Full};
use hyper::body::Incoming;
use hyper::header::{self, HeaderValue};
use hyper::{HeaderMap, Request, StatusCode, Version};
use hyper_util::rt::TokioIo;
use onsale_connections::RequestBody;
use onsale_engine::forward::{CALLER_HEADER, HOP_HEADER};
use onsale_shop::address;
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::time::timeout;

use super::{Host, Hosts};
use crate::config::https::Site;

/// How long a buyer waits for a shop that is starting.
const START_TIMEOUT: Duration = Duration::from_secs(10);

type Response = hyper::Response<Either<Full<Bytes>, Incoming>>;

pub(super) struct Sites {
    pub hosts: Arc<Hosts>,
    pub shop: watch::Receiver<Option<onsale_shop::Server>>,
    /// The shop's limits and trusted proxies apply to all hosts.
    pub settings: onsale_shop::Config,
    pub console: SocketAddr,
}

impl Sites {
    pub async fn respond(&self, request: Request<RequestBody>, peer: IpAddr, is_secure: bool) -> Response {
        let name = request.headers().get(header::HOST).and_then(|it| it.to_str().ok());
        let Some(host) = name.and_then(|name| self.hosts.find(name)) else {
            return text(StatusCode::MISDIRECTED_REQUEST, "This server has no site at this address.\n");
        };
        let target = request.uri().path_and_query().map_or("/", |it| it.as_str());
        // Port 443 answers too, because a CDN may redirect the challenge there.
        if let Some(token) = target.strip_prefix("/.well-known/acme-challenge/") {
            return challenge(host, token);
        }
        let result = match host.site {
            Site::ShopAlias => redirect(&self.settings.public_url, target),
            _ if !is_secure => redirect(&format!("https://{}", host.name), target),
            Site::Shop => self.call_shop(request, peer).await,
            Site::Console | Site::ConsoleAlias => self.call_console(request, peer).await,
        };
        result.unwrap_or_else(|error| {
            tracing::debug!(host = host.name, %error, "cannot pass a request on");
            text(StatusCode::SERVICE_UNAVAILABLE, "This site is unavailable. Try again shortly.\n")
        })
    }

    async fn call_shop(&self, request: Request<RequestBody>, peer: IpAddr) -> anyhow::Result<Response> {
        let mut running = self.shop.clone();
        loop {
            let shop = running.borrow_and_update().clone();
            if let Some(shop) = shop {
                return Ok(shop.handle(request, peer).await.map(Either::Left));
            }
            timeout(START_TIMEOUT, running.changed()).await??;
        }
    }

    /// Streams both bodies. Each request has its own connection, so that none can run into another client's.
    async fn call_console(&self, mut request: Request<RequestBody>, peer: IpAddr) -> anyhow::Result<Response> {
        let client = address::client(peer, request.headers(), &self.settings.trusted_proxies);
        name_client(request.headers_mut(), client)?;
        *request.version_mut() = Version::HTTP_11;
        let stream = TcpStream::connect(self.console).await?;
        stream.set_nodelay(true)?;
        let (mut sender, connection) = hyper::client::conn::http1::handshake(TokioIo::new(stream)).await?;
        tokio::spawn(connection);
        let mut response = sender.send_request(request).await?;
        let headers = response.headers_mut();
        headers.remove(header::CONNECTION);
        headers.insert(header::STRICT_TRANSPORT_SECURITY, HeaderValue::from_static("max-age=15552000"));
        Ok(response.map(Either::Right))
    }
}

/// Replaces the headers that only a proxy or a node may set, and removes those of the client's own connection.
fn name_client(headers: &mut HeaderMap, client: IpAddr) -> anyhow::Result<()> {
    for name in ["connection", "expect", "upgrade", "forwarded", "x-forwarded-host", HOP_HEADER, CALLER_HEADER] {
        headers.remove(name);
    }
    headers.insert("x-forwarded-for", client.to_string().parse()?);
    headers.insert("x-forwarded-proto", HeaderValue::from_static("https"));
    Ok(())
}

fn challenge(host: &Host, token: &str) -> Response {
    match &*host.challenge.borrow() {
        Some((current, response)) if current == token => text(StatusCode::OK, response),
        _ => text(StatusCode::NOT_FOUND, "There is no such challenge.\n"),
    }
}

fn redirect(origin: &str, target: &str) -> anyhow::Result<Response> {
    let location = format!("{origin}/{}", target.trim_start_matches('/'));
    let mut response = text(StatusCode::PERMANENT_REDIRECT, "");
    response.headers_mut().insert(header::LOCATION, HeaderValue::from_bytes(location.as_bytes())?);
    Ok(response)
}

fn text(status: StatusCode, body: &str) -> Response {
    let mut response = Response::new(Either::Left(Full::from(body.to_owned())));
    *response.status_mut() = status;
    let headers = response.headers_mut();
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("text/plain"));
    // A cached redirect would loop after a change back to a former domain.
    headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    response
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn client_cannot_pose_as_a_proxy_or_a_node() {
        let mut headers = HeaderMap::new();
        for name in ["x-forwarded-for", "x-forwarded-for", "x-forwarded-proto", "forwarded", HOP_HEADER, CALLER_HEADER]
        {
            headers.append(name, HeaderValue::from_static("192.0.2.9"));
        }
        name_client(&mut headers, [192, 0, 2, 1].into()).unwrap();
        assert_eq!(headers.len(), 2);
        assert_eq!(headers["x-forwarded-for"], "192.0.2.1");
        assert_eq!(headers["x-forwarded-proto"], "https");
    }
}
