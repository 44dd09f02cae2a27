//! Webhooks against receivers that work, refuse or misbehave.
//!
//! A failed message is *deferred* (retried on its own) or *postponed* (its whole destination pauses).

use std::io::{self, Read, Write};
use std::net::TcpListener;
use std::sync::Arc;
use std::time::Duration;

use onsale_mocks::http::{Request, respond_with};
use onsale_payments::signature::standard::{Headers, Key, check};
use onsale_post::{DeliveryError, DestinationConfig};

use crate::server::{Identity, endless, serve};
use crate::{assert_fails, message, open, open_with};

const SECRET: &str = "whsec_c2VjcmV0";

fn hook(port: u16) -> DestinationConfig {
    DestinationConfig { to: format!("http://127.0.0.1:{port}/hook"), secret: SECRET.into(), ..Default::default() }
}

/// Checks the signature of each request and answers with `status`.
fn receive(mut stream: impl Read + Write, status: &str) -> io::Result<()> {
    loop {
        let request = Request::read(&mut stream)?;
        let headers = Headers {
            id: request.header("webhook-id"),
            timestamp: request.header("webhook-timestamp"),
            signature: request.header("webhook-signature"),
        };
        let now_s = jiff::Timestamp::now().as_second() as u64;
        check(&Key::read(SECRET), headers, &request.body, now_s).unwrap();
        respond_with(&mut stream, status, r#"{"reference":"T1"}"#)?;
    }
}

#[test]
fn signed_webhooks_share_a_connection() {
    let adapter = open(hook(serve(|stream| receive(stream, "200 OK"))));
    for _ in 0..3 {
        assert_eq!(adapter.deliver(&message()).unwrap().reference, "T1");
    }
}

#[test]
fn status_decides_how_to_retry() {
    for status in [302, 307, 400, 401, 403, 404, 408, 410, 422, 423, 429, 500] {
        let port = serve(move |stream| receive(stream, &format!("{status} No\r\nlocation: /b")));
        let kind = match status {
            400 | 422 | 423 => "deferred",
            _ => "postponed",
        };
        let outcome = open(hook(port)).deliver(&message());
        assert_fails(outcome, kind, &format!("HTTP {status}"));
    }
}

#[test]
fn retry_after_is_parsed_and_capped() {
    for (value, pause_s) in [("7", Some(7)), ("Fri, 01 Jan 2100 00:00:00 GMT", Some(3600)), ("soon", None)] {
        let port = serve(move |stream| receive(stream, &format!("429 No\r\nretry-after: {value}")));
        let Err(DeliveryError::Later { after, .. }) = open(hook(port)).deliver(&message()) else { panic!("{value}") };
        assert_eq!(after, pause_s.map(Duration::from_secs));
    }
}

#[test]
fn closed_or_slow_connection_postpones_the_message() {
    let adapter = open(hook(serve(|_| Ok(()))));
    assert_fails(adapter.deliver(&message()), "postponed", "");
    for start in ["HTTP/1.1 200 OK\r\nx: ", "HTTP/1.1 200 OK\r\n\r\n"] {
        let adapter = open(DestinationConfig { timeout_ms: Some(200), ..hook(endless(start, "x".into())) });
        assert_fails(adapter.deliver(&message()), "postponed", "timeout");
    }
}

#[test]
fn endless_response_is_truncated() {
    let port = endless("HTTP/1.1 200 OK\r\n\r\n", "x".repeat(20_000));
    assert_eq!(open(hook(port)).deliver(&message()).unwrap().reference, "");
}

#[test]
fn tls_needs_a_trusted_certificate() {
    for is_trusted in [true, false] {
        let identity = Identity::new("localhost");
        let ca_cert = if is_trusted { identity.ca_cert() } else { String::new() };
        let port = serve(move |stream| receive(identity.wrap(stream), "200 OK"));
        let outcome = open(DestinationConfig { to: format!("https://localhost:{port}"), ca_cert, ..hook(port) })
            .deliver(&message());
        if is_trusted {
            outcome.unwrap();
        } else {
            assert_fails(outcome, "postponed", "certificate");
        }
    }
}

#[test]
fn host_with_private_address_is_not_called() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    listener.set_nonblocking(true).unwrap();
    let port = listener.local_addr().unwrap().port();
    for (scheme, mut config) in [("https", hook(port)), ("smtp", crate::smtp::relay(port))] {
        config.to = format!("{scheme}://localhost:{port}");
        let outcome = open_with(&[], config).deliver(&message());
        assert_fails(outcome, "postponed", "allow_private = true");
    }
    assert!(listener.accept().is_err());
}

