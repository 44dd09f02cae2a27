//! A partner's own webhooks on one node: whose entries they carry, their secrets, failures and end.

use std::sync::atomic::{AtomicU16, Ordering};
use std::sync::{Arc, LazyLock, Mutex};

use onsale_mocks::http::{self, Request};
use onsale_payments::signature::standard::{Key, sign};
use onsale_proto::channel::v1 as pb;
use onsale_proto::channel::v1::redeliver_webhook_request::Start;
use serde_json::{Value, json};
use tonic::Status;

use crate::admin::client::until;
use crate::admin::matrix::fixture::{CIRCUS, OPERA, TestNode, best_hold, id, id_text};
use crate::support::partner::error_reason;

pub struct Receiver {
    url: String,
    /// 0 never responds.
    status: Arc<AtomicU16>,
    accepted: Arc<Mutex<Vec<Request>>>,
}

impl Receiver {
    pub fn start(status: u16) -> Receiver {
        let (status, accepted) = (Arc::new(AtomicU16::new(status)), Arc::new(Mutex::new(Vec::new())));
        let shared = (Arc::clone(&status), Arc::clone(&accepted));
        let address = http::serve(move |request, stream| {
            let status = shared.0.load(Ordering::SeqCst);
            match status {
                0 => return http::stall(stream),
                200 => shared.1.lock().unwrap().push(request),
                _ => {}
            }
            http::respond(stream, status, "private")
        });
        Receiver { url: format!("http://{address}/hook?token=hidden"), status, accepted }
    }

    pub fn respond_with(&self, status: u16) {
        self.status.store(status, Ordering::SeqCst);
    }

    pub fn request(&self) -> pb::CreateWebhookRequest {
        pb::CreateWebhookRequest { idempotency_key: id(), url: self.url.clone(), ..Default::default() }
    }

    /// Waits for the oldest accepted message, and removes it.
    #[track_caller]
    pub fn take(&self) -> Request {
        until("a webhook arrives", || {
            let mut accepted = self.accepted.lock().unwrap();
            (!accepted.is_empty()).then(|| accepted.remove(0))
        })
    }
}

pub fn paused() -> pb::CreateWebhookRequest {
    static RECEIVER: LazyLock<Receiver> = LazyLock::new(|| Receiver::start(200));
    pb::CreateWebhookRequest { paused: true, ..RECEIVER.request() }
}

pub fn redelivery(id: &str, position: Option<&str>) -> pb::RedeliverWebhookRequest {
    pb::RedeliverWebhookRequest {
        webhook_id: id.into(),
        start: Some(position.map_or(Start::Failures(true), |it| Start::Position(it.into()))),
        ..Default::default()
    }
}

fn all(node: &TestNode) -> Vec<Value> {
    serde_json::from_value(node.get("/v1/partner-webhooks")["webhooks"].take()).unwrap()
}

/// Replaces all webhooks with a paused one of this credential or the fixture's partner, and returns its ID.
pub fn add_only(node: &TestNode, auth: Option<&str>) -> Option<String> {
    for webhook in all(node) {
        let id = webhook["webhook_id"].as_str().unwrap();
        node.call_ok("DELETE", &format!("/v1/partner-webhooks/{id}"), "");
    }
    let created: Result<pb::CreateWebhookResponse, _> = match auth {
        Some(_) => node.rpc(auth, "create_webhook", paused()),
        None => node.shop_rpc("create_webhook", paused()),
    };
    Some(created.ok()?.webhook?.webhook_id)
}

struct Partner<'a>(&'a TestNode, &'a str);

impl Partner<'_> {
    fn call<R: onsale_proto::Rpc>(&self, request: R) -> Result<R::Response, Status> {
        let label = onsale_proto::PARTNER_METHODS[R::METHOD].label;
        self.0.rpc(Some(&format!("Bearer {}", self.1)), label, request)
    }

    fn list(&self) -> Vec<pb::Webhook> {
        self.call(pb::ListWebhooksRequest {}).unwrap().webhooks
    }

    fn buy(&self, event: u64) -> String {
        let hold = best_hold(event, 1);
        let order = id_text(&hold.idempotency_key);
        self.call(pb::BuyTicketsRequest { hold: Some(hold), payment_reference: "cash".into(), ..Default::default() })
            .unwrap();
        order
    }
}

fn is_signed(request: &Request, secret: &str) -> bool {
    let [id, timestamp] = ["webhook-id", "webhook-timestamp"].map(|it| request.header(it));
    let expected = sign(Key::read(secret).secret(), id, timestamp, &request.body);
    request.header("webhook-signature").split(' ').any(|it| it == expected)
}

