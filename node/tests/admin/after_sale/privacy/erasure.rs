//! After an erasure, no byte of a person is left in any file of any node.

use super::*;

#[test]
fn nothing_is_left_after_a_restart_a_snapshot_and_a_follower_that_was_away() {
    let mut night = open(|_| {});
    let plan = venue::plan("Hall", 1, 50);
    let second = new_event("Tosca", "Hall", 600, &plan);
    let second = night.local.api().open_event(&second).unwrap().event_id;
    let (events, folder) = ([night.event, second], night.local.folder().to_owned());
    let key = night.local.api().partner("Other shop").unwrap().key;
    let other_shop = night.counter(&key, night.event);
    night.sell(&other_shop, night.event, &BOB);
    let order = night.sell(&night.shop, night.event, &ADA);
    // This scrub moves the first envelopes from the log into snapshots.
    night.until_scrubbed(&night.ctl("privacy erase --mail nobody@example.org")["erasure"]);
    let key = night.ctl("keys add --partner 1")["key"].take();
    night.sell(&night.counter(key.as_str().unwrap(), second), second, &ADA);
    let (ada, bob) = (
        Traces::of(&folder, &events, ADA.name),
        Traces::of(&folder, &events, BOB.name),
    );
    assert!(ada.envelopes() >= 4);
    assert_eq!(ada.texts_in(&folder), [].into());
    for node in 0..3 {
        until("the search finds keys in the log and in a snapshot", || {
            let files = ada.keys_in(&night.data(node));
            let has = |ending: &str| files.iter().any(|file| file.extension().unwrap() == ending);
            (has("wal") && has("snap")).then_some(())
        });
    }
    let exported = night.ctl("privacy export --phone 07700-900123");
    assert_eq!(exported["entries"].as_array().unwrap().len(), 4);
    assert_eq!(exported["entries"][1]["texts"]["document"], ADA.document);
    std::fs::write(folder.join("export.json"), exported.to_string()).unwrap();
    assert_eq!(ada.texts_in(&folder).len(), 1, "the search finds texts");
    std::fs::remove_file(folder.join("export.json")).unwrap();

    night.local.kill(2);
    let person = Some(pb::Person {
        known_by: Some(pb::person::KnownBy::Subject(ADA.subject.into())),
    });
    let erase = pb::EraseSubjectRequest {
        person: person.clone(),
    };
    let receipt = rpc!(night, AfterSale.erase_subject, erase).unwrap().receipt;
    until("the two that run have scrubbed", || {
        let ask = pb::GetErasureRequest {
            receipt: receipt.clone(),
        };
        let told = rpc!(night, AfterSale.get_erasure, ask).unwrap();
        assert!(told.pending_nodes.contains(&3));
        (told.scrubbed_nodes == [1, 2]).then_some(())
    });
    ada.must_be_gone_from(&night.data(0));
    ada.must_be_gone_from(&night.data(1));
    assert!(!ada.keys_in(&night.data(2)).is_empty());
    // The others have purged their logs, so it is sent snapshots.
    night.revive(2);
    night.until_scrubbed(&json!({ "receipt": receipt }));
    ada.must_be_gone_from(&folder);

    (0..3).for_each(|node| night.local.kill(node));
    (0..2).for_each(|node| night.local.restart(node).unwrap());
    night.revive(2);
    night.until_scrubbed(&json!({ "receipt": receipt }));
    let export = pb::ExportSubjectRequest { person };
    let left = |shop: &Counter| {
        let told = shop.call(export.clone(), |node, ask| async {
            Client::new(node).export_subject(ask).await
        });
        night.wait(told).entries.len()
    };
    assert_eq!((left(&night.shop), left(&other_shop)), (0, 2));
    ada.must_be_gone_from(&folder);
    assert!(!bob.keys_in(&folder).is_empty());
    let ticket = night.wait(night.shop.tickets(&order)).remove(0);
    assert_eq!(
        (&*ticket.holder, &*night.redeem("code", &ticket.code)),
        ("", "")
    );
}

