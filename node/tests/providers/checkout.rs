//! Each provider through a real node: from `StartPayment` to a paid order, its refund and the reconciled statement. Also
//! `onsale try-provider`.

mod bank_statements;
mod refunds;
mod try_provider;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::Command;
use std::sync::{Arc, LazyLock, Mutex};

use cluster::components::Net;
use onsale::config::Config;
use payments::account::Begun;
use payments::account::wire::Message;
use proto::channel::v1::payments_service_client::PaymentsServiceClient;
use proto::channel::v1::{Payment, PaymentState, StartPaymentRequest};
use serde_json::{Value, json};
use tools::load::call::Id;
use tools::load::connect::{Bearer, Tcp};
use tools::load::keys::Keys;
use tools::load::{Answer, Client, Line, Payments};
use tools::local::Local;
use tools::local::api::NewEvent;

use crate::providers::browser::{self, next};
use crate::providers::server::{Fault, Reply};
use crate::providers::stage::{PATIENCE, Stage, until};
use crate::providers::twins::{FRONT, SECRET, State};
use crate::support::nodes::new_event;
use crate::support::partner::{hold_call, new_keys};
use crate::support::program::{ONSALE, as_operator, stdout_of};

const NAMES: [&str; 6] = [
    "sandbox",
    "stripe",
    "paypal",
    "alipay",
    "wechatpay",
    "unionpay",
];
const PRICES: &str =
    "currency = \"CNY\"\n[[type]]\nid = \"adult\"\n[prices]\nFront = 25\nMiddle = 25\nBack = 25\n";
const SHOP: &str = "https://shop.invalid/thanks?order=1";

/// One node with all providers. It ends with this process.
static HOUSE: LazyLock<House> = LazyLock::new(House::open);

struct House {
    local: Local,
    stages: BTreeMap<&'static str, Stage>,
    event: u64,
    partner_key: String,
    keys: Mutex<Keys>,
}

impl House {
    fn open() -> House {
        let stages: BTreeMap<_, _> = NAMES.map(|name| (name, Stage::new(name))).into();
        let mut base = Config::default();
        base.payment.providers = stages.values().map(|stage| stage.config.clone()).collect();
        let local = crate::support::nodes::start(1, base);
        let api = local.api();
        let event = api.create_event(&NewEvent {
            dedupe: true,
            ..new_event(
                "Paid everywhere",
                "Hall",
                600,
                include_bytes!("../plans/hall.json"),
            )
        });
        let event = event.unwrap().event_id;
        api.set_prices(event, PRICES).unwrap();
        api.command(event, "open").unwrap();
        let partner_key = api.partner("A shop").unwrap().key;
        House {
            local,
            stages,
            event,
            partner_key,
            keys: Mutex::new(new_keys(7)),
        }
    }

    fn key(&self) -> Id {
        let mut keys = self.keys.lock().unwrap();
        keys.tick(tokio::time::Instant::now());
        keys.make()
    }

    fn partner(&self) -> (Arc<dyn Net>, Vec<String>, Bearer) {
        (
            Arc::new(Tcp),
            self.local.partner_addresses(),
            Bearer::new(&self.partner_key).unwrap(),
        )
    }

    async fn start(&self, provider: &str) -> Payment {
        self.start_for(1, provider).await
    }

    /// Holds places and starts their payment.
    async fn start_for(&self, places: u16, provider: &str) -> Payment {
        let ((net, nodes, bearer), hold) = (self.partner(), self.key());
        let place = hold_call(hold, 0, vec![Line::best(places)]);
        let held = Client::unary(&net, &nodes, bearer)
            .unwrap()
            .call(self.event, hold, place, PATIENCE)
            .await;
        assert!(matches!(held, Ok(Answer::Done { .. })), "{held:?}");
        let mut request = tonic::Request::new(StartPaymentRequest {
            event_id: self.event,
            idempotency_key: self.key().to_vec().into(),
            hold_id: hold.to_vec().into(),
            provider: provider.into(),
            return_url: SHOP.into(),
            ..StartPaymentRequest::default()
        });
        request.metadata_mut().insert(
            "authorization",
            format!("Bearer {}", self.partner_key).parse().unwrap(),
        );
        let mut client = PaymentsServiceClient::connect(format!("http://{}", nodes[0]))
            .await
            .unwrap();
        client
            .start_payment(request)
            .await
            .unwrap()
            .into_inner()
            .payment
            .unwrap()
    }

    async fn stands(&self, payment: &Payment) -> Payment {
        let (net, nodes, bearer) = self.partner();
        let order = payment.order_id[..].try_into().unwrap();
        let payments = Payments::new(&net, &nodes, &bearer).unwrap();
        payments.stands(self.event, &order).await.unwrap().unwrap()
    }

