//! Payments on three nodes, with faults injected into the sandbox provider. Every payment must become an order, be
//! refunded, or be listed as *unmatched*: money that pays for no order and that an operator must resolve.

use std::sync::Arc;
use std::time::Duration;

use onsale_cluster::components::{Net, WallClock as _};
use onsale_engine::providers::ProviderConfig;
use onsale_payments::PaymentId;
use onsale_payments::sandbox::{PAGE, PaymentRequest};
use onsale_payments::signature::standard::{self, Key};
use onsale_proto::channel::v1::{Payment, PaymentState};
use onsale_server::config::Config;
use onsale_tools::load::call::Id;
use onsale_tools::load::connect::{Bearer, MachineClock, Tcp};
use onsale_tools::load::keys::IdGenerator;
use onsale_tools::load::{Answer, Client, Line, Payments};
use onsale_tools::local::api::NewEvent;
use onsale_tools::local::{LocalCluster, ports};
use onsale_tools::sandbox;
use serde_json::{Value, json};

use crate::admin::client::{ApiCall, until};
use crate::admin::{HALL, start};
use crate::support::nodes::new_event;
use crate::support::partner::{hold_call, new_keys};

const SECRET: &str = "a secret of some length";
/// Long enough for the leader to poll a provider again after an outage.
const TIMEOUT: Duration = Duration::from_secs(60);
const PRICES: &str = "currency = \"EUR\"\n[[type]]\nid = \"adult\"\n[prices]\nFront = 25\nMiddle = 25\nBack = 25\n";

struct Shop {
    cluster: LocalCluster,
    provider: String,
    event: u64,
    holds: Client,
    payments: Payments,
    keys: IdGenerator,
}

impl Shop {
    fn open() -> Shop {
        let [port, ..] = ports::reserve(|_| false).unwrap();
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
        let webhooks = cluster.nodes().iter().map(|node| {
            let address = &node.http_address;
            format!("http://{address}/payments/sandbox/webhook")
        });
        let args = sandbox::Args {
            listen: provider.clone(),
            secret: SECRET.into(),
            webhook_urls: webhooks.collect(),
            ca_cert: None,
            misbehave: 0.0,
            seed: 1,
        };
        std::thread::spawn(move || sandbox::run(args).unwrap());

        let api = cluster.api();
        let partner = api.create_partner("A shop").unwrap();
        let event =
            api.create_event(&NewEvent { dedupe: true, ..new_event("Paid on a page", "Hall", 120, HALL.as_bytes()) });
        let event = event.unwrap().event_id;
        api.set_prices(event, PRICES).unwrap();
        api.command(event, "open").unwrap();
        let net: Arc<dyn Net> = Arc::new(Tcp);
        let nodes = cluster.partner_addresses();
        let key = Bearer::new(&partner.key).unwrap();
        Shop {
            holds: Client::unary(&net, &nodes, key.clone()).unwrap(),
            payments: Payments::new(&net, &nodes, &key).unwrap(),
            keys: new_keys(7),
            cluster,
            provider,
            event,
        }
    }

    fn new_key(&mut self) -> Id {
        self.keys.tick(tokio::time::Instant::now());
        self.keys.next_id()
    }

    /// Sets the faults that the provider injects from now on.
    fn set_faults(&self, faults: Value) {
        let url = format!("http://{}/v1/switches", self.provider);
        let response = ureq::put(url).header("authorization", format!("Bearer {SECRET}")).send_json(faults);
        assert_eq!(response.unwrap().status(), 200);
    }

    /// Holds a seat and pays for it at the provider. Returns the order's ID.
    async fn buy(&mut self) -> Id {
        let hold = self.hold().await;
        let (order, page) = self.start_payment(&hold).await;
        pay(page).await;
        order
    }

    async fn hold(&mut self) -> Id {
        let hold = self.new_key();
        let place = hold_call(hold, 0, vec![Line::best(1)]);
        let held = self.holds.call(self.event, hold, place, TIMEOUT).await;
        assert!(matches!(held, Ok(Answer::Done { .. })), "{held:?}");
        hold
    }

