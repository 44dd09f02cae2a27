//! Upgrades a theatre's three nodes with an open till, a season ticket that awaits its payment, and interrupted
//! exchanges. A shop buys and cancels season tickets whenever the cluster serves.

use std::io::Write as _;
use std::net::TcpStream;
use std::path::Path;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};

use bytes::Bytes;
use onsale_proto::channel::v1 as pb;
use onsale_server::config::Config;
use onsale_tools::load::{TicketClient, venue};
use onsale_tools::local::LocalCluster;
use onsale_tools::local::api::time_in;
use onsale_tools::local::provider::{Provider, pay_on_page};
use serde_json::{Value, json};
use tokio::runtime::Runtime;

use super::{Deployment, TIMEOUT};
use crate::admin::client::{ApiCall, Reply, until};
use crate::admin::halls;
use crate::admin::matrix::fixture::{OPERA, best_hold, id, id_text};
use crate::released::release::{D47903F1, Release, V0_4};
use crate::support::nodes::start_program;
use crate::support::partner::rpc;
use crate::support::program::ONSALE;

const PRICES: &str = "currency = 'EUR'\ntype = { id = 'adult' }\nprices = { Any = 30 }";
const POLICY: &str =
    "[returns]\nrefund_tiers = [{ before = '1 h', percent = 100 }]\nexchange = { before = '1 h', fee = 2 }";
const PRICE: i64 = 3_000;
const FEE: i64 = 200;
const FLOAT: i64 = 10_000;

#[derive(Clone, Copy, PartialEq)]
enum Method {
    Rollout,
    /// All nodes are stopped, and the new version migrates their data.
    Migration,
}

#[test]
#[ignore = "upgrade: needs the programs of the releases"]
fn rollout_from_300094dd_keeps_a_till_a_season_ticket_and_an_exchange_in_flight() {
    upgrade_with_work_in_flight(V0_4, Method::Rollout);
}

#[test]
#[ignore = "upgrade: needs the programs of the releases"]
fn migration_from_d47903f1_keeps_a_till_a_season_ticket_and_an_exchange_in_flight() {
    upgrade_with_work_in_flight(D47903F1, Method::Migration);
}

fn upgrade_with_work_in_flight(release: Release, method: Method) {
    let (mut config, provider) = (Config::default(), Provider::new().unwrap());
    provider.configure(&mut config);
    // Release 0.3 resumes exchanges on this timer.
    config.privacy.retention_every_s = 86_400;
    config.log.sync_max_ms = 20_000;
    let dir = tempfile::tempdir().unwrap();
    let installed = dir.path().join("onsale");
    std::os::unix::fs::symlink(release.program(), &installed).unwrap();
    let local = start_program(&installed, 3, config);
    let provider = provider.start(Path::new(ONSALE), &local, 0.0).unwrap();
    let mut cluster = Deployment { local, dir };

    let mut theatre = Theatre::open(&cluster.local);
    theatre.work();
    let seasons = SeasonShop::new(&cluster.local, "Subscriptions", &theatre.dates[2..4]);
    let [early, late, kept, awaited] = [(); 4].map(|()| seasons.start_payment());
    [&early, &late, &kept].into_iter().for_each(|it| seasons.pay(it));
    if method == Method::Migration {
        let is_half_done = (0..10).any(|_| theatre.interrupt_exchanges(&mut cluster.local));
        assert!(is_half_done, "no crash has interrupted an exchange");
        (0..3).for_each(|index| cluster.local.kill(index));
        (1..=3).for_each(|id| cluster.reinstall(id, Some(Path::new(ONSALE))));
        cluster.wait_until_ready();
    } else {
        // Release 0.4 finishes an interrupted exchange at once, so none can be required to stay half done.
        theatre.interrupt_exchanges(&mut cluster.local);
    }

    let busy = SeasonShop::new(&cluster.local, "Agency", &theatre.dates[4..]);
    let (stop, stopped) = mpsc::channel::<()>();
    let busy = std::thread::spawn(move || {
        let mut count = 0;
        while stopped.recv_timeout(Duration::from_millis(20)) == Err(RecvTimeoutError::Timeout) {
            busy.cancel(&busy.buy());
            count += 1;
        }
        count
    });
    if method == Method::Rollout {
        cluster.roll_out(Some(Path::new(ONSALE)), &[]).unwrap();
    }

    // Staff refund one date of a season ticket, and its buyer then cancels the other.
    let unwind = |theatre: &Theatre, payment: &pb::Payment| {
        let expect_balance = |amount: i64| {
            until("the provider has made the refund", || {
                let (rows, order) = (provider.statement().unwrap(), hex::encode(&payment.order_id));
                let rows = rows.iter().filter(|it| it.payment.replace('-', "").ends_with(&order));
                (rows.map(|it| it.amount).sum::<i64>() == amount).then_some(())
            });
        };
        let order = format!("/v1/events/{}/orders/{}", theatre.dates[3], id_text(&payment.order_id));
        theatre.operator.call("POST", &format!("{order}/refund"), json!({ "reason": "Illness" }));
        expect_balance(PRICE);
        seasons.cancel(&payment.order_id);
        expect_balance(0);
    };
    until("the exchanges are finished", || (theatre.half_done() == 0).then_some(()));
    theatre.work();
    unwind(&theatre, &early);

    let finish = || cluster.local.api().finish_upgrade().ok();
    assert!(until("the upgrade is finished", finish).finished);
    theatre.work();
    seasons.pay(&awaited);
    unwind(&theatre, &late);
    unwind(&theatre, &awaited);
    drop(stop);
    let count = busy.join().expect("no season ticket has failed");
    assert!(count > 0);
    println!("{count} season tickets were bought and cancelled");

    // What was migrated is on disk.
    cluster.roll_out(Some(Path::new(ONSALE)), &[]).unwrap();
    theatre.work();
    assert_eq!([2, 3, 4, 5].map(|date| theatre.sold(date)), [1, 1, 0, 0]);
    let (close, counted) = (format!("{}/close", theatre.till), json!({ "counted": theatre.cash() }));
    assert_eq!(theatre.clerk.call("POST", &close, counted)["difference"], 0);
    let work = until("no work is under way", || {
        Some(theatre.operator.get("/v1/transactions")).filter(|it| it["pending"] == json!([]))
    });
    assert_eq!(work["discrepancies"], json!([]));
}

