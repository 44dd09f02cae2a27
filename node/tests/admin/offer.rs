//! The *offer*, which is the data that a shop reads before placing a hold: all-in prices (including fees), its
//! channel's availability, pictures and related events.

use onsale_proto::channel::v1 as pb;
use serde_json::json;

use crate::admin::client::until;
use crate::admin::matrix::fixture::{CIRCUS, OPERA, ROOM, TestNode, best_hold, id};
use crate::admin::profile::upload;

const PRICES: &str = r#"currency = "EUR"
type = [{ id = "adult" }, { id = "press", codes = ["SECRET"] }]
prices = { Front = 100, Middle = 100, Back = 100 }
fee = [{ name = "Service", amount = 15, per = "ticket" }, { name = "Order", amount = 5, per = "order" }]
rule = [
  { id = "first-two", kind = "first", until_sold = 2, price = 40 },
  { id = "friends", kind = "amount", off = 10, codes = ["FRIENDS"] },
]
"#;

#[test]
fn offers_describe_what_a_shop_can_sell() {
    let node = TestNode::start_with(|config| config.sale.archive_after_s = 1);
    all_in_prices_equal_the_total_of_a_hold(&node);
    seats_of_another_channel_are_sold_out(&node);
    listings_carry_pictures_names_and_facets(&node);
    events_are_found_by_what_their_buyers_also_bought(&node);
    lowest_price_excludes_concessions_and_accessible_seats(&node);
    reminders_need_no_policy(&node);
    archived_offers_are_complete_unless_skipped(&node);
}

fn on_sale(node: &TestNode) -> u64 {
    let event = node.add_event(OPERA);
    node.put_on_sale(event);
    event
}

fn get_offer(node: &TestNode, event_id: u64, etag: &str) -> pb::GetOfferResponse {
    let request = pb::GetOfferRequest { event_id, if_none_match: etag.to_owned(), ..Default::default() };
    node.shop_rpc("get_offer", request).unwrap()
}

fn search(node: &TestNode, request: pb::SearchEventsRequest) -> pb::SearchEventsResponse {
    node.shop_rpc("search_events", request).unwrap()
}

fn all_in_prices_equal_the_total_of_a_hold(node: &TestNode) {
    let event_id = on_sale(node);
    node.put(&format!("/v1/events/{event_id}/prices"), PRICES);
    let mut etag = String::new();
    // The first two tickets cost 40 plus 20 in fees, and later ones 100 plus 20. Each iteration holds one. `tier` is
    // the number of tickets left at this price, and the total after those. The API's amounts are in cents.
    for (total, tier) in [(6_000, Some((2, 12_000))), (6_000, Some((1, 12_000))), (12_000, None)] {
        let response = get_offer(node, event_id, &etag);
        // Ticket types and discounts that need a code must stay hidden.
        let text = format!("{response:?}").to_lowercase();
        for hidden in ["friends", "secret", "press"] {
            assert!(!text.contains(hidden), "{text}");
        }
        etag = response.etag;
        assert_eq!(get_offer(node, event_id, &etag).offer, None);

        let (event, offer) = (response.event.unwrap(), response.offer.unwrap());
        let price = &offer.categories[0].prices[0];
        assert_eq!(offer.categories[0].name, "Front");
        assert!(offer.takes_codes);
        assert_eq!(price.total, total);
        assert_eq!((price.fees, price.order_fees), (2_000, 500));
        let actual = price.tier.as_ref().map(|it| (it.tickets, it.next_total));
        assert_eq!(actual, tier);
        let range = event.prices.unwrap();
        assert_eq!((range.least, range.all_in_least), (10_000, total));
        let list: pb::GetPriceListResponse =
            node.shop_rpc("get_price_list", pb::GetPriceListRequest { event_id }).unwrap();
        let all_in = list.categories[0].prices.iter().map(|price| price.all_in);
        // The press ticket needs a code, so it has no public all-in price.
        assert!(all_in.eq([Some(total), None]));
        let hold = pb::PlaceHoldRequest { tell_price: true, ..best_hold(event_id, 1) };
        assert_eq!(node.hold(hold).price.unwrap().total, total);
    }
    for (max, count) in [(10_000, 0), (12_000, 1)] {
        let request = pb::SearchEventsRequest {
            event_ids: vec![event_id],
            currency: "EUR".into(),
            price_most: Some(max),
            ..Default::default()
        };
        assert_eq!(search(node, request).total, count);
    }
}

fn seats_of_another_channel_are_sold_out(node: &TestNode) {
    let event_id = on_sale(node);
    // A floor reserves a minimum for a channel. Reserve all but two seats for another one.
    let floor = get_offer(node, event_id, "").offer.unwrap().tickets - 2;
    let rules = json!({ "channels": [{ "channel": 7, "floor": floor }] });
    node.put(&format!("/v1/events/{event_id}/rules"), &rules.to_string());
    let offer = get_offer(node, event_id, "").offer.unwrap();
    assert_eq!((offer.tickets, offer.categories[0].tickets), (2, 2));

    node.order(best_hold(event_id, 2));
    let response: pb::GetEventResponse = node.shop_rpc("get_event", pb::GetEventRequest { event_id }).unwrap();
    let event = response.event.unwrap();
    assert_eq!((event.sold_out, event.tickets_available), (true, 0));
    assert_eq!(event.seats.unwrap().free, floor);
    let for_staff = node.get("/v1/catalogue");
    let events = for_staff["events"].as_array().unwrap();
    assert!(events.iter().all(|event| event["sold_out"] == false));
}

