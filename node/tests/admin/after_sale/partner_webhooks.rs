//! A partner's own webhook across an outage of its receiver and of the node that sends it.

use std::collections::BTreeSet;

use super::*;
use crate::admin::partner_webhooks::Receiver;

#[test]
fn partner_webhook_survives_a_killed_leader() {
    let mut sale = TestSale::open(toml::from_str("notifications.allow_private = ['127.0.0.1']").unwrap(), "");
    let receiver = Receiver::start(503);
    rpc!(sale, Webhooks.create_webhook, receiver.request()).unwrap();
    let bought = sale.block_on(sale.shop.buy(2));
    sale.block_on(sale.shop.return_tickets(&bought.order_id, &[1]));
    assert_eq!(sale.redeem("code", &bought.tickets[1].code), "");
    sale.ctl("returns postpone EVENT --to 2099-06-01T19:30Z --answer-until 2099-02-01");
    until("the operator sees the outage", || {
        (sale.ctl("partners webhooks")["webhooks"][0]["error"] == "HTTP 503").then_some(())
    });
    let leader = until("the root group has a leader", || sale.ctl("groups list")["groups"][0]["leader"].as_u64());
    let node = sale.local.index_of(leader).unwrap();
    sale.local.kill(node);
    receiver.respond_with(200);
    let mut missing = BTreeSet::from(["order_placed", "refund", "check_in", "date_changed"]);
    while !missing.is_empty() {
        let message = receiver.take().json();
        missing.remove(message["type"].as_str().unwrap().trim_start_matches("onsale.feed."));
    }
}