fn text(value: &Value) -> String {
    value.as_str().unwrap().to_owned()
}

struct Staff {
    address: String,
    key: String,
}

impl Staff {
    /// Retries with the same idempotency key while a leader changes.
    #[track_caller]
    fn send(&self, method: &'static str, path: &str, body: &[u8]) -> Reply {
        let key = id_text(&id());
        let reply = until(&format!("{method} {path} is answered"), || {
            let call = ApiCall::anonymous(method, path)
                .header("authorization", &format!("Bearer {}", self.key))
                .header("idempotency-key", &key);
            let reply = call.bytes(body).send_to(&self.address);
            // A till cannot be closed while one of its events has no leader.
            let is_delayed = reply.status == 409 && reply.json()["retry_after_ms"].is_u64();
            (reply.status < 502 && !is_delayed).then_some(reply)
        });
        assert!(reply.status < 300, "{method} {path}: {}", reply.text());
        reply
    }

    #[track_caller]
    fn call(&self, method: &'static str, path: &str, body: Value) -> Value {
        self.send(method, path, body.to_string().as_bytes()).json()
    }

    #[track_caller]
    fn get(&self, path: &str) -> Value {
        // A till's report omits an event while its leader changes.
        until(&format!("{path} covers all events"), || {
            Some(self.send("GET", path, b"").json()).filter(|it| it["unavailable"][0].is_null())
        })
    }

    /// Returns the till's path.
    fn open_till(&self) -> String {
        let opening = json!({ "name": id_text(&id()), "currency": "EUR", "float": FLOAT });
        format!("/v1/tills/{}", text(&self.call("POST", "/v1/tills", opening)["till_id"]))
    }
}

/// The counter sells the first date of a series, and exchanges tickets for the second.
struct Theatre {
    operator: Staff,
    clerk: Staff,
    dates: Vec<u64>,
    till: String,
    counter_sales: i64,
    /// The paths of closed tills and halls, with what each returned when it was new.
    records: Vec<(String, Value)>,
    pictures: Vec<(String, Vec<u8>)>,
}

