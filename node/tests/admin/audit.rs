//! Tests audit logs: what they record, which roles may read them, and what a saved checkpoint proves.
//!
//! A *checkpoint* is a file of signed log heads, against which a later export is verified. In the commands below,
//! `kept` is the checkpoint's file name, and `all` is the export's. `OPERA` and `CIRCUS` are two organisers.

use std::time::Duration;

use onsale_server::config::Config;
use onsale_tools::local::LocalCluster;
use serde_json::{Value, json};

use crate::admin::HALL;
use crate::admin::client::{ApiCall, until};
use crate::admin::matrix::fixture::{CIRCUS, OPERA, PRICES, TestNode, best_hold, id, id_text};
use crate::support::program::{as_operator, stdout_of};

/// Returns the command or ledger cause of each record in a page of search results, oldest first.
fn commands(page: &Value) -> Vec<&str> {
    let records = page["records"].as_array().unwrap().iter().rev();
    let names = records.map(|it| it["change"]["command"].as_str().or(it["money"]["cause"].as_str()));
    names.map(Option::unwrap_or_default).collect()
}

/// Runs `onsale` in the cluster's directory, and returns its output or its error.
fn onsale(cluster: &LocalCluster, node: usize, args: &str) -> Result<String, String> {
    stdout_of(as_operator(cluster, node, args).current_dir(cluster.directory()))
}

/// Calls a node, and retries with the same idempotency key until it succeeds.
fn call(cluster: &LocalCluster, node: usize, method: &'static str, path: &str, body: &str) -> Value {
    let key = id_text(&id());
    until(path, || {
        let request = ApiCall::new(cluster, method, path).header("idempotency-key", &key);
        let response = request.body(body).send_to(&cluster.nodes()[node].http_address);
        (response.status < 300).then(|| serde_json::from_slice(&response.body).unwrap_or_default())
    })
}

fn three_nodes(replicas: u32) -> LocalCluster {
    let mut base = Config::default();
    base.cluster.replicas = replicas;
    base.cluster.sale_groups = 2;
    let cluster = crate::support::nodes::start(3, base);
    for node in 0..3 {
        call(&cluster, node, "POST", "/v1/upgrade/finish", "");
    }
    cluster
}

/// Deletes an event. Accepts 404, because an earlier attempt may have succeeded without a response.
fn delete(cluster: &LocalCluster, node: usize, path: &str) {
    until("the event is deleted", || {
        let response = ApiCall::new(cluster, "DELETE", path).send_to(&cluster.nodes()[node].http_address);
        matches!(response.status, 204 | 404).then_some(())
    });
}

fn create(cluster: &LocalCluster, node: usize) -> (u64, String) {
    let path = "/v1/events?name=Aida&dedupe=true";
    let created = call(cluster, node, "POST", path, HALL);
    let event = created["event_id"].as_u64().unwrap();
    (event, format!("/v1/events/{event}"))
}

