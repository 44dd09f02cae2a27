//! Two of three disks are lost.

use super::*;

#[test]
fn cluster_continues_from_its_last_node() {
    let mut local = crate::admin::start(3, Config::default());
    let event = open_event(&local);
    let order = sell(&local, event, 0);
    let recover = |local: &LocalCluster, args: &str| {
        let command = format!("nodes recover {args}");
        ctl(local, &Vec::from_iter(command.split(' ')))
    };
    let refusal = |local: &LocalCluster, args| recover(local, args).unwrap_err();
    assert_contains(&refusal(&local, "--lost 3 --accept-data-loss"), "keeps a majority");
    assert_contains(&refusal(&local, "--lost 2,3 --accept-data-loss"), "still answers");
    until("node 1 has the order", || {
        let id = order["order_id"].as_str().unwrap();
        ctl(&local, &["orders", "show", id]).ok()
    });

    // The survivor is restarted without a majority, so it has only what is on its disk.
    (0..3).for_each(|node| local.kill(node));
    local.restart(0).unwrap();
    until("the survivor answers", || ctl(&local, &["nodes", "list"]).ok());
    assert_contains(&refusal(&local, "--lost 2,3"), "--accept-data-loss");
    assert_contains(&refusal(&local, "--lost 2,7 --accept-data-loss"), "no node 7");
    for outcome in ["Sales have resumed", "Nothing was changed"] {
        assert_ok(recover(&local, "--lost 2,3 --accept-data-loss"), outcome);
    }
    local.wait_ready(0, Duration::from_secs(60)).unwrap();
    assert_eq!(tickets(&local, event, &order), order["tickets"]);
    let number = invoices::next_number(&local);
    assert!(number.ends_with("-00001") && number != "REC-00001");
    sell(&local, event, 1);
    assert_eq!(sold(&local, event), 2);
    assert_ok(ctl(&local, &["nodes", "list"]), "Redundancy is reduced");

    local.restart(1).unwrap();
    until_logged(&local, 1, "must never sell again");
}

#[test]
fn survivor_that_was_behind_gets_the_rest_from_the_backup_despite_a_crash() {
    let store = tempfile::tempdir().unwrap();
    let config = backup_config(store.path());
    let mut local = crate::support::nodes::start(3, config.clone());
    let [event, cancelled] = [(); 2].map(|()| open_event(&local));
    let email = json!({ "email": "ada@example.org" });
    let key = post(&local, "/v1/keys", json!({ "role": "sre" }))["key_id"].take();
    let key = key.as_str().unwrap();
    let known = confirm(&local, event, hold(&local, event, 0), "ada@example.org");
    until("node 1 has the order", || ctl(&local, &["orders", "show", known["order_id"].as_str()?]).ok());

    local.kill(0);
    let lost = sell(&local, event, 1);
    post(&local, &format!("/v1/events/{cancelled}/cancel"), json!({ "name": "Night" }));
    post(&local, "/v1/subjects/erase", email.clone());
    call(&local, "DELETE", &format!("/v1/keys/{key}"), json!({}));
    until_backed_up(&config);
    (1..3).for_each(|node| local.kill(node));

    local.restart(0).unwrap();
    until("the survivor answers", || ctl(&local, &["nodes", "list"]).ok());
    post(&local, "/v1/cluster/recover", json!({ "lost_nodes": [2, 3], "accept_data_loss": true }));
    assert_ne!(get(&local, "/v1/recovery")["recovery"]["step"], "done");
    local.kill(0);
    local.restart(0).unwrap();
    local.wait_ready(0, Duration::from_secs(60)).unwrap();

    let report = get(&local, "/v1/recovery")["recovery"].take();
    assert_eq!((&report["step"], &report["decisions"]), (&json!("done"), &json!([])), "{report}");
    assert_eq!(report["new_backup"], format!("{}/generation-2", config.backup.to));
    assert_eq!(tickets(&local, event, &lost), lost["tickets"]);
    assert_eq!(get(&local, &format!("/v1/events/{cancelled}/returns"))["fate"], "cancelled");
    assert_eq!(post(&local, "/v1/subjects/search", email)["entries"], json!([]));
    assert!(!get(&local, "/v1/keys").to_string().contains(key));
    sell(&local, event, 2);
    assert_eq!(sold(&local, event), 3);
}