impl Theatre {
    fn open(local: &LocalCluster) -> Theatre {
        let staff = |key| Staff { address: local.nodes()[0].http_address.clone(), key };
        let (operator, api) = (staff(local.operator_key().to_owned()), local.api());
        api.create_partner("Counter").unwrap();
        let access = json!({ "role": "box-office", "organiser": OPERA, "partner_id": 1 });
        let clerk = staff(text(&operator.call("POST", "/v1/keys", access)["key"]));
        let event = json!({
            "name": "Tosca",
            "organiser": OPERA,
            "starts_at": time_in(Duration::from_secs(30 * 86_400)),
            "plan": serde_json::from_slice::<Value>(&venue::plan("Hall", 1, 500)).unwrap(),
        });
        let first = operator.call("POST", "/v1/events", event)["event_id"].as_u64().unwrap();
        api.set_prices(first, PRICES).unwrap();
        api.set_policy(first, POLICY).unwrap();
        let series = format!("/v1/events/{first}/series");
        operator.call("POST", &series, json!({ "every": "day", "count": 6 }));
        let dates = until("the series is complete", || {
            let listed = operator.get(&series);
            let dates = (0..6).map(|at| listed["events"][at]["event_id"].as_u64());
            dates.collect::<Option<Vec<u64>>>()
        });
        operator.call("PATCH", &series, json!({ "state": "open", "published": true }));
        Theatre {
            till: clerk.open_till(),
            operator,
            clerk,
            dates,
            counter_sales: 0,
            records: Vec::new(),
            pictures: Vec::new(),
        }
    }

    /// Uses each feature once, and checks all that earlier calls have stored.
    fn work(&mut self) {
        let (path, body) = self.prepare_exchange();
        self.clerk.call("POST", &path, body);
        assert_eq!(self.half_done(), 0);
        assert_eq!(self.clerk.get(&self.till)["expected"], self.cash());

        let (operator, visit) = (&self.operator, self.pictures.len());
        let access = json!({ "role": "organiser", "organiser": OPERA });
        let manager =
            Staff { address: operator.address.clone(), key: text(&operator.call("POST", "/v1/keys", access)["key"]) };
        let prices = format!("{PRICES}\n# Visit {visit}");
        let changed =
            operator.call("PATCH", &format!("/v1/events/{}/series", self.dates[0]), json!({ "prices": prices }));
        // Prices are read from the node's own replica, which may lag behind the leader that has reported the change.
        for date in &self.dates {
            until(&format!("{date} has the prices of {changed}"), || {
                let shown = operator.get(&format!("/v1/events/{date}/prices"));
                (shown["file"] == prices).then_some(())
            });
        }

        let (till, hall) = (manager.open_till(), format!("/v1/halls/{}", id_text(&id())));
        manager.call("POST", &format!("{till}/close"), json!({ "counted": FLOAT - 1 }));
        operator.call("PUT", &hall, halls::empty_plan_request(0));
        self.records.extend([till, hall].map(|path| (path.clone(), operator.get(&path))));
        for (path, record) in &self.records {
            let current = operator.get(path);
            for (field, value) in record.as_object().unwrap() {
                assert_eq!(&current[field], value, "{field} of {path}");
            }
        }

        let picture = onsale_tickets::png(&format!("poster {visit}")).unwrap();
        let uploaded = manager.send("POST", "/v1/uploads", &picture).json();
        self.pictures.push((text(&uploaded["upload_id"]), picture));
        let media = Vec::from_iter(self.pictures.iter().map(|(id, _)| json!({ "upload": id })));
        operator.call("PUT", &format!("/v1/events/{}/listing", self.dates[0]), json!({ "media": media }));
        for (id, picture) in &self.pictures {
            assert_eq!(&operator.send("GET", &format!("/v1/uploads/{id}"), b"").body, picture);
        }
    }

    fn sold(&self, date: usize) -> i64 {
        let path = format!("/v1/events/{}?linearizable=true", self.dates[date]);
        self.operator.get(&path)["seats"]["sold"].as_i64().unwrap()
    }

    /// Counts the buyers who have both their old and their new ticket.
    fn half_done(&self) -> i64 {
        self.sold(0) + self.sold(1) - self.counter_sales
    }

    fn cash(&self) -> i64 {
        FLOAT + self.counter_sales * PRICE + self.sold(1) * FEE
    }

    /// Sells a ticket, and returns the request that exchanges it.
    fn prepare_exchange(&mut self) -> (String, Value) {
        let [old, new] = [self.dates[0], self.dates[1]];
        let hold = |event: u64| {
            let path = format!("/v1/events/{event}/counter/holds");
            self.clerk.call("POST", &path, json!({ "lines": [{ "quantity": 1 }] }))["hold_id"].take()
        };
        let sale = json!({ "hold_id": hold(old), "payment_reference": "cash" });
        let order = self.clerk.call("POST", &format!("/v1/events/{old}/counter/orders"), sale);
        let cart = json!({ "event_id": new, "hold_id": hold(new), "total": PRICE });
        self.counter_sales += 1;
        let path = format!("/v1/events/{old}/orders/{}/exchange", text(&order["order_id"]));
        (path, json!({ "other_event": cart, "method": "cash" }))
    }

