//! Tests the server over HTTP, with a few sample routes and no engine.

use maud::html;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

use super::*;

static SAMPLES: LazyLock<Routes> = LazyLock::new(|| {
    let mut routes = Routes::default();
    routes.public("/", TtlSecs(600), form);
    routes.get("/form", form);
    routes.get("/page/{token}", page);
    routes.get("/stuck", |_| std::future::pending::<Reply>());
    routes.post("/form/send", submit);
    routes.get_and_post("/search", form);
    routes
});

async fn form(cx: Context) -> Reply {
    let body = html! { (cx.form_key()) (hex::encode(cx.buyer()).repeat(20)) (cx.cookie("secret").unwrap_or_default()) };
    Ok(Response::new("text/html", body.0))
}

async fn page(cx: Context) -> Reply {
    let profile = onsale_proto::channel::v1::GetProfileResponse {
        name: cx.header("x-name").unwrap_or_default().to_owned(),
        ..Default::default()
    };
    Ok(crate::page::Page::new(&cx, "Title").render(&profile, html! {}))
}

async fn submit(cx: Context) -> Reply {
    if cx.header("x-fail").is_some() {
        return Err(Refusal::new("UNKNOWN_OUTCOME").into());
    }
    cx.redirect(format!(
        "/{}/{}/{}",
        hex::encode(cx.idempotency_key("test")),
        hex::encode(cx.buyer()),
        cx.value("name")
    ))
}

struct Fixture {
    address: std::net::SocketAddr,
    registry: prometheus::Registry,
    server: Server,
    _silent_node: TcpListener,
}

impl Fixture {
    async fn start() -> Fixture {
        let node = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let endpoint = tonic::transport::Endpoint::from_shared(format!("http://{}", node.local_addr().unwrap()));
        let config = Config {
            public_url: "https://shop.example".into(),
            nodes: vec![endpoint.unwrap().connect_lazy()],
            secrets: vec![vec![7; 32]],
            connections_max: 4,
            ..Config::default()
        };
        let registry = prometheus::Registry::new();
        let server = Server::with_routes(config, StartupState::new(&registry).unwrap(), &SAMPLES).unwrap();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        tokio::spawn(server.serve(listener, onsale_connections::Port::Shop, None, std::future::pending().boxed()));
        Fixture { address, registry, server, _silent_node: node }
    }

    async fn send(&self, line: &str, header: &str, body: &str) -> String {
        let head = format!(
            "{line} HTTP/1.1\r\nhost: inner\r\nconnection: close\r\ncontent-length: {}\r\n{header}",
            body.len()
        );
        let mut stream = TcpStream::connect(self.address).await.unwrap();
        stream.write_all(format!("{}\r\n\r\n{body}", head.trim_end()).as_bytes()).await.unwrap();
        let mut response = Vec::new();
        stream.read_to_end(&mut response).await.unwrap();
        String::from_utf8_lossy(&response).into_owned()
    }

    async fn post(&self, header: &str, body: &str) -> String {
        self.send("POST /en/form/send", header, body).await
    }
}

/// Returns the word that follows `start`.
fn word_after<'a>(response: &'a str, start: &str) -> &'a str {
    let (_, rest) = response.split_once(start).unwrap_or_else(|| panic!("no {start} in {response}"));
    rest.split([' ', '"', '\r']).next().unwrap()
}

fn status_of(response: &str) -> &str {
    word_after(response, " ")
}

#[tokio::test]
async fn public_page_is_shared_and_has_no_visitor_data() {
    let shop = Fixture::start().await;
    let first = shop.send("GET /en", "cookie: __Host-secret=mine", "").await;
    for private in ["mine", "set-cookie", "_key", "gzip"] {
        assert!(!first.contains(private), "{first}");
    }
    let validator = format!("if-none-match: W/\"{}\"", word_after(&first, "etag: W/\""));
    let tracked = "GET /en?fbclid=1&utm_source=a";
    assert_eq!(status_of(&shop.send(tracked, &validator, "").await), "304");
    for line in ["GET /en", "GET /en/page/own"] {
        let compressed = shop.send(line, "accept-encoding: br, gzip", "").await;
        assert_eq!(word_after(&compressed, "content-encoding: "), "gzip");
    }
    let private = shop.send("GET /en/form", "cookie: a=é; __Host-secret=mine", "").await;
    for expected in ["mine", "set-cookie: __Host-buyer=", "; Secure", "no-store", "referrer-policy: same-origin"] {
        assert!(private.contains(expected), "{private}");
    }
}