#[test]
fn roles_see_only_records_of_resources_they_may_read() {
    let mut node = TestNode::start();
    let (key_id, own_key) = node.add_key(json!({ "role": "organiser", "organiser": OPERA }));
    let [sre, auditor] = ["sre", "auditor"].map(|role| node.add_key(json!({ "role": role })).1);
    let (ours, others) = (node.add_event(OPERA), node.add_event(CIRCUS));
    let path = format!("/v1/events/{ours}");
    let response = node.call_as(&own_key, "PUT", &format!("{path}/prices"), PRICES);
    assert_eq!(response.status, 200);
    let response = node.call_as(&own_key, "POST", &format!("{path}/resume"), "");
    assert_eq!(response.problem_reason(), "PHASE_FORBIDS");
    let response = node.call_as(&auditor, "POST", &format!("{path}/close"), "");
    assert_eq!(response.problem_reason(), "FORBIDDEN");
    node.post(&format!("{path}/open"), "");
    let order = id_text(&node.order(best_hold(ours, 1)));
    node.post(&format!("{path}/orders/{order}/cancel"), "");

    let search = |key: &str, query: &str| node.call_as(key, "GET", &format!("/v1/audit?{query}"), "");
    let by_actor = search(&auditor, &format!("actor={key_id}")).json();
    assert_eq!(commands(&by_actor), ["set_prices", "resume_sale"]);
    assert_eq!(by_actor["records"][0]["change"]["outcome"], "PHASE_FORBIDS");
    let change = &by_actor["records"][1]["change"];
    assert_eq!(change["role"], "organiser");
    assert_eq!(change["object"], format!("{path}/prices"));
    let hash = ring::digest::digest(&ring::digest::SHA256, PRICES.as_bytes());
    assert_eq!(change["body_sha256"], hex::encode(hash.as_ref()));
    assert_eq!(commands(&search(&auditor, "route=/close").json()), [""; 0], "an unauthorised call is not recorded");

    let own = search(&own_key, "").json();
    // The organiser sees their event, who may sell it, and the creation of their own key, but not the other two keys.
    let records = own["records"].as_array().unwrap().iter();
    let (seller_records, records): (Vec<_>, Vec<_>) =
        records.partition(|record| record["change"]["command"] == "change_sellers");
    assert!(json!(seller_records).to_string().contains(&format!("sell event {ours}")), "{seller_records:?}");
    assert_eq!(seller_records.len(), 1, "{seller_records:?}");
    let (key_records, event_records): (Vec<_>, Vec<_>) =
        records.into_iter().partition(|record| record["change"]["command"] == "put_key");
    assert_eq!(key_records.len(), 1, "{key_records:?}");
    assert!(key_records[0].to_string().contains(&key_id), "{key_records:?}");
    let audited = search(&auditor, &format!("event_id={ours}")).json();
    assert_eq!(json!(event_records), audited["records"]);
    // The SRE role sees operations on events, but neither money, orders nor keys.
    let (own, sre_view) = (commands(&own), search(&sre, "").json());
    let sre_view = commands(&sre_view);
    for name in ["reserve_sale", "open_sale"] {
        assert!(own.contains(&name) && sre_view.contains(&name), "{name}");
    }
    for name in ["sale", "return", "cancel_order"] {
        assert!(own.contains(&name) && !sre_view.contains(&name), "{name}: {own:?}");
    }
    assert!(!sre_view.contains(&"put_key"));
    let foreign_event = search(&own_key, &format!("event_id={others}"));
    assert_eq!(foreign_event.problem_reason(), "UNKNOWN_EVENT");
    let bad_date = search(&own_key, "from=yesterday");
    assert_eq!(bad_date.problem_reason(), "BAD_REQUEST");

    // Reopening an event in test mode discards its ledger, which the verifier reports.
    onsale(&node.local, 0, "ctl audit checkpoint kept").unwrap();
    node.post(&format!("{path}/reopen"), "");
    onsale(&node.local, 0, "ctl audit export all").unwrap();
    let output = onsale(&node.local, 0, "verify-audit all --checkpoint kept").unwrap();
    assert!(output.contains(&format!("Not checked: \"event/{ours}/trial-0/")), "{output}");
}