    /// Starts staggered exchanges, and kills the node that runs them. Returns whether one is left half done.
    fn interrupt_exchanges(&mut self, local: &mut LocalCluster) -> bool {
        let [(path, body), requests @ ..] = [(); 12].map(|()| self.prepare_exchange());
        let started = Instant::now();
        self.clerk.call("POST", &path, body);
        let pause = started.elapsed() / 8;
        let event = self.operator.get(&format!("/v1/events/{}", self.dates[0]));
        let leader = local.index_of(event["leader"].as_u64().unwrap()).unwrap();
        let (address, key) = (&local.nodes()[leader].http_address, &self.clerk.key);
        let _unanswered = requests.map(|(path, body)| {
            let length = body.to_string().len();
            let head = format!("host: {address}\r\nauthorization: Bearer {key}\r\ncontent-length: {length}");
            let request = format!("POST {path} HTTP/1.1\r\n{head}\r\n\r\n{body}");
            let mut stream = TcpStream::connect(address).unwrap();
            stream.write_all(request.as_bytes()).unwrap();
            std::thread::sleep(pause);
            stream
        });
        local.kill(leader);
        local.restart(leader).unwrap();
        local.wait_ready(leader, TIMEOUT).unwrap();
        self.half_done() > 0
    }
}

/// A partner that sells season tickets for two dates.
struct SeasonShop {
    shop: TicketClient,
    runtime: Runtime,
    first: u64,
    second: u64,
}

impl SeasonShop {
    fn new(local: &LocalCluster, name: &str, dates: &[u64]) -> SeasonShop {
        let key = local.api().create_partner(name).unwrap().key;
        for node in local.nodes() {
            until("every node knows the partner", || {
                let partners = ApiCall::new(local, "GET", "/v1/partners").send_to(&node.http_address);
                partners.text().contains(name).then_some(())
            });
        }
        let runtime = Runtime::new().unwrap();
        let shop = runtime.block_on(async { TicketClient::new(&local.partner_addresses(), &key, 0, 1).unwrap() });
        SeasonShop { shop, runtime, first: dates[0], second: dates[1] }
    }

    fn hold(&self) -> Bytes {
        let request = pb::HoldSeasonRequest {
            renewal_code: Default::default(),
            hold: Some(best_hold(self.first, 1)),
            other_event_ids: vec![self.second],
        };
        rpc!(self, Seasons.hold_season, request).unwrap().hold_id
    }

    /// Buys a ticket whose money the partner collects, and returns its order ID.
    fn buy(&self) -> Bytes {
        let request = pb::ConfirmSeasonRequest {
            event_id: self.first,
            idempotency_key: id(),
            hold_id: self.hold(),
            other_event_ids: vec![self.second],
            payment_reference: "invoice".into(),
            ..Default::default()
        };
        rpc!(self, Seasons.confirm_season, request).unwrap().order_id
    }

    fn start_payment(&self) -> pb::Payment {
        let payment = pb::StartPaymentRequest {
            event_id: self.first,
            idempotency_key: id(),
            hold_id: self.hold(),
            ..Default::default()
        };
        let request = pb::StartSeasonPaymentRequest {
            payment: Some(payment),
            other_event_ids: vec![self.second],
            totals: vec![PRICE; 2],
        };
        let started = rpc!(self, Seasons.start_season_payment, request);
        started.unwrap().payment.unwrap()
    }

    fn pay(&self, payment: &pb::Payment) {
        pay_on_page(&payment.url).unwrap();
        let request = pb::GetPaymentRequest { event_id: self.first, order_id: payment.order_id.clone() };
        until("the season ticket is sold", || {
            let found = rpc!(self, Payments.get_payment, request.clone()).unwrap();
            (found.payment?.state() == pb::PaymentState::Paid).then_some(())
        });
    }

    fn cancel(&self, order: &Bytes) {
        let request = pb::CancelSeasonRequest {
            event_id: self.first,
            idempotency_key: id(),
            order_id: order.clone(),
            ..Default::default()
        };
        rpc!(self, Seasons.cancel_season, request).unwrap();
    }
}
