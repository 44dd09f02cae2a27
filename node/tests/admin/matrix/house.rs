//! One node with a shop, and the states that calls need in order to succeed: events, holds, orders, visitors.

use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use cluster::components::WallClock as _;
use onsale::config::Config;
use onsale_auth::issuer::IssuerConfig;
use onsale_engine::providers::ProviderConfig;
use proto::channel::v1 as pb;
use serde_json::{Value, json};
use tokio::runtime::Runtime;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::transport::{Channel, Endpoint};
use tonic::{Request, Status};
use tonic_prost::ProstCodec;
use tools::load::connect::MachineClock;
use tools::local::Local;

use super::credentials::issuer;
use crate::admin::ask::{Asked, Replied, until};
use crate::admin::{HALL, start};

/// The organiser whose events are asked for, and another one.
pub const OURS: &str = "Opera";
pub const OTHERS: &str = "Circus";

pub const PRICES: &str = "currency = \"EUR\"\ntype = { id = \"adult\" }\nprices = { Front = 30, Middle = 25, Back = 20 }\n";
pub const ROOM: &str =
    r#"{"lobby_at": "2020-01-01T10:00:00Z", "opens_at": "2099-01-01T11:00:00Z"}"#;
pub const VISITOR: Bytes = Bytes::from_static(b"1001");
pub const POLICY: &str = r#"handover = "free"
post = "mail"
sellers = { partner = 1, kind = "point of sale" }
reminder = { at = 2098-01-01T00:00:00Z, sale_opens = 2099-01-01T00:00:00Z }
"#;
const PROVIDER_SECRET: &str = "the provider's own secret";

pub struct House {
    pub local: Local,
    pub partner_id: u32,
    /// All that must be in no log and in no error.
    pub secrets: Vec<String>,
    shop: String,
    pub channel: Channel,
    pub runtime: Runtime,
}

pub fn now_ms() -> u64 {
    MachineClock.now_ms()
}

pub fn moment(at_ms: u64) -> String {
    onsale_api::timestamp::show(at_ms as i64)
}

/// Returns a number that no other call has had.
pub fn fresh() -> u64 {
    static NEXT: AtomicU64 = AtomicU64::new(10);
    NEXT.fetch_add(1, Ordering::Relaxed)
}

/// Makes a UUIDv7.
pub fn id() -> Bytes {
    let mut tail = [0; 10];
    tail[2..].copy_from_slice(&fresh().to_be_bytes());
    let id = uuid::Builder::from_unix_timestamp_millis(now_ms(), &tail);
    Bytes::copy_from_slice(id.into_uuid().as_bytes())
}

pub fn id_text(id: &[u8]) -> String {
    uuid::Uuid::from_slice(id).expect("is one").to_string()
}

/// Asks for the best seats for a new buyer.
pub fn best(event_id: u64, quantity: u32) -> pb::PlaceHoldRequest {
    let best = pb::BestAvailable {
        quantity,
        ..Default::default()
    };
    pb::PlaceHoldRequest {
        event_id,
        idempotency_key: id(),
        buyer: id(),
        lines: vec![pb::HoldLine {
            line: Some(pb::hold_line::Line::BestAvailable(best)),
            tickets: Vec::new(),
        }],
        ..Default::default()
    }
}

impl House {
    pub fn start() -> House {
        House::start_with(|_| {})
    }

