//! What a shop is told before it holds anything: all-in prices, its own availability, pictures and related events.

use proto::channel::v1 as pb;
use serde_json::json;

use crate::admin::ask::until;
use crate::admin::matrix::house::{House, OTHERS, OURS, ROOM, best, id};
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
fn shops_are_told_what_they_can_sell() {
    let house = House::start_with(|config| config.sale.rest_after_s = 1);
    all_in_prices_equal_the_total_of_a_hold(&house);
    seats_of_another_channel_are_sold_out(&house);
    listings_carry_pictures_names_and_facets(&house);
    events_are_found_by_what_their_buyers_also_bought(&house);
    lowest_price_is_one_that_everybody_can_pay(&house);
    reminders_need_no_policy(&house);
    archived_offers_are_complete_unless_skipped(&house);
}

fn on_sale(house: &House) -> u64 {
    let event = house.event(OURS);
    house.put_on_sale(event);
    event
}

fn get_offer(house: &House, event_id: u64, etag: &str) -> pb::GetOfferResponse {
    let if_none_match = etag.to_owned();
    house
        .ask_as_shop(
            "get_offer",
            pb::GetOfferRequest {
                event_id,
                if_none_match,
                skip_archive: false,
            },
        )
        .unwrap()
}

fn search(house: &House, request: pb::SearchEventsRequest) -> pb::SearchEventsResponse {
    house.ask_as_shop("search_events", request).unwrap()
}

fn all_in_prices_equal_the_total_of_a_hold(house: &House) {
    let event_id = on_sale(house);
    house.done("PUT", &format!("/v1/events/{event_id}/prices"), PRICES);
    let mut etag = String::new();
    for (total, tier) in [
        (6_000, Some((2, 12_000))),
        (6_000, Some((1, 12_000))),
        (12_000, None),
    ] {
        let response = get_offer(house, event_id, &etag);
        let text = format!("{response:?}").to_lowercase();
        assert!(
            ["friends", "secret", "press"]
                .iter()
                .all(|word| !text.contains(word)),
            "{text}"
        );
        etag = response.etag;
        assert_eq!(get_offer(house, event_id, &etag).offer, None);

        let (event, offer) = (response.event.unwrap(), response.offer.unwrap());
        let price = &offer.categories[0].prices[0];
        assert_eq!(
            (&*offer.categories[0].name, offer.takes_codes),
            ("Front", true)
        );
        assert_eq!(
            (price.total, price.fees, price.order_fees),
            (total, 2_000, 500)
        );
        assert_eq!(
            price
                .tier
                .as_ref()
                .map(|tier| (tier.tickets, tier.next_total)),
            tier
        );
        assert_eq!(
            event.prices.map(|range| (range.least, range.all_in_least)),
            Some((10_000, total))
        );
        let list: pb::GetPriceListResponse = house
            .ask_as_shop("get_price_list", pb::GetPriceListRequest { event_id })
            .unwrap();
        assert!(
            list.categories[0]
                .prices
                .iter()
                .map(|price| price.all_in)
                .eq([Some(total), None])
        );
        let hold = pb::PlaceHoldRequest {
            tell_price: true,
            ..best(event_id, 1)
        };
        assert_eq!(house.hold(hold).price.unwrap().total, total);
    }
    for (most, found) in [(10_000, 0), (12_000, 1)] {
        let request = pb::SearchEventsRequest {
            event_ids: vec![event_id],
            currency: "EUR".into(),
            price_most: Some(most),
            ..Default::default()
        };
        assert_eq!(search(house, request).total, found);
    }
}

fn seats_of_another_channel_are_sold_out(house: &House) {
    let event_id = on_sale(house);
    let floor = get_offer(house, event_id, "").offer.unwrap().tickets - 2;
    let rules = json!({ "channels": [{ "channel": 7, "floor": floor }] });
    house.done(
        "PUT",
        &format!("/v1/events/{event_id}/rules"),
        &rules.to_string(),
    );
    let offer = get_offer(house, event_id, "").offer.unwrap();
    assert_eq!((offer.tickets, offer.categories[0].tickets), (2, 2));

    house.order(best(event_id, 2));
    let response: pb::GetEventResponse = house
        .ask_as_shop("get_event", pb::GetEventRequest { event_id })
        .unwrap();
    let event = response.event.unwrap();
    assert_eq!(
        (
            event.sold_out,
            event.tickets_available,
            event.seats.unwrap().free
        ),
        (true, 0, floor)
    );
    let for_staff = house.done("GET", "/v1/catalogue", "");
    assert!(
        for_staff["events"]
            .as_array()
            .unwrap()
            .iter()
            .all(|event| event["sold_out"] == false)
    );
}

