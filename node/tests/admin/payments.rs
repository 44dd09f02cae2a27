//! Three nodes beside the payment provider for trials, which does all that it can do wrong: what buyers pay becomes an
//! order, goes back, or is listed.

use std::sync::Arc;
use std::time::Duration;

use cluster::components::{Net, WallClock as _};
use onsale::config::Config;
use onsale_engine::providers::ProviderConfig;
use payments::PaymentId;
use payments::sandbox::{Ask, PAGE};
use payments::signature::standard::{self, Key};
use proto::channel::v1::{Payment, PaymentState};
use serde_json::{Value, json};
use tools::load::call::Id;
use tools::load::connect::{Bearer, MachineClock, Tcp};
use tools::load::keys::Keys;
use tools::load::{Answer, Client, Line, Payments};
use tools::local::api::NewEvent;
use tools::local::{Local, ports};
use tools::sandbox;

use crate::admin::ask::{Asked, until};
use crate::admin::{HALL, start};
use crate::support::nodes::new_event;
use crate::support::partner::{hold_call, new_keys};

const SECRET: &str = "a secret of some length";
/// A provider that was away is asked within this.
const PATIENCE: Duration = Duration::from_secs(60);
const PRICES: &str =
    "currency = \"EUR\"\n[[type]]\nid = \"adult\"\n[prices]\nFront = 25\nMiddle = 25\nBack = 25\n";

struct Shop {
    cluster: Local,
    provider: String,
    event: u64,
    holds: Client,
    payments: Payments,
    keys: Keys,
}

impl Shop {
    fn open() -> Shop {
        let [port, ..] = ports::free(|_| false).expect("a free port");
        let provider = format!("127.0.0.1:{port}");
        let mut base = Config::default();
        base.payment.providers = vec![ProviderConfig {
            name: "sandbox".into(),
            page: format!("http://{provider}"),
            address: provider.clone(),
            secret: SECRET.into(),
            ..ProviderConfig::default()
        }];
        let cluster = start(3, base);
        let news = cluster.nodes().iter().map(|node| {
            let address = &node.http_address;
            format!("http://{address}/payments/sandbox/news")
        });
        let args = sandbox::Args {
            listen: provider.clone(),
            secret: SECRET.into(),
            news: news.collect(),
            authority: None,
            misbehave: 0.0,
            seed: 1,
        };
        std::thread::spawn(move || sandbox::run(args).expect("serves"));

        let api = cluster.api();
        let partner = api.partner("A shop").expect("is made");
        let event = api.create_event(&NewEvent {
            dedupe: true,
            ..new_event("Paid on a page", "Hall", 120, HALL.as_bytes())
        });
        let event = event.expect("is made").event_id;
        api.set_prices(event, PRICES).expect("a price list");
        api.command(event, "open").expect("opens");
        let net: Arc<dyn Net> = Arc::new(Tcp);
        let nodes = cluster.partner_addresses();
        let key = Bearer::new(&partner.key).expect("a key");
        Shop {
            holds: Client::unary(&net, &nodes, key.clone()).expect("connects"),
            payments: Payments::new(&net, &nodes, &key).expect("connects"),
            keys: new_keys(7),
            cluster,
            provider,
            event,
        }
    }

    fn key(&mut self) -> Id {
        self.keys.tick(tokio::time::Instant::now());
        self.keys.make()
    }

    /// Tells the provider what to do wrong from now on.
    fn switch(&self, switches: Value) {
        let url = format!("http://{}/v1/switches", self.provider);
        let switched = ureq::put(url)
            .header("authorization", format!("Bearer {SECRET}"))
            .send_json(switches);
        assert_eq!(switched.expect("is up").status(), 200);
    }

    /// Holds a place and pays for it on the page. Returns the order.
    async fn buy(&mut self) -> Id {
        let hold = self.hold().await;
        let (order, page) = self.begin(&hold).await;
        press(page).await;
        order
    }

    async fn hold(&mut self) -> Id {
        let hold = self.key();
        let place = hold_call(hold, 0, vec![Line::best(1)]);
        let held = self.holds.call(self.event, hold, place, PATIENCE).await;
        assert!(matches!(held, Ok(Answer::Done { .. })), "{held:?}");
        hold
    }

    /// Returns the order, and the page on which it is paid.
    async fn begin(&mut self, hold: &Id) -> (Id, String) {
        let (key, order) = (self.key(), self.key());
        let begun = self.payments.start(self.event, &key, (hold, &order));
        let begun = begun.await.expect("is answered").expect("begins");
        (order, begun.url)
    }

    /// Kills the node that leads the event, and waits until it is back.
    fn kill_leader(&mut self) {
        tokio::task::block_in_place(|| {
            let leader = until("somebody leads", || {
                let event = self.cluster.api().event(self.event).ok()?;
                self.cluster.index_of(event.leader?)
            });
            self.cluster.kill(leader);
            self.cluster.restart(leader).expect("starts again");
            let ready = self.cluster.wait_ready(leader, PATIENCE);
            ready.expect("catches up");
        });
    }

