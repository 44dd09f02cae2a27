//! The sales scenario in every recorded data directory. The recorder plays it on the released program, and saves the
//! nodes' final responses for later versions to reproduce.
//!
//! A buyer is a pair of an ID and a waiting-room pass, which is empty if the event has no waiting room.

use std::time::{Duration, Instant};

use onsale_audit::waiting_room::hex;
use onsale_tools::load::call::Id;
use onsale_tools::load::{Call, Line};
use onsale_tools::local::LocalCluster;
use onsale_tools::local::api::time_in;
use serde_json::{Value, json};

use super::http::HttpClient;
use super::shop::{self, Shop};

const TIMEOUT: Duration = Duration::from_secs(30);
/// The organiser of all events that the scenario creates.
pub const ORGANISER: &str = "Onsale";
/// The sections of the small hall in `plan.json`.
pub const PIT: u16 = 0;
pub const STALLS: u16 = 1;

struct Scenario<'a> {
    local: &'a LocalCluster,
    http: HttpClient,
    plan: Value,
    box_office: Shop,
    web_shop: Shop,
    web_shop_id: u64,
    /// The event, ID and number of each visitor who joined a waiting room.
    visitors: Vec<Value>,
}

/// Plays the scenario, and returns its keys and visitors. `midway` runs between its two halves, and may take
/// snapshots.
pub async fn play(local: &LocalCluster, plan: Value, midway: impl Fn(&LocalCluster)) -> Value {
    let http = HttpClient::new(&local.nodes()[0].http_address);
    let key = local.operator_key();
    let partner = |body: Value| post(&http, key, "/v1/partners", &body)["partner_id"].clone();
    let box_office = partner(json!({"name": "Box office"}));
    let web_shop = partner(json!({"name": "Web shop", "channel": 7}));
    let new_key = |body: Value| post(&http, key, "/v1/keys", &body);
    let text = |key: Value| key["key"].as_str().unwrap().to_owned();
    let office_key = text(new_key(json!({"partner_id": box_office})));
    let web_key = text(new_key(json!({"partner_id": web_shop})));
    let operator_key = text(new_key(json!({"operator": true})));
    let revoked = new_key(json!({"partner_id": box_office}));
    let id = revoked["key_id"].as_str().unwrap();
    let path = format!("/v1/keys/{id}");
    send(&http, key, "DELETE", &path, &json!({}));
    post(&http, key, "/v1/pass-keys", &json!({}));

    let nodes = local.partner_addresses();
    let mut scenario = Scenario {
        local,
        plan,
        box_office: Shop::new(&nodes, &office_key),
        web_shop: Shop::new(&nodes, &web_key),
        web_shop_id: web_shop.as_u64().unwrap(),
        visitors: Vec::new(),
        http,
    };
    let hall = scenario.add_open_event().await;
    scenario.add_shuffled_room().await;
    scenario.add_closed_event().await;
    midway(local);
    scenario.sell_more(hall).await;
    scenario.add_lobby().await;
    scenario.add_paused_event().await;
    scenario.create("Announced", json!({}));
    json!({
        "keys": {"box office": office_key, "web shop": web_key, "operator": operator_key, "revoked": revoked["key"]},
        "visitors": scenario.visitors,
    })
}

