//! Saved passes follow their tickets: a simulated iPhone uses the shop's web service, and mocks stand in for Apple's
//! push service and Google's API.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::io::Cursor;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU16, AtomicUsize, Ordering::SeqCst};

use bytes::Bytes;
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use hyper_util::rt::{TokioExecutor, TokioIo};

use super::*;
use crate::admin::matrix::fixture::{OPERA, TestNode, best_hold, id};
use crate::admin::shop_health::until_health;
use crate::providers::keys::{CA, MERCHANT};

const PASS_TYPE: &str = "pass.example.shop";

/// The status with which the push service answers, and the number of pushes with each outcome.
static PUSH_STATUS: AtomicU16 = AtomicU16::new(503);
static REFUSED: AtomicUsize = AtomicUsize::new(0);
static PUSHED: AtomicUsize = AtomicUsize::new(0);
static IS_GOOGLE_DOWN: AtomicBool = AtomicBool::new(false);
/// Google's classes and objects, by ID.
static STORED: Mutex<BTreeMap<String, Value>> = Mutex::new(BTreeMap::new());

async fn receive_push(request: hyper::Request<Incoming>) -> Result<hyper::Response<Full<Bytes>>, Infallible> {
    let (head, body) = request.into_parts();
    assert_eq!((head.method.as_str(), head.uri.path()), ("POST", "/3/device/00ff"));
    assert_eq!(head.headers["apns-topic"], PASS_TYPE);
    assert_eq!(body.collect().await.unwrap().to_bytes(), "{}");
    let status = PUSH_STATUS.load(SeqCst);
    let counter = if status == 200 { &PUSHED } else { &REFUSED };
    counter.fetch_add(1, SeqCst);
    Ok(hyper::Response::builder().status(status).body(Full::default()).unwrap())
}

/// Starts a push service that speaks only HTTP/2, and returns its URL.
fn start_push_service() -> String {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    listener.set_nonblocking(true).unwrap();
    std::thread::spawn(move || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(async {
            let listener = tokio::net::TcpListener::from_std(listener).unwrap();
            while let Ok((stream, _)) = listener.accept().await {
                let server = hyper::server::conn::http2::Builder::new(TokioExecutor::new());
                tokio::spawn(server.serve_connection(TokioIo::new(stream), hyper::service::service_fn(receive_push)));
            }
        });
    });
    url
}

/// Inserts and patches resources. An ID can be inserted once, and an object's class must exist.
fn google_status(request: &http::Request) -> u16 {
    let Some(path) = request.path().strip_prefix("/walletobjects/v1/") else { return 200 };
    if IS_GOOGLE_DOWN.load(SeqCst) {
        return 503;
    }
    let (body, mut stored) = (request.json(), STORED.lock().unwrap());
    if body["classId"].as_str().is_some_and(|class| !stored.contains_key(class)) {
        return 404;
    }
    match (request.method.as_str(), path.split_once('/')) {
        ("POST", None) if stored.contains_key(body["id"].as_str().unwrap()) => return 409,
        ("POST", None) => _ = stored.insert(body["id"].as_str().unwrap().to_owned(), body.clone()),
        ("PATCH" | "PUT", Some(("eventTicketObject", id))) if stored.contains_key(id) => {
            let object = stored.get_mut(id).unwrap();
            for (name, value) in body.as_object().unwrap() {
                object[name] = value.clone();
            }
        }
        _ => return 404,
    }
    200
}

