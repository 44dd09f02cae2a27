//! After an erasure, no file on any node contains the person's data. A node *scrubs* erased data from its disk by
//! writing new snapshots and purging its log.
//!
//! A [`Footprint`] searches the nodes' files for a person's plain text and for the keys that decrypt it. Each `sell`
//! stores two encrypted entries: the buyer's contact and the ticket's holder. Node IDs are node indexes plus 1, and an
//! event that is *resting* has been archived to a file.

use super::*;

#[test]
fn erasure_covers_snapshots_restarts_and_an_offline_follower() {
    let mut sale = open(|_| {});
    let plan = venue::plan("Hall", 1, 50);
    let second = new_event("Tosca", "Hall", 600, &plan);
    let second = sale.local.api().open_event(&second).unwrap().event_id;
    let (events, dir) = ([sale.event, second], sale.local.directory().to_owned());
    let key = sale.local.api().create_partner("Other shop").unwrap().key;
    let other_shop = sale.client(&key, sale.event);
    sale.sell(&other_shop, sale.event, &BOB);
    let order = sale.sell(&sale.shop, sale.event, &ADA);
    // This scrub moves the first encrypted entries from the log into snapshots.
    sale.until_scrubbed(&sale.ctl("privacy erase --email nobody@example.org")["erasure"]);
    let key = sale.ctl("keys add --partner 1")["key"].take();
    sale.sell(&sale.client(key.as_str().unwrap(), second), second, &ADA);
    // First prove that the search finds the data while it exists.
    let [ada, bob] = [ADA, BOB].map(|it| Footprint::collect(&dir, &events, it.name));
    assert!(ada.envelope_count() >= 4);
    assert_eq!(ada.texts_in(&dir), [].into());
    for node in 0..3 {
        until("the search finds keys in the log and in a snapshot", || {
            let files = ada.keys_in(&sale.data_dir(node));
            let has = |suffix: &str| files.iter().any(|file| file.extension().unwrap() == suffix);
            (has("wal") && has("snap")).then_some(())
        });
    }
    let exported = sale.ctl("privacy export --phone 07700-900123");
    assert_eq!(exported["entries"].as_array().unwrap().len(), 4);
    assert_eq!(exported["entries"][1]["texts"]["document"], ADA.document);
    std::fs::write(dir.join("export.json"), exported.to_string()).unwrap();
    assert_eq!(ada.texts_in(&dir).len(), 1, "the search finds texts");
    std::fs::remove_file(dir.join("export.json")).unwrap();

    // Erase Ada while one node is down. The receipt lists that node as pending until it returns.
    sale.local.kill(2);
    let person =
        Some(pb::Person { known_by: Some(pb::person::KnownBy::Subject(ADA.subject.into())), is_verified: false });
    let erase = pb::EraseSubjectRequest { person: person.clone() };
    let receipt = rpc!(sale, AfterSale.erase_subject, erase).unwrap().receipt;
    until("the two running nodes have scrubbed", || {
        let request = pb::GetErasureRequest { receipt: receipt.clone() };
        let response = rpc!(sale, AfterSale.get_erasure, request).unwrap();
        assert!(response.pending_nodes.contains(&3));
        (response.scrubbed_nodes == [1, 2]).then_some(())
    });
    ada.assert_absent_from(&sale.data_dir(0));
    ada.assert_absent_from(&sale.data_dir(1));
    assert!(!ada.keys_in(&sale.data_dir(2)).is_empty());
    // The other nodes have purged their logs, so this one catches up from snapshots.
    sale.restart(2);
    sale.until_scrubbed(&json!({ "receipt": receipt }));
    ada.assert_absent_from(&dir);

    // After a full restart, Ada is still erased. Bob, who has the same customer ID at another shop, is not.
    (0..3).for_each(|node| sale.local.kill(node));
    (0..2).for_each(|node| sale.local.restart(node).unwrap());
    sale.restart(2);
    sale.until_scrubbed(&json!({ "receipt": receipt }));
    let export = pb::ExportSubjectRequest { person };
    let remaining = |shop: &TicketClient| {
        let response =
            shop.call(export.clone(), |node, request| async { Client::new(node).export_subject(request).await });
        sale.block_on(response).entries.len()
    };
    assert_eq!((remaining(&sale.shop), remaining(&other_shop)), (0, 2));
    ada.assert_absent_from(&dir);
    assert!(!bob.keys_in(&dir).is_empty());
    // The ticket has lost its holder's name, but the gate has no reason to refuse it.
    let ticket = sale.block_on(sale.shop.tickets(&order)).remove(0);
    assert_eq!(&*ticket.holder, "");
    let refusal = sale.redeem("code", &ticket.code);
    assert_eq!(&*refusal, "");
}

