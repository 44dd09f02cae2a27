//! The examples of `config/events` on real nodes: put on by `events apply`, and bought as a shop would.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use onsale::config::Config;
use proto::channel::v1 as pb;
use serde_json::{Value, json};
use tokio::runtime::Runtime;
use tools::load::Counter;
use tools::local::Local;
use tools::local::api::moment_in;

use crate::admin::ask::until;
use crate::support::partner::rpc;
use crate::support::program::{ONSALE, as_operator};

struct Site {
    event_id: u64,
    shop: Counter,
    runtime: Runtime,
}

impl Site {
    /// Applies a copy of an example, with its event in the future and the changes made.
    fn of(local: &Local, name: &str, changes: &[(&str, &str)]) -> Site {
        let config = Path::new(env!("CARGO_MANIFEST_DIR")).join("../config");
        let folder = tempfile::tempdir().unwrap();
        for part in ["events", "plans", "prices", "policies"] {
            let file = format!("{part}/{name}.toml");
            let text = std::fs::read_to_string(config.join(&file)).unwrap();
            let text = changes
                .iter()
                .fold(text, |text, (from, to)| text.replace(from, to));
            std::fs::create_dir(folder.path().join(part)).unwrap();
            std::fs::write(folder.path().join(file), text).unwrap();
        }
        let apply = || {
            let said = as_operator(local, 0, "ctl --json events apply --yes")
                .arg(folder.path().join(format!("events/{name}.toml")))
                .output()
                .unwrap();
            assert!(
                said.status.success(),
                "{}",
                String::from_utf8_lossy(&said.stderr)
            );
            serde_json::from_slice::<Value>(&said.stdout).unwrap()
        };
        let event_id = apply()["event_id"].as_u64().unwrap();
        assert_eq!(apply()["changes"], Value::Array(Vec::new()));
        let (key, runtime) = (
            local.api().partner(name).unwrap().key,
            Runtime::new().unwrap(),
        );
        let shop =
            runtime.block_on(async { Counter::new(&local.partner_addresses(), &key, event_id, 1) });
        let site = Site {
            event_id,
            shop: shop.unwrap(),
            runtime,
        };
        until("the node knows the key and the policy", || {
            site.inventory(None)
                .ok()
                .filter(|told| !told.sections.is_empty())
        });
        site
    }

    fn inventory(&self, trip: Option<pb::Trip>) -> anyhow::Result<pb::GetInventoryResponse> {
        let event_id = self.event_id;
        rpc!(
            self,
            Seats.get_inventory,
            pb::GetInventoryRequest { event_id, trip }
        )
    }

    fn event(&self) -> pb::Event {
        let event_id = self.event_id;
        let told = rpc!(self, Catalogue.get_event, pb::GetEventRequest { event_id });
        told.unwrap().event.unwrap()
    }

    fn price_range(&self) -> (i64, i64) {
        let prices = self.event().prices.unwrap();
        (prices.least, prices.most)
    }

    fn buy(
        &self,
        line: pb::hold_line::Line,
        kind: &str,
        hold: pb::PlaceHoldRequest,
    ) -> anyhow::Result<pb::BuyTicketsResponse> {
        let tickets = vec![pb::TicketCount {
            ticket_type: kind.into(),
            count: 1,
        }];
        let hold = pb::PlaceHoldRequest {
            event_id: self.event_id,
            idempotency_key: self.shop.key(),
            lines: vec![pb::HoldLine {
                line: Some(line),
                tickets,
            }],
            ..hold
        };
        let ask = pb::BuyTicketsRequest {
            hold: Some(hold),
            payment_reference: "cash".into(),
            draw: false,
        };
        rpc!(self, Tickets.buy_tickets, ask)
    }
}

fn standing(section: u32) -> pb::hold_line::Line {
    pb::hold_line::Line::GeneralAdmission(pb::GeneralAdmission {
        section,
        quantity: 1,
    })
}

#[test]
fn each_example_is_applied_and_sells_its_kinds_of_tickets() {
    let local = crate::admin::start(1, Config::default());
    railway(&local);
    museum(&local);
    festival(&local);
    a_room_is_not_sold_out_while_a_batch_is_to_come(&local);
}

