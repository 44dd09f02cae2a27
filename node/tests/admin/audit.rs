//! The audit trails of real nodes: who changed what, who may read it, and what a kept checkpoint proves.

use std::time::Duration;

use onsale::config::Config;
use serde_json::{Value, json};
use tools::local::Local;

use crate::admin::HALL;
use crate::admin::ask::{Asked, until};
use crate::admin::matrix::house::{House, OTHERS, OURS, PRICES, best, id, id_text};
use crate::support::program::{as_operator, stdout_of};

/// Returns of each record that a search finds, the oldest first, its command or cause.
fn commands(page: &Value) -> Vec<&str> {
    let records = page["records"].as_array().expect("is a page").iter().rev();
    let names = records.map(|it| {
        it["change"]["command"]
            .as_str()
            .or(it["money"]["cause"].as_str())
    });
    names.map(Option::unwrap_or_default).collect()
}

/// Runs the program in the cluster's folder, and returns its output or its error.
fn onsale(cluster: &Local, node: usize, words: &str) -> Result<String, String> {
    stdout_of(as_operator(cluster, node, words).current_dir(cluster.folder()))
}

/// Calls a node until it succeeds, under one key.
fn done(cluster: &Local, node: usize, method: &'static str, path: &str, body: &str) -> Value {
    let key = id_text(&id());
    until(path, || {
        let asked = Asked::by(cluster, method, path).header("idempotency-key", &key);
        let answer = asked
            .body(body)
            .send_to(&cluster.nodes()[node].http_address);
        (answer.status < 300).then(|| serde_json::from_slice(&answer.body).unwrap_or_default())
    })
}

fn three_nodes(replicas: u32) -> Local {
    let mut base = Config::default();
    base.cluster.replicas = replicas;
    base.cluster.sale_groups = 2;
    let cluster = crate::support::nodes::start(3, base);
    for node in 0..3 {
        done(&cluster, node, "POST", "/v1/upgrade/finish", "");
    }
    cluster
}

/// Deletes an event. After an unknown outcome it may be gone already.
fn delete(cluster: &Local, node: usize, path: &str) {
    until("the event is deleted", || {
        let answer =
            Asked::by(cluster, "DELETE", path).send_to(&cluster.nodes()[node].http_address);
        matches!(answer.status, 204 | 404).then_some(())
    });
}

fn create(cluster: &Local, node: usize) -> (u64, String) {
    let created = done(
        cluster,
        node,
        "POST",
        "/v1/events?name=Aida&dedupe=true",
        HALL,
    );
    let event = created["event_id"].as_u64().expect("has an id");
    (event, format!("/v1/events/{event}"))
}

#[test]
fn each_role_reads_the_records_of_what_it_may_read() {
    let mut house = House::start();
    let (anna, annas) = house.key(json!({ "role": "organiser", "organiser": OURS }));
    let [sre, auditor] = ["sre", "auditor"].map(|role| house.key(json!({ "role": role })).1);
    let (ours, others) = (house.event(OURS), house.event(OTHERS));
    let path = format!("/v1/events/{ours}");
    assert_eq!(
        house
            .ask(&annas, "PUT", &format!("{path}/prices"), PRICES)
            .status,
        200
    );
    assert_eq!(
        house
            .ask(&annas, "POST", &format!("{path}/resume"), "")
            .problem(),
        "PHASE_FORBIDS"
    );
    assert_eq!(
        house
            .ask(&auditor, "POST", &format!("{path}/close"), "")
            .problem(),
        "FORBIDDEN"
    );
    house.done("POST", &format!("{path}/open"), "");
    let order = id_text(&house.order(best(ours, 1)));
    house.done("POST", &format!("{path}/orders/{order}/cancel"), "");

    let search = |key: &str, query: &str| house.ask(key, "GET", &format!("/v1/audit?{query}"), "");
    let by_anna = search(&auditor, &format!("actor={anna}")).json();
    assert_eq!(commands(&by_anna), ["set_prices", "resume_sale"]);
    assert_eq!(by_anna["records"][0]["change"]["outcome"], "PHASE_FORBIDS");
    let priced = &by_anna["records"][1]["change"];
    assert_eq!(
        (&priced["role"], &priced["object"]),
        (&json!("organiser"), &json!(format!("{path}/prices")))
    );
    let hash = ring::digest::digest(&ring::digest::SHA256, PRICES.as_bytes());
    assert_eq!(priced["body_sha256"], hex::encode(hash.as_ref()));
    assert_eq!(
        commands(&search(&auditor, "route=/close").json()),
        [""; 0],
        "refused at the door"
    );

    let own = search(&annas, "").json();
    // She sees her event and the creation of her own key, but not the other two keys.
    let records = own["records"].as_array().unwrap().iter();
    let (of_keys, of_event): (Vec<_>, Vec<_>) =
        records.partition(|record| record["change"]["command"] == "put_key");
    assert_eq!(of_keys.len(), 1, "{of_keys:?}");
    assert!(of_keys[0].to_string().contains(&anna), "{of_keys:?}");
    let audited = search(&auditor, &format!("event_id={ours}")).json();
    assert_eq!(json!(of_event), audited["records"]);
    let (own, of_sre) = (commands(&own), search(&sre, "").json());
    let of_sre = commands(&of_sre);
    for name in ["reserve_sale", "open_sale"] {
        assert!(own.contains(&name) && of_sre.contains(&name), "{name}");
    }
    for name in ["sale", "return", "cancel_order"] {
        assert!(
            own.contains(&name) && !of_sre.contains(&name),
            "{name}: {own:?}"
        );
    }
    assert!(!of_sre.contains(&"put_key"));
    assert_eq!(
        search(&annas, &format!("event_id={others}")).problem(),
        "UNKNOWN_EVENT"
    );
    assert_eq!(search(&annas, "from=yesterday").problem(), "BAD_REQUEST");

    // A trial's books go when it is begun anew, and the check says so.
    onsale(&house.local, 0, "ctl audit checkpoint kept").expect("is taken");
    house.done("POST", &format!("{path}/reopen"), "");
    onsale(&house.local, 0, "ctl audit export all").expect("is written");
    let said = onsale(&house.local, 0, "verify-audit all --checkpoint kept").expect("is true");
    assert!(
        said.contains(&format!("Not checked: \"event/{ours}/trial-0/")),
        "{said}"
    );
}

