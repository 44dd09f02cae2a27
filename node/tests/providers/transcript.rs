//! Records the traffic of the mock servers in the directory `ONSALE_PROVIDER_TRANSCRIPT`, for `.ci/full/providers`.

use std::fs::File;
use std::io::Write as _;
use std::path::PathBuf;
use std::sync::{LazyLock, Mutex};

use onsale_payments::account::wire::Message;
use serde_json::{Value, json};

use crate::providers::keys::{MERCHANT, PROVIDER};
use crate::providers::mock_apis::Store;
use crate::providers::server::{Reply, Request, message_of};

static FILE: LazyLock<Option<Mutex<File>>> = LazyLock::new(|| {
    let directory = PathBuf::from(std::env::var_os("ONSALE_PROVIDER_TRANSCRIPT")?);
    for (name, key) in [("merchant", &MERCHANT), ("provider", &PROVIDER)] {
        std::fs::write(directory.join(format!("{name}.key")), key.private_pem()).unwrap();
        std::fs::write(directory.join(format!("{name}.pub")), key.public_pem()).unwrap();
    }
    Some(Mutex::new(File::create(directory.join("exchanges.jsonl")).unwrap()))
});

/// Appends a request, its response and the latest webhook that waits for delivery.
pub fn record(store: &Store, request: &Request, reply: &Reply) {
    let Some(file) = FILE.as_ref().filter(|_| !store.uses_wrong_key) else {
        return;
    };
    let message =
        |it: &Message| -> Value { json!({ "headers": it.headers, "body": String::from_utf8_lossy(&it.body) }) };
    let exchange = json!({
        "method": request.method,
        "target": request.target,
        "request": message(&message_of(request)),
        "status": reply.status,
        "response": message(&reply.message),
        "webhook": store.webhooks.last().map(message),
    });
    file.lock().unwrap().write_all(format!("{exchange}\n").as_bytes()).unwrap();
}
