//! Tests each provider through a real node: from `StartPayment` to a paid order, its refund and the reconciled
//! statement.
//!
//! A *real* provider is any but Onsale's own sandbox; it is mocked here too. Nodes give providers the path `/news` for
//! webhooks, and `Reply::text(0, …)` builds the headers and body of a request.

mod bank_statements;
mod refunds;
mod try_provider;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::Command;
use std::sync::{Arc, LazyLock, Mutex};

use onsale_cluster::components::Net;
use onsale_payments::account::NextAction;
use onsale_payments::account::wire::Message;
use onsale_proto::channel::v1::payments_service_client::PaymentsServiceClient;
use onsale_proto::channel::v1::{Payment, PaymentState, StartPaymentRequest};
use onsale_server::config::Config;
use onsale_tools::load::call::Id;
use onsale_tools::load::connect::{Bearer, Tcp};
use onsale_tools::load::keys::IdGenerator;
use onsale_tools::load::{Answer, Client, Line, Payments};
use onsale_tools::local::LocalCluster;
use onsale_tools::local::api::NewEvent;
use serde_json::{Value, json};

use crate::providers::browser::{self, next_step};
use crate::providers::mock_apis::{PUBLIC_URL, SECRET, State};
use crate::providers::server::{Fault, Reply};
use crate::providers::test_env::{TIMEOUT, TestEnv, wait_for};
use crate::support::nodes::new_event;
use crate::support::partner::{hold_call, new_keys};
use crate::support::program::{ONSALE, as_operator, stdout_of};

const NAMES: [&str; 6] = ["sandbox", "stripe", "paypal", "alipay", "wechatpay", "unionpay"];
const PRICES: &str = "currency = \"CNY\"\n[[type]]\nid = \"adult\"\n[prices]\nFront = 25\nMiddle = 25\nBack = 25\n";
const SHOP: &str = "https://shop.invalid/thanks?order=1";

/// A shared node with all providers. It runs until this process exits.
static NODE: LazyLock<TestNode> = LazyLock::new(TestNode::open);

struct TestNode {
    local: LocalCluster,
    envs: BTreeMap<&'static str, TestEnv>,
    event: u64,
    partner_key: String,
    keys: Mutex<IdGenerator>,
}

impl TestNode {
    fn open() -> TestNode {
        let envs: BTreeMap<_, _> = NAMES.map(|name| (name, TestEnv::new(name))).into();
        let mut base = Config::default();
        base.payment.providers = envs.values().map(|env| env.config.clone()).collect();
        let local = crate::support::nodes::start(1, base);
        let api = local.api();
        let plan = include_bytes!("../plans/hall.json");
        let event = api.create_event(&NewEvent { dedupe: true, ..new_event("Paid everywhere", "Hall", 600, plan) });
        let event = event.unwrap().event_id;
        api.set_prices(event, PRICES).unwrap();
        api.command(event, "open").unwrap();
        let partner_key = api.create_partner("A shop").unwrap().key;
        TestNode { local, envs, event, partner_key, keys: Mutex::new(new_keys(7)) }
    }

    fn key(&self) -> Id {
        let mut keys = self.keys.lock().unwrap();
        keys.tick(tokio::time::Instant::now());
        keys.next_id()
    }

    fn bearer(&self) -> Bearer {
        Bearer::new(&self.partner_key).unwrap()
    }

    async fn start_payment(&self, provider: &str) -> Payment {
        self.start_payment_for(1, provider).await
    }

    /// Holds seats and starts their payment.
    async fn start_payment_for(&self, seats: u16, provider: &str) -> Payment {
        let net: Arc<dyn Net> = Arc::new(Tcp);
        let (nodes, hold) = (self.local.partner_addresses(), self.key());
        let call = hold_call(hold, 0, vec![Line::best(seats)]);
        let client = Client::unary(&net, &nodes, self.bearer()).unwrap();
        let held = client.call(self.event, hold, call, TIMEOUT).await;
        assert!(matches!(held, Ok(Answer::Done { .. })), "{held:?}");
        let mut request = tonic::Request::new(StartPaymentRequest {
            event_id: self.event,
            idempotency_key: self.key().to_vec().into(),
            hold_id: hold.to_vec().into(),
            provider: provider.into(),
            return_url: SHOP.into(),
            ..StartPaymentRequest::default()
        });
        request.metadata_mut().insert("authorization", format!("Bearer {}", self.partner_key).parse().unwrap());
        let mut client = PaymentsServiceClient::connect(format!("http://{}", nodes[0])).await.unwrap();
        let response = client.start_payment(request).await.unwrap();
        response.into_inner().payment.unwrap()
    }

