//! A single node with one partner, and helpers that create events, holds, orders and waiting-room visitors on it.

use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use onsale_auth::issuer::IssuerConfig;
use onsale_cluster::components::WallClock as _;
use onsale_engine::providers::ProviderConfig;
use onsale_proto::channel::v1 as pb;
use onsale_server::config::Config;
use onsale_tools::load::connect::MachineClock;
use onsale_tools::local::LocalCluster;
use serde_json::{Value, json};
use tokio::runtime::Runtime;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::transport::{Channel, Endpoint};
use tonic::{Request, Status};
use tonic_prost::ProstCodec;

use super::credentials::start_issuer;
use crate::admin::client::{ApiCall, Reply, until};
use crate::admin::{HALL, start};

/// The organiser that owns the events under test.
pub const OPERA: &str = "Opera";
/// An unrelated organiser.
pub const CIRCUS: &str = "Circus";

pub const PRICES: &str =
    "currency = \"EUR\"\ntype = { id = \"adult\" }\nprices = { Front = 30, Middle = 25, Back = 20 }\n";
pub const ROOM: &str = r#"{"lobby_at": "2020-01-01T10:00:00Z", "opens_at": "2099-01-01T11:00:00Z"}"#;
pub const VISITOR: Bytes = Bytes::from_static(b"1001");
pub const POLICY: &str = r#"transfer = "free"
notifications = "mail"
sellers = { partner = 1, kind = "point of sale" }
reminder = { at = 2098-01-01T00:00:00Z, sale_opens = 2099-01-01T00:00:00Z }
"#;
const PROVIDER_SECRET: &str = "the provider's own secret";

pub struct TestNode {
    pub local: LocalCluster,
    pub partner_id: u32,
    /// Values that must never appear in a log or an error.
    pub secrets: Vec<String>,
    /// The partner's `authorization` header.
    shop_auth: String,
    pub channel: Channel,
    pub runtime: Runtime,
}

pub fn now_ms() -> u64 {
    MachineClock.now_ms()
}

pub fn rfc3339(at_ms: u64) -> String {
    onsale_api::timestamp::format(at_ms as i64)
}

pub fn unique_number() -> u64 {
    static NEXT: AtomicU64 = AtomicU64::new(10);
    NEXT.fetch_add(1, Ordering::Relaxed)
}

/// Makes a UUIDv7.
pub fn id() -> Bytes {
    let mut tail = [0; 10];
    tail[2..].copy_from_slice(&unique_number().to_be_bytes());
    let id = uuid::Builder::from_unix_timestamp_millis(now_ms(), &tail);
    Bytes::copy_from_slice(id.into_uuid().as_bytes())
}

pub fn id_text(id: &[u8]) -> String {
    uuid::Uuid::from_slice(id).unwrap().to_string()
}

/// Builds a request to hold the best available seats for a new buyer.
pub fn best_hold(event_id: u64, quantity: u32) -> pb::PlaceHoldRequest {
    let best = pb::BestAvailable { quantity, ..Default::default() };
    pb::PlaceHoldRequest {
        event_id,
        idempotency_key: id(),
        buyer: id(),
        lines: vec![pb::HoldLine { line: Some(pb::hold_line::Line::BestAvailable(best)), tickets: Vec::new() }],
        ..Default::default()
    }
}

impl TestNode {
    pub fn start() -> TestNode {
        TestNode::start_with(|_| {})
    }

    pub fn start_with(adjust: fn(&mut Config)) -> TestNode {
        TestNode::start_first_of(1, adjust)
    }

