//! The evening that each packed folder has been through. It is played on the released program by `record`, and
//! ends with the figures: what the nodes answered when it was over.

use std::time::{Duration, Instant};

use onsale::evidence::hex;
use serde_json::{Value, json};
use tools::load::call::Id;
use tools::load::{Call, Line};
use tools::local::Local;
use tools::local::api::moment_in;

use super::ask::Caller;
use super::shop::{self, Shop};

const LIMIT: Duration = Duration::from_secs(30);
/// Of the small hall in `plan.json`.
pub const PIT: u16 = 0;
pub const STALLS: u16 = 1;

struct Evening<'a> {
    local: &'a Local,
    caller: Caller,
    plan: Value,
    box_office: Shop,
    web_shop: Shop,
    web_shop_id: u64,
    /// Who came to waiting rooms: event, visitor, number.
    visitors: Vec<Value>,
}

/// Plays it and returns its figures. Between its halves the nodes may write snapshots.
pub async fn play(local: &Local, plan: Value, between: impl Fn(&Local)) -> Value {
    let caller = Caller::new(&local.nodes()[0].http_address);
    let key = local.operator_key();
    let partner = |body: Value| post(&caller, key, "/v1/partners", &body)["partner_id"].clone();
    let box_office = partner(json!({"name": "Box office"}));
    let web_shop = partner(json!({"name": "Web shop", "channel": 7}));
    let new_key = |body: Value| post(&caller, key, "/v1/keys", &body);
    let text = |key: Value| key["key"].as_str().expect("a key is text").to_owned();
    let sells = text(new_key(json!({"partner_id": box_office})));
    let sells_too = text(new_key(json!({"partner_id": web_shop})));
    let operates = text(new_key(json!({"operator": true})));
    let revoked = new_key(json!({"partner_id": box_office}));
    let id = revoked["key_id"].as_str().expect("has an id");
    send(
        &caller,
        key,
        "DELETE",
        &format!("/v1/keys/{id}"),
        &json!({}),
    );
    post(&caller, key, "/v1/pass-keys", &json!({}));

    let nodes = local.partner_addresses();
    let mut evening = Evening {
        local,
        plan,
        box_office: Shop::new(&nodes, &sells),
        web_shop: Shop::new(&nodes, &sells_too),
        web_shop_id: web_shop.as_u64().expect("a number"),
        visitors: Vec::new(),
        caller,
    };
    let hall = evening.hall().await;
    evening.night().await;
    evening.closed().await;
    between(local);
    evening.more(hall).await;
    evening.tomorrow().await;
    evening.paused().await;
    evening.create("Announced", json!({}));
    json!({
        "keys": {"box office": sells, "web shop": sells_too, "operator": operates, "revoked": revoked["key"]},
        "visitors": evening.visitors,
        "answers": evening.answers(),
    })
}