    pub fn start_with(adjust: fn(&mut Config)) -> House {
        let keys = issuer();
        // Nobody has an address, so nothing is written.
        let post = concat!(
            "post.destinations = [{ name = 'mail', carries = 'mail', to = 'file:",
            env!("CARGO_TARGET_TMPDIR"),
            "' }]"
        );
        let mut base: Config = toml::from_str(post).expect("is sound");
        // Nobody pays here: the issuer's listener will do for a provider that knows of no payment.
        base.payment.providers = vec![ProviderConfig {
            name: "sandbox".into(),
            page: keys.trim_end_matches("/keys").into(),
            address: keys.split('/').nth(2).expect("has a host").into(),
            secret: PROVIDER_SECRET.into(),
            ..ProviderConfig::default()
        }];
        base.access.issuers = vec![IssuerConfig {
            issuer: "https://login.example".into(),
            keys,
            ..IssuerConfig::default()
        }];
        base.sale.move_pause_max_ms = 20_000;
        base.node.log_filter = "info,onsale=trace".into();
        base.post.inside = vec!["127.0.0.1".into()];
        base.node.site = "west".into();
        adjust(&mut base);
        let local = start(1, base);
        let runtime = Runtime::new().expect("a runtime");
        let address = format!("http://{}", local.nodes()[0].partner_address);
        let endpoint = Endpoint::from_shared(address).expect("is one");
        let mut house = House {
            channel: runtime.block_on(endpoint.connect()).expect("connects"),
            runtime,
            local,
            partner_id: 1,
            secrets: vec![PROVIDER_SECRET.into()],
            shop: String::new(),
        };
        house.done("POST", "/v1/upgrade/finish", "");
        house.done("PUT", "/v1/nodes/1/sampling", r#"{"ratio": 1.0}"#);
        house.done(
            "POST",
            "/v1/partners",
            r#"{"partner_id": 1, "name": "Shop"}"#,
        );
        house.shop = format!("Bearer {}", house.key(json!({ "partner_id": 1 })).1);
        house
    }

    pub fn ask(&self, key: &str, method: &'static str, path: &str, body: &str) -> Replied {
        let asked = Asked::nobody(method, path).header("authorization", &format!("Bearer {key}"));
        asked
            .body(body)
            .send_to(&self.local.nodes()[0].http_address)
    }

    /// Calls as the first operator, and expects success.
    #[track_caller]
    pub fn done(&self, method: &'static str, path: &str, body: &str) -> Value {
        let answer = self.ask(self.local.operator_key(), method, path, body);
        assert!(answer.status < 300, "{method} {path}: {}", answer.text());
        serde_json::from_slice(&answer.body).unwrap_or_default()
    }

    /// Makes a key; returns its id and its text.
    pub fn key(&mut self, body: Value) -> (String, String) {
        let made = self.done("POST", "/v1/keys", &body.to_string());
        let text = |name: &str| made[name].as_str().expect("is text").to_owned();
        self.secrets.push(text("key"));
        (text("key_id"), text("key"))
    }

    pub fn event(&self, organiser: &str) -> u64 {
        let path = format!("/v1/events?name=Aida&test_mode=true&dedupe=true&organiser={organiser}");
        self.done("POST", &path, HALL)["event_id"]
            .as_u64()
            .expect("has an id")
    }

    pub fn put_on_sale(&self, event: u64) {
        self.done("PUT", &format!("/v1/events/{event}/prices"), PRICES);
        self.done("POST", &format!("/v1/events/{event}/open"), "");
    }

    pub fn set_policy(&self, event: u64) {
        self.done("PUT", &format!("/v1/events/{event}/policy"), POLICY);
    }

    /// Calls an rpc by its name in metrics. Of a stream only the beginning is awaited.
    pub fn rpc<Q, A>(&self, shows: Option<&str>, label: &str, message: Q) -> Result<A, Status>
    where
        Q: prost::Message + 'static,
        A: prost::Message + Default + 'static,
    {
        let method = proto::ALL_PARTNER_METHODS
            .into_iter()
            .find(|method| method.label == label);
        let method = method.expect("is an rpc");
        let mut request = Request::new(message);
        if let Some(shown) = shows {
            request
                .metadata_mut()
                .insert("authorization", shown.parse().expect("is text"));
        }
        self.runtime.block_on(async {
            let mut client = tonic::client::Grpc::new(self.channel.clone());
            client.ready().await.expect("is ready");
            let path = PathAndQuery::from_static(method.path);
            let mut answers = client
                .server_streaming(request, path, ProstCodec::<Q, A>::default())
                .await?;
            if method.is_stream {
                return Ok(A::default());
            }
            Ok(answers.get_mut().message().await?.expect("has an answer"))
        })
    }

    /// Calls an rpc as the shop, without looking at what it answers.
    pub fn as_shop(
        &self,
        label: &str,
        message: impl prost::Message + 'static,
    ) -> Result<(), Status> {
        self.ask_as_shop(label, message)
    }

    /// Works like `as_shop`, and returns the answer.
    pub fn ask_as_shop<A: prost::Message + Default + 'static>(
        &self,
        label: &str,
        message: impl prost::Message + 'static,
    ) -> Result<A, Status> {
        self.rpc(Some(&self.shop), label, message)
    }

    pub fn hold(&self, hold: pb::PlaceHoldRequest) -> pb::PlaceHoldResponse {
        self.rpc(Some(&self.shop), "place_hold", hold)
            .expect("is held")
    }

    /// Buys; returns the id of the order.
    pub fn order(&self, hold: pb::PlaceHoldRequest) -> Bytes {
        let order = hold.idempotency_key.clone();
        let buy = pb::BuyTicketsRequest {
            hold: Some(hold),
            payment_reference: "cash".into(),
            draw: false,
        };
        self.as_shop("buy_tickets", buy).expect("is bought");
        order
    }

    /// Starts a payment by bank transfer, and returns the ID of its order.
    pub fn await_transfer(&self, event_id: u64) -> String {
        let policy = "[bank_transfer]\naccount_holder = 'Opera'\niban = 'DE89370400440532013000'\npay_within = '7 days'";
        self.done("PUT", &format!("/v1/events/{event_id}/policy"), policy);
        let payment = pb::StartPaymentRequest {
            event_id,
            idempotency_key: id(),
            hold_id: self.hold(best(event_id, 1)).hold_id,
            order_id: id(),
            provider: domain::Payment::BANK_TRANSFER.into(),
            ..Default::default()
        };
        let order = id_text(&payment.order_id);
        self.as_shop("start_payment", payment).expect("begins");
        order
    }

    /// Arms a waiting room, and brings `VISITOR` into its lobby.
    pub fn fill_lobby(&self, event_id: u64, room: &str) {
        self.done("POST", &format!("/v1/events/{event_id}/queue"), room);
        let join = pb::JoinRequest {
            event_id,
            visitor: VISITOR,
            ..Default::default()
        };
        self.as_shop("join", join).expect("joins");
    }

    /// Has the lobby close in a moment.
    pub fn close_lobby(&self, event: u64) {
        let path = format!("/v1/events/{event}/queue/times");
        until("the opening is moved", || {
            let soon = ROOM.replace("2099-01-01T11:00:00Z", &moment(now_ms() + 200));
            let moved = self.ask(self.local.operator_key(), "PUT", &path, &soon);
            (moved.status < 300).then_some(())
        });
    }

    #[track_caller]
    pub fn has_no_secret(&self, told: &str) {
        for secret in &self.secrets {
            // The last part is what nobody may know; the first may be an id.
            let secret = secret
                .rsplit(['_', '.'])
                .find(|part| part.len() >= 10)
                .expect("is long");
            assert!(!told.contains(secret), "a secret is told");
        }
    }
}