    /// Returns the order's ID and the URL of its payment page.
    async fn start_payment(&mut self, hold: &Id) -> (Id, String) {
        let (key, order) = (self.new_key(), self.new_key());
        let started = self.payments.start(self.event, &key, hold, &order);
        let started = started.await.unwrap().unwrap();
        (order, started.url)
    }

    /// Kills the node that leads the event, and waits until it is back.
    fn restart_leader(&mut self) {
        tokio::task::block_in_place(|| {
            let leader = until("there is a leader", || {
                let event = self.cluster.api().event(self.event).ok()?;
                self.cluster.index_of(event.leader?)
            });
            self.cluster.kill(leader);
            self.cluster.restart(leader).unwrap();
            let ready = self.cluster.wait_ready(leader, TIMEOUT);
            ready.unwrap();
        });
    }

    /// Calls the provider directly, and returns the state of the payment.
    fn call_provider(&self, path: &str, body: Value) -> Value {
        let response = ureq::post(format!("http://{}{path}", self.provider))
            .header("authorization", format!("Bearer {SECRET}"))
            .send_json(body);
        response.unwrap().body_mut().read_json().unwrap()
    }

    /// Delivers a webhook to every node.
    fn deliver_webhook(&self, state: &Value) {
        let body = state.to_string();
        let now = (MachineClock.now_ms() / 1_000).to_string();
        let signature = standard::sign(SECRET.as_bytes(), "late", &now, body.as_bytes());
        for node in self.cluster.nodes() {
            let url = format!("http://{}/payments/sandbox/webhook", node.http_address);
            let sent = ureq::post(url)
                .header("webhook-id", "late")
                .header("webhook-timestamp", &now)
                .header("webhook-signature", &signature)
                .send(&body);
            sent.unwrap();
        }
    }

