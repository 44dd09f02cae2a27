//! Each example in `config/events` is created with `events apply`, and its tickets are bought through the partner API.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use onsale_proto::channel::v1 as pb;
use onsale_server::config::Config;
use onsale_tools::load::TicketClient;
use onsale_tools::local::LocalCluster;
use onsale_tools::local::api::time_in;
use serde_json::{Value, json};
use tokio::runtime::Runtime;

use crate::admin::client::until;
use crate::support::partner::rpc;
use crate::support::program::{ONSALE, as_operator, stdout_of};

struct Example {
    event_id: u64,
    shop: TicketClient,
    runtime: Runtime,
}

impl Example {
    /// Applies a copy of an example's files, after making the text replacements in `changes`.
    fn apply(local: &LocalCluster, name: &str, changes: &[(&str, &str)]) -> Example {
        let config = Path::new(env!("CARGO_MANIFEST_DIR")).join("../config");
        let dir = tempfile::tempdir().unwrap();
        for part in ["events", "plans", "prices", "policies"] {
            let file = format!("{part}/{name}.toml");
            let text = std::fs::read_to_string(config.join(&file)).unwrap();
            let text = changes.iter().fold(text, |text, (from, to)| text.replace(from, to));
            // A variant takes place at the same time as its example.
            let text = if part == "events" && !changes.is_empty() { format!("another = true\n{text}") } else { text };
            std::fs::create_dir(dir.path().join(part)).unwrap();
            std::fs::write(dir.path().join(file), text).unwrap();
        }
        let apply = || {
            let file = dir.path().join(format!("events/{name}.toml"));
            let stdout = stdout_of(as_operator(local, 0, "ctl --json events apply --yes").arg(file));
            serde_json::from_str::<Value>(&stdout.unwrap()).unwrap()
        };
        let event_id = apply()["event_id"].as_u64().unwrap();
        assert_eq!(apply()["changes"], Value::Array(Vec::new()));
        let key = local.api().create_partner(name).unwrap().key;
        let runtime = Runtime::new().unwrap();
        let shop = runtime.block_on(async { TicketClient::new(&local.partner_addresses(), &key, event_id, 1) });
        let example = Example { event_id, shop: shop.unwrap(), runtime };
        until("the node knows the key and the policy", || {
            let response = example.inventory(None).ok();
            response.filter(|response| !response.sections.is_empty())
        });
        example
    }

    fn inventory(&self, trip: Option<pb::Trip>) -> anyhow::Result<pb::GetInventoryResponse> {
        let event_id = self.event_id;
        let request = pb::GetInventoryRequest { event_id, trip, slot_day: None };
        rpc!(self, Seats.get_inventory, request)
    }

    fn event(&self) -> pb::Event {
        let event_id = self.event_id;
        let response = rpc!(self, Catalogue.get_event, pb::GetEventRequest { event_id });
        response.unwrap().event.unwrap()
    }

    fn price_range(&self) -> (i64, i64) {
        let prices = self.event().prices.unwrap();
        (prices.least, prices.most)
    }

    fn buy(
        &self,
        line: pb::hold_line::Line,
        ticket_type: &str,
        hold: pb::PlaceHoldRequest,
    ) -> anyhow::Result<pb::BuyTicketsResponse> {
        let tickets = vec![pb::TicketCount { ticket_type: ticket_type.into(), count: 1, amount: None }];
        let hold = pb::PlaceHoldRequest {
            event_id: self.event_id,
            idempotency_key: self.shop.next_key(),
            lines: vec![pb::HoldLine { line: Some(line), tickets }],
            ..hold
        };
        let request = pb::BuyTicketsRequest { hold: Some(hold), payment_reference: "cash".into(), draw: false };
        rpc!(self, Tickets.buy_tickets, request)
    }
}

fn standing(section: u32) -> pb::hold_line::Line {
    pb::hold_line::Line::GeneralAdmission(pb::GeneralAdmission { section, quantity: 1 })
}

#[test]
fn each_example_is_applied_and_sells_its_kinds_of_tickets() {
    let local = crate::admin::start(1, Config::default());
    railway(&local);
    museum(&local);
    festival(&local);
    future_batch_keeps_the_room_from_selling_out(&local);
}

