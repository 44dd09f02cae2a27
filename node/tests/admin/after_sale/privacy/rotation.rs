//! A rotation of the master key on three nodes.

use std::fs;

use super::*;

#[test]
fn rotation_needs_every_node_and_outlives_the_old_key() {
    let mut night = open(|_| {});
    night.sell(&night.shop, night.event, &ADA);
    let [shared, own] = ["master.key", "own.key"].map(|name| night.local.folder().join(name));
    let (old, new) = (fs::read_to_string(&shared).unwrap(), "ab".repeat(32));
    fs::write(&own, &old).unwrap();
    night.local.kill(2);
    let named = |config: &mut Config| config.privacy.master_key.clone_from(&own);
    night.local.reconfigure(2, named).unwrap();
    night.revive(2);

    fs::write(&shared, format!("{}{new}", old.trim())).unwrap();
    let refusal = night.run(0, "ctl master-key rotate", "").stderr;
    assert!(String::from_utf8_lossy(&refusal).contains("digits on each line"));
    fs::write(&shared, format!("{old}{new}")).unwrap();
    until("the rotation is refused", || {
        let refusal = night.run(0, "ctl master-key rotate", "").stderr;
        String::from_utf8_lossy(&refusal)
            .contains("node 3 lacks that key")
            .then_some(())
    });
    fs::copy(&shared, &own).unwrap();
    let rotated = night.ctl("master-key rotate");
    assert_eq!(rotated["retired_key_ids"].as_array().unwrap().len(), 1);
    night.sell(&night.shop, night.event, &BOB);

    night.local.kill(2);
    fs::write(&own, &old).unwrap();
    night.revive(2);
    let export = |mail: &str| {
        night.ask(
            2,
            night.local.operator_key(),
            "POST /v1/subjects/export",
            json!({ "mail": mail }),
        )
    };
    until("node 3 reports its key", || {
        (night.ctl("master-key show")["nodes"][2]["state"] == "wrong_key").then_some(())
    });
    assert!(export(ADA.mail).status >= 400);
    fs::write(&own, &new).unwrap();
    for who in [&ADA, &BOB] {
        until("the new key alone finds and opens the contact", || {
            export(who.mail).text().contains(who.name).then_some(())
        });
    }
}