    /// Polls the order's payment until it meets the condition.
    async fn await_payment(&self, order: &Id, condition: impl Fn(&Payment) -> bool) -> Payment {
        let started = tokio::time::Instant::now();
        loop {
            let payment = self.payments.status(self.event, order).await;
            let payment = payment.unwrap().unwrap();
            if condition(&payment) {
                return payment;
            }
            assert!(started.elapsed() < TIMEOUT, "{payment:?}");
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }
}

/// Submits the payment page, as a buyer would.
async fn pay(page: String) {
    let paid = tokio::task::spawn_blocking(move || ureq::post(page).send("do=pay"));
    assert_eq!(paid.await.unwrap().unwrap().status(), 200);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn payments_settle_despite_outages_double_charges_and_underpayment() {
    let mut shop = Shop::open();
    let order = shop.buy().await;
    let is_paid = |payment: &Payment| payment.state() == PaymentState::Paid;
    shop.await_payment(&order, is_paid).await;

    // A buyer pays during an outage, which the cluster learns only when the provider is back.
    shop.set_faults(json!({ "is_down": true }));
    let unreported = shop.buy().await;
    tokio::time::sleep(Duration::from_secs(1)).await;
    let pending = shop.await_payment(&unreported, |_| true).await;
    assert_eq!(pending.state(), PaymentState::Awaiting);

    // A duplicate charge is refunded, even if the first refund attempts fail.
    shop.set_faults(json!({ "twice": 1.0, "refund_fails": 0.5 }));
    let twice = shop.buy().await;
    let settled = shop.await_payment(&twice, |payment| payment.refunded > 0).await;
    assert_eq!(settled.state(), PaymentState::Paid);
    assert_eq!(settled.refunded, 2_500);
    shop.await_payment(&unreported, is_paid).await;

    // A payment that is one cent short is listed for an operator to resolve.
    shop.set_faults(json!({ "short": 1.0 }));
    let short = shop.buy().await;
    let found = shop.await_payment(&short, |payment| payment.unmatched > 0).await;
    assert_eq!(found.state(), PaymentState::Over);
    assert_eq!(found.unmatched, 2_499);
    let path = format!("/v1/events/{}/payments", shop.event);
    let listed = ApiCall::new(&shop.cluster, "GET", &path).send_to(&shop.cluster.nodes()[1].http_address);
    let listed = listed.json();
    assert_eq!(listed["unmatched"], 1);
    let charge = &listed["payments"][0]["charges"][0];
    assert_eq!(charge["state"], "unmatched");
    let refund = format!("{path}/{}/refund", uuid::Uuid::from_bytes(short));
    let body = json!({ "charge": charge["charge"] }).to_string();
    let refunded = ApiCall::new(&shop.cluster, "POST", &refund).body(&body);
    let refunded = refunded.send_to(&shop.cluster.nodes()[2].http_address);
    assert_eq!(refunded.status, 200, "{}", refunded.text());
    shop.await_payment(&short, |payment| payment.refunded == 2_499).await;
}

/// The provider has already used refund number 0 for 5.00, unknown to the cluster. Cancelling the order uses that
/// number again for the full 25.00, and the cluster must not mistake the old refund for the new one.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn reused_refund_number_is_not_settled_by_a_late_webhook() {
    let mut shop = Shop::open();
    for pays_remainder in [true, false] {
        let order = shop.buy().await;
        shop.await_payment(&order, |it| it.state() == PaymentState::Paid).await;
        let id = |event| {
            let order = u128::from_be_bytes(order);
            PaymentId { event, order }.to_string()
        };
        let payment = id(shop.event);
        let close = format!("/v1/payments/{payment}/close");
        let charge = shop.call_provider(&close, json!({}))["charges"][0]["id"].take();
        let unrecorded_refund = json!({ "payment": payment, "charge": charge, "number": 0, "amount": 500 });
        let mut late_webhook = shop.call_provider("/v1/refunds", unrecorded_refund);

        shop.set_faults(json!({ "is_down": !pays_remainder }));
        let cancel = format!("/v1/events/{}/orders/{}/cancel", shop.event, uuid::Uuid::from_bytes(order));
        let node = &shop.cluster.nodes()[0].http_address;
        let cancelled = ApiCall::new(&shop.cluster, "POST", &cancel).body("{}").send_to(node);
        assert_eq!(cancelled.status, 200, "{}", cancelled.text());
        if pays_remainder {
            // The provider is up, so the remaining 20.00 is refunded. If that refund later fails, it is owed again.
            shop.await_payment(&order, |it| it.refunded == 2_500).await;
            let mut state = shop.call_provider(&close, json!({}));
            assert_eq!(state["charges"][0]["refunds"][1]["amount"], 2_000);
            shop.set_faults(json!({ "is_down": true }));
            state["charges"][0]["refunds"][1]["state"] = "failed".into();
            // The sandbox's own webhook may still be on its way, and a replica may lag.
            let started = tokio::time::Instant::now();
            while shop.await_payment(&order, |_| true).await.refunded > 500 {
                assert!(started.elapsed() < TIMEOUT, "the failed refund is not owed");
                shop.deliver_webhook(&state);
            }
            shop.set_faults(json!({}));
            continue;
        }
        // The provider is down. The old refund's webhook arrives, and the whole amount must stay owed.
        shop.deliver_webhook(&late_webhook);
        let owed = shop.await_payment(&order, |_| true).await;
        assert_eq!((owed.refund_due, owed.refunded), (2_500, 0));

        // Nor does a partial refund settle money for an unknown event.
        late_webhook["payment"] = id(404).into();
        shop.deliver_webhook(&late_webhook);
        crate::admin::client::until("the money is listed", || {
            let listed = ApiCall::new(&shop.cluster, "GET", "/v1/payments").send_to(node);
            (listed.json()["unmatched"] == 1).then_some(())
        });
    }
}

async fn pay_for_unknown_order(shop: &Shop, event: u64) {
    let request = PaymentRequest {
        payment: PaymentId { event, order: 7 }.to_string(),
        amount: 2_500,
        currency: "EUR".into(),
        until_s: MachineClock.now_ms() / 1_000 + 600,
        back: String::new(),
        options: String::new(),
    };
    let query = request.to_query(Key::read(SECRET).secret());
    pay(format!("http://{}{PAGE}?{query}", shop.provider)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn payment_for_an_unknown_order_has_no_currency_of_its_own() {
    let shop = Shop::open();
    pay_for_unknown_order(&shop, shop.event).await;
    let path = format!("/v1/events/{}/payments", shop.event);
    let node = &shop.cluster.nodes()[0].http_address;
    let payment = crate::admin::client::until("the money is listed", || {
        let listed = ApiCall::new(&shop.cluster, "GET", &path).send_to(node);
        listed.json()["payments"].get(0).cloned()
    });
    assert_eq!(payment["currency"], "");
    assert_eq!(payment["charges"][0]["currency"], "EUR");
}

/// This happens if an event without orders is deleted while one of its payment pages is still open.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn payment_for_an_unknown_event_is_listed_and_refundable() {
    let shop = Shop::open();
    pay_for_unknown_order(&shop, 404).await;

    let node = |index: usize| shop.cluster.nodes()[index].http_address.clone();
    let listed = |path: &str, index: usize| ApiCall::new(&shop.cluster, "GET", path).send_to(&node(index));
    let started = tokio::time::Instant::now();
    let unmatched = loop {
        let response = listed("/v1/payments", 1).json();
        if response["unmatched"] == 1 {
            break response["payments"][0].clone();
        }
        assert!(started.elapsed() < TIMEOUT, "{response}");
        tokio::time::sleep(Duration::from_millis(50)).await;
    };
    assert_eq!(unmatched["event_id"], 404);
    assert_eq!(unmatched["charges"][0]["amount"], 2_500);
    let by_event = listed("/v1/events/404/payments", 2).json();
    assert_eq!(by_event["payments"][0], unmatched);

    let order = unmatched["order_id"].as_str().unwrap();
    let refund = format!("/v1/events/404/payments/{order}/refund");
    let body = json!({ "charge": unmatched["charges"][0]["charge"] }).to_string();
    let refunded = ApiCall::new(&shop.cluster, "POST", &refund).body(&body);
    let refunded = refunded.send_to(&node(2));
    assert_eq!(refunded.status, 200, "{}", refunded.text());
    assert_eq!(listed("/v1/payments", 2).json()["unmatched"], 0);
    assert_eq!(listed("/v1/events/404/payments", 2).status, 404);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leader_crash_at_any_step_loses_no_money() {
    let mut shop = Shop::open();
    let is_paid = |payment: &Payment| payment.state() == PaymentState::Paid;
    for dies_after in ["the hold", "the order", "the payment", "the ticket"] {
        let hold = shop.hold().await;
        if dies_after == "the hold" {
            shop.restart_leader();
        }
        let (order, page) = shop.start_payment(&hold).await;
        if dies_after == "the order" {
            shop.restart_leader();
        }
        pay(page).await;
        if dies_after == "the payment" {
            shop.restart_leader();
        }
        shop.await_payment(&order, is_paid).await;
        if dies_after == "the ticket" {
            shop.restart_leader();
        }
        let paid = shop.await_payment(&order, is_paid).await;
        let open_amounts = (paid.refund_due, paid.refunded, paid.unmatched);
        assert_eq!(open_amounts, (0, 0, 0), "after {dies_after}");
    }
}

#[test]
fn webhook_with_a_bad_signature_is_refused() {
    let mut base = Config::default();
    base.payment.providers = vec![ProviderConfig {
        name: "sandbox".into(),
        page: "http://127.0.0.1:9".into(),
        address: "127.0.0.1:9".into(),
        secret: SECRET.into(),
        ..ProviderConfig::default()
    }];
    let node = start(1, base);
    let deliver = |provider: &str| {
        let path = format!("/payments/{provider}/webhook");
        let request = ApiCall::anonymous("POST", &path)
            .header("webhook-id", "msg_1")
            .header("webhook-timestamp", "1")
            .header("webhook-signature", "v1,AAAA")
            .body("{}");
        request.send_to(&node.nodes()[0].http_address).status
    };
    assert_eq!(deliver("sandbox"), 401);
    assert_eq!(deliver("another"), 404);
}