fn listings_carry_pictures_names_and_facets(node: &TestNode) {
    let (picture, key) = (upload(node), node.local.operator_key());
    let listing = json!({
        "kind": "opera",
        "city": "Köln",
        "texts": { "zh": { "names": { "Köln": "科隆" } } },
        "media": [{ "upload": picture }],
        "draft": false,
    });
    // The picture belongs to `OPERA`. Others cannot use it, and it cannot be deleted while it is in use.
    for (organiser, status) in [(OPERA, 200), (OPERA, 200), (CIRCUS, 400)] {
        let path = format!("/v1/events/{}/listing", node.add_event(organiser));
        let response = node.call_as(key, "PUT", &path, &listing.to_string());
        assert_eq!(response.status, status);
    }
    let deleted = node.call_as(key, "DELETE", &format!("/v1/uploads/{picture}"), "");
    assert_eq!(deleted.problem_reason(), "CONFLICT");
    let request = pb::SearchEventsRequest { place: "科隆".into(), with_facets: true, ..Default::default() };
    let found = search(node, request);
    let media = &found.events[0].listing.as_ref().unwrap().media;
    assert_eq!(media[0].upload_id, picture);
    assert_eq!(found.kinds[0].value, "opera");
    assert_eq!(found.kinds[0].events, 2);
    assert_eq!(found.cities[0].names[0].name, "科隆");
}

fn events_are_found_by_what_their_buyers_also_bought(node: &TestNode) {
    let [first, second, unrelated] = [(); 3].map(|()| on_sale(node));
    for _ in 0..5 {
        let buyer = id();
        for event in [first, second] {
            node.order(pb::PlaceHoldRequest { buyer: buyer.clone(), ..best_hold(event, 1) });
        }
        node.order(best_hold(unrelated, 1));
    }
    until("the node has learned from the orders", || {
        let request = pb::SearchEventsRequest { bought_with_event_id: first, ..Default::default() };
        let found = search(node, request).events.into_iter();
        found.map(|event| event.event_id).eq([second]).then_some(())
    });
}

fn lowest_price_excludes_concessions_and_accessible_seats(node: &TestNode) {
    let plan = include_str!("../../../config/plans/theatre.json");
    let event_id = node.post("/v1/events?name=Tosca", plan)["event_id"].as_u64().unwrap();
    let prices = r#"currency = "EUR"
type = [{ id = "adult" }, { id = "child" }]
prices = { "Stalls front" = 30, Stalls = { adult = 20, child = 5 }, Boxes = 30, Balcony = 30 }"#;
    node.put(&format!("/v1/events/{event_id}/prices"), prices);
    node.post(&format!("/v1/events/{event_id}/open"), "");
    // Hold the cheapest category's ordinary seats until only accessible ones are left. The lowest price then rises.
    loop {
        let response = get_offer(node, event_id, "");
        let least = response.event.unwrap().prices.unwrap().all_in_least;
        let stalls = &response.offer.unwrap().categories[1];
        let ordinary = stalls.tickets - stalls.accessible_tickets;
        assert!(stalls.accessible_tickets > 0);
        assert_eq!(least, if ordinary > 0 { 2_000 } else { 3_000 });
        if ordinary == 0 {
            break;
        }
        let mut hold = best_hold(event_id, 1);
        hold.lines[0].line = Some(pb::hold_line::Line::BestAvailable(pb::BestAvailable {
            quantity: ordinary.min(8),
            category: Some(1),
            allow_split: true,
            ..Default::default()
        }));
        node.hold(hold);
    }
}

fn reminders_need_no_policy(node: &TestNode) {
    let event_id = node.add_event(OPERA);
    let reminders_and_email = || {
        let response = get_offer(node, event_id, "");
        (response.event.unwrap().takes_reminders, response.offer.unwrap().sends_email)
    };
    assert_eq!(reminders_and_email(), (false, true));
    node.post(&format!("/v1/events/{event_id}/queue"), ROOM);
    assert_eq!(reminders_and_email(), (true, true));
    node.put(&format!("/v1/events/{event_id}/policy"), "notifications = []");
    assert_eq!(reminders_and_email(), (false, false));
}

fn archived_offers_are_complete_unless_skipped(node: &TestNode) {
    let event_id = on_sale(node);
    node.post(&format!("/v1/events/{event_id}/close"), "");
    let before = get_offer(node, event_id, "");
    let brief = until("the event is archived", || {
        // `onsale_sale_resting` counts the archived events.
        let metrics = onsale_tools::local::api::metrics(&node.local.nodes()[0].http_address).ok()?;
        metrics.lines().find(|line| *line == "onsale_sale_resting 1")?;
        let request = pb::GetOfferRequest { event_id, skip_archive: true, ..Default::default() };
        let brief: pb::GetOfferResponse = node.shop_rpc("get_offer", request).unwrap();
        brief.offer.as_ref()?.categories.is_empty().then_some(brief)
    });
    assert_eq!(brief.event, before.event);
    assert_eq!(get_offer(node, event_id, ""), before);
    assert_eq!(before.offer.unwrap().categories[0].name, "Front");
}
