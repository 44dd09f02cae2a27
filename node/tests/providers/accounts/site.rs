//! The fixture for tests of payment accounts: a cluster with the sandbox provider and two organisers, each with one
//! event.

use onsale_payments::account::wire::Message;
use onsale_proto::channel::v1::payments_service_client::PaymentsServiceClient;
use onsale_proto::channel::v1::{Payment, PaymentState, StartPaymentRequest};
use onsale_server::config::Config;
use onsale_tools::load::connect::Bearer;
use onsale_tools::load::keys::IdGenerator;
use onsale_tools::load::{Answer, Client, Line, Payments};
use onsale_tools::local::LocalCluster;
use serde_json::{Value, json};

use crate::providers::browser;
use crate::providers::mock_apis::PUBLIC_URL;
use crate::providers::server::Reply;
use crate::providers::test_env::{TIMEOUT, TestEnv};
use crate::support::partner::{hold_call, new_keys};

pub const PRICES: &str = "currency = 'CNY'\n[[type]]\nid = 'adult'\n[prices]\nFront = 25\nMiddle = 25\nBack = 25\n";

pub struct Site {
    pub local: LocalCluster,
    pub operator: String,
    partner: String,
    sandbox: TestEnv,
    keys: std::cell::RefCell<IdGenerator>,
}

pub struct Organiser {
    pub key: String,
    pub event: u64,
}

impl Site {
    pub fn start(nodes: usize, allow_private: &[&str]) -> (Site, Organiser, Organiser) {
        let (mut base, sandbox) = (Config::default(), TestEnv::new("sandbox"));
        base.payment.providers = vec![sandbox.config.clone()];
        base.notifications.allow_private = allow_private.iter().map(|it| (*it).into()).collect();
        Site::on(crate::support::nodes::start(nodes, base), sandbox)
    }

    pub fn on(local: LocalCluster, sandbox: TestEnv) -> (Site, Organiser, Organiser) {
        let site = Site {
            operator: local.operator_key().into(),
            partner: local.api().create_partner("A shop").unwrap().key,
            keys: new_keys(7).into(),
            local,
            sandbox,
        };
        let (opera, club) = (site.organiser("Opera"), site.organiser("Club"));
        (site, opera, club)
    }

    pub fn organiser(&self, name: &str) -> Organiser {
        let body = json!({ "role": "organiser", "organiser": name });
        let new_key = self.ok(&self.operator, "POST /v1/keys", body);
        let plan = serde_json::from_str(include_str!("../../plans/hall.json")).unwrap();
        let route = format!("POST /v1/events?name=Gala&dedupe=true&organiser={name}");
        let event = self.ok(&self.operator, &route, plan);
        let (event, api) = (event["event_id"].as_u64().unwrap(), self.local.api());
        api.admit_all_partners(event).unwrap();
        api.set_prices(event, PRICES).unwrap();
        api.command(event, "open").unwrap();
        Organiser { key: new_key["key"].as_str().unwrap().into(), event }
    }

    fn visit(&self, method: &str, url: &str, message: &Message) -> Reply {
        let node = &self.local.nodes()[0].http_address;
        let url = format!("http://{node}{}", url.trim_start_matches(PUBLIC_URL));
        browser::send(method, &url, message)
    }

    pub fn call(&self, key: &str, route: &str, body: Value) -> (u16, Value) {
        let (method, path) = route.split_once(' ').unwrap();
        let body = if body.is_null() { String::new() } else { body.to_string() };
        // A `Reply` with status 0 serves only to build the request's headers and body.
        let request = Reply::text(0, body).header("authorization", format!("Bearer {key}").as_str());
        let reply = self.visit(method, path, &request.message);
        let body = serde_json::from_slice(&reply.message.body).unwrap_or_default();
        (reply.status, body)
    }

    /// Makes an API call that must succeed, and returns its JSON body.
    #[track_caller]
    pub fn ok(&self, key: &str, route: &str, body: Value) -> Value {
        let (status, response) = self.call(key, route, body);
        assert!(status < 300, "{route}: {response}");
        response
    }

