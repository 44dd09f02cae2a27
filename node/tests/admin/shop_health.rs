//! The probe of the way to a hold, and the shop's health check that reports it.

use onsale::config::Config;
use proto::channel::v1 as pb;
use tonic_types::StatusExt as _;
use tools::local::{Local, api};

use crate::admin::ask::{Asked, until};
use crate::admin::matrix::house::{House, OURS, ROOM, best, id, now_ms};

fn start(nodes: usize) -> Local {
    let mut config = Config::default();
    config.cluster.sale_groups = 2;
    crate::support::nodes::start(nodes, config)
}

/// Waits until a node's shop reports this state, and returns the shop's address.
fn until_health(local: &Local, node: usize, status: u16, reason: &str) -> String {
    until(reason, || {
        let log = std::fs::read_to_string(&local.nodes()[node].log).ok()?;
        let (address, _) = log
            .rsplit_once("onsale: shop: http://")?
            .1
            .split_once('\n')?;
        let reply = Asked::nobody("GET", "/healthz/sales").send_to(address);
        (reply.status == status && reply.text().starts_with(reason)).then(|| address.to_owned())
    })
}

#[test]
fn probe_judges_the_key_but_not_the_offer_and_leaves_no_trace() {
    let house = House::start();
    let probe =
        |idempotency_key| house.as_shop("probe_sales", pb::ProbeSalesRequest { idempotency_key });
    probe(id()).expect("needs no event");
    let event = house.event(OURS);
    house.put_on_sale(event);
    let hold = best(event, 1);
    probe(hold.idempotency_key.clone()).unwrap();
    house
        .as_shop("place_hold", hold)
        .expect("the key is unused");
    house.fill_lobby(house.event(OURS), ROOM);
    probe(id()).expect("needs no pass");

    let ahead = [&(now_ms() + 120_000).to_be_bytes()[2..], &id()[6..]].concat();
    let refusal = probe(ahead.into()).unwrap_err();
    assert_eq!(
        refusal.get_details_error_info().unwrap().reason,
        "KEY_FROM_FUTURE"
    );
}

#[test]
fn shop_reports_a_lost_quorum_and_a_revoked_key() {
    let mut local = start(2);
    let address = until_health(&local, 0, 200, "ok");
    local.kill(1);
    until_health(&local, 0, 503, "no_leader");
    assert_eq!(
        Asked::nobody("GET", "/healthz").send_to(&address).status,
        200
    );
    local.restart(1).unwrap();
    until_health(&local, 0, 200, "ok");

    let http = &local.nodes()[0].http_address;
    until("the key is revoked", || {
        (Asked::by(&local, "DELETE", "/v1/keys/00060000")
            .send_to(http)
            .status
            < 500)
            .then_some(())
    });
    until_health(&local, 0, 503, "api_key");
    assert!(
        api::metrics(http)
            .unwrap()
            .contains("onsale_shop_can_sell 0")
    );
}

#[test]
fn shop_that_cannot_start_exports_metrics_and_sends_proxies_elsewhere() {
    let mut local = start(1);
    until_health(&local, 0, 200, "ok");
    local.kill(0);
    let other_key = local.folder().join("other.key");
    std::fs::write(&other_key, "0123456789abcdef".repeat(4)).unwrap();
    local
        .reconfigure(0, |config| config.privacy.master_key = other_key)
        .unwrap();
    local.restart(0).unwrap();
    until("the node has restarted", || {
        let log = std::fs::read_to_string(&local.nodes()[0].log).ok()?;
        (log.matches("onsale: shop: ").count() == 2).then_some(())
    });

    let address = until_health(&local, 0, 503, "cannot_start");
    let proxied = Asked::nobody("GET", "/en").header("onsale-only-if-selling", "1");
    assert_eq!(proxied.send_to(&address).status, 502);
    let metrics = api::metrics(&local.nodes()[0].http_address).unwrap();
    assert!(metrics.contains(r#"onsale_shop_problem{reason="cannot_start"} 1"#));
}
