//! The `ProbeSales` rpc, which checks that holds can be placed, and the shop's health check that reports its result.

use onsale_proto::channel::v1 as pb;
use onsale_server::config::Config;
use onsale_tools::local::{LocalCluster, api};
use tonic_types::StatusExt as _;

use crate::admin::client::{ApiCall, until};
use crate::admin::matrix::fixture::{OPERA, ROOM, TestNode, best_hold, id, now_ms};

fn start(nodes: usize) -> LocalCluster {
    let mut config = Config::default();
    config.cluster.sale_groups = 2;
    crate::support::nodes::start(nodes, config)
}

/// Waits until a node's shop reports this state, and returns the shop's address.
pub(super) fn until_health(local: &LocalCluster, node: usize, status: u16, reason: &str) -> String {
    until(reason, || {
        let log = std::fs::read_to_string(&local.nodes()[node].log).ok()?;
        let (_, rest) = log.rsplit_once("onsale: shop: http://")?;
        let (address, _) = rest.split_once('\n')?;
        let reply = ApiCall::anonymous("GET", "/healthz/sales").send_to(address);
        (reply.status == status && reply.text().starts_with(reason)).then(|| address.to_owned())
    })
}

#[test]
fn probe_validates_its_key_ignores_events_and_has_no_effect() {
    let node = TestNode::start();
    let probe = |idempotency_key| node.shop_send("probe_sales", pb::ProbeSalesRequest { idempotency_key });
    probe(id()).expect("needs no event");
    let event = node.add_event(OPERA);
    node.put_on_sale(event);
    let hold = best_hold(event, 1);
    probe(hold.idempotency_key.clone()).unwrap();
    node.shop_send("place_hold", hold).expect("the key is unused");
    node.fill_lobby(node.add_event(OPERA), ROOM);
    probe(id()).expect("needs no pass");

    // A key is a UUIDv7, whose first six bytes are a timestamp. This one is two minutes ahead.
    let future_key = [&(now_ms() + 120_000).to_be_bytes()[2..], &id()[6..]].concat();
    let refusal = probe(future_key.into()).unwrap_err();
    assert_eq!(refusal.get_details_error_info().unwrap().reason, "KEY_FROM_FUTURE");
}

#[test]
fn shop_reports_a_lost_quorum_and_a_revoked_key() {
    let mut local = start(2);
    let address = until_health(&local, 0, 200, "ok");
    local.kill(1);
    until_health(&local, 0, 503, "no_leader");
    let liveness = ApiCall::anonymous("GET", "/healthz").send_to(&address);
    assert_eq!(liveness.status, 200);
    local.restart(1).unwrap();
    until_health(&local, 0, 200, "ok");

    let http = &local.nodes()[0].http_address;
    // The built-in shop is partner 60000, and its key has the same ID.
    until("the key is revoked", || {
        let reply = ApiCall::new(&local, "DELETE", "/v1/keys/00060000").send_to(http);
        (reply.status < 500).then_some(())
    });
    until_health(&local, 0, 503, "api_key");
    let metrics = api::metrics(http).unwrap();
    assert!(metrics.contains("onsale_shop_can_sell 0"));
}

#[test]
fn shop_that_cannot_start_exports_metrics_and_sends_proxies_elsewhere() {
    let mut local = start(1);
    until_health(&local, 0, 200, "ok");
    // With the wrong master key, the node restarts but its shop cannot.
    local.kill(0);
    let other_key = local.directory().join("other.key");
    std::fs::write(&other_key, "0123456789abcdef".repeat(4)).unwrap();
    local.reconfigure(0, |config| config.privacy.master_key = other_key).unwrap();
    local.restart(0).unwrap();
    until("the node has restarted", || {
        let log = std::fs::read_to_string(&local.nodes()[0].log).ok()?;
        (log.matches("onsale: shop: ").count() == 2).then_some(())
    });

    let address = until_health(&local, 0, 503, "cannot_start");
    let proxied = ApiCall::anonymous("GET", "/en").header("onsale-only-if-selling", "1");
    assert_eq!(proxied.send_to(&address).status, 502);
    let metrics = api::metrics(&local.nodes()[0].http_address).unwrap();
    assert!(metrics.contains(r#"onsale_shop_problem{reason="cannot_start"} 1"#));
}