    /// Makes an API call that must fail with an error that contains `reason`.
    #[track_caller]
    pub fn fails(&self, key: &str, route: &str, body: Value, reason: &str) {
        let (status, response) = self.call(key, route, body);
        assert!(status >= 400 && response.to_string().contains(reason), "{route}: {response}");
    }

    /// Returns the names of the payment accounts that an event offers.
    pub fn offered(&self, event: u64) -> Value {
        let route = format!("GET /v1/events/{event}/payment-accounts");
        self.ok(&self.operator, &route, Value::Null)["accounts"].take()
    }

    /// Holds a seat and starts its payment.
    pub fn start_payment(&self, event_id: u64, provider: &str) -> Result<Payment, tonic::Status> {
        let mut keys = self.keys.borrow_mut();
        keys.tick(tokio::time::Instant::now());
        let (hold, key) = (keys.next_id(), keys.next_id());
        let nodes = self.local.partner_addresses();
        self.sandbox.runtime.block_on(async {
            let place = hold_call(hold, 0, vec![Line::best(1)]);
            let client = Client::unary(&self.local.net().unwrap(), &nodes, Bearer::new(&self.partner).unwrap());
            let held = client.unwrap().call(event_id, hold, place, TIMEOUT).await;
            assert!(matches!(held, Ok(Answer::Done { .. })), "{held:?}");
            let mut request = tonic::Request::new(StartPaymentRequest {
                event_id,
                idempotency_key: key.to_vec().into(),
                hold_id: hold.to_vec().into(),
                provider: provider.into(),
                ..Default::default()
            });
            request.metadata_mut().insert("authorization", format!("Bearer {}", self.partner).parse().unwrap());
            let mut client = PaymentsServiceClient::connect(format!("http://{}", nodes[0])).await.unwrap();
            let response = client.start_payment(request).await?;
            Ok(response.into_inner().payment.unwrap())
        })
    }

    pub fn state(&self, event: u64, payment: &Payment) -> PaymentState {
        let order = payment.order_id[..].try_into().unwrap();
        let bearer = Bearer::new(&self.partner).unwrap();
        let nodes = self.local.partner_addresses();
        self.sandbox.runtime.block_on(async {
            let payments = Payments::new(&self.local.net().unwrap(), &nodes, &bearer).unwrap();
            let payment = payments.status(event, &order).await.unwrap();
            payment.unwrap().state()
        })
    }

    /// Pays on the provider's page, and does not return to the shop.
    pub fn pay(&self, env: &TestEnv, payment: &Payment) {
        let page = self.visit("GET", &payment.url, &Message::default());
        assert!(env.pay(&browser::next_step(&page).unwrap()));
    }

    /// Sends the provider's pending webhooks to each of these accounts.
    pub fn deliver(&self, env: &TestEnv, accounts: &[&str]) {
        let webhooks = std::mem::take(&mut env.server.store().webhooks);
        assert!(!webhooks.is_empty());
        for account in accounts {
            for webhook in &webhooks {
                let reply = self.visit("POST", &format!("/payments/{account}/webhook"), webhook);
                let body = String::from_utf8_lossy(&reply.message.body);
                assert!(reply.status < 300, "{account}: {body}");
            }
        }
    }

    pub fn buy(&self, event: u64, env: &TestEnv, account: &str) -> Payment {
        let payment = self.start_payment(event, account).unwrap();
        self.pay(env, &payment);
        self.deliver(env, &[account]);
        assert_eq!(self.state(event, &payment), PaymentState::Paid, "{account}");
        payment
    }

    pub fn cancel(&self, event: u64, payment: &Payment) {
        let order = uuid::Uuid::from_slice(&payment.order_id).unwrap();
        let route = format!("POST /v1/events/{event}/orders/{order}/cancel");
        self.ok(&self.operator, &route, Value::Null);
    }
}
