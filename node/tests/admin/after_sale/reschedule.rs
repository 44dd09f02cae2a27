//! An event's time zone and sales window, and changes of its date or venue by each route.

use onsale_proto::channel::v1 as pb;
use serde_json::{Value, json};

use crate::admin::HALL;
use crate::admin::client::until;
use crate::admin::matrix::fixture::{PRICES, TestNode, best_hold, now_ms, rfc3339};
use crate::support::program::{as_operator, output_of};

/// Returns the date `days` from now.
fn day(days: u64) -> String {
    rfc3339(now_ms() + days * 86_400_000)[..10].to_owned()
}

fn change(node: &TestNode, event: u64, body: Value) -> Value {
    node.call_ok("PATCH", &format!("/v1/events/{event}"), &body.to_string())
}

fn get_event(node: &TestNode, event_id: u64) -> pb::Event {
    let response: pb::GetEventResponse = node.shop_rpc("get_event", pb::GetEventRequest { event_id }).unwrap();
    response.event.unwrap()
}

fn ctl(node: &TestNode, args: &str) -> String {
    let mut command = as_operator(&node.local, 0, &format!("ctl {args}"));
    output_of(command.current_dir(node.local.directory())).unwrap_or_else(|text| text)
}

#[test]
fn dates_and_venues_are_set_and_changed_by_each_route() {
    let node = TestNode::start();
    window_opens_and_closes(&node);
    price_list_keeps_the_written_start(&node);
    move_is_announced_once(&node);
    file_sets_and_moves_an_event(&node);
}

fn window_opens_and_closes(node: &TestNode) {
    let event = node.add_event("Opera");
    change(node, event, json!({ "sale_opens_at": day(9) }));
    assert!(ctl(node, &format!("events open {event}")).contains("opens by itself"));
    let await_phase =
        |phase| until("the phase follows the window", || (get_event(node, event).phase() == phase).then_some(()));
    let soon = || rfc3339(now_ms() + 500);
    change(node, event, json!({ "sale_opens_at": soon() }));
    await_phase(pb::EventPhase::Open);
    node.order(best_hold(event, 1));
    change(node, event, json!({ "sale_closes_at": soon() }));
    await_phase(pb::EventPhase::Closed);
    assert!(node.shop_send("place_hold", best_hold(event, 1)).is_err());
    assert!(ctl(node, &format!("events open {event}")).contains("--sale-closes-at"));
    let output = ctl(node, &format!("events show {event}"));
    assert_eq!(output.matches("sale closes at").count(), 1);
    node.post(&format!("/v1/events/{event}/close"), "");
}

/// An event adopts the time zone of its price list only if that matches the offset with which its start was written.
fn price_list_keeps_the_written_start(node: &TestNode) {
    for (offset, zone) in [("+09:00", "Asia/Tokyo"), ("+02:00", "+02:00"), ("Z", "UTC")] {
        let event = node.add_event("Opera");
        let start = format!("{}T19:30{offset}", day(9));
        change(node, event, json!({ "starts_at": start }));
        node.put(&format!("/v1/events/{event}/prices"), &format!("{PRICES}zone = 'Asia/Tokyo'"));
        assert_eq!(get_event(node, event).time_zone, zone);
    }
}

