//! Two of three disks are lost, and there is no backup.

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