#[tokio::test]
async fn overloaded_instance_refuses_only_the_routes_that_can_wait() {
    let shop = Fixture::start().await;
    let load = &shop.server.0.load;
    let crowd: Vec<_> = (0..4 * load::REQUESTS_MIN).map(|_| load.begin()).collect();
    // From this delay, the limit needs over twenty probes to grow back to the crowd's size.
    let overload = || load.limit.record_probe(Duration::from_secs(1), load::REQUESTS_MIN);
    for line in ["GET /en/search", "POST /en/search"] {
        overload();
        let refused = shop.send(line, "", "").await;
        assert_eq!((status_of(&refused), word_after(&refused, "retry-after: ")), ("503", "3"), "{line}");
        assert!(refused.contains("The shop is busy"), "{refused}");
    }
    overload();
    assert_eq!(status_of(&shop.post("", "").await), "303");
    drop(crowd);
    assert_eq!(status_of(&shop.send("POST /en/search", "", "").await), "200");
}

#[tokio::test]
async fn requests_are_counted_by_route_unless_a_proxy_takes_them_elsewhere() {
    let shop = Fixture::start().await;
    for (line, header, status) in [
        ("GET /en", "", "200"),
        ("GET /en", "", "200"),
        ("GET /en", "Onsale-Only-If-Selling: 1", "502"),
        ("POST /en/form/send", "Onsale-Only-If-Selling: 1", "502"),
        ("POST /zh/form/send", "", "303"),
        ("GET /form", "", "303"),
        ("GET /healthz/sales", "", "503"),
    ] {
        let response = shop.send(line, header, "").await;
        assert_eq!(status_of(&response), status, "{line}");
    }
    let text = prometheus::TextEncoder::new().encode_to_string(&shop.registry.gather()).unwrap();
    for (series, value) in [
        (r#"requests_total{method="GET",route="/",status="2xx"}"#, 2),
        (r#"request_seconds_count{method="GET",route="/"}"#, 1),
        (r#"{method="POST",route="/form/send",status="3xx"}"#, 1),
        (r#"{method="other",route="other",status="3xx"}"#, 1),
        (r#"responses_total{status="5xx"}"#, 0),
    ] {
        assert!(text.contains(&format!("{series} {value}\n")), "{series}: {text}");
    }
}

#[tokio::test]
async fn abandoned_request_is_timed() {
    let shop = Fixture::start().await;
    let until_count = async |count: u32| {
        let line = format!(r#"seconds_count{{method="GET",route="/stuck"}} {count}"#);
        for _ in 0..3000 {
            let text = prometheus::TextEncoder::new().encode_to_string(&shop.registry.gather());
            if text.unwrap().contains(&line) {
                return;
            }
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        panic!("no {line}");
    };
    // The series appears with a count of 0 when the handler starts. Dropping the request then closes its connection.
    tokio::select! {
        response = shop.send("GET /en/stuck", "", "") => panic!("{response}"),
        () = until_count(0) => {}
    }
    until_count(1).await;
}

#[tokio::test]
async fn form_keeps_its_key_through_an_unknown_outcome() {
    let shop = Fixture::start().await;
    let filled = |page: &str| format!("_key={}&name=Ada", word_after(page, "name=\"_key\" value=\""));
    let body = filled(&shop.send("GET /en/form", "", "").await);
    let first = shop.post("", &body).await;
    let retry = shop.post("x-fail: 1", &body).await;
    assert_eq!(status_of(&retry), "503");
    assert_eq!(word_after(&retry, "name=\"name\" value=\""), "Ada");
    // The redirect contains the idempotency key: the same for the retried form, and different for changed input.
    assert_eq!(word_after(&shop.post("", &filled(&retry)).await, "location: "), word_after(&first, "location: "));
    assert_ne!(word_after(&shop.post("", &(body + "&more=1")).await, "location: "), word_after(&first, "location: "));
}

#[tokio::test]
async fn forged_and_oversized_forms_are_refused() {
    let shop = Fixture::start().await;
    let large = "a".repeat(DISCARDED_BYTES_MAX);
    for (header, body, status) in [
        ("sec-fetch-site: same-origin", "", "303"),
        ("origin: https://shop.example", "", "303"),
        ("origin: http://inner", "", "303"),
        ("sec-fetch-site: same-site", "", "403"),
        ("origin: https://shop.example.test", "", "403"),
        ("origin: null", "", "403"),
        ("", "_key=altered1", "403"),
        ("", &large[..=BODY_BYTES_MAX], "413"),
        ("", large.as_str(), "413"),
    ] {
        let response = shop.post(header, body).await;
        assert_eq!(status_of(&response), status, "{header}");
    }
    let header_injection = shop.post("", "name=a%0D%0Ax:y").await;
    assert!(word_after(&header_injection, "location: ").ends_with("/a%0Ax:y"));
}

#[tokio::test]
async fn incomplete_paths_lead_to_a_page() {
    let shop = Fixture::start().await;
    for (line, location) in [
        ("GET /", "/zh"),
        ("GET /form?a=1", "/zh/form?a=1"),
        ("GET /pt-BR/form?a=1", "/zh/form?a=1"),
        ("GET /en/form/send", "/en/form"),
    ] {
        let response = shop.send(line, "accept-language: zh-CN", "").await;
        assert_eq!(word_after(&response, "location: "), location);
    }
    let other_site = shop.send("GET //elsewhere.example/form", "", "").await;
    assert_eq!(status_of(&other_site), "404");
    assert_eq!(status_of(&shop.send("DELETE /en", "", "").await), "405");
}

#[tokio::test]
async fn idle_connections_leave_room_for_newcomers() {
    let shop = Fixture::start().await;
    let mut open = Vec::new();
    for number in 1..=6 {
        let mut stream = TcpStream::connect(shop.address).await.unwrap();
        stream.write_all(b"HEAD /en HTTP/1.1\r\nhost: inner\r\n\r\n").await.unwrap();
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            head.push(stream.read_u8().await.unwrap().into());
        }
        // Only three quarters of the four allowed connections may be kept alive.
        assert_eq!(head.contains("connection: close"), number > 3, "{head}");
        open.push(stream);
    }
}

#[tokio::test]
async fn silent_connections_give_way_to_a_request() {
    let shop = Fixture::start().await;
    let mut silent = Vec::new();
    for _ in 0..4 {
        silent.push(TcpStream::connect(shop.address).await.unwrap());
    }
    assert_eq!(status_of(&shop.send("GET /en", "", "").await), "200");
    // Only the oldest had to go. A time limit would have ended them all.
    assert_eq!(silent[0].read(&mut [0]).await.unwrap(), 0);
    silent[3].write_all(b"HEAD /en HTTP/1.1\r\nhost: inner\r\n\r\n").await.unwrap();
    assert_eq!(silent[3].read_u8().await.unwrap(), b'H');
}

#[tokio::test]
async fn unfinished_forms_give_way_to_a_request() {
    let shop = Fixture::start().await;
    let mut unfinished = Vec::new();
    for _ in 0..4 {
        let mut stream = TcpStream::connect(shop.address).await.unwrap();
        let head = "POST /en/form/send HTTP/1.1\r\nhost: inner\r\nexpect: 100-continue\r\ncontent-length: 3\r\n\r\n";
        stream.write_all(head.as_bytes()).await.unwrap();
        // This shows that the shop is waiting for the body.
        let mut interim = [0; 25];
        stream.read_exact(&mut interim).await.unwrap();
        assert_eq!(&interim, b"HTTP/1.1 100 Continue\r\n\r\n");
        unfinished.push(stream);
    }
    assert_eq!(status_of(&shop.send("GET /en", "", "").await), "200");
    // Only one had to go. Their time limit would have ended them all with 408.
    let mut answered = 0;
    for mut stream in unfinished {
        let mut line = [0; 12];
        if stream.write_all(b"a=b").await.is_ok() && stream.read_exact(&mut line).await.is_ok() {
            assert_ne!(&line, b"HTTP/1.1 408");
            answered += 1;
        }
    }
    assert!((1..4).contains(&answered), "{answered}");
}

#[tokio::test]
async fn form_handler_outlives_its_connection() {
    let (sender, finished) = tokio::sync::oneshot::channel();
    let handler = async move {
        tokio::time::sleep(Duration::from_millis(1)).await;
        sender.send(()).unwrap();
        Ok(Response::default())
    };
    let request = Uninterrupted(Some(handler.boxed())).finish();
    assert!(request.now_or_never().is_none());
    finished.await.unwrap();
}

#[tokio::test]
async fn shared_layout_keeps_nothing_of_an_earlier_request() {
    let shop = Fixture::start().await;
    shop.send("GET /en/page/secret", "x-name: A<>B", "").await;
    let page = shop.send("GET /en/page/own?a&b", "x-name: A<>B", "").await;
    assert!(page.contains(r#"href="/de/page/own?a&amp;b""#), "{page}");
    assert!(page.contains("<b>A&lt;&gt;B</b>") && !page.contains("secret"));
    let renamed = shop.send("GET /en/page/own", "x-name: Opera", "").await;
    assert_eq!(renamed.matches("<b>Opera</b>").count(), 2);
}