#[test]
fn erasures_share_a_scrub_that_survives_restarts_and_replicates() {
    // After the first scrub, the long pause delays the next one until a node restarts.
    let mut sale = open(|config| config.privacy.scrub_pause_s = 3_600);
    let dir = sale.local.directory().to_owned();
    sale.sell(&sale.shop, sale.event, &ADA);
    sale.until_scrubbed(&sale.ctl("privacy erase --email nobody@example.org")["erasure"]);
    let ada = Footprint::collect(&dir, &[sale.event], ADA.name);
    sale.local.kill(2);
    sale.ctl("privacy erase --document c01x-00t47");
    let erasure = sale.ctl("privacy erase --email nobody@example.org")["erasure"].take();
    sale.restart(2);
    until("only the follower has scrubbed", || {
        (sale.ctl("privacy erasure")["scrubbed_nodes"] == json!([3])).then_some(())
    });
    ada.assert_absent_from(&sale.data_dir(2));
    for node in 0..2 {
        assert!(!ada.keys_in(&sale.data_dir(node)).is_empty());
        sale.local.kill(node);
        sale.restart(node);
    }
    sale.until_scrubbed(&erasure);
    ada.assert_absent_from(&dir);
    for node in sale.local.nodes() {
        until("each has scrubbed twice for three erasures", || {
            let log = std::fs::read_to_string(&node.log).unwrap();
            (log.matches("erased data is scrubbed").count() == 2).then_some(())
        });
    }
}

#[test]
fn expired_data_is_also_erased_from_a_former_replica() {
    let mut sale = open(|config| (config.cluster.replicas, config.cluster.sale_groups) = (1, 1));
    let (api, dir) = (sale.local.api(), &sale.local.directory().to_owned());
    sale.sell(&sale.shop, sale.event, &ADA);
    let ada = Footprint::collect(dir, &[sale.event], ADA.name);
    let first = until("there is a leader", || api.event(sale.event).ok()?.leader);
    let node = sale.local.index_of(first).unwrap();
    let group = api.event(sale.event).unwrap().group;
    // Plant a snapshot file on the only replica's node, then move the replica away.
    let snapshot = format!("snapshots/g{group:010}-i{:020}-t{:020}.snap", 0, 0);
    let leftover = sale.data_dir(node).join(snapshot);
    std::fs::write(&leftover, "").unwrap();
    api.drain(first).unwrap();
    until("the replica has moved", || {
        let log = std::fs::read_to_string(&sale.local.nodes()[node].log).unwrap();
        log.contains("a replica was moved away").then_some(())
    });
    let is_deleted = || (!leftover.exists()).then_some(());
    until("its snapshots are gone", is_deleted);
    // Plant it again, as if the node had crashed between deleting the replica's log and its snapshots.
    sale.local.kill(node);
    std::fs::write(&leftover, "").unwrap();
    sale.restart(node);
    until("the leftover is gone", is_deleted);
    // The node's other files still contain Ada's keys.
    assert!(!ada.keys_in(&sale.data_dir(node)).is_empty());
    until("she is a customer", || {
        let list = sale.call(node, "GET /v1/customers", json!(null)).json();
        (list["total"] == 1).then_some(())
    });

    for (purpose, remaining) in [("admission", 1), ("contact", 0)] {
        sale.ctl(&format!("privacy set EVENT --purpose {purpose} --keep-days 0"));
        until("the purpose's data has expired", || {
            (sale.ctl("privacy show EVENT")["entries"] == remaining).then_some(())
        });
    }
    assert_eq!(sale.ctl("privacy show EVENT")["expired"], 2);
    let leader = until("there is a leader", || api.event(sale.event).ok()?.leader);
    let node = sale.local.index_of(leader).unwrap();
    // The organiser drops the hash of her address a few seconds after the event, in an erasure of its own.
    until("her customer record has ended", || {
        let list = sale.call(node, "GET /v1/customers", json!(null)).json();
        (list["total"] == 0).then_some(())
    });
    sale.until_scrubbed(&sale.call(node, "GET /v1/erasures", json!(null)).json());
    ada.assert_absent_from(dir);
}

#[test]
fn erasure_covers_the_former_group_of_a_moved_event() {
    let sale = open(|config| (config.sale.move_keep_s, config.sale.move_pause_max_ms) = (0, 20_000));
    let (api, dir) = (sale.local.api(), sale.local.directory().to_owned());
    sale.sell(&sale.shop, sale.event, &ADA);
    let ada = Footprint::collect(&dir, &[sale.event], ADA.name);
    api.checkpoint().unwrap();
    // The other of the two sale groups, 1 and 2.
    let to = 3 - api.event(sale.event).unwrap().group;
    let moved = sale.ctl(&format!("events move EVENT --to {to}"));
    assert_eq!(moved["to_group"], to);
    for node in 0..3 {
        until("the move has ended", || {
            let event = sale.call(node, "GET /v1/events/EVENT", json!(null)).json();
            (event["group"] == to && event["moving"].is_null()).then_some(())
        });
    }
    let erased = sale.ctl("privacy erase --document c01x-00t47");
    assert_eq!(erased["erased"], 2);
    sale.until_scrubbed(&erased["erasure"]);
    ada.assert_absent_from(&dir);
    // The audit log was signed in the old group and is exported from the new one.
    let export = api.audit_export().unwrap();
    let verdict = onsale_audit::verify::verify(&export[..], &[], None).unwrap();
    assert!(verdict.trails > 2, "{}", verdict.trails);
}