fn railway(local: &Local) {
    let site = Site::of(local, "railway", &[]);
    let trip = |from: &str, to: &str| {
        Some(pb::Trip {
            from_stop: from.into(),
            to_stop: to.into(),
        })
    };
    let quote = pb::QuoteTicketsRequest {
        event_id: site.event_id,
        lines: vec![pb::QuoteLine {
            tickets: Some(pb::TicketCount {
                count: 1,
                ..Default::default()
            }),
            ..Default::default()
        }],
        trip: trip("Hamburg", "Frankfurt"),
        ..Default::default()
    };
    let quoted = rpc!(site, Prices.quote_tickets, quote).unwrap();
    assert_eq!(quoted.price.unwrap().total, 12_000);
    let best = pb::hold_line::Line::BestAvailable(pb::BestAvailable {
        quantity: 1,
        ..Default::default()
    });
    let buy = |trip| {
        site.buy(
            best.clone(),
            "adult",
            pb::PlaceHoldRequest {
                trip,
                ..Default::default()
            },
        )
    };
    assert_eq!(
        buy(trip("Basel", "Kassel")).unwrap_err().to_string(),
        "REJECTION_REASON_TRIP_INVALID"
    );
    let bought = buy(trip("hamburg", "FRANKFURT")).unwrap();
    let [ticket] = &bought.tickets[..] else {
        panic!("{bought:?}")
    };
    assert_eq!(
        (&ticket.trip, ticket.also.len()),
        (&trip("Hamburg", "Frankfurt"), 2)
    );
    let left = |from, to| {
        let told = site.inventory(trip(from, to)).unwrap();
        (told.sections.len(), told.sections[0].tickets, told.fare)
    };
    assert_eq!(
        [left("Kassel", "Basel"), left("Frankfurt", "Basel")],
        [(6, 47, 14), (6, 48, 9)]
    );
    let kit = String::from_utf8(local.api().read(site.event_id, "gate/kit").unwrap()).unwrap();
    assert!(kit.contains("Coach 1 (Hamburg – Frankfurt)"), "{kit}");
    // A child for one short leg, and first class for the dearest trip.
    assert_eq!(site.price_range(), (600, 18_000));

    let report = |name: &str| -> Vec<Value> {
        let table = local.api().read(site.event_id, &format!("reports/{name}"));
        let mut table: Value = serde_json::from_slice(&table.unwrap()).unwrap();
        serde_json::from_value(table["rows"].take()).unwrap()
    };
    let heat = report("heat");
    let sold = heat.iter().filter(|row| row[4].as_f64() > Some(0.0));
    assert_eq!(
        sold.map(|row| row[3].clone()).collect::<Value>(),
        json!([1, 0, 0]),
        "one ticket, three legs"
    );
    let share = report("pace")[0][5].as_f64().unwrap();
    assert_eq!((share * 448.0 * 6.0).round(), 3.0);
}

fn museum(local: &Local) {
    let site = Site::of(local, "museum", &[]);
    let bought = site.buy(standing(2), "child", Default::default()).unwrap();
    let slot = site.inventory(None).unwrap().sections.remove(2);
    let ask = pb::GetGooglePassRequest {
        event_id: site.event_id,
        order_id: bought.order_id,
        place: 1,
        issuer_id: "33".into(),
    };
    let pass = rpc!(site, Tickets.get_google_pass, ask).unwrap();
    let class: Value = serde_json::from_str(&pass.class_json).unwrap();
    let start: jiff::Timestamp = class["dateTime"]["start"]
        .as_str()
        .unwrap()
        .parse()
        .unwrap();
    assert_eq!(start.as_millisecond() as u64, slot.starts_ms);
    assert_eq!(
        (slot.tickets, slot.sold_until_ms - slot.starts_ms),
        (59, 900_000)
    );
}

