//! Simulates the parts of a buyer's browser and phone that a payment needs. It connects only to loopback addresses.

use onsale_payments::account::NextAction;
use onsale_payments::account::wire::Message;

use crate::providers::server::{BUYER, Reply};
use crate::providers::test_env::TIMEOUT;

/// Sends one request and follows no redirect.
pub fn send(method: &str, url: &str, message: &Message) -> Reply {
    assert!(url.starts_with("http://127.0.0.1:"), "{url}");
    let settings = ureq::Agent::config_builder().proxy(None).max_redirects(0).http_status_as_error(false);
    let agent: ureq::Agent = settings.timeout_global(Some(TIMEOUT)).build().into();
    let mut request = ureq::http::Request::builder().method(method).uri(url).header(BUYER, "1");
    for (name, value) in &message.headers {
        request = request.header(name, value);
    }
    let response = match method {
        "GET" => agent.run(request.body(()).unwrap()),
        _ => agent.run(request.body(&message.body[..]).unwrap()),
    };
    let mut response = response.unwrap();
    let reply = Reply::text(response.status().as_u16(), response.body_mut().read_to_vec().unwrap());
    (response.headers().iter()).fold(reply, |reply, (name, value)| reply.header(name.as_str(), value.to_str().unwrap()))
}

pub fn get(url: &str) -> Reply {
    send("GET", url, &Message::default())
}

pub fn post(url: &str, form: String) -> Reply {
    // A `Reply` with status 0 serves only to build the request's headers and body.
    let request = Reply::text(0, form).header("content-type", "application/x-www-form-urlencoded");
    send("POST", url, &request.message)
}

/// Pays at the provider whose address is `api`.
pub fn pay(api: &str, action: &NextAction) -> Reply {
    match action {
        NextAction::Address(url) if url.contains("/pay?") => post(url, "do=pay".into()),
        NextAction::Address(url) => get(url),
        NextAction::Form(url, fields) => post(url, serde_urlencoded::to_string(fields).unwrap()),
        NextAction::Code(code) => {
            get(&format!("{api}/scan?{}", serde_urlencoded::to_string([("code", code)]).unwrap()))
        }
        NextAction::Ended => Reply::text(410, ""),
    }
}

/// Returns the buyer's next step from a response: a redirect, a QR code or a form.
pub fn next_step(reply: &Reply) -> Option<NextAction> {
    let html = String::from_utf8_lossy(&reply.message.body);
    let values = |name: &str| -> Vec<String> {
        let marker = format!(" {name}=\"");
        let unescape = |rest: &str| rest.split('"').next().unwrap().replace("&amp;", "&");
        html.split(&marker).skip(1).map(unescape).collect()
    };
    if reply.status == 303 {
        return Some(NextAction::Address(reply.message.header("location").into()));
    }
    if let Some(code) = values("data-code").pop() {
        assert!(html.contains("<svg"));
        return Some(NextAction::Code(code));
    }
    let fields = values("name").into_iter().filter(|name| name != "viewport").zip(values("value"));
    Some(NextAction::Form(values("action").pop()?, fields.collect()))
}
