//! A buyer's browser and phone, as far as paying needs them. It reaches loopback addresses only.

use payments::account::Begun;
use payments::account::wire::Message;

use crate::providers::server::{BUYER, Reply};
use crate::providers::stage::PATIENCE;

/// Sends one request and follows no redirect.
pub fn send(method: &str, url: &str, message: &Message) -> Reply {
    assert!(url.starts_with("http://127.0.0.1:"), "{url}");
    let settings = ureq::Agent::config_builder()
        .proxy(None)
        .max_redirects(0)
        .http_status_as_error(false);
    let agent: ureq::Agent = settings.timeout_global(Some(PATIENCE)).build().into();
    let mut request = ureq::http::Request::builder()
        .method(method)
        .uri(url)
        .header(BUYER, "1");
    for (name, value) in &message.headers {
        request = request.header(name, value);
    }
    let answer = match method {
        "GET" => agent.run(request.body(()).unwrap()),
        _ => agent.run(request.body(&message.body[..]).unwrap()),
    };
    let mut answer = answer.unwrap();
    let reply = Reply::text(
        answer.status().as_u16(),
        answer.body_mut().read_to_vec().unwrap(),
    );
    (answer.headers().iter()).fold(reply, |reply, (name, value)| {
        reply.header(name.as_str(), value.to_str().unwrap())
    })
}

pub fn get(url: &str) -> Reply {
    send("GET", url, &Message::default())
}

pub fn post(url: &str, form: String) -> Reply {
    send(
        "POST",
        url,
        &Reply::text(0, form)
            .header("content-type", "application/x-www-form-urlencoded")
            .message,
    )
}

/// Pays at the provider whose address is `api`.
pub fn pay(api: &str, begun: &Begun) -> Reply {
    match begun {
        Begun::Address(url) if url.contains("/pay?") => post(url, "do=pay".into()),
        Begun::Address(url) => get(url),
        Begun::Form(url, fields) => post(url, serde_urlencoded::to_string(fields).unwrap()),
        Begun::Code(code) => get(&format!(
            "{api}/scan?{}",
            serde_urlencoded::to_string([("code", code)]).unwrap()
        )),
        Begun::Ended => Reply::text(410, ""),
    }
}

/// Returns where an answer leads.
pub fn next(reply: &Reply) -> Option<Begun> {
    let html = String::from_utf8_lossy(&reply.message.body);
    let values = |name: &str| -> Vec<String> {
        let (mark, plain) = (format!(" {name}=\""), |rest: &str| {
            rest.split('"').next().unwrap().replace("&amp;", "&")
        });
        html.split(&mark).skip(1).map(plain).collect()
    };
    if reply.status == 303 {
        return Some(Begun::Address(reply.message.header("location").into()));
    }
    if let Some(code) = values("data-code").pop() {
        assert!(html.contains("<svg"));
        return Some(Begun::Code(code));
    }
    let fields = values("name")
        .into_iter()
        .filter(|name| name != "viewport")
        .zip(values("value"));
    Some(Begun::Form(values("action").pop()?, fields.collect()))
}