fn festival(local: &Local) {
    let changes = [
        ("2083-01-", "2026-01-"),
        ("buyers = 4", "buyers = 2"),
        ("48 h", "3 s"),
    ];
    let site = Site::of(local, "festival", &changes);
    let sections = site.inventory(None).unwrap().sections;
    assert_eq!(
        (sections[1].kind(), &sections[1].related[..]),
        (pb::SectionKind::Pass, &[3, 4, 5][..])
    );
    assert_eq!(site.price_range(), (5_000, 39_000), "camping is no ticket");
    assert!(!sections[3].is_on_sale && sections[3].next_batch_ms > 0);
    let refused = site
        .buy(standing(3), "adult", Default::default())
        .unwrap_err();
    assert_eq!(refused.to_string(), "REJECTION_REASON_SECTION_NOT_ON_SALE");

    let cart = json!({ "lines": [{ "section": 0, "quantity": 1 }] });
    let cart: Value = local
        .api()
        .post(site.event_id, "counter/holds", &cart)
        .unwrap();
    assert_eq!(cart["places"].as_array().map(Vec::len), Some(1), "{cart}");

    let buyer = "anna".into();
    let bought = site
        .buy(
            standing(1),
            "crew",
            pb::PlaceHoldRequest {
                buyer,
                ..Default::default()
            },
        )
        .unwrap();
    let days = bought.tickets[0]
        .also
        .iter()
        .map(|day| day.section.as_str());
    assert_eq!(days.collect::<Vec<_>>(), ["Friday", "Saturday", "Sunday"]);
    // The leader lets the order go by itself, since it has joined no group.
    let event_id = site.event_id;
    until("the order is refunded", || {
        let ask = pb::GetCaseRequest {
            event_id,
            order_id: bought.order_id.clone(),
        };
        let case = rpc!(site, AfterSale.get_case, ask).unwrap();
        (case.returned_by_partner == 15_200).then_some(())
    });
    assert_eq!(site.inventory(None).unwrap().sections[1].tickets, 1_200);
}

fn a_room_is_not_sold_out_while_a_batch_is_to_come(local: &Local) {
    use pb::VisitorPhase::{Lobby, Shuffled, SoldOut};
    for (name, time, expected) in [
        ("Early", "from = 2077", Shuffled),
        ("Late", "until = 2020", SoldOut),
    ] {
        let the_rest = format!(
            "[[batch]]\nsections = ['VIP weekend', 'Terrace']\n{time}-01-01T10:00:00Z\n[groups]"
        );
        let changes = [
            ("Summer festival", name),
            ("open = true", "open = false"),
            ("from = 2083-01", &format!("{time}-01")),
            ("from = 2083-03", &format!("{time}-03")),
            ("[groups]", &the_rest),
        ];
        let site = Site::of(local, "festival", &changes);
        until("the room is armed before its opening", || {
            let times = json!({ "lobby_at": moment_in(Duration::ZERO), "opens_at": moment_in(Duration::from_millis(500)) });
            let times = serde_json::from_value(times).unwrap();
            local.api().arm_queue(site.event_id, &times).ok()
        });
        let join = pb::JoinRequest {
            event_id: site.event_id,
            visitor: "anna".into(),
            ..Default::default()
        };
        until("the visitor joins", || {
            rpc!(site, Admission.join, join.clone()).ok()
        });
        let ask = pb::StatusRequest {
            event_id: site.event_id,
            visitor: join.visitor,
        };
        let phase = until("the room is open", || {
            let told = rpc!(site, Admission.status, ask.clone()).ok()?;
            Some(told.place?.phase()).filter(|phase| *phase != Lobby)
        });
        let event = site.event();
        assert_eq!((phase, event.sold_out), (expected, expected == SoldOut));
        assert_eq!(event.seats.unwrap().free, 8_022);
    }
}

#[test]
#[ignore = "slow: runs a whole demo"]
fn the_demo_sells_a_season_out_while_its_deciding_leader_is_killed() {
    let demo = Command::new(ONSALE)
        .args(["demo", "--example", "season", "--seconds", "1"])
        .args(["--profile", "fast", "--json", "-"])
        .output()
        .expect("the program starts");
    let said = String::from_utf8_lossy(&demo.stderr);
    assert!(demo.status.success(), "{said}");
    let found: Value = serde_json::from_slice(&demo.stdout).expect("is JSON");
    let figures = ["seats_sold", "replicas", "kills", "partly_sold"].map(|name| &found[name]);
    assert_eq!(json!(figures), json!([642, 12, 1, 0]), "{said}");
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
        assert!(found[name].as_u64() > Some(0), "{said}");
    }
}