fn railway(local: &LocalCluster) {
    let example = Example::apply(local, "railway", &[]);
    let trip = |from: &str, to: &str| Some(pb::Trip { from_stop: from.into(), to_stop: to.into() });
    let quote = pb::QuoteTicketsRequest {
        event_id: example.event_id,
        lines: vec![pb::QuoteLine {
            tickets: Some(pb::TicketCount { count: 1, ..Default::default() }),
            ..Default::default()
        }],
        trip: trip("Hamburg", "Frankfurt"),
        ..Default::default()
    };
    let quoted = rpc!(example, Prices.quote_tickets, quote).unwrap();
    assert_eq!(quoted.price.unwrap().total, 12_000);
    let best = pb::hold_line::Line::BestAvailable(pb::BestAvailable { quantity: 1, ..Default::default() });
    let buy = |trip| {
        let hold = pb::PlaceHoldRequest { trip, ..Default::default() };
        example.buy(best.clone(), "adult", hold)
    };
    assert_eq!(buy(trip("Basel", "Kassel")).unwrap_err().to_string(), "REJECTION_REASON_TRIP_INVALID");
    let bought = buy(trip("hamburg", "FRANKFURT")).unwrap();
    let [ticket] = &bought.tickets[..] else { panic!("{bought:?}") };
    // The trip has three legs, and `also` lists the seats after the first.
    assert_eq!(ticket.trip, trip("Hamburg", "Frankfurt"));
    assert_eq!(ticket.also.len(), 2);
    // Only a trip that overlaps the sold one has lost one of the first coach's 48 seats.
    for (from, seats_left, fare) in [("Kassel", 47, 14), ("Frankfurt", 48, 9)] {
        let response = example.inventory(trip(from, "Basel")).unwrap();
        assert_eq!(response.sections.len(), 6, "one section for each coach");
        assert_eq!(response.sections[0].tickets, seats_left);
        assert_eq!(response.fare, fare);
    }
    let bundle = String::from_utf8(local.api().read(example.event_id, "gate/bundle").unwrap()).unwrap();
    assert!(bundle.contains("Coach 1 (Hamburg – Frankfurt)"), "{bundle}");
    // The range runs from a child's ticket for one short leg to first class for the most expensive trip.
    assert_eq!(example.price_range(), (600, 18_000));
    assert_railway_reports(local, &example);
}

/// Checks the reports after one ticket was sold for a trip of three legs.
fn assert_railway_reports(local: &LocalCluster, example: &Example) {
    let report = |name: &str| -> Vec<Value> {
        let table = local.api().read(example.event_id, &format!("reports/{name}"));
        let mut table: Value = serde_json::from_slice(&table.unwrap()).unwrap();
        serde_json::from_value(table["rows"].take()).unwrap()
    };
    // In the heat map, column 3 is the tickets and column 4 the share sold.
    let heat = report("heat");
    let sold = heat.iter().filter(|row| row[4].as_f64() > Some(0.0));
    assert_eq!(sold.map(|row| row[3].clone()).collect::<Value>(), json!([1, 0, 0]), "one ticket, three legs");
    // The share sold is 3 out of 448 seats on each of 6 legs.
    let share = report("pace")[0][5].as_f64().unwrap();
    assert_eq!((share * 448.0 * 6.0).round(), 3.0);
}

fn museum(local: &LocalCluster) {
    let example = Example::apply(local, "museum", &[]);
    let bought = example.buy(standing(2), "child", Default::default()).unwrap();
    let slot = example.inventory(None).unwrap().sections.remove(2);
    let request = pb::GetGooglePassRequest {
        event_id: example.event_id,
        order_id: bought.order_id,
        place: 1,
        issuer_id: "33".into(),
        ..Default::default()
    };
    let pass = rpc!(example, Tickets.get_google_pass, request).unwrap();
    let class: Value = serde_json::from_str(&pass.class_json).unwrap();
    let start = class["dateTime"]["start"].as_str().unwrap();
    let start: jiff::Timestamp = start.parse().unwrap();
    assert_eq!(start.as_millisecond() as u64, slot.starts_ms);
    // The time slot has one ticket fewer, and is sold until 15 minutes after its start.
    assert_eq!(slot.tickets, 59);
    assert_eq!(slot.sold_until_ms - slot.starts_ms, 15 * 60_000);
}