    /// Calls the provider directly, and returns the state of the payment.
    fn at_provider(&self, path: &str, body: Value) -> Value {
        let answer = ureq::post(format!("http://{}{path}", self.provider))
            .header("authorization", format!("Bearer {SECRET}"))
            .send_json(body);
        answer
            .expect("is up")
            .body_mut()
            .read_json()
            .expect("is JSON")
    }

    /// Delivers a webhook to every node.
    fn deliver(&self, standing: &Value) {
        let (body, now) = (
            standing.to_string(),
            (MachineClock.now_ms() / 1_000).to_string(),
        );
        let signature = standard::sign(SECRET.as_bytes(), "late", &now, body.as_bytes());
        for node in self.cluster.nodes() {
            let url = format!("http://{}/payments/sandbox/news", node.http_address);
            let sent = ureq::post(url)
                .header("webhook-id", "late")
                .header("webhook-timestamp", &now)
                .header("webhook-signature", &signature)
                .send(&body);
            sent.expect("is accepted");
        }
    }

    /// Looks until the payment is as wanted.
    async fn until(&self, order: &Id, is_right: impl Fn(&Payment) -> bool) -> Payment {
        let begun = tokio::time::Instant::now();
        loop {
            let payment = self.payments.stands(self.event, order).await;
            let payment = payment.expect("is answered").expect("is known");
            if is_right(&payment) {
                return payment;
            }
            assert!(begun.elapsed() < PATIENCE, "{payment:?}");
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }
}

/// A buyer presses the button.
async fn press(page: String) {
    let paid = tokio::task::spawn_blocking(move || ureq::post(page).send("do=pay"));
    assert_eq!(paid.await.expect("runs").expect("takes it").status(), 200);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn money_buys_or_goes_back_or_is_listed_whatever_the_provider_does() {
    let mut shop = Shop::open();
    let order = shop.buy().await;
    let is_paid = |payment: &Payment| payment.state() == PaymentState::Paid;
    shop.until(&order, is_paid).await;

    // Buyers pay, and nobody hears of it until the provider is back.
    shop.switch(json!({ "is_down": true }));
    let unheard = shop.buy().await;
    tokio::time::sleep(Duration::from_secs(1)).await;
    let awaited = shop.until(&unheard, |_| true).await;
    assert_eq!(awaited.state(), PaymentState::Awaiting);

    // Who pays twice gets one back, also when the refund fails at first.
    shop.switch(json!({ "twice": 1.0, "refund_fails": 0.5 }));
    let twice = shop.buy().await;
    let settled = shop.until(&twice, |payment| payment.refunded > 0).await;
    assert_eq!(
        (settled.state(), settled.refunded),
        (PaymentState::Paid, 2_500)
    );
    shop.until(&unheard, is_paid).await;

    // A cent is missing: somebody has to look.
    shop.switch(json!({ "short": 1.0 }));
    let short = shop.buy().await;
    let found = shop.until(&short, |payment| payment.unmatched > 0).await;
    assert_eq!(
        (found.state(), found.unmatched),
        (PaymentState::Over, 2_499)
    );
    let path = format!("/v1/events/{}/payments", shop.event);
    let listed =
        Asked::by(&shop.cluster, "GET", &path).send_to(&shop.cluster.nodes()[1].http_address);
    let listed = listed.json();
    assert_eq!(listed["unmatched"], 1);
    let charge = &listed["payments"][0]["charges"][0];
    assert_eq!(charge["state"], "unmatched");
    let refund = format!("{path}/{}/refund", uuid::Uuid::from_bytes(short));
    let body = json!({ "charge": charge["charge"] }).to_string();
    let refunded = Asked::by(&shop.cluster, "POST", &refund).body(&body);
    let refunded = refunded.send_to(&shop.cluster.nodes()[2].http_address);
    assert_eq!(refunded.status, 200, "{}", refunded.text());
    shop.until(&short, |payment| payment.refunded == 2_499)
        .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn reused_refund_number_is_not_settled_by_a_late_webhook() {
    let mut shop = Shop::open();
    for is_rest_paid in [true, false] {
        let order = shop.buy().await;
        shop.until(&order, |it| it.state() == PaymentState::Paid)
            .await;
        let id = |event| {
            PaymentId {
                event,
                order: u128::from_be_bytes(order),
            }
            .to_string()
        };
        let payment = id(shop.event);
        let close = format!("/v1/payments/{payment}/close");
        let charge = shop.at_provider(&close, json!({}))["charges"][0]["id"].take();
        let lost = json!({ "payment": payment, "charge": charge, "number": 0, "amount": 500 });
        let mut late = shop.at_provider("/v1/refunds", lost);

        shop.switch(json!({ "is_down": !is_rest_paid }));
        let cancel = format!(
            "/v1/events/{}/orders/{}/cancel",
            shop.event,
            uuid::Uuid::from_bytes(order)
        );
        let node = &shop.cluster.nodes()[0].http_address;
        let cancelled = Asked::by(&shop.cluster, "POST", &cancel)
            .body("{}")
            .send_to(node);
        assert_eq!(cancelled.status, 200, "{}", cancelled.text());
        if is_rest_paid {
            shop.until(&order, |it| it.refunded == 2_500).await;
            let mut standing = shop.at_provider(&close, json!({}));
            assert_eq!(standing["charges"][0]["refunds"][1]["amount"], 2_000);
            shop.switch(json!({ "is_down": true }));
            standing["charges"][0]["refunds"][1]["state"] = "failed".into();
            // The sandbox's own webhook may still be on its way, and a replica may lag.
            let begun = tokio::time::Instant::now();
            while shop.until(&order, |_| true).await.refunded > 0 {
                assert!(begun.elapsed() < PATIENCE, "the failed rest is not owed");
                shop.deliver(&standing);
            }
            shop.switch(json!({}));
            continue;
        }
        shop.deliver(&late);
        let owed = shop.until(&order, |_| true).await;
        assert_eq!((owed.refund_due, owed.refunded), (2_500, 0));

        // Nor does a partial refund settle money for an unknown event.
        late["payment"] = id(404).into();
        shop.deliver(&late);
        crate::admin::ask::until("the money is listed", || {
            let listed = Asked::by(&shop.cluster, "GET", "/v1/payments").send_to(node);
            (listed.json()["unmatched"] == 1).then_some(())
        });
    }
}

/// An event that nobody has bought from can be deleted while a page for it is still open somewhere.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn money_for_an_event_that_there_is_not_is_listed_and_goes_back() {
    let shop = Shop::open();
    let now_s = MachineClock.now_ms() / 1_000;
    let ask = Ask {
        payment: PaymentId {
            event: 404,
            order: 7,
        }
        .to_string(),
        amount: 2_500,
        currency: "EUR".into(),
        until_s: now_s + 600,
        back: String::new(),
        options: String::new(),
    };
    let query = ask.to_query(Key::read(SECRET).secret());
    press(format!("http://{}{PAGE}?{query}", shop.provider)).await;

    let node = |at: usize| shop.cluster.nodes()[at].http_address.clone();
    let listed = |path: &str, at: usize| Asked::by(&shop.cluster, "GET", path).send_to(&node(at));
    let begun = tokio::time::Instant::now();
    let stray = loop {
        let told = listed("/v1/payments", 1).json();
        if told["unmatched"] == 1 {
            break told["payments"][0].clone();
        }
        assert!(begun.elapsed() < PATIENCE, "{told}");
        tokio::time::sleep(Duration::from_millis(50)).await;
    };
    assert_eq!(
        (&stray["event_id"], &stray["charges"][0]["amount"]),
        (&json!(404), &json!(2_500))
    );
    let of_event = listed("/v1/events/404/payments", 2).json();
    assert_eq!(of_event["payments"][0], stray);

    let order = stray["order_id"].as_str().expect("has one");
    let refund = format!("/v1/events/404/payments/{order}/refund");
    let body = json!({ "charge": stray["charges"][0]["charge"] }).to_string();
    let refunded = Asked::by(&shop.cluster, "POST", &refund).body(&body);
    let refunded = refunded.send_to(&node(2));
    assert_eq!(refunded.status, 200, "{}", refunded.text());
    assert_eq!(listed("/v1/payments", 2).json()["unmatched"], 0);
    assert_eq!(listed("/v1/events/404/payments", 2).status, 404);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_that_dies_at_any_step_costs_no_money() {
    let mut shop = Shop::open();
    let is_paid = |payment: &Payment| payment.state() == PaymentState::Paid;
    for dies_after in ["the hold", "the order", "the payment", "the ticket"] {
        let hold = shop.hold().await;
        if dies_after == "the hold" {
            shop.kill_leader();
        }
        let (order, page) = shop.begin(&hold).await;
        if dies_after == "the order" {
            shop.kill_leader();
        }
        press(page).await;
        if dies_after == "the payment" {
            shop.kill_leader();
        }
        shop.until(&order, is_paid).await;
        if dies_after == "the ticket" {
            shop.kill_leader();
        }
        let paid = shop.until(&order, is_paid).await;
        let back = (paid.refund_due, paid.refunded, paid.unmatched);
        assert_eq!(back, (0, 0, 0), "after {dies_after}");
    }
}

#[test]
fn news_that_nobody_signed_are_refused() {
    let mut base = Config::default();
    base.payment.providers = vec![ProviderConfig {
        name: "sandbox".into(),
        page: "http://127.0.0.1:9".into(),
        address: "127.0.0.1:9".into(),
        secret: SECRET.into(),
        ..ProviderConfig::default()
    }];
    let node = start(1, base);
    let news = |provider: &str| {
        let path = format!("/payments/{provider}/news");
        let asked = Asked::nobody("POST", &path)
            .header("webhook-id", "msg_1")
            .header("webhook-timestamp", "1")
            .header("webhook-signature", "v1,AAAA")
            .body("{}");
        asked.send_to(&node.nodes()[0].http_address).status
    };
    assert_eq!(news("sandbox"), 401);
    assert_eq!(news("another"), 404);
}
