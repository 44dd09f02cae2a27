//! Counts the calls that each page of a purchase makes to the engine.

use std::collections::BTreeMap;

use onsale_tools::local::api;

use super::shop_health::until_health;
use crate::admin::client::{ApiCall, Reply, until};
use crate::admin::matrix::fixture::{OPERA, PRICES, ROOM, TestNode};

/// The calls that do not grow with the number of buyers, because they are cached or periodic.
const SHARED: &str = "announce_shop get_inventory get_offer get_price_list get_profile get_room get_seat_map get_seats \
                      list_offers list_pass_keys list_revoked_tokens multiplex probe_sales report_visits watch_seats";

pub struct Buyer<'a> {
    pub node: &'a TestNode,
    pub shop: String,
    pub cookies: BTreeMap<String, String>,
}

impl Buyer<'_> {
    /// Posts the form, unless it is empty.
    pub fn open(&mut self, url: &str, form: &str) -> Reply {
        let path = url.trim_start_matches(&format!("http://{}", self.shop));
        let cookies = Vec::from_iter(self.cookies.values().cloned()).join("; ");
        let reply = ApiCall::anonymous(if form.is_empty() { "GET" } else { "POST" }, path)
            .header("content-type", "application/x-www-form-urlencoded")
            .header("cookie", &cookies)
            .body(form)
            .without_redirects()
            .send_to(&self.shop);
        assert!(reply.status < 400, "{path}: {}", reply.text());
        for cookie in reply.headers.get_all("set-cookie") {
            let pair = between(cookie.to_str().unwrap(), "", ";").unwrap();
            self.cookies.insert(between(pair, "", "=").unwrap().into(), pair.into());
        }
        reply
    }

    /// Returns the page to which a form leads.
    fn submit(&mut self, url: &str, form: &str) -> String {
        let reply = self.open(url, form);
        self.open(reply.header("location"), "").text()
    }

    /// Opens a page, and asserts its calls in alphabetical order.
    #[track_caller]
    fn expect(&mut self, url: &str, form: &str, expected: &str) -> Reply {
        let before = self.calls();
        let reply = self.open(url, form);
        let calls = self.calls().into_iter().flat_map(|(rpc, count)| {
            let count = count - before.get(&rpc).unwrap_or(&0);
            vec![rpc; count]
        });
        assert_eq!(Vec::from_iter(calls).join(" "), expected, "{url}");
        reply
    }

    fn calls(&self) -> BTreeMap<String, usize> {
        let metrics = api::metrics(&self.node.local.nodes()[0].http_address).unwrap();
        let counts = metrics.lines().filter_map(|line| {
            let (rpc, count) = line.strip_prefix("onsale_shop_engine_calls_total{method=\"")?.split_once("\"} ")?;
            SHARED.split(' ').all(|it| it != rpc).then(|| (rpc.to_owned(), count.parse().unwrap()))
        });
        counts.collect()
    }
}

fn between<'a>(text: &'a str, start: &str, end: &str) -> Option<&'a str> {
    Some(text.split_once(start)?.1.split_once(end)?.0)
}

/// Returns what a page's inputs submit after these changes.
pub fn filled(page: &Reply, changes: &[(&str, &str)]) -> String {
    let (text, mut fields) = (page.text(), BTreeMap::new());
    for input in text.split("<input").skip(1).filter_map(|it| between(it, "", ">")) {
        let is_choice = input.contains("\"radio\"") || input.contains("\"checkbox\"");
        if let Some(name) = between(input, " name=\"", "\"")
            && (!is_choice || input.contains(" checked"))
        {
            fields.insert(name, between(input, " value=\"", "\"").unwrap_or_default());
        }
    }
    fields.extend(changes.iter().copied());
    serde_urlencoded::to_string(fields).unwrap()
}

#[test]
fn purchase_through_a_waiting_room_fetches_nothing_twice() {
    // Without a provider, a test event gets the built-in sandbox.
    let node = TestNode::start_with(|config| config.payment.providers.clear());
    let event = node.add_event(OPERA);
    node.put(&format!("/v1/events/{event}/prices"), PRICES);
    node.fill_lobby(event, ROOM);
    let mut buyer = Buyer { node: &node, shop: until_health(&node.local, 0, 200, "ok"), cookies: BTreeMap::new() };
    let location = |reply: Reply| reply.header("location").to_owned();

    let place = location(buyer.expect(&format!("/en/e/{event}/queue/join"), "party=2", "join_batch"));
    buyer.expect(&place, "", "");
    node.close_lobby(event);
    let tickets = format!("/en/e/{event}/tickets");
    until("the visitor can choose", || buyer.open(&tickets, "").text().contains("name=\"category\"").then_some(()));
    buyer.expect(&format!("{place}?check=1"), "", "status_many");
    let form = filled(&buyer.expect(&tickets, "", "claim"), &[("quantity", "2")]);
    let basket = location(buyer.expect(&tickets, &form, "claim place_hold"));
    // A repeated form reads the hold, and must arrive at the link that was made from the hold's response.
    assert_eq!(location(buyer.open(&tickets, &form)), basket);
    let details = [("name", "Buyer"), ("email", "buyer@example.org"), ("provider", "onsale-test"), ("do", "pay")];
    let form = filled(&buyer.expect(&basket, "", "get_hold get_terms"), &details);
    let provider = location(buyer.expect(&basket, &form, "get_hold get_terms start_payment"));
    let form = filled(&buyer.open(&provider, ""), &[("choice", "pay")]);
    let back = location(buyer.open(&provider, &form));
    let order = location(buyer.expect(&back, "", "get_hold"));
    let page = buyer.expect(&order, "", "get_order_details get_terms get_tickets");
    assert_eq!(page.text().matches("Ticket number</dt>").count(), 2);
}

#[test]
fn buyer_sees_each_change_before_paying() {
    let node = TestNode::start_with(|config| config.payment.providers.clear());
    let id = node.add_event(OPERA);
    let (event, tickets) = (format!("/v1/events/{id}"), format!("/en/e/{id}/tickets"));
    node.call_ok("PATCH", &event, r#"{"starts_at": "2099-01-01", "venue": "Hall"}"#);
    node.put_on_sale(id);
    let mut buyer = Buyer { node: &node, shop: until_health(&node.local, 0, 200, "ok"), cookies: BTreeMap::new() };
    let picker = until("tickets are on sale", || {
        Some(buyer.open(&tickets, "")).filter(|it| it.text().contains("name=\"category\""))
    });
    let placed = buyer.open(&tickets, &filled(&picker, &[("quantity", "2")]));
    let basket = placed.header("location");

    // Going back keeps the form's key.
    for (quantity, is_new) in [("2", false), ("3", true), ("2", true), ("3", true), ("3", false)] {
        let page = buyer.submit(&tickets, &filled(&picker, &[("quantity", quantity)]));
        assert!(page.contains(&format!("<h2>{quantity} tickets")), "{page}");
        assert_eq!(page.contains("replace your earlier choice"), is_new);
    }

    let earlier_release = [("do", "pay"), ("conditions", "0"), ("wording", "")];
    let form = filled(&buyer.open(basket, ""), &earlier_release);
    assert!(buyer.submit(basket, &form).contains("page has been updated"));

    let form = filled(&buyer.open(basket, ""), &[("do", "pay")]);
    node.call_ok("PATCH", &event, r#"{"venue": "The Barn"}"#);
    let page = buyer.submit(basket, &form);
    assert!(page.contains("terms have changed") && page.contains("The Barn"), "{page}");
}