#[test]
fn secret_in_a_path_is_not_recorded() {
    let mut node = TestNode::start();
    let (key_id, key) = node.add_key(json!({ "role": "auditor" }));
    let secret = key.rsplit('_').next().unwrap();
    let event = node.add_event(OPERA);
    let call = |method, path: String, body| node.call(method, &path, body);
    for text in [&*key, secret] {
        // Put the secret where a key's ID belongs, and where a destination's name belongs.
        let response = call("DELETE", format!("/v1/keys/{text}"), "");
        assert_eq!(response.problem_reason(), "UNKNOWN_KEY");
        let redeliver = format!("/v1/events/{event}/notifications/{text}/redeliver");
        call("POST", redeliver, r#"{"through": 0}"#);
    }
    node.call_ok("DELETE", &format!("/v1/keys/{key_id}"), "");
    let all = node.get("/v1/audit").to_string();
    node.assert_no_secret(&all);
    assert!(all.contains(&format!("/v1/keys/{key_id}")), "{all}");
}

#[test]
fn reused_event_id_does_not_expose_the_deleted_events_records() {
    let mut node = TestNode::start();
    let (_, own_key) = node.add_key(json!({ "role": "organiser", "organiser": OPERA }));
    // The same idempotency key yields the same event ID.
    let key = id_text(&id());
    let create = |organiser: &str| {
        let path = format!("/v1/events?name=Aida&dedupe=true&organiser={organiser}");
        let request = ApiCall::new(&node.local, "POST", &path).header("idempotency-key", &key);
        let created = request.body(HALL).send_to(&node.local.nodes()[0].http_address);
        created.json()["event_id"].as_u64().unwrap()
    };
    let event = create(CIRCUS);
    node.put(&format!("/v1/events/{event}/prices"), PRICES);
    node.call_ok("DELETE", &format!("/v1/events/{event}"), "");
    assert_eq!(create(OPERA), event);

    let all = node.get("/v1/audit");
    let own = node.call_as(&own_key, "GET", "/v1/audit", "").json();
    let (all, own) = (commands(&all), commands(&own));
    for name in ["set_prices", "delete_sale", "remove_sale"] {
        assert!(all.contains(&name) && !own.contains(&name), "{name}: {own:?}");
    }
    let creations = own.iter().filter(|name| **name == "reserve_sale");
    assert_eq!(creations.count(), 1);
}

#[test]
fn forwarded_call_is_recorded_once_and_found_from_any_node() {
    let cluster = three_nodes(1);
    let (event, path) = create(&cluster, 0);
    for node in 0..3 {
        let put = |path: &str, body| call(&cluster, node, "PUT", path, body);
        // The first call goes through the gateway, and the second is forwarded to node 2.
        put(&format!("{path}/note"), r#"{"note": "Doors at seven"}"#);
        put("/v1/nodes/2/sampling", r#"{"ratio": 0.0}"#);
    }
    delete(&cluster, 1, &path);
    for node in 0..3 {
        let search = |query: &str| call(&cluster, node, "GET", &format!("/v1/audit?{query}"), "");
        assert_eq!(commands(&search(&format!("event_id={event}&route=note"))), ["set_note"; 3]);
        // A sampling change is no command, so its record has an empty name. It may be committed after the response.
        let recorded = || (commands(&search("route=sampling")) == [""; 3]).then_some(());
        until("each change of a node's sampling has one record", recorded);
        let deletion = search("route=DELETE");
        for step in ["delete_sale", "remove_sale"] {
            assert!(commands(&deletion).contains(&step), "{deletion}");
        }
        onsale(&cluster, node, &format!("ctl audit export {node}")).unwrap();
    }
    let table = onsale(&cluster, 2, "ctl audit search --route note --page-size 2").unwrap();
    assert!(table.contains("http.operator_key (operator)") && table.contains("more: --page"), "{table}");
}

#[test]
fn checkpoint_verifies_after_failover_and_restart_from_snapshots() {
    let mut cluster = three_nodes(3);
    let ((event, path), (_, deleted)) = (create(&cluster, 0), create(&cluster, 1));
    call(&cluster, 0, "PUT", &format!("{path}/prices"), PRICES);
    let transfer = r#"{"kind": "organiser_paid", "amount": "12.50", "reference": "r"}"#;
    let transfers = format!("{path}/ledger/transfers");
    call(&cluster, 1, "POST", &transfers, transfer);
    call(&cluster, 2, "PUT", &format!("{deleted}/prices"), PRICES);
    let output = until("a checkpoint is saved", || onsale(&cluster, 0, "ctl audit checkpoint kept").ok());
    let key = output.split_whitespace().last().unwrap();
    let error = onsale(&cluster, 0, "ctl audit checkpoint kept").expect_err("the file exists");
    assert!(error.contains("cannot create kept"), "{error}");
    delete(&cluster, 0, &deleted);

    let leader = until("there is a leader", || call(&cluster, 0, "GET", &path, "")["leader"].as_u64());
    let leader = cluster.index_of(leader).unwrap();
    cluster.kill(leader);
    let survivor = (leader + 1) % 3;
    call(&cluster, survivor, "POST", &format!("{path}/open"), "");
    cluster.restart(leader).unwrap();
    cluster.wait_ready(leader, Duration::from_secs(60)).unwrap();

    // Snapshot every group, and restart all nodes from those snapshots.
    for group in cluster.api().groups().unwrap() {
        let path = format!("/v1/groups/{}/snapshot", group.group_id);
        for node in 0..3 {
            call(&cluster, node, "POST", &path, "");
        }
    }
    until("all have a snapshot", || {
        let groups = call(&cluster, 0, "GET", "/v1/groups", "");
        let groups = groups["groups"].as_array()?.iter();
        let members = groups.flat_map(|group| group["members"].as_array());
        let has_snapshot = |member: &Value| member["snapshot"].as_u64() > Some(0);
        members.flatten().all(has_snapshot).then_some(())
    });
    (0..3).for_each(|node| cluster.kill(node));
    (0..3).for_each(|node| cluster.restart(node).unwrap());
    (0..3).for_each(|node| cluster.wait_ready(node, Duration::from_secs(60)).unwrap());

    // The export matches the earlier checkpoint, and a tampered amount is detected.
    let file = String::from_utf8(cluster.api().audit_export().unwrap()).unwrap();
    let verify = |file: &str| {
        std::fs::write(cluster.directory().join("all"), file).unwrap();
        let args = format!("verify-audit all --checkpoint kept --key {key}");
        onsale(&cluster, 0, &args)
    };
    let output = verify(&file).unwrap();
    assert!(output.starts_with("verified: ") && output.contains(" in 4 audit logs"), "{output}");
    assert_eq!(file.matches(r#""command":"open_sale""#).count(), 1);
    let error = verify(&file.replacen(r#""amount":1250"#, r#""amount":1350"#, 1)).unwrap_err();
    assert!(error.contains(&format!("record 1 of \"event/{event}/money/")), "{error}");
}

#[test]
fn call_without_a_log_entry_is_recorded_after_a_crash() {
    let mut cluster = three_nodes(3);
    [1, 2].into_iter().for_each(|node| cluster.kill(node));
    call(&cluster, 0, "PUT", "/v1/nodes/1/log-filter", r#"{"filter": "info"}"#);
    cluster.kill(0);
    (0..3).for_each(|node| cluster.restart(node).unwrap());
    (0..3).for_each(|node| cluster.wait_ready(node, Duration::from_secs(60)).unwrap());
    until("the call is recorded", || {
        let page = call(&cluster, 1, "GET", "/v1/audit?route=/log-filter", "");
        page["records"].as_array()?.iter().any(|it| it["change"]["outcome"] == "unknown").then_some(())
    });
}

#[test]
fn reading_past_the_end_of_the_cluster_log_succeeds_on_every_node() {
    let cluster = three_nodes(3);
    call(&cluster, 0, "POST", "/v1/partners", r#"{"name": "Shop"}"#);
    for node in cluster.nodes() {
        let lines = until("the node answers", || {
            let path = "/v1/audit/lines?trail=cluster&group=0&after=0&through=1000000";
            let response = ApiCall::new(&cluster, "GET", path).send_to(&node.http_address);
            (response.status == 200).then(|| response.text())
        });
        assert!(lines.contains("put_partner"), "{lines}");
    }
}
