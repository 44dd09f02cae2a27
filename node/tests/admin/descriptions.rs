//! Every surface shows the same start for every kind of product, before and after each kind of change, on both nights
//! when the clocks change. `listed!` and the exhaustive matches make a new kind, surface or change bring its row.

use bytes::Bytes;
use onsale_api::time_zone::Zone;
use onsale_api::timestamp;
use onsale_core::product::ProductKind;
use onsale_proto::channel::v1 as pb;
use serde_json::{Value, json};

use super::client::until;
use super::donations::add_fund;
use super::gift_cards::add_seller;
use super::goods::add_stall;
use super::matrix::fixture::{TestNode, best_hold, id, id_text};
use super::members::{TERMS, add_undated, join};
use super::revision::sketch;

/// Returns an array of an enum's variants, and does not compile if one is missing.
macro_rules! listed {
    ($type:ident: $( $variant:ident )+) => {{
        const _: fn($type) = |value| match value {
            $( $type::$variant => {} )+
        };
        [$( $type::$variant ),+]
    }};
}

#[derive(Clone, Copy, Debug)]
enum Surface {
    /// The source of the shop's pages, its calendar file and the wallet passes.
    PartnerTicket,
    CounterTicket,
    Receipt,
    Email,
    Calendar,
}

#[derive(Clone, Copy, Debug)]
enum Change {
    OwnTimes,
    Name,
    Postponement,
}

