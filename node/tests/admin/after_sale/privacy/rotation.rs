//! A rotation of the master key on three nodes.

use std::fs;

use super::*;

#[test]
fn rotation_requires_every_node_and_makes_the_old_key_unnecessary() {
    let mut sale = open(|_| {});
    sale.sell(&sale.shop, sale.event, &ADA);
    // Give the last node a key file of its own.
    let [shared, own] = ["master.key", "own.key"].map(|name| sale.local.directory().join(name));
    let (old, new) = (fs::read_to_string(&shared).unwrap(), "ab".repeat(32));
    fs::write(&own, &old).unwrap();
    sale.local.kill(2);
    let set_key = |config: &mut Config| config.privacy.master_key.clone_from(&own);
    sale.local.reconfigure(2, set_key).unwrap();
    sale.restart(2);

    // A rotation needs both keys, on separate lines, in every node's file.
    fs::write(&shared, format!("{}{new}", old.trim())).unwrap();
    let refusal = sale.run(0, "ctl master-key rotate", "").stderr;
    assert!(String::from_utf8_lossy(&refusal).contains("digits on each line"));
    fs::write(&shared, format!("{old}{new}")).unwrap();
    until("the rotation is refused", || {
        let refusal = sale.run(0, "ctl master-key rotate", "").stderr;
        String::from_utf8_lossy(&refusal).contains("node 3 lacks that key").then_some(())
    });
    fs::copy(&shared, &own).unwrap();
    let rotated = sale.ctl("master-key rotate");
    assert_eq!(rotated["retired_key_ids"].as_array().unwrap().len(), 1);
    assert_eq!(rotated["link_revocations"], 0);
    // A second rotation, after a leak, also revokes the links.
    let (leaked, new) = (new, "cd".repeat(32));
    for file in [&shared, &own] {
        fs::write(file, format!("{leaked}\n{new}")).unwrap();
    }
    let rotated = sale.ctl("master-key rotate --leaked");
    assert_eq!((&rotated["link_revocations"], rotated["retired_key_ids"].as_array().unwrap().len()), (&json!(1), 2));
    sale.sell(&sale.shop, sale.event, &BOB);

    // Afterwards, the old key alone is useless, and the new one alone reads data from before and after.
    sale.local.kill(2);
    fs::write(&own, &old).unwrap();
    sale.restart(2);
    let export = |mail: &str| sale.call(2, "POST /v1/subjects/export", json!({ "email": mail }));
    until("node 3 reports its key", || (sale.ctl("master-key show")["nodes"][2]["state"] == "wrong_key").then_some(()));
    assert!(export(ADA.mail).status >= 400);
    fs::write(&own, &new).unwrap();
    for customer in [&ADA, &BOB] {
        until("the new key alone finds and decrypts the contact", || {
            export(customer.mail).text().contains(customer.name).then_some(())
        });
    }
}