impl Evening<'_> {
    fn post(&self, path: &str, body: &Value) -> Value {
        post(&self.caller, self.local.operator_key(), path, body)
    }

    fn create(&self, name: &str, rules: Value) -> u64 {
        let event = json!({
            "name": name, "venue": "Hall", "organiser": "Onsale", "starts_at": "2099-05-01T19:30:00+02:00",
            "rules": rules, "plan": self.plan,
        });
        let event = self.post("/v1/events", &event);
        event["event_id"].as_u64().expect("has an id")
    }

    fn command(&self, event: u64, verb: &str) {
        self.post(&format!("/v1/events/{event}/{verb}"), &json!({}));
    }

    /// Orders of two channels, one cancelled, a hold released and two that nobody paid for yet, blocked seats.
    async fn hall(&mut self) -> u64 {
        let rules = json!({
            "hold_ttl_s": 1800, "hold_life_max_s": 7200, "buyer_limit": 6, "hold_seats_max": 4,
            "channels": [{"channel": 7, "floor": 5, "cap": 40, "hold_ttl_s": 900}],
        });
        let event = self.create("Hall", rules);
        self.command(event, "open");
        let blocked = json!({"seats": [{"section": STALLS, "seat": 3, "count": 3}]});
        self.post(&format!("/v1/events/{event}/block"), &blocked);
        for _ in 0..6 {
            let (buyer, other) = (self.box_office.id(), self.web_shop.id());
            let pair = self.box_office.buy(event, (buyer, ""), Line::best(2));
            pair.await.expect("is free");
            let single = self.web_shop.buy(event, (other, ""), Line::best(1));
            single.await.expect("is free");
        }
        let shop = &mut self.box_office;
        let standing = Line::General {
            section: PIT,
            quantity: 3,
        };
        let buyer = (shop.id(), "");
        let order = shop.buy(event, buyer, standing).await.expect("is free");
        let cancel = Call::CancelOrder { order: order.order };
        shop.act(event, cancel).await.expect("is there");
        for number in 0..3 {
            let buyer = (shop.id(), "");
            let held = shop.hold(event, buyer, Line::best(1)).await;
            let (hold, _) = held.expect("is free");
            if number == 0 {
                let release = Call::ReleaseHold { hold };
                shop.act(event, release).await.expect("is there");
            }
        }
        event
    }

    /// Sells after the snapshots, so that state comes from both.
    async fn more(&mut self, hall: u64) {
        for _ in 0..3 {
            let buyer = (self.box_office.id(), "");
            let one = self.box_office.buy(hall, buyer, Line::best(1));
            one.await.expect("is free");
        }
    }

    /// A waiting room that was shuffled: some bought, one was removed, one came from a partner's own room, many
    /// wait.
    async fn night(&mut self) {
        let event = self.create("Night", json!({}));
        let room = json!({
            "lobby_at": moment_in(Duration::ZERO), "opens_at": moment_in(Duration::from_secs(3)),
            "pass_life_s": 600, "pass_tickets": 4, "at_the_desk": 4, "hold_ms": 250,
            "lanes": [{"class": 1, "weight": 2}, {"weight": 1}],
        });
        self.post(&format!("/v1/events/{event}/queue"), &room);
        let came = self.come(event, 20).await;
        let passes = self.box_office.passes(event, &came, 2).await;
        for (visitor, pass) in &passes {
            let buyer = (*visitor, pass.as_str());
            let pair = self.box_office.buy(event, buyer, Line::best(2));
            pair.await.expect("has a pass");
        }
        let places = self.box_office.visitors.places(event, &came).await;
        let mut last = came.iter().zip(places.expect("told"));
        let waits = last.find(|(_, place)| place.place.is_some_and(|place| place > 8));
        let (waits, _) = waits.expect("twenty came");
        let removal = json!({"visitor": hex(waits), "reason": 7});
        self.post(&format!("/v1/events/{event}/queue/removals"), &removal);

        let public = hex(&shop::own_room().verifying_key().to_bytes());
        let trust = json!({"partner_id": self.web_shop_id, "public_key": public});
        let path = format!("/v1/events/{event}/queue/trust");
        send(
            &self.caller,
            self.local.operator_key(),
            "PUT",
            &path,
            &trust,
        );
        let visitor = self.web_shop.id();
        let pass = shop::own_pass(event, &visitor);
        let until = Instant::now() + LIMIT;
        // A node may hear of the key a moment later.
        while self
            .web_shop
            .buy(event, (visitor, &pass), Line::best(1))
            .await
            .is_err()
        {
            assert!(Instant::now() < until, "the partner's pass is not taken");
        }
    }

    /// A lobby that is open still.
    async fn tomorrow(&mut self) {
        let event = self.create("Tomorrow", json!({}));
        let room = json!({
            "lobby_at": moment_in(Duration::ZERO), "opens_at": "2999-01-01T10:00:00Z", "per_minute": 600,
        });
        self.post(&format!("/v1/events/{event}/queue"), &room);
        self.come(event, 12).await;
    }

    async fn paused(&mut self) {
        let event = self.create("Paused", json!({}));
        self.sell_some(event).await;
        self.command(event, "pause");
    }

    async fn closed(&mut self) {
        let event = self.create("Closed", json!({}));
        self.sell_some(event).await;
        self.command(event, "close");
    }

    async fn sell_some(&mut self, event: u64) {
        self.command(event, "open");
        for _ in 0..4 {
            let buyer = (self.box_office.id(), "");
            let pair = self.box_office.buy(event, buyer, Line::best(2));
            pair.await.expect("is free");
        }
    }

    async fn come(&mut self, event: u64, count: usize) -> Vec<Id> {
        let came: Vec<Id> = (0..count).map(|_| self.box_office.id()).collect();
        let alone: Vec<(Id, u8)> = came.iter().map(|id| (*id, 1)).collect();
        let visitors = &self.box_office.visitors;
        visitors.join(event, &alone, 0).await.expect("come");
        let places = visitors.places(event, &came).await.expect("told");
        for (id, place) in came.iter().zip(places) {
            let known = json!({"event_id": event, "visitor": hex(id), "number": place.number});
            self.visitors.push(known);
        }
        came
    }

    /// What any operator can read of all this, by path.
    fn answers(&self) -> Value {
        let key = self.local.operator_key();
        let read = |path: &str| self.caller.read(key, path);
        let orders = "/v1/orders?page_size=1000";
        let sold = |list: &Value| list["orders"].as_array().map_or(0, Vec::len);
        let events = read("/v1/events");
        let ids = events["events"].as_array().expect("is a list");
        let ids: Vec<&Value> = ids.iter().map(|event| &event["event_id"]).collect();
        let of = |id: &Value| read(&format!("/v1/events/{id}"));
        let told: u64 = ids
            .iter()
            .map(|id| of(id)["orders"].as_u64().expect("counts"))
            .sum();
        let until = Instant::now() + LIMIT;
        while sold(&read(orders)) as u64 != told {
            assert!(
                Instant::now() < until,
                "the index does not know all {told} orders"
            );
        }
        let mut paths: Vec<String> = [
            "/v1/partners",
            "/v1/keys",
            "/v1/pass-keys",
            "/v1/nodes",
            "/v1/events",
            orders,
        ]
        .map(str::to_owned)
        .into();
        for id in &ids {
            paths.push(format!("/v1/events/{id}"));
            // Not each has a waiting room, and one that is frozen proves nothing.
            for part in ["seats?linearizable=true", "queue"] {
                let path = format!("/v1/events/{id}/{part}");
                if self.caller.ask(key, "GET", &path, &[]).status == 200 {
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
}

fn post(caller: &Caller, key: &str, path: &str, body: &Value) -> Value {
    send(caller, key, "POST", path, body)
}

/// Asks until the cluster is ready for it.
fn send(caller: &Caller, key: &str, method: &str, path: &str, body: &Value) -> Value {
    let until = Instant::now() + LIMIT;
    let body = serde_json::to_vec(body).expect("is JSON");
    loop {
        let answer = caller.ask(key, method, path, &body);
        if answer.status < 300 {
            return answer.json();
        }
        let may_pass = answer.status >= 500 && Instant::now() < until;
        assert!(may_pass, "{method} {path}: {}", answer.json());
        std::thread::sleep(Duration::from_millis(50));
    }
}
