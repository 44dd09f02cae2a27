//! A three-node cluster fails over and is then lost. It is restored to an earlier time, and later orders are
//! reinstated from the *gap* file, in which the restore lists what was acknowledged after that time.

use super::*;

const EMAILS: [&str; 2] = ["ada@example.org", "bob@example.org"];

fn count_entries(local: &LocalCluster, email: &str) -> usize {
    let found = post(local, "/v1/subjects/search", json!({ "email": email }));
    found["entries"].as_array().unwrap().len()
}

#[test]
fn lost_cluster_is_restored_to_a_point_in_time_and_reinstates_later_orders() {
    let store = tempfile::tempdir().unwrap();
    let (config, from) = (backup_config(store.path()), path_str(store.path()));
    let mut old = crate::support::nodes::start(3, config.clone());
    let event = open_event(&old);
    let [ada, bob] = [0, 1].map(|seat| confirm(&old, event, hold(&old, event, seat), EMAILS[seat as usize]));
    let key = post(&old, "/v1/keys", json!({ "role": "sre" }))["key_id"].take();
    let key = key.as_str().unwrap();

    // Fail over, so that the backup spans two leaders.
    let leader = until("there is a leader", || old.api().event_linearizable(event).ok()?.leader);
    let leader = old.index_of(leader).unwrap();
    old.kill(leader);
    sell(&old, event, 2);
    old.restart(leader).unwrap();
    old.wait_ready(leader, Duration::from_secs(60)).unwrap();
    let (confirmed_later, released_later) = (hold(&old, event, 3), hold(&old, event, 4));
    let at_ms = restore_point();

    // Changes after the restore point. The restore itself must keep the erasure, the key's revocation and Ada's new
    // code. The rest goes into the gap file.
    post(&old, &order_path(event, &bob, "cancel"), json!({}));
    let hold_id = released_later.as_str().unwrap();
    let release = format!("/v1/events/{event}/holds/{hold_id}/release");
    post(&old, &release, json!({}));
    let mut later = vec![confirm(&old, event, confirmed_later, "")];
    later.extend([1, 4, 5].map(|seat| sell(&old, event, seat)));
    let reissue = |order: &Value| {
        let path = order_path(event, order, "tickets/1/reissue");
        post(&old, &path, json!({}))
    };
    later[1] = reissue(&later[1]);
    let reissued = reissue(&ada);
    let erased = post(&old, "/v1/subjects/erase", json!({ "email": EMAILS[0] }));
    call(&old, "DELETE", &format!("/v1/keys/{key}"), json!({}));
    let revision = old.api().event_linearizable(event).unwrap().revision;
    until_backed_up(&config);
    let drill = onsale(&["backup-drill", "--config", path_str(&old.directory().join("node-1.toml"))]);
    assert_ok(drill, "7 orders restored");
    (0..3).for_each(|node| old.kill(node));

    // The cluster is lost. Restore it on a spare node.
    let verified = onsale(&["verify-backup", "--from", from]).unwrap();
    assert!(!verified.contains("; 0 digests"), "{verified}");
    let spare = SpareNode::replacing(&old);
    for outside in [at_ms - 3_600_000, at_ms + 3_600_000] {
        assert_err(spare.restore(from, Some(outside)), "the backup covers");
    }
    let output = spare.restore_for_review(from, at_ms).unwrap();
    println!("{verified}{output}");
    assert_contains(&output, "1 events, 3 orders");
    assert_contains(&output, "1 personal data entries erased, 1 keys revoked");
    assert_contains(&output, "4 orders confirmed, 1 cancelled, 0 partly returned, 1 holds released");
    assert_err(spare.restore(from, None), "is not empty");

    // Two nodes of the lost cluster restart. They must not sell, although together they would be a majority.
    let mut new = spare.start();
    for node in [1, 2] {
        old.restart(node).unwrap();
        until_logged(&old, node, "must never sell again");
        old.kill(node);
    }
    for node in ["node-2", "node-3"] {
        std::fs::remove_dir_all(old.directory().join(node)).unwrap();
    }
    // Neither the counter nor a door opens before the review has ended.
    for path in ["counter/holds", "gate/redeem"] {
        let request = ApiCall::new(&new, "POST", &format!("/v1/events/{event}/{path}")).body("{}");
        assert_contains(&request.send_to(&new.nodes()[0].http_address).text(), "sales and doors are closed");
    }
    open_without_reinstating(&new, event);
    let receipt = erased["erasure"]["receipt"].as_str();
    let receipt = receipt.or(erased["receipt"].as_str()).unwrap();
    assert_err(ctl(&new, &["privacy", "erasure", receipt]), "Erase again");

    // The revision jumps ahead, so that none of the old cluster's is reused.
    let restored = new.api().event_linearizable(event).unwrap();
    assert_eq!((restored.seats.sold, restored.seats.held), (3, 2));
    assert!(restored.revision > revision + 1_000_000);
    assert_eq!(EMAILS.map(|email| count_entries(&new, email)), [0, 1]);
    assert!(!get(&new, "/v1/keys").to_string().contains(key));
    assert_eq!(tickets(&new, event, &ada), reissued["tickets"]);

    // Another buyer takes a seat before its order is reinstated.
    hold(&new, event, 5);
    let gap = spare.gap_file();
    let output = ctl(&new, &["orders", "reinstate", path_str(&gap)]).unwrap_err();
    assert_contains(&output, "5 reinstated, 0 already applied, 1 in conflict");
    assert_contains(&output, later[3]["order_id"].as_str().unwrap());
    let again = ctl(&new, &["orders", "reinstate", path_str(&gap)]).unwrap_err();
    assert_contains(&again, "0 reinstated, 5 already applied, 1 in conflict");
    for order in &later[..3] {
        assert_eq!(tickets(&new, event, order), order["tickets"]);
    }
    // The held seat has a ticket, so the event waits for a decision.
    assert_eq!(get(&new, &format!("/v1/events/{event}"))["phase"], "paused");
    post(&new, &format!("/v1/events/{event}/resume"), json!({}));

    // Grow back to three nodes, which survive a failure and have a valid backup.
    for _ in 0..2 {
        let joined = new.join_one().unwrap();
        new.api().promote(new.nodes()[joined].id).unwrap();
    }
    until("three nodes vote in every group", || {
        let groups = new.api().groups().ok()?;
        groups.iter().all(|group| group.voters.len() == 3 && !group.members_changing).then_some(())
    });
    new.kill(0);
    sell(&new, event, 6);
    assert_eq!(sold(&new, event), 6);
    until_backed_up(&spare.config);
    onsale(&["verify-backup", "--config", path_str(&spare.file)]).unwrap();
}
