//! A reverse proxy in which a test plants misconfigurations by name.

use std::collections::BTreeMap;
use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpStream;
use std::sync::{Arc, Mutex};

use onsale_mocks::http::{Request, respond, respond_with, serve};

#[derive(Default)]
pub struct Proxy {
    pub upstream: Mutex<String>,
    faults: Mutex<&'static [&'static str]>,
    cache: Mutex<BTreeMap<String, Vec<u8>>>,
}

impl Proxy {
    /// Returns the proxy and its URL.
    pub fn start() -> (Arc<Proxy>, String) {
        let proxy = Arc::new(Proxy::default());
        let shared = Arc::clone(&proxy);
        let address = serve(move |request, client| shared.pass(&request, client));
        (proxy, format!("http://{address}"))
    }

    pub fn plant(&self, faults: &'static [&'static str]) {
        *self.faults.lock().unwrap() = faults;
    }

    fn has(&self, fault: &str) -> bool {
        self.faults.lock().unwrap().contains(&fault)
    }

    fn pass(&self, request: &Request, mut client: &TcpStream) -> io::Result<()> {
        let path = request.path();
        if self.has("redirects") {
            return respond_with(client, "301 -\r\nlocation: https://www.invalid/", "");
        } else if self.has("default site") {
            return respond(client, 200, "Welcome");
        } else if self.has("small bodies") && request.body.len() > 1 << 20 {
            return respond(client, 413, "");
        } else if path == "/metrics" && !self.has("metrics") || path.ends_with(".js") && self.has("own scripts") {
            return respond(client, 404, "");
        }
        let is_cached = self.has("caches") && request.method == "GET";
        if is_cached && let Some(response) = self.cache.lock().unwrap().get(&request.target) {
            return client.write_all(response);
        }
        let mut head = format!("{} {} HTTP/1.1\r\nconnection: close\r\n", request.method, request.target);
        for (name, value) in request.headers().filter(|(name, _)| !self.has(&format!("drops {name}"))) {
            head += &format!("{name}: {value}\r\n");
        }
        let keeps_claim = self.has("believes clients") && !request.header("x-forwarded-for").is_empty();
        if !self.has("no address") && !keeps_claim {
            head += &format!("x-forwarded-for: {}\r\n", client.peer_addr()?.ip());
        }
        let mut upstream = TcpStream::connect(self.upstream.lock().unwrap().as_str())?;
        upstream.write_all(&[head.as_bytes(), b"\r\n", &request.body].concat())?;
        let (mut upstream, mut head) = (BufReader::new(upstream), String::new());
        while upstream.read_line(&mut head)? > 2 {}
        if self.has("four hours") {
            head = head.replace("public, max-age=1\r", "public, max-age=14400\r");
        }
        let mut response = head.into_bytes();
        if is_cached || self.has("buffers") {
            upstream.read_to_end(&mut response)?;
            self.cache.lock().unwrap().insert(request.target.clone(), response.clone());
        }
        client.write_all(&response)?;
        io::copy(&mut upstream, &mut client).map(drop)
    }
}