#[test]
fn a_secret_in_a_path_reaches_no_record() {
    let mut house = House::start();
    let (key_id, key) = house.key(json!({ "role": "auditor" }));
    let secret = key.rsplit('_').next().expect("has parts");
    let event = house.event(OURS);
    let ask =
        |method, path: String, body| house.ask(house.local.operator_key(), method, &path, body);
    for text in [&*key, secret] {
        assert_eq!(
            ask("DELETE", format!("/v1/keys/{text}"), "").problem(),
            "UNKNOWN_KEY"
        );
        ask(
            "POST",
            format!("/v1/events/{event}/post/{text}/rewind"),
            r#"{"through": 0}"#,
        );
    }
    house.done("DELETE", &format!("/v1/keys/{key_id}"), "");
    let all = house.done("GET", "/v1/audit", "").to_string();
    house.has_no_secret(&all);
    assert!(all.contains(&format!("/v1/keys/{key_id}")), "{all}");
}

#[test]
fn an_organiser_finds_nothing_of_a_deleted_event_whose_id_came_again() {
    let mut house = House::start();
    let (_, annas) = house.key(json!({ "role": "organiser", "organiser": OURS }));
    let key = id_text(&id());
    let create = |organiser: &str| {
        let path = format!("/v1/events?name=Aida&dedupe=true&organiser={organiser}");
        let asked = Asked::by(&house.local, "POST", &path).header("idempotency-key", &key);
        let created = asked
            .body(HALL)
            .send_to(&house.local.nodes()[0].http_address);
        created.json()["event_id"].as_u64().expect("has an id")
    };
    let event = create(OTHERS);
    house.done("PUT", &format!("/v1/events/{event}/prices"), PRICES);
    house.done("DELETE", &format!("/v1/events/{event}"), "");
    assert_eq!(create(OURS), event);

    let (all, own) = (
        house.done("GET", "/v1/audit", ""),
        house.ask(&annas, "GET", "/v1/audit", "").json(),
    );
    let (all, own) = (commands(&all), commands(&own));
    for name in ["set_prices", "delete_sale", "remove_sale"] {
        assert!(
            all.contains(&name) && !own.contains(&name),
            "{name}: {own:?}"
        );
    }
    assert_eq!(
        own.iter().filter(|name| **name == "reserve_sale").count(),
        1
    );
}