    /// Fetches a payment's current state.
    fn reload(&self, payment: &Payment) -> Payment {
        let net: Arc<dyn Net> = Arc::new(Tcp);
        let nodes = self.local.partner_addresses();
        let order = payment.order_id[..].try_into().unwrap();
        self.envs["sandbox"].runtime.block_on(async {
            let payments = Payments::new(&net, &nodes, &self.bearer()).unwrap();
            payments.status(self.event, &order).await.unwrap().unwrap()
        })
    }

    fn url(&self) -> String {
        format!("http://{}", self.local.nodes()[0].http_address)
    }

    /// Sends a request for a public URL to the node, as a reverse proxy would.
    fn visit(&self, method: &str, url: &str, message: &Message) -> Reply {
        browser::send(method, &url.replacen(PUBLIC_URL, &self.url(), 1), message)
    }

    /// Delivers each pending webhook twice, and checks that a forged copy is rejected. Returns the number of webhooks.
    fn deliver(&self, env: &TestEnv) -> usize {
        let url = format!("{PUBLIC_URL}/payments/{}/news", env.config.name);
        let webhooks = std::mem::take(&mut env.server.store().webhooks);
        for webhook in &webhooks {
            for _ in 0..2 {
                let reply = self.visit("POST", &url, webhook);
                let text = String::from_utf8_lossy(&reply.message.body);
                assert!(env.server.mock.is_ack(reply.status, &text), "{} {text}", reply.status);
            }
            let forged = Message { body: b"{}".into(), ..webhook.clone() };
            assert_eq!(self.visit("POST", &url, &forged).status, 401);
        }
        webhooks.len()
    }

    fn run(&self, env: &TestEnv, args: &str) -> String {
        stdout_of(as_operator(&self.local, 0, args).current_dir(env.dir.path())).expect(args)
    }
}

fn write_config(env: &TestEnv) -> PathBuf {
    let (mut config, file) = (Config::default(), env.dir.path().join("node.toml"));
    config.payment.providers = vec![env.config.clone()];
    let [port, ..] = onsale_tools::local::ports::reserve(|_| false).unwrap();
    config.node.http_address = format!("127.0.0.1:{port}");
    std::fs::write(&file, toml::to_string(&config).unwrap()).unwrap();
    file
}

pub fn a_node_sells_refunds_and_reconciles(name: &str) {
    let (node, empty) = (&*NODE, Message::default());
    let env = &node.envs[name];
    let is_real = env.config.account.is_some();

    // This buyer closes the window after paying, so the webhook creates the order.
    let payment = env.runtime.block_on(node.start_payment(name));
    let page = if is_real {
        next_step(&node.visit("GET", &payment.url, &empty)).unwrap()
    } else {
        NextAction::Address(payment.url.clone())
    };
    assert!(env.pay(&page));
    wait_for("a webhook arrives", || (node.deliver(env) > 0).then_some(()));
    assert_eq!(node.reload(&payment).state(), PaymentState::Paid);
    if is_real {
        assert_return_completes_order(node, env);
    }

    // Cancelling the order refunds it.
    let order = uuid::Uuid::from_slice(&payment.order_id).unwrap();
    let event = node.event;
    node.run(env, &format!("ctl orders cancel {order} --event {event}"));
    if is_real {
        assert_link_expires_with_hold(node, env);
    }
    if name == "unionpay" {
        // UnionPay only acknowledges a refund, and sends the result in a webhook.
        wait_for("the refund is sent", || env.server.store().refunds.first().map(drop));
        env.server.queue_refund_webhook(0);
    }
    node.deliver(env);
    wait_for("the money is back", || (node.reload(&payment).refunded == 2_500).then_some(()));

    // The statement must match the ledger: the charge, its refund and, for a real provider, the returning buyer's
    // charge.
    if is_real {
        write_config(env);
        node.run(env, &format!("fetch-statement {name} --config node.toml --day 2026-09-01 --out day"));
    } else {
        let request = Reply::text(0, "").header("authorization", format!("Bearer {SECRET}"));
        let url = format!("{}/v1/statement", env.config.page);
        let day = browser::send("GET", &url, &request.message);
        std::fs::write(env.dir.path().join("day"), day.message.body).unwrap();
    }
    let reconcile = format!("ctl --json money reconcile {event} day --provider {name}");
    let summary: Value = serde_json::from_str(&node.run(env, &reconcile)).unwrap();
    let rows = if is_real { 3 } else { 2 };
    assert!(summary["rows"] == rows && summary["matched"] == rows, "{summary}");
}