#[test]
fn erasures_share_a_scrub_which_survives_a_restart_and_reaches_a_follower_by_the_log() {
    let mut night = open(|config| config.privacy.scrub_pause_s = 3_600);
    let folder = night.local.folder().to_owned();
    night.sell(&night.shop, night.event, &ADA);
    night.until_scrubbed(&night.ctl("privacy erase --mail nobody@example.org")["erasure"]);
    let ada = Traces::of(&folder, &[night.event], ADA.name);
    night.local.kill(2);
    night.ctl("privacy erase --document c01x-00t47");
    let erasure = night.ctl("privacy erase --mail nobody@example.org")["erasure"].take();
    night.revive(2);
    until("only the follower has scrubbed", || {
        (night.ctl("privacy erasure")["scrubbed_nodes"] == json!([3])).then_some(())
    });
    ada.must_be_gone_from(&night.data(2));
    for node in 0..2 {
        assert!(!ada.keys_in(&night.data(node)).is_empty());
        night.local.kill(node);
        night.revive(node);
    }
    night.until_scrubbed(&erasure);
    ada.must_be_gone_from(&folder);
    for node in night.local.nodes() {
        until("each has scrubbed twice for three erasures", || {
            let log = std::fs::read_to_string(&node.log).unwrap();
            (log.matches("erased data is scrubbed").count() == 2).then_some(())
        });
    }
}

#[test]
fn retention_erases_by_itself_also_on_a_node_that_gave_the_replica_up() {
    let mut night = open(|config| (config.cluster.replicas, config.cluster.sale_groups) = (1, 1));
    let (api, folder) = (night.local.api(), &night.local.folder().to_owned());
    night.sell(&night.shop, night.event, &ADA);
    let ada = Traces::of(folder, &[night.event], ADA.name);
    let first = until("somebody leads", || api.event(night.event).ok()?.leader);
    let at = night.local.index_of(first).unwrap();
    let group = api.event(night.event).unwrap().group;
    let leftover = night
        .data(at)
        .join(format!("snapshots/g{group:010}-i{:020}-t{:020}.snap", 0, 0));
    std::fs::write(&leftover, "").unwrap();
    api.drain(first).unwrap();
    until("the replica has moved", || {
        let log = std::fs::read_to_string(&night.local.nodes()[at].log).unwrap();
        log.contains("a replica was moved away").then_some(())
    });
    // A crash between forgetting the log and removing the snapshots leaves such a file.
    until("its snapshots are gone", || {
        (!leftover.exists()).then_some(())
    });
    night.local.kill(at);
    std::fs::write(&leftover, "").unwrap();
    night.revive(at);
    until("the leftover is gone", || {
        (!leftover.exists()).then_some(())
    });
    assert!(!ada.keys_in(&night.data(at)).is_empty());

    for (purpose, left) in [("admission", 1), ("contact", 0)] {
        night.ctl(&format!(
            "privacy set EVENT --purpose {purpose} --keep-days 0"
        ));
        until("the purpose's data has expired", || {
            (night.ctl("privacy show EVENT")["entries"] == left).then_some(())
        });
    }
    assert_eq!(night.ctl("privacy show EVENT")["expired"], 2);
    let leader = until("somebody leads", || api.event(night.event).ok()?.leader);
    let at = night.local.index_of(leader).unwrap();
    night.until_scrubbed(
        &night
            .ask(
                at,
                night.local.operator_key(),
                "GET /v1/erasures",
                json!(null),
            )
            .json(),
    );
    ada.must_be_gone_from(folder);
}

#[test]
fn an_erasure_reaches_the_group_that_an_event_has_left() {
    let night =
        open(|config| (config.sale.move_keep_s, config.sale.move_pause_max_ms) = (0, 20_000));
    let (api, folder) = (night.local.api(), night.local.folder().to_owned());
    night.sell(&night.shop, night.event, &ADA);
    let ada = Traces::of(&folder, &[night.event], ADA.name);
    api.checkpoint().unwrap();
    let to = 3 - api.event(night.event).unwrap().group;
    assert_eq!(
        night.ctl(&format!("events move EVENT --to {to}"))["to_group"],
        to
    );
    for node in 0..3 {
        until("the move has ended", || {
            let key = night.local.operator_key();
            let event = night
                .ask(node, key, "GET /v1/events/EVENT", json!(null))
                .json();
            (event["group"] == to && event["moving"].is_null()).then_some(())
        });
    }
    let erased = night.ctl("privacy erase --document c01x-00t47");
    assert_eq!(erased["erased"], 2);
    night.until_scrubbed(&erased["erasure"]);
    ada.must_be_gone_from(&folder);
    // The trail was sealed in the old group and is exported from the new one.
    let export = api.audit_export().unwrap();
    let verdict = onsale_audit::verify::verify(&export[..], &[], None).expect("is true");
    assert!(verdict.trails > 2, "{}", verdict.trails);
}