#[test]
fn webhook_carries_only_what_its_key_reaches_and_ends_with_it() {
    let mut node = TestNode::start();
    node.post("/v1/partners", r#"{"partner_id": 2, "name": "Other"}"#);
    let limited = json!({ "partner_id": 1, "organiser": OPERA });
    let keys = [limited.clone(), limited, json!({ "partner_id": 1, "organiser": CIRCUS }), json!({ "partner_id": 2 })]
        .map(|it| node.add_key(it));
    let [own, successor, sibling, stranger] = keys.each_ref().map(|it| Partner(&node, &it.1));
    let [opera, circus] = [OPERA, CIRCUS].map(|it| node.add_event(it));
    node.put_on_sale(opera);
    node.put_on_sale(circus);
    own.buy(opera);
    let (receiver, stalled) = (Receiver::start(200), Receiver::start(0));
    stranger.call(stalled.request()).unwrap();
    let webhook_id = own.call(receiver.request()).unwrap().webhook.unwrap().webhook_id;
    stranger.buy(opera);
    sibling.buy(circus);
    let order = own.buy(opera);
    let message = receiver.take().json();
    assert_eq!(message["type"], "onsale.feed.order_placed");
    assert_eq!(message["subject"], order);
    assert_eq!(message["data"]["order"]["order_id"], order);

    let take_over = pb::UpdateWebhookRequest {
        webhook_id: webhook_id.clone(),
        kinds: vec![pb::FeedEntryKind::Refund.into()],
        take_over: true,
        ..Default::default()
    };
    let delete = pb::DeleteWebhookRequest { webhook_id };
    for other in [&sibling, &stranger] {
        assert!(other.list().iter().all(|it| it.url != receiver.url));
        assert_eq!(error_reason(other.call(take_over.clone())), "UNKNOWN_WEBHOOK");
        assert!(!other.call(delete.clone()).unwrap().deleted);
    }
    // The webhook stops with its key, and its next key gets what happened meanwhile.
    node.call_ok("DELETE", &format!("/v1/keys/{}", keys[0].0), "");
    successor.buy(opera);
    node.post(&format!("/v1/events/{opera}/orders/{order}/cancel"), "");
    let stopped = successor.list().remove(0);
    assert!(stopped.paused && stopped.error.contains("take_over"), "{stopped:?}");
    assert!(successor.call(pb::UpdateWebhookRequest { take_over: false, ..take_over.clone() }).is_err());
    successor.call(take_over).unwrap();
    assert_eq!(receiver.take().json()["type"], "onsale.feed.refund");
    node.call_ok("DELETE", &format!("/v1/keys/{}", keys[1].0), "");
    let left = all(&node);
    assert_eq!(Vec::from_iter(left.iter().map(|it| it["paused"] == true)), [true, false]);
    assert!(!left[1].to_string().contains("hidden"));
}

#[test]
fn partner_rotates_tests_and_redelivers_its_webhook() {
    let mut node = TestNode::start();
    let (_, key) = node.add_key(json!({ "partner_id": 1 }));
    let (partner, receiver, event) = (Partner(&node, &key), Receiver::start(422), node.add_event(OPERA));
    node.put_on_sale(event);
    let order = partner.buy(event);
    let create = pb::CreateWebhookRequest { include_history: true, ..receiver.request() };
    let created = partner.call(create.clone()).unwrap();
    assert_eq!(partner.call(create.clone()).unwrap().secret, created.secret);
    let url = receiver.url.replace("127.0.0.1", "localhost");
    let unlisted = pb::CreateWebhookRequest { url, ..create };
    assert_eq!(error_reason(partner.call(unlisted.clone())), "KEY_REUSED");
    let webhook_id = created.webhook.unwrap().webhook_id;
    let moved = pb::UpdateWebhookRequest { webhook_id: webhook_id.clone(), url: unlisted.url, ..Default::default() };
    assert_eq!(error_reason(partner.call(moved)), "BAD_REQUEST");

    let failure = until("the refusal is listed", || partner.list()[0].failures.pop());
    assert_eq!((id_text(&failure.order_id), &*failure.error), (order, "HTTP 422"));
    partner.call(redelivery(&webhook_id, None)).unwrap();
    until("it is refused again", || partner.list()[0].failures.pop().filter(|it| it.at_ms > failure.at_ms));
    // The entry is retried unasked.
    receiver.respond_with(200);
    let message = receiver.take();
    assert_eq!(message.header("webhook-id"), failure.entry_id);
    assert!(is_signed(&message, &created.secret));
    until("the failure is gone", || (partner.list()[0].failure_count == 0).then_some(()));
    assert_eq!(error_reason(partner.call(redelivery(&webhook_id, Some("nonsense")))), "BAD_REQUEST");

    let mut previous = created.secret;
    for revoke_previous in [false, true] {
        let webhook_id = webhook_id.to_uppercase();
        let rotate =
            pb::RotateWebhookSecretRequest { idempotency_key: id(), webhook_id: webhook_id.clone(), revoke_previous };
        let secret = partner.call(rotate.clone()).unwrap().secret;
        assert_eq!(partner.call(rotate).unwrap().secret, secret);
        assert!(partner.call(pb::TestWebhookRequest { webhook_id }).unwrap().delivered);
        let message = receiver.take();
        assert!(is_signed(&message, &secret));
        assert_eq!(is_signed(&message, &previous), !revoke_previous);
        previous = secret;
    }

    let pause = |paused| {
        let update =
            pb::UpdateWebhookRequest { webhook_id: webhook_id.clone(), paused: Some(paused), ..Default::default() };
        partner.call(update).unwrap()
    };
    receiver.respond_with(410);
    let order = partner.buy(event);
    assert_eq!(until("the webhook is paused", || partner.list().pop().filter(|it| it.paused)).error, "HTTP 410");
    receiver.respond_with(200);
    assert!(pause(true).webhook.unwrap().paused);
    std::thread::sleep(std::time::Duration::from_millis(1_500));
    assert!(receiver.accepted.lock().unwrap().is_empty());
    pause(false);
    assert_eq!(receiver.take().json()["subject"], order);
    assert!(partner.call(pb::DeleteWebhookRequest { webhook_id }).unwrap().deleted);
    assert!(partner.list().is_empty());
}