impl Scenario<'_> {
    fn post(&self, path: &str, body: &Value) -> Value {
        post(&self.http, self.local.operator_key(), path, body)
    }

    fn create(&self, name: &str, rules: Value) -> u64 {
        let event = json!({
            "name": name, "venue": "Hall", "organiser": ORGANISER, "starts_at": "2099-05-01T19:30:00+02:00",
            "rules": rules, "plan": self.plan,
        });
        let event = self.post("/v1/events", &event);
        event["event_id"].as_u64().unwrap()
    }

    fn command(&self, event: u64, verb: &str) {
        self.post(&format!("/v1/events/{event}/{verb}"), &json!({}));
    }

    /// Creates an event with orders from two channels, a cancelled order, a released hold, two unpaid holds and blocked
    /// seats.
    async fn add_open_event(&mut self) -> u64 {
        let rules = json!({
            "hold_ttl_s": 1800, "hold_lifetime_max_s": 7200, "buyer_limit": 6, "hold_seats_max": 4,
            "channels": [{"channel": 7, "floor": 5, "cap": 40, "hold_ttl_s": 900}],
        });
        let event = self.create("Hall", rules);
        self.command(event, "open");
        let blocked = json!({"seats": [{"section": STALLS, "seat": 3, "count": 3}]});
        self.post(&format!("/v1/events/{event}/block"), &blocked);
        for _ in 0..6 {
            let (buyer, other) = (self.box_office.new_id(), self.web_shop.new_id());
            let pair = self.box_office.buy(event, (buyer, ""), Line::best(2));
            pair.await.expect("the seats are available");
            let single = self.web_shop.buy(event, (other, ""), Line::best(1));
            single.await.expect("the seats are available");
        }
        let shop = &mut self.box_office;
        let standing = Line::General { section: PIT, quantity: 3 };
        let buyer = (shop.new_id(), "");
        let order = shop.buy(event, buyer, standing).await.expect("the seats are available");
        let cancel = Call::CancelOrder { order: order.order };
        shop.send(event, cancel).await.unwrap();
        for number in 0..3 {
            let buyer = (shop.new_id(), "");
            let held = shop.hold(event, buyer, Line::best(1)).await;
            let (hold, _) = held.expect("the seats are available");
            if number == 0 {
                let release = Call::ReleaseHold { hold };
                shop.send(event, release).await.unwrap();
            }
        }
        event
    }

    /// Sells after the snapshots, so that recovery needs both a snapshot and the log.
    async fn sell_more(&mut self, hall: u64) {
        for _ in 0..3 {
            let buyer = (self.box_office.new_id(), "");
            let single = self.box_office.buy(hall, buyer, Line::best(1));
            single.await.expect("the seats are available");
        }
    }

    /// Creates an event with a shuffled waiting room. Some visitors buy, one is removed, one comes from a partner's
    /// external waiting room, and many keep waiting.
    async fn add_shuffled_room(&mut self) {
        let event = self.create("Night", json!({}));
        // `max_active` limits how many admitted visitors may have an unused pass.
        let room = json!({
            "lobby_at": time_in(Duration::ZERO), "opens_at": time_in(Duration::from_secs(3)),
            "pass_ttl_s": 600, "pass_tickets": 4, "max_active": 4, "hold_ms": 250,
            "lanes": [{"class": 1, "weight": 2}, {"weight": 1}],
        });
        self.post(&format!("/v1/events/{event}/queue"), &room);
        let ids = self.add_visitors(event, 20).await;
        let passes = self.box_office.passes(event, &ids, 2).await;
        for (visitor, pass) in &passes {
            let buyer = (*visitor, pass.as_str());
            let pair = self.box_office.buy(event, buyer, Line::best(2));
            pair.await.unwrap();
        }
        // Remove a visitor whose queue position (`place`) is far enough back that they are still waiting.
        let places = self.box_office.visitors.places(event, &ids).await;
        let mut queue = ids.iter().zip(places.unwrap());
        let waiting = queue.find(|(_, place)| place.place.is_some_and(|place| place > 8));
        let (waiting, _) = waiting.unwrap();
        let removal = json!({"visitor": hex(waiting), "reason": 7});
        self.post(&format!("/v1/events/{event}/queue/removals"), &removal);

        // Trust the web shop's own waiting room, and buy with a pass that it signed.
        let public = hex(&shop::external_key().verifying_key().to_bytes());
        let trust = json!({"partner_id": self.web_shop_id, "public_key": public, "purpose": "room"});
        let path = format!("/v1/events/{event}/queue/trust");
        let key = self.local.operator_key();
        send(&self.http, key, "PUT", &path, &trust);
        let visitor = self.web_shop.new_id();
        let pass = shop::external_pass(event, &visitor);
        let deadline = Instant::now() + TIMEOUT;
        // A node may learn of the key with a short delay.
        let (web_shop, buyer) = (&mut self.web_shop, (visitor, pass.as_str()));
        while web_shop.buy(event, buyer, Line::best(1)).await.is_err() {
            assert!(Instant::now() < deadline, "the partner's pass is refused");
        }
    }

    /// Creates an event whose waiting room has visitors but has not opened yet.
    async fn add_lobby(&mut self) {
        let event = self.create("Tomorrow", json!({}));
        let room = json!({
            "lobby_at": time_in(Duration::ZERO), "opens_at": "2999-01-01T10:00:00Z", "per_minute": 600,
        });
        self.post(&format!("/v1/events/{event}/queue"), &room);
        self.add_visitors(event, 12).await;
    }

    async fn add_paused_event(&mut self) {
        let event = self.create("Paused", json!({}));
        self.sell_some(event).await;
        self.command(event, "pause");
    }

    async fn add_closed_event(&mut self) {
        let event = self.create("Closed", json!({}));
        self.sell_some(event).await;
        self.command(event, "close");
    }

    async fn sell_some(&mut self, event: u64) {
        self.command(event, "open");
        for _ in 0..4 {
            let buyer = (self.box_office.new_id(), "");
            let pair = self.box_office.buy(event, buyer, Line::best(2));
            pair.await.expect("the seats are available");
        }
    }

    async fn add_visitors(&mut self, event: u64, count: usize) -> Vec<Id> {
        let ids: Vec<Id> = (0..count).map(|_| self.box_office.new_id()).collect();
        let singles: Vec<(Id, u8)> = ids.iter().map(|id| (*id, 1)).collect();
        let visitors = &self.box_office.visitors;
        visitors.join(event, &singles, 0).await.unwrap();
        let places = visitors.places(event, &ids).await.unwrap();
        for (id, place) in ids.iter().zip(places) {
            let entry = json!({"event_id": event, "visitor": hex(id), "number": place.number});
            self.visitors.push(entry);
        }
        ids
    }
}

