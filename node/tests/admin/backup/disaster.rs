//! Three nodes sell, lose a leader, and are lost. One moment is restored, and what came later is taken back in.

use super::*;

const MAILS: [&str; 2] = ["ada@example.org", "bob@example.org"];

fn entries_of(local: &Local, mail: &str) -> usize {
    let found = call(
        local,
        "POST",
        "/v1/subjects/search",
        json!({ "mail": mail }),
    );
    found["entries"].as_array().unwrap().len()
}

#[test]
fn a_lost_cluster_comes_back_at_a_moment_and_takes_in_what_it_told_later() {
    let store = tempfile::tempdir().unwrap();
    let (config, from) = (backed_up_to(store.path()), text(store.path()));
    let mut old = crate::support::nodes::start(3, config.clone());
    let event = open_event(&old);
    let [ada, bob] =
        [0, 1].map(|seat| confirm(&old, event, hold(&old, event, seat), MAILS[seat as usize]));
    let key = call(&old, "POST", "/v1/keys", json!({ "role": "sre" }))["key_id"].take();
    let key = key.as_str().unwrap();

    let leader = until("somebody leads", || {
        old.api().event_proved(event).ok()?.leader
    });
    let leader = old.index_of(leader).unwrap();
    old.kill(leader);
    sell(&old, event, 2);
    old.restart(leader).unwrap();
    old.wait_ready(leader, Duration::from_secs(60)).unwrap();
    let (confirmed_later, released_later) = (hold(&old, event, 3), hold(&old, event, 4));
    let at_ms = moment_between();

    call(&old, "POST", &order_path(event, &bob, "cancel"), json!({}));
    let release = format!(
        "/v1/events/{event}/holds/{}/release",
        released_later.as_str().unwrap()
    );
    call(&old, "POST", &release, json!({}));
    let mut later = vec![confirm(&old, event, confirmed_later, "")];
    later.extend([1, 4, 5].map(|seat| sell(&old, event, seat)));
    later[1] = call(
        &old,
        "POST",
        &order_path(event, &later[1], "tickets/1/reissue"),
        json!({}),
    );
    let reissued = call(
        &old,
        "POST",
        &order_path(event, &ada, "tickets/1/reissue"),
        json!({}),
    );
    let erased = call(
        &old,
        "POST",
        "/v1/subjects/erase",
        json!({ "mail": MAILS[0] }),
    );
    call(&old, "DELETE", &format!("/v1/keys/{key}"), json!({}));
    let revision = old.api().event_proved(event).unwrap().revision;
    until_covered(&config);
    must_say(
        &onsale(&["backup-drill", "--from", from]).unwrap(),
        "7 orders restored",
    );
    (0..3).for_each(|node| old.kill(node));

    let verified = onsale(&["verify-backup", "--from", from]).unwrap();
    assert!(!verified.contains("; 0 digests"), "{verified}");
    let heir = Heir::of(&old);
    for outside in [at_ms - 3_600_000, at_ms + 3_600_000] {
        must_say(
            &heir.restore(from, Some(outside)).unwrap_err(),
            "the backup covers",
        );
    }
    let said = heir.restore(from, Some(at_ms)).unwrap();
    println!("{verified}{said}");
    must_say(&said, "1 events, 3 orders");
    must_say(&said, "1 personal data entries erased, 1 keys revoked");
    must_say(
        &said,
        "4 orders confirmed, 1 cancelled, 0 partly returned, 1 holds released",
    );
    must_say(&heir.restore(from, None).unwrap_err(), "is not empty");

    // Two nodes of the lost cluster turn up again, and would be a majority.
    let mut new = heir.start();
    for node in [1, 2] {
        old.restart(node).unwrap();
        until_logged(&old, node, "must never sell again");
        old.kill(node);
    }
    for node in ["node-2", "node-3"] {
        std::fs::remove_dir_all(old.folder().join(node)).unwrap();
    }
    let receipt = erased["erasure"]["receipt"]
        .as_str()
        .or(erased["receipt"].as_str())
        .unwrap();
    must_say(
        &ctl(&new, &["privacy", "erasure", receipt]).unwrap_err(),
        "Erase again",
    );

    let restored = new.api().event_proved(event).unwrap();
    assert_eq!((restored.seats.sold, restored.seats.held), (3, 2));
    assert!(restored.revision > revision + 1_000_000);
    assert_eq!(MAILS.map(|mail| entries_of(&new, mail)), [0, 1]);
    assert!(
        !call(&new, "GET", "/v1/keys", json!({}))
            .to_string()
            .contains(key)
    );
    let printed = |local: &Local, order: &Value| {
        call(
            local,
            "GET",
            &order_path(event, order, "tickets"),
            json!({}),
        )["tickets"]
            .take()
    };
    assert_eq!(printed(&new, &ada), reissued["tickets"]);

    // Somebody else takes a seat before its order is back.
    hold(&new, event, 5);
    let gap = heir.gap();
    let said = ctl(&new, &["orders", "reinstate", text(&gap)]).unwrap_err();
    must_say(&said, "5 reinstated, 0 already applied, 1 in conflict");
    must_say(&said, later[3]["order_id"].as_str().unwrap());
    let again = ctl(&new, &["orders", "reinstate", text(&gap)]).unwrap_err();
    must_say(&again, "0 reinstated, 5 already applied, 1 in conflict");
    for order in &later[..3] {
        assert_eq!(printed(&new, order), order["tickets"]);
    }

    for _ in 0..2 {
        let joined = new.join_one().unwrap();
        new.api().promote(new.nodes()[joined].id).unwrap();
    }
    until("three nodes vote in every group", || {
        let groups = new.api().groups().ok()?;
        groups
            .iter()
            .all(|group| group.voters.len() == 3 && !group.members_changing)
            .then_some(())
    });
    new.kill(0);
    sell(&new, event, 6);
    assert_eq!(sold(&new, event), 6);
    until_covered(&heir.config);
    onsale(&["verify-backup", "--config", text(&heir.file)]).unwrap();
}
