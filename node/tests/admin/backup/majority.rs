//! Two of three disks are lost, and there is no backup.

use super::*;

#[test]
fn cluster_continues_from_its_last_node() {
    let mut local = crate::admin::start(3, Config::default());
    let event = open_event(&local);
    let order = sell(&local, event, 0);
    let recover = |local: &Local, words: &str| {
        let words: Vec<&str> = ["nodes", "recover"]
            .into_iter()
            .chain(words.split(' '))
            .collect();
        ctl(local, &words)
    };
    let refusal = |local: &Local, words| recover(local, words).unwrap_err();
    must_say(
        &refusal(&local, "--lost 3 --accept-data-loss"),
        "keeps a majority",
    );
    must_say(
        &refusal(&local, "--lost 2,3 --accept-data-loss"),
        "still answers",
    );
    until("node 1 has the order", || {
        ctl(
            &local,
            &["orders", "show", order["order_id"].as_str().unwrap()],
        )
        .ok()
    });

    // The survivor is restarted without a majority, so it has only what is on its disk.
    (0..3).for_each(|node| local.kill(node));
    local.restart(0).unwrap();
    until("the survivor answers", || {
        ctl(&local, &["nodes", "list"]).ok()
    });
    must_say(&refusal(&local, "--lost 2,3"), "--accept-data-loss");
    must_say(
        &refusal(&local, "--lost 2,7 --accept-data-loss"),
        "no node 7",
    );
    for outcome in ["Sales have resumed", "Nothing was changed"] {
        must_say(
            &recover(&local, "--lost 2,3 --accept-data-loss").unwrap(),
            outcome,
        );
    }
    local.wait_ready(0, Duration::from_secs(60)).unwrap();
    let back = call(
        &local,
        "GET",
        &order_path(event, &order, "tickets"),
        json!({}),
    );
    assert_eq!(back["tickets"], order["tickets"]);
    sell(&local, event, 1);
    assert_eq!(sold(&local, event), 2);
    must_say(
        &ctl(&local, &["nodes", "list"]).unwrap(),
        "Redundancy is reduced",
    );

    local.restart(1).unwrap();
    until_logged(&local, 1, "must never sell again");
}
