//! A buyer goes back, and submits the form of an earlier choice again.

use std::collections::BTreeMap;

use super::shop_calls::{Buyer, filled};
use super::shop_health::until_health;
use crate::admin::client::{Reply, until};
use crate::admin::matrix::fixture::TestNode;

const PLAN: &str = "[[section]]\nname = 'Floor'\nplaces = 900\n[[section]]\nname = 'Camping'\nplaces = 900";
const PRICES: &str = "currency = 'EUR'\ntype = { id = 'adult' }\nprices = { Floor = 30, Camping = 7 }";

/// Follows all redirects, and returns the last URL with its page.
fn follow(buyer: &mut Buyer<'_>, url: &str, form: &str) -> (String, Reply) {
    let reply = buyer.open(url, form);
    if reply.status < 300 {
        return (url.to_owned(), reply);
    }
    follow(buyer, reply.header("location"), "")
}

/// Pays a basket, and returns the order's URL.
fn pay(buyer: &mut Buyer<'_>, (url, page): &(String, Reply)) -> String {
    let details = [("name", "Ada"), ("email", "ada@example.org"), ("provider", "onsale-test"), ("do", "pay")];
    let (provider, page) = follow(buyer, url, &filled(page, &details));
    let (back, _) = follow(buyer, &provider, &filled(&page, &[("choice", "pay")]));
    let order = until("the order exists", || Some(follow(buyer, &back, "").0).filter(|it| it.contains("/o/")));
    order.split('?').next().unwrap().to_owned()
}

/// Starts a node whose test events use the built-in sandbox.
fn start() -> TestNode {
    TestNode::start_with(|config| {
        config.payment.providers.clear();
        config.shop.limit_factor = 0;
    })
}

#[test]
fn earlier_choice_of_another_date_can_be_restored() {
    let node = start();
    let plan = node.post("/v1/plans/convert", PLAN)["plan"].to_string();
    let id = node.post("/v1/events?name=Aida&test_mode=true", &plan)["event_id"].clone();
    let event = format!("/v1/events/{id}");
    node.call_ok("PATCH", &event, r#"{"starts_at": "2099-01-01"}"#);
    node.put(&format!("{event}/prices"), PRICES);
    node.put(&format!("{event}/policy"), "returns = { refund_tiers = [], exchange = { before = '2 h' } }");
    let series = node.post(&format!("{event}/series"), r#"{"every": "day", "count": 2}"#);
    let other = &series["performances"][1]["event_id"];
    for date in [&id, other] {
        node.post(&format!("/v1/events/{date}/open"), "");
    }
    let mut buyer = Buyer { node: &node, shop: until_health(&node.local, 0, 200, "ok"), cookies: BTreeMap::new() };
    let single = format!("/en/e/{id}/places");
    let form = filled(&buyer.open(&single, ""), &[("n.0.adult", "2")]);
    let mut quote = follow(&mut buyer, &single, &form);
    let url = format!("{}/exchange?ticket=1&date={other}", pay(&mut buyer, &quote));
    let picker = buyer.open(&url, "");

    // A digit chooses that section, and `-` asks for other places.
    for step in "0 0 1 0 1 - 1 0".split(' ') {
        if step == "-" {
            follow(&mut buyer, &quote.0, &filled(&quote.1, &[("again", "1")]));
            continue;
        }
        quote = follow(&mut buyer, &url, &filled(&picker, &[("section", step)]));
        let page = quote.1.text();
        assert!(page.contains("id=\"confirm\""), "{page}");
        assert_eq!(page.contains("Camping"), step == "1", "{page}");
    }
    let (done, _) = follow(&mut buyer, &quote.0, &filled(&quote.1, &[]));
    assert!(done.ends_with("done=exchanged"), "{done}");
    let summary = node.call_ok("GET", &format!("/v1/events/{other}"), "");
    assert_eq!([&summary["orders"], &summary["holds"]], [1, 0]);
}

#[test]
fn each_earlier_choice_can_be_restored_and_is_paid_once() {
    let node = start();
    let plan = node.post("/v1/plans/convert", PLAN)["plan"].to_string();
    let [id, _] = ["2099-01-01", "2099-02-01"].map(|day| {
        let id = node.post("/v1/events?name=Aida&test_mode=true", &plan)["event_id"].clone();
        let event = format!("/v1/events/{id}");
        node.call_ok("PATCH", &event, &format!(r#"{{"starts_at": "{day}", "season": "Winter"}}"#));
        node.put(&format!("{event}/prices"), PRICES);
        let policy =
            "addition.section = 'Camping'\nentry = [{ sections = 'Floor' }, { sections = 'Camping', doors = 'camp' }]";
        node.put(&format!("{event}/policy"), policy);
        node.post(&format!("{event}/open"), "");
        id
    });
    let shop = until_health(&node.local, 0, 200, "ok");
    let (single, season) = (format!("/en/e/{id}/places"), format!("/en/e/{id}/season"));

    // `a` and `b` are tickets, `S` and `T` season tickets, and `x` and `y` add-ons. `-` releases the basket.
    for steps in ["STSSTS", "xyxx", "xax", "xaya", "xaSa", "aSa", "a-a", "ab-b", "S-S", "x-x"] {
        let mut buyer = Buyer { node: &node, shop: shop.clone(), cookies: BTreeMap::new() };
        let picker = until("the season is on sale", || {
            Some(buyer.open(&season, "").text()).filter(|it| it.contains("name=\"places\""))
        });
        assert!(!picker.contains("Camping"), "an add-on is no season ticket");
        let form = filled(&buyer.open(&single, ""), &[("n.0.adult", "2")]);
        let mut basket = follow(&mut buyer, &single, &form);
        let add_ons = pay(&mut buyer, &basket) + "/add-ons";
        let choices = BTreeMap::from(
            [
                ('a', &single, "n.0.adult", "1", 3_000),
                ('b', &single, "n.0.adult", "3", 9_000),
                ('S', &season, "n.adult", "1", 6_000),
                ('T', &season, "n.adult", "2", 12_000),
                ('x', &add_ons, "n.1.adult", "1", 700),
                ('y', &add_ons, "n.1.adult", "2", 1_400),
            ]
            .map(|(name, url, field, count, total)| {
                let picker = buyer.open(&format!("{url}?{field}={count}"), "");
                (name, (url, filled(&picker, &[(field, count)]), total))
            }),
        );
        for step in steps.chars() {
            let Some((url, form, total)) = choices.get(&step) else {
                follow(&mut buyer, &basket.0, &filled(&basket.1, &[("do", "release")]));
                continue;
            };
            basket = follow(&mut buyer, url, form);
            let page = basket.1.text();
            assert!(page.contains(&format!("name=\"total\" value=\"{total}\"")), "{step} in {steps}: {page}");
        }
        let order = pay(&mut buyer, &basket);
        let (url, form, _) = &choices[&steps.chars().last().unwrap()];
        let (again, page) = follow(&mut buyer, url, form);
        assert!(again.starts_with(&order), "{steps}: {}", page.text());
    }
}