fn move_is_announced_once(node: &TestNode) {
    let (event, [old, new, last]) = (node.add_event("Opera"), [20, 30, 40].map(day));
    let path = |tail: &str| format!("/v1/events/{event}/{tail}");
    let policy = |day: &str| {
        format!(
            "time_zone = 'Asia/Tokyo'\n[[entry]]\nfrom = {day}T18:00:00+09:00 # Doors\nuntil = {day}T21:00:00+09:00"
        )
    };
    node.put_on_sale(event);
    node.put(&path("policy"), &policy(&old));
    let body = json!({ "starts_at": format!("{old} 19:00"), "venue": "Hall" });
    let first = change(node, event, body);
    assert_eq!(first["starts_at"], format!("{old}T10:00:00Z"));
    node.order(best_hold(event, 1));

    let past = format!("events change {event} --starts-at 2020-06-01T19:00");
    assert!(ctl(node, &past).contains("Check the year"));
    let start = json!(format!("{new}T19:00:00+09:00"));
    // Only a real change of date or venue offers refunds. A repeat, a respelling or a correction does not. The entry
    // times move with the date, and `answer_until` is the deadline for requesting a refund.
    for (body, refund_until) in [
        (json!({ "starts_at": start }), &start),
        (json!({ "starts_at": start }), &Value::Null),
        (json!({ "venue": "HALL", "address": "1 Ginza" }), &Value::Null),
        (json!({ "venue": "Great Hall", "correction": true }), &Value::Null),
        (json!({ "venue": "Arena" }), &start),
    ] {
        let changed = change(node, event, body.clone());
        assert_eq!(changed["refund_until"], *refund_until, "{body}");
        assert_eq!(node.get(&path("policy"))["source"], policy(&new));
        let returns = node.get(&path("returns"));
        assert_eq!(returns["answer_until"], format!("{new}T10:00:00Z"));
    }
    // The move to the Arena has cleared the previous venue's address.
    assert_eq!(get_event(node, event).address, "");

    // Postponing sets its own refund deadline. The sale now closes when entry ends on the new day, at 21:00 in Tokyo.
    let postpone = json!({ "starts_at": format!("{last} 19:00"), "answer_until": format!("{old} 09:00") });
    let postponed = node.post(&path("postpone"), &postpone.to_string());
    assert_eq!(postponed["answer_until"], format!("{old}T00:00:00Z"));
    let closes_at = rfc3339(get_event(node, event).sale_closes_at_ms);
    assert_eq!(closes_at, format!("{last}T12:00:00Z"));
}

fn file_sets_and_moves_an_event(node: &TestNode) {
    let [old, new] = [20, 30].map(day);
    let write = |name: &str, text: &str| std::fs::write(node.local.directory().join(name), text).unwrap();
    write("plan.json", HALL);
    write("prices.toml", PRICES);
    // Applies an event file that starts on `day`, with a policy whose entry ends on the day `entry`.
    let apply = |head: &str, day: &str, entry: &str| {
        write("policy.toml", &format!("entry.until = {entry}T21:00:00+05:30"));
        write(
            "event.toml",
            &format!(
                "{head}\nname = 'Lulu'\nplan = 'plan.json'\ndedupe = true\nprices = 'prices.toml'\npolicy = 'policy.toml'\n\
             time_zone = 'asia/kolkata'\naddress = '1 Park Street'\nstarts_at = {day}T19:00:00\nends_at = '{day} 22:00'\n\
             sale_opens_at = 2020-01-01\nlisting = {{ kind = 'Opera', texts.ZH.title = '露露' }}"
            ),
        );
        ctl(node, "events apply event.toml --yes")
    };
    let created = apply("", &old, &old);
    assert!(created.contains(&format!("{old} 19:00 +05:30")), "{created}");
    let event: u64 = created.lines().find_map(|line| line.strip_prefix("event ")?.parse().ok()).expect(&created);
    node.order(best_hold(event, 1));
    for (day, entry, expected) in [
        (&old, &old, "nothing to apply"),
        (&new, &old, "still those of the old date"),
        (&new, &new, "notifies the buyers"),
        (&new, &old, "would refuse tickets that were sold"),
        (&new, &new, "nothing to apply"),
    ] {
        let output = apply(&format!("event = {event}"), day, entry);
        assert!(output.contains(expected), "{output}");
    }
    node.order(best_hold(event, 1));
    // After a short delay, the unchanged file would end entry early, unless it says that this is meant.
    change(node, event, json!({ "starts_at": format!("{new} 20:30") }));
    let set = |head: &str| {
        write("policy.toml", &format!("{head}\nentry.until = {new}T21:00:00+05:30"));
        ctl(node, &format!("policy set {event} policy.toml"))
    };
    let key = format!("entry_times_for = {new}T15:00:00Z");
    for head in ["", &format!("entry_times_for = {new}T19:00:00+05:30")] {
        let refusal = set(head);
        assert!(refusal.contains(&key), "{refusal}");
    }
    let chosen = set(&key);
    assert!(!chosen.contains("would refuse"), "{chosen}");
    apply(&format!("event = {event}"), &new, &new);
    ctl(node, &format!("events listing {event} --city Kolkata"));
    let details = get_event(node, event);
    let listing = details.listing.unwrap();
    assert_eq!(details.time_zone, "Asia/Kolkata");
    assert_eq!(details.address, "1 Park Street");
    assert_eq!([listing.kind, listing.city], ["opera", "Kolkata"]);
    assert_eq!(rfc3339(details.ends_at_ms as u64), format!("{new}T16:30:00Z"));
}