    fn url(&self) -> String {
        format!("http://{}", self.local.nodes()[0].http_address)
    }

    /// Goes to a public address of the node.
    fn visit(&self, method: &str, url: &str, message: &Message) -> Reply {
        browser::send(method, &url.replacen(FRONT, &self.url(), 1), message)
    }

    /// Delivers the provider's callbacks, each twice, and returns how many there were.
    fn deliver(&self, stage: &Stage) -> usize {
        let url = format!("{FRONT}/payments/{}/news", stage.config.name);
        let all = std::mem::take(&mut stage.server.books().news);
        for news in &all {
            for _ in 0..2 {
                let reply = self.visit("POST", &url, news);
                let text = String::from_utf8_lossy(&reply.message.body);
                assert!(
                    stage.server.twin.is_receipt(reply.status, &text),
                    "{} {text}",
                    reply.status
                );
            }
            let forged = Message {
                body: b"{}".into(),
                ..news.clone()
            };
            assert_eq!(self.visit("POST", &url, &forged).status, 401);
        }
        all.len()
    }

    fn run(&self, stage: &Stage, words: &str) -> String {
        stdout_of(as_operator(&self.local, 0, words).current_dir(stage.folder.path())).expect(words)
    }
}

fn config_file(stage: &Stage) -> PathBuf {
    let (mut config, file) = (Config::default(), stage.folder.path().join("node.toml"));
    config.payment.providers = vec![stage.config.clone()];
    let [port, ..] = tools::local::ports::free(|_| false).unwrap();
    config.node.http_address = format!("127.0.0.1:{port}");
    std::fs::write(&file, toml::to_string(&config).unwrap()).unwrap();
    file
}

pub fn a_node_sells_refunds_and_reconciles(name: &str) {
    let (house, nothing) = (&*HOUSE, Message::default());
    let stage = &house.stages[name];
    let stands = |payment: &Payment| stage.runtime.block_on(house.stands(payment));
    let is_real = stage.config.account.is_some();

    // This buyer closes the window after paying, so the callback makes the order.
    let payment = stage.runtime.block_on(house.start(name));
    let page = match is_real {
        true => next(&house.visit("GET", &payment.url, &nothing)).unwrap(),
        false => Begun::Address(payment.url.clone()),
    };
    assert!(stage.pay(&page));
    until("a callback comes", || {
        (house.deliver(stage) > 0).then_some(())
    });
    assert_eq!(stands(&payment).state(), PaymentState::Paid);
    if is_real {
        a_buyer_returns_to_a_paid_order(house, stage);
    }

    let order = uuid::Uuid::from_slice(&payment.order_id).unwrap();
    house.run(
        stage,
        &format!("ctl orders cancel {order} --event {}", house.event),
    );
    if is_real {
        a_link_ends_with_its_hold(house, stage);
    }
    if name == "unionpay" {
        // It only accepts the refund, and a callback has the result.
        until("the refund is sent", || {
            stage.server.books().refunds.first().map(drop)
        });
        let mut books = stage.server.books();
        let news = stage.server.twin.refund_news(&books, 0);
        books.news.extend(news);
    }
    house.deliver(stage);
    until("the money is back", || {
        (stands(&payment).refunded == 2_500).then_some(())
    });

    if is_real {
        config_file(stage);
        house.run(
            stage,
            &format!("fetch-statement {name} --config node.toml --day 2026-09-01 --out day"),
        );
    } else {
        let asked = Reply::text(0, "").header("authorization", format!("Bearer {SECRET}"));
        let day = browser::send(
            "GET",
            &format!("{}/v1/statement", stage.config.page),
            &asked.message,
        );
        std::fs::write(stage.folder.path().join("day"), day.message.body).unwrap();
    }
    let summary = house.run(
        stage,
        &format!(
            "ctl --json money reconcile {} day --provider {name}",
            house.event
        ),
    );
    let summary: Value = serde_json::from_str(&summary).unwrap();
    let rows = if is_real { 3 } else { 2 };
    assert!(
        summary["rows"] == rows && summary["matched"] == rows,
        "{summary}"
    );
}