    /// Starts a cluster, of which the helpers call only the first node.
    pub fn start_first_of(nodes: usize, adjust: fn(&mut Config)) -> TestNode {
        let keys_url = start_issuer();
        // Buyers have no email address by default, so nothing is written to this directory.
        let post = concat!(
            "notifications.destinations = [{ name = 'mail', carries = 'email', to = 'file:",
            env!("CARGO_TARGET_TMPDIR"),
            "' }]"
        );
        let mut base: Config = toml::from_str(post).unwrap();
        // No test completes a payment here, so the mock issuer can double as a provider that knows no payments.
        base.payment.providers = vec![ProviderConfig {
            name: "sandbox".into(),
            page: keys_url.trim_end_matches("/keys").into(),
            address: keys_url.split('/').nth(2).unwrap().into(),
            secret: PROVIDER_SECRET.into(),
            ..ProviderConfig::default()
        }];
        base.access.issuers =
            vec![IssuerConfig { issuer: "https://login.example".into(), keys: keys_url, ..IssuerConfig::default() }];
        base.sale.move_pause_max_ms = 20_000;
        base.node.log_filter = "info,onsale=trace".into();
        base.notifications.allow_private = vec!["127.0.0.1".into()];
        base.node.site = "west".into();
        adjust(&mut base);
        let local = start(nodes, base);
        let runtime = Runtime::new().unwrap();
        let address = format!("http://{}", local.nodes()[0].partner_address);
        let endpoint = Endpoint::from_shared(address).unwrap();
        let mut node = TestNode {
            channel: runtime.block_on(endpoint.connect()).unwrap(),
            runtime,
            local,
            partner_id: 1,
            secrets: vec![PROVIDER_SECRET.into()],
            shop_auth: String::new(),
        };
        node.post("/v1/upgrade/finish", "");
        node.put("/v1/nodes/1/sampling", r#"{"ratio": 1.0}"#);
        node.post("/v1/partners", r#"{"partner_id": 1, "name": "Shop"}"#);
        node.shop_auth = format!("Bearer {}", node.add_key(json!({ "partner_id": 1 })).1);
        node
    }

    pub fn call_as(&self, key: &str, method: &'static str, path: &str, body: &str) -> Reply {
        let request = ApiCall::anonymous(method, path).header("authorization", &format!("Bearer {key}"));
        request.body(body).send_to(&self.local.nodes()[0].http_address)
    }

    /// Calls a route as the operator.
    pub fn call(&self, method: &'static str, path: &str, body: &str) -> Reply {
        self.call_as(self.local.operator_key(), method, path, body)
    }

    /// Calls a route as the operator and expects success, as do `get`, `post` and `put`.
    #[track_caller]
    pub fn call_ok(&self, method: &'static str, path: &str, body: &str) -> Value {
        let reply = self.call(method, path, body);
        assert!(reply.status < 300, "{method} {path}: {}", reply.text());
        serde_json::from_slice(&reply.body).unwrap_or_default()
    }

    #[track_caller]
    pub fn get(&self, path: &str) -> Value {
        self.call_ok("GET", path, "")
    }

    #[track_caller]
    pub fn post(&self, path: &str, body: &str) -> Value {
        self.call_ok("POST", path, body)
    }

    #[track_caller]
    pub fn put(&self, path: &str, body: &str) -> Value {
        self.call_ok("PUT", path, body)
    }

    /// Creates an API key, and returns its ID and the key itself.
    pub fn add_key(&mut self, body: Value) -> (String, String) {
        let created = self.post("/v1/keys", &body.to_string());
        let text = |name: &str| created[name].as_str().unwrap().to_owned();
        self.secrets.push(text("key"));
        (text("key_id"), text("key"))
    }

    /// Creates an event that the partner may sell.
    pub fn add_event(&self, organiser: &str) -> u64 {
        let path = format!("/v1/events?name=Aida&test_mode=true&dedupe=true&organiser={organiser}");
        let create = ApiCall::new(&self.local, "POST", &path).header("onsale-sellers", "all").body(HALL);
        let created = create.send_to(&self.local.nodes()[0].http_address);
        created.json()["event_id"].as_u64().unwrap_or_else(|| panic!("{}", created.text()))
    }

    /// Lets every partner sell an event.
    pub fn admit_all(&self, event: impl std::fmt::Display) {
        self.put(&format!("/v1/events/{event}/sellers"), r#"{"invited_only": false}"#);
    }

    pub fn put_on_sale(&self, event: u64) {
        self.put(&format!("/v1/events/{event}/prices"), PRICES);
        self.post(&format!("/v1/events/{event}/open"), "");
    }

    pub fn set_policy(&self, event: u64) {
        self.put(&format!("/v1/events/{event}/policy"), POLICY);
    }

    /// Calls the rpc with this metrics label. For a streaming rpc, waits only for the response headers.
    pub fn rpc<Q, A>(&self, auth: Option<&str>, label: &str, message: Q) -> Result<A, Status>
    where
        Q: prost::Message + 'static,
        A: prost::Message + Default + 'static,
    {
        let method = onsale_proto::PARTNER_METHODS.into_iter().find(|method| method.label == label);
        let method = method.unwrap();
        let mut request = Request::new(message);
        if let Some(auth) = auth {
            request.metadata_mut().insert("authorization", auth.parse().unwrap());
        }
        self.runtime.block_on(async {
            let mut client = tonic::client::Grpc::new(self.channel.clone());
            client.ready().await.unwrap();
            let path = PathAndQuery::from_static(method.path);
            let mut responses = client.server_streaming(request, path, ProstCodec::<Q, A>::default()).await?;
            if method.is_stream {
                return Ok(A::default());
            }
            Ok(responses.get_mut().message().await?.unwrap())
        })
    }

    /// Calls an rpc as the partner, and discards the response.
    pub fn shop_send(&self, label: &str, message: impl prost::Message + 'static) -> Result<(), Status> {
        self.shop_rpc(label, message)
    }

    /// Calls an rpc as the partner.
    pub fn shop_rpc<A: prost::Message + Default + 'static>(
        &self,
        label: &str,
        message: impl prost::Message + 'static,
    ) -> Result<A, Status> {
        self.rpc(Some(&self.shop_auth), label, message)
    }

    pub fn hold(&self, hold: pb::PlaceHoldRequest) -> pb::PlaceHoldResponse {
        self.rpc(Some(&self.shop_auth), "place_hold", hold).unwrap()
    }

    /// Buys the tickets, and returns the order's ID.
    pub fn order(&self, hold: pb::PlaceHoldRequest) -> Bytes {
        let order = hold.idempotency_key.clone();
        let buy = pb::BuyTicketsRequest { hold: Some(hold), payment_reference: "cash".into(), draw: false };
        self.shop_send("buy_tickets", buy).unwrap();
        order
    }

    /// Starts a payment by bank transfer, and returns the ID of its order.
    pub fn start_transfer(&self, event_id: u64) -> String {
        self.start_transfer_within(event_id, "7 days")
    }

    pub fn start_transfer_within(&self, event_id: u64, time: &str) -> String {
        let account = "account_holder = 'Opera'\niban = 'DE89370400440532013000'";
        self.put(
            &format!("/v1/events/{event_id}/policy"),
            &format!("[bank_transfer]\n{account}\npay_within = '{time}'"),
        );
        let payment = pb::StartPaymentRequest {
            event_id,
            idempotency_key: id(),
            hold_id: self.hold(best_hold(event_id, 1)).hold_id,
            order_id: id(),
            provider: onsale_core::orders::Payment::BANK_TRANSFER.into(),
            ..Default::default()
        };
        let order = id_text(&payment.order_id);
        self.shop_send("start_payment", payment).unwrap();
        order
    }

    /// Enables a waiting room, and adds `VISITOR` to its lobby, where visitors wait until the sale opens.
    pub fn fill_lobby(&self, event_id: u64, room: &str) {
        self.post(&format!("/v1/events/{event_id}/queue"), room);
        let join = pb::JoinRequest { event_id, visitor: VISITOR, ..Default::default() };
        self.shop_send("join", join).unwrap();
    }

    /// Moves the opening of the sale, which ends the lobby, to 200 ms from now.
    pub fn close_lobby(&self, event: u64) {
        let path = format!("/v1/events/{event}/queue/times");
        until("the opening is moved", || {
            let soon = ROOM.replace("2099-01-01T11:00:00Z", &rfc3339(now_ms() + 200));
            let moved = self.call("PUT", &path, &soon);
            (moved.status < 300).then_some(())
        });
    }

    #[track_caller]
    pub fn assert_no_secret(&self, text: &str) {
        for secret in &self.secrets {
            // Only the last long part is secret. An earlier part may be a public ID.
            let secret = secret.rsplit(['_', '.']).find(|part| part.len() >= 10).unwrap();
            assert!(!text.contains(secret), "a secret has leaked");
        }
    }
}