#[test]
fn private_host_is_allowed_only_for_its_destination() {
    let own = DestinationConfig { allow_private: true, ..hook(serve(|stream| receive(stream, "200 OK"))) };
    open_with(&[], own.clone()).deliver(&message()).unwrap();
    let other = DestinationConfig { name: "other".into(), allow_private: false, ..own.clone() };
    let destinations = vec![DestinationConfig { name: "own".into(), ..own }, other];
    let error = onsale_post::Config { destinations, ..Default::default() }.check().unwrap_err();
    assert!(error.contains(r#"["other"].to: 127.0.0.1 is not a public address"#), "{error}");
}

#[tokio::test]
async fn partner_endpoint_reaches_no_private_address_and_reveals_no_response() {
    let private = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let (port, secrets) = (private.local_addr().unwrap().port(), ["secret".to_owned()]);
    for (origin, reason) in [
        ("https://127.0.0.1", "not a public address"),
        ("HTTPS://LocalHost", "not a public address"),
        ("https://[::ffff:127.0.0.1]", "not a public address"),
        ("http://localhost", "use https://"),
        ("https://user@localhost", "username"),
        ("smtp://localhost", "begins with https://"),
        ("file:localhost", "begins with https://"),
    ] {
        let error = onsale_post::Endpoint::open(&format!("{origin}:{port}"), &secrets, &[]).await.err().unwrap();
        assert!(error.contains(reason), "{origin}: {error}");
    }
    let head = format!("302 Found\r\nlocation: http://127.0.0.1:{port}/");
    let address =
        onsale_mocks::http::serve(move |_, stream| onsale_mocks::http::respond_with(stream, &head, "internal"));
    let mut endpoint = partner_endpoint(address.port()).await;
    let message =
        onsale_post::Notification { id: "1".into(), kind: "test".into(), source: "/".into(), ..Default::default() };
    assert_eq!(endpoint.deliver(&message).await.unwrap_err().reason(), "HTTP 302");
    private.set_nonblocking(true).unwrap();
    assert!(private.accept().is_err());
}

async fn partner_endpoint(port: u16) -> onsale_post::Endpoint {
    let url = format!("http://127.0.0.1:{port}/hook");
    onsale_post::Endpoint::open(&url, &[SECRET.into()], &["127.0.0.1".into()]).await.unwrap()
}

/// The runtime has one thread, so the messages arrive only if the stalled calls leave it free.
#[tokio::test]
async fn partner_endpoint_sends_while_others_stall() {
    let (arrived, mut arrivals) = tokio::sync::mpsc::channel(20);
    let silent = onsale_mocks::http::serve(move |_, stream| {
        arrived.try_send(()).unwrap();
        onsale_mocks::http::stall(stream)
    });
    let mut stalled = tokio::task::JoinSet::new();
    for _ in 0..20 {
        let mut endpoint = partner_endpoint(silent.port()).await;
        stalled.spawn(async move { endpoint.deliver(&message()).await });
        arrivals.recv().await.unwrap();
    }
    // The first receiver accepts only one connection. The second closes each without saying so.
    let closing = onsale_mocks::http::serve(|_, stream| respond_with(stream, "200 OK", ""));
    for port in [serve(|stream| receive(stream, "200 OK")), closing.port()] {
        let mut endpoint = partner_endpoint(port).await;
        for _ in 0..3 {
            endpoint.deliver(&message()).await.unwrap();
        }
    }
    let talkative = onsale_mocks::http::serve(|_, mut stream| {
        stream.write_all(b"HTTP/1.1 200 OK\r\n\r\n")?;
        io::copy(&mut io::repeat(b'x'), &mut stream).map(drop)
    });
    partner_endpoint(talkative.port()).await.deliver(&message()).await.unwrap();
    assert!(stalled.try_join_next().is_none());
}

/// An endpoint trusts only the system's CA certificates, so the test runs again in a process that has its own.
#[tokio::test]
async fn partner_endpoint_needs_a_trusted_certificate_for_its_host() {
    const NAME: &str = "webhook::partner_endpoint_needs_a_trusted_certificate_for_its_host";
    const PORTS: &str = "ONSALE_TEST_RECEIVER_PORTS";
    if let Ok(ports) = std::env::var(PORTS) {
        let (secrets, allowed) = ([SECRET.to_owned()], ["127.0.0.1".to_owned()]);
        let cases = [("localhost", true), ("127.0.0.1", false), ("localhost", false)];
        for (port, (host, is_trusted)) in ports.split(' ').zip(cases) {
            let url = format!("https://{host}:{port}/hook");
            let mut endpoint = onsale_post::Endpoint::open(&url, &secrets, &allowed).await.unwrap();
            let outcome = endpoint.deliver(&message()).await;
            if is_trusted {
                outcome.unwrap();
                // The receiver accepts only one connection.
                endpoint.deliver(&message()).await.unwrap();
            } else {
                let reason = outcome.unwrap_err().reason();
                assert!(reason.contains("certificate"), "{url}: {reason}");
            }
        }
        return;
    }
    let trusted = Arc::new(Identity::new("localhost"));
    let identities = [Arc::clone(&trusted), Arc::clone(&trusted), Arc::new(Identity::new("localhost"))];
    let ports = identities.map(|it| serve(move |stream| receive(it.wrap(stream), "200 OK")).to_string());
    let mut child = std::process::Command::new(std::env::current_exe().unwrap());
    child.args(["--exact", NAME]).env(PORTS, ports.join(" "));
    let output = child.env("SSL_CERT_FILE", trusted.ca_cert()).env_remove("SSL_CERT_DIR").output().unwrap();
    let report = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success() && report.contains(" 1 passed"), "{report}");
}