/// No callback is delivered.
fn a_buyer_returns_to_a_paid_order(house: &House, stage: &Stage) {
    let nothing = Message::default();
    let payment = stage.runtime.block_on(house.start(&stage.config.name));
    let sent_on = house.visit("GET", &payment.url, &nothing);
    let (cookie, rules) = sent_on
        .message
        .header("set-cookie")
        .split_once(';')
        .unwrap();
    let api = stage.server.books().api.clone();
    let paid = browser::pay(&api, &next(&sent_on).unwrap());
    let back = match next(&paid) {
        Some(Begun::Form(url, _)) => next(&house.visit("POST", &url, &nothing)),
        Some(address) => Some(address),
        // The page with the code loads again without calling the provider, and has a link back.
        None => {
            let (_, again) = sent_on
                .message
                .header("refresh")
                .split_once("url=")
                .unwrap();
            assert!(house.visit("GET", again, &nothing).status < 400);
            let html = String::from_utf8_lossy(&sent_on.message.body);
            Some(Begun::Address(
                html.split("href=\"")
                    .last()
                    .unwrap()
                    .split('"')
                    .next()
                    .unwrap()
                    .into(),
            ))
        }
    };
    let Some(Begun::Address(back)) = back else {
        panic!("{back:?}")
    };
    let path = back.strip_prefix(FRONT).unwrap().split('?').next().unwrap();
    assert!(
        rules.contains(&format!("Path={path};")) && rules.contains("Secure"),
        "{rules}"
    );
    let returned = house.visit(
        "GET",
        &back,
        &Reply::text(0, "").header("cookie", cookie).message,
    );
    assert_eq!(next(&returned), Some(Begun::Address(SHOP.into())));
    assert_eq!(
        stage.runtime.block_on(house.stands(&payment)).state(),
        PaymentState::Paid
    );
    assert_eq!(
        house.visit("GET", &back, &nothing).status,
        200,
        "without the cookie there is a notice"
    );
}

fn a_link_ends_with_its_hold(house: &House, stage: &Stage) {
    let nothing = Message::default();
    let payment = stage.runtime.block_on(house.start(&stage.config.name));
    let changed = payment.url.replace("/page/A", "/page/B");
    assert_eq!(house.visit("GET", &changed, &nothing).status, 404);
    let hold = uuid::Uuid::from_slice(&payment.hold_id).unwrap();
    house.run(
        stage,
        &format!("ctl holds release {hold} --event {}", house.event),
    );
    let turned = next(&house.visit("GET", &payment.url, &nothing));
    assert!(
        matches!(&turned, Some(Begun::Address(url)) if url.starts_with(FRONT) && url.contains("/back/")),
        "{turned:?}"
    );
    until("the cashier closes it", || {
        (stage.runtime.block_on(house.stands(&payment)).state() == PaymentState::Over).then_some(())
    });
}

#[test]
fn paypal_captures_nothing_for_a_payment_that_the_node_does_not_see_awaited() {
    let house = House::open();
    let stage = &house.stages["paypal"];
    // The node has no copy of this sale, so it cannot know whether the hold has ended.
    let terms = stage.terms(2_500, "CNY");
    assert!(stage.pay(&stage.begin(&terms).unwrap()));
    let back = stage.provider().real().unwrap().back(&terms);
    assert_eq!(house.visit("GET", &back, &Message::default()).status, 200);
    assert_eq!(house.deliver(stage), 1);
    assert_eq!(stage.server.books().trades[0].state, State::Approved);
}

#[test]
fn a_partial_refund_reaches_unionpay_with_a_time_of_the_log() {
    let house = House::open();
    let stage = &house.stages["unionpay"];
    let payment = stage.runtime.block_on(house.start_for(2, "unionpay"));
    assert!(stage.pay(&next(&house.visit("GET", &payment.url, &Message::default())).unwrap()));
    assert_eq!(house.deliver(stage), 1);
    let order = uuid::Uuid::from_slice(&payment.order_id).unwrap();
    let one = json!({ "places": [1], "reason": "ill" });
    let route = format!("orders/{order}/take-back");
    let _: Value = house.local.api().post(house.event, &route, &one).unwrap();
    let refund = until("the refund is sent", || {
        stage.server.books().refunds.first().cloned()
    });
    let time = |key: &str| key.split_once('@').unwrap().1.to_owned();
    let paid = time(&stage.server.books().trades[0].key);
    assert!(
        refund.amount == 2_500 && time(&refund.key) >= paid,
        "{refund:?} of {paid}"
    );

    // Only the callback has the result, and its amount is checked against the sale.
    let mut books = stage.server.books();
    books.quirk = "finds no refund";
    let news = stage.server.twin.refund_news(&books, 0);
    books.news.extend(news);
    drop(books);
    house.deliver(stage);
    assert_eq!(
        stage.runtime.block_on(house.stands(&payment)).refunded,
        2_500
    );
}

#[test]
fn try_provider_names_the_step_that_fails() {
    let stage = Stage::new("stripe");
    stage.server.books().fault = Some((1, Fault::Busy(401, 0)));
    let mut program = Command::new(ONSALE);
    program
        .args(["try-provider", "stripe", "--currency=EUR", "--config"])
        .arg(config_file(&stage));
    let output = program.output().unwrap();
    assert!(!output.status.success());
    assert_eq!(
        String::from_utf8_lossy(&output.stderr).trim(),
        "onsale: cannot start a payment: refused for now: HTTP 401"
    );
}