fn listings_carry_pictures_names_and_facets(house: &House) {
    let (picture, key) = (upload(house), house.local.operator_key());
    let listing = json!({
        "kind": "opera",
        "city": "Köln",
        "texts": { "zh": { "names": { "Köln": "科隆" } } },
        "media": [{ "upload": picture }],
    });
    for (organiser, status) in [(OURS, 200), (OURS, 200), (OTHERS, 400)] {
        let path = format!("/v1/events/{}/listing", house.event(organiser));
        assert_eq!(
            house.ask(key, "PUT", &path, &listing.to_string()).status,
            status
        );
    }
    assert_eq!(
        house
            .ask(key, "DELETE", &format!("/v1/uploads/{picture}"), "")
            .problem(),
        "CONFLICT"
    );
    let request = pb::SearchEventsRequest {
        place: "科隆".into(),
        with_facets: true,
        ..Default::default()
    };
    let found = search(house, request);
    assert_eq!(
        found.events[0].listing.as_ref().unwrap().media[0].upload_id,
        picture
    );
    assert_eq!(
        (&*found.kinds[0].value, found.kinds[0].events),
        ("opera", 2)
    );
    assert_eq!(found.cities[0].names[0].name, "科隆");
}

fn events_are_found_by_what_their_buyers_also_bought(house: &House) {
    let [first, second, unrelated] = [(); 3].map(|()| on_sale(house));
    for _ in 0..5 {
        let buyer = id();
        for event in [first, second] {
            house.order(pb::PlaceHoldRequest {
                buyer: buyer.clone(),
                ..best(event, 1)
            });
        }
        house.order(best(unrelated, 1));
    }
    until("the node has learned from the orders", || {
        let request = pb::SearchEventsRequest {
            bought_with_event_id: first,
            ..Default::default()
        };
        let found = search(house, request).events;
        found
            .iter()
            .map(|event| event.event_id)
            .eq([second])
            .then_some(())
    });
}

fn lowest_price_is_one_that_everybody_can_pay(house: &House) {
    let plan = include_str!("../../../config/plans/theatre.json");
    let event_id = house.done("POST", "/v1/events?name=Tosca", plan)["event_id"]
        .as_u64()
        .unwrap();
    let prices = r#"currency = "EUR"
type = [{ id = "adult" }, { id = "child" }]
prices = { "Stalls front" = 30, Stalls = { adult = 20, child = 5 }, Boxes = 30, Balcony = 30 }"#;
    house.done("PUT", &format!("/v1/events/{event_id}/prices"), prices);
    house.done("POST", &format!("/v1/events/{event_id}/open"), "");
    loop {
        let response = get_offer(house, event_id, "");
        let least = response.event.unwrap().prices.unwrap().all_in_least;
        let stalls = &response.offer.unwrap().categories[1];
        let ordinary = stalls.tickets - stalls.accessible_tickets;
        assert!(stalls.accessible_tickets > 0);
        assert_eq!(least, if ordinary > 0 { 2_000 } else { 3_000 });
        if ordinary == 0 {
            break;
        }
        let mut hold = best(event_id, 1);
        hold.lines[0].line = Some(pb::hold_line::Line::BestAvailable(pb::BestAvailable {
            quantity: ordinary.min(8),
            category: Some(1),
            allow_split: true,
            ..Default::default()
        }));
        house.hold(hold);
    }
}

fn reminders_need_no_policy(house: &House) {
    let event_id = house.event(OURS);
    let promises = || {
        let response = get_offer(house, event_id, "");
        (
            response.event.unwrap().takes_reminders,
            response.offer.unwrap().sends_email,
        )
    };
    assert_eq!(promises(), (false, true));
    house.done("POST", &format!("/v1/events/{event_id}/queue"), ROOM);
    assert_eq!(promises(), (true, true));
    house.done(
        "PUT",
        &format!("/v1/events/{event_id}/policy"),
        "notifications = []",
    );
    assert_eq!(promises(), (false, false));
}

fn archived_offers_are_complete_unless_skipped(house: &House) {
    let event_id = on_sale(house);
    house.done("POST", &format!("/v1/events/{event_id}/close"), "");
    let before = get_offer(house, event_id, "");
    let brief = until("the event is archived", || {
        let metrics = tools::local::api::metrics(&house.local.nodes()[0].http_address).ok()?;
        metrics
            .lines()
            .find(|line| *line == "onsale_sale_resting 1")?;
        let request = pb::GetOfferRequest {
            event_id,
            skip_archive: true,
            ..Default::default()
        };
        let brief: pb::GetOfferResponse = house.ask_as_shop("get_offer", request).unwrap();
        brief.offer.as_ref()?.categories.is_empty().then_some(brief)
    });
    assert_eq!(brief.event, before.event);
    assert_eq!(get_offer(house, event_id, ""), before);
    assert_eq!(before.offer.unwrap().categories[0].name, "Front");
}