/// Checks that the buyer's return to the shop completes the order, even though no webhook is delivered.
fn assert_return_completes_order(node: &TestNode, env: &TestEnv) {
    let empty = Message::default();
    let payment = env.runtime.block_on(node.start_payment(&env.config.name));
    let page = node.visit("GET", &payment.url, &empty);
    let (cookie, attributes) = page.message.header("set-cookie").split_once(';').unwrap();
    let api = env.server.store().api.clone();
    let paid = browser::pay(&api, &next_step(&page).unwrap());
    // Find the URL by which the provider sends the buyer back. The cookie must be scoped to its path.
    let back = match next_step(&paid) {
        Some(NextAction::Form(url, _)) => next_step(&node.visit("POST", &url, &empty)),
        Some(address) => Some(address),
        // The QR code page refreshes without calling the provider, and links back to the shop.
        None => {
            let (_, refresh_url) = page.message.header("refresh").split_once("url=").unwrap();
            assert!(node.visit("GET", refresh_url, &empty).status < 400);
            let html = String::from_utf8_lossy(&page.message.body);
            let (_, link) = html.rsplit_once("href=\"").unwrap();
            Some(NextAction::Address(link.split('"').next().unwrap().into()))
        }
    };
    let Some(NextAction::Address(back)) = back else { panic!("{back:?}") };
    let relative_url = back.strip_prefix(PUBLIC_URL).unwrap();
    let path = relative_url.split('?').next().unwrap();
    assert!(attributes.contains(&format!("Path={path};")) && attributes.contains("Secure"), "{attributes}");
    let with_cookie = Reply::text(0, "").header("cookie", cookie).message;
    let returned = node.visit("GET", &back, &with_cookie);
    assert_eq!(next_step(&returned), Some(NextAction::Address(SHOP.into())));
    assert_eq!(node.reload(&payment).state(), PaymentState::Paid);
    assert_eq!(node.visit("GET", &back, &empty).status, 200, "without the cookie there is a notice");
}

fn assert_link_expires_with_hold(node: &TestNode, env: &TestEnv) {
    let empty = Message::default();
    let payment = env.runtime.block_on(node.start_payment(&env.config.name));
    let tampered = payment.url.replace("/page/A", "/page/B");
    assert_eq!(node.visit("GET", &tampered, &empty).status, 404);
    let hold = uuid::Uuid::from_slice(&payment.hold_id).unwrap();
    let release = format!("ctl holds release {hold} --event {}", node.event);
    node.run(env, &release);
    let redirect = next_step(&node.visit("GET", &payment.url, &empty));
    assert!(
        matches!(&redirect, Some(NextAction::Address(url)) if url.starts_with(PUBLIC_URL) && url.contains("/back/")),
        "{redirect:?}"
    );
    wait_for("the payment worker closes the payment", || {
        (node.reload(&payment).state() == PaymentState::Over).then_some(())
    });
}

#[test]
fn paypal_payment_is_not_captured_unless_the_node_knows_it_is_awaited() {
    let node = TestNode::open();
    let env = &node.envs["paypal"];
    // The node has no copy of this sale, so it cannot know whether the hold has ended.
    let terms = env.terms(2_500, "CNY");
    assert!(env.pay(&env.begin(&terms).unwrap()));
    let back = env.provider().live_account().unwrap().back(&terms);
    assert_eq!(node.visit("GET", &back, &Message::default()).status, 200);
    assert_eq!(node.deliver(env), 1);
    assert_eq!(env.server.store().trades[0].state, State::Approved);
}

#[test]
fn partial_refund_reaches_unionpay_with_a_timestamp_from_the_log() {
    let node = TestNode::open();
    let env = &node.envs["unionpay"];
    let payment = env.runtime.block_on(node.start_payment_for(2, "unionpay"));
    assert!(env.pay(&next_step(&node.visit("GET", &payment.url, &Message::default())).unwrap()));
    assert_eq!(node.deliver(env), 1);
    let order = uuid::Uuid::from_slice(&payment.order_id).unwrap();
    let body = json!({ "places": [1], "reason": "ill" });
    let route = format!("orders/{order}/refund");
    let _: Value = node.local.api().post(node.event, &route, &body).unwrap();
    let refund = wait_for("the refund is sent", || env.server.store().refunds.first().cloned());
    // The mock keys each transaction as "number@timestamp".
    let time = |key: &str| key.split_once('@').unwrap().1.to_owned();
    let paid_at = time(&env.server.store().trades[0].key);
    assert!(refund.amount == 2_500 && time(&refund.key) >= paid_at, "{refund:?} of {paid_at}");

    // Only the webhook has the result, and its amount is checked against the sale.
    env.server.store().quirk = "finds no refund";
    env.server.queue_refund_webhook(0);
    node.deliver(env);
    assert_eq!(node.reload(&payment).refunded, 2_500);
}

#[test]
fn try_provider_names_the_step_that_fails() {
    let env = TestEnv::new("stripe");
    env.server.store().fault = Some((1, Fault::Busy(401, 0)));
    let mut program = Command::new(ONSALE);
    program.args(["try-provider", "stripe", "--currency=EUR", "--config"]).arg(write_config(&env));
    let output = program.output().unwrap();
    assert!(!output.status.success());
    assert_eq!(
        String::from_utf8_lossy(&output.stderr).trim(),
        "onsale: cannot start a payment: refused for now: HTTP 401"
    );
}
