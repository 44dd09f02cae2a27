//! Tests that the files of uploads are replicated, repaired, migrated and deleted.

use onsale_cluster::uploads::{UploadFailure, file_name};
use onsale_log::v1::map_change::Change;
use onsale_log::v1::{PutProfile, PutUpload, UploadSettings};
use onsale_map::pictures::id_of;
use onsale_map::{NodeId, ROOT_GROUP};

use crate::nodes::harness::Harness;
use crate::nodes::redundancy::{all_vote, join};

const MISSING: &str = "onsale_uploads_missing_files";

fn picture(byte: u8) -> PutUpload {
    let content = vec![byte; 20_000];
    PutUpload { id: id_of("", &content), content: content.into(), ..PutUpload::default() }
}

fn put(test: &Harness, at: NodeId, upload: &PutUpload) -> Result<(), UploadFailure> {
    test.run_on(at, test.node(at).cluster.put_upload(upload.clone()))
}

fn change(test: &Harness, change: Change) {
    test.run_on(1, test.node(1).cluster.change_map(change)).unwrap();
}

fn has_file(test: &Harness, at: NodeId, upload: &PutUpload) -> bool {
    let file = test.node(at).snapshot_disk.bytes(&file_name(&upload.id));
    file.is_some_and(|file| file == upload.content)
}

fn until_all_have(test: &Harness, upload: &PutUpload) {
    test.wait_until("all nodes have the file", |test| test.nodes.keys().all(|node| has_file(test, *node, upload)));
}

fn read(test: &Harness, at: NodeId, upload: &PutUpload) -> Option<bytes::Bytes> {
    let cluster = &test.node(at).cluster;
    test.run_on(at, cluster.read_upload(cluster.map().upload_entry(&upload.id).unwrap()))
}

fn limit_disk(test: &Harness, node: NodeId, capacity_bytes: Option<u64>) {
    let faults = onsale_cluster::disk::memory::Faults { capacity_bytes, ..Default::default() };
    test.node(node).snapshot_disk.set_faults(faults);
}

/// Leaves room for the map's snapshots, but not for a picture.
fn fill_disk(test: &Harness, node: NodeId) {
    limit_disk(test, node, Some(10_000));
}

#[test]
fn released_accessors_return_the_picture() {
    let (test, upload) = (Harness::new(1, |_| {}), picture(1));
    put(&test, 1, &upload).unwrap();
    let map = test.node(1).cluster.map();
    assert_eq!(map.upload(&upload.id).unwrap().content, upload.content);
    assert_eq!(map.uploads.iter().next().unwrap().content, upload.content);
    assert!(map.upload_entry(&upload.id).unwrap().content.is_empty());
}

#[test]
fn upload_is_acknowledged_only_when_a_majority_has_synced_it() {
    let (test, upload) = (Harness::new(3, |_| {}), picture(1));
    fill_disk(&test, 2);
    fill_disk(&test, 3);
    assert!(matches!(put(&test, 1, &upload), Err(UploadFailure::NoQuorum(_))));
    assert_eq!(test.node(1).cluster.map().upload(&upload.id), None);

    limit_disk(&test, 2, None);
    put(&test, 3, &upload).unwrap();
    for node in [1, 2] {
        let disk = test.node(node).snapshot_disk.fork(node);
        disk.crash();
        assert!(disk.bytes(&file_name(&upload.id)).unwrap() == upload.content);
        let log = &test.node(node).log_disk;
        let mut segments = log.names().into_iter().filter_map(|name| log.bytes(&name));
        assert!(!segments.any(|bytes| bytes.chunks(1_000).any(|it| it == [1; 1_000])));
    }
    assert!(read(&test, 3, &upload).unwrap() == upload.content);
    limit_disk(&test, 3, None);
    until_all_have(&test, &upload);
}