fn archive_files(sale: &TestSale, node: usize) -> Vec<PathBuf> {
    let entries = sale.data_dir(node).join("resting").read_dir().into_iter().flatten();
    entries.map(|it| it.unwrap().path()).collect()
}

fn await_archived(sale: &TestSale) {
    for node in 0..3 {
        until("the event is archived to a file", || {
            let metrics = onsale_tools::local::api::metrics(&sale.local.nodes()[node].http_address).ok()?;
            let is_archived = metrics.lines().any(|line| line == "onsale_sale_resting 1");
            (is_archived && !archive_files(sale, node).is_empty()).then_some(())
        });
    }
}

#[test]
fn archived_event_supports_reads_restarts_and_erasure() {
    let mut sale = open(|config| config.sale.archive_after_s = 1);
    let dir = sale.local.directory().to_owned();
    let order = sale.sell(&sale.shop, sale.event, &ADA);
    let ada = Footprint::collect(&dir, &[sale.event], ADA.name);
    sale.ctl("events close EVENT");
    await_archived(&sale);
    // Background work may change the event after the snapshot, so that one attempt is not always enough.
    until("a restarted node finds the event in its file", || {
        // A scrub takes a snapshot.
        let no_match = sale.ctl("privacy erase --email nobody@example.org");
        assert_eq!(no_match["erased"], 0);
        sale.until_scrubbed(&no_match["erasure"]);
        await_archived(&sale);
        sale.local.kill(0);
        sale.restart(0);
        let log = std::fs::read_to_string(&sale.local.nodes()[0].log).unwrap();
        log.contains("found an unchanged sale in the archive").then_some(())
    });
    // The summaries that came from the file find the buyer.
    until("the search finds the order", || {
        let found = sale.call(0, "GET /v1/reports/orders?q=quillfeather", json!(null));
        (found.status == 200 && found.json()["rows"].as_array()?.len() == 1).then_some(())
    });
    assert_eq!(sale.ctl("events show EVENT")["orders"], 1);
    for route in ["GET /v1/catalogue", "GET /v1/attention"] {
        until(route, || (sale.call(0, route, json!(null)).status == 200).then_some(()));
    }

    await_archived(&sale);
    sale.local.kill(0);
    for file in archive_files(&sale, 0) {
        std::fs::write(file, "damaged").unwrap();
    }
    sale.restart(0);
    await_archived(&sale);
    assert_eq!(sale.block_on(sale.shop.tickets(&order)).len(), 1);
    await_archived(&sale);

    let old_files = Vec::from_iter((0..3).flat_map(|node| archive_files(&sale, node)));
    let erased = sale.ctl("privacy erase --document c01x-00t47");
    assert_eq!(erased["erased"], 2);
    sale.until_scrubbed(&erased["erasure"]);
    until("the files from before the erasure are pruned", || old_files.iter().all(|it| !it.exists()).then_some(()));
    await_archived(&sale);
    ada.assert_absent_from(&dir);
}

/// The retention period runs from the event's start, which is several retention checks after its last command.
#[test]
fn retention_applies_to_an_archived_event() {
    // On a slow machine the event may start before it is archived, which proves nothing. Retry with more time.
    assert!([8, 24, 72].into_iter().any(expires_while_archived));
}

/// Asserts that the contact expires. Returns whether the event was archived before its start.
fn expires_while_archived(starts_in_s: u64) -> bool {
    let sale = open(|config| config.sale.archive_after_s = 1);
    sale.sell(&sale.shop, sale.event, &ADA);
    sale.ctl("events close EVENT");
    let lead = std::time::Duration::from_secs(starts_in_s);
    let starts = std::time::Instant::now() + lead;
    let body = json!({ "starts_at": onsale_tools::local::api::time_in(lead) });
    until("the start is set", || {
        let changed = sale.call(0, "PATCH /v1/events/EVENT", body.clone());
        (changed.status == 200).then_some(())
    });
    sale.ctl("privacy set EVENT --purpose contact --keep-days 0");
    // Reading the event would load it from the archive, so watch the node's metrics and log instead.
    let (node, mut was_archived) = (&sale.local.nodes()[0], false);
    while std::time::Instant::now() < starts {
        let metrics = onsale_tools::local::api::metrics(&node.http_address).unwrap_or_default();
        was_archived |= std::time::Instant::now() < starts && metrics.contains("\nonsale_sale_resting 1\n");
        std::thread::sleep(std::time::Duration::from_millis(250));
    }
    until("the contact has expired", || {
        let log = std::fs::read_to_string(&node.log).unwrap();
        log.contains("erased data is scrubbed").then_some(())
    });
    assert_eq!(sale.ctl("privacy show EVENT")["expired"], 1);
    was_archived
}