fn configure(config: &mut Config) {
    let google =
        http::serve(|request, stream| http::respond(stream, google_status(&request), r#"{"access_token": "a"}"#));
    let url = format!("http://{google}");
    let write = |name: &str, text: String| {
        let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
        std::fs::write(&path, text).unwrap();
        path
    };
    let account = json!({ "client_email": "a@shop.example", "private_key": MERCHANT.private_pem(), "token_uri": url });
    let identity =
        [MERCHANT.private_pem(), MERCHANT.certificate("pass", 49, &CA), CA.certificate("authority", 49, &CA)];
    config.shop.limit_factor = 0;
    config.wallet = WalletConfig {
        google_issuer_id: "33".into(),
        google_key_file: write("updates-account.json", account.to_string()),
        google_api_url: url,
        apple_pass_type_id: PASS_TYPE.into(),
        apple_team_id: "EXAMPLE123".into(),
        apple_certificate: write("updates-pass.pem", identity.join("\n")),
        apple_push_url: start_push_service(),
        ..WalletConfig::default()
    };
}

fn unpack(pkpass: &[u8]) -> Value {
    let mut archive = zip::ZipArchive::new(Cursor::new(pkpass)).unwrap();
    assert!(archive.by_name("signature").is_ok());
    serde_json::from_reader(archive.by_name("pass.json").unwrap()).unwrap()
}

/// A device, which knows only what its pass says.
struct Phone {
    pass: Value,
    /// The tag of the last list.
    tag: String,
}

impl Phone {
    fn text(&self, name: &str) -> &str {
        self.pass[name].as_str().unwrap()
    }

    fn send(&self, method: &str, path: &str, body: &str) -> (u16, Vec<u8>) {
        let request = ureq::http::Request::builder()
            .method(method)
            .uri(format!("{}/v1/{path}", self.text("webServiceURL")))
            .header("authorization", format!("ApplePass {}", self.text("authenticationToken")));
        let agent = ureq::Agent::config_builder().proxy(None).http_status_as_error(false).build().new_agent();
        let response = if method == "POST" {
            agent.run(request.body(body).unwrap())
        } else {
            agent.run(request.body(()).unwrap())
        };
        let mut response = response.unwrap();
        (response.status().as_u16(), response.body_mut().read_to_vec().unwrap())
    }

    fn registration(&self, method: &str) -> u16 {
        let path = format!("devices/phone/registrations/{PASS_TYPE}/{}", self.text("serialNumber"));
        self.send(method, &path, r#"{"pushToken": "00ff"}"#).0
    }

    fn list(&self, since: &str) -> (u16, Vec<u8>) {
        self.send("GET", &format!("devices/phone/registrations/{PASS_TYPE}?passesUpdatedSince={since}"), "")
    }

    fn download(&self) -> (u16, Vec<u8>) {
        self.send("GET", &format!("passes/{PASS_TYPE}/{}", self.text("serialNumber")), "")
    }

    /// Makes a change, waits for its push, and fetches the pass that has changed.
    fn follow(&mut self, change: impl FnOnce()) {
        let pushed = PUSHED.load(SeqCst);
        change();
        until("the phone gets a push", || (PUSHED.load(SeqCst) > pushed).then_some(()));
        let list = until("the pass is listed", || Some(self.list(&self.tag)).filter(|it| it.0 == 200));
        let list: Value = serde_json::from_slice(&list.1).unwrap();
        assert_eq!(list["serialNumbers"], json!([self.text("serialNumber")]));
        self.tag = list["lastUpdated"].as_str().unwrap().into();
        self.pass = unpack(&until("the pass is served", || Some(self.download()).filter(|it| it.0 == 200)).1);
    }
}

#[test]
fn saved_passes_follow_a_postponement_and_are_voided_by_a_reissue() {
    let node = TestNode::start_with(configure);
    let shop = until_health(&node.local, 0, 200, "ok");
    let event_id = node.add_event(OPERA);
    node.put_on_sale(event_id);
    let order_id = node.order(best_hold(event_id, 1));
    let apple_pass = || {
        let web_service_url = format!("http://{shop}/wallet");
        let request = pb::GetApplePassRequest {
            event_id,
            order_id: order_id.clone(),
            place: 1,
            web_service_url,
            ..Default::default()
        };
        unpack(&node.shop_rpc::<pb::GetApplePassResponse>("get_apple_pass", request).unwrap().pkpass)
    };
    let reissue = || {
        let request = pb::ReissueTicketRequest {
            event_id,
            idempotency_key: id(),
            order_id: order_id.clone(),
            place: 1,
            ..Default::default()
        };
        node.shop_send("reissue_ticket", request).unwrap();
    };
    let google_object = || -> Value {
        let request = pb::GetGooglePassRequest { event_id, order_id: order_id.clone(), place: 1, ..Default::default() };
        node.shop_rpc::<pb::GetGooglePassResponse>("get_google_pass", request).unwrap().object_json.parse().unwrap()
    };
    let first_object = google_object();
    let stored = |id: &Value| STORED.lock().unwrap().get(id.as_str().unwrap()).cloned().unwrap_or_default();
    let mut phone = Phone { pass: apple_pass(), tag: String::new() };
    let code = phone.pass["barcodes"][0]["message"].clone();

    assert_eq!(phone.list("").0, 204);
    assert_eq!([phone.registration("POST"), phone.registration("POST")], [201, 200]);
    assert_eq!(phone.send("POST", "log", r#"{"logs": ["text"]}"#).0, 200);
    until("the first push is refused", || (REFUSED.load(SeqCst) > 0).then_some(()));
    phone.follow(|| PUSH_STATUS.store(200, SeqCst));
    assert_eq!(phone.list(&phone.tag).0, 204);

    let postponement = r#"{"starts_at": "2099-06-01T19:00:00Z", "answer_until": "2099-01-01"}"#;
    phone.follow(|| _ = node.post(&format!("/v1/events/{event_id}/postpone"), postponement));
    assert!(phone.text("relevantDate").starts_with("2099-06-01"));
    assert_eq!(phone.pass["barcodes"][0]["message"], code);
    until("Google has the new date", || {
        let class = stored(&stored(&first_object["id"])["classId"]);
        class["dateTime"]["start"].as_str()?.starts_with("2099-06-01").then_some(())
    });

    // Saving again makes a second object only if Google does not confirm the first. It gets its barcode later.
    assert_eq!(google_object()["id"], first_object["id"]);
    IS_GOOGLE_DOWN.store(true, SeqCst);
    let second_id = google_object()["id"].clone();
    assert!(second_id != first_object["id"] && second_id == google_object()["id"]);
    IS_GOOGLE_DOWN.store(false, SeqCst);
    until("the second object has its barcode", || {
        (stored(&second_id)["rotatingBarcode"] == first_object["rotatingBarcode"]).then_some(())
    });

    phone.follow(reissue);
    until("the second object is void", || (stored(&second_id)["state"] == "INACTIVE").then_some(()));
    assert!(phone.pass["voided"] == true && phone.pass["barcodes"].is_null());
    until("Google's pass is void", || (stored(&first_object["id"])["state"] == "INACTIVE").then_some(()));
    assert_eq!(stored(&first_object["id"])["rotatingBarcode"], first_object["rotatingBarcode"]);
    assert_eq!((phone.registration("DELETE"), phone.list("").0), (200, 204));

    // The old token does not open the new pass.
    let new_phone = Phone { pass: apple_pass(), tag: String::new() };
    phone.pass["serialNumber"] = new_phone.pass["serialNumber"].clone();
    assert_eq!([phone.download().0, phone.registration("POST"), phone.registration("DELETE")], [401; 3]);

    PUSH_STATUS.store(410, SeqCst);
    assert_eq!(new_phone.registration("POST"), 201);
    until("the device is forgotten", || (new_phone.list("").0 == 204).then_some(()));
}
