//! Checks each destination's rules against mock servers on the loopback interface.

use std::net::TcpListener;

use onsale_mocks::http::{respond_with, serve};
use ureq::unversioned::resolver::DefaultResolver;

use super::Destination::*;
use super::*;

/// Starts a server that also acts as a proxy, and returns its URL. It answers with its name and the request's headers.
fn mock(name: &'static str) -> String {
    let address = serve(move |request, stream| {
        // A proxy receives the whole URL.
        let status = match request.path().rsplit('/').next().unwrap() {
            "moved" => "302 Found\r\nlocation: /",
            "missing" => "404 Not Found",
            _ => "200 OK",
        };
        let head = format!("{status}\r\nconnection: close");
        respond_with(stream, &head, format!("{name} {}", request.head))
    });
    format!("http://{address}")
}

fn text(agent: &Agent, url: &str) -> String {
    let mut response = agent.get(url).call().unwrap();
    response.body_mut().read_to_string().unwrap()
}

#[test]
fn destinations_follow_their_rules() {
    let (origin, proxy) = (mock("origin"), Proxy::new(&mock("proxy")).unwrap());
    let notification = Notification(Box::new(DefaultResolver::default()));
    // Each row has the server that answers, the statuses for a redirect and a missing page, and the User-Agent.
    for (destination, server, moved, missing, client) in [
        (notification, "origin", 302, Ok(404), "onsale/"),
        (PaymentProvider, "origin", 302, Ok(404), "onsale/"),
        (GoogleWallet, "origin", 302, Ok(404), "onsale/"),
        (Captcha, "origin", 302, Ok(404), "ureq/"),
        (IssuerKeys, "proxy", 200, Err(404), "ureq/"),
        (IdentityProvider, "proxy", 302, Ok(404), "onsale/"),
        (ClusterApi, "proxy", 200, Ok(404), "ureq/"),
        (Prometheus, "proxy", 200, Err(404), "ureq/"),
        (SandboxApi, "proxy", 200, Err(404), "ureq/"),
        (PaymentPage, "proxy", 200, Ok(404), "ureq/"),
    ] {
        let name = format!("{destination:?}");
        let agent = build(destination, Options::default(), Some(proxy.clone()));
        let status = |path| match agent.get(format!("{origin}{path}")).call() {
            Ok(response) => Ok(response.status().as_u16()),
            Err(ureq::Error::StatusCode(status)) => Err(status),
            Err(error) => panic!("{name}: {error}"),
        };
        let echo = text(&agent, &origin);
        assert!(echo.starts_with(server), "{name}: {echo}");
        assert!(echo.contains(client), "{name}: {echo}");
        assert_eq!(status("/moved"), Ok(moved), "{name}");
        assert_eq!(status("/missing"), missing, "{name}");
    }
}

#[derive(Debug)]
struct FixedResolver(Uri);

impl Resolver for FixedResolver {
    fn resolve(&self, _: &Uri, config: &Config, timeout: NextTimeout) -> Result<ResolvedSocketAddrs, ureq::Error> {
        DefaultResolver::default().resolve(&self.0, config, timeout)
    }
}

#[test]
fn notifications_connect_only_to_the_guards_addresses() {
    let guard = FixedResolver(mock("allowed").parse().unwrap());
    let agent = build(Notification(Box::new(guard)), Options::default(), None);
    assert!(text(&agent, &mock("other")).starts_with("allowed"));
}

#[test]
fn call_to_a_silent_server_times_out() {
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", silent.local_addr().unwrap());
    let options = Options { timeout: Some(Duration::from_millis(20)), ..Options::default() };
    let result = build(Captcha, options, None).get(url).call();
    assert!(matches!(result, Err(ureq::Error::Timeout(_))), "{result:?}");
}

#[test]
fn failing_proxy_is_named_without_its_password() {
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = silent.local_addr().unwrap();
    let proxy = Proxy::new(&format!("http://ada:secret@{address}")).unwrap();
    let options = Options { timeout: Some(Duration::from_millis(20)), ..Options::default() };
    let result = build(ClusterApi, options, Some(proxy)).get(mock("origin")).call();
    let error = result.unwrap_err().to_string();
    assert!(error.contains(&format!("proxy {address}")) && !error.contains("secret"), "{error}");
}