#[test]
fn damaged_files_are_never_served_and_are_repaired() {
    let (test, upload) = (Harness::new(3, |_| {}), picture(1));
    let name = file_name(&upload.id);
    put(&test, 1, &upload).unwrap();
    until_all_have(&test, &upload);
    test.node(1).snapshot_disk.flip(&name, 100, 0);
    test.node(2).snapshot_disk.delete(&name);
    assert!(read(&test, 1, &upload).unwrap() == upload.content);
    until_all_have(&test, &upload);

    for node in 1..=3 {
        test.node(node).snapshot_disk.flip(&name, 100, 0);
    }
    assert_eq!(read(&test, 1, &upload), None);
    test.wait_until("the loss is reported", |test| test.metric(3, MISSING, None) == 1.0);
    put(&test, 2, &upload).unwrap();
    test.wait_until("the file is back", |test| test.metric(3, MISSING, None) == 0.0);
}

#[test]
fn uploads_survive_the_replacement_of_every_node() {
    let (mut test, upload) = (Harness::new(3, |_| {}), picture(1));
    put(&test, 1, &upload).unwrap();
    for node in 1..=3 {
        let other = node % 3 + 1;
        test.lose_disks(node);
        test.wait_until("the node is replaced", |test| {
            let replace = test.node(other).cluster.replace(node, None);
            test.run_on(other, replace).is_ok() || test.node(node).cluster.is_member()
        });
        test.wait_until("it is ready", |test| {
            let cluster = &test.node(node).cluster;
            cluster.ready() && cluster.has_copied_uploads()
        });
        assert!(has_file(&test, node, &upload));
        test.wait_until("it votes", |test| (1..=3).all(|at| all_vote(test, at, &[1, 2, 3])));
    }
}

#[test]
fn node_with_the_only_copy_cannot_be_removed() {
    let (mut test, upload) = (Harness::new(1, |config| config.replicas = 1), picture(1));
    join(&mut test, 2, 1);
    fill_disk(&test, 2);
    put(&test, 1, &upload).unwrap();
    let cluster = &test.node(2).cluster;
    test.promote(2, 2);
    test.drain(1, 2);
    test.wait_until("only node 2 votes", |test| all_vote(test, 2, &[2]));
    let error = test.run_on(2, cluster.remove(1)).unwrap_err().to_string();
    assert!(error.contains("have not copied all uploads"), "{error}");
    limit_disk(&test, 2, None);
    until_all_have(&test, &upload);
    test.run_on(2, cluster.remove(1)).unwrap();
}

#[test]
fn picture_in_the_map_is_migrated_by_whichever_node_leads() {
    let (mut test, upload) = (Harness::new(3, |_| {}), picture(1));
    (1..=3).for_each(|node| fill_disk(&test, node));
    change(&test, Change::PutUpload(upload.clone()));
    assert!(read(&test, 1, &upload).unwrap() == upload.content);
    test.restart(test.leader(ROOT_GROUP));
    (1..=3).for_each(|node| limit_disk(&test, node, None));
    until_all_have(&test, &upload);
    test.wait_until("the map drops the content", |test| test.node(1).cluster.map().uploads.files().count() == 1);
    assert!(read(&test, 1, &upload).unwrap() == upload.content);
}

#[test]
fn replaced_logo_is_deleted_from_the_disk() {
    // Short timeouts shorten the time for which an unlisted file is kept.
    let test = Harness::new(1, |config| {
        (config.heartbeat_ms, config.election_min_ms, config.election_max_ms) = (20, 100, 150);
    });
    let settings = UploadSettings { keep_unused_hours: 0, ..test.node(1).cluster.map().upload_settings() };
    change(&test, Change::PutUploadSettings(settings));
    let [old, new] = [1, 2].map(picture);
    for logo in [&old, &new] {
        put(&test, 1, logo).unwrap();
        change(&test, Change::PutProfile(PutProfile { logo_id: logo.id.clone(), ..PutProfile::default() }));
    }
    test.wait_until("the old file is gone", |test| !has_file(test, 1, &old));
    assert!(has_file(&test, 1, &new));
    assert_eq!(test.metric(1, "onsale_uploads_stored_bytes", None), 32_768.0);
}