/// Reads the resulting state as an operator, and returns the responses by path.
pub fn read_state(local: &LocalCluster) -> Value {
    let http = HttpClient::new(&local.nodes()[0].http_address);
    let key = local.operator_key();
    let read = |path: &str| http.read(key, path);
    let orders = "/v1/orders?page_size=1000";
    let count = |list: &Value| list["orders"].as_array().map_or(0, Vec::len);
    let events = read("/v1/events");
    let ids = events["events"].as_array().unwrap();
    let ids: Vec<&Value> = ids.iter().map(|event| &event["event_id"]).collect();
    let get_event = |id: &Value| read(&format!("/v1/events/{id}"));
    let total: u64 = ids.iter().map(|id| get_event(id)["orders"].as_u64().unwrap()).sum();
    // Orders are listed from an index that lags behind the sales, so wait for it to catch up.
    let deadline = Instant::now() + TIMEOUT;
    while count(&read(orders)) as u64 != total {
        assert!(Instant::now() < deadline, "the index never has {total} orders");
    }
    let mut paths: Vec<String> =
        ["/v1/partners", "/v1/keys", "/v1/pass-keys", "/v1/nodes", "/v1/events", orders].map(str::to_owned).into();
    for id in &ids {
        paths.push(format!("/v1/events/{id}"));
        // Not every event has a waiting room, and a frozen sale cannot serve a linearizable read.
        for part in ["seats?linearizable=true", "queue"] {
            let path = format!("/v1/events/{id}/{part}");
            if http.call(key, "GET", &path, &[]).status == 200 {
                paths.push(path);
            }
        }
    }
    paths.push(format!("/v1/events/{}/layout", ids[0]));
    let answers = paths.into_iter().map(|path| {
        let answer = read(&path);
        (path, answer)
    });
    Value::Object(answers.collect())
}

fn post(http: &HttpClient, key: &str, path: &str, body: &Value) -> Value {
    send(http, key, "POST", path, body)
}

/// Sends a request, and retries on server errors until the cluster is ready.
fn send(http: &HttpClient, key: &str, method: &str, path: &str, body: &Value) -> Value {
    let deadline = Instant::now() + TIMEOUT;
    let body = serde_json::to_vec(body).unwrap();
    loop {
        let answer = http.call(key, method, path, &body);
        if answer.status < 300 {
            return answer.json();
        }
        let may_retry = answer.status >= 500 && Instant::now() < deadline;
        assert!(may_retry, "{method} {path}: {}", answer.json());
        std::thread::sleep(Duration::from_millis(50));
    }
}
