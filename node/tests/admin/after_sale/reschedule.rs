//! An event's time zone and sales window, and changes of its date or venue by each route.

use proto::channel::v1 as pb;
use serde_json::{Value, json};

use crate::admin::HALL;
use crate::admin::ask::until;
use crate::admin::matrix::house::{House, PRICES, best, moment, now_ms};
use crate::support::program::{as_operator, output_of};

/// Returns the date that is so many days ahead.
fn day(days: u64) -> String {
    moment(now_ms() + days * 86_400_000)[..10].to_owned()
}

fn change(house: &House, event: u64, body: Value) -> Value {
    house.done("PATCH", &format!("/v1/events/{event}"), &body.to_string())
}

fn shown(house: &House, event_id: u64) -> pb::Event {
    let answer: pb::GetEventResponse = house
        .ask_as_shop("get_event", pb::GetEventRequest { event_id })
        .unwrap();
    answer.event.unwrap()
}

fn ctl(house: &House, words: &str) -> String {
    let mut command = as_operator(&house.local, 0, &format!("ctl {words}"));
    output_of(command.current_dir(house.local.folder())).unwrap_or_else(|text| text)
}

#[test]
fn dates_and_venues_are_set_and_changed_by_each_route() {
    let house = House::start();
    window_opens_and_closes(&house);
    price_list_keeps_the_written_start(&house);
    move_is_announced_once(&house);
    file_sets_and_moves_an_event(&house);
}

fn window_opens_and_closes(house: &House) {
    let event = house.event("Opera");
    change(house, event, json!({ "sale_opens_at": day(9) }));
    assert!(ctl(house, &format!("events open {event}")).contains("opens by itself"));
    let reaches = |phase| {
        until("the phase follows the window", || {
            (shown(house, event).phase() == phase).then_some(())
        })
    };
    change(
        house,
        event,
        json!({ "sale_opens_at": moment(now_ms() + 500) }),
    );
    reaches(pb::EventPhase::Open);
    house.order(best(event, 1));
    change(
        house,
        event,
        json!({ "sale_closes_at": moment(now_ms() + 500) }),
    );
    reaches(pb::EventPhase::Closed);
    assert!(house.as_shop("place_hold", best(event, 1)).is_err());
    assert!(ctl(house, &format!("events open {event}")).contains("--sale-closes-at"));
    assert_eq!(
        ctl(house, &format!("events show {event}"))
            .matches("sale closes at")
            .count(),
        1
    );
    house.done("POST", &format!("/v1/events/{event}/close"), "");
}

fn price_list_keeps_the_written_start(house: &House) {
    for (offset, zone) in [("+09:00", "Asia/Tokyo"), ("+02:00", "+02:00"), ("Z", "UTC")] {
        let event = house.event("Opera");
        change(
            house,
            event,
            json!({ "starts_at": format!("{}T19:30{offset}", day(9)) }),
        );
        house.done(
            "PUT",
            &format!("/v1/events/{event}/prices"),
            &format!("{PRICES}zone = 'Asia/Tokyo'"),
        );
        assert_eq!(shown(house, event).time_zone, zone);
    }
}

fn move_is_announced_once(house: &House) {
    let (event, [old, new, last]) = (house.event("Opera"), [20, 30, 40].map(day));
    let path = |tail: &str| format!("/v1/events/{event}/{tail}");
    let policy = |day: &str| {
        format!(
            "time_zone = 'Asia/Tokyo'\n[[entry]]\nfrom = {day}T18:00:00+09:00 # Doors\nuntil = {day}T21:00:00+09:00"
        )
    };
    house.put_on_sale(event);
    house.done("PUT", &path("policy"), &policy(&old));
    let first = change(
        house,
        event,
        json!({ "starts_at": format!("{old} 19:00"), "venue": "Hall" }),
    );
    assert_eq!(first["starts_at"], format!("{old}T10:00:00Z"));
    house.order(best(event, 1));

    assert!(
        ctl(
            house,
            &format!("events change {event} --starts-at 2020-06-01T19:00")
        )
        .contains("Check the year")
    );
    let start = json!(format!("{new}T19:00:00+09:00"));
    for (body, refund_until) in [
        (json!({ "starts_at": start }), &start),
        (json!({ "starts_at": start }), &Value::Null),
        (
            json!({ "venue": "HALL", "address": "1 Ginza" }),
            &Value::Null,
        ),
        (
            json!({ "venue": "Great Hall", "correction": true }),
            &Value::Null,
        ),
        (json!({ "venue": "Arena" }), &start),
    ] {
        assert_eq!(
            change(house, event, body.clone())["refund_until"],
            *refund_until,
            "{body}"
        );
        assert_eq!(
            house.done("GET", &path("policy"), "")["source"],
            policy(&new)
        );
        assert_eq!(
            house.done("GET", &path("returns"), "")["answer_until"],
            format!("{new}T10:00:00Z")
        );
    }
    assert_eq!(shown(house, event).address, "");
    let postpone =
        json!({ "starts_at": format!("{last} 19:00"), "answer_until": format!("{old} 09:00") });
    assert_eq!(
        house.done("POST", &path("postpone"), &postpone.to_string())["answer_until"],
        format!("{old}T00:00:00Z")
    );
    assert_eq!(
        moment(shown(house, event).sale_closes_at_ms),
        format!("{last}T12:00:00Z")
    );
}

fn file_sets_and_moves_an_event(house: &House) {
    let [old, new] = [20, 30].map(day);
    let write =
        |name: &str, text: &str| std::fs::write(house.local.folder().join(name), text).unwrap();
    write("plan.json", HALL);
    write("prices.toml", PRICES);
    let apply = |head: &str, day: &str, entry: &str| {
        write(
            "policy.toml",
            &format!("entry.until = {entry}T21:00:00+05:30"),
        );
        write(
            "event.toml",
            &format!(
                "{head}\nname = 'Lulu'\nplan = 'plan.json'\ndedupe = true\nprices = 'prices.toml'\npolicy = 'policy.toml'\n\
             time_zone = 'asia/kolkata'\naddress = '1 Park Street'\nstarts_at = {day}T19:00:00\nends_at = '{day} 22:00'\n\
             sale_opens_at = 2020-01-01\nlisting = {{ kind = 'Opera', texts.ZH.title = '露露' }}"
            ),
        );
        ctl(house, "events apply event.toml --yes")
    };
    let created = apply("", &old, &old);
    assert!(
        created.contains(&format!("{old} 19:00 +05:30")),
        "{created}"
    );
    let event: u64 = created
        .lines()
        .find_map(|line| line.strip_prefix("event ")?.parse().ok())
        .expect(&created);
    house.order(best(event, 1));
    for (day, entry, words) in [
        (&old, &old, "nothing to apply"),
        (&new, &old, "still those of the old date"),
        (&new, &new, "notifies the buyers"),
        (&new, &new, "nothing to apply"),
    ] {
        let output = apply(&format!("event = {event}"), day, entry);
        assert!(output.contains(words), "{output}");
    }
    ctl(house, &format!("events listing {event} --city Kolkata"));
    let shown = shown(house, event);
    let listing = shown.listing.unwrap();
    assert_eq!(
        [shown.time_zone, shown.address, listing.kind, listing.city],
        ["Asia/Kolkata", "1 Park Street", "opera", "Kolkata"]
    );
    assert_eq!(moment(shown.ends_at_ms as u64), format!("{new}T16:30:00Z"));
}