/// The days before and after a night on which the clocks change in Berlin, and the same days a week later.
#[derive(Clone, Copy, Debug)]
struct Night {
    days: [&'static str; 2],
    week_later: [&'static str; 2],
}

const SPRING: Night = Night { days: ["2083-03-27", "2083-03-28"], week_later: ["2083-04-03", "2083-04-04"] };
const AUTUMN: Night = Night { days: ["2083-10-30", "2083-10-31"], week_later: ["2083-11-06", "2083-11-07"] };

/// A time on Berlin's clocks, on the first (0) or the second (1) day of a `Night`.
#[derive(Clone, Copy)]
struct Clock(usize, &'static str);

/// An order, of which the last ticket is observed.
struct Row {
    event_id: u64,
    order_id: Bytes,
    /// The ID of the ticket's product.
    product: u16,
    /// The event's own start. `None` for time slots, which a postponement leaves where they are.
    event_starts: Option<Clock>,
    starts: Clock,
    /// An edit of the products that changes the ticket's own times, and its start afterwards.
    own_times: Option<(Value, Clock)>,
}

fn berlin() -> Zone {
    Zone::find("Europe/Berlin").unwrap()
}

impl Clock {
    fn text(self, days: [&str; 2]) -> String {
        format!("{}T{}", days[self.0], self.1)
    }

    fn ms(self, days: [&str; 2]) -> i64 {
        berlin().parse_time(&self.text(days)).unwrap()
    }
}

fn create(node: &TestNode, name: &str, starts_at: Option<i64>, mut edits: Value) -> u64 {
    (edits["currency"], edits["types"]) = (json!("EUR"), json!([{ "id": "adult" }]));
    let starts_at = starts_at.map(timestamp::format);
    let event = json!({ "name": name, "time_zone": "Europe/Berlin", "test_mode": true, "starts_at": starts_at });
    let body = json!({ "event": event, "edits": edits });
    node.post("/v1/events-from-products", &body.to_string())["event_id"].as_u64().unwrap()
}

fn standing(event_id: u64, sections: &[u32]) -> pb::PlaceHoldRequest {
    let line = |&section: &u32| pb::HoldLine {
        line: Some(pb::hold_line::Line::GeneralAdmission(pb::GeneralAdmission { section, quantity: 1 })),
        tickets: Vec::new(),
    };
    pb::PlaceHoldRequest { lines: sections.iter().map(line).collect(), ..best_hold(event_id, 1) }
}

/// Opens the event, and buys the places under an email address.
fn buy(node: &TestNode, hold: pb::PlaceHoldRequest) -> Bytes {
    let event_id = hold.event_id;
    node.admit_all(event_id);
    node.post(&format!("/v1/events/{event_id}/open"), "");
    let offer = pb::GetOfferRequest { event_id, ..Default::default() };
    until("the partner may sell", || node.shop_send("get_offer", offer.clone()).ok());
    let order_id = node.order(hold);
    let contact = pb::Contact { name: "Ada".into(), mail: "ada@buyer.example".into(), ..Default::default() };
    let request = pb::DescribeOrderRequest {
        event_id,
        idempotency_key: id(),
        order_id: order_id.clone(),
        contact: Some(contact),
        ..Default::default()
    };
    node.shop_send("describe_order", request).unwrap();
    order_id
}

fn seated(node: &TestNode, name: &str, Night { days, .. }: Night, policy: &str) -> Row {
    let starts = Clock(1, "10:00");
    let starts_at = timestamp::format(starts.ms(days));
    let query = format!("name={name}&test_mode=true&time_zone=Europe/Berlin&starts_at={starts_at}");
    let plan = sketch(&["name = 'Stalls'; rows = 2; seats = 2"]);
    let event_id = node.post(&format!("/v1/events?{query}"), &plan.to_string())["event_id"].as_u64().unwrap();
    let path = format!("/v1/events/{event_id}");
    node.put(&format!("{path}/prices"), "currency = 'EUR'\ntype.id = 'adult'\nprices = { Stalls = 20 }");
    node.put(&format!("{path}/policy"), policy);
    let order_id = buy(node, best_hold(event_id, 2));
    Row { event_id, order_id, product: 0, event_starts: Some(starts), starts, own_times: None }
}

/// Buys the `sections` of a festival that has two days, a pass and a workshop. `edit` changes its times.
fn festival(
    node: &TestNode,
    name: &str,
    days: [&str; 2],
    sections: &[u32],
    starts: Clock,
    edit: (Value, Clock),
) -> Row {
    let prices = json!({ "adult": "10" });
    let day = |name: &str, kind: &str, from: Clock, until: Clock| {
        let [from, until] = [from, until].map(|it| it.text(days));
        json!({ "name": name, "kind": kind, "capacity": 5, "prices": prices, "from": from, "until": until })
    };
    let products = json!([
        day("Saturday", "admission", Clock(0, "12:00"), Clock(0, "23:00")),
        day("Sunday", "admission", Clock(1, "10:00"), Clock(1, "18:00")),
        { "name": "Weekend", "kind": "pass", "capacity": 5, "prices": prices, "includes": ["Saturday", "Sunday"] },
        day("Workshop", "add_on", Clock(1, "14:00"), Clock(1, "16:00")),
    ]);
    let event_id = create(node, name, None, json!({ "products": products }));
    Row {
        event_id,
        order_id: buy(node, standing(event_id, sections)),
        product: *sections.last().unwrap() as u16,
        event_starts: Some(Clock(0, "12:00")),
        starts,
        own_times: Some((json!({ "products": [edit.0] }), edit.1)),
    }
}

fn museum(node: &TestNode, name: &str, days: [&str; 2]) -> Row {
    let weekly = json!([{ "weekdays": [6, 7], "first": "10:00", "last": "10:00" }]);
    let hours = json!({ "from": days[0], "until": days[1], "every_minutes": 60, "weekly": weekly });
    let products = json!([{ "name": "Entry", "capacity": 5, "prices": { "adult": "10" }, "hours": hours }]);
    let (event_id, starts) = (create(node, name, None, json!({ "products": products })), Clock(1, "10:00"));
    let shorter = json!({ "products": [{ "id": 0, "hours": { "valid_minutes": 25 } }] });
    let order_id = buy(node, standing(event_id, &[1]));
    Row { event_id, order_id, product: 0, event_starts: None, starts, own_times: Some((shorter, starts)) }
}

fn ferry(node: &TestNode, name: &str, days: [&str; 2]) -> Row {
    let line = |at_visby: &str, deck: Value| {
        let (stops, fares) = (["Kiel", "Visby", "Turku"], json!([["10", "20"], ["12.50"]]));
        json!({ "line": { "stops": stops, "times": ["22:00", at_visby, "09:00"], "fares": fares, "vehicles": [deck] } })
    };
    let departs = Clock(0, "22:00");
    let event_id = create(node, name, Some(departs.ms(days)), line("05:00", json!({ "name": "Deck", "capacity": 8 })));
    let trip = Some(pb::Trip { from_stop: "Visby".into(), to_stop: "Turku".into() });
    Row {
        event_id,
        order_id: buy(node, pb::PlaceHoldRequest { trip, ..standing(event_id, &[1]) }),
        product: 0,
        event_starts: Some(departs),
        starts: Clock(1, "05:00"),
        own_times: Some((line("04:30", json!({ "id": 0, "name": "Deck", "capacity": 8 })), Clock(1, "04:30"))),
    }
}

/// Checks that a card is not taken for an appointment, and that the counter agrees on the start of its period.
fn check_card(node: &TestNode, event_id: u64, has_period: bool) {
    let order = format!("/v1/events/{event_id}/orders/{}", join(node, event_id).0);
    let printed = node.get(&format!("{order}/tickets"))["tickets"][0]["starts_at"].take();
    assert_eq!(printed, node.get(&format!("{order}/receipt"))["lines"][0]["starts_at"]);
    assert_eq!(printed.is_string(), has_period);
    let calendar = node.call("GET", &format!("{}?attachment=event.ics", newest_email(node, event_id, 1)), "");
    assert!(!calendar.text().contains("DTSTART"), "{}", calendar.text());
}

/// Checks that no surface takes a donation or goods for a ticket or an appointment.
fn check_extra(node: &TestNode, event_id: u64, line: Value) {
    let path = format!("/v1/events/{event_id}");
    let lines = json!({ "lines": [line] });
    let hold = node.post(&format!("{path}/counter/holds"), &lines.to_string());
    let sale = json!({ "hold_id": hold["hold_id"], "payment_reference": "cash", "email": "ada@buyer.example" });
    let sold = node.post(&format!("{path}/counter/orders"), &sale.to_string());
    let order = format!("{path}/orders/{}", sold["order_id"].as_str().unwrap());
    assert_eq!(node.get(&format!("{order}/tickets"))["tickets"], json!([]));
    assert!(node.get(&format!("{order}/receipt"))["lines"][0]["starts_at"].is_null());
    let calendar = node.call("GET", &format!("{}?attachment=event.ics", newest_email(node, event_id, 1)), "");
    assert!(!calendar.text().contains("DTSTART"), "{}", calendar.text());
}

/// Waits for an event's `count`th email, and returns the path of its preview.
fn newest_email(node: &TestNode, event_id: u64, count: usize) -> String {
    let path = format!("/v1/events/{event_id}/emails");
    let sequence = until("the buyer is notified", || {
        let list = node.get(&path);
        let emails = list["emails"].as_array().filter(|it| it.len() >= count)?;
        emails.iter().filter_map(|it| it["sequence"].as_u64()).max()
    });
    format!("{path}/{sequence}")
}

/// Checks that every surface shows the start, after `changes` changes, each of which sent one email.
fn check_surfaces(node: &TestNode, row: &Row, starts_ms: i64, changes: usize, case: &str) {
    let path = format!("/v1/events/{}", row.event_id);
    let (order, email) =
        (format!("{path}/orders/{}", id_text(&row.order_id)), newest_email(node, row.event_id, changes + 1));
    let event_ms = node.get(&path)["starts_at"].as_str().and_then(timestamp::parse);
    let start_of = |item: &Value| item["starts_at"].as_str().and_then(timestamp::parse).or(event_ms);
    let last = |list: &Value| list.as_array().and_then(|it| it.last()).and_then(start_of);
    for surface in listed!(Surface: PartnerTicket CounterTicket Receipt Email Calendar) {
        let case = format!("{case}, {surface:?}");
        match surface {
            Surface::PartnerTicket => {
                let order_id = row.order_id.clone();
                let request = pb::GetTicketsRequest { event_id: row.event_id, order_id, ..Default::default() };
                let response: pb::GetTicketsResponse = node.shop_rpc("get_tickets", request).unwrap();
                let own_ms = response.tickets.last().unwrap().starts_ms.filter(|at_ms| *at_ms > 0);
                assert_eq!(own_ms.map(|at_ms| at_ms as i64).or(event_ms), Some(starts_ms), "{case}");
            }
            Surface::CounterTicket => {
                assert_eq!(last(&node.get(&format!("{order}/tickets"))["tickets"]), Some(starts_ms), "{case}");
            }
            Surface::Receipt => {
                assert_eq!(last(&node.get(&format!("{order}/receipt"))["lines"]), Some(starts_ms), "{case}");
            }
            Surface::Email => {
                let text = node.call("GET", &email, "").text();
                let date = berlin().civil(starts_ms).strftime("%-d %B %Y at %H:%M").to_string();
                assert!(text.contains(&date), "{case}: {date} is not in {text}");
            }
            Surface::Calendar => {
                let file = node.call("GET", &format!("{email}?attachment=event.ics"), "").text();
                let start = Zone::default().civil(starts_ms).strftime("DTSTART:%Y%m%dT%H%M%SZ").to_string();
                assert!(file.contains(&start) && file.contains(&format!("SEQUENCE:{changes}\r")), "{case}: {file}");
            }
        }
    }
}

fn check_changes(node: &TestNode, row: &Row, night: Night, name: &str) {
    let path = format!("/v1/events/{}", row.event_id);
    let (mut starts, mut days, mut changes) = (row.starts, night.days, 0);
    check_surfaces(node, row, starts.ms(days), changes, name);
    for change in listed!(Change: OwnTimes Name Postponement) {
        match change {
            Change::OwnTimes => {
                let Some((edit, new_start)) = &row.own_times else { continue };
                node.post(&format!("{path}/products"), &edit.to_string());
                starts = *new_start;
            }
            Change::Name => {
                let edit = json!({ "products": [{ "id": row.product, "name": "Renamed" }] });
                node.post(&format!("{path}/products"), &edit.to_string());
            }
            Change::Postponement => {
                let Some(event_starts) = row.event_starts else { continue };
                days = night.week_later;
                let starts_at = timestamp::format(event_starts.ms(days));
                node.call_ok("PATCH", &path, &json!({ "starts_at": starts_at }).to_string());
            }
        }
        changes += 1;
        check_surfaces(node, row, starts.ms(days), changes, &format!("{name}, after {change:?}"));
    }
}

fn check_night(night: Night) {
    let (node, days) = (&TestNode::start(), night.days);
    let from = |id: u16, clock: Clock| (json!({ "id": id, "from": clock.text(days) }), clock);
    let kinds =
        listed!(ProductKind: Seats Admission TimedEntry Pass AddOn Tables Trip Membership GiftCard Donation Goods);
    for kind in kinds {
        let name = &format!("{kind:?}");
        let row = match kind {
            ProductKind::Seats => seated(node, name, night, "[returns]"),
            ProductKind::Tables => seated(node, name, night, "tables = ['Stalls']"),
            ProductKind::Admission => festival(node, name, days, &[1], Clock(1, "10:00"), from(1, Clock(1, "11:00"))),
            ProductKind::AddOn => festival(node, name, days, &[1, 3], Clock(1, "14:00"), from(3, Clock(1, "15:00"))),
            // A pass starts with the event, and its entry follows that of its days.
            ProductKind::Pass => {
                let (starts, (later_sunday, _)) = (Clock(0, "12:00"), from(1, Clock(1, "11:00")));
                festival(node, name, days, &[2], starts, (later_sunday, starts))
            }
            ProductKind::TimedEntry => museum(node, name, days),
            ProductKind::Trip => ferry(node, name, days),
            ProductKind::Membership => {
                check_card(node, add_undated(node, "membership-plan", TERMS), true);
                continue;
            }
            ProductKind::GiftCard => {
                check_card(node, add_seller(node), false);
                continue;
            }
            ProductKind::Donation => {
                check_extra(node, add_fund(node), json!({ "section": 0, "quantity": 1, "amount": 500 }));
                continue;
            }
            ProductKind::Goods => {
                check_extra(node, add_stall(node), json!({ "section": 0, "quantity": 1 }));
                continue;
            }
        };
        check_changes(node, &row, night, name);
    }
}

#[test]
fn surfaces_agree_when_summer_time_begins() {
    check_night(SPRING);
}

#[test]
fn surfaces_agree_when_summer_time_ends() {
    check_night(AUTUMN);
}

#[test]
fn holder_of_a_reservation_is_notified_of_a_cancelled_section() {
    let node = &TestNode::start();
    let product = |name: &str| json!({ "name": name, "capacity": 5, "prices": { "adult": "10" } });
    let products = json!({ "products": [product("Floor"), product("Gallery")] });
    let event_id = create(node, "Fair", Some(Clock(0, "12:00").ms(SPRING.days)), products);
    let path = format!("/v1/events/{event_id}");
    node.post(&format!("{path}/open"), "");
    let hold = node.post(&format!("{path}/counter/holds"), r#"{"lines": [{"section": 1, "quantity": 1}]}"#);
    let reservation = format!("{path}/holds/{}/reservation", hold["hold_id"].as_str().unwrap());
    let reply = node.call("PUT", &reservation, r#"{"name": "Ada", "email": "ada@buyer.example"}"#);
    assert!(reply.status < 300, "{}", reply.text());
    node.post(&format!("{path}/sections/status"), r#"{"status": "cancelled", "sections": [1]}"#);
    let text = node.call("GET", &newest_email(node, event_id, 1), "").text();
    assert!(text.contains("Your whole reservation has ended"), "{text}");
}