#[test]
fn a_finished_event_rests_is_read_and_has_a_person_erased() {
    let night = open(|config| config.sale.rest_after_s = 1);
    let folder = night.local.folder().to_owned();
    let order = night.sell(&night.shop, night.event, &ADA);
    let ada = Traces::of(&folder, &[night.event], ADA.name);
    night.ctl("events close EVENT");
    let metric = |node: usize, name: &str| {
        let scrape = || tools::local::api::metrics(&night.local.nodes()[node].http_address).ok();
        let metrics = until("the node shows its metrics", scrape);
        let value = metrics
            .lines()
            .find_map(|line| line.strip_prefix(name)?.trim().parse::<u64>().ok());
        value.expect("is reported")
    };
    let rests = || {
        for node in 0..3 {
            until("the event rests in a file", || {
                let _file = std::fs::read_dir(night.data(node).join("resting"))
                    .ok()?
                    .next()?;
                (metric(node, "onsale_sale_resting") == 1).then_some(())
            });
        }
    };
    rests();
    assert_eq!(night.ctl("events show EVENT")["orders"], 1);
    for call in ["GET /v1/catalogue", "GET /v1/attention"] {
        assert_eq!(
            night
                .ask(0, night.local.operator_key(), call, json!(null))
                .status,
            200
        );
    }
    assert_eq!(
        night.ctl("privacy erase --mail nobody@example.org")["erased"],
        0
    );
    rests();
    assert_eq!(night.wait(night.shop.tickets(&order)).len(), 1);
    rests();
    let erased = night.ctl("privacy erase --document c01x-00t47");
    assert_eq!(erased["erased"], 2);
    night.until_scrubbed(&erased["erasure"]);
    rests();
    ada.must_be_gone_from(&folder);
}

/// Retention counts from the start, which comes some rounds after the last command.
#[test]
fn retention_wakes_an_event_that_rests() {
    // On a slow machine the start may come before the event rests, which would prove nothing.
    assert!(
        [8, 24, 72]
            .into_iter()
            .any(rests_before_its_contact_expires)
    );
}

fn rests_before_its_contact_expires(starts_in_s: u64) -> bool {
    let night = open(|config| config.sale.rest_after_s = 1);
    night.sell(&night.shop, night.event, &ADA);
    night.ctl("events close EVENT");
    let lead = std::time::Duration::from_secs(starts_in_s);
    let (starts, start) = (
        std::time::Instant::now() + lead,
        tools::local::api::moment_in(lead),
    );
    let key = night.local.operator_key();
    until("the start is set", || {
        let changed = night.ask(
            0,
            key,
            "PATCH /v1/events/EVENT",
            json!({ "starts_at": start }),
        );
        (changed.status == 200).then_some(())
    });
    night.ctl("privacy set EVENT --purpose contact --keep-days 0");
    // Nothing here reads the event: an erasure shows in a node's log.
    let (node, mut rested) = (&night.local.nodes()[0], false);
    while std::time::Instant::now() < starts {
        let metrics = tools::local::api::metrics(&node.http_address).unwrap_or_default();
        rested |=
            std::time::Instant::now() < starts && metrics.contains("\nonsale_sale_resting 1\n");
        std::thread::sleep(std::time::Duration::from_millis(250));
    }
    until("the contact has expired", || {
        let log = std::fs::read_to_string(&node.log).unwrap();
        log.contains("erased data is scrubbed").then_some(())
    });
    assert_eq!(night.ctl("privacy show EVENT")["expired"], 1);
    rested
}