#[test]
fn a_call_that_is_passed_on_has_one_record_and_any_node_finds_it() {
    let cluster = three_nodes(1);
    let (event, path) = create(&cluster, 0);
    for node in 0..3 {
        // Through the gateway, and over a hop.
        done(
            &cluster,
            node,
            "PUT",
            &format!("{path}/note"),
            r#"{"note": "Doors at seven"}"#,
        );
        done(
            &cluster,
            node,
            "PUT",
            "/v1/nodes/2/sampling",
            r#"{"ratio": 0.0}"#,
        );
    }
    delete(&cluster, 1, &path);
    for node in 0..3 {
        let search = |query: &str| done(&cluster, node, "GET", &format!("/v1/audit?{query}"), "");
        assert_eq!(
            commands(&search(&format!("event_id={event}&route=note"))),
            ["set_note"; 3]
        );
        // Its answer does not wait long for the record.
        let is_there = || (commands(&search("route=sampling")) == [""; 3]).then_some(());
        until("each change of a node's sampling has one record", is_there);
        let deletion = search("route=DELETE");
        for step in ["delete_sale", "remove_sale"] {
            assert!(commands(&deletion).contains(&step), "{deletion}");
        }
        onsale(&cluster, node, &format!("ctl audit export {node}")).expect("is written");
    }
    let table = onsale(&cluster, 2, "ctl audit search --route note --page-size 2").expect("finds");
    assert!(
        table.contains("http.operator_key (operator)") && table.contains("more: --page"),
        "{table}"
    );
}

#[test]
fn a_kept_checkpoint_holds_through_a_new_leader_and_a_restart_from_snapshots() {
    let mut cluster = three_nodes(3);
    let ((event, path), (_, gone)) = (create(&cluster, 0), create(&cluster, 1));
    done(&cluster, 0, "PUT", &format!("{path}/prices"), PRICES);
    let transfer = r#"{"kind": "organiser_paid", "amount": "12.50", "reference": "r"}"#;
    done(
        &cluster,
        1,
        "POST",
        &format!("{path}/books/transfers"),
        transfer,
    );
    done(&cluster, 2, "PUT", &format!("{gone}/prices"), PRICES);
    let taken = until("a checkpoint", || {
        onsale(&cluster, 0, "ctl audit checkpoint kept").ok()
    });
    let key = taken
        .split_whitespace()
        .last()
        .expect("names the key")
        .to_owned();
    let again = onsale(&cluster, 0, "ctl audit checkpoint kept").expect_err("replaces none");
    assert!(again.contains("cannot create kept"), "{again}");
    delete(&cluster, 0, &gone);

    let leader = until("somebody leads", || {
        done(&cluster, 0, "GET", &path, "")["leader"].as_u64()
    });
    let leader = cluster.index_of(leader).expect("is a node");
    cluster.kill(leader);
    done(
        &cluster,
        (leader + 1) % 3,
        "POST",
        &format!("{path}/open"),
        "",
    );
    cluster.restart(leader).expect("starts");
    cluster
        .wait_ready(leader, Duration::from_secs(60))
        .expect("catches up");

    for group in cluster.api().groups().expect("are listed") {
        for node in 0..3 {
            done(
                &cluster,
                node,
                "POST",
                &format!("/v1/groups/{}/snapshot", group.group_id),
                "",
            );
        }
    }
    until("all have a snapshot", || {
        let groups = done(&cluster, 0, "GET", "/v1/groups", "");
        let mut members = groups["groups"]
            .as_array()?
            .iter()
            .flat_map(|group| group["members"].as_array())
            .flatten();
        members
            .all(|member| member["snapshot"].as_u64() > Some(0))
            .then_some(())
    });
    (0..3).for_each(|node| cluster.kill(node));
    (0..3).for_each(|node| cluster.restart(node).expect("starts"));
    (0..3).for_each(|node| {
        cluster
            .wait_ready(node, Duration::from_secs(60))
            .expect("is ready")
    });

    let file =
        String::from_utf8(cluster.api().audit_export().expect("is exported")).expect("is text");
    let verify = |file: &str| {
        std::fs::write(cluster.folder().join("all"), file).expect("is written");
        onsale(
            &cluster,
            0,
            &format!("verify-audit all --checkpoint kept --key {key}"),
        )
    };
    let said = verify(&file).expect("is true");
    assert!(
        said.starts_with("verified: ") && said.contains(" in 4 audit logs"),
        "{said}"
    );
    assert_eq!(file.matches(r#""command":"open_sale""#).count(), 1);
    let fault =
        verify(&file.replacen(r#""amount":1250"#, r#""amount":1350"#, 1)).expect_err("is forged");
    assert!(
        fault.contains(&format!("record 1 of \"event/{event}/money/")),
        "{fault}"
    );
}

#[test]
fn lines_beyond_the_end_of_the_clusters_trail_are_no_fault_of_any_node() {
    let cluster = three_nodes(3);
    done(&cluster, 0, "POST", "/v1/partners", r#"{"name": "Shop"}"#);
    for node in cluster.nodes() {
        let lines = until("the node answers", || {
            let path = "/v1/audit/lines?trail=cluster&group=0&after=0&through=1000000";
            let answer = Asked::by(&cluster, "GET", path).send_to(&node.http_address);
            (answer.status == 200).then(|| answer.text())
        });
        assert!(lines.contains("put_partner"), "{lines}");
    }
}