fn festival(local: &LocalCluster) {
    // Release the first batch of tickets now, and shorten the deadline for forming a group.
    let changes = [("2083-01-", "2026-01-"), ("buyers = 4", "buyers = 2"), ("48 h", "3 s")];
    let example = Example::apply(local, "festival", &changes);
    let sections = example.inventory(None).unwrap().sections;
    // Section 1 is a pass for the three days, which are sections 3 to 5.
    assert_eq!(sections[1].kind(), pb::SectionKind::Pass);
    assert_eq!(sections[1].related, [3, 4, 5]);
    assert_eq!(example.price_range(), (5_000, 39_000), "camping is excluded");
    assert!(!sections[3].is_on_sale && sections[3].next_batch_ms > 0);
    let refused = example.buy(standing(3), "adult", Default::default()).unwrap_err();
    assert_eq!(refused.to_string(), "REJECTION_REASON_SECTION_NOT_ON_SALE");

    // The box office's cart lists one ticket as one place.
    let cart = json!({ "lines": [{ "section": 0, "quantity": 1 }] });
    let cart: Value = local.api().post(example.event_id, "counter/holds", &cart).unwrap();
    assert_eq!(cart["places"].as_array().map(Vec::len), Some(1), "{cart}");

    let hold = pb::PlaceHoldRequest { buyer: "anna".into(), ..Default::default() };
    let bought = example.buy(standing(1), "crew", hold).unwrap();
    let days = bought.tickets[0].also.iter().map(|day| &*day.section);
    assert_eq!(days.collect::<Vec<_>>(), ["Friday", "Saturday", "Sunday"]);
    // A group ticket is refunded automatically if its order does not join a group in time.
    let event_id = example.event_id;
    until("the order is refunded", || {
        let request = pb::GetCaseRequest { event_id, order_id: bought.order_id.clone() };
        let case = rpc!(example, AfterSale.get_case, request).unwrap();
        (case.returned_by_partner == 15_200).then_some(())
    });
    assert_eq!(example.inventory(None).unwrap().sections[1].tickets, 1_200);
}

fn future_batch_keeps_the_room_from_selling_out(local: &LocalCluster) {
    use pb::VisitorPhase::{Lobby, Shuffled, SoldOut};
    // No batch of tickets is on sale now. The event is sold out only if they are all in the past.
    for (name, time, expected) in [("Early", "from = 2077", Shuffled), ("Late", "until = 2020", SoldOut)] {
        let last_batch = format!("[[batch]]\nsections = ['VIP weekend', 'Terrace']\n{time}-01-01T10:00:00Z\n[groups]");
        let changes = [
            ("Summer festival", name),
            ("open = true", "open = false"),
            ("from = 2083-01", &format!("{time}-01")),
            ("from = 2083-03", &format!("{time}-03")),
            ("[groups]", &last_batch),
        ];
        let example = Example::apply(local, "festival", &changes);
        until("the waiting room is enabled before it opens", || {
            let times = json!({ "lobby_at": time_in(Duration::ZERO), "opens_at": time_in(Duration::from_millis(500)) });
            let times = serde_json::from_value(times).unwrap();
            local.api().enable_waiting_room(example.event_id, &times).ok()
        });
        let join = pb::JoinRequest { event_id: example.event_id, visitor: "anna".into(), ..Default::default() };
        until("the visitor joins", || rpc!(example, Admission.join, join.clone()).ok());
        let request = pb::StatusRequest { event_id: example.event_id, visitor: join.visitor };
        let phase = until("the room is open", || {
            let response = rpc!(example, Admission.status, request.clone()).ok()?;
            Some(response.place?.phase()).filter(|phase| *phase != Lobby)
        });
        let event = example.event();
        assert_eq!((phase, event.sold_out), (expected, expected == SoldOut));
        assert_eq!(event.seats.unwrap().free, 8_022);
    }
}

#[test]
#[ignore = "slow: runs a whole demo"]
fn season_demo_sells_out_although_the_coordinator_is_killed() {
    let demo = Command::new(ONSALE)
        .args(["demo", "--example", "season", "--seconds", "1"])
        .args(["--profile", "fast", "--json", "-"])
        .output()
        .expect("the program starts");
    let stderr = String::from_utf8_lossy(&demo.stderr);
    assert!(demo.status.success(), "{stderr}");
    let report: Value = serde_json::from_slice(&demo.stdout).unwrap();
    let counts = ["seats_sold", "replicas", "kills", "partly_sold"].map(|name| &report[name]);
    assert_eq!(json!(counts), json!([642, 12, 1, 0]), "{stderr}");
    // Each of the demo's scenarios must have occurred at least once.
    for name in [
        "refused",
        "cancelled",
        "pressed_twice",
        "admitted",
        "refunds",
        "at_provider",
        "returned_tickets",
        "entered",
        "recon_planted",
    ] {
        assert!(report[name].as_u64() > Some(0), "{stderr}");
    }
}
